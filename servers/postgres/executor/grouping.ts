// Finding equal keys by hashing. Once the table has filled `work_mem`, the rows of further keys are
// sorted instead, on disk if need be.
import { rowBytes } from "../storage/sizes.ts";
import type { Type, Value } from "../types/mod.ts";
import { KEY_BYTES, KeyTable } from "./key_table.ts";
import { ascendingOrder, isRow, type Row, type RowStream } from "../plan/rows.ts";
import { Sorter } from "./sorters/sorter.ts";
import type { Workspace } from "./workspace.ts";

type Keys = readonly { type: Type }[];

/** How rows, which start with their keys, are folded into groups, which do too. */
export interface Reducer {
  keys: Keys;
  /** The size of a group apart from its keys. */
  groupBytes: number;
  start(row: Row, workspace: Workspace): Value[];
  add(group: Value[], row: Row): void;
}

/** The groups of an input that is sorted by their keys. */
export function* sortedGroups(
  workspace: Workspace,
  reducer: Reducer,
  source: RowStream,
): RowStream {
  const compare = ascendingOrder(reducer.keys);
  let group: Value[] | undefined;
  for (const item of source) {
    if (!isRow(item)) yield item;
    else if (group && compare(group, item) === 0) reducer.add(group, item);
    else {
      if (group) yield group;
      reducer.add(group = reducer.start(item, workspace.clear()), item);
    }
  }
  if (group) yield group;
}

/** The open groups of a ROLLUP over sorted rows. Each set has one key less than the one before. */
export class Rollup {
  readonly #levels: { width: number; compare(a: Row, b: Row): number; workspace: Workspace }[];
  readonly #groups: (Value[] | undefined)[] = [];

  constructor(workspace: Workspace, readonly reducer: Reducer, sets: number[][]) {
    this.#levels = sets.map(({ length: width }) => ({
      width,
      compare: ascendingOrder(reducer.keys.slice(0, width)),
      workspace: workspace.nested(),
    }));

    // The grand total exists even without rows.
    if (sets.at(-1)!.length === 0) this.#groupOf(sets.length - 1, []);
  }

  add(row: Row): void {
    for (const set of this.#levels.keys()) this.reducer.add(this.#groupOf(set, row), row);
  }

  /** Closes and yields the groups that end before the keys of the `next` row, or else all. */
  *finished(next?: Row): RowStream {
    for (const [set, { width, compare }] of this.#levels.entries()) {
      const group = this.#groups[set];
      if (!group || (next && (width === 0 || compare(group, next) === 0))) continue;

      this.#groups[set] = undefined;
      yield group.with(-1, set);
    }
  }

  #groupOf(set: number, row: Row): Value[] {
    const { width, workspace } = this.#levels[set]!;
    return this.#groups[set] ??= this.reducer.start(
      this.reducer.keys.map((_, key) => key < width ? row[key]! : null),
      workspace.clear(),
    );
  }
}

export class GroupTable extends KeyTable {
  readonly groups: Value[][] = [];
  overflow: Sorter | undefined;

  constructor(readonly workspace: Workspace, readonly reducer: Reducer) {
    super(reducer.keys);
  }

  /** The group of a row, unless it is new and there is no room for it. */
  groupOf(row: Row): Value[] | undefined {
    const { workspace, reducer, groups } = this;
    if (groups.length > 0 && workspace.isFull) return groups[this.find(row)];
    const id = this.add(row);
    if (id === groups.length) {
      workspace.grow(rowBytes(row) + reducer.groupBytes + KEY_BYTES * reducer.keys.length);
      groups.push(reducer.start(row, workspace));
    }
    return groups[id];
  }

  /** Returns whether `overflow` must be flushed. */
  reduce(row: Row): boolean {
    const group = this.groupOf(row);
    if (group) this.reducer.add(group, row);
    else this.overflow ??= new Sorter(this.workspace.nested(), ascendingOrder(this.reducer.keys));
    return !group && this.overflow!.add(row);
  }

  /** The groups that had no room. */
  *spilledGroups(): RowStream {
    if (!this.overflow) return;
    yield* sortedGroups(this.workspace.nested(), this.reducer, this.overflow.sorted());
  }
}

/** Makes the first row of each key its group. */
export function keepingFirst(keys: Keys): Reducer {
  return { keys, groupBytes: 0, start: (row) => row as Value[], add() {} };
}

/** The first row of each key, as early as it is known. */
export function* distinctRows(workspace: Workspace, keys: Keys, source: RowStream): RowStream {
  const table = new GroupTable(workspace, keepingFirst(keys));
  for (const item of source) {
    const { size } = table;
    if (isRow(item) && table.reduce(item)) yield* table.overflow!.flush();
    if (!isRow(item) || table.size > size) yield item;
  }
  yield* table.spilledGroups();
}
