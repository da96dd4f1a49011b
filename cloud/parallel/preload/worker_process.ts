import type { ChildProcess, Serializable } from "node:child_process";
import { isReply, type Message, replyTo } from "./vitest_messages.ts";

const { process } = globalThis;

/** The time for its own clean-up that a retired process gets, if somebody waits for its end. */
const EXIT_TIMEOUT_MS = 2_000;

/** The end of a process. */
export interface Exit {
  readonly code: number | null;
  readonly signal: NodeJS.Signals | null;
}

/** Whoever uses a process at the moment. */
export interface Listener {
  onMessage(message: unknown): void;
  onExit(exit: Exit): void;
}

/** A process of Vitest's `forks` pool, as the runner sees it. It may serve several files in turn. */
export class WorkerProcess {
  /** Whether it has the hooks that make it fit for a further file. */
  readonly isKept: boolean;
  isRetired = false;
  /** Why it should get no further file. */
  doubt: string | undefined;
  exit: Exit | undefined;
  readonly #child: ChildProcess;
  #listener: Listener | undefined;
  #isGreeted = false;

  constructor(child: ChildProcess, isKept: boolean) {
    this.isKept = isKept;
    this.#child = child;
    child.stdout?.on("data", (bytes) => process.stdout.write(bytes));
    child.stderr?.on("data", (bytes) => process.stderr.write(bytes));

    child.on("message", (message) => {
      // Nobody answers such a message, and the worker may wait for the answer during its next file.
      if (this.#listener === undefined) this.doubt ??= "a file's work went on after its end";
      else this.#listener.onMessage(message);
    });
    child.on("exit", (code, signal) => this.#noteExit({ code, signal }));
    child.on("error", (error) => {
      // The other errors are those of a message to a process that is ending.
      if (child.pid !== undefined) return;
      console.error(error);
      this.#noteExit({ code: 1, signal: null });
    });
  }

  get isFit(): boolean {
    return this.doubt === undefined && this.exit === undefined;
  }

  /** Hands its messages to a listener. Without one, it does not keep the runner alive. */
  listen(listener: Listener | undefined): void {
    this.#listener = listener;
    const child = this.#child;
    for (const handle of [child, child.channel, child.stdout, child.stderr]) {
      (handle as Partial<NodeJS.RefCounted> | null)?.[listener ? "ref" : "unref"]?.();
    }
  }

  send(message: unknown): void {
    if (this.#child.connected) this.#child.send(message as Serializable);
  }

  /**
   * Runs a task, and returns the worker's reply. Returns `undefined` if the process has ended instead.
   *
   * @param onCall Gets every message in between.
   */
  async run(
    greeting: Message,
    task: Message,
    onCall: (message: unknown) => void,
  ): Promise<Message | undefined> {
    if (!this.#isGreeted) {
      this.#isGreeted = true;
      const reply = await this.#request(greeting, onCall);
      if (reply === undefined) return undefined;
      if (reply.error) return { ...replyTo(task, reply.error), doubt: "a worker could not start" };
    }
    return await this.#request(task, onCall);
  }

  kill(signal?: NodeJS.Signals): void {
    this.#child.kill(signal);
  }

  /** Ends it for good. A file may have left a listener for the signal, but none for a lost channel. */
  retire(): void {
    this.isRetired = true;
    this.listen(undefined);
    this.#child.kill();
    if (this.#child.connected) this.#child.disconnect();
  }

  /** Retires it, and resolves when it has ended. */
  async retireAndWait(): Promise<void> {
    this.retire();
    if (this.exit !== undefined) return;

    const timer = setTimeout(() => this.kill("SIGKILL"), EXIT_TIMEOUT_MS);
    await new Promise((onExit) => this.listen({ onMessage() {}, onExit }));
    clearTimeout(timer);
  }

  #request(message: Message, onCall: (message: unknown) => void): Promise<Message | undefined> {
    return new Promise((resolve) => {
      if (this.exit !== undefined) return resolve(undefined);
      const end = (reply?: Message): void => {
        this.listen(undefined);
        resolve(reply);
      };
      this.listen({
        onMessage: (message) => isReply(message) ? end(message) : onCall(message),
        onExit: () => end(),
      });
      this.send(message);
    });
  }

  #noteExit(exit: Exit): void {
    this.exit = exit;
    this.#listener?.onExit(exit);
  }
}
