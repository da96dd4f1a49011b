/**
 * The folder of a database. It is Prometheus' own, with additions that Prometheus passes over:
 *
 * ```
 * lock, wal/, ULID/   as in Prometheus
 * groundwork.json     the format's version, and the time before which the log's samples are in blocks
 * INVENTORY           the sizes of the log's and the blocks' files, by which a loss is noticed
 * packed/ULID/        packed blocks
 * 5m/ULID/, 1h/ULID/  downsampled blocks, each for one day
 * lost/               the damaged blocks and log segments that a repair has set aside
 * ```
 */
import { commandLine } from "../../../_internal/cli/command_name.ts";
import type { FileSystem, StorageLock } from "../../../_internal/disk/file_system.ts";
import { Inventory } from "../../../_internal/disk/inventory.ts";
import { readContents } from "../../common/disk/read_contents.ts";
import { replaceContents } from "../../../_internal/disk/replace_contents.ts";
import { logEntry } from "../../../_internal/log.ts";
import { type Matcher, TimeSeriesError } from "../../series/internal.ts";
import type { Settings } from "../options.ts";
import {
  Block,
  type BlockCaches,
  META,
  removeUnfinished,
  segmentName,
  UNFINISHED,
} from "./_block.ts";
import { type BlockContent, writeBlock } from "./_block_writer.ts";
import { FileCache, removeFolder, sizeOf } from "./_files.ts";
import { guardFiles } from "../../common/disk/guard_files.ts";
import { moveToLost } from "../../../_internal/disk/lost_folder.ts";
import type { Interval } from "./sample_edits.ts";
import { encodeTombstones } from "./_tombstones.ts";

const VERSION = 1, STATE = "groundwork.json";
const ULID = /^[0-9A-HJKMNP-TV-Z]{26}$/;
/** Prometheus does not take a block with this hint to mean that its log is obsolete up to the block's end. */
export const LATE_HINT = "from-out-of-order";
export const PACKED = "packed";
export const LEVEL_FOLDERS: ReadonlyMap<number, string> = new Map([[300_000, "5m"], [
  3_600_000,
  "1h",
]]);

/** The error for lost data, which a repair gives up. */
export function needsRepair(problem: string): TimeSeriesError {
  const command = commandLine("prometheus serve --repair");
  const advice =
    `Restore it from a backup, or open the database without that part: "${command}", or the option "repair"`;
  return new TimeSeriesError("corrupt", `${problem}. ${advice}`);
}

/** Lists a folder that the user has named, and which may not exist yet. */
export function namesIn(files: FileSystem, path: string): string[] {
  try {
    return files.list(path);
  } catch (cause) {
    if ((cause as { code?: string }).code !== "ENOTDIR") throw cause;
    throw new TimeSeriesError("bad_data", `Cannot use ${path}: it is not a folder`, { cause });
  }
}

export class Folder {
  /** All blocks, in the order of their first times. The array is replaced, never changed. */
  #blocks: readonly Block[] = [];
  readonly #caches: BlockCaches;
  readonly #lock: StorageLock;
  /** The log's samples before this time are in blocks. */
  headMinMs = -Infinity;

  /** Refuses changes once the folder has vanished, since its path may be another's by then. */
  readonly files: FileSystem;
  readonly #plainFiles: FileSystem;
  readonly #settings: Settings;
  #inventory: Inventory | undefined;

  constructor(files: FileSystem, readonly path: string, settings: Settings) {
    this.#plainFiles = files;
    this.#settings = settings;
    this.files = guardFiles(files, () => this.checkPresent(true));
    const names = namesIn(files, path).filter((name) => !/^\.|^lost\+found$/.test(name));
    if (
      names.length > 0 &&
      !names.some((name) => ULID.test(name) || [STATE, "wal", "lock", PACKED].includes(name))
    ) {
      throw new TimeSeriesError(
        "bad_data",
        `Cannot open ${path}: it is not a time-series database, and has other files such as ${
          names[0]
        }`,
      );
    }
    files.makeDirectory(`${path}/wal`);
    const lock = files.lock(`${path}/lock`);
    if (typeof lock === "number") {
      throw new TimeSeriesError(
        "locked",
        `Cannot open ${path}: it is in use${lock > 0 ? ` by process ${lock}` : ""}`,
      );
    }
    this.#lock = lock;
    this.#caches = { files: new FileCache(this.files), indexes: new Map() };
  }

