/** The way out of damage, as messages name it. */
import { commandLine } from "../../../_internal/cli/command_name.ts";

/** Returns the command that repairs the folder of an index (`--index`) or of a server (`--data`). */
export function repairCommand(flag: "--index" | "--data", path: string): string {
  const word = /^[\w./:\\@+-]+$/.test(path) ? path : `'${path.replaceAll("'", "'\\''")}'`;
  return commandLine(`elasticsearch check --repair ${flag} ${word}`);
}

/** Returns a sentence that ends in `purpose`, such as "to rebuild it". */
export function repairAdvice(path: string, purpose: string): string {
  return `Run \`${
    repairCommand("--index", path)
  }\` while nothing else has the index open, or open it with "repair", ${purpose}`;
}
