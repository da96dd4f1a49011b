import { MemoryFileSystem } from "../../_internal/disk/memory_file_system.ts";
import type { TlsFiles } from "../../_internal/net/server_tls.ts";
import { checkOptions, type OptionRules, refuseBoth } from "../../_internal/options.ts";
import { systemClock } from "../../_internal/time.ts";
import { ApiServer, LISTEN_RULES } from "../../web/api/internal.ts";
import { http2 } from "../../web/http2/mod.ts";
import type { TlsOptions } from "../../web/server/mod.ts";
import { CorruptionError, Database } from "../../kv/mod.ts";
import { DatabaseNotFoundError } from "../../kv/internal.ts";
import { FolderBackend } from "./_folder_backend.ts";
import {
  HANDLER_RULES,
  KvConnectHandler,
  type KvConnectOptions,
  type KvConnectStats,
} from "./handler.ts";

/** Options of {@linkcode KvConnectServer.start}. */
export interface KvConnectServerOptions extends Omit<KvConnectOptions, "token"> {
  /** The access token that clients must present: their `DENO_KV_ACCESS_TOKEN`. */
  password: string;
  /** The folder of a `kv` database, which is created if it is missing. Default: in memory. */
  dataDir?: string;
  /** An open database to serve in place of a folder. It stays open when the server closes. */
  database?: Database;
  /** Default: 4512. 0 picks a free port. */
  port?: number;
  /** Default: 127.0.0.1. */
  hostname?: string;
  /** A certificate and its key, as PEM text or as files. */
  tls?: TlsOptions | TlsFiles;
  /** Closes the server when it aborts. */
  signal?: AbortSignal;
}

const OWNER = "KvConnectServer.start()";
const POLICY = { required: ["password"], guards: ["dataDir", "database"] };
const { token: TOKEN_RULE, ...SHARED_RULES } = HANDLER_RULES;
const RULES: OptionRules<KvConnectServerOptions> = {
  ...SHARED_RULES,
  ...LISTEN_RULES,
  password: TOKEN_RULE,
  dataDir: "string",
  database: "object",
};

async function openDatabase(
  path: string | undefined,
  { log, clock = systemClock }: KvConnectServerOptions,
) {
  if (path === undefined) {
    return await Database.open("memory", { ttl: true, clock, fileSystem: new MemoryFileSystem() });
  }
  return await Database.open(path, { clock, log, createIfMissing: false }).catch((error) => {
    // Only the manifest says that values have lifetimes, as they do in a folder that was made here.
    if (error instanceof CorruptionError && /(?:CURRENT|MANIFEST-\d+)$/.test(error.file)) {
      error.message += ", with --lifetimes if this server has created the folder";
    }
    if (!(error instanceof DatabaseNotFoundError)) throw error;
    return Database.open(path, { clock, log, ttl: true });
  });
}

/** Serves one `kv` folder to `Deno.openKv(url)`. */
export class KvConnectServer implements AsyncDisposable {
  /** The URL for `Deno.openKv()`. */
  readonly url: string;
  /** The address that it listens on. */
  readonly hostname: string;
  /** The port that it listens on. */
  readonly port: number;
  /** Resolves once the server has stopped and the folder is closed. */
  readonly finished: Promise<void>;
  readonly #server: ApiServer;
  readonly #handler: KvConnectHandler;

  private constructor(server: object, handler: KvConnectHandler) {
    this.#server = server as ApiServer;
    this.#handler = handler;
    ({ url: this.url, hostname: this.hostname, port: this.port } = this.#server.http);
    this.finished = this.#server.finished;
  }

  /**
   * Opens the folder and starts to listen.
   *
   * @throws {DatabaseLockedError} If the folder is open elsewhere.
   * @throws {ListenError} If the port is taken.
   */
  static async start(options: KvConnectServerOptions): Promise<KvConnectServer> {
    options = checkOptions(OWNER, options, RULES, POLICY);
    refuseBoth(OWNER, options, "dataDir", "database");
    const { password: token, dataDir, limits, log, clock = systemClock } = options;
    return await ApiServer.start(options, async (server) => {
      const db = options.database ?? await openDatabase(dataDir, options);
      if (!options.database) server.closeLast(() => db.close());
      const backend = new FolderBackend(db, clock);
      const handler = new KvConnectHandler(backend, { token, limits, log, clock });
      server.closeFirst(() => handler.endWatches());
      const settings = { defaultPort: 4512, log, clock, http2: http2(), isPatient: true };
      await server.listen(settings, handler.fetch);
      return new KvConnectServer(server, handler);
    });
  }

  /** Returns the counters of requests. */
  stats(): KvConnectStats {
    return this.#handler.stats();
  }

  /** Ends watches, lets other requests finish, and closes the folder. */
  close(): Promise<void> {
    return this.#server.close();
  }

  /** Calls {@linkcode KvConnectServer.close}. */
  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }
}
