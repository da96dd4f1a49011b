/**
 * The command line of the profiler; `--help` lists its commands.
 *
 * @module
 */
import { fstatSync } from "node:fs";
import { basename, dirname } from "@std/path";
import {
  didYouMean,
  printable,
  readArguments,
  readNumber,
  runCommand,
  UsageError,
  VERSION,
} from "../../_internal/cli/command_line.ts";
import { commandName } from "../../_internal/cli/command_name.ts";
import { onStopSignal } from "../../_internal/platform.ts";
import type { SampleFilter } from "./_call_tree.ts";
import * as report from "./_report.ts";
import { analyze } from "./analyze.ts";
import { compareCommits } from "./compare_commits.ts";
import { diffProfiles } from "./diff_profiles.ts";
import { flameGraph } from "./flame_graph.ts";
import { heapGrowth } from "./heap_growth.ts";
import { DEFAULT_PROFILE_LIMITS, type Profile } from "./profile.ts";
import { readProfile } from "./read_profile.ts";
import { record, type Recording, type RecordOptions } from "./record.ts";
import { timelinePage } from "./timeline.ts";
import { writeProfile } from "./write_profile.ts";

const USAGE = `Usage: ${commandName("profile")} <command> [options]

  record <program>          Run a program and save its profile
    --cpu                   CPU time, to profile.pb.gz (the default)
    --mem [--allocs]        Memory in use at the end, or all allocations, to mem.pb.gz
    --duration <time>       Stop the program after this time, such as 30s
    --interval <time>       Time between CPU samples (5ms)
  trace <program>           Save a timeline of stalls, collections and spans to trace.html
    --stall <time>          The shortest stall to show (50ms); also --duration, --interval
  analyze <profile>         Print the costliest functions and stacks
    --top <count>           Functions to list (10)
    --total                 Rank by time with callees instead of own time
    --source <pattern>      Print the lines of the matching functions
  flamegraph <profile>      Draw an SVG to standard output, or on a terminal to flame.svg
    --base <profile>        Colour by the change since this profile
    --title <text>          The heading
  diff <before> <after>     Compare two profiles, or two .heapsnapshot files; also --top
  convert <profile> <file>  Write pprof (.pb.gz), .cpuprofile or collapsed stacks (.txt)
  compare <rev> -- <command>
                            Run a benchmark in a commit and in the working tree, or in A..B
    --runs <count>          Runs of each (6)

<program> is a file, as in \`app.ts -- args\`, or a command: \`-- node app.js\`, \`-- deno test -A\`.
A file runs on Deno with all permissions. record, trace and flamegraph take -o <file>.
analyze, flamegraph and diff take --focus <pattern>, --ignore <pattern> and --type <sample type>.
A <profile> is pprof, .cpuprofile, .heapprofile, collapsed stacks or the output of perf script.
Permissions: record, trace and compare need -A; the others read and write files.`;

type Outcome = number | "help" | "version";

const FILTERS = ["focus", "ignore", "type"] as const;
const UNITS_MS: Readonly<Record<string, number>> = { us: 1e-3, ms: 1, s: 1e3, m: 6e4, h: 3.6e6 };
const FORMATS = [
  [/\.(?:pb\.gz|pprof)$/, "pprof"],
  [/\.cpuprofile$/, "cpuprofile"],
  [/\.(?:txt|folded|collapsed)$/, "collapsed"],
] as const;

const print = (text: string) => console.log(printable(text));

function readDuration(option: string, text: string | undefined): number | undefined {
  if (text === undefined) return undefined;
  const [, number, unit = ""] = /^([\d.]+)(us|ms|s|m|h)$/.exec(text) ?? [];
  const durationMs = Number(number) * UNITS_MS[unit]!;
  if (durationMs > 0) return durationMs;
  throw new UsageError(`--${option} needs a time such as 30s or 5ms, not "${text}".`);
}

function readPattern(option: string, text: string | undefined): RegExp | undefined {
  try {
    return text === undefined ? undefined : new RegExp(text);
  } catch {
    throw new UsageError(`--${option} needs a regular expression, not "${text}".`);
  }
}

function readFilter(text: Record<typeof FILTERS[number], string | undefined>): SampleFilter {
  const [focus, ignore] = [readPattern("focus", text.focus), readPattern("ignore", text.ignore)];
  return { focus, ignore, sampleType: text.type };
}

