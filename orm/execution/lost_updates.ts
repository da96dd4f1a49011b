/**
 * Fails an update that would erase what another transaction has committed since this one read the
 * row, which PostgreSQL allows at `read committed`.
 *
 * A read only keeps the fingerprints of its cells. Before a write to its table, a select takes the
 * very locks that the write will need, and its cells are compared with those that were read. Both are
 * the driver's, so no mapping can blur them. The server tells a difference from the transaction's own
 * work, such as a trigger's.
 *
 * An upsert's rows cannot be locked ahead without a deadlock, since it waits for new keys between
 * them. So the select takes no lock, and the upsert itself reports the rows as it has met them.
 *
 * A write may be computed from any earlier read, so a plain read adds to what was seen of a cell.
 * Only a read under a lock that was taken since replaces it.
 *
 * @module
 */
import { getOrInsert } from "../../_internal/get_or_insert.ts";
import { callerClock } from "../../_internal/time.ts";
import { Column } from "../column.ts";
import type { Dialect } from "../dialect.ts";
import { DatabaseError } from "../errors.ts";
import { join, sql } from "../sql.ts";
import { nameOf, sourceSql, type TableInfo } from "../table.ts";
import type { Executor, RowRead, RowWrite } from "./executor.ts";
import { fingerprint, packRow } from "./_fingerprints.ts";
import {
  HAS_LOCK,
  lockOf,
  type PackedRead,
  printPins,
  sourcesIn,
  traceColumn,
} from "./_read_sources.ts";
import { confinedKeys, idOf, isPrinted, pinsOf } from "./_row_keys.ts";
import {
  isUndone,
  MAX_KEPT_ROWS,
  MAX_KEPT_SELECTS,
  type Moment,
  type Savepoint,
  type SeenRows,
  SeenTable,
} from "./_seen_table.ts";
import { Check, overwrittenBy } from "./_write_check.ts";
import { isRepeatable, type UniqueIndex } from "./_write_locks.ts";

export type { Savepoint };

/** Raw SQL after which a name may mean another table, a key another tenant's row, or a value be undone. */
const CHANGES_MEANINGS =
  /^\s*(?:RESET|ALTER|DROP|ROLLBACK|SET\s+(?:(?:LOCAL|SESSION)\s+)*"?(?:search_path|SCHEMA|ROLE|AUTHORIZATION|\w+"?\.))|\bset_config\b/i;
/** A lock on something other than rows. */
const HAS_OTHER_LOCK = /^\s*LOCK\b|\bpg_(?:try_)?advisory_(?:xact_)?lock/i;

/**
 * The unique indexes of the tables of one database; `undefined` if a model stands for no plain or
 * partitioned table. A view may refuse locks, and the children of a parent may repeat its keys.
 */
export type KnownTables = WeakMap<TableInfo, UniqueIndex[] | undefined>;

/** Statements that precede a write. `untimed` lacks the write's deadline, so it can clean up. */
export type Step = (executor: Executor, untimed: Executor) => Promise<void>;

/** A table's unique indexes, whether a trigger runs before each inserted row, and its policies. */
const LOOK_UP = `SELECT indexrelid::text, attname::text,
    EXISTS (SELECT 1 FROM pg_trigger WHERE tgrelid = pg_class.oid
      AND tgtype::int & 7 = 7),
    (SELECT string_agg(pg_get_expr(polqual, polrelid), ' OR ') FROM pg_policy
      WHERE polrelid = pg_class.oid AND row_security_active(polrelid)),
    indpred IS NULL AND indexprs IS NULL
  FROM pg_class
  LEFT JOIN pg_index ON indrelid = oid AND indisunique AND indisvalid
  LEFT JOIN pg_attribute ON attrelid = oid AND attnum = ANY(indkey)
  WHERE oid = to_regclass($1)
  AND (relkind = 'p' OR relkind = 'r' AND oid NOT IN (SELECT inhparent FROM pg_inherits))`;

/** The values that a transaction and its savepoints have read. */
export class ReadSet {
  readonly #dialect: Dialect;
  readonly #known: KnownTables;
  readonly #startMs = callerClock.now();
  /** By schema and name. */
  readonly #tables = new Map<string, SeenTable>();
  /** The statements that took a lock, from the last one outside of savepoints on. */
  #locks: Moment[] = [];
  #order = 0;

