/** Writes the typed client's queries and forms as the fields that `validate()` reads. */
import { isPlainObject } from "../_internal/records.ts";
import { EXACT_VALUES } from "./forms/exact_values.ts";

type Field = [name: string, value: string | Blob];

/** A key that a name such as `filter[status]` can carry. */
const NESTED_KEY = /^[^[\]]+$/;

/** A value as the text of a parameter or a field: a date in ISO 8601. */
export function textOf(name: string, value: unknown): string {
  if (value instanceof Date) return value.toISOString();
  if (typeof value !== "object" && typeof value !== "function") return String(value);
  const { toString } = value as object;
  const hasText = typeof value === "object" && !Array.isArray(value) &&
    typeof toString === "function" && toString !== Object.prototype.toString;
  if (hasText) return String(value);
  throw new TypeError(`Cannot send "${name}": the object has no text form; send it as JSON`);
}

/** Whether a value is `null`, a list or a plain object, which no single field can hold. */
function isStructure(value: unknown): value is object | null {
  return value === null || Array.isArray(value) || isPlainObject(value);
}

/**
 * Returns the fields for the members of a query or a form.
 *
 * @throws {TypeError} If a value has no form as fields.
 */
export function toFields(members: Readonly<Record<string, unknown>>, isForm: boolean): Field[] {
  const fields: Field[] = [];
  const exact: [name: string, value: unknown][] = [];

  // An empty field may stand for `null`, and a form changes line breaks.
  const isAmbiguous = (value: unknown) =>
    value === "" || isForm && typeof value === "string" && value.includes("\r");

  /** `sentName` lacks the position of an item in a list of scalars, whose name is repeated. */
  function add(name: string, value: unknown, sentName = name): void {
    if (!isStructure(value)) {
      fields.push([sentName, isForm && value instanceof Blob ? value : textOf(name, value)]);
      if (isAmbiguous(value)) exact.push([name, value]);
      return;
    }

    const isList = Array.isArray(value);
    if (isList && value.includes(undefined)) {
      throw new TypeError(`Cannot send "${name}": the list has an undefined item`);
    }
    const parts = Object.entries(value ?? {}).filter(([, part]) => part !== undefined);
    if (parts.length === 0) exact.push([name, value]);

    const repeatsName = isList && value.every((item) => item === null || !isStructure(item));
    for (const [key, part] of parts) {
      if (!NESTED_KEY.test(key)) throw new TypeError(`Cannot send "${name}" with the key "${key}"`);
      add(`${name}[${key}]`, part, repeatsName ? name : undefined);
    }
  }

  for (const [name, value] of Object.entries(members)) if (value !== undefined) add(name, value);
  if (exact.length > 0) fields.push([EXACT_VALUES, JSON.stringify(Object.fromEntries(exact))]);
  return fields;
}
