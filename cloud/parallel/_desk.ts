import { type FSWatcher, readdirSync, watch } from "node:fs";
import { systemClock, type Timer } from "../../_internal/time.ts";
import type { Answer, DataAnswer, DataRequest, Question, RunFolder } from "./preload/run_folder.ts";

type Respond = (question: Question | DataRequest) => Promise<Answer | DataAnswer>;

/** Some file systems report no changes. */
const POLL_MS = 50;

/** Answers the questions that preloads put into the run's folder for one host. */
export class Desk implements Disposable {
  readonly name: string = crypto.randomUUID();
  readonly #folder: RunFolder;
  readonly #answer: Respond;
  readonly #timer: Timer;
  readonly #watcher: FSWatcher | undefined;

  constructor(folder: RunFolder, answer: Respond) {
    this.#folder = folder;
    this.#answer = answer;
    folder.write("desks", this.name, globalThis.process.pid);
    this.#timer = systemClock.every(POLL_MS, () => this.#answerAll());
    this.#timer.unref();
    try {
      this.#watcher = watch(
        folder.pathOf("questions"),
        { persistent: false },
        () => this.#answerAll(),
      );
      this.#watcher.on("error", () => {});
    } catch {
      // The timer finds the questions too.
    }
  }

  [Symbol.dispose](): void {
    this.#folder.remove("desks", this.name);
    this.#timer.cancel();
    this.#watcher?.close();
  }

  #answerAll(): void {
    const prefix = `${this.name}.`;
    for (const name of this.#list().filter((name) => name.startsWith(prefix))) {
      const question = this.#folder.read<Question | DataRequest>("questions", name);
      if (question === undefined) continue;
      this.#folder.remove("questions", name);
      this.#answer(question).then((answer) =>
        this.#folder.write("answers", name.slice(prefix.length), answer)
      );
    }
  }

  #list(): string[] {
    try {
      return readdirSync(this.#folder.pathOf("questions"));
    } catch {
      // The run has ended before its host.
      return [];
    }
  }
}
