import type { ChildProcess, ForkOptions } from "node:child_process";
import { EventEmitter } from "node:events";
import { relative } from "node:path";
import { Attempt, type Failure, type Report } from "./attempt.ts";
import { exitCodeOf } from "./children.ts";
import type { IdleWorkers } from "./idle_workers.ts";
import type { Outcome, RunFolder } from "./run_folder.ts";
import type { Slot, Slots } from "./slots.ts";
import { KEPT_VARIABLE, WORKER_VARIABLE } from "./variables.ts";
import {
  findObstacle,
  kindOf,
  type Message,
  readCall,
  replyTo,
  withOwnConfig,
  type Work,
  workOf,
} from "./vitest_messages.ts";
import { type Exit, WorkerProcess } from "./worker_process.ts";

const { process } = globalThis;

const CONTROL_RUNS = 2;

/** The parts of a runner that all of its stand-ins use. */
export interface Pool {
  readonly slots: Slots;
  readonly idle: IdleWorkers;
  readonly files: RunFolder;
}

/** The process that Vitest has asked for. */
export interface Launch {
  readonly options: ForkOptions;
  fork(options: ForkOptions): ChildProcess;
}

function nameOf({ files }: Work): string {
  const [file] = files!;
  return relative(process.cwd(), typeof file === "string" ? file : file!.filepath);
}

/**
 * The object that Vitest gets in place of a new process. Once it has a task, it runs that in an idle
 * process or a new one. It gives the process back before Vitest hears of the task's end, and then
 * pretends to stop. So Vitest isolates the files as ever, and resets its mocks and the project's modules.
 */
export class StandIn extends EventEmitter {
  /** The processes write to the runner's own streams. */
  readonly stdout = null;
  readonly stderr = null;
  exitCode: number | null = null;
  signalCode: NodeJS.Signals | null = null;

  readonly #pool: Pool;
  readonly #launch: Launch;
  #greeting: Message | undefined;
  #slot: Slot | undefined;
  /** The process that gets Vitest's messages. */
  #process: WorkerProcess | undefined;
  /** The call whose result a replay waits for. */
  #awaited: { readonly id: string; resume(): void } | undefined;
  #isCancelled = false;
  #isKilled = false;
  #hasExited = false;

  constructor(pool: Pool, launch: Launch) {
    super();
    this.#pool = pool;
    this.#launch = launch;
  }

  ref(): void {}
  unref(): void {}

