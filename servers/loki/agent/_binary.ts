/** The bytes of a log file that are not text: holes, and files such as `lastlog` and `wtmp`. */
import { Buffer } from "node:buffer";
import { decodeUtf8 } from "../../../_internal/bytes/utf8.ts";
import type { Content } from "./_content.ts";

const ZEROS = Buffer.alloc(64 * 1024);
/** Fewer zeros in a row belong to their line, except at the start of a file. */
const HOLE = ZEROS.subarray(0, 512), MIN_LEADING_ZEROS = 16;
const SAMPLE_BYTES = 8192, MIN_TEXT_LINE_BYTES = 8;
/** Text may use a few control characters as separators, as FIX and Hive do, but not many kinds. */
const MIN_CONTROL_KINDS = 6, MIN_CONTROL_SHARE = 0.03;
// deno-lint-ignore no-control-regex
const CONTROLS = /[\x01-\x06\x0e-\x1a\x1c-\x1f]/g, ODD = /[\0-\x06\x0e-\x1a\x1c-\x1f]/;
/** The padding of a record's field. UTF-16 and UTF-32 have shorter runs. */
const PADDING = /\0{4,}/g;
const UTF_16_MARK = /^(?:\xff\xfe|\xfe\xff)/;

function leadingZeros(bytes: Buffer): number {
  if (bytes.equals(ZEROS.subarray(0, bytes.length))) return bytes.length;
  const end = bytes.findIndex((byte) => byte !== 0);
  return end < 0 ? bytes.length : end;
}

/** Whether a file has nothing, or a hole, before an offset. `tail` is its last bytes there. */
export function followsHole(tail: string): boolean {
  return !/[^\0]/.test(tail);
}

/** The length of the hole that some bytes begin with, as `copytruncate` or a crash may leave it. */
export function holeLength(bytes: Buffer, tail: string): number {
  if (bytes[0] !== 0) return 0;
  const length = leadingZeros(bytes);
  if (!followsHole(tail)) return length < HOLE.length ? 0 : length;
  return tail === "" && length < Math.min(MIN_LEADING_ZEROS, bytes.length) ? 0 : length;
}

/** The place of the first hole, or -1. It does not begin within a character of `unit` bytes. */
export function indexOfHole(bytes: Buffer, unit: number): number {
  const first = bytes.indexOf(0), at = first < 0 ? -1 : bytes.indexOf(HOLE, first);
  return at < 0 ? at : at + at % unit;
}

/**
 * Finds a place near the end of a hole, by steps that double and then by bisection. No runtime offers
 * `SEEK_DATA`, and reading 500 GB of zeros takes minutes. The bytes before the result are zeros.
 */
export function skipHole(content: Content, start: number): number {
  const isEmptyBefore = (end: number) =>
    content.readStored(end - ZEROS.length, ZEROS.length).equals(ZEROS);
  let step = ZEROS.length;
  for (; isEmptyBefore(start + step); step *= 2) start += step;
  for (; step >= ZEROS.length; step /= 2) if (isEmptyBefore(start + step)) start += step;
  return start;
}

/**
 * The length of the binary data that some bytes begin with; 0 for text.
 *
 * @param isLikely Whether binary data came before them.
 */
export function binaryLength(bytes: Buffer, isLikely: boolean): number {
  const sample = bytes.toString("latin1", 0, SAMPLE_BYTES), lineEnd = sample.indexOf("\n");
  const startsWithText = lineEnd >= MIN_TEXT_LINE_BYTES && !ODD.test(sample.slice(0, lineEnd)) &&
    decodeUtf8(bytes, 0, lineEnd) !== undefined;
  if (startsWithText || UTF_16_MARK.test(sample)) return 0;
  const controls = sample.match(CONTROLS) ?? [], lines = sample.split("\n").length - 1;
  const isNoise = new Set(controls).size >= MIN_CONTROL_KINDS &&
    controls.length > MIN_CONTROL_SHARE * sample.length;
  const isPadded = (sample.match(PADDING)?.length ?? 0) > lines;
  if (!isNoise && !isPadded && !(isLikely && (ODD.test(sample) || lines === 0))) return 0;
  let last = sample.length - 1;
  while (last >= 0 && !ODD.test(sample[last]!)) last--;
  return sample.indexOf("\n", last) + 1 || sample.length;
}
