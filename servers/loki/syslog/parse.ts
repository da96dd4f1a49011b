/** Syslog messages, in the formats of RFC 5424 and RFC 3164. */
import type { TimeZone } from "../../../_internal/time_zone.ts";
import { toStamp } from "../../common/go_time_layout.ts";

/** A syslog message. Parts that it lacks are `undefined`. */
export interface SyslogMessage {
  /** The facility's keyword, such as `daemon` or `local0`. */
  readonly facility: string;
  /** The severity's keyword, such as `error` or `info`. */
  readonly severity: string;
  /** The sender's time in epoch nanoseconds. */
  readonly timeNs: bigint | undefined;
  readonly hostname: string | undefined;
  /** The program: APP-NAME, or the tag of RFC 3164. */
  readonly app: string | undefined;
  readonly processId: string | undefined;
  readonly messageId: string | undefined;
  /** The parameters of the structured data, as `SD-ID.NAME`. Repeated ones are joined by commas. */
  readonly data: ReadonlyMap<string, string>;
  readonly text: string;
}

const FACILITIES = ("kern user mail daemon auth syslog lpr news uucp cron authpriv ftp ntp audit " +
  "alert clock local0 local1 local2 local3 local4 local5 local6 local7").split(" ");
/** The keywords of the severities, by number. */
export const SEVERITIES: readonly string[] =
  "emergency alert critical error warning notice info debug"
    .split(" ");
/** RFC 3164, section 4.3.3: a message without a priority is user.notice. */
const DEFAULT_PRIORITY = 13;
const NO_DATA: ReadonlyMap<string, string> = new Map();

