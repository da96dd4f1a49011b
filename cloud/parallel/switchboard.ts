/**
 * A host's part in a parallel run. A client with the preload never dials a published port: a worker
 * asks for its fork's port, and any other process uses a set-up port. So whoever arrives at a
 * published port is a client outside Node.js, whose process we must find.
 */
import { messageOf } from "../../_internal/message_of.ts";
import { type ByteStream, closeStream, type Connection } from "../../_internal/net/byte_stream.ts";
import { dial } from "../../_internal/net/dial.ts";
import { splice } from "../../_internal/net/splice.ts";
import { HOSTNAME } from "../host/container_spec.ts";
import { forward, Forwarder } from "../stack/forwarder.ts";
import type { Host } from "../host/host.ts";
import { HostError } from "../host/host_error.ts";
import type { Gatekeeper, HostedContainer } from "../host/hosted_container.ts";
import { Checkpoints, type Describe } from "./_checkpoints.ts";
import { type ClientProcess, findClientProcess } from "./_client_process.ts";
import { Desk } from "./_desk.ts";
import { ForkData } from "./_fork_data.ts";
import { OriginalReaders } from "./_original_readers.ts";
import { isIdleRequest, OriginalVersions } from "./_original_versions.ts";
import { PostgresMirror } from "./_postgres_mirror.ts";
import {
  type Answer,
  type DataAnswer,
  type DataRequest,
  type Question,
  type Route,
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

/** The servers whose clients show the preload all that they send. */
const WATCHED_KINDS = ["postgres", "redis"];

function portOf(address: Deno.Addr): number {
  return (address as Deno.NetAddr).port;
}

function processOf({ remoteAddr, localAddr }: Connection): ClientProcess | undefined {
  return findClientProcess(portOf(remoteAddr), portOf(localAddr));
}

export class Switchboard implements Gatekeeper {
  readonly #host: Host;
  readonly #describe: Describe | undefined;
  readonly #folder: RunFolder;
  readonly #workers: Workers;
  readonly #versions: OriginalVersions;
  readonly #forks: WorkerForks;
  readonly #checkpoints: Checkpoints;
  readonly #readers: OriginalReaders;
  readonly #data: ForkData;
  readonly #desk: Desk;
  /** By the published ports. */
  readonly #places = new Map<number, Place & { readonly setUp: Forwarder }>();
  readonly #refusals = new Set<string>();

  constructor(host: Host, { folder, workers }: RunSettings, describe?: Describe) {
    this.#host = host;
    this.#describe = describe;
    this.#folder = new RunFolder(folder);
    this.#workers = new Workers(this.#folder);
    this.#versions = new OriginalVersions(host);
    this.#forks = new WorkerForks(
      host,
      this.#folder,
      this.#workers,
      this.#versions,
      threadCountFor(workers),
    );
    this.#checkpoints = new Checkpoints(this.#forks, describe);
    this.#readers = new OriginalReaders(this.#folder);
    this.#data = new ForkData(this.#forks);
    this.#desk = new Desk(
      this.#folder,
      (question) => "step" in question ? this.#takeStep(question) : this.#answer(question),
    );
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
    this.#readers.forget(container);
    await this.#forks.removeForksOf(container);
  }

  async serve(container: HostedContainer, target: number, client: Connection): Promise<void> {
    try {
      const place = { container, target };
      const worker = this.#findWorkerOf(client, container);
      if (worker === undefined) await this.#toOriginal(place, client);
      else await forward(client, (await this.#routeFor(worker, place, true)).port);
    } catch (error) {
      this.#refuse(messageOf(error));
      closeStream(client);
    }
  }

  checkExec(container: HostedContainer): void {
    if (!this.#forks.isForkedNow(container)) {
      this.#versions.noteUse(container);
      return this.#readers.noteExec(container);
    }

    const reason = `Cannot run a program in ${nameOf(container)} while workers have forks of it, ` +
      "since it would reach the original. Connect to the published port instead";
    this.#refuse(reason);
    throw new HostError("conflict", reason);
  }

  close(): void {
    this.#desk[Symbol.dispose]();
  }

  async #takeStep(request: DataRequest): Promise<DataAnswer> {
    if (request.step !== "prepare") return await this.#checkpoints.answer(request);

    const originals = [...this.#places.values()].map((place) =>
      this.#serverBehind(place).container
    );
    await this.#forks.prepare(request.worker, originals);
    return {};
  }

  async #answer({ worker, port, mayWrite, isFollowed }: Question): Promise<Answer> {
    const place = this.#places.get(port);
    if (place === undefined) return { port };
    try {
      return await this.#routeFor(worker, place, mayWrite, isFollowed);
    } catch (error) {
      this.#refuse(messageOf(error));
      return { refusal: messageOf(error) };
    }
  }

  async #routeFor(
    worker: string,
    place: Place,
    mayWrite: boolean,
    isFollowed = false,
  ): Promise<Route> {
    const { container, target } = this.#serverBehind(place);
    const { kind } = container.spec.server!;
    const isStale = this.#readers.hasEarlierWriter(container);
    const own = await this.#forks.containerFor(worker, container);
    this.#checkpoints.noteUse(worker, container, own);
    const port = own.findPort(target);
    if (port === undefined) {
      throw new Error(`Nothing listens on port ${target} of ${nameOf(container)}`);
    }

    const route = { port, descriptor: this.#describe?.(own) };
    if (own === container) return route;

    const isWatched = WATCHED_KINDS.includes(kind);
    this.#readers.noteForkUse(container, worker, isFollowed && isWatched);
    if (mayWrite || !isWatched) this.#readers.noteWrite(container, worker);
    const staleService = isStale && isWatched ? nameOf(container) : undefined;
    return { ...route, staleService, awaitsWrite: !this.#readers.isWritten(container, worker) };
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

    const found = processOf(client);
    if (found?.worker !== undefined) return found.worker;

    // A link that a fork opens, as with dblink, is its worker's.
    const owner = found?.ownPort === undefined
      ? undefined
      : this.#forks.findWorkerAt(found.ownPort);
    if (owner !== undefined) return owner;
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

  /** Serves a client that is not a worker. A server among those must not work for the tests. */
  async #toOriginal(place: Place, client: Connection): Promise<void> {
    const { container, target } = place;
    const findName = (): string =>
      this.#folder.read<string>("clients", portOf(client.remoteAddr)) ??
        processOf(client)?.name ?? "A program";
    const original = this.#serverBehind(place).container;
    const { kind } = original.spec.server!;
    using reader = this.#readers.follow(original, findName, kind === "redis");

    const take = async (bytes: Uint8Array): Promise<void> => {
      const uses = reader.take(bytes);
      const isCleanUp = uses.includes("list") || uses.includes("clean");
      if (kind !== "redis" || !isCleanUp || !this.#readers.isBehind(original)) return;
      if (!await this.#data.gatherKeys(original) && uses.includes("list")) reader.doubt();
    };

    // A request takes effect at some time before its response, so both count.
    let isIdle = false;
    const noteUse = (): void => {
      if (!isIdle) this.#versions.noteUse(original);
    };

    const check = (bytes: Uint8Array): Promise<void> => {
      isIdle = isIdleRequest(bytes);
      noteUse();

      const port = this.#forks.isForkedNow(container) ? this.#workers.findCalledPort() : undefined;
      if (port === undefined) return take(bytes);

      const reason =
        `Refused a use of ${nameOf(container)} from outside the workers while a test ` +
        `called port ${port}. ${findName()} cannot see a worker's fork: ` +
        "start that server in each test file, or run serially";
      this.#refuse(reason);
      throw new Error(reason);
    };
    const watched = observed(client, check, noteUse);
    const port = container.findPort(target);
    if (kind !== "postgres" || port === undefined) return await forward(watched, port);

    const server = await dial({ hostname: HOSTNAME, port }).catch(() => undefined);
    if (server === undefined) return closeStream(client);
    const connect = async (startup: ReadonlyMap<string, string>) =>
      this.#readers.isBehind(original) ? await this.#data.connect(original, startup) : [];
    await splice(watched, new PostgresMirror(server, { connect, doubt: reader.doubt }));
  }

  /** The client sees only a closed connection, so the user hears the reason at once, and at the end. */
  #refuse(message: string): void {
    const reason = message.replace(/\.$/, "");
    if (this.#refusals.has(reason)) return;
    this.#refusals.add(reason);
    this.#folder.record({ type: "refusal", reason });
    console.error(`groundwork: ${reason}.`);
  }
}

/** Returns a stream that calls `check` before it hands over bytes that it has read. */
function observed(
  stream: ByteStream,
  check: (bytes: Uint8Array) => Promise<void>,
  beforeWrite: () => void,
): ByteStream {
  return {
    remoteAddr: stream.remoteAddr,
    async read(buffer: Uint8Array): Promise<number | null> {
      const count = await stream.read(buffer);
      if (count !== null) await check(buffer.subarray(0, count));
      return count;
    },
    write(bytes) {
      beforeWrite();
      return stream.write(bytes);
    },
    closeWrite: () => stream.closeWrite(),
    close: () => stream.close(),
  };
}
