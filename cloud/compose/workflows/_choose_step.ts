/** Finds the step of a job that the user's command stands for. */
import { resolve } from "node:path";
import { getOrInsert } from "../../../_internal/get_or_insert.ts";
import { isInside } from "../../compose_file/files.ts";
import { findAddresses, isLocalHost } from "../addresses.ts";
import {
  type Invocation,
  listInvocations,
  type Manifest,
  readManifest,
  shellLineOf,
} from "../package_scripts.ts";
import { splitCommands } from "../shell_commands.ts";
import { type CiJob, type CiStep, type Environment, knownOf } from "./ci_job.ts";
import {
  hasOtherPurpose,
  isChore,
  LIKENESS,
  likenessOf,
  overlapOf,
  runsTests,
} from "./_commands.ts";
import { bestOf, type Rank } from "./_rank.ts";
import { environmentAt } from "./_script_variables.ts";

/** How directly a step has the user's command: as it is, through one's scripts, or through those of both. */
export const CLOSENESS = { none: 0, bothScripts: 1, oneScript: 2, direct: 3 } as const;

/** A command of a step, compared with the user's. */
export interface StepCommand {
  readonly step: CiStep;
  readonly invocation: Invocation;
  /** The absolute path of its folder. */
  readonly folder: string;
  /** Its variables, with those that the script sets. */
  readonly environment: Environment;
  /** Whether it or one of its scripts runs tests. */
  readonly isTest: boolean;
  readonly closeness: number;
  readonly likeness: number;
  /** The part of the user's command that it resembles most. */
  readonly counterpart?: Invocation;
  /** Whether the user's command runs it as a whole, and not only something that its scripts run too. */
  readonly isPart: boolean;
  /** The number of commands that it and its scripts have in common with the user's. */
  readonly sharedCount: number;
}

/** The commands of a job that the user's command stands for. */
export interface StepChoice {
  /** All commands of the job, in their order. */
  readonly commands: readonly StepCommand[];
  /** The best one. Its closeness is 0 if it is only the most likely test. */
  readonly main: StepCommand | undefined;
  /** Those for the further parts of a chain, such as its migrations. */
  readonly others: readonly StepCommand[];
  /** Whether the job runs the very tests of the user's command, and not only similar ones. */
  readonly hasCommand: boolean;
}

/** Returns the variables of a further command of a chain, without those that are set for it alone. */
export function variablesForChain(
  { environment, invocation, counterpart }: StepCommand,
): Environment {
  const own = [invocation, counterpart!].flatMap(({ command }) => command.assignments)
    .map(([name]) => name);
  return Object.fromEntries(Object.entries(environment).filter(([name]) => !own.includes(name)));
}

/** Tells whether variables name a server on this machine or one of the job's services. */
function namesService(environment: Environment, { hosts }: CiJob): boolean {
  const known = knownOf(environment);
  return Object.values(known).some((value) => value.includes("\0")) ||
    findAddresses(known).some(({ host }) => isLocalHost(host) || Object.hasOwn(hosts, host));
}

/** Compares jobs with one command. */
export class StepChooser {
  readonly #root: string;
  readonly #folder: string;
  readonly #command: string;
  readonly #manifests = new Map<string, Manifest>();
  readonly #invocations = new Map<string, Invocation[]>();
  /** The parts of the user's command, with those of its scripts. */
  readonly #parts: readonly Invocation[];

  /** @param folder The absolute path of the folder in which the command runs. */
  constructor(root: string, folder: string, command: string) {
    this.#root = root;
    this.#folder = folder;
    this.#command = command;
    this.#parts = this.#invocationsOf(command, folder);
  }

