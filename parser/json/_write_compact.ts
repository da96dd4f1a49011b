/**
 * The writer of `stringify()` for one line with the members in their order. It leaves as much as it can
 * to `JSON.stringify()`, which is several times faster than any loop.
 *
 * The built-in only sees a copy. Searching the value itself for what the built-in writes differently
 * would run each getter and proxy twice. A part that has no such copy is written at once, and so are
 * the containers around it.
 */
import { copierOf, isCopiedAsItIs, type MemberReader } from "./_copiers.ts";
import { keysOf } from "./_member_order.ts";
import { quote } from "./_quote.ts";
import { writeAny } from "./_write_any.ts";
import {
  callToJson,
  isContainer,
  type NonFinite,
  prepare,
  refuseOpaque,
  scalar,
  unwrap,
} from "./_written_form.ts";
import { RepeatedMembers } from "./value.ts";

/** Deeper values are left to the general writer, which needs no stack and finds cycles. */
const MAX_DEPTH = 64;

type Members = Record<string, unknown>;

/** A part that is already JSON. */
class Written {
  constructor(readonly text: string) {}
}

/** Writes a prepared value. */
export function writeCompact(root: unknown, nonFinite: NonFinite): string {
  // The built-in would call a `toJSON()` that the copies inherit.
  if ("toJSON" in Array.prototype) return writeAny(root, nonFinite);
  return textOf(new Reader(nonFinite).readPrepared(root, 0));
}

/** Turns values into parts: a plain copy, a `Written`, or `undefined` for a value that is left out. */
class Reader implements MemberReader {
  readonly #nonFinite: NonFinite;
  /** Counts the parts that the built-in must not see, so a container can tell whether it has any. */
  #specialParts = 0;

  constructor(nonFinite: NonFinite) {
    this.#nonFinite = nonFinite;
  }

  /** Reads a member, or an item if `key` is a number. */
  read(value: unknown, key: string | number, depth: number): unknown {
    if (typeof value !== "object" || value === null) {
      return this.#readIfPresent(prepare(value, key), depth);
    }

    if (typeof (value as Members).toJSON === "function") {
      if (value instanceof RepeatedMembers && typeof key === "string") {
        return this.#readRepeated(value, key, depth);
      }
      return this.#readIfPresent(unwrap(callToJson(value as never, key)), depth);
    }

    if (depth < MAX_DEPTH) {
      if (Array.isArray(value)) return this.#readArray(value, depth + 1);
      const isPlain = Object.getPrototypeOf(value) === Object.prototype;
      if (isPlain) return this.#readObject(value, depth + 1);
    }
    return this.#readIfPresent(unwrap(value), depth);
  }

  readPrepared(value: unknown, depth: number): unknown {
    if (isCopiedAsItIs(value)) return value;
    if (!isContainer(value)) return this.#written(scalar(value, this.#nonFinite));
    if (depth >= MAX_DEPTH) return this.#written(writeAny(value, this.#nonFinite));

    if (Array.isArray(value)) return this.#readArray(value, depth + 1);
    return this.#readObject(value, depth + 1);
  }

  #readIfPresent(prepared: unknown, depth: number): unknown {
    return prepared === undefined ? undefined : this.readPrepared(prepared, depth);
  }

  #readRepeated({ values }: RepeatedMembers, key: string, depth: number): RepeatedMembers {
    const parts: unknown[] = [];
    for (let at = 0; at < values.length; at++) {
      parts.push(this.#readIfPresent(prepare(values[at], key), depth));
    }
    this.#specialParts++;
    return new RepeatedMembers(parts);
  }

  #readArray(array: readonly unknown[], depth: number): unknown {
    const specialParts = this.#specialParts;
    let { length } = array;
    const copy = new Array<unknown>(length);

    // A getter or a `toJSON()` may change the array's length.
    let at = 0;
    for (; at < length; at++, length = array.length) {
      const item = array[at];
      copy[at] = isCopiedAsItIs(item) ? item : this.read(item, at, depth);
    }
    if (at < copy.length) copy.length = at;

    return this.#specialParts === specialParts ? copy : this.#written(arrayText(copy));
  }

  #readObject(object: object, depth: number): unknown {
    const keys = keysOf(object);
    if (keys.length === 0 || ArrayBuffer.isView(object)) refuseOpaque(object);
    if (keys.length === 0) return {};

    const copier = copierOf(keys);
    if (copier === undefined) return this.#writeObject(object as Members, keys, depth);

    const specialParts = this.#specialParts;
    const copy = copier(object, this, depth);
    return this.#specialParts === specialParts ? copy : this.#written(objectText(copy, keys));
  }

  #writeObject(object: Members, keys: readonly string[], depth: number): Written {
    let members = "";
    for (const key of keys) {
      const value = object[key];
      members = withMember(
        members,
        key,
        isCopiedAsItIs(value) ? value : this.read(value, key, depth),
      );
    }
    return this.#written(`{${members}}`);
  }

  #written(text: string): Written {
    this.#specialParts++;
    return new Written(text);
  }
}

function textOf(part: unknown): string {
  if (typeof part === "string") return quote(part);
  if (typeof part !== "object") return String(part);
  return part instanceof Written ? part.text : JSON.stringify(part);
}

function arrayText(parts: readonly unknown[]): string {
  let text = "[";
  for (let at = 0; at < parts.length; at++) {
    if (at > 0) text += ",";
    text += textOf(parts[at] ?? null);
  }
  return text + "]";
}

function objectText(parts: Members, keys: readonly string[]): string {
  let members = "";
  for (const key of keys) members = withMember(members, key, parts[key]);
  return `{${members}}`;
}

/** Adds a member to the text between an object's braces. */
function withMember(members: string, key: string, part: unknown): string {
  if (part === undefined) return members;
  if (part instanceof RepeatedMembers) {
    return part.values.reduce<string>((text, value) => withMember(text, key, value), members);
  }
  return (members === "" ? members : members + ",") + quote(key) + ":" + textOf(part);
}
