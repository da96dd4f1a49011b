import type { Catalog } from "../catalog/catalog.ts";
import type { CatalogContext } from "../catalog/context.ts";
import type { SqlErrorFields } from "../sql_error.ts";
import type { WriteSet } from "../storage/versions.ts";
import type { Value } from "../types/mod.ts";
import type { ChangeFeed } from "./change_feed.ts";
import type { Client } from "./client.ts";
import type { DatabaseState } from "./database_state.ts";
import type { MemoryAccount } from "./memory.ts";
import type { Scheduler } from "./scheduler.ts";
import type { Settings } from "./settings.ts";
import type { Transaction } from "./transaction.ts";
import type { ReplayLog } from "./wait.ts";

/** The parts of a session's state, as they see each other. */
export interface StateContext extends CatalogContext {
  readonly pid: number;
  readonly database: DatabaseState & {
    readonly backends: ReadonlyMap<number, StateContext>;
    readonly feed: ChangeFeed;
    committedCatalog(): Catalog;
    readonly disk: {
      requestCheckpoint(): void;
      write(catalog: Catalog, writes: WriteSet): void;
      whenDurable(action: () => void): void;
    } | undefined;
  };
  readonly client: Client;
  readonly settings: Settings;
  /** The current transaction, which starts on first use. */
  readonly transaction: Transaction;
  /** The id of the current transaction, without starting one. */
  readonly transactionId: number | undefined;
  readonly scheduler: Scheduler;
  readonly memory: MemoryAccount;
  readonly replayLog: ReplayLog;
  /** The calls in progress, from the outermost. */
  readonly frames: (() => string)[];
  /** Whether a statement is running. */
  readonly isActive: boolean;
  readonly uncommittedBytes: number;
  /** The channels that the session listens on. */
  channels: ReadonlySet<string>;
  notice(severity: string, code: string, message: string, fields?: SqlErrorFields): void;
  /** Counts a unit of work, and now and then checks for a timeout. */
  tick(): void;
  deliverNotices(): void;
  /** Fails if the statement cannot have this much more memory. */
  checkMemory(bytes: number): void;
  /** Counts a row towards the memory of the statement. */
  countWritten(row: readonly Value[]): void;
  /** Fails in a read-only transaction or a function that is not volatile. */
  checkWritable(command: string): void;
}
