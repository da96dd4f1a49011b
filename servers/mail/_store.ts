/**
 * The stored messages. The folder is a `kv` database with four keys for each message, in which
 * `mail1` names the format and its version, and NUMBER has 15 digits:
 *
 * - `mail1/entry/NUMBER`: its `Entry` as JSON. All of these are also in memory.
 * - `mail1/message/NUMBER`: its `Envelope` as one line of JSON, and then its source.
 * - `mail1/search1/ID`: the text that searches read.
 * - `mail1/summary1/ID`: its `SummaryRecord` as JSON.
 *
 * The last two follow from the message, and have a version of their own. Where they are missing or
 * outdated, the first list or search adds them.
 */
import { Buffer } from "node:buffer";
import { randomBytes } from "node:crypto";
import { CodedError, KindError, reasonOf } from "../../_internal/coded_error.ts";
import { turnIfDue } from "../../_internal/event_loop.ts";
import { type Log, logEntry } from "../../_internal/log.ts";
import { messageOf } from "../../_internal/message_of.ts";
import { Mutex } from "../../_internal/sync/mutex.ts";
import type { Clock, Timer } from "../../_internal/time.ts";
import { Database, MemoryFileSystem, type Operation } from "../../kv/mod.ts";
import { type Entry, type Envelope, Mail } from "./_mail.ts";
import { type Digest, DIGEST_REVISION, digestOf, Summary, type SummaryRecord } from "./_summary.ts";
import type { MailLimits } from "./limits.ts";

/** A copy of a store's contents, which survives a structured clone. */
export type MailSnapshot = [key: Uint8Array, value: Uint8Array][];

type Listener = (mail: Mail, summary: Summary) => void;

interface StoreOptions {
  readonly limits: MailLimits;
  readonly clock: Clock;
  readonly log: Log | undefined;
}

/** `0` follows `/`, so these enclose all keys of the format. */
const [FIRST_KEY, END_KEY] = [Buffer.from("mail1/"), Buffer.from("mail10")];
const NUMBER_DIGITS = 15;
const ID_BYTES = 11;
const EXPIRY_INTERVAL_MS = 60_000;
const MAX_TAGS = 20;
const MAX_TAG_LENGTH = 100;
const LF = 0x0a;

function keyOf(kind: "entry" | "message", number: number): Uint8Array {
  return Buffer.from(`mail1/${kind}/${String(number).padStart(NUMBER_DIGITS, "0")}`);
}

function putEntry(entry: Entry): Operation {
  const value = Buffer.from(JSON.stringify(entry));
  return { type: "put", key: keyOf("entry", entry.number), value };
}

function digestKeyOf(kind: "search1" | "summary1", id: string): Uint8Array {
  return Buffer.from(`mail1/${kind}/${id}`);
}

function putDigest(id: string, { record, searchText }: Digest): Operation[] {
  return [
    { type: "put", key: digestKeyOf("search1", id), value: searchText },
    { type: "put", key: digestKeyOf("summary1", id), value: Buffer.from(JSON.stringify(record)) },
  ];
}

function deleteDigest(id: string): Operation[] {
  return [
    { type: "delete", key: digestKeyOf("search1", id) },
    { type: "delete", key: digestKeyOf("summary1", id) },
  ];
}

function deletionsOf({ number, id }: Entry): Operation[] {
  return [
    ...deleteDigest(id),
    { type: "delete", key: keyOf("entry", number) },
    { type: "delete", key: keyOf("message", number) },
  ];
}

/** Returns tags without duplicates, in order, and within their limits. */
export function normalizeTags(tags: readonly string[]): string[] {
  const trimmed = tags.map((tag) => tag.trim().slice(0, MAX_TAG_LENGTH)).filter(Boolean);
  const distinct = new Map(trimmed.map((tag) => [tag.toLowerCase(), tag]));
  return [...distinct.keys()].sort().slice(0, MAX_TAGS).map((key) => distinct.get(key)!);
}

/** Mailpit tags a message by its `X-Tags`, and by what follows a plus sign in its addresses. */
function tagsOf(mail: Mail): string[] {
  const addresses = [...mail.addresses("from").map(({ address }) => address), ...mail.envelope.to];
  return normalizeTags([
    ...mail.root.values("x-tags").flatMap((list) => list.split(",")),
    ...addresses.flatMap((address) => address.split("@")[0]!.split("+").slice(1)),
  ]);
}

/** Changes take turns, and readers see one only after it is on disk. */
export class MailStore {
  readonly database: Database;
  readonly #options: StoreOptions;
  /** By their IDs, the oldest first. */
  readonly #entries = new Map<string, Entry>();
  readonly #listeners = new Set<Listener>();
  readonly #turns = new Mutex();
  #expiry: Timer | undefined;
  #lastNumber = 0;
  #sizeBytes = 0;
  /** It grows with each change. */
  revision = 0;
  /** Makes it refuse new messages, as on a full disk. */
  isFull = false;

  private constructor(database: Database, options: StoreOptions) {
    this.database = database;
    this.#options = options;
  }

