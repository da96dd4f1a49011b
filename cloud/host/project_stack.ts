/** The process that runs the containers of a project, on its folder. */
import { existsSync } from "node:fs";
import { basename, dirname, join, parse } from "node:path";
import process from "node:process";
import { isDiskFull } from "../../_internal/disk/disk_full.ts";
import { messageOf } from "../../_internal/message_of.ts";
import { systemClock } from "../../_internal/time.ts";
import { checkoutAt } from "../stack/checkout.ts";
import type { Command } from "../stack/deletion_gate.ts";
import { isDetached, releaseFreeMemory } from "../stack/detach.ts";
import type { ResetReport } from "../stack/running.ts";
import type { Endpoint } from "../stack/service.ts";
import { HOME_VARIABLE, userProjectsFolder } from "../stack/user_folder.ts";
import { type ContainerSpec, type EngineAddress, HOSTNAME } from "./container_spec.ts";
import { withDiskAdvice } from "./disk_advice.ts";
import type { Host } from "./host.ts";
import { ProjectServer } from "./project_channel.ts";
import { ProjectConsole } from "./_project_console.ts";
import { readOrigin } from "./project_index.ts";
import type { ProjectOperations } from "./project_operations.ts";
import { Projects } from "./projects.ts";
import { runHost, type RunningHost, type Tenant } from "./run_host.ts";
import { secondPortOf } from "./second_port.ts";
import { type OwnPorts, variablesOf } from "./variables.ts";

/** A command that runs in the stack's own process, which ends with it. The signal asks it to end. */
export type Attendant = (operations: ProjectOperations, signal: AbortSignal) => Promise<number>;

/** Docker's Engine API, while it listens. */
export interface ServedApi extends AsyncDisposable {
  readonly address: EngineAddress;
}

/** Serves the Engine API for a host. `warn` takes lines for the user. */
export type ServeEngine = (host: Host, warn: (line: string) => void) => Promise<ServedApi>;

/** How long a stack in the background waits for the command that has started it. */
const FIRST_CLIENT_MS = 10_000;

/** Returns the file that clients of the Engine API need. A pipe of Windows has none. */
function fileOf(address: EngineAddress): string | undefined {
  if ("certificates" in address) return join(address.certificates, "key.pem");
  return address.path.startsWith("/") ? address.path : undefined;
}

/** The host of a project, as the tenant of its stack. */
class ProjectTenant implements Tenant {
  readonly #running: RunningHost;
  readonly #host: Host;
  readonly #folder: string;
  readonly #project: string;
  readonly #startedIn = process.cwd();
  readonly #serveEngine: ServeEngine;
  readonly #attend: Attendant | undefined;
  readonly #console: ProjectConsole;
  readonly #operations: Projects;
  #server: ProjectServer | undefined;
  #api: Promise<ServedApi> | undefined;
  #paths: readonly string[];
  #isEnding = false;

