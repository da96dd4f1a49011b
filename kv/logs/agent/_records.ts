/**
 * Cuts bytes into records: lines, or lines that a `Joiner` has put together. It keeps no state, so
 * what it leaves over is simply read again, also by the next process.
 */
import { Buffer } from "node:buffer";
import { decodeUtf8 } from "../../../_internal/bytes/utf8.ts";
import { decodeLine } from "../_decode_line.ts";
import type { Details } from "./_entries.ts";
import { type Flush, Joiner, type MultilineRule, type TakeRecord } from "./_joiner.ts";

/** The settings of a source that decide where a record ends. */
export interface RecordRules {
  readonly multiline: MultilineRule | undefined;
  /** Takes apart a line that may wrap another, as those of Docker do. */
  readonly unwrap?: ((line: string, nowMs: number) => Details) | undefined;
}

export interface CutOptions extends RecordRules {
  readonly maxLineBytes: number;
  /** Whether the bytes begin a file, and so may begin with a byte order mark. */
  readonly isStart: boolean;
  /** Whether the last record ended within a line. A line break right after it is not a record. */
  readonly isMidLine: boolean;
  readonly flush: Flush;
  readonly nowMs: number;
}

const LF = 10, CR = 13;

/** Moves a position back to the start of the character that it is in. */
function characterStart(bytes: Buffer, position: number): number {
  for (let at = position; at > position - 4; at--) if ((bytes[at]! & 0xc0) !== 0x80) return at;
  return position;
}

/** Hands over the finished records at the start of some bytes, and returns how many bytes they took. */
export function cutRecords(bytes: Buffer, options: CutOptions, take: TakeRecord): number {
  const { maxLineBytes, multiline, unwrap, flush } = options;
  let at = 0;
  if (options.isStart && bytes[0] === 0xef && bytes[1] === 0xbb && bytes[2] === 0xbf) at = 3;
  else if (options.isMidLine) at = bytes[0] === LF ? 1 : bytes[0] === CR && bytes[1] === LF ? 2 : 0;
  const joiner = multiline || unwrap ? new Joiner(multiline, maxLineBytes) : undefined;
  while (at < bytes.length) {
    const lineFeed = bytes.indexOf(LF, at);
    let end = lineFeed < 0 ? bytes.length : lineFeed;
    if (end > at && bytes[end - 1] === CR) end--;
    let isSplit = end - at > maxLineBytes;
    if (!isSplit && lineFeed < 0 && flush !== "all") break;
    if (isSplit) end = characterStart(bytes, at + maxLineBytes);
    let text = decodeLine(bytes, at, end), sizeBytes = end - at;
    // Each escape takes four bytes in place of one.
    if (sizeBytes * 4 > maxLineBytes || joiner) {
      if (decodeUtf8(bytes, at, end) === undefined) sizeBytes *= 4;
      if (sizeBytes > maxLineBytes) {
        isSplit = true;
        end = characterStart(bytes, at + (maxLineBytes >> 2));
        text = decodeLine(bytes, at, end);
      }
    }
    const start = at, incomplete = isSplit ? "split" : lineFeed < 0 ? "no_newline" : undefined;
    at = isSplit ? end : lineFeed + 1 || bytes.length;
    if (joiner === undefined) {
      take(text, incomplete);
      continue;
    }
    const details = unwrap?.(text, options.nowMs), inner = details?.line;
    joiner.add(
      inner === undefined ? { text, sizeBytes, start, end: at, incomplete } : {
        text: inner,
        sizeBytes: Buffer.byteLength(inner),
        start,
        end: at,
        incomplete,
        wrapper: text,
        details: details!,
      },
    );
  }
  joiner?.take(flush, take);
  return joiner?.restStart ?? at;
}
