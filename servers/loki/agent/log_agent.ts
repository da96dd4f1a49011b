import * as fs from "node:fs";
import { join } from "@std/path";
import { importOutsideContext } from "../../../_internal/async_context.ts";
import { loadSettings } from "../../common/yaml/settings.ts";
import { lockFile, type StorageLock } from "../../../_internal/disk/lock_file.ts";
import { makePrivateFolder } from "../../../_internal/disk/private_files.ts";
import { formatTextLog, type Log, logEntry, safeLog } from "../../../_internal/log.ts";
import { authorityOf } from "../../../_internal/net/address.ts";
import { checkOptions, either, type OptionRules } from "../../../_internal/options.ts";
import { type Clock, systemClock } from "../../../_internal/time.ts";
import { LogsError } from "../errors.ts";
import type { SyslogListener } from "../syslog/listener.ts";
import { type AgentConfig, loadTree, readConfig, type Source } from "./_config.ts";
import {
  type InputContext,
  JoinedInput,
  journalDecoder,
  lineDecoder,
  readStream,
  syslogReceiver,
} from "./_inputs.ts";
import { isPattern, Listing } from "./_listing.ts";
import { type AggregatorStats, Pipeline } from "./_pipeline.ts";

export type { AggregatorStats };

/** The options of {@linkcode LogAgent.start}. One of `configFile` and `config` is required. */
export interface LogAgentOptions {
  /** The path of a YAML file, in which relative paths start at its folder; or that of Promtail's. */
  configFile?: string | undefined;
  /** The same settings as YAML text or as an object. */
  config?: string | object | undefined;
  /** Replaces `${NAME}` and `${NAME:-default}` in the YAML with environment variables. Default: false. */
  expandEnv?: boolean | undefined;
  /** The stream that a `stdin` source reads. Default: the process's standard input. */
  stdin?: ReadableStream<Uint8Array> | undefined;
  /** Starts even if a file of the state is missing or cut short, without that part. Default: false. */
  repair?: boolean | undefined;
  /** Closes the agent when it aborts. */
  signal?: AbortSignal | undefined;
  /** Receives connections, outages and losses. By default, problems go to standard error. */
  log?: Log | undefined;
  /** A clock in place of the real one. */
  clock?: Clock | undefined;
}

/** A source of a running agent. */
export interface LogSourceStatus {
  /** Its path or pattern, `standard input`, `syslog on HOST:PORT`, or `journal` or `docker` with its place. */
  readonly name: string;
  /** `watching` for a pattern, and for a file that does not exist yet. */
  readonly state: "streaming" | "watching";
  /** The files that a path or a pattern matches now, without rotated ones. */
  readonly files?: number;
  /** The port of a syslog source. */
  readonly port?: number;
}

/** The state of an agent. */
export interface LogAgentStats {
  /** The sources, in the order of the configuration. */
  readonly sources: readonly LogSourceStatus[];
  /** The aggregators, likewise. */
  readonly aggregators: readonly AggregatorStats[];
}

const RULES: OptionRules<LogAgentOptions> = {
  configFile: "string",
  config: either("string", "object"),
  stdin: { expected: "a ReadableStream", test: (value) => value instanceof ReadableStream },
  expandEnv: "boolean",
  repair: "boolean",
  signal: "signal",
  log: "log",
  clock: "clock",
};
const PREFIX = "to-";

const logProblems: Log = (entry) => {
  if (entry.level !== "info") console.error(formatTextLog(entry));
};

function lockState({ stateDir, aggregators }: AgentConfig): StorageLock {
  let lock: StorageLock | number;
  try {
    makePrivateFolder(stateDir);
    lock = lockFile(join(stateDir, "agent.lock"));
  } catch (cause) {
    const reason = `${
      (cause as Error).message
    }; set state_dir to a folder that the agent can write`;
    throw new LogsError("bad_data", `Cannot use ${stateDir}: ${reason}`, { cause });
  }
  if (typeof lock === "number") {
    const holder = lock > 0 ? `the agent with process ID ${lock}` : "another agent";
    const message = `Cannot use ${stateDir}: ${holder} has it; give each agent its own state_dir`;
    throw new LogsError("locked", message);
  }
  // The only aggregator keeps its offsets when its address changes.
  const known = fs.readdirSync(stateDir).filter((name) => name.startsWith(PREFIX));
  if (known.length === 1 && aggregators.length === 1) {
    fs.renameSync(join(stateDir, known[0]!), join(stateDir, PREFIX + aggregators[0]!.id));
  }
  return lock;
}

