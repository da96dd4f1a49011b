/** A session of HOTKEYS: the time and the bytes that commands spend on each key. */
import { cpuUsage } from "node:process";
import { systemClock } from "../../_internal/time.ts";
import { slotOfByteString } from "../../cache/internal.ts";
import type { Client } from "./_client.ts";
import { type Command, keyPositions } from "./_command.ts";

/** The keys that are counted at a time. When there are more, the cooler half is forgotten. */
const MAX_COUNTED_KEYS = 4_096;

/** The options of HOTKEYS START. */
export interface HotKeyOptions {
  readonly metrics: readonly Metric[];
  /** The keys to report for each metric. */
  readonly count: number;
  readonly durationMs: number;
  /** One in this many commands counts for its keys. */
  readonly sampleRatio: number;
  /** In a cluster, the slots whose keys count; undefined for all. */
  readonly slots: ReadonlySet<number> | undefined;
}

/** Microseconds, or the bytes of requests and replies. */
export type Metric = "cpu" | "net";
type Costs = Record<Metric, number>;

/** Returns the size of a request in the protocol. */
function requestBytes(args: readonly string[]): number {
  const headerBytes = (length: number): number => String(length).length + 3;
  return args.reduce(
    (sum, { length }) => sum + headerBytes(length) + length + 2,
    headerBytes(args.length),
  );
}

/** One session, from HOTKEYS START on. It keeps its results when it has stopped. */
export class HotKeys {
  /** The costs of all commands, of those in the chosen slots, and of those among them that were sampled. */
  readonly totals: Record<"all" | "selected" | "sampled", Costs> = {
    all: { cpu: 0, net: 0 },
    selected: { cpu: 0, net: 0 },
    sampled: { cpu: 0, net: 0 },
  };
  readonly #byKey: Record<Metric, Map<string, number>> = { cpu: new Map(), net: new Map() };
  readonly #cpuAtStart = cpuUsage();
  #end: { at: number; cpu: { user: number; system: number } } | undefined;

  /** @param startedAt Epoch milliseconds. */
  constructor(readonly options: HotKeyOptions, readonly startedAt: number) {}

  /** Tells whether it still counts at a time, and stops it if its duration is over. */
  isActive(now: number): boolean {
    const deadline = this.startedAt + this.options.durationMs;
    if (now >= deadline) this.stop(deadline);
    return this.#end === undefined;
  }

  /** Ends the counting. */
  stop(now: number): void {
    this.#end ??= { at: now, cpu: cpuUsage(this.#cpuAtStart) };
  }

  /** Returns how long it has counted, and the processor time of the process in that while. */
  spent(now: number): { durationMs: number; userMs: number; systemMs: number } {
    const { at, cpu } = this.#end ?? { at: now, cpu: cpuUsage(this.#cpuAtStart) };
    return { durationMs: at - this.startedAt, userMs: cpu.user / 1e3, systemMs: cpu.system / 1e3 };
  }

  /** Runs a command, and counts its costs. Those of a transaction or a script count in their own commands. */
  run(client: Client, command: Command, args: string[]): void {
    const isContainer = command.name === "exec" || command.group === "scripting";
    if (isContainer || !this.isActive(client.engine.now)) return command.run(client, args);

    const bytesBefore = client.bytesOut + client.out.length;
    const start = systemClock.monotonic();
    try {
      command.run(client, args);
    } finally {
      const cpu = (systemClock.monotonic() - start) * 1e3;
      const net = requestBytes(args) + client.bytesOut + client.out.length - bytesBefore;
      const keys = keyPositions(command, args)?.map((at) => args[at]!) ?? [];
      if (this.#end === undefined) this.#count(keys, { cpu, net });
    }
  }

  /** Returns the keys that have cost most, with their costs. */
  hottest(metric: Metric, count = this.options.count): [string, number][] {
    return [...this.#byKey[metric]].sort(([, a], [, b]) => b - a).slice(0, count);
  }

  #count(keys: readonly string[], costs: Costs): void {
    const { slots, sampleRatio, metrics } = this.options;
    const add = (total: Costs): void => {
      total.cpu += costs.cpu;
      total.net += costs.net;
    };
    add(this.totals.all);
    if (keys.length === 0 || slots?.has(slotOfByteString(keys[0]!)) === false) return;
    add(this.totals.selected);
    if (Math.random() * sampleRatio >= 1) return;
    add(this.totals.sampled);

    for (const metric of metrics) {
      const byKey = this.#byKey[metric];
      for (const key of keys) byKey.set(key, (byKey.get(key) ?? 0) + costs[metric] / keys.length);
      if (byKey.size > MAX_COUNTED_KEYS) {
        this.#byKey[metric] = new Map(this.hottest(metric, MAX_COUNTED_KEYS / 2));
      }
    }
  }
}
