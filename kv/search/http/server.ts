import { safeLog } from "../../../_internal/log.ts";
import type { TlsFiles } from "../../../_internal/net/server_tls.ts";
import { checkLimits, checkOptions, pickOptions } from "../../../_internal/options.ts";
import type { HttpServer, TlsOptions } from "../../../web/server/mod.ts";
import type { SearchIndex } from "../search_index.ts";
import {
  createHandler,
  failureLog,
  type SearchHandler,
  type SearchHandlerStats,
} from "./handler.ts";
import { DEFAULT_SEARCH_HTTP_LIMITS, type SearchHttpLimits } from "./limits.ts";
import { HANDLER_POLICY, HANDLER_RULES, type SearchHandlerOptions } from "./options.ts";

/** The limits of a server: those of its indexes, of the API, and on connections. */
export interface SearchServerLimits extends SearchHttpLimits {
  /** The connections that are open at once; 503 beyond. Default: 4,096. */
  maxConnections: number;
}

/** Options of {@linkcode SearchServer.start}. */
export interface SearchServerOptions extends SearchHandlerOptions {
  /** The port; 0 picks a free one. Default: 9200. */
  port?: number | undefined;
  /** The address to listen on. Default: 127.0.0.1. */
  hostname?: string | undefined;
  /** Closes the server when it aborts. */
  signal?: AbortSignal | undefined;
  /** Serves HTTPS. */
  tls?: TlsOptions | TlsFiles | undefined;
  /** Limits in place of the defaults. */
  limits?: Partial<SearchServerLimits> | undefined;
}

/** Counts of a running server. */
export interface SearchServerStats extends SearchHandlerStats {
  /** The open connections. */
  readonly connections: number;
}

const OWNER = "SearchServer.start()";
const RULES = {
  ...HANDLER_RULES,
  port: "port",
  hostname: "string",
  signal: "signal",
  tls: "object",
} as const;
const DEFAULT_LIMITS: SearchServerLimits = { ...DEFAULT_SEARCH_HTTP_LIMITS, maxConnections: 4_096 };
/** Requests that run get this long at a shutdown. */
const SHUTDOWN_TIMEOUT_MS = 2_000;

/**
 * A server that Elasticsearch's and OpenSearch's clients can use.
 *
 * @example
 * ```ts
 * import { SearchServer } from "@groundwork/std/kv/search";
 * import { assertEquals } from "@std/assert";
 *
 * await using server = await SearchServer.start({ port: 0 });
 * const body = JSON.stringify({ title: "Dune" });
 * const response = await fetch(`${server.url}/books/_doc/1`, { method: "PUT", body });
 * assertEquals((await response.json()).result, "created");
 * ```
 */
export class SearchServer implements AsyncDisposable {
  /** Its address on this machine, such as `http://127.0.0.1:9200`. */
  readonly url: string;
  /** The IP address that it listens on. */
  readonly hostname: string;
  /** Its port. */
  readonly port: number;
  /** Resolves when the server has closed. */
  readonly finished: Promise<void>;
  readonly #http: HttpServer;
  readonly #handler: SearchHandler;
  readonly #stop: () => void;

  private constructor(http: HttpServer, handler: SearchHandler, signal: AbortSignal | undefined) {
    ({ url: this.url, hostname: this.hostname, port: this.port } = http);
    this.#http = http;
    this.#handler = handler;
    const { promise: stopped, resolve } = Promise.withResolvers<void>();
    const stop = this.#stop = () => resolve();
    this.finished = stopped.then(async () => {
      signal?.removeEventListener("abort", stop);
      await using _handler = handler;
      await http[Symbol.asyncDispose]();
    });
    this.finished.catch(() => {});
    if (signal?.aborted) stop();
    else signal?.addEventListener("abort", stop);
  }

  /**
   * Opens the indexes and listens.
   *
   * @throws {ListenError} If the port cannot be bound.
   * @throws {SearchError} If the folder is in use, or is not one of indexes.
   * @throws {TypeError} If an option is unknown or has the wrong type.
   */
  static async start(options: SearchServerOptions = {}): Promise<SearchServer> {
    options = checkOptions(OWNER, options, RULES, HANDLER_POLICY);
    const { port = 9200, hostname = "127.0.0.1", tls, signal, clock } = options;
    const { maxConnections, ...limits } = checkLimits(OWNER, DEFAULT_LIMITS, options.limits);
    signal?.throwIfAborted();
    // A program that only opens an index does not load the HTTP server.
    const { serve } = await import("../../../web/server/mod.ts");
    const log = safeLog(options.log ?? failureLog());
    const handler = await createHandler({ ...pickOptions(options, HANDLER_RULES), limits, log });
    try {
      const http = serve({
        port,
        hostname,
        log,
        ...clock && { clock },
        ...tls && { tls },
        shutdownTimeoutMs: SHUTDOWN_TIMEOUT_MS,
        // The handler has the exact limit, and responds in the API's format. This one bounds a GET.
        limits: { connections: maxConnections, bodyBytes: 4 * limits.maxBodyBytes },
      }, handler);
      return new SearchServer(http, handler, signal);
    } catch (error) {
      await handler.close();
      throw error;
    }
  }

  /**
   * Returns an index for direct use, and creates it if necessary. The server closes it.
   *
   * @throws {SearchError} `invalid_argument` for a bad name, and `unsupported` with several servers.
   */
  index(name: string): Promise<SearchIndex> {
    return this.#handler.index(name);
  }

  /** Counts its work so far. Each index has its own `stats()`. */
  stats(): SearchServerStats {
    return { ...this.#handler.stats(), connections: this.#http.stats().connections };
  }

  /** Stops listening, gives running requests two seconds, and closes the indexes that it has opened. */
  close(): Promise<void> {
    this.#stop();
    return this.finished;
  }

  /** Closes the server. */
  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }
}
