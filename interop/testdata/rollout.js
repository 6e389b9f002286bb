// The load of TestRollout with ioredis: node rollout.js <path of ioredis> <rolloutLoad as JSON>
const Redis = require(process.argv[2]);
const { version } = require(process.argv[2] + '/package.json');

const load = JSON.parse(process.argv[3]);
const result = { Library: 'ioredis ' + version, Sent: 0, Answered: 0, Missed: 0 };

/**
 * @param {import('ioredis').Cluster} client
 * @returns {Promise<void>}
 */
async function request(client) {
  const began = performance.now();
  const key = String(Math.floor(Math.random() * load.Keys));
  result.Sent++;

  const reply = await (Math.random() < load.Writes ? client.set(key, load.Value) : client.get(key));
  result.Missed += Number(reply === null);
  result.Answered += Number(performance.now() - began <= load.DeadlineMS);
}

/** @returns {Promise<void>} */
async function main() {
  const clients = Array.from({ length: load.Clients }, () => new Redis.Cluster([{ host: '127.0.0.1', port: load.Port }]));
  await Promise.all(clients.map((client) => client.get('0')));
  console.log(JSON.stringify(result));

  const unanswered = () => {}; // counted as sent only
  const timers = clients.map((client) => setInterval(() => request(client).catch(unanswered), load.EveryMS));
  await new Promise((resolve) => process.stdin.on('end', resolve).resume());

  timers.forEach(clearInterval);
  await new Promise((resolve) => setTimeout(resolve, load.DeadlineMS));
  process.stdout.write(JSON.stringify(result) + '\n', () => process.exit(0));
}

main();
