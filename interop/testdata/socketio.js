// Three Socket.IO servers, each with a proxy of its own and ten clients. Arguments: the directories of ioredis, socket.io,
// its Redis adapter and its client, and then the proxies' ports.
'use strict';

const assert = require('node:assert');
const { once } = require('node:events');
const http = require('node:http');

const [Redis, { Server }, { createAdapter }, { io: connect }] = process.argv.slice(2, 6).map((dir) => require(dir));
const CLIENTS = 10;

/**
 * @param {string} proxyPort
 * @returns {Promise<object>} the server, once its clients are connected
 */
async function startServer(proxyPort) {
  const publisher = new Redis(Number(proxyPort), '127.0.0.1');
  const subscriber = publisher.duplicate();
  const web = http.createServer().listen(0, '127.0.0.1');
  await Promise.all([once(web, 'listening'), once(subscriber, 'ready')]);

  const server = new Server(web, { adapter: createAdapter(publisher, subscriber, { requestsTimeout: 60_000 }) });
  server.on('who', (answer) => answer(proxyPort));
  await subscriber.ping(); // behind the adapter's subscriptions

  for (let i = 0; i < CLIENTS; i++) {
    const client = connect(`http://127.0.0.1:${web.address().port}`, { transports: ['websocket'], forceNew: true });
    client.on('news', (acknowledge) => acknowledge('read'));
    await once(client, 'connect');
  }

  return server;
}

/** @returns {Promise<void>} */
async function main() {
  const servers = [];
  for (const port of process.argv.slice(6)) {
    servers.push(await startServer(port));
  }

  const all = servers.length * CLIENTS;
  assert.strictEqual((await servers[0].fetchSockets()).length, all, 'clients that fetchSockets() finds');
  assert.strictEqual((await servers[1].serverSideEmitWithAck('who')).length, servers.length - 1, 'other servers that answer');
  assert.strictEqual((await servers[2].timeout(60_000).emitWithAck('news')).length, all, 'acknowledgements of a broadcast');

  console.log('fine');
  process.exit(0);
}

main().catch((error) => {
  console.log(error.message);
  process.exit(1);
});
