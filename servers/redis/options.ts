import type { ServerTls } from "../../_internal/net/server_tls.ts";
import type { Clock } from "../../_internal/time.ts";
import type { RedisLogEntry } from "./_log.ts";

/** The limits of a {@linkcode RedisServer}. Each is a parameter of redis.conf, which `CONFIG SET` can change. */
export interface RedisLimits {
  /** Open connections; more are refused. The parameter `maxclients`. @default {10000} */
  maxConnections: number;
  /**
   * The bytes of one argument or string; a longer argument ends its connection. The parameter
   * `proto-max-bulk-len`.
   *
   * @default {536870912}
   */
  maxBulkBytes: number;
  /**
   * The bytes of a connection's requests that have not run; more end it. The parameter
   * `client-query-buffer-limit`.
   *
   * @default {1073741824}
   */
  maxRequestBytes: number;
  /**
   * The estimated bytes of all data, beyond which keys are evicted or writes refused. The parameter
   * `maxmemory`.
   *
   * @default {Infinity}
   */
  maxMemoryBytes: number;
}

/** The limits that apply where neither `limits` nor the configuration gives others. */
export const DEFAULT_REDIS_LIMITS: Readonly<RedisLimits> = {
  maxConnections: 10_000,
  maxBulkBytes: 512 * 2 ** 20,
  maxRequestBytes: 2 ** 30,
  maxMemoryBytes: Infinity,
};

/** Options of {@linkcode RedisServer.start}. */
export interface RedisServerOptions {
  /** Port; 0 for any free one. Default 6379. */
  port?: number;
  /** Address to listen on. Default `127.0.0.1`, or what `bind` says in `config`. */
  hostname?: string;
  /**
   * A folder that keeps every acknowledged write: `dir` with `appendonly` on and `appendfsync` set to
   * `always`, unless those are given. It goes with neither `dir` nor `aof`.
   */
  dataDir?: string;
  /**
   * Folder of the snapshot and the append-only files. A server that is given no folder, no file and no `save`
   * stays in memory: it reads and writes nothing.
   */
  dir?: string;
  /** Append-only file. Its multi-part set lives in a folder beside it. Turns `appendonly` on. */
  aof?: string;
  /** When the append-only file is synced. Default `everysec`, and `always` with `dataDir`. */
  appendfsync?: "always" | "everysec" | "no";
  /**
   * Password that clients have to give. Leave it out for none: an empty one, or `undefined` from a variable
   * that is not set, is an error.
   */
  password?: string;
  /**
   * The version of Redis, such as `8` or `"7.4"`. It decides what the server reports, and which commands and
   * options exist. As in an image's tag, the parts that are left out mean the newest. Default `"7.2"`.
   */
  version?: string | number;
  /**
   * Adds the `JSON.*` commands of Redis Stack and Redis 8, as the line `loadmodule rejson.so` does. They are
   * on by default from version 8. A server whose files or primary have JSON documents adds them by itself.
   */
  json?: boolean;
  /** Text of a redis.conf; the other options override it. */
  config?: string;
  /** Parameters by their redis.conf names; they override `config`. */
  parameters?: Record<string, string>;
  /** Path of the file that CONFIG REWRITE writes. */
  configFile?: string;
  /** Parameters that CONFIG REWRITE leaves as the file has them, such as a `requirepass` that is kept elsewhere. */
  rewriteExcludes?: readonly string[];
  /** Called with the number of commands before the append-only file is replayed. */
  onLoading?: (commands: number) => void;
  /** Takes the entries of the log. By default warnings go to `console.warn`, and the rest nowhere. */
  log?: (entry: RedisLogEntry) => void;
  /** Ends the server like disposal does. */
  signal?: AbortSignal;
  /** Makes the port speak TLS. A Unix socket stays unencrypted. */
  tls?: ServerTls;
  /** Limits; those that are given override their parameters in `config` and `parameters`. */
  limits?: Partial<RedisLimits>;
  /** The time of TTLs, blocking commands, stream IDs, `TIME` and the log. Default: real time, also under fake timers. */
  clock?: Clock;
}
