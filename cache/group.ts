import { getOrInsert } from "../_internal/get_or_insert.ts";
import { checkOptions, type OptionRules } from "../_internal/options.ts";
import { callerClock } from "../_internal/time.ts";
import { LruCache } from "./lru.ts";
import { PeerError } from "./peer_error.ts";
import type { Flight } from "./singleflight.ts";
import { Flights, PATIENCE_MS } from "./engine/flights.ts";
import { CACHE_POLICY } from "./_options.ts";

/**
 * The most bytes a key may have as UTF-8.
 *
 * @category Peers
 */
export const MAX_KEY_BYTES = 2_048;

const DEFAULT_HOT_QPS = 10;
const DEFAULT_HOT_TTL_MS = 10_000;
/** The share of a group's memory that copies of other peers' hot keys may have. */
const HOT_SHARE = 1 / 8;
/** Keys whose request rate is followed. */
const RATED_KEYS = 4_096;
/** The time over which a rate is averaged. */
const RATE_WINDOW_MS = 60_000;

/**
 * A value as a loader returns it when it has an expiry time.
 *
 * @category Peers
 */
export interface ExpiringValue {
  /** The bytes. */
  value: Uint8Array<ArrayBuffer>;
  /** When it is out of date, in milliseconds since the epoch. */
  expiresAtMs: number;
}

/**
 * Makes the value of a key; called by the peer that owns the key, or by any when that peer fails.
 *
 * @category Peers
 */
export type GroupLoader = (
  key: string,
  signal: AbortSignal,
) => Promise<Uint8Array<ArrayBuffer> | ExpiringValue>;

/**
 * Options of a group.
 *
 * @category Peers
 */
export interface GroupOptions {
  /** The same on every peer; part of the URL. Not empty. */
  name: string;
  /** Bytes of keys and values that this process may hold for the group. */
  maxBytes: number;
  /** Makes a value that no peer holds. */
  load: GroupLoader;
  /**
   * The requests per second for a key, at its owner, at which other peers start to keep their own
   * copy.
   *
   * @default {10}
   */
  hotQps?: number;
  /**
   * How long such a copy, or a value loaded for a peer that failed, is kept at most, in
   * milliseconds. It bounds how long a copy outlives a removal that did not reach this peer.
   *
   * @default {10000}
   */
  hotTtlMs?: number;
  /**
   * Whether a load that fails at the key's owner is repeated by the peer that asked, whose caller then
   * gets the loader's own error. With `false` the caller gets a `PeerError` with the code `load`, and a
   * failing origin sees one request instead of one for each peer.
   *
   * @default {true}
   */
  repeatFailedLoads?: boolean;
}

/**
 * A value from a peer, with the metadata needed to cache it.
 *
 * @category Peers
 */
export interface PeerValue {
  /** The bytes. */
  value: Uint8Array<ArrayBuffer>;
  /** Requests for the key at its owner, per second, over about the last minute. */
  minuteQps: number;
  /** When it is out of date, in milliseconds since the epoch; `Infinity` for never. */
  expiresAtMs: number;
}

/**
 * Where a group finds the owners of its keys; {@linkcode PeerPool} is one over HTTP.
 *
 * @category Peers
 */
export interface PeerDirectory {
  /** Returns the peer that owns the key, `undefined` where it is this process or the peer is down. */
  pick(key: string): Peer | undefined;
  /** Returns the peer that owns the key even if it is down, `undefined` where it is this process. */
  ownerOf?(key: string): Peer | undefined;
  /** All other peers that may hold copies. */
  others(): Iterable<Peer>;
}

/**
 * Another process that holds a part of the group.
 *
 * @category Peers
 */
export interface Peer {
  /** Asks the peer for a value. */
  get(group: string, key: string, signal: AbortSignal): Promise<PeerValue>;
  /** Makes the peer drop what it holds under the key. */
  remove(group: string, key: string): Promise<void>;
}

