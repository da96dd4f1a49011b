import { safeLog } from "../../../_internal/log.ts";
import type { TlsFiles } from "../../../_internal/net/server_tls.ts";
import { checkLimits, checkOptions, pickOptions } from "../../../_internal/options.ts";
import { ApiServer, DEFAULT_MAX_CONNECTIONS, LISTEN_RULES } from "../../../web/api/internal.ts";
import type { TlsOptions } from "../../../web/server/mod.ts";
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
const RULES = { ...HANDLER_RULES, ...LISTEN_RULES };
const DEFAULT_LIMITS: SearchServerLimits = {
  ...DEFAULT_SEARCH_HTTP_LIMITS,
  maxConnections: DEFAULT_MAX_CONNECTIONS,
};

/**
 * A server that Elasticsearch's and OpenSearch's clients can use.
 *
 * @example
 * ```ts
 * import { SearchServer } from "@groundwork/std/servers/elasticsearch";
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
  readonly #server: ApiServer;
  readonly #handler: SearchHandler;

  private constructor(server: object, handler: SearchHandler) {
    this.#server = server as ApiServer;
    this.#handler = handler;
    ({ url: this.url, hostname: this.hostname, port: this.port } = this.#server.http);
    this.finished = this.#server.finished;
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
    const { clock } = options;
    const { maxConnections, ...limits } = checkLimits(OWNER, DEFAULT_LIMITS, options.limits);
    const log = safeLog(options.log ?? failureLog());
    return await ApiServer.start(options, async (server) => {
      const handler = await createHandler({ ...pickOptions(options, HANDLER_RULES), limits, log });
      server.closeLast(handler.close);
      // The handler has the exact limit, and responds in the API's format. This one bounds a GET.
      const httpLimits = { connections: maxConnections, bodyBytes: 4 * limits.maxBodyBytes };
      await server.listen({ defaultPort: 9200, log, clock, limits: httpLimits }, handler);
      return new SearchServer(server, handler);
    });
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
    return { ...this.#handler.stats(), connections: this.#server.http.stats().connections };
  }

  /** Stops listening, gives running requests two seconds, and closes the indexes that it has opened. */
  close(): Promise<void> {
    return this.#server.close();
  }

  /** Closes the server. */
  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }
}
