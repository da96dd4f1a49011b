/**
 * Records the threads of a program through their inspectors. Samples are fetched in stretches while
 * it runs, so a program that is killed loses only its last one.
 */
import { basename } from "@std/path";
import { getOrInsert } from "../../_internal/get_or_insert.ts";
import { deadline, sleep, systemClock, type Timer } from "../../_internal/time.ts";
import * as agent from "./_agent.ts";
import { CPU_TYPES, ProfileBuilder } from "./_builder.ts";
import { type Inspector, InspectorError } from "./_inspector.ts";
import { SourcePositions, type Target } from "./_source_positions.ts";
import { type Tick, TimelineBuilder } from "./_timeline_builder.ts";
import { addCpuProfile, addHeapProfile, type CpuProfile, type HeapNode } from "./_v8.ts";
import { DEFAULT_PROFILE_LIMITS, type Profile, type Sample } from "./profile.ts";
import type { Timeline } from "./timeline.ts";

/** The subject of a recording: CPU time, memory in use at its end, all allocations, or a timeline. */
export type RecordingKind = "cpu" | "heap" | "allocs" | "trace";

export interface RecorderSettings {
  kind: RecordingKind;
  intervalMs?: number | undefined;
  stallMs?: number | undefined;
}

/** A process. Unless its target is `self`, it waits for {@linkcode agent.BEGIN}, and may be hooked into. */
export interface RecordedProcess {
  target: Target;
  pid?: number | undefined;
  /** The file that it runs. */
  script?: string | undefined;
}

/** Its main thread comes first. */
type Family = RecordedProcess & { readonly threads: RecordedThread[] };

const DEFAULT_INTERVAL_MS = 5;
const TRACE_INTERVAL_MS = 1;
const DEFAULT_STALL_MS = 50;
const HEAP_INTERVAL_BYTES = 128 * 1_024;
/** Stretches double from the first length to the last. Fetching a heap profile collects garbage. */
const FIRST_STRETCH_MS = 250;
const CPU_STRETCH_MS = 1_000;
const HEAP_STRETCH_MS = 10_000;
/** A thread in a blocking system call does not answer. */
const ANSWER_MS = 5_000;
const START_POLL_MS = 5;
const MAX_START_POLLS = 2_000;
const MAX_SAMPLE_INTERVALS = 3;
const OWN_FILES = [
  agent.AGENT_URL,
  agent.HOOK_FILE,
  "node:inspector",
  "ext:deno_node/inspector.js",
];

function ignoreEnd(error: unknown): void {
  if (!(error instanceof InspectorError)) throw error;
}

/** Waits until Deno has started up, and either holds the program back or serves it. */
async function untilDenoWaits(inspector: Inspector, isServing: () => boolean): Promise<void> {
  await inspector.post("Runtime.runIfWaitingForDebugger");
  for (let polls = 0; polls < MAX_START_POLLS; polls++) {
    if (await inspector.evaluate<boolean>(agent.IS_WAITING)) return;
    if (isServing()) return await inspector.evaluate(agent.LOAD_VM);
    await sleep(START_POLL_MS);
  }
}

function nodesOf(head: HeapNode): HeapNode[] {
  const nodes = [head];
  for (const node of nodes) for (const child of node.children) nodes.push(child);
  return nodes;
}

class RecordedThread {
  readonly timeline: TimelineBuilder;
  readonly inspector: Inspector;
  readonly #labels: Sample["labels"];
  readonly #settings: RecorderSettings & RecordedProcess;
  readonly #builder: ProfileBuilder;
  readonly #positions: SourcePositions;
  readonly #intervalUs: number;
  readonly #isHeap: boolean;
  readonly #cpu = new Map<number, [count: number, nanoseconds: number]>();
  #heap: HeapNode | undefined;
  #lastFetch: Promise<void> = Promise.resolve();
  #timer: Timer | undefined;
  #isStopped = false;
  #watchedAtMs = -Infinity;

  constructor(
    inspector: Inspector,
    name: string,
    settings: RecorderSettings & RecordedProcess,
    builder: ProfileBuilder,
    positions: SourcePositions,
  ) {
    const { kind, intervalMs = kind === "trace" ? TRACE_INTERVAL_MS : DEFAULT_INTERVAL_MS } =
      settings;
    this.inspector = inspector;
    this.timeline = new TimelineBuilder(name, builder);
    this.#labels = { thread: name };
    this.#settings = settings;
    this.#builder = builder;
    this.#positions = positions;
    this.#intervalUs = Math.ceil(intervalMs * 1_000);
    this.#isHeap = kind === "heap" || kind === "allocs";
  }

