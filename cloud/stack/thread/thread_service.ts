import { defined } from "../../../_internal/defined.ts";
import { messageOf } from "../../../_internal/message_of.ts";
import { closeStream, type Connection } from "../../../_internal/net/byte_stream.ts";
import { checkOptions, either } from "../../../_internal/options.ts";
import { abortable } from "../../../_internal/sync/abortable.ts";
import { deadline } from "../../../_internal/time.ts";
import { type Context, safeHtml } from "../../../web/mod.ts";
import { forward, Forwarder } from "../forwarder.ts";
import { ManagedService } from "../managed_service.ts";
import { type PortChoice, PortMemory, portProblemOf } from "../ports.ts";
import type { ConsoleMount, ConsolePage, Endpoint, Service, ServiceContext } from "../service.ts";
import type { SnapshotReply, SnapshotRequest } from "../snapshots.ts";
import { withGrace } from "../_with_grace.ts";
import { ServiceThread } from "./_thread.ts";

/** The parts of a service that the stack shows and plans with before its code is loaded. */
export interface ServiceOutline
  extends
    Pick<Service, "name" | "displayName" | "description" | "title" | "isDemo" | "memoryShare"> {
  /** Its entry in the console's navigation, if it has a page. */
  readonly page?: Omit<ConsolePage, "mount">;
  /** Whether it has a `backup()` method. */
  readonly keepsData?: boolean;
}

/**
 * How a service waits to be loaded. Clients that connect while it loads are relayed, so the service
 * sees this machine as their address. A client that connects in the instant when the port changes
 * hands has to try again.
 */
export interface FirstUse {
  /** The port that it claims. The stack holds it until the first client connects. */
  readonly port?: PortChoice;
  /** The port of a second protocol, held in the same way. */
  readonly secondPort?: PortChoice;
  /** That of a third. */
  readonly thirdPort?: PortChoice;
  /** Returns its endpoints, loaded or not. The ports are those that the stack has claimed for it. */
  endpoints?(
    context: ServiceContext,
    port: number | undefined,
    secondPort: number | undefined,
    thirdPort?: number,
  ): readonly Endpoint[];
  /** Returns whether it has work that needs no client, such as data to expire. It then loads at once. */
  hasWork?(context: ServiceContext): boolean;
}

/** Options of {@linkcode threadService}. */
export interface ThreadServiceOptions extends ServiceOutline {
  /** The module that has the service. */
  readonly module: URL | string;
  /** The name of the exported function that returns the service. */
  readonly factory: string;
  /** The argument of that function. It is copied as by `structuredClone()`. */
  readonly options?: unknown;
  /** Defers loading to the first connection, visit of its page or backup. */
  readonly firstUse?: FirstUse;
}

/** How long fresh figures are waited for; a busy thread is represented by its last ones. */
const STATS_MS = 500;
/** How long a thread may take after the stack's deadline. The stack itself waits a second. */
const GRACE_MS = 900;
/** The clients of one port that may wait for the service to load. */
const MAX_WAITING = 512;

/**
 * Runs a service in a thread of its own, so that its synchronous work delays no other service. If it
 * fills its heap or leaves an error unhandled, only that thread ends, and the stack starts it again.
 *
 * Its page, log entries, traffic, ports, checks and backups work as in the stack's thread. Its context
 * has no `health`, its `services` are read-only copies, and `/metrics` exports its `stats()` but not
 * the registry of its `metrics`.
 *
 * @throws {TypeError} If an option is missing, unknown or of the wrong type.
 */
