<?php
// Laravel's sessions, in the way of logins_django.py.
require __DIR__ . '/common.php';
require_once 'Illuminate/autoload.php';

use Illuminate\Session\{SessionManager, Store};

$node = ['host' => $host, 'port' => $port];
$app = new Illuminate\Container\Container();
$app['config'] = new Illuminate\Config\Repository([
    'cache' => ['prefix' => 'laravel_cache', 'stores' => ['redis' => ['driver' => 'redis', 'connection' => 'cache']]],
    'session' => ['driver' => 'redis', 'connection' => 'sessions', 'lifetime' => 120, 'cookie' => 'laravel_session'],
]);
$app['redis'] = new Illuminate\Redis\RedisManager($app, 'phpredis', [
    'options' => ['prefix' => 'laravel_database_'],
    'cache' => $node + ['database' => 1],
    'sessions' => $node + ['database' => 2],
]);
$app['cache'] = new Illuminate\Cache\CacheManager($app);

function visit(?string $cookie): Store
{
    global $app;
    $session = (new SessionManager($app))->driver();
    $session->setId($cookie);
    $session->start();
    $session->put('form', str_repeat('f', 300));
    $session->save();
    return $session;
}

for ($i = 0; $i < (int) getenv('LOG_IN'); $i++) {
    visit(null);

    $session = visit(null);
    $session->put('user', 'ann');
    $session->migrate(true);
    $session->save();
    echo $session->getId(), "\n";
}

foreach (file('php://stdin', FILE_IGNORE_NEW_LINES) as $cookie) {
    if (visit($cookie)->get('user') === 'ann') {
        echo $cookie, "\n";
    }
}
