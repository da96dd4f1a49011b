/** The values that a transaction's reads have shown of one table, by key and row. */
import { getOrInsert } from "../../_internal/get_or_insert.ts";
import { Column } from "../column.ts";
import type { TableInfo } from "../table.ts";
import { unpackRow } from "./_fingerprints.ts";
import { HAS_LOCK, idsIn, lockOf, type PackedRead, type Source } from "./_read_sources.ts";
import { type Key, KEY_SEPARATOR, mentions, partsOf } from "./_row_keys.ts";

/** The most rows that are kept of one table. */
export const MAX_KEPT_ROWS = 1_000_000;
/** The most selects that are kept of one table between two writes to it. */
export const MAX_KEPT_SELECTS = 100_000;

/** The most values that are compared of one cell: all but one differ from the row's anyway. */
const MAX_CELL_VALUES = 4;

/** A savepoint. Its rollback frees its locks, and may undo the values that were seen in it. */
export interface Savepoint {
  readonly outer: Savepoint | undefined;
  isRolledBack: boolean;
}

/** The place of a statement in its transaction. */
export interface Moment {
  readonly order: number;
  /** The order of the last statement that took a lock, or 0. */
  readonly lockOrder: number;
  readonly savepoint: Savepoint | undefined;
}

export function isUndone({ savepoint }: Moment): boolean {
  while (savepoint?.isRolledBack === false) savepoint = savepoint.outer;
  return savepoint !== undefined;
}

/** A select; without `read`, raw SQL with a lock. */
export interface Statement {
  readonly moment: Moment;
  readonly text: string;
  readonly read?: PackedRead;
  /** Set once they have had to wait for the server. */
  sources?: Source[];
}

/** A statement's access to rows. `outdated` has the columns that others changed before a write. */
type Access =
  | { kind: "read" | "lock"; moment: Moment; places: ReadonlyMap<string, number> }
  | { kind: "write"; moment: Moment; outdated: ReadonlySet<string> };

/** The accesses to one row, as a list from the newest to the oldest. */
interface History {
  readonly access: Access;
  readonly row: string;
  readonly previous: History | undefined;
}

/** The rows that were read by one key. */
export interface SeenRows {
  readonly key: Key;
  /** The columns that were read beside the key. */
  readonly names: Set<string>;
  readonly rows: Map<string, History>;
}

/** The values of a row that a write may be computed from. */
export interface SeenValues {
  readonly values: Map<string, (string | null)[]>;
  /** The columns that another transaction is known to have changed since they were read. */
  readonly outdated: Set<string>;
}

export class SeenTable {
  /** The statements that are not indexed yet. Only a write pays for that. */
  readonly pending: Statement[] = [];
  /** The columns that were read beyond the limits. */
  readonly unkept = new Set<string>();
  /** The keys that hold under the table's policies, once the transaction has looked these up. */
  confined: readonly Key[] | undefined;
  /** The upsert whose lock keeps other transactions from adding a trigger. */
  lock: Moment | undefined;
  hasInsertTrigger = false;
  readonly #byKey = new Map<string, SeenRows>();
  /** By column, the locking reads whose rows could not be identified, and so may be any. */
  readonly #blindLocks = new Map<string, Moment[]>();
  #rowCount = 0;

