/**
 * Ends a process's descendants, and no other process.
 *
 * A process group would miss the servers that start a session of their own, as `pg_ctl` and a detached
 * stack do. So the tree is read from `ps`, and its members are remembered after their parent has ended.
 */
import { delay } from "@std/async";
import { descendantsOf, listProcesses } from "./_processes.ts";

/** The time between SIGTERM and SIGKILL. */
const GRACE_MS = 5_000;
/** Even SIGKILL does not end a process that waits for a device, or belongs to another user. */
const GIVE_UP_MS = 30_000;
const POLL_MS = 50;

function sendSignal(pid: number, signal: Deno.Signal): void {
  try {
    Deno.kill(pid, signal);
  } catch {
    // It has ended by itself, or is not ours to end.
  }
}

export class ProcessTree {
  readonly #root: number;
  #hasRoot = true;
  /** The start of each member, by its id. */
  #members = new Map<number, string>();

  /** @param root A child of this process, or this process, which is never a member itself. */
  constructor(root: number) {
    this.#root = root;
  }

  /** Notes that the root has ended, after which another process may get its id. */
  forgetRoot(): void {
    this.#hasRoot = false;
  }

  /** Adds the processes that members have started, and drops those that have ended. */
  async refresh(): Promise<void> {
    // A signal for the whole terminal also ends `ps`. The next call makes up for it.
    const processes = await listProcesses().catch(() => undefined);
    if (processes === undefined) return;

    const known = processes.filter(({ pid, start }) =>
      (this.#hasRoot && pid === this.#root) || this.#members.get(pid) === start
    );
    const members = known.flatMap((entry) => [entry, ...descendantsOf(entry.pid, processes)])
      .filter(({ pid }) => pid !== Deno.pid);
    this.#members = new Map(members.map(({ pid, start }) => [pid, start]));
  }

  /** Sends SIGTERM to every member, later SIGKILL, and waits until they have ended. */
  async end(): Promise<void> {
    const asked = new Set<number>();
    const startMs = performance.now();

    for (await this.refresh(); this.#members.size > 0; await this.refresh()) {
      const elapsedMs = performance.now() - startMs;
      for (const pid of this.#members.keys()) {
        if (elapsedMs > GRACE_MS) sendSignal(pid, "SIGKILL");
        else if (!asked.has(pid)) sendSignal(pid, "SIGTERM");
        asked.add(pid);
      }

      if (elapsedMs > GIVE_UP_MS) {
        console.error(`Cannot end the processes ${[...this.#members.keys()].join(", ")}.`);
        return;
      }
      await delay(POLL_MS);
    }
  }
}
