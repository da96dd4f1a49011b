/** The shape of the corpus of correct programs. */

/** A task from a peer's manual, written once for the peer and once for us, with default options. */
export interface Case {
  /** The task, as a user would name it. It is unique among a library's cases. */
  task: string;
  /** The name of the peer, such as "Hono". */
  peer: string;
  /** The peer's program. It returns what the task achieves, as plain data. */
  theirs: () => unknown;
  /** Our program. Only a feature that we lack has none. */
  ours?: () => unknown;
  /** The peer's result, and ours unless there is a `difference`. */
  result: unknown;
  difference?: Difference;
}

/**
 * Why our outcome may differ from the peer's:
 *
 * - `protective`: it prevents the loss or leak that the reason names.
 * - `open`: it is a fault that is yet to be mended.
 * - `harmless`: the program runs, and its other result costs nobody anything.
 * - `missing`: we have no such feature, so there is no program to refuse.
 */
export type DifferenceKind = "protective" | "open" | "harmless" | "missing";

/** A line of `docs/reference/differences.md`, with the outcome that it stands for. */
export interface Difference {
  kind: DifferenceKind;
  /** One or two sentences for users, in Markdown: what happens here, and what to write instead. */
  reason: string;
  /** Our result, if our program returns one. */
  result?: unknown;
  /** Matches the message of our error, if our program throws. */
  error?: RegExp;
}

/** The exports of a file of cases. */
export interface CaseFile {
  cases: readonly Case[];
  /** Starts what the cases share, such as a database server. */
  setUp?: () => Promise<AsyncDisposable>;
  /** Why the cases cannot run on this machine, such as "PostgreSQL is not installed". */
  skipReason?: string | undefined;
}
