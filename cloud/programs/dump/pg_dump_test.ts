// Slow: it dumps, migrates or restores whole schemas.
import "../../../_internal/testing/whole_file_if_allowed.ts";
import { copyFileSync, existsSync, readFileSync, writeFileSync } from "node:fs";
import { assert, assertEquals, assertMatch, assertStringIncludes } from "@std/assert";
import { EVERYTHING, ROLES, startServer } from "./_test_server.ts";

const PSQL = "psql -q -v ON_ERROR_STOP=1 -o /dev/null";
const DOMAIN_CYCLE = `
  CREATE DOMAIN shop.ticket AS int;
  CREATE FUNCTION shop.next_ticket() RETURNS shop.ticket LANGUAGE sql AS 'SELECT 1::shop.ticket';
  ALTER DOMAIN shop.ticket SET DEFAULT shop.next_ticket()`;
const SHOP = `
  CREATE TABLE people (id serial PRIMARY KEY, name text);
  CREATE TABLE orders (person int REFERENCES people);
  CREATE SCHEMA logs;
  CREATE TABLE logs.lines (line text);
  COMMENT ON TABLE people IS 'all';
  INSERT INTO people (name) VALUES ('Ada'), (E'a;\\n''b''');
  INSERT INTO orders VALUES (1);
  INSERT INTO logs.lines VALUES ('x')`;

/** Returns the headings of a script, as `TYPE name`. */
function entriesOf(script: string): string[] {
  return Array.from(
    script.matchAll(/Name: (.*); Type: (.*?);/g),
    ([, name, type]) => `${type} ${name}`,
  );
}

Deno.test("pg_dump writes each kind of object so that it is restored as it was", async () => {
  await using server = await startServer(18);
  await server.engine.query(ROLES);
  writeFileSync(`${server.folder}/everything.sql`, EVERYTHING + DOMAIN_CYCLE);
  const original = await server.shell(`${PSQL} -f everything.sql; pg_dump`);
  for (
    const line of [
      "COMMENT ON COLUMN shop.pair.first IS 'left';",
      "ALTER TABLE ONLY shop.counters ALTER COLUMN n SET DEFAULT shop.next_number();",
      "ALTER DOMAIN shop.ticket SET DEFAULT shop.next_ticket();",
      "REVOKE ALL ON FUNCTION pg_catalog.pg_sleep(double precision) FROM PUBLIC;",
      "GRANT ALL ON FUNCTION public.strpos(public.citext, public.citext) TO reader;",
      "owl\t2\t3\t90",
      "SELECT pg_catalog.lowrite(0, '\\x0102ff');",
    ]
  ) assertStringIncludes(original, `\n${line}\n`);

  writeFileSync(`${server.folder}/plain.sql`, original);
  assertEquals(await server.shell(`createdb a; ${PSQL} -f plain.sql a; pg_dump a`), original);
  // Restoring over the same objects shows that they are dropped in a possible order.
  const overIt =
    "pg_dump -Fc --rows-per-insert 2 | pg_restore -1 --clean --if-exists -d a; pg_dump a";
  assertEquals(await server.shell(overIt), original);
});

Deno.test("pg_dump and pg_restore take the parts that their options name", async () => {
  await using server = await startServer();
  await server.engine.query(SHOP);
  await server.shell("pg_dump -Fc -f all.dump; pg_dump -Fd -j 2 -f folder");

  const cases = {
    "pg_dump -s -t 'peo*' --no-comments": [
      "TABLE people",
      "SEQUENCE people_id_seq",
      "SEQUENCE OWNED BY people_id_seq",
      "DEFAULT people id",
      "CONSTRAINT people people_pkey",
    ],
    "pg_dump -a -N logs": ["TABLE DATA people", "TABLE DATA orders", "SEQUENCE SET people_id_seq"],
    "pg_dump -n logs --exclude-table-data 'logs.*' -Z 1 | zcat": ["SCHEMA logs", "TABLE lines"],
    "pg_restore -f - -t people folder": [
      "TABLE people",
      "COMMENT TABLE people",
      "TABLE DATA people",
    ],
    "pg_restore -l all.dump | grep 'TABLE DATA' | sort -rn > list; pg_restore -L list -f - all.dump":
      ["TABLE DATA people", "TABLE DATA orders", "TABLE DATA lines"],
  };
  for (const [script, entries] of Object.entries(cases)) {
    assertEquals(entriesOf(await server.shell(script)), entries, script);
  }
  assertStringIncludes(
    await server.shell("pg_dump -a -t people --column-inserts --on-conflict-do-nothing"),
    "INSERT INTO public.people (id, name) VALUES (2, 'a;\n''b''') ON CONFLICT DO NOTHING;\n",
  );
});

