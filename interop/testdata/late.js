// Writes each line of its input to all keys at once, and prints how many of the writes have failed.
const [, , modulePath, seed, ...keys] = process.argv;
const Redis = require(modulePath);

const [host, port] = seed.split(":");
const cache = new Redis.Cluster([{ host, port }], { redisOptions: { commandTimeout: 2000 } });
cache.on("error", () => {});

require("readline")
  .createInterface({ input: process.stdin })
  .on("line", async (value) => {
    const writes = await Promise.allSettled(keys.map((key) => cache.set(key, value)));
    console.log(writes.filter((write) => write.status === "rejected").length);
  })
  .on("close", () => process.exit());
