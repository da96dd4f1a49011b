/** The sources that are not files, such as standard input and syslog. They go through spools. */
import { Buffer } from "node:buffer";
import { type Clock, sleep, type Timer } from "../../../_internal/time.ts";
import type { ReceivedMessage } from "../syslog/listener.ts";
import { syslogFields, toFieldName } from "../syslog/parse.ts";
import type { EntrySink } from "./_batch.ts";
import type { AgentConfig, Source, StdinSource, SyslogSource } from "./_config.ts";
import { type Details, EntryWriter, type Pairs, type Report } from "./_entries.ts";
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
}

/** Holds the sender back while a spool is full, but not for an aggregator that alone is away. */
async function room({ pipelines, config, clock, signal }: InputContext): Promise<void> {
  const mustWait = () =>
    pipelines.every((it) => !it.hasRoom) || pipelines.some((it) => !it.hasRoom && !it.isAway);
  while (mustWait() && !signal.aborted) {
    await sleep(config.limits.pollIntervalMs, { clock, signal });
  }
}

/** Takes the bytes of a stream. */
interface Decoder {
  push(chunk: Uint8Array): void;
  /** Writes the finished records, and tells whether others are waiting. */
  cut(flush: Flush): boolean;
  end?(): void;
}

export function lineDecoder(source: StdinSource, context: InputContext): Decoder {
  const { clock, config: { name, limits: { maxLineBytes } } } = context;
  const spools = new SpoolWriter(context);
  const writer = new EntryWriter(source, { source: name, input: "stdin" }, clock, context.report);
  const position = { offset: 0, head: "", tail: "" };
  let rest: Buffer = Buffer.alloc(0);
  return {
    push(chunk) {
      rest = Buffer.concat([rest, chunk]);
      if (position.offset === 0) position.head = rest.toString("latin1", 0, 2);
    },
    cut(flush) {
      const options = { ...source, maxLineBytes, position, flush, nowMs: clock.now() };
      const count = cutRecords(rest, options, (...record) => writer.write(spools, ...record));
      if (count > 0) position.tail = rest.toString("latin1", Math.max(0, count - 2), count);
      position.offset += count;
      rest = rest.subarray(count);
      spools.write();
      return rest.length > 0;
    },
  };
}

/** An input of single lines with their details, which may have to be joined as those of a file. */
export class JoinedInput {
  readonly #joiner: Joiner;
  readonly #writer: EntryWriter;
  readonly #spools: SpoolWriter;
  #end = 0;
  #cursor: string | undefined;

  /** @param onCursor Hears up to where all lines are in the spools. */
  constructor(
    readonly source: Source,
    input: string,
    readonly context: InputContext,
    readonly onCursor?: (cursor: string) => void,
  ) {
    const { config, clock, report } = context;
    this.#joiner = new Joiner(source.multiline, config.limits.maxLineBytes);
    this.#writer = new EntryWriter(source, { source: config.name, input }, clock, report);
    this.#spools = new SpoolWriter(context);
  }

  /** @param cursor The cursor that lies after it. */
  add(text: string, given: Details, isCut: boolean, cursor?: string): void {
    const nowMs = this.context.clock.now(), incomplete = isCut ? "cut" : undefined;
    const details = this.source.refine?.({ ...given, line: text }, nowMs) ?? given;
    const sizeBytes = Buffer.byteLength(text), start = this.#end, end = start + sizeBytes + 1;
    const place = { sizeBytes, start, end, cursor: this.#cursor };
    this.#joiner.add({ text: details.line ?? text, details, incomplete, ...place });
    this.#end = end;
    this.#cursor = cursor;
  }

  readonly cut = (flush: Flush): boolean => {
    this.#joiner.take(flush, (...record) => this.#writer.write(this.#spools, ...record));
    this.#spools.write();
    const { rest } = this.#joiner, cursor = rest ? rest.cursor : this.#cursor;
    if (cursor) this.onCursor?.(cursor);
    return rest !== undefined;
  };
}

export function journalDecoder(input: JoinedInput): Decoder {
  const { maxLineBytes } = input.context.config.limits;
  const parser = new JournalExportParser(maxLineBytes, (...entry) => input.add(...entry));
  return { push: (chunk) => parser.push(chunk), cut: input.cut, end: () => parser.end() };
}

/** Reads a stream to its end, or until the agent stops. */
export async function readStream(
  source: Source,
  stream: ReadableStream<Uint8Array>,
  decoder: Decoder,
  context: InputContext,
): Promise<void> {
  const { config, clock, signal } = context, { cut } = decoder;
  let timers: Timer[] = [];
  const reader = stream.getReader(), cancel = () => void reader.cancel().catch(() => {});
  signal.addEventListener("abort", cancel);
  try {
    for (let step; await room(context), !(step = await reader.read()).done;) {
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
    // An entry that the agent's own end has cut short comes again from its cursor.
    if (source.kind === "stdin") decoder.end?.();
    cut("all");
  }
}

/** Returns the function that takes the messages of a syslog source. */
export function syslogReceiver(
  source: SyslogSource,
  context: InputContext,
): (messages: ReceivedMessage[]) => Promise<void> {
  const input = new JoinedInput(source, "syslog", context);
  return async (messages) => {
    await room(context);
    for (const message of messages) {
      const { timeNs, hostname, address, app = "", text, isCut } = message;
      input.add(text, {
        stamp: timeNs === undefined ? undefined : stampOf(timeNs),
        labels: { source: hostname ?? address, app },
        fields: syslogFields(message),
        ...source.refine && { meta: metaOf(message) },
      }, isCut);
    }
    input.cut("all");
  };
}

/** A syslog message's parts under Promtail's names. */
function metaOf(message: ReceivedMessage): Pairs {
  const { severity, facility, hostname = "", app = "", processId = "", messageId = "" } = message;
  const data = [...message.data].map(([name, value]) => [`message_sd_${toFieldName(name)}`, value]);
  return {
    ...Object.fromEntries(data),
    connection_ip_address: message.address,
    message_severity: severity === "info" ? "informational" : severity,
    message_facility: facility,
    message_hostname: hostname,
    message_app_name: app,
    message_proc_id: processId,
    message_msg_id: messageId,
  };
}
