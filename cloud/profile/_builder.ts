import { getOrInsert } from "../../_internal/get_or_insert.ts";
import type { Frame, Profile, ProfileLimits, Sample, SampleType, Stack } from "./profile.ts";
import { ProfileError, type ProfileErrorCode } from "./profile_error.ts";

export const COUNT: SampleType = { type: "samples", unit: "count" };
export const CPU_TYPES: readonly SampleType[] = [COUNT, { type: "cpu", unit: "nanoseconds" }];

export function unreadable(code: ProfileErrorCode, reason: string): ProfileError {
  return new ProfileError(code, `Cannot read the profile: ${reason}`);
}

/** Lists the frames of a stack by their indexes, the innermost first. */
export function framesOf({ stacks }: Pick<Profile, "stacks">, stack: number): number[] {
  const frames: number[] = [];
  for (let at = stack; at >= 0; at = stacks[at]!.caller) frames.push(stacks[at]!.frame);
  return frames;
}

/** Two numbers below this make one exact key. */
const KEY_BASE = 2 ** 26;

/** A name with more frames than this, such as that of anonymous functions, gets a table. */
const MAX_LISTED_FRAMES = 32;

function keyOf(file: string, startLine: number, line: number): string {
  return `${startLine} ${line} ${file}`;
}

/** Collects the parts of a profile, within its limits. */
export class ProfileBuilder {
  readonly frames: Frame[] = [];
  readonly stacks: Stack[] = [];
  readonly samples: Sample[] = [];
  readonly #limits: ProfileLimits;
  readonly #depths: number[] = [];
  /** By name, and then by file and lines: a key joined from them would cost more than parsing did. */
  readonly #frameIds = new Map<string, number[] | Map<string, number>>();
  readonly #stackIds = new Map<number, number>();

  constructor(limits: ProfileLimits) {
    this.#limits = limits;
  }

  /** Appends to a list that the input can make grow, and returns the index. */
  append<Item>(list: Item[], item: Item): number {
    if (list.length >= this.#limits.maxEntries) {
      throw unreadable("too_large", `it has more than ${this.#limits.maxEntries} entries`);
    }
    return list.push(item) - 1;
  }

  frame(name: string, file = "", startLine = 0, line: number = startLine): number {
    let known = this.#frameIds.get(name);
    if (known === undefined) this.#frameIds.set(name, known = []);
    const { frames } = this;
    if (!Array.isArray(known)) {
      const add = () => this.append(frames, { name, file, startLine, line });
      return getOrInsert(known, keyOf(file, startLine, line), add);
    }
    for (let at = 0; at < known.length; at++) {
      const frame = frames[known[at]!]!;
      if (frame.line === line && frame.startLine === startLine && frame.file === file) {
        return known[at]!;
      }
    }
    const id = this.append(frames, { name, file, startLine, line });
    if (known.push(id) > MAX_LISTED_FRAMES) {
      const keys = known.map((one) =>
        keyOf(frames[one]!.file, frames[one]!.startLine, frames[one]!.line)
      );
      this.#frameIds.set(name, new Map(known.map((one, at) => [keys[at]!, one])));
    }
    return id;
  }

  /** Adds a stack without looking for an equal one, for input that is a tree already. */
  newStack(caller: number, frame: number): number {
    const depth = caller < 0 ? 1 : this.#depths[caller]! + 1;
    if (depth > this.#limits.maxDepth) {
      throw unreadable("too_large", `a stack has more than ${this.#limits.maxDepth} frames`);
    }
    this.#depths.push(depth);
    return this.append(this.stacks, { frame, caller });
  }

  stack(caller: number, frame: number): number {
    return getOrInsert(
      this.#stackIds,
      caller * KEY_BASE + frame,
      () => this.newStack(caller, frame),
    );
  }

  sample(stack: number, values: number[], labels?: Sample["labels"]): void {
    this.append(this.samples, { stack, values, labels });
  }

  finish(sampleTypes: readonly SampleType[], rest: Partial<Profile> = {}): Profile {
    const { frames, stacks, samples } = this;
    const defaults = { defaultSampleType: sampleTypes.length - 1, startMs: 0, durationMs: 0 };
    return { sampleTypes, frames, stacks, samples, ...defaults, ...rest };
  }
}
