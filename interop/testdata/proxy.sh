# Redis's own tools through the proxy: proxy.sh PORT
set -euo pipefail
trap 'echo "failed: $BASH_COMMAND"' ERR
cli="redis-cli -p $1"
$cli flushall >/dev/null
[[ $(printf 'SET k%d v\r\n' {1..500} | $cli --pipe) == *"errors: 0, replies: 500" ]]
[[ $($cli --scan | sort -u | wc -l) == 500 ]]
[[ $($cli --bigkeys) == *"Sampled 500 keys"* ]]
[[ $($cli -3 del k1 k2 k3) == 3 ]]
redis-benchmark -p "$1" -q -n 1000 -c 5 -P 10 -r 1000 -t ping,set,get,incr,mset >/dev/null
echo fine
