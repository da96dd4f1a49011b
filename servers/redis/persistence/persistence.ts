/**
 * A server's persistence: snapshots and the append-only set, one job at a time.
 *
 * Snapshots are RDB files that appear under their name when they are whole; every rename is preceded by a sync of
 * the file and followed by one of the folder. The names that are written are locked against other servers.
 */
import { KindError } from "../../../_internal/coded_error.ts";
import { type Clock, systemClock } from "../../../_internal/time.ts";
import { callSafely } from "../../../_internal/call_safely.ts";
import { makePrivateFolder } from "../../../_internal/disk/private_files.ts";
import { type AclFileHost, userLines } from "../acl/file.ts";
import { adviseDatabases } from "./aof_reader.ts";
import { AppendOnly, type AppendOnlyHost, type LoadedBase } from "./append_only.ts";
import { type Db, sizeOfValue } from "../_db.ts";
import { digestOf, digestOfKey } from "../data/digest.ts";
import { DataFolder } from "./data_folder.ts";
import { repairAdvice } from "./repair.ts";
import { RdbError } from "../rdb/reader.ts";
import { DamageError, exists, type Files, reasonOf, SYSTEM_FILES } from "./files.ts";
import { type ImageHost, type ImageTarget, ImageWriter } from "./image.ts";
import { fileSpool, memorySpool, type Spool } from "./spool.ts";
import { rewriteConfig } from "../_config_rewrite.ts";
import { quote } from "../_quote.ts";
import { decodeText } from "../../../_internal/decode_text.ts";
import { type RdbSink, readRdb, readRdbInParts } from "../rdb/file.ts";
import { turn } from "../../../_internal/event_loop.ts";
import { CommandError } from "../data/values.ts";
import type { Access } from "../_access.ts";
import type { Admission } from "../_admission.ts";
import type { Functions } from "../scripting/functions.ts";
import type { Effect } from "../_effects.ts";
import { TO_FOLLOWERS } from "../_flags.ts";
import type { Memory } from "../_memory.ts";

/** How long a job that failed waits before the clock starts it again. */
const RETRY_MS = 5_000;

/** The parts of the engine that persistence needs. */
export interface PersistenceHost extends AppendOnlyHost, Omit<ImageHost, "memory"> {
  readonly clock: Clock;
  dirty: number;
  logSeldom(message: string): void;
  readonly onSave: (() => void) | undefined;
  readonly isReplica: boolean;
  readonly tracking: { invalidateAll(): void };
  readonly replication: ImageHost["replication"] & {
    restore(fields: ReadonlyMap<string, string>, deletions: readonly Effect[]): void;
  };
  readonly access: Pick<Access, "lfu">;
  readonly admission: Pick<Admission, "folderFault" | "saveFailed" | "sinkFault">;
  readonly functions: Pick<Functions, "flush" | "load" | "sources">;
  readonly memory: Pick<Memory, "checkBuilt" | "checkLoad" | "used">;
  readonly acl: AclFileHost["acl"] & AppendOnlyHost["acl"];
}

interface SinkOptions {
  /** Whether keys may replace those that are there already. */
  merge?: boolean;
  /** Whether the commands of a log follow the image. */
  isBase?: boolean;
  /** Receives the auxiliary fields. */
  fields?: Map<string, string>;
  onExpired?: (db: number, key: string) => void;
}

/** The files of a server. */
export class Persistence {
  /** Time of the last snapshot, epoch seconds. */
  lastSave: number;
  readonly #aof: AppendOnly;
  readonly #images: ImageWriter;
  readonly #folder: DataFolder;
  #lastStatus = "ok";
  #dirtyAtSave = 0;
  #running: Promise<void> | null = null;
  #runningKind: "rdb" | "aof" | "" = "";
  #runningSince = 0;
  #lastSeconds = { rdb: -1, aof: -1 };
  #scheduledRewrite = false;
  #scheduledSave = false;
  #stop = false;
  /** Raised to drop the job that is running. */
  #generation = 0;
  #lastTry = 0;
  #lastRewriteTry = 0;
  #saves = 0;
  #rewrites = 0;
  #rewriteStatus = "ok";
  #loaded = 0;
  #loadedExpired = 0;

