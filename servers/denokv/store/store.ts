import { statfsSync } from "node:fs";
import { type FileSystem, RealFileSystem } from "../../../_internal/disk/file_system.ts";
import { MemoryFileSystem } from "../../../_internal/disk/memory_file_system.ts";
import { type Log, logEntry } from "../../../_internal/log.ts";
import { type ByteStream, closeStream } from "../../../_internal/net/byte_stream.ts";
import type { ClientTls } from "../../../_internal/net/dial.ts";
import { absolutePath } from "../../../_internal/platform.ts";
import { type Clock, sleep } from "../../../_internal/time.ts";
import { NEWER_FORMAT, RaftError } from "../../../raft/internal.ts";
import {
  CallError,
  type Channel,
  type Greeting,
  type MultiRaftStats,
  type Network,
  Peers,
  realRuntime,
  type Runtime,
  TcpNetwork,
} from "../../multi_raft/internal.ts";
import { ClientLinks } from "./_client_links.ts";
import { checkFolder, found, greetSeeds, join, loadIdentity } from "./_identity.ts";
import type { AddressBook, StoreAddress } from "./_protocol.ts";
import { ADDRESS_BOOK, getJson, type Identity } from "./_records.ts";
import { needsRoom, openRowStore, type RowStore } from "./_row_store.ts";
import { type Duty, RunningStore } from "./_running_store.ts";
import type { Commands } from "./contract.ts";
import { Router } from "./router.ts";
import { type StoreSettings, storeSettings } from "./settings.ts";
import { damagedStore, ShardedError } from "./sharded_error.ts";

export { LINK_FIRST_BYTE } from "../../multi_raft/internal.ts";

const REOPEN_MS = 1_000;
/** Stores dial a missing member every three ticks. */
const SETTLE_TICKS = 10;
/** After this many looks for its cluster, a store warns. */
const LOST_ROUNDS = 10;
const MEMORY_LOG_BYTES = 8 * 2 ** 20;

/** Options of {@linkcode Store.open}. */
export interface StoreOptions {
  /** The store's folder. Without one, all is kept in memory. */
  path?: string | undefined;
  /** The `host:port` at which other stores and clients reach this one. */
  address: string;
  /** Whether it has the same address at each start, so that a cluster can expect it there. */
  hasFixedAddress?: boolean | undefined;
  /** Stores of the cluster to join. Without any, an empty folder starts a new cluster. */
  join?: readonly string[] | undefined;
  /** What clients prove that they know. */
  token: string;
  /** What stores prove to each other. Default: the token. */
  clusterSecret?: string | undefined;
  region?: string | undefined;
  zone?: string | undefined;
  commands: Commands;
  duty?: Duty | undefined;
  /** Connects to other stores with TLS. */
  tls?: ClientTls | undefined;
  settings?: Partial<StoreSettings> | undefined;
  clock?: Clock | undefined;
  log?: Log | undefined;
}

/** The time, network and disk of a store. The simulator has its own. */
export interface Machinery {
  readonly path: string;
  readonly runtime: Runtime;
  readonly network: Network;
  readonly fileSystem: FileSystem;
  openRows(): Promise<RowStore>;
  freeBytes(): number;
}

/** Counters of a store. */
export interface StoreStats extends MultiRaftStats {
  /** The regions that it has a replica of. */
  regions: number;
  /** The regions that it leads. */
  leaders: number;
  /** Whether the scheduler runs here. */
  isScheduler: boolean;
  /** Whether its disk is full. */
  isFull: boolean;
  /** Its connections to stores and from clients. */
  connections: number;
}

type Setup = Omit<StoreOptions, "token" | "settings"> & { settings: StoreSettings };

function freeBytesIn(path: string): number {
  try {
    const { bavail, bsize } = statfsSync(path);
    return bavail * bsize;
  } catch {
    // Without the permission to ask, a full disk shows when a write fails.
    return Infinity;
  }
}

