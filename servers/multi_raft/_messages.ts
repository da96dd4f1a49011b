/**
 * The messages between members of a group. All numbers are varints.
 *
 * ```text
 * group | to | from | kind | term | log term | index | commit | 0, or the hint of a rejection + 1
 *       | context | number of entries | entries: term, type, data
 * ```
 *
 * `kind` is the number of etcd's message type, or that of a notice.
 */
import type { ByteWriter } from "../../_internal/bytes/byte_writer.ts";
import {
  createMessage,
  type Entry,
  type EntryType,
  type Message,
  MESSAGE_TYPES,
  NO_BYTES,
  RaftError,
} from "../../raft/internal.ts";
import type { Reader } from "./_reader.ts";

/** From a leader: a last heartbeat, after which the group stops ticking. */
export const SLEEP = 64;
/** Asks the leader for a heartbeat. */
export const WAKE = 65;
/** From a leader: the receiver has been removed. */
export const GONE = 66;

export const ENTRY_TYPES: readonly EntryType[] = ["EntryNormal", "EntryConfChangeV2"];
const KINDS = new Map(MESSAGE_TYPES.map((type, kind) => [type, kind]));

export interface Envelope {
  readonly group: number;
  readonly to: number;
  readonly from: number;
  /** One of the notices above, or 0. A notice has the fields of a heartbeat. */
  readonly notice: number;
  readonly message: Message;
}

export function writeMessage(out: ByteWriter, group: number, message: Message, notice = 0): void {
  const { entries } = message;
  out.varint(group);
  out.varint(Number(message.to));
  out.varint(Number(message.from));
  out.varint(notice || KINDS.get(message.type)!);
  out.varint(message.term);
  out.varint(message.logTerm);
  out.varint(message.snapshot?.index ?? message.index);
  out.varint(message.commit);
  out.varint(message.reject ? message.rejectHint + 1 : 0);
  out.prefixed(message.context);
  out.varint(entries.length);
  for (let i = 0; i < entries.length; i++) {
    const { term, type, data } = entries[i]!;
    out.varint(term);
    out.byte(type === "EntryNormal" ? 0 : 1);
    out.prefixed(data);
  }
}

export function readMessage(reader: Reader): Envelope {
  const group = reader.varint();
  const to = reader.varint();
  const from = reader.varint();
  const kind = reader.varint();
  const notice = kind >= SLEEP ? kind : 0;
  const type = notice === 0 ? MESSAGE_TYPES[kind] : "MsgHeartbeat";
  if (type === undefined) throw new RaftError("protocol", `A message has the kind ${kind}`);
  const message = createMessage(type, BigInt(to));
  message.from = BigInt(from);
  message.term = reader.varint();
  message.logTerm = reader.varint();
  message.index = reader.varint();
  message.commit = reader.varint();
  const hint = reader.varint();
  message.reject = hint > 0;
  message.rejectHint = Math.max(0, hint - 1);
  const context = reader.prefixed();
  message.context = context.length === 0 ? NO_BYTES : context;
  const count = reader.varint();
  if (count > 0) {
    const entries: Entry[] = [];
    for (let i = 1; i <= count; i++) {
      const term = reader.varint();
      const type = ENTRY_TYPES[reader.varint()]!;
      entries.push({ term, index: message.index + i, type, data: reader.prefixed() });
    }
    message.entries = entries;
  }
  return { group, to, from, notice, message };
}
