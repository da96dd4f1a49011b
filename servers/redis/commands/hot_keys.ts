/** HOTKEYS, which Redis has since 8.6. */
import { SLOTS } from "../../../cache/internal.ts";
import { type Caller, type CommandRow, NO_KEYS } from "./caller.ts";
import { helpRow } from "./help.ts";
import { type HotKeyOptions, HotKeys, type Metric } from "../_hot_keys.ts";
import { parseInteger } from "../data/numbers.ts";
import { CommandError, SYNTAX_ERROR } from "../data/values.ts";

const DEFAULT_COUNT = 10;
const MAX_COUNT = 64;
const MAX_DURATION_SECONDS = 1_000_000;

function between(text: string | undefined, least: number, most: number, error: string): number {
  const value = parseInteger(text ?? "") ?? NaN;
  if (value >= least && value <= most) return value;
  throw new CommandError(`ERR ${error}`);
}

/** Takes `METRICS count metric…` from the start of some words. */
function takeMetrics(words: string[]): Metric[] {
  if (words.shift()?.toLowerCase() !== "metrics" || words.length === 0) {
    throw new CommandError("ERR METRICS parameter is required");
  }
  const count = between(words.shift(), 1, 2, "METRICS count must be > 0 and <= 2");
  if (count > words.length) {
    throw new CommandError("ERR METRICS count does not match number of metric types provided");
  }

  const metrics = words.splice(0, count).map((word) => word.toLowerCase())
    .filter((name) => name === "cpu" || name === "net");
  if (metrics.length === 0) {
    throw new CommandError("ERR METRICS no valid metrics passed. Supported: CPU|NET");
  }
  if (metrics[0] === metrics[1]) {
    throw new CommandError(`ERR METRICS ${metrics[0]!.toUpperCase()} defined more than once!`);
  }
  return metrics.sort();
}

/** Takes `count slot…` from the start of some words. */
function takeSlots({ engine: { cluster } }: Caller, words: string[]): Set<number> {
  if (cluster === null) {
    throw new CommandError("ERR SLOTS parameter cannot be used in non-cluster mode");
  }
  const count = between(words.shift(), 1, SLOTS, "SLOTS count must be between 1 and 16384");
  if (count > words.length) throw new CommandError("ERR not enough slot numbers provided");
  const slots = words.splice(0, count)
    .map((text) => between(text, 0, SLOTS - 1, "Invalid or out of range slot"));
  return new Set(slots.sort((a, b) => a - b));
}

function readOptions(client: Caller, words: string[]): HotKeyOptions {
  const options = {
    metrics: takeMetrics(words),
    count: DEFAULT_COUNT,
    durationMs: Infinity,
    sampleRatio: 1,
    slots: undefined as Set<number> | undefined,
  };
  const takeUpTo = (most: number, name: string): number =>
    between(words.shift(), 1, most, `${name} must be between 1 and ${most}`);
  while (words.length > 0) {
    const name = words.shift()!.toUpperCase();
    if (words.length === 0) throw SYNTAX_ERROR;
    if (name === "COUNT") options.count = takeUpTo(MAX_COUNT, name);
    else if (name === "DURATION") options.durationMs = takeUpTo(MAX_DURATION_SECONDS, name) * 1_000;
    else if (name === "SLOTS") options.slots = takeSlots(client, words);
    else if (name === "SAMPLE") {
      options.sampleRatio = between(words.shift(), 1, 2 ** 31 - 1, "SAMPLE ratio must be positive");
    } else throw SYNTAX_ERROR;
  }
  return options;
}

function start(client: Caller, args: string[]): void {
  const { engine } = client;
  if (engine.hotKeys?.isActive(engine.now)) {
    throw new CommandError("ERR hotkey tracking session already in progress");
  }
  engine.hotKeys = new HotKeys(readOptions(client, args.slice(2)), engine.now);
  client.ok();
}

function stop(client: Caller): void {
  const { hotKeys, now } = client.engine;
  if (!hotKeys?.isActive(now)) return client.null();
  hotKeys.stop(now);
  client.ok();
}

