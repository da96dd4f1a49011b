// The changes that replication slots have yet to deliver. They are rows of trees beside those of the tables, so
// they roll back, go to pages and become durable with the transaction that makes them.
//
//   CHANGES  a `Change` in each row. Its `rowId` is the LSN. A transaction takes the positions of its rows in runs
//            that double in length, so its changes lie together however transactions interleave.
//   COMMITS  a `Commit` in each row, whose position is the LSN of the commit
//   SLOTS    the slots that are not temporary; see change_feed.ts
//
// There is no write-ahead log to point into. An LSN is the sum of two counters that only grow: the position of the
// next row, and the estimated size of all changes that have been recorded.
import type { Row } from "../plan/rows.ts";
import { Cursor } from "../storage/btree.ts";
import { PagedTuple } from "../storage/items.ts";
import { rowBytes } from "../storage/sizes.ts";
import {
  type Forest,
  heapOf,
  treeOf,
  type Tuple,
  TUPLE_BYTES,
  withTrees,
  type Writes,
} from "../storage/versions.ts";

/** Their ids are the OIDs of no catalog. */
export const CHANGES = heapOf(120), COMMITS = heapOf(121), SLOTS = heapOf(122);
export const FEED_TREES = [CHANGES, COMMITS, SLOTS];
/** The distance from the LSN of a commit to its end. */
const COMMIT_BYTES = 48;

/** The counters of which LSNs are made. All databases share them. */
export interface LogCounters {
  readonly position: number;
  loggedBytes: number;
}

/** Whether a row passes a publication's filter, or the code and the message of the error that the filter raises. */
export type Verdict = boolean | readonly [code: string, message: string];

/**
 * `relation` is an index into those of the commit. `old` has what the replica identity asks for, and is null if
 * that is nothing or an update has kept it. The verdicts are those of the relation's filters.
 */
export type RowChange = readonly [
  kind: "insert" | "update" | "delete",
  relation: number,
  old: Row | null,
  row: Row | null,
  oldVerdicts: readonly Verdict[] | null,
  verdicts: readonly Verdict[] | null,
];
export type Truncation = readonly [
  kind: "truncate",
  relations: readonly number[],
  cascade: boolean,
  restart: boolean,
];
export type LogicalMessage = readonly [kind: "message", prefix: string, content: Uint8Array];
export type Change = RowChange | Truncation | LogicalMessage;

export interface Commit {
  lsn: number;
  endLsn: number;
  /** It is 0 for a message that is not part of a transaction. */
  xid: number;
  /** Since 1970. */
  micros: number;
  firstLsn: number;
  /** The size of the database's commits before this one, counted from any point. */
  earlierBytes: number;
  sizeBytes: number;
  /** The first position of each run of changes, and the one after its last. */
  runs: readonly (readonly [number, number])[];
  /** The tables as they were defined at each change; see replication/relation.ts. */
  relations: readonly string[];
}

export function isFeedTree(id: number): boolean {
  return id >= CHANGES.id && id <= SLOTS.id;
}

/** A copy of a database has no slots. */
export function withoutFeed(forest: Forest): Forest {
  const present = FEED_TREES.filter((handle) => treeOf(forest, handle));
  if (present.length === 0) return forest;
  return withTrees(forest, present.map(({ id }) => ({ id, tree: undefined, bytes: 0 })));
}

export function currentLsn({ position, loggedBytes }: LogCounters): number {
  return position + loggedBytes;
}

/** Returns the first of so many new LSNs. */
export function reserveLsns(counters: LogCounters, count: number): number {
  counters.loggedBytes += count;
  return currentLsn(counters) - count;
}

export function formatLsn(lsn: number): string {
  const halves = [Math.floor(lsn / 2 ** 32), lsn % 2 ** 32];
  return halves.map((half) => half.toString(16).toUpperCase()).join("/");
}

/** The changes of one transaction. A rollback to a savepoint leaves gaps in its runs. */
export class ChangeRecorder {
  readonly #runs: [number, number][] = [];
  readonly #relations = new Map<string, number>();
  /** The end of the positions that the last run may take. */
  #runLimit = 0;
  #count = 0;

  constructor(readonly counters: LogCounters, readonly xid: number) {}

  /** The number by which changes refer to the description of a table. */
  relation(description: string): number {
    let index = this.#relations.get(description);
    if (index === undefined) this.#relations.set(description, index = this.#relations.size);
    return index;
  }

  /** Returns the LSN of the change. That of a message is at its end, as in PostgreSQL. */
  add(writes: Writes, change: Change, sizeBytes: number = rowBytes(change)): number {
    let run = this.#runs.at(-1);
    const isFull = !run || run[1] === this.#runLimit;
    const span = isFull ? Math.max(sizeBytes, this.#count) : sizeBytes;
    const start = reserveLsns(this.counters, span);
    if (isFull) {
      this.#runs.push(run = [start, start]);
      this.#runLimit = start + span;
    }

    const lsn = change[0] === "message" ? start + span : start;
    this.#count++;
    writes.put(
      CHANGES,
      new PagedTuple(run![1]++, lsn, 0, change, undefined),
      TUPLE_BYTES + sizeBytes,
    );
    return lsn;
  }

  /** Adds the record of the commit. */
  seal(writes: Writes, micros: number, earlierBytes: number): void {
    const lsn = reserveLsns(this.counters, COMMIT_BYTES);
    const relations = [...this.#relations.keys()];
    const sizeBytes = (writes.current.get(CHANGES.id)?.bytes ?? 0) + rowBytes(relations);
    const values = [micros, earlierBytes, sizeBytes, this.#runs, relations];
    writes.put(COMMITS, new PagedTuple(lsn, lsn, this.xid, values, undefined));
  }
}

export function commitOf({ position: lsn, xmin: xid, values }: Tuple): Commit {
  const [micros, earlierBytes, sizeBytes] = values as [number, number, number];
  const [runs, relations] = values.slice(3) as [Commit["runs"], string[]];
  const firstLsn = runs[0]?.[0] ?? lsn;
  const endLsn = lsn + COMMIT_BYTES;
  return { lsn, endLsn, xid, micros, firstLsn, earlierBytes, sizeBytes, runs, relations };
}

/** The rows of the commits from an LSN on, oldest first. */
export function commitsFrom(forest: Forest, lsn: number): Cursor<Tuple> {
  return new Cursor(treeOf(forest, COMMITS), ({ position }) => position < lsn ? -1 : 0);
}

/** The rows of the changes of a commit, in the order in which they were made. */
export function* changeRows(forest: Forest, { runs }: Commit): Generator<Tuple, void> {
  for (const [start, end] of runs) {
    const cursor = new Cursor(
      treeOf(forest, CHANGES),
      ({ position }) => position < start ? -1 : Number(position >= end),
    );
    for (let row; (row = cursor.next());) yield row;
  }
}
