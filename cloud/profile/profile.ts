/** A line of a function. */
export interface Frame {
  /** The function's name. */
  readonly name: string;
  /** Its file, as a path or URL; empty if it is unknown. */
  readonly file: string;
  /** The line at which the function begins, from 1; 0 if it is unknown. */
  readonly startLine: number;
  /** The line that was running, or `startLine` where the profile does not say. */
  readonly line: number;
}

/** A call stack. Stacks share their callers, so a profile's stacks form a tree. */
export interface Stack {
  /** The innermost frame, as an index into {@linkcode Profile.frames}. */
  readonly frame: number;
  /** The stack of its caller, which has a lower index; -1 for the outermost frame. */
  readonly caller: number;
}

/** The measurements of one stack. */
export interface Sample {
  /** An index into {@linkcode Profile.stacks}; -1 for a sample without frames. */
  readonly stack: number;
  /** A value for each of {@linkcode Profile.sampleTypes}. */
  readonly values: readonly number[];
  /** Tags such as `thread`. */
  readonly labels?: Readonly<Record<string, string | number>> | undefined;
}

/** A measured quantity, in pprof's words. */
export interface SampleType {
  /** Its name: `cpu`, `samples`, `alloc_space`, `inuse_space`. */
  readonly type: string;
  /** Its unit: `nanoseconds`, `count`, `bytes`. */
  readonly unit: string;
}

/** A profile in any format, after pprof's model. */
export interface Profile {
  /** The quantities that each sample has. */
  readonly sampleTypes: readonly SampleType[];
  /** The index of the quantity that reports show unless they are asked for another. */
  readonly defaultSampleType: number;
  /** The frames that the stacks refer to. */
  readonly frames: readonly Frame[];
  /** The stacks that the samples refer to. */
  readonly stacks: readonly Stack[];
  /** The samples, in no particular order. */
  readonly samples: readonly Sample[];
  /** The start of the recording in epoch milliseconds; 0 if it is unknown. */
  readonly startMs: number;
  /** Its length in milliseconds; 0 if it is unknown. */
  readonly durationMs: number;
  /** The lines of collapsed stacks that were left out for lack of a count, from 1. */
  readonly skippedLines?: readonly number[] | undefined;
}

/** Bounds on a profile that is read. */
export interface ProfileLimits {
  /** The size of a profile, after decompression. @default {268435456} */
  maxBytes: number;
  /**
   * The factor by which a compressed profile may grow, once it is larger than 32 MiB.
   *
   * @default {100}
   */
  maxCompressionRatio: number;
  /** The number of its frames, of its stacks and of its samples. @default {5000000} */
  maxEntries: number;
  /** The frames of one stack. @default {10000} */
  maxDepth: number;
}

/** The limits of {@linkcode readProfile}. */
export const DEFAULT_PROFILE_LIMITS: Readonly<ProfileLimits> = {
  maxBytes: 256 * 2 ** 20,
  maxCompressionRatio: 100,
  maxEntries: 5_000_000,
  maxDepth: 10_000,
};
