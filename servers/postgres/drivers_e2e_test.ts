// Programs on other languages' drivers must print the same on the engine as on PostgreSQL.
import "../../_internal/testing/whole_file_if_allowed.ts";
import { assertEquals, assertStringIncludes } from "@std/assert";
import { existsSync } from "node:fs";
import { fileURLToPath } from "node:url";
import { cluster, postgresTest } from "../../orm/postgres/_test_cluster.ts";
import { run } from "../../orm/testdata/run.ts";
import { Engine, EngineServer } from "./mod.ts";

const JDBC_DRIVER = "/usr/share/java/postgresql.jar";

function client(name: string): string {
  return fileURLToPath(new URL(`testdata/clients/${name}`, import.meta.url));
}

function succeeds(command: string, ...args: string[]): Promise<boolean> {
  return run(command, args).then(() => true, () => false);
}

/** `sample` is a part of the output that shows that the program reached its end. */
function compare(
  name: string,
  missing: string | false,
  sample: string,
  print: (url: URL) => Promise<string>,
) {
  if (missing) return Deno.test(`${name} (ignored: ${missing})`, { ignore: true }, () => {});
  postgresTest(name, async () => {
    const reference = new URL(await cluster.createDatabase());
    await using engine = await Engine.open(undefined, { database: reference.pathname.slice(1) });
    await using server = await EngineServer.start({ engine });
    const expected = await print(reference);
    assertStringIncludes(expected, sample);
    assertEquals(await print(new URL(server.url)), expected);
  });
}

compare(
  "ActiveRecord migrates, queries and dumps a schema as on PostgreSQL",
  !await succeeds("ruby", "-e", 'gem "activerecord"; gem "pg"') && "no ActiveRecord",
  'add_foreign_key "articles", "authors"',
  (url) => run("ruby", [client("active_record.rb"), url.href]),
);

compare(
  "JDBC answers every method of DatabaseMetaData as on PostgreSQL",
  !(existsSync(JDBC_DRIVER) && await succeeds("javac", "-version")) &&
    "no JDK with the JDBC driver",
  "updated  1|2|x",
  ({ host, pathname, username, password }) =>
    run("java", [
      "-XX:TieredStopAtLevel=1",
      "-XX:+UseSerialGC",
      `--class-path=${JDBC_DRIVER}`,
      client("Metadata.java"),
      `jdbc:postgresql://${host}${pathname}`,
      username,
      decodeURIComponent(password),
    ]),
);
