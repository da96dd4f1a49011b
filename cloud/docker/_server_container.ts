import { join } from "node:path";
import { messageOf } from "../../_internal/message_of.ts";
import { Mutex } from "../../_internal/sync/mutex.ts";
import { Waiters } from "../../_internal/sync/waiters.ts";
import { deadline } from "../../_internal/time.ts";
import type { KnownImage } from "../compose/images.ts";
import {
  type ApiContainer,
  type ApiProcess,
  commandOf,
  ContainerError,
  type ContainerRecord,
  type Entry,
  type Events,
  type ExecConfig,
  type ProcessInput,
  signalNumber,
  type Sink,
  unsupported,
} from "../container/api/internal.ts";
import { type DataPath, dataPathOf } from "../host/data_copies.ts";
import type { ContainerAction, HostedContainer } from "../host/hosted_container.ts";
import { readyLinesOf } from "../host/ready_lines.ts";
import { ContainerFiles } from "./_container_files.ts";
import { ExecProcess } from "./_exec_process.ts";
import { Input } from "./_input.ts";
import { argumentsAfterWait } from "./_late_file.ts";
import { LogReader, recordOf } from "./_log.ts";
import { refresh } from "./_record.ts";
import { addressOf, lineBeforeScript, readSpec } from "./_request.ts";

const SIGKILL = signalNumber("KILL");
/** The signals at which the images' servers shut down. */
const STOP_SIGNALS = ["TERM", "INT", "QUIT"].map(signalNumber);
/** How long a start waits for the first health check, which spares a client a round of its polling. */
const FIRST_CHECK_MS = 500;

/** The parts of its engine that a container uses. */
export interface ContainerContext {
  readonly events: Events;
  /** The folder of its files that are in no mount. */
  readonly folder: string;
  /**
   * Present if its spec is read from its request at each start, when the copied files are there.
   */
  readonly known: KnownImage | undefined;
  /** Tells the user something that a client might not show. */
  warn(line: string): void;
}

/** A container of the host, as the Engine API drives it. The host has its life cycle. */
export class ServerContainer implements ApiContainer {
  readonly hosted: HostedContainer;
  readonly sinks = new Set<Sink>();
  readonly log: LogReader;
  readonly files: ContainerFiles;
  readonly #record: ContainerRecord;
  readonly #context: ContainerContext;
  readonly #waiting = { start: new Waiters(), exit: new Waiters(), removal: new Waiters() };
  readonly #starts = new Mutex();
  #input = new Input();
  /** Ends the commands of `exec` with the container. */
  #ended = new AbortController();
  #restarts = 0;
  #isRemoved = false;

