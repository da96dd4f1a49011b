// Slow: it dumps, migrates or restores whole schemas.
import "../../../_internal/testing/whole_file_if_allowed.ts";
import { readFileSync } from "node:fs";
import { gzipSync } from "node:zlib";
import { assertEquals, assertRejects, assertStringIncludes } from "@std/assert";
import { isInstalled } from "../../../_internal/testing/programs.ts";
import { Engine } from "../../../servers/postgres/mod.ts";
import { startServer } from "../../programs/dump/_test_server.ts";
import { folderWith } from "../../testing/_test_folder.ts";
import { createDatabases, engineOptionsOf } from "./_setup.ts";
import type { PostgresSettings } from "./definition.ts";
import { runInitScripts } from "./init_scripts.ts";

type Files = Record<string, string | Uint8Array>;

const LOG = "CREATE TABLE IF NOT EXISTS log (id serial, line text);\n";
const note = (value: string) => `INSERT INTO log (line) VALUES (${value});\n`;

/** Runs a folder of scripts. Returns the lines of the table `log`, and then the warnings. */
async function run(files: Files, more: PostgresSettings = {}): Promise<string[]> {
  using folder = folderWith(files);
  const settings = { user: "app", database: "shop", initScripts: [folder.path], ...more };
  await using engine = await Engine.open(undefined, engineOptionsOf(settings));
  await createDatabases(engine, settings);
  const warnings: string[] = [];
  const warn = (line: string) => warnings.push(line.slice(folder.path.length + 1));
  await runInitScripts(engine, settings, { print() {}, warn });
  await using session = engine.session({ database: "shop" });
  const { rows } = await session.query<{ line: string }>("SELECT line FROM log ORDER BY id");
  return [...rows.map(({ line }) => line), ...warnings];
}

Deno.test("initScripts run in the order of the image's shell, and other files are ignored", async () => {
  const names = ["01_x.sql", "10_b.sql", "1_a.sql", "2_c.sql", "b.sql", "C.sql.gz", "init.sql"];
  const files: Files = { "README.md": "no", "UP.SQL": "no", "more/a.sql": "no", "empty.sql": "" };
  for (const name of names) {
    const text = LOG + note(`'${name}'`);
    files[name] = name.endsWith(".gz") ? gzipSync(text) : text;
  }
  assertEquals(await run(files), names);
});

const SCRIPT = String.raw`-- a comment; \c nowhere
${LOG}
CREATE INDEX CONCURRENTLY ON log (line);
SELECT 'CREATE DATABASE other' WHERE NOT EXISTS (SELECT FROM pg_database WHERE datname = 'other')\gexec
SELECT 'CREATE DATABASE other' WHERE NOT EXISTS (SELECT FROM pg_database WHERE datname = 'other')
\gexec
CREATE USER reader;
\c other reader;
SELECT current_user || ' in ' || current_database() AS login \gset was_
\connect "shop" app
\set name 'o''é'
\set table log
\getenv secret POSTGRES_PASSWORD
INSERT INTO :"table" (line) VALUES (:'was_login'), (:'name'), (':name;'::text), ($$\q$$), (:'secret');
\if :{?missing}
  \c nowhere
\elif true
  ${note(":SERVER_VERSION_NUM")}
\else
  not SQL;
\endif
COPY log (line) FROM stdin;
a;\\b
\.
${note("'last'").replace(";", "")}`;

Deno.test("initScripts have psql's commands, however their file was saved", async () => {
  const expected = [
    "reader in other",
    "o'é",
    ":name;",
    "\\q",
    "postgres",
    "150000",
    "a;\\b",
    "last",
  ];
  const saved = {
    plain: SCRIPT,
    windows: `\ufeff${SCRIPT.replaceAll("\n", "\r\n")}`,
    cr: SCRIPT.replaceAll("\n", "\r"),
  };
  for (const [form, content] of Object.entries(saved)) {
    assertEquals(await run({ "init.sql": content }), expected, form);
  }
});

