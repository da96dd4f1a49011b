import { importOutsideContext } from "../../_internal/async_context.ts";
import { isHarmless, refusedPartOf } from "../common/postgres_harmless.ts";
import { versionHasSetting } from "../common/postgres_settings.ts";
import { existsSync, readdirSync } from "node:fs";
import { resolve } from "node:path";
import type { Duplex } from "node:stream";
import { fileURLToPath } from "node:url";
import { turn } from "../../_internal/event_loop.ts";
import { type LogEntry, logEntry } from "../../_internal/log.ts";
import { heapGuard, heapLimitBytes } from "../../_internal/memory.ts";
import { checkOptions, integer } from "../../_internal/options.ts";
import { importedEngine } from "../../_internal/sql_engine.ts";
import { type Clock, systemClock } from "../../_internal/time.ts";
import { outsideTrace } from "../../_internal/trace/tracer.ts";
import { builtinLocale } from "./catalog/collations.ts";
import { refuseSessionOnly } from "./commands/alter_system.ts";
import { DatabaseError } from "../../orm/internal.ts";
import { attach, createFunction } from "./attach.ts";
import type { EngineSession, QueryOptions, QueryResult, SessionOptions } from "./engine_session.ts";
import { LocalSession } from "./local_session.ts";
import { checkLimit, POLICY } from "./options.ts";
import { dropTemporary } from "./session/backend.ts";
import { Cluster, type ClusterImage } from "./session/cluster.ts";
import { findRole, logIn, refuseDoubledRole } from "./session/login.ts";
import { SqlError } from "./sql_error.ts";
import type { LinkContainer } from "./system/context.ts";
import type { AttachOptions, HostFunction, TableSource } from "./table_source.ts";
import { LocalSocket } from "./wire/local_socket.ts";
import { openLocalLink, serveClient } from "./wire/startup.ts";
import { BASE_VERSION, LATEST_VERSION } from "./versions.ts";

/** An engine in memory starts a tenth sooner without the modules of folders and of `kv`. */
const loadFolders = () => importOutsideContext(() => import("./session/folder.ts"));

/** Options of {@linkcode Engine.open}. */
export interface EngineOptions {
  /** The name of the first database; `postgres` by default. */
  database?: string;
  /** The name of the first role, a superuser; `postgres` by default. */
  user?: string;
  /** The order of strings in databases that name none, such as `en_US.UTF-8` or ICU's `en-US-x-icu`. @default {"C"} */
  locale?: string;
  /**
   * The locale that says what letters are, as `LC_CTYPE` does. With `C`, only those of ASCII have cases. By default,
   * it is `locale`, or `C.UTF-8` where that is `C`.
   */
  ctype?: string;
  /**
   * The major version of PostgreSQL that it stands for, from 13 to 18. It decides which syntax, functions and
   * catalog columns exist. Versions 13 and 14 have those of 15.
   *
   * @default {15}
   */
  version?: number;
  /**
   * Settings for all sessions, like `postgres -c name=value`. One that the engine lacks is an error, unless
   * no client would notice it, as with `listen_addresses`.
   */
  settings?: Readonly<Record<string, string | number | boolean>>;
  /**
   * The estimated size at which a result, a sort, a hash table or the rows that one statement writes
   * fail with 53200; by default an eighth of the JavaScript heap, which is 512 MiB of 4 GiB.
   */
  maxQueryBytes?: number;
  /**
   * The same limit for the stored rows and all running statements of one database; by default 70 % of the
   * heap. Rows that are in a folder do not count. Whatever the limits, statements fail with 53200 once live
   * data really fills that much of the heap.
   */
  maxDatabaseBytes?: number;
  /**
   * The estimated memory for the rows and indexes that have been read from a folder; by default 128 MiB, or a
   * quarter of `maxDatabaseBytes` if that is less. Changes and sorts take up to half as much again before they are written.
   */
  cacheBytes?: number;
  /** The folders whose files foreign tables and `COPY … FROM 'file'` may read; none by default. */
  readableFolders?: readonly string[];
  /**
   * Functions by signature, as for {@linkcode Engine.createFunction}. Opening computes the keys of the
   * indexes that use them anew, so their code may change.
   */
  functions?: Record<string, HostFunction>;
  /**
   * The time of `now()`, `pg_sleep()` and all timeouts, in forks too. By default it is the real time, which
   * fake timers do not affect.
   */
  clock?: Clock;
  /** Receives what is amiss in the folder, such as an unbuilt index, and the errors of sessions' callbacks. */
  log?(entry: LogEntry): void;
}

