import type { StandardSchema } from "../../_internal/standard_schema.ts";

/**
 * Whether a validator is asked about an absent JSON body, as `undefined`. A function may pass on
 * whatever it gets, and a JSON Schema has no way to speak of `undefined`.
 */
export function mayBeOptional(validator: object): validator is StandardSchema {
  return "~standard" in validator &&
    (validator as StandardSchema)["~standard"].vendor !== "groundwork";
}
