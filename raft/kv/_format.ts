/**
 * The stored forms of a `KvStateMachine`. All are of version 1, except for an entry and the progress.
 * An entry's version decides how it is applied, so that a replay gives the same state, and an older reader
 * stops before an entry that it would apply differently:
 *
 *     1   no `apply_version`
 *     2   with an `apply_version`
 *     3   guarded: an `expires` in seconds and a change of encodings are refused
 *     4   with `lag_ms` and `forgets_refusal`, all methods of a namespace, the fields of a stored
 *         error, and a record in the history
 *
 * The leader sets the version, which is 3 while it knows of a member that would stop at 4. It also
 * appends its time, which counts because the last value of a field does.
 *
 * An entry of the log is protobuf. One without a command only moves the time on.
 *
 *     { version = 1, time_ms = 2, id = 3, id_ttl_ms = 4, command = 5, digest = 6, lead_ms = 7,
 *       apply_version = 8, lag_ms = 9, forgets_refusal = 10, wants_hash = 11 }
 *
 * The database has TTLs, which run by the log's time. Its keys are:
 *
 *     "!" …       the program's namespaces
 *     0xfc INDEX  the writes of a recent command; see `_history.ts`
 *     0xfd NAME   the encodings of a namespace, protobuf { version = 1, key_encoding = 2,
 *                 value_encoding = 3 }; only a guarded command writes them
 *     0xfe ID     the outcome of the command with this id; see `_outcome.ts`
 *     0xff        the progress, protobuf { version = 1, index = 2, time_ms = 3, last_expiry_ms = 4,
 *                 lead_ms = 5, apply_version = 6, lag_ms = 7, last_write = 8 }; it is of version 2
 *                 once an entry of version 4 is applied, and only then has the last two
 *
 * Commands are in the `structured` encoding of `kv`. The data of a snapshot is the
 * progress up to which the database is durable. An export has all keys in order, so it ends with the
 * progress. Each of its chunks is protobuf { (key = 1, expires_ms = 2, value = 3)… }.
 */
import { concat } from "@std/bytes";
import { ProtobufWriter } from "../../_internal/bytes/protobuf_writer.ts";
import { codecs, type PutOperation } from "../../kv/mod.ts";
import { RaftError } from "../errors.ts";
import { NEWER_FORMAT } from "../storage/damage.ts";
import { ProtoReader } from "../storage/protobuf.ts";
import type { Stamp } from "./_log_clock.ts";

const VERSION = 1;
const PROGRESS_VERSION = 2;
/** The newest format of an entry that 0.7.0 applies. */
export const GUARDED_FORMAT = 3;
export const CURRENT_FORMAT = 4;
/** The first byte of an entry, which its format follows. */
const VERSION_TAG = 0x08;
const ENCODINGS_PREFIX = 0xfd;
const ID_PREFIX = 0xfe;
export const PROGRESS_KEY: Uint8Array = Uint8Array.of(0xff);

export interface Envelope {
  timeMs: number;
  /** How far `timeMs` is ahead of the time of day; see `_log_clock.ts`. */
  leadMs: number;
  id?: Uint8Array | undefined;
  /** 0 keeps the id for ever. */
  idTtlMs: number;
  command?: Uint8Array | undefined;
  /** Tells a repetition from another command with the same id. */
  digest?: number | undefined;
  /** The least `version` of the program that can apply the command. Default: 1. */
  applyVersion?: number | undefined;
  /** The entry's version. Default: 3 with a command, and otherwise 1. */
  format?: number | undefined;
  /** Leaves the id unused if the command is refused. */
  forgetsRefusal?: boolean | undefined;
  /** Has each member hash its state at this entry. */
  wantsHash?: boolean | undefined;
}

/** The names of the encodings with which a namespace was written. */
export interface Encodings {
  keyEncoding?: string;
  valueEncoding?: string;
}