const RULES = {
  database: "string",
  user: "string",
  locale: "string",
  ctype: "string",
  version: integer(13, LATEST_VERSION),
  settings: "object",
  maxQueryBytes: "any",
  maxDatabaseBytes: "any",
  cacheBytes: integer(1),
  readableFolders: "strings",
  functions: "object",
  clock: "clock",
  log: "log",
} as const;
const SESSION_RULES = {
  database: "string",
  user: "string",
  onNotice: "function",
  onNotification: "function",
} as const;
/** The share of the heap that one statement may use by default. */
const QUERY_SHARE = 1 / 8;
const MAX_DEFAULT_CACHE_BYTES = 128 * 2 ** 20;

function defaultCacheBytes(maxDatabaseBytes: number): number {
  return Math.min(MAX_DEFAULT_CACHE_BYTES, maxDatabaseBytes / 4, heapGuard.limitBytes / 8);
}

/** Refuses options in place of the folder, and PGlite's way to name it. */
function checkPath(path: unknown, options: unknown): void {
  const isPath = path === undefined || typeof path === "string" || path instanceof URL;
  const hasDataDir = "dataDir" in Object(isPath ? options : path);
  if (isPath && !hasDataDir) return;
  const reason = hasDataDir
    ? 'unknown option "dataDir". Did you mean Engine.open(dataDir)?'
    : "the path must be a string or a URL. Did you mean Engine.open(undefined, options)?";
  throw new DatabaseError("bad_query", `Cannot use Engine.open(): ${reason}`);
}

/** Checks settings, and keeps them for all later sessions. */
function configure(cluster: Cluster, settings: NonNullable<EngineOptions["settings"]>): void {
  const { config } = cluster;
  for (const [written, given] of Object.entries(settings)) {
    const name = written.toLowerCase().replaceAll("-", "_");
    const value = String(given);
    const refused = refusedPartOf(name, value);
    if (refused !== undefined) throw unsupportedSetting(refused);

    using backend = cluster.first.connect();
    try {
      refuseSessionOnly(name);
      backend.settings.set(name, value, false);
      config.settings.set(name, value);
    } catch (error) {
      if (!(error instanceof SqlError)) throw error;
      const isOfItsVersion = versionHasSetting(config.version, name);
      if (isOfItsVersion !== false && isHarmless(name, config.version)) continue;

      const isLacking = error.code === "0A000" || error.code === "55P02" ||
        error.code === "42704" && isOfItsVersion;
      throw isLacking ? unsupportedSetting(`${name}=${value}`) : error;
    }
  }
}

function unsupportedSetting(what: string): SqlError {
  return new SqlError("0A000", `${what} is not supported; leave it out of the settings`);
}

/** The shared state behind each engine, for the server. */
export const clusters: WeakMap<Engine, Cluster> = new WeakMap();

let engineOfCluster: (cluster: Cluster) => Engine;

/** Returns the committed state of an engine in memory. No row is copied. */
export function imageOf(engine: Engine): ClusterImage {
  return clusters.get(engine)!.image();
}

/** Returns a fork of the engine that an image was taken of, with a clock of its own. */
export function engineFrom(image: ClusterImage, clock: Clock): Engine {
  return engineOfCluster(Cluster.from({ ...image, config: { ...image.config, clock } }));
}

/** Returns the settings that ALTER SYSTEM has stored. */
export function storedSettingsOf(engine: Engine): ReadonlyMap<string, string> {
  return clusters.get(engine)!.storedSettings;
}

