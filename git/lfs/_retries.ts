/**
 * Repeats the requests of LFS by the rules of `http_rules.ts`.
 *
 * @module
 */
import { backoffMs } from "../../_internal/backoff.ts";
import { isDenial } from "../../_internal/permissions.ts";
import { sleep, systemClock } from "../../_internal/time.ts";
import type { Config } from "../config.ts";
import { GitError } from "../errors.ts";
import { HTTP_LIMITS, LFS_SETTINGS, NO_RESPONSE, statusRule } from "../transport/http_rules.ts";

/** A request for which the rules decide. The user gets its `cause`. */
export class FailedRequest extends Error {
  readonly status: number;
  /** The pause that `Retry-After` asks for. */
  readonly askedMs: number | undefined;

  constructor(cause: GitError, response?: Response) {
    super(cause.message, { cause });
    this.status = response?.status ?? NO_RESPONSE;

    const field = response?.headers.get("retry-after") ?? "";
    const askedMs = /^\d+$/.test(field)
      ? Number(field) * 1000
      : Date.parse(field) - systemClock.now();
    this.askedMs = Number.isNaN(askedMs) ? undefined : Math.max(0, askedMs);
  }
}

/** Throws an error of `HttpTransport.send()`, as a failed request if it is the connection's. */
export function throwLost(error: unknown): never {
  const isLost = error instanceof GitError && error.code === "io" && !isDenial(error.cause);
  throw isLost ? new FailedRequest(error) : error;
}

/** Throws the error that the user should see. */
export function throwCause(error: unknown): never {
  throw error instanceof FailedRequest ? error.cause : error;
}

/** The retries of one client. */
export class Retries {
  readonly #config: Config;
  readonly #signal: AbortSignal | undefined;

  constructor(config: Config, signal: AbortSignal | undefined) {
    this.#config = config;
    this.#signal = signal;
  }

  /** As in git-lfs, a value that is out of range or not a number counts as unset. */
  #setting(name: keyof typeof LFS_SETTINGS): number {
    const { key, initial, lowest } = LFS_SETTINGS[name];
    const text = this.#config.get(key) ?? "";
    return /^\d+$/.test(text) && Number(text) >= lowest ? Number(text) : initial;
  }

  /** Runs a step until it succeeds, or its failure is final. `attempt` counts from 0. */
  async run<Result>(
    kind: "batch" | "object" | "verify",
    step: (attempt: number) => Promise<Result>,
  ): Promise<Result> {
    const retries = kind === "verify" ? this.#setting("verifies") - 1 : this.#setting("retries");
    const backoff = {
      baseMs: HTTP_LIMITS.firstPauseMs,
      maxMs: this.#setting("maxPauseSeconds") * 1000,
      jitter: 0,
    };

    let refusals = 0;
    for (let attempt = 0;; attempt++) {
      try {
        return await step(attempt);
      } catch (error) {
        this.#signal?.throwIfAborted();
        if (!(error instanceof FailedRequest)) throw error;

        const retry = statusRule(error.status)[kind === "batch" ? kind : "object"];
        const isTooLate = (error.askedMs ?? 0) > HTTP_LIMITS.retryAfterMs;
        if (retry === "once") refusals++;
        if (refusals > 1 || attempt >= retries || isTooLate) throw error.cause;
        if (retry === "after_pause") {
          await sleep(error.askedMs ?? backoffMs(attempt, backoff), { signal: this.#signal });
        }
      }
    }
  }
}
