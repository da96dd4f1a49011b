/** Steps that leave their subject about as they found it, so that they can be repeated. */
export interface Operation {
  name: string;
  steps: string[];
  /** Whether its job is in proportion to the size. Otherwise its work must not depend on the size. */
  isLinear?: boolean;
}

/** A database or a server whose contents can grow. */
export interface Subject extends AsyncDisposable {
  /** Adds what makes the contents of one size those of a larger one. */
  grow(from: number, to: number): Promise<void>;
  /** Runs a statement or a command, and returns its rows, if it has any. */
  run(step: string): Promise<Record<string, unknown>[]>;
}

export type Sizes = readonly [small: number, large: number];

export interface Suite {
  name: string;
  sizes: Sizes;
  /** Without these, the quick form leaves the suite out. */
  quickSizes?: Sizes;
  /**
   * For an operation, the factors by which some functions are known to outgrow its job at `sizes`. It fails on any
   * other result, also a better one.
   */
  knownFactors?: Record<string, Record<string, number>>;
  open(): Promise<Subject>;
  operations(subject: Subject, isQuick: boolean): Operation[] | Promise<Operation[]>;
}
