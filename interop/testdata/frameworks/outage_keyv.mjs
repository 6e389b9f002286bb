// A worker of outage.py with cache-manager on Keyv.
import { createInterface } from 'node:readline';
import { createKeyv } from '@keyv/redis';
import { createCache } from 'cache-manager';
import pg from 'pg';
import { url } from './common.mjs';

const cache = createCache({ stores: [createKeyv(url)] });
const database = new pg.Pool();
database.on('error', () => {}); // an idle connection ends when the database stops

async function query(row) {
  console.log('query');
  const { rows } = await database.query('SELECT page($1)', [row]);
  return rows[0].page;
}

for await (const line of createInterface({ input: process.stdin })) {
  const [, row] = line.split(' ');
  console.log(await cache.wrap(`js:row:${row}`, () => query(row), process.env.TTL * 1000).catch(() => 'failed'));
}
process.exit();