/**
 * Follows log files through rotation, and sends their lines to log servers or to Loki. It also reads
 * standard input, the journal, Docker's containers and syslog.
 *
 * Each batch is saved with its ID before it is sent, so a killed agent neither loses nor repeats a
 * line of a file. While a server is away, the agent holds one batch in memory.
 *
 * @example
 * ```ts ignore
 * import { LogAgent } from "@groundwork/std/servers/loki/agent";
 *
 * await using agent = await LogAgent.start({
 *   config: { sources: ["/var/log/app/*.log"], aggregators: ["logs.example.com:9000"] },
 * });
 * await agent.finished;
 * ```
 */
export class LogAgent implements AsyncDisposable {
  readonly #config: AgentConfig;
  readonly #lock: StorageLock;
  readonly #pipelines: Pipeline[] = [];
  readonly #listeners = new Map<Source, SyslogListener>();
  readonly #stopping = new AbortController();
  readonly #finished = Promise.withResolvers<void>();
  readonly #running: Promise<void>[] = [];
  readonly #following: Promise<void>[] = [];
  readonly #signal: AbortSignal | undefined;
  readonly #onAbort = (): void => void this.close();
  #input: Promise<void> | undefined;
  #failure: unknown;
  #closed: Promise<void> | undefined;

  private constructor(config: AgentConfig, signal: AbortSignal | undefined) {
    this.#config = config;
    this.#signal = signal;
    this.#lock = lockState(config);
    this.#finished.promise.catch(() => {});
  }

  /**
   * Starts an agent. It does not wait for the aggregators, which may be down.
   *
   * @throws {LogsError} `bad_data` for a wrong configuration, `locked` if another agent has the state
   * folder, and `corrupt` or `unsupported` if the state cannot be read.
   * @throws {ListenError} If a syslog port cannot be bound.
   * @throws {TypeError} If an option is unknown or of the wrong type.
   */
  static async start(options: LogAgentOptions): Promise<LogAgent> {
    const {
      configFile: file,
      config,
      stdin,
      signal,
      expandEnv = false,
      repair = false,
      log = logProblems,
      clock = systemClock,
    } = checkOptions("LogAgent.start()", options ?? {}, RULES);
    if ((file === undefined) === (config === undefined)) {
      throw new TypeError('Cannot use LogAgent.start(): give either "configFile" or "config"');
    }
    signal?.throwIfAborted();
    const [tree, origin] = loadSettings(() => loadTree(file, config, expandEnv), LogsError);
    const isPromtails = ["scrape_configs", "clients"].some((key) =>
      Object.hasOwn(Object(tree), key)
    );
    const read = isPromtails
      ? (await importOutsideContext(() => import("./_promtail.ts"))).readPromtail
      : readConfig;
    const agent = new LogAgent(loadSettings(() => read(tree, origin), LogsError), signal);
    try {
      await agent.#start(stdin, repair, safeLog(log), clock);
      signal?.throwIfAborted();
    } catch (error) {
      await agent.close();
      throw error;
    }
    signal?.addEventListener("abort", agent.#onAbort);
    return agent;
  }

  /** The agent's name, which its lines carry as the label `source`. */
  get name(): string {
    return this.#config.name;
  }

  /**
   * Resolves when the agent has closed, and rejects if a failure closed it. An agent whose only source
   * is standard input closes by itself when that has ended and is acknowledged.
   */
  get finished(): Promise<void> {
    return this.#finished.promise;
  }

  /** Returns the state of the sources and the aggregators. */
  stats(): LogAgentStats {
    const paths = this.#pipelines[0]!.livePaths();
    const sources = this.#config.sources.map((source): LogSourceStatus => {
      if (source.kind === "stdin") return { name: "standard input", state: "streaming" };
      if ("name" in source) return { name: source.name, state: "streaming" };
      if (source.kind === "syslog") {
        const { port } = this.#listeners.get(source)!;
        return {
          name: `syslog on ${authorityOf(source.hostname, port)}`,
          state: "streaming",
          port,
        };
      }
      const listing = new Listing(source), name = source.pattern;
      const files = paths.filter((path) => listing.covers(path)).length;
      return { name, state: files === 0 || isPattern(name) ? "watching" : "streaming", files };
    });
    return { sources, aggregators: this.#pipelines.map(({ stats }) => stats) };
  }

