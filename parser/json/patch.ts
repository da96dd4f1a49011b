/** JSON Patch (RFC 6902) and JSON Merge Patch (RFC 7396). */
import { checkOptions } from "../../_internal/options.ts";
import { setMember } from "../../_internal/records.ts";
import { pointerOf } from "./_pointer_text.ts";
import { isJsonObject } from "./_raw_json.ts";
import { JsonValueError } from "./_value_error.ts";
import { isContainer, prepare } from "./_written_form.ts";
import { POLICY } from "../internal.ts";
import { equal } from "./equal.ts";
import { indexOf, JsonPointer, JsonPointerError } from "./pointer.ts";

/**
 * One operation of a JSON Patch; `path` and `from` are JSON Pointers.
 *
 * @category JSON queries and patches
 */
export type PatchOperation =
  | { readonly op: "add" | "replace" | "test"; readonly path: string; readonly value: unknown }
  | { readonly op: "remove"; readonly path: string }
  | { readonly op: "move" | "copy"; readonly path: string; readonly from: string };

/**
 * Options of {@linkcode applyPatch}.
 *
 * @category JSON queries and patches
 */
export interface PatchOptions {
  /** The most values that all `copy` operations may create; each one can double the document. Default 1,000,000. */
  maxCopiedNodes?: number;
}

/**
 * A JSON Patch that cannot be applied.
 *
 * @example
 * ```ts
 * import { applyPatch, JsonPatchError } from "@groundwork/std/parser";
 * import { assertEquals, assertThrows } from "@std/assert";
 *
 * const apply = () => applyPatch({ a: 1 }, [{ op: "test", path: "/a", value: 2 }]);
 * assertEquals(assertThrows(apply, JsonPatchError).code, "test_failed");
 * ```
 *
 * @category JSON queries and patches
 */
export class JsonPatchError extends Error {
  /** Always `"JsonPatchError"`. */
  override readonly name = "JsonPatchError";
  /**
   * The kind of failure:
   *
   * - `invalid`: an operation is malformed;
   * - `not_found`: a path does not exist;
   * - `test_failed`: a `test` operation found another value;
   * - `too_large`: the patch copies more than `maxCopiedNodes`.
   */
  readonly code: "invalid" | "not_found" | "test_failed" | "too_large";
  /** The index of the operation in the patch. */
  readonly index: number;

  /** Made by `applyPatch()`. */
  constructor(code: JsonPatchError["code"], index: number, reason: string) {
    super(`Cannot apply operation ${index} of the patch: ${reason}`);
    this.code = code;
    this.index = index;
  }
}

type Members = Record<string, unknown>;

/** In a `for…in` loop, V8 answers this without a lookup, unlike `Object.hasOwn()`. */
const { hasOwnProperty } = Object.prototype;

/** A deep copy; `count` is called for each value. */
function clone(value: unknown, count?: () => void): unknown {
  const pending: (unknown[] | Members)[] = [];
  const copyOf = (part: unknown) => {
    count?.();
    if (typeof part !== "object" || !Array.isArray(part) && !isJsonObject(part)) return part;
    const copy = Array.isArray(part) ? [...part] : { ...part };
    pending.push(copy);
    return copy;
  };

  const root = copyOf(value);
  for (let parent; (parent = pending.pop()) !== undefined;) {
    if (Array.isArray(parent)) {
      for (let at = 0; at < parent.length; at++) parent[at] = copyOf(parent[at]);
      continue;
    }
    for (const key in parent) {
      if (!hasOwnProperty.call(parent, key)) continue;
      const copy = copyOf(parent[key]);
      if (typeof copy === "object") setMember(parent, key, copy);
    }
  }
  return root;
}

/**
 * Applies a JSON Patch (RFC 6902) to a copy of a JSON value and returns the copy.
 *
 * @throws {JsonPatchError} If an operation is malformed or fails.
 *
 * @example
 * ```ts
 * import { applyPatch } from "@groundwork/std/parser/json";
 * import { assertEquals } from "@std/assert";
 *
 * assertEquals(applyPatch({ a: [2] }, [{ op: "add", path: "/a/0", value: 1 }]), { a: [1, 2] });
 * ```
 *
 * @category JSON queries and patches
 */
export function applyPatch(
  value: unknown,
  patch: readonly PatchOperation[],
  options: PatchOptions = {},
): unknown {
  options = checkOptions("applyPatch()", options, { maxCopiedNodes: "nonNegative" }, POLICY);
  if (!Array.isArray(patch)) throw new JsonPatchError("invalid", 0, "the patch is not an array");
  const patcher = new Patcher(clone(value), options.maxCopiedNodes ?? 1_000_000);
  for (const operation of patch) patcher.apply(operation);
  return patcher.root;
}

