/**
 * Services composed into one thing that starts, is looked at, and stops.
 *
 * @module
 */
import { setMaxListeners } from "node:events";
import { resolve } from "@std/path";
import { CodedError } from "../../_internal/coded_error.ts";
import { heapLimitBytes } from "../../_internal/memory.ts";
import { messageOf } from "../../_internal/message_of.ts";
import { checkOptions, either, type OptionRules } from "../../_internal/options.ts";
import { systemClock } from "../../_internal/time.ts";
import type { Metrics } from "../../web/mod.ts";
import { Access } from "./access.ts";
import { formatLogEntry, type Log, type LogEntry } from "./log.ts";
import { RequestMetrics } from "./metrics.ts";
import { PortMemory } from "./ports.ts";
import type { HealthReport, Service, ServiceContext } from "./service.ts";
import { Supervisor } from "./_supervisor.ts";
import { withGrace } from "./_with_grace.ts";

/** Options of a {@linkcode Stack}. */
export interface StackOptions {
  /**
   * Address that services listen on. Any but a loopback address needs a `password`.
   *
   * @default {"127.0.0.1"}
   */
  hostname?: string;
  /**
   * Password for everything that services offer: the console, files, Git, Redis. Without one, whoever
   * reaches a port may read and change everything. It cannot be empty.
   */
  password?: string;
  /**
   * Where browsers reach the console when a proxy is in front of it: `https://stack.example.com`.
   * Addresses that are shown begin with it, and requests for its name are answered.
   */
  publicUrl?: string;
  /**
   * Folder for what services keep.
   *
   * @default {"data"}
   */
  dataDir?: string;
  /**
   * Memory that services may fill with what they keep, in bytes; divided among them by their shares.
   *
   * @default {half of what the JavaScript engine may use}
   */
  memoryBytes?: number;
  /**
   * How long all services together may take to stop, in milliseconds, before what still runs is cut
   * off.
   *
   * @default {5000}
   */
  stopTimeoutMs?: number;
  /** Takes lines that an operator should see at once; `console.error` unless given. */
  log?: (line: string) => void;
  /** Takes every request, error and change of state. Without it, only `log` is told of the last two. */
  journal?: Log;
}

const RULES: OptionRules<StackOptions> = {
  hostname: "string",
  password: "any",
  publicUrl: either("string", "url"),
  dataDir: "string",
  memoryBytes: "positive",
  stopTimeoutMs: "nonNegative",
  log: "log",
  journal: "object",
};

/** A stack could not start; the message names the service and why. */
export class StackError extends CodedError {
  /** Always `"StackError"`. */
  override readonly name = "StackError";
  /** Always `"ERR_STACK_START"`. */
  readonly code = "ERR_STACK_START";
  /** Name of the service that failed. */
  readonly service: string;

  /** Made by {@linkcode Stack.start}. */
  constructor(service: string, cause: unknown, displayName: string = service) {
    super(`Cannot start ${displayName}: ${messageOf(cause)}`, { cause });
    this.service = service;
  }
}

/** A URL, since Deno reads all that a literal `import()` leads to before the program starts. */
const STACK_METRICS = new URL("./stack_metrics.ts", import.meta.url);
/** The part of the heap that services may fill. Requests, statements and copies need the rest. */
const KEPT_SHARE = 0.5;
const EXTRA_STOP_MS = 1_000;
const MAX_UNFOLLOWED = 1_000;

/**
 * Starts services in the order given, watches them, and stops them in reverse.
 *
 * When one fails to start, those before it are stopped again and nothing is left running. One that
 * fails later is started again. Stopping has one deadline for all: past it the signal that each `stop`
 * was given is aborted, and what does not return within another second is left behind and reported.
 *
 * @example
 * ```ts
 * import { fileHost, Stack, webConsole } from "@groundwork/std/cloud";
 * import { assertEquals } from "@std/assert";
 *
 * const dataDir = await Deno.makeTempDir();
 * {
 *   await using stack = new Stack([fileHost({ port: 0 }), webConsole({ port: 0 })], { dataDir });
 *   await stack.start();
 *   const [endpoint] = stack.services[0]!.endpoints;
 *   const response = await fetch(endpoint!.url);
 *   await response.body?.cancel();
 *   assertEquals(response.status, 200);
 * }
 * await Deno.remove(dataDir, { recursive: true });
 * ```
 */
export class Stack implements AsyncDisposable {
  /** The services, in the order in which they start. */
  readonly services: readonly Service[];
  /** What HTTP services measured. */
  readonly metrics: RequestMetrics = new RequestMetrics();
  readonly #context: ServiceContext & { readonly stopTimeoutMs: number };
  readonly #journal: Log | undefined;
  readonly #tellOperator: (line: string) => void;
  readonly #services: Service[];
  readonly #memoryBytes: number;
  readonly #displayNames = new Map<string, string>();
  readonly #ownContexts = new WeakMap<Service, Partial<ServiceContext>>();
  readonly #controller = new AbortController();
  readonly #started: Service[] = [];
  readonly #followers = new Set<(entry: LogEntry) => void>();
  readonly #taps = new Set<(entry: LogEntry) => void>();
  readonly #unfollowed: LogEntry[] = [];
  readonly #supervisor: Supervisor;
  #ownMetrics: Metrics | undefined;
  #starting: Promise<void> | undefined;
  #stopping: Promise<void> | undefined;

