/** The parts of `kv` that other units of the package use. Users cannot import this file. */
export { findRangeToClear } from "./_arguments.ts";
export {
  compareBytes,
  EMPTY,
  MAX_KEY,
  readFixed32,
  readFixed64,
  textOf,
  writeFixed64,
} from "./_bytes.ts";
export { BATCH_HEADER, isMark, LogWriter, provesLoss, readLog } from "./write_ahead_log/log.ts";
export { isInSeconds, refuseSeconds, toEpochMs } from "./_expiry.ts";
export {
  type EncodingUse,
  otherEncodingError,
  refuseMixed,
  usesOf,
} from "./engine/encoding_use.ts";
export { hasNegativeZero, withPlainZero } from "./reads/negative_zero.ts";
export {
  awaitRejections,
  noteFailure,
  startWrite,
  throwIfUnhandled,
  unwatchWrites,
  watchOuterWrites,
  watchWrites,
} from "./transactions/failed_writes.ts";
export { checkNested, OuterWrites } from "./transactions/outer_writes.ts";
export { codecOf, codecs, describeType } from "./codec.ts";
export { DatabaseNotFoundError, KvError, WriteError } from "./errors.ts";
export type { Operation } from "./operation.ts";
export { after } from "./reads/range.ts";
export { escapeBytes, unescapeBytes } from "./escape.ts";
