/** What a user of Deno relies on in the packages of JSR, tried against a stand-in for the registry. */
import { assert, assertEquals, assertMatch, assertStringIncludes } from "@std/assert";
import { join, toFileUrl } from "@std/path";
import { checkPages, checkWorkers, EXAMPLES, withStack } from "./_installed.ts";
import { run } from "../_programs.ts";
import { checkJsxFromJsr } from "./_jsx_examples.ts";
import { followFromJsr } from "./_readme_app.ts";
import { checkReadmes } from "./_readmes.ts";
import { readConfig, ROOT } from "../_project.ts";
import { REAL_STD_VARIABLE, realStdPackages } from "../build/real_std.ts";
import { facadePackages, serveRegistry } from "../build/registry.ts";
import { countDownloads } from "../check/downloads.ts";
import { jsrPackages } from "../build/jsr.ts";

const DENO = Deno.execPath();
const CLI = "jsr:@groundwork/std/cli";
const OFFLINE = ["run", "-A", "--cached-only"];

/** The packages and folders of servers, as the registry names their files. */
const SERVER = /^\/@groundwork\/(?:postgres|servers)\/|\/proxy\//;

/** The source files of the modules' packages. `@groundwork/std` only re-exports them. */
const MODULE_SOURCE = /^\/@groundwork\/(?!std\/).*\.ts$/;

const LIBRARIES = `
  import "jsr:@groundwork/cache";
  import "jsr:@groundwork/cache/redis-client";
  import "jsr:@groundwork/git";
  import "jsr:@groundwork/kv";
  import "jsr:@groundwork/kv/cli";
  import "jsr:@groundwork/orm";
  import "jsr:@groundwork/orm/cli";
  import "jsr:@groundwork/parser";
  import "jsr:@groundwork/raft";
  import "jsr:@groundwork/rpc";
  import "jsr:@groundwork/std/orm";
  import "jsr:@groundwork/web/app";`;

/** Fills several memtables, which a thread encodes. */
const FLUSHES = `
  import { Database } from "jsr:@groundwork/kv";
  import process from "node:process";
  // The writes do not wait for the thread.
  const started = new Promise((resolve) => process.on("worker", (worker) => worker.once("message", resolve)));
  await using db = await Database.open("store", { memtableBytes: 1 << 20, compaction: "worker" });
  for (let key = 0; key < 1500; key++) await db.put(Uint8Array.of(key >> 8, key), new Uint8Array(1000));
  const keepAlive = setInterval(() => {}, 1000);
  await started;
  clearInterval(keepAlive);`;

const engineProgram = (orm: string): string => `
  import { open, sql } from "${orm}";
  await using db = open("engine::memory:");
  console.log(await db.query(sql\`SELECT 1 + 1 AS sum\`));`;

const MIGRATION = `
  import { open, sql } from "jsr:@groundwork/std/orm";
  import { migrateUp } from "jsr:@groundwork/std/orm/migrations";
  await using db = open("sqlite::memory:");
  await migrateUp(db, [{ name: "0001_t", up: "CREATE TABLE t (n INTEGER);", down: "DROP TABLE t;" }]);
  console.log(await db.query(sql\`SELECT count(*) + 2 AS sum FROM t\`));`;

const ONLY_REDIS = `
  import { startRedis } from "jsr:@groundwork/std/testing/redis";
  await using server = await startRedis();
  await using fork = await server.fork();
  console.log(fork.url);`;

const postgresProgram = (options: object): string => `
  import { open, sql } from "jsr:@groundwork/std/orm";
  import { startPostgres } from "jsr:@groundwork/std/testing/postgres";
  await using server = await startPostgres(${JSON.stringify(options)});
  await using fork = await server.fork();
  await using db = open(fork.url);
  console.log(await db.query(sql\`SELECT to_regclass('t')::text AS found\`));`;

const WORKERS = `
  import { serve } from "jsr:@groundwork/web";
  await using server = await serve({ port: 0, workers: 2 }, new URL("./app.ts", import.meta.url));
  console.log(await (await fetch(server.url)).text());`;

const TEST_HELPERS = `
  import * as testing from "jsr:@groundwork/std/testing";
  for (const [name, start] of Object.entries(testing)) {
    if (!name.startsWith("start")) continue;
    await using service = await start();
    console.log(service.url);
  }`;

const COMPOSE_FILE = `services:
  db:
    image: postgres:16
    environment: { POSTGRES_PASSWORD: secret }
    ports: ["127.0.0.1::5432"]
  cache:
    image: redis:7
    ports: ["127.0.0.1::6379"]
`;

/** Prints the names that each module of the arguments exports. */
const LIST_EXPORTS = `
  for (const specifier of Deno.args) console.log(Object.keys(await import(specifier)).join());`;

/** A folder with a cache of its own, and what has been asked of its registry. */
class Project {
  readonly folder: string;
  readonly env: Record<string, string>;
  readonly #port: number;
  readonly #requests: string[];