Deno.test("pg_dump keeps the owner of `public` and the privileges on built-in objects", async () => {
  await using server = await startServer();
  const changes = [
    "GRANT ALL ON SCHEMA pg_toast TO reader;",
    "REVOKE ALL ON TYPE information_schema.yes_or_no FROM PUBLIC;",
    "GRANT ALL ON FUNCTION public.postgres_fdw_get_connections(OUT server_name text, OUT valid boolean) TO reader;",
    "REVOKE SELECT ON TABLE information_schema.tables FROM PUBLIC;",
    "GRANT SELECT ON TABLE pg_catalog.pg_authid TO reader;",
  ];
  await server.engine.query(`${ROLES}; CREATE EXTENSION postgres_fdw`);
  await server.engine.query(`ALTER SCHEMA public OWNER TO keeper; ${changes.join("")}`);

  const script = await server.shell("createdb a; pg_dump --use-set-session-authorization");
  for (const line of changes) assertStringIncludes(script, `\n${line}\n`);
  writeFileSync(`${server.folder}/plain.sql`, script);

  const probe = `SELECT nspowner::regrole, has_table_privilege('reader', 'pg_authid', 'SELECT')
    FROM pg_namespace WHERE nspname = 'public'`;
  assertEquals(await server.shell(`${PSQL} -f plain.sql a; psql -Atc "${probe}" a`), "keeper|t\n");
});

Deno.test("pg_dump reads one snapshot, and no faster than its output is taken", async () => {
  await using server = await startServer();
  const { engine } = server;
  await engine.query(`
    CREATE TABLE a AS SELECT repeat('x', 1000) FROM generate_series(1, 300);
    CREATE TABLE b AS SELECT 'before'::text`);

  const chunks: string[] = [];
  const { code } = await server.attempt("pg_dump -a", {
    async stdout(bytes) {
      if (chunks.length === 0) await engine.query("UPDATE b SET text = 'after'");
      chunks.push(new TextDecoder().decode(bytes));
    },
  });
  assertEquals(code, 0);
  assert(!chunks[0]!.includes("public.b"));
  assertStringIncludes(chunks.join(""), "FROM stdin;\nbefore\n");
});

Deno.test("pg_dump names what it cannot represent, and leaves the earlier file alone", async () => {
  await using server = await startServer();
  await server.engine.query("CREATE TABLE kept ()");
  await server.engine.createFunction("twice(n int) RETURNS int", (n) => 2 * n);

  const { code, stderr } = await server.attempt("echo earlier > file; pg_dump -f file");
  assertEquals(code, 1);
  assertStringIncludes(stderr, "cannot represent the function public.twice(integer)");
  assertEquals(await server.shell("cat file"), "earlier\n");
  assertEquals(entriesOf(await server.shell("pg_dump -s -t kept")), ["TABLE kept"]);
});

