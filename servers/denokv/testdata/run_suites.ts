/**
 * Runs the suites of Deno KV against servers, and prints each case's error or `null` as JSON.
 * Arguments: the folder of the suites, then the URLs of the servers.
 */
import { toFileUrl } from "@std/path";

interface Case {
  name: string;
  fn(): Promise<void>;
}

const [folder, ...urls] = Deno.args as [string, ...string[]];
const load = (path: string) => import(toFileUrl(`${folder}/${path}`).href);
const { openKv } = Deno;
const cases: Case[] = [];
let databases = 0;
const emptyDatabase = () => `${urls[databases % urls.length]}/${databases++}`;

// The other tests of the file are about local files, queues and Deno's own test server.
Object.defineProperty(Deno, "test", {
  value: (test: Case) => /await fn\(db\);\s+} finally/.test(String(test.fn)) && cases.push(test),
});
await load("deno/kv_test.ts");
Object.defineProperty(Deno, "openKv", { value: () => openKv(emptyDatabase()) });

const { endToEnd } = await load("denokv/e2e.ts");
const npm = await import(import.meta.resolve("@deno/kv"));
const accessToken = Deno.env.get("DENO_KV_ACCESS_TOKEN");
cases.push({
  name: "denokv with Deno's client",
  fn: () => endToEnd({ openKv }, { type: "deno", path: emptyDatabase() }),
}, {
  name: "denokv with npm's client",
  fn: () =>
    endToEnd(
      { openKv: (url: string) => npm.openKv(url, { accessToken, implementation: "remote" }) },
      { type: "userland", subtype: "remote", path: emptyDatabase() },
    ),
});

const results: [string, string | null][] = [];
console.log = () => {};
for (const { name, fn } of cases) results.push([name, await fn().then(() => null, String)]);
console.info(JSON.stringify(results));
Deno.exit();
