page docs/operate/two-data-centres.md
run 'link add west'
# A busy machine may need more than the page's three seconds.
eventually prints '^hello$' redis-cli -p 7101 get greeting
redis-cli -p 7101 del greeting >/dev/null
eventually prints '^$' redis get greeting

eventually prints 'state +up' ringcache cluster link status
run 'link status'
shows
