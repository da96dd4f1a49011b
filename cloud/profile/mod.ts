/**
 * A profiler for Deno and Node.js programs: it records CPU time, allocations and stalls, reads and
 * writes pprof and V8's formats, and draws flame graphs. See docs/tools/profiler.md.
 *
 * @example
 * ```ts
 * import { flameGraph, readProfile } from "@groundwork/std/profile";
 * import { assertStringIncludes } from "@std/assert";
 *
 * assertStringIncludes(flameGraph(readProfile("main;parse 3\n")), "<svg");
 * ```
 *
 * @module
 */
export { profileWorker } from "../../_internal/trace/inspector_relay.ts";
export type { SampleFilter } from "./_call_tree.ts";
export type { PerfAnnotation } from "./_perf_script.ts";
export type { RecordingKind } from "./_recorder.ts";
export { type Analysis, analyze, type FunctionCost } from "./analyze.ts";
export { compareCommits, type CompareOptions, type Comparison } from "./compare_commits.ts";
export { diffProfiles, type FunctionChange, type ProfileDiff } from "./diff_profiles.ts";
export { flameGraph, type FlameGraphOptions } from "./flame_graph.ts";
export {
  type ClassGrowth,
  type HeapGrowth,
  heapGrowth,
  type HeapGrowthOptions,
} from "./heap_growth.ts";
export {
  DEFAULT_PROFILE_LIMITS,
  type Frame,
  type Profile,
  type ProfileLimits,
  type Sample,
  type SampleType,
  type Stack,
} from "./profile.ts";
export { ProfileError, type ProfileErrorCode } from "./profile_error.ts";
export { profileHandler, type ProfileHandlerOptions } from "./profile_handler.ts";
export { readProfile, type ReadProfileOptions } from "./read_profile.ts";
export { record, type Recording, type RecordOptions } from "./record.ts";
export { type Timeline, type TimelineEvent, timelinePage } from "./timeline.ts";
export { writeProfile, type WriteProfileOptions } from "./write_profile.ts";

// Types that the signatures above name.
export { CodedError, type ErrorKind } from "../../_internal/coded_error.ts";
