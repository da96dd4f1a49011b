/** Decides once for each validator of a request which steps it needs. */
import { getOrInsert } from "../../_internal/get_or_insert.ts";
import { findFeatures } from "./library_features.ts";
import type { Validator } from "./types.ts";

export interface RequestPlan {
  /** The validator to run. */
  readonly validator: Validator;
  /** Whether a schema may make a `Date` of a text. */
  readonly mayParseDates: boolean;
}

const PLANS = new WeakMap<Validator, RequestPlan>();

function makePlan(validator: Validator): RequestPlan {
  if (!("~standard" in validator)) return { validator, mayParseDates: false };

  try {
    const { isSynchronous, mayParseDates } = findFeatures(validator);
    // Only the standard entry runs zod's generated code, which is twice as fast as `safeParseAsync()`.
    const standard = { "~standard": validator["~standard"] };
    return { validator: isSynchronous ? standard : validator, mayParseDates };
  } catch {
    // A lazy part throws, which the schema reports if a value needs that part.
    return { validator, mayParseDates: true };
  }
}

/** Call it for a request, when the lazy parts of a schema are defined. */
export function planRequest(validator: Validator): RequestPlan {
  return getOrInsert(PLANS, validator, () => makePlan(validator));
}
