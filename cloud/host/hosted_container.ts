import { cpSync, existsSync, mkdirSync } from "node:fs";
import { join } from "node:path";
import { invariant } from "../../_internal/invariant.ts";
import { messageOf } from "../../_internal/message_of.ts";
import type { Connection } from "../../_internal/net/byte_stream.ts";
import { PortGate } from "../../_internal/net/port_gate.ts";
import type { TlsFiles } from "../../_internal/net/server_tls.ts";
import { Mutex } from "../../_internal/sync/mutex.ts";
import { preciseNow } from "../../_internal/time.ts";
import type { Guest } from "../programs/guest.ts";
import type { Removal } from "../stack/deletion_gate.ts";
import { forward, type Serve } from "../stack/forwarder.ts";
import { ContainerLog } from "./container_log.ts";
import type { ContainerSpec, Mount, PublishedPort, Storage } from "./container_spec.ts";
import { dataPathOf, type SnapshotUse } from "./data_copies.ts";
import { Health } from "./health.ts";
import { HostError } from "./host_error.ts";
import { type PublishedPorts, publishPorts } from "./_published_ports.ts";
import { scriptsOf, SetUp } from "./set_up.ts";
import { CutOff } from "./_cut_off.ts";
import { guestOf, type Peer, type Surroundings } from "./surroundings.ts";

/** The restarts of a command that fails. */
export interface Retries {
  count: number;
  /** The exit code that has caused the latest. */
  lastExitCode?: number;
  /** Whether it waits for the next. */
  isWaiting: boolean;
}

/** The server or command of a container, from one start to its end. */
export interface Run extends SnapshotUse {
  /** Where it listens on 127.0.0.1, by its ports in the container. The main one is first. */
  readonly ports: ReadonlyMap<number, number>;
  /** The password with which the container's own programs log in. */
  readonly secret?: string;
  /** Resolves to the exit code if it ends by itself. */
  readonly exited?: Promise<number>;
  readonly retries?: Readonly<Retries>;
  /** Pauses or resumes a server on another thread. It still answers the client at `sparedPort`. */
  pause?(isPaused: boolean, sparedPort?: number): Promise<void>;
  /** Returns where a port of the container leads that is not among its `ports`. */
  findPort?(target: number): number | undefined;
  /** Ends it, cuts off what is left after the time, and returns the exit code. */
  stop(timeoutMs: number | undefined): Promise<number>;
}

/** Starts what runs in a container. `say` takes notes for the user. */
export type Workload = (container: HostedContainer, say: (line: string) => void) => Promise<Run>;

/** A change to a container, in the words of Docker's events. */
export type ContainerAction =
  | "create"
  | "start"
  | "pause"
  | "unpause"
  | "die"
  | "health_status"
  | "update"
  | "destroy";

export type ContainerStatus = "created" | "running" | "paused" | "restarting" | "exited";

/** The part of a container that a host keeps. */
export interface ContainerRecord {
  readonly id: string;
  spec: ContainerSpec;
  readonly createdMs: number;
  startedMs?: number;
  finishedMs?: number;
  exitCode: number;
}

/** Decides where the clients of servers go. With one, no server listens on a published port itself. */
export interface Gatekeeper {
  afterStart(container: HostedContainer): Promise<void>;
  beforeStop(container: HostedContainer): Promise<void>;
  /** Takes a client of a published port, and resolves when its connection has ended. */
  serve(container: HostedContainer, target: number, client: Connection): Promise<void>;
  /** @throws {HostError} If no program may be started in the container now. */
  checkExec(container: HostedContainer): void;
  close(): void;
}

