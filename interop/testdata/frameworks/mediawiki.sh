#!/bin/bash
# MediaWiki on SQLite with its main, parser, message and session caches on the server; no pingback.
# Usage: mediawiki.sh HOST PORT [memcached]. MW is MediaWiki's directory, WEB a free port (default 13202).
mw=${MW:-/usr/share/mediawiki} addr=127.0.0.1:${WEB:-13202}
dir=$(mktemp -d)
trap '[ -n "$pid" ] && kill $pid; wait; rm -rf "$dir"' EXIT
fail() { echo "FAIL MediaWiki: $1; $(cat "$dir"/cache.log 2>/dev/null | grep -a -m1 -i -E 'error|exception' | cut -c1-260)"; exit 1; }
# All wikis share one key for a visitor's address and browser, and one on memcached cannot read what one on Redis has left there.
curl() { command curl -A "visitor of wiki $$" "$@"; }
export MW_CONFIG_FILE=$dir/LocalSettings.php
php "$mw/maintenance/install.php" --dbtype sqlite --dbpath "$dir" --dbname "w$$" --confpath "$dir" --server "http://$addr" \
	--scriptpath '' --skins Vector --pass ann-secret-12345 Wiki Ann > "$dir/log" 2>&1 || fail "$(tail -1 "$dir/log")"
type="'redis'"
[ "$3" = memcached ] && type=CACHE_MEMCACHED
cat >> "$MW_CONFIG_FILE" <<PHP
\$wgPingback = \$wgUseInstantCommons = false;
\$wgCacheDirectory = '$dir/cache';
\$wgObjectCaches['redis'] = ['class' => 'RedisBagOStuff', 'servers' => ['$1:$2']];
\$wgMemCachedServers = ['$1:$2'];
\$wgMemCachedTimeout = 30000000; // in microseconds; the default is too short for a busy machine
\$wgMainCacheType = \$wgParserCacheType = \$wgMessageCacheType = \$wgSessionCacheType = $type;
\$wgDebugLogGroups['redis'] = \$wgDebugLogGroups['memcached'] = ['destination' => '$dir/cache.log', 'level' => 'warning'];
PHP
timeout 150 php -S "$addr" -t "$mw" > "$dir/log" 2>&1 &
pid=$!
for _ in $(seq 40); do curl -s -o /dev/null "http://$addr/none.txt" && break; sleep 0.25; done
get() { curl -s -b "$dir/jar" -c "$dir/jar" "$@"; }
token() { get "http://$addr/api.php?action=query&meta=tokens&type=$1&format=json" | grep -o '[0-9a-f]\{32,\}'; }
get "http://$addr/api.php" -d 'action=login&format=json&lgname=Ann&lgpassword=ann-secret-12345' \
	--data-urlencode "lgtoken=$(token login)+\\" > "$dir/reply"
grep -q Success "$dir/reply" || fail "cannot sign in: $(tail -c 300 "$dir/reply") $(tail -3 "$dir/log")"
edit() { get "http://$addr/api.php" -d "action=edit&format=json&assert=user&title=$1" --data-urlencode "text@$dir/text" \
	--data-urlencode "token=$(token csrf)+\\" | grep -q Success || fail "cannot edit $1"; }
# The same time stamp twice means that the parser cache answered.
stamp() { curl -s "http://$addr/index.php?title=$1" | grep -a -o 'Cached time: [0-9]*'; }
cached() { stamp "$1" > /dev/null; a=$(stamp "$1"); sleep 1.2; [ -n "$a" ] && [ "$a" = "$(stamp "$1")" ]; }
for text in first second; do
	echo "the $text text" > "$dir/text" && edit Short
	curl -s "http://$addr/index.php?title=Short" | grep -q "the $text text" || fail "an old page is served"
done
cached Short || fail "a short page is not cached"
for i in $(seq 1500); do echo "Paragraph $i of a long article, which cites $(printf 'some words %.0s' {1..16})."; echo; done > "$dir/text"
edit Long
cached Long || fail "sign-in, edits and short pages work, but a page of 330 KB is parsed anew for every view"
echo "ok MediaWiki"
