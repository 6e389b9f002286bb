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

// phpredis never forgets a node. So after an error the client is made anew, as the next request of a site would do.
set_error_handler(fn (int $level, string $text) => throw new ErrorException($text));
$client = null;
while ($line = fgets(STDIN)) {
    try {
        $client ??= new RedisCluster(null, [$argv[1]], 2, 2);
        echo sweep($client, (int) $line), "\n";
    } catch (Exception $error) {
        $client = null;
        echo $error->getMessage(), "\n";
    }
}
