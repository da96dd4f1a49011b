import { ByteWriter } from "../../../_internal/bytes/byte_writer.ts";
import type { FileSystem } from "../../../_internal/disk/file_system.ts";
import { type Log, logEntry } from "../../../_internal/log.ts";
import { sleep, type Timer } from "../../../_internal/time.ts";
import {
  CallError,
  type Greeting,
  jsonBytes,
  parseJson,
  type Peers,
  Reader,
  type Runtime,
  SNAPSHOT_METHOD,
} from "../../multi_raft/internal.ts";
import { Caretaker } from "./_caretaker.ts";
import {
  type AddressBook,
  ASK,
  type Heartbeat,
  type HeartbeatReply,
  INTRODUCE,
  ORDER,
  READ,
  SCHEDULER_GROUP,
  type SchedulerRequest,
  type StoreAddress,
  TIMESTAMPS,
  WRITE,
} from "./_protocol.ts";
import { ADDRESS_BOOK, putJson } from "./_records.ts";
import { RegionService } from "./_region_service.ts";
import { Replicas } from "./_replicas.ts";
import { Reporter } from "./_reporter.ts";
import type { RowStore } from "./_row_store.ts";
import { HEARTBEAT_TICKS, Scheduler } from "./_scheduler.ts";
import type { Commands, Regions } from "./contract.ts";
import type { Router } from "./router.ts";
import type { StoreSettings } from "./settings.ts";

const MAX_TIMESTAMPS = 1_000_000;
const PEER_REQUESTS = new Set(["heartbeat", "join", "newRegionId"]);

/** Work that one store of a cluster does at a time. It is started again if it ends. */
export type Duty = (regions: Regions, signal: AbortSignal) => Promise<void>;

export interface RunningStoreOptions {
  readonly place: StoreAddress;
  readonly rows: RowStore;
  readonly logPath: string;
  readonly fileSystem: FileSystem;
  readonly peers: Peers;
  readonly router: Router;
  readonly runtime: Runtime;
  readonly commands: Commands;
  readonly settings: StoreSettings;
  readonly duty: Duty | undefined;
  readonly log: Log | undefined;
  freeBytes(): number;
  failed(error: unknown): void;
}

function forPeersOnly(): CallError {
  return new CallError("unauthorized", "Only the stores of the cluster may make this call");
}

/** A store from the opening of its files until it stops or they fail. */
export class RunningStore {
  readonly replicas: Replicas;
  readonly #options: RunningStoreOptions;
  readonly #service: RegionService;
  readonly #caretaker: Caretaker;
  readonly #reporter: Reporter;
  readonly #timer: Timer;
  readonly #closing = new AbortController();
  #scheduler: Scheduler | undefined;
  #savedBook = 0;
  #isChangeDue = false;

