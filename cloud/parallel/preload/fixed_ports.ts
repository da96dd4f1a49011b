/**
 * The turns that workers take at fixed ports. Each thread that has a port leaves a mark in `ports/`, and all
 * marks of a port belong to one worker.
 */
import { isAlive } from "./is_alive.ts";
import type { RunFolder } from "./run_folder.ts";

/** A thread that listens, or the relay in the place of a test file. */
export interface PortHolder {
  readonly worker: string;
  /** The ID of its process, a dot, and a name that is unique in that process. */
  readonly thread: string;
}

interface Mark extends PortHolder {
  readonly port: number;
}

/** The port of the mark that says that a thread waits for some port. */
const WAITING = 0;

function nameOf({ port, worker, thread }: Mark): string {
  return [port, worker, thread].join("_");
}

export class FixedPorts {
  readonly #folder: RunFolder;

  constructor(folder: RunFolder) {
    this.#folder = folder;
  }

  /** Tells whether a port belongs to another worker than this one. */
  isForeign(port: number, worker: string): boolean {
    const marks = this.#marksOf(port);
    return marks.length > 0 && marks.every((mark) => mark.worker !== worker);
  }

  /** Takes a port, unless another worker has it or wants it at the same moment. */
  tryTake(port: number, holder: PortHolder): boolean {
    const marks = this.#marksOf(port);
    const isOwn = (mark: Mark): boolean => mark.worker === holder.worker;
    if (marks.length > 0 && !marks.some(isOwn)) return false;

    // Of two workers that have both found it free, at least one now sees the other's mark.
    this.take(port, holder);
    if (marks.length > 0 || this.#marksOf(port).every(isOwn)) return true;
    this.release(port, holder);
    return false;
  }

  /** Takes a port, whoever else has it. */
  take(port: number, holder: PortHolder): void {
    this.#folder.claim("ports", nameOf({ ...holder, port }));
  }

  release(port: number, holder: PortHolder): void {
    this.#folder.remove("ports", nameOf({ ...holder, port }));
  }

  /** Removes the marks of a thread that has ended, in a process that goes on. */
  releaseAll(thread: string): void {
    for (const mark of this.#marks()) {
      if (mark.thread === thread) this.release(mark.port, mark);
    }
  }

  setWaiting(holder: PortHolder, isWaiting: boolean): void {
    if (isWaiting) this.take(WAITING, holder);
    else this.release(WAITING, holder);
  }

  isWaiting(worker: string): boolean {
    return this.#marksOf(WAITING).some((mark) => mark.worker === worker);
  }

  /** A killed process leaves its marks. */
  #marksOf(port: number): Mark[] {
    return this.#marks().filter((mark) => mark.port === port && isAlive(mark.thread));
  }

  #marks(): Mark[] {
    return this.#folder.list("ports").map((name) => {
      const [port, worker = "", thread = ""] = name.split("_");
      return { port: Number(port), worker, thread };
    });
  }
}

/** Returns the reason for which a run fails if a worker cannot get its turn at a port. */
export function describeStalemate(port: number): string {
  return `A test waited in vain for port ${port}, which another worker kept. ` +
    "Close that server at the end of its file, listen on port 0, or use --parallel=1";
}