  /** Sends everything at once: the inspector keeps the order. */
  start(): Promise<unknown> {
    const { inspector } = this;
    const { kind, stallMs = DEFAULT_STALL_MS, target } = this.#settings;
    const isLaunched = target !== "self";
    if (isLaunched) this.#fetchAfter(FIRST_STRETCH_MS);
    if (this.#isHeap) {
      return inspector.post("HeapProfiler.startSampling", {
        samplingInterval: HEAP_INTERVAL_BYTES,
        includeObjectsCollectedByMajorGC: kind === "allocs",
        includeObjectsCollectedByMinorGC: kind === "allocs",
      });
    }
    return Promise.all([
      inspector.post("Profiler.enable"),
      inspector.post("Profiler.setSamplingInterval", { interval: this.#intervalUs }),
      // Without a profile that stays open, V8 would walk the whole heap for code at each stretch.
      isLaunched && inspector.evaluate(`profile("${agent.AGENT_URL}")`, true),
      kind === "trace" && this.#watch(stallMs),
      inspector.post("Profiler.start"),
    ]);
  }

  async #watch(stallMs: number): Promise<void> {
    [, this.#watchedAtMs] = await Promise.all([
      this.inspector.post("Runtime.addBinding", { name: agent.REPORT_BINDING }),
      this.inspector.evaluate<number>(agent.watch(stallMs)),
    ]);
  }

