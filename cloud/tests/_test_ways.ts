/** The ways of starting servers. Each starts those of all tables at once, in a project of its own. */
import { assert } from "@std/assert";
import { join } from "@std/path";
import { type ChildProcess, execFile, spawn } from "node:child_process";
import { once } from "node:events";
import process from "node:process";
import { createInterface } from "node:readline";
import { promisify } from "node:util";
import { projectWith, type TestProject } from "../compose/_test_project.ts";
import { commandLine } from "../stack/_test_cli.ts";
import { Handle } from "../testing/_test_internal.ts";
import {
  type Container,
  type NamedService,
  Refusal,
  type Server,
  type ServerTable,
  type Setup,
  type WayName,
} from "./_test_table.ts";

/** The running servers of a way. */
export interface Servers {
  /** Returns the server of a setup. */
  get(name: string): Server;
  /** Stops the servers, and returns their log. */
  stop(): Promise<string>;
}

export interface Way {
  readonly name: WayName;
  /** Whether its servers are installed programs, which are not asked what only ours can have. */
  readonly isInstalled?: boolean;
  /** The servers that it has; all by default. */
  readonly servers?: readonly ServerTable["server"][];
  /** The only servers that it starts outside a soak run; all that it has by default. */
  readonly quickServers?: readonly ServerTable["server"][];
  /** The only servers whose forks are checked outside a soak run; all by default. */
  readonly quickForks?: readonly ServerTable["server"][];
  start(project: Project): Promise<Servers>;
}

type Descriptor = ReturnType<typeof Handle.descriptorOf>;
/** The ports on this machine, by those in a container. */
type Ports = ReadonlyMap<number, number>;
/** Runs a subcommand, such as `ps` of `docker compose`, and returns its standard output. */
type Subcommand = (...words: string[]) => Promise<string>;

const GROUNDWORK = new URL("../groundwork.ts", import.meta.url).href;
const HELPER_PROGRAM = new URL("./_test_helper_program.ts", import.meta.url).href;
const VARIABLES_FILE = "variables.sh";
/** The command of a run. It leaves its variables in a file, and ends with its input. */
const TEST_COMMAND = [
  "sh",
  "-c",
  `export -p > ${VARIABLES_FILE}; echo "$GROUNDWORK_TEST_SERVICES"; exec cat`,
];
/** The folder of the `groundwork.yaml` that has the servers without an image. */
const STACK_FOLDER = "stack";

function isContainer(commands: Setup["commands"]): commands is Container {
  return "image" in commands;
}

/** A folder with the files of some tables. Its disposal ends all that was started in it. */
export class Project implements AsyncDisposable {
  readonly setups: ReadonlyMap<string, Setup>;
  readonly named: NamedService[] = [];
  readonly folder: TestProject;
  readonly #resources = new AsyncDisposableStack();

  constructor(tables: readonly ServerTable[]) {
    this.setups = new Map(tables.flatMap(({ setups }) => Object.entries(setups)));
    const containers: Record<string, Container> = {};
    for (const [name, { commands }] of this.setups) {
      if (isContainer(commands)) containers[name] = commands;
      else this.named.push(commands);
    }
    const stack = this.named.map(({ service, settings }) => [service, { ...settings, port: 0 }]);

    this.folder = this.#resources.use(projectWith({
      ...Object.assign({}, ...tables.map(({ files }) => files)),
      "compose.yaml": JSON.stringify({ name: "ways", services: containers }),
      [`${STACK_FOLDER}/groundwork.yaml`]: JSON.stringify({ services: Object.fromEntries(stack) }),
    }));
  }

  /** Returns the ports of a setup's container, of which a server without an image has none. */
  targetsOf(name: string): readonly number[] {
    const { commands } = this.setups.get(name)!;
    return isContainer(commands) ? commands.ports : [];
  }

  /** Returns the words by which `run` starts the servers without an image. */
  namedWords(): string[] {
    return this.named.flatMap(({ service, settings }) => [
      service,
      ...Object.entries(settings).map(([name, value]) => `--${service}-${name}=${value}`),
    ]);
  }

  /** Starts a program that prints its servers in memory as a line of JSON, and ends with its input. */
  async hold(args: readonly string[]): Promise<Servers> {
    const env = { ...process.env, NO_COLOR: "1" };
    const child = spawn(Deno.execPath(), args, { cwd: this.folder.path, env });
    const stop = stopperOf(child);
    this.#resources.defer(async () => void await stop());

    const lines = createInterface({ input: child.stdout! });
    const [line] = await Promise.race([once(lines, "line"), once(lines, "close")]);
    assert(line !== undefined, line ?? await stop());

    const descriptors = Object.entries<Descriptor>(JSON.parse(line || "{}"));
    const get = (name: string): Server => {
      const [, found] = descriptors.find(([key, { compose }]) =>
        (compose?.service ?? key) === name
      )!;
      return serverInMemory(new Handle(found), this.targetsOf(name));
    };
    return { get, stop };
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.#resources.disposeAsync();
  }
}

