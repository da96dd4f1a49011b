/** The results of `JSON.rawJSON()`, which are scalars in the shape of a plain object. */
import { isPlainObject, isRawJson } from "../../_internal/records.ts";
import { JsonNumber } from "./value.ts";

/** Returns the scalar that a raw value holds, or any other value as it is. A number keeps its digits. */
export function withoutRaw(value: unknown): unknown {
  const mayBeRaw = typeof value === "object" && value !== null && "rawJSON" in value;
  if (!mayBeRaw || !isRawJson(value)) return value;

  const scalar = JSON.parse(value.rawJSON);
  return typeof scalar === "number" ? new JsonNumber(value.rawJSON) : scalar;
}

/** Whether a value is a plain object that JSON writes by its members. */
export function isJsonObject(value: unknown): value is Record<string, unknown> {
  return isPlainObject(value) && !("rawJSON" in value && isRawJson(value));
}
