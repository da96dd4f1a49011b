// Searching the bounds of the partitions of one table, in logarithmic time.
import { getOrInsert } from "../../../_internal/get_or_insert.ts";
import { partitionPoint } from "../../../_internal/partition_point.ts";
import type { PartitionKey } from "../catalog/inheritance.ts";
import type { Table } from "../catalog/objects.ts";
import { familyOf } from "../plan/expr.ts";
import type { Row } from "../plan/rows.ts";
import { compareMembers } from "../types/array.ts";
import type { Type, Value } from "../types/mod.ts";

/** A key or a bound. Where `side` is not 0, it lies beyond all values. */
export type Point = { side: number; value: Value }[];

/** `points` has the values of a list, or both ends of a range. The default partition has none. */
export interface Partition {
  table: Table;
  points: Point[];
}

export interface Limit {
  value: Value;
  isStrict: boolean;
}

/** The values that some conditions allow for one key. NULL counts as a value in both lists. */
export interface KeyFilter {
  /** The only values that it may have. */
  allowed?: readonly Value[];
  excluded: Value[];
  lower?: Limit;
  upper?: Limit;
}

/**
 * An end of an interval of keys. It has values for some leading keys, and `side` places it among the
 * keys that begin with those.
 */
interface Edge {
  values: Row;
  side: number;
}

/** The side of an edge that is beyond MINVALUE or MAXVALUE. */
const OUTERMOST = 2;
/** The side of an edge that is beyond all values, but not beyond MINVALUE or MAXVALUE. */
const OUTER = 0.5;
/** More combinations of the values of several keys are not worth trying. */
const MAX_COMBINATIONS = 10_000;

/** All rows that take one value from each list, unless they are too many. */
function combinations(lists: readonly (readonly Value[])[]): Row[] | undefined {
  const count = lists.reduce((product, { length }) => product * length, 1);
  if (lists.length > 1 && count > MAX_COMBINATIONS) return undefined;
  return lists.reduce<Row[]>(
    (rows, list) => rows.flatMap((row) => list.map((value) => [...row, value])),
    [[]],
  );
}

export class PartitionBounds {
  /** In the order of their bounds, with the default partition last. */
  readonly partitions: readonly Partition[];
  /** The number of partitions that have a bound, and so the index of the default partition. */
  readonly #bounded: number;
  /** The types that order the keys. They also take the values of related types. */
  readonly #types: Type[];
  /** The values of all list partitions in order, each with the index of its partition. */
  readonly #listed: { value: Value; index: number }[] = [];
  /** The indexes of hash partitions, by modulus and remainder. */
  readonly #hashed = new Map<number, Map<number, number>>();