Deno.test("initScripts read files beside them, also by the container's path", async () => {
  const lines = await run({
    "init.sql": String.raw`${LOG}
      \ir parts/a.sql
      COPY log (line) FROM '/docker-entrypoint-initdb.d/rows.csv' CSV HEADER;
      \copy log (line) from rows.csv with (format csv, header)
      \quit
      not SQL;`,
    "parts/a.sql": "\\i b.sql",
    "parts/b.sql": note("'included'"),
    "rows.csv": 'line\n"a,b"\n',
  });
  assertEquals(lines, ["included", "a,b", "a,b"]);
});

Deno.test("initScripts warn where psql goes on", async () => {
  const script = `${LOG}\\if :unset\n${
    note("1")
  }\\endif\n\\set ON_ERROR_STOP off\nTABLE t;\nBEGIN;`;
  assertEquals(await run({ "a.sql": script + note("2") }), [
    'a.sql:2: unrecognized value ":unset" for "\\if expression": Boolean expected',
    'a.sql:6: relation "t" does not exist (42P01)',
    "a.sql: it begins a transaction and does not commit it",
  ]);
});

Deno.test("initScripts name the file and the line that fail", async () => {
  const cases: [string | Uint8Array, string][] = [
    ["SELECT 1;\nCREATE TABLE t (\n  a int,\n  b txet\n);", 'a.sql:4: type "txet" does not exist'],
    ["\n\\c nowhere", 'a.sql:2: database "nowhere" does not exist (3D000)'],
    ["\\watch", "a.sql:1: \\watch is not supported"],
    ["CREATE TABLE t (a int);\nCOPY t FROM stdin;\n1\nx\n\\.", "a.sql:4: invalid input syntax"],
    ["\n\\i missing.sql", "a.sql:2: there is no file"],
    ["\\i a.sql", "a.sql:1: files include each other too deeply"],
    ["\\if true\nSELECT;", "a.sql:2: reached EOF without finding closing \\endif"],
    ["SELECT;\n/* open", "a.sql:2: unterminated /* comment"],
    ["\\set a `perl`", "a.sql:1: perl is not supported, so it would run on this machine's shell"],
    [Uint8Array.of(45, 45, 10, 45, 45, 0xe9, 10), "a.sql: it is not UTF-8"],
    [Uint8Array.of(0xff, 0xfe, 59, 0), "a.sql: it is not UTF-8"],
  ];
  for (const [content, message] of cases) {
    await assertRejects(() => run({ "a.sql": content }), Error, message);
  }
  await assertRejects(() => run({ "a.sql.gz": "plain" }), Error, "a.sql.gz: ");
  await assertRejects(
    () => run({ "1.sql": "not SQL", "2.sh": "perl" }),
    Error,
    "2.sh: perl is not",
  );
});

Deno.test("an init script restores a dump that is mounted beside it", async () => {
  await using server = await startServer();
  await server.engine.query(LOG + note("'dumped'"));
  await server.shell("pg_dump -Fc -f seed.dump");
  const files = {
    "restore.sh": "pg_restore --no-owner -d shop /docker-entrypoint-initdb.d/seed.dump",
    "seed.dump": readFileSync(`${server.folder}/seed.dump`),
  };
  for (const allowShell of [false, true]) {
    assertEquals(await run(files, { allowShell }), ["dumped"]);
  }
});

