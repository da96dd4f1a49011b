/** The formats in which searches and exports are written. */
import { formatLine } from "./format_line.ts";
import type { LogFormat, LogLine } from "./protocol.ts";

export const FORMATS: readonly LogFormat[] = ["json", "text", "raw"];

/** The JSON of each stream's part of a line, by its labels. */
const streamParts = new WeakMap<object, string>();

/** The same as `JSON.stringify()`, in less than half the time. */
export function toJson(line: LogLine): string {
  if (line.fields || line.isContext) return JSON.stringify(line);
  const { source, labels } = line;
  let part = streamParts.get(labels);
  if (part === undefined) {
    streamParts.set(labels, part = JSON.stringify({ source, labels }).slice(1, -1));
  }
  return `{"type":"line","id":"${line.id}","timeMs":${line.timeMs},${part},"line":${
    JSON.stringify(line.line)
  }}`;
}

export function formatAs(
  format: LogFormat,
  line: LogLine,
  options?: { local?: boolean | undefined },
): string {
  return format === "text"
    ? formatLine(line, options)
    : format === "raw"
    ? line.line
    : toJson(line);
}
