/**
 * The life of one replica: start, health checks, restarts and stop. Its folder has `replica.json`, a
 * {@linkcode ReplicaRecord} of format 1, which names a run before the run's program begins.
 */
import { HealthMonitor } from "../../../_internal/health_monitor.ts";
import { backoffMs } from "../../../_internal/backoff.ts";
import { makePrivateFolder } from "../../../_internal/disk/private_files.ts";
import { messageOf } from "../../../_internal/message_of.ts";
import { onAbort } from "../../../_internal/sync/wait_list.ts";
import { deadline, sleep, systemClock } from "../../../_internal/time.ts";
import type { Assignment, FoundPorts, ReplicaStatus, Usage } from "../contract.ts";
import { writeSpared } from "../spared_file.ts";
import type { Exit, Run, Runner } from "./driver.ts";
import { checkHealth, originOf, TIMEOUT_MS } from "./health.ts";
import type { Logs } from "./_logs.ts";

export interface ReplicaRecord extends Omit<Assignment, "secrets"> {
  format: 1;
  failures: number;
  /** The number of runs so far. */
  runs: number;
  /** The driver's handle of the last run, until its output is stored. */
  handle?: object | undefined;
  /** Whether it will not run again. */
  isOver?: boolean | undefined;
  /** Whether it is frozen for a copy of its volume. */
  isPaused?: boolean;
  exitCode?: number | undefined;
  reason?: string | undefined;
}

/** The parts of the host that a replica uses. */
export interface Surroundings {
  runner: Runner;
  logs: Logs;
  /** Whether the proxy serves domains over HTTPS. */
  hasTls: boolean;
  /** Fetches the artifact, and waits until no other replica runs on one of the volumes. */
  prepare(replica: Replica, signal: AbortSignal): Promise<Record<string, string>>;
  /** Throws if the node's folder has vanished. */
  checkFolder(): void;
  onChange(): void;
  warn(message: string): void;
}

const INTERVAL_MS = 2_000, RETRIES = 3;
/** A replica that has run this long restarts at once again. */
const STABLE_MS = 10_000;
const RESTARTS = { baseMs: 250, maxMs: 30_000, jitter: 0.2 };
const USAGE_WINDOW_MS = 2_000;
/** A port that a program opens is noticed within a tenth of its age, and within these times. */
const FIND_PORTS = { leastMs: 100, mostMs: 5_000 };

function describe({ code, isOutOfMemory }: Exit): string {
  if (isOutOfMemory) return "killed for exceeding its memory limit";
  return code === undefined ? "ended without an exit code" : `exited with code ${code}`;
}

export class Replica {
  readonly record: ReplicaRecord;
  status: ReplicaStatus;
  /** Whether it has the right to its volumes. */
  holdsVolumes = false;
  /** Resolves when it has exited, or the node has let go of it. */
  finished: Promise<void> = Promise.resolve();
  /** Settles when the program that is being started is its `run`. */
  started: Promise<unknown> | undefined;
  readonly #folder: string;
  readonly #host: Surroundings;
  readonly #assignment = Promise.withResolvers<Assignment | undefined>();
  /** Aborts when no further run may start. */
  readonly #ending = new AbortController();
  readonly #checked = Promise.withResolvers<void>();
  #run: Run | undefined;
  #found: FoundPorts | undefined;
  #resumedMs = -Infinity;
  #closing: "leave" | "stop" | "kill" | undefined;
  #samples: { atMs: number; cpuMs: number }[] = [];

  constructor(folder: string, record: ReplicaRecord, host: Surroundings) {
    this.#folder = folder;
    this.record = record;
    this.#host = host;
    this.status = { state: "starting", listeners: [], failures: record.failures };
  }

