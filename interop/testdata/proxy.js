// node-redis's client for a single server, through the proxy: proxy.js MODULE PORT
const assert = require('node:assert/strict');
const { createClient } = require(process.argv[2]);

async function run(RESP) {
  const r = await createClient({ url: `redis://127.0.0.1:${process.argv[3]}`, RESP }).connect();
  const keys = Array.from({ length: 1000 }, (_, i) => `k${i}`);
  await r.flushAll();
  await r.mSet(keys.map((k) => [k, k]));
  assert.deepEqual(await r.mGet(keys), keys);
  assert.deepEqual(await Promise.all(keys.map((k) => r.get(k))), keys);
  const seen = new Set();
  for await (const page of r.scanIterator({ COUNT: 100 })) page.forEach((k) => seen.add(k));
  assert.equal(seen.size, 1000);
  assert.equal(await r.del(keys), 1000);
  assert.deepEqual(await r.multi().incr('{a}1').incr('{a}2').exec(), [1, 1]);
  const sub = await r.duplicate().connect();
  const heard = new Promise((done) => sub.subscribe('js', done).then(() => r.publish('js', 'hello')));
  assert.equal(await heard, 'hello');
  await Promise.all([sub.close(), r.close()]);
}

run(2).then(() => run(3)).then(() => console.log('fine'));
