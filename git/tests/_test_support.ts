/**
 * Helpers of this folder's tests: a real Git beside ours, in a directory of its own. Importing
 * it replaces the developer's environment by the fixed one.
 *
 * @module
 */
import { assertEquals, assertNotEquals } from "@std/assert";
import { STD_FLAGS } from "../../_internal/testing/deno.ts";
import { fixEnvironment } from "../../_internal/testing/environment.ts";
import { decodeText, encodeText } from "../_bytes.ts";
import { runCommand } from "../commands/main.ts";

fixEnvironment();

/** Whether a real Git is installed. */
export const HAVE_GIT: boolean = (() => {
  try {
    return new Deno.Command("git", { args: ["--version"], stdout: "null", stderr: "null" })
      .outputSync().success;
  } catch {
    return false;
  }
})();

/** The environment in which both run. */
export const ENV: Readonly<Record<string, string>> = {
  DENO_UNSTABLE_LAZY_DYNAMIC_IMPORTS: "1",
  GIT_AUTHOR_NAME: "A U Thor",
  GIT_AUTHOR_EMAIL: "author@example.com",
  GIT_AUTHOR_DATE: "1112911993 -0700",
  GIT_COMMITTER_NAME: "C O Mitter",
  GIT_COMMITTER_EMAIL: "committer@example.com",
  GIT_COMMITTER_DATE: "1112911993 -0700",
  GIT_CONFIG_NOSYSTEM: "1",
  GIT_CONFIG_GLOBAL: "/dev/null",
  GIT_TERMINAL_PROMPT: "0",
  GIT_TEST_FSYNC: "0",
  TZ: "UTC",
};

/** What a command printed. */
export interface Ran {
  readonly code: number;
  readonly out: string;
  readonly err: string;
}

async function run(command: string, args: string[], cwd: string): Promise<Ran> {
  const { code, stdout, stderr } = await new Deno.Command(command, {
    args,
    cwd,
    env: ENV,
    stdin: "null",
  }).output();
  const text = new TextDecoder();
  return { code, out: text.decode(stdout), err: text.decode(stderr) };
}

/** Runs the real Git. */
export function realGit(cwd: string, ...args: string[]): Promise<Ran> {
  return run("git", args, cwd);
}

/** Runs our command line. */
export function ourGit(cwd: string, ...args: string[]): Promise<Ran> {
  return run(Deno.execPath(), [
    "run",
    "-A",
    "--no-check",
    ...STD_FLAGS,
    "--quiet",
    new URL("../cli.ts", import.meta.url).href,
    ...args,
  ], cwd);
}

/** Runs our command line inside this process, which takes a small part of the time. */
export async function ourGitHere(cwd: string, ...args: string[]): Promise<Ran> {
  const { code, out, err } = await runCommand(args.map(encodeText), {
    cwd,
    env: { ...Deno.env.toObject(), ...ENV, GIT_EDITOR: ":" },
    input: new Uint8Array(),
  });
  return { code, out: decodeText(out), err: decodeText(err) };
}

/** Returns what a command has printed, and requires that it has succeeded. */
export async function outputOf(running: Ran | Promise<Ran>): Promise<string> {
  const { code, out, err } = await running;
  assertEquals(code, 0, err);
  return out;
}

/** Requires that Git succeeds and prints something, and that ours does the same. */
export async function assertSameOutput(cwd: string, ...args: string[]): Promise<void> {
  const ours = await outputOf(ourGitHere(cwd, ...args));
  const theirs = await outputOf(realGit(cwd, ...args));
  assertNotEquals(theirs, "", `\`git ${args.join(" ")}\` has printed nothing`);
  assertEquals(ours, theirs, args.join(" "));
}

/**
 * Turns stack traces off until the result is disposed. Each command looks for dozens of files that
 * are not there, and the traces of those errors take a tenth of its time.
 */
export function withoutStacks(): Disposable {
  const limit = Error.stackTraceLimit;
  Error.stackTraceLimit = 0;
  return { [Symbol.dispose]: () => void (Error.stackTraceLimit = limit) };
}

/** Runs a line of the shell, in which `git` is the real one. */
export function shell(cwd: string, line: string): Promise<Ran> {
  return run("sh", ["-c", line], cwd);
}
