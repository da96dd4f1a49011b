import { CONF_CHANGE_TYPES } from "./protocol/conf_change_types.ts";
import { RaftError } from "./errors.ts";
import { ProtobufWriter } from "../_internal/bytes/protobuf_writer.ts";
import { ProtoReader } from "./storage/protobuf.ts";
import {
  type ConfChange,
  type ConfChangeSingle,
  type ConfChangeTransition,
  type ConfChangeType,
  type Entry,
  NO_BYTES,
  NO_MEMBER,
} from "./types.ts";

const TRANSITIONS: readonly ConfChangeTransition[] = [
  "ConfChangeTransitionAuto",
  "ConfChangeTransitionJointImplicit",
  "ConfChangeTransitionJointExplicit",
];

/**
 * Encodes a change of membership as the data of an `EntryConfChangeV2`.
 *
 * @example
 * ```ts
 * import { decodeConfChange, encodeConfChange, encodeConfChangeV1 } from "@groundwork/std/raft/core";
 * import { assertEquals } from "@std/assert";
 *
 * const add = { type: "ConfChangeAddNode", nodeId: 4n } as const;
 * const change = decodeConfChange({ type: "EntryConfChange", data: encodeConfChangeV1(add) });
 * assertEquals(change.changes, [add]);
 *
 * const data = encodeConfChange(change);
 * assertEquals(decodeConfChange({ type: "EntryConfChangeV2", data }), change);
 * ```
 *
 * @category Protocol core
 */
export function encodeConfChange(change: ConfChange): Uint8Array {
  const out = new ProtobufWriter();
  out.uintField(1, TRANSITIONS.indexOf(change.transition));
  for (const { type, nodeId } of change.changes) {
    out.messageField(2, () => {
      out.uintField(1, CONF_CHANGE_TYPES.indexOf(type));
      out.uint64Field(2, nodeId);
    });
  }
  if (change.context.length > 0) out.bytesField(3, change.context);
  return out.copy();
}

/**
 * Encodes a change of one member as the data of an `EntryConfChange`, the form that etcd itself
 * uses.
 *
 * @see {@linkcode encodeConfChange} for an example.
 *
 * @category Protocol core
 */
export function encodeConfChangeV1(
  change: ConfChangeSingle,
  context: Uint8Array = NO_BYTES,
): Uint8Array {
  const out = new ProtobufWriter();
  out.uintField(1, 0);
  out.uintField(2, CONF_CHANGE_TYPES.indexOf(change.type));
  out.uint64Field(3, change.nodeId);
  if (context.length > 0) out.bytesField(4, context);
  return out.copy();
}

/**
 * Decodes the change in an `EntryConfChange` or `EntryConfChangeV2`. Throws a `RaftError`
 * (`corrupted`).
 *
 * @see {@linkcode encodeConfChange} for an example.
 *
 * @category Protocol core
 */
export function decodeConfChange(entry: Pick<Entry, "type" | "data">): ConfChange {
  const reader = new ProtoReader(entry.data);
  let context = NO_BYTES;
  if (entry.type === "EntryConfChange") {
    const change = { type: CONF_CHANGE_TYPES[0]!, nodeId: NO_MEMBER };
    for (let field = reader.next(); field !== 0; field = reader.next()) {
      if (field === 2) change.type = typeOf(reader.uint());
      else if (field === 3) change.nodeId = reader.uint64();
      else if (field === 4) context = reader.bytes();
      else reader.skip();
    }
    return { transition: "ConfChangeTransitionAuto", changes: [change], context };
  }
  let transition = TRANSITIONS[0]!;
  const changes: ConfChangeSingle[] = [];
  for (let field = reader.next(); field !== 0; field = reader.next()) {
    if (field === 1) transition = TRANSITIONS[reader.uint()] ?? unknown("transition");
    else if (field === 2) changes.push(readSingle(reader.bytes()));
    else if (field === 3) context = reader.bytes();
    else reader.skip();
  }
  return { transition, changes, context };
}

function readSingle(bytes: Uint8Array): ConfChangeSingle {
  const reader = new ProtoReader(bytes);
  const change = { type: CONF_CHANGE_TYPES[0]!, nodeId: NO_MEMBER };
  for (let field = reader.next(); field !== 0; field = reader.next()) {
    if (field === 1) change.type = typeOf(reader.uint());
    else if (field === 2) change.nodeId = reader.uint64();
    else reader.skip();
  }
  return change;
}

function typeOf(number: number): ConfChangeType {
  return CONF_CHANGE_TYPES[number] ?? unknown("type");
}

function unknown(what: string): never {
  throw new RaftError("corrupted", `A change of membership has an unknown ${what}`);
}