/** Returns the function that ends a child's input, and then returns all that it has printed. */
function stopperOf(child: ChildProcess): () => Promise<string> {
  let output = "";
  for (const stream of [child.stdout!, child.stderr!]) stream.on("data", (text) => output += text);
  const closed = once(child, "close");

  return async () => {
    if (child.stdin!.writable) child.stdin!.end();
    await closed;
    return output;
  };
}

function serverInMemory(handle: Handle, [main]: readonly number[]): Server {
  const { port, secondPort = port } = Handle.descriptorOf(handle);
  return {
    port: (target = main) => target === main ? port : secondPort,
    fork: async () => serverInMemory(await handle.fork() as Handle, main ? [main] : []),
    async advanceTime(durationMs) {
      await handle.advanceTime(durationMs);
      return { [Symbol.asyncDispose]: () => handle.reset() };
    },
  };
}

/** Returns the `advanceTime()` of a command that has no `--time`. It is asked once, to see that. */
function refusingTime({ folder }: Project, words: readonly string[]): Server["advanceTime"] {
  let outcome: ReturnType<TestProject["gw"]> | undefined;
  return async () => {
    const { code, stderr } = await (outcome ??= folder.gw(words));
    assert(code === 2, `groundwork ${words.join(" ")} is no longer a usage error`);
    throw new Refusal(stderr.replace(/\s+(?:See|Did you) .*/s, ""));
  };
}

/** Runs our `docker`, with the variables that lead to it. */
async function docker({ folder }: Project, ...words: string[]): Promise<string> {
  const args = ["-c", `. ./${VARIABLES_FILE}; exec docker "$@"`, "sh", ...words];
  return (await promisify(execFile)("sh", args, { cwd: folder.path })).stdout;
}

function portOf(url: string): number {
  return Number(new URL(url.trim()).port);
}

/** Returns the function that finds a running container of the Compose file by its service. */
async function findContainers(
  project: Project,
  compose: Subcommand,
  advanceTime: Server["advanceTime"],
): Promise<Servers["get"]> {
  const portsByService = new Map<string, Ports>();
  for (const line of (await compose("ps", "--format", "json")).trim().split("\n")) {
    const { Service, Publishers } = JSON.parse(line);
    const pairs = Publishers.map((port: Record<string, number>) => [
      port["TargetPort"],
      port["PublishedPort"],
    ]);
    portsByService.set(Service, new Map(pairs));
  }

  async function portsOfFork(service: string): Promise<Ports> {
    const [main, ...others] = project.targetsOf(service);
    const name = `${service}-fork`;
    const url = await compose("fork", service, name);
    if (others.length === 0) return new Map([[main!, portOf(url)]]);

    const lines = (await docker(project, "port", name)).matchAll(
      /^(?<target>\d+).*:(?<port>\d+)$/gm,
    );
    return new Map(lines.map(({ groups }) => [Number(groups!["target"]), Number(groups!["port"])]));
  }

  function serverOf(service: string, ports: Ports): Server {
    return {
      port: (target = project.targetsOf(service)[0]!) => ports.get(target)!,
      fork: async () => serverOf(service, await portsOfFork(service)),
      advanceTime,
    };
  }

  return (service) => serverOf(service, portsByService.get(service)!);
}

