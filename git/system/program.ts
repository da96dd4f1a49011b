/**
 * Running other programs: hooks, filters, editors, helpers.
 *
 * @module
 */
import { isPermitted } from "../../_internal/permissions.ts";
import { type ByteString, decodeText, encodeText, shellQuote } from "../_bytes.ts";
import { nativePath, stat, temporaryFile } from "../_files.ts";
import { currentProcess } from "../_process.ts";

/** The POSIX shell: on Windows the one that comes with Git. */
export function shellPath(): string {
  if (Deno.build.os !== "windows") return "/bin/sh";
  const installed = `${currentProcess().env.get("ProgramFiles")}/Git/bin/sh.exe`;
  return stat(encodeText(installed)) === undefined ? "sh" : installed;
}

/** The program and arguments that run a line of the shell, with `args` after it. */
export function shellCommand(line: ByteString, ...args: ByteString[]): ByteString[] {
  return [shellPath(), "-c", args.length === 0 ? line : `${line} "$@"`, line, ...args];
}

/** Whether a file can be run. Windows has no such mark, so every file counts there. */
export function isExecutable(path: ByteString): boolean {
  const info = stat(path);
  return info?.isFile === true && (Deno.build.os === "windows" || ((info.mode ?? 0) & 0o111) !== 0);
}

/** Changes to an environment; `undefined` removes a variable. */
export type Variables = Readonly<Record<string, string | undefined>>;

/** The variables that are worth asking for one by one, where a program may not read them all. */
const COMMON_VARIABLES = [
  "HOME",
  "USERPROFILE",
  "XDG_CONFIG_HOME",
  "PATH",
  "EMAIL",
  "GIT_AUTHOR_NAME",
  "GIT_AUTHOR_EMAIL",
  "GIT_AUTHOR_DATE",
  "GIT_COMMITTER_NAME",
  "GIT_COMMITTER_EMAIL",
  "GIT_COMMITTER_DATE",
  "GIT_CONFIG_GLOBAL",
  "GIT_CONFIG_SYSTEM",
  "GIT_CONFIG_NOSYSTEM",
];

/** As much of the environment as Deno's permissions allow to read without a prompt. */
function readableEnvironment(): Record<string, string> {
  const { env, real } = currentProcess();
  if (!real || isPermitted({ name: "env" })) return env.toObject();

  const readable: Record<string, string> = {};
  for (const variable of COMMON_VARIABLES) {
    const value = isPermitted({ name: "env", variable }) ? env.get(variable) : undefined;
    if (value !== undefined) readable[variable] = value;
  }
  return readable;
}

/** The current environment with changes. */
export function environmentWith(changes: Variables = {}): Record<string, string> {
  const env = readableEnvironment();
  for (const [name, value] of Object.entries(changes)) {
    if (value === undefined) delete env[name];
    else env[name] = value;
  }
  return env;
}

/** Options of {@linkcode runProgram}. */
export interface ProgramOptions {
  cwd?: ByteString | undefined;
  env?: Variables | undefined;
  /** Its standard input. Default: empty. */
  input?: ByteString | Uint8Array | undefined;
  /** Whether it reads this process's standard input. */
  inherit?: boolean;
  /** Default: this process's. */
  stdout?: "capture" | "stderr";
  /** Default: this process's. */
  stderr?: "capture" | "stdout";
}

/** The directory and environment of a child, as `Deno.Command` takes them. */
export function childSettings({ cwd, env = {} }: ProgramOptions): Deno.CommandOptions {
  // Inheriting keeps the values that are not UTF-8.
  const clearEnv = !currentProcess().real || Object.values(env).includes(undefined);
  return {
    cwd: nativePath(cwd ?? "."),
    clearEnv,
    env: clearEnv ? environmentWith(env) : env as Record<string, string>,
  };
}

/** Runs a program and waits. The code is 127 when there is no such program. */
export function runProgram(
  command: readonly ByteString[],
  options: ProgramOptions = {},
): { code: number; stdout: Uint8Array; stderr: Uint8Array } {
  const { redirected, out, err, execute } = currentProcess();
  // A synchronous child cannot be fed through a pipe, so its input is a file.
  using input = options.input === undefined ? undefined : temporaryFile(options.input);
  let script = 'exec "$@"';
  if (input !== undefined) script += ` <${shellQuote(input.path)}`;
  if (options.stdout === "stderr") script += " >&2";
  if (options.stderr === "stdout") script += " 2>&1";
  const pipesOut = options.stdout === "capture" || redirected.has("stdout");
  const pipesErr = options.stderr === "capture" || redirected.has("stderr");
  const result = execute(shellPath(), {
    ...childSettings(options),
    args: ["-c", script, "git", ...command].map(decodeText),
    stdin: options.inherit && !redirected.has("stdin") ? "inherit" : "null",
    stdout: pipesOut ? "piped" : "inherit",
    stderr: pipesErr ? "piped" : "inherit",
  });
  const stdout = pipesOut ? result.stdout : new Uint8Array();
  const stderr = pipesErr ? result.stderr : new Uint8Array();
  if (options.stdout !== "capture") out(stdout);
  if (options.stderr !== "capture") err(stderr);
  return { code: result.code, stdout, stderr };
}

/** Runs a program and waits; returns its exit code. */
export function runChild(command: readonly ByteString[], options: ProgramOptions = {}): number {
  return runProgram(command, options).code;
}

/** A quotation, which the end of the text closes too, or an escaped character. */
const QUOTED = /'(?<single>[^']*)'?|"(?<double>(?:[^"\\]+|\\.?)*)"?|\\./gs;
const WORD = new RegExp(String.raw`(?:[^\t-\r '"\\]+|${QUOTED.source}|\\)+`, "gs");

function unquote(piece: ByteString, single?: ByteString, double?: ByteString): ByteString {
  return single ?? (double ?? piece).replace(/\\(.)/gs, "$1");
}

/** Splits text into words as a shell would, with quotes and backslashes. */
export function splitWords(text: ByteString): ByteString[] {
  return (text.match(WORD) ?? []).map((word) => word.replace(QUOTED, unquote));
}

/** Cuts a line at the first `#` that is not quoted, and not in its first `literalWords` words. */
export function withoutComment(line: ByteString, literalWords: number): ByteString {
  for (const word of [...line.matchAll(WORD)].slice(literalWords)) {
    const at = word[0].replace(QUOTED, (quoted) => " ".repeat(quoted.length)).indexOf("#");
    if (at >= 0) return line.slice(0, word.index + at);
  }
  return line;
}
