import { checkOptions } from "../../_internal/options.ts";
import { decodeText } from "../../_internal/decode_text.ts";
import { BAD_QUERY } from "../base/options.ts";
import { DatabaseError } from "../errors.ts";
import { compareNames } from "./_order.ts";
import { NO_DOWN_FILE } from "./schema_diff.ts";
import type { Migration } from "./migration.ts";

const UP = ".up.sql";
const DOWN = ".down.sql";
/** The companion files of macOS and the lock files of Emacs. */
const METADATA = /^\.[_#]/;
/** SQL files that were probably meant as migrations, unlike `seed.sql`. */
const LIKE_MIGRATION = /^v?\d.*\.sql$|[._-](?:up|down)\.sql$/i;
/** The same under another extension, such as `.pgsql` or `.sql.txt`. */
const OTHER_EXTENSION =
  /^v?\d.*\.(?:up|down|\w*sql\w*|ddl)(?:\.\w+|\s+)?$|\.up\.\w*sql\w*(?:\.\w+)?$/i;
/** The endings of files that were set aside on purpose, or that editors and Git leave behind. */
const SET_ASIDE = /\.(?:replaced|bak|orig|rej|old|swp|tmp|disabled|skip|md)$/i;
/** A folder of one migration, as Diesel and Prisma write it. */
const NUMBERED = /^v?\d/i;

const readText = async (path: string) => decodeText(await Deno.readFile(path), path);

/** The contents of a folder of migrations. */
export interface MigrationFolder {
  /** The migrations, in order. */
  readonly migrations: Required<Migration>[];
  /** The files that look like migrations but are not named like them. */
  readonly misnamed: readonly string[];
  /** These files, those with another extension, and the SQL files in numbered folders. */
  readonly skipped: readonly string[];
  /** The names of all entries that are not hidden; `undefined` if the folder does not exist. */
  readonly entries: readonly string[] | undefined;
}

async function listFolder(folder: string): Promise<string[] | undefined> {
  const names: string[] = [];
  try {
    for await (const { name } of Deno.readDir(folder)) if (!METADATA.test(name)) names.push(name);
  } catch (error) {
    if (error instanceof Deno.errors.NotFound) return undefined;
    throw error;
  }
  return names.sort(compareNames);
}

async function findSkipped(folder: string, unread: readonly string[]): Promise<string[]> {
  const skipped: string[] = [];
  for (const name of unread) {
    if (SET_ASIDE.test(name)) continue;
    if (LIKE_MIGRATION.test(name) || OTHER_EXTENSION.test(name)) skipped.push(name);
    else if (NUMBERED.test(name)) {
      // Listing a plain file fails.
      const files = await listFolder(`${folder}/${name}`).catch(() => undefined) ?? [];
      skipped.push(...files.filter((file) => /sql$/i.test(file)).map((file) => `${name}/${file}`));
    }
  }
  return skipped;
}

/** Reads a folder's migrations, and reports what else it holds. */
export async function scanMigrations(folder: string): Promise<MigrationFolder> {
  const listed = await listFolder(folder);
  const unread = new Set(listed);
  const names = [...unread].filter((file) => file.endsWith(UP))
    .map((file) => file.slice(0, -UP.length)).sort(compareNames);
  const migrations: Required<Migration>[] = [];
  for (const name of names) {
    unread.delete(name + UP);
    migrations.push({
      name,
      up: await readText(`${folder}/${name}${UP}`),
      down: unread.delete(name + DOWN) ? await readText(`${folder}/${name}${DOWN}`) : NO_DOWN_FILE,
    });
  }
  return {
    migrations,
    misnamed: [...unread].filter((file) => LIKE_MIGRATION.test(file)),
    skipped: await findSkipped(folder, [...unread]),
    entries: listed?.filter((name) => !name.startsWith(".")),
  };
}

/** Creates the error for a folder without migrations, naming the entries that it has instead. */
export function noMigrations(folder: string, entries: MigrationFolder["entries"]): DatabaseError {
  const reason = entries === undefined
    ? "the folder does not exist"
    : entries.length === 0
    ? "the folder is empty"
    : `expected files named like 0001_title${UP}, but found ${entries.slice(0, 5).join(", ")}`;
  return new DatabaseError("bad_query", `Cannot read migrations from ${folder}: ${reason}`);
}

/**
 * Reads the migrations of a folder, sorted by number: each `NAME.up.sql` with its `NAME.down.sql`. A
 * migration without a down file cannot be reverted. A folder that does not exist yet has no migrations.
 * An application passes `required: true`, so that a wrong path does not let it start without tables.
 *
 * @throws {DatabaseError} With code `bad_query` if the folder has no migrations, and either they are
 * `required` or it has files that look like them, such as `001_init.sql`.
 *
 * @see {@linkcode writeMigration} for an example.
 *
 * @category Migrations
 */
export async function readMigrations(
  folder: string,
  options: {
    /** Fails if the folder has no migrations. @default {false} */
    required?: boolean;
  } = {},
): Promise<Required<Migration>[]> {
  const { required } = checkOptions(
    "readMigrations()",
    options,
    { required: "boolean" },
    BAD_QUERY,
  );
  const { migrations, misnamed, entries } = await scanMigrations(folder);
  if (migrations.length === 0 && misnamed.length > 0) throw noMigrations(folder, misnamed);
  if (migrations.length === 0 && required) throw noMigrations(folder, entries);
  return migrations;
}

/** Takes a migration out of a folder. Its files stay there with the ending `.replaced`. */
export async function setAside(folder: string, { name, down }: Migration): Promise<void> {
  for (const ending of down === NO_DOWN_FILE ? [UP] : [UP, DOWN]) {
    await Deno.rename(`${folder}/${name}${ending}`, `${folder}/${name}${ending}.replaced`);
  }
}

/**
 * Writes a migration's up file, and its down file if it has `down`. Neither may exist yet.
 *
 * @example
 * ```ts
 * import { memory } from "@groundwork/std/orm";
 * import { migrateUp, readMigrations, writeMigration } from "@groundwork/std/orm/migrations";
 * import { assertEquals } from "@std/assert";
 *
 * const folder = await Deno.makeTempDir();
 * await writeMigration(folder, {
 *   name: "0001_notes",
 *   up: "CREATE TABLE notes (body TEXT);\n",
 *   down: "DROP TABLE notes;\n",
 * });
 *
 * await using db = memory();
 * assertEquals(await migrateUp(db, await readMigrations(folder)), ["0001_notes"]);
 * await Deno.remove(folder, { recursive: true });
 * ```
 *
 * @category Migrations
 */
export async function writeMigration(folder: string, migration: Migration): Promise<void> {
  await Deno.mkdir(folder, { recursive: true });
  const options = { createNew: true };
  const { name, up, down } = migration;
  if (down !== undefined) await Deno.writeTextFile(`${folder}/${name}${DOWN}`, down, options);
  await Deno.writeTextFile(`${folder}/${name}${UP}`, up, options);
}