  /**
   * Waits until the sources have nothing more to read, and every aggregator has acknowledged it all.
   * That includes the end of standard input, and the `line_timeout` of an unfinished line.
   *
   * @throws {LogsError} `closed` if the agent closes before that.
   */
  async flush(): Promise<void> {
    await this.#input;
    const results = await Promise.all(this.#pipelines.map((pipeline) => pipeline.flush()));
    if (results.every(Boolean)) return;
    await this.finished;
    throw new LogsError("closed", "Cannot send all lines: the agent was closed");
  }

  /** Stops reading and sending. The next start goes on where this one stopped. */
  close(): Promise<void> {
    return this.#closed ??= this.#close();
  }

  /** Closes the agent. */
  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  async #start(
    stdin: ReadableStream<Uint8Array> | undefined,
    repair: boolean,
    log: Log,
    clock: Clock,
  ) {
    const config = this.#config, pipelines = this.#pipelines;
    for (const aggregator of config.aggregators) {
      const folder = join(config.stateDir, PREFIX + aggregator.id);
      const pipeline = new Pipeline(
        config,
        aggregator,
        { folder, lock: this.#lock, repair },
        clock,
        log,
      );
      pipelines.push(pipeline);
      await pipeline.prepare();
    }
    const { signal } = this.#stopping, { report } = pipelines[0]!;
    const context: InputContext = { config, pipelines, clock, signal, report };
    for (const source of config.sources) {
      if (source.kind !== "syslog") continue;
      // Loaded on demand, to keep the memory of an agent without syslog small.
      const { SyslogListener } = await importOutsideContext(() => import("../syslog/listener.ts"));
      const warn = (message: string, details: object) =>
        log(logEntry("warn", message, details, clock));
      const receive = syslogReceiver(source, context);
      this.#listeners.set(source, await SyslogListener.start({ ...source, clock, receive, warn }));
    }
    const fail = (error: unknown) => {
      this.#failure ??= error;
      void this.close();
    };
    for (const pipeline of pipelines) this.#running.push(pipeline.run().catch(fail));
    if (config.ignored?.length) {
      log(logEntry("warn", "these keys have no effect", { keys: config.ignored.join(" ") }, clock));
    }
    for (const source of config.sources) {
      if ("name" in source) {
        const { follow } = await importOutsideContext(() => import("./_followers.ts"));
        this.#following.push(follow(source, context).catch(fail));
      }
    }
    const source = config.sources.find((source) => source.kind === "stdin");
    if (source === undefined) return;
    const decoder = source.format === "lines"
      ? lineDecoder(source, context)
      : journalDecoder(new JoinedInput(source, "journal", context));
    this.#input = readStream(source, stdin ?? Deno.stdin.readable, decoder, context).catch(fail);
    if (config.sources.length === 1) this.flush().then(this.#onAbort, () => {});
  }

  async #close(): Promise<void> {
    this.#stopping.abort();
    this.#signal?.removeEventListener("abort", this.#onAbort);
    await Promise.all([
      this.#input,
      ...this.#following,
      ...[...this.#listeners.values()].map((it) => it.close()),
    ]);
    for (const pipeline of this.#pipelines) pipeline.stop();
    await Promise.all(this.#running);
    const results = await Promise.allSettled(this.#pipelines.map((pipeline) => pipeline.close()));
    this.#lock.release();
    const failure = this.#failure ?? results.find((it) => it.status === "rejected")?.reason;
    if (failure === undefined) this.#finished.resolve();
    else this.#finished.reject(failure);
  }
}
