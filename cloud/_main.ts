/** Finds the command line that the first word of `groundwork` names, and runs it. */
import { VERSION, withHelpHint } from "../_internal/cli/command_line.ts";
import { programName, setProgramName } from "../_internal/cli/command_name.ts";
import { formatTerms } from "../_internal/cli/help.ts";
import { switchToDeno } from "../_internal/cli/switch_to_deno.ts";
import { didYouMean } from "../_internal/did_you_mean.ts";
import { isDeno, isOlder, LOWEST_DENO_VERSION } from "../_internal/runtime.ts";
import { findCommand, NAMES, SECTIONS } from "./command_table.ts";
import { reasonForDeno } from "./_reason_for_deno.ts";

const PROJECT_OPTION =
  /^(?:-[fp]|--file|--project-name|--profile|--env-file|--project-directory)(?:=|$)/;

function usage(program: string): string {
  const sections = Object.entries(SECTIONS).map(([title, rows]) =>
    formatTerms(title, rows.map(([name, , summary]) => [name, summary]))
  );
  return [
    `Usage: ${program} <command> [arguments]`,
    ...sections,
    `${program} <command> --help shows a command's options and examples.`,
  ].join("\n\n");
}

/** Compose takes a project's options before the command: `-f dev.yaml up` stands for `up --file dev.yaml`. */
function commandFirst(words: readonly string[]): string[] {
  let at = 0;
  while (PROJECT_OPTION.test(words[at] ?? "")) at += words[at]!.includes("=") ? 1 : 2;
  const options = words.slice(0, at).map((word) => word === "-f" ? "--file" : word);
  return at < words.length ? [words[at]!, ...options, ...words.slice(at + 1)] : [];
}

/** Runs `groundwork`, and returns the exit code. `program` holds the words that were typed for it. */
export async function main(words: readonly string[], program = programName()): Promise<number> {
  let [word, ...args] = commandFirst(words);
  if (word === "help" && args.length > 0) [word, args] = [args[0], [...args.slice(1), "--help"]];
  if (word === "--version" || word === "--help" || word === "-h" || word === "help") {
    console.log(word === "--version" ? VERSION : usage(program));
    return 0;
  }
  if (word === undefined) {
    console.error(`A command is missing.\n\n${usage(program)}`);
    return 2;
  }
  if (isDeno() && isOlder(Deno.version.deno, LOWEST_DENO_VERSION)) {
    console.error(
      `Cannot run on Deno ${Deno.version.deno}: groundwork needs ${LOWEST_DENO_VERSION} or newer. ` +
        "To get it, run: deno upgrade",
    );
    return 1;
  }
  const command = findCommand(word, args);
  if (command === undefined) {
    const message = `Unknown command "${word}".${didYouMean(word, NAMES)}`;
    console.error(withHelpHint(message, `${program} --help`));
    return 2;
  }
  setProgramName(program);
  const reason = isDeno() ? undefined : reasonForDeno(command.module, command.args);
  if (reason !== undefined) await switchToDeno(reason);
  const { runProgram } = await import(command.file.href);
  return await runProgram(command.args);
}
