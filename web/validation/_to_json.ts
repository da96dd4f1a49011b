/** Applies `toJSON()` before a library's schema sees a value, so that what it hides stays hidden. */
import { defineMember, isPlainObject } from "../../_internal/records.ts";
import type { SchemaIssue } from "../../_internal/standard_schema.ts";

type Members = Record<PropertyKey, unknown>;

/** A deeper value, such as a cycle, gets a view without being searched. */
const MAX_SEARCH_DEPTH = 64;

/** Whether a value is replaced by the result of its `toJSON()`. Schemas have types for the others. */
export function hasToJson(value: unknown): value is { toJSON(key?: string): unknown } {
  return typeof (value as Members | undefined)?.toJSON === "function" &&
    !(value instanceof Date) && !ArrayBuffer.isView(value);
}

/** Whether an object may have a `toJSON()` in it. The getters of a class may return anything. */
function needsView(value: object, depth: number): boolean {
  // A function for each kind keeps the reads monomorphic.
  return Array.isArray(value) ? searchItems(value, depth) : searchMembers(value as Members, depth);
}

function searchItems(items: unknown[], depth: number): boolean {
  if (depth > MAX_SEARCH_DEPTH || (items as { toJSON?: unknown }).toJSON !== undefined) return true;

  for (let at = 0; at < items.length; at++) {
    const item = items[at];
    if (typeof item === "object" && item !== null && needsView(item, depth + 1)) return true;
  }
  return false;
}

function searchMembers(object: Members, depth: number): boolean {
  if (depth > MAX_SEARCH_DEPTH) return true;
  if (typeof object.toJSON === "function") return hasToJson(object);
  if (object.constructor !== Object && !isPlainObject(object)) return !isOpaque(object);

  for (const name in object) {
    const member = object[name];
    if (typeof member === "object" && member !== null && needsView(member, depth + 1)) return true;
  }
  return false;
}

/** Whether an instance is a collection, a promise or the like, which a copy cannot stand for. */
function isOpaque(value: object): boolean {
  return Symbol.iterator in value || Symbol.toStringTag in value || "then" in value;
}

/**
 * Returns a value with each object that has a `toJSON()` replaced by its result, except those in
 * `kept`. The value is not changed, and a member is converted only when it is read.
 */
export function applyToJson(root: unknown, kept?: ReadonlySet<unknown>): unknown {
  const views = new Map<object, unknown>();

  function view(value: unknown, key: PropertyKey): unknown {
    if (typeof value !== "object" || value === null || kept?.has(value)) return value;
    if (views.has(value)) return views.get(value);
    if (!needsView(value, 0)) return value;

    const json = hasToJson(value) ? value.toJSON(String(key)) : value;
    const isLeaf = typeof json !== "object" || json === null || json instanceof Date;
    if (isLeaf) return json;

    if (Array.isArray(json)) {
      const items: unknown[] = [];
      views.set(value, items);
      for (const item of json) items.push(view(item, items.length));
      return items;
    }
    const copy = isOpaque(json) ? json : copyMembers(json as Members);
    views.set(value, copy);
    return copy;
  }

  function copyMembers(source: Members): Members {
    const copy: Members = isPlainObject(source) ? {} : Object.create(forwardTo(source));
    for (const [name, member] of Object.entries(source)) {
      if (typeof member === "object" && member !== null) {
        Object.defineProperty(copy, name, {
          enumerable: true,
          configurable: true,
          get: () => view(member, name),
          set(value) {
            defineMember(this, name, value);
          },
        });
      } else if (name !== "toJSON") defineMember(copy, name, member);
    }
    return copy;
  }

  /** Makes a prototype whose getters and methods run on the instance, which has the private fields. */
  function forwardTo(instance: Members): object {
    return new Proxy(Object.create(Object.getPrototypeOf(instance)), {
      get(_target, name) {
        const member = instance[name];
        const isMethod = typeof member === "function" && name !== "constructor";
        return isMethod ? member.bind(instance) : view(member, name);
      },
    });
  }

  return view(root, "");
}

/** Returns the part of a handler's value that the path of a schema's issue leads to. */
export function findPart(root: unknown, path: SchemaIssue["path"] = []): unknown {
  let part = root;
  for (const step of path) {
    const holder = (hasToJson(part) ? part.toJSON() : part) as Members | undefined;
    part = holder?.[typeof step === "object" ? step.key : step];
  }
  return part;
}