  #fetchAfter(delayMs: number): void {
    this.#timer = systemClock.after(delayMs, async () => {
      await this.fetch(false);
      if (this.#isStopped || this.inspector.isClosed) return;
      this.#fetchAfter(Math.min(2 * delayMs, this.#isHeap ? HEAP_STRETCH_MS : CPU_STRETCH_MS));
    });
  }

  /** Fetches the samples so far, and gives up on a thread that does not answer. */
  fetch(isLast: boolean): Promise<void> {
    if (isLast) this.#timer?.cancel();
    if (!this.#isStopped) {
      this.#isStopped = isLast;
      this.#lastFetch = this.#lastFetch
        .then(() => this.#isHeap ? this.#fetchHeap(isLast) : this.#fetchCpu(isLast))
        .catch(ignoreEnd);
    }
    return deadline(this.#lastFetch, ANSWER_MS, () => {});
  }

  async #fetchHeap(isLast: boolean): Promise<void> {
    const { profile } = await this.inspector.post<{ profile: { head: HeapNode } }>(
      isLast ? "HeapProfiler.stopSampling" : "HeapProfiler.getSamplingProfile",
    );
    await this.#positions.apply(this.inspector, nodesOf(profile.head), this.#settings.target);
    this.#heap = profile.head;
  }

  async #fetchCpu(isLast: boolean): Promise<void> {
    const { inspector } = this;
    const isTrace = this.#settings.kind === "trace";
    const [nowMs, { profile }] = await Promise.all([
      isTrace && inspector.evaluate<number>(agent.checkIn(isLast)).catch(ignoreEnd),
      inspector.post<{ profile: CpuProfile }>("Profiler.stop"),
      !isLast && inspector.post("Profiler.start").catch(ignoreEnd),
    ]);
    await this.#positions.apply(inspector, profile.nodes, this.#settings.target);
    const ticks: Tick[] = [];
    addCpuProfile(profile, this.#builder, {
      maxSampleUs: MAX_SAMPLE_INTERVALS * this.#intervalUs,
      add: (stack, count, nanoseconds) => {
        const sums = getOrInsert(this.#cpu, stack, (): [number, number] => [0, 0]);
        sums[0] += count;
        sums[1] += nanoseconds;
      },
      tick: (stack, timeUs, durationUs) => isTrace && ticks.push({ stack, timeUs, durationUs }),
    });
    if (!isTrace) return;
    this.timeline.calibrate(this.#watchedAtMs, profile.startTime);
    if (nowMs) this.timeline.calibrate(nowMs, profile.endTime);
    this.timeline.add(ticks, profile.endTime);
  }

  finish(): void {
    this.timeline.finish(this.#settings.stallMs ?? DEFAULT_STALL_MS);
    if (this.#heap) addHeapProfile(this.#heap, this.#builder, this.#labels);
    for (const [stack, values] of this.#cpu) this.#builder.sample(stack, values, this.#labels);
  }
}

function fetchAll(threads: readonly RecordedThread[], isLast: boolean): Promise<unknown> {
  return Promise.all(threads.map((thread) => thread.fetch(isLast)));
}

export class Recorder {
  /**
   * Whether `deno serve` listens. It ignores `--preload`, so it cannot be held back, and it can panic
   * if a recording begins while it loads.
   */
  isServing = false;
  readonly #settings: RecorderSettings;
  readonly #builder = new ProfileBuilder(DEFAULT_PROFILE_LIMITS);
  readonly #positions = new SourcePositions();
  readonly #families: Family[] = [];
  readonly #releases = new Map<Inspector, () => void>();
  readonly #startMs = systemClock.now();
  #workerCount = 0;
  #isFinished = false;

  constructor(settings: RecorderSettings) {
    this.#settings = settings;
  }

  /** Records a main thread and its workers. `detach` lets a thread that has finished exit. */
  async attach(inspector: Inspector, detach: () => void, process: RecordedProcess): Promise<void> {
    const family: Family = { ...process, threads: [] };
    const number = this.#families.push(family) - 1;
    const name = number === 0 ? "main" : `child ${number} (${basename(process.script || "node")})`;
    if (process.target === "deno") {
      await untilDenoWaits(inspector, () => this.isServing).catch(ignoreEnd);
    }
    await Promise.all([
      inspector.followWorkers(process.target !== "self", (worker, detachWorker) => {
        void this.#record(worker, `worker ${++this.#workerCount}`, family, detachWorker);
      }).catch(ignoreEnd),
      this.#record(inspector, name, family, detach),
    ]);
  }

  async #record(
    inspector: Inspector,
    name: string,
    family: Family,
    detach: () => void,
  ): Promise<void> {
    if (this.#isFinished) return detach();
    const settings = { ...this.#settings, target: family.target };
    const thread = new RecordedThread(inspector, name, settings, this.#builder, this.#positions);
    const isMain = family.threads.push(thread) === 1;
    const own = () => isMain ? family.threads : [thread];
    const endingFor = (reason: string) => {
      if (!/^\d/.test(reason)) return reason === "terminate" ? family.threads : own();
      return this.#families.findLast(({ pid }) => pid === Number(reason))?.threads ?? [];
    };
    inspector.on("Runtime.bindingCalled", async ({ name, payload }: Record<string, string>) => {
      if (name === agent.REPORT_BINDING) return thread.timeline.report(JSON.parse(payload!));
      const isLast = payload === "unload" || payload === "close";
      inspector.evaluate(agent.ACKNOWLEDGE).catch(ignoreEnd);
      await fetchAll(endingFor(payload!), isLast);
      await inspector.evaluate(agent.RELEASE).catch(ignoreEnd);
      if (isLast) detach();
    });
    if (family.target === "self") return void await thread.start().catch(ignoreEnd);

    const release = () => fetchAll(own(), true).then(detach);
    inspector.on("NodeRuntime.waitingForDisconnect", release);
    if (isMain && family.target === "deno") this.#releases.set(inspector, release);
    await Promise.all([
      inspector.post("NodeRuntime.notifyWhenWaitingForDisconnect", { enabled: true }),
      inspector.post("Runtime.addBinding", { name: agent.BINDING }),
      inspector.evaluate(agent.holdAtEnd()),
      thread.start(),
      inspector.evaluate(agent.BEGIN),
      inspector.post("Runtime.runIfWaitingForDebugger"),
    ].map((step) => step.catch(ignoreEnd)));
  }

  /** Lets go of the programs that have run to their end, which on Deno then wait without a word. */
  releaseEnded(): void {
    for (const [inspector, release] of this.#releases) {
      inspector.evaluate("0").catch(release);
    }
  }

  /** Stops the recording, and returns it. */
  async finish(): Promise<{ profile: Profile; timeline: Timeline }> {
    this.#isFinished = true;
    const times = { startMs: this.#startMs, durationMs: systemClock.now() - this.#startMs };
    const threads = this.#families.flatMap(({ threads }) => threads);
    await fetchAll(threads, true);
    for (const thread of threads) thread.finish();
    const { frames, stacks, samples } = this.#builder;
    const isOurs: boolean[] = [];
    for (const { frame, caller } of stacks) {
      const { file } = frames[frame]!;
      isOurs.push(OWN_FILES.some((own) => file.endsWith(own)) || isOurs[caller] === true);
    }
    const type = { heap: "inuse_space", allocs: "alloc_space" }[this.#settings.kind as string];
    const timelines = threads.map(({ timeline }) => timeline);
    return {
      profile: this.#builder.finish(type ? [{ type, unit: "bytes" }] : CPU_TYPES, {
        ...times,
        samples: samples.filter(({ stack }) => !isOurs[stack]),
      }),
      timeline: {
        ...times,
        events: timelines.flatMap(({ events }) => events).sort((a, b) => a.startMs - b.startMs),
        dropped: timelines.reduce((sum, { dropped }) => sum + dropped, 0),
      },
    };
  }
}
