/** `start`: reads its arguments and its configuration file into containers for a host. */
import { statSync } from "node:fs";
import { join, resolve } from "@std/path";
import { UsageError } from "../../_internal/cli/command_line.ts";
import { commandLine } from "../../_internal/cli/command_name.ts";
import { switchToDeno } from "../../_internal/cli/switch_to_deno.ts";
import { defined } from "../../_internal/defined.ts";
import { isWindows } from "../../_internal/platform.ts";
import { bareSpecOf, type ContainerSpec } from "../host/container_spec.ts";
import type { FolderServers } from "../host/folder_servers.ts";
import { describeOtherPorts, listOpenPorts } from "../host/open_ports.ts";
import { runHost, type RunningHost } from "../host/run_host.ts";
import { CATALOG, findService } from "../services/catalog.ts";
import { CONSOLE, type Selection } from "../services/load_services.ts";
import { choosesLogin } from "../services/login_settings.ts";
import { parsePublicUrl } from "../stack/access.ts";
import type { Command } from "../stack/deletion_gate.ts";
import { consoleUrlOf } from "../stack/defined_service.ts";
import type { ServiceDefinition, Settings } from "../stack/definition.ts";
import { isDetached } from "../stack/detach.ts";
import { shellWord } from "../stack/program.ts";
import type { ResetReport } from "../stack/running.ts";
import type { Service } from "../stack/service.ts";
import { formatForTerminal, summarize } from "../stack/services_table.ts";
import { StackError } from "../stack/stack.ts";
import { explainDataDir, FORKS_FOLDER } from "../stack/stack_folder.ts";
import { readPassword } from "./read_password.ts";
import { selectServices } from "./_selection.ts";
import type { StartArguments } from "./start_arguments.ts";

function specOf({ name, thread }: ServiceDefinition, settings: Settings): ContainerSpec {
  return {
    ...bareSpecOf(name),
    server: {
      kind: name,
      settings,
      storage: { type: "stack", name, subpath: "" },
      targets: {},
      moreTargets: {},
      mainPort: "",
      isLight: thread === undefined,
      links: [],
    },
  };
}

/** A folder keeps the mode that it was created with, which may not be private. */
function isExposed(dataDir: string, services: readonly Service[]): boolean {
  const isOpen = (path: string) =>
    ((statSync(path, { throwIfNoEntry: false })?.mode ?? 0) & 0o001) !== 0;
  return !isWindows() && isOpen(dataDir) &&
    services.some(({ name }) => isOpen(join(dataDir, name)));
}

/** @throws {StackError} For the first container that cannot start. */
async function startAll(
  { host, warn }: RunningHost,
  specs: readonly ContainerSpec[],
  dataDir: string,
): Promise<void> {
  const containers = specs.map((spec) => host.create(spec));
  await host.folders.reserve(containers);
  if (isExposed(dataDir, host.folders.stack.services)) {
    const remedy = `chmod go= ${shellWord(dataDir)}`;
    warn(`Warning: other users of this machine can read the data. Run: ${remedy}`);
  }

  for (const container of containers) {
    await container.start().catch((cause) => {
      throw new StackError(container.spec.name, cause);
    });
  }
  // Those of a stack that was killed, and those that `undo` has brought back.
  for (const container of containers) await host.resumeForks(container, warn);
}

/** Deletes the data of some services, or of all, and starts them anew. */
async function resetServices(
  folders: FolderServers,
  dataDir: string,
  words: readonly string[],
  command: Command,
): Promise<ResetReport> {
  const keepers = folders.stack.services.filter(({ backup }) => backup);
  const shown = ({ name, displayName = name }: Service) => displayName;
  const chosen = words.map((word) => {
    const service = keepers.find((service) => shown(service) === findService(word)?.name);
    if (service !== undefined) return service;
    throw new Error(
      `Cannot reset "${word}": the services with data are ${keepers.map(shown).join(", ")}`,
    );
  });
  const all = words.length > 0 ? chosen : keepers;

  const { checkRoomToClear, clearService } = await import("./ownership.ts");
  checkRoomToClear(dataDir, all.map(({ name }) => name), command);
  const notes: string[] = [];
  for (const service of all) {
    // Unlike a container's restart, this one goes on trying if a first-start script fails.
    await folders.stack.restart(service.name, () => {
      notes.push(...clearService(dataDir, service.name, command).notes);
    });
    // The console may have stopped it.
    await folders.find(shown(service))!.start();
  }
  return { names: all.map(shown), notes };
}

