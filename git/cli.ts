/**
 * The command line: `git <command>`, with git's own options, streams and exit codes.
 *
 * @module
 */
import type { Lazy } from "../_internal/cli/commands.ts";
import { encodeText } from "./_bytes.ts";
import { declareCommandIsMain } from "./_process.ts";
import { explainDenials, main } from "./commands/main.ts";

/**
 * The table of the commands, for help and completions. Git's own rules read the arguments.
 *
 * @ignore
 */
export const COMMANDS: Lazy<void> = {
  name: "git",
  summary: "Run Git's commands, and host repositories.",
  load: async () => (await import("./commands/help.ts")).gitCommands(main),
};

/** Runs the command line as this process's program, and returns the exit code. */
export async function runProgram(args: readonly string[]): Promise<number> {
  explainDenials();
  return await main(args.map(encodeText));
}

if (import.meta.main) {
  declareCommandIsMain();
  Deno.exit(await runProgram(Deno.args));
}
