import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { availableParallelism, cpus, tmpdir } from "node:os";
import { join } from "node:path";
import { systemClock } from "../../_internal/time.ts";
import { listInvocations, readManifest } from "../compose/package_scripts.ts";
import { removeAfterKill } from "../drivers/remove_after_kill.ts";
import { DENO_RUNNER, DenoRelay } from "./_deno_relay.ts";
import { lightenOptimizer } from "./_lighter_optimizer.ts";
import { Preload } from "./_preload.ts";
import type { Detour } from "./preload/detour.ts";
import { readUnfinished } from "./preload/progress.ts";
import { PARTS, type RunEvent, RunFolder, type RunSettings } from "./preload/run_folder.ts";
import { announceUnforked, findUnforked } from "./preload/unforked.ts";
import { PIPES_VARIABLE } from "./preload/variables.ts";
import { hasObjection } from "./_objections.ts";
import { type Ending, summarize } from "./_summary.ts";

/** Returns the time of all cores since the machine has started. */
function readCoreTimes(): { idleMs: number; totalMs: number } {
  const times = cpus().map(({ times }) => times);
  const sum = (values: number[]) => values.reduce((sum, value) => sum + value, 0);
  return { idleMs: sum(times.map(({ idle }) => idle)), totalMs: sum(times.flatMap(Object.values)) };
}

/** How tests run in parallel. */
export interface ParallelOptions {
  /** The number of workers. By default there is one for each core. */
  workers?: number | undefined;
  /** Whether each worker has forks of its own, which is the default, or each test file. */
  isolate?: "worker" | "file" | undefined;
  /** Whether a worker of Vitest keeps its process and its packages from one test file to the next. */
  reuseWorkers?: boolean | undefined;
  /** With `reuseWorkers`, the patterns of the test files that always get a new process. */
  fresh?: readonly string[] | undefined;
  /** Makes it one of the two runs of `--reuse-workers=check`. */
  check?: RunSettings["check"];
  /** In the second of those, the test files that run last. */
  lastFiles?: RunSettings["lastFiles"];
  /** The file of a `DetourTable`, which its preload then follows too. */
  detours?: string | undefined;
}

/** The things that are known of a command's `deno test` before it starts. */
export interface DenoNeeds {
  /** Whether the command is known to run it. */
  readonly hasTests: boolean;
  /** Whether each test file gets forks. */
  readonly hasForks: boolean;
  /** Whether its files must run one at a time, since they cannot ask for their turns. */
  readonly isSerial?: boolean;
  /** Why some of its test files do not run at the same time on forks. */
  readonly obstacle?: string | undefined;
  /** The lines that say how to remove the obstacle. */
  readonly advice: readonly string[];
}

/** The folder and the preload of one parallel run. Hosts take part through its `settings`. */
export class ParallelRun implements Disposable {
  readonly settings: RunSettings;
  readonly preload: Preload;
  readonly #startedMs = systemClock.monotonic();
  readonly #firstCoreTimes = readCoreTimes();
  readonly #guard: Disposable;
  #tuning: Disposable | undefined;
  #relay: DenoRelay | undefined;

  constructor(options: ParallelOptions) {
    const { workers = availableParallelism(), isolate = "worker", reuseWorkers = false } = options;
    const { fresh = [], check, lastFiles, detours } = options;
    const folder = mkdtempSync(join(tmpdir(), "groundwork-parallel-"));
    this.#guard = removeAfterKill(folder);
    for (const part of PARTS) mkdirSync(join(folder, part));
    writeFileSync(join(folder, "events"), "");

    const root = globalThis.process.cwd();
    this.settings = { folder, root, workers, isolate, reuseWorkers, fresh, check, lastFiles };
    const pipes = globalThis.process.env[PIPES_VARIABLE];
    this.preload = new Preload(folder, { parallel: this.settings, pipes, detours });
  }

  /** Tunes V8 for the run. It is for a process that runs nothing else. */
  takeProcess(): this {
    this.#tuning = lightenOptimizer();
    return this;
  }

  /**
   * Gives forks to Deno's test files until the result is disposed of, and warns of any obstacle.
   *
   * @param detoursCopy The list in the file of `detours`.
   */
  async serveDeno(
    { hasTests, hasForks, isSerial = false, obstacle, advice }: DenoNeeds,
    detoursCopy: readonly Detour[],
  ): Promise<AsyncDisposable | undefined> {
    const folder = new RunFolder(this.settings.folder);
    const workers = isSerial ? 1 : this.settings.workers;
    if (obstacle !== undefined) {
      const fate = hasForks ? "runs one file at a time" : "gets no forks from --parallel";
      console.error([`groundwork: ${DENO_RUNNER} ${fate}: ${obstacle}.`, ...advice].join("\n"));
      if (!hasForks) folder.record({ type: "unforked", name: DENO_RUNNER });
      if (isSerial) folder.record({ type: "serial", reason: obstacle });
    }
    // A file that may not use the network never joins the run.
    if (hasTests && hasForks) folder.record({ type: "runner", name: DENO_RUNNER });

    const canListen = globalThis.process.env[PIPES_VARIABLE] === undefined;
    const relay = hasForks && canListen ? await DenoRelay.start(folder, workers) : undefined;
    const isParallel = hasForks && workers > 1;
    this.preload.tellDeno({ detoursCopy, relay: relay?.address, isParallel });
    this.#relay = relay;
    return relay;
  }

  /** Warns of the runners without forks that a command line or its scripts start. */
  warnOfUnforked(line: string): void {
    for (const { command, words } of listInvocations(line, readManifest("."))) {
      // `bun test` is a runner, although it looks like a package manager with a script.
      const name = findUnforked(command.words) ?? findUnforked(words);
      if (name !== undefined) announceUnforked(new RunFolder(this.settings.folder), name);
    }
  }

  /** Returns what its processes have recorded, once the command has ended. */
  events(): RunEvent[] {
    const folder = new RunFolder(this.settings.folder);
    const reasons = this.#relay?.listRefusals() ?? [];
    const refusals = reasons.map((reason): RunEvent => ({ type: "refusal", reason }));
    return [...folder.events(), ...refusals, ...readUnfinished(folder)];
  }

  /** Returns the last lines of the run. */
  summarize(ending: Ending): string[] {
    const [first, last] = [this.#firstCoreTimes, readCoreTimes()];
    return summarize(this.events(), {
      ...ending,
      ...this.settings,
      elapsedMs: systemClock.monotonic() - this.#startedMs,
      idleShare: (last.idleMs - first.idleMs) / (last.totalMs - first.totalMs),
    });
  }

  /** Returns the exit code of the run, which also fails if a serial run might have. */
  exitCodeAfter(commandCode: number): number {
    return commandCode || Number(hasObjection(this.events(), this.settings.isolate));
  }

  [Symbol.dispose](): void {
    this.#tuning?.[Symbol.dispose]();
    rmSync(this.settings.folder, { recursive: true, force: true, maxRetries: 3 });
    this.#guard[Symbol.dispose]();
  }
}