  constructor(
    readonly strategy: PartitionKey["strategy"],
    readonly types: readonly Type[],
    partitions: readonly Partition[],
    readonly hash: (key: Row) => bigint,
  ) {
    this.#types = types.map(familyOf);
    const compare = (a: Point, b: Point) => this.compare(a, b);
    for (const { points } of strategy === "list" ? partitions : []) points.sort(compare);
    this.partitions = partitions.toSorted(({ points: [a] }, { points: [b] }) =>
      a && b ? compare(a, b) : a ? -1 : 1
    );
    this.#bounded = partitions.filter(({ points }) => points.length > 0).length;

    for (const [index, { table: { bound }, points }] of this.partitions.entries()) {
      if (bound!.kind === "hash") {
        getOrInsert(this.#hashed, bound!.modulus, () => new Map()).set(bound!.remainder, index);
      } else if (bound!.kind === "list") {
        for (const [first] of points) this.#listed.push({ value: first!.value, index });
      }
    }
    this.#listed.sort((a, b) => this.compareKey(0, a.value, b.value));
  }

  get defaultPartition(): Table | undefined {
    return this.partitions[this.#bounded]?.table;
  }

  /** Orders two values of one key, with NULL last. */
  compareKey(key: number, a: Value, b: Value): number {
    return compareMembers(this.#types[key]!, a, b);
  }

  compare(a: Point, b: Point): number {
    return a.reduce(
      (order, { side, value }, i) =>
        order || side - b[i]!.side || this.compareKey(i, value, b[i]!.value),
      0,
    );
  }

  /** The partition that takes the rows with a key. */
  find(key: Row): Table | undefined {
    return this.partitions[this.#indexOf(key)]?.table;
  }

  /** The indexes of the partitions that may have rows whose keys pass the filters, or `undefined` for all. */
  matching(filters: readonly KeyFilter[]): number[] | undefined {
    const open = filters.findIndex(({ allowed }) => !allowed);
    const lists = filters.slice(0, open < 0 ? undefined : open).map(({ allowed }) => allowed!);
    const prefixes = combinations(lists);
    if (!prefixes) return undefined;

    const found = open < 0
      ? prefixes.map((key) => this.#indexOf(key))
      : this.strategy === "range"
      ? prefixes.flatMap((prefix) => this.#overlapping(prefix, filters[open]!))
      : this.strategy === "list"
      ? this.#listing(filters[0]!)
      : undefined;
    return found?.filter((index) => index < this.partitions.length);
  }

  #indexOf(key: Row): number {
    if (this.strategy === "hash") {
      const hash = this.hash(key);
      for (const [modulus, indexes] of this.#hashed) {
        const index = indexes.get(Number(hash % BigInt(modulus)));
        if (index !== undefined) return index;
      }
      return this.#bounded;
    }

    if (this.strategy === "list") {
      const found = this.#listed[this.#listedBefore(key[0]!, false)];
      const isListed = found && this.compareKey(0, found.value, key[0]!) === 0;
      return isListed ? found.index : this.#bounded;
    }

    if (key.includes(null)) return this.#bounded;
    const edge = { values: key, side: 0 };
    const index = this.#endingBy(edge);
    return index < this.#bounded && this.#compareEnd(index, 0, edge) <= 0 ? index : this.#bounded;
  }

  /** The number of listed values below one, or up to and including it. */
  #listedBefore(value: Value, isIncluded: boolean): number {
    return partitionPoint(0, this.#listed.length, (at) => {
      const order = this.compareKey(0, this.#listed[at]!.value, value);
      return order < 0 || (isIncluded && order === 0);
    });
  }

  #listing({ lower, upper, excluded }: KeyFilter): number[] | undefined {
    if (!lower && !upper && excluded.length === 0) return undefined;

    const start = lower ? this.#listedBefore(lower.value, lower.isStrict) : 0;
    const end = upper
      ? this.#listedBefore(upper.value, !upper.isStrict)
      : this.#listedBefore(null, !lower);
    const found = this.#listed.slice(start, end)
      .filter(({ value }) => !excluded.some((other) => this.compareKey(0, value, other) === 0));
    return [...found.map(({ index }) => index), this.#bounded];
  }

  /** Orders the lower (0) or the upper (1) end of a range partition and an edge. */
  #compareEnd(index: number, end: 0 | 1, { values, side }: Edge): number {
    const point = this.partitions[index]!.points[end]!;
    for (let i = 0; i < values.length; i++) {
      const order = point[i]!.side || this.compareKey(i, point[i]!.value, values[i]!);
      if (order !== 0) return order;
    }
    return (point[values.length]?.side ?? 0) - side;
  }

  /** The number of range partitions that end at or before an edge. */
  #endingBy(edge: Edge): number {
    return partitionPoint(0, this.#bounded, (index) => this.#compareEnd(index, 1, edge) <= 0);
  }

  #edge(prefix: Row, limit: Limit | undefined, outward: -1 | 1): Edge {
    const values = limit ? [...prefix, limit.value] : prefix;
    if (limit?.isStrict) return { values, side: -outward * OUTERMOST };
    return { values, side: values.length === this.#types.length ? 0 : outward * OUTER };
  }

  /** The range partitions for the keys that begin with `prefix`, and go on within the limits. */
  #overlapping(prefix: Row, { lower, upper }: KeyFilter): number[] {
    if (prefix.includes(null)) return [this.#bounded];
    const from = this.#edge(prefix, lower, -1), to = this.#edge(prefix, upper, 1);
    const found: number[] = [];
    // A row with NULL in any key is in the default partition.
    let needsDefault = Math.max(from.values.length, to.values.length) < this.#types.length;

    let index = this.#endingBy(from);
    for (; index < this.#bounded && this.#compareEnd(index, 0, to) <= 0; index++) {
      const [start] = this.partitions[index]!.points;
      needsDefault ||= found.length === 0
        ? this.#compareEnd(index, 0, from) > 0
        : this.compare(this.partitions[index - 1]!.points[1]!, start!) < 0;
      found.push(index);
    }

    needsDefault ||= found.length === 0 || this.#compareEnd(index - 1, 1, to) <= 0;
    return needsDefault ? [...found, this.#bounded] : found;
  }
}
