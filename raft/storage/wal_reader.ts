/** Reads a write-ahead log, and finds where it ends; `wal.ts` has the format. */
import { crc32c } from "../../_internal/bytes/crc32c.ts";
import type { Disk } from "../disk.ts";
import { RaftError } from "../errors.ts";
import { ProtoReader } from "./protobuf.ts";
import { readConfState, readEntry, readHardState } from "./raftpb.ts";
import { type Entry, type HardState, type MemberId, NO_BYTES } from "../types.ts";

export const METADATA = 1;
export const ENTRY = 2;
export const STATE = 3;
export const CHECKSUM = 4;
export const SNAPSHOT = 5;

const SECTOR_BYTES = 512;

/** Whose log it is. */
export interface WalMetadata {
  memberId: MemberId;
  clusterId: bigint;
}

/** The position of a snapshot. */
export interface SnapshotMark {
  index: number;
  term: number;
}

/** The contents of a log. */
export interface WalContents {
  metadata: WalMetadata;
  hardState: HardState | undefined;
  /** The entries that count, without a gap. */
  entries: Entry[];
  snapshots: SnapshotMark[];
}

export interface Segment {
  name: string;
  sequence: number;
  /** The first entry that can be in it, unless a later leader replaced earlier ones. */
  index: number;
}

function parseSegmentName(name: string): { sequence: number; index: number } | undefined {
  const match = /^([0-9a-f]{16})-([0-9a-f]{16})\.wal$/.exec(name);
  if (match === null) return undefined;
  return { sequence: Number.parseInt(match[1]!, 16), index: Number.parseInt(match[2]!, 16) };
}

export function listSegments(disk: Disk, directory: string): Segment[] {
  return disk.list(directory).sort().flatMap((name) => {
    const parsed = parseSegmentName(name);
    return parsed === undefined ? [] : [{ name, ...parsed }];
  });
}

/** Lists the segments, and throws if one between them is missing. */
export function segmentsIn(disk: Disk, directory: string): Segment[] {
  const segments = listSegments(disk, directory);
  segments.forEach(({ name, sequence }, i) => {
    if (i > 0 && sequence !== segments[i - 1]!.sequence + 1) {
      throw new RaftError("corrupted", `The segment before ${directory}/${name} is missing`);
    }
  });
  return segments;
}

/** The owner of a log, from its last segment alone; undefined where there is no log. */
export function readWalOwner(disk: Disk, directory: string): WalMetadata | undefined {
  const last = listSegments(disk, directory).slice(-1);
  return last.length === 0
    ? undefined
    : new WalReader(disk, directory, last, "metadata").contents.metadata;
}

/** Reads all segments of a log. */
export class WalReader {
  readonly contents: WalContents = {
    metadata: { memberId: 0n, clusterId: 0n },
    hardState: undefined,
    entries: [],
    snapshots: [],
  };
  readonly segments: Segment[];
  metadata: Uint8Array | undefined;
  lastSegment: Uint8Array = new Uint8Array();
  checksum = 0;
  /** The end of the last record, in the last segment. */
  position = 0;
  /** The number of segments that it has looked at, and whether it has stopped at damage in the last. */
  segmentsRead = 0;
  isDamaged = false;
  #path = "";

  readonly #stopsAtMetadata: boolean;

  constructor(
    disk: Disk,
    directory: string,
    segments: Segment[] = segmentsIn(disk, directory),
    extent: "all" | "metadata" | "until damage" = "all",
  ) {
    this.segments = segments;
    this.#stopsAtMetadata = extent === "metadata";
    try {
      this.#readSegments(disk, directory);
    } catch (error) {
      if (extent !== "until damage" || !(error instanceof RaftError)) throw error;
      this.isDamaged = true;
      // A segment that does not continue the one before can still begin another run.
      if (this.position === 0 && this.segmentsRead > 1) this.segmentsRead--;
    }
  }

