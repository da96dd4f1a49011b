import { CodedError } from "../../_internal/coded_error.ts";

/**
 * A rule that was broken in the simulation of a state machine of your own. If your code threw, that
 * error is the `cause`.
 */
export class SimulationError extends CodedError {
  /** The name of this class. */
  override readonly name = "SimulationError";
  /** The kind of failure. */
  readonly code = "violation";
  /** The seed that repeats the failure, with the same other options. */
  readonly seed: number;
  /** The rule that was broken. */
  readonly violation: string;

  /** Makes an error. */
  constructor(seed: number, violation: string, options?: ErrorOptions) {
    super(`The simulation with seed ${seed} failed. ${violation}`, options);
    this.seed = seed;
    this.violation = violation;
  }
}
