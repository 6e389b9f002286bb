apiVersion: v2
name: ringcache
description: Distributed in-memory cache that speaks the Redis Cluster protocol
home: https://github.com/ringcache/ringcache
# make dist fills in both versions.
version: 0.0.0
appVersion: 0.0.0
