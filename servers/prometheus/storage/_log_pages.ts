/**
 * The framing of Prometheus' write-ahead log. A segment is made of pages of 32 KiB, and a record of
 * fragments that each lie within one page:
 *
 * ```
 * type (1 whole, 2 first, 3 middle, 4 last; plus 8 for Snappy, 16 for zstd) | length (2 bytes) | checksum | content
 * ```
 *
 * The rest of a page is zeros if it is too short for a fragment.
 */
import { ByteWriter } from "../../../_internal/bytes/byte_writer.ts";
import { crc32c } from "../../../_internal/bytes/crc32c.ts";
import type { StorageFile } from "../../../_internal/disk/file_system.ts";
import { readZstd } from "../../common/read_zstd.ts";
import { snappyDecompress } from "../../../kv/snappy.ts";
import { damage, FieldReader } from "./_binary.ts";

const PAGE_BYTES = 32_768, HEADER_BYTES = 7, SECTOR_BYTES = 512;
const WHOLE = 1, FIRST = 2, MIDDLE = 3, LAST = 4, SNAPPY = 8, ZSTD = 16;

/** Adds a record to bytes that will be written at an offset. */
export function frameRecord(out: ByteWriter, offset: number, record: Uint8Array): void {
  for (let at = 0; at < record.length;) {
    const room = PAGE_BYTES - (offset + out.length) % PAGE_BYTES;
    if (room <= HEADER_BYTES) {
      out.append(new Uint8Array(room));
      continue;
    }
    const length = Math.min(room - HEADER_BYTES, record.length - at),
      isLast = at + length === record.length;
    out.byte(at === 0 ? isLast ? WHOLE : FIRST : isLast ? LAST : MIDDLE);
    out.u16(length);
    out.u32(crc32c(record, at, length));
    out.range(record, at, length);
    at += length;
  }
}

/** The end of the fragment at a place in a page, if it is whole and its checksum is right. */
function fragmentEnd(page: Uint8Array, at: number): number | undefined {
  const type = page[at]! & 7, end = at + HEADER_BYTES + (page[at + 1]! << 8 | page[at + 2]!);
  if (type < WHOLE || type > LAST || at + HEADER_BYTES > page.length || end > page.length) {
    return undefined;
  }
  const checksum = new FieldReader(page, at + 3, end, "").u32();
  return checksum === crc32c(page, at + HEADER_BYTES, end - at - HEADER_BYTES) ? end : undefined;
}

function decompress(record: Uint8Array, flags: number, path: string, offset: number): Uint8Array {
  const plain = flags & ZSTD
    ? readZstd(record)
    : flags & SNAPPY
    ? snappyDecompress(record, 0, record.length)
    : record;
  if (!plain) throw damage(path, offset, "a record does not decompress");
  return plain;
}

/** A place in a segment at which no fragment can be read. */
export interface Flaw {
  readonly offset: number;
  /** The end of the last whole record before it. */
  readonly intactBytes: number;
  /** Whether it looks like a write that a crash cut short: nothing valid follows, or a sector was never written. */
  readonly isTorn: boolean;
}

function isTorn(file: StorageFile, page: Uint8Array, pageOffset: number, at: number): boolean {
  const end = Math.min(page.length, at + HEADER_BYTES + (page[at + 1]! << 8 | page[at + 2]!));
  const isZero = (from: number, to: number) => page.subarray(from, to).every((byte) => byte === 0);
  if (isZero(at, at + HEADER_BYTES)) return true;
  for (
    let sector = Math.ceil(at / SECTOR_BYTES) * SECTOR_BYTES;
    sector < end;
    sector += SECTOR_BYTES
  ) {
    if (isZero(sector, sector + SECTOR_BYTES)) return true;
  }
  for (let next = at + 1; next < page.length; next++) {
    if (page[next + 1]! + page[next + 2]! > 0 && fragmentEnd(page, next)) return false;
  }
  const following = new Uint8Array(PAGE_BYTES);
  return fragmentEnd(following.subarray(0, file.read(following, pageOffset + PAGE_BYTES)), 0) ===
    undefined;
}

/** The records of a segment, each valid until the next. After a flaw it goes on with the next page. */
export function* readRecords(
  file: StorageFile,
  path: string,
  from = 0,
): Generator<FieldReader | Flaw> {
  const buffer = new Uint8Array(PAGE_BYTES), record = new ByteWriter();
  let intactBytes = from, isOpen = false, skipsRest = false;
  const start = from - from % PAGE_BYTES;
  for (let offset = start, length; (length = file.read(buffer, offset)) > 0; offset += PAGE_BYTES) {
    const page = buffer.subarray(0, length);
    for (let at = Math.max(from - offset, 0); at < length;) {
      if (page[at] === 0 && page.subarray(at).every((byte) => byte === 0)) break;
      const end = fragmentEnd(page, at),
        flags = page[at]!,
        type = flags & 7,
        starts = type === WHOLE || type === FIRST;
      if (end === undefined || (starts === isOpen && !skipsRest)) {
        yield {
          offset: offset + at,
          intactBytes,
          isTorn: end !== undefined || isTorn(file, page, offset, at),
        };
        [isOpen, skipsRest] = [false, true];
        break;
      }
      if (starts) [record.length, skipsRest] = [0, false];
      record.range(page, at + HEADER_BYTES, end - at - HEADER_BYTES);
      at = end;
      isOpen = type === FIRST || type === MIDDLE;
      if (isOpen || skipsRest) continue;
      const bytes = decompress(record.view(), flags, path, intactBytes);
      yield new FieldReader(bytes, 0, bytes.length, path, intactBytes);
      intactBytes = offset + end;
    }
  }
  if (isOpen) yield { offset: intactBytes, intactBytes, isTorn: true };
}