/**
 * Counters of a group since it was made.
 *
 * @category Peers
 */
export interface GroupStats {
  /** Calls of `get()`. */
  gets: number;
  /** Those answered from this process's memory. */
  hits: number;
  /** Values that came from a peer. */
  peerLoads: number;
  /** Peers that failed, so that the value was loaded here. */
  peerErrors: number;
  /** Values loaded here. */
  localLoads: number;
  /** Loads here that failed. */
  localLoadErrors: number;
  /** Requests that came from peers. */
  peerRequests: number;
  /** Bytes held as owner. */
  mainBytes: number;
  /** Bytes held as copies of other peers' hot keys. */
  hotBytes: number;
}

interface Entry {
  value: Uint8Array<ArrayBuffer>;
  expiresAtMs: number;
}

/** A rate that fades: each request adds one, and the sum halves about every 40 seconds. */
interface Rate {
  sum: number;
  atMs: number;
}

const RULES: OptionRules<GroupOptions> = {
  name: "string",
  maxBytes: "positive",
  load: "function",
  hotQps: "nonNegative",
  hotTtlMs: "nonNegative",
  repeatFailedLoads: "boolean",
};

const encoder = new TextEncoder();

/**
 * A cache that many processes fill together: each key has one owner among the peers, only the
 * owner loads it, and concurrent requests for it share one load. A request that finds its owner
 * down loads the value here instead. Values don't change in place: give a changed value another key,
 * let it expire, or {@linkcode Group.remove} it everywhere.
 *
 * The design follows Go's groupcache, with expiry and removal as in Mailgun's fork.
 *
 * @example
 * ```ts
 * import { assertEquals } from "@std/assert";
 * import { Group } from "@groundwork/std/cache";
 *
 * const squares = new Group({
 *   name: "squares",
 *   maxBytes: 1_000_000,
 *   load: (key) => Promise.resolve(new TextEncoder().encode(String(Number(key) ** 2))),
 * });
 * assertEquals(new TextDecoder().decode(await squares.get("12")), "144");
 * ```
 *
 * @category Start here
 */
export class Group {
  /** The name, the same on every peer. */
  readonly name: string;
  readonly #options: Required<GroupOptions>;
  readonly #main: LruCache<string, Entry>;
  readonly #hot: LruCache<string, Entry>;
  readonly #rates = new LruCache<string, Rate>({ maxEntries: RATED_KEYS });
  readonly #flights = new Flights<string, Uint8Array<ArrayBuffer>>();
  readonly #ownFlights = new Flights<string, Entry>();
  #peers: PeerDirectory | undefined;
  #gets = 0;
  #hits = 0;
  #peerLoads = 0;
  #peerErrors = 0;
  #localLoads = 0;
  #localLoadErrors = 0;
  #peerRequests = 0;

  /**
   * Makes an empty group without peers.
   *
   * @throws {RangeError} If the name is empty or `maxBytes` is not positive.
   */
  constructor(options: GroupOptions) {
    options = checkOptions("Group", options, RULES, CACHE_POLICY);
    if (options.name === "") throw new RangeError("A group's name must not be empty");
    this.name = options.name;
    const { hotQps = DEFAULT_HOT_QPS, hotTtlMs = DEFAULT_HOT_TTL_MS } = options;
    const { repeatFailedLoads = true } = options;
    this.#options = { ...options, hotQps, hotTtlMs, repeatFailedLoads };
    const sizeOf = (entry: Entry, key: string) => entry.value.length + key.length;
    const hotBytes = options.maxBytes * HOT_SHARE;
    this.#main = new LruCache({ maxBytes: options.maxBytes - hotBytes, sizeOf });
    this.#hot = new LruCache({ maxBytes: hotBytes, sizeOf });
  }

  /** Connects the group with its peers; {@linkcode PeerPool.register} does it. */
  connect(peers: PeerDirectory): void {
    this.#peers = peers;
  }