/** The parts of its host that a container needs. */
export interface ContainerHome {
  readonly workload: Workload;
  readonly gatekeeper: Gatekeeper | undefined;
  /** Returns the running containers that one of this spec can reach. */
  peersOf(spec: ContainerSpec): Peer[];
  /** Returns the folder of the files that a container has in no mount. */
  filesOf(container: Pick<HostedContainer, "id">): string;
  /** Returns the folder of the files that programs see in a volume. */
  filesOfVolume(spec: ContainerSpec, storage: Storage): string;
  /** Returns the paths below the mount of a volume at which servers have their data. */
  dataPathsIn(spec: ContainerSpec, storage: Storage): string[] | undefined;
  /** Returns what a start of a container's server would do with its snapshot file. */
  snapshotUseOf(spec: ContainerSpec, guest: Guest): SnapshotUse | undefined;
  /** Returns sentences about another host that has one of a container's ports. */
  describePortHolder(spec: ContainerSpec): string | undefined;
  notify(container: HostedContainer, action: ContainerAction): void;
  /** @throws {Error} If there is no room to keep the data that a removal takes away. */
  checkRemoval(container: HostedContainer, options: RemoveOptions): void;
  /** Forgets a container, and takes away its forks. */
  forget(container: HostedContainer, options: RemoveOptions): Promise<void>;
}

/** Options of {@linkcode HostedContainer.remove}. */
export interface RemoveOptions {
  readonly isForced?: boolean;
  /** Whether the data that it has in no mount stays. That of its forks goes in any case. */
  readonly keepsData?: boolean;
  /** By default, that of a request of the Engine API. */
  readonly removal?: Removal | undefined;
}

/** A URL, since Deno reads all that a literal `import()` leads to before the program starts. */
const OWN_CERTIFICATE = new URL("./_own_certificate.ts", import.meta.url);
/** The exit code of a process that SIGKILL has ended. */
const KILLED = 137;

/** A running container. */
interface Running {
  readonly run: Run;
  readonly published: PublishedPorts;
  readonly gate: PortGate;
  isPaused: boolean;
  isEnding?: boolean;
  /** Present once it has been without a network. */
  cutOff?: CutOff;
}

/** A container of a host. Its operations take turns, and none of them touches another container. */
export class HostedContainer {
  readonly log: ContainerLog = new ContainerLog();
  readonly record: ContainerRecord;
  /** The standard input of its command at the next start. Empty by default. */
  input: AsyncIterable<Uint8Array> | undefined;
  readonly #home: ContainerHome;
  readonly #mutex = new Mutex();
  #running: Running | undefined;
  #hasNetwork = true;
  #health: Health | undefined;
  #setUp: SetUp | undefined;
  #retries: Run["retries"];
  #isRemoved = false;
  #nextExit: PromiseWithResolvers<number> = Promise.withResolvers();

  constructor(record: ContainerRecord, home: ContainerHome) {
    this.record = record;
    this.#home = home;
  }

  /** 64 hexadecimal digits. */
  get id(): string {
    return this.record.id;
  }

  get spec(): ContainerSpec {
    return this.record.spec;
  }