  choose(job: CiJob): StepChoice {
    const commands = job.steps.flatMap((step) => this.#commandsOf(step));
    const matches = commands.filter(({ closeness }) => closeness > CLOSENESS.none);
    const rankOf = (command: StepCommand): Rank => [
      ...this.rankOf(command),
      command.likeness,
      command.step.condition === undefined,
      namesService(command.environment, job),
    ];

    // Of equal steps the first wins: one that repeats the tests tries a variant.
    const [best] = bestOf(matches, rankOf);
    const main = this.#isMatch(best) ? best : this.#guess(commands, job) ?? best;

    const others = this.#parts
      .filter((part) => part !== main?.counterpart && (part.isManaged || !part.isInScript))
      .filter((part) => !isChore(part))
      .flatMap((part) =>
        bestOf(matches.filter((one) => one.isPart && one.counterpart === part), rankOf)[0] ?? []
      );
    return { commands, main, others, hasCommand: this.#isCovered(commands) };
  }

  /** Another argument, such as `--config`, may choose other tests. */
  #isCovered(commands: readonly StepCommand[]): boolean {
    const ofJob = commands.flatMap(({ invocation, folder }) =>
      this.#invocationsOf(invocation.command.text, folder)
    );
    const isInJob = (part: Invocation) =>
      ofJob.some((own) => likenessOf(own, part) === LIKENESS.same);
    // A shell's line, or a script that gets no arguments, is no more than its commands.
    const isWrapper = ({ isManaged, words, command }: Invocation, index: number) =>
      shellLineOf(command) !== undefined ||
      isManaged && words.length === 1 && command.assignments.length === 0 &&
        this.#parts[index + 1]?.isInScript;

    const tests = this.#parts.filter((part, index) => runsTests(part) && !isWrapper(part, index));
    return tests.length > 0 ? tests.every(isInJob) : this.#parts.slice(0, 1).some(isInJob);
  }

  /** Returns the criteria that also count between jobs. */
  rankOf(command: StepCommand | undefined): Rank {
    const { folder = this.#root, closeness = 0, isTest = false, sharedCount = 0 } = command ?? {};
    const isMatch = this.#isMatch(command);
    return [
      folder === this.#folder && folder !== this.#root && (isMatch || isTest),
      isMatch,
      isInside(folder, this.#folder),
      isMatch ? closeness : CLOSENESS.none,
      // All of a project's test scripts may end in the same runner.
      isMatch && closeness === CLOSENESS.bothScripts ? sharedCount : 0,
    ];
  }

  /** A step that only lints or builds has a part of `npm test` too, but does not stand for it. */
  #isMatch(command: StepCommand | undefined): boolean {
    if (command === undefined || command.closeness === CLOSENESS.none) return false;
    const isWhole = command.closeness === CLOSENESS.direct &&
      command.counterpart === this.#parts[0];
    return isWhole || command.isTest || !this.#parts.some(runsTests);
  }

  #invocationsOf(line: string, folder: string): Invocation[] {
    const manifest = getOrInsert(this.#manifests, folder, () => readManifest(folder));
    const list = () => listInvocations(line, manifest);
    return getOrInsert(this.#invocations, `${folder}\0${line}`, list);
  }

  #commandsOf(step: CiStep): StepCommand[] {
    let outer = resolve(this.#root, step.folder);
    let folder = outer;
    // A step that uses an action has no command, but may run tests with its variables.
    const commands = splitCommands(step.script || "true");

    return commands.map((command, index) => {
      const [program, path = "."] = command.words;
      // A `cd` in parentheses ends with them.
      if (!command.isNested) folder = outer;
      if (program === "cd") folder = resolve(folder, path);
      if (!command.isNested) outer = folder;

      const invocations = this.#invocationsOf(command.text, folder);
      const pairs = invocations.flatMap((own) =>
        this.#parts.map((counterpart) => {
          const scripts = Number(own.isInScript) + Number(counterpart.isInScript);
          const isTest = runsTests(own);
          return {
            counterpart,
            isTest,
            isPart: !own.isInScript,
            closeness: CLOSENESS.direct - scripts,
            likeness: likenessOf(own, counterpart),
          };
        })
      ).filter(({ likeness }) => likeness > LIKENESS.none);
      const best = bestOf(pairs, (pair) => [pair.closeness, pair.isTest, pair.likeness]).at(0);

      return {
        step,
        invocation: { ...invocations[0]!, command },
        folder,
        environment: environmentAt(commands, index, step.environment),
        closeness: CLOSENESS.none,
        likeness: LIKENESS.none,
        isPart: false,
        ...best,
        isTest: invocations.some(runsTests),
        sharedCount: pairs.filter(({ likeness }) => likeness >= LIKENESS.sameStart).length,
      };
    });
  }

  /** Returns the command that most likely runs the tests. */
  #guess(commands: readonly StepCommand[], job: CiJob): StepCommand | undefined {
    const hasOwnAddress = ({ environment }: StepCommand) => {
      const own = Object.entries(environment).filter(([name]) => !(name in job.environment));
      return namesService(Object.fromEntries(own), job);
    };
    const candidates = commands.filter((command) => command.isTest || hasOwnAddress(command));

    const [best] = bestOf(candidates, (command) => [
      command.isTest,
      command.folder === this.#folder,
      !hasOtherPurpose(command.invocation.command.text),
      command.step.condition === undefined,
      hasOwnAddress(command),
      overlapOf(command.invocation.words.join(" "), this.#command),
      // Without a test among them, the last one has been prepared by the others.
      command.isTest ? 0 : commands.indexOf(command),
    ]);
    return best;
  }
}
