<?php
// A Laravel site with cached pages, logins, a lock and a limiter sets every rule that `ringcache protect`
// offers, and goes on working. RINGCACHE is the binary, and NODE the address of a node.
require __DIR__ . '/common.php';

use Illuminate\Cache\{RateLimiter, Repository};
use Illuminate\Session\{CacheBasedSessionHandler, Store};

const READERS = 10;
const QUERY = 300000; // microseconds

$run = 'shop'; // the prefix, which does not say that it is a whole application's
[$cache, $redis] = laravel();
$limiter = new RateLimiter($cache);
$rules = [];

function protect(string ...$words): string
{
    $command = [getenv('RINGCACHE'), 'protect', ...$words, '--addr', getenv('NODE')];
    exec(implode(' ', array_map('escapeshellarg', $command)), $lines, $status);
    need($status === 0, 'ringcache protect has failed');
    return implode("\n", $lines);
}

// Returns how many of the readers of an expired page have loaded it. Each is a process.
function stampede(): int
{
    usleep(1100000);
    for ($i = 0; $i < READERS; $i++) {
        if (pcntl_fork() === 0) {
            $loaded = 0;
            laravel()[0]->remember('homepage', 1, function () use (&$loaded): string {
                $loaded = 1;
                usleep(QUERY);
                return 'html';
            });
            exit($loaded);
        }
    }

    $loads = 0;
    while (pcntl_wait($status) > 0) {
        $loads += pcntl_wexitstatus($status);
    }
    return $loads;
}

function overtakenLoad(Repository $cache, string $key): void
{
    $cache->remember($key, 600, function () use ($key): string {
        usleep(QUERY / 2);
        laravel()[0]->forget($key);
        usleep(QUERY / 2);
        return 'old';
    });
}

function openSession(Repository $cache, ?string $id): Store
{
    $session = new Store('shop', new CacheBasedSessionHandler($cache, 120), $id);
    $session->start();
    return $session;
}

function logIn(Repository $cache): string
{
    $guest = openSession($cache, null);
    $guest->save();

    $session = openSession($cache, $guest->getId());
    $session->put('user', 'ann');
    $session->migrate(true);
    $session->save();
    return $session->getId();
}

steps('Laravel under the advice', [
    'follow the advice' => function () use ($cache, $limiter, &$rules): void {
        need(stampede() + stampede() > READERS, 'no stampede without a rule');
        overtakenLoad($cache, 'product_7');
        logIn($cache);
        $cache->lock('import', 60)->get(fn (): bool => true);
        $limiter->tooManyAttempts('ann', 5);
        $limiter->clear('ann');
        $limiter->hit('ann');

        foreach (json_decode(protect('-o', 'json'), true)['prefixes'] as $row) {
            if ($row['advice'] && str_starts_with($row['keys'], 'shop')) {
                $rules[] = $row['keys'];
                protect('rule', 'set', $row['advice']);
                echo "advice: {$row['advice']}\n";
            }
        }
    },
    'database' => function () use ($cache, $redis): void {
        $loads = stampede();
        need($loads <= 2, "$loads loads");
        overtakenLoad($cache, 'product_8');
        need($redis->connection('cache')->ttl('shop:product_8') <= 10, 'the old row stays');
    },
    'lock' => function () use ($cache, $redis): void {
        for ($i = 0; $i < 2; $i++) {
            $lock = $cache->lock('import', 60);
            need($lock->get() && !$cache->lock('import', 60)->get(), 'not exclusive');
            need($redis->connection('default')->ttl('shop:import') > 30, 'it would end too soon');
            $lock->release();
        }
    },
    'login' => function () use ($cache, $redis): void {
        $id = logIn($cache);
        need(openSession($cache, $id)->get('user') === 'ann', 'lost');
        need($redis->connection('cache')->ttl("shop:$id") > 3600, 'it would end too soon');
    },
    'limiter' => function () use ($limiter): void {
        $limiter->clear('ann');
        $passed = 0;
        for ($end = microtime(true) + 3.95; microtime(true) < $end; usleep(10000)) {
            if (!$limiter->tooManyAttempts('ann', 5) && microtime(true) < $end) {
                $limiter->hit('ann', 4);
                $passed++;
            }
        }
        need($passed === 5, "$passed requests have passed, of 5 allowed");
    },
    'has, then get' => function () use ($cache): void {
        $end = microtime(true) + 0.95;
        $cache->put('homepage', 'html', 1);
        for (; microtime(true) < $end; usleep(10000)) {
            need(!$cache->has('homepage') || $cache->get('homepage') !== null || microtime(true) >= $end, 'null');
        }
    },
    'remove the rules' => function () use (&$rules): void {
        foreach ($rules as $keys) {
            protect('rule', 'remove', $keys);
        }
    },
]);
