/**
 * The CPU time of a request behind each middleware, beside Fastify's plugin, on Node.js 24. Needs
 * Linux, wrk and `deno task pack`.
 *
 *     deno task script bench/web/middleware.ts groundwork-std-VERSION.tgz [--rounds=3]
 */
import { assertEquals } from "@std/assert";
import { formatTable } from "../../_internal/cli/table.ts";
import { inRounds, install, Program, readArguments, userHeaders } from "../service/_harness.ts";
import { PAGE } from "../service/contract.mjs";

const PROGRAMS = ["groundwork", "fastify"];
const MIDDLEWARE = [
  ...["none", "requestId", "logger", "cors", "secureHeaders", "etag", "jwtAuth", "session"],
  ...["compress", "rateLimit"],
];
const WARM_UP_REQUESTS = 15_000;
const MEASURED_REQUESTS = 10_000;

async function measure(name: string, middleware: string): Promise<number[]> {
  const command = [installed.node, `${name}_middleware.mjs`, middleware];
  await using program = new Program(installed.folder, command);

  const headers = await userHeaders();
  const login = await program.request({ path: "/login", headers });
  assertEquals(await login.json(), PAGE);
  const cookie = login.headers.get("set-cookie")?.split(";")[0] ?? "theme=dark";

  const work = { path: "/", headers: { ...headers, cookie, "accept-encoding": "gzip" } };
  const cold = await program.load(work, WARM_UP_REQUESTS);
  return [cold, await program.load(work, MEASURED_REQUESTS)];
}

const { path, rounds } = readArguments("Name the tarball that `deno task pack` has built");
using installed = await install(path);

const rows = [["µs", ...PROGRAMS, "fastify / ours", "the same, cold"]];
for (const middleware of MIDDLEWARE) {
  const results = await inRounds(rounds, PROGRAMS, (name) => measure(name, middleware));
  const [oursCold, ours, theirsCold, theirs] = results.flat() as [number, number, number, number];
  const ratios = [theirs / ours, theirsCold / oursCold].map((ratio) => ratio.toFixed(2));
  rows.push([middleware, ours.toFixed(0), theirs.toFixed(0), ...ratios]);
}
console.log(formatTable(rows));
