import { assert, assertEquals, assertRejects, assertStringIncludes } from "@std/assert";
import { succeeds } from "../../_internal/testing/programs.ts";
import { randomBytes } from "node:crypto";
import { temporaryFolder } from "../../_internal/testing/folders.ts";
import { sleep } from "../../_internal/time.ts";
import { RedisClient } from "../../cache/redis_client/mod.ts";
import { sql, sqlite } from "../../orm/mod.ts";
import { PostgresConnection } from "../../orm/postgres/mod.ts";
import { loadServices, type ServiceSettings } from "./load_services.ts";
import { Stack, StackError } from "../stack/stack.ts";
import { commandLine, run } from "../stack/_test_cli.ts";
import { fixEnvironment } from "../../_internal/testing/environment.ts";
import { ifAllowed } from "../../_internal/testing/permissions.ts";

fixEnvironment();

async function start(dataDir: string, wanted: Record<string, ServiceSettings>) {
  const stack = new Stack(await loadServices(wanted), { dataDir, log: () => {} });
  await stack.start();
  const urlOf = (name: string) =>
    stack.services.find((one) => one.name === name)!.endpoints[0]!.url;
  return Object.assign(stack, {
    urlOf,
    // On a busy machine, the PING of an idle client would be counted as a command.
    redis: () => RedisClient.connect(urlOf("redis"), { keepAliveMs: 0 }),
    postgres: (database = "postgres") =>
      PostgresConnection.connect(
        `${urlOf("sql").replace("//", "//postgres:postgres@")}/${database}`,
      ),
    async page(path: string, form?: Record<string, string>) {
      const init = form && { method: "POST", body: new URLSearchParams(form) };
      return await (await fetch(urlOf("console") + path, init)).text();
    },
  });
}

const namesIn = (folder: string) => [...Deno.readDirSync(folder)].map(({ name }) => name).sort();

ifAllowed.test("PostgreSQL and Redis in their threads", async (t) => {
  using folder = temporaryFolder();
  await using stack = await start(folder.path, {
    postgres: { port: 0, databases: ["app", "a b"] },
    redis: { port: 0 },
    files: { port: 0 },
    console: { port: 0 },
  });
  await using redis = await stack.redis();
  await using app = await stack.postgres("app");
  const total = () => stack.metrics.summary().totalRequests;

  await t.step(
    "the overview counts the commands of clients, not those of the console",
    async () => {
      for (const path of ["", "redis", "sql", "files/"]) await stack.page(path);
      await app.script("CREATE TABLE in_app (n int)");
      await redis.set("a", "1");
      const counted = async (name: string) =>
        (await stack.page("metrics")).includes(`client_commands_total{service="${name}"}`);
      while (!await counted("sql") || !await counted("redis")) await sleep(50);
      assertStringIncludes(await stack.page("metrics"), 'client_commands_total{service="sql"} 1\n');
      assert(
        total() <= 5,
        `${total()} commands, of which the Redis client's greeting may be three`,
      );
      assertEquals(stack.metrics.recent(), []);
    },
  );

  await t.step("checks and the page's figures leave nothing in SLOWLOG", async () => {
    await stack.page("redis", { command: "CONFIG SET slowlog-log-slower-than 0" });
    await redis.command("SLOWLOG", "RESET");
    const service = stack.services.find(({ name }) => name === "redis")!;
    await Promise.all([service.check!(), service.stats!("limits"), stack.page("redis/stats")]);
    const entries = await redis.command("SLOWLOG", "GET") as unknown[][];
    assertEquals(entries.map((entry) => entry[3]), [["SLOWLOG", "RESET"]]);
  });

  await t.step("the console reaches every SQL database", async () => {
    assertStringIncludes(await stack.page("sql"), "table=in_app&amp;database=app");
    const statement = "CREATE TABLE other AS SELECT current_database() AS name";
    await stack.page("sql?database=a+b", { statement });
    const csv = await stack.page("sql/export?table=other&format=csv&database=a+b");
    assertEquals(csv, "name\r\na b\r\n");
    assert(!(await stack.page("sql?database=postgres")).includes("table=other"));
    assertStringIncludes(await stack.page("sql?database=none"), "There is no database none.");
  });

  await t.step("the console reaches every Redis database", async () => {
    assertStringIncludes(await stack.page("redis", { command: "SELECT 2" }), '"/redis?db=2"');
    assertStringIncludes(await stack.page("redis?db=2", { command: "SET a 2" }), "db2 (1)");
    assertStringIncludes(await stack.page("redis?db=2&hex=61"), 'action="/redis/key?db=2"');
    await stack.page("redis/key?db=2", { hex: "61", action: "delete", back: "/redis?db=2" });
    assertStringIncludes(await stack.page("redis?db=2"), "db2 (0)");
    assertEquals(await redis.get("a"), "1");
    assertStringIncludes(await stack.page("redis?db=99"), "out of range");
  });

  await t.step("the console uploads files into the file host's folder only", async () => {
    const upload = async (path: string, name: string) => {
      const body = new FormData();
      body.set("file", new File(["é".repeat(200_000)], name));
      const response = await fetch(stack.urlOf("console") + path, { method: "POST", body });
      await response.body?.cancel();
      return response.status;
    };
    await Deno.symlink(folder.path, `${folder.path}/files/out`);
    assertEquals(await upload("files/", "a ü.txt"), 200);
    assertEquals(await stack.page("files/a ü.txt"), "é".repeat(200_000));
    assertEquals(await upload("files/", ".hidden"), 400);
    assertEquals([await upload("files/out/", "b"), await upload("files/none/", "b")], [404, 404]);
    assertEquals(namesIn(`${folder.path}/files`), ["a ü.txt", "out"]);
  });

  await t.step("Redis replies while a query runs", async () => {
    // The query never ends by itself.
    const controller = new AbortController();
    const query = assertRejects(() =>
      app.script("DO $$ BEGIN LOOP END LOOP; END $$", { signal: controller.signal })
    );
    for (let count = 1; count <= 50; count++) assertEquals(await redis.incr("n"), count);
    controller.abort();
    await query;
  });
});