Deno.test("pg_restore goes on after errors unless it is told not to, and refuses bad input", async () => {
  await using server = await startServer();
  await server.engine.query(SHOP);
  await server.shell("pg_dump -Fc -f all.dump; createdb a; psql -qc 'CREATE SCHEMA logs' a");
  const whole = readFileSync(`${server.folder}/all.dump`);
  writeFileSync(`${server.folder}/cut.dump`, whole.subarray(0, -12));
  const tables = () => server.shell("psql -Atc 'SELECT count(*) FROM pg_stat_user_tables' a");

  const refusals = {
    "pg_restore -1 -d a all.dump": /cannot restore SCHEMA "logs": ERROR: .* already exists/,
    "pg_restore -1 -n public -d a cut.dump": /the archive is damaged/,
    "echo '-- a script' | pg_restore -d a": /run it with psql/,
    "pg_restore -d a missing": /missing: No such file/,
    "pg_dump -t nothing": /no matching tables were found/,
    "pg_restore all.dump": /either -d .* or -f/,
  };
  for (const [script, message] of Object.entries(refusals)) {
    const { code, stderr } = await server.attempt(script);
    assertMatch(stderr, message);
    assertEquals(code, 1, script);
  }
  assertEquals(await tables(), "0\n");

  const { code, stderr } = await server.attempt("pg_restore -d a < all.dump");
  assertEquals([code, await tables()], [1, "3\n"]);
  assertMatch(stderr, /errors ignored on restore: 1\n$/);
});

Deno.test("pg_restore reads the large objects of PostgreSQL 18, which share their entries", async () => {
  await using server = await startServer();
  await server.engine.query(ROLES);
  // From pg_dump -Fc 18.6, with the objects 7000 to 7002, which the role `reader` may read.
  copyFileSync(new URL("./testdata/large_objects_18.dump", import.meta.url), `${server.folder}/a`);

  const sql = "SELECT encode(lo_get(oid), 'escape') FROM pg_largeobject_metadata ORDER BY oid";
  const script = `pg_restore -d postgres a; psql -U reader -Atc "${sql}" postgres`;
  assertEquals(await server.shell(script), "one\n\nthree\n");
});

Deno.test("pg_dumpall moves the roles and all databases to another server", async () => {
  await using old = await startServer();
  await using fresh = await startServer();
  await old.engine.query(
    `${ROLES}; GRANT keeper TO reader; ALTER ROLE reader SET search_path = a, "B c"`,
  );
  await old.shell(`createdb -O keeper "it's"; psql -qc 'CREATE TABLE t AS SELECT 1' "it's"`);
  const script = await old.shell("pg_dumpall");
  assertMatch(script, /ALTER ROLE reader WITH .* LOGIN .* PASSWORD 'SCRAM/);
  assertStringIncludes(script, "ALTER ROLE reader SET search_path TO 'a', 'B c';");

  const asPostgresWrites = script.replace("CREATE ROLE postgres;\n", "")
    .replace("\\connect -reuse", "\\encoding SQL_ASCII\n$&");
  writeFileSync(`${fresh.folder}/all.sql`, asPostgresWrites);
  assertEquals(await fresh.shell(`${PSQL} -f all.sql; pg_dumpall`), script);
});

Deno.test("pg_dump orders the rows of an extension's tables by their foreign keys", async () => {
  await using server = await startServer();
  writeFileSync(`${server.folder}/maps.control`, "default_version = '1'");
  writeFileSync(
    `${server.folder}/maps--1.sql`,
    `CREATE TABLE zone (id int PRIMARY KEY);
    CREATE TABLE area (z int REFERENCES zone);
    SELECT pg_extension_config_dump('zone', ''), pg_extension_config_dump('area', '')`,
  );
  await server.engine.query(
    "CREATE EXTENSION maps; INSERT INTO zone VALUES (7); INSERT INTO area VALUES (7)",
  );

  const rows = await server.shell(`
    createdb a; pg_dump | ${PSQL} a; psql -At -c 'TABLE area' a
    createdb b; pg_dump -Fc | pg_restore -d b; psql -At -c 'TABLE area' b`);
  assertEquals(rows, "7\n7\n");
});

Deno.test("pg_dump names a full disk", { ignore: !existsSync("/dev/full") }, async () => {
  await using server = await startServer();
  const stdout = (bytes: Uint8Array) => writeFileSync("/dev/full", bytes);
  const { code, stderr } = await server.attempt("pg_dump", { stdout });
  assertEquals([code, stderr], [1, "pg_dump: write error: No space left on device\n"]);
});
