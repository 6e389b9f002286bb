// Fifty readers miss one page, with ioredis and one shared connection. See docs/develop/protect.md.
const Redis = require("ioredis");
const { setTimeout: sleep } = require("node:timers/promises");

const cache = new Redis(6379, "127.0.0.1");
let loads = 0;

async function getPage(name) {
  let html = await cache.get("page:" + name);
  if (html === null) {
    loads++;
    await sleep(200); // the database
    html = "<h1>Hello</h1>";
    await cache.set("page:" + name, html, "EX", 60);
  }
  return html;
}

(async () => {
  await cache.del("page:node");
  await Promise.all(Array.from({ length: 50 }, () => getPage("node")));
  console.log("loads:", loads);
  cache.disconnect();
})();