  /**
   * Opens a folder, or a store in memory.
   *
   * @throws {KindError} With `unsupported`, for a database that holds something else.
   */
  static async open(folder: string | undefined, options: StoreOptions): Promise<MailStore> {
    const { clock, log, limits } = options;
    const database = folder === undefined
      ? await Database.open("mail", { fileSystem: new MemoryFileSystem({ record: false }) })
      : await Database.open(folder, { log });

    const store = new MailStore(database, options);
    try {
      await store.#refuseOtherKeys();
      await store.#load();
      await store.#deleteStrayDigests();
    } catch (error) {
      await database.close();
      throw error;
    }

    if (limits.maxAgeMs < Infinity) {
      store.#expiry = clock.every(EXPIRY_INTERVAL_MS, () => void store.expire()).unref();
    }
    return store;
  }

  async #refuseOtherKeys(): Promise<void> {
    for (const range of [{ lt: FIRST_KEY }, { gte: END_KEY }]) {
      for await (const _ of this.database.keys(range)) {
        const reason = "it holds another kind of data, or the mail of a newer version";
        throw new KindError("unsupported", `Cannot open ${this.database.path}: ${reason}`);
      }
    }
  }

  async #load(): Promise<void> {
    const range = { gte: keyOf("entry", 0), lt: keyOf("message", 0) };
    const values = await Array.fromAsync(this.database.values(range));

    this.#forget(this.entries());
    for (const value of values) this.#remember(JSON.parse(Buffer.from(value).toString()));
  }

  /** A folder may hold the digests of deleted messages, and those still have the text. */
  async #deleteStrayDigests(): Promise<void> {
    const prefix = digestKeyOf("summary1", "");
    const strays: string[] = [];
    for await (const key of this.database.keys({ gte: prefix, lt: digestKeyOf("summary1", "~") })) {
      const id = Buffer.from(key.subarray(prefix.length)).toString();
      if (!this.#entries.has(id)) strays.push(id);
    }
    await this.#writeIfPossible(strays.flatMap(deleteDigest));
  }

  get count(): number {
    return this.#entries.size;
  }

  get sizeBytes(): number {
    return this.#sizeBytes;
  }

  /** Returns all entries, the oldest first. */
  entries(): Entry[] {
    return [...this.#entries.values()];
  }

  /** Returns a message, unless it has been deleted. */
  read(id: string): Mail | undefined {
    const entry = this.#entries.get(id);
    const value = entry && this.database.getSync(keyOf("message", entry.number));
    if (entry === undefined || value === undefined) return undefined;

    const end = value.indexOf(LF);
    const envelope = JSON.parse(Buffer.from(value.subarray(0, end)).toString());
    return new Mail(entry, envelope, value.subarray(end + 1));
  }

  /** Yields the messages of entries one by one, and lets other clients have their turns. */
  async *readEach(entries: readonly Entry[]): AsyncGenerator<Mail> {
    for (const { id } of entries) {
      await turnIfDue();
      const mail = this.read(id);
      if (mail !== undefined) yield mail;
    }
  }

  /** Yields the summaries of entries one by one, and lets other clients have their turns. */
  async *summarize(entries: readonly Entry[]): AsyncGenerator<Summary> {
    for (const { id } of entries) {
      await turnIfDue();
      const summary = this.#readSummary(id) ?? await this.#turns.run(() => this.#addSummary(id));
      if (summary !== undefined) yield summary;
    }
  }

  #readSummary(id: string): Summary | undefined {
    const entry = this.#entries.get(id);
    const value = entry && this.database.getSync(digestKeyOf("summary1", id));
    if (entry === undefined || value === undefined) return undefined;

    const record: SummaryRecord = JSON.parse(Buffer.from(value).toString());
    if (record.revision !== DIGEST_REVISION) return undefined;

    // The message may have been deleted by the time of a search.
    const readText = () => this.database.getSync(digestKeyOf("search1", id)) ?? new Uint8Array();
    return new Summary(entry, record, readText);
  }

  /** Makes the summary that a stored message lacks, unless another request was first. */
  async #addSummary(id: string): Promise<Summary | undefined> {
    const known = this.#readSummary(id);
    const mail = known ? undefined : this.read(id);
    if (mail === undefined) return known;

    const digest = await digestOf(mail);
    await this.#writeIfPossible(putDigest(id, digest));
    return new Summary(mail.entry, digest.record, () => digest.searchText);
  }

  /** Returns the entries of the messages that pass a test, the oldest first. */
  async filter(test: (summary: Summary) => boolean): Promise<Entry[]> {
    const found: Entry[] = [];
    for await (const summary of this.summarize(this.entries())) {
      if (test(summary)) found.push(summary.entry);
    }
    return found;
  }

  /** Calls a function with each new message, until the result is disposed of. */
  subscribe(listener: Listener): Disposable {
    this.#listeners.add(listener);
    return { [Symbol.dispose]: () => void this.#listeners.delete(listener) };
  }

  /** Stores a message, and deletes the oldest ones if the limits require it. */
  add(envelope: Envelope, source: Uint8Array): Promise<Entry> {
    return this.#turns.run(async () => {
      if (this.isFull) throw new KindError("disk_full", "the disk is full");

      const untagged: Entry = {
        number: this.#lastNumber + 1,
        id: randomBytes(ID_BYTES).toString("hex"),
        receivedMs: this.#options.clock.now(),
        sizeBytes: source.length,
        isRead: false,
        tags: [],
      };
      const entry = { ...untagged, tags: tagsOf(new Mail(untagged, envelope, source)) };
      const mail = new Mail(entry, envelope, source);
      const digest = await digestOf(mail);
      const value = Buffer.concat([Buffer.from(`${JSON.stringify(envelope)}\n`), source]);
      const displaced = this.#displacedBy(entry);

      await this.#write([
        ...displaced.flatMap(deletionsOf),
        { type: "put", key: keyOf("message", entry.number), value },
        putEntry(entry),
        ...putDigest(entry.id, digest),
      ]);
      this.#forget(displaced);
      this.#remember(entry);

      if (displaced.length > 0) {
        const details = { count: displaced.length };
        this.#options.log?.(logEntry("info", "old messages have made room", details));
      }
      const summary = new Summary(entry, digest.record, () => digest.searchText);
      for (const listener of this.#listeners) listener(mail, summary);
      return entry;
    });
  }

  #displacedBy(added: Entry): Entry[] {
    const { maxMessages, maxStoredBytes } = this.#options.limits;
    const displaced: Entry[] = [];
    let sizeBytes = this.#sizeBytes + added.sizeBytes;

    for (const entry of this.#entries.values()) {
      if (this.count - displaced.length < maxMessages && sizeBytes <= maxStoredBytes) break;
      displaced.push(entry);
      sizeBytes -= entry.sizeBytes;
    }
    return displaced;
  }

  /** Changes the marks of messages. Returns how many of them had others before. */
  mark(ids: readonly string[], marks: Partial<Pick<Entry, "isRead" | "tags">>): Promise<number> {
    return this.#turns.run(async () => {
      const changed = this.#find(ids)
        .filter(({ isRead }) => marks.tags !== undefined || isRead !== marks.isRead)
        .map((entry) => ({ ...entry, ...marks }));

      await this.#write(changed.map(putEntry));
      for (const entry of changed) this.#entries.set(entry.id, entry);
      return changed.length;
    });
  }

  /** Marks a message that is being read. On a full disk it stays unread, so that reading works. */
  async markAsRead({ entry }: Mail): Promise<void> {
    await this.mark([entry.id], { isRead: true }).catch((error) => {
      if (!(error instanceof CodedError && reasonOf(error) === "disk_full")) throw error;
    });
  }

  /** Deletes some messages, or all. Returns how many of them there were. */
  delete(ids: readonly string[] | "all"): Promise<number> {
    return this.#turns.run(async () => {
      const entries = ids === "all" ? this.entries() : this.#find(ids);
      await this.#write(entries.flatMap(deletionsOf));
      this.#forget(entries);
      return entries.length;
    });
  }

  /** Deletes the messages that are older than `maxAgeMs`. A failure is logged. */
  async expire(): Promise<void> {
    const { clock, limits, log } = this.#options;
    const old = this.entries().filter((entry) => clock.now() - entry.receivedMs > limits.maxAgeMs);
    await this.delete(old.map(({ id }) => id)).catch((error) => {
      log?.(logEntry("error", "old messages cannot be deleted", { reason: messageOf(error) }));
    });
  }

  capture(): Promise<MailSnapshot> {
    return this.#turns.run(() => Array.fromAsync(this.database.iterator()));
  }

  restore(snapshot: MailSnapshot): Promise<void> {
    return this.#turns.run(async () => {
      await this.#write([
        { type: "deleteRange", from: FIRST_KEY, to: END_KEY },
        ...snapshot.map(([key, value]) => ({ type: "put", key, value } as const)),
      ]);
      await this.#load();
    });
  }

  close(): Promise<void> {
    this.#expiry?.cancel();
    return this.#turns.run(() => this.database.close());
  }

  #find(ids: readonly string[]): Entry[] {
    return [...new Set(ids)].flatMap((id) => this.#entries.get(id) ?? []);
  }

  async #write(operations: readonly Operation[]): Promise<void> {
    if (operations.length === 0) return;
    await this.database.write(operations, { sync: true });
    this.revision++;
  }

  /** Writes what can be worked out again, so that reading also works on a full disk. */
  async #writeIfPossible(operations: readonly Operation[]): Promise<void> {
    if (operations.length === 0) return;
    await this.database.write(operations).catch((error) => {
      const details = { reason: messageOf(error) };
      this.#options.log?.(logEntry("warn", "the search index cannot be updated", details));
    });
  }

  #remember(entry: Entry): void {
    this.#entries.set(entry.id, entry);
    this.#sizeBytes += entry.sizeBytes;
    this.#lastNumber = entry.number;
  }

  #forget(entries: readonly Entry[]): void {
    for (const { id, sizeBytes } of entries) {
      this.#entries.delete(id);
      this.#sizeBytes -= sizeBytes;
    }
    // Tests for MailCatcher empty the inbox, and then ask for message 1.
    if (this.count === 0) this.#lastNumber = 0;
  }
}
