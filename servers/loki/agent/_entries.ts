/** Turns records into the entries of a push: finds their time, and extracts labels and fields. */
import { type Clock, preciseNow } from "../../../_internal/time.ts";
import type { Re2 } from "../../../parser/regexp/mod.ts";
import { parseSyslog, syslogFields, toFieldName } from "../syslog/parse.ts";
import type { EntrySink } from "./_batch.ts";
import type { Incomplete, MultilineRule } from "./_joiner.ts";
import {
  findTime,
  jsonField,
  parseObject,
  readTimeField,
  type Stamp,
  stampOf,
  TIME_FIELDS,
  type TimeRules,
} from "./_line_time.ts";
import { Timeline } from "./_timeline.ts";

export type Pairs = Readonly<Record<string, string>>;

/** How the lines of a source are taken apart. */
export interface LineParser {
  readonly format: "json" | "logfmt" | "syslog" | "regexp" | "cri";
  readonly pattern?: Re2 | undefined;
  readonly timeField: string | undefined;
  /** The field that replaces the line. */
  readonly lineField: string | undefined;
  /** The fields that become labels. */
  readonly labels: readonly string[];
  /** The fields that become structured metadata. */
  readonly fields: readonly string[];
}

/** The settings of a source that shape its entries. */
export interface EntryRules extends TimeRules {
  readonly labels: Pairs;
  readonly parser: LineParser | undefined;
  /** Whether a line's own time counts, and not the time at which it is read. */
  readonly usesLineTime: boolean;
  /** Makes labels of what an input knows about a line. */
  readonly refine?: ((given: Details, nowMs: number) => Details) | undefined;
}

/** The parts of an entry that its input or a parser supplies. */
export interface Details {
  readonly stamp?: Stamp | undefined;
  readonly labels?: Pairs;
  readonly fields?: Pairs;
  /** Whether the time is the journal's, or from the field that the configuration names. */
  readonly isTimeStated?: boolean;
  /** The value of that field, if it is not a time; empty if the field is missing. */
  readonly unreadableTime?: string | undefined;
  readonly line?: string | undefined;
  /** The writer of the line, among several that share the input. */
  readonly stream?: string;
  /** Whether the writer's next line is the rest of this one. */
  readonly isPiece?: boolean | undefined;
  /** All that the journal, syslog or Docker says about the line. */
  readonly meta?: Pairs;
  /** Takes a line further through Promtail's stages, which change these details and set the next three. */
  resume?(text: string, until: "grouped" | "end"): Details;
  readonly isDropped?: boolean;
  readonly multiline?: MultilineRule | undefined;
  /** Whether, without a time of its own, it has that of the line before. */
  readonly sharesTime?: boolean;
}

/** Logs a problem, unless it was logged lately for the same subject. */
export type Report = (message: string, details: object, subject: string) => void;

