/**
 * A crawl of a local site of 10,000 pages with 10 workers and no delay, against crawlee's Cheerio crawler
 * on Node.js. Both read each title and follow all links; start-up is not counted.
 */
import process from "node:process";
import { Crawler } from "../../web/crawler/mod.ts";
import { installNodePeers } from "./_http_node_peers.ts";
import { printRow, startSubject } from "./_load.ts";

const PAGES = 10_000;
const WORKERS = 10;

type Run = { pages: number; elapsedMs: number; user: number; system: number };

async function runOurs(url: string): Promise<Run> {
  const [startMs, before] = [performance.now(), process.cpuUsage()];
  const { pages } = await new Crawler(url, { depth: 10, workers: WORKERS, delayMs: 0 }).run();
  return {
    pages: pages.length,
    elapsedMs: performance.now() - startMs,
    ...process.cpuUsage(before),
  };
}

async function runPeer(url: string, folder: string): Promise<Run> {
  const args = [`${import.meta.dirname}/_crawl_node_peer.mjs`, folder, url, `${WORKERS}`];
  const { stdout } = await new Deno.Command("node", { args, cwd: folder, stderr: "inherit" })
    .output();
  return JSON.parse(new TextDecoder().decode(stdout));
}

function ratesOf({ pages, elapsedMs, user, system }: Run) {
  if (pages !== PAGES) throw new Error(`A crawler found ${pages} of ${PAGES} pages`);
  return { "pages/s": pages * 1e3 / elapsedMs, "pages/CPU-s": pages * 1e6 / (user + system) };
}

const folder = await installNodePeers(["@crawlee/cheerio@3.18.1"]) ?? Deno.exit(1);
const site = await startSubject("_crawl_site.ts", `${PAGES}`);
try {
  const url = `http://127.0.0.1:${site.port}/page/0`;
  const [ours, peer] = [ratesOf(await runOurs(url)), ratesOf(await runPeer(url, folder))];
  for (const unit of ["pages/s", "pages/CPU-s"] as const) {
    printRow("crawl of 10,000 pages", ours[unit], "crawlee", peer[unit], unit);
  }
} finally {
  await site.stop();
  await Deno.remove(folder, { recursive: true });
}
