/** Lets the workers of Node.js take turns at the fixed ports that their tests listen on. */
import childProcess, { ChildProcess } from "node:child_process";
import { type AddressInfo, Server } from "node:net";
import { threadId } from "node:worker_threads";
import { pause } from "./ask.ts";
import { describeStalemate, FixedPorts, type PortHolder } from "./fixed_ports.ts";
import type { RunFolder } from "./run_folder.ts";
import { uptimeMs } from "./runner.ts";
import { wrapMethod } from "./wrappers.ts";

const { process } = globalThis;

/** An idle worker may keep a port that its last file has left open, until its runner ends. */
const MAX_WAIT_MS = 120_000;
/** Workers that want a port at the same moment both give way, so each tries again after another time. */
const MAX_PAUSES_PER_TRY = 16;

/** The ports of this thread. */
export class Listeners {
  /** Is told of each wait for a port, which has used up the time of a test. */
  afterWait: ((durationMs: number) => void) | undefined;
  maxWaitMs: number = MAX_WAIT_MS;
  readonly #folder: RunFolder;
  readonly #ports: FixedPorts;
  readonly #holder: PortHolder;
  /** For each fixed port that this thread has listened on, how many servers and child processes need it. */
  readonly #useCounts = new Map<number, number>();

  constructor(folder: RunFolder, worker: string) {
    this.#folder = folder;
    this.#ports = new FixedPorts(folder);
    this.#holder = { worker, thread: `${process.pid}.${threadId}` };
  }

  /** Must come before `followChildren()`, which passes the changes on to the imports of built-ins. */
  install(): void {
    this.#followServers();
    this.#followChildren();
  }

  /** Forgets the ports that earlier test files have closed. */
  forgetClosed(): void {
    for (const [port, count] of this.#useCounts) {
      if (count === 0) this.#useCounts.delete(port);
    }
  }

  #followServers(): void {
    const [folder, useCounts, { worker }] = [this.#folder, this.#useCounts, this.#holder];
    const hold = (port: number) => this.#hold([port]);
    const { address: addressOf } = Server.prototype;
    const endings = new WeakMap<object, () => void>();

    // This method binds, once `listen()` has read its arguments and looked up the host.
    wrapMethod(Server.prototype, "_listen2", (bind) =>
      function (address, port, ...rest) {
        const release = Number(port) > 0 ? hold(Number(port)) : undefined;
        bind.call(this, address, port, ...rest);

        const bound = (addressOf.call(this) as AddressInfo | null)?.port;
        if (bound === undefined) {
          release?.();
          // Another program has the port, and all workers may use that.
          if (useCounts.get(Number(port)) === 0) useCounts.delete(Number(port));
          return;
        }

        folder.write("listeners", `${worker}.${bound}`, bound);
        endings.set(this as Server, () => {
          folder.remove("listeners", `${worker}.${bound}`);
          release?.();
        });
      });

    wrapMethod(Server.prototype, "close", (close) =>
      function (...args) {
        const result = close.apply(this, args);
        endings.get(this as Server)?.();
        endings.delete(this as Server);
        return result;
      });
  }

  /**
   * A child may be a client or a server that we cannot see, such as `curl` or `redis-server`. While it runs, no
   * other worker gets a port that this thread has listened on, if only to find out whether it is free.
   */
  #followChildren(): void {
    const holdAll = () => this.#hold([...this.#useCounts.keys()].sort());
    const releases = new WeakMap<object, () => void>();

    wrapMethod(ChildProcess.prototype, "spawn", (spawn) =>
      function (...args) {
        const release = holdAll();
        const child = this as ChildProcess;
        releases.set(child.once("exit", release), release);
        try {
          return spawn.apply(child, args);
        } finally {
          if (child.pid === undefined) release();
        }
      });

    // A helper such as esbuild's stays for as long as its worker does.
    wrapMethod(ChildProcess.prototype, "unref", (unref) =>
      function () {
        releases.get(this as ChildProcess)?.();
        return unref.call(this);
      });

    for (const name of ["spawnSync", "execSync", "execFileSync"]) {
      wrapMethod(childProcess, name, (run) => (...args) => {
        const release = holdAll();
        try {
          return run(...args);
        } finally {
          release();
        }
      });
    }
  }

  /** Blocks this thread until it has some ports. The result gives them back, and later calls do nothing. */
  #hold(ports: number[]): () => void {
    for (const port of ports) {
      const count = this.#useCounts.get(port) ?? 0;
      if (count === 0 && !this.#ports.tryTake(port, this.#holder)) this.#waitFor(port);
      this.#useCounts.set(port, count + 1);
    }

    return () => {
      for (const port of ports.splice(0)) {
        const count = this.#useCounts.get(port)! - 1;
        this.#useCounts.set(port, count);
        if (count === 0) this.#ports.release(port, this.#holder);
      }
    };
  }

  #waitFor(port: number): void {
    // A thread that has another port may be the one that the holder waits for.
    const hasOther = [...this.#useCounts.values()].some((count) => count > 0);
    const limitMs = hasOther ? MAX_WAIT_MS : this.maxWaitMs;
    const startMs = uptimeMs();

    this.#ports.setWaiting(this.#holder, true);
    while (!this.#ports.tryTake(port, this.#holder)) {
      if (uptimeMs() - startMs > limitMs) {
        this.#folder.record({ type: "refusal", reason: describeStalemate(port) });
        break;
      }
      const pauses = 1 + (process.pid + threadId) % MAX_PAUSES_PER_TRY;
      for (let count = 0; count < pauses; count++) pause();
    }
    this.#ports.setWaiting(this.#holder, false);

    const durationMs = uptimeMs() - startMs;
    this.#folder.record({ type: "portWait", port, durationMs });
    this.afterWait?.(durationMs);
  }
}

/** Frees the ports of each thread that this thread starts, when that ends. */
export function freePortsOfThreads(folder: RunFolder): void {
  process.on("worker", (thread) => {
    const name = `${process.pid}.${thread.threadId}`;
    thread.once("exit", () => new FixedPorts(folder).releaseAll(name));
  });
}
