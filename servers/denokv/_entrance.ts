/** A node's one port. The first byte of a connection tells the cluster's own protocol from HTTP. */
import type { Log } from "../../_internal/log.ts";
import { closeStream, type Connection, unread } from "../../_internal/net/byte_stream.ts";
import { type Clock, deadline } from "../../_internal/time.ts";
import type { KvConnectHandler } from "../kv_connect/mod.ts";
import type { GrpcServer } from "../../rpc/grpc/mod.ts";
import { http2 } from "../../web/http2/mod.ts";
import { serveConnection, type ServeConnectionOptions } from "../../web/server/mod.ts";
import { LINK_FIRST_BYTE, type Store } from "./store/store.ts";

const FIRST_BYTE_MS = 10_000;
const SHUTDOWN_MS = 2_000;
/** Longer than an election, so that a failover does not count as sickness. */
const HEALTH_MS = 3_000;
const MAX_CONNECTIONS = 10_000;

export interface Services {
  readonly store: Store;
  readonly connect: KvConnectHandler;
  readonly grpc: GrpcServer;
  /** Resolves to whether HTTP clients may come in. They wait until then. */
  readonly admits: Promise<boolean>;
}

export class Entrance {
  readonly #clock: Clock;
  readonly #log: Log | undefined;
  readonly #closing = new AbortController();
  /** Connections that have sent nothing yet or wait to be admitted, the oldest first. */
  readonly #silent = new Set<Connection>();
  readonly #served = new Set<Promise<void>>();
  #open: (Services & { http: ServeConnectionOptions }) | undefined;

  constructor(clock: Clock, log: Log | undefined) {
    this.#clock = clock;
    this.#log = log;
  }

  /** The connections of HTTP clients. */
  get connections(): number {
    return this.#served.size;
  }

  open(services: Services): void {
    const limits = { streams: 10_000, idleTimeoutMs: Infinity };
    const http = {
      lazyRequests: true,
      http2: http2({ onStream: services.grpc.onStream, limits }),
      signal: this.#closing.signal,
      shutdownTimeoutMs: SHUTDOWN_MS,
      clock: this.#clock,
      ...this.#log && { log: this.#log },
    };
    this.#open = { ...services, http };
  }

  async accept(connection: Connection): Promise<void> {
    if (this.#silent.add(connection).size > MAX_CONNECTIONS) {
      closeStream(this.#silent.values().next().value!);
    }
    const timer = this.#clock.after(FIRST_BYTE_MS, () => closeStream(connection));
    const first = new Uint8Array(1);
    const count = await connection.read(first).catch(() => null);
    timer.cancel();
    this.#silent.delete(connection);
    const open = this.#open;
    if (count === null || open === undefined) return closeStream(connection);
    const stream = unread(connection, first[0]!);
    if (first[0] === LINK_FIRST_BYTE) return await open.store.accept(stream);
    this.#silent.add(connection);
    const isAdmitted = await open.admits;
    this.#silent.delete(connection);
    if (!isAdmitted || this.#served.size >= MAX_CONNECTIONS || this.#closing.signal.aborted) {
      return closeStream(connection);
    }
    const served = serveConnection(stream, open.http, (request) => this.#answer(open, request))
      .catch(() => {});
    this.#served.add(served);
    await served;
    this.#served.delete(served);
    closeStream(connection);
  }

  /** A node that gets no timestamp can serve nothing, so a proxy should prefer the others. */
  async #answer({ connect, store }: Services, request: Request): Promise<Response> {
    const response = await connect.fetch(request);
    // The only GET that succeeds is that of /health.
    if (request.method !== "GET" || !response.ok) return response;
    const reached = store.router.timestamp().then(() => true, () => false);
    return await deadline(reached, HEALTH_MS, () => false, this.#clock)
      ? response
      : new Response("This node cannot reach a majority of its cluster\n", { status: 503 });
  }

  /** Lets HTTP requests finish. The store's connections are still accepted, since those requests need them. */
  async drain(): Promise<void> {
    this.#open?.connect.endWatches();
    this.#closing.abort();
    await Promise.all(this.#served);
  }

  close(): void {
    this.#open = undefined;
    for (const connection of this.#silent) closeStream(connection);
  }
}
