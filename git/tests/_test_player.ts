/**
 * Runs the steps of the cases in `testdata/cases`, with Git or with ours.
 *
 * - `from NAME` puts back the files, directory and variables that the case NAME of `fixtures.cases` ends with.
 * - `given SCRIPT` runs a script for the shell of `_test_shell.ts`, and the steps below start from what it leaves.
 * - Any other step is such a script too, but it is undone before the next.
 *
 * `_test_answer.ts` explains the answers, and `_test_prose.ts` how wording is left out of them. So
 * are the changes of a step that does not run `git`.
 *
 * @module
 */
import { existsSync, readFileSync } from "node:fs";
import process from "node:process";
import { parseCaseFile } from "../../_internal/testing/case_file.ts";
import type { Session } from "../../_internal/testing/recorded_cases.ts";
import { decodeText, encodeText, fromByteString, toByteString } from "../_bytes.ts";
import { currentProcess, inRealProcess } from "../_process.ts";
import { answerOf, type Result } from "./_test_answer.ts";
import { maskComments, maskErrors, maskOutput } from "./_test_prose.ts";
import { Sandbox, type Snapshot } from "./_test_sandbox.ts";
import { executeInShell, type GitCall, Shell } from "./_test_shell.ts";
import { runCommand } from "../commands/main.ts";
import type { Outcome } from "../verbs/nested.ts";

export const CASES: URL = new URL("../testdata/cases/", import.meta.url);

/** A zone with minutes in its offset, so that no mix-up with UTC goes unseen. */
const ZONE = "Asia/Kolkata";
const START_SECONDS = 1_600_000_000;
const SETTINGS = `[core]
trustctime = false
[init]
defaultBranch = main
[maintenance]
auto = false
[protocol "file"]
allow = always
`;
const VARIABLES: Readonly<Record<string, string>> = {
  GIT_AUTHOR_NAME: "A U Thor",
  GIT_AUTHOR_EMAIL: "author@example.com",
  GIT_COMMITTER_NAME: "C O Mitter",
  GIT_COMMITTER_EMAIL: "committer@example.com",
  GIT_CONFIG_NOSYSTEM: "1",
  GIT_EDITOR: ":",
  GIT_TEMPLATE_DIR: "",
  GIT_TERMINAL_PROMPT: "0",
  GIT_TEST_DATE_NOW: `${START_SECONDS + 30 * 86_400}`,
  GIT_TEST_FSYNC: "0",
  FILTER_BRANCH_SQUELCH_WARNING: "1",
  TZ: ZONE,
};
const STEP = /^(?:(?<keyword>from|given) )?(?<rest>.*)$/s;
/** Commands after which the folder is not scanned, since that costs as much as they do. */
const READER =
  /^(annotate|blame|cat-file|check-.*|cherry|diff.*|for-each-ref|grep|log|ls-.*|merge-base|name-rev|range-diff|rev-.*|shortlog|show.*|var|whatchanged)$/;

/** Undoing the steps is quicker there. It may forbid programs, so the real Git cannot run hooks in it. */
export const IN_MEMORY = "/dev/shm";

/** Runs our command inside this process. */
export async function ourCall({ args, cwd, env, input }: GitCall): Promise<Outcome> {
  let executor = executeInShell;
  const execute: typeof executor = (program, options) => executor(program, options);
  try {
    return await runCommand(args, { cwd, env, input: fromByteString(input), execute });
  } finally {
    // Deno can leave a command's context in place, and later tests then inherit from it.
    executor = inRealProcess(currentProcess).execute;
  }
}

/** Runs the `git` in `PATH`. */
export async function realCall({ args, cwd, env, input }: GitCall): Promise<Outcome> {
  const child = new Deno.Command("git", {
    args: args.map(decodeText),
    cwd,
    clearEnv: true,
    env: { PATH: Deno.env.get("PATH")!, ...env },
    stdin: "piped",
    stdout: "piped",
    stderr: "piped",
  }).spawn();
  // Git may end without reading its input.
  const fed = new Blob([new Uint8Array(fromByteString(input))]).stream().pipeTo(child.stdin)
    .catch(() => {});
  const { code, stdout, stderr } = await child.output();
  await fed;
  return { code, out: toByteString(stdout), err: toByteString(stderr) };
}

/** All that a step starts from. */
interface State {
  files: Snapshot;
  cwd: string;
  env: Record<string, string>;
  /** The number of runs of `git`, which gives the time of the next one. */
  ticks: number;
  /** The `given` scripts that have run from here, so that a fixture is prepared only once. */
  given: Map<string, [Result, State]>;
}

