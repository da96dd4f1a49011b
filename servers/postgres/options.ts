import { checkValue, type OptionPolicy } from "../../_internal/options.ts";
import { DatabaseError } from "../../orm/internal.ts";

/** A number outside its range is a `RangeError`; any other bad option has the code `bad_query`. */
export const POLICY: OptionPolicy = {
  error: (message, fault) =>
    fault === "range" ? new RangeError(message) : new DatabaseError("bad_query", message),
};

const LIMIT_POLICY: OptionPolicy = { error: (message) => new RangeError(message) };

/** Checks a limit that is an option of its own. Anything but a positive number is a `RangeError`. */
export function checkLimit(owner: string, name: string, value: number): number {
  return checkValue(owner, name, value, "positive", LIMIT_POLICY);
}
