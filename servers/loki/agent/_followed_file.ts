/**
 * One generation of a log: a sequence of bytes that only grows, whichever file holds it. It may be
 * renamed, copied and compressed. It is recognised by its first bytes and by those before the offset.
 */
import { Buffer } from "node:buffer";
import { type Content, type FileStatus, GzipContent, openContent } from "./_content.ts";
import type { FoundFile } from "./_listing.ts";
import { END_BYTES, type SharedEnd } from "./_shared_end.ts";

/** The length of a complete fingerprint. A shorter file has a shorter one, which grows with it. */
export const HEAD_BYTES = 512;
const TAIL_BYTES = 128;
const NOTHING = Buffer.alloc(0);

/** All that is saved about a generation. Bytes are kept as Latin-1 text. */
export interface Position {
  readonly id: number;
  /** The path under which its lines were written. */
  readonly path: string;
  family: string;
  /** Where it was last seen. */
  place: string;
  /** The device and inode of the file that holds it; empty while no such file is known. */
  inode: string;
  isCompressed: boolean;
  /** The first bytes. */
  head: string;
  /** The bytes that were taken. */
  offset: number;
  /** The last bytes before the offset. */
  tail: string;
  /** The time of the last record: epoch milliseconds, and nanoseconds beyond them. */
  stamp?: readonly [ms: number, ns: number];
  /** The version of the file at which nothing was left to read. */
  finished: string;
  /** Whether the file is a copy, which may lack the last lines that were read from the original. */
  isCopy: boolean;
  /** Whether the original was truncated or overwritten. */
  wasReplaced: boolean;
  /** The last bytes of a truncated original, which its copy may lack. */
  rescued?: { readonly start: number; readonly text: string } | undefined;
  /** Whether it was rotated before the agent first ran, and nobody has asked for it. */
  isSkipped: boolean;
  /** Whether the last bytes, holes apart, were not text. */
  isBinary?: boolean;
}

/** Tells whether two fingerprints can be of the same bytes. */
export function isCompatible(a: string, b: string): boolean {
  return a.startsWith(b) || b.startsWith(a);
}

export async function readHead(content: Content): Promise<string> {
  return (await content.read(0, HEAD_BYTES)).toString("latin1");
}

/** A generation, and the file that is open for it. */
export class FollowedFile {
  /** The file, as the last listing found it. */
  found: FoundFile | undefined;
  /** It stays open when the file is deleted, since its writer may not have noticed. */
  content: Content | undefined;
  /** The latest status of the file that would be read. */
  status: FileStatus | undefined;
  /** The version that was last compared with the fingerprint. */
  verified = "";
  /** The version that ended in an unfinished record, and since when. */
  waiting: { version: string; sinceMs: number; dueMs: number } | undefined;
  /** When it last grew or was read, on the monotonic clock. */
  activeMs = 0;
  /** The zeros that were skipped in a row. */
  holeBytes = 0;
  /** Since when no listing has found it. */
  missingSinceMs: number | undefined;
  /** Whether the position differs from the saved one. */
  isChanged = false;
  /** Its last bytes as a second thread has read them, while it is busy. */
  sharedEnd: SharedEnd | undefined;
  #end: { start: number; end: number; pieces: Buffer[] } | undefined;

  constructor(readonly position: Position) {}

  /** Whether a file may hold bytes that were not taken. */
  get hasRest(): boolean {
    const { isSkipped, finished } = this.position;
    return !isSkipped && this.status !== undefined && this.status.version !== finished;
  }

  /** Whether it was empty when it was rotated, so that it has no fingerprint. */
  get isEmptyAndRotated(): boolean {
    const { head, place, path } = this.position;
    return head === "" && place !== path;
  }

  /** The bytes that were not taken. For a compressed file it is an estimate. */
  get restBytes(): number {
    if (!this.hasRest) return 0;
    const isPacked = this.content
      ? this.content instanceof GzipContent
      : this.position.isCompressed;
    return Math.max(0, this.status!.sizeBytes - (isPacked ? 0 : this.position.offset));
  }

  update(changes: Partial<Position>): void {
    for (const name in changes) {
      this.isChanged ||= changes[name as keyof Position] !== this.position[name as keyof Position];
    }
    Object.assign(this.position, changes);
  }

  attach(found: FoundFile): void {
    const { place, family, isCompressed, status } = found;
    this.found = found;
    this.missingSinceMs = undefined;
    if (this.content === undefined || this.content.inode === status.inode) this.status = status;
    this.update({ place, family, isCompressed, inode: status.inode });
  }

  detach(): void {
    this.found = undefined;
    this.update({ inode: "" });
  }

  close(): void {
    if (this.content === undefined) return;
    if (this.content.inode !== this.position.inode) this.status = this.found?.status ?? this.status;
    this.content.close();
    this.content = undefined;
  }