  get state(): "created" | "running" | "exited" {
    if (this.#running !== undefined) return "running";
    return this.record.startedMs === undefined ? "created" : "exited";
  }

  /** Its state as Docker shows it. A container that is paused or restarting counts as running. */
  get status(): ContainerStatus {
    if (this.#running?.isPaused) return "paused";
    return this.#running?.run.retries?.isWaiting ? "restarting" : this.state;
  }

  /** The restarts of its command since its latest start. */
  get retries(): Run["retries"] {
    return this.#retries;
  }

  /** Whether it runs, or one of its operations is under way. */
  get isActive(): boolean {
    return this.#running !== undefined || this.#mutex.isLocked;
  }

  /** Its health, if it has a check and has been started by this host. */
  get health(): Health | undefined {
    return this.#health;
  }

  /** The scripts of its latest start, if it is a set-up container or a server that has some. */
  get setUp(): SetUp | undefined {
    return this.#setUp;
  }

  /** Its open ports on this machine; none unless it runs. */
  get ports(): readonly PublishedPort[] {
    return this.#running?.published.list ?? [];
  }

  /** The keeper of its published ports, if it has one. Forks are for those who know their ports. */
  get gatekeeper(): Gatekeeper | undefined {
    const { server, forkOf } = this.spec;
    return server !== undefined && forkOf === undefined ? this.#home.gatekeeper : undefined;
  }

  /** Returns the port on 127.0.0.1 that a port of the container leads to, published or not. */
  findPort(target: number): number | undefined {
    const run = this.#running?.run;
    const { server } = this.spec;
    const served = server?.targets[server.moreTargets[target] ?? ""] ?? target;
    return run?.ports.get(served) ?? run?.findPort?.(served);
  }

  /** Returns the files of the certificate that its image would make. */
  async ownCertificate(): Promise<TlsFiles> {
    const { ownCertificateOf }: typeof import("./_own_certificate.ts") = await import(
      OWN_CERTIFICATE.href
    );
    return ownCertificateOf(this, (id) => this.#home.filesOf({ id }));
  }

  /** Returns how other containers reach it. */
  asPeer(): Peer {
    const { name, hostnames, server } = this.spec;
    const served = server === undefined ? [] : [
      server.targets[server.mainPort]!,
      ...Object.values(server.targets),
      ...Object.keys({ ...server.moreTargets, ...server.idlePorts }).map(Number),
    ];
    const targets = new Set([...served, ...this.#running?.run.ports.keys() ?? []]);
    const ports = [...targets].flatMap((target) => {
      const port = this.findPort(target);
      return port === undefined ? [] : [{ target, port }];
    });
    const names = [name, this.id.slice(0, 12), ...hostnames];
    const [target, secret] = [server?.targets["management"], this.#running?.run.secret];
    const node = target === undefined || secret === undefined ? {} : { node: { target, secret } };
    return { hostnames: names.map((name) => name.toLowerCase()), ports, ...node };
  }

  /** Returns its named volumes as folders of this machine, which it makes if they are new. */
  mountVolumes(): Mount[] {
    return (this.spec.volumes ?? []).map(({ storage, ...mount }) => {
      const path = this.#home.filesOfVolume(this.spec, storage);
      const dataPaths = this.#home.dataPathsIn(this.spec, storage);
      if (existsSync(path)) return { ...mount, path, dataPaths };

      // As in Docker, a new volume is filled with the files that it covers.
      const covered = join(this.#home.filesOf(this), mount.target);
      mkdirSync(path, { recursive: true, mode: 0o700 });
      if (existsSync(covered)) cpSync(covered, path, { recursive: true });
      return { ...mount, path, dataPaths };
    });
  }

  /** Returns what its programs can reach at this moment. */
  surroundings(): Surroundings {
    const { env, image, mounts, workingDir, server } = this.spec;
    const secret = this.#running?.run.secret;
    const files = this.#home.filesOf(this);
    mkdirSync(join(files, "tmp"), { recursive: true, mode: 0o700 });

    // The authority of its own certificate is among its own files, even below a volume.
    const volumes = this.mountVolumes();
    const authority = server?.authorityFile;
    const uncovered = authority && volumes.some(({ target }) => authority.startsWith(`${target}/`))
      ? [{ target: authority, path: join(files, authority) }]
      : [];
    const surroundings = {
      env,
      image,
      mounts: [...mounts, ...volumes, ...uncovered, { target: "/", path: files }],
      ...workingDir !== undefined && { workingDir },
      self: this.#running?.cutOff?.fromInside(this.asPeer()) ?? this.asPeer(),
      peers: this.#home.peersOf(this.spec),
      ...secret !== undefined && { secret },
    };
    if (server === undefined) return surroundings;

    const use = this.#running?.run ??
      this.#home.snapshotUseOf(this.spec, guestOf(() => surroundings));
    return { ...surroundings, data: dataPathOf(server, use) };
  }

  /** Returns the view of a program that runs in it. */
  guest(): Guest {
    return guestOf(() => this.surroundings());
  }

  /** Returns the settings of its server that are paths, as those of this machine. */
  pathSettings(): Record<string, string> {
    const entries = Object.entries(this.spec.server?.pathSettings ?? {});
    return Object.fromEntries(entries.map(([name, path]) => [name, this.guest().pathOf(path)!]));
  }

  /** Gives it another spec. What runs in it goes on as it is until the next start. */
  update(spec: ContainerSpec): void {
    this.record.spec = spec;
    this.#home.notify(this, "update");
  }

  /**
   * Starts it unless it runs, and resolves when its server is ready. Returns whether it has started it.
   *
   * @throws {Error} If it cannot start. It then holds nothing.
   */
  start(say: (line: string) => void = (line) => this.log.writeLine(line)): Promise<boolean> {
    return this.#mutex.run(() => this.#start(say)).catch((cause) => {
      const holder = this.#home.describePortHolder(this.spec);
      throw holder === undefined ? cause : new Error(`${messageOf(cause)}. ${holder}`, { cause });
    });
  }

  /** Stops it if it runs. Its data stays. */
  stop(timeoutMs?: number): Promise<void> {
    return this.#mutex.run(() => this.#stop(timeoutMs));
  }

  /** Stops it without waiting for its clients. */
  kill(): Promise<void> {
    return this.#mutex.run(() => this.#stop(0, KILLED));
  }

  /**
   * Has its clients get no answer until it is resumed. Their connections stay open.
   *
   * @throws {HostError} If it does not run, is in that state already, or runs a command.
   */
  pause(isPaused: boolean): Promise<void> {
    return this.#mutex.run(async () => {
      const running = this.#running;
      const refuse = (reason: string) =>
        new HostError("conflict", `Container ${this.spec.name} ${reason}`);
      if (running === undefined) throw refuse("is not running");
      if (running.isPaused === isPaused) {
        throw refuse(isPaused ? "is already paused" : "is not paused");
      }
      if (running.run.retries !== undefined) throw refuse("runs a command, which cannot be paused");

      await this.#setPaused(running, isPaused);
      // As in Docker, it is unhealthy meanwhile.
      if (isPaused) this.#health?.stop();
      else this.#watchHealth();
      this.#home.notify(this, isPaused ? "pause" : "unpause");
    });
  }

  /** Without a network, its server answers only the container's own programs. Other clients wait. */
  setNetwork(hasNetwork: boolean): Promise<void> {
    return this.#mutex.run(async () => {
      if (hasNetwork === this.#hasNetwork) return;
      this.#hasNetwork = hasNetwork;
      if (this.#running !== undefined) await this.#followNetwork(this.#running);
    });
  }

  /** @throws {HostError} If no program may be started in it now. */
  checkExec(): void {
    if (this.#running?.isPaused) {
      throw new HostError(
        "conflict",
        `Container ${this.spec.name} is paused, unpause it before exec`,
      );
    }
    this.gatekeeper?.checkExec(this);
  }

  /** Stops it if it runs, calls `whileStopped`, and starts it even if that fails. */
  restart(timeoutMs?: number, whileStopped: () => void = () => {}): Promise<void> {
    return this.#mutex.run(async () => {
      await this.#stop(timeoutMs);
      try {
        whileStopped();
      } finally {
        await this.#start((line) => this.log.writeLine(line));
      }
    });
  }

  /**
   * Removes it, with the data that it has in no mount unless a successor is to have that.
   *
   * @throws {HostError} If it runs, unless the removal is forced.
   */
  remove(options: RemoveOptions = {}): Promise<void> {
    return this.#mutex.run(async () => {
      if (this.#isRemoved) return;
      if (this.#running !== undefined && !options.isForced) {
        throw new HostError("conflict", `Cannot remove ${this.spec.name}: it is running`);
      }
      this.#home.checkRemoval(this, options);
      await this.#stop(0, KILLED);
      this.#isRemoved = true;
      this.#nextExit.resolve(this.record.exitCode);
      await this.#home.forget(this, options);
    });
  }