  constructor(options: RunningStoreOptions) {
    const { peers, router, runtime, settings } = this.#options = options;
    const { signal } = this.#closing;
    try {
      this.replicas = new Replicas({ ...options, changed: () => this.#changed() });
    } catch (error) {
      // The regions that were opened have already asked for deferred work.
      this.#closing.abort();
      throw error;
    }

    const { replicas } = this;
    const caretaker = this.#caretaker = new Caretaker({
      replicas,
      runtime,
      settings,
      signal,
      newRegionId: () => router.ask({ kind: "newRegionId" }, { signal }),
    });
    this.#service = new RegionService({
      replicas,
      peers,
      runtime,
      timestamps: (count) => router.timestamps(count),
      used: (region) => caretaker.used(region),
    });
    this.#reporter = new Reporter({ replicas, caretaker, peers, send: (beat) => this.#send(beat) });
    this.#timer = runtime.clock.every(HEARTBEAT_TICKS * settings.tickMs, () => {
      this.#checkDisk();
      caretaker.look();
      this.#reporter.beat();
    });
    this.#checkDisk();
    this.#changed();
  }

  get isScheduler(): boolean {
    return this.#scheduler !== undefined;
  }

  #log(level: "info" | "warn", message: string, details: object = {}): void {
    this.#options.log?.(logEntry(level, message, { store: this.#options.place.id, ...details }));
  }

  #checkDisk(): void {
    const { raft } = this.replicas;
    // The gap between the two limits keeps a store from going back and forth.
    const leastBytes = this.#options.settings.reserveBytes * (raft.isFull ? 1.25 : 1);
    const isFull = this.#options.freeBytes() < leastBytes;
    if (isFull === raft.isFull) return;
    raft.isFull = isFull;
    if (isFull) this.#log("warn", "The disk is full; the store takes no more data");
    else this.#log("info", "The disk has room again");
  }

  #changed(): void {
    if (this.#isChangeDue) return;
    this.#isChangeDue = true;
    this.#options.runtime.defer(() => {
      this.#isChangeDue = false;
      if (this.#closing.signal.aborted) return;
      this.#currentScheduler();
      this.#reporter.beat();
    });
  }

  async #send(beat: Pick<Heartbeat, "reports" | "doubts">): Promise<HeartbeatReply> {
    const { router, place: store, rows } = this.#options;
    const { signal } = this.#closing;
    const { isFull } = this.replicas.raft;
    const book = router.book.version;
    const request: Heartbeat = { kind: "heartbeat", store, isFull, book, ...beat };
    const reply = await router.ask<HeartbeatReply>(request, { signal });
    signal.throwIfAborted();
    router.book = reply.book;
    this.#service.fullStores = reply.fullStores;
    this.#saveBook(rows);
    return reply;
  }

  #saveBook(rows: RowStore): void {
    const { book } = this.#options.router;
    if (book.version === this.#savedBook) return;
    this.#savedBook = book.version;
    rows.write([putJson(ADDRESS_BOOK, book)]).then(() => rows.sync())
      .catch((error) => this.replicas.fail(error));
  }

  /** Returns the scheduler if this store leads its group, and starts or ends it as needed. */
  #currentScheduler(): Scheduler | undefined {
    const group = this.replicas.raft.groups.get(SCHEDULER_GROUP);
    if (group?.isLeader && group.term === this.#scheduler?.term) return this.#scheduler;
    this.#scheduler?.close();
    if (!group?.isLeader) return this.#scheduler = undefined;
    const { state } = this.replicas.cluster!;
    this.#scheduler = new Scheduler({ ...this.#options, group, state });
    this.#log("info", "The scheduler now runs on this store");
    this.#doDuty(this.#scheduler.signal);
    return this.#scheduler;
  }

  async #doDuty(signal: AbortSignal): Promise<void> {
    const { duty, router, runtime: { clock } } = this.#options;
    while (duty !== undefined && !signal.aborted) {
      await duty(router, signal).catch((error) => {
        if (!signal.aborted) this.#log("warn", "Background work failed", { error });
      });
      await sleep(1_000, { clock, signal });
    }
  }

  async #withScheduler<Result>(run: (scheduler: Scheduler) => Promise<Result>): Promise<Result> {
    const scheduler = this.#currentScheduler();
    if (scheduler !== undefined) return await run(scheduler);
    const { router, place } = this.#options;
    const id = this.replicas.raft.groups.get(SCHEDULER_GROUP)?.leader ?? router.scheduler;
    const hint = id === place.id ? undefined : router.book.stores[id - 1];
    throw new CallError("not_scheduler", JSON.stringify(hint ?? null));
  }

  answer(method: number, request: Uint8Array, from: Greeting): Promise<Uint8Array> {
    if (method === WRITE) return this.#service.write(request);
    if (method === READ) return this.#service.read(request);
    if (method === TIMESTAMPS) return this.#timestamps(new Reader(request).varint());
    if (method === ASK) {
      const asked = parseJson<SchedulerRequest>(request);
      if (!from.isPeer && PEER_REQUESTS.has(asked.kind)) throw forPeersOnly();
      return this.#withScheduler((scheduler) => scheduler.answer(asked)).then(jsonBytes);
    }
    if (!from.isPeer) throw forPeersOnly();
    if (method === SNAPSHOT_METHOD) return this.replicas.raft.answerSnapshot(request);
    if (method === ORDER) return this.#caretaker.follow(parseJson(request)).then(jsonBytes);
    if (method === INTRODUCE) {
      this.#options.router.book = parseJson<AddressBook>(request);
      return Promise.resolve(new Uint8Array(0));
    }
    throw new CallError("invalid_argument", `A store has no method ${method}`);
  }

  async #timestamps(count: number): Promise<Uint8Array> {
    if (count < 1 || count > MAX_TIMESTAMPS) {
      throw new CallError("invalid_argument", `Cannot hand out ${count} timestamps at once`);
    }
    const out = new ByteWriter(8);
    out.varint(await this.#withScheduler(({ oracle }) => oracle.take(count)));
    return out.view();
  }

  close(): Promise<void> {
    this.#closing.abort();
    this.#timer.cancel();
    this.#scheduler?.close();
    this.#scheduler = undefined;
    return this.replicas.close();
  }
}
