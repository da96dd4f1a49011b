/** Leads a process's connections to the run's services, and keeps a worker's from other workers' fixed ports. */
import { Buffer } from "node:buffer";
import { Socket } from "node:net";
import { basename } from "node:path";
import { isMainThread, threadId } from "node:worker_threads";
import { ask } from "./ask.ts";
import {
  localPortOf,
  refuseConnection,
  type Target,
  targetOf,
  withTarget,
} from "./connect_arguments.ts";
import { currentDetours } from "./current_detours.ts";
import { FixedPorts } from "./fixed_ports.ts";
import { areFilesMocked } from "./real_files.ts";
import { Requests } from "./requests.ts";
import {
  type Answer,
  LATER_RUNNER,
  type Route,
  type RunFolder,
  type ServicePort,
  type Use,
} from "./run_folder.ts";
import { RUNNER_VARIABLE } from "./variables.ts";

const { process } = globalThis;

const LOOPBACK = "127.0.0.1";
/** The commands of Redis after which no earlier data matters. */
const FLUSH = /^flush(?:all|db)\b/im;

/** Tells whether a lifted runner has started this thread or process as it would start a worker. */
function isLikeWorker(): boolean {
  const runner = Number(process.env[RUNNER_VARIABLE]);
  if (!isMainThread) return runner === process.pid;
  return runner === process.ppid && process.send !== undefined;
}

/** Returns the error of a connection to a port where nothing listens. */
function refusalAt(port: number): Error {
  const facts = { code: "ECONNREFUSED", syscall: "connect", address: LOOPBACK, port };
  return Object.assign(new Error(`connect ECONNREFUSED ${LOOPBACK}:${port}`), facts);
}

/** Shows a function the requests that a socket is about to send, until it returns `true`. */
function watchRequests(socket: Socket, take: (uses: Use[], bytes: Uint8Array) => boolean): void {
  let requests: Requests | undefined = new Requests();

  for (const name of ["write", "end"] as const) {
    const send = socket[name] as (...args: unknown[]) => unknown;
    const value = (...args: unknown[]): unknown => {
      const bytes = typeof args[0] === "string" ? Buffer.from(args[0]) : args[0];
      const uses = ArrayBuffer.isView(bytes) ? requests?.take(bytes as Uint8Array) : undefined;
      if (uses?.length && take(uses, bytes as Uint8Array)) requests = undefined;
      return send.apply(socket, args);
    };
    Object.defineProperty(socket, name, { value, writable: true, configurable: true });
  }
}

export class Connections {
  /** The words for this process in the last lines of the run, unless it is a worker. */
  clientName: string = basename(process.argv[1] ?? "node");
  /** Is told whenever a worker is about to use a service. */
  beforeUse: (() => void) | undefined;
  readonly #folder: RunFolder;
  readonly #worker: string | undefined;
  /** The answers so far, each for one start of its container. */
  readonly #answers = new Map<string, Route>();
  readonly #toForks = new Set<Socket>();
  readonly #toOutside = new Set<Socket>();
  readonly #outsidePorts = new Set<number>();
  /** The ports through which this worker controls its forks. */
  readonly #controlPorts = new Set<number | undefined>();
  /** The ports of the stale forks whose first use is known. */
  readonly #begun = new Set<number>();
  #otherServer: string | undefined;
  readonly #recorded = new Set<string>();

  /** @param worker The worker that this thread is or belongs to, if any. */
  constructor(folder: RunFolder, worker: string | undefined) {
    this.#folder = folder;
    this.#worker = worker;
  }

  install(): void {
    const connect = Socket.prototype.connect as (this: Socket, ...args: unknown[]) => Socket;
    const redirect = (socket: Socket, target: Target) => this.#redirect(socket, target);
    const watchWrites = (socket: Socket, target: Target) => this.#watchWrites(socket, target);

    function connectToFork(this: Socket, ...written: unknown[]): Socket {
      // A detour leads to a published port, so it comes first, in whichever order the preloads have loaded.
      const detour = currentDetours()?.follow(targetOf(written));
      if (detour instanceof Error) return refuseConnection(this, detour);

      const args = detour === undefined ? written : withTarget(written, detour);
      const given = targetOf(args);
      const target = redirect(this, given);
      if (target === undefined) return connect.apply(this, args);
      if (target instanceof Error) return refuseConnection(this, target);

      connect.apply(this, withTarget(args, target));
      // Connecting restores a socket's own `write()`.
      watchWrites(this, given);
      return this;
    }
    Socket.prototype.connect = connectToFork;
  }

  /** Forgets the forks, since the next test file may get others. */
  forgetForks(): void {
    this.#answers.clear();
  }

