import { resolve } from "@std/path";
import { invariant } from "../../_internal/invariant.ts";
import { logEntry } from "../../_internal/log.ts";
import { systemClock, type Timer } from "../../_internal/time.ts";
import { DefinedService, portChoices, portsOf, siteOf } from "../stack/defined_service.ts";
import type { Settings, Site } from "../stack/definition.ts";
import { type PortChoice, PortMemory, portProblemOf } from "../stack/ports.ts";
import type { Endpoint, ServiceContext } from "../stack/service.ts";
import { logOf } from "../stack/service_log.ts";
import type { SnapshotReply, SnapshotRequest } from "../stack/snapshots.ts";
import { type Claim, Doors } from "./doors.ts";
import type { Driver, Server } from "./driver.ts";
import { withServerLog } from "./server_log.ts";

/** How often the count of a server's commands goes to the stack's metrics. */
const SAMPLE_MS = 250;

/** The state from one start to the next stop. */
interface Running<Open> {
  readonly server: Open;
  readonly doors: Doors;
  readonly context: ServiceContext;
  readonly sampler: Timer | undefined;
}

/** A driver's server as a service of a stack, in its folder there. A subclass adds the page. */
export class DriverService<Options extends object, Data, Open extends Server<Data>>
  extends DefinedService<Options> {
  readonly #driver: Driver<Options, Data, Open>;
  #running: Running<Open> | undefined;
  #closing: Promise<void> | undefined;

  constructor(driver: Driver<Options, Data, Open>, options: Options) {
    super(driver.definition, options);
    this.#driver = driver;
  }

  /** Its server, while that runs. */
  protected get server(): Open | undefined {
    return this.#running?.server;
  }

  protected override async open(context: ServiceContext): Promise<Endpoint[]> {
    invariant(this.#running === undefined, "a service has one server at a time");
    const doors = new Doors(context.hostname, this.#claimIn(context), false);
    const log = logOf(context, this.name);
    const server: Open = await doors.around(() =>
      this.#driver.open(withServerLog<Options, Data>(this.#driver.definition, {
        settings: this.options,
        folder: resolve(context.dataDir, this.name),
        data: undefined,
        clock: systemClock,
        doors,
        stack: context,
        log,
        warn: (message) => log(logEntry("warn", message, {})),
        ended: (reason) => void this.#onEnded(doors, reason),
      }))
    );

    this.#running = { server, doors, context, sampler: this.#reportCommands(server, context) };
    return this.endpointsOf(server);
  }

  /** Returns how its server is reached. */
  protected endpointsOf(_server: Open): Endpoint[] {
    return this.#driver.definition.endpoints?.(this.site()) ?? [];
  }

  /** Returns where its server is, for clients that reach it at `hostname` if that is not the stack's. */
  protected site(hostname?: string): Site {
    const { server, doors, context } = this.#running!;
    const { definition } = this.#driver;
    const ports = portsOf(definition).map(({ name }) => doors.portOf(name));
    const settings = { ...this.options, ...server.foundSettings };
    return siteOf(definition, { ...context, ...hostname && { hostname } }, settings, ports);
  }

  #claimIn({ dataDir, log, ports = new PortMemory(dataDir, log) }: ServiceContext): Claim {
    const { definition } = this.#driver;
    const choices = portChoices(definition, this.options as Settings);
    return (name, bind, { configuredPort }) => {
      const choice: PortChoice = choices.find(({ displayName }) => displayName === name) ??
        { name, port: undefined, defaultPort: definition.tlsPort!, option: '"requiresTls"' };
      const port = choice.port ?? configuredPort;
      return ports.claim({ ...choice, port }, bind, ({ port }) => port, portProblemOf);
    };
  }

  #reportCommands(server: Open, { metrics }: ServiceContext): Timer | undefined {
    let reported = server.commandCount?.();
    if (reported === undefined) return undefined;

    return systemClock.every(SAMPLE_MS, () => {
      const count = server.commandCount!();
      if (count > reported!) metrics.countCommands(this.name, count - reported!);
      reported = count;
    }).unref();
  }

  /** The stack then starts the whole service again, unless a client has shut a container down. */
  async #onEnded(doors: Doors, reason: "shutdown" | "failure"): Promise<void> {
    const running = this.#running;
    if (running?.doors !== doors) return;

    // The server has reported what went wrong.
    await this.close().catch(() => {});
    if (this.state !== "running") return;
    this.ended();
    if (reason === "shutdown") running.context.onShutdown?.();
  }

  get #open(): Open {
    if (this.#running === undefined) throw new Error("the server does not run");
    return this.#running.server;
  }

  async check(): Promise<void> {
    await this.#open.check?.();
  }

  async stats(purpose?: "limits"): Promise<Readonly<Record<string, number>>> {
    return await this.server?.stats?.(purpose) ?? {};
  }

  needsLogin(): Promise<boolean> {
    return Promise.resolve(this.server?.needsLogin?.() ?? false);
  }

  async backup(folder: string, purpose?: "fork"): Promise<void> {
    await this.#open.backup!(folder, purpose);
  }

  async verify(): Promise<void> {
    await this.#open.verify?.();
  }

  async snapshot(request: SnapshotRequest): Promise<SnapshotReply> {
    return await this.#open.snapshot!(request);
  }

  protected override close(): Promise<void> {
    const running = this.#running;
    if (running === undefined) return this.#closing ?? Promise.resolve();

    this.#running = undefined;
    running.sampler?.cancel();
    return this.#closing = running.doors.close().then(() => running.server.close());
  }
}