  /** Resolves once an adopted run has been checked, so that a restarted node never reports it as not ready. */
  async begin(): Promise<void> {
    const { handle } = this.record;
    this.holdsVolumes = handle !== undefined;
    // This makes the record or its copy whole again.
    if (handle) this.#saveOrWarn();
    this.#run = handle && await this.#host.runner.adopt(handle, this.#folder);
    if (this.record.isPaused) await this.#resume(this.#run);
    this.finished = this.#live().catch((error) => {
      this.#host.warn(`Cannot run ${this.record.name}: ${messageOf(error)}`);
    }).finally(this.#checked.resolve);
    if (handle) await this.#checked.promise;
  }

  /** Freezes it during a task, so that its files are as a power cut would leave them. */
  async whilePaused(task: () => Promise<void>): Promise<void> {
    const run = this.#run;
    if (!run || this.record.isPaused) throw new Error(`${this.record.name} is busy: try again`);
    this.record.isPaused = true;
    this.#saveOrWarn();
    await run.pause(true).then(task).finally(() => this.#resume(run));
  }

  async #resume(run: Run | undefined): Promise<void> {
    await run?.pause(false).catch(() => {});
    this.#resumedMs = systemClock.monotonic();
    this.record.isPaused = false;
    this.#saveOrWarn();
  }

  supply(assignment: Assignment): void {
    this.#assignment.resolve(assignment);
  }

  #report(state: ReplicaStatus["state"], reason = this.record.reason): void {
    const { failures, exitCode } = this.record, warnings = this.#run?.warnings ?? [];
    const status: ReplicaStatus = {
      state,
      listeners: this.#run?.listeners ?? [],
      ...this.#run && this.#found && { found: this.#found },
      failures,
      ...exitCode !== undefined && { exitCode },
      ...reason !== undefined && { reason },
      ...warnings.length > 0 && { warnings },
    };
    if (JSON.stringify(status) === JSON.stringify(this.status)) return;
    this.status = status;
    this.#host.onChange();
  }

  #save(): void {
    writeSpared(`${this.#folder}/replica.json`, JSON.stringify(this.record));
  }

  /** A full disk must not keep a replica from ending. */
  #saveOrWarn(): void {
    try {
      this.#host.checkFolder();
      makePrivateFolder(this.#folder);
      this.#save();
    } catch (error) {
      this.#host.warn(`Cannot record the state of ${this.record.name}: ${messageOf(error)}`);
    }
  }

  async #live(): Promise<void> {
    const { record } = this, { signal } = this.#ending;
    for (let quickRestarts = 0; this.#run || !record.isOver; quickRestarts++) {
      const startedMs = systemClock.monotonic();
      if (!this.#run) await this.#start();
      if (this.#run) await this.#supervise(this.#run);
      this.holdsVolumes = false;
      if (this.#closing) return;
      this.#saveOrWarn();
      if (record.isOver) break;
      this.#report("backoff");
      this.#checked.resolve();
      if (systemClock.monotonic() - startedMs > STABLE_MS) quickRestarts = 0;
      if (quickRestarts > 0) await sleep(backoffMs(quickRestarts - 1, RESTARTS), { signal });
    }
    this.#report("exited");
  }

  async #start(): Promise<void> {
    const { record } = this, { signal } = this.#ending, assignment = await this.#assignment.promise;
    let run: Run | undefined;
    try {
      signal.throwIfAborted();
      this.#report("starting");
      const aborted = Promise.withResolvers<never>();
      const forget = onAbort(signal, () => aborted.reject(signal.reason));
      const variables = await Promise.race([this.#host.prepare(this, signal), aborted.promise])
        .finally(forget);
      makePrivateFolder(this.#folder);
      run = await this.#host.runner.create(assignment!, this.#folder, variables, signal);
      signal.throwIfAborted();
      Object.assign(record, { handle: run.handle, runs: record.runs + 1 });
      this.#save();
      this.started = run.start().then(() => this.#run = run);
      await this.started;
      this.#samples = [{ atMs: systemClock.monotonic(), cpuMs: 0 }];
    } catch (error) {
      await run?.remove().catch(() => {});
      record.handle = undefined;
      if (signal.aborted) return;
      this.#conclude(undefined, `could not start: ${messageOf(error)}`);
    }
  }

  /** Counts an end that nobody has asked for, and applies the restart policy. */
  #conclude(exitCode: number | undefined, reason: string, isUnhealthy = false): void {
    const { record } = this, policy = record.isJob ? "no" : record.settings.restart;
    const hasFailed = exitCode !== 0 || isUnhealthy || policy === "always";
    if (hasFailed && !isUnhealthy) record.failures++;
    Object.assign(record, { exitCode, reason });
    record.isOver ||= policy === "no" || !hasFailed;
  }

  async #supervise(run: Run): Promise<void> {
    const { record } = this, watch = new AbortController(), ended = run.wait();
    const output = this.#host.logs.collect(record, run.output, this.#folder);
    const forget = onAbort(this.#ending.signal, () => watch.abort());
    if (this.#ending.signal.aborted || record.isOver || run.hasEnded) watch.abort();
    ended.then(() => watch.abort(), () => watch.abort());
    const following = this.#followPorts(run, watch.signal);
    const problem = await this.#watch(run, watch.signal);
    watch.abort();
    await following;
    forget();
    if (this.#closing === "leave") {
      await run.detach();
      return await output.close(false);
    }
    const wasAsked = record.isOver || this.#closing !== undefined;
    if (problem !== undefined) {
      record.failures++;
      this.#report("backoff", `unhealthy: ${problem}`);
    }
    if (wasAsked) this.#checked.resolve();
    let exit: Exit;
    try {
      exit = problem !== undefined || wasAsked ? await this.#terminate(run, ended) : await ended;
    } catch {
      return await output.close(false);
    }
    if (wasAsked) Object.assign(record, { exitCode: exit.code, reason: "stopped" });
    else this.#conclude(exit.code, problem ? `unhealthy: ${problem}` : describe(exit), !!problem);
    record.isOver ||= record.isJob;
    this.#run = undefined;
    // Traffic must stop now; `exited` waits for the last lines.
    if (this.status.state === "ready" && !wasAsked) {
      this.#report(record.isOver ? "starting" : "backoff");
    }
    await output.close(true);
    record.handle = undefined;
    this.#saveOrWarn();
    await run.remove().catch((error) => this.#host.warn(messageOf(error)));
  }

  async #terminate(run: Run, ended: Promise<Exit>): Promise<Exit> {
    await run.signal(this.#closing === "kill" ? "SIGKILL" : "SIGTERM").catch(() => {});
    for (let waitMs = this.record.settings.stopTimeoutMs;; waitMs = INTERVAL_MS) {
      const exit = await deadline(ended, waitMs, () => undefined);
      if (exit) return exit;
      await run.signal("SIGKILL").catch(() => {});
    }
  }

  async #findPorts(run: Run): Promise<void> {
    if (this.record.findsPorts) this.#found = await run.findPorts?.();
  }

  async #followPorts(run: Run, signal: AbortSignal): Promise<void> {
    if (!this.record.findsPorts || !run.findPorts) return;
    for (const startedMs = systemClock.monotonic(); !signal.aborted;) {
      await this.#findPorts(run);
      if (this.status.state === "ready" && !signal.aborted) this.#report("ready");
      const waitMs = Math.max(FIND_PORTS.leastMs, (systemClock.monotonic() - startedMs) / 10);
      await sleep(Math.min(waitMs, FIND_PORTS.mostMs), { signal });
    }
  }

  /** Returns the problem once the run is unhealthy, or nothing when the signal aborts. */
  async #watch(run: Run, signal: AbortSignal): Promise<string | undefined> {
    const { isJob, timeoutMs, settings } = this.record, own = settings.health;
    const inherited = own.path || own.command || own.ignoresImage ? undefined : run.health;
    const health = isJob ? {} : { ...inherited, ...own };
    const hasCheck = run.listeners.length > 0 || health.command !== undefined;
    const rules = {
      intervalMs: hasCheck ? health.intervalMs ?? INTERVAL_MS : Infinity,
      timeoutMs: health.timeoutMs ?? TIMEOUT_MS,
      retries: health.retries ?? RETRIES,
      startPeriodMs: health.startPeriodMs ?? timeoutMs,
    };
    const origin = originOf(settings, this.#host.hasTls);
    const others = settings.anyPort ? this.record.artifact.exposed : [];

    let problem: string | undefined;
    const monitor = new HealthMonitor(rules, async (begin) => {
      problem = hasCheck ? await checkHealth(run, health, origin, begin(), others) : undefined;
      return problem === undefined ? 0 : 1;
    }, signal);

    // Readiness is noticed within a twentieth of the time that the start takes.
    const soonMs = () => Math.max(health.command ? 50 : 5, monitor.ageMs / 20);
    let wasReady = false;
    do {
      const checkedMs = systemClock.monotonic();
      const wasPaused = () => this.record.isPaused === true || checkedMs < this.#resumedMs;
      await monitor.check(wasPaused);
      if (wasPaused()) monitor.failingStreak = 0;
      if (!wasReady && problem === undefined) {
        await Promise.all([run.review?.(), this.#findPorts(run)]);
      }
      if (signal.aborted) break;

      wasReady ||= problem === undefined;
      // A reason from the last run says more than that the next one does not listen yet.
      if (wasReady) this.#report("ready");
      else this.#report("starting", monitor.ageMs < 1_000 && this.record.reason || problem);
      this.#checked.resolve();
      if (monitor.status === "unhealthy") return problem;
    } while (await monitor.wait(soonMs()));
    return undefined;
  }

  stop(): void {
    if (this.record.isOver) return;
    this.record.isOver = true;
    this.#saveOrWarn();
    this.#end();
  }

  #end(): void {
    this.#ending.abort();
    this.#assignment.resolve(undefined);
  }

  /** After `stop` and `kill` the next node starts it again, unless it is a job that has had its one run. */
  async close(how: "leave" | "stop" | "kill"): Promise<void> {
    this.#closing = how;
    this.#end();
    if (how === "leave") await this.#run?.detach();
    if (how === "kill") await this.#run?.signal("SIGKILL").catch(() => {});
    await this.finished;
  }

  async usage(): Promise<Usage | undefined> {
    const sample = await this.#run?.sample().catch(() => undefined);
    if (sample === undefined) return undefined;
    const atMs = systemClock.monotonic(), { cpuMs, memoryBytes } = sample, samples = this.#samples;
    while (samples.length > 1 && atMs - samples[1]!.atMs >= USAGE_WINDOW_MS) samples.shift();
    const [first] = samples;
    samples.push({ atMs, cpuMs });
    const cpus = first ? Math.max(0, cpuMs - first.cpuMs) / Math.max(1, atMs - first.atMs) : 0;
    return { id: this.record.id, cpus, memoryBytes };
  }

  get run(): Run | undefined {
    return this.#run;
  }
}
