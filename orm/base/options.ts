/** The checks of options that the ORM and the PostgreSQL client share. */
import type { OptionPolicy } from "../../_internal/options.ts";
import { DatabaseError } from "../errors.ts";

/** Refuses a bad option with a {@linkcode DatabaseError} whose code is `bad_query`. */
export const BAD_QUERY: OptionPolicy = {
  error: (message) => new DatabaseError("bad_query", message),
};

/** {@linkcode BAD_QUERY}, with options that protect something and so may not be `undefined`. */
export function guarding(...guards: string[]): OptionPolicy {
  return { ...BAD_QUERY, guards };
}

/** The rules of the options that end a call early. */
export const DEADLINE_RULES = { signal: "signal", timeoutMs: "nonNegative" } as const;

/** The policy of a transaction's options. */
export const GUARDS_TRANSACTION: OptionPolicy = guarding("isolation", "readOnly");
