/**
 * The command line of `kv`: reads, writes, checks and copies a database.
 *
 * @module
 */
import { format as formatBytes } from "@std/fmt/bytes";
import { systemClock } from "../_internal/time.ts";
import {
  isBrokenPipe,
  readChoice,
  readDuration,
  readNumber,
  readSize,
  UsageError,
} from "../_internal/cli/command_line.ts";
import { commandLine } from "../_internal/cli/command_name.ts";
import {
  type Command,
  command,
  type Given,
  type Group,
  showOnly,
} from "../_internal/cli/commands.ts";
import { runCommands } from "../_internal/cli/run_commands.ts";
import { readServerFlags, serverFlags } from "../_internal/cli/server_options.ts";
import { formatTable } from "../_internal/cli/table.ts";
import { turn } from "../_internal/event_loop.ts";
import { writeLine } from "../_internal/line_writer.ts";
import { formatTextLog, type Log } from "../_internal/log.ts";
import { withStopSignal } from "../_internal/platform.ts";
import { DEFAULT_WORKLOADS, type Workload, WORKLOADS } from "./_workloads.ts";
import {
  codecs,
  CorruptionError,
  Database,
  DatabaseExistsError,
  DatabaseLockedError,
  DatabaseNotFoundError,
  type DatabaseStats,
  EncodingError,
  exportJsonLines,
  importJsonLines,
  type IteratorOptions,
  type JsonLinesProgress,
} from "./mod.ts";
import { escapeBytes } from "../_internal/bytes/escape_bytes.ts";
import { toJsonLine } from "./json_lines.ts";

/** Every command accepts all of these, and shows those that it uses. */
const OPTIONS = {
  "--data <folder>": "The folder of the database.",
  "--hex": "Keys and values of the command line are in hexadecimal.",
  "--format <form>":
    "text: as they are; in a scan a tab between them, and \\xNN for bytes that are not printable. " +
    "hex: hexadecimal. json: as export does. [default: text]",
  "--json": "Print JSON.",
  "--from <key>": "The first key of the range.",
  "--to <key>": "The end of the range, not part of it.",
  "--prefix <key>": "Only keys that begin so.",
  "--limit <number>": "The most entries.",
  "--reverse": "From the greatest key to the smallest.",
  "--sync": "Writes are on disk before the command ends. Closing sees to that too.",
  "--ttl <duration>":
    "The entry's lifetime; a number is milliseconds. A database that was not made with --ttl takes none.",
  "--lifetimes": "The database is one whose entries may have lifetimes.",
  "--num <number>": "The number of entries. [default: 100000]",
  "--value-size <size>": "The size of a value. [default: 100]",
  "--port <number>": null,
  "--host <address>": null,
} as const;
const RANGE = ["hex", "from", "to", "prefix"] as const;
const LINE_FORMAT =
  `A line is {"key": "text", "value": "text"}. Bytes that are not UTF-8 are an object in the place of
the text, {"base64": "/wA="}; import takes {"hex": "ff00"} too. An entry whose life ends has "expires"
in milliseconds since the epoch.`;

export { UsageError };

/** Where a command reads from and writes to. */
export interface CommandStreams {
  /** Writes all the bytes to standard output. */
  output(bytes: Uint8Array): void;
  /** Writes a line to standard error. */
  error(line: string): void;
  /** Standard input. */
  readonly input: AsyncIterable<Uint8Array>;
  /** Shows how far a command is on standard error, in the place of what it showed before. */
  progress(text: string): void;
}

type Format = "text" | "hex" | "json";

interface Context {
  readonly streams: CommandStreams;
  readonly signal: AbortSignal;
}

interface Settings {
  readonly db: string;
  readonly args: string[];
  readonly hex: boolean;
  readonly format: Format;
  readonly range: IteratorOptions;
  readonly sync: boolean;
  readonly ttlMs: number | undefined;
  readonly lifetimes: boolean;
  readonly num: number;
  readonly valueSize: number;
}

