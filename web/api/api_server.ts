import { setMaxListeners } from "node:events";
import { importOutsideContext } from "../../_internal/async_context.ts";
import type { Log } from "../../_internal/log.ts";
import type { Clock } from "../../_internal/time.ts";
import type { Handler, HttpServer, ServeOptions } from "../server/mod.ts";

/** The rules of the options that say where and for how long a server listens. */
export const LISTEN_RULES = {
  port: "port",
  hostname: "string",
  signal: "signal",
  tls: "object",
} as const;

/** The default of the limit `maxConnections`. */
export const DEFAULT_MAX_CONNECTIONS = 4_096;
/** Requests that run get this long at a shutdown. Senders repeat a write that is cut off. */
const SHUTDOWN_TIMEOUT_MS = 2_000;

/** The options that {@linkcode LISTEN_RULES} checks. */
interface ListenOptions {
  readonly port?: number | undefined;
  readonly hostname?: string | undefined;
  readonly signal?: AbortSignal | undefined;
  readonly tls?: ServeOptions["tls"] | undefined;
}

/** The settings of the listener that are the API's choice. */
interface ListenSettings extends Pick<ServeOptions, "limits" | "http2"> {
  readonly defaultPort: number;
  readonly log?: Log | undefined;
  readonly clock?: Clock | undefined;
  /** Shuts down as `serve()` does, and not within two seconds: for clients that repeat no write. */
  readonly isPatient?: boolean;
}

/**
 * The lifetime of a server: its listener and the parts behind it. They are closed once, whether by
 * `close()`, by the signal or by a start that fails half-way.
 */
export class ApiServer {
  /** Resolves when all parts are closed, and rejects if closing one fails. */
  readonly finished: Promise<void>;
  readonly #closing = new AbortController();
  readonly #stops: (() => unknown)[] = [];
  readonly #stores: (() => unknown)[] = [];
  readonly #options: ListenOptions;
  #http: HttpServer | undefined;

  private constructor(options: ListenOptions) {
    this.#options = options;
    setMaxListeners(0, this.closing);
    this.finished = new Promise((resolve) => {
      this.closing.addEventListener("abort", () => resolve(this.#closeParts()));
    });
    // A server that is stopped by its signal may have nobody who waits for it.
    this.finished.catch(() => {});
  }

  /**
   * Calls `assemble`, which opens the parts and listens, and returns its result.
   *
   * @throws The signal's reason if it has aborted already, or else what `assemble` throws.
   */
  static async start<Started>(
    options: ListenOptions,
    assemble: (server: ApiServer) => Promise<Started>,
  ): Promise<Started> {
    const { signal } = options;
    signal?.throwIfAborted();
    const server = new ApiServer(options);
    const started = await assemble(server).catch(async (error) => {
      await server.close();
      throw error;
    });
    const stop = () => void server.close();
    signal?.addEventListener("abort", stop);
    server.#stops.push(() => signal?.removeEventListener("abort", stop));
    if (signal?.aborted) stop();
    return started;
  }

  /** Aborts when the server begins to close. */
  get closing(): AbortSignal {
    return this.#closing.signal;
  }

  /** The listener, from the moment at which {@linkcode ApiServer.listen} has resolved. */
  get http(): HttpServer {
    return this.#http!;
  }

  /** Adds a part that is closed as the listener stops, such as one whose responses never end. */
  closeFirst(close: () => unknown): void {
    this.#stops.push(close);
  }

  /** Adds a part that requests use, and that is therefore closed after the last of them. */
  closeLast(close: () => unknown): void {
    this.#stores.push(close);
  }

  /** @throws {ListenError} If the port cannot be bound. */
  async listen(settings: ListenSettings, handler: Handler): Promise<void> {
    // A program that only opens a store does not load the HTTP server.
    const { serve } = await importOutsideContext(() => import("../server/mod.ts"));
    const { port = settings.defaultPort, hostname = "127.0.0.1", tls } = this.#options;
    const { log, clock, limits, http2, isPatient } = settings;
    const http = serve({
      port,
      fixedAddress: true,
      hostname,
      ...tls && { tls },
      ...log && { log },
      ...clock && { clock },
      ...limits && { limits },
      ...http2 && { http2 },
      ...!isPatient && { shutdownTimeoutMs: SHUTDOWN_TIMEOUT_MS },
      lazyRequests: true,
    }, handler);
    this.#http = http;
    this.#stops.push(() => isPatient ? http.close() : http[Symbol.asyncDispose]());
  }

  /** Closes all parts. Further calls wait for the first. */
  close(): Promise<void> {
    this.#closing.abort();
    return this.finished;
  }

  /** A part that fails keeps no other open. */
  async #closeParts(): Promise<void> {
    const closeAll = (parts: (() => unknown)[]) =>
      Promise.allSettled(parts.map(async (close) => await close()));
    const outcomes = [...await closeAll(this.#stops), ...await closeAll(this.#stores)];
    const failure = outcomes.find((outcome) => outcome.status === "rejected");
    if (failure) throw failure.reason;
  }
}