/** One member of a sharded cluster: its replicas, its share of the scheduler, and a client of the rest. */
export class Store {
  /** Resolves once the store belongs to a cluster and serves. */
  readonly ready: Promise<void>;
  /** Resolves when the store is closed, and rejects if it fails. */
  readonly finished: Promise<void>;
  /** A client of the cluster. Its calls wait until the store is ready. */
  readonly router: Router;
  readonly #setup: Setup;
  readonly #machinery: Machinery;
  readonly #closing = new AbortController();
  #identity: Identity;
  #rows: RowStore | undefined;
  #peers: Peers | undefined;
  #running: RunningStore | undefined;
  #seedLinks: ClientLinks | undefined;
  #conflict: ShardedError | undefined;

  private constructor(setup: Setup, machinery: Machinery, rows: RowStore, identity: Identity) {
    this.#setup = setup;
    this.#machinery = machinery;
    this.#rows = rows;
    this.#identity = identity;
    const { region, zone, join: seeds = [] } = setup;
    const id = () => this.id;
    this.router = new Router({
      runtime: machinery.runtime,
      dialler: { callee: (address, store) => this.#callee(address, store), close: () => {} },
      seeds: seeds.length > 0 ? seeds : [setup.address],
      region,
      zone,
      get store() {
        return id();
      },
    });
    const ready = Promise.withResolvers<void>();
    this.ready = ready.promise;
    this.finished = this.#run(ready.resolve).then(() => {
      if (this.#conflict !== undefined) throw this.#conflict;
    });
    const closed = () => new ShardedError("closed", "The store was closed before it had joined");
    this.finished.then(() => ready.reject(closed()), ready.reject);
    this.ready.catch(() => {});
  }

  /**
   * Opens a store's folder, and starts to join its cluster.
   * Rejects with a `ShardedError` if the folder is in use, damaged, or holds something else.
   */
  static async open(options: StoreOptions): Promise<Store> {
    const { token, clusterSecret: secret = token, tls } = options;
    const isInMemory = options.path === undefined;
    const defaults = isInMemory ? { logBytes: MEMORY_LOG_BYTES } : {};
    const settings = storeSettings({ ...defaults, ...options.settings });
    const path = isInMemory ? "/store" : absolutePath(options.path!);
    const fileSystem = isInMemory ? new MemoryFileSystem({ record: false }) : new RealFileSystem();
    return await Store.openOn({ ...options, settings }, {
      path,
      fileSystem,
      runtime: realRuntime(options.clock),
      network: new TcpNetwork({ token, secret, tls }),
      openRows: () => openRowStore(`${path}/rows`, fileSystem, settings.memoryBytes, options.log),
      freeBytes: () => isInMemory ? Infinity : freeBytesIn(path),
    });
  }

  /** Like {@linkcode Store.open}, on given machinery. */
  static async openOn(setup: Setup, machinery: Machinery): Promise<Store> {
    const { fileSystem, path, runtime } = machinery;
    checkFolder(fileSystem, path);
    const rows = await machinery.openRows();
    try {
      return new Store(setup, machinery, rows, await loadIdentity(rows, fileSystem, path, runtime));
    } catch (error) {
      await rows.close();
      throw error;
    }
  }

  /** Its id in the cluster; 0 until it has joined. */
  get id(): number {
    return this.#identity.store;
  }

  /** Who it says it is when a connection opens. */
  get greeting(): Greeting {
    const { cluster, store } = this.#identity;
    return { cluster, store, address: this.#setup.address, isPeer: true };
  }

  /** Its replicas; `undefined` while it has no files open. */
  get replicas(): RunningStore["replicas"] | undefined {
    return this.#running?.replicas;
  }

  /** Whether it might be a cluster's first store that has lost its folder and founded a second cluster. */
  get #mayBeRefounded(): boolean {
    const { stores } = this.replicas?.cluster?.state ?? this.router.book;
    return this.#setup.hasFixedAddress === true && stores.length === 1;
  }