export interface Progress {
  /** The last entry that is applied. */
  readonly index: number;
  /** The log's time. */
  readonly timeMs: number;
  /** The `leadMs` of the last entry. */
  readonly leadMs: number;
  /** No entry of the program expires later than this. */
  readonly lastExpiryMs: number;
  /** The highest `version` of any command so far. */
  readonly applyVersion: number;
  /** Whether an entry of the current format has been applied. */
  readonly isCurrent: boolean;
  /** No later command has written. */
  readonly lastWrite: number;
}

export const NO_PROGRESS: Progress = {
  index: 0,
  timeMs: 0,
  leadMs: 0,
  lastExpiryMs: 0,
  applyVersion: 1,
  isCurrent: false,
  lastWrite: 0,
};

/** Shared, since a new buffer costs more than the rest of a small command. */
const writer = new ProtobufWriter();

function begin(version = VERSION): ProtobufWriter {
  writer.length = 0;
  writer.uintField(1, version);
  return writer;
}

/** Returns the version, and a reader at the field after it. */
function readVersion(
  bytes: Uint8Array,
  subject: string,
  newest = VERSION,
): { version: number; reader: ProtoReader } {
  const reader = new ProtoReader(bytes);
  if (reader.next() !== 1) throw new RaftError("corrupted", `${subject} has no version`);
  const version = reader.uint();
  if (version >= VERSION && version <= newest) return { version, reader };

  const reason = `${subject} has format ${version}, which needs a newer version`;
  throw new RaftError("corrupted", reason, { cause: NEWER_FORMAT });
}

export function encodeEnvelope(envelope: Envelope): Uint8Array {
  const { timeMs, leadMs, id, idTtlMs, command, digest, applyVersion = 1 } = envelope;
  const fields = begin(envelope.format ?? (command === undefined ? VERSION : GUARDED_FORMAT));
  fields.uintField(2, timeMs);
  if (id !== undefined) {
    fields.bytesField(3, id);
    fields.uintField(4, idTtlMs);
  }
  if (command !== undefined) fields.bytesField(5, command);
  if (digest !== undefined) fields.uintField(6, digest);
  if (leadMs > 0) fields.uintField(7, leadMs);
  if (applyVersion > 1) fields.uintField(8, applyVersion);
  if (envelope.forgetsRefusal) fields.uintField(10, 1);
  if (envelope.wantsHash) fields.uintField(11, 1);
  return fields.copy();
}

/** Returns a proposal with the leader's time, in the format that the members know. Other bytes stay as they are. */
export function stampEnvelope(
  data: Uint8Array,
  { timeMs, leadMs }: Stamp,
  isCurrent: boolean,
): Uint8Array {
  const format = data[0] === VERSION_TAG ? data[1] ?? 0 : 0;
  if (format < VERSION || format > CURRENT_FORMAT) return data;

  writer.length = 0;
  writer.uintField(2, timeMs);
  writer.uintField(leadMs < 0 ? 9 : 7, Math.abs(leadMs));
  const stamped = concat([data, writer.view()]);
  stamped[1] = isCurrent ? CURRENT_FORMAT : Math.min(format, GUARDED_FORMAT);
  return stamped;
}

export function decodeEnvelope(bytes: Uint8Array): Envelope {
  const { version, reader } = readVersion(bytes, "The command", CURRENT_FORMAT);
  const envelope: Envelope = {
    timeMs: 0,
    leadMs: 0,
    id: undefined,
    idTtlMs: 0,
    command: undefined,
    digest: 0,
    applyVersion: 1,
    format: version,
    forgetsRefusal: false,
    wantsHash: false,
  };
  for (let field = reader.next(); field !== 0; field = reader.next()) {
    if (field === 2) envelope.timeMs = reader.uint();
    else if (field === 3) envelope.id = reader.bytes();
    else if (field === 4) envelope.idTtlMs = reader.uint();
    else if (field === 5) envelope.command = reader.bytes();
    else if (field === 6) envelope.digest = reader.uint();
    else if (field === 7) envelope.leadMs = reader.uint();
    else if (field === 8) envelope.applyVersion = reader.uint();
    else if (field === 9) envelope.leadMs = -reader.uint();
    else if (field === 10) envelope.forgetsRefusal = reader.uint() !== 0;
    else if (field === 11) envelope.wantsHash = reader.uint() !== 0;
    else reader.skip();
  }
  return envelope;
}

