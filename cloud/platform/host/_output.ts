/**
 * Turns a run's output files into lines, within a rate. A {@linkcode Position} is plain data, which is stored with
 * the lines that lead up to it.
 */
import { Buffer } from "node:buffer";
import { systemClock } from "../../../_internal/time.ts";
import type { OutputFiles } from "./driver.ts";
import { namesIn, statOf } from "./files.ts";

/** The place after the last byte that was read. `rest` is the unfinished line before it, in base64. */
export interface Position {
  run: number;
  file: number;
  offset: number;
  rest: string;
  timeMs: number;
}

export interface Batch {
  lines: { time: number; line: string }[];
  position: Position;
  /** How much of the allowance it has used. */
  costBytes: number;
  droppedBytes: number;
  /** The files that were rotated away unread. */
  missedFiles: number;
  hasMore: boolean;
}

type Piece = { timeMs: number; bytes: Uint8Array };

const MAX_LINE_BYTES = 16_384;
/** A backlog is stored in steps, since the node's proxy waits meanwhile. A step has room for a line. */
const STEP_BYTES = 32_768, MAX_RECORD_BYTES = 65_536 + 16;
/** Counted for each line beside its text, since many short lines are more work than few long ones. */
const LINE_COST_BYTES = 64;

export function numbersIn({ folder, prefix }: OutputFiles): number[] {
  return namesIn(folder).filter((name) => name.startsWith(prefix))
    .map((name) => Number(name.slice(prefix.length))).filter(Number.isInteger).sort((a, b) =>
      a - b
    );
}

function readRange(path: string, from: number, to: number): Uint8Array {
  const bytes = new Uint8Array(to - from);
  let length = 0;
  try {
    using file = Deno.openSync(path);
    file.seekSync(from, Deno.SeekMode.Start);
    for (let count; length < bytes.length && (count = file.readSync(bytes.subarray(length)));) {
      length += count;
    }
  } catch { /* It has just been rotated away. */ }
  return bytes.subarray(0, length);
}

/** Returns the end of the line that begins at `start`, after its line feed, or `start` if it is unfinished. */
function lineEnd(bytes: Buffer, start: number, isLast: boolean): number {
  const feed = bytes.subarray(start, start + MAX_LINE_BYTES + 1).indexOf(10);
  if (feed >= 0) return start + feed + 1;
  if (bytes.length - start <= MAX_LINE_BYTES) return isLast ? bytes.length : start;
  let end = start + MAX_LINE_BYTES;
  for (let back = 0; back < 3 && (bytes[end]! & 0xc0) === 0x80; back++) end--;
  return end;
}

/**
 * Reads the next step of what is new. If more than the allowance waits, it skips to the end, which tells why a
 * program has crashed.
 */
export function readOutput(
  files: OutputFiles,
  from: Position,
  allowanceBytes: number,
  hasEnded: boolean,
): Batch {
  const position = { ...from }, nowMs = systemClock.now();
  const unread = numbersIn(files).filter((number) => number >= from.file).flatMap((number) => {
    const path = `${files.folder}/${files.prefix}${number}`, info = statOf(path);
    const start = number === from.file ? from.offset : 0, timeMs = info?.mtime?.getTime() ?? nowMs;
    return info ? [{ number, path, start, end: Math.max(start, info.size), timeMs }] : [];
  });
  const missedFiles = (unread[0]?.number ?? from.file) - from.file;
  const unreadBytes = unread.reduce((sum, { start, end }) => sum + end - start, 0);
  const pieces: Piece[] = [{ timeMs: from.timeMs, bytes: Buffer.from(from.rest, "base64") }];
  let excess = Math.max(0, Math.floor(unreadBytes - allowanceBytes));
  let droppedBytes = 0, roomBytes = STEP_BYTES;
  for (const { number, path, start, end, timeMs } of unread) {
    if (roomBytes <= 0) break;
    const skipTo = Math.min(start + excess, end);
    excess -= skipTo - start;
    // Records can only be found from a known start.
    const first = files.decode && skipTo < end ? start : skipTo;
    const last = Math.min(end, skipTo + roomBytes + (files.decode ? MAX_RECORD_BYTES : 0));
    const bytes = first < last ? readRange(path, first, last) : new Uint8Array();
    droppedBytes += first - start;
    Object.assign(position, { file: number, offset: first });
    for (const piece of files.decode?.(bytes)[0] ?? [{ timeMs, bytes }]) {
      if (roomBytes <= 0) break;
      position.offset = first + piece.bytes.byteOffset + piece.bytes.length;
      if (position.offset <= skipTo) droppedBytes += piece.bytes.length;
      else roomBytes -= pieces[pieces.push(piece) - 1]!.bytes.length;
    }
    if (position.offset < end) break;
  }
  const all = Buffer.concat(pieces.map(({ bytes }) => bytes)), hasMore = roomBytes <= 0;
  // The line in which a gap ends is dropped too.
  const restBytes = pieces[0]!.bytes.length;
  let start = droppedBytes + missedFiles > 0 ? all.indexOf(10, restBytes) + 1 || restBytes : 0;
  droppedBytes += start;
  const lines: Batch["lines"] = [];
  let piece = 0, pieceEnd = restBytes, costBytes = 0;
  for (let end; (end = lineEnd(all, start, hasEnded && !hasMore)) > start; start = end) {
    while (pieceEnd < end) pieceEnd += pieces[++piece]!.bytes.length;
    // A clock that is set back must not change the order of one replica's lines.
    position.timeMs = Math.max(position.timeMs, Math.floor(pieces[piece]!.timeMs));
    lines.push({
      time: position.timeMs,
      line: all.toString("utf8", start, end).replace(/\r?\n$/, ""),
    });
    costBytes += end - start + LINE_COST_BYTES;
  }
  position.rest = all.toString("base64", start);
  return { lines, position, costBytes, droppedBytes, missedFiles, hasMore };
}
