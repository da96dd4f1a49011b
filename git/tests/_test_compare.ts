/**
 * Runs the same steps with the real Git and with ours, and compares what they print, apart from
 * its wording.
 *
 * @module
 */
import { assert } from "@std/assert";
import { isInstalled } from "../../_internal/testing/programs.ts";
import { encodeText, fromByteString, toByteString } from "../_bytes.ts";
import { makeDirectories, realPath, temporaryDirectory } from "../_files.ts";
import { withProcess } from "../_process.ts";
import { runProgram, shellCommand } from "../system/program.ts";
import { maskComments, maskErrors, maskOutput } from "./_test_prose.ts";
import { ENV, type Ran } from "./_test_support.ts";
import { runCommand } from "../commands/main.ts";
import { formatHunks } from "../diff/diff_format.ts";

/**
 * A command line without `git`, with `<<< text` for its input; or `sh …` for the shell, in which
 * `git` is the real one. After `> /dev/null` only its effects count.
 * It runs in the directory `r` unless `in` says otherwise. `code` is the exit code that both must
 * have, where it is not enough that they agree.
 */
export type Step = string | {
  run: string;
  in?: string;
  env?: Record<string, string>;
  code?: number;
};

async function runStep(root: string, step: Step, ours: boolean): Promise<Ran> {
  const { run, in: at = "r", env: extra } = typeof step === "string" ? { run: step } : step;
  const env = {
    ...ENV,
    PATH: Deno.env.get("PATH") ?? "",
    HOME: root,
    DENO_DIR: Deno.env.get("DENO_DIR")!,
    GIT_ALLOW_PROTOCOL: "file",
    GIT_PAGER: "cat",
    TERM: "dumb",
    EDITOR: ":",
    LC_ALL: "C",
    FILTER_BRANCH_SQUELCH_WARNING: "1",
    ...extra,
  };
  const [line, input = ""] = encodeText(run).replace(/ > \/dev\/null$/, "").split(" <<< ");
  const args = [...line!.matchAll(/'([^']*)'|(\S+)/g)].map((match) => match[1] ?? match[2]!);
  const options = { cwd: `${root}/${at}`, env, input: fromByteString(input) };
  const clean = (text: string) => text.replaceAll(root, "ROOT");
  if (ours && args[0] !== "sh") {
    const { code, out, err } = await runCommand(args, options);
    return { code, out: clean(maskComments(maskOutput(args, out))), err: clean(maskErrors(err)) };
  }
  const command = args[0] === "sh" ? shellCommand(line!.slice(3)) : ["git", ...args];
  const { code, stdout, stderr } = withProcess(
    options,
    () => runProgram(command, { input, stdout: "capture", stderr: "capture" }),
  );
  return {
    code,
    out: clean(maskComments(maskOutput(args, toByteString(stdout)))),
    err: args[0] === "sh" ? "" : clean(maskErrors(toByteString(stderr))),
  };
}

/** Declares a test that compares every step; `err: false` leaves out standard error. */
export function compare(
  name: string,
  steps: readonly Step[],
  options: { err?: boolean; needs?: string } = {},
): void {
  const missing = ["git", options.needs].find((program) => program && !isInstalled(program));
  Deno.test({
    name: `${name}, as in git (e2e)${missing ? ` (ignored: ${missing} is not installed)` : ""}`,
    ignore: missing !== undefined,
    fn: () => assertSameSteps(steps, options),
  });
}

/** Runs the steps of {@linkcode compare} inside a test. */
export async function assertSameSteps(
  steps: readonly Step[],
  options: { err?: boolean },
): Promise<void> {
  using real = temporaryDirectory(), ours = temporaryDirectory();
  for (const { path } of [real, ours]) makeDirectories(`${path}/r`);
  const differences: string[] = [];
  for (const step of steps) {
    const expected = await runStep(realPath(real.path), step, false);
    const actual = await runStep(realPath(ours.path), step, true);
    if (typeof step !== "string" && expected.code !== (step.code ?? expected.code)) {
      differences.push(`git itself ends ${JSON.stringify(step)} with ${expected.code}\n`);
    }
    if (String(step).endsWith(" > /dev/null")) continue;
    for (const key of ["code", "out", "err"] as const) {
      if (
        actual[key] === expected[key] ||
        (key === "err" && options.err === false && actual.code === expected.code)
      ) continue;
      differences.push(
        `${key} of ${JSON.stringify(step)}\n${
          describeDifference(`${expected[key]}\n`, `${actual[key]}\n`)
        }`,
      );
    }
  }
  assert(differences.length === 0, `- git, + ours\n${differences.slice(0, 8).join("")}`);
}

function describeDifference(expected: string, actual: string): string {
  return formatHunks(fromByteString(expected), fromByteString(actual), { context: 0 }).replace(
    /^@@.*\n/gm,
    "",
  );
}

/** A repository in which `main` and `side` changed `f` differently; `side` also added `d/new`. */
export const FORKED: Step =
  `sh git init -qb main; mkdir -p d/e o; seq 20 >f; for p in d/x d/e/y o/z; do echo $p >$p; done
  git add .; git commit -qm one; git checkout -qb side; echo new >d/new; git add .; git commit -qm new
  seq 20 | sed s/^5$/side/ >f; git commit -qam side; git checkout -q main
  seq 20 | sed s/^5$/main/ >f; git commit -qam main`;

/** Index, worktree and `HEAD` as the real Git sees them. */
export const STATE: Step = "sh git status -sb; git ls-files -st; git diff; git rev-parse HEAD";
