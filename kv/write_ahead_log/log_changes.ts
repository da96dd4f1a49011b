/** Committed batches out of the log files. */
import { throwIfDenial } from "../../_internal/permissions.ts";
import { visitBatch } from "./batch_format.ts";
import type { Engine } from "../engine/engine.ts";
import { isMark, markedSequence, readLog } from "./log.ts";
import type { UndoneRange } from "./undone_ranges.ts";
import { readableValue } from "../engine/operations.ts";
import { ChangesGoneError, CorruptionError } from "../errors.ts";
import type { CommittedBatch, CommittedOperation } from "../operation.ts";

/** The batches behind `since`, log by log; the log files may go while this is not being read. */
export function* loggedBatches(engine: Engine, since: number): Generator<CommittedBatch> {
  let position = since;
  let lastRead = since;
  let done = -1;
  // A reader among undone writes may have applied some of them. A range can come again, grown.
  const skip = ({ after, through }: UndoneRange) => {
    if (after >= lastRead && after <= position) position = Math.max(position, through);
  };

  for (;;) {
    engine.usable();
    const number = engine.logNumbers().find((log) => log > done);
    if (number === undefined) break;
    const { sequence, logNumber } = engine;
    if (number === logNumber && !engine.readOnly) {
      engine.guard("a write", () => engine.drainLog());
    }
    for (const batch of readBatches(engine, number, position)) {
      if ("through" in batch) {
        skip(batch);
        continue;
      }
      if (batch.sequence > position + 1) {
        throw new ChangesGoneError(since, batch.sequence - 1);
      }
      position = lastRead = batch.sequence + batch.operations.length - 1;
      yield batch;
    }
    // The current log is read again if it grew while the reader took its batches.
    if (number !== logNumber || sequence === engine.sequence) done = number;
  }
  engine.undone.pending.forEach(skip);
  if (position < engine.sequence) throw new ChangesGoneError(since, engine.sequence);
}

/**
 * The batches of one log that end behind `position`, and the undone ranges among them. A log is about
 * as large as a memtable.
 */
function readBatches(
  engine: Engine,
  number: number,
  position: number,
): (CommittedBatch | UndoneRange)[] {
  const name = engine.files.nameOf(number, "log");
  const batches: (CommittedBatch | UndoneRange)[] = [];
  let lastMark = -1;
  let file;
  try {
    file = engine.files.fs.open(name);
  } catch (error) {
    throwIfDenial(error);
    return batches; // trimmed: the gap shows in the sequence numbers
  }
  try {
    readLog(file, (data, start, length, offset) => {
      if (isMark(data, start, length)) {
        const mark = markedSequence(data, start);
        if (mark < lastMark) batches.push({ after: mark, through: lastMark });
        lastMark = mark;
        return;
      }
      lastMark = -1;
      const operations: CommittedOperation[] = [];
      let sequence = -1;
      const last = visitBatch(data, start, length, (own, data, keyStart, keyLength, at, size) => {
        if (sequence < 0) sequence = own;
        const key = data.slice(keyStart, keyStart + keyLength);
        operations.push(
          size < 0
            ? { type: "delete", key }
            : readableValue(engine, key, data.slice(at, at + size)),
        );
      });
      if (last < 0) throw new CorruptionError(name, offset, "a batch of the log is malformed");
      if (last > position && sequence >= 0) batches.push({ sequence, operations });
    });
  } finally {
    file.close();
  }
  return batches;
}
