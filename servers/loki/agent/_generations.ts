/**
 * Decides which file on disk holds which generation of a log.
 *
 * A known file is found by its inode, and then checked against its fingerprint. An unknown file is
 * one of three things: the new home of a generation that lost its file (a copy, or the compressed
 * form), a copy that is still being made beside its original, or a generation that was never seen,
 * as after several rotations while the agent was down.
 */
import { dirname, join } from "@std/path";
import type { Clock } from "../../../_internal/time.ts";
import { type Content, GzipContent, openContent, statusOf } from "./_content.ts";
import {
  FollowedFile,
  HEAD_BYTES,
  isCompatible,
  type Position,
  readHead,
} from "./_followed_file.ts";
import {
  type Complain,
  entriesOf,
  type FileSelection,
  type FoundFile,
  Listing,
} from "./_listing.ts";
import { TruncationGuard } from "./_truncation_guard.ts";

/** The settings of a source that decide which bytes are read. */
export interface FileRules extends FileSelection {
  /** Whether the files that exist at the first start are read from their end. */
  readonly startsAtEnd: boolean;
  /** Whether the files that were rotated before the first start are read too. */
  readonly readsRotated: boolean;
}

export interface GenerationsOptions<Source extends FileRules> {
  readonly sources: readonly Source[];
  readonly positions: Iterable<Position>;
  /** The patterns that earlier runs have listed. */
  readonly patterns: Iterable<string>;
  /** The offsets at which another agent stopped, by path. They count at the first start. */
  readonly inherited?: ReadonlyMap<string, string> | undefined;
  readonly maxOpenFiles: number;
  readonly maxLineBytes: number;
  readonly clock: Clock;
  readonly complain: Complain;
  /** Hears of a generation whose last bytes are in no file any more. */
  lose(path: string, sizeBytes: number): void;
}

/** Generations without a file are remembered in case it comes back, as an unmounted volume does. */
const MAX_MISSING = 1000, MAX_MISSING_MS = 7 * 86_400_000;
/** A listing can miss a file that is being renamed. */
const LOSS_DELAY_MS = 10_000;
/** A copy that has not changed for so long is not followed by a truncation. */
const FRESH_COPY_MS = 30_000;
/** The coarsest step of file times. Within it, a file can be overwritten and keep its version. */
const TIME_STEP_MS = 2_000;

/** Live files first, since a rotated one may be a copy of them; compressed ones last, likewise. */
function compareUnknown(a: FoundFile, b: FoundFile): number {
  return +a.isRotated - +b.isRotated || +a.isCompressed - +b.isCompressed ||
    a.status.modifiedMs - b.status.modifiedMs;
}

/** All generations of the files of some sources. */
export class Generations<Source extends FileRules> {
  readonly files = new Set<FollowedFile>();
  readonly patterns: Set<string>;
  /** The IDs of the generations that were forgotten; the caller empties it. */
  readonly forgotten: number[] = [];
  /** The folders of the last listing. */
  folders = new Set<string>();
  /** Whether the last listing is known to be out of date. */
  isStale = true;
  readonly guard: TruncationGuard;
  readonly #options: GenerationsOptions<Source>;
  readonly #listings: readonly (readonly [Source, Listing])[];
  readonly #sources = new WeakMap<FollowedFile, Source>();
  readonly #open = new Set<FollowedFile>();
  #lastId = 0;

  constructor(options: GenerationsOptions<Source>) {
    this.#options = options;
    this.guard = new TruncationGuard(options.clock);
    this.#listings = options.sources.map((source) => [source, new Listing(source)]);
    this.patterns = new Set(options.patterns);
    for (const position of options.positions) {
      const file = new FollowedFile({ ...position });
      const source = this.#listings.find(([, listing]) => listing.covers(position.path))?.[0];
      if (source) this.#sources.set(file, source);
      this.files.add(file);
      this.#lastId = Math.max(this.#lastId, position.id);
    }
  }