Deno.test("initScripts run shell scripts of built-in programs without allowShell", async () => {
  using data = folderWith({ "rows.csv": "mounted\n" });
  const scripts = {
    "1.sh": `create() { createdb -U "$POSTGRES_USER" "$1"; }
      for name in $(echo "$NAMES" | tr , ' '); do create "$name"; done
      docker_process_sql -d "$POSTGRES_DB" <<-EOSQL
      ${LOG}${note("'$(psql -Atd two -c 'SELECT current_catalog')'")}EOSQL
      for file in /docker-entrypoint-initdb.d/more/*.sql; do "\${psql[@]}" -d shop -f "$file"; done
      echo "host all all all trust" >> "$PGDATA/pg_hba.conf"`,
    "2.sql": `\\set a \`echo "$NAMES"\`\n${note(":'a'")}`,
    "more/b.sql": note("'more'"),
  };
  assertEquals(await run(scripts, { initEnv: { NAMES: "one,two" } }), [
    "two",
    "more",
    "one,two",
  ]);

  const mounted = {
    "1.sql": `${LOG}COPY log (line) FROM '/data/rows.csv';`,
    "2.sh": `sed -i s/mounted/edited/ /data/rows.csv
      psql -d shop -c "COPY log (line) FROM '/data/rows.csv'"`,
  };
  assertEquals(await run(mounted, { initMounts: { "/data": data.path } }), ["mounted", "edited"]);
  assertEquals(Deno.readTextFileSync(`${data.path}/rows.csv`), "mounted\n");

  const failing = () => run({ "a.sh": "true\npsql -d shop -c 'TABLE t'\ntrue" });
  const { message } = await assertRejects(failing, Error, 'relation "t" does not exist');
  assertStringIncludes(message, "a.sh:2: ");
  await assertRejects(() => run({ "a.sh": `cat ${data.path}/rows.csv` }), Error, "No such file");
  await assertRejects(() => run({ "a.sh": "p=perl; $p" }), Error, "a.sh: perl is not supported");
});

Deno.test({
  name: "initScripts run other shell scripts with allowShell (e2e, needs bash and psql)",
  ignore: !isInstalled("bash") || !isInstalled("psql"),
  async fn() {
    const settings = { allowShell: true, initEnv: { GREETING: "hello" } };
    const lines = await run({
      "1.sh": `test -d "$PGDATA" && uname
        psql -v ON_ERROR_STOP=1 -U "$POSTGRES_USER" -d "$POSTGRES_DB" <<EOSQL
        ${LOG}${note("'$GREETING'")}EOSQL`,
      "2.sql": `\\set a 'it''s'\n\\set b \`expr :'a' \\| 0\`\n${note(":'b'")}`,
    }, settings);
    assertEquals(lines, ["hello", "it's"]);
    const failing = () => run({ "a.sh": "uname\npsql -c 'TABLE t'\ntrue" }, settings);
    const { message } = await assertRejects(failing, Error, 'relation "t" does not exist');
    assertStringIncludes(message, "a.sh:2: ");
  },
});

Deno.test("a script's changes to the configuration take effect, or stop the start", async () => {
  const values = ["wal_level", "max_connections", "work_mem", "search_path", "app.mode"]
    .map((name) => `current_setting('${name}')`).join(", ");
  const script = `cd "$PGDATA"
    sed -i 's/^#wal_level = replica/wal_level = logical/; s/^max_connections = 100/max_connections = 7/' postgresql.conf
    printf "%s\\n" "work_mem = 8MB" "search_path = 'public, b'" "listen_addresses = '0.0.0.0'" >> postgresql.conf
    echo "app.mode = 'test'" >> postgresql.auto.conf`;
  for (const allowShell of isInstalled("bash") ? [false, true] : [false]) {
    using folder = folderWith({ "after.sql": LOG + note(`concat_ws('|', ${values})`) });
    assertEquals(
      await run({ "1.sh": script }, { allowShell, init: [`${folder.path}/after.sql`] }),
      [
        "logical|7|8MB|public, b|test",
        "1.sh: the setting listen_addresses has no effect",
      ],
    );
  }

  const refused = [
    [`echo "shared_preload_libraries = 'pg_cron'" >> $PGDATA/postgresql.conf`, "pg_cron"],
    [`echo "include 'more.conf'" >> $PGDATA/postgresql.conf`, "include in postgresql.conf"],
    [`echo "wal_levle = logical" >> $PGDATA/postgresql.conf`, "wal_levle"],
    [`echo "host all all all trust" > $PGDATA/pg_hba.conf`, "rewrites pg_hba.conf"],
  ];
  for (const [text, message] of refused) {
    await assertRejects(() => run({ "1.sh": text! }), Error, message);
  }
});
