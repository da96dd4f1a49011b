/**
 * The cases of the cores, which are the same on each runtime. A case has a `name`, a function `run`
 * that gets the URL of a server, and the JSON of its result in `is`. `needs` names what a host may lack.
 */
import { CACHE_CASES } from "./cache.mjs";
import { ORM_CASES } from "./orm.mjs";
import { PARSER_CASES } from "./parser.mjs";
import { RPC_CASES } from "./rpc.mjs";
import { WEB_CASES } from "./web.mjs";

const CASES = [...WEB_CASES, ...CACHE_CASES, ...RPC_CASES, ...PARSER_CASES, ...ORM_CASES];

const HOST_HAS = {
  WebSocket: () => "WebSocket" in globalThis,
  // A browser drops `Cookie`, `Origin` and the like from the requests that a script makes.
  "all headers": () =>
    new Request("http://localhost", { headers: { cookie: "a=1" } }).headers.has("cookie"),
};

async function resultOf(run, peer) {
  try {
    return JSON.stringify(await run(peer));
  } catch (error) {
    return `${error}`;
  }
}

/** `database` has further cases and their server's URL, on the runtimes that have sockets. */
export async function runCases(peer, database = { cases: [] }) {
  const more = database.cases.map((each) => ({ ...each, run: () => each.run(database.url) }));
  const report = { passed: 0, skipped: [], failures: [] };
  for (const { name, run, is, needs } of [...CASES, ...more]) {
    if (needs !== undefined && !HOST_HAS[needs]()) {
      report.skipped.push(`${name}, which needs ${needs}`);
      continue;
    }

    const result = await resultOf(run, peer);
    if (result === JSON.stringify(is)) report.passed++;
    else report.failures.push(`${name} gives ${result}, not ${JSON.stringify(is)}`);
  }
  return report;
}
