/**
 * The safety net under rebasing, which only understands generated statements. The steps run in an
 * empty schema, and the schemas before and after each are compared. A step conflicts with a migration
 * of another branch if something that the migration added vanishes, and the step does not name it.
 *
 * @module
 */
import { areTwins, cannotHaveSeen, compareNames, hasDate, numberOf } from "../_order.ts";
import { keyOfPart, type SchemaPart, schemaParts } from "./schema_parts.ts";
import { joinsIn, statementsOf, type Step } from "../_step.ts";
import { trialTexts } from "../trial/trial.ts";
import { ROW_SECURITY } from "../../ddl/declared_guards.ts";
import { guardLoss } from "../text/losses.ts";
import { COPY, lossesOf, REBUILD } from "../schema_diff.ts";
import { namesIn, normalize, unquote } from "../../sql_text/sql_tokens.ts";
import type { Dialect } from "../../dialect.ts";
import type { DriverConnection } from "../../driver.ts";
import { DatabaseError } from "../../errors.ts";
import { schemaDialectOf } from "../schema/schema_dialect.ts";

const DROPS_TABLE = /^DROP\s+TABLE\b/i;
const RENAMES = /^ALTER\s+TABLE\b.*\bRENAME\b/is;

/** Something that a step drops without naming it. */
export interface Vanished {
  /** The migration that added it. */
  readonly author: string;
  readonly step: Step;
  readonly description: string;
}

type Parts = ReadonlyMap<string, SchemaPart>;

const wordsIn = (text: string) => namesIn(text).map((word) => word.toLowerCase());
const bareName = (table: string) => table.split(".").at(-1)!.toLowerCase();

/** The tables that a text drops, other than for a generated rebuild. */
function droppedTables(text: string, dialect: string): string[] {
  const marked = text.includes(REBUILD) ? text.slice(text.indexOf(REBUILD)) : "";
  const rebuilt = statementsOf(marked, dialect).flatMap((statement) =>
    COPY.exec(statement)?.[4] ?? []
  ).map((name) => unquote(name).toLowerCase());

  const statements = statementsOf(text, dialect);
  const dropped = statements.filter((statement) => DROPS_TABLE.test(statement)).flatMap(wordsIn);
  // A table may be moved aside first, and be dropped under its new name.
  const moved = statements.filter((statement) => RENAMES.test(statement)).map(wordsIn)
    .filter((words) => dropped.includes(words[words.lastIndexOf("to") + 1]!)).flat();
  const keywords = ["drop", "alter", "table", "rename", "to", ";"];
  return [...dropped, ...moved].filter((word) =>
    !keywords.includes(word) && !rebuilt.includes(word) &&
    !rebuilt.includes(word.replace(/^_new_/, ""))
  );
}

/** Whether the names alone show that a step was written without knowledge of a migration. */
function isSurelyUnseen({ name }: Step, author: string): boolean {
  if (!cannotHaveSeen(name, author)) return false;
  // One person may write two migrations on one day.
  return compareNames(name, author) < 0 || (areTwins(name, author) && !hasDate(name));
}

/** The earlier migrations that each step from `from` on may not have seen, if it drops anything. */
function suspectsOf(steps: readonly Step[], dialect: string, from: number): string[][] {
  const names = steps.map(({ name }) => name);
  const byNumber = Map.groupBy(names, numberOf);
  const hasTwin = (name: string) =>
    byNumber.get(numberOf(name))!.some((other) => areTwins(name, other));
  const unjoined = new Set(names.filter((name) => !hasDate(name) && hasTwin(name)));

  return steps.map((step, at) => {
    for (const name of joinsIn([step.text]).flat()) unjoined.delete(name);
    if (at < from || !/\bDROP\b/i.test(step.text)) return [];

    // An edited rebuild may be renumbered, but its generated down file still tells what it saw.
    const isEdited = step.isUp && step.inverse.includes(REBUILD) &&
      droppedTables(step.text, dialect).some((table) => step.inverse.includes(`"_new_${table}"`));
    return names.slice(0, at).filter((author) =>
      author !== step.name && (isEdited || unjoined.has(author) || isSurelyUnseen(step, author))
    );
  });
}

/** What one step did to the parts of a schema. */
class StepChange {
  readonly #step: Step;
  readonly #after: Parts;
  readonly #statements: readonly string[];
  readonly #droppedTables: readonly string[];
  /** The new names of tables and columns, in lower case. */
  readonly #renames = new Map<string, string>();
  readonly #tables = new Set<string>();
  /** The remaining columns, as `table.column`. */
  readonly #columns = new Set<string>();

  constructor(step: Step, after: Parts, dialect: string) {
    this.#step = step;
    this.#after = after;
    this.#statements = statementsOf(step.text, dialect);
    this.#droppedTables = droppedTables(step.text, dialect);

    for (const { type, table, name } of after.values()) {
      if (type !== "column") continue;
      this.#tables.add(table.toLowerCase());
      this.#columns.add(`${table}.${name}`.toLowerCase());
    }
    for (const words of this.#statements.filter((one) => RENAMES.test(one)).map(wordsIn)) {
      const to = words.lastIndexOf("to");
      const old = words[words[to - 1] === "rename" ? to - 2 : to - 1];
      if (to > 0) this.#renames.set(old!, words[to + 1]!);
    }
  }

