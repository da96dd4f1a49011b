/**
 * Fails an update that would erase what another transaction has committed since this one read the
 * row, which PostgreSQL allows at `read committed`.
 *
 * A read only appends its cells to a list. Before a write to a table in that list, a select locks the
 * rows that the write will change, and its cells are compared with those that were read. Both are
 * the driver's, so no mapping can blur them. The server tells a difference from the transaction's own
 * work, such as a trigger's.
 *
 * An upsert's rows cannot be locked ahead without a deadlock, since it waits for new keys between
 * them. So the select takes no lock, and the upsert itself reports the rows as it has met them.
 *
 * A write may be computed from any earlier read, so a plain read adds to what was seen of a cell.
 * Only a read with a lock replaces it.
 *
 * @module
 */
import { getOrInsert } from "../../_internal/get_or_insert.ts";
import { callerClock } from "../../_internal/time.ts";
import type { Dialect, DriverValue } from "../dialect.ts";
import { join, sql } from "../sql.ts";
import { callsAreHarmless } from "../sql_text/harmless_calls.ts";
import { snapshot } from "../statements/arguments.ts";
import { nameOf, sourceSql, type TableInfo } from "../table.ts";
import type { Executor, RowRead, RowWrite } from "./executor.ts";
import { confinedKeys, idOf, isPrinted, pinsOf } from "./_row_keys.ts";
import {
  apply,
  cellAt,
  type Entry,
  HAS_LOCK,
  lockOf,
  printPins,
  type Seen,
  type SeenTable,
  sourcesIn,
} from "./_seen_cells.ts";
import { Check, overwrittenBy } from "./_write_check.ts";

/** A transaction that has read more forgets it all, so that a loop over pages stays level. */
const MAX_KEPT_BYTES = 32 * 1024 * 1024;
/** Estimates of the memory that is needed beside strings and bytes. */
const READ_BYTES = 1_000;
const CELL_BYTES = 24;
/** Raw SQL after which a name may mean another table, or a value be undone. */
const CHANGES_MEANINGS = /^\s*(?:SET|RESET|ALTER|DROP|ROLLBACK)\b|\bset_config\b/i;

/**
 * The columns of each unique index, for the tables of one database; `undefined` if a model stands for
 * no plain or partitioned table. A view may refuse locks, and the children of a parent may repeat its
 * keys.
 */
export type KnownTables = WeakMap<TableInfo, string[][] | undefined>;

/** Statements that precede a write. `untimed` lacks the write's deadline, so it can clean up. */
export type Step = (executor: Executor, untimed: Executor) => Promise<void>;

