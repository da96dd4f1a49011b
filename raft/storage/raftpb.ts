/**
 * The messages of etcd's `raftpb` package. Entries, hard states and snapshots are written with all
 * their scalar fields, as etcd 3.4 and 3.5 do; readers take both forms.
 */
import { RaftError } from "../errors.ts";
import { varintSize } from "../../_internal/bytes/byte_writer.ts";
import type { ProtobufWriter } from "../../_internal/bytes/protobuf_writer.ts";
import { ProtoReader } from "./protobuf.ts";
import {
  type ConfState,
  createMessage,
  EMPTY_CONF_STATE,
  type Entry,
  type EntryType,
  type HardState,
  type MemberId,
  type Message,
  MESSAGE_TYPES,
  NO_BYTES,
  NO_MEMBER,
  type Snapshot,
} from "../types.ts";

const ENTRY_TYPES: readonly EntryType[] = ["EntryNormal", "EntryConfChange", "EntryConfChangeV2"];

export function entryTypeNumber(type: EntryType): number {
  return type === "EntryNormal" ? 0 : type === "EntryConfChange" ? 1 : 2;
}

/** The size of an encoded entry. */
export function entrySize({ term, index, data }: Entry): number {
  const size = 4 + varintSize(term) + varintSize(index);
  return data.length === 0 ? size : size + 1 + varintSize(data.length) + data.length;
}

export function writeEntry(out: ProtobufWriter, entry: Entry): void {
  out.uintField(1, entryTypeNumber(entry.type));
  out.uintField(2, entry.term);
  out.uintField(3, entry.index);
  if (entry.data.length > 0) out.bytesField(4, entry.data);
}

export function readEntry(bytes: Uint8Array): Entry {
  const reader = new ProtoReader(bytes);
  let type: EntryType = "EntryNormal";
  let term = 0;
  let index = 0;
  let data = NO_BYTES;
  for (let field = reader.next(); field !== 0; field = reader.next()) {
    if (field === 1) type = known(ENTRY_TYPES, reader.uint(), "entry type");
    else if (field === 2) term = reader.uint();
    else if (field === 3) index = reader.uint();
    else if (field === 4) data = reader.bytes();
    else reader.skip();
  }
  return { term, index, type, data };
}

function known<T>(values: readonly T[], number: number, what: string): T {
  const value = values[number];
  if (value === undefined) throw new RaftError("corrupted", `Unknown ${what} ${number}`);
  return value;
}

export function writeHardState(out: ProtobufWriter, { term, vote, commit }: HardState): void {
  out.uintField(1, term);
  out.uint64Field(2, vote);
  out.uintField(3, commit);
}

export function readHardState(bytes: Uint8Array): HardState {
  const reader = new ProtoReader(bytes);
  let term = 0;
  let vote = NO_MEMBER;
  let commit = 0;
  for (let field = reader.next(); field !== 0; field = reader.next()) {
    if (field === 1) term = reader.uint();
    else if (field === 2) vote = reader.uint64();
    else if (field === 3) commit = reader.uint();
    else throw new RaftError("corrupted", `A hard state with a field ${field}`);
  }
  return { term, vote, commit };
}

export function writeConfState(out: ProtobufWriter, state: ConfState): void {
  for (const id of state.voters) out.uint64Field(1, id);
  for (const id of state.learners) out.uint64Field(2, id);
  for (const id of state.votersOutgoing) out.uint64Field(3, id);
  for (const id of state.learnersNext) out.uint64Field(4, id);
  if (state.autoLeave) out.uintField(5, 1);
}

export function readConfState(bytes: Uint8Array): ConfState {
  const reader = new ProtoReader(bytes);
  const lists: [MemberId[], MemberId[], MemberId[], MemberId[]] = [[], [], [], []];
  let autoLeave = false;
  for (let field = reader.next(); field !== 0; field = reader.next()) {
    if (field <= 4) reader.uint64s(lists[field - 1]!);
    else if (field === 5) autoLeave = reader.uint() !== 0;
    else reader.skip();
  }
  const [voters, learners, votersOutgoing, learnersNext] = lists;
  return { voters, learners, votersOutgoing, learnersNext, autoLeave };
}

export function writeSnapshot(out: ProtobufWriter, snapshot: Snapshot): void {
  if (snapshot.data.length > 0) out.bytesField(1, snapshot.data);
  out.messageField(2, () => {
    out.messageField(1, () => writeConfState(out, snapshot.confState));
    out.uintField(2, snapshot.index);
    out.uintField(3, snapshot.term);
  });
}

export function readSnapshot(bytes: Uint8Array): Snapshot {
  const reader = new ProtoReader(bytes);
  let data = NO_BYTES;
  let confState = EMPTY_CONF_STATE;
  let index = 0;
  let term = 0;
  for (let field = reader.next(); field !== 0; field = reader.next()) {
    if (field === 1) data = reader.bytes();
    else if (field === 2) {
      const metadata = new ProtoReader(reader.bytes());
      for (let inner = metadata.next(); inner !== 0; inner = metadata.next()) {
        if (inner === 1) confState = readConfState(metadata.bytes());
        else if (inner === 2) index = metadata.uint();
        else if (inner === 3) term = metadata.uint();
        else metadata.skip();
      }
    } else reader.skip();
  }
  return { index, term, confState, data };
}

/** Writes a message as it goes over the network: without responses, which never leave a member. */
export function writeMessage(out: ProtobufWriter, m: Message): void {
  out.uintField(1, MESSAGE_TYPES.indexOf(m.type));
  out.uint64Field(2, m.to);
  out.uint64Field(3, m.from);
  out.uintField(4, m.term);
  if (m.logTerm !== 0) out.uintField(5, m.logTerm);
  if (m.index !== 0) out.uintField(6, m.index);
  for (const entry of m.entries) {
    out.varint(7 << 3 | 2);
    out.varint(entrySize(entry));
    writeEntry(out, entry);
  }
  if (m.commit !== 0) out.uintField(8, m.commit);
  const { snapshot } = m;
  if (snapshot !== undefined) out.messageField(9, () => writeSnapshot(out, snapshot));
  if (m.reject) out.uintField(10, 1);
  if (m.rejectHint !== 0) out.uintField(11, m.rejectHint);
  if (m.context.length > 0) out.bytesField(12, m.context);
}

export function readMessage(bytes: Uint8Array): Message {
  const reader = new ProtoReader(bytes);
  const m = createMessage("MsgHup", NO_MEMBER);
  const entries: Entry[] = [];
  for (let field = reader.next(); field !== 0; field = reader.next()) {
    if (field === 1) m.type = known(MESSAGE_TYPES, reader.uint(), "message type");
    else if (field === 2) m.to = reader.uint64();
    else if (field === 3) m.from = reader.uint64();
    else if (field === 4) m.term = reader.uint();
    else if (field === 5) m.logTerm = reader.uint();
    else if (field === 6) m.index = reader.uint();
    else if (field === 7) entries.push(readEntry(reader.bytes()));
    else if (field === 8) m.commit = reader.uint();
    else if (field === 9) m.snapshot = readSnapshot(reader.bytes());
    else if (field === 10) m.reject = reader.uint() !== 0;
    else if (field === 11) m.rejectHint = reader.uint();
    else if (field === 12) m.context = reader.bytes();
    else reader.skip();
  }
  m.entries = entries;
  return m;
}