/** A run takes either a Compose file or names, so the servers without an image get an enclosing one. */
function startRun(project: Project, flags: readonly string[]): Promise<Servers> {
  const inner = commandLine(["run", ...flags, "--compose", "--", ...TEST_COMMAND], GROUNDWORK);
  if (project.named.length === 0) return project.hold(inner);

  const outer = ["run", ...project.namedWords(), "--", Deno.execPath(), ...inner];
  return project.hold(commandLine(outer, GROUNDWORK));
}

/** The servers without an image are named beside `--docker`, and so are in memory. */
async function startDockerRun(project: Project, flags: readonly string[]): Promise<Servers> {
  const words = ["run", ...flags, "--docker", ...project.namedWords(), "--", ...TEST_COMMAND];
  const run = await project.hold(commandLine(words, GROUNDWORK));
  const compose: Subcommand = (...words) => docker(project, "compose", ...words);
  await compose("up", "--detach");

  const advanceTime = refusingTime(project, ["run", "--docker", "--time=now", "--", "true"]);
  const container = await findContainers(project, compose, advanceTime);
  return {
    get: (name) =>
      project.targetsOf(name).length > 0 ? container(name) : { ...run.get(name), advanceTime },
    async stop() {
      await compose("stop");
      return await compose("logs") + await run.stop();
    },
  };
}

/** Returns once the log is being followed. It cannot be had after the last container has stopped. */
async function followLog(folder: TestProject): Promise<{ log: Promise<string> }> {
  const child = folder.spawn("compose logs --follow");
  const [start, all] = child.stdout.tee();
  const ended = Promise.all([child.stdin.close(), child.stderr.cancel(), child.status]);
  const log = Promise.all([new Response(all).text(), ended]).then(([text]) => text);

  const reader = start.getReader();
  await reader.read();
  void reader.cancel();
  return { log };
}

/** `start` stands in for `up` where a server has no image. Both keep their data in folders. */
async function startUp(project: Project, flags: readonly string[]): Promise<Servers> {
  const { folder, named } = project;
  const compose: Subcommand = (...words) => folder.ok(["compose", ...words]);
  const stack: Subcommand = (...words) => folder.ok(words, STACK_FOLDER);
  await folder.ok(["up", "--detach", ...flags]);
  await Deno.writeTextFile(join(folder.path, VARIABLES_FILE), await folder.ok("env --docker"));
  const { log } = await followLog(folder);
  const started = named.length > 0 ? await stack("start", "--detach") : "";

  const advanceTime = refusingTime(project, ["up", "--detach", "--time=now"]);
  const container = await findContainers(project, compose, advanceTime);
  const serviceAt = (name: string, url: string): Server => ({
    port: () => portOf(url),
    fork: async () => serviceAt(name, await stack("fork", name, `${name}-fork`)),
    advanceTime,
  });

  return {
    get: (name) =>
      project.targetsOf(name).length > 0
        ? container(name)
        : serviceAt(name, /http:\S+/.exec(started)![0]),
    async stop() {
      await compose("stop");
      return await log;
    },
  };
}

/** The helpers run in a program of their own, whose output is then their log. */
function startHelpers(project: Project): Promise<Servers> {
  const calls = [...project.setups].map(([name, { helper }]) => [name, helper]);
  return project.hold(commandLine([JSON.stringify(Object.fromEntries(calls))], HELPER_PROGRAM));
}

/** The table names one version of each server, and holds for all. */
const REAL = "--real=any";
const INSTALLED = { isInstalled: true, servers: ["postgres", "redis"] } as const;

export const WAYS: readonly Way[] = [
  { name: "run", start: (project) => startRun(project, []) },
  {
    name: "run --docker",
    // `up` makes containers and their forks by the same code. Deno KV is the one without an image.
    quickServers: ["postgres", "redis", "denokv"],
    quickForks: ["postgres"],
    start: (project) => startDockerRun(project, []),
  },
  { name: "up", start: (project) => startUp(project, []) },
  // The forks of `run` are made by the same code.
  { name: "helper", quickForks: ["postgres"], start: startHelpers },
  { ...INSTALLED, name: "run --real", start: (project) => startRun(project, [REAL]) },
  {
    ...INSTALLED,
    name: "run --real --docker",
    start: (project) => startDockerRun(project, [REAL]),
  },
];
