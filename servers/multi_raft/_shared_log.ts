/**
 * One write-ahead log for all groups of a store, so that one fsync serves them all. The body of a
 * record (see `_segments.ts`) is a run of operations, whose numbers are varints:
 *
 * ```text
 * 0 format:    1
 * 1 state:     group, member, term, vote, commit
 * 2 entries:   group, index and term of the entry before, count; for each: term, 2 * length + type, data
 * 3 truncate:  group, index, term
 * 4 tombstone: group, the highest member that must not come back
 * ```
 *
 * Each file begins with the format, all tombstones, and the state and start of each group. So the
 * oldest file can go as soon as no group needs the entries in it.
 */
import { ByteWriter } from "../../_internal/bytes/byte_writer.ts";
import type { FileSystem } from "../../_internal/disk/file_system.ts";
import type { Log } from "../../_internal/log.ts";
import { type Entry, NEWER_FORMAT, RaftError } from "../../raft/internal.ts";
import { GroupLog, type LogSpace } from "./_group_log.ts";
import { Reader } from "./_reader.ts";
import { HEADER_BYTES, Segments } from "./_segments.ts";

const FORMAT_VERSION = 1;
const FORMAT = 0;
const STATE = 1;
const ENTRIES = 2;
const TRUNCATE = 3;
const TOMBSTONE = 4;

const FILES = 8;
const MAX_FILE_BYTES = 32 * 2 ** 20;
/** Each costs 24 bytes of memory. */
const MAX_ENTRIES = 1_000_000;
const KEPT_BUFFER_BYTES = 4 * 2 ** 20;

export interface SharedLogOptions {
  /** Whether the store has had a log, so that an empty folder means a loss. */
  mustExist?: boolean | undefined;
  /** Hears of a torn tail. */
  log?: Log | undefined;
}

export class SharedLog implements LogSpace {
  readonly segments: Segments;
  cachedBytes = 0;
  entries = 0;
  syncs = 0;
  readonly groups = new Map<number, GroupLog>();
  readonly tombstones = new Map<number, number>();
  readonly #maxBytes: number;
  #out = new ByteWriter();
  /** The size of the current file after its first record. */
  #headBytes = 0;

  constructor(fs: FileSystem, folder: string, maxBytes: number, options: SharedLogOptions = {}) {
    this.#maxBytes = maxBytes;
    this.segments = new Segments(fs, folder);
    this.#out.length = HEADER_BYTES;
    try {
      this.segments.replay((body, place) => this.#replay(new Reader(body), place), options.log);
      if (options.mustExist && this.segments.count === 0) {
        throw new RaftError("corrupted", `Cannot read ${folder}: its files *.log are missing`);
      }
      if (this.segments.count === 0) this.segments.rotate();
      if (this.segments.lastBytes === 0) this.#writeHead();
    } catch (error) {
      this.segments.close();
      throw error;
    }
  }

  #replay(reader: Reader, place: number): void {
    while (!reader.done) {
      const operation = reader.varint();
      const first = reader.varint();
      if (operation === FORMAT) {
        if (first === FORMAT_VERSION) continue;
        throw new RaftError("corrupted", `The log has format ${first}, from a newer release`, {
          cause: NEWER_FORMAT,
        });
      } else if (operation === STATE) {
        const log = this.#logOf(first, reader.varint());
        const term = reader.varint();
        log.hardState = { term, vote: BigInt(reader.varint()), commit: reader.varint() };
      } else if (operation === TOMBSTONE) this.#bury(first, reader.varint());
      else if (operation === TRUNCATE) {
        this.groups.get(first)!.truncate(reader.varint(), reader.varint());
      } else {
        const log = this.groups.get(first)!;
        log.continueAfter(reader.varint(), reader.varint());
        for (let count = reader.varint(); count > 0; count--) {
          const term = reader.varint();
          const shape = reader.varint();
          log.push(term, place + reader.at, shape);
          reader.at += shape >> 1;
        }
      }
    }
  }

