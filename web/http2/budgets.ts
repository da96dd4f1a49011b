/** Limits on the overhead that a peer may cause. Each budget refills over time. */
import { Http2Error } from "./http2_error.ts";
import type { Http2Limits } from "./http2_limits.ts";

/** Frames of overhead that one useful frame forgives. */
const FORGIVEN = 10;

type Limits = Pick<
  Http2Limits,
  "resets" | "resetsPerSecond" | "idleFrames" | "idleFramesPerSecond"
>;

export class Budgets {
  readonly #limits: Limits;
  readonly #makeError: (reason: string) => Error;
  #resets: number;
  #idleFrames: number;

  constructor(
    limits: Limits,
    makeError = (reason: string): Error => new Http2Error("enhance_your_calm", reason),
  ) {
    this.#makeError = makeError;
    this.#limits = limits;
    this.#resets = limits.resets;
    this.#idleFrames = limits.idleFrames;
  }

  /**
   * A frame came that brings nothing.
   *
   * @throws {Http2Error} `enhance_your_calm`, with the reason, if that were too many.
   */
  idleFrame(reason = "Too many frames that bring nothing"): void {
    if (--this.#idleFrames < 0) throw this.#makeError(reason);
  }

  /**
   * A stream ended before its time, by the peer's doing.
   *
   * @throws {Http2Error} `enhance_your_calm` if that were too many.
   */
  reset(): void {
    if (--this.#resets >= 0) return;
    throw this.#makeError("Too many streams were reset");
  }

  /** A useful frame came. */
  forgive(): void {
    this.#idleFrames = Math.min(this.#limits.idleFrames, this.#idleFrames + FORGIVEN);
  }

  refill(seconds: number): void {
    const { resets, resetsPerSecond, idleFrames, idleFramesPerSecond } = this.#limits;
    this.#resets = Math.min(resets, this.#resets + seconds * resetsPerSecond);
    this.#idleFrames = Math.min(idleFrames, this.#idleFrames + seconds * idleFramesPerSecond);
  }
}
