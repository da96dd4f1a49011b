/**
 * Cuts bytes into records: lines, or lines that a `Joiner` has put together. It keeps no state, so
 * what it leaves over is simply read again, also by the next process.
 */
import { textDecoderFor } from "../../../_internal/decode_text.ts";
import { Buffer } from "node:buffer";
import { decodeUtf8 } from "../../../_internal/bytes/utf8.ts";
import { decodeLine } from "../_decode_line.ts";
import type { Details } from "./_entries.ts";
import { type Flush, Joiner, type MultilineRule, type TakeRecord } from "./_joiner.ts";

/** The settings of a source that decide where a record ends. */
export interface RecordRules {
  readonly multiline: MultilineRule | undefined;
  /** Takes apart a line that may wrap another, as those of Docker do. */
  readonly unwrap?: ((line: string, nowMs: number, path?: string) => Details) | undefined;
  /** Default: UTF-8. */
  readonly encoding?: string | undefined;
}

export interface CutOptions extends RecordRules {
  readonly maxLineBytes: number;
  readonly path?: string;
  /** The place of the bytes in their file, the file's first bytes, and those before that place. */
  readonly position: { readonly offset: number; readonly head: string; readonly tail: string };
  readonly flush: Flush;
  readonly nowMs: number;
}

/** How text is stored. `cr` and `lf` are the bytes of these characters. */
interface Coding {
  readonly cr: Buffer;
  readonly lf: Buffer;
  decode(bytes: Buffer, start: number, end: number): string;
}

const LF = 10, CR = 13;
const UTF_8: Coding = { cr: Buffer.of(CR), lf: Buffer.of(LF), decode: decodeLine };

/** A byte order mark overrides the order that the name of UTF-16 gives. */
function codingOf(encoding: string | undefined, head: string): Coding {
  if (encoding === undefined) return UTF_8;
  const isWide = encoding.startsWith("utf-16");
  // floor-ignore: the user has named UTF-16 as the encoding of this log
  const decoder = textDecoderFor(isWide && head.startsWith("\xfe\xff") ? "utf-16be" : encoding);
  const bytesOf = (code: number) =>
    Buffer.from(!isWide ? [code] : decoder.encoding.endsWith("be") ? [0, code] : [code, 0]);
  return {
    cr: bytesOf(CR),
    lf: bytesOf(LF),
    decode: (bytes, start, end) => decoder.decode(bytes.subarray(start, end)),
  };
}

function hasAt(bytes: Buffer, at: number, part: Buffer): boolean {
  return bytes[at] === part[0] && (part.length === 1 || bytes[at + 1] === part[1]);
}

function indexOfLineFeed(bytes: Buffer, from: number, { lf }: Coding): number {
  if (lf.length === 1) return bytes.indexOf(LF, from);
  let at = bytes.indexOf(lf, from);
  while (at >= 0 && (at - from) % 2 === 1) at = bytes.indexOf(lf, at + 1);
  return at;
}

/** Moves a position back to the start of the character that it is in. */
function characterStart(bytes: Buffer, position: number): number {
  for (let at = position; at > position - 4; at--) if ((bytes[at]! & 0xc0) !== 0x80) return at;
  return position;
}

/** Hands over the finished records at the start of some bytes, and returns how many bytes they took. */
export function cutRecords(bytes: Buffer, options: CutOptions, take: TakeRecord): number {
  const { maxLineBytes, multiline, unwrap, flush } = options;
  const { offset, head, tail } = options.position, coding = codingOf(options.encoding, head);
  const { cr, lf, decode } = coding, unit = lf.length;
  const cutAt = (start: number, length: number) =>
    coding === UTF_8 ? characterStart(bytes, start + length) : start + (length & ~1);
  let at = Math.min(offset % unit, bytes.length);
  if (offset === 0 && bytes[0] === 0xef && bytes[1] === 0xbb && bytes[2] === 0xbf) at = 3;
  // After a record that ended within a line, a line break is not a record.
  else if (offset > 0 && at === 0 && !tail.endsWith(lf.toString("latin1"))) {
    at = hasAt(bytes, 0, lf) ? unit : hasAt(bytes, 0, cr) && hasAt(bytes, unit, lf) ? 2 * unit : 0;
  }
  const joiner = multiline || unwrap ? new Joiner(multiline, maxLineBytes) : undefined;
  while (at < bytes.length) {
    const lineFeed = indexOfLineFeed(bytes, at, coding);
    let end = lineFeed < 0 ? bytes.length : lineFeed;
    if (end > at && hasAt(bytes, end - unit, cr)) end -= unit;
    let isSplit = end - at > maxLineBytes;
    if (!isSplit && lineFeed < 0 && flush !== "all") break;
    if (isSplit) end = cutAt(at, maxLineBytes);
    let text = decode(bytes, at, end), sizeBytes = end - at;
    // Each escape takes four bytes in place of one.
    if (sizeBytes * 4 > maxLineBytes || joiner) {
      if (coding !== UTF_8) sizeBytes = Buffer.byteLength(text);
      else if (decodeUtf8(bytes, at, end) === undefined) sizeBytes *= 4;
      if (sizeBytes > maxLineBytes) {
        isSplit = true;
        end = cutAt(at, maxLineBytes >> 2);
        text = decode(bytes, at, end);
      }
    }
    const start = at, incomplete = isSplit ? "split" : lineFeed < 0 ? "no_newline" : undefined;
    at = isSplit ? end : lineFeed < 0 ? bytes.length : lineFeed + unit;
    if (joiner === undefined) {
      take(text, incomplete);
      continue;
    }
    const details = unwrap?.(text, options.nowMs, options.path), inner = details?.line;
    joiner.add(
      inner === undefined ? { text, sizeBytes, start, end: at, incomplete } : {
        text: inner,
        sizeBytes: Buffer.byteLength(inner),
        start,
        end: at,
        incomplete,
        wrapper: details!.resume ? undefined : text,
        details: details!,
      },
    );
  }
  joiner?.take(flush, take);
  return joiner?.rest?.start ?? at;
}
