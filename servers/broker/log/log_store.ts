import { createHash } from "node:crypto";
import { resolve } from "@std/path";
import {
  type FileSystem,
  RealFileSystem,
  type StorageLock,
} from "../../../_internal/disk/file_system.ts";
import { commandLine } from "../../../_internal/cli/command_name.ts";
import { Inventory, INVENTORY_FILE } from "../../../_internal/disk/inventory.ts";
import { type Log, logEntry, safeLog } from "../../../_internal/log.ts";
import { type Clock, systemClock } from "../../../_internal/time.ts";
import { diskError, Files, readJson } from "./_files.ts";
import { guarded, openInventory } from "./_losses.ts";
import { repairLogFolder } from "./_repair.ts";
import { VolatileDisk } from "./_volatile_disk.ts";
import { BrokerLogError } from "./log_error.ts";
import { groupOf } from "./replication.ts";
import {
  addWitness,
  type LogContext,
  type LogMeta,
  SegmentLog,
  type SyncMode,
  WITNESS,
} from "./segment_log.ts";

/** Options of {@linkcode LogStore.open}, which the broker has checked. */
export interface LogStoreOptions {
  /** Default: `always`. */
  sync?: SyncMode | undefined;
  /** The size at which a log starts a new segment, at most 1 GiB. Default: 64 MiB, in memory 4. */
  segmentBytes?: number | undefined;
  /** The size of a store in memory, beyond which it acts like a full disk. Default: 1 GiB. */
  maxMemoryBytes?: number | undefined;
  /** Default: the real one. */
  fileSystem?: FileSystem | undefined;
  /** Default: the real one. */
  clock?: Clock | undefined;
  /** Whether the folder may be that of a cluster's member, which has a `member.json`. */
  isReplica?: boolean | undefined;
  /** Hears of torn tails and failed logs. */
  log?: Log | undefined;
}

const LOG_FOLDER = /^[\w.-]*-[0-9a-f]{24}$/;

/** Readable, yet distinct for any two names on a file system that ignores case. */
function folderOf(name: string): string {
  const hash = createHash("sha256").update(name).digest("hex").slice(0, 24);
  return `${name.replace(/[^\w.-]/g, "_").slice(0, 64)}-${hash}`;
}

function lockFolder(fileSystem: FileSystem, root: string, isReplica: boolean): StorageLock {
  if (!isReplica && fileSystem.list(root).includes("member.json")) {
    throw new BrokerLogError("in_use", `Cannot open ${root}: it belongs to a member of a cluster`);
  }
  const lock = fileSystem.lock(`${root}/LOCK`);
  if (typeof lock !== "number") return lock;
  const owner = lock > 0 ? `process ${lock}` : "another broker";
  throw new BrokerLogError("in_use", `Cannot open ${root}: it is in use by ${owner}`);
}

/** Named logs in a folder, or in memory. Opening it reads no segment. */
export class LogStore implements AsyncDisposable {
  readonly #context: LogContext;
  readonly #lock: StorageLock | undefined;
  /** The logs that were found and are not open yet. */
  readonly #found = new Map<string, LogMeta>();
  readonly #logs = new Map<string, SegmentLog>();
  readonly #groups = new Map<string, Set<string>>();
  /** Clients ask again and again, and each recovery would read a whole segment. */
  readonly #damaged = new Map<string, unknown>();
  #isReplica = false;
  #closed: Promise<void> | undefined;

  private constructor(context: LogContext, lock?: StorageLock) {
    this.#context = context;
    this.#lock = lock;
  }

