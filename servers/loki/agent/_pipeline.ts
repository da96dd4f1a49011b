/**
 * Brings all sources to one aggregator: reads a batch, saves it with the offsets behind it, and sends
 * it until it is acknowledged. Only one batch exists at a time, so the files are the buffer. Each
 * aggregator has a pipeline and offsets of its own, and one that is down does not delay the others.
 */
import { backoffMs } from "../../../_internal/backoff.ts";
import type { Inventory } from "../../../_internal/disk/inventory.ts";
import { type Log, type LogEntry, logEntry } from "../../../_internal/log.ts";
import { type Clock, deadline, sleep } from "../../../_internal/time.ts";
import { LogsError } from "../errors.ts";
import { AGENT_TIMEOUT_MS } from "../protocol.ts";
import { Aggregator, type AggregatorSettings, type Outcome } from "./_aggregator.ts";
import { BatchBuilder, halve } from "./_batch.ts";
import type { AgentConfig, FileSource } from "./_config.ts";
import { EntryWriter } from "./_entries.ts";
import { FileReader, type RecordSink } from "./_file_reader.ts";
import type { Batch, Change, Journal } from "./_journal.ts";
import { countRefused, retime } from "./_refusals.ts";
import type { Spool } from "./_spool.ts";
import { openState, type StatePlace } from "./_state_folder.ts";

/** The state of an agent's connection to one aggregator. */
export interface AggregatorStats {
  /** Its host and port. */
  readonly address: string;
  /** Whether the last request was answered. */
  readonly isConnected: boolean;
  /** The lines that it has acknowledged since the agent started. */
  readonly lines: number;
  /** The bytes that are still to be sent to it. */
  readonly lagBytes: number;
  /** The log files that are open for it. */
  readonly openFiles: number;
  /** The batches of which it refused some lines for good. */
  readonly refusedBatches: number;
  /** The lines of standard input and syslog for which the spool had no room. */
  readonly droppedLines: number;
  /** The bytes of files that disappeared before they were read. */
  readonly lostBytes: number;
  /** The files and folders that could not be read at some time, or only in part. */
  readonly unreadableFiles: number;
}

const HEARTBEAT_MS = AGENT_TIMEOUT_MS / 3, BASE_BACKOFF_MS = 100;
/** How long `close()` waits for the response to a request that is under way. */
const CLOSE_GRACE_MS = 1000;
/** The time before the same problem is reported again. */
const REPEAT_MS = 600_000;
/** The most problems, and the most logs' last times, that are remembered. */
const MAX_REMEMBERED = 10_000;

export class Pipeline {
  readonly #config: AgentConfig;
  readonly #address: string;
  readonly #clock: Clock;
  readonly #log: Log;
  readonly #journal: Journal;
  readonly #spool: Spool;
  readonly #inventory: Inventory;
  readonly #reader: FileReader<FileSource>;
  readonly #aggregator: Aggregator;
  readonly #writers = new Map<string, EntryWriter>();
  readonly #reported = new Map<string, number>();
  readonly #unreadable = new Set<string>();
  readonly #stopping = new AbortController();
  readonly #counts = { lines: 0, refusedBatches: 0, droppedLines: 0, lostBytes: 0 };
  readonly #flushes: ((isDone: boolean) => void)[] = [];
  #isConnected: boolean | undefined;
  #sentMs = -Infinity;
  #sentLagBytes = 0;
  #hasUnsavedAck = false;

  constructor(
    config: AgentConfig,
    to: AggregatorSettings,
    place: StatePlace,
    clock: Clock,
    log: Log,
  ) {
    this.#config = config;
    this.#address = to.address;
    this.#clock = clock;
    this.#log = log;
    const { journal, spool, inventory } = openState(place, log), { folder } = place;
    [this.#journal, this.#spool, this.#inventory] = [journal, spool, inventory];
    this.#aggregator = new Aggregator(to, config.name, config.limits.requestTimeoutMs);
    if (journal.isDamaged) this.report("the saved state is damaged; lines may repeat", { folder });
    this.#reader = new FileReader({
      ...config.limits,
      sources: config.sources.filter((source) => source.kind === "path"),
      positions: journal.positions.values(),
      patterns: journal.patterns,
      inherited: config.inherited,
      clock,
      complain: (path, error) => {
        if (this.#unreadable.size < MAX_REMEMBERED) this.#unreadable.add(path);
        this.report("cannot read", { path, reason: (error as Error).message ?? error }, path);
      },
      warn: (message, details) => this.report(message, details, details.path),
      lose: (path, sizeBytes) => {
        this.#counts.lostBytes += sizeBytes;
        this.#say("error", "a file disappeared before it was sent", { path, sizeBytes });
      },
    });
  }

