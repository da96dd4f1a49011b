/**
 * SQLite lets any value into any column, and orders every number before every text. A condition on
 * values that another program wrote in another form would hold for all rows or for none. So columns are
 * checked before they are compared: clean ones keep their indexes, the others are normalized row by row.
 *
 * @module
 */
import { getOrInsert } from "../../_internal/get_or_insert.ts";
import { systemClock } from "../../_internal/time.ts";
import type { Dialect, DriverValue, StoredValueChecks } from "../dialect.ts";
import { DatabaseError } from "../errors.ts";
import type { StoredColumn } from "../sql.ts";

/** A table of up to so many rows is checked in full after every write. */
const SMALL_TABLE_ROWS = 100;
/** A larger one has its new rows checked, and all rows again after this multiple of a check's duration. */
const RECHECK_FACTOR = 1_000;
/** How long it is assumed that no other connection has committed. */
const VERSION_VALID_MS = 1;
/** The same for numbers, which every join compares, and which a column's affinity mostly converts. */
const NUMBERS_VALID_MS = 100;

const isNumber = ({ kind, isComputed }: StoredColumn) =>
  kind === "integer" || kind === "bigint" || kind === "real" || (kind === "numeric" && !isComputed);

/** Runs a query and gives its first row. */
type Read = (text: string) => Promise<DriverValue[] | undefined>;

interface Finding {
  readonly isForeign: boolean;
  /** The counts of writes at the last check, and of foreign writes at the last full one. */
  readonly writes: number;
  readonly fullWrites: number;
  readonly nextFullAt: number;
  readonly lastRowid: DriverValue;
  readonly anchor: Anchor | undefined;
}

/**
 * A row shortly before a table's end. SQLite reuses the rowids of deleted last rows, so new rows
 * are looked for after this one, for as long as it is there with its value.
 */
interface Anchor {
  readonly rowid: DriverValue;
  readonly value: DriverValue;
}

/** The findings of one database, shared with its transactions. */
export class ForeignValues implements StoredValueChecks {
  static readonly #all = new WeakMap<object, ForeignValues>();

  /** The findings that belong to an object which a database and its transactions share. */
  static of(shared: object): ForeignValues {
    return getOrInsert(ForeignValues.#all, shared, () => new ForeignValues());
  }

  readonly #findings = new WeakMap<StoredColumn, Finding>();
  /** Counts hand-written statements and commits of other connections, which may store anything. */
  foreignWrites = 0;
  /** Counts the builders' changes, whose defaults and triggers may store a time in SQLite's own form. */
  ownWrites = 0;
  #version: DriverValue | undefined;
  #versionAt = -Infinity;

  #writes(column: StoredColumn): number {
    return this.foreignWrites + (isNumber(column) ? 0 : this.ownWrites);
  }

  #current(column: StoredColumn, now: number): Finding | undefined {
    const found = this.#findings.get(column);
    if (found?.writes !== this.#writes(column)) return undefined;
    return this.#isDue(found, now) ? undefined : found;
  }