  /** The size of what follows the last record, without the zeros around it. */
  get tornBytes(): number {
    const tail = this.lastSegment.subarray(this.position);
    const first = tail.findIndex((byte) => byte !== 0);
    return first < 0 ? 0 : tail.findLastIndex((byte) => byte !== 0) + 1 - first;
  }

  #readSegments(disk: Disk, directory: string): void {
    for (const segment of this.segments) {
      this.segmentsRead++;
      this.#path = `${directory}/${segment.name}`;
      this.lastSegment = disk.read(this.#path);
      this.#readSegment(this.lastSegment, segment === this.segments.at(-1));
    }
    if (this.metadata === undefined) this.#fail("it does not say whose log it is");
  }

  #fail(reason: string): never {
    const message = `Corrupted log ${this.#path} at byte ${this.position}: ${reason}`;
    throw new RaftError("corrupted", message);
  }

  #readSegment(bytes: Uint8Array, isLast: boolean): void {
    const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.length);
    this.position = 0;
    while (this.position + 8 <= bytes.length) {
      const low = view.getUint32(this.position, true);
      const high = view.getUint32(this.position + 4, true);
      if (low === 0 && high === 0) {
        // A sector is written whole, so a lost length has nothing behind it there.
        if (isEmptyToSectorEnd(bytes, this.position)) return;
        this.#fail("a record without a length");
      }
      const length = low + (high & 0xff_ffff) * 2 ** 32;
      const padding = high >>> 31 === 1 ? high >>> 24 & 7 : 0;
      const start = this.position + 8;
      const end = start + length + padding;
      const record = bytes.subarray(start, start + length);
      if (padding !== (-length & 7)) this.#fail("a damaged length");
      const problem = end > bytes.length ? "the file ends inside a record" : this.#read(record);
      if (problem !== undefined) {
        const torn = hasItsLength(bytes, start, length) &&
          (end > bytes.length || hasEmptySector(bytes, start, start + length));
        if (isLast && torn) return;
        this.#fail(problem);
      }
      this.position = end;
      if (this.#stopsAtMetadata && this.metadata !== undefined) return;
    }
  }

  /** Takes in a record; says what is wrong where it does not check. */
  #read(bytes: Uint8Array): string | undefined {
    let type = 0;
    let checksum = 0;
    let data = NO_BYTES;
    try {
      const record = new ProtoReader(bytes);
      for (let field = record.next(); field !== 0; field = record.next()) {
        if (field === 1) type = record.uint();
        else if (field === 2) checksum = record.uint();
        else if (field === 3) data = record.bytes();
        else record.skip();
      }
    } catch (error) {
      return (error as Error).message;
    }
    if (type === CHECKSUM) {
      if (this.checksum !== 0 && this.checksum !== checksum) {
        return "the checksum does not continue that of the segment before";
      }
      this.checksum = checksum;
      return undefined;
    }
    // That record has no data, so its checksum would also be right for another type.
    if (this.position === 0) return "the segment does not begin with a checksum";

    const expected = crc32c(data, 0, data.length, this.checksum);
    if (expected !== checksum) return "wrong checksum";
    this.checksum = expected;
    this.#take(type, data);
    return undefined;
  }

  #take(type: number, data: Uint8Array): void {
    const { contents } = this;
    switch (type) {
      case METADATA: {
        const reader = new ProtoReader(data);
        const metadata = { memberId: 0n, clusterId: 0n };
        for (let field = reader.next(); field !== 0; field = reader.next()) {
          if (field === 1) metadata.memberId = reader.uint64();
          else if (field === 2) metadata.clusterId = reader.uint64();
          else reader.skip();
        }
        const { memberId, clusterId } = contents.metadata;
        const isSame = metadata.memberId === memberId && metadata.clusterId === clusterId;
        if (this.metadata !== undefined && !isSame) {
          this.#fail("it belongs to several members");
        }
        this.metadata = data.slice();
        contents.metadata = metadata;
        return;
      }
      case ENTRY:
        return this.#takeEntry(readEntry(data));
      case STATE:
        contents.hardState = readHardState(data);
        return;
      case SNAPSHOT:
        return this.#takeSnapshot(data);
      default:
        this.#fail(`unknown record type ${type}`);
    }
  }

  #takeEntry(entry: Entry): void {
    // The checksum leaves the type of a record out: a hard state would pass for such an entry.
    if (entry.data.length === 0 && entry.type !== "EntryNormal") {
      this.#fail("a change of membership without data");
    }
    // The first can have any index: what was before it is in a snapshot.
    const { entries } = this.contents;
    const first = entries[0]?.index ?? entry.index;
    const at = entry.index - first;
    const known = entries[at]?.term ?? entry.term;
    if (entry.index <= (this.contents.hardState?.commit ?? 0) && known !== entry.term) {
      this.#fail(`another entry in the place of ${entry.index}, which is committed`);
    }
    if (entry.term < (entries[at - 1]?.term ?? 0)) this.#fail("an entry of an earlier term");
    if (at > entries.length) this.#fail(`the entries before ${entry.index} are missing`);
    if (at < entries.length) entries.length = Math.max(at, 0);
    entries.push(entry);
  }

  #takeSnapshot(data: Uint8Array): void {
    const { entries, snapshots } = this.contents;
    const reader = new ProtoReader(data);
    const mark = { index: 0, term: 0 };
    for (let field = reader.next(); field !== 0; field = reader.next()) {
      if (field === 1) mark.index = reader.uint();
      else if (field === 2) mark.term = reader.uint();
      else if (field === 3) readConfState(reader.bytes());
      else reader.skip();
    }
    snapshots.push(mark);
    // A snapshot of another log than ours came from a leader, and replaced everything.
    const own = entries[mark.index - (entries[0]?.index ?? 0)];
    if (own !== undefined && own.term === mark.term) return;
    if (entries.length === 0 || mark.index >= entries[0]!.index) entries.length = 0;
  }
}

