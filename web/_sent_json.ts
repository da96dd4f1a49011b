/** The JSON that goes to another program in a request or a token. */
import { stringifyWhole } from "../_internal/json_loss.ts";

function bigIntAsText(_key: string, value: unknown): unknown {
  return typeof value === "bigint" ? String(value) : value;
}

/** Like `stringifyWhole()`, but writes a `bigint` as a string of digits, as `c.json()` does. */
export function sentJson(action: string, value: unknown): string {
  try {
    return stringifyWhole(action, value);
  } catch {
    // A replacer would slow down every other value. Any other error is thrown again.
    return stringifyWhole(action, value, { replacer: bigIntAsText });
  }
}
