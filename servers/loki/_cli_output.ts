/** The output of the commands that read logs. Nothing in it can control a terminal. */
import { formatTable } from "../../_internal/cli/table.ts";
import { type CommandContext, formatLines } from "./_cli_context.ts";
import { formatLine, toSafeText } from "./format_line.ts";
import type { LogLine, TailEvent } from "./protocol.ts";

/** The marks for the agent's field `incomplete`. */
const MARKS = new Map([["split", " [continued]"], ["cut", " [cut]"], [
  "no_newline",
  " [no newline]",
]]);
/** Green to cyan, without red. */
const COLORS = [32, 33, 34, 35, 36];

/** JSON leaves the control characters above ASCII as they are. */
export function toJson(value: unknown): string {
  return JSON.stringify(value).replace(
    /[\x7f-\x9f\u202a-\u202e\u2066-\u2069]/g,
    (char) => `\\u${char.charCodeAt(0).toString(16).padStart(4, "0")}`,
  );
}

export function formatTime(timeMs: number, local: boolean): string {
  const shiftMs = local ? new Date(timeMs).getTimezoneOffset() * 60_000 : 0;
  return new Date(timeMs - shiftMs).toISOString().slice(0, 19).replace("T", " ");
}

/** Returns a table as lines. The columns in `numbers` are aligned to the right. */
export function tableText(rows: readonly string[][], numbers?: readonly number[]): string {
  if (rows.length === 0) return "";
  return `${formatTable(rows.map((row) => row.map(toSafeText)), numbers)}\n`;
}

/** Returns a function that prints the events of a search or a tail; notices go to standard error. */
export function linePrinter(
  context: CommandContext,
  format: "text" | "json" | "raw",
  local: boolean,
): (events: readonly TailEvent[]) => Promise<void> {
  const hasColor = context.isTerminal && !context.env("NO_COLOR"), options = { local };
  const show = (event: LogLine): string => {
    if (format === "raw") return toSafeText(event.line);
    if (format === "json") {
      const { type: _, timeMs, ...rest } = event;
      return toJson({ time: new Date(timeMs).toISOString(), ...rest });
    }
    const text = formatLine(event, options) + (MARKS.get(event.fields?.incomplete ?? "") ?? "");
    if (event.isContext) return hasColor ? `\x1b[2m- ${text}\x1b[0m` : `- ${text}`;
    if (!hasColor) return text;
    const color =
      COLORS[[...event.source].reduce((sum, it) => sum + it.charCodeAt(0), 0) % COLORS.length];
    return `\x1b[${color}m${text.replace("] ", "]\x1b[0m ")}`;
  };
  return async (events) => {
    let text = "";
    for (const event of events) {
      if (event.type === "line") text += `${show(event)}\n`;
      else if (event.type !== "live") {
        if (text !== "") await context.write(text);
        text = "";
        context.error(
          event.type === "missed"
            ? `Missed ${formatLines(event.lines)}: the output was read too slowly.`
            : `Warning: ${event.message}`,
        );
      }
    }
    if (text !== "") await context.write(text);
  };
}
