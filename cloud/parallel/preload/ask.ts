import { setTimeout as sleep } from "node:timers/promises";
import { threadId } from "node:worker_threads";
import { existsSync, readdirSync } from "./real_files.ts";
import type {
  Answer,
  DataAnswer,
  DataRequest,
  Question,
  RunFolder,
  ServicePort,
} from "./run_folder.ts";

const { process } = globalThis;
/** A test may stub `process.kill()`. */
const { kill } = process;

const PAUSE_MS = 1;
/** Fake timers may have replaced the clocks, so the wait is counted in pauses. */
const MAX_PAUSES = 120_000;
const SLEEPER = new Int32Array(new SharedArrayBuffer(4));

let count = 0;

/** Blocks this thread for a moment. */
export function pause(): void {
  Atomics.wait(SLEEPER, 0, 0, PAUSE_MS);
}

/** Puts a question on a desk, and returns the name of its answer. */
function post(folder: RunFolder, desk: string, question: Question | DataRequest): string {
  const id = `${process.pid}-${threadId}-${count++}`;
  folder.write("questions", `${desk}.${id}`, question);
  return id;
}

function takeAnswer<Value>(folder: RunFolder, id: string): Value | undefined {
  const answer = folder.read<Value>("answers", id);
  if (answer !== undefined) folder.remove("answers", id);
  return answer;
}

/** Asks the host of a port, and blocks this thread until it has answered. */
export function ask(folder: RunFolder, { desk }: ServicePort, question: Question): Answer {
  const id = post(folder, desk, question);

  for (let pauses = 0; pauses < MAX_PAUSES && existsSync(folder.path); pauses++) {
    pause();
    const answer = takeAnswer<Answer>(folder, id);
    if (answer !== undefined) return answer;
  }
  return { refusal: `The host of port ${question.port} does not answer` };
}

/** Tells whether a desk's host still answers. One that was killed has left its file. */
function isOpen(folder: RunFolder, desk: string): boolean {
  const pid = folder.read<number>("desks", desk);
  try {
    return pid !== undefined && kill(pid, 0);
  } catch {
    return false;
  }
}

function listDesks(folder: RunFolder): string[] {
  const desks = existsSync(folder.path) ? readdirSync(folder.pathOf("desks")) : [];
  return desks.filter((desk) => isOpen(folder, desk));
}

/** Asks every host of the run, and blocks this thread until all have answered. */
export function waitForHosts(folder: RunFolder, request: DataRequest): void {
  const posted = listDesks(folder).map((desk) => ({ desk, id: post(folder, desk, request) }));

  for (const { desk, id } of posted) {
    for (let pauses = 0; pauses < MAX_PAUSES && isOpen(folder, desk); pauses++) {
      pause();
      if (takeAnswer(folder, id) !== undefined) break;
    }
  }
}

async function askDesk<Value>(
  folder: RunFolder,
  desk: string,
  request: Question | DataRequest,
): Promise<Value | { refusal: string }> {
  const id = post(folder, desk, request);

  for (let pauses = 0; pauses < MAX_PAUSES && isOpen(folder, desk); pauses++) {
    await sleep(PAUSE_MS);
    const answer = takeAnswer<Value>(folder, id);
    if (answer !== undefined) return answer;
  }
  return { refusal: "the host of a service does not answer" };
}

/** Asks the host of a port, without blocking. */
export function askForRoute(
  folder: RunFolder,
  { desk }: ServicePort,
  question: Question,
): Promise<Answer> {
  return askDesk<Answer>(folder, desk, question);
}

/** Asks every host of the run, without blocking. Resolves to the first refusal, if there is one. */
export async function askHosts(
  folder: RunFolder,
  request: DataRequest,
): Promise<string | undefined> {
  const answers = await Promise.all(
    listDesks(folder).map((desk) => askDesk<DataAnswer>(folder, desk, request)),
  );
  return answers.find(({ refusal }) => refusal !== undefined)?.refusal;
}