  /** Forgets the forks, and drops the connections that a finished test file has left to them. */
  leaveForks(): void {
    this.forgetForks();
    for (const socket of this.#toForks) socket.removeAllListeners().on("error", () => {}).destroy();
    this.#toForks.clear();
  }

  /** Returns the address of a server without forks that this worker has reached since the last call. */
  takeOtherServer(): string | undefined {
    const address = this.#otherServer;
    this.#otherServer = undefined;
    return address;
  }

  /** Returns where a connection goes instead, or why it is refused. */
  #redirect(socket: Socket, target: Target): Target | Error | undefined {
    const port = localPortOf(target);
    if (port === undefined && this.#worker !== undefined && !target.path) {
      socket.once("connect", () => this.#otherServer ??= `${target.host}:${target.port}`);
    }
    if (port === undefined) return undefined;

    const answer = this.#ask(port, false);
    if (answer !== undefined) {
      if ("refusal" in answer) return new Error(answer.refusal);
      if (this.#worker === undefined) socket.once("connect", () => this.#introduce(socket));
      this.#toForks.add(socket.once("close", () => this.#toForks.delete(socket)));
      return { ...target, port: answer.port, host: LOOPBACK };
    }
    if (this.#worker === undefined) return undefined;

    if (this.#folder.read("listeners", `${this.#worker}.${port}`) !== undefined) return undefined;
    // In a serial run, another file's server would not be there.
    if (new FixedPorts(this.#folder).isForeign(port, this.#worker)) return refusalAt(port);
    socket.once("connect", () => this.#followOutside(socket, port, this.#worker!));
    return undefined;
  }

  /** Serves a client whose requests we do not see. Returns `undefined` for a port that no service of the run has. */
  answerFor(port: number): Answer | undefined {
    const answer = this.#ask(port, true);
    if (answer !== undefined && !("refusal" in answer)) this.#noteFirstUse(answer, false);
    return answer;
  }

  /** @param mayWrite Whether the caller may write there without asking again. */
  #ask(port: number, mayWrite: boolean): Answer | undefined {
    const service = this.#folder.read<ServicePort>("services", port);
    if (service === undefined) return undefined;
    if (this.#worker === undefined) {
      if (isLikeWorker()) this.#recordOnce("stranger");
      return { port: service.setUpPort };
    }
    this.beforeUse?.();
    if (areFilesMocked()) this.#recordOnce("mockedFiles");

    const key = `${port} ${service.startedMs}`;
    const known = this.#answers.get(key);
    if (known !== undefined && !(known.awaitsWrite && mayWrite)) return known;

    const question = { worker: this.#worker, port, mayWrite, isFollowed: true };
    const answer = ask(this.#folder, service, question);
    if ("refusal" in answer) return answer;

    this.#answers.set(key, answer);
    this.#controlPorts.add((answer.descriptor as { controlPort: number } | undefined)?.controlPort);
    return answer;
  }

  /** Tells the host before a socket first writes to a fork. */
  #watchWrites(socket: Socket, target: Target): void {
    const port = localPortOf(target)!;
    const answer = this.#ask(port, false);
    if (answer === undefined || "refusal" in answer) return;
    if (!answer.awaitsWrite && answer.staleService === undefined) return;

    watchRequests(socket, (uses, bytes) => {
      const isEmptying = uses[0] === "clean" && FLUSH.test(Buffer.from(bytes).toString("latin1"));
      this.#noteFirstUse(answer, isEmptying);
      const isWriting = uses.some((use) => use !== "read" && use !== "list");
      if (isWriting) this.#ask(port, true);
      return isWriting;
    });
  }

  /** A later runner misses the data of an earlier one, unless it begins by emptying the service. */
  #noteFirstUse({ port, staleService: service }: Route, isEmptying: boolean): void {
    if (service === undefined || this.#begun.has(port)) return;
    this.#begun.add(port);
    if (isEmptying) return;
    this.#folder.record({ type: "original", service, client: LATER_RUNNER, use: "read" });
  }

  /** Tells the host who is at this end of a connection to an original. */
  #introduce(socket: Socket): void {
    const { localPort = 0 } = socket;
    this.#folder.write("clients", localPort, this.clientName);
    socket.once("close", () => this.#folder.remove("clients", localPort));
  }

  #recordOnce(type: "stranger" | "mockedFiles"): void {
    if (!this.#recorded.has(type)) this.#folder.record({ type });
    this.#recorded.add(type);
  }

  /** The server at the other end may use an original on the worker's behalf, which a host refuses. */
  #followOutside(socket: Socket, port: number, worker: string): void {
    // A fork may tell its clients its own port, as Kafka does.
    if (this.#folder.read("listeners", `fork.${port}`) !== undefined) return;
    if (!this.#controlPorts.has(port)) this.#otherServer ??= `localhost:${port}`;
    if (!this.#outsidePorts.has(port)) this.#folder.record({ type: "outside", port, worker });
    this.#outsidePorts.add(port);

    const name = `${process.pid}.${threadId}`;
    if (this.#toOutside.size === 0) this.#folder.write("calling", name, { worker, port });
    this.#toOutside.add(socket);
    socket.once("close", () => {
      this.#toOutside.delete(socket);
      if (this.#toOutside.size === 0) this.#folder.remove("calling", name);
    });
  }
}
