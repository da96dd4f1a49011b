/** Follows the files in a process of Vitest's `forks` pool, by the messages that it sends. */
import type { Connections } from "./connections.ts";
import { KeptWorker } from "./kept_worker.ts";
import type { RunFolder } from "./run_folder.ts";
import { uptimeMs } from "./runner.ts";
import { Timers } from "./timers.ts";
import { KEPT_VARIABLE } from "./variables.ts";
import { aroundImports, currentTask, findInternals, type TaskState } from "./vitest_internals.ts";
import { endsTask, findObstacle, type Message } from "./vitest_messages.ts";

const { process } = globalThis;
const { exit } = process;

const UNKNOWN_INTERNALS = "this version of Vitest has internals that we do not know";

/** Is told of the start and the end of each file. */
interface Follower {
  begin(task: TaskState): void;
  /** Returns the reply that is to go out for the worker's own. */
  end(reply: Message): Promise<Message> | Message;
  /** Is told of a message that the worker has tried to send while `end()` ran. */
  onLateMessage?(): void;
}

/** Records the time that a reused worker would have saved. */
function measureLoading(files: RunFolder): Follower {
  let durationMs: number | undefined;
  let [importCount, sinceMs] = [0, 0];

  async function timeImport(_id: string, load: () => Promise<unknown>): Promise<unknown> {
    if (importCount++ === 0) sinceMs = uptimeMs();
    try {
      return await load();
    } finally {
      if (--importCount === 0 && durationMs !== undefined) durationMs += uptimeMs() - sinceMs;
    }
  }

  return {
    begin({ ctx }) {
      const mocker = findObstacle(ctx) === undefined ? findInternals()?.mocker : undefined;
      if (mocker !== undefined && aroundImports(mocker, timeImport)) durationMs = uptimeMs();
    },
    end(reply) {
      if (durationMs !== undefined) files.record({ type: "loading", durationMs });
      durationMs = undefined;
      return reply;
    },
  };
}

/** Makes the process fit for another file before it reports the end of one. */
function keepProcess(connections: Connections): Follower {
  const timers = new Timers();
  let worker: KeptWorker | undefined;
  let hasBegun = false;
  process.once("disconnect", () => exit());

  function createWorker(): KeptWorker | undefined {
    const { api, mocker } = findInternals() ?? {};
    if (api === undefined || mocker === undefined) return undefined;
    const created = new KeptWorker(api, mocker, timers);
    return aroundImports(mocker, (id, load) => created.import(id, load)) ? created : undefined;
  }

  return {
    begin(task) {
      worker ??= createWorker();
      worker?.begin(task);
      hasBegun = true;
    },
    async end(reply) {
      const ending = hasBegun ? worker?.end() ?? UNKNOWN_INTERNALS : "a file could not begin";
      hasBegun = false;
      const doubt = await Promise.resolve(ending).catch((error) => `its reset failed: ${error}`);
      connections.forgetForks();
      return { ...reply, doubt };
    },
    onLateMessage: () => worker?.doubt("a file's work went on after its end"),
  };
}

export function followFiles(files: RunFolder, connections: Connections): void {
  const send = process.send?.bind(process) as ((...args: unknown[]) => boolean) | undefined;
  if (send === undefined) return;
  const follower = process.env[KEPT_VARIABLE] ? keepProcess(connections) : measureLoading(files);
  delete process.env[KEPT_VARIABLE];

  let lastTask: TaskState | undefined;
  let isEnding = false;

  process.send = (message: unknown, ...others: unknown[]): boolean => {
    if (isEnding) {
      follower.onLateMessage?.();
      return true;
    }

    // A worker asks for a file's code, or reports on the file, before it runs any.
    const task = currentTask();
    if (task !== lastTask && task?.filepath !== undefined) {
      lastTask = task;
      follower.begin(task);
    }
    if (!endsTask(message)) return send(message, ...others);

    const reply = follower.end(message);
    if (!(reply instanceof Promise)) return send(reply, ...others);

    isEnding = true;
    reply.then((reply) => {
      isEnding = false;
      send(reply, ...others);
    });
    return true;
  };
}
