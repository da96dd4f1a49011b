import type { Politeness } from "./_politeness.ts";
import type { Task } from "./_task.ts";
import { hostOf } from "./normalize_url.ts";

/** The tasks that wait: a queue for each host, and the hosts in rotation. */
export class Frontier {
  size = 0;
  readonly #politeness: Politeness;
  readonly #queues = new Map<string, { tasks: Task[]; head: number }>();

  constructor(politeness: Politeness) {
    this.#politeness = politeness;
  }

  push(task: Task): void {
    const host = hostOf(task.url);
    if (!this.#queues.has(host)) this.#queues.set(host, { tasks: [], head: 0 });
    this.#queues.get(host)!.tasks.push(task);
    this.size++;
  }

  /** Takes the oldest task of the host whose turn comes first. There must be one. */
  take(): Task {
    let [best, bestWaitMs] = ["", Infinity];
    for (const host of this.#queues.keys()) {
      const waitMs = this.#politeness.waitMs(host);
      if (waitMs < bestWaitMs) [best, bestWaitMs] = [host, waitMs];
      if (waitMs === 0) break;
    }
    const queue = this.#queues.get(best)!;
    const task = queue.tasks[queue.head++]!;
    this.#queues.delete(best);
    if (queue.head < queue.tasks.length) this.#queues.set(best, queue);
    this.size--;
    return task;
  }
}