  /** Finds the blocks, and clears away what a crash left. */
  load(): void {
    this.#openInventory();
    // A killed process may have left the state unsynced, by which the log is truncated.
    this.files.syncDirectory(this.path);
    const { files, path } = this,
      state = files.list(path).includes(STATE) ? this.#readState() : undefined;
    const found = ["", PACKED, ...LEVEL_FOLDERS.values()].flatMap((shelf) =>
      this.#list(this.pathOf(shelf))
    );
    const replaced = new Set(
      found.flatMap(({ meta }) => meta.compaction.parents?.map(({ ulid }) => ulid) ?? []),
    );
    this.#set(found.filter(({ name }) => !replaced.has(name)));
    for (const block of this.#blocks) this.#record(block);
    // Only now are their successors known to be durable.
    this.removeAll(found.filter(({ name }) => replaced.has(name)));
    const ends = this.raw.filter(({ meta }) => !meta.compaction.hints?.includes(LATE_HINT)).map((
      { meta },
    ) => meta.maxTime);
    if (state) this.headMinMs = state.headMinMs ?? -Infinity;
    else this.setHeadMin(ends.reduce((a, b) => Math.max(a, b), -Infinity));
  }

  get inventory(): Inventory {
    return this.#inventory!;
  }

  /** The reason for which nothing can be stored any more: the folder was deleted or replaced. */
  failure(isUrgent = false): string | undefined {
    return this.#inventory?.vanished(isUrgent);
  }

  checkPresent(isUrgent = false): void {
    const reason = this.failure(isUrgent);
    if (reason !== undefined) {
      throw new TimeSeriesError("closed", `Cannot write samples: ${reason}`);
    }
  }

  /** Throws, unless this is a repair: then it logs what is given up. */
  #giveUp(problem: string): void {
    const { repair, log, clock } = this.#settings;
    if (!repair) throw needsRepair(problem);
    log(logEntry("warn", "gave up a damaged part of the database", { reason: problem }, clock));
  }