export function encodeProgress(progress: Progress): Uint8Array {
  const { index, timeMs, leadMs, lastExpiryMs, applyVersion, isCurrent, lastWrite } = progress;
  const fields = begin(isCurrent ? PROGRESS_VERSION : VERSION);
  fields.uintField(2, index);
  fields.uintField(3, timeMs);
  fields.uintField(4, lastExpiryMs);
  if (leadMs > 0) fields.uintField(5, leadMs);
  if (applyVersion > 1) fields.uintField(6, applyVersion);
  if (leadMs < 0) fields.uintField(7, -leadMs);
  if (isCurrent) fields.uintField(8, lastWrite);
  return fields.copy();
}

export function decodeProgress(bytes: Uint8Array): Progress {
  const { version, reader } = readVersion(bytes, "The state", PROGRESS_VERSION);
  const progress = { ...NO_PROGRESS, isCurrent: version === PROGRESS_VERSION };
  for (let field = reader.next(); field !== 0; field = reader.next()) {
    if (field === 2) progress.index = reader.uint();
    else if (field === 3) progress.timeMs = reader.uint();
    else if (field === 4) progress.lastExpiryMs = reader.uint();
    else if (field === 5) progress.leadMs = reader.uint();
    else if (field === 6) progress.applyVersion = reader.uint();
    else if (field === 7) progress.leadMs = -reader.uint();
    else if (field === 8) progress.lastWrite = reader.uint();
    else reader.skip();
  }
  if (!progress.isCurrent) progress.lastWrite = progress.index;
  return progress;
}

export function encodeEncodings({ keyEncoding, valueEncoding }: Encodings): Uint8Array {
  const fields = begin();
  if (keyEncoding !== undefined) fields.bytesField(2, codecs.utf8.encode(keyEncoding));
  if (valueEncoding !== undefined) fields.bytesField(3, codecs.utf8.encode(valueEncoding));
  return fields.copy();
}

export function decodeEncodings(bytes: Uint8Array): Encodings {
  const { reader } = readVersion(bytes, "The record of encodings");
  const encodings: Encodings = {};
  for (let field = reader.next(); field !== 0; field = reader.next()) {
    if (field === 2) encodings.keyEncoding = codecs.utf8.decode(reader.bytes());
    else if (field === 3) encodings.valueEncoding = codecs.utf8.decode(reader.bytes());
    else reader.skip();
  }
  return encodings;
}

function keyOf(prefix: number, name: Uint8Array): Uint8Array {
  const key = new Uint8Array(1 + name.length);
  key[0] = prefix;
  key.set(name, 1);
  return key;
}

export function keyOfId(id: Uint8Array): Uint8Array {
  return keyOf(ID_PREFIX, id);
}

export function keyOfEncodings(namespace: string): Uint8Array {
  return keyOf(ENCODINGS_PREFIX, codecs.utf8.encode(namespace));
}

/** Adds an entry to a chunk of an export. */
export function writeRecord(
  chunk: ProtobufWriter,
  key: Uint8Array,
  value: Uint8Array,
  expiresMs: number,
): void {
  chunk.bytesField(1, key);
  if (expiresMs !== Infinity) chunk.uintField(2, expiresMs);
  chunk.bytesField(3, value);
}

export function decodeChunk(chunk: Uint8Array): PutOperation[] {
  const operations: PutOperation[] = [];
  for (const reader = new ProtoReader(chunk); reader.next() !== 0;) {
    const key = reader.bytes();
    if (reader.next() === 2) {
      const expires = reader.uint();
      reader.next();
      operations.push({ type: "put", key, value: reader.bytes(), expires });
    } else operations.push({ type: "put", key, value: reader.bytes() });
  }
  return operations;
}
