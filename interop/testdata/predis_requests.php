<?php
// A worker that connects for each request and repeats nothing: it reads a session, works, and stores it. Like a name with several
// addresses, it tries the next one if one refuses. Arguments: the addresses. It runs until its standard input ends.
declare(strict_types=1);
error_reporting(E_ALL & ~E_DEPRECATED);
require 'Predis/autoload.php';

/** @param string[] $addresses */
function connect(array $addresses): Predis\Client
{
    foreach ($addresses as $address) {
        $client = new Predis\Client("tcp://$address");
        try {
            $client->connect();
            return $client;
        } catch (Predis\Connection\ConnectionException $refusal) {
            continue;
        }
    }

    throw $refusal;
}

stream_set_blocking(STDIN, false);
$session = 'sess:' . getmypid();
echo "working\n";

for ($requests = 0; fread(STDIN, 1) !== false && !feof(STDIN); $requests++) {
    $client = connect(array_slice($argv, 1));
    $client->get($session);
    usleep(100_000);
    $client->setex($session, 600, (string) $requests);
    $client->disconnect();
}

echo $requests > 0 ? "fine\n" : "no request\n";
