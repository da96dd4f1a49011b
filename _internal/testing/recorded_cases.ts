/**
 * The one runner of recorded cases; `case_file.ts` has their format. `deno task record TEST_FILE` records them
 * anew. After `--` it takes the names of some files, and `--ours` to record only our side of the differences.
 */
import { readdirSync, readFileSync, writeFileSync } from "node:fs";
import {
  type Case,
  type CaseFile,
  type Expectation,
  formatCaseFile,
  parseCaseFile,
  type Step,
  USUAL,
} from "./case_file.ts";
import { IS_ALLOWED } from "./permissions.ts";
import { IS_SOAK, setting } from "./settings.ts";

/** Where a case runs. */
export interface Place {
  /** The name of its file, without the extension. */
  readonly file: string;
  readonly title: string;
  /** One of the system's variants, or `""`. */
  readonly variant: string;
  /** The inputs of all its steps, for a system that sends some ahead. */
  readonly inputs: readonly string[];
  /** The answers that those steps expect. They are missing while the file is recorded. */
  readonly answers?: readonly string[];
}

/** A system that runs the steps of one case. Its disposal may check what the case has left behind. */
export interface Session extends AsyncDisposable {
  /**
   * Returns the answer to a step, with all that changes from run to run masked. `expected` is there for a
   * step that repeats until it gets that, or that takes over a value of the incumbent. It is missing while
   * the incumbent is recorded.
   */
  run(input: string, expected: string | undefined): Promise<string>;
}

export interface System {
  /** The folder of the files. */
  readonly folder: URL;
  /** The names of the files, if the folder has those of other systems too. */
  readonly files?: RegExp;
  /** Skips all cases, where the system cannot run. */
  readonly ignore?: boolean;
  /** For a slow test file: the share of its cases, from 0 to 1, that quick runs replay. */
  readonly quickShare?: number;
  /** Further ways to run each case, such as another version. */
  variants?(file: string, title: string): readonly string[];
  startOurs(place: Place): Promise<Session>;
  /** `where` is the path or the URL in `GROUNDWORK_INCUMBENT`. A system without recorded files needs none. */
  startIncumbent?(place: Place, where: string | undefined): Promise<Session>;
}

/** Returns a session whose steps share nothing, so that nothing is left to close. */
export function separateSteps(run: Session["run"]): Promise<Session> {
  return Promise.resolve({ run, [Symbol.asyncDispose]: () => Promise.resolve() });
}

const EXTENSION = ".cases";
const SOAK_MARK = "(soak)";
const QUICK_MARK = "(quick)";
const SHOWN_PROBLEMS = 10;

function expectationOf({ expectations }: Step, variant: string): Expectation {
  return expectations.get(variant) ?? expectations.get(USUAL)!;
}

function oursOf({ answer, difference }: Expectation): string {
  return difference?.ours ?? answer;
}

/** Returns what is wrong with our answer to a step, if anything. */
function problemOf({ answer, difference }: Expectation, actual: string): string | undefined {
  const show = (label: string, text: string) => `\n  ${label}: ${text.replaceAll("\n", "\n    ")}`;
  if (difference === undefined) {
    return actual === answer ? undefined : show("expected", answer) + show("but we gave", actual);
  }
  if (difference.reason === "") return "\n  This difference has no reason.";
  if (actual === answer) return "\n  This no longer differs. Remove the difference.";
  if (actual === difference.ours) return undefined;
  return show("our answer was", difference.ours) + show("but is now", actual);
}

async function answersOf(
  session: Session,
  steps: readonly Step[],
  expected: (step: Step) => string | undefined,
): Promise<string[]> {
  await using _ = session;
  const answers: string[] = [];
  for (const step of steps) {
    const answer = await session.run(step.input, expected(step)).catch((cause) => {
      throw new Error(`Cannot run line ${step.line}: ${step.input}`, { cause });
    });
    answers.push(answer);
  }
  return answers;
}

function placeOf(file: string, { title, steps }: Case, variant: string): Place {
  return { file, title, variant, inputs: steps.map(({ input }) => input) };
}

/** Runs a case on our system, and throws if an answer is not the one that the file has. */
export async function checkCase(
  system: System,
  file: string,
  one: Case,
  variant = USUAL,
): Promise<void> {
  if (one.steps.length === 0) throw new Error(`The case "${one.title}" has no step`);
  const expected = (step: Step) => oursOf(expectationOf(step, variant));
  const place = { ...placeOf(file, one, variant), answers: one.steps.map(expected) };
  const answers = await answersOf(await system.startOurs(place), one.steps, expected);

  const problems = one.steps.flatMap((step, index) => {
    const problem = problemOf(expectationOf(step, variant), answers[index]!);
    return problem === undefined
      ? []
      : [`${file}${EXTENSION}:${step.line}: ${step.input}${problem}`];
  });
  if (problems.length === 0) return;
  const shown = problems.slice(0, SHOWN_PROBLEMS).join("\n");
  throw new Error(`${problems.length} of ${answers.length} steps fail:\n${shown}`);
}

