/** The life cycle of one container. Whatever changes its state takes its turn in `lock`. */
import { backoffMs } from "../../../_internal/backoff.ts";
import { RealFileSystem } from "../../../_internal/disk/file_system.ts";
import { replaceContents } from "../../../_internal/disk/replace_contents.ts";
import { messageOf } from "../../../_internal/message_of.ts";
import { Mutex } from "../../../_internal/sync/mutex.ts";
import { Waiters } from "../../../_internal/sync/waiters.ts";
import { deadline, sleep, systemClock } from "../../../_internal/time.ts";
import { discard } from "../_discard.ts";
import { randomId } from "../_ids.ts";
import { signalNumber } from "../_signals.ts";
import { ContainerError } from "../container_error.ts";
import type { Entry } from "../images/archive.ts";
import type { ImageStore } from "../images/image_store.ts";
import { ARCHITECTURE } from "../images/reference.ts";
import { resolveUser, type User } from "../images/users.ts";
import { findProcess } from "../linux/processes.ts";
import { removeTree } from "../linux/root_folder.ts";
import { AT, exists, MNT_DETACH, raw, SIGKILL } from "../linux/sys.ts";
import type { TerminalSize } from "../linux/terminal.ts";
import type { Networks } from "../network/networks.ts";
import { Cgroup } from "../runtime/cgroup.ts";
import { execSpec } from "../runtime/launch.ts";
import { checkSpec } from "../runtime/spec.ts";
import { checkHostConfig, type HostConfig, invalid } from "./config.ts";
import { ContainerFiles } from "./container_files.ts";
import { ContainerNetwork, parseLink } from "./container_network.ts";
import type { ContainerProcess, Launcher, Sink } from "./container_process.ts";
import { type Events, nowText } from "./events.ts";
import { healthCommand, watchHealth } from "./health.ts";
import { LogFiles } from "./log_files.ts";
import { filterOf, namespacesOf, processOf, resourcesOf, specOf } from "./oci_spec.ts";
import type { ContainerRecord } from "./record.ts";

/** The parts of the engine that a container uses. */
export interface Surroundings {
  readonly folder: string;
  readonly isRootless: boolean;
  readonly launcher: Launcher;
  readonly images: ImageStore;
  readonly networks: Networks;
  readonly events: Events;
  records(): ContainerRecord[];
  get(name: string): { record: ContainerRecord };
  /** Drops a removed container, perhaps with its anonymous volumes. */
  forget(record: ContainerRecord, withVolumes: boolean): void;
}

export interface ExecConfig {
  Cmd: string[];
  Env?: string[];
  User?: string;
  WorkingDir?: string;
  Tty?: boolean;
  AttachStdin?: boolean;
  ConsoleSize?: [height: number, width: number] | undefined;
}

/** An empty file beside a record that has been synced, which tells its loss from a creation that was cut short. */
export const KEPT_FILE = "kept";
const disk = new RealFileSystem();
const STOP_TIMEOUT_SECONDS = 10;
/** A container that has run this long restarts at once again. */
const STABLE_MS = 10_000;

