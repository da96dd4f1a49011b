/**
 * Rebases SQLite's rebuilds, which spell out a whole table. The steps run on tables without rows, and
 * each rebuild is merged with the table that it finds there.
 *
 * @module
 */
import { readDrop, readRename, type Rename } from "../text/definitions.ts";
import { mergeTable, type TableMerge } from "./_merge_table.ts";
import { areTwins, cannotHaveSeen, numberOf } from "../_order.ts";
import { SharedChanges } from "./_shared_changes.ts";
import {
  joinsIn,
  type RebasedStep,
  replaceStatements,
  statementsOf,
  type StepConflict,
  yieldsTo,
} from "../_step.ts";
import { COPY, lossesOf, read, REBASED, REBUILD, UNLESS_PRESENT } from "../schema_diff.ts";
import {
  allTokensOf,
  itemsOf,
  normalize,
  quote,
  tokensOf,
  unquote,
} from "../../sql_text/sql_tokens.ts";
import type { DriverConnection } from "../../driver.ts";
import { DatabaseError } from "../../errors.ts";
import {
  columnNamed,
  isGenerated,
  type ParsedColumn,
  type ParsedTable,
  parseTable,
  writeColumn,
  writeTable,
} from "../../sqlite/sqlite_table.ts";

const CHANGES_TABLE = /^(?:(?:CREATE|ALTER|DROP)\s+TABLE|PRAGMA legacy_alter_table)\b/i;
const CHANGES_INDEX = /^(?:CREATE\s+(?:UNIQUE\s+)?|DROP\s+)INDEX\b/i;
const CREATE_INDEX = /^CREATE\s+(?:UNIQUE\s+)?INDEX\b/i;
const ADD_COLUMN = /^ALTER TABLE (?<table>"(?:[^"]|"")+") ADD COLUMN (?<column>"(?:[^"]|"")+")/;
const END_OF_REBUILD = "PRAGMA legacy_alter_table = OFF;";

/** What a migration did to a table, as the statements that create it. */
interface Change {
  readonly author: string;
  readonly before: string;
  readonly after: string;
}

/** A step while it is being rebased. */
interface Draft {
  readonly step: RebasedStep;
  readonly statements: readonly string[];
  readonly inverse: readonly string[];
  readonly replacements: Map<number, string>;
  readonly unseen: string[];
  readonly conflicts: StepConflict[];
}

/** An adopted index is repeated as its author wrote it, with any quotes and spacing. */
function indexIn(statement: string): { name: string; table: string } | undefined {
  if (!CREATE_INDEX.test(statement)) return undefined;

  const tokens = tokensOf(statement);
  const on = tokens.findIndex((token) => /^ON$/i.test(token));
  const nameAt = (at: number) => unquote((tokens[at] ?? "").replace(/^'(.*)'$/, "$1"));
  return { name: nameAt(on - 1), table: nameAt(on + 1) };
}

const dropsIndex = (statements: readonly string[], name: string) =>
  statements.includes(`DROP INDEX ${quote(name)};`);

/** Whether a row may leave a column out, as it may any column that a migration adds. */
function isOptional({ clauses }: ParsedColumn): boolean {
  const kinds = clauses.map(({ kind }) => kind);
  return !kinds.includes("not null") || kinds.includes("default");
}

/** The tables and indexes that the steps so far have made, and who changed them. */
class Replay {
  readonly #scratch: DriverConnection;
  /** The migrations that have the number of another, until a step joins them. */
  readonly #unjoined: Set<string>;
  readonly #changes = new Map<string, Change[]>();
  /** The migration that created each index, even if it is gone by now. */
  readonly #indexAuthors = new Map<string, string>();
  /** The columns, as `table.column`, and the indexes that a rebuild would have dropped. */
  readonly #rescued = new Set<string>();
  readonly #shared = new SharedChanges();

  constructor(scratch: DriverConnection, names: readonly string[]) {
    this.#scratch = scratch;
    const byNumber = Map.groupBy(names, numberOf);
    byNumber.delete(undefined);
    this.#unjoined = new Set([...byNumber.values()].filter(({ length }) => length > 1).flat());
  }

  /** Rebases the next step, and runs it. */
  async rebase(step: RebasedStep): Promise<RebasedStep> {
    const draft: Draft = {
      step,
      statements: statementsOf(step.text, "sqlite"),
      inverse: statementsOf(step.inverse, "sqlite"),
      replacements: new Map(),
      unseen: [...step.unseen],
      conflicts: [...step.conflicts],
    };
    const { statements, replacements, unseen, conflicts } = draft;
    for (const name of joinsIn([step.text]).flat()) this.#unjoined.delete(name);
    const before = await this.#tables();

    // The statements before the first mark of a rebuild run as they are written.
    const unmarked = statementsOf(step.text.split(REBUILD)[0]!, "sqlite").length;
    let bases: ReadonlyMap<string, string> | undefined;
    for (const [at, statement] of statements.entries()) {
      const copy = at >= unmarked ? COPY.exec(statements[at + 1] ?? "") : null;
      if (copy !== null && statement.startsWith(`CREATE TABLE ${copy[1]}`)) {
        bases ??= await this.#bases(draft, at);
        await this.#rebaseRebuild(draft, at, copy, bases.get(unquote(copy[4]!)));
      }
      const drop = readDrop(statement);
      if (drop?.type === "table" && lossesOf(step.text).includes(`table ${drop.name}`)) {
        bases ??= await this.#bases(draft, at);
        await this.#checkDroppedTable(draft, drop.name, bases.get(drop.name));
      }
      this.#allowRepair(draft, at);

      for (const text of statementsOf(replacements.get(at) ?? statement, "sqlite")) {
        if (CHANGES_TABLE.test(text) || CHANGES_INDEX.test(text)) await this.#attempt(text);
      }
      this.#followRename(readRename(statement), before);
      const index = indexIn(statement)?.name;
      if (index && !this.#indexAuthors.has(index)) this.#indexAuthors.set(index, step.name);
    }

    for (const [table, after] of await this.#tables()) {
      const sql = before.get(table);
      if (sql === undefined) this.#changes.set(table, []);
      else if (sql !== after) {
        this.#changes.get(table)?.push({ author: step.name, before: sql, after });
      }
    }
    const text = replaceStatements(step.text, statements, replacements);
    return { ...step, text, unseen, conflicts };
  }

  /** Runs a statement, which may rely on something that no migration makes. */
  async #attempt(statement: string): Promise<void> {
    try {
      await this.#scratch.script(statement);
    } catch (error) {
      if (!(error instanceof DatabaseError)) throw error;
    }
  }

  async #tables(): Promise<Map<string, string>> {
    const query = "SELECT name, sql FROM sqlite_master WHERE type = 'table'";
    return new Map(await read(this.#scratch, query) as [string, string][]);
  }

  async #indexes(table: string): Promise<Map<string, string>> {
    const query =
      "SELECT name, sql FROM sqlite_master WHERE type = 'index' AND sql NOT NULL AND tbl_name = ?";
    return new Map(await read(this.#scratch, query, table) as [string, string][]);
  }

  /** Keeps the record of changes usable under a new name. */
  #followRename(rename: Rename | undefined, before: Map<string, string>): void {
    if (rename === undefined || rename.table.startsWith("_new_")) return;
    const { table, column, name } = rename;
    const changes = this.#changes.get(table) ?? [];
    if (column === undefined) {
      this.#changes.set(name, changes);
      if (before.has(table)) before.set(name, before.get(table)!);
      return;
    }

    const rewrite = (sql: string) =>
      allTokensOf(sql).map((token) => unquote(token) === column ? quote(name) : token).join("");
    this.#changes.set(
      table,
      changes.map((change) => ({
        ...change,
        before: rewrite(change.before),
        after: rewrite(change.after),
      })),
    );
  }

  /**
   * Finds the tables that a step's rebuilds were generated from, by running the rest of the step, its
   * inverse, and its renames once more. A table that the inverse leaves alone is not among them.
   */
  async #bases({ statements, inverse }: Draft, from: number): Promise<Map<string, string>> {
    const renames = statements.slice(0, from).filter(readRename);
    await this.#scratch.script("SAVEPOINT bases");
    const run = async (texts: readonly string[]) => {
      for (const text of texts) if (CHANGES_TABLE.test(text)) await this.#attempt(text);
      return await this.#tables();
    };

    const built = await run(statements.slice(from));
    const restored = await run([...inverse, ...renames]);
    await this.#scratch.script("ROLLBACK TO bases; RELEASE bases");
    const differs = ([table, sql]: [string, string]) => {
      const [one, other] = [sql, built.get(table) ?? ""].map((text) =>
        text.slice(text.indexOf("("))
      );
      return one !== other;
    };
    return new Map([...restored].filter(differs));
  }

  /** Estimates the base of a rebuild whose inverse does not tell it. */
  #estimateBase({ step }: Draft, table: string, sql: string, ours: ParsedTable): ParsedTable {
    const mayBeUnseen = ({ author }: Change) =>
      step.isUp &&
      (cannotHaveSeen(step.name, author) || this.#unjoined.has(author));
    const changes = this.#changes.get(table) ?? [];
    const first = changes[changes.findLastIndex((change) => !mayBeUnseen(change)) + 1];
    const [base, theirs] = [parseTable(first?.before ?? sql), parseTable(sql)];

    // A generated migration names every column that it drops.
    const losses = lossesOf(step.text);
    const isLost = ({ name }: ParsedColumn) => losses.includes(`column ${table}.${name}`);
    const isKnown = (column: ParsedColumn) =>
      columnNamed(ours, column.name) || isLost(column) || isGenerated(column) ||
      !isOptional(column);
    const seen = theirs.columns.filter((column) =>
      isLost(column) && !columnNamed(base, column.name)
    );
    return { ...base, columns: [...base.columns.filter(isKnown), ...seen] };
  }

  #authorOf(
    table: string,
    aspect: (table: ParsedTable) => string | undefined,
  ): string | undefined {
    return this.#changes.get(table)?.findLast(({ before, after }) =>
      aspect(parseTable(before)) !== aspect(parseTable(after))
    )?.author;
  }

  async #rebaseRebuild(
    draft: Draft,
    at: number,
    copy: RegExpExecArray,
    base: string | undefined,
  ): Promise<void> {
    const { step, statements, replacements } = draft;
    const name = unquote(copy[4]!);
    const sql = (await this.#tables()).get(name);
    if (sql === undefined) return;
    await this.#rebaseIndexes(draft, at, name);

    const ours = parseTable(statements[at]!.replace(/;$/, ""));
    const isCertain = (rival: string) => base !== undefined || cannotHaveSeen(step.name, rival);
    let keepsShared = false;
    const { table, unseen, conflicts } = mergeTable({
      name,
      base: base === undefined ? this.#estimateBase(draft, name, sql, ours) : parseTable(base),
      ours,
      theirs: parseTable(sql),
      authorOf: (aspect) => this.#authorOf(name, aspect),
      yieldsTo: (rival) => isCertain(rival) && yieldsTo(step, rival),
      findShared: (subject, versions) => {
        const kept = this.#shared.follow(step.isUp, subject, versions);
        keepsShared ||= kept !== undefined;
        return kept;
      },
    });
    draft.unseen.push(...unseen);
    draft.conflicts.push(...conflicts.filter(({ rival }) => isCertain(rival)));
    if (unseen.length === 0 && !keepsShared) return;

    const lines = [
      ...table.columns.map(writeColumn),
      ...table.constraints.map((one) => one.written),
    ];
    replacements.set(
      at,
      `CREATE TABLE ${copy[1]} ${REBASED} ${writeTable(lines, table.tail, table.version)};`,
    );
    replacements.set(at + 1, narrowCopy(copy, table));
    for (const column of table.columns) {
      if (!columnNamed(ours, column.name)) this.#rescued.add(`${name}.${column.name}`);
    }
  }

  /** Makes a rebuild create the indexes that the table has now, besides the step's own new indexes. */
  async #rebaseIndexes(draft: Draft, from: number, table: string): Promise<void> {
    const { statements, inverse, replacements, unseen, conflicts } = draft;
    const present = await this.#indexes(table);
    const end = statements.indexOf(END_OF_REBUILD, from);
    if (end < 0) return;

    const hasInverse = inverse.some((statement) => CHANGES_TABLE.test(statement));
    for (const [at, statement] of statements.entries()) {
      const index = indexIn(statement);
      if (at < end || index?.table.toLowerCase() !== table.toLowerCase()) continue;
      const [sql, rival] = [present.get(index.name), this.#indexAuthors.get(index.name)];
      present.delete(index.name);
      if (rival === undefined || normalize(`${sql};`) === normalize(statement)) continue;

      const isNew = dropsIndex(inverse, index.name) || dropsIndex(statements, index.name);
      if (!isNew && hasInverse) replacements.set(at, sql === undefined ? "" : `${sql};`);
      if (isNew && sql !== undefined) {
        conflicts.push({ rival, reason: `both add the index ${index.name}`, isMergeable: false });
      }
    }

    // An index that the inverse creates was left out on purpose.
    const known = inverse.map((statement) => indexIn(statement)?.name);
    const kept = [...present].filter(([name]) => !known.includes(name));
    if (kept.length === 0) return;
    replacements.set(end, [END_OF_REBUILD, ...kept.map(([, sql]) => `${sql};`)].join("\n"));
    for (const [name] of kept) {
      this.#rescued.add(name);
      if (this.#indexAuthors.has(name)) unseen.push(this.#indexAuthors.get(name)!);
    }
  }

  /** Reports the changes that a step would drop with their table, without having seen them. */
  async #checkDroppedTable(draft: Draft, name: string, base: string | undefined): Promise<void> {
    const { step, inverse, conflicts } = draft;
    const sql = (await this.#tables()).get(name);
    if (sql === undefined) return;

    let rivals = (this.#changes.get(name) ?? []).map(({ author }) => author)
      .filter((author) => areTwins(step.name, author));
    if (base !== undefined) {
      const [known, theirs] = [parseTable(base), parseTable(sql)];
      const authorOf: TableMerge["authorOf"] = (aspect) => this.#authorOf(name, aspect);
      const merge = { name, base: known, ours: known, theirs, authorOf, yieldsTo: () => true };
      const restored = inverse.map((statement) => indexIn(statement)?.name);
      const indexes = [...(await this.#indexes(name)).keys()].filter((one) =>
        !restored.includes(one)
      );
      rivals = [
        ...mergeTable(merge).unseen,
        ...indexes.flatMap((one) => this.#indexAuthors.get(one) ?? []),
      ];
    }

    const reason = `one drops the table ${name}, and the other changes it`;
    for (const rival of new Set(rivals)) conflicts.push({ rival, reason, isMergeable: false });
  }

  /**
   * A rebuild that ran as it is written dropped what it never saw, and a later migration may add that
   * again. It must run both where the column or index was lost, and where it was kept.
   */
  #allowRepair({ statements, replacements }: Draft, at: number): void {
    const statement = statements[at]!;
    const added = ADD_COLUMN.exec(statement)?.groups;
    if (added && this.#rescued.delete(`${unquote(added.table!)}.${unquote(added.column!)}`)) {
      replacements.set(at, UNLESS_PRESENT + statement);
    }

    const index = indexIn(statement);
    if (index && !replacements.has(at) && this.#rescued.delete(index.name)) {
      replacements.set(at, `DROP INDEX IF EXISTS ${quote(index.name)};\n${statement}`);
    }
  }
}

/** The statement that fills a rebuilt table, without the columns that it no longer stores. */
function narrowCopy(copy: RegExpExecArray, table: ParsedTable): string {
  const [statement, temporary, targets, sources, name] = copy;
  const columns = tokensOf(targets!).filter((token) => token !== ",");
  const isStored = columns.map((written) => {
    const column = columnNamed(table, unquote(written));
    return column === undefined ? written === "rowid" : !isGenerated(column);
  });
  if (!isStored.includes(false)) return statement;

  const narrow = (items: readonly string[]) => items.filter((_, at) => isStored[at]).join(", ");
  const values = narrow(itemsOf(`(${sources})`).written);
  return `INSERT INTO ${temporary} (${narrow(columns)}) SELECT ${values} FROM ${name};`;
}

/** Adjusts the rebuilds of each step to the tables that the steps before it make. */
export function rebaseSqlite(
  steps: readonly RebasedStep[],
  inScratch: <T>(run: (scratch: DriverConnection) => Promise<T>) => Promise<T>,
): Promise<RebasedStep[]> {
  return inScratch(async (scratch) => {
    const replay = new Replay(scratch, steps.map(({ name }) => name));
    const rebased: RebasedStep[] = [];
    for (const step of steps) rebased.push(await replay.rebase(step));
    return rebased;
  });
}