  /** The indexed rows, by each key that has any. */
  get indexed(): SeenRows[] {
    return [...this.#byKey.values()].filter(({ rows }) => rows.size > 0);
  }

  get isEmpty(): boolean {
    return this.#rowCount === 0 && this.unkept.size === 0;
  }

  hasRoom(rowCount: number): boolean {
    return this.#rowCount + rowCount <= MAX_KEPT_ROWS && this.pending.length < MAX_KEPT_SELECTS;
  }

  add(statement: Statement): void {
    this.pending.push(statement);
    this.#rowCount += statement.read?.rows.length ?? 0;
  }

  /** Indexes a statement that the caller takes out of {@linkcode pending}. */
  index(statement: Statement, sources: Source[], info: TableInfo): void {
    const { moment, text, read } = statement;
    this.#rowCount -= read?.rows.length ?? 0;
    if (HAS_LOCK.test(text)) this.#indexLocks(statement, sources, info);

    for (const source of sources) {
      const { alias, key, places, rows } = source;
      if (key === undefined || lockOf(text, alias) === "rows") continue;

      const parts = partsOf(key);
      const names = [...places.keys()].filter((name) => !parts.includes(name));
      if (names.length === 0) continue;

      const create = (): SeenRows => ({ key, names: new Set(), rows: new Map() });
      const seen = getOrInsert(this.#byKey, parts.join(KEY_SEPARATOR), create);
      for (const name of names) seen.names.add(name);
      const access: Access = { kind: "read", moment, places };
      for (const [at, id] of idsIn(source, key)!.entries()) {
        if (id !== undefined) this.#append(seen, id, access, rows[at]!);
      }
    }
  }

  #indexLocks({ moment, text, read }: Statement, sources: Source[], info: TableInfo): void {
    const lockBlindly = (name: string) =>
      getOrInsert(this.#blindLocks, name, () => []).push(moment);
    const isComputed = read?.fields.some((field) => !(field instanceof Column)) ?? true;
    const mayHide = isComputed && mentions(text, info.name);

    for (const seen of this.indexed) {
      for (const name of mayHide ? seen.names : []) {
        const isSelected = sources.some(({ places }) => places.has(name));
        if (!isSelected && (read === undefined || mentions(text, name))) lockBlindly(name);
      }

      for (const source of sources.filter(({ alias }) => lockOf(text, alias) !== undefined)) {
        const access: Access = { kind: "lock", moment, places: source.places };
        const ids = idsIn(source, seen.key);
        if (ids === undefined) source.places.keys().forEach(lockBlindly);
        for (const id of ids ?? []) {
          if (id !== undefined && seen.rows.has(id)) this.#append(seen, id, access, "");
        }
      }
    }
  }

  /** Records that a write has locked a row, which nobody else can change from now on. */
  noteWrite(seen: SeenRows, id: string, moment: Moment, outdated: ReadonlySet<string>): void {
    if (moment.savepoint === undefined) {
      for (let at = seen.rows.get(id); at !== undefined; at = at.previous) this.#rowCount--;
      seen.rows.delete(id);
      if (outdated.size === 0) return;
    }
    this.#append(seen, id, { kind: "write", moment, outdated }, "");
  }

  #append({ rows }: SeenRows, id: string, access: Access, row: string): void {
    rows.set(id, { access, row, previous: rows.get(id) });
    this.#rowCount++;
  }

  /** Collects the values of a row, without those that were read again under a lock. */
  findValues(seen: SeenRows, id: string): SeenValues {
    const found: SeenValues = { values: new Map(), outdated: new Set() };
    const currentSince = new Map<string, number>();
    const isReplaced = (name: string, { order }: Moment) => {
      const blindLock = this.#blindLocks.get(name)?.findLast((lock) => !isUndone(lock));
      return order < Math.max(currentSince.get(name) ?? 0, blindLock?.order ?? 0);
    };

    for (let at = seen.rows.get(id); at !== undefined; at = at.previous) {
      const { access } = at;
      const { moment } = access;
      if (isUndone(moment)) continue;
      if (access.kind === "write") {
        for (const name of access.outdated) {
          if (!found.values.has(name) && !isReplaced(name, moment)) found.outdated.add(name);
        }
        break;
      }

      const cells = unpackRow(at.row);
      for (const [name, place] of access.places) {
        if (!seen.names.has(name) || isReplaced(name, moment)) continue;

        currentSince.set(name, Math.max(currentSince.get(name) ?? 0, moment.lockOrder));
        if (access.kind === "lock") continue;

        const values = getOrInsert(found.values, name, () => []);
        if (values.length < MAX_CELL_VALUES && !values.includes(cells[place]!)) {
          values.push(cells[place]!);
        }
      }
    }
    return found;
  }
}