/** Whether the first role has a password of its own, in place of the one that a server is started with. */
export function hasStoredPassword(engine: Engine): boolean {
  const { first, config } = clusters.get(engine)!;
  return findRole(first, config.user)?.password !== undefined;
}

/** Has `dblink` connect as it would in a container. Forks do not inherit this. */
export function confineLinks(engine: Engine, container: LinkContainer | undefined): void {
  clusters.get(engine)!.linkContainer = container;
}

/** Does what {@linkcode Engine.backup} does, and with `hasSlots` also copies the replication slots. */
export async function copyToFolder(
  engine: Engine,
  path: string | URL,
  { hasSlots }: { hasSlots: boolean },
): Promise<void> {
  if (existsSync(path) && readdirSync(path).length > 0) {
    throw new SqlError("58P02", `cannot back up to "${path}": the folder is not empty`);
  }
  const cluster = clusters.get(engine)!;
  const copy = cluster.fork(hasSlots);
  try {
    // After a failed write, what is left is durable, and a backup is what one wants most.
    const { folder } = cluster;
    if (!folder?.failure) await folder?.flushed;
    const { Folder } = await loadFolders();
    await Folder.copy(path, copy);
  } finally {
    await copy.close();
  }
}

/** A PostgreSQL-compatible database in this process. */
export class Engine implements AsyncDisposable {
  #session: LocalSession | undefined;
  #closing: Promise<void> | undefined;

  static {
    engineOfCluster = (cluster) => Engine.#of(cluster);
  }

  private constructor() {}

