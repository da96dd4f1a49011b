/** Runs the table of `cases/` on each runtime, from the installed package. */
import { assertEquals, assertRejects } from "@std/assert";
import { deadline } from "@std/async";
import { join } from "@std/path";
import { cpSync } from "node:fs";
import { Chromium, findChromium } from "../../_internal/testing/browser.ts";
import { until } from "../../_internal/testing/until.ts";
import { Engine, EngineServer } from "../../servers/postgres/mod.ts";
import { PostgresPool } from "../../orm/postgres/mod.ts";
import { HttpRpcClient, RpcServer } from "../../rpc/mod.ts";
import { App, serve } from "../../web/mod.ts";
import { findNode, run } from "../_programs.ts";
import { ROOT } from "../_project.ts";
import { findTool } from "../_tools.ts";
import { withWorkerd } from "./_workerd.ts";

/** What `runCases()` of `cases/table.mjs` returns. */
interface Report {
  passed: number;
  skipped: string[];
  failures: string[];
}

/** `peer` is a server for the clients' cases, and `postgres` one for those of the ORM. */
type Runtime = (folder: string, peer: URL, postgres: URL) => Promise<Report>;

const STAND_IN_CASES = "web/testdata/stand_in_cases.ts";
/** Node.js 20 lacks it. A polyfill would hide a use of it in the package. */
const WITH_RESOLVERS = `function withResolvers() {
  const parts = {};
  parts.promise = new Promise((resolve, reject) => Object.assign(parts, { resolve, reject }));
  return parts;
}`;
const TIMEOUT_MS = 240_000;
const SEVERAL_USERS_CASES = 120;
const NOT_IN_BRIEF = ["Node.js 22", "Bun"];

function asProgram(findCommand: () => Promise<string[]>): Runtime {
  return async (folder, peer, postgres) => {
    const args = ["cases/main.mjs", peer.href, postgres.href, "../stand_ins.mjs"];
    return JSON.parse(await run(folder, [...await findCommand(), ...args]));
  };
}

/** Has the cases of `serve()`'s requests import the package, for the runtimes that can listen. */
async function writeStandInCases(folder: string): Promise<void> {
  const source = Deno.readTextFileSync(join(ROOT, STAND_IN_CASES))
    .replaceAll(/from "\.\.\/[^"]+"/g, 'from "@groundwork/std/web"')
    .replaceAll("Promise.withResolvers", "withResolvers");
  Deno.writeTextFileSync(join(folder, "stand_ins.ts"), WITH_RESOLVERS + source);
  const flags = ["--target=node20", "--outfile=stand_ins.mjs"];
  await run(folder, [await findTool("esbuild"), "stand_ins.ts", ...flags]);
}

/** The bundler fails on any import of a `node:` module, unless `more` flags allow it. */
async function bundle(folder: string, name: string, ...more: string[]): Promise<string> {
  const flags = ["--bundle", "--minify", "--format=esm", "--platform=browser", `--outfile=${name}`];
  await run(folder, [await findTool("esbuild"), `cases/${name}`, ...flags, ...more]);
  return name;
}

/** Uses what only a real host has: bindings, work after the response, and timers that end with a request. */
async function checkWorker(url: string): Promise<void> {
  const read = async (path: string): Promise<string> => await (await fetch(url + path)).text();
  assertEquals(await read("/host"), "hello, without process, Buffer, Deno");
  assertEquals(await read("/country"), "NZ");
  assertEquals(await read("/later"), "accepted");
  await until(async () => await read("/done") === "1");

  const client = new HttpRpcClient(`${url}/rpc`);
  assertEquals(await client.call("Text.hello"), "Hello");
  assertEquals(await client.call("Text.hang").catch(({ code }) => code), "timeout");
}

async function onWorkerd(folder: string, peer: URL): Promise<Report> {
  const worker = await bundle(folder, "worker.mjs");
  return await withWorkerd(folder, worker, { http: peer }, async (url) => {
    await checkWorker(url);
    return await (await fetch(`${url}/cases?peer=${peer}`)).json();
  });
}

async function onWorkerdWithNode(folder: string, peer: URL, postgres: URL): Promise<Report> {
  const worker = await bundle(folder, "worker_with_node.mjs", "--external:node:*");
  return await withWorkerd(folder, worker, { http: peer, postgres }, async (url) => {
    return await (await fetch(`${url}/?peer=${peer}`)).json();
  });
}

async function inChromium(folder: string, peer: URL): Promise<Report> {
  await bundle(folder, "table.mjs");
  await using browser = await Chromium.launch(findChromium()!);
  const page = await browser.open(peer.href, 800, 600);
  return await page.evaluate(`import("/table.mjs").then(({ runCases }) => runCases("${peer}"))`);
}