  /**
   * Resolves once clients may be let in. A store that is alone in its cluster first gives the
   * stores of another one the time to dial it, so that it acknowledges no write that would be lost.
   */
  async settle(): Promise<void> {
    await this.ready;
    if (!this.#mayBeRefounded) return;
    const { signal } = this.#closing;
    await sleep(SETTLE_TICKS * this.#setup.settings.tickMs, { signal });
    if (signal.aborted) await this.finished;
  }

  /** Stops this store if it has taken the place of a member of the caller's cluster. */
  #checkCaller({ cluster, store, address }: Greeting): void {
    if (store === 0 || cluster === this.#identity.cluster || !this.#mayBeRefounded) return;
    this.#conflict ??= new ShardedError(
      "invalid_argument",
      `Cannot run a new cluster at ${this.#setup.address}: another cluster expects one of its stores here. ` +
        `Join ${address} with an empty folder, or stop that cluster`,
    );
    void this.close();
  }

  get #seeds(): string[] {
    return this.#setup.join?.filter((seed) => seed !== this.#setup.address) ?? [];
  }

  get #place(): Omit<StoreAddress, "id"> {
    const { address, region = "", zone = "" } = this.#setup;
    return { address, region, zone };
  }

  #callee(address: string, store: number): ReturnType<Peers["callee"]> {
    if (this.#peers === undefined) {
      const error = new CallError("unsent", "The store has not joined its cluster yet");
      return { isSuspect: false, call: () => Promise.reject(error) };
    }
    return store === 0 ? this.#seedLinks!.callee(address) : this.#peers.callee(store);
  }

  async #run(ready: () => void): Promise<void> {
    const { signal } = this.#closing;
    try {
      await this.#enrol();
      void this.#findStores();
      while (!signal.aborted) {
        const error = await this.#serve(ready);
        if (signal.aborted) break;
        if (!needsRoom(error)) throw error;
        const message = "A write failed on a full disk; the store waits for room";
        this.#setup.log?.(logEntry("error", message, { store: this.id, error }));
        await sleep(REOPEN_MS, { clock: this.#machinery.runtime.clock, signal });
      }
    } catch (error) {
      if (signal.aborted) return;
      if (!(error instanceof RaftError && error.code === "corrupted")) throw error;
      if (error.cause !== NEWER_FORMAT) {
        throw damagedStore(this.#machinery.path, error.message, error);
      }
      throw new ShardedError("corrupted", error.message, { cause: error });
    } finally {
      this.#closing.abort();
      this.#disconnect();
      await this.#rows?.close();
    }
  }

  async #enrol(): Promise<void> {
    const { network, runtime } = this.#machinery;
    const { join: seeds = [] } = this.#setup;
    const { signal } = this.#closing;
    const rows = this.#rows!;
    if (this.#identity.store !== 0) {
      // A stranger at a member's address must not keep the other members from starting.
      const known = getJson<AddressBook>(rows, ADDRESS_BOOK)?.stores ?? [];
      const unknown = this.#seeds.filter((seed) => known.every(({ address }) => address !== seed));
      const { cluster } = this.#identity;
      const greetings = await greetSeeds(this.greeting, unknown, { network, runtime, signal });
      const foreign = unknown.find((_, at) => (greetings[at]?.cluster ?? cluster) !== cluster);
      if (foreign !== undefined) {
        const reason = `${this.#machinery.path} is store ${this.id} of another cluster`;
        const message = `Cannot join ${foreign}: ${reason}. Join with an empty folder`;
        throw new ShardedError("invalid_argument", message);
      }
      signal.throwIfAborted();
    } else {
      this.#identity = seeds.length === 0
        ? await found(rows, this.#identity, this.#place, runtime)
        : await join(rows, this.#identity, this.#place, seeds, { network, runtime, signal });
    }
    this.router.book = getJson<AddressBook>(rows, ADDRESS_BOOK);
    this.#seedLinks = new ClientLinks(network, runtime, { ...this.greeting, store: 0 });
    this.#peers = new Peers({
      self: this.greeting,
      network,
      runtime,
      addressOf: (store) =>
        (this.router.book.stores[store - 1] ?? this.replicas?.cluster?.state.stores[store - 1])
          ?.address,
      call: (method, request, from) => {
        if (this.#running !== undefined) return this.#running.answer(method, request, from);
        throw new CallError("disk", `Store ${this.id} cannot write to its disk`);
      },
    });
  }

  /**
   * A store that has moved looks for the others at its seeds until the cluster has recorded its
   * address, since they may all have moved too.
   */
  async #findStores(): Promise<void> {
    const { address, settings, log } = this.#setup;
    const { network, runtime } = this.#machinery;
    const { signal } = this.#closing;
    for (let round = 1; !signal.aborted; round++) {
      const known = this.router.book.stores.map((store) => store.address);
      if ((known[this.id - 1] ?? address) === address) return;
      const found = await greetSeeds(this.greeting, this.#seeds, { network, runtime, signal });
      for (const other of found) if (other) this.#peers!.locate(other);
      if (round === LOST_ROUNDS) {
        const message = "The store has moved and finds no majority; join the others where they are";
        log?.(logEntry("warn", message, { store: this.id, known, join: this.#seeds }));
      }
      await sleep(SETTLE_TICKS * settings.tickMs, { clock: runtime.clock, signal });
    }
  }

  /** Serves until the store is closed or fails, and returns the failure. */
  async #serve(ready: () => void): Promise<unknown> {
    const { fileSystem, path, runtime, freeBytes } = this.#machinery;
    const { commands, settings, duty, log } = this.#setup;
    const { promise: ended, resolve: failed } = Promise.withResolvers<unknown>();
    const { signal } = this.#closing;
    signal.addEventListener("abort", failed);
    try {
      const rows = this.#rows ??= await this.#machinery.openRows();
      signal.throwIfAborted();
      this.#running = new RunningStore({
        rows,
        fileSystem,
        runtime,
        commands,
        settings,
        duty,
        log,
        freeBytes,
        failed,
        place: { ...this.#place, id: this.id },
        logPath: `${path}/log`,
        peers: this.#peers!,
        router: this.router,
      });
      ready();
      return await ended;
    } catch (error) {
      return error;
    } finally {
      signal.removeEventListener("abort", failed);
      const [running, rows] = [this.#running, this.#rows];
      this.#running = this.#rows = undefined;
      await running?.close();
      await rows?.close().catch(() => {});
    }
  }

  /** Takes a connection whose handshake is done. */
  adopt(channel: Channel): void {
    this.#checkCaller(channel.remote);
    if (this.#peers === undefined) channel.close();
    else this.#peers.adopt(channel);
  }

  /** Serves a connection from another store or a client. It begins with {@linkcode LINK_FIRST_BYTE}. */
  async accept(stream: ByteStream): Promise<void> {
    const { signal } = this.#closing;
    const stop = () => closeStream(stream);
    signal.addEventListener("abort", stop);
    try {
      await this.ready;
      signal.throwIfAborted();
      this.adopt(await (this.#machinery.network as TcpNetwork).accept(stream, this.greeting));
    } catch (error) {
      stop();
      if (!(error instanceof CallError)) return;
      const remoteAddr = "hostname" in stream.remoteAddr ? stream.remoteAddr.hostname : "";
      this.#setup.log?.(logEntry("warn", error.message, { remoteAddr }));
    } finally {
      signal.removeEventListener("abort", stop);
    }
  }

  /** Returns the counters. */
  stats(): StoreStats {
    const replicas = this.replicas;
    const regions = replicas?.regions.items ?? [];
    return {
      ...replicas?.raft.stats() ?? { groups: 0, awake: 0, logBytes: 0, syncs: 0, snapshots: 0 },
      regions: regions.length,
      leaders: regions.filter(({ group }) => group.isLeader).length,
      isScheduler: this.#running?.isScheduler ?? false,
      isFull: replicas?.raft.isFull ?? !this.#closing.signal.aborted,
      connections: this.#peers?.connections ?? 0,
    };
  }

  #disconnect(): void {
    this.router.close();
    this.#peers?.close();
    this.#seedLinks?.close();
  }

  /** Stops the store. The others notice at once, and elect leaders for the regions that it led. */
  async close(): Promise<void> {
    this.#closing.abort();
    this.#disconnect();
    await this.finished.catch(() => {});
  }
}
