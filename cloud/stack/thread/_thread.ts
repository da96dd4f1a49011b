/** A service's thread, as the stack drives it. */
import type { Worker } from "node:worker_threads";
import { programName } from "../../../_internal/cli/command_name.ts";
import { defined } from "../../../_internal/defined.ts";
import { skipsSyncs } from "../../../_internal/disk/throwaway.ts";
import { startThread } from "./_heap.ts";
import type { PortChoice, PortMemory, PortProblem } from "../ports.ts";
import type { Endpoint, ServiceContext } from "../service.ts";
import { Channel } from "./channel.ts";
import type {
  Launch,
  PageReply,
  ServiceSnapshot,
  StackMethods,
  ThreadMethods,
} from "./_protocol.ts";

/** The parts of the stack that a thread needs beside the context. */
export interface ThreadHost {
  readonly context: ServiceContext;
  readonly ports: PortMemory;
  /** Called just before the thread listens on a port. */
  releasePort(port: number): Promise<void> | undefined;
  /** The service has ended by itself, or its thread has. */
  ended(): void;
}

class PortRefusal extends Error {
  constructor(readonly problem: PortProblem) {
    super(`the port is ${problem}`);
  }
}

export class ServiceThread {
  readonly channel: Channel<ThreadMethods>;
  readonly #host: ThreadHost;
  readonly #worker: Worker;
  readonly #ready = Promise.withResolvers<void>();
  readonly #onStopping = (): void => this.channel.notify("stopping");
  #nextRequest = 0;
  #following: Disposable | undefined;

  constructor(name: string, host: ThreadHost) {
    const { context } = this.#host = host;
    this.#worker = startThread(new URL("./_worker.ts", import.meta.url), { name });
    const methods: StackMethods = {
      ready: this.#ready.resolve,
      claim: (claim, choice) => this.#claim(claim, choice),
      log: context.log,
      record: (entry) => context.record?.(entry),
      print: (text) => context.print?.(text),
      request: (request) => context.metrics.record(request),
      commands: (service, count) => context.metrics.countCommands(service, count),
      ended: host.ended,
      restored: () => context.onRestore?.(),
      unhandled: (error) => this.#fail(name, "An error that nobody handled", error),
      collectMetrics: async () => await context.collectMetrics?.() ?? [],
      followLog: () => {
        this.#following ??= context.followLog?.((entry) => this.channel.notify("logged", entry));
      },
      neighbors: () => this.#snapshots(),
    };
    this.channel = new Channel(this.#worker, methods);
    this.#worker.on("error", (error: Error) => this.#fail(name, "Its thread has ended", error));
    context.signal.addEventListener("abort", this.#onStopping);
  }

  /** Loads and starts the service. */
  async start(
    source: Pick<Launch, "module" | "factory" | "options">,
  ): Promise<readonly Endpoint[]> {
    const { hostname, dataDir, snapshotDir, access, memoryBytes, isMemoryChosen, stopTimeoutMs } =
      this.#host.context;
    const { snapshotScope } = this.#host.context;
    const { password, publicUrl } = access ?? {};
    await this.#ready.promise;
    return await this.channel.call("start", {
      ...source,
      program: programName(),
      isThrowaway: skipsSyncs(),
      canPrint: this.#host.context.print !== undefined,
      hostname,
      dataDir,
      ...defined({ snapshotDir, snapshotScope, memoryBytes, isMemoryChosen, stopTimeoutMs }),
      access: { hostname, ...(password && { password }), ...(publicUrl && { publicUrl }) },
      services: this.#snapshots(),
    });
  }

  /** Has the service's page answer a request. */
  async fetch(request: Request): Promise<Response | Exclude<PageReply, { status: number }>> {
    const { channel } = this;
    const { url, method, signal } = request;
    const id = this.#nextRequest++;
    const body = request.body === null ? undefined : channel.lend(request.body);
    // The request's body may be read for as long as the response is written.
    const finish = () => body === undefined || channel.takeBack(body);
    const abort = () => channel.notify("abort", id);
    signal.addEventListener("abort", abort);
    let isStreaming = false;
    try {
      const [headers, services] = [[...request.headers], this.#snapshots()];
      const reply = await channel.call("fetch", { id, url, method, headers, body, services });
      if (reply === undefined || "html" in reply) return reply;
      isStreaming = reply.body !== undefined;
      return new Response(isStreaming ? channel.borrow(reply.body!, finish) : null, reply);
    } finally {
      signal.removeEventListener("abort", abort);
      if (!isStreaming) finish();
    }
  }

  /** Ends the thread at once, and fails what waits for it. */
  terminate(reason = new Error("its thread has ended")): void {
    this.#host.context.signal.removeEventListener("abort", this.#onStopping);
    this.#following?.[Symbol.dispose]();
    this.#ready.resolve();
    this.channel.close(reason);
    void this.#worker.terminate();
  }

  /** The state of the thread is unknown, so it ends as in a crash. The stack starts the service again. */
  #fail(service: string, what: string, error: Error): void {
    const message = `${what}: ${error.message}`;
    this.#host.context.record?.({ level: "error", service, message, stack: error.stack ?? "" });
    this.terminate(error);
    this.#host.ended();
  }

  async #claim(claim: number, choice: PortChoice): Promise<void> {
    await this.#host.ports.claim(
      choice,
      async (port) => {
        await this.#host.releasePort(port);
        const outcome = await this.channel.call("listen", claim, port);
        if (typeof outcome === "string") throw new PortRefusal(outcome);
        return outcome;
      },
      (port) => port,
      (error) => error instanceof PortRefusal ? error.problem : undefined,
    );
  }

  #snapshots(): ServiceSnapshot[] {
    return this.#host.context.services.map(({ name, description, state, endpoints, page }) => ({
      name,
      description,
      state,
      endpoints,
      page: page && { path: page.path, title: page.title },
    }));
  }
}