  constructor(running: RunningHost, folder: string, serveEngine: ServeEngine, attend?: Attendant) {
    const { host } = running;
    this.#running = running;
    this.#host = host;
    this.#folder = folder;
    this.#project = basename(folder);
    this.#paths = readOrigin(folder).paths;
    this.#serveEngine = serveEngine;
    this.#attend = attend;
    this.#console = new ProjectConsole(host, (service, action) => {
      const project = this.#specs().find((spec) => spec.service === service)!.project!;
      return this.#operations[action]({ project, services: [service] }, {
        tell() {},
        signal: running.signal,
      });
    });
    this.#operations = new Projects(host, {
      console: async ({ isWanted, password }) => {
        if (isWanted) await this.#console.show(password);
        this.#publish();
        return this.#console.loginUrl;
      },
      engine: () => this.#engineAddress(),
      beforeChange: (specs) => this.#chooseWorkingFolder(specs),
      afterChange: async (paths) => {
        this.#paths = paths ?? this.#paths;
        if (this.#isEnding) return;
        await this.#console.update().catch((error) => this.tell(messageOf(error)));
        this.#publishIfPossible();
        // It is `up` that loads the servers' code.
        if (paths !== undefined && isDetached()) releaseFreeMemory();
      },
    });
  }

  async open(): Promise<void> {
    this.#chooseWorkingFolder([]);
    this.#server = await ProjectServer.start(this.#operations, () => this.#endIfIdle());
    this.#host.folders.onRestore = () => this.#publishIfPossible();
    this.#publish();
    if (this.#attend !== undefined) {
      return this.#running.end(await this.#attend(this.#operations, this.#running.signal));
    }

    // A container that has just ended is still active when the host tells of it.
    const checkSoon = (delayMs: number) =>
      systemClock.after(delayMs, () => this.#endIfIdle()).unref();
    this.#host.follow((_, action) => action === "die" && checkSoon(0));
    checkSoon(FIRST_CLIENT_MS);
  }

  tell(line: string): void {
    this.#server?.tellAll(line);
  }

  addLogin(endpoint: Endpoint): Endpoint {
    return this.#console.addLogin(endpoint);
  }

  backup(): Promise<never> {
    return Promise.reject(
      new Error("backups hold the services of start, not those of a Compose file"),
    );
  }

  async reset(words: readonly string[], command: Command): Promise<ResetReport> {
    const known = this.#specs().filter(({ server }) => server).map(({ service }) => service!);
    const unknown = words.find((word) => !known.includes(word));
    if (unknown !== undefined) {
      throw new Error(`Cannot reset "${unknown}": the services with data are ${known.join(", ")}`);
    }
    const services = words.length > 0 ? words : known;

    // The command has named this folder, and so all checkouts of the project.
    const confirmed = readOrigin(this.#folder).folders;
    // The servers have the mounts of the latest `up`, so it is for that checkout to undo this.
    const project = this.#project;
    const checkout = confirmed[0] === undefined ? undefined : checkoutAt(confirmed[0], project);

    const notes: string[] = [];
    const names = await this.#operations.reset(
      { project, services, storages: {}, confirmed, command: { ...command, project, checkout } },
      {
        tell: (event) => event.type === "note" && notes.push(event.text),
        signal: this.#running.signal,
      },
    );
    return { names, notes };
  }

  async close(): Promise<void> {
    this.#isEnding = true;
    await (await this.#api?.catch(() => undefined))?.[Symbol.asyncDispose]();
    await Promise.all([this.#server?.close(), this.#host.close()]);
  }

  /**
   * The host outlives checkouts. No thread starts in a deleted folder, and Windows deletes no folder that a
   * process is in. So it stays only for its own command, and for init scripts on this machine's shell.
   */
  #chooseWorkingFolder(coming: readonly ContainerSpec[]): void {
    if (dirname(this.#folder) !== userProjectsFolder()) return;
    const mustStay = this.#attend !== undefined ||
      [...coming, ...this.#specs()].some(({ server }) => server?.settings["allowShell"]);
    if (process.env[HOME_VARIABLE]) process.env[HOME_VARIABLE] = dirname(dirname(this.#folder));
    process.chdir(
      mustStay && existsSync(this.#startedIn) ? this.#startedIn : parse(this.#folder).root,
    );
  }

  /** macOS and systemd delete temporary files after some days, so the socket may have to be made anew. */
  async #engineAddress(): Promise<EngineAddress> {
    const served = this.#api ??= this.#serveApi();
    const api = await served;
    const file = fileOf(api.address);
    if (file === undefined || existsSync(file)) return api.address;

    if (this.#api === served) {
      this.#api = Promise.resolve(api[Symbol.asyncDispose]()).then(() => this.#serveApi());
    }
    return (await this.#api!).address;
  }

  async #serveApi(): Promise<ServedApi> {
    const api = await this.#serveEngine(this.#host, (line) => this.tell(line));
    this.#host.follow(() => this.#publishIfPossible());
    return api;
  }

  #specs(): ContainerSpec[] {
    return this.#host.containers().map(({ spec }) => spec).filter(({ compose }) => compose)
      .sort((a, b) => a.compose!.position - b.compose!.position);
  }

  #endIfIdle(): boolean {
    const isUsed = this.#server!.hasClients || this.#console.isWaiting || !this.#host.isIdle;
    if (this.#attend === undefined && !isUsed) {
      this.#running.end(0);
    }
    return this.#running.signal.aborted;
  }

  /** `down --volumes` must work on a full disk, since it makes room. */
  #publishIfPossible(): void {
    try {
      this.#publish();
    } catch (error) {
      if (!isDiskFull(error)) throw error;
    }
  }

  #publish(): void {
    if (this.#isEnding) return;
    const ports = new Map<ContainerSpec, OwnPorts>();
    for (const spec of this.#specs()) {
      const { name, server } = spec;
      if (server === undefined || server.joins !== undefined) continue;
      const container = this.#host.find(name)!;
      const port = container.findPort(server.targets[server.mainPort]!);
      const member = this.#host.folders.memberOf(container);
      if (port === undefined || !member) continue;
      const second = secondPortOf(server);
      ports.set({ ...spec, server: member.server }, [
        port,
        second && container.findPort(second.target),
      ]);
    }

    const { url } = this.#console;
    this.#running.publish({
      ...url !== undefined && { console: url },
      compose: {
        paths: this.#paths,
        services: this.#specs().map(({ service }) => service!),
        ports: this.#host.containers().flatMap(({ ports }) => ports.map(({ port }) => port)),
        env: variablesOf(ports),
        host: this.#server!.address,
      },
    });
  }
}

/**
 * Runs the stack of a project, and returns the exit code. Without an attendant it is empty at first, takes
 * commands from other processes, and ends once nothing runs in it.
 */
export function runProjectStack(
  folder: string,
  serveEngine: ServeEngine,
  attend?: Attendant,
): Promise<number> {
  // Two commands may each start a stack in the background. Both then use the one that has won.
  const options = { hostname: HOSTNAME, dataDir: folder, mayBeTaken: isDetached() };
  const run = () =>
    runHost(options, (running) => new ProjectTenant(running, folder, serveEngine, attend));
  // An attendant's command adds the advice itself.
  return attend === undefined ? withDiskAdvice(folder, run) : run();
}
