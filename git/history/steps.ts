/**
 * Long computations as generators, so that the same code runs at once or beside other work.
 *
 * @module
 */
import { immediate, systemClock } from "../../_internal/time.ts";

/** A computation that yields after each small piece of work, such as one commit. */
export type Steps<Result> = Generator<undefined, Result>;

/** The longest that steps run without a pause. One step may exceed it. */
const TURN_MS = 8;
/** The most steps between two pauses, however fast they are. */
const STEPS_PER_TURN = 256;

/** Runs all steps without a pause. */
export function runSteps<Result>(steps: Steps<Result>): Result {
  let step = steps.next();
  while (!step.done) step = steps.next();
  return step.value;
}

/** Decides when a computation gives the event loop a turn. */
export class Pacer {
  #stepsLeft = STEPS_PER_TURN;
  #endMs = systemClock.monotonic() + TURN_MS;

  /** Counts a step, and returns whether a pause is due. */
  step(): boolean {
    return --this.#stepsLeft <= 0 || systemClock.monotonic() >= this.#endMs;
  }

  /** Lets due timers and I/O run. */
  async pause(): Promise<void> {
    await new Promise<void>((resolve) => immediate(resolve));
    this.#stepsLeft = STEPS_PER_TURN;
    this.#endMs = systemClock.monotonic() + TURN_MS;
  }
}

/** Runs all steps, with pauses for other work. An aborted `signal` throws its reason. */
export async function runPaced<Result>(
  steps: Steps<Result>,
  signal: AbortSignal | undefined,
  onFirstPause?: () => void,
): Promise<Result> {
  const pacer = new Pacer();
  let hasPaused = false;
  signal?.throwIfAborted();
  for (let step = steps.next();; step = steps.next()) {
    if (step.done) return step.value;
    if (!pacer.step()) continue;

    if (!hasPaused) onFirstPause?.();
    hasPaused = true;
    await pacer.pause();
    signal?.throwIfAborted();
  }
}

/** Joins pieces of bytes, one in each step. */
export function* concatInSteps(pieces: readonly Uint8Array[]): Steps<Uint8Array> {
  const bytes = new Uint8Array(pieces.reduce((sum, { length }) => sum + length, 0));
  let at = 0;
  for (const piece of pieces) {
    bytes.set(piece, at);
    at += piece.length;
    yield;
  }
  return bytes;
}
