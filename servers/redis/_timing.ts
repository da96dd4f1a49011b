/**
 * How long commands take: statistics, SLOWLOG and LATENCY.
 *
 * Reading the clock costs as much as a short command. So the clock is read once a command, at its end, and quick
 * commands in a row share one reading.
 */
import { systemClock } from "../../_internal/time.ts";
import { detach } from "../../_internal/detach.ts";
import type { Client } from "./_client.ts";
import type { Command } from "./_command.ts";
import { FLAG } from "./_flags.ts";
import type { Config } from "./_config.ts";
import type { Stats } from "./_stats.ts";

/** Most arguments that a quick command has. */
const QUICK_ARGUMENTS = 12;
/** Longest second argument of one, in bytes. */
const QUICK_BYTES = 4_096;
/** Most commands that are timed together. */
const QUICK_BATCH = 64;
/** The result of {@linkcode Timing.begin} for a quick command. */
const QUICK = -1;
/** Most arguments of an entry of SLOWLOG, and most bytes of each. */
const SLOW_ARGUMENTS = 32;
const SLOW_BYTES = 128;
/** Most events of LATENCY, and most spikes of each. */
const MAX_EVENTS = 64;
const MAX_SPIKES = 160;

/** The `lib-name` of the stack's own connections, whose commands are not the application's. */
export const STACK_LIBRARY = "groundwork-stack";

/** An entry of SLOWLOG. */
export interface SlowEntry {
  id: number;
  time: number;
  usec: number;
  args: string[];
  peer: string;
  name: string;
}

/** The parts of the engine that timing needs. */
export interface TimingHost {
  readonly now: number;
  readonly loading: boolean;
  readonly config: Config;
  readonly stats: Stats;
}

/** Times of a server's commands. */
export class Timing {
  /** Slow commands, newest first. */
  slowLog: SlowEntry[] = [];
  /** Spikes by event: time and milliseconds. */
  readonly latency: Map<string, { time: number; ms: number }[]> = new Map<
    string,
    { time: number; ms: number }[]
  >();
  /** Milliseconds above which latency is recorded, or 0. */
  latencyThreshold = 0;
  /** Arguments to show instead of the real ones, for commands with secrets. */
  redacted: string[] | null = null;
  /** Microseconds above which a command is logged as slow. */
  #slowThreshold = 10_000;
  /** Whether each command is timed on its own. */
  #exact = false;
  #slowLogId = 0;
  /** When the last command ended, or the batch began. */
  #tick = systemClock.monotonic();
  /** Quick commands since the clock was read last. */
  readonly #unmeasured: Command[] = [];
  #firstClient: Client | null = null;
  #firstArgs: string[] = [];

  /** @param engine The server's state. */
  constructor(readonly engine: TimingHost) {}

  /** Takes the thresholds over. */
  applyConfig(): void {
    const { config } = this.engine;
    const slow = config.number("slowlog-log-slower-than");
    this.#slowThreshold = slow < 0 ? Infinity : slow;
    this.latencyThreshold = config.number("latency-monitor-threshold");
    this.#exact = this.#slowThreshold < 1_000 || this.latencyThreshold > 0;
    const max = config.number("slowlog-max-len");
    if (this.slowLog.length > max) this.slowLog.length = max;
  }

