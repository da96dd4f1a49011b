/** Runs tests at their full size: each generator for its share of the time, and the others once. */
import { join } from "@std/path";
import { statSync } from "node:fs";
import type { Replay } from "../../../_internal/testing/seeds.ts";
import { ROOT } from "../../_project.ts";
import { DEADLINES_MS, SEEDED_MARK, SOAK_MARK } from "../kinds.ts";
import { hasMark, testsAmong } from "../_plan.ts";
import { type Case, count, line } from "../_report.ts";
import { type BatchResults, type Results, runBatch, type RunOptions } from "../_run_batches.ts";
import { FIXED_SEEDS } from "./fixed_seeds.ts";
import { FULL_PARTS, type FullPart, type SoakOptions } from "./options.ts";
import type { Order } from "./order.ts";
import { currentCommit, type Result, SoakRecord } from "./record.ts";
import { describeSoak } from "./report.ts";
import { isStepOf, replaysOf, settledAmong } from "./resume.ts";
import { secondsFor } from "./shares.ts";

interface Job {
  part: FullPart;
  file: string;
}

const MINUTE_MS = 60_000;
/** Time for a generator's set-up and last case, and for `until()` to say what it waited for. */
const GENERATOR_DEADLINE_MINUTES = 30;
const SIGNS_OF_LONG_FORM = ["IS_SOAK", "GROUNDWORK_SOAK", "DEEP", SOAK_MARK];
/** Nearly every test imports these, which name such a sign without giving it a long form. */
const COMMON_HELPERS = [
  ...["deno", "depth", "environment", "seeds", "settings", "until"]
    .map((name) => `_internal/testing/${name}.ts`),
  "orm/postgres/_test_cluster.ts",
];

function belongsTo(part: FullPart, file: string): boolean {
  if (part === "generators") return hasMark(file, SEEDED_MARK);

  const isLong = SIGNS_OF_LONG_FORM.some((sign) => hasMark(file, sign, new Set(COMMON_HELPERS)));
  return isLong === (part === "long");
}

export class FullSizeRun {
  readonly #options: SoakOptions;
  readonly #runOptions: RunOptions;
  readonly #filter: string | undefined;
  readonly #record: SoakRecord;
  readonly #commit = currentCommit();
  readonly #generators: Case[] = [];

  constructor(options: SoakOptions, runOptions: RunOptions) {
    const isFilter = (flag: string): boolean => flag.startsWith("--filter=");
    this.#options = options;
    this.#runOptions = { ...runOptions, flags: runOptions.flags.filter((flag) => !isFilter(flag)) };
    this.#filter = runOptions.flags.find(isFilter)?.replace("--filter=", "");
    this.#record = new SoakRecord(options.recordFolder);
  }

  /** A filtered run has a record of its own, or it would pass for a run of whole files. */
  #keyOf({ part, file }: Job): [string, string] {
    return [part, this.#filter === undefined ? file : `${file}.${this.#filter.slice(0, 100)}`];
  }

  /** Returns the failures of files that cannot be loaded. */
  async #findGenerators(files: string[]): Promise<Case[]> {
    const order: Order = { tests: "list", filter: this.#filter, deadlineMs: DEADLINES_MS.e2e };
    const options = { ...this.#runOptions, isVerbose: false, order };
    for (const module of Map.groupBy(files, (file) => file.split("/")[0]).values()) {
      const { cases } = await runBatch({ files: module, isExamples: false }, options);
      this.#generators.push(...cases);
    }
    return this.#generators.filter(({ outcome }) => outcome === "failed");
  }

  #fixedSeedsOf(file: string): Replay | undefined {
    return this.#options.hasFixedSeeds ? FIXED_SEEDS.get(file) : undefined;
  }

  #orderFor(job: Job, earlier: readonly Result[]): Order {
    const { part, file } = job;
    const { minutes, deadlineMinutes } = this.#options;
    const except = settledAmong(earlier).map(({ name }) => name);
    if (part !== "generators") {
      const deadlineMs = deadlineMinutes ? deadlineMinutes * MINUTE_MS : DEADLINES_MS.soak;
      return { tests: "others", filter: this.#filter, except, deadlineMs };
    }

    const sharing = this.#generators
      .filter(({ outcome, file }) => outcome === "passed" && !this.#fixedSeedsOf(file))
      .map((generator) => generator.file);
    const fixed = this.#fixedSeedsOf(file);
    // Without time, a generator runs exactly the cases that it is to replay.
    const seconds = fixed ? 0 : secondsFor(file, sharing, minutes);
    const replays = fixed
      ? Object.fromEntries(this.#generatorsOf(job).map(({ name }) => [name, fixed]))
      : replaysOf(earlier);
    return {
      tests: "generators",
      filter: this.#filter,
      except,
      seconds,
      replays,
      deadlineMs: seconds * 1_000 + (deadlineMinutes ?? GENERATOR_DEADLINE_MINUTES) * MINUTE_MS,
    };
  }

  #generatorsOf({ part, file }: Job): Case[] {
    return part === "generators" ? this.#generators.filter((test) => test.file === file) : [];
  }

  #resultsOf(job: Job, order: Order, { cases, timings, progress }: BatchResults): Result[] {
    // A process that dies reports nothing.
    const unreported = this.#generatorsOf(job)
      .filter(({ name, outcome }) => outcome !== "skipped" && !order.except?.includes(name))
      .filter(({ name }) => !cases.some((test) => test.name === name))
      .map((test): Case => ({ ...test, outcome: "failed" }));
    // A step that fails also fails its test. Otherwise the name only looks like a step's.
    const isStep = (step: Case): boolean =>
      cases.some((test) => isStepOf(step, test) && [step.outcome, "failed"].includes(test.outcome));
    const tests = cases.filter((test) => test.outcome === "skipped" || !isStep(test));

    return [...tests, ...unreported].map((test) => {
      const { seconds = 0, cpuSeconds } = timings.find(({ name }) => name === test.name) ?? {};
      return {
        ...test,
        commit: this.#commit,
        seconds,
        cpuSeconds,
        shareSeconds: order.seconds,
        progress: progress.get(test.name),
      };
    });
  }

