/** Runs Compose's commands in this process, on a host that starts nothing and notes what it is asked. */
import { join } from "@std/path";
import process from "node:process";
import { runCommands } from "../../_internal/cli/run_commands.ts";
import { systemClock } from "../../_internal/time.ts";
import { COMMANDS as SHORT_FORMS } from "../cli.ts";
import { runProgram } from "../docker/compose_cli.ts";
import type { ContainerSpec } from "../host/container_spec.ts";
import { ProjectServer } from "../host/project_channel.ts";
import type {
  Caller,
  ContainerView,
  ProjectOperations,
  Selection,
} from "../host/project_operations.ts";
import { OWN_BUILD } from "../stack/other_build.ts";
import { FolderLock, type RunningInfo } from "../stack/running.ts";
import { override } from "../testing/projects.ts";
import { folderWith } from "../testing/_test_folder.ts";

/** The port on this machine of a server that publishes none. Nothing listens there. */
const FREE_PORT = 40_000;

export interface Outcome {
  code: number;
  stdout: string;
  stderr: string;
}

/** Runs a step, and returns what it has printed. */
export async function captured(run: () => Promise<number>): Promise<Outcome> {
  const printed = { stdout: "", stderr: "" };
  const { log, error } = console;
  const writes = { stdout: process.stdout.write, stderr: process.stderr.write };
  console.log = (line) => void (printed.stdout += `${line}\n`);
  console.error = (line) => void (printed.stderr += `${line}\n`);
  for (const name of ["stdout", "stderr"] as const) {
    process[name].write = (chunk: unknown, done?: unknown) => {
      printed[name] += `${chunk}`;
      if (typeof done === "function") done();
      return true;
    };
  }

  try {
    const code = await run();
    return { code, stdout: printed.stdout.trimEnd(), stderr: printed.stderr.trimEnd() };
  } finally {
    Object.assign(console, { log, error });
    process.stdout.write = writes.stdout;
    process.stderr.write = writes.stderr;
  }
}

/** Runs `groundwork compose`. A list keeps the spaces in its words. */
export function compose(words: string | string[]): Promise<Outcome> {
  return captured(() => runProgram(typeof words === "string" ? words.split(" ") : words));
}

/** Runs a short form, such as `groundwork up`. */
export function groundwork(words: string | string[]): Promise<Outcome> {
  const list = typeof words === "string" ? words.split(" ") : words;
  return captured(() => runCommands(SHORT_FORMS, list, undefined));
}

/** Writes files into a new folder, which is the current one until its disposal. */
export function enterFolder(files: Record<string, string>): Disposable & { path: string } {
  const before = Deno.cwd();
  const folder = folderWith(files);
  Deno.chdir(folder.path);
  const restore = override(process.env, { GROUNDWORK_HOME: join(Deno.cwd(), ".home") });
  return {
    path: Deno.cwd(),
    [Symbol.dispose]() {
      restore();
      Deno.chdir(before);
      folder[Symbol.dispose]();
    },
  };
}

/** Has a project's folder say that a stack runs on it, until the disposal. */
export async function pretendRunning(
  project: string,
  info: Partial<RunningInfo>,
): Promise<FolderLock> {
  const lock = (await FolderLock.take(join(".groundwork", project)))!;
  lock.publish({
    pid: Deno.pid,
    build: OWN_BUILD,
    startedAt: "",
    control: "",
    token: "",
    ...info,
  });
  return lock;
}

function viewOf(spec: ContainerSpec, isStarted: boolean): ContainerView {
  const ports = spec.published.map(({ target, port }) => ({ target, port: port || FREE_PORT }));
  const url = `fake://${ports[0]?.port ?? FREE_PORT}`;
  const nowMs = systemClock.now();
  return {
    id: spec.name.padEnd(16, "0"),
    spec,
    createdMs: nowMs,
    startedMs: nowMs,
    exitCode: 0,
    state: !isStarted ? "created" : spec.server ? "running" : "exited",
    ports,
    endpoints: spec.server && !spec.server.joins ? [{ label: "main", url }] : [],
  };
}

export class FakeHost {
  /** The containers, by their services. */
  readonly views = new Map<string, ContainerView>();
  #requests = new Map<string, unknown>();

