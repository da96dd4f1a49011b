/**
 * Reads the records of growing and rotating files. It polls: that works on every file system, and at
 * a thousand writes a second it costs less than an event for each. Calls must not overlap.
 */
import type { Buffer } from "node:buffer";
import { turnIfDue } from "../../../_internal/event_loop.ts";
import { binaryLength, followsHole, holeLength, indexOfHole, skipHole } from "./_binary.ts";
import { GzipContent, statusOf } from "./_content.ts";
import type { FollowedFile, Position } from "./_followed_file.ts";
import { type FileRules, Generations, type GenerationsOptions } from "./_generations.ts";
import type { Flush, MultilineRule, TakeRecord } from "./_joiner.ts";
import { cutRecords, type RecordRules } from "./_records.ts";

export interface ReadRules extends FileRules, RecordRules {}

export interface FileReaderOptions<Source extends ReadRules> extends GenerationsOptions<Source> {
  /** How long a line waits for its end. */
  readonly lineTimeoutMs: number;
  /** How long a file stays open without growing. */
  readonly idleTimeoutMs: number;
  /** How long a deleted file with unsent lines stays open. */
  readonly deletedTimeoutMs: number;
  /** Hears of bytes that are left out because they are not text. */
  readonly warn?: (message: string, details: { path: string; sizeBytes?: number }) => void;
}

/** Receives the records of files. */
export interface RecordSink<Source> {
  /** Whether reading should stop. */
  readonly isFull: boolean;
  /** Returns the function that takes the next records of a generation. */
  open(source: Source, position: Position): TakeRecord;
}

/** The changes to the positions since the last call. */
export interface PositionChanges {
  readonly positions: Position[];
  readonly forgotten: number[];
  readonly patterns: string[];
}

/** One log's share of a batch before the next has its turn. */
const CHUNK_BYTES = 64 * 1024;
const SPARE_BYTES = 1024;
const CHUNK_WORK = 1000;
/** The bytes that one read may pass over. They fill no batch, and would keep it from being sent. */
const MAX_SKIPPED_BYTES = 16 * 2 ** 20;
/** A hole is read up to this length. Beyond it, its end is searched for. */
const MAX_READ_HOLE_BYTES = 64 * 2 ** 20;
/** The longest time between two listings. A changed folder or file causes one at once. */
const SCAN_INTERVAL_MS = 2000;
/** The closed files and folders that one poll looks at; with more, they take turns. */
const MAX_CHECKS = 256;

function versionOf(path: string): string {
  try {
    const status = statusOf(path);
    return status ? `${status.inode}:${status.version}` : "";
  } catch {
    // The listing reports it.
    return "";
  }
}

/** Older generations first. */
function compareAge(a: FollowedFile, b: FollowedFile): number {
  const isLive = (file: FollowedFile) => +(file.found?.isRotated === false);
  return isLive(a) - isLive(b) || a.status!.modifiedMs - b.status!.modifiedMs ||
    a.position.id - b.position.id;
}

export class FileReader<Source extends ReadRules> {
  readonly #options: FileReaderOptions<Source>;
  readonly #generations: Generations<Source>;
  #checks: [path: string, version: string][] = [];
  #nextCheck = 0;
  #turn = 0;
  #skippedBytes = 0;
  #scannedMs = -Infinity;
  #savedPatterns: number;

  constructor(options: FileReaderOptions<Source>) {
    this.#options = options;
    this.#generations = new Generations(options);
    this.#savedPatterns = this.#generations.patterns.size;
  }

