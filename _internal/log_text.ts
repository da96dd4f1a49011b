/** Text for logs: what a stranger sent may neither forge a line nor steer a terminal. */
import { inspect } from "./inspect.ts";

const UNSAFE_IN_LOG = /[\p{Cc}\p{Cf}\p{Zl}\p{Zp}]/gu;

/**
 * Escapes what could forge, break or disguise a log line: control and format characters (those that
 * turn the direction of text among them) become `\xNN` or `\u{NNNN}`.
 */
export function escapeControls(text: string): string {
  return text.replace(UNSAFE_IN_LOG, (char) => {
    const hex = char.codePointAt(0)!.toString(16);
    return hex.length <= 2 ? `\\x${hex.padStart(2, "0")}` : `\\u{${hex}}`;
  });
}

/** The most causes of an error that are told. */
const MAX_CAUSES = 8;

/**
 * An error with its trace and causes. Only the line breaks between the frames are breaks: those of
 * the message, which may hold what a client sent, are escaped.
 */
export function describeError(error: unknown): string {
  const parts: string[] = [];
  let current = error;
  for (let depth = 0; depth < MAX_CAUSES; depth++) {
    parts.push(describeOne(current));
    if (!(current instanceof Error) || current.cause === undefined) break;
    current = current.cause;
  }
  return parts.join("\nCaused by: ");
}

function describeOne(error: unknown): string {
  if (!(error instanceof Error)) {
    return escapeControls(typeof error === "string" ? error : inspect(error, { depth: 2 }));
  }
  const stack = typeof error.stack === "string" ? error.stack : "";
  const frames: string[] = [];
  for (const line of stack.split("\n").toReversed()) {
    if (!/^ {4}at /.test(line)) break;
    frames.push(escapeControls(line));
  }
  return [escapeControls(`${error.name}: ${error.message}`), ...frames.toReversed()].join("\n");
}

/** Local time, as `2025-01-10 14:32:01`. */
export function formatTime(time: Date): string {
  const two = (value: number) => String(value).padStart(2, "0");
  const year = String(time.getFullYear()).padStart(4, "0");
  return `${year}-${two(time.getMonth() + 1)}-${two(time.getDate())} ` +
    `${two(time.getHours())}:${two(time.getMinutes())}:${two(time.getSeconds())}`;
}
