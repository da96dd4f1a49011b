/**
 * The append-only set of Redis 7: a folder with a manifest, one base (an RDB file) and incremental files of
 * commands.
 *
 * A rewrite opens a new incremental file, writes a new base from a snapshot of that moment, then replaces the
 * manifest. A write that fails is cut back and tried again by the clock, and writes of clients are refused until
 * it succeeds. After a sync that fails nobody knows what the disk holds, so nothing more is written to that file:
 * only a rewrite, which leaves it behind, ends that.
 */
import { existsSync } from "node:fs";
import { dirname } from "@std/path";
import { RealFileSystem } from "../../../_internal/disk/file_system.ts";
import { copyToLost } from "../../../_internal/disk/lost_folder.ts";
import { systemClock } from "../../../_internal/time.ts";
import type { Effect, Effects, EffectSink } from "../_effects.ts";
import type { DataFolder } from "./data_folder.ts";
import { type AofFile, AofManifest } from "./aof_manifest.ts";
import {
  AofError,
  countCommands,
  hasPreamble,
  replayAof,
  ReplayError,
  type ReplayHost,
  SKIP_PARAMETER,
} from "./aof_reader.ts";
import { DamageError, exists, type Files, reasonOf, writeAll } from "./files.ts";
import type { ImageWriter } from "./image.ts";
import { endOfLog, type LegacyHost, LegacyReplay } from "./_legacy_replay.ts";
import { LOG_VERSION_FIELD } from "./snapshot.ts";
import { EffectBuffer } from "../_effect_buffer.ts";
import type { Config } from "../_config.ts";
import type { Admission } from "../_admission.ts";
import type { Output } from "../_output.ts";
import type { Timing } from "../_timing.ts";

/** Effects that are collected before they are written. */
const BUFFER_BYTES = 1 << 20;
/** Writes between two ticks that enter the inventory at once. Entering each doubles the CPU time of a lone SET. */
const RECORDS_PER_TICK = 32;

/** The parts of the engine that the append-only file needs. */
export interface AppendOnlyHost extends ReplayHost, Pick<LegacyHost, "clock"> {
  readonly isReplica: boolean;
  readonly config: Config;
  readonly admission: Pick<Admission, "sinkFault">;
  readonly effects: Pick<Effects, "flush" | "sink">;
  readonly timing: Pick<Timing, "latencyThreshold" | "recordLatency">;
  readonly output: ReplayHost["output"] & Pick<Output, "beforeFlush">;
}

/** The RDB image with which a set begins. */
export interface LoadedBase {
  readonly sizeBytes: number;
  /** Its auxiliary fields. */
  readonly fields: ReadonlyMap<string, string>;
  /** Whether Redis wrote it. The fields cannot tell, since this server writes the same ones. */
  readonly isFromRedis: boolean;
}

/** The append-only set of a server. */
export class AppendOnly implements EffectSink {
  readonly progress = { appended: 0, synced: 0 };
  #manifest!: AofManifest;
  readonly files: Files;
  #fd = -1;
  /** The path of the file that is written. */
  #incrementPath = "";
  readonly #pending: EffectBuffer = new EffectBuffer();
  /** Whether effects were added since the last attempt to write. */
  #added = false;
  #unsynced = false;
  #lastSync = 0;
  /** A sync that runs beside the server: everysec. */
  #syncing: Promise<void> | null = null;
  /** Bytes of the file that is written, all of them whole commands. */
  #length = 0;
  /** Writes since the last tick. */
  #writes = 0;
  #size = 0;
  #baseSize = 0;
  /** Whether a sync failed: what the disk holds is unknown. */
  #poisoned = false;
  /** Is set while the base has keys with deadlines, and its log may lack their deletions. */
  #legacy: LegacyReplay | undefined;
  /** Whether the base has keys with deadlines, and lacks the log's version. */
  #needsUpgrade = false;

  /**
   * @param engine The server's state.
   * @param folder The folder of the server.
   * @param images Writes bases.
   * @param loadBase Reads a base.
   */
  constructor(
    readonly engine: AppendOnlyHost,
    readonly folder: DataFolder,
    readonly images: ImageWriter,
    readonly loadBase: (bytes: Uint8Array, path: string) => LoadedBase,
  ) {
    this.files = folder.files;
  }

  /** Whether effects are written. */
  get active(): boolean {
    return this.#fd >= 0;
  }

