// What the trees of tables and indexes hold.
import type { Value } from "../types/mod.ts";

/** One version of a row. */
export interface Tuple {
  /** The place in the table's tree. Each version gets a new one. */
  readonly position: number;
  /** The position of the row's first version, which row locks refer to. */
  readonly rowId: number;
  /** The position of the latest version that changed an indexed column, to which PostgreSQL's indexes would point. */
  readonly root?: number | undefined;
  /** The transaction that wrote this version. */
  readonly xmin: number;
  readonly values: readonly Value[];
  /** The tuple in the tree, if this is a copy of it with the columns that its table has now. */
  readonly stored?: Tuple;
}

// Once the objects of a literal have outlived a few collections, V8 puts all further ones into the old generation,
// where they keep their values alive long after they have gone to a page. That made a restore a quarter slower.
// It does not do so with the instances of a class. Their fields are only declared, which spares setting each twice.

/** A row of a database with a folder. */
export class PagedTuple implements Tuple {
  declare readonly position: number;
  declare readonly rowId: number;
  declare readonly xmin: number;
  declare readonly values: readonly Value[];
  declare readonly root: number | undefined;

  constructor(
    position: number,
    rowId: number,
    xmin: number,
    values: readonly Value[],
    root: number | undefined,
  ) {
    this.position = position;
    this.rowId = rowId;
    this.xmin = xmin;
    this.values = values;
    this.root = root;
  }
}

export class IndexEntry {
  /** Orders entries as their keys do, but may tie. Comparing it spares reading the key from memory. Pages store it. */
  declare readonly rank: number;
  /** The same for the second key, among entries whose first is the same. */
  declare readonly secondRank: number;
  declare readonly key: readonly Value[];
  /** The position of the row. */
  declare readonly position: number;
  /** The row itself. An entry loses it when it goes to a page, since it keeps the cache from freeing the row. */
  declare tuple: Tuple | undefined;

  constructor(
    rank: number,
    secondRank: number,
    key: readonly Value[],
    position: number,
    tuple?: Tuple,
  ) {
    this.rank = rank;
    this.secondRank = secondRank;
    this.key = key;
    this.position = position;
    this.tuple = tuple;
  }
}

export type Item = Tuple | IndexEntry;

export function isEntry(item: Item): item is IndexEntry {
  return item instanceof IndexEntry;
}