class Patcher {
  root: unknown;
  #copiesLeft: number;
  #index = -1;

  constructor(root: unknown, maxCopiedNodes: number) {
    this.root = root;
    this.#copiesLeft = maxCopiedNodes;
  }

  apply(operation: PatchOperation): void {
    this.#index++;
    const path = this.#pointer("path", operation?.path);
    switch (operation.op) {
      case "add":
        return this.#add(path, this.#value(operation));
      case "remove":
        return void this.#remove(path);
      case "replace":
        this.#get(path);
        this.root = path.set(this.root, this.#value(operation));
        return;
      case "move":
        return this.#move(this.#pointer("from", operation.from), path);
      case "copy":
        return this.#add(path, this.#copy(this.#pointer("from", operation.from)));
      case "test":
        if (equal(this.#value(operation), this.#get(path))) return;
        return this.#fail("test_failed", `"${path}" has another value`);
      default:
        this.#fail("invalid", '"op" must be add, remove, replace, move, copy or test');
    }
  }

  #pointer(name: string, text: unknown): JsonPointer {
    try {
      if (typeof text === "string" && !text.startsWith("#")) return new JsonPointer(text);
    } catch (error) {
      if (!(error instanceof JsonPointerError)) throw error;
    }
    this.#fail("invalid", `"${name}" must be a JSON Pointer`);
  }

  #value({ value }: { readonly value: unknown }): unknown {
    return value === undefined ? this.#fail("invalid", '"value" is missing') : clone(value);
  }

  #parent(path: JsonPointer): unknown[] | Members {
    const parent = JsonPointer.from(path.tokens.slice(0, -1)).get(this.root);
    if (Array.isArray(parent) || isJsonObject(parent)) return parent;
    this.#fail("not_found", `no object or array holds "${path}"`);
  }

  #get(path: JsonPointer): unknown {
    if (path.tokens.length > 0) this.#parent(path);
    const value = path.get(this.root);
    return value === undefined ? this.#fail("not_found", `there is no value at "${path}"`) : value;
  }

  #add(path: JsonPointer, value: unknown): void {
    const last = path.tokens.at(-1);
    if (last === undefined) return void (this.root = value);
    const parent = this.#parent(path);
    if (!Array.isArray(parent)) return setMember(parent, last, value);
    const index = last === "-" ? parent.length : indexOf(last);
    if (index < 0 || index > parent.length) {
      this.#fail("not_found", `"${path}" is outside the array`);
    }
    parent.splice(index, 0, value);
  }

  #remove(path: JsonPointer): unknown {
    if (path.tokens.length === 0) this.#fail("invalid", "the whole document cannot be removed");
    this.#get(path);
    return path.remove(this.root);
  }

  #move(from: JsonPointer, to: JsonPointer): void {
    if (`${to}`.startsWith(`${from}/`)) this.#fail("invalid", "a value cannot move into itself");
    if (`${to}` === `${from}`) this.#get(from);
    else this.#add(to, this.#remove(from));
  }

  #copy(from: JsonPointer): unknown {
    return clone(this.#get(from), () => {
      if (--this.#copiesLeft < 0) this.#fail("too_large", "it copies more than maxCopiedNodes");
    });
  }

  #fail(code: JsonPatchError["code"], reason: string): never {
    throw new JsonPatchError(code, this.#index, reason);
  }
}

/**
 * Makes a JSON Patch that turns one JSON value into another. Arrays are compared by position, except for the items that both
 * end with, so one insertion or removal is one operation; the patch is not always the shortest.
 *
 * @throws {JsonValueError} Where {@linkcode equal} does, and for a promise.
 *
 * @example
 * ```ts
 * import { diff } from "@groundwork/std/parser/json";
 * import { assertEquals } from "@std/assert";
 *
 * assertEquals(diff({ a: [1, 2, 3] }, { a: [1, 3] }), [{ op: "remove", path: "/a/1" }]);
 * ```
 *
 * @category JSON queries and patches
 */
