/** Decides what follows when a combined statement fails. */
import { systemClock } from "../../_internal/time.ts";
import { DatabaseError, type DatabaseErrorCode } from "../errors.ts";
import type { DeadlineOptions } from "../base/deadline.ts";
import type { Executor } from "../execution/executor.ts";

/** The failures that say nothing about a statement's text. */
const NOT_OF_THE_STATEMENT: readonly DatabaseErrorCode[] = [
  "aborted",
  "busy",
  "closed",
  "connection",
  "serialization",
  "unknown_outcome",
];

/** Outside of a transaction, `transaction_timeout` applies to each statement. */
const TRANSACTION_TIMEOUT = "25P04";
/** A cancellation and `statement_timeout` share this SQLSTATE. Only their messages differ. */
const QUERY_CANCELED = "57014";
const CANCELED_BY_USER = "due to user request";
const CANCELED_BY_TIMEOUT = "due to statement timeout";

const STATEMENT_TIMEOUT_MS = {
  text: "SELECT setting FROM pg_catalog.pg_settings WHERE name = 'statement_timeout'",
  parameters: [],
};

/**
 * The reason to read again with separate statements:
 *
 * - `timeout`: each of them gets the whole of a limit that applies per statement.
 * - `canceled`: the same, if that is what the server has said in another language.
 * - `misfit`: they tell which select fails, and whether it has to run at all.
 */
export type Reason = "timeout" | "canceled" | "misfit";

/** The rules for one call, which starts now. */
export class Fallback {
  readonly #signal: AbortSignal | undefined;
  readonly #endMs: number;

  constructor(deadline: DeadlineOptions | undefined) {
    this.#signal = deadline?.signal;
    this.#endMs = deadline?.timeoutMs ? systemClock.monotonic() + deadline.timeoutMs : Infinity;
  }

  /** Returns `undefined` if the error ends the call. */
  reasonFor(error: unknown): Reason | undefined {
    if (!(error instanceof DatabaseError)) return undefined;
    if (this.#signal?.aborted || systemClock.monotonic() >= this.#endMs) return undefined;

    const { code, sqlState, message } = error;
    if (sqlState === TRANSACTION_TIMEOUT || timedOutInClient(error)) return "timeout";
    if (sqlState === QUERY_CANCELED && code !== "aborted") {
      if (message.includes(CANCELED_BY_USER)) return undefined;
      return message.includes(CANCELED_BY_TIMEOUT) ? "timeout" : "canceled";
    }
    return NOT_OF_THE_STATEMENT.includes(code) ? undefined : "misfit";
  }
}

/** Whether a statement ran out of time. A wait for a connection has no `query`, and would recur. */
function timedOutInClient({ query, cause }: DatabaseError): boolean {
  // If the server does not confirm the cancellation, the abort is the cause of a lost connection.
  const reason = cause instanceof DatabaseError ? cause.cause : cause;
  return query !== undefined && reason instanceof DOMException && reason.name === "TimeoutError";
}

/** Whether a statement that took this long has reached the session's `statement_timeout`. */
export async function reachesStatementTimeout(
  session: Executor,
  durationMs: number,
): Promise<boolean> {
  const { rows } = await session.execute(STATEMENT_TIMEOUT_MS, false, true);
  const limitMs = Number(rows[0]?.[0]);
  return limitMs > 0 && durationMs >= limitMs;
}
