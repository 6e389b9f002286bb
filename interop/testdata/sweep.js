// A sweep of whole_cluster_test.go with ioredis: node sweep.js MODULE HOST:PORT
const readline = require('node:readline');
const Redis = require(process.argv[2]);

const client = new Redis.Cluster([process.argv[3]]);

/**
 * @param {number} keys
 * @returns {Promise<string>}
 */
async function sweep(keys) {
  for (let key = 0; key < keys; key++) {
    await client.set(String(key), 'v');
  }

  let scanned = 0;
  let listed = 0;
  for (const node of client.nodes('master')) {
    for await (const page of node.scanStream({ count: 100 })) {
      scanned += page.length;
    }
    listed += (await node.keys('*')).length;
    await node.flushall();
  }

  return `${scanned} ${listed}`;
}

readline
  .createInterface({ input: process.stdin })
  .on('line', (line) => sweep(Number(line)).catch(String).then(console.log))
  .on('close', () => process.exit(0));