  /**
   * Composes `services`; nothing runs yet.
   *
   * @throws {TypeError} when two services have one name, an option is unknown, the password is empty
   * or missing for an address that other machines reach, or the public URL is not one.
   */
  constructor(services: readonly Service[], options: StackOptions = {}) {
    for (const { name, displayName = name } of services) {
      if (this.#displayNames.has(name)) {
        throw new TypeError(`Cannot compose a stack: two services are "${name}"`);
      }
      this.#displayNames.set(name, displayName);
    }
    options = checkOptions("Stack", options, RULES);
    // Each service listens to it, and Node.js would warn of more than ten.
    setMaxListeners(0, this.#controller.signal);
    const { hostname = "127.0.0.1", dataDir: folder = "data", publicUrl, journal } = options;
    // A service that is started again after `Deno.chdir()` must find its data.
    const dataDir = resolve(folder);
    this.#tellOperator = options.log ?? console.error;
    const log = (line: string): void => {
      this.#write({ level: "warn", service: "stack", message: line });
      this.#tellOperator(line);
    };
    this.services = this.#services = [...services];
    this.#journal = journal;
    this.#memoryBytes = options.memoryBytes ?? Math.floor(heapLimitBytes() * KEPT_SHARE);
    this.#context = {
      hostname,
      dataDir,
      log,
      signal: this.#controller.signal,
      services: this.services,
      metrics: this.metrics,
      access: new Access({
        hostname,
        ...("password" in options ? { password: options.password } : {}),
        ...(publicUrl === undefined ? {} : { publicUrl }),
      }),
      ports: new PortMemory(dataDir, log),
      record: (entry) => this.#record(entry),
      followLog: (follow) => {
        this.#followers.add(follow);
        for (const entry of this.#unfollowed.splice(0)) follow(entry);
        return { [Symbol.dispose]: () => void this.#followers.delete(follow) };
      },
      health: () => this.health(),
      control: (name, action) => this.control(name, action),
      collectMetrics: async () => {
        const { stackMetrics } = await import(STACK_METRICS.href);
        return await (this.#ownMetrics ??= stackMetrics(this.#context, "limits")).collect();
      },
      isMemoryChosen: options.memoryBytes !== undefined,
      stopTimeoutMs: options.stopTimeoutMs ?? 5_000,
    };
    if (services.length > 0) this.#refuseOpenAddress();
    this.#supervisor = new Supervisor(this.services, {
      dataDir,
      start: (service) => service.start(this.#contextOf(service)),
      stop: (service) => this.#stopAll([service]),
      report: (level, service, message) => {
        this.#write({ level, service, message });
        this.#tellOperator(`${this.#displayNames.get(service) ?? service}: ${message}`);
      },
    });
  }

  #refuseOpenAddress(): void {
    const { access, hostname } = this.#context;
    if (!access!.isOpen) return;
    throw new TypeError(
      `Cannot listen on ${hostname} without a password: anyone who reaches a port could read and ` +
        "change everything. Give the stack a password.",
    );
  }

  /**
   * Starts everything. A second call returns the first one's promise.
   *
   * @throws {StackError} when a service cannot start, or the stack was stopped meanwhile.
   */
  start(): Promise<void> {
    return this.#starting ??= this.#start();
  }

  async #start(): Promise<void> {
    for (const service of this.services) {
      try {
        this.#controller.signal.throwIfAborted();
        await service.start(this.#contextOf(service));
        this.#started.push(service);
      } catch (error) {
        this.#controller.abort();
        await this.#stopAll(this.#started);
        throw new StackError(service.name, error, service.displayName);
      }
    }
    this.#supervisor.start();
  }

  /**
   * Starts one more service in a running stack. It shares the memory with those that run.
   *
   * @param own The parts of its context that are not those of the stack.
   * @throws {StackError} If it does not start, or the stack stops meanwhile.
   * @throws {TypeError} If the stack has a service of its name, or needs a password for its address.
   */
  async add(service: Service, own: Partial<ServiceContext> = {}): Promise<void> {
    this.#refuseOpenAddress();
    this.enlist(service, own);

    const { signal } = this.#controller;
    try {
      signal.throwIfAborted();
      await this.control(service.name, "start");
      signal.throwIfAborted();
    } catch (error) {
      await this.remove(service);
      throw new StackError(service.name, error, service.displayName);
    }
  }

  /**
   * Gives a service its place and its share of the memory, but does not start it.
   *
   * @ignore
   */
  enlist(service: Service, own: Partial<ServiceContext>): void {
    if (this.services.some(({ name }) => name === service.name)) {
      throw new TypeError(`Cannot add "${service.name}": the stack has a service of this name`);
    }

    this.#ownContexts.set(service, own);
    this.#displayNames.set(service.name, service.displayName ?? service.name);
    this.#services.push(service);
    this.#started.push(service);
    this.#supervisor.add(service);
  }

  /**
   * Starts a service, or stops it and leaves it its place.
   *
   * @ignore
   */
  control(name: string, action: "start" | "stop"): Promise<void> {
    return this.#supervisor.control(name, action);
  }

  /**
   * Hands each later entry of the log to a function. Unlike `followLog`, it leaves the earlier ones
   * to a service.
   *
   * @ignore
   */
  tap(listener: (entry: LogEntry) => void): void {
    this.#taps.add(listener);
  }

  /**
   * Stops one service and takes it out of the stack. The others go on.
   *
   * @param timeoutMs How long it may take to finish its work; the stack's `stopTimeoutMs` by default.
   */
  async remove(service: Service, timeoutMs?: number): Promise<void> {
    for (const list of [this.#services, this.#started]) {
      if (list.includes(service)) list.splice(list.indexOf(service), 1);
    }
    await this.#supervisor.remove(service);
    await this.#stopAll([service], timeoutMs);
  }

  #contextOf(service: Service): ServiceContext {
    const share = service.memoryShare ?? 0;
    const allShares = this.services.reduce((sum, { memoryShare = 0 }) => sum + memoryShare, 0);
    const memory = share > 0 && { memoryBytes: Math.floor(this.#memoryBytes * share / allShares) };
    return { ...this.#context, ...memory, ...this.#ownContexts.get(service) };
  }

  /** Returns the entry that was written, which names its service as people do. JSON keeps `name`. */
  #write(given: LogEntry): LogEntry {
    const service = this.#displayNames.get(given.service) ?? given.service;
    const entry = service === given.service ? given : { ...given, service };
    this.#journal?.write(this.#journal.format === "json" ? given : entry);
    for (const follow of this.#followers) follow(entry);
    for (const listener of this.#taps) listener(entry);
    if (this.#followers.size === 0 && this.#unfollowed.length < MAX_UNFOLLOWED) {
      this.#unfollowed.push({ time: new Date(systemClock.now()), ...entry });
    }
    return entry;
  }

  /** Writes an entry to the journal. Warnings and errors that are not about a response also go to the operator. */
  #record(given: LogEntry): void {
    const entry = this.#write(given);
    if (entry.status !== undefined || entry.level === "info") return;
    const { service, message, stack } = entry;
    this.#tellOperator(stack === undefined ? `${service}: ${message}` : formatLogEntry(entry));
  }

  /** Whether every service runs and can do its work, as last looked at. */
  health(): HealthReport {
    return this.#supervisor.health();
  }

  /** Opens the journal's file again, and starts failed services without waiting any longer. */
  reload(): void {
    this.#journal?.reopen();
    this.#supervisor.retry();
  }

  /**
   * Stops one service, calls `whileStopped`, and starts the service again. The others go on.
   *
   * @throws {StackError} If it does not start; the stack then keeps trying.
   * @throws {TypeError} If the stack has no service of this name.
   */
  async restart(name: string, whileStopped: () => void = () => {}): Promise<void> {
    const service = this.services.find((service) => service.name === name);
    if (service === undefined) {
      throw new TypeError(`Cannot restart "${name}": there is no such service`);
    }
    try {
      await this.#supervisor.restart(service, whileStopped);
    } catch (error) {
      throw new StackError(name, error, service.displayName);
    }
  }

  /**
   * Everything that the services keep, as a tar archive, while they work; see `createBackup()`.
   *
   * @throws {BackupError} If a service cannot be copied.
   */
  async backup(): Promise<ReadableStream<Uint8Array<ArrayBuffer>>> {
    const { createBackup } = await import("./backup.ts");
    return await createBackup(this.services, this.#context.dataDir);
  }

  /** Stops everything, in reverse order. A second call returns the first one's promise. */
  stop(): Promise<void> {
    return this.#stopping ??= this.#stop();
  }

  async #stop(): Promise<void> {
    this.#controller.abort(new DOMException("The stack is stopping", "AbortError"));
    // A start in progress notices the signal and undoes itself.
    await this.#starting?.catch(() => {});
    await this.#supervisor.stop();
    await this.#stopAll(this.#started);
  }

  /** Stops services from the last to the first, and takes them out of the list. */
  async #stopAll(
    services: Service[],
    stopTimeoutMs: number = this.#context.stopTimeoutMs,
  ): Promise<void> {
    const { log } = this.#context;
    const deadline = new AbortController();
    const timer = systemClock.after(
      stopTimeoutMs,
      () => deadline.abort(new DOMException("The deadline has passed", "TimeoutError")),
    );
    try {
      while (services.length > 0) {
        const service = services.pop()!;
        try {
          await withGrace(service.stop(deadline.signal), deadline.signal, EXTRA_STOP_MS);
        } catch (error) {
          log(`Cannot stop ${service.displayName ?? service.name}: ${messageOf(error)}`);
        }
      }
    } finally {
      timer.cancel();
    }
  }

  /** Stops everything; the same as {@linkcode Stack.stop}. */
  [Symbol.asyncDispose](): Promise<void> {
    return this.stop();
  }
}
