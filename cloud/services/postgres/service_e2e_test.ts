import {
  assert,
  assertEquals,
  assertMatch,
  assertRejects,
  assertStringIncludes,
} from "@std/assert";
import { TestAuthority } from "../../../_internal/testing/certificates.ts";
import { runWithHeap } from "../../../_internal/testing/deno.ts";
import { temporaryFolder } from "../../../_internal/testing/folders.ts";
import { ifAllowed } from "../../../_internal/testing/permissions.ts";
import { Engine } from "../../../servers/postgres/mod.ts";
import { PostgresConnection } from "../../../orm/postgres/mod.ts";
import { sqlService, type SqlServiceOptions } from "./service.ts";
import { Stack } from "../../stack/stack.ts";
import { webConsole } from "../console/service.ts";

async function start(
  options: { password?: string; log?: (line: string) => void } = {},
  settings: SqlServiceOptions = {},
) {
  const resources = new AsyncDisposableStack();
  const dataDir = await Deno.makeTempDir();
  resources.defer(() => Deno.remove(dataDir, { recursive: true }));
  const [service, console] = [sqlService({ ...settings, port: 0 }), webConsole({ port: 0 })];
  await resources.use(new Stack([service, console], { dataDir, ...options })).start();
  const page = `${console.endpoints[0]!.url}sql`;
  return Object.assign(resources, {
    service,
    dataDir,
    connect: (password = "postgres") =>
      PostgresConnection.connect(
        service.endpoints[0]!.url.replace("//", `//postgres:${password}@`),
      ),
    get: async (rest = "") => await (await fetch(page + rest)).text(),
    async post(statement: string, action = "run") {
      const body = new URLSearchParams({ statement, do: action });
      return await (await fetch(page, { method: "POST", body })).text();
    },
  });
}

ifAllowed.test("The SQL engine's page runs, explains and exports statements", async () => {
  await using stack = await start();
  const made = await stack.post(`CREATE TABLE "<b>" (n int PRIMARY KEY, s text DEFAULT '<i>x');
    INSERT INTO "<b>" SELECT generate_series(1, 600)`);
  assertStringIncludes(made, "Done: 600 rows changed.");
  const shown = made + await stack.get();
  assert(!shown.includes("<b>") && !shown.includes("<i>x"));
  assertStringIncludes(await stack.get("?view=structure"), "CREATE UNIQUE INDEX");
  assertStringIncludes(await stack.get("?table=pg_authid"), "There is no table pg_authid");
  assertMatch(
    await stack.post('DELETE FROM "<b>" WHERE n % 100 = 0', "explain"),
    /\d estimated[^]*>6 actual/,
  );
  assertStringIncludes(
    await stack.post('SELECT 1; DELETE FROM "<b>"; COMMIT', "explain"),
    "one statement",
  );
  assertStringIncludes(await stack.post('BEGIN; DELETE FROM "<b>"'), "has no COMMIT");
  assertStringIncludes(await stack.post('DELETE FROM "<b>" RETURNING n', "csv"), "25006");
  assertStringIncludes(
    await stack.post(`DELETE FROM "<b>"${" ".repeat(100_000)}WHERE false`),
    "longer than",
  );
  const rows = JSON.parse(await stack.get('/export?format=json&table="<b>"'));
  assertEquals([rows.length, rows[599]], [600, { n: 600, s: "<i>x" }]);
});

ifAllowed.test("The SQL engine's page shows who locks a table that it cannot read", async () => {
  await using stack = await start();
  await using client = await stack.connect();
  await client.script("CREATE TABLE jobs ()");
  await client.script("BEGIN; LOCK jobs");
  assertMatch(
    await stack.get(),
    /lock timeout[^]*idle in transaction[^]*>jobs<.*AccessExclusiveLock.*held/,
  );
});

ifAllowed.test("The SQL service takes the stack's password, and backs up what is committed", async () => {
  await using stack = await start({ password: "sesame" });
  assert(!JSON.stringify(stack.service.endpoints).includes("sesame"));
  await assertRejects(() => stack.connect(), Error, "password authentication failed");
  await using client = await stack.connect("sesame");
  await client.script("CREATE TABLE t AS SELECT 1 AS n");
  await client.script("BEGIN; INSERT INTO t VALUES (2)");
  const folder = await Deno.makeTempDir({ dir: stack.dataDir });
  await stack.service.backup!(folder);
  await using copy = await Engine.open(folder);
  assertEquals((await copy.query("TABLE t")).rows, [{ n: 1 }]);
});

