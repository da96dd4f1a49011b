/** The values inside a JSON document. */
import { CommandError, hasHeapRoom, LARGE_STRING_BYTES } from "../data/values.ts";
import { Members } from "./members.ts";

/**
 * A JSON value. An integer is a `bigint` and any other number a `number`, so each keeps its kind. Strings and names
 * are byte strings of UTF-8. An object is a `Map`, which also keeps names such as "2" in the order of their arrival.
 */
export type JsonNode = null | boolean | bigint | number | string | JsonNode[] | JsonObject;
/** A JSON object. */
export type JsonObject = Members<JsonNode>;

/** Estimated bytes of a place in an array, of a string or number besides its characters, and of containers. */
const SLOT_BYTES = 8;
const BOX_BYTES = 16;
const ARRAY_BYTES = 32;
const OBJECT_BYTES = 160;
const MEMBER_BYTES = 40;
/** How many values are read or written between two looks at the heap. */
export const VALUES_PER_HEAP_CHECK = 65_536;

/** Returns the name that JSON.TYPE has for a value. */
export function typeName(node: JsonNode): string {
  if (node === null) return "null";
  if (typeof node === "bigint") return "integer";
  return Array.isArray(node) ? "array" : typeof node;
}

/** Tells whether a value is a number of either kind. */
export function isNumber(node: unknown): node is bigint | number {
  return typeof node === "bigint" || typeof node === "number";
}

/** Tells whether a value is an integer that a reply can hold. Documents also keep those up to 2^64 - 1. */
export function isLong(node: JsonNode): node is bigint {
  return typeof node === "bigint" && node === BigInt.asIntN(64, node);
}

/** Tells whether a value is an object. */
export function isObject(node: JsonNode | undefined): node is JsonObject {
  return node instanceof Members;
}

/** Returns the estimated bytes of a member, without its value. */
export function sizeOfName(name: string): number {
  return MEMBER_BYTES + name.length;
}

/** Returns the estimated bytes of a value and all that it holds. */
export function sizeOf(node: JsonNode): number {
  if (typeof node === "string") return SLOT_BYTES + BOX_BYTES + node.length;
  if (isNumber(node)) return SLOT_BYTES + BOX_BYTES;
  if (Array.isArray(node)) return SLOT_BYTES + ARRAY_BYTES + sizeOfAll(node);
  if (!isObject(node)) return SLOT_BYTES;

  let bytes = SLOT_BYTES + OBJECT_BYTES;
  for (const [name, value] of node) bytes += sizeOfName(name) + sizeOf(value);
  return bytes;
}

/** Returns the estimated bytes of several values. */
export function sizeOfAll(nodes: readonly JsonNode[]): number {
  return nodes.reduce((bytes: number, node) => bytes + sizeOf(node), 0);
}

/** Returns a deep copy. */
export function copyOf(node: JsonNode): JsonNode {
  if (Array.isArray(node)) return node.map(copyOf);
  if (!isObject(node)) return node;

  const copy = new Members<JsonNode>();
  for (const [name, value] of node) copy.set(name, copyOf(value));
  return copy;
}

/** Compares two values, with members in any order. `isSame` compares what is not a container. */
export function isEqual(
  left: JsonNode,
  right: JsonNode | undefined,
  isSame: (left: JsonNode, right: JsonNode | undefined) => boolean,
): boolean {
  if (Array.isArray(left)) {
    return Array.isArray(right) && left.length === right.length &&
      left.every((item, index) => isEqual(item, right[index], isSame));
  }
  if (!isObject(left)) return isSame(left, right);
  return isObject(right) && left.size === right.size &&
    [...left].every(([name, value]) => isEqual(value, right.get(name), isSame));
}

/** Checks that the heap can take more: a short request can make a large tree. @throws the OOM reply. */
export function needRoom(sizeBytes: number = LARGE_STRING_BYTES): void {
  if (sizeBytes < LARGE_STRING_BYTES || hasHeapRoom(sizeBytes)) return;
  throw new CommandError("OOM the JSON value does not fit in the JavaScript heap");
}