  /**
   * Opens a store, in memory without a path.
   *
   * @throws {BrokerLogError} `in_use` if the folder has another owner, or `damaged` if a file
   * is missing or shorter than what was acknowledged.
   */
  static open(path?: string, options: LogStoreOptions = {}): LogStore {
    const { clock = systemClock, sync = "always", isReplica = false } = options;
    const log = safeLog(options.log);
    const warn = (message: string, details: object) =>
      log?.(logEntry("warn", message, { ...details }, clock));
    if (path === undefined) {
      const { maxMemoryBytes = 2 ** 30, segmentBytes = 2 ** 22 } = options;
      const files = new Files(new VolatileDisk(maxMemoryBytes));
      return new LogStore({ files, root: "memory", clock, sync: "never", segmentBytes, warn });
    }
    const { fileSystem = new RealFileSystem(), segmentBytes = 2 ** 26 } = options;
    const root = options.fileSystem ? path : resolve(path);
    fileSystem.makeDirectory(root);
    const lock = lockFolder(fileSystem, root, isReplica);
    const files = new Files(fileSystem);
    const store = new LogStore({ files, root, clock, sync, segmentBytes, warn }, lock);
    store.#isReplica = isReplica;
    try {
      const metas = store.#find();
      // Only the machine's own files can be deleted from outside.
      if (lock.isLost === undefined) return store;
      const isFirstTime = !fileSystem.list(root).includes(INVENTORY_FILE);
      const inventory = openInventory({ files, fileSystem, root, metas }, lock, log);
      store.#context.inventory = inventory;
      for (const [entry, { name }] of isFirstTime ? metas : []) {
        addWitness(files, `${root}/${entry}`, name);
      }
      files.disk = guarded(fileSystem, inventory);
    } catch (error) {
      lock.release();
      throw store.#withAdvice(diskError(`open ${root}`, error));
    }
    return store;
  }

  /**
   * Makes a damaged folder usable again, with the records that are left. Each segment is cut at its first damage, and
   * kept whole in the folder `lost`. Offsets that were lost at the end of a log are given out again.
   *
   * @returns A sentence for each loss and each change.
   * @throws {BrokerLogError} `in_use` if the folder is open or belongs to a member of a cluster; `io_error` if it has no logs.
   */
  static repair(path: string): string[] {
    const [root, fileSystem] = [resolve(path), new RealFileSystem()];
    const entries = new Set(
      fileSystem.list(root).map((entry) => entry.replace(/\.exists$/, ""))
        .filter((entry) => LOG_FOLDER.test(entry)),
    );
    if (entries.size === 0) throw diskError(`repair ${root}`, "it has no logs");
    const lock = lockFolder(fileSystem, root, false);
    try {
      const files = new Files(fileSystem);
      const changes = Inventory.losses({ folder: root })
        .map(({ path, reason }) => `${path}: ${reason}`);
      for (const entry of entries) {
        changes.push(
          ...repairLogFolder(files, `${root}/${entry}`, (name) => folderOf(name) === entry),
        );
      }
      Inventory.discard(root);
      fileSystem.syncDirectory(root);
      return changes;
    } catch (error) {
      throw diskError(`repair ${root}`, error);
    } finally {
      lock.release();
    }
  }

  /** Why no log takes writes any more: the folder was deleted or replaced. It is cheap enough for a health check. */
  get failure(): BrokerLogError | undefined {
    const reason = this.#closed ? undefined : this.#context.inventory?.vanished();
    return reason === undefined ? undefined : diskError("write", reason);
  }

  /** @internal Throws if the folder was deleted or replaced by now. Call it before writing a file beside the logs. */
  checkFolder(): void {
    const reason = this.#context.inventory?.vanished(true);
    if (reason !== undefined) throw diskError("write", reason);
  }

  /** @internal The way out of damage to this store's folder, as a sentence. */
  get advice(): string {
    const repair = `run "${commandLine("broker repair")} ${this.#context.root}"`;
    return this.#isReplica
      ? "Replace the folder with a copy of another broker's, and start with --from-copy. If none is " +
        `left, delete member.json and ${repair} to go on as a single broker`
      : `Restore the file, or ${repair} to go on with what is left`;
  }