  #renamed(word: string): string {
    return this.#renames.get(word.toLowerCase()) ?? word.toLowerCase();
  }

  #tableAfter(table: string): string {
    if (this.#tables.has(table.toLowerCase())) return table.toLowerCase();
    return table.toLowerCase().replace(/[^.]*$/, (name) => this.#renamed(name));
  }

  #hasColumn(table: string, column: string): boolean {
    return [column.toLowerCase(), this.#renamed(column)].some((name) =>
      this.#columns.has(`${this.#tableAfter(table)}.${name}`)
    );
  }

  /** The key that a part has after the step; `undefined` if it is gone. */
  keyAfter(part: SchemaPart): string | undefined {
    const table = this.#tableAfter(part.table);
    return [part.words, part.words.map((word) => this.#renamed(word))]
      .map((words) => keyOfPart({ ...part, table, words }))
      .find((key) => this.#after.has(key));
  }

  /** Whether a part that is gone was lost, rather than replaced by a statement about it. */
  #isLost(part: SchemaPart): boolean {
    if (part.type === "label") {
      const check = { ...part, type: "clause", words: [part.words[0]!, "labels"] } as const;
      return this.keyAfter(check) !== undefined;
    }
    if (part.type !== "clause" || this.#droppedTables.includes(bareName(part.table))) return true;
    return part.needs?.some((column) => {
      const at = column.lastIndexOf(".");
      return !this.#hasColumn(column.slice(0, at), column.slice(at + 1));
    }) ?? false;
  }

  #isNamed({ type, table, name }: SchemaPart): boolean {
    if (name === undefined) return false;
    const tables = [bareName(table), bareName(this.#tableAfter(table))];
    const isAbout = (words: readonly string[]) =>
      words.includes(name.toLowerCase()) &&
      (type !== "column" || (words[0] !== "create" && tables.some((one) => words.includes(one))));
    const losses = lossesOf(this.#step.text).map((loss) => loss.toLowerCase());
    const loss = name === "row security"
      ? guardLoss(this.#tableAfter(table), ROW_SECURITY)
      : `column ${this.#tableAfter(table)}.${name.toLowerCase()}`;
    return losses.includes(loss) || this.#statements.map(wordsIn).some(isAbout);
  }

  /** Whether the step shows a sign of having seen a part that is gone, where the numbers do not tell. */
  #mayHaveSeen({ type, table, name, sql, words }: SchemaPart): boolean {
    if (!this.#tables.has(this.#tableAfter(table))) return true;
    const { inverse } = this.#step;
    if (sql === undefined) return wordsIn(inverse).includes(name!.toLowerCase());

    const isOfDroppedColumn = type === "clause" &&
      lossesOf(this.#step.text).some((loss) => words.some((word) => loss.endsWith(`.${word}`)));
    return isOfDroppedColumn || normalize(inverse).includes(normalize(sql));
  }

  /** Whether the step has dropped a part that is gone without knowing of it. */
  isAccident(part: SchemaPart, author: string): boolean {
    return this.#isLost(part) && !this.#isNamed(part) &&
      (isSurelyUnseen(this.#step, author) || !this.#mayHaveSeen(part));
  }
}

/** Whether something runs; a migration may rely on a table that no migration makes. */
async function succeeds(run: () => Promise<void>): Promise<boolean> {
  try {
    await run();
    return true;
  } catch (error) {
    if (!(error instanceof DatabaseError)) throw error;
    return false;
  }
}

/**
 * Finds what the rebased steps from the position `from` on would drop without having seen it. Nothing
 * runs if none of them may have missed a migration. The connection must be in no transaction.
 */
export async function findVanished(
  dialect: Dialect,
  connection: DriverConnection,
  steps: readonly Step[],
  from = 0,
): Promise<Vanished[]> {
  const suspects = suspectsOf(steps, dialect.name, from);
  const all = new Set(suspects.flat());
  const first = steps.findIndex(({ name }) => all.has(name));
  const last = suspects.findLastIndex(({ length }) => length > 0);
  if (first < 0) return [];

  const vanished: Vanished[] = [];
  const compareSteps = async (scratch: DriverConnection) => {
    let before: Parts = new Map();
    let authors = new Map<string, string>();
    // A part that a reverted migration brings back is not that migration's.
    const formerAuthors = new Map<string, string>();
    for (
      const [at, text] of trialTexts(steps.slice(0, last + 1).map((one) => one.text)).entries()
    ) {
      const hasRun = await succeeds(() => schemaDialectOf(dialect).apply(scratch, text));
      if (at < first - 1) continue;

      const step = steps[at]!;
      const after = schemaParts(await schemaDialectOf(dialect).introspect(scratch), dialect.name);
      const change = new StepChange(step, after, dialect.name);
      const authorsAfter = new Map(
        [...after.keys()].map((key) => [key, !step.isUp && formerAuthors.get(key) || step.name]),
      );
      for (const [key, part] of before) {
        const [author, keyAfter] = [authors.get(key)!, change.keyAfter(part)];
        formerAuthors.set(key, author);
        if (keyAfter !== undefined) authorsAfter.set(keyAfter, author);
        else if (hasRun && suspects[at]!.includes(author) && change.isAccident(part, author)) {
          vanished.push({ author, step, description: part.description });
        }
      }
      [before, authors] = [after, authorsAfter];
    }
  };
  // On PostgreSQL, a step that fails ends the trial.
  await succeeds(() => schemaDialectOf(dialect).scratch(connection, compareSteps));
  return vanished;
}
