// PostgreSQL 15, section 9.22.
import { SqlError } from "../sql_error.ts";
import * as t from "../types/mod.ts";
import type { Signature } from "./mod.ts";

export interface WindowSignature extends Signature {
  readonly kind: "window";
}

/** Row indexes from `start` to before `end`. */
export type Span = readonly [start: number, end: number];

/** A sorted partition as one call sees it. */
export interface Partition {
  /** The arguments for each row. */
  readonly args: readonly (readonly t.Value[])[];
  /** The peer group of each row. */
  readonly groups: readonly number[];
  /** The first row of each peer group, then the number of rows. */
  readonly groupStarts: readonly number[];
  /** The parts of a row's frame that are not empty. */
  frame(row: number): Span[];
}

type Compute = (partition: Partition, row: number) => t.Value;

function shifted(direction: number): Compute {
  return ({ args }, row) => {
    const [, offset = 1, fallback = null] = args[row]!;
    if (offset === null) return null;
    const other = args[row + direction * (offset as number)];
    return other ? other[0]! : fallback;
  };
}

function ntile({ args }: Partition, row: number): t.Value {
  const buckets = args[0]![0] as number | null;
  if (buckets === null) return null;
  if (buckets <= 0) throw new SqlError("22014", "argument of ntile must be greater than zero");
  const size = Math.floor(args.length / buckets);
  const larger = args.length % buckets;
  return 1 + Math.floor(row < larger * (size + 1) ? row / (size + 1) : (row - larger) / size);
}

function nthValue({ args, frame }: Partition, row: number): t.Value {
  let [, n = 1] = args[row] as (number | null)[];
  if (n === null) return null;
  if (n <= 0) throw new SqlError("22016", "argument of nth_value must be greater than zero");
  for (const [start, end] of frame(row)) {
    if (n <= end - start) return args[start + n - 1]![0]!;
    n -= end - start;
  }
  return null;
}

const SHIFT_SIGNATURES = [[t.anyelement, t.anyelement], [t.anyelement, t.anyelement, t.int4], [
  t.anycompatible,
  t.anycompatible,
  t.int4,
  t.anycompatible,
]];

/** Each signature is the result type followed by the argument types. */
export const WINDOW_FUNCTIONS: Record<string, [signatures: t.Type[][], compute: Compute]> = {
  row_number: [[[t.int8]], (_, row) => row + 1],
  rank: [[[t.int8]], ({ groups, groupStarts }, row) => groupStarts[groups[row]!]! + 1],
  dense_rank: [[[t.int8]], ({ groups }, row) => groups[row]! + 1],
  percent_rank: [
    [[t.float8]],
    ({ groups, groupStarts }, row) => groupStarts[groups[row]!]! / (groups.length - 1 || 1),
  ],
  cume_dist: [
    [[t.float8]],
    ({ groups, groupStarts }, row) => groupStarts[groups[row]! + 1]! / groups.length,
  ],
  ntile: [[[t.int4, t.int4]], ntile],
  lag: [SHIFT_SIGNATURES, shifted(-1)],
  lead: [SHIFT_SIGNATURES, shifted(1)],
  first_value: [[[t.anyelement, t.anyelement]], nthValue],
  nth_value: [[[t.anyelement, t.anyelement, t.int4]], nthValue],
  last_value: [
    [[t.anyelement, t.anyelement]],
    ({ args, frame }, row) => args[(frame(row).at(-1)?.[1] ?? 0) - 1]?.[0] ?? null,
  ],
};

export const WINDOW_SIGNATURES = new Map<string, WindowSignature[]>(
  Object.entries(WINDOW_FUNCTIONS).map((
    [name, [signatures]],
  ) => [
    name,
    signatures.map(([result, ...args]) => ({ kind: "window", name, args, result: result! })),
  ]),
);