  /** A test may replace any of these. */
  readonly operations: ProjectOperations = {
    list: () => Promise.resolve([...this.views.values()]),
    up: ({ specs, starts, forced }, caller) => {
      for (const spec of specs) {
        this.views.set(spec.service!, viewOf(spec, starts));
        const word = forced.includes(spec.service!) ? "Recreated" : "Created";
        caller.tell({ type: "change", name: spec.name, word });
      }
      return Promise.resolve();
    },
    start: (request, caller) => this.#change(request, caller, "running", "Started"),
    restart: (request, caller) => this.#change(request, caller, "running", "Started"),
    stop: (request, caller) => this.#change(request, caller, "exited", "Stopped"),
    kill: (request, caller) => this.#change(request, caller, "exited", "Killed"),
    pause: () => Promise.resolve(),
    remove: async (request, caller) => {
      await this.operations.stop(request, caller);
      for (const service of request.services) this.views.delete(service);
      return request.volumesOf.filter((service) => service in request.storages);
    },
    reset: ({ services }) => Promise.resolve(services.filter((name) => this.views.has(name))),
    undo: () => Promise.resolve([]),
    logs: ({ services }, { tell }) => {
      for (const service of services) {
        tell({ type: "output", service, stream: "stdout", text: "ready", timeMs: 0 });
      }
      return Promise.resolve(services.find((name) => this.views.get(name)?.state === "exited"));
    },
    surroundings: ({ service }) => {
      const { spec } = this.views.get(service)!;
      return Promise.resolve({ ...spec, self: { hostnames: [], ports: [] }, peers: [] });
    },
    engine: () => Promise.resolve({ path: "fake" }),
    fork: ({ service }) => Promise.resolve(this.views.get(service)!),
    peers: () => Promise.resolve([]),
    console: ({ isWanted }) => Promise.resolve(isWanted ? "fake://console" : undefined),
  };

  #change(
    { services }: Selection,
    caller: Caller,
    state: ContainerView["state"],
    word: string,
  ): Promise<void> {
    for (const service of services) {
      const view = this.views.get(service);
      if (view === undefined || view.state === "exited" && state === "exited") continue;
      this.update(service, { state });
      caller.tell({ type: "change", name: view.spec.name, word });
    }
    return Promise.resolve();
  }

  update(service: string, changes: Partial<ContainerView>): void {
    this.views.set(service, { ...this.views.get(service)!, ...changes });
  }

  /** Returns the latest request of an operation, and forgets it. */
  take<Method extends keyof ProjectOperations>(
    method: Method,
  ): Parameters<ProjectOperations[Method]>[0] | undefined {
    const request = this.#requests.get(method);
    this.#requests.delete(method);
    return request as Parameters<ProjectOperations[Method]>[0] | undefined;
  }

  /** Offers the operations on a free port. */
  serve(onRelease?: () => boolean): Promise<ProjectServer> {
    const methods = Object.keys(this.operations) as (keyof ProjectOperations)[];
    const noting = methods.map((method) => [method, (request: never, caller: Caller) => {
      this.#requests.set(method, request);
      return this.operations[method](request, caller);
    }]);
    return ProjectServer.start(Object.fromEntries(noting), onRelease);
  }
}

/** Enters the project `shop` with this `compose.yaml`, whose stack is a fake host. */
export async function enterShop(
  text: string,
  files: Record<string, string> = {},
): Promise<FakeHost & AsyncDisposable> {
  const folder = enterFolder({ "compose.yaml": `name: shop\n${text}`, ...files });
  const host = new FakeHost();
  const server = await host.serve();
  const paths = [join(folder.path, "compose.yaml")];
  const lock = await pretendRunning("shop", {
    compose: { paths, services: [], env: {}, host: server.address },
  });
  return Object.assign(host, {
    async [Symbol.asyncDispose]() {
      using _folder = folder;
      using _lock = lock;
      await server.close();
    },
  });
}

/** Two servers, a set-up container, an application, and a server in a profile. */
export const SHOP = `services:
  db: { image: "redis:7", ports: ["15000:6379"] }
  cache:
    image: "redis:7"
    ports: ["15001:6379"]
    depends_on: { db: { restart: true } }
  seed: { image: alpine, command: echo seeded, depends_on: [db] }
  app: { build: ., image: redis, ports: ["8080:80"] }
  spare: { image: "redis:7", ports: ["15002:6379"], profiles: [extra] }
`;