export class ManagedContainer {
  readonly record: ContainerRecord;
  readonly folder: string;
  readonly files: ContainerFiles;
  readonly network: ContainerNetwork;
  readonly log: LogFiles;
  readonly lock = new Mutex();
  /** The clients that are attached to the output. */
  readonly sinks = new Set<Sink>();
  /** Variables of its first process that are neither stored nor shown. */
  secretEnv: readonly string[] = [];
  readonly #engine: Surroundings;
  readonly #waiting = {
    start: new Waiters(),
    exit: new Waiters(),
    removal: new Waiters(),
  };
  #process: ContainerProcess | undefined;
  /** Ends the timers of this run, or the wait for the next. */
  #timers = new AbortController();
  #quickRestarts = 0;
  #isRestarting = false;
  #isRemoved = false;

  constructor(engine: Surroundings, record: ContainerRecord) {
    this.#engine = engine;
    this.record = record;
    this.folder = `${engine.folder}/containers/${record.Id}`;
    const { Rootfs } = record.HostConfig, { images } = engine;
    this.files = new ContainerFiles(
      record,
      this.folder,
      `${engine.folder}/scaffold`,
      () => Rootfs ? [Rootfs] : images.lowerFolders(images.get(record.Image)),
    );
    this.network = new ContainerNetwork(
      record,
      this.folder,
      engine.networks,
      () => engine.records(),
    );
    this.log = new LogFiles(this.folder, record.HostConfig.LogConfig?.Config);
  }

  get process(): ContainerProcess | undefined {
    return this.#process;
  }

  /** Whether it runs, or is about to again. */
  get isActive(): boolean {
    return this.#process !== undefined || this.record.State.Status === "restarting";
  }

  get cgroup(): Cgroup {
    return new Cgroup(this.record.run?.cgroups ?? {});
  }

  emit(action: string, details: Record<string, string> = {}): void {
    const { Id, Name, Config } = this.record;
    this.#engine.events.emit("container", action, Id, {
      ...Config.Labels,
      image: Config.Image,
      name: Name,
      ...details,
    });
  }

  /** Stores the record. `changes` take effect only if that succeeds. */
  save(changes: Partial<ContainerRecord> = {}): void {
    this.#write(JSON.stringify({ ...this.record, ...changes }));
    Object.assign(this.record, changes);
  }

  get #isKept(): boolean {
    return !this.record.isOwned && !this.record.HostConfig.AutoRemove;
  }

  #markAsKept(): void {
    const path = `${this.folder}/${KEPT_FILE}`;
    try {
      if (!this.#isKept || exists(path)) return;

      // The mark promises a record, whose name a crash may have left unsynced.
      disk.syncDirectory(this.folder);
      disk.syncDirectory(`${this.#engine.folder}/containers`);
      Deno.writeTextFileSync(path, "");
    } catch (error) {
      console.error(messageOf(error));
    }
  }

  /** It survives a power cut, unless the container is one to throw away. */
  #write(text: string): void {
    const path = `${this.folder}/container.json`;
    if (this.#isKept) {
      replaceContents(path, text);
      return this.#markAsKept();
    }
    Deno.writeTextFileSync(`${path}.new`, text);
    // An exchange, since ext4 writes a file out at once when it replaces another.
    const EXCHANGE = 2;
    if (raw("renameat2", AT.CWD, `${path}.new`, AT.CWD, path, EXCHANGE) === 0) {
      Deno.removeSync(`${path}.new`);
    } else Deno.renameSync(`${path}.new`, path);
  }

  /** Resolves at the next start, exit or removal, or when the signal aborts. Removal counts for all. */
  next(what: "start" | "exit" | "removal", signal?: AbortSignal): Promise<void> {
    return this.#isRemoved ? Promise.resolve() : this.#waiting[what].wait(signal);
  }

  #announce(...all: ("start" | "exit" | "removal")[]): void {
    for (const what of all) this.#waiting[what].wake();
  }

  requireRunning(): ContainerProcess {
    if (this.#process === undefined) {
      throw new ContainerError("conflict", `container ${this.record.Id} is not running`);
    }
    return this.#process;
  }

  refuseIfPaused(): void {
    if (this.record.State.Status !== "paused") return;
    throw new ContainerError("conflict", `container ${this.record.Id} is paused`);
  }

  user(name = this.record.Config.User ?? ""): User {
    const { GroupAdd = [] } = this.record.HostConfig;
    if (name === "" && GroupAdd.length === 0) return { uid: 0, gid: 0, additionalGids: [] };
    using root = this.files.openRunning() ?? this.files.openImage();
    return resolveUser(root, name, GroupAdd);
  }

  #pidOf(name: string): number {
    const pid = this.#engine.get(name).record.run?.process?.pid;
    if (pid === undefined) throw new ContainerError("conflict", `container ${name} is not running`);
    return pid;
  }

  #linkVariables(): string[] {
    return (this.record.HostConfig.Links ?? []).map(parseLink).flatMap(([name, alias]) => {
      const prefix = alias.toUpperCase().replaceAll("-", "_"),
        { Env = [] } = this.#engine.get(name).record.Config;
      return [
        `${prefix}_NAME=/${this.record.Name}/${alias}`,
        ...Env.filter((entry) => !/^(?:PATH|HOME)=/.test(entry)).map((entry) =>
          `${prefix}_ENV_${entry}`
        ),
      ];
    });
  }

  #limitSwap({ Memory, MemorySwap }: HostConfig): void {
    if (Memory && !MemorySwap && this.cgroup.limitsSwap) {
      this.cgroup.update({ memory: { limit: Memory, swap: Memory } });
    }
  }

  async #launch(): Promise<ContainerProcess> {
    const { record, folder } = this, { HostConfig: host, Config } = record;
    const { architecture = ARCHITECTURE } = host.Rootfs
      ? {}
      : this.#engine.images.get(record.Image).config;
    if (architecture !== ARCHITECTURE) {
      throw invalid(
        `Cannot run ${Config.Image}: it is for the architecture ${architecture}, and this machine is ${ARCHITECTURE}`,
      );
    }
    if (!host.Rootfs) await this.#engine.images.mend(this.#engine.images.get(record.Image));
    const user = this.user(), resources = resourcesOf(host), filter = filterOf(host);
    const spec = specOf(
      record,
      folder,
      user,
      namespacesOf(record, user, (name) => this.#pidOf(name)),
      [...this.#linkVariables(), ...this.secretEnv],
    );
    checkSpec(spec);
    const run = record.run = {
      tag: randomId(),
      cgroups: Cgroup.locate(`groundwork-${record.Id.slice(0, 12)}`, resources).folders,
      ports: {},
    };
    this.save();
    this.cgroup.create(resources);
    this.#limitSwap(host);
    this.network.writeFiles();
    const overlay = this.files.prepareOverlay();
    const launch = {
      spec,
      cgroups: run.cgroups,
      filter,
      overlay,
      withReaper: !!host.Init,
      diesWithParent: record.isOwned,
    };
    return await this.#engine.launcher.launch(run.tag, launch, {
      hasInput: !!Config.OpenStdin,
      folder,
    });
  }

  async #start(): Promise<void> {
    const { record } = this, { State } = record, before = { ...State };
    let process: ContainerProcess | undefined;
    try {
      process = await this.#launch();
      this.network.open(process.identity.pid);
      record.run!.process = process.identity;
      const Health = healthCommand(record.Config) &&
        { Status: "starting" as const, FailingStreak: 0, Log: [] };
      Object.assign(State, {
        Status: "running",
        ExitCode: 0,
        OOMKilled: false,
        TimedOut: false,
        Error: "",
        StartedAt: nowText(),
        Health,
      });
      this.save();
      await process.start();
    } catch (error) {
      await process?.discard();
      await this.#release();
      const code = error instanceof ContainerError ? error.code : "";
      const ExitCode = code === "no_program" ? 127 : code === "not_executable" ? 126 : 128;
      Object.assign(State, before, {
        Status: before.Status === "created" ? "created" : "exited",
        ExitCode,
        Error: messageOf(error),
      });
      this.#saveOrWarn();
      this.log.close();
      this.#announce("exit");
      if (record.HostConfig.AutoRemove) this.#erase(true);
      throw error;
    }
    this.emit("start");
    this.#watch(process);
  }

  /** Returns `false` if it already runs. */
  start(): Promise<boolean> {
    return this.lock.run(async () => {
      if (this.#isRemoved) {
        throw new ContainerError("not_found", `No such container: ${this.record.Id}`);
      }
      this.refuseIfPaused();
      if (this.#process) return false;
      this.#timers.abort();
      [this.record.isStopped, this.record.RestartCount, this.#quickRestarts] = [false, 0, 0];
      await this.#start();
      return true;
    });
  }

  /** A full disk must not keep a container from ending. */
  #saveOrWarn(): void {
    try {
      this.save();
    } catch (error) {
      console.error(`Cannot record the state of ${this.record.Name}: ${messageOf(error)}`);
    }
  }

  #watch(process: ContainerProcess): void {
    const { State, Config, HostConfig: host } = this.record,
      startedMs = Date.parse(State.StartedAt);
    const { signal } = this.#timers = new AbortController();
    this.#process = process;
    this.#announce("start");
    if (host.TimeoutMs) {
      sleep(Math.max(0, startedMs + host.TimeoutMs - systemClock.now()), { signal }).then(() => {
        if (signal.aborted) return;
        State.TimedOut = true;
        this.#signal(SIGKILL);
      });
    }
    if (State.Health) {
      const health = State.Health;
      const onChange = (): void => {
        this.#saveOrWarn();
        this.emit(`health_status: ${health.Status}`);
        if (
          health.Status === "unhealthy" &&
          this.record.HostConfig.RestartPolicy?.Name === "on-unhealthy"
        ) {
          this.#terminate();
        }
      };
      watchHealth({
        config: Config,
        health,
        startedMs,
        signal,
        onChange,
        isPaused: () => State.Status === "paused",
        exec: (Cmd) => this.exec({ Cmd }),
      });
    }
    process.run((stream, bytes) => {
      try {
        if (host.LogConfig?.Type !== "none") this.log.append(stream, bytes);
      } catch (error) {
        State.Error = `Some output is lost. ${messageOf(error)}`;
      }
      return Promise.all([...this.sinks].map((sink) => sink(stream, bytes)));
    }).then((code) => this.lock.run(() => this.#finish(process, code)));
  }

  async #release(): Promise<void> {
    try {
      await this.network.close();
      this.cgroup.destroy();
    } catch (error) {
      console.error(messageOf(error));
    }
    this.record.run = undefined;
  }

  #wantsRestart(): boolean {
    const {
      HostConfig: { RestartPolicy: { Name, MaximumRetryCount } = {} },
      State,
      RestartCount,
      isStopped,
    } = this.record;
    if (isStopped) return false;
    if (Name === "always" || Name === "unless-stopped") return true;
    const hasFailed = State.ExitCode !== 0 ||
      Name === "on-unhealthy" && State.Health?.Status === "unhealthy";
    return (Name === "on-failure" || Name === "on-unhealthy") && hasFailed &&
      RestartCount < (MaximumRetryCount || Infinity);
  }

  async #finish(process: ContainerProcess, code: number): Promise<void> {
    const { State, HostConfig } = this.record;
    this.#timers.abort();
    Object.assign(State, {
      ExitCode: code,
      OOMKilled: this.cgroup.wasOomKilled,
      FinishedAt: nowText(),
    });
    await this.#release();
    this.#process = undefined;
    State.Status = this.#wantsRestart() ? "restarting" : "exited";
    if (State.Health) State.Health.Status = "unhealthy";
    this.record.logSizes = this.log.sizes();
    this.#saveOrWarn();
    process.close();
    this.log.close();
    if (State.OOMKilled) this.emit("oom");
    this.emit("die", { exitCode: String(code) });
    this.#announce("exit");
    if (State.Status === "restarting") this.#restartLater();
    else if (HostConfig.AutoRemove && !this.#isRestarting) this.#erase(true);
  }

  async #restartLater(): Promise<void> {
    const { State } = this.record, { signal } = this.#timers = new AbortController();
    if (Date.parse(State.FinishedAt) - Date.parse(State.StartedAt) >= STABLE_MS) {
      this.#quickRestarts = 0;
    }
    await sleep(backoffMs(this.#quickRestarts++, { baseMs: 100, maxMs: 60_000, jitter: 0 }), {
      signal,
    });
    await this.lock.run(async () => {
      if (signal.aborted) return;
      this.record.RestartCount++;
      await this.#start();
    }).catch(() => {/* The reason is in State.Error. */});
  }

  /** Carries on where an earlier supervisor stopped. */
  async recover(): Promise<void> {
    const { record } = this, { run, State } = record, { launcher, isRootless } = this.#engine;
    raw("umount2", `${this.folder}/view`, MNT_DETACH);
    this.#markAsKept();
    if (run?.process) {
      // Its terminal has ended with its launcher, and a new user namespace cannot reach into the old.
      const isLost = !launcher.knows(run.tag) && (isRootless || !!record.Config.Tty);
      const process = launcher.adopt(run.tag, run.process, this.folder, !!record.Config.Tty);
      this.#watch(process);
      using living = findProcess(run.process);
      try {
        if (isLost) this.#signal(SIGKILL);
        else if (living && !record.isOwned) this.network.open(run.process.pid);
      } catch (error) {
        State.Error = messageOf(error);
      }
    } else {
      await this.#release();
      if (this.log.noteLosses(record.logSizes ?? {})) this.save({ logSizes: this.log.sizes() });
      if (State.Status === "restarting") this.#restartLater();
      else if (record.HostConfig.AutoRemove) this.#erase(true);
    }
    if (record.isOwned) await this.remove(true, true);
  }

  #signal(signal: number): void {
    this.#process?.signal(signal);
    // In cgroups v1 a frozen process does not even die.
    if (this.record.State.Status === "paused") this.#freeze(false);
  }

  async #terminate(signal?: string, seconds?: number): Promise<void> {
    const { StopSignal, StopTimeout = STOP_TIMEOUT_SECONDS } = this.record.Config,
      process = this.#process;
    if (process === undefined) return;
    const number = signalNumber(signal || StopSignal || "TERM"), exited = this.next("exit");
    this.#signal(number);
    this.emit("kill", { signal: String(number) });
    if ((seconds ??= StopTimeout) >= 0) {
      await deadline(exited, seconds * 1_000, () => process.signal(SIGKILL));
    }
    await exited;
  }

  /** Returns `false` if it did not run. */
  async stop(signal?: string, seconds?: number): Promise<boolean> {
    if (signal) signalNumber(signal);
    const wasActive = await this.lock.run(() => {
      if (!this.isActive) return false;
      this.record.isStopped = true;
      if (this.#process === undefined) {
        this.#timers.abort();
        this.record.State.Status = "exited";
        this.log.close();
        this.#announce("exit");
      }
      this.#saveOrWarn();
      return true;
    });
    if (!wasActive) return false;
    await this.#terminate(signal, seconds);
    this.emit("stop");
    return true;
  }

  async kill(name: string): Promise<void> {
    const signal = signalNumber(name), process = this.requireRunning();
    if (signal === SIGKILL) return void await this.stop("KILL");
    if (signal === signalNumber(this.record.Config.StopSignal || "TERM")) {
      this.record.isStopped = true;
    }
    process.signal(signal);
    this.emit("kill", { signal: String(signal) });
  }

  async restart(signal?: string, seconds?: number): Promise<void> {
    this.#isRestarting = true;
    try {
      await this.stop(signal, seconds);
    } finally {
      this.#isRestarting = false;
    }
    await this.start();
    this.emit("restart");
  }

  #freeze(isFrozen: boolean): void {
    this.cgroup.freeze(isFrozen);
    this.record.State.Status = isFrozen ? "paused" : "running";
    this.#saveOrWarn();
    this.emit(isFrozen ? "pause" : "unpause");
  }

  pause(isPaused: boolean): Promise<void> {
    return this.lock.run(() => {
      this.requireRunning();
      if ((this.record.State.Status === "paused") === isPaused) {
        throw new ContainerError(
          "conflict",
          `container ${this.record.Id} is ${isPaused ? "already" : "not"} paused`,
        );
      }
      this.#freeze(isPaused);
    });
  }

  update(changes: HostConfig): Promise<void> {
    return this.lock.run(() => {
      const host = { ...this.record.HostConfig, ...changes };
      checkHostConfig(host);
      const before = this.record.HostConfig;
      this.save({ HostConfig: host });
      try {
        if (this.#process) this.#applyLimits(changes);
      } catch (error) {
        this.save({ HostConfig: before });
        throw error;
      }
      this.emit("update");
    });
  }

  #applyLimits(changes: HostConfig): void {
    const host = this.record.HostConfig;
    const resources = resourcesOf(host);
    if (changes.PidsLimit !== undefined) resources.pids = { limit: changes.PidsLimit || -1 };
    if (changes.Memory && !host.MemorySwap && this.cgroup.limitsSwap) {
      resources.memory!.swap = changes.Memory;
    }
    this.cgroup.update(resources);
  }

  rename(name: string): void {
    this.save({ Name: name });
  }

  async unpack(
    folder: string,
    entries: AsyncIterable<Entry>,
    { mayChangeKind, changesOwner }: { mayChangeKind: boolean; changesOwner: boolean },
  ): Promise<void> {
    const write = () =>
      this.files.write(folder, entries, {
        mayChangeKind,
        owner: changesOwner ? this.user() : undefined,
      });
    // A stopped container must not start while its overlay is mounted here.
    await (this.#process ? write() : this.lock.run(write));
  }

  /** Starts another process in the container. The caller runs and closes it. */
  exec(config: ExecConfig): Promise<ContainerProcess> {
    return this.lock.run(async () => {
      const { record } = this, { identity } = this.requireRunning();
      this.refuseIfPaused();
      const user = this.user(config.User || undefined);
      const [height = 0, width = 0] = config.ConsoleSize ?? [],
        consoleSize: TerminalSize = { height, width };
      const own = processOf(record, user, {
        args: config.Cmd,
        env: config.Env ?? [],
        terminal: !!config.Tty,
        cwd: config.WorkingDir,
      });
      const spec = execSpec({ ...own, consoleSize }, identity.pid);
      const launch = {
        spec,
        isExec: true,
        cgroups: record.run!.cgroups,
        filter: filterOf(record.HostConfig),
      };
      const process = await this.#engine.launcher.launch(randomId(), launch, {
        hasInput: !!config.AttachStdin,
        inside: identity,
      });
      try {
        await process.start();
      } catch (error) {
        await process.discard();
        throw error;
      }
      return process;
    });
  }

  #erase(withVolumes: boolean): void {
    if (this.#isRemoved) return;
    this.#isRemoved = true;
    try {
      const mustLast = (this.#isKept || this.record.Mounts.length > 0) && exists(this.folder);
      // Without its record, the next supervisor removes the rest.
      for (const name of [KEPT_FILE, "container.json"]) {
        removeTree(`${this.folder}/${name}`);
        if (mustLast) disk.syncDirectory(this.folder);
      }
      discard(this.folder);
    } catch (error) {
      console.error(messageOf(error));
    }

    try {
      // Volumes go last, since no engine starts with a record that names a missing one.
      const isGone = !exists(`${this.folder}/container.json`);
      this.#engine.forget(this.record, withVolumes && isGone);
    } catch (error) {
      console.error(messageOf(error));
    }
    this.log.close();
    this.emit("destroy");
    this.#announce("start", "exit", "removal");
  }

  get isRemoved(): boolean {
    return this.#isRemoved;
  }

  async remove(isForced: boolean, withVolumes: boolean): Promise<void> {
    while (!this.#isRemoved) {
      if (isForced) await this.stop("KILL");
      await this.lock.run(() => {
        if (!this.isActive) this.#erase(withVolumes);
        else if (!isForced) {
          throw new ContainerError(
            "conflict",
            `cannot remove container "/${this.record.Name}": it is ${this.record.State.Status}: stop the container before removing or force remove`,
          );
        }
      });
    }
  }
}