  constructor(dialect: Dialect, known: KnownTables) {
    this.#dialect = dialect;
    this.#known = known;
  }

  /** Notes a select. */
  noteRead(read: RowRead, savepoint: Savepoint | undefined): void {
    const { text, fields } = read;
    const moment = this.#advance(savepoint, text);
    if (read.rows.length === 0) return;

    // A lock may also cover a table whose columns only an expression shows.
    const selected = new Map<SeenTable, string[]>();
    for (const table of HAS_LOCK.test(text) ? this.#tables.values() : []) selected.set(table, []);
    for (const field of fields) {
      if (!(field instanceof Column)) continue;
      const { origin, name } = traceColumn(field).column;
      if (origin) {
        getOrInsert(selected, this.#table(origin.name, origin.schema), () => []).push(name);
      }
    }

    const isLocked = lockOf(text, undefined) === "rows";
    let packed: PackedRead | undefined;
    for (const [table, names] of selected) {
      if (table.isEmpty && (isLocked || names.length === 0)) continue;
      if (table.hasRoom(read.rows.length)) table.add({ moment, text, read: packed ??= pack(read) });
      else if (!isLocked) names.forEach((name) => table.unkept.add(name));
    }
  }

  /** Notes raw SQL or a stream. With a lock, it settles the tables that it names. */
  noteSql(text: string, savepoint: Savepoint | undefined): void {
    if (this.#tables.size === 0) return;
    if (CHANGES_MEANINGS.test(text)) return this.clear();

    const moment = this.#advance(savepoint, text);
    for (const table of this.#tables.values()) {
      if (/\bTRIGGER\b/i.test(text)) table.lock = undefined;
      if (HAS_LOCK.test(text) && !table.isEmpty && table.hasRoom(0)) table.add({ moment, text });
    }
  }

  /** Returns the moment of the next statement. */
  #advance(savepoint: Savepoint | undefined, text = ""): Moment {
    const order = ++this.#order;
    if (HAS_LOCK.test(text) || HAS_OTHER_LOCK.test(text)) {
      if (savepoint === undefined) this.#locks = [];
      this.#locks.push({ order, lockOrder: order, savepoint });
    }
    const lockOrder = this.#locks.findLast((lock) => !isUndone(lock))?.order ?? 0;
    return { order, lockOrder, savepoint };
  }

  /** Whether a write to a table may need a check. */
  hasRead(info: TableInfo): boolean {
    if (this.#tables.size === 0 || info.view !== undefined) return false;

    const table = this.#table(info.name, info.options.schema);
    this.#catchUp(info, table);
    return !table.isEmpty;
  }

  /**
   * Returns the check that has to run right before a write, or `undefined` if it needs none. The check
   * fails with code `serialization`.
   *
   * @throws {DatabaseError} With code `bad_query` if it overwrites a column of which too much was read.
   */
  checkOf(write: RowWrite, savepoint: Savepoint | undefined): Step | undefined {
    const table = this.#table(write.info.name, write.info.options.schema);
    const check = this.#checkRows(write, table, savepoint);
    if (write.watch === undefined) return check;

    // A trigger may give an inserted row any key.
    const choose = () =>
      table.hasInsertTrigger
        ? this.#checkRows({ ...write, where: sql`TRUE`, isSuperset: true }, table, savepoint)
        : check;
    const isLocked = () => table.lock !== undefined && !isUndone(table.lock);
    if (isLocked()) return choose();

    return async (executor, untimed) => {
      if (!isLocked()) {
        table.lock = this.#advance(savepoint);
        // Takes an insert's lock. LOCK TABLE would refuse a role with rights to single columns.
        const lock = sql`EXPLAIN INSERT INTO ${nameOf(write.info)} DEFAULT VALUES`;
        await Promise.all([
          executor.execute(lock.compile(this.#dialect), true),
          this.#lookUp(executor, write.info, table),
        ]);
      }
      await choose()?.(executor, untimed);
    };
  }

  #checkRows(
    write: RowWrite,
    table: SeenTable,
    savepoint: Savepoint | undefined,
  ): Step | undefined {
    const { info, sources, where, values } = write;
    const overwritten = overwrittenBy(write, this.#startMs);
    const unkept = table.unkept.values().find((name) => overwritten.has(name));
    if (unkept !== undefined) throw tooManyReads(info.name, unkept);

    const pins = pinsOf(this.#dialect, write, info, info.alias);
    const mayBeSeen = (seen: SeenRows) => {
      const id = idOf(seen.key, (name) => isPrinted(info, name) ? pins.get(name) : undefined);
      if (id === undefined) return true;

      const { values, outdated } = table.findValues(seen, id);
      return values.size + outdated.size > 0;
    };
    const isBehind = this.#catchUp(info, table) !== undefined;
    if (!isBehind && !table.indexed.some(mayBeSeen)) return undefined;

    const tables = join([info, ...sources].map((table) => sourceSql(table)));
    const target = sql`FROM ${tables} WHERE (${where})`.prepare(this.#dialect).bind(values);
    if (!isRepeatable(this.#dialect, target.text)) return undefined;

    return async (executor, untimed) => {
      if (!this.#known.has(info)) await this.#lookUp(executor, info, table);
      const indexes = this.#known.get(info);
      if (indexes === undefined) return;

      for (let step; (step = this.#catchUp(info, table)) !== undefined;) {
        await step(executor, untimed);
      }
      const check = new Check(write, target, table, indexes);
      await check.run(executor, overwritten, this.#advance(savepoint), untimed);
    };
  }

  /** Reads the catalog. Triggers and policies are kept only for the transaction. */
  async #lookUp(executor: Executor, info: TableInfo, table: SeenTable): Promise<void> {
    const parameters = [nameOf(info).prepare(this.#dialect).text];
    const { rows } = await executor.execute({ text: LOOK_UP, parameters }, true);
    const indexes = Map.groupBy(rows, ([index]) => index).values()
      .map((parts) => ({
        names: parts.map(([, name]) => name as string),
        isReferenceable: parts[0]![4] === true,
      }));
    this.#known.set(info, rows.length === 0 ? undefined : [...indexes]);
    table.hasInsertTrigger = rows[0]?.[2] === true;
    table.confined ??= confinedKeys(info, rows[0]?.[3] as string ?? "");
  }

  /** Forgets every read. */
  clear(): void {
    this.#tables.clear();
  }

  #table(name: string, schema = ""): SeenTable {
    return getOrInsert(this.#tables, `${schema}.${name}`, () => new SeenTable());
  }

  /**
   * Indexes the pending reads of a table. Stops at a select whose key only the server can tell, and
   * returns the step that asks for it.
   */
  #catchUp(info: TableInfo, table: SeenTable): Step | undefined {
    let step: Step | undefined;
    let count = 0;
    for (const statement of table.pending) {
      const sources = statement.sources ??
        sourcesIn(this.#dialect, statement.read, info, table.confined);
      if (table.confined === undefined && sources.some(({ lacksKey }) => lacksKey)) {
        step = (executor) => this.#lookUp(executor, info, table);
        break;
      }
      const waiting = sources.find(({ unprinted }) => unprinted.size > 0);
      if (waiting !== undefined) {
        statement.sources = sources;
        step = (executor) => printPins(executor, info, waiting);
        break;
      }

      table.index(statement, sources, info);
      count++;
    }
    table.pending.splice(0, count);
    return step;
  }
}

function pack(read: RowRead): PackedRead {
  return {
    ...read,
    rows: read.rows.map(packRow),
    parameters: read.parameters.map((cell) => cell === null ? null : fingerprint(cell)),
  };
}

function tooManyReads(table: string, column: string): DatabaseError {
  return new DatabaseError(
    "bad_query",
    `Cannot overwrite ${table}.${column}: the transaction has read more than ${MAX_KEPT_ROWS} of ` +
      `its rows, or run more than ${MAX_KEPT_SELECTS} selects, so a lost update would go unnoticed. ` +
      "Add forUpdate() to those reads, let the database compute the value, or pass an isolation",
    { table, column },
  );
}
