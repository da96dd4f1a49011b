/**
 * Deno KV's entries in a `kv` database. A stored value is
 *
 * ```text
 * 0x01 (format) | version: fixed64 | expiry in epoch ms, or 0: fixed64 | encoding | data
 * ```
 *
 * The key `!deno!version` holds the last version as a fixed64.
 */
import { isDiskFull } from "../../_internal/disk/disk_full.ts";
import { type Clock, sleep } from "../../_internal/time.ts";
import type { Database } from "../../kv/database.ts";
import { type Operation, readFixed64, WriteError, writeFixed64 } from "../../kv/internal.ts";
import { invalid } from "./_messages.ts";
import { applyUpdate } from "./apply_update.ts";
import type {
  KvConnectBackend,
  KvConnectChange,
  KvConnectEntry,
  KvConnectRange,
  KvConnectWrite,
} from "./backend.ts";
import { KvConnectError } from "./kv_connect_error.ts";

const FORMAT = 1;
const HEADER_BYTES = 17;
const VERSION_KEY = new TextEncoder().encode("!deno!version");

type Entry = KvConnectEntry & { readonly expiresAt: number };

export class FolderBackend implements KvConnectBackend {
  readonly #db: Database;
  readonly #clock: Clock;
  /** A write is visible before it is on disk, so responses wait for this. */
  #synced: Promise<unknown> = Promise.resolve();

  constructor(db: Database, clock: Clock) {
    this.#db = db;
    this.#clock = clock;
  }

  #decode(key: Uint8Array, stored: Uint8Array | undefined): Entry | undefined {
    if (stored === undefined) return undefined;
    if (stored[0] !== FORMAT || stored.length <= HEADER_BYTES) {
      throw invalid(`The namespace "deno" holds a value that this server did not write`);
    }
    const expiresAt = readFixed64(stored, 9) || Infinity;
    if (expiresAt <= this.#clock.now()) return undefined;
    return {
      key,
      value: stored.subarray(HEADER_BYTES),
      version: readFixed64(stored, 1),
      expiresAt,
    };
  }

  #get(key: Uint8Array): Entry | undefined {
    return this.#decode(key, this.#db.getSync(key));
  }

  failure(): Error | undefined {
    return this.#db.failure;
  }

  async read(ranges: readonly KvConnectRange[]): Promise<KvConnectEntry[][]> {
    const found = ranges.map(({ start, end, limit, reverse }) => {
      const entries: Entry[] = [];
      for (const [key, stored] of this.#db.iterator({ from: start, to: end, reverse })) {
        const entry = this.#decode(key, stored);
        if (entry !== undefined && entries.push(entry) === limit) break;
      }
      return entries;
    });
    await this.#synced;
    return found;
  }

  #operationOf(change: KvConnectChange, version: number): Operation {
    const { type, key } = change;
    const { value, expiresAt } = type === "update"
      ? applyUpdate(this.#get(key)?.value, change.value)
      : change;
    if (type === "delete" || value === undefined) return { type: "delete", key };
    const stored = new Uint8Array(HEADER_BYTES + value.length);
    stored[0] = FORMAT;
    writeFixed64(stored, 1, version);
    writeFixed64(stored, 9, expiresAt);
    stored.set(value, HEADER_BYTES);
    const expires = expiresAt > 0 && this.#db.ttl ? expiresAt : undefined;
    return { type: "put", key, value: stored, expires };
  }

  async write(write: KvConnectWrite): Promise<{ version: number } | { failed: Uint8Array[] }> {
    const failed = write.changes.filter(({ key, expected }) =>
      expected !== undefined && expected !== (this.#get(key)?.version ?? 0)
    );
    if (failed.length > 0) return { failed: failed.map(({ key }) => key) };
    const last = this.#db.getSync(VERSION_KEY);
    const version = last === undefined ? 1 : readFixed64(last, 0) + 1;
    const counter = new Uint8Array(8);
    writeFixed64(counter, 0, version);
    const operations = [...write.changes, ...write.versioned?.(version) ?? []]
      .filter(({ type }) => type !== "check")
      .map((change) => this.#operationOf(change, version));
    operations.push({ type: "put", key: VERSION_KEY, value: counter });
    const written = this.#db.write(operations, { sync: true });
    this.#synced = written.catch(() => {});
    try {
      await written;
    } catch (error) {
      if (!(error instanceof WriteError)) throw error;
      const code = isDiskFull(error.cause) ? "disk_full" : "unavailable";
      throw new KvConnectError(code, error.message, { cause: error });
    }
    return { version };
  }

  async *watch(
    keys: readonly Uint8Array[],
    signal: AbortSignal,
  ): AsyncIterable<(KvConnectEntry | undefined)[]> {
    while (!signal.aborted) {
      const round = new AbortController();
      const end = () => round.abort();
      signal.addEventListener("abort", end);
      const watches = keys.map((key) => this.#db.watch({ gte: key, lte: key }));
      try {
        for (const events of watches) events.next().then(end, end);
        const entries = keys.map((key) => this.#get(key));
        await this.#synced;
        yield entries;
        const expiresAt = Math.min(...entries.map((entry) => entry?.expiresAt ?? Infinity));
        await sleep(expiresAt - this.#clock.now(), { signal: round.signal, clock: this.#clock });
      } finally {
        signal.removeEventListener("abort", end);
        await Promise.all(watches.map((events) => events[Symbol.asyncDispose]()));
      }
    }
  }
}
