/** `start`: a stack of the services that its arguments or its configuration file name. */
import { resolve } from "@std/path";
import { commandLine } from "../../_internal/cli/command_name.ts";
import { switchToDeno } from "../../_internal/cli/switch_to_deno.ts";
import { findService } from "../services/catalog.ts";
import { backUpFolder } from "./_back_up_folder.ts";
import { consoleUrlOf } from "./defined_service.ts";
import { isDetached } from "./_detach.ts";
import { loadSelection } from "./load_services.ts";
import { clearService } from "./ownership.ts";
import { readPassword } from "./read_password.ts";
import { type RunningStack, runStack } from "./run_stack.ts";
import type { ResetReport } from "./_running.ts";
import { explainDataDir } from "./_stack_folder.ts";
import { selectServices } from "./_selection.ts";
import type { Service } from "./service.ts";
import { formatForTerminal, summarize } from "./_services_table.ts";
import type { Stack } from "./stack.ts";
import type { StartArguments } from "./_start_arguments.ts";

/** Deletes the data of some services, or of all, and starts them anew. */
async function resetServices(
  stack: Stack,
  dataDir: string,
  words: readonly string[],
): Promise<ResetReport> {
  const keepers = stack.services.filter(({ backup }) => backup);
  const shown = ({ name, displayName = name }: Service) => displayName;
  const chosen = words.map((word) => {
    const service = keepers.find((service) => shown(service) === findService(word)?.name);
    if (service !== undefined) return service;
    throw new Error(
      `Cannot reset "${word}": the services with data are ${keepers.map(shown).join(", ")}`,
    );
  });
  const all = words.length > 0 ? chosen : keepers;
  const notes: string[] = [];
  for (const { name } of all) {
    await stack.restart(name, () => {
      const { note } = clearService(dataDir, name);
      if (note !== undefined) notes.push(note);
    });
  }
  return { names: all.map(shown), notes };
}

function announce(
  { stack: { services }, publish, say }: RunningStack,
  options: StartArguments,
): void {
  const page = consoleUrlOf(services);
  publish(page === undefined ? {} : { console: page });
  if (options.log === "-") {
    for (const { name, displayName = name, endpoints } of services) {
      for (const { url, loginUrl = url } of endpoints) say(`${displayName} runs at ${loginUrl}`);
    }
    return;
  }

  const stopper = isDetached() ? `"${commandLine("stop")}"` : "Ctrl-C";
  console.log(formatForTerminal(summarize(services)));
  console.log(`Data is kept in ${options.dataDir}. ${stopper} stops everything.`);
}

/** Runs the stack that the arguments of `start` describe, and returns the exit code. */
export async function start(options: StartArguments): Promise<number> {
  const { dataDir } = options;
  const password = readPassword(options);
  const selection = await selectServices(options);
  for (const definition of selection.keys()) {
    const reason = definition.whyUnavailable?.();
    if (reason !== undefined) await switchToDeno(reason);
  }
  const services = await loadSelection(selection);
  const explanation = explainDataDir(dataDir);
  if (explanation !== undefined) console.error(explanation);
  return await runStack(
    services,
    { ...options, ...password !== undefined && { password } },
    (running) => ({
      open: () => announce(running, options),
      backup: () => backUpFolder(services, resolve(dataDir)),
      reset: (words) => resetServices(running.stack, dataDir, words),
    }),
  );
}
