import { checkOptions } from "../../_internal/options.ts";
import {
  callTree,
  columnOf,
  FILTER_RULES,
  type SampleFilter,
  sharedType,
  versionlessKey,
} from "./_call_tree.ts";
import { sumFunctions } from "./analyze.ts";
import type { Profile, SampleType } from "./profile.ts";

/** The own cost of a function in two profiles. */
export interface FunctionChange {
  /** The function's name. */
  readonly name: string;
  /** Its file in the later profile that has it. */
  readonly file: string;
  /** The line at which it begins there. */
  readonly startLine: number;
  /** Its cost in the first profile. */
  readonly before: number;
  /** Its cost in the second. */
  readonly after: number;
}

/** The result of {@linkcode diffProfiles}. */
export interface ProfileDiff {
  /** The quantity that was compared. */
  readonly sampleType: SampleType;
  /** The total of the first profile. */
  readonly before: number;
  /** The total of the second. */
  readonly after: number;
  /** The functions whose own cost differs, the largest change first. */
  readonly functions: readonly FunctionChange[];
}

/**
 * Compares two profiles by function. Functions match by their name and the name of their file, so
 * the profiles may come from different commits and folders.
 *
 * @throws {ProfileError} With `mismatch` if the profiles measure different things.
 */
export function diffProfiles(
  before: Profile,
  after: Profile,
  options: SampleFilter = {},
): ProfileDiff {
  options = checkOptions("diffProfiles()", options, FILTER_RULES);
  const filter = { ...options, sampleType: sharedType(before, after, options.sampleType) };
  const changes = new Map<string, FunctionChange>();
  const add = (profile: Profile, side: "before" | "after") => {
    const tree = callTree(profile, filter, versionlessKey);
    for (const { name, file, startLine, own } of sumFunctions(tree)[0].values()) {
      const place = { name, file, startLine };
      const key = versionlessKey(place);
      changes.set(key, { before: 0, after: 0, ...changes.get(key), ...place, [side]: own });
    }
    return tree.whole;
  };
  const size = (change: FunctionChange) => Math.abs(change.after - change.before);
  return {
    sampleType: after.sampleTypes[columnOf(after, filter.sampleType)]!,
    before: add(before, "before"),
    after: add(after, "after"),
    functions: [...changes.values()].filter(size).sort((a, b) => size(b) - size(a)),
  };
}