  static #of(cluster: Cluster): Engine {
    const engine = new Engine();
    clusters.set(engine, cluster);
    cluster.openLink = (needsPassword) => outsideTrace(() => openLocalLink(cluster, needsPassword));
    return engine;
  }

  get #cluster(): Cluster {
    return clusters.get(this)!;
  }

  /**
   * Opens the database in the folder `path`, which is created if necessary, or without a path a new one
   * in memory. The rows of a folder are read when they are needed. A folder of an earlier format is converted
   * first, which cannot be undone.
   *
   * @throws {SqlError} With code 55000 if the folder holds other data or a newer format, and XX001 if its
   * contents are at odds. The errors of `kv` pass through, such as that for a folder in use or a damaged file.
   * With code 42704 for an unknown setting, and 22023 for a setting's invalid value.
   * @throws {DatabaseError} With code `bad_query` for an option that is unknown or of the wrong type.
   * @throws {RangeError} For a limit that is not a positive number.
   */
  static async open(path?: string | URL, options: EngineOptions = {}): Promise<Engine> {
    const owner = "Engine.open()";
    checkPath(path, options);
    const {
      database = "postgres",
      user = "postgres",
      locale,
      ctype,
      version = BASE_VERSION,
      settings = {},
      maxQueryBytes = Math.floor(heapLimitBytes() * QUERY_SHARE),
      maxDatabaseBytes = heapGuard.limitBytes,
      cacheBytes = defaultCacheBytes(maxDatabaseBytes),
      readableFolders = [],
      functions = {},
      clock = systemClock,
      log,
    } = checkOptions(owner, options, RULES, POLICY);
    const isIcu = locale !== undefined && builtinLocale(locale)?.provider === "icu";
    for (const name of isIcu ? [ctype] : [locale, ctype]) {
      if (name === undefined || builtinLocale(name)?.provider === "libc") continue;
      const reason = `"${name}" is not a locale such as "en_US.UTF-8"`;
      throw new DatabaseError("bad_query", `Cannot use ${owner}: ${reason}`);
    }
    const cluster = new Cluster({
      database,
      user,
      locale,
      ctype,
      version,
      settings: new Map(),
      maxQueryBytes: checkLimit(owner, "maxQueryBytes", maxQueryBytes),
      maxDatabaseBytes: checkLimit(owner, "maxDatabaseBytes", maxDatabaseBytes),
      readableFolders: readableFolders.map((folder) => resolve(folder)),
      clock,
    });
    cluster.functions = new Map(Object.entries(functions));
    cluster.unknownNames.isConfigured = (options.database ?? options.user) !== undefined;
    cluster.log = log;
    configure(cluster, settings);
    if (path !== undefined) {
      const { Folder } = await loadFolders();
      cluster.folder = await Folder.open(path, cluster, { cacheBytes });
      for (const database of cluster.databases.values()) dropTemporary(database);
      await cluster.folder.upgrade(async () => {
        const { upgrade } = await importOutsideContext(() => import("./session/upgrade.ts"));
        return [...cluster.databases.values()].map(upgrade).every(Boolean);
      });
      const { placeRows } = await importOutsideContext(() => import("./session/misplaced_rows.ts"));
      for (const { name } of [...cluster.databases.values()].flatMap(placeRows)) {
        const message = `could not move the rows of "${name}" to their partitions: ` +
          "if it holds a unique key twice, delete one row and restart";
        cluster.log?.(logEntry("warn", message, {}, cluster.config.clock));
      }
    }
    const engine = Engine.#of(cluster);
    try {
      if (path !== undefined) refuseDoubledRole(cluster.first);
      for (const [signature, body] of cluster.functions) {
        await engine.createFunction(signature, body);
      }
      return engine;
    } catch (error) {
      await engine.close();
      throw error;
    }
  }

  /**
   * Saves what can be read of a damaged folder that nobody has open, so that it opens again. Rows may be
   * missing afterwards, and deleted ones may be back, so prefer a backup. Returns a message for each loss
   * that it has noticed. The old files go to the folder `lost`, and the rows and definitions that it
   * cannot place to the file `removed.jsonl`.
   *
   * @throws {SqlError} With code 55000 if the folder holds other data or a newer format. The errors of `kv`
   * pass through, such as that for a folder in use.
   */
  static async repair(path: string | URL): Promise<string[]> {
    await using scratch = await Engine.open();
    const { repairFolder } = await importOutsideContext(() => import("./session/repair.ts"));
    return await repairFolder(path instanceof URL ? fileURLToPath(path) : path, scratch.#cluster);
  }

  /**
   * Why the engine takes no more writes until it is opened again, such as a failed sync or a folder that was
   * deleted; `undefined` while it does. It is cheap enough for a health check.
   */
  get failure(): Error | undefined {
    const { folder } = this.#cluster;
    return folder?.failure ?? folder?.store.failure ?? folder?.pager.loss();
  }

  /** Runs a query in the engine's own session; see {@linkcode EngineSession.query}. */
  query<Row = Record<string, unknown>>(
    sql: string,
    params?: readonly unknown[],
    options?: QueryOptions,
  ): Promise<QueryResult<Row>> {
    try {
      return (this.#session ??= new LocalSession(this.#cluster.first)).query<Row>(
        sql,
        params,
        options,
      );
    } catch (error) {
      return Promise.reject(error);
    }
  }

  /**
   * Streams the rows of a query in a separate session, which starts with the role and the settings of the
   * engine's own; see {@linkcode EngineSession.stream}.
   */
  async *stream<Row = Record<string, unknown>>(
    sql: string,
    params?: readonly unknown[],
    options?: QueryOptions,
  ): AsyncGenerator<Row, void> {
    await using session = this.#similarSession();
    yield* session.stream<Row>(sql, params, options);
  }

  /**
   * Runs `run` in a transaction, which commits if it returns and rolls back if it throws. The transaction
   * has a separate session with the role and the settings of the engine's own, so other calls of
   * {@linkcode Engine.query} are not part of it.
   *
   * @throws {SqlError} With code 25P02 if `run` returns although one of its statements has failed.
   */
  async transaction<T>(
    run: (transaction: Pick<EngineSession, "query" | "stream">) => T | Promise<T>,
  ): Promise<T> {
    if (typeof run !== "function") throw new TypeError("transaction() takes a function");
    await using session = this.#similarSession();
    await session.query("BEGIN");
    const result = await run(session);
    if ((await session.query("COMMIT")).command === "ROLLBACK") {
      throw new SqlError("25P02", "the transaction was rolled back because a statement failed");
    }
    return result;
  }

  #similarSession(): LocalSession {
    const session = new LocalSession(this.#cluster.first);
    if (this.#session) session.backend.settings.inherit(this.#session.backend.settings);
    return session;
  }

  /**
   * Starts a session, which runs concurrently with all others.
   *
   * @throws {SqlError} With code 3D000 for an unknown database, and 28000 for a role that cannot log in.
   */
  session(options: SessionOptions = {}): EngineSession {
    options = checkOptions("session()", options, SESSION_RULES, POLICY);
    const cluster = this.#cluster;
    const { database, user } = options;
    if ((database ?? user) === undefined) return new LocalSession(cluster.first, options);
    const session = new LocalSession(
      cluster.database(database ?? cluster.config.database),
      options,
    );
    try {
      logIn(session.backend, user ?? cluster.config.user);
      return session;
    } catch (error) {
      session.backend.close();
      throw error;
    }
  }

  /**
   * Opens a connection that speaks the wire protocol, for the `stream` option of `pg` and the `socket`
   * option of postgres.js. It needs no network permission and no password.
   */
  socket(): Duplex {
    const socket = new LocalSocket();
    outsideTrace(() => serveClient(socket.peer, this.#cluster));
    return socket;
  }

  /**
   * From now on, and in forks too, a database that a `socket()` names and that does not exist never stands
   * for the first one. It is created as a copy of what the first one has now, so call this after the
   * migrations. If the engine was opened with `database` or `user`, unknown databases are refused.
   */
  separateDatabases(): void {
    this.#cluster.unknownNames.separate();
  }

  /**
   * Makes data of this process a read-only table of the first database, in place of an earlier one of that
   * name. Each scan reads the source anew. An iterable that is not an array or a set can be read once.
   *
   * @throws {TypeError} If the columns are not given and cannot be inferred.
   */
  attach(name: string, source: TableSource, options: AttachOptions = {}): Promise<void> {
    return attach(this.#cluster, name, source, options);
  }

  /**
   * Creates or replaces a function of the first database. `signature` is SQL as in CREATE FUNCTION, such as
   * `slug(title text) RETURNS text IMMUTABLE STRICT`. An error from `body` fails the statement: a `SqlError`
   * with its own code, anything else with 38000.
   */
  createFunction(signature: string, body: HostFunction): Promise<void> {
    return createFunction(this.#cluster, signature, body);
  }

  /**
   * Returns an independent engine in memory with everything that is committed. No row is copied. Its own
   * session starts with the role and the settings of this engine's, or only with the role if the search
   * path is empty, as it is after a script of `pg_dump`.
   */
  fork(): Engine {
    const copy = Engine.#of(this.#cluster.fork());
    const settings = this.#session?.backend.settings;
    if (settings?.state.current.size) {
      const followsDump = /^(?:"")?$/.test(settings.get("search_path"));
      copy.#session = new LocalSession(copy.#cluster.first);
      copy.#session.backend.settings.inherit(settings, followsDump ? "roles" : "all");
    }
    return copy;
  }

  /**
   * Copies all that is committed, in all databases, to a folder that {@linkcode Engine.open} opens.
   * Sessions go on meanwhile. The copy has no replication slots, whose clients would be ahead of it.
   *
   * @throws {SqlError} With code 58P02 if the folder exists and is not empty.
   */
  backup(path: string | URL): Promise<void> {
    return copyToFolder(this, path, { hasSlots: false });
  }

  /** Reads the engine's files and checks their checksums. Returns a message for each fault. */
  async verify(): Promise<string[]> {
    return await this.#cluster.folder?.verify() ?? [];
  }

  /** Ends all sessions, rolls back their open transactions, and closes the files. */
  async close(): Promise<void> {
    const cluster = this.#cluster;
    for (const database of cluster.databases.values()) database.isClosed = true;
    // `await pool.end()` of `pg` resolves before its Terminate messages have arrived.
    if (cluster.backends().some(({ client }) => client.terminated)) await turn();
    for (const backend of cluster.backends()) backend.close();
    await (this.#closing ??= cluster.close());
  }

  /** Closes the engine. */
  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }
}

// In a bundle, the ORM cannot load the engine by itself.
importedEngine.Engine = Engine;
