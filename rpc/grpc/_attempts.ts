/** Calls that are sent more than once: gRFC A6. */
import { backoffMs } from "../../_internal/backoff.ts";
import { systemClock, type Timer } from "../../_internal/time.ts";
import type { CallOptions } from "./client_call.ts";
import { eitherSignal } from "../internal.ts";
import { deadlineOf } from "./_deadline.ts";
import { Metadata } from "./metadata.ts";
import type { MethodPolicy, ServiceConfig } from "./service_config.ts";
import { GrpcError, type StatusObject } from "./status.ts";

/** Makes a call once. */
export type Attempt = (options: CallOptions) => Promise<unknown>;

const PUSHBACK = "grpc-retry-pushback-ms";
/** The field that tells a server how many attempts came before. */
export const PREVIOUS = "grpc-previous-rpc-attempts";

/** Stops retries while too many calls fail. */
export class Throttle {
  readonly #maxTokens: number;
  readonly #ratio: number;
  #tokens: number;

  constructor(config: ServiceConfig["retryThrottling"]) {
    this.#maxTokens = this.#tokens = config?.maxTokens ?? Infinity;
    this.#ratio = config?.tokenRatio ?? 0;
  }

  succeeded(): void {
    this.#tokens = Math.min(this.#maxTokens, this.#tokens + this.#ratio);
  }

  /** Counts a failure; returns whether there may be another try. */
  failed(): boolean {
    this.#tokens = Math.max(0, this.#tokens - 1);
    return this.isOpen;
  }

  /** Whether there may be another attempt. */
  get isOpen(): boolean {
    return this.#tokens > this.#maxTokens / 2 || this.#maxTokens === Infinity;
  }
}

/** What the server asks for: a wait in milliseconds, or no retry at all. */
function pushbackOf(error: GrpcError): number | "never" | undefined {
  const [asked] = error.metadata.get(PUSHBACK);
  if (asked === undefined) return undefined;
  return /^\d{1,9}$/.test(String(asked)) ? Number(asked) : "never";
}

/** The options of one of several attempts: its status is told by whoever decides that it counts. */
function optionsOf(options: CallOptions, attempt: number, deadline: number): {
  own: CallOptions;
  tell: () => void;
} {
  const told: (() => void)[] = [];
  const own: CallOptions = { ...options };
  delete own.deadline;
  own.timeoutMs = deadline - systemClock.monotonic();
  const { onMetadata, onStatus } = options;
  if (onMetadata !== undefined) own.onMetadata = (found) => told.push(() => onMetadata(found));
  if (onStatus !== undefined) {
    own.onStatus = (found: StatusObject) => told.push(() => onStatus(found));
  }
  if (attempt > 0) {
    own.metadata = new Metadata(options.metadata);
    own.metadata.set(PREVIOUS, String(attempt));
  }
  return { own, tell: () => told.forEach((each) => each()) };
}

/** The wait before a call that has failed `failures` times is sent again, in milliseconds; `undefined` if it may not be. */
export function retryDelayMs(
  error: GrpcError,
  failures: number,
  retry: MethodPolicy["retry"],
  throttle: Throttle,
): number | undefined {
  if (retry === undefined || !retry.codes.has(error.code)) return undefined;
  const asked = pushbackOf(error);
  if (!throttle.failed() || asked === "never" || failures >= retry.attempts) return undefined;
  return asked ?? backoffMs(failures - 1, retry.backoff);
}

/** Sends the call again each time it is late; the first response ends the others. */
export async function hedge(
  attempt: Attempt,
  { attempts, delayMs, codes }: NonNullable<MethodPolicy["hedging"]>,
  throttle: Throttle,
  options: CallOptions,
): Promise<unknown> {
  const deadline = deadlineOf(options);
  const done = new AbortController();
  const signal = eitherSignal(done, options.signal);
  const { promise, resolve, reject } = Promise.withResolvers<unknown>();
  let sent = 0;
  let running = 0;
  let timer: Timer | undefined;
  let isThrottled = !throttle.isOpen;
  const send = async () => {
    timer?.cancel();
    const { own, tell } = optionsOf({ ...options, signal }, sent++, deadline);
    running++;
    if (sent < attempts && !isThrottled) timer = systemClock.after(delayMs, send);
    try {
      const response = await attempt(own);
      if (!done.signal.aborted) tell();
      resolve(response);
    } catch (error) {
      running--;
      if (done.signal.aborted) return;
      const isFatal = !(error instanceof GrpcError) || !codes.has(error.code);
      const asked = isFatal ? "never" : pushbackOf(error);
      if (isFatal || !throttle.failed() || asked === "never") isThrottled = true;
      timer?.cancel();
      if (!isFatal && !isThrottled && sent < attempts) {
        timer = systemClock.after(typeof asked === "number" ? asked : 0, send);
        return;
      }
      if (!isFatal && running > 0) return;
      tell();
      reject(error);
    }
  };
  send();
  try {
    return await promise;
  } finally {
    timer?.cancel();
    done.abort(new Error("Another attempt was faster"));
  }
}
