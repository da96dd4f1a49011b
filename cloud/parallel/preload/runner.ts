/** The description of a test runner, and what the descriptions share. */
import type { RunFolder, RunSettings } from "./run_folder.ts";

const { uptime } = globalThis.process;

/** Returns the age of this process, whatever fake timers say. */
export function uptimeMs(): number {
  return uptime() * 1_000;
}

/** A runner that is about to start in this process. */
export interface Lifting extends RunSettings {
  readonly files: RunFolder;
  readonly major: number;
  /** The folder of its package. */
  readonly root: string;
}

export interface Runner {
  readonly name: string;
  /** The names of the packages whose programs start it. */
  readonly packages: readonly string[];
  /** The oldest and the newest major version whose settings we know. */
  readonly majors: readonly [number, number];
  /** Whether `--isolate file` needs more than new forks for each new process or thread. */
  readonly keepsWorkers?: boolean;
  /** Tells whether a word of a child's command names the script of a worker. */
  isWorker(word: string): boolean;
  /** Lifts its serial settings, or returns the reason why that is impossible. */
  lift(lifting: Lifting): string | void;
  /** Returns the settings that keep it serial whatever we do, and that `lift()` cannot see. */
  adviceFor?(major: number): string | undefined;
  /** Is told of each message that it sends to a worker. */
  beforeMessage?(message: unknown, receiver: object, lifting: Lifting): void;
  /** Tells whether a message to a worker says that it has no more work. */
  isFarewell?(message: unknown): boolean;
  /** Tells whether its workers may outlast the global teardown. It then calls {@linkcode recordTestsEnd} itself. */
  hasIdleWorkers?(major: number): boolean;
  /** Is told of a worker that has ended before the runner was done with it. */
  afterCrash?(exitCode: number, lifting: Lifting): void;
}

/** Ends the runner with a reason, which the last lines of the run show. */
export function refuse(files: RunFolder, reason: string): never {
  files.record({ type: "refusal", reason });
  globalThis.process.exit(1);
}

/** The `afterCrash()` of a runner that reports a lost worker itself, and goes on. */
export function recordCrash(exitCode: number, { files }: Lifting): void {
  if (exitCode !== 0) files.record({ type: "crash", exitCode });
}

/** Records that the runner of this process has had tests running until now. */
export function recordTestsEnd(files: RunFolder): void {
  files.record({ type: "testsEnd", runner: globalThis.process.pid });
}

/** Records that a worker which runs many files is ready for its first test. */
export function recordStartUp(files: RunFolder): void {
  files.record({ type: "startUp", durationMs: uptimeMs() });
}

/** Records why the runner stays serial, and ends it if each file was to have forks of its own. */
export function staySerial(
  { files, isolate }: Pick<Lifting, "files" | "isolate">,
  reason: string,
): void {
  if (isolate === "file") refuse(files, `Cannot give each test file its own forks: ${reason}`);
  files.record({ type: "serial", reason });
}

/** The options to take out of a command. Each pattern matches the part before an `=`. */
export interface Replaced {
  /** Those whose value can only be a `true` or a `false`. */
  readonly switches?: RegExp;
  readonly valued?: RegExp;
}

/** Takes `-ab` apart. Only the last letter of such a group can have a value. */
function ungroup(word: string): string[] {
  const { letters, rest } = /^-(?<letters>[a-z]+)(?<rest>[a-z](?:\d*|=.*))$/i.exec(word)?.groups ??
    {};
  return letters === undefined ? [word] : [...[...letters], rest!].map((part) => `-${part}`);
}

/**
 * Returns the arguments with some options in place of others. Each option that goes leaves a new one in its
 * place, since a list or an optional value before it would otherwise take the word after it.
 *
 * @param added Options that take no further word. The last one is repeated if there are more places.
 */
export function replaceOptions(
  args: readonly string[],
  { switches, valued }: Replaced,
  added: readonly string[],
): string[] {
  const end = args.includes("--") ? args.indexOf("--") : args.length;
  const isReplaced = (word: string): boolean =>
    [switches, valued].some((pattern) => pattern?.test(word.split("=")[0]!));
  const words = args.slice(0, end).flatMap((word) =>
    ungroup(word).some(isReplaced) ? ungroup(word) : word
  );

  const result: string[] = [];
  const unplaced = [...added];
  for (let index = 0; index < words.length; index++) {
    const word = words[index]!;
    result.push(isReplaced(word) ? unplaced.shift() ?? added.at(-1)! : word);

    const next = words[index + 1] ?? "-";
    if (!isReplaced(word) || /=|^-\w\d|^--no-/.test(word)) continue;
    if (valued?.test(word) ? !next.startsWith("-") : /^(?:true|false)$/.test(next)) index++;
  }
  return [...result, ...unplaced, ...args.slice(end)];
}

/** Does that to the arguments of this process. */
export function replaceOwnOptions(replaced: Replaced, added: readonly string[]): void {
  const { argv } = globalThis.process;
  argv.push(...replaceOptions(argv.splice(2), replaced, added));
}