export function threadService(options: ThreadServiceOptions): Service {
  options = checkOptions("threadService()", options, {
    name: "string",
    displayName: "string",
    description: "string",
    title: "string",
    isDemo: "boolean",
    memoryShare: "nonNegative",
    page: "object",
    keepsData: "boolean",
    module: either("url", "string"),
    factory: "string",
    options: "any",
    firstUse: "object",
  }, { required: ["name", "description", "module", "factory"] });
  const { displayName, title, isDemo, memoryShare, page, keepsData } = options;
  const service = new ThreadService(options);
  return Object.assign(service, {
    ...defined({ displayName, title, isDemo, memoryShare }),
    ...(page && { page: { ...page, mount: (console: ConsoleMount) => service.mount(console) } }),
    ...(keepsData &&
      { backup: (folder: string, purpose?: "fork") => service.copyTo(folder, purpose) }),
  });
}

/** The state from one start to the next stop. */
interface Run {
  readonly context: ServiceContext;
  readonly ports: PortMemory;
  /** They hold its ports until its thread takes those over. */
  readonly standbys: Forwarder[];
  thread?: ServiceThread;
  loading?: Promise<ServiceThread>;
  /** Set once the service has started. */
  endpoints?: readonly Endpoint[];
  stats: Readonly<Record<string, number>>;
}

class ThreadService extends ManagedService {
  readonly name: string;
  readonly description: string;
  readonly #options: ThreadServiceOptions;
  #run: Run | undefined;
  #claimed: (number | undefined)[] = [];
  /** After a failure the next start loads at once, so that the stack sees and reports the reason. */
  #wasUsed = false;

  constructor(options: ThreadServiceOptions) {
    super();
    this.name = options.name;
    this.description = options.description;
    this.#options = options;
  }

  override get endpoints(): readonly Endpoint[] {
    const run = this.#run;
    if (run === undefined || this.state !== "running") return [];
    const [port, secondPort, thirdPort] = this.#claimed;
    return this.#options.firstUse?.endpoints?.(run.context, port, secondPort, thirdPort) ??
      run.endpoints ??
      [];
  }

