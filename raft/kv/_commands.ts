/** What a proposer finds out about a command's value, before it goes into the log. */
import { createHash } from "node:crypto";
import { RaftError } from "../errors.ts";

/** V8 can write values of about 3,000 levels that it cannot read, and these would stop every member. */
const MAX_DEPTH = 1000;
/** A digest ends at either limit. They also end cycles. */
const MAX_DIGESTED_PARTS = 100_000;
const MAX_DIGESTED_BYTES = 32 * 2 ** 20;
/** As many as a safe integer holds. */
const DIGEST_BYTES = 6;

function isObject(value: unknown): value is object {
  return typeof value === "object" && value !== null;
}

function isBinary(value: unknown): value is ArrayBuffer | ArrayBufferView {
  return ArrayBuffer.isView(value) || value instanceof ArrayBuffer;
}

/** Refuses a command that is nested too deeply. `sizeBytes` is the length of its encoding. */
export function checkDepth(command: unknown, sizeBytes: number): void {
  // A level takes at least a byte to open it and one to close it.
  if (sizeBytes <= 2 * MAX_DEPTH) return;

  const seen = new Set<object>();
  const visit = (value: unknown, depth: number): void => {
    if (!isObject(value) || isBinary(value) || seen.has(value)) return;
    if (depth > MAX_DEPTH) {
      throw new RaftError("invalid_argument", `A command may nest at most ${MAX_DEPTH} levels`);
    }
    seen.add(value);

    const isCollection = value instanceof Map || value instanceof Set;
    for (const part of isCollection ? value : Object.values(value)) visit(part, depth + 1);
    if (value instanceof Error) visit(value.cause, depth + 1);
  };
  visit(command, 1);
}

/** Returns a value's type and contents, without its members. */
function labelOf(value: unknown): string {
  if (!isObject(value)) return `${typeof value} ${value}`;
  if (Array.isArray(value)) return `Array ${value.length}`;
  if (isBinary(value)) return `${Reflect.get(value, Symbol.toStringTag)} ${value.byteLength}`;
  if (value instanceof Date) return `Date ${value.getTime()}`;
  if (value instanceof RegExp) return `RegExp ${value}`;
  if (value instanceof Error) return `Error ${value.message}`;
  if (value instanceof Map) return "Map";
  return value instanceof Set ? "Set" : "Object";
}

function byLabel(one: unknown, other: unknown): number {
  const [first, second] = [labelOf(one), labelOf(other)];
  return first < second ? -1 : Number(first > second);
}

/** Lists a value's keys and members, whatever the order in which they were added. */
function membersOf(value: unknown): readonly unknown[] {
  if (!isObject(value) || isBinary(value) || value instanceof Error) return [];
  if (Array.isArray(value)) return value;
  if (value instanceof Set) return [...value].sort(byLabel);
  if (value instanceof Map) return [...value].sort(([a], [b]) => byLabel(a, b)).flat();

  const members: unknown[] = [];
  for (const key of Object.keys(value).sort()) {
    const member = Reflect.get(value, key);
    if (member !== undefined) members.push(key, member);
  }
  return members;
}

/**
 * Returns a number that is the same for equal commands. Their bytes need not be: V8 writes strings,
 * numbers and arrays as it happens to hold them, and refers back to an object that occurs twice.
 *
 * Digests are stored, so a change to this function would refuse retries across an upgrade.
 */
export function digestOf(command: unknown): number {
  const hash = createHash("sha256");
  const parts = [command];
  let text = "";
  let binaryBytes = 0;

  // Breadth first: the list grows while it is read.
  for (const part of parts) {
    const roomLeft = MAX_DIGESTED_PARTS - parts.length;
    const members = roomLeft > 0 ? membersOf(part).slice(0, roomLeft) : [];
    for (const member of members) parts.push(member);

    const label = labelOf(part);
    text += `${members.length} ${label.length} ${label}`;
    if (isBinary(part)) {
      const isView = ArrayBuffer.isView(part);
      hash.update(
        isView
          ? new Uint8Array(part.buffer, part.byteOffset, part.byteLength)
          : new Uint8Array(part),
      );
      binaryBytes += part.byteLength;
    }
    if (text.length + binaryBytes > MAX_DIGESTED_BYTES) break;
  }
  return hash.update(text).digest().readUIntBE(0, DIGEST_BYTES);
}
