<?php
// Laravel's cache, locks and throttle middleware's limiter, with the default database 1 (DB=0 changes that).
require __DIR__ . '/common.php';
[$cache, $redis] = laravel();
steps('Laravel cache', [
    'remember' => function () use ($cache) {
        need($cache->remember('a', 60, fn () => [1]) === [1] && $cache->get('a') === [1], 'not stored');
    },
    'putMany' => function () use ($cache, $cluster) {
        // With a cluster client Laravel 8 sends one MULTI to each node, which Redis Cluster too refuses for two slots.
        $values = ($cluster && getenv('TAG')) ? ['{t}x' => 'one', '{t}y' => 'two'] : ['x' => 'one', 'y' => 'two'];
        $cache->putMany($values, 60);
        need($cache->many(array_keys($values)) === $values, 'not stored');
    },
    'lock' => function () use ($cache) {
        $lock = $cache->lock('l', 10);
        need($lock->get() && !$cache->lock('l', 10)->get() && $lock->release(), 'not exclusive');
    },
    'limiter' => function () use ($cache) {
        $limiter = new Illuminate\Cache\RateLimiter($cache);
        $limiter->hit('u');
        $limiter->hit('u');
        need($limiter->tooManyAttempts('u', 2), 'does not limit');
    },
    // Empties the cache's database, as artisan cache:clear does. Sessions and locks live in database 0.
    'cache:clear' => function () use ($cache, $redis, $cluster, $run) {
        if (!$cluster && getenv('DB') === false) {
            $redis->connection('default')->setex("session$run", 60, 'ann');
            $cache->flush();
            need($redis->connection('default')->get("session$run") === 'ann', 'deleted the sessions in database 0');
        }
    },
]);
