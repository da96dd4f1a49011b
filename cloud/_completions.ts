/** The command `completions`. */
import { UsageError } from "../_internal/cli/command_line.ts";
import { type Command, command } from "../_internal/cli/commands.ts";
import { formatCompletions, SHELLS } from "../_internal/cli/completions.ts";
import { runCommands } from "../_internal/cli/run_commands.ts";
import { commandTable } from "./command_table.ts";

/** The table of the command. */
export const COMMANDS: Command<void> = command({
  name: "completions",
  summary: "Print a script that completes the commands and options of groundwork.",
  usage: "SHELL",
  words: [1, 1],
  choices: SHELLS,
  details: `The script completes a command named groundwork: install the package globally, put
node_modules/.bin in PATH, or define a function of that name. Print it again after an upgrade.`,
  examples: [
    "bash > ~/.local/share/bash-completion/completions/groundwork",
    'zsh > "${fpath[1]}/_groundwork"',
    "fish > ~/.config/fish/completions/groundwork.fish",
  ],
  async run({ words: [word] }) {
    const shell = SHELLS.find((shell) => shell === word);
    if (shell === undefined) throw new UsageError(`The shell is bash, zsh or fish, not "${word}".`);
    console.log(await formatCompletions(shell, commandTable()));
  },
});

/** Runs the command, and returns the exit code. */
export function runProgram(args: readonly string[]): Promise<number> {
  return runCommands(COMMANDS, args, undefined);
}
