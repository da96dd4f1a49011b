/** The table `_migrations`, in which a database records the migrations that it has applied. */
import { withoutConsent } from "../text/losses.ts";
import { requireBuiltIn } from "../../../_internal/built_in.ts";
import { callerClock } from "../../../_internal/time.ts";
import { qualified } from "../../sql_text/sql_tokens.ts";
import type { ScriptStatement } from "../../sql_text/statements.ts";
import type { Dialect, DriverValue } from "../../dialect.ts";
import type { DriverConnection } from "../../driver.ts";
import { DatabaseError } from "../../errors.ts";

const COLUMNS = `(
  "name" TEXT PRIMARY KEY NOT NULL, "checksum" TEXT NOT NULL, "applied" TEXT NOT NULL,
  "progress" TEXT)`;

function checksumOf(text: string): string {
  const { createHash } = requireBuiltIn("node:crypto", "compare migrations");
  return createHash("sha256").update(text).digest("hex");
}

/** Whether a file is the one that was applied, whatever its line ends and byte order mark. */
export function isSame({ up }: { readonly up: string }, checksum: string): boolean {
  const plain = up.replaceAll("\r\n", "\n");
  // A database without rows applies a file before anyone knows that another needs its consent.
  return [up, plain, plain.replaceAll("\n", "\r\n")].flatMap((text) => [text, withoutConsent(text)])
    .flatMap((text) => [text, `\ufeff${text}`])
    .some((text) => checksumOf(text) === checksum);
}

/** The progress of a script before its first statement, and after each. */
export function progressMarks(isUp: boolean, statements: readonly ScriptStatement[]): string[] {
  const digests = [checksumOf("")];
  for (const { text, data = "" } of statements) {
    digests.push(checksumOf(digests.at(-1) + (text + data).replaceAll("\r\n", "\n")));
  }
  return digests.map((digest, count) => `${isUp ? "up" : "down"} ${count} ${digest}`);
}

/** Whether a script starts with the statements that have run; `undefined` if they have no checksum. */
export function isProgressOf(
  progress: string,
  statements: readonly ScriptStatement[],
): boolean | undefined {
  const [direction, count, digest] = progress.split(" ");
  if (digest === undefined) return undefined;
  return progress === progressMarks(direction === "up", statements)[Number(count)];
}

/** The table of applied migrations, in the words of one database. */
export class StateTable {
  readonly #connection: DriverConnection;
  readonly #dialect: Dialect;
  /** The schema in which it was prepared. A migration may change the search path after that. */
  #schema: string | undefined;

  constructor(connection: DriverConnection, dialect: Dialect) {
    this.#connection = connection;
    this.#dialect = dialect;
  }

  get #name(): string {
    return qualified({ name: "_migrations", schema: this.#schema });
  }

  async #run(text: string, ...parameters: DriverValue[]): Promise<DriverValue[][]> {
    let number = 0;
    const numbered = text.replaceAll("?", () => this.#dialect.placeholder(++number, undefined, 0))
      .replace('"_migrations"', () => this.#name);
    return (await this.#connection.execute({ text: numbered, parameters }, { wide: false })).rows;
  }

  async #columns(): Promise<string[]> {
    const query = { text: this.#dialect.columnNames, parameters: ["_migrations"] };
    const { rows } = await this.#connection.execute(query, { wide: false });
    return rows.map(([name]) => name as string);
  }

  /** Makes the table where there is none, and adds `progress` to a table without that column. */
  async prepare(): Promise<void> {
    if (this.#dialect.name === "postgres") {
      const [[schema]] = await this.#run("SELECT current_schema()::text") as [[string | null]];
      this.#schema ??= schema ?? undefined;
    }
    await this.#connection.script(`CREATE TABLE IF NOT EXISTS ${this.#name} ${COLUMNS}`);
    const columns = await this.#columns();
    if (!columns.includes("progress") && isStateTable(columns)) {
      await this.#connection.script('ALTER TABLE "_migrations" ADD COLUMN "progress" TEXT');
    }
  }

  /**
   * The applied migrations, oldest first. It only reads, so that a table without `progress` can be
   * inspected without being upgraded.
   */
  async applied(): Promise<Map<string, AppliedMigration>> {
    const columns = await this.#columns();
    if (columns.length === 0) return new Map();
    if (!isStateTable(columns)) {
      throw new DatabaseError(
        "bad_query",
        "The table _migrations was not made by these migrations: it lacks name, checksum or applied",
        { table: "_migrations" },
      );
    }
    const progress = columns.includes("progress") ? '"progress"' : "NULL";
    const rows = await this.#run(
      `SELECT "name", "checksum", ${progress}, "applied" FROM "_migrations"`,
    ) as (string | null)[][];
    // The sort is stable, so rows of the same millisecond stay in the order of their insertion.
    rows.sort((a, b) => Date.parse(a[3]!) - Date.parse(b[3]!));
    return new Map(
      rows.map(([name, checksum, lines]) => {
        const [progress = null, baseline] = lines?.split("\n") ?? [];
        return [name!, { checksum: checksum!, progress, baseline }];
      }),
    );
  }

  /** Records a migration as applied, or with `progress` as dirty. */
  async save(
    migration: { readonly name: string; readonly up: string },
    progress: string | null,
    baseline?: string,
  ): Promise<void> {
    const query = 'SELECT 1 FROM "_migrations" WHERE "name" = ?';
    const isKnown = (await this.#run(query, migration.name)).length > 0;
    await this.#run(
      isKnown
        ? 'UPDATE "_migrations" SET "checksum" = ?, "progress" = ? WHERE "name" = ?'
        : 'INSERT INTO "_migrations" ("checksum", "progress", "name", "applied") VALUES (?, ?, ?, ?)',
      checksumOf(migration.up.replaceAll("\r\n", "\n")),
      baseline === undefined ? progress : `${progress}\n${baseline}`,
      migration.name,
      ...isKnown ? [] : [new Date(callerClock.now()).toISOString()],
    );
  }

  /** Notes that a failed block has left no bypass. Only PostgreSQL has those. */
  async dropBaseline(name: string): Promise<void> {
    const firstLine = 'split_part("progress", chr(10), 1)';
    await this.#run(`UPDATE "_migrations" SET "progress" = ${firstLine} WHERE "name" = ?`, name);
  }

  async remove(name: string): Promise<void> {
    await this.#run('DELETE FROM "_migrations" WHERE "name" = ?', name);
  }
}

/** Whether a table of these columns is one that {@linkcode StateTable} has ever made. */
function isStateTable(columns: readonly string[]): boolean {
  return ["name", "checksum", "applied"].every((column) => columns.includes(column));
}

/** A row of the table. */
export interface AppliedMigration {
  readonly checksum: string;
  /**
   * `up 2 CHECKSUM` after two statements of a migration that is not one transaction; null once it is
   * through. The checksum is of those statements. A stored row may lack it: `up 2`.
   */
  readonly progress: string | null;
  /** The second line of the column: the bypasses from before a block that has yet to be checked. */
  readonly baseline: string | undefined;
}
