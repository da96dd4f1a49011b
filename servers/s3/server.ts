import { refuseLiteralSecrets } from "../../_internal/net/literal_secret.ts";
import type { TlsFiles } from "../../_internal/net/server_tls.ts";
import { checkLimits, checkOptions, type OptionRules } from "../../_internal/options.ts";
import { ApiServer, LISTEN_RULES } from "../../web/api/internal.ts";
import type { TlsOptions } from "../../web/server/mod.ts";
import { HTTP_LIMITS, S3Handler, type S3Stats } from "./handler.ts";
import { ObjectStore } from "./object_store.ts";
import { DEFAULT_S3_LIMITS, S3_RULES, type S3Options } from "./options.ts";

/** MinIO's port. */
export const DEFAULT_PORT = 9_000;

/** Options of {@linkcode S3Server.start}. */
export interface S3ServerOptions extends S3Options {
  /** The data folder, which is created if it is missing. Default: in memory. */
  dataDir?: string;
  /** Default: 9000. 0 picks a free port. */
  port?: number;
  /** Default: 127.0.0.1. */
  hostname?: string;
  /** A certificate and its key, as PEM text or as files. */
  tls?: TlsOptions | TlsFiles;
  /** Closes the server when it aborts. */
  signal?: AbortSignal;
}

const OWNER = "S3Server.start()";
const POLICY = { guards: ["password", "dataDir"], aliases: { secretKey: "password" } };
const RULES: OptionRules<S3ServerOptions> = { ...S3_RULES, ...LISTEN_RULES, dataDir: "file" };

/**
 * An object store with the API of Amazon S3.
 *
 * @example
 * ```ts
 * import { S3Server } from "@groundwork/std/servers/s3";
 * import { assertEquals } from "@std/assert";
 *
 * // Without a password, requests need no signature.
 * await using server = await S3Server.start({ port: 0 });
 * await (await fetch(`${server.url}/notes`, { method: "PUT" })).text();
 * await (await fetch(`${server.url}/notes/a.txt`, { method: "PUT", body: "hello" })).text();
 * assertEquals(await (await fetch(`${server.url}/notes/a.txt`)).text(), "hello");
 * ```
 */
export class S3Server implements AsyncDisposable {
  /** The endpoint for clients. */
  readonly url: string;
  /** The address that it listens on. */
  readonly hostname: string;
  /** The port that it listens on. */
  readonly port: number;
  /** Resolves once the server has stopped and the folder is closed. */
  readonly finished: Promise<void>;
  readonly #server: ApiServer;
  readonly #handler: S3Handler;

  private constructor(server: object, handler: object) {
    this.#server = server as ApiServer;
    this.#handler = handler as S3Handler;
    ({ url: this.url, hostname: this.hostname, port: this.port } = this.#server.http);
    this.finished = this.#server.finished;
  }

  /**
   * Opens the folder and starts to listen.
   *
   * @throws {DatabaseLockedError} If the folder is open elsewhere.
   * @throws {CorruptionError} If a file of the folder is missing, cut short or damaged.
   * @throws {ListenError} If the port is taken.
   */
  static async start(options: S3ServerOptions = {}): Promise<S3Server> {
    options = checkOptions(OWNER, options, RULES, POLICY);
    refuseLiteralSecrets(OWNER, { password: options.password });
    const { dataDir, log, clock } = options;
    const { maxMemoryBytes } = checkLimits(OWNER, DEFAULT_S3_LIMITS, options.limits);
    if (options.accessKey !== undefined && options.password === undefined) {
      throw new TypeError(`Cannot use ${OWNER}: "accessKey" needs "password", the secret key`);
    }

    return await ApiServer.start(options, async (server) => {
      const store = await ObjectStore.open(dataDir, { maxMemoryBytes, log, clock });
      server.closeLast(() => store.close());

      const handler = new S3Handler(store, options);
      await server.listen({ defaultPort: DEFAULT_PORT, log, limits: HTTP_LIMITS }, handler.fetch);
      return new S3Server(server, handler);
    });
  }

  /** Returns the counters of requests. */
  stats(): S3Stats {
    return this.#handler.stats();
  }

  /** Gives running requests two seconds to finish, and closes the folder. */
  close(): Promise<void> {
    return this.#server.close();
  }

  /** Calls {@linkcode S3Server.close}. */
  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }
}