  /**
   * @param engine The server's state.
   * @param enabled Whether files are read and written at all.
   * @param files The file system.
   */
  constructor(
    readonly engine: PersistenceHost,
    readonly enabled: boolean,
    readonly files: Files = SYSTEM_FILES,
  ) {
    this.lastSave = Math.floor(engine.now / 1000);
    this.#folder = new DataFolder(files);
    this.#images = new ImageWriter(engine, this.#folder.files);
    this.#aof = new AppendOnly(
      engine,
      this.#folder,
      this.#images,
      (bytes, path) => this.#loadBase(bytes, path),
    );
  }

  get #snapshotPath(): string {
    return `${this.engine.config.path("dir")}/${this.engine.config.path("dbfilename")}`;
  }

  /** Reads what the configuration names. @throws {Error} when a file is damaged or in use. */
  open(onLoading?: (commands: number) => void, refusesLoneSnapshot = false): void {
    if (!this.enabled) return;
    const { engine } = this;
    if (refusesLoneSnapshot && this.#hasLoneSnapshot) {
      throw new Error(
        `Cannot use ${
          engine.config.path("dir")
        } as a data folder: it has a snapshot and no append-only ` +
          `file. Start with "dir" (--dir) once, and send CONFIG SET appendonly yes`,
      );
    }
    const warn = (error: unknown) => engine.log("warning", `onLoading failed: ${reasonOf(error)}`);
    try {
      this.#load(onLoading && ((commands) => callSafely(() => onLoading(commands), warn)));
    } catch (error) {
      if (!(error instanceof DamageError)) throw error;
      throw new KindError("corrupt", `${error.message}. ${repairAdvice(engine.config)}`, {
        cause: error,
      });
    }
  }

  /** Whether the data is only in a snapshot, which `appendonly` ignores, as in Redis, and then overwrites. */
  get #hasLoneSnapshot(): boolean {
    const { config } = this.engine;
    const isThere = (name: string) => exists(`${config.path("dir")}/${config.path(name)}`);
    return config.yes("appendonly") && isThere("dbfilename") && !isThere("appenddirname") &&
      !isThere("appendfilename");
  }

  #load(onLoading?: (commands: number) => void): void {
    const path = this.#snapshotPath;
    const warn = (message: string) => this.engine.log("warning", message);
    makePrivateFolder(this.engine.config.path("dir"));
    this.#folder.lockSnapshot(path);
    this.#images.removeLeftovers(path);
    if (this.engine.config.yes("appendonly")) {
      this.#prepareAof();
      this.#folder.openInventory((each) => this.#aof.needs(each), warn);
      this.#aof.open(onLoading);
      return;
    }
    this.#folder.openInventory((each) => each === path, warn);
    if (!exists(path)) return;
    const fields = new Map<string, string>();
    const deletions: Effect[] = [];
    const onExpired = (db: number, key: string): void => {
      if (fields.has("repl-id")) deletions.push({ db, args: ["DEL", key], to: TO_FOLLOWERS });
    };
    this.#loadImage(Deno.readFileSync(path), path, this.#sink({ fields, onExpired }));
    this.engine.replication.restore(fields, deletions);
    this.#recordSnapshot();
  }

  /** A snapshot that is cut short does not load, so the inventory only asks that it exists. */
  #recordSnapshot(): void {
    this.#folder.record("synced", this.#snapshotPath, 0);
  }

  /** Locks the append-only set when it is used for the first time. */
  #prepareAof(): void {
    this.#folder.lockSet(this.#aof.path);
    this.#aof.prepare();
  }

  /** Returns what stores the contents of an image. */
  #sink({ merge = false, isBase = false, fields, onExpired }: SinkOptions): RdbSink {
    const { engine } = this;
    return {
      field: (name, value) => void fields?.set(name, value),
      library: (source) => void engine.functions.load(source, merge),
      key: (index, key, value, expiry, idle, frequency) => {
        const db = engine.dbs[index];
        if (db === undefined) throw new Error(adviseDatabases(engine.config, index));
        // A replica keeps expired keys, since its primary may yet extend them. So may a log.
        if (expiry !== -1 && expiry <= engine.now && !engine.isReplica && !isBase) {
          this.#loadedExpired++;
          return onExpired?.(index, key);
        }
        if (!merge && db.dict.has(key)) throw new Error(`the key ${quote(key)} is there already`);
        engine.memory.checkBuilt(sizeOfValue(value));
        this.#loaded++;
        db.put(key, value);
        if (expiry !== -1) db.setExpiry(key, expiry);
        const at = db.dict.find(key);
        if (idle >= 0 && !engine.access.lfu) {
          db.dict.meta![at] = Math.max(0, Math.floor(engine.now / 1000) - idle);
        }
        if (frequency >= 0 && engine.access.lfu) {
          db.dict.meta![at] = (db.dict.meta![at]! & ~0xff | frequency) >>> 0;
        }
      },
    };
  }

  /** Returns a place for a primary's snapshot while it arrives. */
  spool(): Spool {
    if (!this.enabled) return memorySpool();
    return fileSpool(this.#folder.files, this.#images.temporary(this.#snapshotPath));
  }

  /**
   * Replaces all data by a primary's snapshot, and returns its fields. Clients get `LOADING` meanwhile.
   *
   * @throws {Error} when it is damaged or too large. The databases are empty then, and the files unchanged.
   */
  async replaceData(spool: Spool): Promise<ReadonlyMap<string, string>> {
    const { engine } = this;
    const fields = new Map<string, string>();
    engine.loading = true;
    try {
      this.#generation++;
      await this.#running;
      this.#clear();
      engine.tracking.invalidateAll();
      const isChecked = engine.config.yes("rdbchecksum");
      for (const _ of readRdbInParts(spool.read, this.#sink({ fields }), isChecked)) {
        await turn();
      }
    } catch (error) {
      this.#clear();
      throw error;
    } finally {
      engine.loading = false;
    }
    engine.dirty++;
    if (this.enabled && engine.config.yes("appendonly")) {
      this.#aof.close();
      this.#aof.turnOn();
    }
    return fields;
  }

  #clear(): void {
    for (const db of this.engine.dbs) db.clear();
    this.engine.functions.flush();
  }

  #loadBase(bytes: Uint8Array, path: string): LoadedBase {
    const fields = new Map<string, string>();
    let isFromRedis = false;
    const sizeBytes = this.#loadImage(bytes, path, {
      ...this.#sink({ fields, isBase: true }),
      sizeHint() {
        isFromRedis = true;
      },
    });
    return { sizeBytes, fields, isFromRedis };
  }

  #loadImage(bytes: Uint8Array, path: string, sink: RdbSink): number {
    const { engine } = this;
    engine.loading = true;
    try {
      return readRdb(bytes, sink, engine.config.yes("rdbchecksum"));
    } catch (error) {
      const Failure = error instanceof RdbError ? DamageError : Error;
      throw new Failure(`Cannot load ${path}: ${(error as Error).message}`, { cause: error });
    } finally {
      engine.loading = false;
    }
  }

  /** Runs the periodic work. */
  tick(): void {
    const { engine } = this;
    if (!this.enabled) return;
    this.#aof.tick();
    this.#checkFolder();
    if (this.#running !== null || engine.admission.folderFault !== "") return;
    if (this.#scheduledRewrite) {
      this.#scheduledRewrite = false;
      this.rewriteAof();
    } else if (this.#scheduledSave) {
      this.#scheduledSave = false;
      this.backgroundSave(false);
    } else if (
      (this.#aof.isOvergrown || this.#aof.poisoned) &&
      (this.#rewriteStatus === "ok" || engine.now - this.#lastRewriteTry > RETRY_MS)
    ) this.rewriteAof();
    else if (this.#isSaveDue()) this.backgroundSave(false);
  }

  #checkFolder(): void {
    const { admission } = this.engine;
    const loss = this.#folder.loss(this.#aof.active);
    if (loss === undefined) this.#aof.checkPresence();
    else if (admission.folderFault === "") {
      this.engine.log("warning", `${loss}. Writes are refused.`);
    }
    admission.folderFault = loss ?? "";
  }

  #isSaveDue(): boolean {
    const { engine } = this;
    if (this.#lastStatus !== "ok" && engine.now - this.#lastTry <= RETRY_MS) return false;
    const points = engine.config.text("save").split(" ");
    const changes = engine.dirty - this.#dirtyAtSave;
    for (let i = 0; i + 1 < points.length; i += 2) {
      if (
        changes >= Number(points[i + 1]) && engine.now / 1000 - this.lastSave >= Number(points[i])
      ) return true;
    }
    return false;
  }

  #requireFiles(): void {
    if (!this.enabled) {
      throw new CommandError("ERR this server was started without a folder for its files");
    }
  }

  /** Accepts a request to save on a server in memory, since applications send these in passing and wait for them. */
  #saveNothing(reply: string): string {
    this.lastSave = Math.floor(this.engine.now / 1000);
    this.engine.logSeldom("Nothing was saved, since this server has no folder for its files");
    return reply;
  }

  #saveInMemory(reply: string): string {
    if (this.engine.onSave === undefined) return this.#saveNothing(reply);
    this.engine.onSave();
    this.lastSave = Math.floor(this.engine.now / 1000);
    return reply;
  }

  /** Whether the server saves when it ends: there are save points. */
  get savesAtEnd(): boolean {
    return this.enabled && this.engine.config.text("save") !== "";
  }

  /** SAVE. @throws the reply. */
  save(): void {
    if (!this.enabled) return void this.#saveInMemory("OK");
    if (this.#runningKind === "rdb") {
      throw new CommandError("ERR Background save already in progress");
    }
    this.#saveNow();
  }

  #saveNow(): void {
    try {
      this.#images.writeNow(this.#snapshotPath, false);
    } catch (error) {
      this.#failed(error);
      throw new CommandError(`ERR the snapshot could not be written: ${reasonOf(error)}`);
    }
    this.#saved(this.engine.dirty);
  }

  /** Drops a job in the background and makes the append-only file durable. @throws {Error} when it cannot be. */
  async prepareEnd(): Promise<void> {
    if (this.#running !== null) {
      this.#generation++;
      await this.#running;
    }
    if (!await this.#aof.finish()) throw new Error(this.engine.admission.sinkFault);
  }

  /** The last snapshot. A folder that somebody has removed needs none. @throws the reply of SAVE. */
  saveAtEnd(): void {
    const dir = this.engine.config.path("dir");
    if (this.enabled && !this.#folder.isSame) {
      return this.engine.log("verbose", `Nothing is saved: the folder ${dir} was removed`);
    }
    // Only the lock file may be gone.
    this.#moveLock();
    this.save();
  }

  /** FLUSHALL: where snapshots are configured, one of the empty databases replaces the last at once. */
  flushed(): void {
    if (!this.savesAtEnd) return;
    if (this.#runningKind === "rdb") this.#generation++;
    try {
      this.#saveNow();
    } catch {
      // It is logged, and the clock tries again.
    }
  }

  #saved(dirty: number): void {
    this.lastSave = Math.floor(this.engine.clock.now() / 1000);
    this.#dirtyAtSave = dirty;
    this.#lastStatus = "ok";
    this.#saves++;
    this.#recordSnapshot();
    this.engine.admission.saveFailed = "";
    this.engine.log("notice", "The snapshot is saved");
  }

  #failed(error: unknown): void {
    this.#lastStatus = "err";
    this.#lastTry = this.engine.now;
    const reason = reasonOf(error);
    this.engine.admission.saveFailed = this.engine.config.text("save") === "" ? "" : reason;
    this.engine.log(
      "warning",
      `The snapshot ${this.#snapshotPath} could not be written: ${reason}`,
    );
  }

  /** BGSAVE. @throws the reply. */
  backgroundSave(schedule: boolean): string {
    if (!this.enabled) return this.#saveInMemory("Background saving started");
    if (this.#runningKind === "rdb") {
      throw new CommandError("ERR Background save already in progress");
    }
    if (this.#runningKind === "aof") {
      if (!schedule) {
        throw new CommandError(
          "ERR Another child process is active (AOF?): can't BGSAVE right now. BGSAVE " +
            "SCHEDULE waits for its turn.",
        );
      }
      this.#scheduledSave = true;
      return "Background saving scheduled";
    }
    const dirty = this.engine.dirty;
    this.#run("rdb", async (dropped) => {
      try {
        const done = await this.#images.write(this.#snapshotPath, false, () => {}, dropped);
        if (done) this.#saved(dirty);
      } catch (error) {
        this.#failed(error);
      }
    });
    return "Background saving started";
  }

  /** Sends an image to somebody who follows, once no other is being written. */
  async image(target: ImageTarget): Promise<boolean> {
    while (this.#running !== null || this.engine.suspension.isActive) {
      await (this.#running ?? turn());
    }
    let isWhole = false;
    this.#run("rdb", async (dropped) => {
      isWhole = await this.#images.stream(false, {
        ...target,
        dropped: () => dropped() || target.dropped(),
      });
    });
    await this.#running;
    return isWhole;
  }

  #run(kind: "rdb" | "aof", job: (dropped: () => boolean) => Promise<void>): void {
    const generation = this.#generation;
    this.#runningKind = kind;
    this.#runningSince = systemClock.monotonic();
    this.#running = job(() => this.#stop || generation !== this.#generation).then(() => {
      this.#lastSeconds[kind] = Math.round((systemClock.monotonic() - this.#runningSince) / 1000);
      this.#running = null;
      this.#runningKind = "";
      this.engine.snapshot = null;
    });
  }

  /** BGREWRITEAOF. @throws the reply. */
  rewriteAof(): string {
    if (!this.enabled) return this.#saveNothing("Background append only file rewriting started");
    if (this.#runningKind === "aof") {
      throw new CommandError("ERR Background append only file rewriting already in progress");
    }
    if (this.#running !== null) {
      this.#scheduledRewrite = true;
      return "Background append only file rewriting scheduled";
    }
    this.#run("aof", async (dropped) => {
      this.#lastRewriteTry = this.engine.now;
      try {
        if (!this.#aof.active) this.#prepareAof();
        if (await this.#aof.rewrite(dropped)) this.#rewrites++;
        this.#rewriteStatus = "ok";
      } catch (error) {
        this.#rewriteStatus = "err";
        this.engine.log("warning", `The AOF file could not be rewritten: ${reasonOf(error)}`);
      }
    });
    return "Background append only file rewriting started";
  }

  /** Takes a parameter over that was changed while running. @throws the reply. */
  configChanged(name: string): void {
    if (name === "dbfilename" || name === "dir") this.#moveLock();
    if (name !== "appendonly" || !this.enabled) return;
    const wanted = this.engine.config.yes("appendonly");
    if (wanted === this.#aof.active) return;
    // A rewrite that began before does not know of the change.
    if (this.#runningKind === "aof") this.#generation++;
    if (!wanted) return this.#aof.close();
    try {
      this.#prepareAof();
      this.#aof.turnOn();
    } catch (error) {
      throw new CommandError(`ERR Unable to turn on AOF: ${reasonOf(error)}`);
    }
  }

  /** Locks the snapshot under its new name. @throws the reply. */
  #moveLock(): void {
    if (this.enabled) this.#folder.lockSnapshot(this.#snapshotPath);
  }

  /** DEBUG RELOAD. @throws the reply. */
  reload(options: { save: boolean; flush: boolean; merge: boolean }): void {
    this.#requireFiles();
    if (options.save) this.save();
    if (options.flush) this.#clear();
    try {
      const bytes = Deno.readFileSync(this.#snapshotPath);
      this.#loadImage(bytes, this.#snapshotPath, this.#sink({ merge: options.merge }));
    } catch (error) {
      this.engine.log("warning", (error as Error).message);
      throw new CommandError("ERR Error trying to load the RDB dump, check server logs.");
    }
  }

  /** DEBUG LOADAOF. @throws the reply. */
  reloadAof(): void {
    this.#requireFiles();
    if (!this.#aof.active) throw new CommandError("ERR there is no append-only file");
    this.#aof.tick();
    this.#clear();
    this.#aof.load();
  }

  /** CONFIG REWRITE. @throws the reply. */
  rewriteConfig(path: string, excluded: readonly string[]): void {
    if (path === "") throw new CommandError("ERR The server is running without a config file");
    const { engine } = this;
    try {
      const old = exists(path) ? decodeText(Deno.readFileSync(path), path) : "";
      this.#folder.files.replaceContents(
        path,
        rewriteConfig(old, engine.config, userLines(engine), excluded),
      );
    } catch (error) {
      throw new CommandError(`ERR Rewriting config file: ${reasonOf(error)}`);
    }
  }

  /** Fields of INFO. */
  info(): Record<string, string | number> {
    const seconds = Math.round((systemClock.monotonic() - this.#runningSince) / 1000);
    const aof = this.#aof;
    // A folder that was moved back a moment ago must not look like a log that cannot be written.
    if (this.engine.admission.folderFault !== "") this.#checkFolder();
    const { folderFault, sinkFault } = this.engine.admission;
    return {
      rdb_changes_since_last_save: this.engine.dirty - this.#dirtyAtSave,
      rdb_bgsave_in_progress: this.#runningKind === "rdb" ? 1 : 0,
      rdb_last_save_time: this.lastSave,
      rdb_last_bgsave_status: this.#lastStatus,
      rdb_last_bgsave_time_sec: this.#lastSeconds.rdb,
      rdb_current_bgsave_time_sec: this.#runningKind === "rdb" ? seconds : -1,
      rdb_saves: this.#saves,
      rdb_last_cow_size: 0,
      rdb_last_load_keys_expired: this.#loadedExpired,
      rdb_last_load_keys_loaded: this.#loaded,
      aof_enabled: aof.active ? 1 : 0,
      aof_rewrite_in_progress: this.#runningKind === "aof" ? 1 : 0,
      aof_rewrite_scheduled: this.#scheduledRewrite ? 1 : 0,
      aof_last_rewrite_time_sec: this.#lastSeconds.aof,
      aof_current_rewrite_time_sec: this.#runningKind === "aof" ? seconds : -1,
      aof_last_bgrewrite_status: this.#rewriteStatus,
      aof_rewrites: this.#rewrites,
      aof_last_write_status: sinkFault === "" && folderFault === "" ? "ok" : "err",
      aof_last_cow_size: 0,
      module_fork_in_progress: 0,
      module_fork_last_cow_size: 0,
      ...(aof.active
        ? {
          aof_current_size: aof.size,
          aof_base_size: aof.baseSize,
          aof_pending_rewrite: 0,
          aof_buffer_length: aof.pendingBytes,
          aof_pending_bio_fsync: 0,
          aof_delayed_fsync: 0,
        }
        : {}),
    };
  }

  /** DEBUG DIGEST. */
  digest(keys: string[] | undefined, db: Db): string[] {
    return keys === undefined
      ? [digestOf(this.engine.dbs)]
      : keys.map((key) => digestOfKey(db, key));
  }

  /** Ends what runs in the background. */
  async finish(): Promise<void> {
    this.#stop = true;
    await this.#running;
    await this.#aof.finish();
  }

  /** Closes the files and gives their locks back. */
  close(): void {
    this.#aof.close();
    this.#folder.close();
  }
}
