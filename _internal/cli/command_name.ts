/** Commands as this user runs them, for help, errors and pages. */

const CLONE_TASK = "deno task groundwork";

let typedProgram: string | undefined;
let standInName: string | undefined;

/** Records the words that ran `groundwork`. A worker thread is told them by its parent. */
export function setProgramName(words: string | undefined): void {
  typedProgram = words;
}

/** Records that this process stands in for another program, such as `docker`, and has that program's commands. */
export function setStandInName(name: string): void {
  standInName = name;
}

/** Whether `groundwork` runs this code, rather than a module's own entry point or a user's program. */
export function isUnderGroundwork(): boolean {
  return typedProgram !== undefined;
}

/** Returns the words that run `groundwork`: as they were typed, or by how this copy was installed. */
export function programName(): string {
  if (typedProgram !== undefined) return typedProgram;
  if (!import.meta.url.startsWith("file:")) return "deno run -A jsr:@groundwork/std/cli";
  if (import.meta.url.endsWith(".ts")) return CLONE_TASK;
  return "Deno" in globalThis ? "deno run -A npm:@groundwork/std/cli" : "npx groundwork";
}

/** Returns a command that can be pasted: `npx groundwork redis serve` for `redis serve`. */
export function commandLine(words: string): string {
  return `${programName()} ${words}`.trimEnd();
}

/** Like {@linkcode commandLine}, for a library's error: its user's program is not in the clone that has the task. */
export function portableCommandLine(words: string): string {
  if (isUnderGroundwork() || programName() !== CLONE_TASK) return commandLine(words);
  const config = decodeURI(new URL(import.meta.url).pathname)
    .replace(/_internal\/cli\/[^/]+$/, "deno.json");
  return `deno task --config ${config} groundwork ${words}`;
}

/** Returns a command of the program that runs, for its help. That program may be a stand-in. */
export function ownCommandLine(words: string): string {
  return `${standInName ?? programName()} ${words}`.trimEnd();
}