  /** Resolves when the operations that are under way have ended. */
  settled(): Promise<void> {
    return this.#mutex.run(() => {});
  }

  /** Resolves to the exit code at its next end, or at its removal. */
  nextExit(): Promise<number> {
    return this.#nextExit.promise;
  }

  /** Resolves to the exit code once it does not run. */
  async wait(): Promise<number> {
    return this.#running === undefined ? this.record.exitCode : await this.nextExit();
  }

  async #start(say: (line: string) => void): Promise<boolean> {
    invariant(this.#mutex.isLocked, "a container's operations take turns");
    if (this.#isRemoved) throw new HostError("not_found", `No such container: ${this.spec.name}`);
    if (this.#running !== undefined) return false;

    // Clients read the log from this time on, and expect the lines of the start.
    const startedMs = preciseNow();
    this.#setUp = this.#createSetUp();
    const run = await this.#home.workload(this, say);
    const { gatekeeper } = this;
    const serveOf = (target: number): Serve => (client) =>
      gatekeeper?.serve(this, target, client) ?? forward(client, this.findPort(target));
    const ownPorts = gatekeeper ? new Map() : run.ports;
    const published = await publishPorts(this.spec.published, ownPorts, serveOf)
      .catch(async (cause) => {
        await run.stop(0);
        const name = this.spec.service ?? this.spec.name;
        throw new Error(`Cannot start ${name}: ${cause.message}`, { cause });
      });

    const gate = new PortGate();
    for (const port of [...run.ports.values(), ...published.list.map(({ port }) => port)]) {
      gate.add(port);
    }

    invariant(this.#running === undefined && !this.#isRemoved, "a container has one run at a time");
    const running: Running = this.#running = { run, published, gate, isPaused: false };
    this.#retries = run.retries;
    this.record.startedMs = startedMs;
    this.record.exitCode = 0;
    if (!this.#hasNetwork) await this.#followNetwork(running);
    await gatekeeper?.afterStart(this);
    if (this.spec.server !== undefined) {
      this.#setUp?.runBesideServer().catch((error) => say(messageOf(error)));
    }
    this.#watchHealth();
    this.#home.notify(this, "start");
    run.exited?.then((code) =>
      this.#mutex.run(() => this.#running === running ? this.#stop(0, code) : undefined)
    );
    return true;
  }

  #createSetUp(): SetUp | undefined {
    const { name, service = name } = this.spec;
    const scripts = scriptsOf(this.spec);
    return scripts && new SetUp(this, service, scripts, this.pathSettings()["hookStateFile"]);
  }

  #watchHealth(): void {
    const { healthcheck } = this.spec;
    this.#health = healthcheck &&
      new Health(
        healthcheck,
        this.guest(),
        () => this.#home.notify(this, "health_status"),
        this.#setUp,
      );
  }

  async #setPaused(running: Running, isPaused: boolean): Promise<void> {
    running.isPaused = isPaused;
    await this.#hold(running, isPaused || !this.#hasNetwork);
  }

  async #followNetwork(running: Running): Promise<void> {
    running.cutOff ??= await CutOff.open(running.run.ports.values(), async (clientPort) => {
      const isCutOff = !this.#hasNetwork && !running.isPaused && !running.isEnding;
      if (isCutOff) await this.#hold(running, true, clientPort);
    });
    await this.#setPaused(running, running.isPaused);
  }

