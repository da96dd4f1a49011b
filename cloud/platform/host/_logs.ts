/**
 * A node's logs, in a `LogStore` with the labels `app`, `source` (the replica's name) and `id`. The last line of each
 * write has the {@linkcode Position} after it as the metadata `at`, so a restart neither loses nor repeats lines.
 * `position.json` in the replica's folder is a copy for when retention has deleted that line.
 */
import type { Log } from "../../../_internal/log.ts";
import { messageOf } from "../../../_internal/message_of.ts";
import { Mutex } from "../../../_internal/sync/mutex.ts";
import { sleep, systemClock } from "../../../_internal/time.ts";
import type { LogStore } from "../../../servers/loki/mod.ts";
import type { LogQuery, ReplicaLine } from "../contract.ts";
import type { OutputFiles } from "./driver.ts";
import { removeTree, statOf, textOf } from "./files.ts";
import { numbersIn, type Position, readOutput } from "./_output.ts";

const RETENTION = { retentionMs: 7 * 86_400_000, retentionBytes: 2 ** 30 };
const BYTES_PER_SECOND = 128 * 1_024, BURST_BYTES = 8 << 20;
/** The newest output that is kept of a flood: each second, and when the run has ended. */
const LEAST_BYTES = 4_096, LAST_BYTES = 32_768;
const IDLE_POLL_MS = 1_000, BUSY_POLL_MS = 100;

interface Owner {
  id: string;
  app: string;
  name: string;
  runs: number;
}

/** Lines of one node. `cursor` marks the end of its history, and each place from which a reader can go on. */
export interface LogGroup {
  lines: ReplicaLine[];
  warnings: string[];
  cursor?: string;
}

const selector = (labels: Record<string, string | undefined>): string =>
  `{${
    Object.entries(labels).filter(([, value]) => value !== undefined)
      .map(([name, value]) => `${name}=${JSON.stringify(value)}`)
  }}`;

class Collector {
  readonly #owner: Owner;
  readonly #files: OutputFiles;
  readonly #path: string;
  readonly #open: () => Promise<LogStore>;
  readonly #lock = new Mutex();
  #position: Position;
  #isRecovered = false;
  #allowanceBytes = BURST_BYTES;
  #readMs = systemClock.monotonic();
  #floodedMs = -Infinity;

  constructor(owner: Owner, files: OutputFiles, folder: string, open: () => Promise<LogStore>) {
    this.#owner = owner;
    this.#files = files;
    this.#path = `${folder}/position.json`;
    this.#open = open;
    this.#position = { run: owner.runs, file: 0, offset: 0, rest: "", timeMs: 0 };
    this.#advance(textOf(this.#path));
  }

