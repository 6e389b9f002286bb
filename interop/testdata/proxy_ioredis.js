// ioredis sends a script once, and then calls it by its digest, also inside MULTI: proxy_ioredis.js MODULE PORT
const assert = require('node:assert/strict');
const Redis = require(process.argv[2]);

async function run() {
  const r = new Redis({ port: Number(process.argv[3]) });
  const keys = Array.from({ length: 300 }, (_, i) => `hits:${i}`);
  await r.flushall();
  await r.script('FLUSH');

  // Each script is new to the cluster. The calls of the first two leave before any is answered.
  for (const name of ['together', 'across', 'inTurn']) {
    r.defineCommand(name, { numberOfKeys: 1, lua: `return redis.call('INCR', KEYS[1]) -- ${name}` });
  }
  const together = await Promise.all(keys.map((k) => r.multi().together(k).expire(k, 60).exec()));
  assert.deepEqual(together, keys.map(() => [[null, 1], [null, 1]]));

  await r.config('SET', 'split-transactions', 'all');
  const across = await keys.reduce((tx, k) => tx.across(k), r.multi()).exec();
  assert.deepEqual(across, keys.map(() => [null, 2]));
  await r.config('SET', 'split-transactions', 'on');

  for (const k of keys) {
    assert.deepEqual(await r.multi().inTurn(k).expire(k, 60).exec(), [[null, 3], [null, 1]]);
  }
  await r.quit();
}

run().then(() => console.log('fine'));
