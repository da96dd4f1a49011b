/** The commands of our `docker`: those of `cloud/container` that apply to servers, and the usual probes. */
import { join } from "node:path";
import { VERSION } from "../../_internal/cli/command_line.ts";
import type { Group } from "../../_internal/cli/commands.ts";
import {
  ApiClient,
  type Command,
  commandEntries,
  type Commands,
  CONTAINER_COMMANDS,
  copyCommand,
  type Described,
  format,
  IMAGE_COMMANDS,
  inspector,
  NETWORK_COMMANDS,
  pruner,
  SYSTEM_COMMANDS,
  VOLUME_COMMANDS,
} from "../container/commands/internal.ts";
import type { EngineAddress } from "../host/container_spec.ts";
import { dockerHostOf, engineOf } from "./_address.ts";
import { BUILD_COMMAND } from "./_build_command.ts";
import { contextCommands } from "./_context_commands.ts";
import { readTree, writeTree } from "./_local_files.ts";
import { ClientOfAllHosts } from "./_other_hosts.ts";
import { DOCKER_VERSION } from "./_version.ts";

/** Returns a command that shows one object: by a template, or else as lines. */
function report(
  summary: string,
  read: (client: ApiClient) => Promise<Described>,
  describe: (item: Described) => string,
): Command {
  return {
    summary,
    examples: [""],
    flags: { format: { short: "f", hasValue: true } },
    async run(client, flags) {
      const item = await read(client);
      const template = flags.text("format");
      console.log(template === undefined ? describe(item) : format(template, item));
    },
  };
}

const INFO = report(
  "Show what answers in Docker's place.",
  (client) => client.call("GET", "/info"),
  ({ Containers, ContainersRunning, Images, ServerVersion, OperatingSystem, OSType }) =>
    [
      "Server:",
      ` Containers: ${Containers}`,
      `  Running: ${ContainersRunning}`,
      ` Images: ${Images}`,
      ` Server Version: ${ServerVersion}`,
      ` Operating System: ${OperatingSystem}`,
      ` OSType: ${OSType}`,
    ].join("\n"),
);

const VERSIONS = report(
  "Show the version of Docker whose API is served.",
  async (client) => {
    const version = await client.call<Described>("GET", "/version");
    // Templates have Go's name of the field.
    const both = { ...version, APIVersion: version["ApiVersion"] };
    return { Client: both, Server: both };
  },
  (sides) =>
    Object.entries(sides).map(([side, { Version, ApiVersion }]) =>
      `${side}: groundwork ${VERSION}\n Version:     ${Version}\n API version: ${ApiVersion}`
    ).join("\n\n"),
);

function renamed(commands: Commands, names: Readonly<Record<string, string>>): Commands {
  return Object.fromEntries(Object.entries(names).map(([name, old]) => [name, commands[old]!]));
}

const { stats: _stats, export: _export, events, ...OF_CONTAINERS } = CONTAINER_COMMANDS;
const { images, pull, rmi, tag } = IMAGE_COMMANDS;

const CONTAINERS: Commands = {
  ...OF_CONTAINERS,
  run: {
    ...OF_CONTAINERS["run"]!,
    summary: "Create and start a container.",
    examples: ["-d --name db -e POSTGRES_PASSWORD=secret -p 5432:5432 postgres"],
  },
  cp: copyCommand({
    read: (path) => readTree(path),
    write: (folder, entries) => writeTree(entries, (name) => join(folder, name)),
  }),
  fork: {
    summary:
      "Start a copy of a server with its data, on free ports, and print its ID. Docker has no such command.",
    usage: "CONTAINER NAME",
    examples: ["db db-copy"],
    async run(client, flags) {
      const [container, name] = flags.expect(2);
      const path = `/containers/${encodeURIComponent(container!)}/fork`;
      console.log((await client.call<Described>("POST", path, { query: { name } }))["Id"]);
    },
  },
  rename: {
    summary: "Give a container another name.",
    usage: "CONTAINER NAME",
    examples: ["db old-db"],
    run(client, flags) {
      const [container, name] = flags.expect(2);
      const path = `/containers/${encodeURIComponent(container!)}/rename`;
      return client.call("POST", path, { query: { name } });
    },
  },
};

/** The line of `docker --version`. */
export const VERSION_LINE = `Docker version ${DOCKER_VERSION}, build groundwork-${VERSION}`;

/**
 * Returns the table of the commands. They use this engine, whatever the environment says.
 *
 * @param findOthers Returns the engines of other projects, whose containers the commands see too.
 */
export function dockerCommands(
  address: EngineAddress,
  findOthers?: () => Promise<readonly EngineAddress[]>,
): Group<void> {
  const connect = () =>
    findOthers ? new ClientOfAllHosts(address, findOthers) : new ApiClient(engineOf(address));
  const entries = (commands: Commands) =>
    commandEntries(commands, {}, () => Promise.resolve(connect()));
  const group = (summary: string, commands: Commands): Group<void> => ({
    summary,
    commands: entries({ ...commands, ...commands["ls"] && renamed(commands, { list: "ls" }) }),
  });

  return {
    name: "",
    summary: "Docker's commands, on groundwork's own servers.",
    commands: {
      ...entries({ ...CONTAINERS, events: events!, images: images!, pull: pull!, rmi: rmi! }),
      ...entries({ build: BUILD_COMMAND, tag: tag! }),
      ...entries({ info: INFO, version: VERSIONS }),
      container: group("Manage containers.", {
        ...CONTAINERS,
        ls: CONTAINERS["ps"]!,
        prune: pruner("Remove stopped containers", ["containers"]),
      }),
      image: group("Manage images.", {
        ...renamed(IMAGE_COMMANDS, { ls: "images", pull: "pull", rm: "rmi", tag: "tag" }),
        build: BUILD_COMMAND,
        inspect: inspector("postgres", (name) => `/images/${name}/json`),
        prune: pruner("Remove unused images", ["images"]),
      }),
      buildx: group("Build an image.", { build: BUILD_COMMAND }),
      context: group("Show where the engine is.", contextCommands(dockerHostOf(address))),
      network: group("Manage networks.", NETWORK_COMMANDS),
      volume: group("Manage volumes.", VOLUME_COMMANDS),
      system: group("Show the engine, and remove what is unused.", {
        info: INFO,
        ...SYSTEM_COMMANDS,
      }),
    },
    details: "docker compose is groundwork's too. No image is pulled, and no program of one runs.",
  };
}
