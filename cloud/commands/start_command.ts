/** `start`: reads its arguments and its configuration file into containers for a host. */
import { statSync } from "node:fs";
import { join, resolve } from "@std/path";
import { UsageError } from "../../_internal/cli/command_line.ts";
import { commandLine } from "../../_internal/cli/command_name.ts";
import { switchToDeno } from "../../_internal/cli/switch_to_deno.ts";
import { defined } from "../../_internal/defined.ts";
import { isLoopback } from "../../_internal/net/address.ts";
import { isWindows } from "../../_internal/platform.ts";
import { ConsoleAccess } from "../host/console_access.ts";
import { endpointWithLogin, madeUpPassword } from "../host/console_password.ts";
import { bareSpecOf, type ContainerSpec } from "../host/container_spec.ts";
import type { FolderServers } from "../host/folder_servers.ts";
import { describeOtherPorts, listOpenPorts } from "../host/open_ports.ts";
import { runHost, type RunningHost } from "../host/run_host.ts";
import { CATALOG, findService, serviceNamed } from "../services/catalog.ts";
import { CONSOLE, type Selection } from "../services/load_services.ts";
import { choosesLogin } from "../services/login_settings.ts";
import { Access, parsePublicUrl } from "../stack/access.ts";
import type { Command } from "../stack/deletion_gate.ts";
import { consoleUrlOf } from "../stack/defined_service.ts";
import type { ServiceDefinition, Settings } from "../stack/definition.ts";
import { isDetached } from "../stack/detach.ts";
import { shellWord } from "../stack/program.ts";
import type { ResetReport } from "../stack/running.ts";
import type { Endpoint, Service } from "../stack/service.ts";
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

/** Whether the console serves a service, which then has the console's login. */
function isInConsole(definition: ServiceDefinition): boolean {
  return definition === CONSOLE || definition.ports === undefined;
}

/**
 * @param accessOf Returns a service's own rules, if they are not those of the stack.
 * @throws {StackError} For the first container that cannot start.
 */
async function startAll(
  { host, warn }: RunningHost,
  specs: readonly ContainerSpec[],
  dataDir: string,
  accessOf: (definition: ServiceDefinition) => Access | undefined,
): Promise<void> {
  const containers = specs.map((spec) => host.create(spec));
  await host.folders.reserve(
    containers,
    (kind) => defined({ access: accessOf(serviceNamed(kind)) }),
  );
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

async function announce(
  running: RunningHost,
  options: StartArguments,
  addLogin: (endpoint: Endpoint) => Endpoint,
): Promise<void> {
  const { host, publish, say, controlUrl } = running;
  const ports = await listOpenPorts();
  const { services } = host.folders.stack;
  const page = consoleUrlOf(services);
  publish(page === undefined ? {} : { console: page });

  if (options.log === "-") {
    const lines = services.flatMap(({ name, displayName = name, endpoints }) =>
      endpoints.map(addLogin).map(({ url, loginUrl = url }) => `${displayName} runs at ${loginUrl}`)
    );
    for (const line of lines) say(line);
    say(describeOtherPorts(ports, controlUrl(), lines.join("\n")));
    return;
  }

  const stopper = isDetached() ? `"${commandLine("stop")}"` : "Ctrl-C";
  const table = formatForTerminal(
    summarize(services).map((service) => ({
      ...service,
      endpoints: service.endpoints.map(addLogin),
    })),
  );
  console.log(`${table}\n${describeOtherPorts(ports, controlUrl(), table)}`);
  console.log(`Data is kept in ${options.dataDir}. ${stopper} stops everything.`);
}

/** The console reaches each service from within, so it needs a password if any of them has one. */
function choosesAnyLogin(selection: Selection): boolean {
  return [...selection].some(([{ name }, settings]) => choosesLogin(name, settings));
}

/** Whether a service's own settings ask for a password on each of its ports. */
function isClosed(name: string, settings: Settings): boolean {
  if (settings["trust"] || settings["hba"] || settings["anyCredentials"]) return false;
  if (name === "mail") return "users" in settings && "inboxUsers" in settings;
  // The users of a file of definitions are those of AMQP only.
  if (name === "broker") return "users" in settings || "password" in settings;
  return choosesLogin(name, settings);
}

/** Refuses an address that other machines reach, unless each service has a password of its own. */
function refuseOpenServices(selection: Selection, hostname: string): void {
  if (isLoopback(hostname)) return;
  const listening = [...selection].filter(([definition]) => !isInConsole(definition));
  // The console's password is made up only if a service has one.
  const open = (listening.length > 0 ? listening : [...selection])
    .filter(([{ name }, settings]) => !isClosed(name, settings)).map(([{ name }]) => name);
  if (open.length === 0) return;

  throw new UsageError(
    `Cannot listen on ${hostname} without a password for ${open.join(", ")}: ` +
      "pass --password-file FILE, or set GROUNDWORK_PASSWORD.",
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
  const { dataDir, hostname, publicUrl } = options;
  const password = readPassword(options);
  checkPublicUrl(options);
  const selection = await selectServices(options);
  if (password === undefined) refuseOpenServices(selection, hostname);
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
    let consolePassword: string | undefined;
    const addLogin = (endpoint: Endpoint): Endpoint =>
      endpointWithLogin(endpoint, consoleUrlOf(folders.stack.services), consolePassword);
    let isAnnounced = false;
    const makePassword = (): string => {
      const advice = `"${commandLine("status")}" shows it`;
      if (isAnnounced) running.warn(`A service needs a login, so the console does too: ${advice}.`);
      return consolePassword = madeUpPassword(dataDir);
    };
    return {
      addLogin,
      async open(): Promise<void> {
        const place = { hostname, ...defined({ publicUrl }) };
        if (password !== undefined || !selection.has(CONSOLE)) {
          await startAll(running, specs, dataDir, () => undefined);
        } else if (choosesAnyLogin(selection)) {
          consolePassword = madeUpPassword(dataDir);
          const access = new Access({ ...place, password: consolePassword });
          await startAll(running, specs, dataDir, (one) => isInConsole(one) ? access : undefined);
        } else {
          const access = new ConsoleAccess(place, () => folders.stack.services, makePassword);
          await startAll(running, specs, dataDir, (one) => one === CONSOLE ? access : undefined);
          await access.update();
        }

        isAnnounced = true;
        await announce(running, options, addLogin);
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