  /** Bytes of all files, and of what waits to be written. */
  get size(): number {
    return this.#size + this.#pending.length;
  }

  /** Bytes after the last rewrite. */
  get baseSize(): number {
    return this.#baseSize;
  }

  /** Bytes that wait to be written. */
  get pendingBytes(): number {
    return this.#pending.length;
  }

  /** Whether only a rewrite can end the state of failure. */
  get poisoned(): boolean {
    return this.#poisoned;
  }

  /** The folder of the set and the name that its files begin with, together: what two servers must not share. */
  get path(): string {
    const { config } = this.engine;
    return `${config.path("dir")}/${config.path("appenddirname")}/${config.path("appendfilename")}`;
  }

  /** Finds the set and reads its manifest. */
  prepare(): void {
    const { config } = this.engine;
    const name = config.path("appendfilename");
    const folder = dirname(this.path);
    this.#manifest = new AofManifest(this.files, folder, name);
    if (this.#manifest.exists) {
      // A process that was killed may have replaced the manifest without making that durable.
      this.files.syncFolder(folder);
      this.#manifest.read();
    }
    if (exists(folder)) this.images.removeLeftovers(`${folder}/${name}`);
  }

  /** Whether loading the set reads this file. */
  needs(path: string): boolean {
    const manifest = this.#manifest;
    return path === manifest.path || manifest.files.some((file) => manifest.pathOf(file) === path);
  }

  /** Loads the set and goes on writing it. @throws {Error} for a damaged file. */
  open(onLoading?: (commands: number) => void): void {
    const manifest = this.#manifest;
    const single = `${this.engine.config.path("dir")}/${manifest.name}`;
    if (!manifest.exists && exists(single) && Deno.statSync(single).isFile) {
      // A single file from before Redis 7 becomes the base of the set, once it has loaded.
      this.#replay([single], onLoading);
      this.files.replace(single, `${manifest.folder}/${manifest.name}`);
      manifest.replace([{ name: manifest.name, sequence: 1, type: "b" }]);
      this.files.syncFolder(dirname(single));
      this.#measure();
    } else {
      manifest.check();
      this.load(onLoading);
    }

    // This comes first: once the inventory lists a base of Redis, its log looks like an old one.
    if (this.#needsUpgrade) this.#upgrade();
    if (!this.active) this.#resume();
    this.#legacy = undefined;
    this.#attach();
  }

  /** Opens the file that takes the next writes. */
  #resume(): void {
    const manifest = this.#manifest;
    const last = manifest.files.at(-1);
    if (last?.type === "i") {
      this.#fd = this.files.open(manifest.pathOf(last), "append");
      this.#incrementPath = manifest.pathOf(last);
      this.#length = Deno.statSync(this.#incrementPath).size;
      // Its end may not be durable yet, and only the last file of a set may be torn.
      this.#unsynced = this.#length > 0;
      this.#record();
    } else if (last === undefined) this.#begin();
    else this.#openIncrement();
  }

  /** Rewrites a log without a version, so that no later start has to infer its deletions. */
  #upgrade(): void {
    const { engine } = this;
    const { usesExpiredKeys = false, corrections = 0 } = this.#legacy ?? {};
    const dir = engine.config.path("dir");
    const listed = this.#manifest.storedText();
    try {
      if (usesExpiredKeys || corrections > 0 || engine.config.isGiven(SKIP_PARAMETER)) {
        for (const file of this.#manifest.files) {
          copyToLost(new RealFileSystem(), dir, this.#manifest.pathOf(file));
        }
        engine.log(
          "warning",
          `The append-only file of an earlier version is rewritten with ${corrections} ` +
            `correction(s) for expired keys. The original is in ${dir}/lost`,
        );
      }
      this.#begin();
    } catch (error) {
      // Writes can go on in the old files only while the manifest names them.
      if (this.#manifest.storedText() !== listed) throw error;
      engine.log(
        "warning",
        `The append-only file could not be rewritten: ${reasonOf(error)}. ` +
          "Run BGREWRITEAOF before the next restart",
      );
    }
  }

  #attach(): void {
    this.engine.effects.sink = this;
    this.engine.output.beforeFlush = this.#onFlush;
  }

  /** Runs all files of the set. */
  load(onLoading?: (commands: number) => void): void {
    this.#replay(this.#manifest.files.map((file) => this.#manifest.pathOf(file)), onLoading);
    this.#measure();
  }

