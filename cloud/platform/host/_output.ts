/**
 * Turns a run's output files into lines, within a rate. A {@linkcode Position} is plain data, which is stored with
 * the lines that lead up to it.
 */
import { Buffer } from "node:buffer";
import { systemClock } from "../../../_internal/time.ts";
import type { OutputFiles } from "./_driver.ts";
import { namesIn, statOf } from "./_files.ts";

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
}

const MAX_LINE_BYTES = 16_384;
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

/** Reads what is new. Beyond the allowance it keeps the end, which tells why a program has crashed. */
export function readOutput(
  files: OutputFiles,
  from: Position,
  allowanceBytes: number,
  isLast: boolean,
): Batch {
  const position = { ...from }, nowMs = systemClock.now();
  const unread = numbersIn(files).filter((number) => number >= from.file).flatMap((number) => {
    const path = `${files.folder}/${files.prefix}${number}`, info = statOf(path);
    const start = number === from.file ? from.offset : 0, timeMs = info?.mtime?.getTime() ?? nowMs;
    return info ? [{ number, path, start, end: Math.max(start, info.size), timeMs }] : [];
  });
  const missedFiles = unread.length > 0 ? unread.at(-1)!.number - from.file + 1 - unread.length : 0;
  let leftBytes = unread.reduce((sum, { start, end }) => sum + end - start, 0), droppedBytes = 0;
  const rest = Buffer.from(from.rest, "base64");
  const pieces: { timeMs: number; bytes: Uint8Array }[] = [{ timeMs: from.timeMs, bytes: rest }];
  for (const { number, path, start, end, timeMs } of unread) {
    const excess = Math.max(0, Math.floor(leftBytes - allowanceBytes));
    const isWhole = excess >= end - start && number !== unread.at(-1)!.number;
    // Records can only be read from their start.
    const first = isWhole ? end : files.decode ? start : Math.min(start + excess, end);
    const bytes = first < end ? readRange(path, first, end) : new Uint8Array();
    const [records, length] = files.decode?.(bytes) ?? [[{ timeMs, bytes }], bytes.length];
    for (const record of records) pieces.push(record);
    droppedBytes += first - start;
    leftBytes -= end - start;
    Object.assign(position, { file: number, offset: first + length });
  }
  const all = Buffer.concat(pieces.map(({ bytes }) => bytes));
  let end = isLast ? all.length : all.lastIndexOf(10) + 1;
  if (all.length - end > MAX_LINE_BYTES) end = all.length;
  position.rest = all.toString("base64", end);
  const lines: Batch["lines"] = [];
  let costBytes = 0, piece = pieces.length, pieceStart = all.length;
  while (end > 0) {
    const textEnd = all[end - 1] === 10 ? end - 1 : end;
    const start = textEnd === 0 ? 0 : all.lastIndexOf(10, textEnd - 1) + 1;
    const keptEnd = Math.min(textEnd, start + MAX_LINE_BYTES);
    if (costBytes + end - start + LINE_COST_BYTES > allowanceBytes) break;
    costBytes += end - start + LINE_COST_BYTES;
    while (pieceStart >= end) pieceStart -= pieces[--piece]!.bytes.length;
    const cut = keptEnd < textEnd ? `… (${textEnd - keptEnd} more bytes)` : "";
    const line = all.toString("utf8", start, keptEnd).replace(/\r$/, "") + cut;
    lines.push({ time: Math.floor(pieces[piece]!.timeMs), line });
    end = start;
  }
  // A clock that is set back must not change the order of one replica's lines.
  for (const entry of lines.reverse()) {
    position.timeMs = entry.time = Math.max(entry.time, position.timeMs);
  }
  return { lines, position, costBytes, droppedBytes: droppedBytes + end, missedFiles };
}