  #isDue({ fullWrites, nextFullAt }: Finding, now: number): boolean {
    return fullWrites !== this.foreignWrites && now >= nextFullAt;
  }

  /** The columns that need normalizing; a promise only where the database has to be asked. */
  find(
    dialect: Dialect,
    columns: readonly StoredColumn[],
    read: Read,
  ): StoredColumn[] | Promise<StoredColumn[]> {
    const now = systemClock.monotonic();
    const foreign: StoredColumn[] = [];
    for (const column of columns) {
      const validMs = isNumber(column) ? NUMBERS_VALID_MS : VERSION_VALID_MS;
      const found = now < this.#versionAt + validMs ? this.#current(column, now) : undefined;
      if (found === undefined) return this.#refresh(dialect, columns, read);
      if (found.isForeign) foreign.push(column);
    }
    return foreign;
  }

  async #refresh(
    dialect: Dialect,
    columns: readonly StoredColumn[],
    read: Read,
  ): Promise<StoredColumn[]> {
    if (systemClock.monotonic() >= this.#versionAt + VERSION_VALID_MS) {
      const [version] = (await read("PRAGMA data_version"))!;
      if (version !== this.#version) this.foreignWrites++;
      this.#version = version;
      this.#versionAt = systemClock.monotonic();
    }
    const foreign: StoredColumn[] = [];
    for (const column of columns) {
      const found = this.#current(column, systemClock.monotonic()) ??
        await this.#check(dialect, column, read);
      this.#findings.set(column, found);
      if (found.isForeign) foreign.push(column);
    }
    return foreign;
  }

  async #check(dialect: Dialect, column: StoredColumn, read: Read): Promise<Finding> {
    const [writes, fullWrites, start] = [
      this.#writes(column),
      this.foreignWrites,
      systemClock.monotonic(),
    ];
    const before = this.#findings.get(column);
    const table = tableText(dialect, column);
    const lastRowid = await readLastRowid(table, read);
    const isSmall = lastRowid === null
      ? await read(`SELECT 1 FROM ${table} LIMIT 1 OFFSET ${SMALL_TABLE_ROWS}`) === undefined
      : Number(lastRowid) <= SMALL_TABLE_ROWS;

    const select = `SELECT rowid, quote(t.${dialect.identifier(column.name)}) FROM ${table} AS t`;
    const isAnchored = !isSmall && lastRowid !== null && before?.anchor !== undefined &&
      (await read(`${select} WHERE rowid = ${before.anchor.rowid}`))?.[1] === before.anchor.value;
    let anchor = isAnchored && lastRowid === before.lastRowid ? before.anchor : undefined;
    if (!isSmall && lastRowid !== null) anchor ??= await readAnchor(select, read);

    const isLost = lastRowid !== null && !isAnchored;
    if (before === undefined || isSmall || isLost || this.#isDue(before, start)) {
      const isForeign = await holdsForeign(dialect, column, "1", read);
      const nextFullAt = start + (systemClock.monotonic() - start) * RECHECK_FACTOR;
      return { isForeign, writes, fullWrites, nextFullAt, lastRowid, anchor };
    }

    const hasMore = isAnchored &&
      await holdsForeign(dialect, column, `rowid > ${before.anchor!.rowid}`, read);
    return { ...before, isForeign: before.isForeign || hasMore, writes, lastRowid, anchor };
  }
}

async function readAnchor(select: string, read: Read): Promise<Anchor | undefined> {
  const row = await read(`${select} ORDER BY rowid DESC LIMIT 1 OFFSET ${SMALL_TABLE_ROWS}`);
  return row && { rowid: row[0]!, value: row[1]! };
}

function tableText(dialect: Dialect, { table: { schema, name } }: StoredColumn): string {
  return (schema === undefined ? "" : `${dialect.identifier(schema)}.`) + dialect.identifier(name);
}

/** Null for a view, a table WITHOUT ROWID and an empty one. */
async function readLastRowid(table: string, read: Read): Promise<DriverValue> {
  try {
    const [last] = (await read(`SELECT max(rowid) FROM ${table}`))!;
    return typeof last === "bigint" ? last : null;
  } catch (error) {
    if (error instanceof DatabaseError && error.code === "missing_column") return null;
    throw error;
  }
}

/** Whether some of these rows hold a value in another form; refuses one that has no meaning. */
async function holdsForeign(
  dialect: Dialect,
  column: StoredColumn,
  rows: string,
  read: Read,
): Promise<boolean> {
  const { kind, name, table, scale } = column;
  const cell = `t.${dialect.identifier(name)}`;
  const query = `SELECT quote(${cell}) FROM ${tableText(dialect, column)} AS t WHERE ${rows} AND ` +
    dialect.foreign!(kind, cell, scale);
  if (await read(`${query} LIMIT 1`) === undefined) return false;
  const normalized = dialect.foreignKey!(kind, scale)!.join(cell);
  const [bad] = await read(`${query} AND ${dialect.foreign!(kind, normalized, scale)} LIMIT 1`) ??
    [];
  if (bad === undefined) return true;
  throw new DatabaseError(
    "bad_value",
    `Cannot compare ${String(bad).slice(0, 60)} as ${kind}, in ${table.name}.${name}`,
    { table: table.name, column: name },
  );
}
