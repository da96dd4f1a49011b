import { createInterface } from "node:readline";
import type { Socket } from "node:net";
import { setTimeout as sleep } from "node:timers/promises";
import { listenSockets, type SocketListener } from "../../_internal/net/listen.ts";
import { systemClock } from "../../_internal/time.ts";
import { DenoSettings } from "./_deno_settings.ts";
import { DenoTurns } from "./_deno_turns.ts";
import { askForRoute, askHosts } from "./preload/ask.ts";
import type { RelayAddress, RelayReply, RelayRequest } from "./preload/deno/line.ts";
import type { Answer, RunFolder, ServicePort, WorkerState } from "./preload/run_folder.ts";

const { process } = globalThis;

/** The name of Deno's runner in the last lines. */
export const DENO_RUNNER = "deno test";
/** How long a caller waits before it asks again for its turn. */
const TURN_POLL_MS = 20;

/** A process, a thread or a test file that has joined. */
interface Caller {
  readonly worker: string;
  /** The answers so far, each for one start of its container. */
  readonly answers: Map<string, Answer>;
  /** For a test file, its place among the workers. */
  readonly number?: number;
  /** When it began to wait for a fixed port, while it does. */
  waitStartMs?: number | undefined;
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
  readonly #turns: DenoTurns;
  readonly #settings = new DenoSettings();
  /** The test file that each running worker is. */
  readonly #files = new Map<string, object>();
  #listener: SocketListener | undefined;
  #sinceMs: number | undefined;
  #generation = 0;
  /** Whether two files have ever run at the same time. */
  #hasOverlap = false;

  private constructor(folder: RunFolder, workers: number) {
    this.#folder = folder;
    this.#workers = workers;
    this.#turns = new DenoTurns(folder);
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

  /** Returns the reasons to fail the run that show only once all files have ended. */
  listRefusals(): string[] {
    return this.#hasOverlap ? this.#settings.listLeaks(this.#generation) : [];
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
    const caller = { answers: new Map() };
    if (inherited !== undefined) return { ...caller, worker: inherited };

    let number = 0;
    while (this.#taken.has(number)) number++;
    this.#taken.add(number);
    if (this.#sinceMs === undefined) {
      this.#folder.record({ type: "runner", name: DENO_RUNNER, advice: "give it --parallel" });
    }

    const worker = `${process.pid}.${number}`;
    this.#files.set(worker, caller);
    this.#turns.add(worker);
    this.#hasOverlap ||= Math.min(this.#taken.size, this.#workers) > 1;
    this.#sinceMs ??= systemClock.now();
    const state: WorkerState = { sinceMs: this.#sinceMs, generation: String(++this.#generation) };
    this.#folder.write("workers", worker, state);
    // A file may begin before we have heard of the end of its predecessor.
    this.#folder.record({ type: "worker", running: Math.min(this.#taken.size, this.#workers) });

    // The forks are made while the file loads its modules.
    void askHosts(this.#folder, { worker, step: "prepare" });
    return { ...caller, worker, number };
  }

  #leave({ worker, number }: Caller): void {
    if (number === undefined) return;

    this.#files.delete(worker);
    this.#turns.remove(worker);
    this.#taken.delete(number);
    this.#folder.remove("workers", worker);
    this.#folder.record({ type: "testsEnd", runner: process.pid });
  }

  async #answer(caller: Caller, request: RelayRequest): Promise<RelayReply> {
    const { worker } = caller;
    switch (request.type) {
      case "join":
        return { worker };
      case "start":
        return await this.#takeTurn(worker, "start");
      case "listen":
        return await this.#takePort(caller, request.port);
      case "alone": {
        const reply = await this.#takeTurn(worker, "alone");
        if (!reply.mustWait && caller.number !== undefined) this.#folder.record(request);
        return reply;
      }
      case "change":
        this.#settings.noteChange(this.#files.get(worker) ?? caller, request);
        return {};
      case "route":
        return await this.#route(caller, request.port);
    }
  }

  async #takeTurn(worker: string, wish: "start" | "alone" | number): Promise<RelayReply> {
    if (await this.#turns.ask(worker, wish)) return {};
    await sleep(TURN_POLL_MS);
    return { mustWait: true };
  }

  async #takePort(caller: Caller, port: number): Promise<RelayReply> {
    const reply = await this.#takeTurn(caller.worker, port);
    if (reply.mustWait) {
      caller.waitStartMs ??= systemClock.monotonic();
    } else if (caller.waitStartMs !== undefined) {
      const durationMs = systemClock.monotonic() - caller.waitStartMs;
      this.#folder.record({ type: "portWait", port, durationMs });
      caller.waitStartMs = undefined;
    }
    return reply;
  }

  async #route(caller: Caller, port: number): Promise<RelayReply> {
    const { worker, answers, waitStartMs } = caller;
    const service = this.#folder.read<ServicePort>("services", port);
    if (service === undefined) {
      // In a serial run, another file's server would not be there.
      const needsTurn = waitStartMs !== undefined || this.#turns.isForeign(port, worker);
      return needsTurn ? await this.#takePort(caller, port) : {};
    }

    const key = `${port} ${service.startedMs}`;
    const answer = answers.get(key) ??
      await askForRoute(this.#folder, service, { worker, port, mayWrite: true });
    if (!("refusal" in answer)) answers.set(key, answer);
    return { answer };
  }
}