function parseBytes(text: string, hex: boolean): Uint8Array {
  try {
    return hex ? codecs.hex.encode(text) : codecs.utf8.encode(text);
  } catch {
    throw new UsageError(`"${text}" has to be pairs of hexadecimal digits, because of --hex`);
  }
}

function settingsOf({ text, flags, words }: Given<typeof OPTIONS>): Settings {
  if (!text.data) throw new UsageError("--data needs the folder of the database.");
  const format = readChoice("format", text.format, ["text", "hex", "json"]) ?? "text";
  const { hex } = flags;
  const key = (name: "from" | "to" | "prefix") => {
    const value = text[name];
    return value === undefined ? undefined : parseBytes(value, hex);
  };
  const range: IteratorOptions = {
    from: key("from"),
    to: key("to"),
    prefix: key("prefix"),
    limit: readNumber("limit", text.limit),
    reverse: flags.reverse,
  };
  return {
    db: text.data,
    args: words,
    hex,
    format: flags.json ? "json" : format,
    range,
    sync: flags.sync,
    ttlMs: readDuration("ttl", text.ttl, "ms"),
    lifetimes: flags.lifetimes,
    num: readNumber("num", text.num) ?? 100_000,
    valueSize: readSize("value-size", text["value-size"]) ?? 100,
  };
}

const OUTPUT_BYTES = 65_536;
const encoder = new TextEncoder();

function formatEntry(db: Database, format: Format, key: Uint8Array, value: Uint8Array): string {
  if (format === "json") return toJsonLine(key, value, db.expiresSync(key));
  if (format === "hex") return `${codecs.hex.decode(key)}\t${codecs.hex.decode(value)}`;
  return `${escapeBytes(key)}\t${escapeBytes(value)}`;
}

function formatStats(stats: DatabaseStats): string {
  const size = (bytes: number) => formatBytes(bytes, { binary: true });
  const levels = stats.levels.filter(({ level, tables }) => tables > 0 || level === 0)
    .map((
      { level, tables, sizeBytes, score },
    ) => [level, tables, size(sizeBytes), score.toFixed(2)]);
  const { memtable, compaction, blockCache, counters } = stats;
  return [
    formatTable([["level", "tables", "size", "score"], ...levels], [1, 2, 3]),
    `memtable     ${memtable.entries.toLocaleString("en-US")} entries, ${size(memtable.sizeBytes)}`,
    `log          ${size(stats.logBytes)}`,
    `block cache  ${size(blockCache.sizeBytes)} of ${size(blockCache.limitBytes)}`,
    `compactions  ${compaction.jobs} jobs, ${compaction.moves} moves, ` +
    `${size(compaction.readBytes)} read, ${size(compaction.writtenBytes)} written`,
    `sequence     ${stats.sequence}`,
    `since open   ${counters.gets} gets, ${counters.operations} writes, ${counters.syncs} syncs`,
  ].join("\n");
}

/** What one run of the program works with. */
class Run {
  #command: Settings;
  #streams: CommandStreams;
  #signal: AbortSignal;

  constructor(command: Settings, { streams, signal }: Context) {
    this.#command = command;
    this.#streams = streams;
    this.#signal = signal;
  }