  get stats(): AggregatorStats {
    const address = this.#address, isConnected = this.#isConnected === true;
    const files = { openFiles: this.#reader.openFiles, unreadableFiles: this.#unreadable.size };
    return { address, isConnected, lagBytes: this.#lagBytes, ...files, ...this.#counts };
  }

  get hasRoom(): boolean {
    return this.#spool.restBytes < this.#config.limits.maxSpoolBytes;
  }

  get isAway(): boolean {
    return this.#isConnected === false;
  }

  livePaths(): string[] {
    return this.#reader.livePaths();
  }

  /** Lists the files for the first time, and saves which of them are older than the agent. */
  async prepare(): Promise<void> {
    await this.#reader.poll(true);
    await this.#save(this.#reader.takeChanges() ?? {});
  }

  /** Adds lines in the spool's format, or counts them as dropped. */
  enqueue(bytes: Uint8Array, lines: number): void {
    try {
      if (!this.hasRoom) throw new Error("the spool has reached max_spool_size");
      this.#spool.append(bytes);
    } catch (error) {
      this.#counts.droppedLines += lines;
      this.report("lines are dropped", { to: this.#address, reason: (error as Error).message });
    }
  }

  /** Resolves to true when all that the sources hold was acknowledged; to false if it stops first. */
  flush(): Promise<boolean> {
    if (this.#stopping.signal.aborted) return Promise.resolve(false);
    return new Promise((resolve) => this.#flushes.push(resolve));
  }

  /** Runs until `stop()`. */
  async run(): Promise<void> {
    const { signal } = this.#stopping, clock = this.#clock;
    while (!signal.aborted) {
      this.#checkPresent();
      const flushes = this.#flushes.length, startMs = clock.monotonic();
      // A batch of an earlier run goes first, and under its old ID.
      const isRepeat = this.#journal.outbox.length > 0;
      const isFull = isRepeat || await this.#collect(flushes > 0);
      const isIdle = this.#journal.outbox.length === 0;
      if (!isIdle) await this.#emptyOutbox();
      else if (
        clock.monotonic() - this.#sentMs >= HEARTBEAT_MS || this.#sentLagBytes > this.#lagBytes
      ) {
        await this.#deliver(new BatchBuilder().finish());
      }
      if (isIdle && !this.#reader.isBehind && this.#spool.restBytes === 0) {
        for (const resolve of this.#flushes.splice(0, flushes)) resolve(true);
      }
      const restMs = startMs + this.#config.limits.pollIntervalMs - clock.monotonic();
      if (!isFull) await sleep(restMs, { signal, clock });
    }
    if (this.#hasUnsavedAck) await this.#save({ outbox: [] });
  }

  stop(): void {
    this.#stopping.abort();
  }

  /** Frees all, once `run()` has ended. */
  async close(): Promise<void> {
    this.stop();
    for (const resolve of this.#flushes.splice(0)) resolve(false);
    this.#reader.close();
    this.#journal.close();
    await this.#aggregator.close();
    try {
      this.#spool.close();
    } finally {
      this.#inventory.close();
    }
  }

  /** Without its state the agent could keep no promise, so it ends and leaves the rest to its supervisor. */
  #checkPresent(): void {
    const failure = this.#inventory.vanished();
    if (failure !== undefined) {
      throw new LogsError("unavailable", `Cannot keep the state: ${failure}`);
    }
  }

  get #lagBytes(): number {
    return this.#reader.lagBytes + this.#spool.restBytes;
  }

  #say(level: LogEntry["level"], message: string, details: object): void {
    this.#log(logEntry(level, message, details, this.#clock));
  }

  /** Logs a problem, unless it was logged lately. */
  readonly report = (message: string, details: object, subject = ""): void => {
    const key = message + subject, nowMs = this.#clock.monotonic();
    if (nowMs - (this.#reported.get(key) ?? -Infinity) < REPEAT_MS) return;
    if (this.#reported.size >= MAX_REMEMBERED) this.#reported.clear();
    this.#reported.set(key, nowMs);
    this.#say("warn", message, details);
  };

  /** A full disk is when logs matter most, so sending goes on without a saved state. */
  async #save(change: Change): Promise<void> {
    try {
      await this.#journal.save(change);
      if (change.spool) this.#spool.trim();
    } catch (error) {
      const reason = (error as Error).message;
      this.report("cannot save the state; a restart would repeat lines", { reason });
    }
  }

  #sinkFor(builder: BatchBuilder): RecordSink<FileSource> {
    const { name, limits } = this.#config, writers = this.#writers;
    if (writers.size >= MAX_REMEMBERED) writers.clear();
    return {
      get isFull() {
        return builder.length >= limits.maxBatchBytes;
      },
      open: (source, position) => {
        const { path: filename, stamp } = position;
        const writer = writers.get(filename) ??
          new EntryWriter(source, { source: name, filename }, this.#clock, this.report, stamp);
        writers.set(filename, writer);
        return (text, incomplete, details) => {
          writer.write(builder, text, incomplete, details);
          position.stamp = writer.stamp;
        };
      },
    };
  }

  /** Reads the next batch into the outbox, and tells whether more is waiting. */
  async #collect(mustScan: boolean): Promise<boolean> {
    const builder = new BatchBuilder(), sink = this.#sinkFor(builder), spool = this.#spool;
    const { cursor } = spool;
    await this.#reader.poll(mustScan);
    // The spool leaves half of the batch to the files.
    while (builder.length < this.#config.limits.maxBatchBytes / 2 && spool.read(builder));
    const hasMore = await this.#reader.read(sink);
    while (!sink.isFull && spool.read(builder));
    const changes = this.#reader.takeChanges();
    if (changes || spool.cursor !== cursor || this.#hasUnsavedAck) {
      this.#hasUnsavedAck = false;
      const outbox = builder.lines > 0 ? [builder.finish()] : [];
      await this.#save({ ...changes, spool: spool.cursor, outbox });
    }
    return hasMore || sink.isFull;
  }

  async #emptyOutbox(): Promise<void> {
    while (this.#journal.outbox.length > 0) {
      const [batch, ...rest] = this.#journal.outbox as [Batch, ...Batch[]];
      const outcome = await this.#deliver(batch);
      if (outcome === undefined) return;
      if (outcome.kind === "too_large" && batch.lines > 1) rest.unshift(...halve(batch));
      else if (outcome.kind === "stored") this.#counts.lines += batch.lines;
      else rest.unshift(...this.#takeRefusal(batch, outcome));
      // A restart may repeat an acknowledged batch, so that can wait for the next record.
      if (rest.length > 0) await this.#save({ outbox: rest });
      else [this.#journal.outbox, this.#hasUnsavedAck] = [[], true];
    }
  }

  /** Counts what was stored all the same, and returns the lines that get another try. */
  #takeRefusal(batch: Batch, { reason, text }: { reason: string; text?: string }): Batch[] {
    const again = retime(batch, text ?? "", this.#clock.now());
    const refused = countRefused(text ?? "") ?? (again.lines || batch.lines);
    this.#counts.lines += Math.max(0, batch.lines - Math.max(refused, again.lines));
    if (refused > again.lines) {
      const refusedBatches = ++this.#counts.refusedBatches;
      this.#say("error", "lines were refused", { by: this.#address, reason, refusedBatches });
    } else this.report("lines are sent again with the present time", { reason });
    return again.lines > 0 ? [again] : [];
  }

  /** Repeats a batch until the response is final. A heartbeat gives way to lines. */
  async #deliver(batch: Batch): Promise<Exclude<Outcome, { kind: "retry" }> | undefined> {
    const { signal } = this.#stopping, clock = this.#clock, { maxBackoffMs } = this.#config.limits;
    for (let attempt = 0; !signal.aborted; attempt++) {
      this.#sentLagBytes = this.#lagBytes;
      const request = this.#aggregator.push(batch, this.#sentLagBytes, clock.now());
      const outcome = await this.#watchFilesDuring(request) ??
        await deadline(request, CLOSE_GRACE_MS, () => undefined);
      if (outcome === undefined) break;
      this.#sentMs = clock.monotonic();
      if (outcome.kind !== "retry") {
        if (!this.#isConnected) this.#say("info", "connected", { address: this.#address });
        this.#isConnected = true;
        return outcome;
      }
      const details = { address: this.#address, reason: outcome.reason };
      if (outcome.isBusy) this.report("the aggregator asks to slow down", details);
      // An idle connection that the server has just closed is not an outage.
      else if (attempt > 0 || !this.#isConnected) {
        if (this.#isConnected) this.#reported.clear();
        this.#isConnected = false;
        this.report("cannot send; retrying", details, outcome.reason);
      }
      const waitMs = backoffMs(attempt, {
        baseMs: BASE_BACKOFF_MS,
        maxMs: maxBackoffMs,
        jitter: 0.5,
      });
      await this.#watchFilesDuring(sleep(Math.max(waitMs, outcome.afterMs), { signal, clock }));
      if (batch.lines === 0 && this.#lagBytes > this.#sentLagBytes) break;
    }
  }

  /** Waits, and meanwhile follows rotations. Resolves to `undefined` if the pipeline stops first. */
  async #watchFilesDuring<Result>(work: Promise<Result>): Promise<Result | undefined> {
    let done: { result: Result } | undefined, wake = () => {};
    void work.then((result) => {
      done = { result };
      wake();
    });
    while (!this.#stopping.signal.aborted) {
      await new Promise<void>((resolve) => {
        const timer = this.#clock.after(this.#config.limits.pollIntervalMs, resolve);
        wake = () => {
          timer.cancel();
          resolve();
        };
        this.#stopping.signal.onabort = wake;
        if (done) wake();
      });
      this.#checkPresent();
      if (done) break;
      await this.#reader.poll();
      // No offset moves here, but lines that were rescued from a truncation exist nowhere else.
      const changes = this.#reader.takeChanges();
      if (changes) await this.#save(changes);
      await this.#spool.sync().catch((error) => {
        this.report("cannot sync the spool", { reason: error.message });
      });
    }
    return done?.result;
  }
}