  sourceOf(file: FollowedFile): Source | undefined {
    return this.#sources.get(file);
  }

  /** Reads like `FollowedFile.read()`, within the limit on open files; `undefined` if it cannot. */
  async read(file: FollowedFile, length: number) {
    try {
      const bytes = await file.read(length);
      if (typeof bytes !== "string") return bytes;
      this.isStale = true;
    } catch (error) {
      this.#options.complain(file.position.place, error);
      file.close();
    } finally {
      this.#limitOpen(file);
    }
  }

  /** Lists the folders, and matches what is there with what is known. */
  async scan(): Promise<void> {
    this.isStale = false;
    const unknown = new Map<string, [FoundFile, Source]>(), folders = new Set<string>();
    for (const [source, listing] of this.#listings) {
      for (const found of listing.list(folders, this.#options.complain)) {
        const other = unknown.get(found.status.inode)?.[0];
        const isBetter = !other || (other.isRotated && !found.isRotated);
        if (isBetter) unknown.set(found.status.inode, [found, source]);
      }
    }
    this.folders = folders;
    await this.#fingerprintDeleted();
    const vanished = await this.#findKnown(unknown);
    for (const [found, source] of [...unknown.values()].sort(([a], [b]) => compareUnknown(a, b))) {
      let content: Content | undefined;
      try {
        content = openContent(found.place, found.status.inode, found.isCompressed);
        if (content === undefined) this.isStale = true;
        else await this.#identify(found, source, content, vanished);
      } catch (error) {
        this.#options.complain(found.place, error);
      } finally {
        content?.close();
      }
    }
    for (const [source] of this.#listings) this.patterns.add(source.pattern);
    this.#forget();
    this.guard.update(this.files);
  }

  close(): void {
    this.guard.close();
    for (const file of this.files) file.close();
  }

  /**
   * Reads the first bytes of each log that was filled and deleted since it was last read, before the
   * limit on open files can close it. Otherwise it would count as lost, although it has a copy.
   */
  async #fingerprintDeleted(): Promise<void> {
    for (const file of this.#open) {
      if (file.position.head !== "" || file.isEmptyAndRotated) continue;
      if (file.content && file.status?.isDeleted) await this.read(file, 0);
    }
  }

  /** Takes the known files out of `unknown`, and returns the inodes of those that have just gone. */
  async #findKnown(unknown: Map<string, [FoundFile, Source]>): Promise<Map<FollowedFile, string>> {
    const vanished = new Map<FollowedFile, string>(), strays = new Map<string, FoundFile[]>();
    const taken = new Set<string>();
    for (const file of this.files) {
      const { position } = file, inode = position.inode || file.content?.inode;
      if (inode === undefined || taken.has(inode)) continue;
      const [found, source] = unknown.get(inode) ??
        [this.#findStray(file, strays), this.sourceOf(file)];
      if (file.isEmptyAndRotated && unknown.has(inode) && found!.status.sizeBytes > 0) {
        // Its bytes may be a copy of another generation, so it is identified like a new file.
        file.close();
        file.detach();
        file.status = undefined;
        continue;
      }

      // An inode alone proves nothing once its file was closed, since the system reuses it.
      const isPlausible = found?.isCompressed === position.isCompressed &&
        (position.head !== "" || file.content !== undefined || found.family === position.family);
      if (!isPlausible) {
        vanished.set(file, inode);
        file.detach();
        continue;
      }
      this.#attach(file, found, source!);
      await this.#verify(file, found);
      if (file.found === undefined) continue;
      unknown.delete(inode);
      taken.add(inode);
    }
    return vanished;
  }

  /** Compares a file that may have changed with its fingerprint, and detaches it if they differ. */
  async #verify(file: FollowedFile, { status, isRotated, isCompressed }: FoundFile): Promise<void> {
    const { version, modifiedMs } = status, isFinished = version === file.position.finished;
    if (version === file.verified || (isFinished && (isRotated || isCompressed))) return;
    const isFresh = Math.abs(this.#options.clock.now() - modifiedMs) < TIME_STEP_MS;
    const wasClosed = file.content === undefined;
    if (await this.read(file, 0) && !isFresh) file.verified = version;
    if (file.found === undefined) return;
    if (isFinished && wasClosed) file.close();
    if (file.position.isSkipped) file.update({ finished: version });
  }

  /** Looks in its folder for a file that was renamed to something that no pattern matches. */
  #findStray(file: FollowedFile, cache: Map<string, FoundFile[]>): FoundFile | undefined {
    const { inode, place, path, family, isCompressed } = file.position, folder = dirname(place);
    if (!this.#sources.has(file) || inode === "" || isCompressed) return undefined;
    const describe = (place: string): FoundFile[] => {
      try {
        const status = statusOf(place), kind = { isRotated: true, isRequested: true, isCompressed };
        return status?.isFile ? [{ place, path, family, status, ...kind }] : [];
      } catch {
        // An unreadable neighbour is none of the agent's business.
        return [];
      }
    };
    const [same] = describe(place);
    if (same?.status.inode === inode) return same;
    if (!cache.has(folder)) {
      const entries = entriesOf(folder, () => {}).filter((entry) => entry.isFile());
      cache.set(folder, entries.flatMap(({ name }) => describe(join(folder, name))));
    }
    const found = cache.get(folder)!.find(({ status }) => status.inode === inode);
    return found && { ...found, path, family };
  }

  #attach(file: FollowedFile, found: FoundFile, source: Source): void {
    file.attach(found);
    this.#sources.set(file, source);
    if (file.position.isSkipped && source.readsRotated) {
      file.update({ isSkipped: false, finished: "" });
    }
  }

