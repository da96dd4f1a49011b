/** The peer of `web_crawl.ts`: crawlee's Cheerio crawler, in memory and at full concurrency from the start. */
import { createRequire } from "node:module";
import process from "node:process";

const [folder, url, workers] = process.argv.slice(2);
const { CheerioCrawler, Configuration, log } = createRequire(`${folder}/index.js`)(
  "@crawlee/cheerio",
);
log.setLevel(log.LEVELS.OFF);

const titles = [];
const crawler = new CheerioCrawler({
  minConcurrency: Number(workers),
  maxConcurrency: Number(workers),
  useSessionPool: false,
  persistCookiesPerSession: false,
  async requestHandler({ $, enqueueLinks }) {
    titles.push($("title").text());
    await enqueueLinks();
  },
}, new Configuration({ persistStorage: false }));

const [startMs, before] = [performance.now(), process.cpuUsage()];
await crawler.run([url]);
const elapsedMs = performance.now() - startMs;
console.log(JSON.stringify({ pages: titles.length, elapsedMs, ...process.cpuUsage(before) }));
