/** The checks that the functions of this folder share. */
import type { OptionPolicy } from "../../../_internal/options.ts";
import { SearchError } from "../errors.ts";

/** Makes the policy for options of which some are required. */
export function requiring(...required: string[]): OptionPolicy {
  return { required, error: (message) => new SearchError("invalid_argument", message) };
}
