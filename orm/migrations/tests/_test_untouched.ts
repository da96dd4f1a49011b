/** Runs the commands of `migrate` on a folder, and compares the whole cluster around each. */
import { assertEquals } from "@std/assert";
import { temporaryFolder } from "../../../_internal/testing/folders.ts";
import { main } from "../../cli.ts";
import { cluster } from "../../postgres/_test_cluster.ts";
import { PostgresConnection } from "../../postgres/mod.ts";

const USER_SCHEMA = "nspname <> 'information_schema' AND left(nspname, 3) <> 'pg_'";

/** The state of a cluster besides the rows, as far as a trial could change it. */
const STATE = {
  roles: "SELECT a::text FROM pg_authid a",
  members: "SELECT m::text FROM pg_auth_members m",
  databases: "SELECT datname, datacl::text FROM pg_database",
  roleSettings: "SELECT s::text FROM pg_db_role_setting s",
  fileSettings: "SELECT name, setting FROM pg_file_settings",
  schemas: `SELECT nspname, nspacl::text FROM pg_namespace WHERE ${USER_SCHEMA}`,
  relations: `SELECT c.oid, relname, relnatts, relfilenode, relacl::text FROM pg_class c
    JOIN pg_namespace n ON n.oid = relnamespace WHERE ${USER_SCHEMA}`,
  extensions: "SELECT extname FROM pg_extension",
  sequences: "SELECT schemaname, sequencename, last_value FROM pg_sequences",
  slots: "SELECT slot_name FROM pg_replication_slots",
  prepared: "SELECT gid FROM pg_prepared_xacts",
  locks: `SELECT locktype, mode, relation, classid, objid FROM pg_locks
    WHERE pid <> pg_backend_pid() AND pid IN
      (SELECT pid FROM pg_stat_activity WHERE backend_type = 'client backend')`,
};
const TABLES = `SELECT c.oid::regclass::text FROM pg_class c
  JOIN pg_namespace n ON n.oid = relnamespace WHERE relkind = 'r' AND ${USER_SCHEMA}`;

/** Runs the command line, and returns what it has printed. */
export async function running(...args: string[]): Promise<{ code: number; output: string }> {
  const { log, error, warn } = console;
  const lines: string[] = [];
  console.log = console.error = console.warn = (line: string) => void lines.push(line);
  try {
    return { code: await main(args), output: lines.join("\n") };
  } finally {
    Object.assign(console, { log, error, warn });
  }
}

async function rowsOf(connection: PostgresConnection, query: string): Promise<string[]> {
  const { rows } = await connection.query<unknown[]>(query, [], { asArray: true });
  return rows.map((row) => row.join(" ")).sort();
}

async function stateOf(connection: PostgresConnection): Promise<Record<string, string[]>> {
  const state: Record<string, string[]> = {};
  for (const [name, query] of Object.entries(STATE)) state[name] = await rowsOf(connection, query);
  for (const table of await rowsOf(connection, TABLES)) {
    state[table] = await rowsOf(connection, `SELECT whole::text FROM ${table} whole`);
  }
  return state;
}

/** A folder of migrations, with the database that it is applied to. */
export interface Project {
  /** The texts of the up files by their migrations' names. */
  readonly files: Readonly<Record<string, string>>;
  /** Makes what the migrations expect to find. */
  readonly before?: string;
  /** Fills the tables after the migrations. */
  readonly after?: string;
  /** The further schemas that have tables. */
  readonly schemas?: readonly string[];
  /** Whether the commands get a shadow database. */
  readonly hasShadow?: boolean;
  /** The role of the commands, whose password is its name. By default it is the superuser. */
  readonly role?: string;
}

/** Moves every sequence away from the value to which a replay on empty tables would set it. */
const ADVANCE_SEQUENCES = `SELECT setval(oid, 502) FROM pg_class WHERE relkind = 'S'`;

/**
 * Applies a project's migrations, adds two branches, and joins them. Asserts that each command
 * succeeds, and that only `up` changes the cluster, by the pending migrations alone.
 */
export async function assertUntouched(project: Project): Promise<void> {
  using folder = temporaryFolder();
  const [dir, models] = [`${folder.path}/migrations`, `${folder.path}/models.ts`];
  const write = (name: string, text: string) => Deno.writeTextFile(`${dir}/${name}.up.sql`, text);
  await Deno.mkdir(dir);
  for (const [name, text] of Object.entries(project.files)) await write(name, text);

  const url = new URL(await cluster.createDatabase());
  await using observer = await PostgresConnection.connect(url.href);
  await observer.script(project.before ?? "");
  if (project.role !== undefined) url.username = url.password = project.role;
  const shadow = project.hasShadow ? ["--shadow-database", await cluster.createDatabase()] : [];
  // A trial that waited for the lock of a real table would fail.
  url.searchParams.set("options", "-clock_timeout=20s");

  const migrate = async (...args: string[]) => {
    const common = ["--dir", dir, "--database", url.href, "--models", models, ...shadow];
    const { code, output } = await running("migrate", ...args, ...common);
    assertEquals(code, 0, `migrate ${args[0]}: ${output}`);
    return output;
  };
  const look = async (...args: string[]) => {
    const before = await stateOf(observer);
    const tables = await rowsOf(observer, TABLES);
    // The lock that an application's open transaction holds after it has written.
    await observer.script(`BEGIN; LOCK ${tables.join(", ")} IN ROW EXCLUSIVE MODE`);
    const output = await migrate(...args).finally(() => observer.script("ROLLBACK"));
    assertEquals(await stateOf(observer), before, `migrate ${args[0]} has changed the cluster`);
    return output;
  };

  await migrate("up");
  await observer.script(`${project.after ?? ""}; ${ADVANCE_SEQUENCES}`);
  const last = Object.keys(project.files).length;
  const number = String(last + 1).padStart(4, "0");
  await write(`${number}_left`, "CREATE TABLE branch_left (n bigint);");
  await write(`${number}_right`, "CREATE TABLE branch_right (n bigint);");
  await look("status");

  const before = await stateOf(observer);
  assertEquals(await migrate("up"), `applied ${number}_left\napplied ${number}_right`);
  const { branch_left, branch_right, ...after } = await stateOf(observer);
  assertEquals([branch_left, branch_right], [[], []]);
  after.relations = after.relations!.filter((row) => !/ branch_(?:left|right) /.test(row));
  after._migrations = after._migrations!.filter((row) => !row.startsWith(`(${number}_`));
  assertEquals(after, before, "migrate up has changed more than its migrations do");

  const schemas = project.schemas?.flatMap((schema) => ["--schema", schema]) ?? [];
  const { output } = await running("introspect", url.href, ...schemas);
  const source = output.replaceAll(/^No models? for .*/gm, "")
    .replace("@groundwork/std/orm", import.meta.resolve("../../mod.ts"));
  await Deno.writeTextFile(models, source);

  await look("check");
  const generated = await look("generate", "nothing");
  const written = `${dir}/${String(last + 3).padStart(4, "0")}_nothing.up.sql`;
  const text = await Deno.readTextFile(written).catch(() => "");
  assertEquals(text, "", `introspect, then generate: ${generated}`);
  await look("merge");
}
