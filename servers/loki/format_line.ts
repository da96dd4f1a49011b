import { checkOptions } from "../../_internal/options.ts";
import type { LogLine } from "./protocol.ts";

/** The options of {@linkcode formatLine}. */
export interface FormatLineOptions {
  /** Prints the time in this machine's zone. Default: false, for UTC. */
  local?: boolean | undefined;
}

const ESCAPE =
  // deno-lint-ignore no-control-regex
  /(?:\x1b\[|\x9b)[0-?]*[ -/]*[@-~]?|\x1b[\]PX^_][^\x07\x1b\n]*(?:\x07|\x1b\\)?|\x1b[ -/]*[0-~]?/g;
/** Control characters but tabs and line feeds, and those that turn the direction of text. */
// deno-lint-ignore no-control-regex
const CONTROL = /[\0-\x08\x0b-\x1f\x7f-\x9f\u202a-\u202e\u2066-\u2069]/g;
const RULES = { local: "boolean" } as const;

/** Removes the escape sequences of terminals (ECMA-48), such as colours. */
export function stripEscapes(text: string): string {
  return text.includes("\x1b") || text.includes("\x9b") ? text.replace(ESCAPE, "") : text;
}

/** Makes text safe for a terminal. Further lines are indented, so that none passes for an entry. */
export function toSafeText(text: string): string {
  if (text.search(CONTROL) >= 0) {
    text = stripEscapes(text).replace(CONTROL, (char) => char === "\r" ? "" : "\ufffd");
  }
  return text.includes("\n") ? text.trimEnd().replaceAll("\n", "\n  ") : text;
}

/** Most lines have the second of the line before. */
let last = { second: NaN, local: false, text: "" };

function formatTime(timeMs: number, local: boolean): string {
  const second = Math.floor(timeMs / 1000);
  if (second !== last.second || local !== last.local) {
    const shiftMs = local ? new Date(timeMs).getTimezoneOffset() * 60_000 : 0;
    last = {
      second,
      local,
      text: new Date(timeMs - shiftMs).toISOString().slice(0, 19).replace("T", " "),
    };
  }
  return last.text;
}

/**
 * Formats a line as `[source] time text`, without terminal escapes and other control characters.
 * A text that starts with that very time does not get it twice.
 *
 * @example
 * ```ts
 * import { formatLine } from "@groundwork/std/servers/loki";
 * import { assertEquals } from "@std/assert";
 *
 * const line = { source: "web-01", timeMs: Date.UTC(2025, 0, 10, 14, 32, 1), line: "\x1b[31mERROR" };
 * assertEquals(formatLine(line), "[web-01] 2025-01-10 14:32:01 ERROR");
 * ```
 */
export function formatLine(
  { source, timeMs, line }: Pick<LogLine, "source" | "timeMs" | "line">,
  options?: FormatLineOptions,
): string {
  const local = checkOptions("formatLine()", options, RULES)?.local ?? false;
  const time = formatTime(timeMs, local), text = toSafeText(line);
  return `[${toSafeText(source)}] ${text.startsWith(time) ? text : `${time} ${text}`}`;
}
