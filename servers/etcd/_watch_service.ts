import { immediate } from "../../_internal/time.ts";
import { GrpcError } from "../../rpc/grpc/mod.ts";
import type { Backend, Context, Requests, ServiceMethods } from "./_backend.ts";
import type { AnyMessage, Event } from "./_messages.ts";
import { eventBytes, Watcher } from "./_watch_hub.ts";

/** Bytes of events in a message, where the client can put parts together. */
const FRAGMENT_BYTES = 1024 * 1024;
/** The id of a response that belongs to no watch, or to all. */
const NO_WATCH = -1n;
const PERMISSION_DENIED = "rpc error: code = PermissionDenied desc = etcdserver: permission denied";

interface Watch {
  id: bigint;
  watcher: Watcher;
  request: AnyMessage;
  /** Whether it had no event since the last round of progress notifications. */
  isIdle: boolean;
  isProgressDue: boolean;
  /** The revision of users and roles at which its permission was checked. */
  authRevision: number;
}

/**
 * The watches of one stream. One loop takes requests and sends events, so responses are in order, and a client
 * that does not read is not read from either.
 */
class WatchStream {
  readonly #backend: Backend;
  readonly #context: Context;
  readonly #watches = new Map<bigint, Watch>();
  /** The watches that may have something to send. */
  readonly #pending = new Set<Watch>();
  #request: { message: AnyMessage; done: () => void } | undefined;
  #nextId = 0n;
  #wake: () => void = () => {};
  #isProgressRequested = false;
  #hasRequestsEnded = false;
  #failure: unknown;

  constructor(backend: Backend, context: Context) {
    this.#backend = backend;
    this.#context = context;
  }

