import type { Clock } from "../../../_internal/time.ts";
import type { Lock, LockManager } from "../storage/locks.ts";
import type { Pager } from "../storage/pager.ts";
import type { SerializableTransactions } from "../storage/serializable.ts";
import type { Forest, WriteSet } from "../storage/versions.ts";
import type { ChangeRecorder } from "./change_log.ts";
import type { DatabaseCounts, RelationActivity } from "./relation_activity.ts";
import type { StatementStatistics } from "./statement_statistics.ts";

/** The state of a sequence. */
export interface Counter {
  readonly last: bigint;
  readonly called: boolean;
}

export interface DatabaseConfig {
  readonly database: string;
  readonly user: string;
  readonly locale?: string | undefined;
  readonly ctype?: string | undefined;
  /** The major version of PostgreSQL that it reports. All that differs by version asks this. */
  readonly version: number;
  /** The settings that the engine was opened with, which override those of ALTER SYSTEM. */
  readonly settings: Map<string, string>;
  readonly maxQueryBytes: number;
  readonly maxDatabaseBytes: number;
  readonly readableFolders: readonly string[];
  readonly clock: Clock;
}

/** A transaction that has left its session, and keeps its changes and locks. */
export interface PreparedTransaction {
  id: number;
  owner: number;
  preparedMicros: number;
  writes: WriteSet;
  growthBytes: number;
  locks: Lock[];
  recorder: ChangeRecorder | undefined;
}

/** A snapshot that `pg_export_snapshot()` offers to other transactions. */
export interface ExportedSnapshot {
  forest: Forest;
  horizon: readonly number[];
}

/** The most rollbacks that are remembered. Transactions before those have no known status. */
const MAX_REMEMBERED = 100_000;

/** The transactions that were rolled back after they had shown their id. */
export class AbortedTransactions {
  /** The first id whose outcome is known. */
  firstKnown = 0;
  readonly ids: Set<number> = new Set();

  add(id: number): void {
    if (this.ids.add(id).size <= MAX_REMEMBERED) return;
    const [oldest] = this.ids;
    this.ids.delete(oldest!);
    this.firstKnown = Math.max(this.firstKnown, oldest! + 1);
  }
}

/** The data and the locks that the sessions of one database share. */
export interface DatabaseState {
  readonly config: DatabaseConfig;
  /** The committed tables, indexes and catalog. */
  forest: Forest;
  /** Where its rows and indexes go when they leave the memory; absent without a folder. */
  readonly pager: Pager | undefined;
  /** The estimated memory of the rows that cannot leave it. */
  readonly residentBytes: number;
  /** The next unused numbers, which all databases share. */
  readonly next: Record<"oid" | "position" | "loggedBytes" | "pid" | "transaction", number>;
  readonly counters: ReadonlyMap<number, Counter>;
  readonly locks: LockManager;
  readonly serializable: SerializableTransactions;
  readonly preparedTransactions: Map<string, PreparedTransaction>;
  readonly exportedSnapshots: Map<string, ExportedSnapshot>;
  counts: DatabaseCounts;
  /** The work on each table and index, by OID. A fork starts with that of its origin. */
  readonly activity: Map<number, RelationActivity>;
  readonly statements: StatementStatistics;
  newOid(): number;
  setCounter(id: number, counter: Counter): void;
}
