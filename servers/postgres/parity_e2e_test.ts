// The scripts in testdata/ must print the same through psql as they do on PostgreSQL.
import "../../_internal/testing/whole_file_if_allowed.ts";
import { assert, assertEquals } from "@std/assert";
import { cluster, findPrograms, postgresTest } from "../../orm/postgres/_test_cluster.ts";
import { withMaskedSentences } from "./conformance/sentences.ts";
import { Engine, EngineServer } from "./mod.ts";

const FOLDER = new URL("testdata/", import.meta.url);
/** The programs themselves come first: Debian's wrappers start Perl for each call. */
const PATH = [findPrograms(), Deno.env.get("PATH")].filter(Boolean).join(":");

/** Runs a client program, and returns its standard output and standard error in order. */
async function client(args: string[], input = ""): Promise<string> {
  const child = new Deno.Command("sh", {
    args: ["-c", '"$@" 2>&1', "sh", ...args],
    stdin: "piped",
    stdout: "piped",
    env: { PATH, PGTZ: "UTC", LC_ALL: "C.UTF-8" },
  }).spawn();
  const [{ stdout }] = await Promise.all([
    child.output(),
    new Blob([input]).stream().pipeTo(child.stdin),
  ]);
  return new TextDecoder().decode(stdout);
}

async function psql(url: string, script: string, echo = "all"): Promise<string> {
  const options = ["-X", "-v", `ECHO=${echo}`, "-v", "SHOW_CONTEXT=never"];
  return withMaskedSentences(await client(["psql", ...options, url], script));
}

/** The engine prints this column of `xml.sql` as PostgreSQL did before 15.20 added parentheses. */
function withEarlierDefinition(output: string): string {
  return output.replace("(t.doc IS DOCUMENT) AS g,", "t.doc IS DOCUMENT AS g,  ");
}

for (const { name } of Deno.readDirSync(FOLDER)) {
  if (!name.endsWith(".sql")) continue;
  postgresTest(`the engine runs ${name} as PostgreSQL does`, async () => {
    await using engine = await Engine.open();
    await using server = await EngineServer.start({ engine });
    const script = await Deno.readTextFile(new URL(name, FOLDER));
    const expected = await psql(await cluster.createDatabase(), script);
    assert(expected.length > script.length, expected);
    assertEquals(await psql(server.url, script), withEarlierDefinition(expected));
  });
}

postgresTest(
  "pg_dump prints the same for the engine, its reloaded dump and PostgreSQL",
  async () => {
    await using engine = await Engine.open();
    await using server = await EngineServer.start({ engine });
    const dump = async (url: string) =>
      (await client(["pg_dump", "--no-comments", "--no-owner", url])).replace(
        /^(?:--|\\(?:un)?restrict).*/gm,
        "",
      );
    const script = await Deno.readTextFile(new URL("hierarchies.sql", FOLDER));
    const reference = await cluster.createDatabase();
    for (const url of [reference, server.url]) await psql(url, script);
    const expected = await dump(reference);
    assertEquals(await dump(server.url), expected);
    await engine.query("create database copy");
    const copy = Object.assign(new URL(server.url), { pathname: "/copy" }).href;
    await psql(copy, expected);
    assertEquals(await dump(copy), expected);
  },
);

postgresTest("pg_dump prints the same with two jobs and with all names quoted", async () => {
  await using engine = await Engine.open();
  await using server = await EngineServer.start({ engine });
  const folder = await Deno.makeTempDir();
  const dump = async (url: string, path: string) => {
    for (const name of ["hierarchies.sql", "hints.sql"]) {
      await psql(url, await Deno.readTextFile(new URL(name, FOLDER)));
    }
    const options = ["--jobs=2", "--format=directory", "--quote-all-identifiers", "--no-sync"];
    assertEquals(await client(["pg_dump", ...options, `--file=${path}`, url]), "");
    return (await client(["pg_restore", "--file=-", path])).replace(
      /^(?:--|\\(?:un)?restrict|COMMENT ON EXTENSION).*/gm,
      "",
    );
  };
  try {
    assertEquals(
      await dump(server.url, `${folder}/ours`),
      await dump(await cluster.createDatabase(), `${folder}/theirs`),
    );
  } finally {
    await Deno.remove(folder, { recursive: true });
  }
});

postgresTest("a pg_dump of the engine loads into PostgreSQL and into another engine", async () => {
  await using engine = await Engine.open();
  await using empty = engine.fork();
  await using server = await EngineServer.start({ engine });
  await using second = await EngineServer.start({ engine: empty });
  for (const name of ["schema.sql", "changes.sql", "routines.sql"]) {
    await psql(server.url, await Deno.readTextFile(new URL(name, FOLDER)));
  }
  await engine.query("create view v(n) as select plus(id) from t");
  const dump = await client(["pg_dump", "--no-owner", server.url]);
  const probe =
    "\\d people\n\\d c\ntable people; table p; table v; update t set v = 'new' returning *; insert into c default values returning id;";
  const expected = await psql(server.url, probe);
  for (const url of [await cluster.createDatabase(), second.url]) {
    assertEquals((await psql(url, dump, "none")).match(/.*error.*/gi), null, dump);
    assertEquals(await psql(url, probe), expected);
  }
});

postgresTest("pg_dump and pg_restore carry large objects in both directions", async () => {
  await using engine = await Engine.open();
  await using server = await EngineServer.start({ engine });
  const [source, target] = [await cluster.createDatabase(), await cluster.createDatabase()];
  await psql(
    source,
    `select lo_from_bytea(900001, repeat('abc', 20000)::bytea), lo_create(900002);
    alter large object 900001 owner to pg_monitor; comment on large object 900001 is 'text';
    grant select on large object 900002 to pg_monitor`,
  );
  for (const pair of [[source, server.url], [server.url, target]]) {
    const copy = 'pg_dump --format=custom "$0" | pg_restore --dbname="$1"';
    assertEquals(await client(["sh", "-c", copy, ...pair]), "");
  }
  const probe = `select oid, md5(lo_get(oid)), lomowner = 'pg_monitor'::regrole, lomacl,
    obj_description(oid, 'pg_largeobject') from pg_largeobject_metadata order by 1`;
  assertEquals(await psql(target, probe), await psql(source, probe));
});
