/** A profile's samples, filtered and merged by function: the input of every report. */
import { unescape } from "node:querystring";
import { getOrInsert } from "../../_internal/get_or_insert.ts";
import { either, type OptionRules } from "../../_internal/options.ts";
import type { Frame, Profile } from "./profile.ts";
import { ProfileError } from "./profile_error.ts";

/** Options that choose the samples of a report. */
export interface SampleFilter {
  /** The quantity to report, such as `samples` or `alloc_space`. Default: the profile's own. */
  sampleType?: string | undefined;
  /** Keeps only the stacks with a function or file that matches. A string is a regular expression. */
  focus?: RegExp | string | undefined;
  /** Drops the stacks with a function or file that matches. */
  ignore?: RegExp | string | undefined;
}

const PATTERN = either("string", {
  expected: "a regular expression",
  test: (value) => value instanceof RegExp,
});
export const FILTER_RULES: OptionRules<SampleFilter> = {
  sampleType: "string",
  focus: PATTERN,
  ignore: PATTERN,
};

export interface CallNode {
  /** One of the function's frames; the same object wherever the function appears. */
  readonly frame: Frame;
  readonly parent: CallNode | undefined;
  readonly children: Map<Frame, CallNode>;
  own: number;
  total: number;
}

export interface CallTree {
  readonly root: CallNode;
  /** The total before `focus` and `ignore`. */
  readonly whole: number;
  /** The own value of each frame that has one. */
  readonly lines: ReadonlyMap<Frame, number>;
}

function baseName(file: string): string {
  const name = file.slice(Math.max(file.lastIndexOf("/"), file.lastIndexOf("\\")) + 1);
  return name.includes("%") && /^(?:file|https?):/.test(file) ? unescape(name) : name;
}

/** Names a function for people: `parse (json.ts:12)`. */
export function labelOf({ name, file, startLine }: Omit<Frame, "line">): string {
  if (file === "") return name;
  return `${name} (${baseName(file).slice(0, 80)}${startLine > 0 ? `:${startLine}` : ""})`;
}

/** Identifies a function in two versions of a program, whose folders and lines may differ. */
export function versionlessKey(frame: Omit<Frame, "line">): string {
  return labelOf(frame.name === "(anonymous)" ? frame : { ...frame, startLine: 0 });
}

export function columnOf(profile: Profile, sampleType: string | undefined): number {
  if (!Array.isArray(profile?.sampleTypes)) {
    throw new TypeError("Expected a profile, such as readProfile() returns");
  }
  if (sampleType === undefined) return profile.defaultSampleType;
  const names = profile.sampleTypes.map(({ type }) => type);
  if (names.includes(sampleType)) return names.indexOf(sampleType);
  throw new ProfileError(
    "not_found",
    `The profile has no sample type "${sampleType}": use ${names.join(" or ")}`,
  );
}

/** Tells for each stack whether any of its frames matches. */
function matchStacks(profile: Profile, given: RegExp | string): boolean[] {
  const pattern = new RegExp(given);
  const frames = profile.frames.map(({ name, file }) =>
    name.search(pattern) >= 0 || file !== "" && file.search(pattern) >= 0
  );
  const stacks: boolean[] = [];
  for (const { frame, caller } of profile.stacks) stacks.push(frames[frame] || !!stacks[caller]);
  return stacks;
}

/** Builds the tree. Frames with the same `keyOf` are one function. */
export function callTree(
  profile: Profile,
  { sampleType, focus, ignore }: SampleFilter,
  keyOf: (frame: Frame) => string = ({ name, file, startLine }) => `${startLine} ${name}\0${file}`,
): CallTree {
  const column = columnOf(profile, sampleType);
  const focused = focus === undefined ? undefined : matchStacks(profile, focus);
  const ignored = ignore === undefined ? undefined : matchStacks(profile, ignore);
  const byKey = new Map<string, Frame>();
  const functions = profile.frames.map((frame) => getOrInsert(byKey, keyOf(frame), () => frame));
  const nodes: CallNode[] = [];
  const addNode = (frame: Frame, parent?: CallNode) => {
    nodes.push({ frame, parent, children: new Map(), own: 0, total: 0 });
    return nodes.at(-1)!;
  };
  const root = addNode({ name: "all", file: "", startLine: 0, line: 0 });
  const nodeOfStack: CallNode[] = [];
  for (const { frame, caller } of profile.stacks) {
    const parent = nodeOfStack[caller] ?? root;
    const called = functions[frame]!;
    nodeOfStack.push(getOrInsert(parent.children, called, () => addNode(called, parent)));
  }
  const lines = new Map<Frame, number>();
  let whole = 0;
  for (const { stack, values } of profile.samples) {
    const value = values[column]!;
    whole += value;
    if (focused && !focused[stack] || ignored?.[stack]) continue;
    (nodeOfStack[stack] ?? root).own += value;
    if (stack < 0) continue;
    const frame = profile.frames[profile.stacks[stack]!.frame]!;
    lines.set(frame, (lines.get(frame) ?? 0) + value);
  }
  for (const node of nodes.reverse()) {
    node.total += node.own;
    if (node.parent === undefined) continue;
    node.parent.total += node.total;
    if (node.total === 0 && node.children.size === 0) node.parent.children.delete(node.frame);
  }
  return { root, whole, lines };
}

/** Returns the sample type of `after` that a comparison uses, which `before` must have too. */
export function sharedType(before: Profile, after: Profile, wanted: string | undefined): string {
  const { type, unit } = after.sampleTypes[columnOf(after, wanted)]!;
  columnOf(before, undefined);
  if (before.sampleTypes.some((other) => other.type === type && other.unit === unit)) return type;
  throw new ProfileError("mismatch", `Cannot compare the profiles: only one measures ${type}`);
}