  async #hold({ gate, run }: Running, isHeld: boolean, sparedPort?: number): Promise<void> {
    if (isHeld) gate.pause(sparedPort);
    else gate.resume();
    await run.pause?.(isHeld, sparedPort);
  }

  async #stop(timeoutMs: number | undefined, exitCode?: number): Promise<void> {
    invariant(this.#mutex.isLocked, "a container's operations take turns");
    if (this.#running === undefined) return;
    const { run, published, gate, isPaused, cutOff } = this.#running;
    // A server that stops says goodbye to its clients.
    this.#running.isPaused = false;
    this.#running.isEnding = true;
    if (isPaused || !this.#hasNetwork) await this.#hold(this.#running, false);
    this.#health?.stop();
    await this.#setUp?.stop(timeoutMs);
    await this.gatekeeper?.beforeStop(this);
    const ownCode = await run.stop(timeoutMs);
    await published.forwarders.disposeAsync();
    await cutOff?.[Symbol.asyncDispose]();
    gate[Symbol.dispose]();

    invariant(this.#running?.run === run, "a run ends once");
    this.#running = undefined;
    this.record.exitCode = exitCode ?? ownCode;
    this.record.finishedMs = preciseNow();
    this.#nextExit.resolve(this.record.exitCode);
    this.#nextExit = Promise.withResolvers();
    this.#setUp?.settle();
    this.#home.notify(this, "die");
  }
}