const RUNTIMES: Readonly<Record<string, Runtime>> = {
  "Deno": asProgram(() =>
    Promise.resolve([Deno.execPath(), "run", "--allow-net", "--allow-read", "--allow-env"])
  ),
  "Node.js 20": asProgram(async () => [await findNode("20")]),
  "Node.js 22": asProgram(async () => [await findNode("22")]),
  "Node.js 24": asProgram(async () => [await findNode("24")]),
  "Node.js 24 without code generation": asProgram(async () => [
    await findNode("24"),
    "--disallow-code-generation-from-strings",
  ]),
  "Bun": asProgram(async () => [await findTool("bun")]),
  "workerd": onWorkerd,
  "workerd with nodejs_compat": onWorkerdWithNode,
  "Chromium": inChromium,
};

function whySkipped(name: string, isBrief: boolean): string | undefined {
  if (isBrief && NOT_IN_BRIEF.includes(name)) return "--brief";
  return name === "Chromium" && findChromium() === undefined ? "it is not installed" : undefined;
}

const PEER_SERVICE = {
  echo: (value: unknown): unknown => value,
  *count(): Iterable<number> {
    yield* [1, 2, 3];
  },
};

function peerApp(folder: string, rpc: RpcServer): App {
  const headers = { "content-type": "text/javascript" };
  const app = new App();
  app.get("/", (c) => c.html("<!doctype html><title>Cores</title>"));
  app.get(
    "/table.mjs",
    () => new Response(Deno.readFileSync(join(folder, "table.mjs")), { headers }),
  );
  app.post("/echo/:id", async (c) => c.json([c.param("id"), await c.req.text()]));
  app.get("/rpc", (c) => rpc.fetch(c.req, c.info));
  app.post("/rpc", (c) => rpc.post(c.req, c.info));
  return app;
}

/** Unit tests do not run on Bun, whose async contexts and streams are its own. */
async function checkUsersOnBun(folder: string): Promise<void> {
  const tests = join(ROOT, "rpc", "tests");
  const args = [
    join(tests, "_test_users.ts"),
    join(tests, "testdata", "site"),
    `${SEVERAL_USERS_CASES}`,
  ];
  const running = run(folder, [await findTool("bun"), "cases/several_users.mjs", ...args]);

  assertEquals(JSON.parse(await deadline(running, TIMEOUT_MS)), { failures: [], missed: [] });
  console.log(`ok     ${SEVERAL_USERS_CASES} cases of several users on Bun`);
}

/** Runs a program on a new database, in which the role `app` may create tables but no schemas. */
async function migrateAs(role: string, folder: string, program: string): Promise<void> {
  await using engine = await Engine.open();
  await using server = await EngineServer.start({ engine, port: 0, password: "secret" });
  const urlOf = (user: string) => `postgres://${user}:secret@127.0.0.1:${server.port}/postgres`;

  await using pool = new PostgresPool(urlOf("postgres"));
  await pool.script("CREATE USER app PASSWORD 'secret'; GRANT ALL ON SCHEMA public TO app");
  await run(folder, ["node", program, urlOf(role)]);
}

/** A role without `CREATE` on the database needs the engine, which a bundle has only if it imports it. */
async function checkMigrations(folder: string): Promise<void> {
  const bundled = await bundle(folder, "migrations.mjs", "--platform=node");
  await migrateAs("postgres", folder, bundled);
  await assertRejects(
    () => migrateAs("app", folder, bundled),
    Error,
    'add import "@groundwork/std/servers/postgres"',
  );
  const withEngine = await bundle(folder, "migrations_with_engine.mjs", "--platform=node");
  await migrateAs("app", folder, withEngine);
  await migrateAs("app", folder, "cases/migrations.mjs");
  console.log("ok     migrations, bundled and unbundled");
}

/** Fails if a case has another result than the table's on any runtime. `folder` has the package. */
export async function checkCores(folder: string, isBrief: boolean): Promise<void> {
  cpSync(join(ROOT, ".ci", "cores", "cases"), join(folder, "cases"), { recursive: true });
  await writeStandInCases(folder);
  await using rpc = new RpcServer({ services: { Peer: PEER_SERVICE } });
  await using peer = serve({ port: 0 }, peerApp(folder, rpc));
  await using engine = await Engine.open();
  await using server = await EngineServer.start({ engine, port: 0, password: "secret" });
  const postgres = new URL(`postgres://postgres:secret@127.0.0.1:${server.port}/postgres`);

  const failures: string[] = [];
  for (const [name, runtime] of Object.entries(RUNTIMES)) {
    const reason = whySkipped(name, isBrief);
    if (reason !== undefined) {
      console.log(`skipped the cores on ${name}: ${reason}`);
      continue;
    }

    const report = await deadline(runtime(folder, new URL(peer.url), postgres), TIMEOUT_MS);
    for (const line of report.skipped) console.log(`skipped on ${name}: ${line}`);
    for (const line of report.failures) failures.push(`${name}: ${line}`);
    if (report.failures.length === 0) {
      console.log(`ok     ${report.passed} cases of the cores on ${name}`);
    }
  }
  if (failures.length > 0) throw new Error(`Cases of the cores fail:\n${failures.join("\n")}`);

  await checkUsersOnBun(folder);
  await checkMigrations(folder);
}