function isEmpty(bytes: Uint8Array, start: number, end: number): boolean {
  for (let i = start; i < end; i++) if (bytes[i] !== 0) return false;
  return true;
}

function sectorEnd(at: number): number {
  return at - at % SECTOR_BYTES + SECTOR_BYTES;
}

function isEmptyToSectorEnd(bytes: Uint8Array, at: number): boolean {
  return isEmpty(bytes, at, Math.min(sectorEnd(at), bytes.length));
}

/** Whether a record has a part in some sector that is all zeros, which a lost write leaves. */
function hasEmptySector(bytes: Uint8Array, start: number, end: number): boolean {
  for (let at = start; at < end; at = sectorEnd(at)) {
    if (isEmpty(bytes, at, Math.min(end, sectorEnd(at)))) return true;
  }
  return false;
}

/**
 * Whether the length of a frame goes with the one that the record has for its data, as far as that was
 * written: otherwise the length is damaged, and says nothing about where the record ends.
 */
function hasItsLength(bytes: Uint8Array, start: number, length: number): boolean {
  const boundary = sectorEnd(start);
  const isNextLost = isEmpty(bytes, boundary, Math.min(sectorEnd(boundary), bytes.length));
  const end = isNextLost ? Math.min(boundary, bytes.length) : bytes.length;
  if (isEmpty(bytes, start, Math.min(boundary, end))) return true;
  const numbers: number[] = [];
  let at = start;
  // Keys and values in turn: type, checksum, and the length of the data.
  while (numbers.length < 6) {
    let value = 0;
    for (let factor = 1;; factor *= 128) {
      if (at >= end) return true;
      const byte = bytes[at++]!;
      value += (byte & 127) * factor;
      if (byte < 128) break;
    }
    numbers.push(value);
  }
  return numbers[4] === (3 << 3 | 2) && at - start + numbers[5]! === length;
}
