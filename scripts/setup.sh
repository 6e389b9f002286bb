#!/usr/bin/env bash
# Installs what the tests need and the machine lacks. As root on Debian it uses apt-get. Elsewhere it
# says what is missing, and fails unless the tests can do without it.
#
#   scripts/setup.sh               for all tests
#   scripts/setup.sh --race        only the server and the CLI of Redis or Valkey, and a C compiler
#   scripts/setup.sh --frameworks  Redis, and Debian's part of `make frameworks`
set -euo pipefail

missing=() # Debian's packages
required=no

# wants PACKAGES COMMAND... notes the packages if the command fails. Without them some tests are
# skipped, which only `make ci` takes for a failure. needs is for those that tests fail without.
wants() { "${@:2}" >/dev/null 2>&1 || missing+=($1); }
needs() { "${@:2}" >/dev/null 2>&1 || { missing+=($1) && required=yes; }; }
has() { command -v "$@"; }
has_browser() { has chromium chromium-browser google-chrome || [ -d '/Applications/Google Chrome.app' ]; }

# Debian's Node.js is too old, so it is not installed here.
get_node='Node.js 26 or later, with npm; get it from https://nodejs.org/en/download'
has_node() { has npm && node -e 'process.exit(parseInt(process.versions.node) >= 26 ? 0 : 1)'; } >/dev/null 2>&1

wants redis-server has redis-server valkey-server
wants redis-tools has redis-cli valkey-cli
case "${1:-}" in
--race) needs 'gcc libc6-dev' has gcc cc ;;
--frameworks)
    if ! has_node; then
        echo "setup: the frameworks need $get_node" >&2
        exit 1
    fi
    needs default-jdk-headless has javac
    for package in php-cli php-redis php-memcached php-sqlite3 php-mbstring php-xml php-intl php-symfony-cache php-symfony-lock \
        php-laravel-framework mediawiki python3-django-redis python3-django-cacheops python3-flask-caching python3-limits \
        ruby-railties ruby-actionpack ruby-redis ruby-rack-attack ruby-redis-actionpack libspymemcached-java curl git openssl \
        postgresql php-pgsql python3-psycopg2 ruby-pg; do
        needs $package dpkg -s $package
    done
    ;;
'')
    wants chromium has_browser
    [ "$(uname)" != Linux ] || wants systemd has systemd-analyze
    if [ "$(uname)" = Linux ]; then # for the manual's shell blocks, and drills in network namespaces
        wants util-linux has unshare
        wants util-linux has nsenter
        wants iproute2 has ip /usr/sbin/ip /sbin/ip
        wants netcat-openbsd has nc
        for program in curl jq openssl; do
            wants $program has $program
        done
    fi
    wants memcached has memcached
    wants libmemcached-tools has memccapable
    has_node || echo "setup: the tests of JavaScript clients need $get_node" >&2
    wants python3-redis /usr/bin/python3 -c 'import redis.cluster'
    wants python3-pymemcache /usr/bin/python3 -c 'import pymemcache'
    wants 'php-cli php-redis' php --ri redis
    wants 'php-symfony-cache php-symfony-lock' php -r 'require "Symfony/Component/Cache/autoload.php"; require "Symfony/Component/Lock/autoload.php";'
    wants php-predis php -r 'require "Predis/autoload.php";'
    wants python3-django-redis /usr/bin/python3 -c 'import django_redis'
    wants git has git
    ;;
esac
[ "${#missing[@]}" -gt 0 ] || exit 0

do_without() {
    echo "setup: missing, by the names of Debian's packages: ${missing[*]}" >&2
    if [ $required = yes ]; then
        echo "setup: install them, or run this as root on Debian" >&2
        exit 1
    fi

    echo "setup: the tests that need them will be skipped" >&2
    exit 0
}

if [ "$(id -u)" -ne 0 ] || ! command -v apt-get >/dev/null; then
    do_without
fi

echo "setup: installing ${missing[*]}" >&2
# Debian starts a service as soon as its package is installed. The tests start
# servers of their own, so an answer of 101 ("not allowed") keeps port 6379
# free; an existing policy of the machine is left alone.
policy=/usr/sbin/policy-rc.d
if [ ! -e "$policy" ]; then
    trap 'rm -f "$policy"' EXIT
    printf '#!/bin/sh\nexit 101\n' >"$policy"
    chmod 755 "$policy"
fi
export DEBIAN_FRONTEND=noninteractive
apt-get update -qq </dev/null >&2 || do_without
apt-get install -y -qq --no-install-recommends "${missing[@]}" </dev/null >&2 || do_without