ifAllowed.test("The SQL engine's exports keep every column, type and empty text", async () => {
  await using stack = await start();
  const select = `SELECT 1 id, 2.5::float8 id, 'NaN'::float8 f, 0.10 n, '{"a":[1]}'::jsonb j`;
  assertEquals(
    await stack.post(select, "json"),
    '[\n{"id":1,"id_2":2.5,"f":"NaN","n":0.10,"j":{"a": [1]}}\n]\n',
  );
  const texts = "SELECT '' a, NULL b, '=1+1' c, -1.5 d";
  assertEquals(await stack.post(texts, "csv"), 'a,b,c,d\r\n"",,=1+1,-1.5\r\n');
  assertEquals(
    await stack.post("SELECT date '2024-03-05' d", "json"),
    '[\n{"d":"2024-03-05"}\n]\n',
  );
});

ifAllowed.test("The stack logs a failed login to the SQL engine", async () => {
  const lines: string[] = [];
  await using stack = await start({ log: (line) => lines.push(line) });
  await assertRejects(() => stack.connect("wrong"));
  assertEquals(lines, ['postgres: password authentication failed for user "postgres"']);
});

ifAllowed.test("The console's SQL page outlives a result that is larger than the heap", async () => {
  const output = await runWithHeap(
    64,
    `import { Engine } from ${
      JSON.stringify(import.meta.resolve("../../../servers/postgres/mod.ts"))
    };
    import { EngineView } from ${JSON.stringify(import.meta.resolve("./page.ts"))};
    import { systemClock } from ${
      JSON.stringify(import.meta.resolve("../../../_internal/time.ts"))
    };
    import { TIMEOUT_MS } from ${
      JSON.stringify(import.meta.resolve("../../console/database_view.ts"))
    };
    // A busy machine needs longer than the page allows, so neither it nor the engine gets a limit.
    const { after } = systemClock;
    systemClock.after = (delayMs, run) => after(delayMs === TIMEOUT_MS ? Infinity : delayMs, run);
    const sql = "SET statement_timeout = 0; SELECT g || repeat('x', 100000) FROM generate_series(1, 800) g";

    await using engine = await Engine.open();
    const view = new EngineView(engine, "postgres", "");
    const run = (maxRows) => view.run(sql, { maxRows, readOnly: true });
    const { rows, isCut } = (await run(5)).at(-1);
    console.log(rows.length, isCut, await run(1000).catch(({ message }) => message));`,
  );
  assertMatch(output, /^5 true .*use the command line/);
});

ifAllowed.test("The SQL service runs initScripts once, and a failure keeps nothing", async () => {
  using folder = temporaryFolder();
  const [dataDir, initScripts] = [`${folder.path}/data`, `${folder.path}/init.sql`];
  const login = { user: "app", password: "secret", database: "shop" };
  const open = async () => {
    const stack = new Stack([sqlService({ port: 0, ...login, initScripts })], {
      dataDir,
      log() {},
    });
    await stack.start();
    return stack;
  };
  const script = "CREATE DATABASE other;\n\\c other\nCREATE TABLE t AS SELECT 1 AS n;\n";
  Deno.writeTextFileSync(initScripts, `${script}TABLE missing;`);
  await assertRejects(open, Error, "init.sql:4: relation");
  assertEquals([...Deno.readDirSync(dataDir)], []);
  Deno.writeTextFileSync(initScripts, script);
  for (const n of [2, 3]) {
    await using stack = await open();
    const url = stack.services[0]!.endpoints[0]!.loginUrl!;
    await using client = await PostgresConnection.connect(url.replace("/shop", "/other"));
    assertEquals((await client.query("UPDATE t SET n = n + 1 RETURNING n")).rows, [{ n }]);
    const wrong = () => PostgresConnection.connect(url.replace("secret", "postgres"));
    await assertRejects(wrong, Error, "password authentication failed");
  }
});

