/**
 * The machine that all others are compared with. It applies each committed entry once and alone,
 * and is never restored.
 */
import { crc32c } from "../../../_internal/bytes/crc32c.ts";
import { partitionPoint } from "../../../_internal/partition_point.ts";
import { Random } from "../../../_internal/random.ts";
import type { SnapshotPosition } from "../../state_machine.ts";
import type { ConfChange, Entry } from "../../types.ts";
import type { AppliedCommand } from "../machine_options.ts";
import {
  contrast,
  describeValue,
  type Description,
  differenceOf,
  textOf,
} from "./describe_value.ts";
import { type Observation, type Program, Subject } from "./subject.ts";

/** An entry of the log, as a state machine gets it. */
export type Step = { entry: Entry } | { change: ConfChange; at: SnapshotPosition };

/** A step with its outcome. Only a checksum of the state is kept, since there is one for each step. */
interface Outcome {
  readonly step: Step;
  readonly index: number;
  readonly timeMs: number;
  readonly result: Description;
  readonly checksums: Promise<Checksums>;
  /** The state of a durable machine, which cannot be built again without waiting. */
  readonly observation: Observation | undefined;
}

interface Checksums {
  readonly fields: number;
  readonly snapshot: number | undefined;
}

const encoder = new TextEncoder();
const decoder = new TextDecoder();

async function checksumsOf({ fields, snapshot }: Observation): Promise<Checksums> {
  const bytes = await snapshot;
  return { fields: crc32c(encoder.encode(textOf(fields))), snapshot: bytes && crc32c(bytes) };
}

function agree(first: Checksums, second: Checksums): boolean {
  if (first.fields !== second.fields) return false;
  return first.snapshot === undefined || (second.snapshot ?? first.snapshot) === first.snapshot;
}

function take(subject: Subject, step: Step): unknown {
  if ("entry" in step) return subject.apply([step.entry])[0];
  return subject.changeMembership(step.change, step.at);
}

export class Reference {
  readonly subject: Subject;
  readonly history: AppliedCommand<unknown>[] = [];
  readonly #outcomes: Outcome[] = [];
  readonly #program: Program;
  readonly #seed: number;
  readonly #timeMs: () => number;

  constructor(program: Program, seed: number, timeMs: () => number) {
    this.#program = program;
    this.#seed = seed;
    this.#timeMs = timeMs;
    this.subject = new Subject(program, new Random(seed), timeMs);
  }

  get steps(): Step[] {
    return this.#outcomes.map(({ step }) => step);
  }

  /** Takes a step, unless another member has brought it before. */
  follow(step: Step): void {
    const { subject } = this;
    const { index } = "entry" in step ? step.entry : step.at;
    if (index <= subject.index) return;

    const result = take(subject, step);
    const observation = subject.observe();
    const checksums = checksumsOf(observation);
    // The run may end at an earlier violation, before this is awaited.
    checksums.catch(() => {});
    const timeMs = this.#timeMs();
    this.#outcomes.push({
      step,
      index,
      timeMs,
      result: describeValue("the result", result),
      checksums,
      observation: subject.durable && observation,
    });
    if ("entry" in step) this.history.push({ index, command: step.entry.data, result });
    subject.checkInvariant(() => this.history.slice());
  }

  /** The commands up to an entry. */
  historyAt(index: number): AppliedCommand<unknown>[] {
    return this.history.filter((command) => command.index <= index);
  }

  #countUpTo(index: number): number {
    const outcomes = this.#outcomes;
    return partitionPoint(0, outcomes.length, (at) => outcomes[at]!.index <= index);
  }

  /** Says how the result of an entry differs, if it does. */
  compareResult(index: number, result: unknown): string | undefined {
    const expected = this.#outcomes[this.#countUpTo(index) - 1]!;
    return differenceOf(describeValue("the result", result), expected.result);
  }

  /** Says how the state after an entry differs, if it does. */
  async compareState(index: number, actual: Observation): Promise<string | undefined> {
    const count = this.#countUpTo(index);
    if (count === 0) return undefined;
    const { checksums, observation } = this.#outcomes[count - 1]!;
    if (agree(await checksumsOf(actual), await checksums)) return undefined;

    const expected = observation ?? this.#replay(count);
    const difference = differenceOf(actual.fields, expected.fields);
    if (difference !== undefined) return difference;

    const [found, wanted] = [await actual.snapshot, await expected.snapshot].map(readable);
    const method = observation === undefined ? "snapshot()" : "exportState()";
    if (found !== wanted) return `${method} ${contrast(found!, wanted!)}`;
    return "its state differs, as if the function from snapshot() had read the state too late";
  }

  /** Builds an earlier state again, with the same times and random numbers. */
  #replay(count: number): Observation {
    let nowMs = 0;
    const subject = new Subject(this.#program, new Random(this.#seed), () => nowMs);
    for (const { step, timeMs } of this.#outcomes.slice(0, count)) {
      nowMs = timeMs;
      take(subject, step);
    }
    return subject.observe();
  }
}

/** Shows bytes as text if they are text, and as numbers otherwise. */
function readable(bytes: Uint8Array = new Uint8Array()): string {
  const text = decoder.decode(bytes);
  return text === "" || /[\p{Cc}\ufffd]/u.test(text) ? `[${bytes.join(", ")}]` : text;
}
