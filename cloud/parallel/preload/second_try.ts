/**
 * The rule for a file that has run in a reused worker. A second try is what plain `--parallel` would have
 * done, in a new process and on the data that the file began with, so its result counts whatever it is.
 */

/** How a try has ended. A crash is the end of its process. */
export type Ending = "passed" | "failed" | "crashed";

/** The facts after the try in the reused worker. */
export interface FirstTry {
  readonly ending: Ending;
  /** Whether the runner has cancelled the run, as it does after Ctrl-C or for `--bail`. */
  readonly isCancelled: boolean;
  /** Whether the data that the file began with can be had. */
  readonly hasData: boolean;
}

/** The step after the first try. Except after `tryAgain`, that try counts. */
export type Decision =
  | "accept"
  | "tryAgain"
  /** The last lines say that a second try would not have been exact. */
  | "stands"
  /** The last lines say that the file has ended its process. */
  | "crash";

export function decide({ ending, isCancelled, hasData }: FirstTry): Decision {
  if (ending === "passed" || isCancelled) return "accept";
  if (ending === "crashed") return "crash";
  return hasData ? "tryAgain" : "stands";
}
