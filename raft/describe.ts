/** Text for logs and for debugging. It is meant for people, and its wording may change. */
import { decodeConfChange } from "./conf_change.ts";
import type { Ready } from "./protocol/dispatcher.ts";
import {
  type ConfChangeType,
  type ConfState,
  type Entry,
  LOCAL_APPEND_THREAD,
  LOCAL_APPLY_THREAD,
  type MemberId,
  type Message,
  NO_MEMBER,
  type Snapshot,
} from "./types.ts";

/**
 * Turns an entry's data into text.
 *
 * @category Protocol core
 */
export type EntryFormatter = (data: Uint8Array) => string;

const STRICT_UTF8 = new TextDecoder("utf-8", { fatal: true });
const CHANGE_VERBS: Record<ConfChangeType, string> = {
  ConfChangeAddNode: "add voter",
  ConfChangeAddLearnerNode: "add learner",
  ConfChangeRemoveNode: "remove",
  ConfChangeUpdateNode: "update",
};

/**
 * Quotes text, and bytes that are not text as `\x` sequences.
 *
 * @internal
 */
export function quoteBytes(data: Uint8Array): string {
  try {
    return JSON.stringify(STRICT_UTF8.decode(data));
  } catch {
    return `"${Array.from(data, quoteByte).join("")}"`;
  }
}

function quoteByte(byte: number): string {
  const character = String.fromCharCode(byte);
  if (character === '"' || character === "\\") return `\\${character}`;

  const isPrintable = character >= " " && character <= "~";
  return isPrintable ? character : `\\x${byte.toString(16).padStart(2, "0")}`;
}

/**
 * One line for an entry: term, index, type and data.
 *
 * @example
 * ```ts
 * import { describeEntries, describeEntry } from "@groundwork/std/raft/core";
 * import { assertEquals } from "@std/assert";
 *
 * const data = new TextEncoder().encode("hi");
 * const entry = { term: 1, index: 2, type: "EntryNormal", data } as const;
 * assertEquals(describeEntry(entry), 'entry 2 of term 1, EntryNormal: "hi"');
 * assertEquals(describeEntries([entry]), `${describeEntry(entry)}\n`);
 * ```
 *
 * @category Protocol core
 */
export function describeEntry(entry: Entry, format: EntryFormatter = quoteBytes): string {
  const { index, term, type, data } = entry;
  const content = type === "EntryNormal" ? format(data) : describeChange(entry);
  return `entry ${index} of term ${term}, ${type}: ${content}`;
}

function describeChange(entry: Entry): string {
  try {
    const { changes } = decodeConfChange(entry);
    const steps = changes.map(({ type, nodeId }) => `${CHANGE_VERBS[type]} ${describeId(nodeId)}`);
    return steps.join(", ") || "no member changes";
  } catch {
    return `unreadable ${quoteBytes(entry.data)}`;
  }
}

/**
 * A line for each entry.
 *
 * @see {@linkcode describeEntry} for an example.
 *
 * @category Protocol core
 */
export function describeEntries(entries: readonly Entry[], format?: EntryFormatter): string {
  return entries.map((entry) => `${describeEntry(entry, format)}\n`).join("");
}

/**
 * The members of a group.
 *
 * @example
 * ```ts
 * import { describeConfState, EMPTY_CONF_STATE } from "@groundwork/std/raft/core";
 * import { assertStringIncludes } from "@std/assert";
 *
 * assertStringIncludes(describeConfState({ ...EMPTY_CONF_STATE, voters: [1n, 2n] }), "voters");
 * ```
 *
 * @category Protocol core
 */
export function describeConfState(state: ConfState): string {
  const groups = [
    ["voters", state.voters],
    ["learners", state.learners],
    ["outgoing voters", state.votersOutgoing],
    ["future learners", state.learnersNext],
  ] as const;

  const parts = groups.filter(([, ids]) => ids.length > 0)
    .map(([name, ids]) => `${name} ${ids.map(describeId).join(" ")}`);
  if (state.autoLeave) parts.push("joint until applied");
  return parts.join(", ") || "no members";
}

/**
 * Describes a message in a line, and in further ones what it carries.
 *
 * @see {@linkcode describeReady} for an example.
 *
 * @category Protocol core
 */
export function describeMessage(message: Message, format?: EntryFormatter, indent = ""): string {
  const { type, from, to, snapshot, entries, responses } = message;
  const head = [`${type} from ${describeId(from)} to ${describeId(to)}`];
  for (const field of ["term", "index", "logTerm", "commit", "rejectHint"] as const) {
    if (message[field] !== 0) head.push(`${field} ${message[field]}`);
  }
  if (message.vote !== NO_MEMBER) head.push(`vote ${describeId(message.vote)}`);
  if (message.reject) head.push("refused");

  const inner = `${indent}  `;
  return [
    indent + head.join(", "),
    ...snapshot === undefined ? [] : [inner + describeSnapshot(snapshot)],
    ...entries.map((entry) => inner + describeEntry(entry, format)),
    ...responses.map((response) => describeMessage(response, format, inner)),
  ].join("\n");
}

/**
 * Describes the work that the core hands out.
 *
 * @example
 * ```ts
 * import {
 *   describeMessage,
 *   describeReady,
 *   EMPTY_CONF_STATE,
 *   MemoryStorage,
 *   RaftCore,
 * } from "@groundwork/std/raft/core";
 * import { assertStringIncludes } from "@std/assert";
 *
 * const storage = new MemoryStorage();
 * const confState = { ...EMPTY_CONF_STATE, voters: [1n, 2n] };
 * storage.applySnapshot({ index: 1, term: 1, confState, data: new Uint8Array() });
 * const core = new RaftCore({ id: 1n, storage, random: () => 0 });
 * core.campaign();
 *
 * const ready = core.ready();
 * assertStringIncludes(describeReady(ready), describeMessage(ready.messages[0]!));
 * ```
 *
 * @category Protocol core
 */
export function describeReady(ready: Ready, format?: EntryFormatter): string {
  const { softState, hardState, snapshot } = ready;
  const lines: string[] = [];

  if (softState !== undefined) {
    lines.push(`become ${softState.state}, led by ${describeId(softState.lead)}`);
  }
  if (hardState !== undefined) {
    const { term, vote, commit } = hardState;
    lines.push(`store term ${term}, vote ${describeId(vote)}, commit ${commit}`);
  }
  if (snapshot !== undefined) lines.push(`store ${describeSnapshot(snapshot)}`);
  for (const entry of ready.entries) lines.push(`store ${describeEntry(entry, format)}`);
  if (ready.mustSync) lines.push("sync");

  for (const message of ready.messages) lines.push(`send ${describeMessage(message, format)}`);
  for (const entry of ready.committedEntries) lines.push(`apply ${describeEntry(entry, format)}`);
  for (const { context, index } of ready.readStates) {
    lines.push(`read ${quoteBytes(context)} at entry ${index}`);
  }
  return lines.join("\n") || "nothing to do";
}

function describeSnapshot({ index, term, confState }: Snapshot): string {
  return `snapshot up to entry ${index} of term ${term}, with ${describeConfState(confState)}`;
}

function describeId(id: MemberId): string {
  if (id === NO_MEMBER) return "nobody";
  if (id === LOCAL_APPEND_THREAD) return "the storage";
  return id === LOCAL_APPLY_THREAD ? "the state machine" : id.toString(16);
}