  async *run(requests: Requests): AsyncGenerator<AnyMessage> {
    const { signal } = this.#context;
    const { clock, options } = this.#backend;
    const timer = clock.every(options.watchProgressMs ?? 600_000, () => this.#notifyIdle());
    const onAbort = () => this.#wake();
    signal.addEventListener("abort", onAbort);
    this.#read(requests);
    try {
      for (;;) {
        const woken = new Promise<void>((resolve) => this.#wake = resolve);
        signal.throwIfAborted();
        if (this.#failure !== undefined) throw this.#failure;
        yield* this.#responses();
        if (this.#hasRequestsEnded && this.#watches.size === 0 && this.#failure === undefined) {
          return;
        }
        await (this.#pending.size > 0 ? new Promise<void>(immediate) : woken);
      }
    } finally {
      timer.cancel();
      signal.removeEventListener("abort", onAbort);
      for (const watch of this.#watches.values()) this.#remove(watch);
    }
  }

  async #read(requests: Requests): Promise<void> {
    try {
      for await (const message of requests) {
        await new Promise<void>((done) => {
          this.#request = { message, done };
          this.#wake();
        });
      }
    } catch (error) {
      this.#failure = error;
    }
    this.#hasRequestsEnded = true;
    this.#wake();
  }

  *#responses(): Generator<AnyMessage> {
    if (this.#request !== undefined) {
      const { message: { createRequest, cancelRequest, progressRequest }, done } = this.#request;
      this.#request = undefined;
      const cancelled = this.#watches.get(cancelRequest?.watchId);
      if (createRequest) yield this.#create(createRequest);
      if (cancelled) yield this.#cancel(cancelled, {});
      if (progressRequest) this.#isProgressRequested = true;
      done();
    }
    for (const watch of [...this.#pending]) yield* this.#takeOrCancel(watch);
    // Progress promises that no earlier event will follow.
    if (this.#isProgressRequested && this.#pending.size === 0) {
      this.#isProgressRequested = false;
      yield this.#response(NO_WATCH, {});
    }
  }

  #response(watchId: bigint, fields: AnyMessage): AnyMessage {
    return { header: this.#backend.header(), watchId, ...fields };
  }

  #isPermitted({ key, rangeEnd }: AnyMessage): boolean {
    try {
      this.#backend.state.auth.checkRead(this.#context.user, key, rangeEnd);
      return true;
    } catch {
      return false;
    }
  }

  #create(request: AnyMessage): AnyMessage {
    const { state: { store, auth }, hub, limits } = this.#backend;
    const refuse = (cancelReason: string) =>
      this.#response(NO_WATCH, { created: true, canceled: true, cancelReason });
    // An empty key stands for the first one.
    if (request.key.length === 0) request.key = Uint8Array.of(0);
    const start = Number(request.startRevision);
    const watcher = new Watcher(
      request,
      start > 0 ? start : store.revision + 1,
      () => this.#schedule(watch),
    );
    if (!this.#isPermitted(request)) return refuse(PERMISSION_DENIED);
    if (typeof watcher.end === "string" && watcher.end <= watcher.from) {
      return refuse("mvcc: watcher range is empty");
    }
    if (this.#watches.size >= limits.maxWatchesPerStream) {
      return refuse("etcdserver: too many requests");
    }
    while (this.#watches.has(this.#nextId)) this.#nextId++;
    const id: bigint = request.watchId || this.#nextId++;
    if (this.#watches.has(id)) {
      return refuse("mvcc: duplicate watch ID provided on the WatchStream");
    }
    const watch: Watch = {
      id,
      watcher,
      request,
      isIdle: true,
      isProgressDue: false,
      authRevision: auth.revision,
    };
    this.#watches.set(id, watch);
    this.#pending.add(watch);
    hub.add(watcher);
    return this.#response(id, { created: true });
  }

  #schedule(watch: Watch): void {
    this.#pending.add(watch);
    this.#wake();
  }

  #notifyIdle(): void {
    for (const watch of this.#watches.values()) {
      watch.isProgressDue = watch.isIdle && watch.request.progressNotify;
      watch.isIdle = true;
      if (watch.isProgressDue) this.#schedule(watch);
    }
  }

  #remove(watch: Watch): void {
    this.#watches.delete(watch.id);
    this.#pending.delete(watch);
    this.#backend.hub.delete(watch.watcher);
  }

  #cancel(watch: Watch, fields: AnyMessage): AnyMessage {
    this.#remove(watch);
    return this.#response(watch.id, { canceled: true, ...fields });
  }

  /** The events of a revision travel together, so one that is too large for the memory ends the watch. */
  #takeOrCancel(watch: Watch): AnyMessage[] {
    try {
      return this.#take(watch);
    } catch (error) {
      if (!(error instanceof GrpcError)) throw error;
      return [this.#cancel(watch, { cancelReason: error.details })];
    }
  }

  #take(watch: Watch): AnyMessage[] {
    const { id, watcher, request } = watch;
    const { store, auth } = this.#backend.state;
    if (watch.authRevision !== auth.revision && !this.#isPermitted(request)) {
      return [this.#cancel(watch, { cancelReason: PERMISSION_DENIED })];
    }
    watch.authRevision = auth.revision;
    const events = watcher.take(store, this.#backend.reads.check)
      ?.filter(({ type }) => !request.filters.includes(type));
    if (events === undefined) {
      return [this.#cancel(watch, { compactRevision: BigInt(store.compactRevision) })];
    }
    if (watcher.isSynced) this.#pending.delete(watch);
    const hasBegun = request.startRevision <= store.revision + 1;
    if (events.length === 0 && !(watch.isProgressDue && watcher.isSynced && hasBegun)) return [];
    watch.isProgressDue = false;
    watch.isIdle = events.length === 0;
    // Some clients resume from the header's revision, so it must not run ahead of the events.
    const header = this.#backend.header(
      watcher.isSynced ? store.revision : Number(events.at(-1)!.kv.modRevision),
    );
    const parts = request.fragment ? fragments(events) : [events];
    return parts.map((events, i) => ({
      header,
      watchId: id,
      events,
      fragment: i < parts.length - 1,
    }));
  }
}

function fragments(events: readonly Event[]): Event[][] {
  const parts: Event[][] = [[]];
  let bytes = 0;
  for (const event of events) {
    if (bytes > 0 && bytes + eventBytes(event) > FRAGMENT_BYTES) {
      parts.push([]);
      bytes = 0;
    }
    parts.at(-1)!.push(event);
    bytes += eventBytes(event);
  }
  return parts;
}

export function watchService(backend: Backend): ServiceMethods {
  return {
    unary: {},
    streaming: {
      watch: (requests, context) => new WatchStream(backend, context).run(requests),
    },
  };
}