  #replay(paths: readonly string[], onLoading?: (commands: number) => void): void {
    const contents = paths.map((path) => Deno.readFileSync(path));
    onLoading?.(contents.reduce((sum, bytes) => sum + countCommands(bytes), 0));
    this.#legacy = undefined;
    this.#needsUpgrade = false;
    paths.forEach((path, i) => {
      const bytes = contents[i]!;
      const isLast = i === paths.length - 1;
      const mayBeCut = isLast && this.engine.config.yes("aof-load-truncated");
      let good: number;
      try {
        const base = hasPreamble(bytes) ? this.loadBase(bytes, path) : undefined;
        const from = base?.sizeBytes ?? 0;
        if (base !== undefined) {
          this.#planUpgrade(base, paths.slice(i), [bytes.subarray(from), ...contents.slice(i + 1)]);
        }

        // A replica has never dropped keys by itself.
        const mender = this.engine.isReplica ? undefined : this.#legacy;
        good = replayAof(this.engine, bytes, from, mayBeCut, mender);
      } catch (error) {
        if (!(error instanceof AofError) && !(error instanceof ReplayError)) throw error;
        const Failure = error instanceof AofError ? DamageError : Error;
        throw new Failure(`Cannot load ${path}: ${error.message}`, { cause: error });
      }
      if (good === bytes.length) return;
      // A flipped digit in a length also looks like a command that a crash has cut off.
      if (this.folder.hasAcknowledged(path, good)) {
        throw new DamageError(`Cannot load ${path}: it is damaged after byte ${good}`);
      }
      this.engine.log(
        "warning",
        `${path} ends in the middle of a command: its last ${
          bytes.length - good
        } bytes were dropped, and the rest was loaded, since aof-load-truncated is on`,
      );
      Deno.truncateSync(path, good);
    });
  }

  /** Decides how to replay the commands after a base, given its file and those that follow. */
  #planUpgrade(base: LoadedBase, paths: readonly string[], logs: readonly Uint8Array[]): void {
    if (base.fields.has(LOG_VERSION_FIELD[0]) || !this.#hasDeadlines) return;
    this.#needsUpgrade = true;

    // Redis logs every expiry. If our server has continued its log, the inventory has it.
    if (base.isFromRedis && !this.folder.hasAcknowledged(paths[0]!, base.sizeBytes - 1)) return;

    const endMs = endOfLog(this.engine, paths.at(-1)!, Number(base.fields.get("ctime")) * 1000);
    this.#legacy = new LegacyReplay(this.engine, logs, endMs);
  }

  get #hasDeadlines(): boolean {
    return this.engine.dbs.some((db) => db.expires.size > 0);
  }

  /** Makes these the files of the set. */
  #replace(files: AofFile[]): void {
    const manifest = this.#manifest;
    const old = manifest.files.filter((file) => !files.includes(file));
    // A power cut must not keep the manifest and lose the name of a new file that it lists.
    this.files.syncFolder(manifest.folder);
    manifest.replace(files);
    this.folder.forget(old.map((file) => manifest.pathOf(file)));
    this.#record();
  }

  /** Enters the set in the inventory. Redis may shorten the manifest, so that only has to exist. */
  #record(): void {
    const manifest = this.#manifest;
    this.folder.record("synced", manifest.path, 0);
    for (const file of manifest.files) {
      const path = manifest.pathOf(file);
      if (!exists(path)) continue;
      this.folder.record(file.type === "b" ? "synced" : "written", path, Deno.statSync(path).size);
    }
  }

  #measure(): void {
    const { files } = this.#manifest;
    const sizes = files.map((file) => Deno.statSync(this.#manifest.pathOf(file)).size);
    this.#size = sizes.reduce((sum, size) => sum + size, 0);
    // If growth counted from the size at the start, short runs would never cause a rewrite.
    this.#baseSize = files[0]?.type === "b" ? sizes[0]! : 0;
  }

  /** Begins a new set with an image of what is there now. */
  #begin(): void {
    const manifest = this.#manifest;
    const base = manifest.next("b");
    const increment = manifest.next("i");
    this.images.writeNow(manifest.pathOf(base), true);
    const listed = manifest.storedText();
    let fd = -1;
    try {
      fd = this.files.open(manifest.pathOf(increment), "append");
      this.#replace([base, increment]);
    } catch (error) {
      if (fd >= 0) this.files.close(fd);
      if (manifest.storedText() !== listed) throw error;
      for (const file of [base, increment]) this.files.remove(manifest.pathOf(file));
      throw error;
    }
    this.#use(fd);
    this.#measure();
  }

  /** Adds a file that effects go to from now on. */
  #openIncrement(): void {
    const manifest = this.#manifest;
    const increment = manifest.next("i");
    const fd = this.files.open(manifest.pathOf(increment), "append");
    try {
      this.#replace([...manifest.files, increment]);
    } catch (error) {
      this.files.close(fd);
      this.files.remove(manifest.pathOf(increment));
      throw error;
    }
    this.#use(fd);
  }

  #use(fd: number): void {
    if (this.#fd >= 0) this.#release(this.#fd);
    this.#fd = fd;
    this.#incrementPath = this.#manifest.pathOf(this.#manifest.files.at(-1)!);
    this.#length = 0;
    this.#unsynced = false;
    this.#pending.deselect();
  }

  /** Takes the effects of a unit. */
  append(effects: readonly Effect[]): void {
    this.#pending.add(effects);
    this.#added = true;
    this.progress.appended++;
    if (this.#pending.length > BUFFER_BYTES && this.engine.admission.sinkFault === "") {
      this.#write();
    }
  }

  /** Writes what was collected; false when that failed. Whatever reached the file in part is cut off again. */
  #write(): boolean {
    if (this.#fd < 0 || this.#poisoned) return false;
    if (this.#pending.length === 0) return true;
    const bytes = this.#pending.contents;
    try {
      writeAll(this.files, this.#fd, bytes);
    } catch (error) {
      this.#failed("writing to", error);
      try {
        this.files.truncate(this.#fd, this.#length);
      } catch (worse) {
        this.#poison("cutting", worse);
      }
      return false;
    }
    this.#pending.clear();
    this.#length += bytes.length;
    this.#size += bytes.length;
    this.#writes++;
    // Beyond that number, ever fewer do: the 64th, the 128th and so on.
    if (this.#writes <= RECORDS_PER_TICK || (this.#writes & this.#writes - 1) === 0) {
      this.#recordLength();
    }
    this.#unsynced = true;
    this.#recovered();
    return true;
  }

  #recordLength(): void {
    this.folder.record("written", this.#incrementPath, this.#length);
  }

  #sync(): boolean {
    if (!this.#unsynced) return true;
    const start = systemClock.monotonic();
    try {
      this.files.sync(this.#fd);
    } catch (error) {
      this.#poison("syncing", error);
      return false;
    }
    this.#unsynced = false;
    this.#lastSync = this.engine.now;
    this.folder.record("synced", this.#incrementPath, this.#length);
    this.progress.synced = this.progress.appended;
    const ms = systemClock.monotonic() - start;
    if (this.engine.timing.latencyThreshold > 0 && ms >= this.engine.timing.latencyThreshold) {
      this.engine.timing.recordLatency("aof-fsync-always", Math.round(ms));
    }
    return true;
  }

  /** Writes and syncs now, whatever appendfsync says. */
  makeDurable(): boolean {
    // A sync that runs in the background may not have ended.
    this.#unsynced ||= this.#syncing !== null;
    return this.#write() && this.#sync();
  }

  #failed(what: string, error: unknown): void {
    const fault = `Errors ${what} the AOF file: ${reasonOf(error)}`;
    if (this.engine.admission.sinkFault === "") {
      this.engine.log("warning", `${fault}. Writes are refused until it can be written again.`);
    }
    this.engine.admission.sinkFault = fault;
  }

  #poison(what: string, error: unknown): void {
    this.#poisoned = true;
    this.engine.admission.sinkFault = `Errors ${what} the AOF file: ${reasonOf(error)}`;
    this.engine.log(
      "warning",
      `${this.engine.admission.sinkFault}. Writes are refused until a rewrite has put a new file in its place.`,
    );
  }

  #recovered(): void {
    if (this.engine.admission.sinkFault === "" || this.#poisoned) return;
    this.engine.admission.sinkFault = "";
    this.engine.log("warning", "The AOF file can be written again, and lacks nothing.");
  }

  /** Syncs what was written, without holding anybody up. */
  #syncSoon(): void {
    if (!this.#unsynced || this.#syncing !== null) return;
    this.#unsynced = false;
    const { progress } = this;
    const { appended } = progress;
    const path = this.#incrementPath;
    const length = this.#length;
    this.#syncing = this.files.syncSoon(this.#fd)
      .then(() => {
        progress.synced = Math.max(progress.synced, appended);
        if (path === this.#incrementPath) this.folder.record("synced", path, length);
      })
      .catch((error) => this.#poison("syncing", error))
      .then(() => {
        this.#syncing = null;
        this.#lastSync = this.engine.now;
      });
  }

  /** Closes a file when nothing uses it any more. */
  #release(fd: number): void {
    if (this.#syncing === null) this.files.close(fd);
    else void this.#syncing.then(() => this.files.close(fd));
  }

  /** Runs before replies leave: they acknowledge what is written here. */
  readonly #onFlush = (): void => {
    if (this.#pending.length === 0 && !this.#unsynced) return;
    // While writing fails, the clock tries again; only what was added since then has to be refused.
    if (this.engine.admission.sinkFault !== "" && !this.#added) return;
    const start = systemClock.monotonic();
    this.#added = false;
    if (this.engine.config.text("appendfsync") === "always") {
      if (!this.#write() || !this.#sync()) this.#refuseReplies();
    } else this.#write();
    this.engine.stats.cycles.aofUsec += (systemClock.monotonic() - start) * 1000;
  };

  /** Drops the replies of writes that could not be made durable, with their connections. */
  #refuseReplies(): void {
    for (const client of this.engine.output.clients) {
      client.out = "";
      client.closing = true;
    }
  }

  /** Runs the periodic work. */
  tick(): void {
    if (this.#fd < 0) return;
    this.#writes = 0;
    this.#recordLength();
    const policy = this.engine.config.text("appendfsync");
    if (!this.#write()) return;
    if (policy === "always") this.#sync();
    if (policy === "everysec" && this.engine.now - this.#lastSync >= 1000) this.#syncSoon();
  }

  /** Notices that the file that is written was deleted. The rewrite that follows puts all data back. */
  checkPresence(): void {
    if (!this.active || this.#poisoned || existsSync(this.#incrementPath)) return;
    this.#poison("writing to", `${this.#incrementPath} was deleted while in use`);
  }

  /** Whether the set has grown so much that a rewrite is due. */
  get isOvergrown(): boolean {
    const { config } = this.engine;
    const percent = config.number("auto-aof-rewrite-percentage");
    const growth = (this.#size - this.#baseSize) * 100 / Math.max(1, this.#baseSize);
    return this.active && percent > 0 && growth >= percent &&
      this.#size > config.number("auto-aof-rewrite-min-size");
  }

  /** Replaces all files by an image of now and what follows; false when it was dropped meanwhile. */
  async rewrite(dropped: () => boolean): Promise<boolean> {
    const manifest = this.#manifest;
    const base = manifest.next("b");
    const { active } = this;
    let kept = manifest.files.length;
    // The new file of effects opens in the very moment that the image stands for.
    const onStart = (): void => {
      if (!active) return;
      kept = manifest.files.length;
      // The snapshot has everything that a poisoned file lacks.
      if (this.#poisoned) this.#pending.clear();
      else if (!this.#write() || !this.#sync()) throw new Error(this.engine.admission.sinkFault);
      this.#openIncrement();
    };
    const done = await this.images.write(manifest.pathOf(base), true, onStart, dropped);
    if (!done) return false;
    this.#replace([base, ...manifest.files.slice(kept)]);
    this.#measure();
    this.#baseSize = this.#size;
    if (this.#poisoned) {
      this.#poisoned = false;
      this.#recovered();
    }
    return true;
  }

  /** Starts to write effects while the server runs. @throws {Error} when that fails. */
  turnOn(): void {
    this.#begin();
    this.progress.synced = this.progress.appended;
    this.#attach();
  }

  /** Writes and syncs everything, then closes the file. */
  close(): void {
    if (this.#fd < 0) return;
    this.engine.effects.flush();
    if (this.#write()) this.#sync();
    this.#release(this.#fd);
    this.#fd = -1;
    // Unwritten changes will be in the next base file, so they must not also be appended after it.
    this.#pending.clear();
    this.engine.effects.sink = null;
    this.engine.output.beforeFlush = null;
    this.engine.admission.sinkFault = "";
    this.#poisoned = false;
  }

  /** Writes and syncs everything; false when something could not be. */
  async finish(): Promise<boolean> {
    if (this.#fd < 0) return true;
    this.engine.effects.flush();
    const written = this.#write() && this.#sync();
    await this.#syncing;
    return written && !this.#poisoned;
  }
}
