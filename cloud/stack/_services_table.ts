/** The table of what runs where. */
import { unicodeWidth } from "@std/cli";
import { SEPARATOR } from "@std/path";
import { checkOptions, numeric } from "../../_internal/options.ts";
import type { Endpoint, Service } from "./service.ts";

/** Options of {@linkcode formatServices}. */
export interface FormatServicesOptions {
  /**
   * Columns that the table may take. In a bounded one, details are left out, paths start from the current
   * folder, and the way to talk to a service is shown where it fits.
   *
   * @default {Infinity}
   */
  columns?: number;
}

/**
 * A table of what runs where and how to talk to it. Demonstrations are named in a line below it.
 *
 * @example
 * ```ts
 * import { formatServices } from "@groundwork/std/cloud/cli";
 * import { assertEquals } from "@std/assert";
 *
 * const endpoints = [{ label: "HTTP", url: "http://127.0.0.1:8001/", command: "curl …" }];
 * const files = { name: "files", state: "running", endpoints } as const;
 * assertEquals(
 *   formatServices([files]),
 *   [
 *     "┌─────────┬─────────┬────────────────────────┬────────────┐",
 *     "│ Service │ State   │ Where                  │ Talk to it │",
 *     "├─────────┼─────────┼────────────────────────┼────────────┤",
 *     "│ files   │ running │ http://127.0.0.1:8001/ │ curl …     │",
 *     "└─────────┴─────────┴────────────────────────┴────────────┘",
 *   ].join("\n"),
 * );
 * ```
 */
export function formatServices(
  services: readonly Pick<Service, "name" | "title" | "isDemo" | "state" | "endpoints">[],
  options: FormatServicesOptions = {},
): string {
  options = checkOptions("formatServices()", options, { columns: numeric("nonNegative") });
  const { columns = Infinity } = options;
  const heads = ["Service", "State", "Where"];
  const rows: string[][] = [];
  const ways: (Endpoint | undefined)[] = [];
  for (const { name, title, isDemo, state, endpoints } of services) {
    if (isDemo) continue;
    const isBounded = columns !== Infinity;
    const listed = isBounded ? endpoints.filter(({ isDetail }) => !isDetail) : endpoints;
    if (listed.length === 0) {
      rows.push([title ?? name, state, ""]);
      ways.push(undefined);
    }
    listed.forEach((endpoint, index) => {
      const url = isBounded ? endpoint.url.replace(`${Deno.cwd()}${SEPARATOR}`, "") : endpoint.url;
      rows.push([index === 0 ? title ?? name : "", index === 0 ? state : "", url]);
      ways.push(endpoint);
    });
  }
  const widthOf = (index: number): number =>
    Math.max(...[heads, ...rows].map((row) => unicodeWidth(row[index]!)));
  // Each column has a space on both sides and a line to its left; one more line ends the table.
  const taken = (count: number): number => 3 * count + 1;
  const roomForWhere = columns - widthOf(0) - widthOf(1) - taken(3);
  for (const row of rows) row[2] = shortenStart(row[2]!, Math.max(roomForWhere, 10));
  const room = columns - widthOf(0) - widthOf(1) - widthOf(2) - taken(4);
  const shown = ways.map((way) =>
    [way?.command, way?.hint].find((text) => text !== undefined && unicodeWidth(text) <= room) ?? ""
  );
  const title = "Talk to it";
  if (room >= title.length && (columns === Infinity || shown.some((text) => text !== ""))) {
    heads.push(title);
    rows.forEach((row, index) => row.push(shown[index]!));
  }
  const demos = services.filter(({ isDemo }) => isDemo).map(({ name, title = name, state }) =>
    state === "running" ? title : `${title} (${state})`
  );
  const below = demos.length === 0 ? "" : `\nDemonstrations in the console: ${demos.join(", ")}`;
  return drawTable(heads, rows) + below;
}

/** The end of a text that is too long, as the names in a path's end tell most. */
function shortenStart(text: string, width: number): string {
  return unicodeWidth(text) <= width ? text : `…${[...text].slice(1 - width).join("")}`;
}

function drawTable(heads: readonly string[], rows: readonly (readonly string[])[]): string {
  const widths = heads.map((head, column) =>
    Math.max(...[head, ...rows.map((row) => row[column]!)].map((cell) => unicodeWidth(cell)))
  );
  const rule = (left: string, middle: string, right: string): string =>
    left + widths.map((width) => "─".repeat(width + 2)).join(middle) + right;
  const line = (row: readonly string[]): string =>
    `│ ${
      row.map((cell, column) => cell + " ".repeat(widths[column]! - unicodeWidth(cell))).join(" │ ")
    } │`;
  return [
    rule("┌", "┬", "┐"),
    line(heads),
    rule("├", "┼", "┤"),
    ...rows.map(line),
    rule("└", "┴", "┘"),
  ].join("\n");
}