  #withAdvice(error: BrokerLogError): BrokerLogError {
    if (error.code !== "damaged") return error;
    return new BrokerLogError("damaged", `${error.message}. ${this.advice}`, { cause: error });
  }

  /** Returns the `meta` of each folder. */
  #find(): Map<string, LogMeta> {
    const { files, root } = this.#context;
    const entries = files.disk.list(root);
    const expected = new Set(
      entries.filter((entry) => entry.endsWith(WITNESS))
        .map((entry) => entry.slice(0, -WITNESS.length)),
    );
    const metas = new Map<string, LogMeta>();

    // A crash may have left names unsynced, which recovery and new appends will rely on.
    files.disk.syncDirectory(root);
    for (const entry of entries.filter((entry) => LOG_FOLDER.test(entry))) {
      const folder = `${root}/${entry}`;
      files.disk.syncDirectory(folder);
      const names = files.disk.list(folder);
      if (names.includes("deleted") || names.every((name) => name.endsWith(".tmp"))) {
        this.#erase(folder);
        continue;
      }
      const meta = readJson<LogMeta>(files, `${folder}/meta`);
      if (meta === undefined) {
        const reason = "it is missing, damaged, or from a newer version";
        throw new BrokerLogError("damaged", `Cannot read ${folder}/meta: ${reason}`);
      }
      this.#found.set(meta.name, meta);
      this.#note(meta.name);
      metas.set(entry, meta);
      if (!expected.delete(entry)) addWitness(files, folder, meta.name);
    }
    const [lost] = [...expected].filter((entry) => LOG_FOLDER.test(entry));
    if (lost === undefined) return metas;
    throw new BrokerLogError("damaged", `Cannot read ${root}/${lost}: it is missing`);
  }

  /** A folder whose `meta` has become `deleted` loses that file last. */
  #erase(folder: string): void {
    const { files } = this.#context;
    for (const name of files.disk.list(folder)) {
      if (name !== "deleted") files.remove(`${folder}/${name}`);
    }
    files.disk.syncDirectory(folder);
    files.remove(`${folder}/deleted`);
    files.disk.syncDirectory(folder);
    files.disk.removeDirectory(folder);
  }

  /** Returns the names of the logs that are on disk or open. */
  names(): string[] {
    return [...this.#found.keys(), ...this.#logs.keys()];
  }

  /** Returns those of one group of {@linkcode Replication}. */
  namesIn(group: string): string[] {
    return [...this.#groups.get(group) ?? []];
  }

  #note(name: string): void {
    const group = groupOf(name);
    this.#groups.set(group, (this.#groups.get(group) ?? new Set<string>()).add(name));
  }

  /**
   * Returns a log, always the same object. The first call recovers it; an unknown one is empty.
   *
   * @throws {BrokerLogError} `damaged` if bytes that were once durable are wrong.
   */
  log(name: string): SegmentLog {
    let log = this.#logs.get(name);
    if (log !== undefined) return log;
    if (this.#closed) throw new BrokerLogError("closed", `Cannot use ${name}: the store is closed`);
    const folder = `${this.#context.root}/${folderOf(name)}`;
    if (this.#damaged.has(name)) throw this.#damaged.get(name);
    try {
      log = new SegmentLog(this.#context, name, folder, this.#found.get(name));
    } catch (cause) {
      const error = this.#withAdvice(cause as BrokerLogError);
      if (error.code === "damaged") this.#damaged.set(name, error);
      this.#context.warn("cannot open a log", { name, error });
      throw error;
    }
    this.#found.delete(name);
    this.#logs.set(name, log);
    this.#note(name);
    return log;
  }

  /** Deletes a log durably. Its name then stands for a new, empty one. */
  delete(name: string): void {
    const { files, files: { disk }, root } = this.#context;
    const folder = `${root}/${folderOf(name)}`;
    this.#logs.get(name)?.close();
    this.#logs.delete(name);
    this.#found.delete(name);
    this.#damaged.delete(name);
    const group = this.#groups.get(groupOf(name));
    if (group?.delete(name) && group.size === 0) this.#groups.delete(groupOf(name));
    try {
      files.remove(folder + WITNESS);
      const names = disk.list(folder);
      if (!names.includes("meta")) return;
      this.#context.inventory?.forget(names.map((file) => `${folderOf(name)}/${file}`));
      disk.syncDirectory(root);
      disk.rename(`${folder}/meta`, `${folder}/deleted`);
      disk.syncDirectory(folder);
      this.#erase(folder);
    } catch (error) {
      throw diskError(`delete ${name}`, error);
    }
  }

  /** Deletes the logs of a group. */
  deleteGroup(group: string): void {
    for (const name of this.namesIn(group)) this.delete(name);
  }

  /** Syncs every log, whatever the store's mode. */
  async sync(): Promise<void> {
    for (const log of [...this.#logs.values()]) {
      await log.sync().catch((error) => {
        if (this.#logs.get(log.name) === log) throw error;
      });
    }
  }

  /** Syncs and closes all logs, and gives up the folder. */
  close(): Promise<void> {
    return this.#closed ??= (async () => {
      const logs = [...this.#logs.values()];
      await Promise.allSettled(logs.map((log) => log.flush().then(() => log.sync())));
      for (const log of logs) log.close();
      this.#context.inventory?.close();
      this.#lock?.release();
    })();
  }

  /** Calls {@linkcode LogStore.close}. */
  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }
}