/** Runs cases with one of the two programs. They share a folder, since preparing a fixture is dear. */
export class Player {
  readonly #git: (call: GitCall) => Promise<Outcome>;
  readonly #sandbox: Sandbox;
  readonly #blank: State;
  /** The steps of each fixture. */
  readonly #fixtures = new Map<string, string[]>();

  /** The folder is made in `parent` if that exists, and else among the temporary files. */
  constructor(git: (call: GitCall) => Promise<Outcome>, parent = "") {
    const place = existsSync(parent) ? { dir: parent } : {};
    const folder = Deno.makeTempDirSync({ prefix: "groundwork-", ...place });
    process.once("exit", () => Deno.removeSync(folder, { recursive: true }));
    this.#git = git;
    this.#sandbox = new Sandbox(folder);

    const { root } = this.#sandbox;
    Deno.writeTextFileSync(`${root}/.gitconfig`, SETTINGS);
    this.#sandbox.scan();
    const env = { ...VARIABLES, GIT_CEILING_DIRECTORIES: root.replace(/\/root$/, ""), HOME: root };
    this.#blank = { files: this.#sandbox.save(), cwd: root, env, ticks: 0, given: new Map() };

    const { cases } = parseCaseFile(readFileSync(new URL("fixtures.cases", CASES), "utf8"));
    for (const { title, steps } of cases) {
      this.#fixtures.set(title, steps.map(({ input }) => input));
    }
  }

  /** Starts a case. Until it ends, the time zone is set and stack traces are off. */
  start(): Session {
    const zone = Deno.env.get("TZ");
    const { stackTraceLimit } = Error;
    Deno.env.set("TZ", ZONE);
    // Each command looks for dozens of files that are not there, and the traces took a fifth of the time.
    Error.stackTraceLimit = 0;

    let state = this.#blank;
    return {
      run: async (input) => {
        const [result, next] = await this.#step(input, state);
        state = next;
        return result === undefined ? "" : answerOf(result);
      },
      [Symbol.asyncDispose]() {
        Error.stackTraceLimit = stackTraceLimit;
        if (zone === undefined) Deno.env.delete("TZ");
        else Deno.env.set("TZ", zone);
        return Promise.resolve();
      },
    };
  }

  /** Returns what a step did, and the state that the next one starts from. */
  async #step(input: string, start: State): Promise<[Result | undefined, State]> {
    const { keyword, rest } = STEP.exec(input)!.groups!;
    if (keyword === "from") return [undefined, await this.#fixture(rest!)];
    if (keyword === undefined) return [(await this.#script(rest!, start))[0], start];

    if (!start.given.has(rest!)) {
      const [result, end] = await this.#script(rest!, start);
      start.given.set(rest!, [result, { ...end, files: this.#sandbox.save(), given: new Map() }]);
    }
    return start.given.get(rest!)!;
  }

  async #fixture(name: string): Promise<State> {
    const steps = this.#fixtures.get(name);
    if (steps === undefined) throw new Error(`There is no fixture '${name}'`);

    let state = this.#blank;
    for (const input of steps) [, state] = await this.#step(input, state);
    return state;
  }

  async #script(script: string, start: State): Promise<[Result, Omit<State, "files" | "given">]> {
    const sandbox = this.#sandbox;
    sandbox.restore(start.files);
    const shell = new Shell(start.cwd, start.env);
    let out = "";
    let err = "";
    const run = shell.run(encodeText(script), {
      input: "",
      out: (more) => out += more,
      err: (more) => err += more,
    });

    const codes: number[] = [];
    let { ticks } = start;
    let mayHaveWritten = script.includes("--output");
    for (let step = run.next(); !step.done;) {
      const { args, env } = step.value;
      const seconds = START_SECONDS + 3600 * ticks++;
      env.GIT_AUTHOR_DATE ??= `${seconds - 1000} +0200`;
      env.GIT_COMMITTER_DATE ??= `${seconds} -0700`;
      mayHaveWritten ||= !READER.test(args.find((word) => /^[a-z-]{3,}$/.test(word)) ?? "");
      const outcome = await this.#git(step.value);
      codes.push(outcome.code);
      step = run.next({
        ...outcome,
        out: maskOutput(args, outcome.out),
        err: maskErrors(outcome.err),
      });
    }

    const changes = mayHaveWritten || shell.hasWritten ? sandbox.scan() : [];
    const result = {
      out: sandbox.mask(maskComments(out)),
      err: sandbox.mask(err),
      codes,
      changes: codes.length > 0 ? changes : [],
    };
    return [result, { cwd: shell.cwd, env: shell.env, ticks }];
  }
}