function reset(client: Caller): void {
  const { engine } = client;
  if (engine.hotKeys?.isActive(engine.now)) {
    throw new CommandError("ERR hotkey tracking session in progress, stop tracking first");
  }
  engine.hotKeys = null;
  client.ok();
}

/** Writes slots as ranges, of which one with a single slot has no end. */
function replySlots(client: Caller, slots: ReadonlySet<number> | undefined): void {
  const ranges: number[][] = slots === undefined ? [[0, SLOTS - 1]] : [];
  for (const slot of slots ?? []) {
    if (ranges.at(-1)?.at(-1) === slot - 1) ranges.at(-1)![1] = slot;
    else ranges.push([slot]);
  }

  client.array(ranges.length);
  for (const range of ranges) {
    client.array(range.length);
    for (const slot of range) client.int(slot);
  }
}

/** Returns the figures that the session's options ask for. */
function figuresOf(session: HotKeys, now: number): [string, number][] {
  const { options: { metrics, slots, sampleRatio }, totals: { all, selected, sampled } } = session;
  const { durationMs, userMs, systemMs } = session.spent(now);
  const hasSlots = slots !== undefined;
  const isSampled = hasSlots && sampleRatio > 1;
  const rows: [name: string, value: number, isShown: boolean][] = [
    ["sampled-commands-selected-slots-us", sampled.cpu, isSampled],
    ["all-commands-selected-slots-us", selected.cpu, hasSlots],
    ["all-commands-all-slots-us", all.cpu, true],
    ["net-bytes-sampled-commands-selected-slots", sampled.net, isSampled],
    ["net-bytes-all-commands-selected-slots", selected.net, hasSlots],
    ["net-bytes-all-commands-all-slots", all.net, true],
    ["collection-start-time-unix-ms", session.startedAt, true],
    ["collection-duration-ms", durationMs, true],
    ["total-cpu-time-user-ms", userMs, metrics.includes("cpu")],
    ["total-cpu-time-sys-ms", systemMs, metrics.includes("cpu")],
    ["total-net-bytes", sampled.net, metrics.includes("net")],
  ];
  return rows.filter(([, , isShown]) => isShown).map(([name, value]) => [name, Math.floor(value)]);
}

function get(client: Caller): void {
  const { hotKeys: session, now } = client.engine;
  if (session === null) return client.null();
  const { metrics, slots, sampleRatio } = session.options;
  const isActive = session.isActive(now);
  const figures = figuresOf(session, now);

  client.array(1);
  client.map(3 + figures.length + metrics.length);
  client.field("tracking-active", Number(isActive));
  client.field("sample-ratio", sampleRatio);
  client.bulk("selected-slots");
  replySlots(client, slots);
  for (const [name, value] of figures) client.field(name, value);
  for (const metric of metrics) {
    const hottest = session.hottest(metric);
    client.bulk(metric === "cpu" ? "by-cpu-time-us" : "by-net-bytes");
    client.array(hottest.length * 2);
    for (const [key, cost] of hottest) client.field(key, Math.floor(cost));
  }
}

/** The table. */
export const HOTKEYS_COMMANDS: readonly CommandRow[] = [
  ["hotkeys", -2, "", NO_KEYS, (c) => c.error("ERR syntax error"), "The keys that cost most"],
];

/** Subcommands of HOTKEYS. */
export const HOTKEYS_SUBCOMMANDS: readonly CommandRow[] = [
  ["start", -2, "as", NO_KEYS, start, "Begins to count the time and bytes of each key"],
  ["stop", 2, "as", NO_KEYS, stop, "Ends the counting"],
  ["get", 2, "as", NO_KEYS, get, "The keys that have cost most"],
  ["reset", 2, "as", NO_KEYS, reset, "Forgets the counts"],
  helpRow("HOTKEYS", [
    "START METRICS <count> [CPU] [NET] [COUNT <k>] [DURATION <seconds>] [SAMPLE <ratio>]",
    "    Begins to count the time and bytes of each key.",
    "STOP | GET | RESET",
    "    Ends the counting, gives the keys that have cost most, or forgets the counts.",
  ]),
];
