/** The outcome of one request that writes samples. */
import { logEntry } from "../../../_internal/log.ts";
import type { Failure } from "../../../web/api/internal.ts";
import type { Call } from "../../series/http/internal.ts";
import { Samples, TimeSeriesError, type TimeSeriesErrorCode } from "../../series/internal.ts";
import type { Sender, SeriesRef } from "../storage/store.ts";
import type { Context } from "./_context.ts";
import { failureOf } from "./_failure.ts";

/** Each malformed series costs an exception, so a request that has little else is given up. */
export const MAX_MALFORMED = 10_000;

function isFull(error: unknown): error is TimeSeriesError {
  return error instanceof TimeSeriesError && error.code === "full";
}

/** Appends whatever can be appended, and keeps the reason that the response will give for the rest. */
export class Writing {
  /** The samples for the next `append()`. */
  readonly samples: Samples = new Samples();
  floats = 0;
  histograms = 0;
  refused = 0;
  readonly #context: Context;
  readonly #mustSync: boolean;
  readonly #sender: Sender = { undoneFloats: 0, undoneHistograms: 0 };
  #reason: { code: TimeSeriesErrorCode; message: string } | undefined;

  constructor(call: Call, context: Context) {
    this.#context = context;
    this.#mustSync = call.query.flag("sync") || context.options.sync === true;
  }

  /** Writes and clears `samples`. Returns whether any was taken. */
  append(ref: SeriesRef): boolean {
    const { samples } = this, { length } = samples;
    if (length === 0) return false;
    const refusal = this.#context.store.append(ref, samples, this.#sender);
    const taken = length - (refusal?.count ?? 0);
    if (samples.histograms) this.histograms += taken;
    else this.floats += taken;
    samples.clear();
    if (refusal) this.refuse(refusal, refusal.count);
    return taken > 0;
  }

  /** A reason that passes outranks the others: the sender must then repeat the request. */
  refuse(reason: { code: TimeSeriesErrorCode; message: string }, count = 1): void {
    this.refused += count;
    if (!this.#reason || (reason.code === "full" && this.#reason.code !== "full")) {
      this.#reason = reason;
    }
  }

  /** Takes an error about malformed input as a refusal, and throws any other. */
  refuseMalformed(error: unknown): void {
    if (!(error instanceof TimeSeriesError) || error.code !== "bad_data") throw error;
    this.refuse(error, Math.max(1, this.samples.length));
    this.samples.clear();
  }

  /** Says in the response that the rest of the request was not read. */
  giveUp(): void {
    const { code, message } = this.#reason!;
    this.#reason = {
      code,
      message: `${message}; stopped after ${MAX_MALFORMED} malformed entries`,
    };
  }

  /** Makes what was taken durable. Returns the failure to respond with, if anything was refused. */
  async finish(): Promise<Failure | undefined> {
    const { store, counts, log, clock } = this.#context, sender = this.#sender;
    try {
      store.commit();
    } catch (error) {
      // A full disk concerns this request only if it has cost it samples.
      if (!isFull(error)) throw error;
    }
    const { failure, undoneFloats, undoneHistograms } = sender;
    if (failure !== undefined) {
      if (!isFull(failure)) throw failure;
      this.floats -= undoneFloats;
      this.histograms -= undoneHistograms;
      this.refuse(failure, undoneFloats + undoneHistograms);
    } else if (this.#mustSync) await store.sync();
    const taken = this.floats + this.histograms;
    counts.samplesWritten += taken;
    counts.samplesRefused += this.refused;
    if (!this.#reason) return undefined;
    const { code, message } = this.#reason, refused = this.refused;
    log(logEntry("warn", "refused samples", { code, reason: message, refused, taken }, clock));
    return failureOf(code, `${message} (${refused} refused, ${taken} written)`);
  }
}