/** Stores both answers to a step. A difference keeps its reason, and a new one has none yet. */
function store(step: Step, variant: string, answer: string, ours: string): void {
  const reason = expectationOf(step, variant).difference?.reason ?? "";
  const usual = step.expectations.get(USUAL)!;
  if (variant !== USUAL && answer === usual.answer && ours === oursOf(usual)) {
    step.expectations.delete(variant);
  } else {
    step.expectations.set(variant, {
      answer,
      ...ours !== answer && { difference: { reason, ours } },
    });
  }
}

/**
 * Records a file's cases anew, in place. With `isOnlyOurs`, or if the file is not recorded from the
 * incumbent, the expected answers stay; a step of such a file that has none gets ours.
 */
export async function recordFile(
  system: System,
  name: string,
  { cases, isRecorded }: CaseFile,
  isOnlyOurs: boolean,
): Promise<void> {
  if (isRecorded && !isOnlyOurs && system.startIncumbent === undefined) {
    throw new Error(`Cannot record ${name}: this system cannot start its incumbent. Use --ours.`);
  }

  for (const one of cases) {
    const variants = [USUAL, ...system.variants?.(name, one.title) ?? []];
    // Read before any is stored, since a variant without an answer of its own has the usual one.
    const earlier = variants.map((variant) =>
      one.steps.map((step) => expectationOf(step, variant))
    );
    for (const [number, variant] of variants.entries()) {
      const place = placeOf(name, one, variant);
      const before = earlier[number]!;
      const theirs = isRecorded && !isOnlyOurs
        ? await answersOf(
          await system.startIncumbent!(place, setting("GROUNDWORK_INCUMBENT")),
          one.steps,
          () => undefined,
        )
        : before.map(({ answer }) => answer);

      const hints = new Map(
        one.steps.map((step, i) => [step, before[i]!.difference?.ours ?? theirs[i]]),
      );
      const ours = await answersOf(
        await system.startOurs(place),
        one.steps,
        (step) => hints.get(step),
      );
      for (const [i, step] of one.steps.entries()) {
        const isNew = !isRecorded && theirs[i] === "" && before[i]!.difference === undefined;
        store(step, variant, isNew ? ours[i]! : theirs[i]!, ours[i]!);
      }
    }
  }
}

function registerRecording(system: System, name: string, path: URL, file: CaseFile): void {
  const names = Deno.args.filter((argument) => !argument.startsWith("--"));
  if (names.length > 0 && !names.includes(name)) return;
  Deno.test(`record ${name}`, async () => {
    await recordFile(system, name, file, Deno.args.includes("--ours"));
    writeFileSync(path, formatCaseFile(file));
  });
}

/** Picks a share of all positions, evenly spread. */
function isInShare(position: number, share: number): boolean {
  return Math.ceil((position + 1) * share) > Math.ceil(position * share);
}

/** Registers a test for each case and variant. `subject` begins their names. */
export function recordedCases(subject: string, system: System): void {
  if (!IS_ALLOWED) {
    Deno.test.ignore(`${subject}: the recorded cases (ignored: needs -A)`, () => {});
    return;
  }

  const names = readdirSync(system.folder).filter((name) => name.endsWith(EXTENSION))
    .map((name) => name.slice(0, -EXTENSION.length))
    .filter((name) => system.files?.test(name) ?? true);
  if (names.length === 0) throw new Error(`${system.folder} has no cases`);

  let position = 0;
  for (const name of names.sort()) {
    const path = new URL(name + EXTENSION, system.folder);
    let file: CaseFile;
    try {
      file = parseCaseFile(readFileSync(path, "utf8"));
    } catch (cause) {
      throw new Error(`Cannot read ${path}`, { cause });
    }
    if (setting("GROUNDWORK_RECORD")) {
      registerRecording(system, name, path, file);
      continue;
    }

    for (const one of file.cases.filter(({ title }) => IS_SOAK || !title.endsWith(SOAK_MARK))) {
      const isQuick = isInShare(position++, system.quickShare ?? 0);
      for (const variant of [USUAL, ...system.variants?.(name, one.title) ?? []]) {
        const title = `${subject}: ${name}, ${one.title}${variant && `, in ${variant}`}`;
        Deno.test({
          name: isQuick && variant === USUAL ? `${title} ${QUICK_MARK}` : title,
          ignore: system.ignore ?? false,
          fn: () => checkCase(system, name, one, variant),
        });
      }
    }
  }
}
