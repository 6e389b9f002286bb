<?php
// A sweep of whole_cluster_test.go with phpredis: php sweep.php HOST:PORT

function sweep(RedisCluster $client, int $keys): string
{
    for ($key = 0; $key < $keys; $key++) {
        $client->set("$key", 'v');
    }

    $scanned = 0;
    $listed = count($client->keys('*') ?: []);
    foreach ($client->_masters() as $node) {
        $cursor = null;
        do {
            $scanned += count($client->scan($cursor, $node, '*', 100) ?: []);
        } while ($cursor);
        $client->flushAll($node);
    }

    return "$scanned $listed";
}

// Each sweep has its own client, as each request of a site does. One of phpredis 5.3 that is kept never forgets a dead
// node, and can crash PHP after a join.
while ($line = fgets(STDIN)) {
    try {
        echo sweep(new RedisCluster(null, [$argv[1]], 10, 10), (int) $line), "\n";
    } catch (RedisClusterException $error) {
        echo $error->getMessage(), "\n";
    }
}
