<?php
// Fifty readers miss one page, with phpredis and one process each. See docs/develop/protect.md.
function connect(): Redis {
    $cache = new Redis();
    $cache->connect("127.0.0.1", 6379);
    return $cache;
}

function getPage(Redis $cache, string $name): string {
    $html = $cache->get("page:$name");
    if ($html === false) {
        $cache->incr("loads");
        usleep(200000); // the database
        $html = "<h1>Hello</h1>";
        $cache->setex("page:$name", 60, $html);
    }
    return $html;
}

connect()->del("page:php", "loads");
for ($i = 0; $i < 50; $i++) {
    if (pcntl_fork() === 0) {
        getPage(connect(), "php");
        exit;
    }
}
while (pcntl_wait($status) > 0);
echo "loads: ", connect()->get("loads"), "\n";