  /** The bytes that are still to be read. */
  get lagBytes(): number {
    let sum = 0;
    for (const file of this.#generations.files) sum += file.restBytes;
    return sum;
  }

  /** Whether a readable file has bytes that were not taken, such as an unfinished line. */
  get isBehind(): boolean {
    return this.#generations.isStale ||
      this.#files().some((file) => file.hasRest && (file.content || (file.waiting && file.found)));
  }

  get openFiles(): number {
    return this.#files().filter((file) => file.content).length;
  }

  /** The paths of the live files. */
  livePaths(): string[] {
    return this.#files().flatMap(({ found }) => found?.isRotated === false ? [found.place] : []);
  }

  /** Looks for changes, and closes files that have been open for too long. */
  async poll(mustScan = false): Promise<void> {
    const { clock, idleTimeoutMs, deletedTimeoutMs, complain } = this.#options;
    const generations = this.#generations, nowMs = clock.monotonic();
    for (const file of generations.files) {
      if (file.content === undefined) continue;
      try {
        const status = file.content.status();
        if (status.version !== file.status?.version) file.activeMs = nowMs;
        file.status = status;
        if (file.isEmptyAndRotated && status.sizeBytes > 0) generations.isStale = true;
        const timeoutMs = status.isDeleted && file.hasRest ? deletedTimeoutMs : idleTimeoutMs;
        const mayClose = status.isDeleted || !file.hasRest;
        if (!mayClose || nowMs - file.activeMs < timeoutMs) continue;
      } catch (error) {
        complain(file.position.place, error);
      }
      file.close();
      generations.isStale = true;
    }
    const isDue = mustScan || generations.isStale || nowMs - this.#scannedMs >= SCAN_INTERVAL_MS;
    if (isDue || this.#hasChange()) await this.#scan();
    generations.guard.sample();
  }

  /** Hands over records until the sink is full or none is left, and tells whether it stopped early. */
  async read(sink: RecordSink<Source>): Promise<boolean> {
    const logs = new Map<string, FollowedFile[]>();
    for (const file of this.#files().filter((file) => this.#isDue(file)).sort(compareAge)) {
      const { path } = file.position;
      logs.set(path, [...logs.get(path) ?? [], file]);
    }
    const queues = [...logs.values()];
    this.#skippedBytes = 0;
    while (queues.length > 0 && !sink.isFull && this.#skippedBytes < MAX_SKIPPED_BYTES) {
      const index = this.#turn++ % queues.length, queue = queues[index]!;
      const outcome = await this.#readChunk(queue[0]!, sink);
      await turnIfDue(CHUNK_WORK);
      if (outcome === "end") queue.shift();
      // The younger generations wait until a listing has found this one again.
      if (outcome === "lost" || queue.length === 0) queues.splice(index, 1);
    }
    return queues.length > 0;
  }

  takeChanges(): PositionChanges | undefined {
    const { forgotten, patterns } = this.#generations;
    const changed = this.#files().filter((file) => file.isChanged);
    if (changed.length + forgotten.length === 0 && patterns.size === this.#savedPatterns) return;
    this.#savedPatterns = patterns.size;
    for (const file of changed) file.isChanged = false;
    const positions = changed.map(({ position }) => ({ ...position }));
    return { positions, forgotten: forgotten.splice(0), patterns: [...patterns] };
  }

  close(): void {
    this.#generations.close();
  }

  #files(): FollowedFile[] {
    return [...this.#generations.files];
  }

  #hasChange(): boolean {
    const checks = this.#checks;
    for (let left = Math.min(checks.length, MAX_CHECKS); left > 0; left--) {
      const [path, version] = checks[this.#nextCheck++ % checks.length]!;
      if (versionOf(path) !== version) return true;
    }
    return false;
  }

  async #scan(): Promise<void> {
    const generations = this.#generations;
    // Taken before the listing, so that a change during it shows at the next poll.
    const before = new Map([...generations.folders].map((path) => [path, versionOf(path)]));
    await generations.scan();
    this.#scannedMs = this.#options.clock.monotonic();
    this.#checks = [...generations.folders].map((path) => [path, before.get(path) ?? "unknown"]);
    for (const { found, content } of generations.files) {
      if (content || found?.isRotated !== false) continue;
      this.#checks.push([found.place, `${found.status.inode}:${found.status.version}`]);
    }
  }

  #isDue(file: FollowedFile): boolean {
    if (!file.hasRest || !(file.found || file.content)) return false;
    const { waiting } = file;
    return waiting?.version !== file.status!.version ||
      this.#options.clock.monotonic() >= waiting.dueMs;
  }

  #flushOf(file: FollowedFile, multiline: MultilineRule | undefined): Flush {
    const { waiting } = file, { clock, lineTimeoutMs } = this.#options;
    if (waiting === undefined || waiting.version !== file.status!.version) return "nothing";
    const waitedMs = clock.monotonic() - waiting.sinceMs;
    if (waitedMs >= lineTimeoutMs) return "all";
    return multiline && waitedMs >= multiline.timeoutMs ? "group" : "nothing";
  }