ifAllowed.test("First-start scripts run once, and a failure keeps nothing", async () => {
  using folder = temporaryFolder();
  const [data, scripts] = [`${folder.path}/data`, `${folder.path}/init`];
  Deno.mkdirSync(scripts);
  const write = (name: string, text: string) => Deno.writeTextFileSync(`${scripts}/${name}`, text);
  write("2_table.sql", "\ufeffCREATE TABLE t (n int);\r\n");
  write("10_rows.sql", "INSERT INTO t VALUES (1);\nINSERT INTO missing VALUES (2);");
  const seed = `${folder.path}/seed.redis`;
  const postgres = { postgres: { port: 0, databases: ["app"], init: [scripts] } };
  const redis = { redis: { port: 0, init: [seed] } };
  const lite = { sqlite: { init: [scripts] }, console: { port: 0 } };

  await assertRejects(() => start(data, postgres), StackError, "10_rows.sql:2: ");
  await assertRejects(() => start(data, lite), StackError, "10_rows.sql: ");
  write("10_rows.sql", "BEGIN; INSERT INTO t VALUES (1)");
  await assertRejects(() => start(data, postgres), StackError, "does not commit");
  await assertRejects(() => start(data, lite), StackError, "transaction");
  await assertRejects(() => start(data, redis), StackError, "seed.redis does not exist");
  Deno.writeTextFileSync(seed, "INCR n\n\n# a list\nLPUSH n 1\n");
  await assertRejects(() => start(data, redis), StackError, "seed.redis:4: WRONGTYPE");
  assertEquals(namesIn(data), []);

  write("10_rows.sql", "INSERT INTO t VALUES (1)");
  Deno.writeTextFileSync(seed, "INCR n\r\n");
  for (let round = 0; round < 2; round++) {
    await using first = await start(data, postgres);
    await using app = await first.postgres("app");
    assertEquals((await app.query("TABLE t")).rows, [{ n: 1 }]);
    await using second = await start(data, redis);
    await using client = await second.redis();
    assertEquals(await client.get("n"), "1");
    // A database with tables never gets the samples.
    await using _ = await start(data, { ...lite, sqlite: { init: [scripts], samples: true } });
    await using db = sqlite(`${data}/orm/stack.db`);
    assertEquals(await db.query(sql`SELECT name, n FROM sqlite_master, t`), [{ name: "t", n: 1 }]);
  }
});

