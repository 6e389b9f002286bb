<?php
// phpredis's client for a single server, through the proxy: proxy.php PORT
function same($got, $want) {
    if ($got !== $want) throw new Exception(var_export($got, true));
}

$r = new Redis();
$r->connect('127.0.0.1', (int) $argv[1]);
$data = $seen = [];
for ($i = 0; $i < 1000; $i++) $data["k$i"] = "v$i";
same($r->flushAll() && $r->mset($data), true);
same($r->mget(array_keys($data)), array_values($data));
$cursor = null;
do {
    $seen += array_flip($r->scan($cursor, '*', 100) ?: []);
} while ($cursor > 0);
same(count($seen), 1000);
same($r->del(array_keys($data)), 1000);
same($r->info()['role'], 'master');
$r->watch('{a}1');
same($r->multi()->incr('{a}1')->incr('{a}2')->exec(), [1, 1]);
same($r->pipeline()->incr('a')->incr('b')->exec(), [1, 1]);
echo "fine\n";
