// The logical replication slots of one database, and how much of the change log they keep. A slot that is not
// temporary has a row in the tree SLOTS: [name, plugin, confirmed LSN, whether it is lost, whether for failover].
import { turn } from "../../../_internal/event_loop.ts";
import { nowMicros } from "../../../_internal/time.ts";
import { BY_OID } from "../catalog/catalog.ts";
import { collect, Cursor } from "../storage/btree.ts";
import { PagedTuple } from "../storage/items.ts";
import { bytesOfForest, treeOf, type Tuple, type Writes } from "../storage/versions.ts";
import {
  ChangeRecorder,
  changeRows,
  CHANGES,
  commitOf,
  COMMITS,
  commitsFrom,
  currentLsn,
  type LogicalMessage,
  reserveLsns,
  SLOTS,
} from "./change_log.ts";
import type { DatabaseState } from "./database_state.ts";
import { serverSettings } from "./server_settings.ts";

const MEGABYTE = 2 ** 20;
/** What a slot in a folder may retain while `max_slot_wal_keep_size` is -1. */
const DEFAULT_RETAINED_BYTES = 4096 * MEGABYTE;
/** The same in memory, as a share of `maxDatabaseBytes`. */
const DEFAULT_RETAINED_SHARE = 1 / 8;
/** PostgreSQL looks at the limit only at checkpoints, which by default come after this much. */
const CHECKPOINT_BYTES = 1024 * MEGABYTE;
/** The most rows that one step removes from the log. */
const TRIMMED_ROWS = 2_000;
/** So small a log is not worth a write to trim it. */
const UNTRIMMED_BYTES = 256 * 1024;

export interface Slot {
  /** The position of its row. */
  readonly id: number;
  readonly name: string;
  readonly plugin: string;
  readonly isTemporary: boolean;
  failover: boolean;
  /** The commits before this LSN are not delivered again. Absent while the slot is being created. */
  confirmedLsn: number | undefined;
  /** Whether it has fallen too far behind, and has lost changes. */
  isLost: boolean;
  /** The session that uses it. A temporary slot always has one. */
  pid: number | undefined;
  /** How far that session has read. A client may confirm more. */
  readLsn: number | undefined;
  inactiveMicros: number | undefined;
  /** What has been decoded since the database was opened. */
  decoded: { transactions: number; bytes: number };
}

/** The database as its feed needs it. */
export interface FeedDatabase extends Pick<DatabaseState, "config" | "forest" | "next" | "pager"> {
  readonly isClosed: boolean;
  readonly cluster: {
    readonly settings: ReadonlyMap<string, string>;
    readonly sent: { lsn: number };
    readonly folder: { saveLsn(): Promise<void>; acknowledge(): void } | undefined;
  };
  /** Commits changes that are not part of any transaction. */
  store(change: (writes: Writes) => void): void;
}

function rowOf({ id, name, plugin, confirmedLsn, isLost, failover }: Slot): Tuple {
  const values = [name, plugin, confirmedLsn!, isLost, failover];
  return new PagedTuple(id, id, 0, values, undefined);
}

export class ChangeFeed {
  readonly slots: Map<string, Slot> = new Map();
  /** Whether any slot needs the changes. Each change of a row asks. */
  isRecording = false;
  /** Are called after each commit, and when a slot is lost. */
  readonly listeners: Set<() => void> = new Set();
  readonly #database: FeedDatabase;
  #isTrimming = false;

  constructor(database: FeedDatabase) {
    this.#database = database;
  }

  get currentLsn(): number {
    return currentLsn(this.#database.next);
  }

  /** `max_slot_wal_keep_size` in bytes, unless it is -1. */
  get configuredLimitBytes(): number | undefined {
    const { config, cluster } = this.#database;
    const name = "max_slot_wal_keep_size";
    const text = config.settings.get(name) ?? cluster.settings.get(name);
    const megabytes = text === undefined ? -1 : serverSettings().get(name)!.amountOf(text);
    return megabytes < 0 ? undefined : megabytes * MEGABYTE;
  }

  /** How much a slot may retain. */
  get limitBytes(): number {
    return this.configuredLimitBytes ?? this.#defaultLimitBytes;
  }

  get #defaultLimitBytes(): number {
    const { pager, config } = this.#database;
    return pager ? DEFAULT_RETAINED_BYTES : config.maxDatabaseBytes * DEFAULT_RETAINED_SHARE;
  }

