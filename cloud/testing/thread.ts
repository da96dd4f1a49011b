/** The thread of a service: it runs the first server and all forks, and serves the control port. */
import type { Socket } from "node:net";
import { parentPort, workerData } from "node:worker_threads";
import { listenSockets } from "../../_internal/net/listen.ts";
import type { TestingDefinition } from "../stack/definition.ts";
import type { Driver } from "./backend.ts";
import {
  type Command,
  type Descriptor,
  HOSTNAME,
  type Request,
  type Response,
  stoppedError,
} from "./control.ts";
import { Instance } from "./_instance.ts";
import { TestServiceError } from "./test_service_error.ts";

const MAX_REQUEST_LENGTH = 4_096;
const FIRST_ID = 0;

interface Entry<Data> {
  readonly instance: Instance<Data>;
  /** The server that it is a fork of, and stops with. */
  readonly parentId: number | undefined;
  /** The runner's worker that it belongs to. */
  readonly worker: string | undefined;
}

async function respond(run: () => Promise<Descriptor | void>): Promise<Response> {
  try {
    return { server: await run() ?? undefined };
  } catch (error) {
    const code = error instanceof TestServiceError ? error.code : "failed";
    return { error: { code, message: (error as Error).message } };
  }
}

class ServiceThread<Data> {
  readonly #definition: TestingDefinition;
  readonly #driver: Driver<Data>;
  readonly #token: string = workerData.control?.token ?? crypto.randomUUID();
  readonly #entries = new Map<number, Entry<Data>>();
  #controlPort = 0;
  #nextId = FIRST_ID;
  /** Commands run one at a time, so that none sees half of another. */
  #last: Promise<unknown> = Promise.resolve();

  constructor(definition: TestingDefinition, driver: Driver<Data>) {
    this.#definition = definition;
    this.#driver = driver;
  }

  async start(): Promise<Descriptor> {
    const data = await this.#driver.initialData();
    const instance = await Instance.start(this.#driver, data, { port: workerData.port });
    const address = { hostname: HOSTNAME, port: workerData.control?.port ?? 0 };
    const control = await listenSockets(address, (socket) => this.#serve(socket));
    this.#controlPort = control.port;
    return this.#add(instance);
  }

  #add(instance: Instance<Data>, parentId?: number, worker?: string): Descriptor {
    this.#entries.set(this.#nextId, { instance, parentId, worker });
    return this.#describe(this.#nextId++);
  }

  #instance(id: number): Instance<Data> {
    const entry = this.#entries.get(id);
    if (entry === undefined) throw stoppedError();
    return entry.instance;
  }

  #describe(id: number): Descriptor {
    const { port } = this.#instance(id).relay;
    const control = { controlPort: this.#controlPort, token: this.#token };
    const site = { hostname: HOSTNAME, port, address: `${HOSTNAME}:${port}`, settings: workerData };
    return { ...control, id, port, ...this.#definition.describe(site) };
  }

  #serve(socket: Socket): void {
    let text = "";
    socket.on("error", () => {}).on("end", () => socket.destroy());
    socket.setEncoding("utf8").on("data", (chunk) => {
      text += chunk;
      if (text.length > MAX_REQUEST_LENGTH) return void socket.destroy();
      if (!text.includes("\n")) return;
      const request = this.#parse(text);
      if (request === undefined) return void socket.destroy();
      this.#last = this.#last.then(async () => {
        const response = await respond(() => this.#run(request.id, request.command));
        socket.end(`${JSON.stringify(response)}\n`);
      });
    });
  }

  #parse(text: string): Request | undefined {
    try {
      const request: Request = JSON.parse(text);
      return request.token === this.#token ? request : undefined;
    } catch {
      return undefined;
    }
  }

  async #run(id: number, command: Command): Promise<Descriptor | void> {
    if (command.name === "claim") return await this.#claim(command.worker);
    const instance = this.#instance(id);
    switch (command.name) {
      case "fork":
        return this.#add(await instance.fork(), id);
      case "reset":
        return await instance.reset();
      case "keepAsBaseline":
        return await instance.keepAsBaseline();
      case "advanceTime":
        return await instance.advanceTime(command.durationMs);
      case "cutConnections":
        return await instance.relay.cutConnections();
      case "setLatency":
        instance.relay.latencyMs = command.latencyMs;
        return;
      case "goDown":
        return await instance.relay.close();
      case "comeUp":
        return await instance.comeUp();
      case "setReadOnly":
        return await instance.setReadOnly(command.isReadOnly);
      case "stop":
        return await this.#stop(id);
    }
  }

  /** Resets a worker's fork rather than replacing it: an earlier file may have left a pool open. */
  async #claim(worker: string): Promise<Descriptor> {
    for (const [id, entry] of this.#entries) {
      if (entry.worker !== worker) continue;
      await entry.instance.reset();
      return this.#describe(id);
    }
    return this.#add(await this.#instance(FIRST_ID).fork(), FIRST_ID, worker);
  }

  async #stop(firstId: number): Promise<void> {
    const stopped = new Set<number | undefined>();
    // A fork comes after its parent in the map.
    for (const [id, { instance, parentId }] of this.#entries) {
      if (id !== firstId && !stopped.has(parentId)) continue;
      stopped.add(id);
      this.#entries.delete(id);
      await instance.close();
    }
  }
}

/** Returns a log that shows a test's author the warnings about a service's settings. */
export function warnOnConsole(
  service: string,
): (entry: { level: string; message: string }) => void {
  return ({ level, message }) => {
    if (level === "warn") console.warn(`${service}: ${message}`);
  };
}

/** Starts the first server, and tells the parent thread where it is or why it has failed. */
export async function runThread<Data>(
  { testing }: { testing: TestingDefinition },
  driver: Driver<Data>,
): Promise<void> {
  parentPort!.postMessage(await respond(() => new ServiceThread(testing, driver).start()));
}
