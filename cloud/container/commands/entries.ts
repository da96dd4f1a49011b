/** Docker's commands as entries of a command line. */
import { isBrokenPipe, printable } from "../../../_internal/cli/command_line.ts";
import type { Command, Options } from "../../../_internal/cli/commands.ts";
import { messageOf } from "../../../_internal/message_of.ts";
import type { ApiClient } from "../_api_client.ts";
import { FlagError, Flags, helpOf, VALUE } from "../_flags.ts";
import { ContainerError } from "../container_error.ts";
import type { Commands } from "./command.ts";

/** Docker's `run` keeps 125 to 127 for its own failures, to tell them from the program's. */
function exitCodeOf(name: string, error: unknown): number {
  const code = error instanceof ContainerError ? error.code : undefined;
  if (name !== "run") return error instanceof FlagError ? 2 : 1;
  return code === "no_program" ? 127 : code === "not_executable" ? 126 : 125;
}

/**
 * Returns the entries of commands that read their flags as Docker does.
 *
 * @param common The options that all of them have, each with a value.
 */
export function commandEntries(
  commands: Commands,
  common: Options,
  connect: (flags: Flags) => Promise<ApiClient>,
): Record<string, Command<void>> {
  const commonFlags = Object.fromEntries(
    Object.keys(common).map((spec) => [spec.replace(/^--(\S+).*/, "$1"), VALUE]),
  );
  return Object.fromEntries(
    Object.entries(commands).map(([name, definition]) => {
      const { flags: known = {}, takesCommand, run, ...help } = definition;
      const entry: Command<void> = {
        ...help,
        options: { ...helpOf(known), ...common },
        details: "The flags mean what they do in Docker.",
        isRaw: true,
        async run({ args }) {
          try {
            const flags = new Flags(
              args,
              { ...commonFlags, ...known },
              takesCommand ? 1 : Infinity,
            );
            if (flags.has("help")) return "help";
            await using client = await connect(flags);
            return await run(client, flags);
          } catch (error) {
            if (isBrokenPipe(error)) return 0;
            console.error(printable(messageOf(error)));
            return exitCodeOf(name, error);
          }
        },
      };
      return [name, entry];
    }),
  );
}