/** Longer values are cut, so that the server does not refuse the line for them. */
const MAX_VALUE_LENGTH = 512;
const MAX_SHOWN_LENGTH = 100;
/** The fields that tell the writers of a shared log apart, beside the labels. */
const WRITER_FIELDS = {
  json: ["stream"],
  syslog: ["hostname", "app", "pid"],
  cri: [],
  logfmt: [],
  regexp: [],
};
const LOGFMT = /(?:^| )([^\s="]+)=(?:"((?:[^"\\]|\\.){0,4096})"|(\S*))/g;
const CRI = /^(?<time>\S+) (?<stream>stdout|stderr) (?<tag>\S+) (?<log>.*)$/s;
const WRAPPED = { timeField: "time", lineField: "log", labels: ["stream"], fields: [] };
/** The files of Docker's json-file driver, and those of containerd and CRI-O. */
export const WRAPPERS = {
  docker: { ...WRAPPED, format: "json" },
  cri: { ...WRAPPED, format: "cri" },
} as const;
const NO_DETAILS: Details = {};

/** Returns a look-up of the line's fields; `undefined` if the line does not have the format. */
function fieldsOf(
  { format, pattern }: LineParser,
  line: string,
): ((name: string, isTime?: boolean) => string | undefined) | undefined {
  if (format === "json") {
    const object = parseObject(line);
    return object && ((name, isTime) => jsonField(line, object, name, isTime));
  }
  const pairs = format !== "logfmt"
    ? Object.entries((pattern ?? CRI).exec(line)?.groups ?? {})
    : [...line.matchAll(LOGFMT)].map(([, name, quoted, plain]) =>
      [name!, plain ?? quoted!.replace(/\\(["\\])/g, "$1")] as const
    );
  const fields = new Map(pairs);
  return fields.size === 0 ? undefined : (name) => fields.get(name);
}

export function parse(parser: LineParser, line: string, nowMs: number, rules: TimeRules): Details {
  const { zone, layout } = rules;
  let get: ReturnType<typeof fieldsOf>, stamp: Stamp | undefined;
  if (parser.format === "syslog") {
    const message = parseSyslog(line, nowMs, zone), { hostname, app, text } = message;
    const stated = line[0] === "<" ? syslogFields(message) : { pid: message.processId };
    const fields = new Map(Object.entries({ ...stated, hostname, app, message: text }));
    get = (name) => fields.get(name);
    if (message.timeNs !== undefined) stamp = stampOf(message.timeNs);
  } else get = fieldsOf(parser, line);
  if (get === undefined) return NO_DETAILS;
  const pick = (names: readonly string[]) =>
    Object.fromEntries(names.map((name) => [toFieldName(name), get(name) ?? ""]));
  const { format, timeField, lineField } = parser, labels = pick(parser.labels);
  const time = (timeField ? [timeField] : TIME_FIELDS).map((name) => get(name, true)).find(Boolean);
  if (time) stamp = layout?.(time, nowMs, zone) ?? readTimeField(time, nowMs, zone);
  const inner = lineField && get(lineField);
  return {
    stamp,
    isTimeStated: Boolean(timeField && time && stamp),
    unreadableTime: timeField && !stamp ? time ?? "" : undefined,
    labels,
    fields: pick(parser.fields),
    line: inner?.replace(/\r?\n$/, ""),
    stream: inner === undefined
      ? ""
      : [...Object.values(labels), ...WRITER_FIELDS[format].map((name) => get(name))].join("\n"),
    // Docker stores a line of over 16 KiB in pieces, of which only the last has the line break.
    isPiece: format === "cri"
      ? get("tag")![0] === "P"
      : lineField === "log" && inner?.endsWith("\n") === false && format === "json" &&
        /^std(?:out|err)$/.test(get("stream") ?? ""),
  };
}

function clean(pairs: Pairs): Pairs {
  return Object.fromEntries(
    Object.entries(pairs).filter(([, value]) => value !== "")
      .map(([name, value]) => [name, value.slice(0, MAX_VALUE_LENGTH).toWellFormed()]),
  );
}

function fieldsJson(fields: Pairs): string {
  const json = JSON.stringify(clean(fields));
  return json === "{}" ? "" : `,${json}`;
}

function valueOf([ms, ns]: Stamp, text: string, fields: string): string {
  return `["${ms}${String(ns).padStart(6, "0")}",${JSON.stringify(text)}${fields}]`;
}

/** Makes the entries of one log, in order. */
export class EntryWriter {
  readonly #rules: EntryRules;
  readonly #labels: Pairs;
  readonly #labelsJson: string;
  readonly #clock: Clock;
  readonly #report: Report;
  readonly #timeline: Timeline;

  constructor(
    rules: EntryRules,
    labels: Pairs,
    clock: Clock,
    report: Report,
    stamp: Stamp = [0, 0],
  ) {
    this.#rules = rules;
    this.#labels = { ...labels, ...rules.labels };
    this.#labelsJson = JSON.stringify(this.#labels);
    this.#clock = clock;
    this.#report = report;
    this.#timeline = new Timeline(stamp);
  }

  /** The time of the last entry. */
  get stamp(): Stamp {
    return this.#timeline.stamp;
  }

  /**
   * @param given What the input knows about the record, such as the header of a syslog message. If it
   * has a `line`, the parser has already unwrapped the text.
   */
  write(sink: EntrySink, text: string, incomplete?: Incomplete, given: Details = NO_DETAILS): void {
    const { parser, usesLineTime, zone, layout } = this.#rules, nowMs = this.#clock.now();
    if (given.resume) return this.#writeStaged(sink, given.resume(text, "end"), nowMs, incomplete);
    const parsed = parser && given.line === undefined
      ? parse(parser, text, nowMs, this.#rules)
      : NO_DETAILS;
    const timed = parsed.stamp ? parsed : given;
    const own = usesLineTime ? timed.stamp ?? (layout ?? findTime)(text, nowMs, zone) : undefined;
    const isGuess = !usesLineTime || !timed.isTimeStated, timeline = this.#timeline;
    const stamp = own && own[0] > 0
      ? timeline.follow(own, isGuess, nowMs)
      : given === NO_DETAILS || given.line !== undefined
      ? timeline.inherit(parsed.line ?? text, preciseNow(this.#clock))
      : timeline.present(preciseNow(this.#clock));
    const unreadableTime = parsed.unreadableTime ?? given.unreadableTime;
    if (usesLineTime && unreadableTime !== undefined) this.#reportTime(unreadableTime);
    let labels = this.#labelsJson, fields = "";
    if (parsed !== NO_DETAILS || given !== NO_DETAILS || incomplete) {
      const extracted = clean({ ...given.labels, ...parsed.labels });
      labels = JSON.stringify({ ...this.#labels, ...extracted, ...this.#rules.labels });
      const mark = incomplete ?? (parsed.isPiece ? "split" : "");
      fields = fieldsJson({ ...given.fields, ...parsed.fields, incomplete: mark });
      text = (parsed.line ?? text).toWellFormed();
    }
    sink.add(labels, valueOf(stamp, text, fields), isGuess);
  }

  /** Promtail's stages decide alone: nothing is guessed, and no label is added. */
  #writeStaged(sink: EntrySink, entry: Details, nowMs: number, incomplete = ""): void {
    if (entry.isDropped) return;
    if (entry.unreadableTime) this.#reportTime(entry.unreadableTime);
    const timeline = this.#timeline, own = entry.stamp && entry.stamp[0] > 0 && entry.stamp;
    const other = entry.sharesTime ? "repeat" : "present";
    const stamp = own ? timeline.follow(own, false, nowMs) : timeline[other](nowMs);
    const fields = fieldsJson({ ...entry.fields, incomplete }), text = entry.line!.toWellFormed();
    sink.add(JSON.stringify(clean(entry.labels!)), valueOf(stamp, text, fields), !own);
  }

  #reportTime(value: string): void {
    const { filename, input } = this.#labels, from = filename ?? input!;
    const problem = value === ""
      ? "a line lacks its time_field"
      : "cannot read a line's time_field";
    const details = {
      from,
      field: this.#rules.parser?.timeField ?? "timestamp",
      value: value.slice(0, MAX_SHOWN_LENGTH),
    };
    this.#report(`${problem}; the agent chooses the time`, details, from);
  }
}
