// The work on tables and indexes, for the statistics views. As in PostgreSQL, a transaction counts
// for itself, and adds its counts to those of the database when it ends, even by a rollback.
import type { StateContext } from "./context.ts";

/** The work on a table, on an index, or on all of a database. */
export class Counts {
  /** Sequential scans of a table, or searches of an index. */
  scans = 0;
  /** The rows that sequential scans have read, and the batches that those came in. */
  rowsRead = 0;
  batchesRead = 0;
  /** The rows that searches of an index have found. */
  rowsFetched = 0;
  inserted = 0;
  updated = 0;
  /** The updates that have changed no indexed column. */
  hotUpdated = 0;
  deleted = 0;

  add(other: Counts): this {
    this.scans += other.scans;
    this.rowsRead += other.rowsRead;
    this.batchesRead += other.batchesRead;
    this.rowsFetched += other.rowsFetched;
    this.inserted += other.inserted;
    this.updated += other.updated;
    this.hotUpdated += other.hotUpdated;
    this.deleted += other.deleted;
    return this;
  }
}

/** The counts of a relation that `pg_stat_reset()` sets back. */
export class RelationCounts extends Counts {
  vacuums = 0;
  analyses = 0;
  autoAnalyses = 0;
  changedSinceAnalyze = 0;
  insertedSinceVacuum = 0;
  /** Times since the Unix epoch, or 0. */
  scanMicros = 0;
  vacuumMicros = 0;
  analyzeMicros = 0;
  autoAnalyzeMicros = 0;
  /** When the first of `changedSinceAnalyze` was committed. */
  changeMicros = 0;
}

/** The counts of a database since it was opened or reset. */
export class DatabaseCounts extends Counts {
  commits = 0;
  rollbacks = 0;
  deadlocks = 0;
  sessions = 0;
  temporaryFiles = 0;
  temporaryBytes = 0;
  resetMicros = 0;
}

/** `reltuples` and `relpages`. The pages are estimated when somebody first asks for them. */
export interface MeasuredSize {
  readonly rows: number;
  readonly pages?: number;
}

/** Plain data, since it is also sent to other threads. */
export class RelationActivity {
  counts: RelationCounts = new RelationCounts();
  /** The commands that have given the planner its statistics. No reset changes these members. */
  runs: { ANALYZE: number; VACUUM: number } = { ANALYZE: 0, VACUUM: 0 };
  size: MeasuredSize | undefined;
  /**
   * A table with more rows than this is from an earlier run of the engine, whose sizes were not
   * kept.
   */
  everInserted = 0;

  static of({ activity }: StateContext["database"], oid: number): RelationActivity {
    return activity.get(oid) ?? activity.set(oid, new RelationActivity()).get(oid)!;
  }

  static copyAll(activity: ReadonlyMap<number, RelationActivity>): Map<number, RelationActivity> {
    const copies = new Map<number, RelationActivity>();
    for (const [oid, { counts, runs, size, everInserted }] of activity) {
      const copy = new RelationActivity();
      Object.assign(copy.counts, counts);
      Object.assign(copy.runs, runs);
      copy.size = size;
      copy.everInserted = everInserted;
      copies.set(oid, copy);
    }
    return copies;
  }
}

/** The work of an open transaction on a relation. */
export class PendingCounts extends Counts {
  /** Whether the relation may be gone when the transaction has ended. */
  isRedefined = false;
}

/** Sets `reltuples`, or with `undefined` makes it unknown. A rollback undoes that. */
export function noteSize(
  { database, transaction }: StateContext,
  oid: number,
  rows: number | undefined,
): void {
  const before = database.activity.get(oid)?.size;
  if (before === undefined && rows === undefined) return;

  const activity = RelationActivity.of(database, oid);
  activity.size = rows === undefined ? undefined : { rows };
  transaction.countsOf(oid).isRedefined = true;
  transaction.onRollback(() => activity.size = before);
}

/**
 * Adds the counts of a transaction that has ended, and forgets the relations that it has dropped.
 */
export function addCounts(
  database: StateContext["database"],
  pending: ReadonlyMap<number, PendingCounts>,
  isCommitted: boolean,
  nowMicros: number,
): void {
  for (const [oid, added] of pending) {
    database.counts.add(added);

    let activity = database.activity.get(oid);
    if (activity === undefined || added.isRedefined) {
      if (database.committedCatalog().find(oid) === undefined) {
        database.activity.delete(oid);
        continue;
      }
      activity = RelationActivity.of(database, oid);
    }

    const counts = activity.counts.add(added);
    activity.everInserted += added.inserted;
    if (added.scans > 0) counts.scanMicros = nowMicros;
    if (!isCommitted) continue;
    if (counts.changedSinceAnalyze === 0) counts.changeMicros = nowMicros;
    counts.changedSinceAnalyze += added.inserted + added.updated + added.deleted;
    counts.insertedSinceVacuum += added.inserted;
  }
}