  /** Tells whether a file may have tests that its recorded results lack. */
  #mayHaveNewTests(job: Job, recorded: readonly Result[]): boolean {
    const isNew = ({ name }: Case): boolean => !recorded.some((result) => result.name === name);
    return this.#generatorsOf(job).some(isNew) ||
      statSync(join(ROOT, job.file)).mtimeMs >= this.#record.writtenAtMs(...this.#keyOf(job));
  }

  /** Records the generators of an interrupted file as failed, since any of them may have been. */
  #recordInterruption(job: Job): void {
    const interrupted = this.#record.readInterrupted(...this.#keyOf(job));
    if (interrupted.size === 0) return;

    const results = this.#record.read(...this.#keyOf(job)) ?? [];
    for (const [name, progress] of interrupted) {
      const earlier = results.find((result) => result.name === name);
      // An interrupted repetition may not have reached the case that had failed.
      if (earlier?.progress && progress.state === "running") continue;

      const failure = { outcome: "failed", commit: this.#commit, seconds: 0, progress } as const;
      if (earlier) Object.assign(earlier, failure);
      else results.push({ file: job.file, name, ...failure });
    }
    this.#record.write(...this.#keyOf(job), results);
  }

  async #runJob(job: Job): Promise<Result[]> {
    this.#recordInterruption(job);
    const earlier = this.#record.read(...this.#keyOf(job));
    const kept = settledAmong(earlier ?? []);
    if (earlier?.length === kept.length && !this.#mayHaveNewTests(job, kept)) return kept;

    const order = this.#orderFor(job, earlier ?? []);
    const progressPath = this.#record.progressPathOf(...this.#keyOf(job));
    const options = { ...this.#runOptions, order, progressPath };
    const batch = await runBatch({ files: [job.file], isExamples: false }, options);
    const results = [...kept, ...this.#resultsOf(job, order, batch)];
    // A failure before the loop must not erase the seed that has yet to pass.
    for (const result of results.filter(({ outcome }) => outcome === "failed")) {
      result.progress ??= earlier?.find(({ name }) => name === result.name)?.progress;
    }

    this.#record.appendLog(...this.#keyOf(job), batch.output);
    this.#record.write(...this.#keyOf(job), results);
    return results;
  }

  async #runJobs(jobs: readonly Job[]): Promise<Result[]> {
    const finished = new Map<Job, Result[]>();
    const waiting = jobs.values();
    await Promise.all(Array.from({ length: this.#options.jobs }, async () => {
      for (const job of waiting) {
        const startMs = performance.now();
        const results = await this.#runJob(job);
        finished.set(job, results);

        const seconds = Math.round((performance.now() - startMs) / 1_000);
        const title = `[${finished.size}/${jobs.length}] ${job.file} (${job.part})`;
        console.log(`${title}: ${line(count(results))} (${seconds} s)`);
      }
    }));
    return jobs.flatMap((job) => finished.get(job)!);
  }

  /** Runs the chosen parts over some files, and prints the report. */
  async run(files: readonly string[]): Promise<Results> {
    const tests = testsAmong(files, "soak");
    const candidates = FULL_PARTS.filter((part) => this.#options.parts.includes(part))
      .flatMap((part) => tests.map((file) => ({ part, file })))
      .filter(({ part, file }) => belongsTo(part, file));

    const seeded = candidates.filter(({ part }) => part === "generators").map(({ file }) => file);
    const failures = await this.#findGenerators(seeded);
    if (failures.length > 0) return { cases: failures, timings: [] };

    const jobs = candidates
      .filter((job) => job.part !== "generators" || this.#generatorsOf(job).length > 0);
    // All at once, so that resuming this run cannot bring back the results of an older one.
    for (const job of this.#options.resumes ? [] : jobs) this.#record.forget(...this.#keyOf(job));

    const results = await this.#runJobs(jobs);
    console.log(describeSoak(results, this.#commit).join("\n"));
    const timings = results.map((result) => ({ ...result, cpuSeconds: result.cpuSeconds ?? 0 }));
    return { cases: results, timings };
  }
}
