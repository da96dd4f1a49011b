import type { TestResult } from "./run_folder.ts";
import type { Call } from "./vitest_messages.ts";

interface TaskResult {
  readonly state?: string;
  readonly errors?: readonly unknown[];
}

/** A file, a suite or a test. */
interface Task {
  readonly id: string;
  readonly name: string;
  readonly mode?: string;
  readonly result?: TaskResult;
  readonly tasks?: readonly Task[];
}

interface FileTask extends Task {
  readonly filepath: string;
  readonly projectName?: string;
}

type TaskUpdate = readonly [id: string, result?: TaskResult];

/** Returns the message of an error as a worker sends it. A test may throw any value. */
export function messageOf(error: unknown): string {
  const { message = error } = Object(error) as { message?: unknown };
  return typeof message === "string" ? message : JSON.stringify(message) ?? "";
}

/** The results of a task's tests, as far as its worker has reported them. */
export class Results {
  readonly #files: FileTask[] = [];
  /** By the IDs of the tasks. */
  readonly #titles = new Map<string, string>();
  /** The latest of each task, since a test that is retried may fail first and then pass. */
  readonly #results = new Map<string, TaskResult | undefined>();
  readonly #unhandled: unknown[] = [];

  get hasFailed(): boolean {
    return this.#unhandled.length > 0 || this.#failed().length > 0;
  }

  get errorMessages(): string[] {
    const errors = [...this.#failed().flatMap(({ errors }) => errors ?? []), ...this.#unhandled];
    return errors.map(messageOf);
  }

  /** Takes a worker's call, and returns a line for each failure that is new in it. */
  take(call: Call | undefined): string[] {
    const [first] = call?.a ?? [];
    switch (call?.m) {
      case "onCollected":
        for (const file of first as FileTask[]) this.#addFile(file);
        return [];
      case "onTaskUpdate":
        return (first as TaskUpdate[]).flatMap(([id, result]) => this.#update(id, result));
      case "onUnhandledError":
        this.#unhandled.push(first);
        return [`Unhandled error: ${messageOf(first)}`];
      default:
        return [];
    }
  }

  /** Returns the result of each test, and a failure for each suite or file with an error of its own. */
  list(nameOfPath: (path: string) => string): TestResult[] {
    return this.#files.flatMap((file) => {
      const project = file.projectName ? `[${file.projectName}] ` : "";
      const fileName = nameOfPath(file.filepath);
      const results = this.#listBelow(file, project + fileName);
      if (this.#unhandled.length > 0) {
        const name = `${project}${fileName} > (unhandled error)`;
        results.push({ id: `${file.id} unhandled`, name, state: "fail", isError: true });
      }
      return results.map((result) => ({ ...result, file: fileName }));
    });
  }

  #listBelow({ id, mode, tasks }: Task, name: string): TestResult[] {
    const { state = mode ?? "", errors = [] } = this.#results.get(id) ?? {};
    if (tasks === undefined) return [{ id, name, state }];

    const own = errors.length > 0 ? [{ id, name, state, isError: true }] : [];
    const below = tasks.flatMap((task) => this.#listBelow(task, `${name} > ${task.name}`));
    return [...own, ...below];
  }

  #addFile(file: FileTask): void {
    this.#files.push(file);
    const pending: [Task, string][] = [[file, ""]];
    for (const [task, title] of pending) {
      this.#titles.set(task.id, title || task.name);
      this.#results.set(task.id, task.result);
      for (const child of task.tasks ?? []) {
        pending.push([child, title ? `${title} > ${child.name}` : child.name]);
      }
    }
  }

  #update(id: string, result: TaskResult | undefined): string[] {
    const hadFailed = this.#results.get(id)?.state === "fail";
    this.#results.set(id, result);
    if (hadFailed || result?.state !== "fail") return [];

    // A suite without errors has failed only because one of its tests has.
    return (result.errors ?? []).map((error) =>
      `FAIL ${this.#titles.get(id)}: ${messageOf(error)}`
    );
  }

  #failed(): TaskResult[] {
    return [...this.#results.values()].flatMap((result) => result?.state === "fail" ? result : []);
  }
}
