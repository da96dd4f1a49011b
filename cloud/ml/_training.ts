/** The parts that all training loops share: turns, cancellation, the progress bar and early stopping. */
import process from "node:process";
import { turnIfDue } from "../../_internal/event_loop.ts";
import { integer } from "../../_internal/options.ts";
import { systemClock } from "../../_internal/time.ts";

/** Options of every kind of training. */
export interface TrainingOptions {
  /** The seed of shuffling and sampling. Default 0. */
  seed?: number;
  /** Draw a progress bar on standard error, if that is a terminal. Default false. */
  progress?: boolean;
  /** Ends the training with the signal's reason. */
  signal?: AbortSignal;
}

/** The losses after each epoch, or each round of boosting. */
export interface History {
  /** The loss on the training data. */
  loss: number[];
  /** The loss on the validation data; empty without any. */
  validationLoss: number[];
  /** The number of epochs or rounds that the model keeps. */
  kept: number;
}

export const TRAINING_RULES = { seed: integer(0), progress: "boolean", signal: "signal" } as const;

const BAR_WIDTH = 30;
const REDRAW_MS = 100;
/** Enough work for `turnIfDue()` to look at the clock. */
const STEP_UNITS = 64;

/** Lets the event loop turn if that is due, and throws once the signal has aborted. */
export async function pause(signal: AbortSignal | undefined): Promise<void> {
  await turnIfDue(STEP_UNITS);
  signal?.throwIfAborted();
}

/** A bar on one line of the terminal, erased at the end. */
export class ProgressBar implements Disposable {
  readonly #isShown: boolean;
  #drawnAtMs = -Infinity;

  constructor(isWanted: boolean | undefined) {
    this.#isShown = isWanted === true && process.stderr.isTTY;
  }

  show(done: number, total: number, note: string): void {
    if (!this.#isShown || systemClock.monotonic() - this.#drawnAtMs < REDRAW_MS) return;
    this.#drawnAtMs = systemClock.monotonic();
    const bar = "#".repeat(Math.round(BAR_WIDTH * done / total)).padEnd(BAR_WIDTH, ".");
    process.stderr.write(`\r[${bar}] ${Math.floor(100 * done / total)} % ${note}\x1b[K`);
  }

  clear(): void {
    if (this.#isShown) process.stderr.write("\r\x1b[K");
  }

  [Symbol.dispose](): void {
    this.clear();
  }
}

/** Notes a validation loss, and returns whether it is the lowest so far. `kept` then points at it. */
export function noteValidation(history: History, loss: number): boolean {
  const isBest = loss < (history.validationLoss[history.kept - 1] ?? Infinity);
  history.validationLoss.push(loss);
  if (isBest) history.kept = history.validationLoss.length;
  return isBest;
}