  /** Starts the clock of a command; what it returns goes to {@linkcode Timing.end}. */
  begin(command: Command, args: readonly string[]): number {
    const quick = command.quick && args.length <= QUICK_ARGUMENTS && !this.#exact &&
      (args.length < 3 || args[2]!.length <= QUICK_BYTES);
    if (quick) return QUICK;
    if (this.#unmeasured.length > 0) this.#measure();
    return this.#tick;
  }

  /** Stops the clock of a command. */
  end(start: number, command: Command, client: Client, args: string[]): void {
    if (start === QUICK) {
      if (this.#unmeasured.push(command) === 1) {
        this.#firstClient = client;
        this.#firstArgs = args;
      } else if (this.#unmeasured.length >= QUICK_BATCH) this.#measure();
      return;
    }
    if (this.#unmeasured.length > 0) this.#measure();
    else this.#tick = systemClock.monotonic();
    const usec = (this.#tick - start) * 1000;
    if (client.blocked === null) addTime(command, usec);
    else client.blocked.usec = usec;
    if (usec >= this.#slowThreshold || this.latencyThreshold > 0) {
      this.#slow(client, command, args, usec);
    }
    this.redacted = null;
  }

  /** Reads the clock, and shares the time among the commands since the last reading. */
  #measure(): void {
    const list = this.#unmeasured;
    const now = systemClock.monotonic();
    const usec = (now - this.#tick) * 1000 / list.length;
    this.#tick = now;
    for (const command of list) addTime(command, usec);
    if (usec >= this.#slowThreshold && list.length === 1) {
      this.#slow(this.#firstClient!, list[0]!, this.#firstArgs, usec);
    }
    list.length = 0;
  }

  /** Starts the clock of a batch of requests; what it returns goes to {@linkcode Timing.endBatch}. */
  beginBatch(): number {
    return this.#tick = systemClock.monotonic();
  }

  /** Ends a batch of requests; returns the milliseconds it took. */
  endBatch(start: number, commands: number): number {
    if (this.#unmeasured.length > 0) this.#measure();
    const usec = (this.#tick - start) * 1000;
    this.engine.stats.cycles.commandUsec += usec;
    this.countCycle(usec, commands);
    return usec / 1000;
  }

  /** Counts a turn of the event loop. */
  countCycle(usec: number, commands: number): void {
    const { cycles } = this.engine.stats;
    cycles.count++;
    cycles.usec += usec;
    if (usec > cycles.maxUsec) cycles.maxUsec = usec;
    if (commands > cycles.maxCommands) cycles.maxCommands = commands;
  }

  #slow(client: Client, command: Command, args: string[], usec: number): void {
    if (this.latencyThreshold > 0 && usec >= this.latencyThreshold * 1000) {
      const fast = (command.flags & FLAG.fast) !== 0;
      this.recordLatency(fast ? "fast-command" : "command", Math.round(usec / 1000));
    }
    // Commands that are replayed from the append-only file were logged when they first ran.
    if (this.engine.loading && client.transport === null) return;
    if (client.libName === STACK_LIBRARY) return;
    let shown = this.redacted ?? args;
    if (usec < this.#slowThreshold || (command.flags & FLAG.skipSlowlog) !== 0) return;
    if (shown.length > SLOW_ARGUMENTS) {
      const left = shown.length - SLOW_ARGUMENTS + 1;
      shown = [...shown.slice(0, SLOW_ARGUMENTS - 1), `... (${left} more arguments)`];
    }
    shown = shown.map((arg) =>
      arg.length > SLOW_BYTES
        ? detach(`${arg.slice(0, SLOW_BYTES)}... (${arg.length - SLOW_BYTES} more bytes)`)
        : detach(arg)
    );
    this.slowLog.unshift({
      id: this.#slowLogId++,
      time: Math.floor(this.engine.now / 1000),
      usec: Math.round(usec),
      args: shown,
      peer: client.transport?.peer ?? "",
      name: client.name,
    });
    const max = this.engine.config.number("slowlog-max-len");
    if (this.slowLog.length > max) this.slowLog.length = max;
  }

  /** Records a spike. */
  recordLatency(event: string, ms: number): void {
    let spikes = this.latency.get(event);
    if (spikes === undefined) {
      if (this.latency.size >= MAX_EVENTS) return;
      this.latency.set(event, spikes = []);
    }
    const time = Math.floor(this.engine.now / 1000);
    const last = spikes[spikes.length - 1];
    if (last !== undefined && last.time === time) last.ms = Math.max(last.ms, ms);
    else spikes.push({ time, ms });
    if (spikes.length > MAX_SPIKES) spikes.shift();
  }
}

/** Adds the duration of one call to the statistics of a command. */
export function addTime(command: Command, usec: number): void {
  command.usec += usec;
  const histogram = command.histogram ??= new Array<number>(32).fill(0);
  histogram[usec < 1 ? 0 : 32 - Math.clz32(usec)]!++;
}