function load(path: string): Profile {
  const { maxBytes } = DEFAULT_PROFILE_LIMITS;
  if (Deno.statSync(path).size > maxBytes) {
    throw new Error(`Cannot read ${path}: it has more than ${maxBytes} bytes`);
  }
  return readProfile(Deno.readFileSync(path));
}

/** Runs `work` with a signal that Ctrl-C aborts. */
async function untilStopped<Result>(
  work: (signal: AbortSignal) => Promise<Result>,
): Promise<Result> {
  const controller = new AbortController();
  const stop = () => controller.abort(new Error("Interrupted"));
  // A recorded program has a process group of its own, and would outlive a hang-up.
  using _listening = onStopSignal(stop, { reload: stop });
  return await work(controller.signal);
}

async function recordTo(
  path: string,
  command: string[],
  options: RecordOptions,
  encode: (recording: Recording) => Uint8Array,
): Promise<number> {
  // A wrong folder must not show only after a long recording.
  Deno.statSync(dirname(path));
  const recording = await untilStopped((signal) => record(command, { ...options, signal }));
  Deno.writeFileSync(path, encode(recording), { mode: 0o600 });
  print(`${options.kind === "trace" ? "Timeline" : "Profile"} saved to ${path}`);
  if (!recording.exit) return 0;
  const isCode = typeof recording.exit === "number";
  console.error(`The program ${isCode ? "exited with code" : "was killed by"} ${recording.exit}`);
  return 1;
}

function recordCommand(args: string[]): Outcome | Promise<Outcome> {
  const read = readArguments(args, {
    text: ["duration", "interval", "output"],
    flags: ["cpu", "mem", "allocs"],
    aliases: { o: "output" },
    words: [1, Infinity],
  });
  if (typeof read === "string") return read;
  const { text, flags, words } = read;
  const kind = flags.allocs ? "allocs" : flags.mem ? "heap" : "cpu";
  if (kind !== "cpu" && (flags.cpu || text.interval !== undefined)) {
    throw new UsageError("--cpu and --interval do not go with --mem or --allocs.");
  }
  const durationMs = readDuration("duration", text.duration);
  const intervalMs = readDuration("interval", text.interval);
  const length = text.duration === undefined ? "" : ` for ${text.duration}`;
  print(`Recording ${kind === "cpu" ? "CPU" : "memory"} profile${length}...`);
  const path = text.output ?? (kind === "cpu" ? "profile.pb.gz" : "mem.pb.gz");
  const format = FORMATS.find(([pattern]) => pattern.test(path))?.[1];
  const options = { kind, durationMs, intervalMs } as const;
  return recordTo(path, words, options, ({ profile }) => writeProfile(profile, { format }));
}

function traceCommand(args: string[]): Outcome | Promise<Outcome> {
  const read = readArguments(args, {
    text: ["duration", "interval", "stall", "output"],
    aliases: { o: "output" },
    words: [1, Infinity],
  });
  if (typeof read === "string") return read;
  const { text, words } = read;
  const [durationMs, intervalMs, stallMs] = (["duration", "interval", "stall"] as const)
    .map((name) => readDuration(name, text[name]));
  print(`Recording timeline${text.duration === undefined ? "" : ` for ${text.duration}`}...`);
  return recordTo(
    text.output ?? "trace.html",
    words,
    { kind: "trace", durationMs, intervalMs, stallMs },
    ({ timeline }) => new TextEncoder().encode(timelinePage(timeline)),
  );
}

function analyzeCommand(args: string[]): Outcome {
  const read = readArguments(args, {
    text: [...FILTERS, "top", "source"],
    flags: ["total"],
    words: [1, 1],
  });
  if (typeof read === "string") return read;
  const { text, flags, words } = read;
  const top = readNumber("top", text.top, 1) ?? 10;
  const source = readPattern("source", text.source);
  const analysis = analyze(load(words[0]!), readFilter(text));
  if (source !== undefined) {
    const listing = report.formatSource(analysis, source);
    if (listing === "") throw new Error(`No function with sampled lines matches "${text.source}"`);
    print(listing);
    return 0;
  }
  print(report.formatTop(analysis, top, flags.total ? "total" : "own"));
  if (analysis.sampleType.unit !== "bytes" && analysis.hotPaths.length > 0) {
    print(`\n${report.formatHotPaths(analysis)}`);
  }
  return 0;
}

