// The inner sides of hash joins and merge joins. Their rows start with the keys.
import type { CatalogContext } from "../catalog/context.ts";
import type { Expr } from "../plan/expr.ts";
import type { Task } from "../state/wait.ts";
import { inChainOrder, rowHash } from "./hash_order.ts";
import { KEY_BYTES, KeyTable } from "./key_table.ts";
import { ascendingOrder, hasNull, isRow, nextRow, type Row, type RowStream } from "../plan/rows.ts";
import { RowStore, Spool, type Workspace } from "./workspace.ts";

/** Probes read rows at random, so pages are small. */
const PAGE_ROWS = 4;
const LINK_BYTES = 8;

/** Past `work_mem` its rows go to disk, and only the keys stay in memory. */
export class HashTable extends KeyTable {
  readonly rows: RowStore;
  /** For each key, the index of its first row. */
  readonly first: number[] = [];
  /** For each row, the index of the next with the same key, or -1. */
  readonly next: number[] = [];

  constructor(
    workspace: Workspace,
    readonly keyExprs: readonly Expr[],
    readonly buckets: number,
  ) {
    super(keyExprs);
    this.rows = new RowStore(workspace, PAGE_ROWS);
  }

  *build(source: RowStream): Task<this> {
    const { rows, first, next, levels: { length: width } } = this;
    const last: number[] = [];
    for (const item of source) {
      if (!isRow(item)) {
        yield item;
        continue;
      }
      const index = next.push(-1) - 1;
      rows.push(item);
      if (hasNull(item, width)) continue;
      const id = this.add(item);
      rows.workspace.grow(id < first.length ? LINK_BYTES : KEY_BYTES * width);
      if (id === first.length) first.push(index);
      else if (this.buckets > 0) [next[index], first[id]] = [first[id]!, index];
      else next[last[id]!] = index;
      last[id] = index;
    }
    return this;
  }

  /** The indexes of the rows that have no mark, last first. */
  unmatched(context: CatalogContext, marks: Uint8Array): number[] {
    const indexes: number[] = [];
    for (let index = 0; index < marks.length; index++) if (marks[index] === 0) indexes.push(index);
    const hash = this.buckets > 0 && rowHash(context, this.keyExprs);
    if (!hash) return indexes.reverse();
    return inChainOrder(indexes, this.buckets, (index) => hash(this.rows.at(index)!)).reverse();
  }
}

/** Steps through rows that ascend by key, for probes that ascend too. */
export class MergeCursor {
  readonly #compare: (a: Row, b: Row) => number;
  readonly #none: Spool;
  #group: { key: Row; rows: Spool } | undefined;
  #ahead: Row | undefined;

  constructor(readonly workspace: Workspace, keys: readonly Expr[], readonly source: RowStream) {
    this.#compare = ascendingOrder(keys);
    this.#none = new Spool(workspace);
  }

  /** The rows that have a key. */
  *seek(key: Row): Task<Spool> {
    if (key.includes(null)) return this.#none;
    if (this.#group && this.#compare(this.#group.key, key) === 0) return this.#group.rows;
    const { rows } = this.#group = { key, rows: new Spool(this.workspace.clear()) };
    for (; (this.#ahead ??= yield* nextRow(this.source)); this.#ahead = undefined) {
      const order = this.#compare(this.#ahead, key);
      if (order > 0) break;
      if (order === 0) rows.push(this.#ahead);
    }
    return rows;
  }
}
