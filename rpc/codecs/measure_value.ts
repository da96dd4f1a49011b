import { isPlainObject } from "../../_internal/records.ts";

/** About what a value takes in memory beside its characters or bytes. */
const VALUE_BYTES = 16;

/** Estimates the memory that a value holds, and tells whether it has instances of classes. */
export function measureValue(value: unknown): { sizeBytes: number; hasInstances: boolean } {
  let sizeBytes = 0;
  let hasInstances = false;
  const seen = new Set<object>();
  const pending = [value];
  while (pending.length > 0) {
    const next = pending.pop();
    sizeBytes += VALUE_BYTES + (typeof next === "string" ? next.length : 0);
    if (typeof next !== "object" || next === null || seen.has(next)) continue;
    seen.add(next);

    if (ArrayBuffer.isView(next) || next instanceof ArrayBuffer) sizeBytes += next.byteLength;
    else if (isCollection(next)) {
      for (const item of next) pending.push(item);
    } else {
      hasInstances ||= !isPlainObject(next) && !(next instanceof Date);
      for (const [key, member] of Object.entries(next)) pending.push(key, member);
      // The copy of an instance keeps its content behind a `toJSON()` of its own.
      const toJson = Object.getOwnPropertyDescriptor(next, "toJSON");
      if (toJson?.enumerable === false && typeof toJson.value === "function") {
        pending.push(toJson.value.call(next));
      }
    }
  }
  return { sizeBytes, hasInstances };
}

function isCollection(value: object): value is Iterable<unknown> {
  const prototype = Object.getPrototypeOf(value);
  return prototype === Array.prototype || prototype === Map.prototype ||
    prototype === Set.prototype;
}