  /**
   * Whether Prometheus, or a version without an inventory, has had the folder since we did. Both remove
   * segments and blocks without a word, and both begin a new segment.
   */
  #hadOtherOwner(): boolean {
    const { path: folder, files } = this, recorded = new Set<string>();
    const note = (name: string) => !recorded.add(name);
    Inventory.losses({ folder, fileSystem: this.#plainFiles, isNeeded: note });
    const newest = files.list(`${folder}/wal`).filter((name) => /^\d+$/.test(name)).sort().at(-1);
    const last = [...recorded].filter((name) => /^wal\/\d+$/.test(name)).sort().at(-1) ?? "";
    return files.list(folder).includes("chunks_head") ||
      (newest !== undefined && `wal/${newest}` > last);
  }

  #openInventory(): void {
    const hadOtherOwner = this.#hadOtherOwner(), fileSystem = this.#plainFiles;
    const place = { folder: this.path, fileSystem, isNeeded: () => !hadOtherOwner };
    const losses = Inventory.losses(place);
    for (const { name, path, reason } of losses) {
      this.#giveUp(`Cannot read ${path}: ${reason}`);
      const [, block, file] = /^((?:\w+\/)?\w{26})\/(.+)$/.exec(name) ?? [];
      if (block !== undefined) this.#repairBlock(`${this.path}/${block}`, file!);
    }
    if (losses.length > 0) Inventory.discard(this.path, fileSystem);
    this.#inventory = Inventory.open({
      ...place,
      lock: this.#lock,
      log: this.#settings.log,
      refuse: ({ path, reason }) => needsRepair(`Cannot read ${path}: ${reason}`),
    });
  }

  /** A block without its tombstones shows deleted samples again. Without any other file it is set aside. */
  #repairBlock(path: string, damagedFile: string): void {
    const { files } = this, names = files.list(path), name = path.slice(path.lastIndexOf("/") + 1);
    if (!files.list(path.slice(0, -name.length - 1)).includes(name)) return;
    if (damagedFile === "tombstones" && names.includes(META)) {
      return replaceContents(`${path}/${damagedFile}`, encodeTombstones(new Map()), files);
    }
    moveToLost(files, this.path, path);
  }

  #inventoryName(block: Block, file: string): string {
    return `${block.path.slice(this.path.length + 1)}/${file}`;
  }

  #record(block: Block): void {
    // A killed process may have left the last name unsynced.
    this.files.syncDirectory(block.path);
    for (const file of block.fileNames) {
      const sizeBytes = sizeOf(this.files, `${block.path}/${file}`);
      this.inventory.synced(this.#inventoryName(block, file), sizeBytes);
    }
  }

  /** Marks a block's samples as deleted. The new tombstones may take fewer bytes than the old. */
  delete(block: Block, matchers: readonly Matcher[], interval: Interval): void {
    const name = this.#inventoryName(block, "tombstones");
    const sizeBytes = block.delete(matchers, interval, (size) => this.inventory.shrink(name, size));
    if (sizeBytes !== undefined) this.inventory.synced(name, sizeBytes);
  }

  /** Goes on after a failure: a block that stays whole would miss deletions and come back. */
  removeAll(blocks: readonly Block[]): void {
    const failures: unknown[] = [];
    for (const block of blocks) {
      try {
        this.inventory.forget(block.fileNames.map((file) => this.#inventoryName(block, file)));
        block.remove();
      } catch (error) {
        failures.push(error);
      }
    }
    if (failures.length > 0) throw failures[0];
  }

  #readState(): { headMinMs: number | null } | undefined {
    const path = `${this.path}/${STATE}`,
      text = new TextDecoder().decode(readContents(this.files, path));
    let state;
    try {
      state = JSON.parse(text);
    } catch {
      this.#giveUp(`Cannot read ${path}: it is not JSON`);
      return undefined;
    }
    if (state?.version === VERSION) return state;
    if (state?.version === undefined) {
      this.#giveUp(`Cannot read ${path}: it has no version`);
      return undefined;
    }
    throw new TimeSeriesError(
      "unsupported",
      `Cannot open ${this.path}: its format has version ${state.version}, and only ${VERSION} is known`,
    );
  }

  #list(parent: string): Block[] {
    return this.files.list(parent).filter((name) => ULID.test(name)).flatMap((name) => {
      const names = this.files.list(`${parent}/${name}`);
      if (names.includes(META)) return this.#openBlock(parent, name) ?? [];
      const isEmpty = names.every((file) => file === "chunks") &&
        this.files.list(`${parent}/${name}/chunks`).length === 0;
      if (!isEmpty && !names.includes(UNFINISHED)) {
        this.#giveUp(`Cannot read ${parent}/${name}: ${META} is missing`);
        this.#repairBlock(`${parent}/${name}`, META);
      } else removeUnfinished(this.files, parent, name);
      return [];
    });
  }

  /** Checks what can be told without an inventory, as in a folder that comes from Prometheus. */
  #openBlock(parent: string, name: string): Block | undefined {
    let problem: string;
    try {
      const block = new Block(this.#caches, parent, name), { fileNames, path } = block;
      const needed = block.meta.stats?.numChunks ? ["index", `chunks/${segmentName(0)}`] : [];
      const missing = needed.find((file) => !fileNames.includes(file));
      if (missing === undefined) {
        if (this.#settings.repair && needed.length > 0) block.index.verify();
        return block;
      }
      problem = `Cannot read ${path}/${missing}: the file is missing`;
    } catch (error) {
      if (!(error instanceof TimeSeriesError)) throw error;
      problem = error.message;
    }
    this.#giveUp(problem);
    this.inventory.forget(this.inventory.names().filter((file) => file.includes(`${name}/`)));
    this.#repairBlock(`${parent}/${name}`, META);
  }

  #set(blocks: Block[]): void {
    this.#blocks = blocks.sort((a, b) =>
      a.interval[0] - b.interval[0] || (a.name < b.name ? -1 : 1)
    );
  }

  pathOf(shelf: string): string {
    return shelf === "" ? this.path : `${this.path}/${shelf}`;
  }

  get blocks(): readonly Block[] {
    return this.#blocks;
  }

  /** The blocks of samples, packed or not. */
  get raw(): Block[] {
    const packed = this.pathOf(PACKED);
    return this.#blocks.filter(({ parent }) => parent === this.path || parent === packed);
  }

  /** The downsampled blocks of every resolution, also of one that the settings no longer name. */
  get summaries(): Block[] {
    return [...LEVEL_FOLDERS.keys()].flatMap((resolutionMs) => this.downsampled(resolutionMs));
  }

  downsampled(resolutionMs: number): Block[] {
    const folder = this.pathOf(LEVEL_FOLDERS.get(resolutionMs)!);
    return this.#blocks.filter(({ parent }) => parent === folder);
  }

  setHeadMin(headMinMs: number): void {
    const state = JSON.stringify({ version: VERSION, headMinMs });
    replaceContents(this.pathOf(STATE), `${state}\n`, this.files);
    this.headMinMs = headMinMs;
  }

  /** Writes a block, which takes the place of others in the list. Their files stay for running queries. */
  async write(
    shelf: string,
    content: BlockContent,
    replaced: readonly Block[] = [],
  ): Promise<void> {
    const parent = this.pathOf(shelf), name = await writeBlock(this.files, parent, content);
    const added = name === undefined ? [] : [new Block(this.#caches, parent, name)];
    this.#set([...this.#blocks.filter((block) => !replaced.includes(block)), ...added]);
    for (const block of added) this.#record(block);
  }

  forget(blocks: readonly Block[]): void {
    this.#blocks = this.#blocks.filter((block) => !blocks.includes(block));
  }

  /** Removes Prometheus' copies of what its logs hold, which would be wrong once we have written. */
  removeDerived(): void {
    for (const name of this.files.list(this.path)) {
      if (/^(?:chunks_head|wbl|chunk_snapshot\..*)$/.test(name)) {
        removeFolder(this.files, this.path, name);
      }
    }
  }

  close(): void {
    this.#caches.files.close();
    this.#inventory?.close();
    this.#lock.release();
  }
}
