/** Makes the state of a form that is shown again. */
import type { Field } from "../request/body_readers.ts";
import { FieldNode, keysOf } from "./field_names.ts";
import type { ReadFields } from "./field_reader.ts";
import { AS_SENT, type FieldError, FormState } from "./form_state.ts";

/** A message, and the path of its value in what the schema got. */
export interface Complaint {
  readonly path: readonly string[];
  readonly message: string;
}

/** Returns the program's own words for a field's message. */
export type Translate = (message: string, path: string) => string;

/** The members of the ORM's `DatabaseError` that tell of a violated rule. */
interface Violation {
  readonly code?: unknown;
  readonly properties?: unknown;
}

const MESSAGES: ReadonlyMap<unknown, string> = new Map([
  ["unique", "is already taken"],
  ["check", "is not allowed"],
  ["not_null", "is required"],
  ["foreign_key", "does not exist"],
]);

/** Returns a message for each field that has violated a rule of the database. There may be none. */
export function violationsOf(
  error: unknown,
  form: Record<string, unknown>,
  translate: Translate,
): Complaint[] {
  const { code, properties } = Object(error) as Violation;
  const message = MESSAGES.get(code);
  if (message === undefined || !Array.isArray(properties)) return [];

  // The database does not say which row it was, so the list gets the message.
  const inRows = (property: string) =>
    Object.entries(form)
      .filter(([, rows]) => Array.isArray(rows) && rows.some((row) => property in Object(row)))
      .map(([name]) => ({ path: [name], message: `${property} ${translate(message, name)}` }));
  const own = properties.filter((property) => Object.hasOwn(form, property));
  return own.length > 0
    ? own.map((property) => ({ path: [property], message: translate(message, property) }))
    : properties.flatMap(inRows);
}

/** Returns the texts of a node. A file counts as an empty text, and so keeps its position. */
function textsOf({ values, children, hints }: FieldNode): unknown {
  if (children === undefined) {
    // A select that was left at its preset still has no value, so its row is still a spare one.
    if (values.length === 0 || values[0] === hints?.get("preset")?.[0]) return undefined;

    const texts = values.map((value) => typeof value === "string" ? value : "");
    return texts.length === 1 ? texts[0] : texts;
  }

  const object: Record<string, unknown> = Object.create(null);
  for (const [key, child] of children) object[key] = textsOf(child);
  return object;
}

export function refusedForm(
  fields: readonly Field[],
  read: ReadFields,
  complaints: readonly Complaint[],
  timeZone: string | undefined,
): FormState {
  const root = FieldNode.of(fields, keysOf, true, read.shape);
  const errors = complaints.map(({ path, message }): FieldError => {
    const [first = "", ...others] = read.sentKeys(path);
    return { name: first + others.map((key) => `[${key}]`).join(""), message };
  });
  const values = Object.assign(textsOf(root) as object, { [AS_SENT]: root });
  return new FormState(values, { errors, timeZone });
}
