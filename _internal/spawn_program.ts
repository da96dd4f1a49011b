/** Starts a user's command as a shell would find it, with its arguments intact on every system. */
import { type ChildProcess, spawn, spawnSync } from "node:child_process";
import { statSync } from "node:fs";
import { win32 } from "node:path";
import process from "node:process";

type Env = Record<string, string | undefined>;

const DEFAULT_EXTENSIONS = ".COM;.EXE;.BAT;.CMD";
const BATCH_FILE = /\.(?:cmd|bat)$/i;

/** Lays variables over others. Windows ignores the case of names, and would keep `Path` beside `PATH`. */
export function mergeEnv(base: Env, changes: Env): Env {
  if (process.platform !== "win32") return { ...base, ...changes };
  const changed = new Set(Object.keys(changes).map((name) => name.toUpperCase()));
  const kept = Object.entries(base).filter(([name]) => !changed.has(name.toUpperCase()));
  return { ...Object.fromEntries(kept), ...changes };
}

function variableOf(env: Env, name: string): string | undefined {
  return Object.entries(env).find(([key]) => key.toUpperCase() === name)?.[1];
}

/** Searches as `cmd.exe` does: the current folder and then `PATH`, each with the extensions of `PATHEXT`. */
function findOnWindows(program: string, env: Env): string | undefined {
  const extensions = (variableOf(env, "PATHEXT") || DEFAULT_EXTENSIONS).split(";").filter(Boolean);
  const hasExtension = extensions.some((one) => program.toUpperCase().endsWith(one.toUpperCase()));
  const names = hasExtension ? [program] : extensions.map((extension) => program + extension);

  const searched = /[\\/:]/.test(program) ? [] : variableOf(env, "PATH")?.split(";") ?? [];
  return [".", ...searched.filter(Boolean)]
    .flatMap((folder) => names.map((name) => win32.resolve(folder.replaceAll('"', ""), name)))
    .find((path) => statSync(path, { throwIfNoEntry: false })?.isFile());
}

/**
 * Returns the line with which `cmd.exe` runs a batch file, and the variables that the line uses. Quotes are
 * doubled, so that `&` and its kin stay inside quotes however often the line is read. A word with `%` is passed
 * in a variable, whose value is not expanded again.
 *
 * @throws {Error} For a word with a line break, at which `cmd.exe` would end the command.
 */
export function batchLineOf(words: readonly string[]): { line: string; env: Env } {
  const env: Env = {};
  const quoted = words.map((word, index) => {
    if (/[\r\n]/.test(word)) {
      throw new Error("a batch file cannot take an argument with a line break");
    }
    if (/^[\w.:/\\@+-]+$/.test(word)) return word;

    // Programs read backslashes in pairs before a quote.
    const text = word.replace(/\\+(?="|$)/g, "$&$&").replaceAll('"', '""');
    if (!text.includes("%")) return `"${text}"`;
    env[`GROUNDWORK_ARGUMENT_${index}`] = text;
    return `"%GROUNDWORK_ARGUMENT_${index}%"`;
  });
  return { line: quoted.join(" "), env };
}

/** Starts a program with this process's standard streams and variables, and some more variables. */
export function spawnProgram(
  [program = "", ...args]: readonly string[],
  variables: Env,
): ChildProcess {
  const env = mergeEnv(process.env, variables);
  const path = process.platform === "win32" ? findOnWindows(program, env) ?? program : program;
  if (process.platform !== "win32" || !BATCH_FILE.test(path)) {
    return spawn(path, args, { env, stdio: "inherit" });
  }

  const batch = batchLineOf([path, ...args]);
  return spawn(variableOf(env, "COMSPEC") || "cmd.exe", ["/d", "/s", "/c", `"${batch.line}"`], {
    env: { ...env, ...batch.env },
    stdio: "inherit",
    windowsVerbatimArguments: true,
  });
}

/** Asks a process to end. Windows has no such request, and there its children would be left running. */
export function endProgram(pid: number): void {
  if (process.platform !== "win32") return void process.kill(pid, "SIGTERM");
  spawnSync("taskkill", ["/pid", String(pid), "/t", "/f"], { stdio: "ignore", windowsHide: true });
}