ifAllowed.test("A first-start script can be a dump, or create databases", async () => {
  using folder = temporaryFolder();
  const [data, script] = [`${folder.path}/data`, `${folder.path}/dump.sql`];
  const postgres = { postgres: { port: 0, init: [script] } };
  const write = (rows: string) =>
    Deno.writeTextFileSync(
      script,
      "-- no transaction\nCREATE DATABASE more;\nCREATE TABLE t (n int);\n" +
        `COPY t (n) FROM stdin;\n${rows}\n\\.\n`,
    );
  write("one");
  await assertRejects(() => start(data, postgres), StackError, "dump.sql:4: invalid input");
  write("1");
  await using stack = await start(data, postgres);
  await using client = await stack.postgres("postgres");
  const { rows } = await client.query("SELECT n FROM t, pg_database WHERE datname = 'more'");
  assertEquals(rows, [{ n: 1 }]);
});

ifAllowed.test("`start redis` loads no other service, and its backup has the whole folder (Deno)", async () => {
  using folder = temporaryFolder();
  const data = `${folder.path}/data`;
  await (await start(data, { kv: {}, console: { port: 0 } })).stop();
  const hook = `import { registerHooks } from "node:module";
    registerHooks({ load(url, context, next) { console.error(url); return next(url, context); } });`;
  const [verb, ...rest] = commandLine(["start", "redis", "--redis-port=0", "--data", data]);
  const child = new Deno.Command(Deno.execPath(), {
    args: [verb!, `--preload=data:text/javascript,${encodeURIComponent(hook)}`, ...rest],
    stdout: "null",
    stderr: "piped",
  }).spawn();
  const loaded = new Response(child.stderr).text();
  const archive = `${folder.path}/backup.tar`;
  try {
    while (!namesIn(data).includes("stack.json")) await sleep(20);
    assertEquals((await run(["backup", archive, "--data", data])).code, 0);
  } finally {
    child.kill();
    await child.status;
  }
  const root = new URL("../..", import.meta.url).href;
  const files = (await loaded).split("\n").filter((url) => url.startsWith(root))
    .map((url) => url.slice(root.length));
  assert(files.includes("cloud/services/redis/service.ts"));
  const other =
    /^(?:orm|git|kv|rpc|raft)\/|^servers\/(?!redis\/|common\/)|^cloud\/ml\/|^web\/mod|^cloud\/services\/(?!redis\/)\w+\/(?!definition)/;
  assertEquals(files.filter((file) => other.test(file)), []);
  const restored = await run(["restore", archive, "--data", `${folder.path}/new`]);
  assertStringIncludes(restored.stderr, "Restored redis, kv to");
  assertEquals(namesIn(`${folder.path}/new`), [".gitignore", "kv", "redis", "stack.lock"]);
});

const hasGit = succeeds("git", "--version");

ifAllowed.test(
  `Git takes a push and serves a clone from its thread${hasGit ? "" : " (needs git)"}`,
  {
    ignore: !hasGit,
  },
  async () => {
    using folder = temporaryFolder();
    await using stack = await start(`${folder.path}/data`, { git: {}, console: { port: 0 } });
    const git = async (...words: string[]) => {
      const args = ["-c", "user.name=Ada", "-c", "user.email=ada@example.com", ...words];
      const { success, stderr } = await new Deno.Command("git", { args, cwd: folder.path })
        .output();
      assert(success, new TextDecoder().decode(stderr));
    };
    // Over a mebibyte, so that git sends it in chunks.
    const contents = randomBytes(1_500_000);
    Deno.writeFileSync(`${folder.path}/noise`, contents);
    const url = `${stack.urlOf("git")}a.git`;
    await git("init", "-b", "main");
    await git("add", "noise");
    await git("commit", "-m", "Add noise");
    await git("push", url, "main");
    await git("clone", "-b", "main", url, "copy");
    assert(contents.equals(Deno.readFileSync(`${folder.path}/copy/noise`)));
    assertStringIncludes(await stack.page("git"), "Add noise");
    assertEquals(new Set(stack.metrics.recent().map(({ service }) => service)), new Set(["git"]));
  },
);
