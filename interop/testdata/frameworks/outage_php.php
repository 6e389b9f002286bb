<?php
// A Laravel and Symfony worker of outage.py.
require __DIR__ . '/common.php';
require_once 'Symfony/Component/Cache/autoload.php';

use Illuminate\Cache\RateLimiter;
use Illuminate\Database\Capsule\Manager;
use Illuminate\Session\{CacheBasedSessionHandler, Store};
use Symfony\Component\Cache\Adapter\RedisAdapter;

$run = 'lv';
$ttl = (int) getenv('TTL');
[$cache] = laravel();
$pool = loud(new RedisAdapter(symfonyRedis(), 'sf', $ttl));

$database = new Manager();
$database->addConnection(['driver' => 'pgsql', 'database' => 'postgres']);
$database->setAsGlobal();

function query(string $row): string
{
    echo "query\n";
    return Manager::selectOne('SELECT page(?)', [$row])->page;
}

$calls = [
    'remember' => fn ($row) => $cache->remember("row:$row", $ttl, fn () => query($row)),
    'tags' => fn ($row) => $cache->tags("t$row")->remember('row', $ttl, fn () => query($row)),
    'forget' => fn ($row) => $cache->forget("row:$row"),
    'has,forget' => fn ($row) => $cache->has("row:$row") && $cache->forget("row:$row"),
    'flush' => fn ($row) => $cache->tags("t$row")->flush(),
    'visit' => function (string $visitor) use ($cache, $ttl): int {
        $session = new Store('shop', new CacheBasedSessionHandler($cache, 120));
        $session->start();
        $session->save();

        $limiter = new RateLimiter($cache);
        $limiter->tooManyAttempts("hits:$visitor", 100);
        return $limiter->hit("hits:$visitor", $ttl);
    },

    'get' => fn ($row) => $pool->get("row.$row", function ($item) use ($row, $ttl): string {
        $item->expiresAfter($ttl);
        return query($row);
    }),
    'getItem' => function (string $row) use ($pool): string {
        $item = $pool->getItem("item.$row");
        if (!$item->isHit()) {
            $pool->save($item->set(query($row)));
        }
        return $item->get();
    },
    'clear' => fn ($row) => $pool->clear("item.$row"),
];

while ($line = fgets(STDIN)) {
    [$call, $argument] = explode(' ', trim($line));
    try {
        echo $calls[$call]($argument), "\n";
    } catch (PDOException) {
        $database->getDatabaseManager()->purge();
        echo "failed\n";
    }
}
