import { RaftError } from "../errors.ts";

/** Takes a result or an error. It runs in the middle of the replica's work, and may call `await()` alone. */
export type Settled<T> = (error: RaftError | undefined, value?: T) => void;

/**
 * Bounds the time of an operation.
 *
 * @category Members and state machines
 */
export interface OperationOptions {
  /** Stops the wait. A proposal may still be committed. @default {none} */
  signal?: AbortSignal;
  /** Milliseconds to wait. Default: 5000. */
  timeoutMs?: number;
}

/** The error code of an operation that took too long. */
export type LateCode = "timeout" | "outcome_unknown" | "no_leader";

export const DEFAULT_TIMEOUT_MS = 5000;

/** Bounds everything that one operation waits for. A timer each would cost more than the operation: the owner polls. */
export class Deadline implements Disposable {
  /** The operation, for the message of a timeout. */
  subject = "It";
  /** Says how far the operation has come, for that message. */
  progress: (() => string) | undefined;
  readonly #signal: AbortSignal | undefined;
  readonly #end: number;
  readonly #timeoutMs: number;
  readonly #pending: Set<Deadline>;
  #abort: (() => void) | undefined;
  #expire: ((error: unknown) => void) | undefined;
  #code: LateCode = "timeout";

  constructor(
    { signal, timeoutMs = DEFAULT_TIMEOUT_MS }: OperationOptions,
    pending: Set<Deadline>,
    nowMs: number,
  ) {
    signal?.throwIfAborted();
    this.#signal = signal;
    this.#timeoutMs = timeoutMs;
    this.#end = nowMs + timeoutMs;
    this.#pending = pending.add(this);
    if (signal === undefined) return;
    this.#abort = () => this.#expire?.(signal.reason);
    signal.addEventListener("abort", this.#abort, { once: true });
  }

  /** Starts something that calls back, and rejects with a `RaftError` of this code when it takes too long. */
  wait<T>(start: (settled: Settled<T>) => void, code: LateCode): Promise<T> {
    return new Promise((resolve, reject) => {
      this.#code = code;
      this.#expire = reject;
      if (this.#signal?.aborted) return reject(this.#signal.reason);
      start((error, value) => error === undefined ? resolve(value!) : reject(error));
    });
  }

  /** Rejects the current wait if the time is over. */
  poll(now: number): void {
    if (now < this.#end) return;
    const detail = this.progress === undefined ? "" : `: ${this.progress()}`;
    const message = `${this.subject} took more than ${this.#timeoutMs} ms${detail}`;
    this.#expire?.(new RaftError(this.#code, message));
  }

  [Symbol.dispose](): void {
    this.#pending.delete(this);
    if (this.#abort !== undefined) this.#signal?.removeEventListener("abort", this.#abort);
  }
}
