import { createInterface } from "node:readline";
import type { Socket } from "node:net";
import { listenSockets, type SocketListener } from "../../_internal/net/listen.ts";
import { systemClock } from "../../_internal/time.ts";
import { probePort } from "../host/probe_port.ts";
import { askForRoute, askHosts } from "./preload/ask.ts";
import type { RelayAddress, RelayReply, RelayRequest } from "./preload/deno/line.ts";
import type { Answer, RunFolder, ServicePort, WorkerState } from "./preload/run_folder.ts";

const { process } = globalThis;

/** The name of Deno's runner in the last lines. */
export const DENO_RUNNER = "deno test";

/** A process, a thread or a test file that has joined. */
interface Caller {
  readonly worker: string;
  /** The answers so far, each for one start of its container. */
  readonly answers: Map<string, Answer>;
  /** The fixed ports on which it listens. */
  readonly ports: Set<number>;
  /** For a test file, its place among the workers. */
  readonly number?: number;
}

/**
 * Acts in the run's folder for the test files of Deno, which may lack the permission to do so. All files of a
 * `deno test` are threads of one process, so each counts as a worker for as long as its connection lasts.
 */
export class DenoRelay implements AsyncDisposable {
  readonly #folder: RunFolder;
  readonly #workers: number;
  readonly #token = crypto.randomUUID();
  readonly #sockets = new Set<Socket>();
  readonly #taken = new Set<number>();
  #listener: SocketListener | undefined;
  #sinceMs: number | undefined;
  #generation = 0;
  /** Two probes of a port at once would see each other. */
  #probes: Promise<unknown> = Promise.resolve();

  private constructor(folder: RunFolder, workers: number) {
    this.#folder = folder;
    this.#workers = workers;
  }

  static async start(folder: RunFolder, workers: number): Promise<DenoRelay> {
    const relay = new DenoRelay(folder, workers);
    relay.#listener = await listenSockets(
      { allowHalfOpen: false },
      (socket) => relay.#serve(socket),
    );
    return relay;
  }

  get address(): RelayAddress {
    return { port: this.#listener!.port, token: this.#token };
  }

  async [Symbol.asyncDispose](): Promise<void> {
    for (const socket of this.#sockets) socket.destroy();
    await this.#listener!.close();
  }

  async #serve(socket: Socket): Promise<void> {
    this.#sockets.add(socket.setNoDelay());
    const lines = createInterface({ input: socket.on("error", () => {}) });
    socket.once("close", () => lines.close());

    let caller: Caller | undefined;
    try {
      for await (const line of lines) {
        const request: RelayRequest = JSON.parse(line);
        if (request.type === "join" && request.token === this.#token) {
          caller ??= this.#join(request.worker);
        }
        if (caller === undefined) break;
        socket.write(`${JSON.stringify(await this.#answer(caller, request))}\n`);
      }
    } catch {
      // The caller has been killed, or is not a preload.
    } finally {
      this.#sockets.delete(socket.destroy());
      if (caller !== undefined) this.#leave(caller);
    }
  }

  #join(inherited: string | undefined): Caller {
    const caller = { answers: new Map(), ports: new Set<number>() };
    if (inherited !== undefined) return { ...caller, worker: inherited };

    let number = 0;
    while (this.#taken.has(number)) number++;
    this.#taken.add(number);
    if (this.#sinceMs === undefined) {
      this.#folder.record({ type: "runner", name: DENO_RUNNER, advice: "give it --parallel" });
    }

    const worker = `${process.pid}.${number}`;
    this.#sinceMs ??= systemClock.now();
    const state: WorkerState = { sinceMs: this.#sinceMs, generation: String(++this.#generation) };
    this.#folder.write("workers", worker, state);
    // A file may begin before we have heard of the end of its predecessor.
    this.#folder.record({ type: "worker", running: Math.min(this.#taken.size, this.#workers) });

    // The forks are made while the file loads its modules.
    void askHosts(this.#folder, { worker, step: "prepare" });
    return { ...caller, worker, number };
  }

  #leave({ worker, ports, number }: Caller): void {
    for (const port of ports) this.#folder.remove("listeners", `${worker}.${port}`);
    if (number === undefined) return;

    this.#taken.delete(number);
    this.#folder.remove("workers", worker);
    this.#folder.record({ type: "testsEnd", runner: process.pid });
  }

  async #answer(caller: Caller, request: RelayRequest): Promise<RelayReply> {
    const { worker, ports } = caller;
    if (request.type === "join") return { worker };

    const { port } = request;
    if (request.type === "route") return { answer: await this.#route(caller, port) };
    if (request.type === "listen") return { port: await this.#choosePort(worker, port) };

    if (request.bound === undefined) {
      ports.delete(port);
      this.#folder.remove("listeners", `${worker}.${port}`);
    } else {
      ports.add(port);
      this.#folder.write("listeners", `${worker}.${port}`, request.bound);
      this.#folder.record({ type: "listener", port });
    }
    return {};
  }

  async #route({ worker, answers }: Caller, port: number): Promise<Answer | undefined> {
    const service = this.#folder.read<ServicePort>("services", port);
    if (service === undefined) {
      const bound = this.#folder.read<number>("listeners", `${worker}.${port}`);
      return bound === undefined ? undefined : { port: bound, isListener: true };
    }

    const key = `${port} ${service.startedMs}`;
    const answer = answers.get(key) ??
      await askForRoute(this.#folder, service, { worker, port, mayWrite: true });
    if (!("refusal" in answer)) answers.set(key, answer);
    return answer;
  }

  /** A listener must fail as it would have, if its own worker or another program has the port. */
  async #choosePort(worker: string, port: number): Promise<number> {
    const held = this.#folder.read<number>("listeners", `${worker}.${port}`);
    if (held !== undefined) return held;

    const probe = this.#probes.then(() => probePort(port));
    this.#probes = probe;
    if (await probe === "free") return 0;

    this.#folder.record({ type: "busyPort", port });
    return port;
  }
}
