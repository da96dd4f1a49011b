/** Types that refer to the state of a server: row versions, cursors and snapshots. */
import { binaryForm } from "./binary.ts";
import { invalidSyntax } from "./errors.ts";
import * as exact from "./exact.ts";
import { identity } from "./identity.ts";
import { stringType } from "./text.ts";
import type { Type } from "./type.ts";

const OFFSETS = 2 ** 16;

/** A block and an offset, as one number. */
export const tid: Type<number> = {
  ...identity("tid", [27, 1010], "U", 6),
  parse(input) {
    const [, block = NaN, offset = NaN] = /^\s*\(\s*(\d+),\s*(\d+)\)/.exec(input)?.map(Number) ??
      [];
    if (block < 2 ** 32 && offset < OFFSETS) return block * OFFSETS + offset;
    throw invalidSyntax("tid", input);
  },
  format: (value) => `(${Math.floor(value / OFFSETS)},${value % OFFSETS})`,
  ...binaryForm<number>(
    (reader) => (reader.int(4) >>> 0) * OFFSETS + (reader.int(2) & OFFSETS - 1),
    (writer, value) => writer.int(4, Math.floor(value / OFFSETS)).int(2, value % OFFSETS),
  ),
  compare: (a, b) => a - b,
};

export const refcursor: Type<string> = stringType(identity("refcursor", [1790, 2201], "U", -1));

/** The first transaction that is active, the first that is not assigned, then the active ones. */
type Snapshot = readonly exact.Exact[];

const formatSnapshot = ([first, next, ...active]: Snapshot) => `${first}:${next}:${active}`;

function parseSnapshot(input: string): Snapshot {
  const ids = /^\d{1,18}:\d{1,18}:(?:\d{1,18}(?:,|$))*$/.test(input) ? input.match(/\d+/g)! : [];
  const [first = 0, next = 0, ...active] = ids.map(exact.parse);
  const isOrdered = active.every((id, i) => id >= (active[i - 1] ?? first) && id < next);
  if (first > 0 && first <= next && isOrdered) return [first, next, ...new Set(active)];
  throw invalidSyntax("pg_snapshot", input);
}

export const pgSnapshot: Type<Snapshot> = {
  ...identity("pg_snapshot", [5038, 5039], "U", -1),
  parse: parseSnapshot,
  format: formatSnapshot,
  ...binaryForm<Snapshot>((reader) => {
    const ids = [];
    for (let count = reader.int(4) + 2; count > 0; count--) ids.push(reader.int64());
    return parseSnapshot(formatSnapshot(ids));
  }, (writer, ids) => ids.reduce((_, id) => writer.int64(id), writer.int(4, ids.length - 2))),
};

export const txidSnapshot: Type<Snapshot> = {
  ...pgSnapshot,
  ...identity("txid_snapshot", [2970, 2949], "U", -1),
};