async function announce(running: RunningHost, options: StartArguments): Promise<void> {
  const { host, publish, say, controlUrl } = running;
  const ports = await listOpenPorts();
  const { services } = host.folders.stack;
  const page = consoleUrlOf(services);
  publish(page === undefined ? {} : { console: page });

  if (options.log === "-") {
    const lines = services.flatMap(({ name, displayName = name, endpoints }) =>
      endpoints.map(({ url, loginUrl = url }) => `${displayName} runs at ${loginUrl}`)
    );
    for (const line of lines) say(line);
    say(describeOtherPorts(ports, controlUrl(), lines.join("\n")));
    return;
  }

  const stopper = isDetached() ? `"${commandLine("stop")}"` : "Ctrl-C";
  const table = formatForTerminal(summarize(services));
  console.log(`${table}\n${describeOtherPorts(ports, controlUrl(), table)}`);
  console.log(`Data is kept in ${options.dataDir}. ${stopper} stops everything.`);
}

/** The console reaches each service from within, and so needs none of their passwords. */
function warnOfOpenConsole({ warn }: RunningHost, selection: Selection): void {
  const guarded = [...selection].filter(([{ name }, settings]) => choosesLogin(name, settings));
  if (!selection.has(CONSOLE) || guarded.length === 0) return;

  const names = guarded.map(([{ name }]) => name).join(", ");
  warn(
    `Warning: the console has no login, and bypasses the password of ${names}. ` +
      "GROUNDWORK_PASSWORD sets one password for the console and all services.",
  );
}

/** The stack would refuse it too, but only after notes on the services, which hide the mistake. */
function checkPublicUrl({ publicUrl }: StartArguments): void {
  try {
    if (publicUrl !== undefined) parsePublicUrl(publicUrl);
  } catch (error) {
    throw new UsageError((error as Error).message);
  }
}

/** Runs the stack that the arguments of `start` describe, and returns the exit code. */
export async function start(options: StartArguments): Promise<number> {
  const { dataDir } = options;
  const password = readPassword(options);
  checkPublicUrl(options);
  const selection = await selectServices(options);
  for (const definition of selection.keys()) {
    const reason = definition.whyUnavailable?.();
    if (reason !== undefined) await switchToDeno(reason);
  }
  const specs = CATALOG.filter((definition) => selection.has(definition))
    .map((definition) => specOf(definition, selection.get(definition)!));

  const explanation = explainDataDir(dataDir);
  if (explanation !== undefined) console.error(explanation);

  const scratchDir = resolve(dataDir, FORKS_FOLDER);
  return await runHost({ ...options, ...defined({ password }), scratchDir }, (running) => {
    const { folders } = running.host;
    return {
      async open(): Promise<void> {
        await startAll(running, specs, dataDir);
        if (password === undefined) warnOfOpenConsole(running, selection);
        await announce(running, options);
      },
      async backup(): Promise<ReadableStream<Uint8Array<ArrayBuffer>>> {
        const { backUpFolder } = await import("./_back_up_folder.ts");
        return await backUpFolder(folders.stack.services, resolve(dataDir));
      },
      reset: (words, command) => resetServices(folders, dataDir, words, command),
      async undo(name, command): Promise<string[]> {
        const { undoServices } = await import("./undo_services.ts");
        return await undoServices(dataDir, name, command, running.host);
      },
    };
  });
}