  constructor(folder: string, port: number, requests: string[]) {
    this.folder = folder;
    this.env = { JSR_URL: `http://127.0.0.1:${port}`, DENO_DIR: join(folder, "cache") };
    this.#port = port;
    this.#requests = requests;
  }

  write(name: string, text: string): string {
    Deno.writeTextFileSync(join(this.folder, name), text);
    return name;
  }

  deno(...args: string[]): Promise<string> {
    return run(this.folder, [DENO, ...args], this.env);
  }

  /** Returns a project in a new folder, with an empty cache. */
  another(name: string): Project {
    const folder = join(this.folder, name);
    Deno.mkdirSync(folder);
    return new Project(folder, this.#port, this.#requests);
  }

  /** Returns the paths that were requested during some work, by any process or thread. */
  async downloadsOf(work: () => Promise<unknown>): Promise<string[]> {
    const before = this.#requests.length;
    await work();
    return this.#requests.slice(before);
  }

  /** Caches a module, and then does work that must download nothing. */
  async afterCaching(module: string, work: () => Promise<void>): Promise<void> {
    await this.deno("cache", module);
    assertEquals(await this.downloadsOf(work), []);
  }
}

/** Checks that the counts of `deno task downloads` are what Deno asks for, and that they suffice. */
async function checkNarrowExports(parent: Project): Promise<void> {
  const counts = countDownloads();
  for (const name of ["web/app", "orm", "testing/redis", "testing/postgres"]) {
    const empty = parent.another(name.replace("/", "_"));
    const paths = await empty.downloadsOf(() => empty.deno("cache", `jsr:@groundwork/std/${name}`));
    assertEquals(paths.filter((path) => MODULE_SOURCE.test(path)).length, counts[name], name);
  }

  const project = parent.another("narrow");
  const printed: [program: string, text: string][] = [
    [project.write("migration.ts", MIGRATION), "sum: 2"],
    [project.write("redis.ts", ONLY_REDIS), "redis://127.0.0.1:"],
    [project.write("postgres.ts", postgresProgram({})), "found: null"],
  ];
  for (const [program, text] of printed) {
    await project.afterCaching(program, async () => {
      assertStringIncludes(await project.deno(...OFFLINE, program), text);
    });
  }

  const initScripts = project.write("init.sql", "CREATE TABLE t (n integer);");
  const onDemand = project.write("scripts.ts", postgresProgram({ initScripts }));
  const output = await project.deno("run", "--allow-net", "--allow-read", onDemand);
  assertStringIncludes(output, 'found: "t"');
}

/** A bundle has the engine that its program imports, and needs no registry to find it. */
async function checkBundles(project: Project): Promise<void> {
  const elsewhere = project.another("bundles");
  const imports = [
    ["jsr:@groundwork/orm", "jsr:@groundwork/postgres"],
    ["jsr:@groundwork/std/orm", "jsr:@groundwork/std/servers/postgres"],
  ];
  for (const [orm, engine] of imports) {
    const program = project.write("bundled.ts", `import "${engine}";${engineProgram(orm!)}`);
    await project.deno("bundle", "--minify", "-o", join(elsewhere.folder, "main.js"), program);
    assertStringIncludes(await elsewhere.deno(...OFFLINE, "main.js"), "sum: 2");
  }
}

async function checkLibraries(project: Project): Promise<void> {
  const flushes = project.write("flushes.ts", FLUSHES);
  const forFlushes = await project.downloadsOf(() => project.deno("run", "-A", flushes));
  assert(forFlushes.some((path) => path.endsWith("/_flush_worker.ts")), "No thread has started");

  const libraries = project.write("libraries.ts", LIBRARIES);
  const downloads = await project.downloadsOf(() => project.deno("cache", libraries));
  assertEquals([...forFlushes, ...downloads].filter((path) => SERVER.test(path)), []);

  for (const orm of ["jsr:@groundwork/std/orm", "jsr:@groundwork/orm"]) {
    const onDemand = project.write("on_demand.ts", engineProgram(orm));
    assertStringIncludes(await project.deno("run", "-A", onDemand), "sum: 2");
  }
  const withEngine = project.write(
    "with_engine.ts",
    `import "jsr:@groundwork/std/servers/postgres";${engineProgram("jsr:@groundwork/std/orm")}`,
  );
  await project.afterCaching(withEngine, async () => {
    assertStringIncludes(await project.deno(...OFFLINE, withEngine), "sum: 2");
  });

  project.write("app.ts", 'export default () => new Response("from a thread");');
  const workers = project.write("workers.ts", WORKERS);
  await project.afterCaching(workers, async () => {
    assertStringIncludes(await project.deno(...OFFLINE, workers), "from a thread");
  });
}

/** Through `@groundwork/std`, a library's command line brings the server that it loads late. */
async function checkLateServers(project: Project): Promise<void> {
  const orm = "jsr:@groundwork/std/orm/cli";
  await project.afterCaching(orm, async () => {
    const help = await project.deno(...OFFLINE, orm, "postgres", "serve", "--help");
    assertStringIncludes(help, "--pg-version");
  });

  const forKv = await project.downloadsOf(() =>
    project.deno("cache", "jsr:@groundwork/std/kv/cli")
  );
  assert(forKv.some((path) => path.endsWith("/kv_connect/mod.ts")), "kv/cli lacks its server");
}

async function checkTestHelpers(project: Project): Promise<void> {
  const program = project.write("helpers.ts", TEST_HELPERS);
  await project.afterCaching(program, async () => {
    assertMatch(await project.deno(...OFFLINE, program), /^postgres:.*^redis:/ms);
  });
}

async function checkCommands(project: Project): Promise<void> {
  const groundwork = (...args: string[]) => project.deno(...OFFLINE, CLI, ...args);
  await project.afterCaching(CLI, async () => {
    const file = project.write("list.json", "[7, 8]");
    assertStringIncludes(await groundwork("json", "query", "$[1]", file), "8");

    project.write("compose.yaml", COMPOSE_FILE);
    try {
      await groundwork("up", "-d");
      const psql = ["psql", "-U", "postgres", "-Atc", "SELECT 6 * 7"];
      assertStringIncludes(await groundwork("compose", "exec", "-T", "db", ...psql), "42");
      const ping = await groundwork("compose", "exec", "-T", "cache", "redis-cli", "ping");
      assertStringIncludes(ping, "PONG");
    } finally {
      await groundwork("down");
    }

    const docker = ["run", "--docker", "--", "docker"];
    assertStringIncludes(await groundwork(...docker, "compose", "config", "--services"), "cache");
    assertMatch(await groundwork(...docker, "run", "-d", "redis:7"), /^[\da-f]{64}$/m);

    await withStack(project.folder, [DENO, ...OFFLINE, CLI], async (url) => {
      await checkPages(url);
      await checkWorkers(url);
    }, project.env);
  });
}

/** Checks that `@groundwork/std` has every path of `deno.json`, with the names that it has in the clone. */
async function checkPaths(project: Project, std: string[]): Promise<void> {
  const { name, version, exports } = readConfig();
  const specifiers = Object.keys(exports).map((entry) => name + entry.slice(1));
  const files = Object.values(exports).map((path) => toFileUrl(join(ROOT, path)).href);
  await project.deno("add", `jsr:${name}`);

  const installed = await project.deno("eval", LIST_EXPORTS, ...specifiers);
  assertEquals(installed, await run(ROOT, [DENO, "eval", ...std, LIST_EXPORTS, ...files]));
  await Deno.copyFile(EXAMPLES, join(project.folder, "examples.mjs"));
  await project.deno("run", "-A", "examples.mjs");

  for (const cli of specifiers.filter((specifier) => specifier.endsWith("/cli"))) {
    const expected = cli.includes("/git/") ? "git version" : version;
    assertStringIncludes(await project.deno("run", "-A", `jsr:${cli}`, "--version"), expected);
  }
  await project.deno("install", "-gA", "--root=.", "--name=git", `jsr:${name}/git/cli`);
  const git = join(project.folder, "bin", Deno.build.os === "windows" ? "git.cmd" : "git");
  const printed = await run(project.folder, [git, "init", "project"], project.env);
  assertStringIncludes(printed, "Initialized empty Git repository");
}

/** Runs the checks in an empty folder. They share a cache, so those that need less come first. */
export async function fromJsr(folder: string): Promise<void> {
  const packages = jsrPackages();
  const requests: string[] = [];
  const checkout = Deno.env.get(REAL_STD_VARIABLE);
  await using registry = serveRegistry(
    [...packages, ...checkout ? realStdPackages(checkout) : facadePackages(packages)],
    (path) => requests.push(path),
  );
  const project = new Project(folder, registry.addr.port, requests);

  await checkLibraries(project);
  console.log("ok     JSR: libraries download no server, and their threads start");
  await checkNarrowExports(project);
  console.log("ok     JSR: the narrow exports download what is counted, and run on it");
  await checkBundles(project);
  console.log("ok     JSR: a bundle uses the engine that its program imports");
  await checkLateServers(project);
  await checkTestHelpers(project);
  await checkJsxFromJsr(folder, project.env);
  await followFromJsr(folder, project.env);
  console.log("ok     JSR: the examples of JSX, and that of the README");
  if (Deno.args.includes("--brief")) {
    return console.log("skipped the commands, paths and READMEs of JSR: --brief");
  }

  await checkCommands(project);
  console.log("ok     JSR: the test helpers, `up` and the stack, from the cache alone");
  const std = Deno.args.filter((argument) => argument.startsWith("--import-map="));
  await checkPaths(project, std);
  console.log("ok     JSR: every path of @groundwork/std");
  await checkReadmes(folder, packages, project.env);
  console.log("ok     JSR: each package's README, with the permissions that it names");
}
