/** The HELP subcommand of commands that have subcommands. */
import { type Caller, type CommandRow, NO_KEYS } from "./caller.ts";

/** Lines of a HELP subcommand. */
export function help(name: string, lines: readonly string[]): (client: Caller) => void {
  return (client) => {
    client.array(lines.length + 3);
    client.simple(`${name} has these subcommands:`);
    for (const line of lines) client.simple(line);
    client.simple("HELP");
    client.simple("    Lists the subcommands.");
  };
}

/** The row of HELP in the table of a command's subcommands. */
export function helpRow(name: string, lines: readonly string[]): CommandRow {
  return ["help", 2, "lt", NO_KEYS, help(name, lines), "Describes the subcommands"];
}