  #print(text: string): void {
    this.#streams.output(encoder.encode(`${text}\n`));
  }

  #open(createIfMissing = false): Promise<Database> {
    const log: Log = (entry) => this.#streams.error(formatTextLog(entry));
    return Database.open(this.#command.db, { createIfMissing, log });
  }

  /** Neither locks nor changes anything: a program may have it open. */
  #read(): Promise<Database> {
    return Database.open(this.#command.db, { readOnly: true });
  }

  #progress(verb: string): (progress: JsonLinesProgress) => void {
    let shown = systemClock.monotonic();
    return ({ entries, bytes }) => {
      const now = systemClock.monotonic();
      if (now - shown < 500) return;
      shown = now;
      this.#streams.progress(`${verb} ${describe({ entries, bytes })}`);
    };
  }

  async get(): Promise<number> {
    const { args, hex, format } = this.#command;
    const key = parseBytes(args[0]!, hex);
    await using db = await this.#read();
    const value = db.getSync(key);
    if (!value) {
      this.#streams.error(`There is no key "${args[0]}"; "scan" lists those that there are`);
      return 1;
    }
    if (format === "json") this.#print(formatEntry(db, format, key, value));
    else if (format === "hex") this.#print(codecs.hex.decode(value));
    else {
      this.#streams.output(value);
      this.#print("");
    }
    return 0;
  }

  async set(): Promise<number> {
    const { args, hex, sync, ttlMs } = this.#command;
    const [key, value] = args.map((text) => parseBytes(text, hex)) as [Uint8Array, Uint8Array];
    await using db = ttlMs === undefined
      ? await this.#open(true)
      : await Database.open(this.#command.db, { ttl: true });
    await db.put(key, value, { sync, ttlMs });
    return 0;
  }

  async del(): Promise<number> {
    const { args, hex, sync } = this.#command;
    const keys = args.map((text) => parseBytes(text, hex));
    await using db = await this.#open();
    await db.write(keys.map((key) => ({ type: "delete", key })), { sync });
    return 0;
  }

  async scan(): Promise<number> {
    const { format, range } = this.#command;
    await using db = await this.#read();
    let lines = "";
    for (const [key, value] of db.iterator({ ...range, signal: this.#signal })) {
      lines += `${formatEntry(db, format, key, value)}\n`;
      if (lines.length < OUTPUT_BYTES) continue;
      this.#streams.output(encoder.encode(lines));
      lines = "";
      await turn();
    }
    this.#streams.output(encoder.encode(lines));
    return 0;
  }

  async stats(): Promise<number> {
    await using db = await this.#read();
    const stats = db.stats();
    this.#print(this.#command.format === "json" ? JSON.stringify(stats) : formatStats(stats));
    return 0;
  }

  async verify(): Promise<number> {
    await using db = await this.#read();
    const { tables, entries, sizeBytes, problems } = await db.verify({ signal: this.#signal });
    for (const problem of problems) this.#streams.error(problem.message);
    if (problems.length > 0) {
      this.#streams.error(`${problems.length} problems; "repair" keeps what can be read`);
      return 1;
    }
    const size = formatBytes(sizeBytes, { binary: true });
    this.#print(`Sound: ${count(tables, "table")}, ${count(entries, "version")} of keys, ${size}`);
    return 0;
  }

  async compact(): Promise<number> {
    const { from, to, prefix } = this.#command.range;
    await using db = await this.#open();
    await db.compactRange({ from, to, prefix, signal: this.#signal });
    return 0;
  }

  async backup(): Promise<number> {
    await using db = await this.#read();
    await db.checkpoint(this.#command.args[0]!, { signal: this.#signal });
    return 0;
  }

  async repair(): Promise<number> {
    const report = await Database.repair(this.#command.db, {
      signal: this.#signal,
      ...(this.#command.lifetimes ? { ttl: true } : {}),
    });
    for (const problem of report.problems) this.#streams.error(problem.message);
    const { files, entries } = report;
    this.#print(
      `Repaired: ${count(entries, "entry", "entries")} of ${count(files, "file")} are left; ` +
        'the old files are in the folder "lost"',
    );
    return 0;
  }

  async export(): Promise<number> {
    const { args: [file], range } = this.#command;
    await using db = await this.#read();
    using target = file === undefined ? undefined : Deno.openSync(file, {
      write: true,
      create: true,
      truncate: true,
    });
    const onProgress = this.#progress("Exported");
    let last: JsonLinesProgress = { entries: 0, bytes: 0 };
    const lines = exportJsonLines(db, {
      ...range,
      signal: this.#signal,
      onProgress: (progress) => onProgress(last = progress),
    });
    for await (const chunk of lines) {
      if (target) {
        for (let done = 0; done < chunk.length;) {
          done += target.writeSync(chunk.subarray(done));
        }
      } else this.#streams.output(chunk);
      await turn();
    }
    target?.syncSync();
    this.#streams.error(`Exported ${describe(last)}`);
    return 0;
  }

  async import(): Promise<number> {
    const [file] = this.#command.args;
    using opened = file === undefined ? undefined : await Deno.open(file);
    const source = opened?.readable ?? this.#streams.input;
    await using db = this.#command.lifetimes
      ? await Database.open(this.#command.db, { ttl: true })
      : await this.#open(true);
    const result = await importJsonLines(db, source, {
      signal: this.#signal,
      onProgress: this.#progress("Imported"),
    }).catch((cause) => {
      if (!(cause instanceof EncodingError)) throw cause;
      const failure = `Cannot import ${file ?? "standard input"}: ${cause.message}`;
      throw new Error(`${failure}; what came before may have been written`, { cause });
    });
    this.#streams.error(`Imported ${describe(result)}`);
    return 0;
  }

  async bench(): Promise<number> {
    const { db: root, args, num, valueSize } = this.#command;
    const names = args.length > 0 ? args : DEFAULT_WORKLOADS;
    const workloads = names.map((name): [string, Workload] => {
      const workload = Object.hasOwn(WORKLOADS, name) ? WORKLOADS[name] : undefined;
      if (workload) return [name, workload];
      throw new UsageError(
        `Unknown workload "${name}"; there are ${Object.keys(WORKLOADS).join(", ")}`,
      );
    });
    await Deno.mkdir(root, { recursive: true });
    for await (const _ of Deno.readDir(root)) {
      throw new Error(`Cannot measure in ${root}: it is not empty; name a new folder with --data`);
    }
    this.#print(`${num} entries, keys of 16 bytes, values of ${valueSize} bytes`);
    const path = `${root}/bench`;
    const size = { entries: num, valueBytes: valueSize };
    let db = await Database.open(path);
    try {
      for (const [name, workload] of workloads) {
        if (workload.fresh && db.sequence > 0) {
          await db.close();
          await Deno.remove(path, { recursive: true });
          db = await Database.open(path);
        }
        const start = systemClock.monotonic();
        const { operations, bytes, found } = await workload.run(db, size, this.#signal);
        const ms = systemClock.monotonic() - start;
        const columns = [`${(ms * 1000 / Math.max(1, operations)).toFixed(3)} micros/op`];
        if (bytes > 0) columns.push(`${(bytes / 1048.576 / ms).toFixed(1)} MB/s`);
        if (found !== undefined) columns.push(`(${found} of ${operations} found)`);
        this.#print(`${name.padEnd(13)}: ${columns.join("; ")}`);
      }
    } finally {
      await db.close();
      await Deno.remove(path, { recursive: true });
    }
    return 0;
  }
}

function count(number: number, one: string, many = `${one}s`): string {
  return `${number.toLocaleString("en-US")} ${number === 1 ? one : many}`;
}

function describe({ entries, bytes }: JsonLinesProgress): string {
  return `${count(entries, "entry", "entries")}, ${formatBytes(bytes, { binary: true })}`;
}

/** The first line of an error: what failed, and what to do. */
function explain(error: unknown): string {
  const { message } = error as Error;
  if (error instanceof DatabaseLockedError) {
    return `${message}; close it there first`;
  }
  if (error instanceof DatabaseNotFoundError) {
    return `Cannot open database ${error.path}: it does not exist; check --data, or make it with "set" or "import"`;
  }
  if (error instanceof DatabaseExistsError) return `${message}; name a new folder`;
  // An error of opening has its own advice.
  if (error instanceof CorruptionError && message.endsWith(error.reason)) {
    return `${message}; "verify" lists what is damaged, "repair" keeps what can be read`;
  }
  if (/^Requires (read|write) access/.test(message)) {
    return `${message}; reading needs --allow-read for the folder, writing also --allow-write`;
  }
  if (/permission denied|read-only file system/i.test(message)) {
    return `${message}; check the folder's owner and mode (get, scan, stats, verify, export and backup only read it)`;
  }
  return message;
}

/** Runs a command, and adds advice to its failure. */
async function withAdvice(signal: AbortSignal, run: () => Promise<number>): Promise<number> {
  try {
    return await run();
  } catch (cause) {
    if (cause instanceof UsageError || isBrokenPipe(cause)) throw cause;
    throw new Error(signal.aborted ? "Stopped" : explain(cause), { cause });
  }
}

async function serve(text: Given["text"], { streams, signal }: Context): Promise<number> {
  const settings = readServerFlags(text, writeLine);
  const password = settings.password ?? Deno.env.get("DENO_KV_ACCESS_TOKEN");
  if (!password) {
    throw new UsageError(
      "Give --password-file, or set DENO_KV_ACCESS_TOKEN to the token that clients must know.",
    );
  }
  const { KvConnectServer } = await import("../servers/kv_connect/mod.ts");
  const server = await KvConnectServer.start({ ...settings, password, signal });
  const place = text.data === undefined ? ", with the data in memory; give --data to keep it" : "";
  streams.output(encoder.encode(`Listening on ${server.url}${place}\n`));
  await server.finished;
  return 0;
}

/** Defines the command that a method of {@linkcode Run} carries out. */
function define(
  method: keyof Run,
  shown: Parameters<typeof showOnly<typeof OPTIONS>>[1],
  definition: Omit<Command<Context>, "run" | "options">,
): Command<Context> {
  return command({
    ...definition,
    options: showOnly(OPTIONS, ["data", ...shown]),
    mayBeEmpty: ["from", "to", "prefix"],
    run: (given, context) =>
      withAdvice(context.signal, () => new Run(settingsOf(given), context)[method]()),
  });
}

/**
 * The table of the commands.
 *
 * @ignore
 */
export const COMMANDS: Group<Context> = {
  name: "kv",
  summary: "Read, write, query, serve and copy a key-value store.",
  commands: {
    get: define("get", ["hex", "format", "json"], {
      summary: "Show the value of a key; exit with 1 if there is none.",
      usage: "KEY",
      words: [1, 1],
      examples: ["--data data user:1"],
    }),
    set: define("set", ["hex", "sync", "ttl"], {
      summary: "Set a key; create the database if it is missing.",
      usage: "KEY VALUE",
      words: [2, 2],
      examples: ["--data data user:1 ada", "--data sessions --ttl 30m s:1 ada"],
    }),
    del: define("del", ["hex", "sync"], {
      summary: "Remove keys.",
      usage: "KEY...",
      words: [1, Infinity],
      examples: ["--data data user:1"],
    }),
    scan: define("scan", [...RANGE, "limit", "reverse", "format", "json"], {
      summary: "List the entries of a range.",
      examples: ["--data data --prefix user: --limit 10"],
    }),
    query: command({
      summary: "Query the namespaces of a folder or a sharded cluster with SQL.",
      usage: "SQL",
      words: [1, 1],
      options: {
        "--data <folder>": "The folder, which a program may have open.",
        "--url <url>": "A node of the cluster; the token is in DENO_KV_ACCESS_TOKEN.",
        "--ca <file>": "The authority that signed the nodes' certificates.",
        "--table <name:keys:values[:columns]>...":
          "The encodings of a namespace, and names for the parts of a tuple key: " +
          "orders:tuple:json:customer,id. [default: NAME:utf8:json]",
        "--format <form>": "text: columns between tabs. json: an object a line. [default: text]",
        "--json": "Print JSON.",
      },
      details:
        `A namespace is the table of the same name: its key, then the properties of its values, or a column
"value". Conditions on text and integer keys narrow the range that is read.`,
      examples: [`--data data "SELECT key, born FROM users WHERE key >= 'a'"`],
      // The SQL engine is in a module that this one may not import; `groundwork` runs the query.
      run() {
        throw new UsageError(`"query" needs the SQL engine: run "${commandLine("kv query")}".`);
      },
    }),
    stats: define("stats", ["json"], {
      summary: "Show levels, sizes and counters.",
      examples: ["--data data"],
    }),
    verify: define("verify", [], {
      summary: "Check every file; exit with 1 if something is damaged.",
      examples: ["--data data"],
    }),
    compact: define("compact", RANGE, {
      summary: "Merge the tables of a range, or all.",
      examples: ["--data data"],
    }),
    backup: define("backup", [], {
      summary: "Copy the database to a new folder.",
      usage: "TARGET",
      words: [1, 1],
      examples: ["--data data data-copy"],
    }),
    repair: define("repair", ["lifetimes"], {
      summary: "Rebuild a damaged database from what can be read.",
      details: "--lifetimes is needed only if the manifest cannot tell any more.",
      examples: ["--data data"],
    }),
    export: define("export", [...RANGE, "limit", "reverse"], {
      summary: "Write entries as JSON Lines, to a file or to standard output.",
      usage: "[FILE]",
      words: [0, 1],
      details: LINE_FORMAT,
      examples: ["--data data entries.jsonl"],
    }),
    import: define("import", ["lifetimes"], {
      summary:
        "Read JSON Lines from a file or standard input; create the database if it is missing.",
      usage: "[FILE]",
      words: [0, 1],
      details: LINE_FORMAT,
      examples: ["--data copy entries.jsonl"],
    }),
    bench: define("bench", ["num", "value-size"], {
      summary: "Measure db_bench's workloads in a new folder.",
      usage: "[WORKLOAD...]",
      words: [0, Infinity],
      choices: Object.keys(WORKLOADS),
      examples: ["--data scratch fillseq readrandom"],
    }),
    serve: command({
      summary: "Serve the folder to Deno.openKv(url).",
      options: {
        ...showOnly(OPTIONS, []),
        ...serverFlags(4_512),
        "--password-file <file>": "Require the token in this file. [default: DENO_KV_ACCESS_TOKEN]",
      },
      examples: ["--data data --password-file token"],
      run: (given, context) => withAdvice(context.signal, () => serve(given.text, context)),
    }),
  },
  details:
    `Arguments that begin with a dash stand behind "--". get, scan, query, stats, verify, backup and export
take no lock: a program may have the database open.

Permissions: --allow-read for the folder; --allow-write where it is changed, and for TARGET and FILE;
serve also needs --allow-net and --allow-env.`,
};

/** The program's own streams. Progress is shown on terminals alone. */
export function processStreams(): CommandStreams {
  let shown = false;
  return {
    output(bytes) {
      for (let done = 0; done < bytes.length;) done += Deno.stdout.writeSync(bytes.subarray(done));
    },
    error(line) {
      console.error(shown ? `\r\x1b[K${line}` : line);
      shown = false;
    },
    input: Deno.stdin.readable,
    progress(text) {
      if (!Deno.stderr.isTerminal()) return console.error(text);
      shown = true;
      Deno.stderr.writeSync(encoder.encode(`\r\x1b[K${text}`));
    },
  };
}

/**
 * Runs a command line; returns the exit code: 0, 1 when it failed, 2 for arguments that make no sense.
 * `signal` ends what takes long, with the state of before or of a part of it.
 */
export function main(
  args: readonly string[],
  streams: CommandStreams = processStreams(),
  signal: AbortSignal = new AbortController().signal,
): Promise<number> {
  return runCommands(COMMANDS, args, { streams, signal }, {
    print: (text) => streams.output(encoder.encode(`${text}\n`)),
    error: (line) => streams.error(line),
  });
}

/** Runs the command line as this process's program, and returns the exit code. */
export function runProgram(args: readonly string[]): Promise<number> {
  return withStopSignal((signal) => main(args, processStreams(), signal));
}

if (import.meta.main) Deno.exit(await runProgram(Deno.args));
