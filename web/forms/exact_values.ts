/**
 * The field in which the typed client sends the values that a field cannot express: `null`, an empty
 * list, object or string, and a text with carriage returns. It holds a JSON object, with a member for
 * the name of each such field.
 */
export const EXACT_VALUES = "_exact";

/** Whether a field is the typed client's, which handlers do not see. */
export function isExactField([name, value]: readonly [string, unknown]): boolean {
  return name === EXACT_VALUES && typeof value === "string" && value.startsWith('{"');
}
