/**
 * The thread of a service: it runs the first server and its forks, and serves the control port. A further
 * thread of the service runs the same module, but starts with no server.
 */
import type { Socket } from "node:net";
import { parentPort, workerData } from "node:worker_threads";
import { getOrInsert } from "../../_internal/get_or_insert.ts";
import { listenSockets } from "../../_internal/net/listen.ts";
import type { TestingDefinition } from "../stack/definition.ts";
import type { Driver } from "./backend.ts";
import {
  type Command,
  type Descriptor,
  HOSTNAME,
  type Request,
  respond,
  stoppedError,
} from "./control.ts";
import { FurtherThread, IS_FURTHER_THREAD, type Order } from "./_further_thread.ts";
import { Instance } from "./_instance.ts";

export { IS_FURTHER_THREAD };

const MAX_REQUEST_LENGTH = 4_096;
const FIRST_ID = 0;

interface Entry<Data> {
  readonly instance: Instance<Data>;
  /** The server that it is a fork of, and stops with. */
  readonly parentId?: number;
  /** The same, if that server is on the parent thread. */
  readonly remoteParentId?: number;
  /** The runner's worker that it belongs to. */
  readonly worker?: string;
}

class ServiceThread<Data> {
  readonly #definition: TestingDefinition;
  readonly #driver: Driver<Data>;
  readonly #token: string = workerData.control?.token ?? crypto.randomUUID();
  readonly #entries = new Map<number, Entry<Data>>();
  readonly #threads = new Map<number, FurtherThread>();
  #controlPort = 0;
  #nextId = FIRST_ID;
  #last: Promise<unknown> = Promise.resolve();
  /** On a further thread, the data of the latest fork that it was sent. */
  #received: Data | undefined;

  constructor(definition: TestingDefinition, driver: Driver<Data>) {
    this.#definition = definition;
    this.#driver = driver;
  }

  async startFirst(): Promise<Descriptor> {
    const state = { data: await this.#driver.initialData(), time: { aheadMs: 0 } };
    const instance = await Instance.start(this.#driver, state, workerData.port);
    await this.#listen();
    return this.#add({ instance });
  }

  async startFurther(): Promise<void> {
    await this.#listen();
    parentPort!.on("message", async (order: Order) => {
      parentPort!.postMessage(await respond(() => this.#inTurn(() => this.#obey(order))));
    });
  }

  async #listen(): Promise<void> {
    const address = { hostname: HOSTNAME, port: workerData.control?.port ?? 0 };
    const control = await listenSockets(address, (socket) => this.#serve(socket));
    this.#controlPort = control.port;
  }

  /** Commands run one at a time, so that none sees half of another. */
  #inTurn<Result>(run: () => Promise<Result>): Promise<Result> {
    const result = this.#last.then(run);
    this.#last = result.catch(() => {});
    return result;
  }

  #add(entry: Entry<Data>): Descriptor {
    this.#entries.set(this.#nextId, entry);
    return this.#describe(this.#nextId++);
  }

  #instance(id: number): Instance<Data> {
    const entry = this.#entries.get(id);
    if (entry === undefined) throw stoppedError();
    return entry.instance;
  }

  #describe(id: number): Descriptor {
    const { relay: { port }, secondPort } = this.#instance(id);
    const control = { controlPort: this.#controlPort, token: this.#token };
    const site = { hostname: HOSTNAME, port, address: `${HOSTNAME}:${port}`, settings: workerData };
    return {
      ...control,
      id,
      port,
      secondPort,
      ...this.#definition.describe({ ...site, secondPort }),
    };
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
      respond(() => this.#handle(request))
        .then((response) => socket.end(`${JSON.stringify(response)}\n`));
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

  #handle({ id, command }: Request): Promise<Descriptor | void> {
    if (command.name === "fork" && command.thread) return this.#forkTo(command.thread, id);
    return this.#inTurn(() => this.#run(id, command));
  }

  /** Only the capture takes a turn, since the other thread may still be loading. */
  async #forkTo(number: number, id: number): Promise<Descriptor> {
    const { transfer } = this.#driver;
    const { started } = await this.#inTurn(async () => {
      const instance = this.#instance(id);
      const thread = this.#thread(number);
      return { started: thread.fork(id, await instance.capture(), transfer) };
    });
    return await started;
  }

  #thread(number: number): FurtherThread {
    if (this.#threads.get(number)?.hasEnded) this.#threads.delete(number);
    return getOrInsert(this.#threads, number, () => new FurtherThread(this.#definition.thread()));
  }

  async #obey(order: Order): Promise<Descriptor | void> {
    const remoteParentId = order.parentId;
    if (order.name === "stopForks") {
      return await this.#stop((_, entry) => entry.remoteParentId === remoteParentId);
    }

    const { transfer } = this.#driver;
    if ("packed" in order) {
      this.#received = transfer ? transfer.unpack(order.packed) : order.packed as Data;
    }
    const state = { data: this.#received!, time: order.time };
    return this.#add({ instance: await Instance.start(this.#driver, state), remoteParentId });
  }

  async #run(id: number, command: Command): Promise<Descriptor | void> {
    if (command.name === "claim") return await this.#claim(command.worker);
    const instance = this.#instance(id);
    switch (command.name) {
      case "fork":
        return this.#add({ instance: await instance.fork(), parentId: id });
      case "prepareThreads":
        for (let number = 1; number <= command.count; number++) this.#thread(number);
        if (command.count > 0) instance.expectTransfers();
        return;
      case "reset":
        return await instance.reset();
      case "keepAsBaseline":
        return await instance.keepAsBaseline();
      case "advanceTime":
        return await instance.advanceTime(command.durationMs);
      case "checkTime":
        return await instance.checkTime(command.timeMs);
      case "setTime":
        return await instance.setTime(command.timeMs, command.isFrozen);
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
        return await this.#stop((other) => other === id);
    }
  }

  /** Resets a worker's fork rather than replacing it: an earlier file may have left a pool open. */
  async #claim(worker: string): Promise<Descriptor> {
    for (const [id, entry] of this.#entries) {
      if (entry.worker !== worker) continue;
      await entry.instance.reset();
      return this.#describe(id);
    }
    const instance = await this.#instance(FIRST_ID).fork();
    return this.#add({ instance, parentId: FIRST_ID, worker });
  }

  /** Stops some servers, and their forks on all threads. */
  async #stop(isMeant: (id: number, entry: Entry<Data>) => boolean): Promise<void> {
    const stopped = new Set<number | undefined>();
    // A fork comes after its parent in the map.
    for (const [id, entry] of this.#entries) {
      if (!isMeant(id, entry) && !stopped.has(entry.parentId)) continue;
      stopped.add(id);
      this.#entries.delete(id);
      await Promise.all([...this.#threads.values()].map((thread) => thread.stopForksOf(id)));
      await entry.instance.close();
    }

    if (this.#entries.size > 0) return;
    await Promise.all([...this.#threads.values()].map((thread) => thread.end()));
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

/** Starts the first server unless the thread is a further one, and tells the parent thread how that went. */
export async function runThread<Data>(
  { name, testing }: { name: string; testing: TestingDefinition },
  driver: Driver<Data>,
): Promise<void> {
  const response = await respond(async () => {
    // The first thread has shown the warnings.
    await driver.readSettings?.((text) => IS_FURTHER_THREAD || console.warn(`${name}: ${text}`));
    const thread = new ServiceThread(testing, driver);
    return await (IS_FURTHER_THREAD ? thread.startFurther() : thread.startFirst());
  });
  parentPort!.postMessage(response);
}