const PRIORITY = /^<(\d{1,3})>/;
const HEADER_5424 = /^1 (\S{1,40}) (\S{1,255}) (\S{1,255}) (\S{1,128}) (\S{1,128}) /;
const ELEMENT = /\[([^\s="\]]{1,64})/y;
const PARAMETER = / ([^\s="\]]{1,64})="/y;
const CLOCK = String.raw`(?<hour>\d\d):(?<minute>\d\d):(?<second>\d\d)(?:\.(?<fraction>\d{1,9}))?`;
const DATE = String.raw`^(?<year>\d{4})-(?<month>\d\d)-(?<day>\d\d)`;
const RFC_3339 = new RegExp(String.raw`${DATE}T${CLOCK}(?<offset>Z|[+-]\d\d:\d\d)(?: |$)`);
const BSD_DATE = String.raw`^(?<month>[A-Z][a-z]{2}) {1,2}(?<day>\d\d?) (?:(?<year>\d{4}) )?`;
/** `Jan  9 14:32:01`. */
export const BSD_TIME: RegExp = new RegExp(`${BSD_DATE}${CLOCK}:?(?: |$)`);
const HOSTNAME = /^([\w.:%-]{0,254}[\w.]) /;
const TAG = /^([^\s:[\]]{1,128})(?:\[([^\s\]]{1,128})\]:?|:)(?: |$)/;
const LEVEL = /^(?:trace|debug|info|notice|warn(?:ing)?|err(?:or)?|crit(?:ical)?|fatal|panic)$/;

/** Reads a time at the start of a text, with the number of characters that it takes. */
function readTime(pattern: RegExp, text: string, nowMs = 0, zone?: TimeZone) {
  const match = pattern.exec(text), stamp = match && toStamp(match.groups!, nowMs, zone);
  if (!stamp) return undefined;
  return { timeNs: BigInt(stamp[0]) * 1_000_000n + BigInt(stamp[1]), length: match[0].length };
}

function matchAt(pattern: RegExp, text: string, at: number): string | undefined {
  pattern.lastIndex = at;
  return pattern.exec(text)?.[1];
}

/** Reads structured data (RFC 5424, section 6.3), and returns where it ends; -1 if it is malformed. */
function readData(text: string, at: number, data: Map<string, string>): number {
  if (text[at] === "-") return at + 1;
  while (text[at] === "[") {
    const id = matchAt(ELEMENT, text, at);
    if (id === undefined) return -1;
    at = ELEMENT.lastIndex;
    for (let name; (name = matchAt(PARAMETER, text, at)) !== undefined; at++) {
      const start = at = PARAMETER.lastIndex;
      while (at < text.length && text[at] !== '"') at += text[at] === "\\" ? 2 : 1;
      const key = `${id}.${name}`, value = text.slice(start, at).replace(/\\(["\\\]])/g, "$1");
      data.set(key, data.has(key) ? `${data.get(key)},${value}` : value);
    }
    if (text[at++] !== "]") return -1;
  }
  return at;
}

type Parts = Omit<SyslogMessage, "facility" | "severity">;

function read5424(text: string): Parts | undefined {
  const header = HEADER_5424.exec(text);
  if (header === null) return undefined;
  const [hostname, app, processId, messageId] = header.slice(2)
    .map((part) => part === "-" ? undefined : part);
  const timeNs = readTime(RFC_3339, header[1]!)?.timeNs, data = new Map<string, string>();
  const parts = { timeNs, hostname, app, processId, messageId };
  const start = header[0].length, end = readData(text, start, data);
  if (end > start && (end === text.length || text[end] === " ")) {
    return { ...parts, data, text: text.slice(text[end + 1] === "\ufeff" ? end + 2 : end + 1) };
  }
  // Some senders leave out the structured data. A valid time shows that the rest is a header.
  return timeNs === undefined ? undefined : { ...parts, data: NO_DATA, text: text.slice(start) };
}

/**
 * A tag leaves the text and becomes a stream. That suits neither a sequence number, as Cisco sends
 * it, nor every first word of a message without a header, such as `ERROR:` or a request's ID.
 */
function isTag([, name, processId]: RegExpExecArray, hasHeader: boolean): boolean {
  if (processId !== undefined) return true;
  return hasHeader ? /\D/.test(name!) : /^[a-z]\D*$/.test(name!) && !LEVEL.test(name!);
}

function read3164(text: string, nowMs: number, zone?: TimeZone): Parts {
  const time = readTime(RFC_3339, text) ?? readTime(BSD_TIME, text, nowMs, zone);
  let rest = text.slice(time?.length ?? 0);
  // Local senders leave out the host; their first word is then a tag, which ends in a colon.
  const hostname = time && HOSTNAME.exec(rest)?.[1];
  if (hostname !== undefined) rest = rest.slice(hostname.length + 1);
  const match = TAG.exec(rest);
  const [tag = "", app, processId] = match && isTag(match, time !== undefined) ? match : [];
  const timeNs = time?.timeNs, body = rest.slice(tag.length);
  return { timeNs, hostname, app, processId, messageId: undefined, data: NO_DATA, text: body };
}

/**
 * Parses a message. It never fails: as RFC 3164 asks, whatever is not a header is the text.
 *
 * @param nowMs The time of arrival, which supplies the year that RFC 3164 lacks.
 * @param zone The zone of times that name none. Default: this machine's.
 */
export function parseSyslog(message: string, nowMs: number, zone?: TimeZone): SyslogMessage {
  const match = PRIORITY.exec(message), isValid = match !== null && Number(match[1]) < 192;
  const priority = isValid ? Number(match[1]) : DEFAULT_PRIORITY;
  const rest = isValid ? message.slice(match[0].length) : message;
  return {
    facility: FACILITIES[priority >> 3]!,
    severity: SEVERITIES[priority & 7]!,
    ...(isValid && read5424(rest)) || read3164(rest, nowMs, zone),
  };
}

/** The most parameters of structured data that become fields. */
const MAX_DATA_FIELDS = 64;

/** Turns text into a name that LogQL can use. */
export function toFieldName(text: string): string {
  return text.replace(/\W/g, "_").replace(/^(?=\d|$)/, "_");
}

/** The parts of a message that are too varied to be labels, as structured metadata. */
export function syslogFields(message: SyslogMessage): Record<string, string> {
  const fields: [string, string][] = [["level", message.severity], ["facility", message.facility]];
  if (message.processId !== undefined) fields.push(["pid", message.processId]);
  if (message.messageId !== undefined) fields.push(["msgid", message.messageId]);
  for (const [name, value] of message.data) {
    if (fields.length < MAX_DATA_FIELDS) fields.push([toFieldName(name), value]);
  }
  return Object.fromEntries(fields);
}
