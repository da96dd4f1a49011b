/**
 * The Raft protocol alone, without clock or I/O, for a program that brings its own disk and network.
 * Most programs want `RaftNode` of `raft`, which has both.
 *
 * {@linkcode RaftCore} takes ticks and messages, and gives a {@linkcode Ready} with what to store, send
 * and apply. {@linkcode MemoryStorage} keeps its log, and {@linkcode describeMessage} and its like
 * print its values.
 *
 * @module
 */
export { decodeConfChange, encodeConfChange, encodeConfChangeV1 } from "../conf_change.ts";
export { type CoreOptions, type CoreStatus, RaftCore, type Ready } from "../core.ts";
export {
  describeConfState,
  describeEntries,
  describeEntry,
  describeMessage,
  describeReady,
  type EntryFormatter,
} from "../describe.ts";
export { MemoryStorage, type Storage } from "../storage.ts";
export {
  type ConfChange,
  type ConfChangeSingle,
  type ConfChangeTransition,
  type ConfChangeType,
  type ConfState,
  createMessage,
  EMPTY_CONF_STATE,
  type Entry,
  type EntryType,
  type HardState,
  type MemberId,
  type Message,
  MESSAGE_TYPES,
  type MessageType,
  NO_MEMBER,
  type ReadState,
  type Snapshot,
  type SoftState,
  type StateType,
} from "../types.ts";