ifAllowed.test("The SQL page refuses a text whose effect would end with its session", async () => {
  await using stack = await start();
  await stack.post("CREATE ROLE guest; CREATE TABLE t AS SELECT 1 n");
  const refused = [
    "SET search_path = audit",
    "/* who */ set\nROLE guest; -- from now on",
    "DELETE FROM t; SET ROLE guest",
    "BEGIN; SET ROLE guest; COMMIT",
    "ROLLBACK",
    "COMMIT",
    "SELECT set_config('role', 'guest', false)",
    "SELECT pg_advisory_lock(1)",
    "CREATE TEMP TABLE t ()",
    "PREPARE p AS SELECT 1",
    "LISTEN jobs",
  ];

  for (const text of refused) assertStringIncludes(await stack.post(text), "Nothing was run", text);
  assertEquals(await stack.post("TABLE t", "csv"), "n\r\n1\r\n");
  assertMatch(await stack.post("SET ROLE guest; SELECT current_user"), /have ended[^]*<td>guest</);
  assertMatch(
    await stack.post("BEGIN; UPDATE t SET n = 2; ROLLBACK"),
    /1 row changed[^]*Rolled back/,
  );
});

ifAllowed.test("The SQL page shows notices, an error's detail, and every result", async () => {
  await using stack = await start();
  const raise = "DO $$ BEGIN RAISE NOTICE 'step %', 1; END $$";
  const twice = "CREATE TABLE t (n int UNIQUE); INSERT INTO t VALUES (1), (1)";

  assertStringIncludes(await stack.post(raise), "NOTICE: step 1");
  assertMatch(await stack.post(`${raise}; ${twice}`), /NOTICE: step 1[^]*DETAIL: Key \(n\)=\(1\)/);
  assertMatch(await stack.post("SELECT 40 + 1; SELECT 40 + 2"), /<td>41<[^]*<td>42</);
  assertStringIncludes(await stack.post("SELECT 1; SELECT 2", "csv"), "exactly one statement");
});

ifAllowed.test("The SQL page shows a table's constraints, and downloads the rows that it shows", async () => {
  await using stack = await start();
  await stack.post(`CREATE TABLE t (id int GENERATED ALWAYS AS IDENTITY PRIMARY KEY,
      k int CHECK (k > 0), up int REFERENCES t ON DELETE CASCADE, UNIQUE (id, k));
    INSERT INTO t (k) VALUES (1), (2), (1)`);

  const structure = await stack.get("?view=structure");
  for (const text of ["unique (id, k)", "CHECK ((k", "as identity", "ON DELETE CASCADE"]) {
    assertStringIncludes(structure, text);
  }

  const page = await stack.get("?table=t&where=k&is=%3D&value=1&sort=id&desc=");
  const link = /href="\/sql(\/export[^"]*csv)"/.exec(page)![1]!.replaceAll("&amp;", "&");
  assertEquals(await stack.get(link), "id,k,up\r\n3,1,\r\n1,1,\r\n");
  assertStringIncludes(await stack.get(link.replace("value=1", "value=x")), "is not a number");
});

ifAllowed.test("An init script turns on TLS with ALTER SYSTEM, from mounted files only", async () => {
  using folder = temporaryFolder();
  const authority = new TestAuthority();
  const { cert, key } = authority.issue("server", ["localhost"]);
  const script = `ALTER SYSTEM SET ssl = on; ALTER SYSTEM SET ssl_ca_file = '/ssl/root.crt';
    ALTER SYSTEM SET ssl_cert_file = '/ssl/server.crt'; ALTER SYSTEM SET ssl_key_file = '/ssl/server.key'`;
  const files = {
    "root.crt": authority.cert,
    "server.crt": cert,
    "server.key": key,
    "tls.sql": script,
  };
  for (const [name, text] of Object.entries(files)) {
    await Deno.writeTextFile(`${folder.path}/${name}`, text);
  }

  const isEncrypted = async (target: string) => {
    await using stack = await start({}, {
      initScripts: [`${folder.path}/tls.sql`],
      initMounts: { [target]: folder.path },
    });
    await using connection = await stack.connect();
    const sql = "SELECT ssl FROM pg_stat_ssl WHERE pid = pg_backend_pid()";
    return (await connection.query(sql)).rows;
  };

  assertEquals(await isEncrypted("/ssl"), [{ ssl: true }]);
  await assertRejects(() => isEncrypted("/elsewhere"), Error, "Cannot turn on TLS");
});
