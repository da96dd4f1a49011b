import type { ChildProcess, ForkOptions } from "node:child_process";
import { EventEmitter } from "node:events";
import { askHosts } from "./ask.ts";
import { Attempt, decide, type Report } from "./attempt.ts";
import { exitCodeOf } from "./children.ts";
import type { IdleWorkers } from "./idle_workers.ts";
import { writeSnapshots } from "./lasting_effects.ts";
import { Progress } from "./progress.ts";
import type { DataRequest, RunFolder } from "./run_folder.ts";
import type { Slot, Slots } from "./slots.ts";
import type { TestFiles } from "./test_files.ts";
import { KEPT_VARIABLE, WORKER_VARIABLE } from "./variables.ts";
import {
  findObstacle,
  kindOf,
  type Message,
  readCall,
  replyTo,
  withOwnConfig,
  workOf,
} from "./vitest_messages.ts";
import { type Exit, WorkerProcess } from "./worker_process.ts";

const { process } = globalThis;

/** The parts of a runner that all of its stand-ins use. */
export interface Pool {
  readonly slots: Slots;
  readonly idle: IdleWorkers;
  readonly files: RunFolder;
  readonly testFiles: TestFiles;
}

/** The process that Vitest has asked for. */
export interface Launch {
  readonly options: ForkOptions;
  fork(options: ForkOptions): ChildProcess;
}

/** Returns the reply for Vitest. As in a worker, a snapshot that cannot be written fails the run. */
function withSnapshotsWritten(task: Message, { snapshots = [], ...reply }: Message): Message {
  try {
    writeSnapshots(snapshots);
    return reply;
  } catch (error) {
    return replyTo(task, error);
  }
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
    const { slots, idle, files, testFiles } = this.#pool;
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

    const patterns = testFiles.matchFresh(work);
    for (const pattern of patterns) files.record({ type: "freshMatch", pattern });

    // A file that is to have a new process leaves the idle one to the next file.
    const isFresh = key !== undefined && patterns.length > 0;
    if (isFresh) files.record({ type: "file", isReused: false });
    const reused = isFresh ? undefined : idle.take(slot.worker, key);

    const progress = new Progress(files, testFiles.nameOf(work), work.config);
    const { process: last, reply } = reused === undefined
      ? await this.#runInNew(task, key !== undefined && !isFresh)
      : await this.#runInReused(reused, task, progress);
    if (this.#isKilled) last.kill();
    else progress.finish();
    if (reply === undefined || this.#isKilled) return this.#attach(last);

    // A process that is not kept goes on to hear from Vitest, which stops it.
    if (key !== undefined) slot.release();
    const mayStay = last.isKept && !this.#isCancelled;
    const isGone = last.isRetired || (mayStay && idle.offer(slot.worker, key!, last));
    this.#process = isGone ? undefined : last;
    this.emit("message", withSnapshotsWritten(task, reply));
    if (this.#process !== undefined) this.#attach(last);
  }

  /** Runs a file in a new process. That try counts, so Vitest hears of it at once. */
  #runInNew(task: Message, isKept: boolean): Promise<Attempt> {
    this.#process = this.#start(isKept);
    return new Attempt(this.#process).run(this.#greeting!, task, this.#passToVitest);
  }

  /** Runs a file in a reused process, and again in a new one if the rule says so. Returns the try that counts. */
  async #runInReused(reused: WorkerProcess, task: Message, progress: Progress): Promise<Attempt> {
    const greeting = this.#greeting!;
    const { file } = progress;
    const { idle } = this.#pool;

    let dataObstacle = await this.#askHosts("checkpoint");
    if (this.#isKilled) return new Attempt(reused);
    if (!reused.isFit) {
      // An earlier file's work has gone on in the meantime.
      reused.retire();
      return await this.#runInNew(task, true);
    }

    this.#process = reused;
    const first = new Attempt(reused, progress);
    await first.run(greeting, withOwnConfig(greeting, task), this.#passToVitest);

    // Each step towards the data may show that it cannot be had.
    dataObstacle ??= first.lastingEffect;
    const decideNow = () =>
      decide({ ending: first.ending, isCancelled: this.#isCancelled, hasData: !dataObstacle });
    if (decideNow() === "tryAgain") dataObstacle = await this.#askHosts("checkRollBack");
    if (decideNow() === "tryAgain") dataObstacle = await this.#rollBack(reused);

    const decision = decideNow();
    if (decision === "tryAgain") {
      progress.dropOutput();
      const second = await this.#runInNew(task, false);
      const outcome = second.ending === "passed" ? "passed" : "failed";
      if (!this.#isCancelled) idle.noteFailure({ file, outcome, detail: first.firstError });
      return second;
    }

    if (decision !== "accept") idle.noteFailure({ file, outcome: decision, detail: dataObstacle });
    for (const report of first.reports) await this.#replay(report);
    return first;
  }

  /** Ends a process, so that it writes no more, and undoes its file's changes. Returns why that has failed, if so. */
  async #rollBack(reused: WorkerProcess): Promise<string | undefined> {
    this.#process = undefined;
    await reused.retireAndWait();
    return await this.#askHosts("rollBack");
  }

  #askHosts(step: DataRequest["step"]): Promise<string | undefined> {
    return askHosts(this.#pool.files, { worker: this.#slot!.worker, step });
  }

  readonly #passToVitest = (message: unknown): void => void this.emit("message", message);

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

  #start(isKept: boolean): WorkerProcess {
    const { options, fork } = this.#launch;
    const env = {
      ...options.env ?? process.env,
      [WORKER_VARIABLE]: this.#slot!.worker,
      ...isKept && { [KEPT_VARIABLE]: "1" },
    };
    return new WorkerProcess(fork({ ...options, env }), isKept);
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
