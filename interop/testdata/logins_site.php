<?php
// The site of logins_site.py for PHP's built-in server, with the sessions of phpredis. CACHE is the cache's address.

ini_set('session.save_handler', 'redis');
ini_set('session.save_path', 'tcp://' . getenv('CACHE'));
ini_set('display_errors', '0');

if ($_SERVER['REQUEST_URI'] === '/page') {
    [$host, $port] = explode(':', getenv('CACHE'));
    $cache = new Redis();
    $cache->connect($host, (int) $port);
    if ($cache->get('php-page') === false) {
        $cache->setex('php-page', 1, 'page');
    }
    exit('page');
}

// The result is ignored, as in most applications.
session_start();

if ($_SERVER['REQUEST_URI'] === '/login') {
    session_regenerate_id(true);
    $_SESSION['user'] = 'ann';
}

echo $_SESSION['user'] ?? 'anonymous';