  /**
   * Reads from the offset on, and checks in the same read that the file is still this generation.
   *
   * @returns `"moved"` if it is not where the listing found it; `"replaced"` if it holds other bytes.
   */
  async read(length: number): Promise<Buffer | "moved" | "replaced"> {
    const { position } = this, { offset, tail, place, inode, isCompressed } = position;
    const isNewlyOpen = this.content === undefined;
    const content = this.content ??= this.found && openContent(place, inode, isCompressed);
    if (content === undefined) return "moved";
    const isPacked = content instanceof GzipContent;
    const isCopy = position.isCopy && content.inode === inode;
    const isSameHead = (head: string) =>
      isCopy ? isCompatible(head, position.head) : head.startsWith(position.head);
    if (isPacked && isNewlyOpen && !isSameHead(await readHead(content))) return this.#replace();
    const from = offset < HEAD_BYTES ? 0 : offset - tail.length, known = offset - from;
    const wanted = known + Math.max(length, HEAD_BYTES);
    let bytes = await content.read(from, wanted);
    if (isCopy && bytes.length < wanted) bytes = this.#withRescued(bytes, from);
    if (from === 0) {
      const head = bytes.toString("latin1", 0, HEAD_BYTES);
      if (!isSameHead(head)) return this.#replace();
      if (head.length > position.head.length) this.update({ head });
    }
    // A truncation during the read above shows here.
    if (!isPacked && !isSameHead(await readHead(content))) return this.#replace();
    if (bytes.length < known) return isCopy ? NOTHING : this.#replace();
    const isSame = bytes.toString("latin1", known - tail.length, known) === tail;
    return isSame ? bytes.subarray(known) : this.#replace();
  }

  /** Moves the offset past some bytes that `read()` returned. */
  advance(taken: Buffer): void {
    const { offset, tail } = this.position;
    const last = taken.toString("latin1", Math.max(0, taken.length - TAIL_BYTES));
    this.update({ offset: offset + taken.length, tail: (tail + last).slice(-TAIL_BYTES) });
  }

  /** Moves the offset to the start of the last unfinished line, or else to the end. */
  async skipToEnd(content: Content, sizeBytes: number, maxLineBytes: number): Promise<void> {
    const from = Math.max(0, sizeBytes - maxLineBytes - TAIL_BYTES);
    const bytes = await content.read(from, sizeBytes - from);
    const end = bytes.lastIndexOf(10) + 1;
    this.update({ offset: from });
    this.advance(from === 0 || end >= TAIL_BYTES ? bytes.subarray(0, end) : bytes);
  }

  /** Compares another file, whose fingerprint fits, with this generation at the offset. */
  async compare(other: Content): Promise<"longer" | "equal" | "shorter" | "different"> {
    const { offset, tail } = this.position;
    const bytes = await other.read(offset - tail.length, tail.length + 1);
    if (!tail.startsWith(bytes.toString("latin1", 0, tail.length))) return "different";
    return bytes.length > tail.length ? "longer" : bytes.length < tail.length ? "shorter" : "equal";
  }

  /** Keeps the newest bytes of the open file in memory, as long as it is this generation. */
  keepEnd(): void {
    const { content, position: { head, offset } } = this;
    if (this.sharedEnd) this.sharedEnd.isRotating = true;
    if (content === undefined || head === "") return;
    try {
      const { sizeBytes } = content.status(), least = sizeBytes - END_BYTES;
      if (sizeBytes < (this.#end?.end ?? offset)) return;
      const start = Math.max(0, offset - TAIL_BYTES, least);
      const kept = this.#end && this.#end.end >= least
        ? this.#end
        : { start, end: start, pieces: [] };
      if (sizeBytes <= kept.end) return;
      const piece = content.readStored(kept.end, sizeBytes - kept.end);
      if (content.readStored(0, head.length).toString("latin1") !== head) return;
      kept.pieces.push(piece);
      kept.end += piece.length;
      while (kept.start + kept.pieces[0]!.length < least && kept.pieces.length > 1) {
        kept.start += kept.pieces.shift()!.length;
      }
      this.#end = kept;
    } catch {
      // The next `read()` reports it.
    }
  }

  dropEnd(): void {
    if (this.sharedEnd) this.sharedEnd.isRotating = false;
    this.#end = undefined;
  }

  /** Continues the end of a copy with the rescued bytes, if the two agree where they overlap. */
  #withRescued(bytes: Buffer, from: number): Buffer {
    const { start = Infinity, text = "" } = this.position.rescued ?? {};
    const overlap = from + bytes.length - start,
      compared = Math.min(overlap, bytes.length, TAIL_BYTES);
    if (
      overlap < 0 ||
      !text.startsWith(bytes.toString("latin1", bytes.length - compared), overlap - compared)
    ) {
      return bytes;
    }
    return Buffer.concat([bytes, Buffer.from(text.slice(overlap), "latin1")]);
  }

  #replace(): "replaced" {
    if (this.content!.inode === this.position.inode) {
      const shared = this.sharedEnd?.read(this.position.offset - TAIL_BYTES);
      const end = shared && shared.end > (this.#end?.end ?? 0) ? shared : this.#end;
      this.detach();
      this.update({ wasReplaced: true });
      if (end) {
        this.update({
          rescued: { start: end.start, text: Buffer.concat(end.pieces).toString("latin1") },
        });
      }
    }
    this.dropEnd();
    const { status } = this;
    this.close();
    // The new size says nothing about this generation.
    if (this.status === status) this.status = undefined;
    return "replaced";
  }
}