  /**
   * Returns the value from memory, from the key's owner, or from the loader.
   *
   * @param signal Ends this caller's wait; a load goes on as long as somebody waits for it.
   * @returns The bytes. They are shared: don't change them.
   * @throws {PeerError} With code `limit` if the key is longer than {@linkcode MAX_KEY_BYTES}.
   * With code `load`, see `repeatFailedLoads`. Anything else is what the loader threw.
   *
   * @example
   * ```ts
   * import { Group } from "@groundwork/std/cache";
   * import { assertEquals } from "@std/assert";
   *
   * const load = (key: string) => Promise.resolve(new TextEncoder().encode(key));
   * const group = new Group({ name: "echo", maxBytes: 1_000, load });
   * assertEquals(new TextDecoder().decode(await group.get("a")), "a");
   * ```
   */
  async get(key: string, signal?: AbortSignal): Promise<Uint8Array<ArrayBuffer>> {
    checkKey(key);
    if (signal && typeof signal.addEventListener !== "function") {
      throw new TypeError("Cannot use Group.get() with options: write get(key, signal)");
    }
    this.#gets++;
    const entry = this.#held(key);
    if (entry !== undefined) {
      this.#hits++;
      this.#countRequest(key);
      return entry.value;
    }
    return await this.#flights.run(key, async (flight) => {
      const peer = this.#peers?.pick(key);
      if (peer !== undefined) {
        try {
          const answer = await peer.get(this.name, key, flight.signal);
          this.#peerLoads++;
          if (!flight.forgotten && answer.minuteQps >= this.#options.hotQps) {
            this.#keepCopy(key, answer);
          }
          return answer.value;
        } catch (error) {
          if (flight.signal.aborted) throw error;
          if (!this.#options.repeatFailedLoads && isFailedLoad(error)) throw error;
          this.#peerErrors++;
          const loaded = await this.#load(key, flight.signal);
          if (!flight.forgotten) this.#keepCopy(key, loaded);
          return loaded.value;
        }
      }
      this.#countRequest(key);
      return (await this.#loadOwned(key, flight.signal)).value;
    }, signal);
  }

  /**
   * Serves a peer that considers this process the key's owner. It never forwards the request, so
   * differing peer lists cannot cause a loop.
   *
   * @throws As {@linkcode Group.get}.
   */
  async getForPeer(key: string, signal?: AbortSignal): Promise<PeerValue> {
    checkKey(key);
    this.#peerRequests++;
    const minuteQps = this.#countRequest(key);
    const entry = this.#held(key) ?? await this.#loadOwned(key, signal);
    return { ...entry, minuteQps };
  }

  /**
   * Drops a key here, at its owner and at every other peer; loads that are under way here are not
   * stored.
   *
   * @throws {AggregateError} If some peers could not be reached. Their copies remain until they
   * expire.
   *
   * @example
   * ```ts
   * import { Group } from "@groundwork/std/cache";
   * import { assertEquals } from "@std/assert";
   *
   * let loads = 0;
   * const load = () => Promise.resolve(Uint8Array.of(++loads));
   * const group = new Group({ name: "count", maxBytes: 1_000, load });
   *
   * await group.get("a");
   * await group.remove("a");
   * assertEquals(await group.get("a"), Uint8Array.of(2));
   * ```
   */
  async remove(key: string): Promise<void> {
    const directory = this.#peers;
    const owner = directory?.ownerOf?.(key) ?? directory?.pick(key);
    const others = [...directory?.others() ?? []].filter((peer) => peer !== owner);
    const removeAt = (peers: Peer[]) =>
      Promise.allSettled(peers.map((peer) => peer.remove(this.name, key)));

    // The owner comes first, or a peer could copy the old value again right after dropping it.
    this.removeLocally(key);
    const results = owner === undefined ? [] : await removeAt([owner]);
    if (owner !== undefined) this.removeLocally(key);
    results.push(...await removeAt(others));

    const errors = results.flatMap((result) => result.status === "rejected" ? [result.reason] : []);
    if (errors.length > 0) {
      throw new AggregateError(errors, `Cannot remove a key at ${errors.length} of its peers`);
    }
  }

