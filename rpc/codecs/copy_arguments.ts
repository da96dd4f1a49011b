/**
 * Copies the arguments of a call that is encoded later: after an interceptor, a promise, a new connection or a retry. The caller
 * may change its values as soon as the call has returned.
 */
import { defineMember, isPlainObject, isRawJson, setMember } from "../../_internal/records.ts";
import { DIRECT } from "./direct.ts";
import { MAX_DEPTH } from "./byte_reader.ts";
import { isStream } from "../connection/call_frame.ts";
import { createFormData, isFormData, isOpaque } from "./instances.ts";
import { HANDLE } from "../connection/stub.ts";
import type { RpcCodec } from "../codec.ts";

/** The instance behind each stand-in. */
const originals = new WeakMap<object, object>();

class Copier {
  readonly #copiesInstances: boolean;
  /** Keeps cycles and shared parts as they are, for the codec to judge. */
  readonly #copies = new Map<object, object>();

  constructor(copiesInstances: boolean) {
    this.#copiesInstances = copiesInstances;
  }

  copy(value: unknown, depth: number): unknown {
    if (typeof value !== "object" || value === null || depth > MAX_DEPTH) return value;
    return this.#copies.get(value) ?? this.#copyObject(value, depth + 1);
  }

  #copyObject(value: object, depth: number): object {
    switch (Object.getPrototypeOf(value)) {
      case Array.prototype: {
        const list = this.#note<unknown[]>(value, []);
        for (const item of value as unknown[]) list.push(this.copy(item, depth));
        return list;
      }
      case Map.prototype: {
        const map = this.#note(value, new Map());
        for (const [key, item] of value as Map<unknown, unknown>) {
          map.set(this.copy(key, depth), this.copy(item, depth));
        }
        return map;
      }
      case Set.prototype: {
        const set = this.#note(value, new Set());
        for (const item of value as Set<unknown>) set.add(this.copy(item, depth));
        return set;
      }
      case Date.prototype:
        return this.#note(value, new Date(value as Date));
      case ArrayBuffer.prototype:
        return this.#note(value, (value as ArrayBuffer).slice(0));
    }

    // The `slice()` of a `Buffer` shares its memory.
    if (value instanceof Uint8Array) return Uint8Array.prototype.slice.call(value);
    if (HANDLE in value || isStream(value) || isRawJson(value)) return value;
    if (isPlainObject(value)) return this.#copyRecord(value, depth);
    if (isFormData(value)) return this.#note(value, createFormData(value));
    return this.#copiesInstances ? this.#standIn(value, depth) : originals.get(value) ?? value;
  }

  #copyRecord(value: Record<string, unknown>, depth: number): object {
    // All descriptors would be slower, and a spread keeps the symbols that codecs use.
    const record = this.#note(value, { ...value });
    if (Object.getPrototypeOf(value) === null) Object.setPrototypeOf(record, null);

    for (const key of Object.keys(record)) {
      const member = record[key];
      if (typeof member === "object") setMember(record, key, this.copy(member, depth));
    }
    return record;
  }

  /** Returns an object that a built-in codec writes, or refuses, as it would the instance now. */
  #standIn(value: object, depth: number): object {
    const { toJSON } = value as { toJSON?: unknown };
    const isList = Array.isArray(value);
    const isCollection = value instanceof Map || value instanceof Set || value instanceof Date;
    const hasJson = typeof toJSON === "function" && !isCollection;
    if (!hasJson && !isList && isOpaque(value)) return value;

    const empty = Object.setPrototypeOf(isList ? [] : {}, Object.getPrototypeOf(value));
    const standIn = this.#note(value, empty);
    originals.set(standIn, originals.get(value) ?? value);

    if (hasJson) {
      const json = this.copy(toJSON.call(value), depth);
      Object.defineProperty(standIn, "toJSON", { value: () => json });
      if (!isList) return standIn;
    }
    for (const [key, member] of Object.entries(value)) {
      defineMember(standIn, key, this.copy(member, depth));
    }
    return standIn;
  }

  #note<Copy extends object>(value: object, copy: Copy): Copy {
    this.#copies.set(value, copy);
    return copy;
  }
}

function copyEach(args: unknown[], copiesInstances: boolean): unknown[] {
  try {
    return new Copier(copiesInstances).copy(args, 0) as unknown[];
  } catch {
    // A getter or a `toJSON()` has thrown. It fails the call when the codec reaches it.
    return args;
  }
}

/**
 * Copies arguments for a client with these codecs, by default the built-in ones. Promises, streams, files and remote objects are
 * not copied. Nor are instances for any other codec, which may need their private fields.
 */
export function copyArguments(args: unknown[], codecs: readonly RpcCodec[] = []): unknown[] {
  return copyEach(args, codecs.every((codec) => DIRECT in codec));
}

/** Puts the caller's own instances back into copied arguments, for an interceptor that looks at them. */
export function withInstances(args: unknown[]): unknown[] {
  return copyEach(args, false);
}
