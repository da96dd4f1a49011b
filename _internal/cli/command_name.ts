/** The name of the running command as its user typed it, for help and error messages. */

/** How `groundwork` was called. */
export interface Invocation {
  /** The words up to and including `groundwork`: `npx groundwork`. */
  program: string;
  /** The word that followed: `redis`. */
  word: string;
  /** The module that the word stands for, and its subcommand if it stands for one. */
  module: string;
  subcommand: string | undefined;
}

let invocation: Invocation | undefined;

/** Records how `groundwork` was called. It must come before the module's command line is loaded. */
export function setInvocation(given: Invocation): void {
  invocation = given;
}

/** Returns the words that run an export of the package, by how this copy was installed. */
export function launcherOf(entry: string, task: string): string {
  if (!import.meta.url.startsWith("file:")) return `deno run -A jsr:@groundwork/std/${entry}`;
  return import.meta.url.endsWith(".js")
    ? `deno run -A npm:@groundwork/std/${entry}`
    : `deno task ${task}`;
}

/** Subcommands that have a task of their own in a clone. */
const TASKS: readonly string[] = ["json", "lua", "monkey", "redis", "serve"];

/** Returns the words that run a module's command line, or one of its subcommands. */
export function commandName(module: string, subcommand?: string): string {
  const words = subcommand === undefined ? module : `${module} ${subcommand}`;
  if (invocation !== undefined) {
    const isTyped = invocation.module === module && invocation.subcommand === subcommand;
    // The stack's commands stand directly after `groundwork`.
    const rest = isTyped ? invocation.word : words.replace(/^cloud ?/, "");
    return `${invocation.program} ${rest}`.trimEnd();
  }
  const task = TASKS.includes(subcommand ?? "") ? subcommand! : words.replace(
    /^(?:container|brokers?|logs|ml|parser|platform|search|sharded|tsdb)$/,
    "groundwork $&",
  );
  const folder = module.replace(/^(?:container|platform)$/, "cloud/$&").replace(
    /^(?:logs|ml|search|tsdb)$/,
    "kv/$&",
  )
    .replace(/^sharded$/, "raft/$&")
    .replace(/^broker$/, "rpc/$&").replace(/^brokers$/, "raft/broker");
  const launcher = launcherOf(`${folder}/cli`, task);
  return launcher.startsWith("deno task") || subcommand === undefined
    ? launcher
    : `${launcher} ${subcommand}`;
}

/** Returns the way to the running command's help, to end an error message: `see groundwork redis --help`. */
export function seeHelp(): string {
  return invocation === undefined
    ? "see --help"
    : `see ${invocation.program} ${invocation.word} --help`;
}