/** Finds the file in the current folder to which the shell has redirected the output. */
function outputName(): string {
  const { ino, dev } = fstatSync(1);
  const isOutput = ({ name, isFile }: Deno.DirEntry) => {
    const info = isFile ? Deno.lstatSync(name) : undefined;
    return info?.ino === ino && info.dev === dev;
  };
  return [...Deno.readDirSync(".")].find(isOutput)?.name ?? "standard output";
}

function flamegraphCommand(args: string[]): Outcome {
  const read = readArguments(args, {
    text: [...FILTERS, "base", "title", "output"],
    aliases: { o: "output" },
    words: [1, 1],
  });
  if (typeof read === "string") return read;
  const { text, words } = read;
  const svg = flameGraph(load(words[0]!), {
    ...readFilter(text),
    title: text.title ?? basename(words[0]!),
    base: text.base === undefined ? undefined : load(text.base),
  });
  const path = text.output ?? (Deno.stdout.isTerminal() ? "flame.svg" : undefined);
  if (path === undefined) console.log(svg);
  else Deno.writeTextFileSync(path, svg);
  console.error(`Flame graph written to ${printable(path ?? outputName())}`);
  return 0;
}

async function diffCommand(args: string[]): Promise<Outcome> {
  const read = readArguments(args, { text: [...FILTERS, "top"], words: [2, 2] });
  if (typeof read === "string") return read;
  const [before, after] = read.words as [string, string];
  const top = readNumber("top", read.text.top, 1) ?? 10;
  const short = read.words.map((path) => basename(path).replace(/(?:\.pb)?\.\w+$/, ""));
  const names = (short[0] === short[1] ? read.words : short) as [string, string];
  if (!read.words.some((path) => path.endsWith(".heapsnapshot"))) {
    const diff = diffProfiles(load(before), load(after), readFilter(read.text));
    print(report.formatDiff(diff, names, top));
    return 0;
  }
  const filter = FILTERS.find((name) => read.text[name] !== undefined);
  if (filter) throw new UsageError(`--${filter} does not apply to heap snapshots.`);
  print(report.formatGrowth(await heapGrowth(before, after, { top }), names));
  return 0;
}

function convertCommand(args: string[]): Outcome {
  const read = readArguments(args, { text: ["type"], words: [2, 2] });
  if (typeof read === "string") return read;
  const [from, to] = read.words as [string, string];
  const format = FORMATS.find(([pattern]) => pattern.test(to))?.[1];
  if (!format) throw new UsageError(`"${to}" must end in .pb.gz, .cpuprofile or .txt.`);
  Deno.writeFileSync(to, writeProfile(load(from), { format, sampleType: read.text.type }));
  print(`Profile saved to ${to}`);
  return 0;
}

async function compareCommand(args: string[]): Promise<Outcome> {
  const read = readArguments(args, { text: ["runs"], words: [2, Infinity] });
  if (typeof read === "string") return read;
  const [revisions, ...command] = read.words as [string, ...string[]];
  const runs = readNumber("runs", read.text.runs, 1, 50);
  const onRun = (run: number, total: number) =>
    Deno.stderr.isTerminal() && console.error(`Run ${run} of ${total}`);
  const all = await untilStopped((signal) =>
    compareCommits(revisions, command, { runs, onRun, signal })
  );
  const [first, second = "working tree"] = revisions.split("..");
  print(report.formatComparisons(all, [first!, second || "HEAD"]));
  return 0;
}

const COMMANDS = new Map(Object.entries({
  record: recordCommand,
  trace: traceCommand,
  analyze: analyzeCommand,
  flamegraph: flamegraphCommand,
  diff: diffCommand,
  convert: convertCommand,
  compare: compareCommand,
}));

function dispatch([name, ...args]: readonly string[]): Outcome | Promise<Outcome> {
  if (name === undefined) throw new UsageError("A command is missing.");
  if (name === "--help" || name === "-h" || name === "help") return "help";
  if (name === "--version") return "version";
  const command = COMMANDS.get(name);
  if (command !== undefined) return command(args);
  throw new UsageError(`Unknown command "${name}".${didYouMean(name, [...COMMANDS.keys()])}`);
}

/** Runs the command line, and returns the exit code: 0, 1 for a failure, 2 for wrong arguments. */
export function runProgram(args: readonly string[]): Promise<number> {
  return runCommand(async () => {
    const outcome = await dispatch(args);
    if (typeof outcome === "number") return outcome;
    print(outcome === "help" ? USAGE : VERSION);
    return 0;
  });
}

if (import.meta.main) Deno.exit(await runProgram(Deno.args));
