/** The sources that cannot be read a second time: standard input and syslog. They go through spools. */
import { Buffer } from "node:buffer";
import { type Clock, sleep, type Timer } from "../../../_internal/time.ts";
import type { ReceivedMessage } from "../syslog/listener.ts";
import { syslogFields } from "../syslog/parse.ts";
import type { EntrySink } from "./_batch.ts";
import type { AgentConfig, StdinSource, SyslogSource } from "./_config.ts";
import { EntryWriter, type Report } from "./_entries.ts";
import { type Flush, Joiner } from "./_joiner.ts";
import { JournalExportParser } from "./_journal_export.ts";
import { stampOf } from "./_line_time.ts";
import type { Pipeline } from "./_pipeline.ts";
import { cutRecords } from "./_records.ts";

/** The surroundings of an input. */
export interface InputContext {
  readonly config: AgentConfig;
  readonly pipelines: readonly Pipeline[];
  readonly clock: Clock;
  readonly signal: AbortSignal;
  readonly report: Report;
}

/** Collects entries, and writes them to the spool of each pipeline. */
class SpoolWriter implements EntrySink {
  #lines: string[] = [];

  constructor(readonly context: InputContext) {}

  add(labels: string, value: string, isGuess: boolean): void {
    this.#lines.push(`${labels}\t${isGuess ? "\t" : ""}${value}\n`);
  }

  write(): void {
    if (this.#lines.length === 0) return;
    const bytes = Buffer.from(this.#lines.join(""));
    for (const pipeline of this.context.pipelines) pipeline.enqueue(bytes, this.#lines.length);
    this.#lines = [];
  }

  /** Holds the sender back while a spool is full, but not for an aggregator that alone is away. */
  async room(): Promise<void> {
    const { pipelines, config, clock, signal } = this.context;
    const mustWait = () =>
      pipelines.every((it) => !it.hasRoom) || pipelines.some((it) => !it.hasRoom && !it.isAway);
    while (mustWait() && !signal.aborted) {
      await sleep(config.limits.pollIntervalMs, { clock, signal });
    }
  }
}

/** Takes the bytes of a stream. */
interface Decoder {
  push(chunk: Uint8Array): void;
  /** Writes the finished records, and tells whether others are waiting. */
  cut(flush: Flush): boolean;
  end?(): void;
}

function lineDecoder(source: StdinSource, writer: EntryWriter, spools: SpoolWriter): Decoder {
  const { clock, config: { limits: { maxLineBytes } } } = spools.context;
  let rest: Buffer = Buffer.alloc(0), isStart = true, isMidLine = false;
  return {
    push(chunk) {
      rest = Buffer.concat([rest, chunk]);
    },
    cut(flush) {
      const options = { ...source, maxLineBytes, isStart, isMidLine, flush, nowMs: clock.now() };
      const count = cutRecords(rest, options, (...record) => writer.write(spools, ...record));
      if (count > 0) {
        [isStart, isMidLine, rest] = [false, rest[count - 1] !== 10, rest.subarray(count)];
      }
      return rest.length > 0;
    },
  };
}

/** systemd makes an entry of each line that a service prints, so entries are joined as lines are. */
function journalDecoder(source: StdinSource, writer: EntryWriter, spools: SpoolWriter): Decoder {
  const { maxLineBytes } = spools.context.config.limits;
  const joiner = new Joiner(source.multiline, maxLineBytes);
  let end = 0;
  const parser = new JournalExportParser(maxLineBytes, (text, details, isCut) => {
    const sizeBytes = Buffer.byteLength(text), start = end;
    end += sizeBytes + 1;
    joiner.add({ text, sizeBytes, start, end, details, incomplete: isCut ? "cut" : undefined });
  });
  return {
    push: (chunk) => parser.push(chunk),
    cut(flush) {
      joiner.take(flush, (...record) => writer.write(spools, ...record));
      return joiner.restStart !== undefined;
    },
    end: () => parser.end(),
  };
}

/** Reads a stream to its end, or until the agent stops. */
export async function readStream(
  source: StdinSource,
  stream: ReadableStream<Uint8Array>,
  context: InputContext,
): Promise<void> {
  const { config, clock, signal } = context, spools = new SpoolWriter(context);
  const input = source.format === "journal" ? "journal" : "stdin";
  const writer = new EntryWriter(source, { source: config.name, input }, clock, context.report);
  const decoder = (source.format === "lines" ? lineDecoder : journalDecoder)(
    source,
    writer,
    spools,
  );
  let timers: Timer[] = [];
  const cut = (flush: Flush) => {
    const hasRest = decoder.cut(flush);
    spools.write();
    return hasRest;
  };
  const reader = stream.getReader(), cancel = () => void reader.cancel().catch(() => {});
  signal.addEventListener("abort", cancel);
  try {
    for (let step; await spools.room(), !(step = await reader.read()).done;) {
      for (const timer of timers) timer.cancel();
      decoder.push(step.value);
      if (!cut("nothing")) continue;
      timers = [
        clock.after(source.multiline?.timeoutMs ?? Infinity, () => cut("group")),
        clock.after(config.limits.lineTimeoutMs, () => cut("all")),
      ];
    }
  } finally {
    signal.removeEventListener("abort", cancel);
    for (const timer of timers) timer.cancel();
    decoder.end?.();
    cut("all");
  }
}

/** Returns the function that takes the messages of a syslog source. */
export function syslogReceiver(
  source: SyslogSource,
  context: InputContext,
): (messages: ReceivedMessage[]) => Promise<void> {
  const spools = new SpoolWriter(context);
  const writer = new EntryWriter(source, { input: "syslog" }, context.clock, context.report);
  return async (messages) => {
    await spools.room();
    for (const message of messages) {
      const { timeNs, hostname, address, app = "", text, isCut } = message;
      writer.write(spools, text, isCut ? "cut" : undefined, {
        stamp: timeNs === undefined ? undefined : stampOf(timeNs),
        labels: { source: hostname ?? address, app },
        fields: syslogFields(message),
      });
    }
    spools.write();
  };
}
