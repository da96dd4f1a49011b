import { describeStalemate, FixedPorts, type PortHolder } from "./preload/fixed_ports.ts";
import type { RunFolder } from "./preload/run_folder.ts";
import { probePort } from "../host/probe_port.ts";

const { process } = globalThis;

/** A test file, with its child processes and workers. */
interface TestFile extends PortHolder {
  /** The turn that it waits for, if any. */
  wish: Wish | undefined;
}

/** To begin, to run alone, or to have a fixed port. */
type Wish = "start" | "alone" | number;

/**
 * Decides when a test file of Deno may go on. A file keeps a turn until it ends, and asks again until it has one.
 * At most one file runs alone, and meanwhile every other file waits.
 */
export class DenoTurns {
  readonly #folder: RunFolder;
  readonly #ports: FixedPorts;
  readonly #files = new Map<string, TestFile>();
  #alone: TestFile | undefined;

  constructor(folder: RunFolder) {
    this.#folder = folder;
    this.#ports = new FixedPorts(folder);
  }

  add(worker: string): void {
    this.#files.set(worker, { worker, thread: `${process.pid}.file.${worker}`, wish: "start" });
  }

  remove(worker: string): void {
    const file = this.#files.get(worker)!;
    this.#files.delete(worker);
    this.#ports.releaseAll(file.thread);
    if (this.#alone === file) this.#alone = undefined;
  }

  /** Tells whether a port belongs to another file. */
  isForeign(port: number, worker: string): boolean {
    return this.#ports.isForeign(port, worker);
  }

  /** Tells whether a file has got what it wishes. A child process that has outlived its file never waits. */
  async ask(worker: string, wish: Wish): Promise<boolean> {
    const file = this.#files.get(worker);
    if (file === undefined) return true;

    file.wish = wish;
    const isGranted = this.#tryGrant(file, wish);
    const isForced = !isGranted && typeof wish === "number" && this.#isStalemate(file);
    if (!isGranted && !isForced) return false;

    file.wish = undefined;
    if (!isForced) return true;

    // The holder may have closed its server long ago.
    this.#ports.take(wish, file);
    if (await probePort(wish) !== "free") {
      this.#folder.record({ type: "refusal", reason: describeStalemate(wish) });
    }
    return true;
  }

  #tryGrant(file: TestFile, wish: Wish): boolean {
    if (this.#alone !== undefined && this.#alone !== file) return false;
    if (typeof wish === "number") return this.#ports.tryTake(wish, file);

    const others = this.#othersOf(file);
    if (wish === "start") return !others.some((other) => other.wish === "alone");
    if (!others.every((other) => this.#isWaiting(other))) return false;
    this.#alone = file;
    return true;
  }

  /** Tells whether a file waits for a port that it will never get, since no other file can go on. */
  #isStalemate(file: TestFile): boolean {
    const others = this.#othersOf(file);
    if (this.#alone !== undefined) return this.#alone === file;
    return others.some(({ wish }) => typeof wish === "number") &&
      others.every(({ wish, worker }) => typeof wish === "number" && this.isForeign(wish, worker));
  }

  /** A child process of Node.js waits for a port without asking here. */
  #isWaiting({ wish, worker }: TestFile): boolean {
    return wish !== undefined || this.#ports.isWaiting(worker);
  }

  #othersOf(file: TestFile): TestFile[] {
    return [...this.#files.values()].filter((other) => other !== file);
  }
}
