/**
 * The stored forms of a `KvStateMachine`. All are of version 1, except for an entry with a command.
 * Its version decides how it is applied, so that a replay gives the same state, and an older reader
 * stops before an entry that it would apply differently:
 *
 *     1   no `apply_version`
 *     2   with an `apply_version`
 *     3   guarded: an `expires` in seconds and a change of encodings are refused
 *
 * An entry of the log is protobuf. One without a command only moves the time on.
 *
 *     { version = 1, time_ms = 2, id = 3, id_ttl_ms = 4, command = 5, digest = 6, lead_ms = 7,
 *       apply_version = 8 }
 *
 * The database has TTLs, which run by the log's time. Its keys are:
 *
 *     "!" …       the program's namespaces
 *     0xfd NAME   the encodings of a namespace, protobuf { version = 1, key_encoding = 2,
 *                 value_encoding = 3 }; only a guarded command writes them
 *     0xfe ID     the outcome of the command with this id; see `_outcome.ts`
 *     0xff        the progress, protobuf { version = 1, index = 2, time_ms = 3, last_expiry_ms = 4,
 *                 lead_ms = 5 }
 *
 * Commands are in the `structured` encoding of `kv`. The data of a snapshot is the
 * progress up to which the database is durable. An export has all keys in order, so it ends with the
 * progress. Each of its chunks is protobuf { (key = 1, expires_ms = 2, value = 3)… }.
 */
import { ProtobufWriter } from "../../_internal/bytes/protobuf_writer.ts";
import { codecs, type PutOperation } from "../../kv/mod.ts";
import { RaftError } from "../errors.ts";
import { NEWER_FORMAT } from "../storage/damage.ts";
import { ProtoReader } from "../storage/protobuf.ts";

const VERSION = 1;
const GUARDED_VERSION = 3;
const ENCODINGS_PREFIX = 0xfd;
const ID_PREFIX = 0xfe;
export const PROGRESS_KEY: Uint8Array = Uint8Array.of(0xff);

export interface Envelope {
  timeMs: number;
  /** How far `timeMs` is ahead of the proposer's clock; see `_log_clock.ts`. */
  leadMs: number;
  id?: Uint8Array | undefined;
  /** 0 keeps the id for ever. */
  idTtlMs: number;
  command?: Uint8Array | undefined;
  /** Tells a repetition from another command with the same id. */
  digest?: number | undefined;
  /** The least `version` of the program that can apply the command. Default: 1. */
  applyVersion?: number | undefined;
  /** Whether an entry that was read is of version 3. Every new command is. */
  isGuarded?: boolean;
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
}

export const NO_PROGRESS: Progress = { index: 0, timeMs: 0, leadMs: 0, lastExpiryMs: 0 };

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

export function encodeEnvelope(
  { timeMs, leadMs, id, idTtlMs, command, digest, applyVersion = 1 }: Envelope,
): Uint8Array {
  const fields = begin(command === undefined ? VERSION : GUARDED_VERSION);
  fields.uintField(2, timeMs);
  if (id !== undefined) {
    fields.bytesField(3, id);
    fields.uintField(4, idTtlMs);
  }
  if (command !== undefined) fields.bytesField(5, command);
  if (digest !== undefined) fields.uintField(6, digest);
  if (leadMs > 0) fields.uintField(7, leadMs);
  if (applyVersion > 1) fields.uintField(8, applyVersion);
  return fields.copy();
}

export function decodeEnvelope(bytes: Uint8Array): Envelope {
  const { version, reader } = readVersion(bytes, "The command", GUARDED_VERSION);
  const envelope: Envelope = {
    timeMs: 0,
    leadMs: 0,
    id: undefined,
    idTtlMs: 0,
    command: undefined,
    digest: 0,
    applyVersion: 1,
    isGuarded: version >= GUARDED_VERSION,
  };
  for (let field = reader.next(); field !== 0; field = reader.next()) {
    if (field === 2) envelope.timeMs = reader.uint();
    else if (field === 3) envelope.id = reader.bytes();
    else if (field === 4) envelope.idTtlMs = reader.uint();
    else if (field === 5) envelope.command = reader.bytes();
    else if (field === 6) envelope.digest = reader.uint();
    else if (field === 7) envelope.leadMs = reader.uint();
    else if (field === 8) envelope.applyVersion = reader.uint();
    else reader.skip();
  }
  return envelope;
}

export function encodeProgress({ index, timeMs, leadMs, lastExpiryMs }: Progress): Uint8Array {
  const fields = begin();
  fields.uintField(2, index);
  fields.uintField(3, timeMs);
  fields.uintField(4, lastExpiryMs);
  if (leadMs > 0) fields.uintField(5, leadMs);
  return fields.copy();
}

export function decodeProgress(bytes: Uint8Array): Progress {
  const { reader } = readVersion(bytes, "The state");
  const progress = { ...NO_PROGRESS };
  for (let field = reader.next(); field !== 0; field = reader.next()) {
    if (field === 2) progress.index = reader.uint();
    else if (field === 3) progress.timeMs = reader.uint();
    else if (field === 4) progress.lastExpiryMs = reader.uint();
    else if (field === 5) progress.leadMs = reader.uint();
    else reader.skip();
  }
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
