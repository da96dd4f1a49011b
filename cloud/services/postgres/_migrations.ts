/** Folders of SQL migrations, in the layouts of the common tools. */
import { existsSync, readdirSync, readFileSync, statSync } from "node:fs";
import { join } from "node:path";
import { decodeText } from "../../../_internal/decode_text.ts";
import { runScript, type ScriptTarget } from "./_script.ts";
import { TestServiceError } from "../../drivers/test_service_error.ts";

/** `1_users`, Flyway's `V1.2__users` and `V1_2__users`, and Diesel's `2024-01-31-120000_users`. */
const VERSION = /^(?:V(\d+(?:[._]\d+)*)__|(\d+(?:[.-]\d+)*))/i;
/** Down migrations, and Flyway's undo migrations. */
const UNDO = /\.(?:down|undo)\.(?:.*\.)?sql$|^U\d[\d._]*__/i;
/** Flyway's repeatable migrations, which run after all others. */
const REPEATABLE = /^R__/;
const PROGRAM = /\.(?:[cm]?[jt]s|py|rb|go)$/;
/** The line at which dbmate, goose, sql-migrate and node-pg-migrate begin the way back. */
const DOWN_SECTION = /^--\s*(?:migrate:down|\+goose\s+down|\+migrate\s+down|down migration)\b/im;
/** The files that Prisma and Diesel put into a folder for each migration. */
const FILES_IN_FOLDER = ["migration.sql", "up.sql"];

/** The comments that the ORM writes into the up files, or the down files, that it generates. */
const ORM_COMMENT = /^-- (?:generated v\d+|declares rules v\d+|loses): /m;

export interface Migration {
  path: string;
  sql: string;
}

function versionOf(name: string): bigint[] | undefined {
  const [, flyway, plain] = VERSION.exec(name) ?? [];
  return (flyway ?? plain)?.split(/\D/).map(BigInt);
}

function byVersion(a: string, b: string): number {
  const [first, second] = [versionOf(a), versionOf(b)];
  if (first && second) {
    for (let index = 0; index < Math.max(first.length, second.length); index++) {
      const difference = (first[index] ?? 0n) - (second[index] ?? 0n);
      if (difference !== 0n) return Number(difference);
    }
  } else if (first || second) return first ? -1 : 1;
  return a < b ? -1 : 1;
}

/** Returns the SQL file of a folder's entry. Throws for what looks like a migration and cannot run. */
function fileOf(folder: string, name: string): string | undefined {
  if (name.startsWith(".")) return undefined;
  const path = join(folder, name);
  const isNumbered = VERSION.test(name);
  if (statSync(path).isDirectory()) {
    const file = FILES_IN_FOLDER.map((file) => join(path, file)).find((file) => existsSync(file));
    if (isNumbered && !file) throw new Error(`${name} has no ${FILES_IN_FOLDER.join(" or ")}`);
    if (!isNumbered && file) throw new Error(`the name of ${name} does not start with a number`);
    return file;
  }
  if (isNumbered && PROGRAM.test(name)) {
    throw new Error(`${name} is not an SQL file; give a function that runs your migration tool`);
  }
  if (!/\.sql$/i.test(name) || UNDO.test(name)) return undefined;
  if (isNumbered || REPEATABLE.test(name)) return path;
  throw new Error(`the name of ${name} does not start with a number`);
}

/** Reads a folder's migrations in the order of their numbers. */
export function readMigrations(folder: string): Migration[] {
  try {
    if (!existsSync(folder)) throw new Error("the folder does not exist");
    if (!statSync(folder).isDirectory()) throw new Error("it is not a folder");
    const paths = readdirSync(folder).sort(byVersion).flatMap((name) => fileOf(folder, name) ?? []);
    if (paths.length === 0) throw new Error("it has no file such as 001_users.sql");
    return paths.map((path) => {
      const text = decodeText(readFileSync(path), path);
      return { path, sql: text.split(DOWN_SECTION, 1)[0]! };
    });
  } catch (error) {
    const message = `Cannot read the migrations in ${folder}: ${(error as Error).message}`;
    throw new TestServiceError("bad_migrations", message);
  }
}

/** Whether the ORM has generated any of a folder's migrations. Throws like {@linkcode readMigrations}. */
export function isOrmFolder(folder: string): boolean {
  const paths = readMigrations(folder).map(({ path }) => path);
  return paths.every((path) => path.endsWith(".up.sql")) &&
    paths.flatMap((path) => [path, path.replace(/up\.sql$/, "down.sql")])
      .some((path) => existsSync(path) && ORM_COMMENT.test(readFileSync(path, "utf8")));
}

/** Runs another tool's migrations, each as one script. */
export async function migrate(
  target: ScriptTarget,
  database: string,
  folder: string,
): Promise<void> {
  for (const { path, sql } of readMigrations(folder)) {
    await runScript(target, database, path, sql).catch((cause) => {
      const message = `Cannot run the migration ${cause.message}`;
      throw new TestServiceError("migration_failed", message, { cause });
    });
  }
}
