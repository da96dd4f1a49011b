/**
 * A host's part in a parallel run. A client with the preload never dials a published port: a worker
 * asks for its fork's port, and any other process uses a set-up port. So whoever arrives at a
 * published port is a client outside Node.js, whose process we must find.
 */
import { messageOf } from "../../_internal/message_of.ts";
import { type ByteStream, closeStream, type Connection } from "../../_internal/net/byte_stream.ts";
import { HOSTNAME } from "../host/container_spec.ts";
import { forward, Forwarder } from "../host/forwarder.ts";
import type { Host } from "../host/host.ts";
import { HostError } from "../host/host_error.ts";
import type { Gatekeeper, HostedContainer } from "../host/hosted_container.ts";
import { findClientProcess } from "./_client_process.ts";
import { Desk } from "./_desk.ts";
import {
  type Answer,
  type Question,
  RunFolder,
  type RunSettings,
  type ServicePort,
} from "./preload/run_folder.ts";
import { nameOf, threadCountFor, WorkerForks } from "./worker_forks.ts";
import { Workers } from "./_workers.ts";

/** A port inside a container. */
interface Place {
  readonly container: HostedContainer;
  readonly target: number;
}

/** Returns what a worker needs to control its container, if it can. */
type Describe = (container: HostedContainer) => unknown;

export class Switchboard implements Gatekeeper {
  readonly #host: Host;
  readonly #describe: Describe | undefined;
  readonly #folder: RunFolder;
  readonly #workers: Workers;
  readonly #forks: WorkerForks;
  readonly #desk: Desk;
  /** By the published ports. */
  readonly #places = new Map<number, Place & { readonly setUp: Forwarder }>();
  readonly #refusals = new Set<string>();

  constructor(host: Host, { folder, workers }: RunSettings, describe?: Describe) {
    this.#host = host;
    this.#describe = describe;
    this.#folder = new RunFolder(folder);
    this.#workers = new Workers(this.#folder);
    this.#forks = new WorkerForks(host, this.#folder, this.#workers, threadCountFor(workers));
    this.#desk = new Desk(this.#folder, (question) => this.#answer(question));
  }

  async afterStart(container: HostedContainer): Promise<void> {
    for (const { port, target } of container.ports) {
      const address = { hostname: HOSTNAME, port: 0 };
      const setUp = await Forwarder.serve(
        address,
        (client) => this.#toOriginal({ container, target }, client),
      );
      this.#places.set(port, { container, target, setUp });

      const { startedMs = 0 } = container.record;
      const service: ServicePort = { desk: this.#desk.name, startedMs, setUpPort: setUp.port };
      this.#folder.write("services", port, service);
    }
  }

  async beforeStop(container: HostedContainer): Promise<void> {
    for (const [port, place] of this.#places) {
      if (place.container !== container) continue;
      this.#places.delete(port);
      this.#folder.remove("services", port);
      await place.setUp.close();
    }
    await this.#forks.removeForksOf(container);
  }

  async serve(container: HostedContainer, target: number, client: Connection): Promise<void> {
    try {
      const place = { container, target };
      const worker = this.#findWorkerOf(client, container);
      if (worker === undefined) await this.#toOriginal(place, client);
      else await forward(client, (await this.#routeFor(worker, place)).port);
    } catch (error) {
      this.#refuse(messageOf(error));
      closeStream(client);
    }
  }

  checkExec(container: HostedContainer): void {
    if (!this.#forks.isForkedNow(container)) return;
    const reason = `Cannot run a program in ${nameOf(container)} while workers have forks of it, ` +
      "since it would reach the original. Connect to the published port instead";
    this.#refuse(reason);
    throw new HostError("conflict", reason);
  }

  close(): void {
    this.#desk[Symbol.dispose]();
  }

  async #answer({ worker, port }: Question): Promise<Answer> {
    const place = this.#places.get(port);
    if (place === undefined) return { port };
    try {
      return await this.#routeFor(worker, place);
    } catch (error) {
      this.#refuse(messageOf(error));
      return { refusal: messageOf(error) };
    }
  }

  async #routeFor(worker: string, place: Place): Promise<{ port: number; descriptor?: unknown }> {
    const { container, target } = this.#serverBehind(place);
    const own = await this.#forks.containerFor(worker, container);
    const port = own.findPort(target);
    if (port === undefined) {
      throw new Error(`Nothing listens on port ${target} of ${nameOf(container)}`);
    }
    return { port, descriptor: this.#describe?.(own) };
  }

  /** The further nodes of a cluster have no server of their own. */
  #serverBehind(place: Place): Place {
    const port = place.container.findPort(place.target);
    const places = this.#host.containers().flatMap((container) => {
      const { server } = container.spec;
      const targets = server?.joins === undefined ? Object.values(server?.targets ?? {}) : [];
      return targets.map((target) => ({ container, target }));
    });
    return places.find(({ container, target }) => port && container.findPort(target) === port) ??
      place;
  }

  /** @throws {Error} If the client may belong to a worker, and we cannot tell which. */
  #findWorkerOf(client: Connection, container: HostedContainer): string | undefined {
    const running = this.#workers.running();
    if (running.length === 0) return undefined;

    const portOf = (address: Deno.Addr): number => (address as Deno.NetAddr).port;
    const found = findClientProcess(portOf(client.remoteAddr), portOf(client.localAddr));
    if (found?.worker !== undefined) return found.worker;
    if (!this.#forks.isForkedNow(container)) return undefined;

    const refused = `Refused a client of ${nameOf(container)} that does not use Node.js' sockets`;
    if (found === undefined) {
      throw new Error(
        `${refused}, such as psql or Prisma's engine: only on Linux can we find its worker`,
      );
    }
    if (running.some((worker) => parseInt(worker) === found.pid)) {
      throw new Error(
        `${refused}, such as Prisma's engine: the workers are threads, which we cannot tell apart. ` +
          "Let the runner use processes, as with Vitest's --pool=forks",
      );
    }
    return undefined;
  }

  /** Serves a set-up or a teardown. A server that they have started must not work for the tests. */
  #toOriginal({ container, target }: Place, client: Connection): Promise<void> {
    const service = nameOf(container);
    let isNoted = false;
    const check = (): void => {
      if (!this.#forks.isForkedNow(container)) return;
      if (!isNoted) this.#folder.record({ type: "original", service });
      isNoted = true;

      const port = this.#workers.findCalledPort();
      if (port === undefined) return;
      const reason =
        `Refused a use of ${service} from outside the workers while a test called port ` +
        `${port}: a server that global set-up has started cannot see a worker's fork. ` +
        "Start that server in each test file, or run serially";
      this.#refuse(reason);
      throw new Error(reason);
    };
    return forward(checkingReads(client, check), container.findPort(target));
  }

  /** The client sees only a closed connection, so the user hears the reason at once, and at the end. */
  #refuse(reason: string): void {
    if (this.#refusals.has(reason)) return;
    this.#refusals.add(reason);
    this.#folder.record({ type: "refusal", reason });
    console.error(`groundwork: ${reason}.`);
  }
}

/** Returns a stream that calls a function before it hands over bytes that it has read. */
function checkingReads(stream: ByteStream, check: () => void): ByteStream {
  return {
    remoteAddr: stream.remoteAddr,
    async read(buffer: Uint8Array): Promise<number | null> {
      const count = await stream.read(buffer);
      if (count !== null) check();
      return count;
    },
    write: (bytes) => stream.write(bytes),
    closeWrite: () => stream.closeWrite(),
    close: () => stream.close(),
  };
}