  constructor(hosted: HostedContainer, record: ContainerRecord, context: ContainerContext) {
    this.hosted = hosted;
    this.#record = record;
    this.#context = context;
    this.log = new LogReader(hosted.log, () => this.#explainLogWait());
    this.files = new ContainerFiles(hosted, context.folder);

    hosted.log.follow((chunk) => {
      const { stream, bytes } = recordOf(chunk);
      for (const sink of this.sinks) sink(stream, bytes);
    });
  }

  get record(): ContainerRecord {
    refresh(this.#record, this.hosted);
    return this.#record;
  }

  get isActive(): boolean {
    return this.hosted.state === "running";
  }

  get process(): ProcessInput | undefined {
    return this.isActive ? this.#input : undefined;
  }

  /** Hears of a change from the host, whoever has caused it. */
  notify(action: ContainerAction): void {
    const { State, HostConfig } = this.record;
    if (action === "start") {
      this.#ended = new AbortController();
      this.emit("start");
      this.#waiting.start.wake();
    } else if (action === "die") {
      this.#ended.abort();
      this.#input.closeInput();
      this.emit("die", { exitCode: String(State.ExitCode) });
      this.#waiting.exit.wake();
      this.log.wake();
      if (HostConfig.AutoRemove && this.#restarts === 0) this.#removeItself();
    } else if (action === "destroy") {
      this.#isRemoved = true;
      this.emit("destroy");
      for (const waiters of Object.values(this.#waiting)) waiters.wake();
    } else if (action === "pause" || action === "unpause") {
      this.emit(action);
    } else if (action === "health_status") {
      this.emit(`health_status: ${State.Health!.Status}`);
    }
  }

  emit(action: string, details: Record<string, string> = {}): void {
    const { Id, Name, Config } = this.#record;
    const attributes = { ...Config.Labels, image: Config.Image, name: Name, ...details };
    this.#context.events.emit("container", action, Id, attributes);
  }

  next(what: "start" | "exit" | "removal", signal?: AbortSignal): Promise<void> {
    return this.#isRemoved ? Promise.resolve() : this.#waiting[what].wait(signal);
  }

  start(): Promise<boolean> {
    return this.#starts.run(async () => {
      if (this.#isRemoved) {
        throw new ContainerError("not_found", `No such container: ${this.hosted.id}`);
      }
      this.refuseIfPaused();
      if (this.isActive) return false;

      try {
        await this.#start();
      } catch (cause) {
        // The user knows a copied file by its path in the container.
        const message = messageOf(cause).replaceAll(this.#context.folder, "");
        this.#failToStart(message);
        throw new ContainerError(cause instanceof ContainerError ? cause.code : "failed", message, {
          cause,
        });
      }
      const { health } = this.hosted;
      if (health !== undefined) await deadline(health.checked, FIRST_CHECK_MS, () => {});
      return true;
    });
  }

  async stop(signal?: string, seconds?: number): Promise<boolean> {
    const isKilled = signal && signalNumber(signal) === SIGKILL;
    if (!this.hosted.isActive) return false;

    const timeoutMs = seconds === undefined || seconds < 0 ? undefined : seconds * 1_000;
    await (isKilled ? this.hosted.kill() : this.hosted.stop(timeoutMs));
    this.emit("stop");
    return true;
  }

  async restart(signal?: string, seconds?: number): Promise<void> {
    this.#restarts++;
    await this.stop(signal, seconds).finally(() => this.#restarts--);
    await this.start();
    this.emit("restart");
  }

  async kill(name: string): Promise<void> {
    const signal = signalNumber(name);
    this.requireRunning();
    if (signal !== SIGKILL && !STOP_SIGNALS.includes(signal)) {
      throw unsupported(`the signal ${name}, since a server here is not a process`);
    }
    this.emit("kill", { signal: String(signal) });
    await (signal === SIGKILL ? this.hosted.kill() : this.hosted.stop());
  }

  pause(isPaused: boolean): Promise<void> {
    return this.hosted.pause(isPaused).catch((cause) => {
      throw new ContainerError("conflict", messageOf(cause), { cause });
    });
  }

  refuseIfPaused(): void {
    if (this.hosted.status !== "paused") return;
    throw new ContainerError("conflict", `Container ${this.hosted.id} is paused, unpause it first`);
  }

  async remove(isForced: boolean): Promise<void> {
    if (this.isActive && !isForced) {
      throw new ContainerError(
        "conflict",
        `cannot remove container "/${this.#record.Name}": it is running: ` +
          "stop the container before removing or force remove",
      );
    }
    await this.hosted.remove({ isForced: true });
  }

  /** The host keeps the first name, after which the container's data is filed. */
  rename(name: string): void {
    this.#record.Name = name;
    this.updateAddress();
  }

  /** Tells the host of a new name or network. Every container can reach those of Compose. */
  updateAddress(): void {
    const { spec } = this.hosted;
    const { networks, hostnames } = addressOf(this.#record);
    this.hosted.update({ ...spec, hostnames, ...spec.networks && networks && { networks } });
  }

  /** Cuts off its clients while it has no network, or only `none`. */
  followNetworks(): Promise<void> {
    this.updateAddress();
    return this.hosted.setNetwork(
      Object.keys(this.#record.Networks).some((name) => name !== "none"),
    );
  }

  requireRunning(): ProcessInput {
    if (this.isActive) return this.#input;
    throw new ContainerError("conflict", `container ${this.hosted.id} is not running`);
  }

  exec(config: ExecConfig): Promise<ApiProcess> {
    return Promise.try(() => {
      this.requireRunning();
      this.refuseIfPaused();
      this.hosted.checkExec();
      return new ExecProcess(config, this.hosted.guest(), this.#ended.signal);
    });
  }

  async unpack(folder: string, entries: AsyncIterable<Entry>): Promise<void> {
    await this.files.write(folder, entries, await this.#findDataPath());
    if (!this.isActive || this.#context.known === undefined) return;

    // A server that has not waited for its configuration must not go on without a setting that it would refuse.
    const { Config } = this.#record;
    const hasSkippedWait = lineBeforeScript(Config) ??
      argumentsAfterWait(commandOf(Config), this.files.copies());
    if (hasSkippedWait !== undefined) await this.#readSpec();
  }

  /** Before the first start, the spec may be unreadable for want of the very files that are being copied. */
  async #findDataPath(): Promise<DataPath | undefined> {
    const { data } = this.hosted.surroundings();
    if (data !== undefined || this.#context.known === undefined) return data;
    const server = await this.#readSpec().then(({ spec }) => spec.server, () => undefined);
    return server && dataPathOf(server);
  }

  #readSpec(): ReturnType<typeof readSpec> {
    const request = { ...this.#record, Name: this.hosted.spec.name };
    const scratch = join(this.#context.folder, "..", `${this.hosted.id}.read`);
    return readSpec(request, this.#context.known!, this.files.copies(), scratch);
  }

  /** Other clients, such as `docker logs -f`, are people who can see the log. */
  #explainLogWait(): void {
    const { Name, Config } = this.#record;
    const { server, labels } = this.hosted.spec;
    if (!this.isActive || server === undefined || !("org.testcontainers" in labels)) return;
    this.#context.warn(
      `${Name} (${Config.Image}) is ready, and a client still reads its log. If it waits for a line, ` +
        `groundwork's server does not print it: wait for the port, or for ` +
        JSON.stringify(readyLinesOf(server, false).at(-1) ?? "Ready at"),
    );
  }

  async #start(): Promise<void> {
    const { hosted } = this;
    const { known, warn } = this.#context;
    const { Name, Config, State } = this.#record;
    State.Error = "";
    if (known !== undefined) {
      const { spec, notes } = await this.#readSpec();
      hosted.update({ ...spec, ...addressOf(this.#record) });
      for (const note of notes) warn(`${Name} (${Config.Image}): ${note}`);
    }

    // Only a command reads input.
    this.#input = new Input();
    if (!Config.OpenStdin || hosted.spec.server !== undefined) this.#input.closeInput();
    hosted.input = this.#input;
    await hosted.start(warn);

    // The log says already that the server is ready, and the client would act on that.
    if (hosted.spec.server !== undefined && hosted.setUp !== undefined) {
      await hosted.setUp.wait(warn);
      for (const sentence of await hosted.setUp.describeMissing()) warn(sentence);
    }

    const line = lineBeforeScript(Config);
    if (line) hosted.log.writeLine(line);
  }

  #failToStart(message: string): void {
    const { State, HostConfig } = this.#record;
    State.Error = message;
    this.hosted.log.writeLine(State.Error, "stderr");
    this.#waiting.exit.wake();
    if (HostConfig.AutoRemove) this.#removeItself();
  }

  #removeItself(): void {
    this.hosted.remove().catch((error) => this.#context.warn(messageOf(error)));
  }
}