/** A table's unique indexes, whether a trigger runs before each inserted row, and its policies. */
const LOOK_UP = `SELECT indexrelid::text, attname::text,
    EXISTS (SELECT 1 FROM pg_trigger WHERE tgrelid = pg_class.oid
      AND tgtype::int & 7 = 7),
    (SELECT string_agg(pg_get_expr(polqual, polrelid), ' OR ') FROM pg_policy
      WHERE polrelid = pg_class.oid AND row_security_active(polrelid))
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
  #entries: Entry[] = [];
  #sizeBytes = 0;
  /** By schema and name, the tables that were written. */
  #tables: Map<string, SeenTable> | undefined;

  constructor(dialect: Dialect, known: KnownTables) {
    this.#dialect = dialect;
    this.#known = known;
  }

  /** Notes a select. Locks are not `lasting` in a savepoint, whose rollback releases them. */
  noteRead(read: RowRead, lasting: boolean): void {
    if (read.rows.length === 0) return;
    if (this.#sizeBytes > MAX_KEPT_BYTES) this.clear();

    const rows = read.rows.map((row) => this.#kept(row));
    const parameters = this.#kept(read.parameters);
    this.#add({ text: read.text, read: { ...read, rows, parameters }, lasting });
  }

  /** Notes raw SQL or a stream. With a lock, it settles the tables that it names. */
  noteSql(text: string): void {
    if (this.#entries.length === 0) return;
    if (/\bTRIGGER\b/i.test(text)) this.#tables?.forEach((table) => table.lock = undefined);
    if (this.#sizeBytes > MAX_KEPT_BYTES || CHANGES_MEANINGS.test(text)) this.clear();
    else if (HAS_LOCK.test(text)) this.#add({ text, lasting: false });
  }

  /** Returns a function for a savepoint's rollback, which takes back what was seen in it. */
  savepoint(): () => void {
    const before = this.#entries;
    const start = before.length;
    return () => {
      for (const entry of this.#entries.slice(this.#entries === before ? start : 0)) {
        entry.isUndone = true;
      }
    };
  }

  /** Whether a write to a table may need a check. */
  hasRead(info: TableInfo): boolean {
    if (this.#entries.length === 0 || info.view !== undefined) return false;

    const table = this.#tableOf(info);
    if (this.#catchUp(info, table) !== undefined) return true;
    return table.columns.values().some(({ cells }) => cells.size > 0);
  }

  /**
   * Returns the check that has to run right before a write, or `undefined` if it needs none. The check
   * fails with code `serialization`.
   */
  checkOf(write: RowWrite, lasting: boolean): Step | undefined {
    const table = this.#tableOf(write.info);
    const check = this.#checkRows(write, table, lasting);
    if (write.watch === undefined) return check;

    // A trigger may give an inserted row any key.
    const choose = () =>
      table.hasInsertTrigger
        ? this.#checkRows({ ...write, where: sql`TRUE`, isSuperset: true }, table, lasting)
        : check;
    const isLocked = () => table.lock !== undefined && !table.lock.isUndone;
    if (isLocked()) return choose();

    return async (executor, untimed) => {
      if (!isLocked()) {
        this.#add(table.lock = { text: "", lasting });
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

  #checkRows(write: RowWrite, table: SeenTable, lasting: boolean): Step | undefined {
    const { info, sources, where, values } = write;
    const pins = pinsOf(this.#dialect, write, info, info.alias);
    const mayBeSeen = ({ key, cells }: Seen) => {
      const id = idOf(key, (name) => isPrinted(info, name) ? pins.get(name) : undefined);
      return id === undefined ? cells.size > 0 : Boolean(cellAt(cells, id)?.values.length);
    };
    const isBehind = this.#catchUp(info, table) !== undefined;
    if (!isBehind && !table.columns.values().some(mayBeSeen)) return undefined;

    const tables = join([info, ...sources].map((table) => sourceSql(table)));
    const target = sql`FROM ${tables} WHERE (${where})`.prepare(this.#dialect).bind(values);
    // The check evaluates the condition a second time. The text of a schema spells `now()` plainly.
    const plain = this.#dialect.schemaText?.(target.text) ?? target.text;
    if (!callsAreHarmless(plain) || /\brandom\s*\(/i.test(plain)) return undefined;

    const overwritten = overwrittenBy(write, this.#startMs);
    return async (executor, untimed) => {
      if (!this.#known.has(info)) await this.#lookUp(executor, info, table);
      const indexes = this.#known.get(info);
      if (indexes === undefined) return;

      for (let step; (step = this.#catchUp(info, table)) !== undefined;) {
        await step(executor, untimed);
      }
      const entry = { text: "", lasting };
      if (!lasting) this.#add(entry);
      await new Check(write, target, table, indexes).run(executor, overwritten, entry, untimed);
    };
  }

  /** Reads the catalog. Triggers and policies are kept only for the transaction. */
  async #lookUp(executor: Executor, info: TableInfo, table: SeenTable): Promise<void> {
    const parameters = [nameOf(info).prepare(this.#dialect).text];
    const { rows } = await executor.execute({ text: LOOK_UP, parameters }, true);
    const indexes = Map.groupBy(rows, ([index]) => index).values()
      .map((parts) => parts.map(([, name]) => name as string));
    this.#known.set(info, rows.length === 0 ? undefined : [...indexes]);
    table.hasInsertTrigger = rows[0]?.[2] === true;
    table.confined ??= confinedKeys(info, rows[0]?.[3] as string ?? "");
  }

  /** Forgets every read. */
  clear(): void {
    this.#entries = [];
    this.#sizeBytes = 0;
    this.#tables = undefined;
  }

  #add(entry: Entry): void {
    this.#entries.push(entry);
    this.#sizeBytes += READ_BYTES + entry.text.length;
  }

  /** Counts a row's size, and copies it if the program gets a cell that it can change. */
  #kept<T extends readonly DriverValue[]>(row: T): T {
    let sizeBytes = row.length * CELL_BYTES;
    let isMutable = false;
    for (const cell of row) {
      if (typeof cell === "string") sizeBytes += cell.length;
      else if (typeof cell === "object" && cell !== null) {
        isMutable = true;
        if (cell instanceof Uint8Array) sizeBytes += cell.length;
      }
    }
    this.#sizeBytes += sizeBytes;
    return isMutable ? snapshot(row) : row;
  }

  #tableOf({ name, options }: TableInfo): SeenTable {
    const create = (): SeenTable => ({ applied: 0, columns: new Map(), waiting: new Map() });
    return getOrInsert(this.#tables ??= new Map(), `${options.schema ?? ""}.${name}`, create);
  }

  /**
   * Brings the values of a table up to date. Only a write pays for this. Stops at a select whose key
   * only the server can tell, and returns the step that asks for it.
   */
  #catchUp(info: TableInfo, table: SeenTable): Step | undefined {
    for (; table.applied < this.#entries.length; table.applied++) {
      const entry = this.#entries[table.applied]!;
      if (entry.isUndone) continue;
      if (table.columns.size === 0 && lockOf(entry.text, undefined) === "rows") continue;

      const sources = getOrInsert(
        table.waiting,
        entry,
        () => sourcesIn(this.#dialect, entry, info, table.confined),
      );
      if (table.confined === undefined && sources.some(({ lacksKey }) => lacksKey)) {
        table.waiting.delete(entry);
        return (executor) => this.#lookUp(executor, info, table);
      }
      const waiting = sources.find(({ unprinted }) => unprinted.size > 0);
      if (waiting !== undefined) return (executor) => printPins(executor, info, waiting);

      table.waiting.delete(entry);
      apply(entry, sources, info, table.columns);
    }
  }
}