  protected override async open(context: ServiceContext): Promise<Endpoint[]> {
    const { dataDir, log, ports = new PortMemory(dataDir, log) } = context;
    const { firstUse } = this.#options;
    const run: Run = this.#run = { context, ports, standbys: [], stats: {} };
    if (firstUse === undefined || this.#wasUsed) {
      await this.#load();
      return [];
    }
    try {
      this.#claimed = [
        await this.#hold(run, firstUse.port),
        await this.#hold(run, firstUse.secondPort),
        await this.#hold(run, firstUse.thirdPort),
      ];
      if (firstUse.hasWork?.(context)) await this.#load();
    } catch (error) {
      this.#release(run);
      throw error;
    }
    return [];
  }

  async #hold(run: Run, choice: PortChoice | undefined): Promise<number | undefined> {
    if (choice === undefined) return undefined;
    const { hostname } = run.context;
    const standby = await run.ports.claim(
      choice,
      (port) => Forwarder.serve({ hostname, port }, (client) => this.#relay(client)),
      ({ port }) => port,
      portProblemOf,
    );
    run.standbys.push(standby);
    return standby.port;
  }

  /** Loads the service for a client, which is then relayed for the life of its connection. */
  async #relay(client: Connection): Promise<void> {
    // Through the address that the client used, so that a remote one does not pass for loopback.
    const { hostname, port } = client.localAddr as Deno.NetAddr;
    const standby = this.#run?.standbys.find((standby) => standby.port === port);
    const hasRoom = (standby?.clientCount ?? 0) < MAX_WAITING;
    const isLoaded = hasRoom && await this.#load().then(() => true, () => false);
    if (isLoaded) await forward(client, port, hostname);
    else closeStream(client);
  }

  #load(): Promise<ServiceThread> {
    const run = this.#run;
    if (run === undefined) return Promise.reject(new Error("the service does not run"));
    this.#wasUsed = true;
    return run.loading ??= this.#startThread(run);
  }

  async #startThread(run: Run): Promise<ServiceThread> {
    const { module, factory, options } = this.#options;
    const ended = (): void => {
      if (this.#release(run) && this.state === "running") this.ended();
    };
    try {
      const thread = run.thread = new ServiceThread(this.name, {
        ...run,
        releasePort: (port) => run.standbys.find((standby) => standby.port === port)?.release(),
        ended,
      });
      run.endpoints = await thread.start({ module: String(module), factory, options });
      return thread;
    } catch (error) {
      // At the stack's start the caller reports it. A client that has caused the start does not.
      if (this.#run === run && this.state === "running") {
        const message = `Cannot start it at its first use: ${messageOf(error)}`;
        run.context.record?.({ level: "error", service: this.name, message });
      }
      ended();
      throw error;
    }
  }

  /** Frees all that a run holds, and returns whether it was the current one. */
  #release(run: Run): boolean {
    for (const standby of run.standbys) void standby.close();
    run.thread?.terminate();
    if (this.#run !== run) return false;
    this.#run = undefined;
    return true;
  }

  /** The thread, if the service has started in it. */
  get #loaded(): ServiceThread | undefined {
    return this.#run?.endpoints && this.#run.thread;
  }

  /** Gives up when the stack stops, which would otherwise wait for a busy thread's reply. */
  async check(): Promise<void> {
    const [thread, signal] = [this.#loaded, this.#run?.context.signal];
    if (thread === undefined || signal === undefined) return;
    await abortable(thread.channel.call("check"), signal).catch((error) => {
      if (!signal.aborted) throw error;
    });
  }

  async stats(purpose?: "limits"): Promise<Readonly<Record<string, number>>> {
    const [thread, run] = [this.#loaded, this.#run];
    if (thread === undefined || run === undefined) return {};
    const fresh = thread.channel.call("stats", purpose)
      .then((stats) => run.stats = { ...run.stats, ...stats });
    return await deadline(fresh, STATS_MS, () => run.stats);
  }

  async needsLogin(): Promise<boolean> {
    return await this.#loaded?.channel.call("needsLogin") ?? false;
  }

  async copyTo(folder: string, purpose?: "fork"): Promise<void> {
    await (await this.#load()).channel.call("backup", folder, purpose);
  }

  /** Holds back what it sends to its clients, or lets it go. */
  async pause(isPaused: boolean, sparedPort?: number): Promise<void> {
    await this.#loaded?.channel.call("pause", isPaused, sparedPort);
  }

  async verify(): Promise<void> {
    if (this.#options.keepsData) await (await this.#load()).channel.call("verify");
  }

  async snapshot(request: SnapshotRequest): Promise<SnapshotReply> {
    return await (await this.#load()).channel.call("snapshot", request);
  }

  mount(console: ConsoleMount): void {
    console.template(`{{if .html}}{{.html}}{{else}}<p class="banner">{{.problem}}</p>{{end}}`);
    const answer = async (request: Request, c: Context): Promise<Response> => {
      const thread = await this.#load().catch((error: Error) => error);
      if (thread instanceof Error) {
        const problem = `Cannot show this page: ${thread.message}.`;
        return console.render(c, { problem }, { status: 503 });
      }
      const reply = await thread.fetch(request);
      if (reply instanceof Response) return reply;
      if (reply === undefined) {
        return console.render(c, { problem: "There is nothing at this address." }, { status: 404 });
      }
      for (const [name, text] of reply.assets) console.asset(name, text);
      return console.render(c, { html: safeHtml(reply.html) }, reply.options);
    };
    console.handle("/", answer);
    console.handle("/*", answer);
  }

  protected override async close(signal: AbortSignal): Promise<void> {
    const run = this.#run;
    this.#wasUsed = false;
    if (run === undefined) return;
    this.#run = undefined;
    const hurry = () => run.thread?.channel.notify("hurry");
    if (signal.aborted) hurry();
    else signal.addEventListener("abort", hurry);
    try {
      const stopping = run.loading?.then((thread) => thread.channel.call("stop"));
      if (stopping !== undefined) await withGrace(stopping, signal, GRACE_MS);
    } finally {
      signal.removeEventListener("abort", hurry);
      this.#release(run);
    }
  }
}
