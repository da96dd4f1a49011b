/** The policy and the rules that the option checks of this module share. */
import {
  type CustomRule,
  either,
  type OptionPolicy,
  type OptionRules,
} from "../_internal/options.ts";
import type { OperationOptions } from "./replica/deadline.ts";
import { RaftError } from "./errors.ts";
import { LOCAL_APPLY_THREAD } from "./types.ts";

/** Makes every refusal a `RaftError` with the code `invalid_argument`. */
export const POLICY: OptionPolicy = {
  error: (message) => new RaftError("invalid_argument", message),
  aliases: { ssl: "tls", ttl: "ttlMs", ttlMs: "lease" },
};

/** Returns the policy for options of which some must be given. */
export function requiring(...required: string[]): OptionPolicy {
  return { ...POLICY, required };
}

export const MEMBER_ID: CustomRule = {
  expected: "a bigint from 1 to 2^64 - 3",
  test: (value) => typeof value === "bigint" && value > 0n && value < LOCAL_APPLY_THREAD,
};

export const MEMBERS: CustomRule = {
  expected: "a Map of bigint ids and addresses",
  test: (value) =>
    value instanceof Map &&
    [...value].every(([id, address]) => MEMBER_ID.test(id) && typeof address === "string"),
};

/** An empty string, as from a blank environment variable, would mean the working directory. */
export const PATH: CustomRule = either(
  {
    expected: "a path that is not empty",
    test: (value) => typeof value === "string" && value !== "",
  },
  "url",
);

export const OPERATION_RULES: OptionRules<OperationOptions> = {
  signal: "signal",
  timeoutMs: "number",
};