  #logOf(group: number, member: number): GroupLog {
    let log = this.groups.get(group);
    if (log?.member === member) return log;
    log?.reset(0, 0);
    this.groups.set(group, log = new GroupLog(this, group, member));
    return log;
  }

  #bury(group: number, member: number): void {
    this.tombstones.set(group, Math.max(member, this.tombstones.get(group) ?? 0));
    const log = this.groups.get(group);
    if (log === undefined || log.member > member) return;
    log.reset(0, 0);
    this.groups.delete(group);
  }

  #write(...numbers: number[]): void {
    for (const number of numbers) this.#out.varint(number);
  }

  #writeHead(): void {
    this.#write(FORMAT, FORMAT_VERSION);
    for (const [group, member] of this.tombstones) this.#write(TOMBSTONE, group, member);
    for (const log of this.groups.values()) {
      this.saveState(log);
      this.#write(TRUNCATE, log.group, log.baseIndex, log.baseTerm);
    }
    this.#append();
    this.#headBytes = this.segments.lastBytes;
  }

  /** Returns the log of a member, in place of that of an earlier member on this store. */
  open(group: number, member: number): GroupLog {
    const isNew = this.groups.get(group)?.member !== member;
    const log = this.#logOf(group, member);
    if (isNew) this.saveState(log);
    return log;
  }

  saveState({ group, member, hardState }: GroupLog): void {
    this.#write(STATE, group, member, hardState.term, Number(hardState.vote), hardState.commit);
  }

  /** Appends entries, in place of those with the same or a higher index. */
  append(log: GroupLog, entries: readonly Entry[]): void {
    const before = entries[0]!.index - 1;
    const beforeTerm = log.term(before)!;
    log.continueAfter(before, beforeTerm);
    this.#write(ENTRIES, log.group, before, beforeTerm, entries.length);
    const out = this.#out;
    const { end } = this.segments;
    for (let i = 0; i < entries.length; i++) {
      const { term, type, data } = entries[i]!;
      const shape = 2 * data.length + (type === "EntryNormal" ? 0 : 1);
      out.varint(term);
      out.varint(shape);
      log.push(term, end + out.length, shape);
      out.append(data);
    }
    log.cache(entries);
  }

  truncate(log: GroupLog, index: number, term: number): void {
    log.truncate(index, term);
    this.#write(TRUNCATE, log.group, index, term);
  }

  bury(group: number, member: number): void {
    this.#bury(group, member);
    this.#write(TOMBSTONE, group, member);
  }

  #append(): void {
    this.segments.append(this.#out.view());
    if (this.#out.length > KEPT_BUFFER_BYTES) this.#out = new ByteWriter();
    this.#out.length = HEADER_BYTES;
  }

  /** Hands what was written to the operating system, as one record. Returns whether there was any. */
  write(): boolean {
    if (this.#out.length === HEADER_BYTES) return false;
    this.#append();
    const fileBytes = Math.min(MAX_FILE_BYTES, this.#maxBytes / FILES);
    if (this.segments.lastBytes - this.#headBytes >= fileBytes) {
      this.segments.rotate();
      this.#writeHead();
    }
    return true;
  }

  sync(): Promise<void> {
    this.syncs++;
    return this.segments.sync();
  }

  get isTooLong(): boolean {
    const { count, sizeBytes } = this.segments;
    return count > 2 && (sizeBytes > this.#maxBytes || this.entries > MAX_ENTRIES);
  }

  /**
   * Removes the oldest file. `durable` has the index up to which each state machine is on disk.
   * The entries after it are copied to the end of the log.
   */
  removeOldest(durable: ReadonlyMap<GroupLog, number>): void {
    this.write();
    const { oldestEnd } = this.segments;
    for (const log of this.groups.values()) {
      const last = log.lastBefore(oldestEnd);
      const index = Math.min(last, durable.get(log) ?? 0);
      if (index > log.baseIndex) this.truncate(log, index, log.term(index)!);
      if (last > log.baseIndex) {
        this.append(log, log.entries(log.firstIndex(), log.lastIndex() + 1, Infinity)!);
      }
    }
    this.write();
    this.segments.syncNow();
    this.segments.removeOldest();
  }
}
