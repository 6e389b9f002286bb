apiVersion: v2
name: ringcache
description: Distributed in-memory cache that speaks the Redis Cluster protocol
home: https://github.com/ringcache/ringcache
# make docs copies both from the file VERSION, and make dist puts in the version that it builds.
version: 0.4.0
appVersion: 0.4.0