  /** Moves past a hole or binary data at the start of some bytes, and tells whether there was any. */
  #skipNonText(file: FollowedFile, bytes: Buffer, unit: number): boolean {
    const { position, content } = file, { place: path, tail, isBinary = false } = position;
    const { warn } = this.#options, zeros = holeLength(bytes, tail) & -unit;
    const isInDoubt = unit === 1 && bytes.length > 0 && (isBinary || followsHole(tail));
    const count = zeros || (isInDoubt ? binaryLength(bytes, isBinary) : 0);
    if (zeros === 0 && isInDoubt) file.update({ isBinary: count > 0 });
    if (zeros === 0 && count > 0 && !isBinary) warn?.("skipping a binary file", { path });
    file.holeBytes = zeros > 0 ? file.holeBytes + zeros : 0;
    if (count === 0) return false;
    file.advance(bytes.subarray(0, count));
    this.#skippedBytes += bytes.length;
    const isLong = zeros === bytes.length && file.holeBytes >= MAX_READ_HOLE_BYTES;
    if (isLong && content && !(content instanceof GzipContent)) {
      const offset = skipHole(content, position.offset);
      const sizeBytes = file.holeBytes + offset - position.offset;
      if (!isBinary) warn?.("skipping a hole in a sparse file", { path, sizeBytes });
      file.update({ offset });
    }
    return true;
  }

  async #readChunk(file: FollowedFile, sink: RecordSink<Source>): Promise<"more" | "end" | "lost"> {
    const { clock, maxLineBytes, lineTimeoutMs, complain } = this.#options, { position } = file;
    const source = this.#generations.sourceOf(file)!, { multiline, unwrap, encoding } = source;
    if (file.status === undefined) return "end";
    // The version is older than the bytes, so a later write cannot be taken for read.
    const { version } = file.status, flush = this.#flushOf(file, multiline);
    const take = sink.open(source, position), unit = encoding?.startsWith("utf-16") ? 2 : 1;
    // A buffer that fits what has arrived keeps the memory of a quiet agent small.
    const expected = position.isCompressed ? CHUNK_BYTES : file.restBytes + SPARE_BYTES;
    for (let length = Math.min(expected, CHUNK_BYTES);; length *= 4) {
      const bytes = await this.#generations.read(file, length);
      if (bytes === undefined) return this.#generations.isStale ? "lost" : "end";
      if (this.#skipNonText(file, bytes, unit)) return "more";
      const isAtEnd = bytes.length < length;
      const holeAt = indexOfHole(bytes, unit);
      const count = cutRecords(holeAt < 0 ? bytes : bytes.subarray(0, holeAt), {
        maxLineBytes,
        multiline,
        unwrap,
        encoding,
        position,
        path: position.path,
        flush: holeAt >= 0 ? "all" : isAtEnd ? flush : "nothing",
        nowMs: clock.now(),
      }, take);
      const nowMs = clock.monotonic(), rest = bytes.subarray(count);
      if (count > 0) {
        file.advance(bytes.subarray(0, count));
        file.activeMs = nowMs;
      }
      if (count > 0 && (!isAtEnd || holeAt >= 0)) return "more";
      if (!isAtEnd) continue;
      if (rest.length > 0) {
        const sinceMs = file.waiting?.version === version ? file.waiting.sinceMs : nowMs;
        const groupMs = flush === "nothing" && multiline ? multiline.timeoutMs : Infinity;
        file.waiting = { version, sinceMs, dueMs: sinceMs + Math.min(groupMs, lineTimeoutMs) };
        return "end";
      }
      file.waiting = undefined;
      file.update({ finished: version, rescued: undefined });
      if (file.content instanceof GzipContent) {
        if (file.content.failure) complain(position.place, file.content.failure);
        file.close();
      }
      return "end";
    }
  }
}
