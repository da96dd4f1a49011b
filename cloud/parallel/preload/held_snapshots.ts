/**
 * A kept worker cannot know whether its try counts, so it writes no snapshot itself. Its reply lists the
 * changes, and the runner makes them. That covers inline snapshots, `.snap` files and `toMatchFileSnapshot()`.
 */
import { mkdirSync, rmSync, writeFileSync } from "node:fs";
import { dirname, resolve } from "node:path";
import { currentTask } from "./vitest_internals.ts";
import { endsTask, type SnapshotChange } from "./vitest_messages.ts";

const { process } = globalThis;

/** The object through which Vitest makes every change to snapshots. */
interface SnapshotEnvironment {
  saveSnapshotFile(path: string, text: string): Promise<void>;
  removeSnapshotFile(path: string): Promise<void>;
}

interface WithSnapshots {
  readonly snapshotOptions?: { readonly snapshotEnvironment?: SnapshotEnvironment };
}

/** In a worker, holds back the changes to snapshots until the end of each task. */
export function holdSnapshots(): void {
  const send = process.send?.bind(process) as ((...args: unknown[]) => boolean) | undefined;
  if (send === undefined) return;

  const changes: SnapshotChange[] = [];
  const hold = (path: string, text: string | null): Promise<void> => {
    changes.push({ path: resolve(path), text });
    return Promise.resolve();
  };
  const holding: SnapshotEnvironment = {
    saveSnapshotFile: hold,
    removeSnapshotFile: (path) => hold(path, null),
  };
  let latest: SnapshotEnvironment | undefined;

  process.send = (message: unknown, ...others: unknown[]): boolean => {
    // A worker asks for a file's code, or reports on the file, before it runs any.
    const config = currentTask()?.config as WithSnapshots | undefined;
    const environment = config?.snapshotOptions?.snapshotEnvironment;
    if (environment && environment !== latest) latest = Object.assign(environment, holding);

    const sent = endsTask(message) ? { ...message, snapshots: changes.splice(0) } : message;
    return send(sent, ...others);
  };
}

/** In the runner, makes the changes of a try that counts. */
export function writeSnapshots(changes: readonly SnapshotChange[]): void {
  for (const { path, text } of changes) {
    if (text === null) {
      rmSync(path, { force: true });
    } else {
      mkdirSync(dirname(path), { recursive: true });
      writeFileSync(path, text);
    }
  }
}