export function diff(before: unknown, after: unknown): PatchOperation[] {
  const patch: PatchOperation[] = [];
  const pending: Pair[] = [{ parent: undefined, key: "", a: before, b: after }];
  for (const pair of pending) {
    const { a, b } = pair;
    if (Array.isArray(a) && Array.isArray(b)) addItems(pending, pair, a, b);
    else if (isJsonObject(a) && isJsonObject(b)) addMembers(pending, pair, a, b);
    else if (!equal(a, b)) {
      refusePromise(a);
      refusePromise(b);
      const path = pathOf(pair);
      if (b === undefined) patch.push({ op: "remove", path });
      else patch.push({ op: a === undefined ? "add" : "replace", path, value: clone(b) });
    }
  }
  return patch;
}

/** The parts of two values at one place. A missing part is `undefined`. */
interface Pair {
  readonly parent: Pair | undefined;
  readonly key: string | number;
  readonly a: unknown;
  readonly b: unknown;
  /** Written only where something differs. */
  path?: string;
}

function pathOf(pair: Pair): string {
  const unnamed: Pair[] = [];
  let known = pair;
  for (; known.path === undefined && known.parent; known = known.parent) unnamed.push(known);

  let path = known.path ?? "";
  for (const step of unnamed.reverse()) step.path = path += pointerOf([step.key]);
  return path;
}

function member(object: Members, key: string): unknown {
  return Object.hasOwn(object, key) ? object[key] : undefined;
}

function addMembers(pending: Pair[], parent: Pair, before: Members, after: Members): void {
  const [keys, laterKeys] = [Object.keys(before), Object.keys(after)];
  let isAlike = keys.length === laterKeys.length;
  for (let at = 0; isAlike && at < keys.length; at++) isAlike = keys[at] === laterKeys[at];

  for (const key of isAlike ? keys : Object.keys({ ...before, ...after })) {
    const a = isAlike ? before[key] : member(before, key);
    const b = isAlike ? after[key] : member(after, key);
    if (a !== b) pending.push({ parent, key, a, b });
  }
}

function addItems(pending: Pair[], parent: Pair, before: unknown[], after: unknown[]): void {
  let [endA, endB] = [before.length, after.length];
  while (endA !== endB && endA > 0 && endB > 0 && equal(before[endA - 1], after[endB - 1])) {
    endA--;
    endB--;
  }

  for (let at = 0; at < endA || at < endB; at++) {
    const a = at < endA ? before[at] : undefined;
    const b = at < endB ? after[at] : undefined;
    // Each removal moves the following items down, so all removals have the same index.
    if (a !== b) pending.push({ parent, key: Math.min(at, endB), a, b });
  }
}

/**
 * Applies a JSON Merge Patch (RFC 7396) to a copy of a JSON value: objects merge, `null` removes a member, and any other value
 * replaces the old one.
 *
 * @throws {JsonValueError} With the code `not-json`, if an object to merge is not a plain one, as a
 * promise, a `Map` or an instance of a class.
 *
 * @example
 * ```ts
 * import { mergePatch } from "@groundwork/std/parser/json";
 * import { assertEquals } from "@std/assert";
 *
 * assertEquals(mergePatch({ a: 1, b: { c: 2 } }, { a: null, b: { d: 3 } }), { b: { c: 2, d: 3 } });
 * ```
 *
 * @category JSON queries and patches
 */
export function mergePatch(value: unknown, patch: unknown): unknown {
  if (!isJsonObject(patch)) {
    refuseInstance(patch);
    return clone(patch);
  }

  refuseInstance(value);
  const root = isJsonObject(value) ? clone(value) as Members : {};
  const pending: [Members, Members][] = [[root, patch]];
  for (const [target, changes] of pending) {
    for (const [key, change] of Object.entries(changes)) {
      if (change === null) delete target[key];
      else if (isJsonObject(change)) {
        refuseInstance(member(target, key));
        if (!isJsonObject(member(target, key))) setMember(target, key, {});
        pending.push([target[key] as Members, change]);
      } else if (change !== undefined) {
        refusePromise(change);
        setMember(target, key, clone(change));
      }
    }
  }
  return root;
}

function refusePromise(value: unknown): void {
  if (!(value instanceof Promise)) return;
  throw new JsonValueError("not-json", "Cannot use a promise as a JSON value: await it");
}

/** Merging would take such an object for a scalar, and drop the members of one side. */
function refuseInstance(value: unknown): void {
  if (isJsonObject(value)) return;
  refusePromise(value);

  const written = prepare(value, "");
  if (!isContainer(written) || Array.isArray(written)) return;
  const name = (value as object).constructor?.name;
  throw new JsonValueError(
    "not-json",
    `Cannot merge a ${name} as JSON: convert it to a plain object`,
  );
}
