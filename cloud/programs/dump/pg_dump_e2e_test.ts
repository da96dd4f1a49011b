import "../../../_internal/testing/whole_file_if_allowed.ts";
import { assertEquals } from "@std/assert";
import { cluster, postgresTest } from "../../../orm/postgres/_test_cluster.ts";
import { EVERYTHING, ROLES, startServer } from "./_test_server.ts";

const PSQL = "psql -Xq -v ON_ERROR_STOP=1 -o /dev/null";

/** Runs a script with this machine's programs, and returns its output. */
async function bash(script: string, cwd: string, env: Record<string, string>): Promise<string> {
  const args = ["-ec", script];
  const { code, stdout, stderr } = await new Deno.Command("bash", { args, cwd, env }).output();
  assertEquals(code, 0, `${script}\n${new TextDecoder().decode(stderr)}`);
  return new TextDecoder().decode(stdout).replace(/^(?:\\(?:un)?restrict|-- Dumped) .*\n/gm, "");
}

postgresTest("dumps go from PostgreSQL's programs to ours and back unchanged", async () => {
  await using server = await startServer();
  const real = async (script: string, DB = "") => await bash(script, server.folder, { DB });
  await server.engine.query(ROLES);
  await Deno.writeTextFile(`${server.folder}/everything.sql`, EVERYTHING);

  const original = await cluster.createDatabase();
  await real(`${PSQL} -c "${ROLES}" -f everything.sql "$DB"`, original);
  const expected = await real(`pg_dump "$DB"`, original);
  await real(`pg_dump -Fc -f theirs.dump "$DB"; pg_dump -Ft -f theirs.tar "$DB"`, original);

  await server.shell(`
    createdb a; pg_restore -d a theirs.dump; pg_dump -f ours.sql a
    createdb b; pg_restore -d b < theirs.tar; pg_dump -Fc -f ours.dump b`);
  for (const load of [`${PSQL} -f ours.sql "$DB"`, `pg_restore -j 2 -d "$DB" ours.dump`]) {
    assertEquals(
      await real(`${load}; pg_dump "$DB"`, await cluster.createDatabase()),
      expected,
      load,
    );
  }
}, { needsPrivate: true });
