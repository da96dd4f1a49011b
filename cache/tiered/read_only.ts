/**
 * Keeps a caller from changing the local copy that all callers share.
 *
 * Plain data is frozen once, so a hit costs nothing more. A `Date`, a `Map` or bytes cannot be frozen.
 * Each caller gets its own, in new objects and arrays from the root down to it.
 */
import { getOrInsert } from "../../_internal/get_or_insert.ts";
import { setMember } from "../../_internal/records.ts";
import type { Frozen } from "../frozen.ts";
import { isBuiltIn, tagOf } from "./_plain_data.ts";

/** The values that have parts to copy, each with whether one of those occurs twice. */
const unfrozen = new WeakMap<object, { hasRepeats: boolean }>();

function isObject(value: unknown): value is object {
  return typeof value === "object" && value !== null;
}

function kindOf(part: object): "fields" | "collection" | "leaf" | "kept" {
  const tag = tagOf(part);
  // An instance that a reviver has made may need to change itself.
  if (!isBuiltIn(part, tag) || tag.startsWith("Temporal.")) return "kept";
  if (tag === "Object" || tag === "Array") return "fields";
  return tag === "Map" || tag === "Set" ? "collection" : "leaf";
}

function membersOf(part: object): unknown[] {
  if (part instanceof Map) return [...part.keys(), ...part.values()];
  return part instanceof Set ? [...part] : Object.values(part);
}

/** Freezes a value that was just decoded, as far as that is possible, and returns it. */
export function seal<V>(value: V): V {
  if (!isObject(value)) return value;

  const holders = new Map<object, object[]>([[value, []]]);
  const plain: object[] = [];
  const copied = new Set<object>();
  let hasRepeats = false;
  for (const part of holders.keys()) {
    const kind = kindOf(part);
    if (kind === "fields") plain.push(part);
    else if (kind !== "kept") copied.add(part);
    if (kind === "leaf" || kind === "kept") continue;

    for (const member of membersOf(part).filter(isObject)) {
      hasRepeats ||= holders.has(member);
      getOrInsert(holders, member, () => []).push(part);
    }
  }

  for (const part of copied) for (const holder of holders.get(part)!) copied.add(holder);
  for (const part of plain) if (!copied.has(part)) Object.freeze(part);
  if (copied.size > 0) unfrozen.set(value, { hasRepeats });
  return value;
}

/** Returns a sealed value for one caller. Any other value is returned as it is. */
export function handOut<V>(value: V): Frozen<V> {
  const note = isObject(value) ? unfrozen.get(value) : undefined;
  if (note === undefined) return value as Frozen<V>;
  return copyOf(value, note.hasRepeats ? new Map() : undefined) as Frozen<V>;
}

/** It goes no deeper than the store's decoder went. */
function copyOf(part: unknown, copies: Map<object, object> | undefined): unknown {
  if (!isObject(part)) return part;
  const known = copies?.get(part);
  if (known !== undefined) return known;

  const copy = shallowCopyOf(part);
  if (copy === undefined) return part;
  copies?.set(part, copy);

  if (copy instanceof Map) {
    for (const [key, item] of part as typeof copy) {
      copy.set(copyOf(key, copies), copyOf(item, copies));
    }
  } else if (copy instanceof Set) {
    for (const item of part as typeof copy) copy.add(copyOf(item, copies));
  } else if (!ArrayBuffer.isView(copy)) {
    const fields = copy as Record<string, unknown>;
    for (const name of Object.keys(fields)) {
      if (isObject(fields[name])) setMember(fields, name, copyOf(fields[name], copies));
    }
  }
  return copy;
}

/** Returns `undefined` for a part that callers share. The copy of a `Map` or a `Set` is empty. */
function shallowCopyOf(part: object): object | undefined {
  const prototype = Object.getPrototypeOf(part);
  switch (prototype) {
    case Object.prototype:
      return Object.isFrozen(part) ? undefined : { ...part };
    case Array.prototype:
      return Object.isFrozen(part) ? undefined : (part as unknown[]).slice();
    case Date.prototype:
      return new Date((part as Date).getTime());
    case Map.prototype:
      return new Map();
    case Set.prototype:
      return new Set();
    case URL.prototype:
      return new URL(part as URL);
  }

  if (kindOf(part) !== "leaf") return undefined;
  // The `slice()` of a `Buffer` makes a view, and `structuredClone()` copies all that is around one.
  const isTypedArray = ArrayBuffer.isView(part) && !(part instanceof DataView);
  return isTypedArray ? Reflect.apply(Uint8Array.prototype.slice, part, []) : structuredClone(part);
}