  get #logBytes(): number {
    const { forest } = this.#database;
    return bytesOfForest(forest, CHANGES.id) + bytesOfForest(forest, COMMITS.id);
  }

  get #nowMicros(): number {
    return nowMicros(this.#database.config.clock);
  }

  /** Takes up the slots of a database that has been opened or forked. */
  load(): void {
    const { forest } = this.#database;
    for (const { position, values } of collect(treeOf(forest, SLOTS))) {
      const [name, plugin, confirmedLsn, isLost, failover] = values as [
        string,
        string,
        number,
        boolean,
        boolean,
      ];
      const slot = this.#add(position, { name, plugin, failover, isTemporary: false });
      Object.assign(slot, { confirmedLsn, isLost, inactiveMicros: this.#nowMicros });
    }
    this.#noteSlots();
  }

  /** Starts to record changes for a slot. It delivers nothing before its first `confirm()`. */
  create(traits: Pick<Slot, "name" | "plugin" | "isTemporary" | "failover">, pid: number): Slot {
    const slot = this.#add(reserveLsns(this.#database.next, 1), traits);
    slot.pid = pid;
    this.#noteSlots();
    return slot;
  }

  /** Notes that a slot needs no commit before an LSN. It cannot pass commits that are yet to come. */
  confirm(slot: Slot, lsn: number): void {
    const confirmedLsn = Math.min(lsn, this.currentLsn);
    if (slot.isLost || confirmedLsn <= (slot.confirmedLsn ?? 0)) return;
    this.update(slot, { confirmedLsn });
  }

  update(slot: Slot, changes: Partial<Pick<Slot, "confirmedLsn" | "isLost" | "failover">>): void {
    if (!slot.isTemporary) {
      this.#database.store((writes) => {
        const old = rowOf(slot);
        if (slot.confirmedLsn !== undefined) writes.remove(SLOTS, old);
        writes.put(SLOTS, rowOf({ ...slot, ...changes }));
      });
      if (changes.isLost) this.#database.cluster.folder?.acknowledge();
    }
    Object.assign(slot, changes);
    this.#noteSlots();
  }

  drop(slot: Slot): void {
    if (!slot.isTemporary && slot.confirmedLsn !== undefined) {
      this.#database.store((writes) => writes.remove(SLOTS, rowOf(slot)));
      // If that were undone, the next start would find a slot that has missed changes.
      this.#database.cluster.folder?.acknowledge();
    }
    this.slots.delete(slot.name);
    this.#noteSlots();
  }

  /** Ends a session's use of a slot. */
  release(slot: Slot): void {
    slot.readLsn = undefined;
    if (slot.isTemporary) return;
    slot.pid = undefined;
    slot.inactiveMicros = this.#nowMicros;
  }

  /** Temporary slots end with their session, and at its first error. */
  dropTemporary(pid: number): void {
    if (this.slots.size === 0) return;
    for (const slot of this.slots.values()) {
      if (slot.isTemporary && slot.pid === pid) this.drop(slot);
    }
  }

  /** Adds the record of its commit to a transaction that has changed rows or definitions. Returns whether it has. */
  seal(
    { writes, recorder, id }: { writes: Writes; recorder: ChangeRecorder | undefined; id: number },
  ): boolean {
    // Changes for a slot that has gone since need the record too, since they are removed with it.
    if (!this.isRecording && !recorder) return false;
    if (!writes.current.has(CHANGES.id) && !writes.current.has(BY_OID.id)) return false;
    this.enforceLimit(false);
    this.#seal(writes, recorder ?? new ChangeRecorder(this.#database.next, id));
    return true;
  }

  /** Commits a message at once, whatever becomes of the transaction that sends it. Returns its LSN. */
  emit(message: LogicalMessage): number {
    const recorder = new ChangeRecorder(this.#database.next, 0);
    let lsn!: number;
    this.enforceLimit(false);
    this.#database.store((writes) => {
      lsn = recorder.add(writes, message);
      this.#seal(writes, recorder);
    });
    this.announce();
    return lsn;
  }

  /** Follows a commit that was sealed. */
  announce(): void {
    if (!this.isRecording) this.#noteSlots();
    for (const listener of this.listeners) listener();
  }

  /**
   * Comes before a client is sent anything. It resolves when all commits so far are durable, and neither a crash
   * nor a later fork can bring the present LSN back.
   */
  durable(): Promise<void> | undefined {
    const { sent, folder } = this.#database.cluster;
    sent.lsn = Math.max(sent.lsn, this.currentLsn);
    return folder?.saveLsn();
  }

  /** The size of the commits that a slot has not confirmed. */
  retainedBytes({ confirmedLsn = Infinity }: Slot): number {
    const first = commitsFrom(this.#database.forest, confirmedLsn).next();
    return first ? this.#endBytes() - commitOf(first).earlierBytes : 0;
  }

  /** Marks the slots that retain too much as lost. Between checkpoints, one that is being read may retain more. */
  enforceLimit(isCheckpoint: boolean): void {
    const { limitBytes } = this;
    if (this.#logBytes <= limitBytes) return;
    const graceBytes = isCheckpoint ? 0 : Math.min(CHECKPOINT_BYTES, this.#defaultLimitBytes);
    for (const slot of this.slots.values()) {
      const allowedBytes = limitBytes + (slot.readLsn === undefined ? 0 : graceBytes);
      if (slot.isLost || this.retainedBytes(slot) <= allowedBytes) continue;
      this.update(slot, { isLost: true });
      this.announce();
    }
  }

  #add(id: number, traits: Pick<Slot, "name" | "plugin" | "isTemporary" | "failover">): Slot {
    const slot: Slot = {
      ...traits,
      id,
      confirmedLsn: undefined,
      isLost: false,
      pid: undefined,
      readLsn: undefined,
      inactiveMicros: undefined,
      decoded: { transactions: 0, bytes: 0 },
    };
    this.slots.set(slot.name, slot);
    return slot;
  }

  /** The size of all commits so far, in the terms of their `earlierBytes`. */
  #endBytes(): number {
    const row = new Cursor(treeOf(this.#database.forest, COMMITS), undefined, true).next();
    const last = row && commitOf(row);
    return last ? last.earlierBytes + last.sizeBytes : 0;
  }

  #seal(writes: Writes, recorder: ChangeRecorder): void {
    recorder.seal(writes, this.#nowMicros, this.#endBytes());
  }

  #noteSlots(): void {
    this.isRecording = [...this.slots.values()].some(({ isLost }) => !isLost);
    const keptBytes = this.isRecording ? UNTRIMMED_BYTES : 0;
    if (this.#isTrimming || this.#logBytes <= keptBytes) return;
    this.#isTrimming = true;
    // A failed write is reported to the sessions, and the next start trims what is left.
    this.#trim().catch(() => {}).finally(() => this.#isTrimming = false);
  }

  /** Removes the commits that no slot needs, in steps. */
  async #trim(): Promise<void> {
    // It must not change the database in the middle of a commit.
    await undefined;
    while (!this.#database.isClosed && this.#trimSome()) await (this.durable() ?? turn());
  }

  /** Returns whether there may be more. */
  #trimSome(): boolean {
    const needed = [...this.slots.values()].filter(({ isLost }) => !isLost)
      .flatMap(({ confirmedLsn, readLsn }) => [confirmedLsn ?? Infinity, readLsn ?? Infinity]);
    const firstNeededLsn = Math.min(...needed);
    const { forest } = this.#database;
    let budget = TRIMMED_ROWS;
    this.#database.store((writes) => {
      const commits = commitsFrom(forest, 0);
      for (let row; (row = commits.next()) && row.position < firstNeededLsn;) {
        for (const change of changeRows(forest, commitOf(row))) {
          writes.remove(CHANGES, change);
          if (--budget === 0) return;
        }
        writes.remove(COMMITS, row);
        if (--budget === 0) return;
      }
    });
    return budget < TRIMMED_ROWS;
  }
}
