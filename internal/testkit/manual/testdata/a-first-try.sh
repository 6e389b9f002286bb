# The two scripts that wait longest have names that make them start first.
page README.md
cd "$ROOT"
terminal 'dev --demo'
says 'console: http://127.0.0.1:8501/' '3 nodes ready'
has_console "$(grep -o 'http://[^#]*' "$output")"
traffic=$output
eventually prints '^[1-9][0-9]{5}$' sh -c 'ringcache cluster status -o json | jq .keys'

cd "$OLDPWD" # the node makes its folder here, not in the checkout
terminal '--addr 127.0.0.1:7004'
says 'serving 127.0.0.1:7004'
[ "$LONG" = 1 ] || exit 0 # each second of traffic costs a quarter of a processor
healthy 4
# The keys have followed, and only the reads of new keys miss.
ringcache cluster nodes -o json | jq -e 'all(.figures.keys > 15000) and (map(.figures.keys) | add > 100000)' >/dev/null
output=$traffic
says 'hit ratio  9[45]\.[0-9]%[^%]*nodes [34]'
