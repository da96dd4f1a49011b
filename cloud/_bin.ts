/** npm's `groundwork`. It runs the command on the runtime that has started it. */
import process from "node:process";
import { switchToDeno } from "../_internal/cli/switch_to_deno.ts";
import { setProgramName } from "../_internal/cli/command_name.ts";
import { runAsProgram } from "../_internal/node/run_as_program.ts";
import { isDeno } from "../_internal/runtime.ts";
import { main } from "./_main.ts";

/** The words that run a program of an installed package, by the name of the package manager. */
const RUNNERS: Readonly<Record<string, string>> = {
  bun: "bunx groundwork",
  pnpm: "pnpm groundwork",
  yarn: "yarn groundwork",
};

/** Returns the words with which the user can run this program again. */
function typedCommand(): string {
  const { GROUNDWORK_COMMAND: given, npm_command: verb, npm_config_user_agent: agent } =
    process.env;
  // A program that this one starts may be called in another way.
  delete process.env["GROUNDWORK_COMMAND"];
  return given ?? RUNNERS[agent?.split("/")[0] ?? ""] ??
    (verb === "exec" ? "npx groundwork" : "groundwork");
}

runAsProgram(async () => {
  const program = typedCommand();
  // Deno itself starts again, for the flags that the commands need.
  if (isDeno() || process.env["GROUNDWORK_RUNTIME"] === "deno") {
    setProgramName(program);
    await switchToDeno("GROUNDWORK_RUNTIME asks for Deno");
  }
  return await main(process.argv.slice(2), program);
});