  #advance(text: string): void {
    if (!text.endsWith("}")) return;
    const stored: Position = JSON.parse(text), { run, file, offset } = this.#position;
    if (stored.run === run && (stored.file - file || stored.offset - offset) >= 0) {
      this.#position = stored;
    }
  }

  /** Stores what is new, and tells whether there was any. */
  poll(hasEnded = false): Promise<boolean> {
    return this.#lock.run(async () => {
      const nowMs = systemClock.monotonic(), before = this.#position;
      if (!hasEnded && nowMs - this.#floodedMs < IDLE_POLL_MS) return false;
      const earnedBytes = (nowMs - this.#readMs) / 1_000 * BYTES_PER_SECOND;
      this.#allowanceBytes = Math.min(BURST_BYTES, this.#allowanceBytes + earnedBytes);
      this.#readMs = nowMs;
      while (await this.#step(hasEnded));
      return this.#position !== before;
    });
  }

  /** Tells whether there is more. */
  async #step(hasEnded: boolean): Promise<boolean> {
    const { id, app, name } = this.#owner, { folder, prefix, decode } = this.#files;
    const allowanceBytes = Math.max(this.#allowanceBytes, hasEnded ? LAST_BYTES : LEAST_BYTES);
    const { lines, position, costBytes, droppedBytes, missedFiles, hasMore } = readOutput(
      this.#files,
      this.#position,
      allowanceBytes,
      hasEnded,
    );
    const isLost = statOf(`${folder}/lost`) !== undefined;
    const notes = [
      isLost && "Some output was dropped: the disk was full",
      missedFiles > 0 && "Some output was dropped: it was overwritten before the node read it",
      droppedBytes > 0 &&
      `${droppedBytes} bytes of output were dropped: the limit is ${
        BYTES_PER_SECOND / 1_024
      } KiB a second`,
    ].filter((note) => note !== false);
    if (lines.length + notes.length === 0) return false;
    const store = await this.#open();
    if (!this.#isRecovered) {
      const query = selector({ app, id });
      for await (const [last] of store.search({ query, newestFirst: true, limit: 1 })) {
        if (last?.type === "line") this.#advance(last.fields?.at ?? "");
      }
      return this.#isRecovered = true;
    }
    if (lines.length === 0) position.timeMs = Math.max(position.timeMs, systemClock.now());
    const time = lines[0]?.time ?? position.timeMs, at = JSON.stringify(position);
    const all = [...notes.map((note) => ({ time, line: `groundwork: ${note}` })), ...lines];
    Object.assign(all.at(-1)!, { metadata: { at } });
    if (droppedBytes > 0) this.#floodedMs = systemClock.monotonic();
    await store.write({ app, source: name, id }, all);
    this.#allowanceBytes = Math.max(0, this.#allowanceBytes - costBytes);
    const isNextFile = position.file !== this.#position.file;
    this.#position = position;
    if (isLost) await removeTree(`${folder}/lost`);
    for (const number of isNextFile && !decode ? numbersIn(this.#files) : []) {
      if (number < position.file) await removeTree(`${folder}/${prefix}${number}`);
    }
    await Deno.writeTextFile(this.#path, at, { mode: 0o600 });
    return hasMore;
  }
}

export class Logs {
  readonly #folder: string;
  readonly #log: Log;
  readonly #warn: (message: string) => void;
  readonly #checkFolder: () => void;
  readonly #collectors = new Set<Collector>();
  #store: Promise<LogStore> | undefined;
  #polling: Promise<void> | undefined;
  #wake = new AbortController();
  #followers = 0;
  #lastFailure = "";

  constructor(folder: string, log: Log, warn: (message: string) => void, checkFolder: () => void) {
    this.#checkFolder = checkFolder;
    this.#folder = folder;
    this.#log = log;
    this.#warn = warn;
  }

  readonly #open = (): Promise<LogStore> =>
    this.#store ??= import("../../../servers/loki/mod.ts").then(({ LogStore }) => {
      this.#checkFolder();
      return LogStore.open(this.#folder, {
        ...RETENTION,
        limits: { maxHeadBytes: 4 << 20 },
        log: this.#log,
      });
    }).catch((error) => {
      this.#store = undefined;
      throw error;
    });

  /** What cannot be stored stays in the files for the next try. */
  readonly #failed = (error: unknown): false => {
    const message = `Cannot store the output of replicas: ${messageOf(error)}`;
    if (message !== this.#lastFailure) this.#warn(this.#lastFailure = message);
    return false;
  };

  async #pollAll(): Promise<boolean> {
    const polls = [...this.#collectors].map((collector) => collector.poll().catch(this.#failed));
    return (await Promise.all(polls)).includes(true);
  }

  async #keepPolling(): Promise<void> {
    for (let isBusy = false; this.#collectors.size > 0; isBusy = await this.#pollAll()) {
      const delayMs = isBusy || this.#followers > 0 ? BUSY_POLL_MS : IDLE_POLL_MS;
      await sleep(delayMs - systemClock.monotonic() % delayMs, { signal: this.#wake.signal });
      this.#wake = new AbortController();
    }
    this.#polling = undefined;
  }

  /** Stores a run's output until `close()`, which with `hasEnded` stores all the rest. */
  collect(
    owner: Owner,
    files: OutputFiles,
    folder: string,
  ): { close(hasEnded: boolean): Promise<void> } {
    const collector = new Collector({ ...owner }, files, folder, this.#open);
    this.#collectors.add(collector);
    this.#polling ??= this.#keepPolling();
    return {
      close: async (hasEnded) => {
        await collector.poll(hasEnded).catch(this.#failed);
        this.#collectors.delete(collector);
        if (this.#collectors.size === 0) this.#wake.abort();
      },
    };
  }

  async *read(
    { app, id, name, tail, sinceMs, follow }: LogQuery,
    cursor: string | undefined,
    signal: AbortSignal,
  ): AsyncGenerator<LogGroup> {
    await this.#pollAll();
    if (!follow && !this.#store && !statOf(this.#folder)) return;
    const store = await this.#open(), query = selector({ app, id, source: name });
    const start = cursor === undefined ? { last: tail } : { cursor };
    this.#followers++;
    try {
      for await (const events of store.tail({ query, from: sinceMs, signal, ...start })) {
        const group: LogGroup = { lines: [], warnings: [] };
        for (const event of events) {
          if (event.type === "line") {
            group.lines.push({ timeMs: event.timeMs, replica: event.source, text: event.line });
          } else if (event.type === "live") group.cursor = event.cursor;
          else if (event.type === "warning") group.warnings.push(event.message);
          else group.warnings.push(`${event.lines} lines were left out for a slow reader`);
        }
        yield group;
        if (group.cursor !== undefined && !follow) return;
      }
    } finally {
      this.#followers--;
    }
  }

  async close(): Promise<void> {
    await this.#polling;
    await this.#store?.then((store) => store.close()).catch(this.#failed);
  }
}
