/**
 * Commands that run inside another command, or inside a program, as if they were started anew.
 *
 * @module
 */
import { type ByteString, fromByteString } from "../_bytes.ts";
import { absolutePath, nativePath } from "../_files.ts";
import type { ProcessOptions } from "../_process.ts";
import { environmentWith, type Variables } from "../system/program.ts";
import { OTHER_REPOSITORY } from "../repository.ts";
import { type Context, Exit } from "./context.ts";

/** The exit code and output of a command. */
export interface Outcome {
  code: number;
  out: ByteString;
  err: ByteString;
  /** The error that was thrown, if any. */
  error?: unknown;
}

/** The streams that are collected rather than passed on. */
export type Capture = "none" | "stdout" | "both";

/** Runs a command line where Git would start another `git`. */
export type CommandRunner = (
  args: ByteString[],
  options: ProcessOptions,
  capture: Capture,
) => Promise<Outcome>;

/** Options of {@linkcode nested}. */
export interface NestedOptions {
  /** The directory of another repository to run in. Default: the top of this one. */
  at?: ByteString | undefined;
  env?: Variables;
  input?: ByteString;
  /** Default: none. */
  capture?: Capture;
}

/** Runs another command. */
export async function nested(
  context: Context,
  args: readonly ByteString[],
  options: NestedOptions = {},
): Promise<Outcome> {
  const { at, input } = options;
  const repository = at === undefined ? context.findRepository() : undefined;
  context.flush();
  const outcome = await context.runCommand(["--no-pager", ...args], {
    cwd: nativePath(absolutePath(at ?? repository?.paths.workTree ?? ".")),
    env: environmentWith({
      ...(repository === undefined ? OTHER_REPOSITORY : context.childVariables()),
      ...options.env,
    }),
    input: input === undefined ? undefined : fromByteString(input),
    http: context.http,
  }, options.capture ?? "none");
  repository?.refs.invalidate();
  return outcome;
}

/** Whether another command succeeds. */
export async function succeeds(
  context: Context,
  args: readonly ByteString[],
  options?: NestedOptions,
): Promise<boolean> {
  return (await nested(context, args, options)).code === 0;
}

/** Runs another command, and fails if it does. */
export async function mustRun(
  context: Context,
  args: readonly ByteString[],
  options?: NestedOptions,
): Promise<Outcome> {
  const outcome = await nested(context, args, options);
  if (outcome.code !== 0) throw new Exit(outcome.code, outcome.err);
  return outcome;
}

/** The standard output of another command; fails if it does. */
export async function outputOf(
  context: Context,
  args: readonly ByteString[],
  options?: NestedOptions,
): Promise<ByteString> {
  return (await mustRun(context, args, { ...options, capture: "stdout" })).out;
}

/** Options as arguments of another command: `{ dryRun: true }` is `--dry-run`. */
export function asArguments(
  options: Readonly<Record<string, ByteString | boolean | undefined>>,
): ByteString[] {
  return Object.entries(options).flatMap(([key, value]) => {
    const name = key.replace(/[A-Z]/g, "-$&").toLowerCase();
    if (value === undefined) return [];
    return value === false ? `--no-${name}` : value === true ? `--${name}` : `--${name}=${value}`;
  });
}