  async #identify(
    found: FoundFile,
    source: Source,
    content: Content,
    vanished: ReadonlyMap<FollowedFile, string>,
  ): Promise<void> {
    const head = await readHead(content);
    const relatives = head === ""
      ? []
      : [...this.files].filter(({ position }) =>
        position.family === found.family && isCompatible(position.head, head)
      );
    if (head === "" && content instanceof GzipContent && content.failure) throw content.failure;
    if (found.isRotated && head === "") return;
    const known = found.isRotated
      ? await this.#findOriginal(found, content, head, relatives)
      : await this.#findReturned(found, content, relatives, vanished);
    if (known === "wait") return;
    if (known) return this.#attach(known, found, source);
    const isFirstStart = !this.patterns.has(source.pattern);
    const isUnwanted = !source.readsRotated && (!found.isRequested || source.startsAtEnd);
    const file = new FollowedFile({
      id: ++this.#lastId,
      path: found.path,
      family: found.family,
      place: "",
      inode: "",
      isCompressed: found.isCompressed,
      head,
      offset: 0,
      tail: "",
      finished: "",
      isCopy: false,
      wasReplaced: false,
      isSkipped: isFirstStart && found.isRotated && isUnwanted,
    });
    const { sizeBytes } = found.status;
    const sentBytes = source.startsAtEnd && !found.isRotated
      ? sizeBytes
      : Number(this.#options.inherited?.get(found.place));
    if (isFirstStart && found.isCompressed && sentBytes > 0) file.update({ isSkipped: true });
    else if (isFirstStart && sentBytes <= sizeBytes) {
      await file.skipToEnd(content, sentBytes, this.#options.maxLineBytes);
    }
    this.#attach(file, found, source);
    this.files.add(file);
    // An open file can still be read when it is deleted before its turn.
    if (!found.isCompressed && !file.position.isSkipped) await this.read(file, 0);
  }

  /** Finds the generation of which a rotated file is a copy. */
  async #findOriginal(
    found: FoundFile,
    content: Content,
    head: string,
    relatives: FollowedFile[],
  ): Promise<FollowedFile | "wait" | undefined> {
    let isTwin = false;
    for (const file of relatives) {
      if (!file.found && !file.content) continue;
      if (file.found?.isRotated && file.found.isCompressed === found.isCompressed) continue;
      // The original is read after the copy, so it is the longer one unless it was truncated.
      const isReadable = await this.read(file, 0) !== undefined, own = file.position.head;
      if (file.found === undefined) continue;
      const isFresh = this.#options.clock.now() - found.status.modifiedMs < FRESH_COPY_MS;
      if (isFresh && !file.found.isRotated && own.startsWith(head)) this.guard.guard(file);
      isTwin ||= !isReadable || own.startsWith(head) ||
        (file.found.isRotated && own !== "" && head.startsWith(own));
    }
    const adopt = (file: FollowedFile, isLonger: boolean) => {
      const hasRest = isLonger || file.position.rescued !== undefined;
      file.update({ isCopy: true, finished: hasRest ? "" : found.status.version });
      return file;
    };
    let ahead: FollowedFile | undefined;
    for (const file of relatives.toSorted((a, b) => a.position.offset - b.position.offset)) {
      const own = file.position.head;
      if (file.found || own === "" || !isCompatible(own, head)) continue;
      const relation = await file.compare(content);
      if (relation === "shorter") ahead ??= file;
      else if (relation !== "different") return adopt(file, relation === "longer");
    }
    return isTwin ? "wait" : ahead && adopt(ahead, false);
  }

  /**
   * Finds the generation that a live file continues under another inode, as after a remount or rsync.
   * A few equal bytes are not enough: a job may write the same line each time that it runs.
   */
  async #findReturned(
    found: FoundFile,
    content: Content,
    relatives: FollowedFile[],
    vanished: ReadonlyMap<FollowedFile, string>,
  ): Promise<FollowedFile | undefined> {
    const number = (inode = "") => inode.split(":")[1];
    for (const file of relatives) {
      const { offset, finished, wasReplaced, path } = file.position;
      if (file.found || wasReplaced || path !== found.path) continue;
      if (file.content?.status().isDeleted === false) continue;
      const isLikely = offset >= HEAD_BYTES || finished === found.status.version ||
        number(vanished.get(file)) === number(found.status.inode);
      if (!isLikely || !/longer|equal/.test(await file.compare(content))) continue;
      file.close();
      file.update({ isCopy: false });
      return file;
    }
  }

  /** Closes the files that matter least: finished ones, then those that can be opened again. */
  #limitOpen(used: FollowedFile): void {
    const open = this.#open;
    if (used.content && !open.has(used)) used.activeMs = this.#options.clock.monotonic();
    open.add(used);
    for (const file of open) if (file.content === undefined) open.delete(file);
    if (open.size <= this.#options.maxOpenFiles) return;
    const worth = (file: FollowedFile) => !file.hasRest ? 0 : file.found ? 1 : 2;
    const least = [...open].filter((file) => file !== used)
      .reduce((a, b) => (worth(a) - worth(b) || a.activeMs - b.activeMs) <= 0 ? a : b);
    least.close();
    open.delete(least);
  }

  #forget(): void {
    const nowMs = this.#options.clock.monotonic();
    const missing = [...this.files].filter((file) => !file.found && !file.content);
    for (const [index, file] of missing.entries()) {
      const missingMs = nowMs - (file.missingSinceMs ??= nowMs), { id, head, path } = file.position;
      const isOver = head === "" || missingMs > MAX_MISSING_MS ||
        index < missing.length - MAX_MISSING;
      if (isOver || missingMs >= LOSS_DELAY_MS) {
        if (file.restBytes > 0) this.#options.lose(path, file.restBytes);
        file.status = undefined;
        file.update({ rescued: undefined });
      }
      if (!isOver) continue;
      this.files.delete(file);
      this.forgotten.push(id);
    }
  }
}