  /** Drops a key in this process only. A peer's `remove()` calls this method. */
  removeLocally(key: string): void {
    this.#flights.forget(key);
    this.#ownFlights.forget(key);
    this.#main.delete(key);
    this.#hot.delete(key);
  }

  /** The counters so far. */
  stats(): GroupStats {
    return {
      gets: this.#gets,
      hits: this.#hits,
      peerLoads: this.#peerLoads,
      peerErrors: this.#peerErrors,
      localLoads: this.#localLoads,
      localLoadErrors: this.#localLoadErrors,
      peerRequests: this.#peerRequests,
      mainBytes: this.#main.sizeBytes,
      hotBytes: this.#hot.sizeBytes,
    };
  }

  #held(key: string): Entry | undefined {
    const entry = this.#main.get(key) ?? this.#hot.get(key);
    if (entry === undefined || entry.expiresAtMs > callerClock.now()) return entry;
    this.#main.delete(key);
    this.#hot.delete(key);
    return undefined;
  }

  /** Loads as the owner: kept in the main cache, shared by local callers and peers. */
  #loadOwned(key: string, signal: AbortSignal | undefined): Promise<Entry> {
    const load = async (flight: Flight) => {
      const entry = await this.#load(key, flight.signal);
      if (!flight.forgotten) this.#main.set(key, entry);
      return entry;
    };
    // Without a signal, nothing tells whether the peer that asked is still there.
    return signal === undefined
      ? this.#ownFlights.run(key, load, undefined, PATIENCE_MS)
      : this.#ownFlights.run(key, load, signal);
  }

  async #load(key: string, signal: AbortSignal): Promise<Entry> {
    try {
      const loaded = await this.#options.load(key, signal);
      if (!(loaded instanceof Uint8Array || loaded?.value instanceof Uint8Array)) {
        throw new TypeError(
          `Cannot load a key of "${this.name}": load() must return a Uint8Array, or one as "value"`,
        );
      }
      this.#localLoads++;
      // The loader may fill its buffer again for the next key.
      return loaded instanceof Uint8Array
        ? { value: new Uint8Array(loaded), expiresAtMs: Infinity }
        : { value: new Uint8Array(loaded.value), expiresAtMs: loaded.expiresAtMs };
    } catch (error) {
      this.#localLoadErrors++;
      throw error;
    }
  }

  #keepCopy(key: string, { value, expiresAtMs }: Entry): void {
    const copyEndsMs = callerClock.now() + this.#options.hotTtlMs;
    this.#hot.set(key, { value, expiresAtMs: Math.min(expiresAtMs, copyEndsMs) });
  }

  /** Counts a request and returns the key's rate per second. */
  #countRequest(key: string): number {
    const nowMs = callerClock.monotonic();
    const rate = getOrInsert(this.#rates, key, () => ({ sum: 0, atMs: nowMs }));
    rate.sum = rate.sum * Math.exp((rate.atMs - nowMs) / RATE_WINDOW_MS) + 1;
    rate.atMs = nowMs;
    return rate.sum / (RATE_WINDOW_MS / 1_000);
  }
}

/** Whether the owner's loader has failed. Another status is that of a proxy, or of a peer without the group. */
function isFailedLoad(error: unknown): boolean {
  return error instanceof PeerError && error.code === "load" && (error.status ?? 500) === 500;
}

function checkKey(key: string): void {
  if (key.length * 3 <= MAX_KEY_BYTES || encoder.encode(key).length <= MAX_KEY_BYTES) return;
  throw new PeerError("limit", `A key may have ${MAX_KEY_BYTES} bytes: this one has more`);
}