  send(message: unknown): boolean {
    const kind = kindOf(message);
    if (this.#slot !== undefined) this.#passToProcess(message);
    else if (kind === "greeting" || kind === "farewell") this.#replyItself(message as Message);
    else if (kind === "task") this.#run(message as Message).catch((error) => this.#fail(error));
    else this.#startUnknown(message);
    return true;
  }

  kill(signal?: NodeJS.Signals): boolean {
    this.#isCancelled = this.#isKilled = true;
    this.#slot?.release();
    this.#awaited?.resume();

    const running = this.#process;
    if (running !== undefined && running.exit === undefined) running.kill(signal);
    else process.nextTick(() => this.#end({ code: null, signal: signal ?? "SIGTERM" }));
    return true;
  }

  #replyItself(message: Message): void {
    this.#greeting ??= message;
    process.nextTick(() => this.emit("message", replyTo(message)));
  }

  #passToProcess(message: unknown): void {
    const call = readCall(message);
    if (call?.t === "s" && call.i === this.#awaited?.id) return this.#awaited!.resume();
    if (call?.m === "onCancel") {
      this.#isCancelled = true;
      if (this.#process !== undefined) this.#process.doubt ??= "the run was cancelled";
    }

    this.#slot!.beforeMessage(message);
    if (this.#process !== undefined) this.#process.send(message);
    else if (kindOf(message) === "farewell") this.#replyItself(message as Message);
  }

  /** With messages that we cannot read, we are only in the way. */
  #startUnknown(message: unknown): void {
    // Before it has a task, a worker is told only that the run is cancelled.
    if (this.#greeting !== undefined) return;

    this.#pool.files.record({ type: "notReused", reason: findObstacle({})! });
    this.#slot = this.#pool.slots.take();
    this.#attach(this.#start(false));
    this.#passToProcess(message);
  }

  async #run(task: Message): Promise<void> {
    const { slots, idle, files } = this.#pool;
    const greeting = this.#greeting!;
    const work = workOf(greeting, task);
    const { env: { VITEST_WORKER_ID: _, ...env } = {}, execArgv } = this.#launch.options;

    // Tests choose their databases by this number, which a process keeps for good.
    const poolId = greeting.poolId ?? Number(env["TINYPOOL_WORKER_ID"] ?? env["VITEST_POOL_ID"]);
    const slot = this.#slot = slots.take(poolId - 1);
    slot.beforeMessage(greeting);
    slot.beforeMessage(task);

    const reason = findObstacle(work) ?? idle.obstacle;
    if (reason !== undefined) files.record({ type: "notReused", reason });
    const key = reason === undefined ? idle.keyOf(work, { poolId, env, execArgv }) : undefined;

    const reused = idle.take(slot.worker, key);
    const reply = reused === undefined
      ? await this.#runInNew(task, key !== undefined)
      : await this.#runInReused(reused, withOwnConfig(greeting, task));
    const last = this.#process!;
    if (this.#isKilled) last.kill();
    if (reply === undefined || this.#isKilled) return this.#attach(last);

    // A process that is not kept goes on to hear from Vitest, which stops it.
    if (key !== undefined) slot.release();
    if (key !== undefined && !this.#isCancelled && idle.offer(slot.worker, key, last)) {
      this.#process = undefined;
    }
    this.emit("message", reply);
    if (this.#process !== undefined) this.#attach(last);
  }

  async #runInNew(task: Message, isKept: boolean): Promise<Message | undefined> {
    const started = this.#process = this.#start(isKept);
    const reply = await started.run(this.#greeting!, task, (call) => this.emit("message", call));
    started.doubt ??= reply?.doubt;
    return reply;
  }

  async #runInReused(reused: WorkerProcess, task: Message): Promise<Message | undefined> {
    const first = await this.#attempt(reused, task);
    const hasCrashed = first.reply === undefined;
    if (hasCrashed && !this.#isCancelled) {
      this.#pool.idle.noteSecondTry({ file: this.#nameOf(task), outcome: "crash" });
    }

    const isFinal = first.failures.length === 0 || hasCrashed || this.#isCancelled;
    const { reports, reply } = isFinal ? first : await this.#tryAgain(first, task);
    for (const report of reports) await this.#replay(report);
    return reply;
  }

  /**
   * Runs a file that has failed in a new process, and returns the attempt that counts.
   *
   * A failure may be gone for many reasons besides the new process: the test is flaky, it has stumbled over
   * an earlier file's data, or the first attempt has left what it needs.
   */
  async #tryAgain(first: Attempt, task: Message): Promise<Attempt> {
    this.#slot!.useSpareForks();
    const second = await this.#attempt(this.#start(true), task);
    const gone = second.reply === undefined ? [] : second.lacks(first.failures);

    let outcome: Outcome = gone.length === 0 ? "failed" : "unsteady";
    if (gone.length > 0 && await this.#isToBlame(first.process, gone, task)) outcome = "misfit";

    first.process.retire();
    this.#process = second.process;
    const error = outcome === "misfit" ? gone[0]!.text : undefined;
    this.#pool.idle.noteSecondTry({ file: this.#nameOf(task), outcome, error });

    // With the same failures, the first report is the closer to a serial run: it shows which tests needed retries.
    const isSame = outcome === "failed" && second.reply !== undefined &&
      first.lacks(second.failures).length === 0;
    return outcome === "unsteady" || isSame ? first : second;
  }

  /**
   * Tells whether some failures follow a reused process, with the same data each time: they come back in it twice,
   * and then stay away in another new one. A test that fails by chance does all that in at most one case of 16.
   */
  async #isToBlame(reused: WorkerProcess, failures: Failure[], task: Message): Promise<boolean> {
    for (let count = 0; count < CONTROL_RUNS; count++) {
      if (this.#isCancelled) return false;
      this.#slot!.useSpareForks();
      const control = await this.#attempt(reused, task);
      if (control.reply === undefined || control.lacks(failures).length > 0) return false;
    }
    if (this.#isCancelled) return false;

    this.#slot!.useSpareForks();
    const fresh = await this.#attempt(this.#start(true), task);
    fresh.process.retire();
    return fresh.reply !== undefined && fresh.lacks(failures).length === failures.length;
  }

  #attempt(worker: WorkerProcess, task: Message): Promise<Attempt> {
    this.#process = worker;
    return new Attempt(worker).run(this.#greeting!, task, (call) => this.emit("message", call));
  }

  /** Gives Vitest a report, and waits as the worker would have. */
  async #replay({ message, id }: Report): Promise<void> {
    if (this.#isKilled) return;
    await new Promise<void>((resume) => {
      this.#awaited = id === undefined ? undefined : { id, resume };
      this.emit("message", message);
      if (id === undefined) resume();
    });
    this.#awaited = undefined;
  }

  #nameOf(task: Message): string {
    return nameOf(workOf(this.#greeting!, task));
  }

  #start(isKept: boolean): WorkerProcess {
    const { options, fork } = this.#launch;
    const env = {
      ...options.env ?? process.env,
      [WORKER_VARIABLE]: this.#slot!.worker,
      ...isKept && { [KEPT_VARIABLE]: "1" },
    };
    return new WorkerProcess(fork({ ...options, env }));
  }

  /** From now on, does what the process does. */
  #attach(worker: WorkerProcess): void {
    this.#process = worker;
    if (worker.exit !== undefined) return this.#end(worker.exit);
    worker.listen({
      onMessage: (message) => this.emit("message", message),
      onExit: (exit) => this.#end(exit),
    });
  }

  #fail(error: unknown): void {
    this.#process?.retire();
    this.emit("error", error);
  }

  #end({ code, signal }: Exit): void {
    if (this.#hasExited) return;
    this.#hasExited = true;
    [this.exitCode, this.signalCode] = [code, signal];
    this.#slot?.afterExit(exitCodeOf(code, signal));
    this.emit("exit", code, signal);
  }
}
