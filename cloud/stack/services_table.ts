/** The table of what runs where. */
import { unicodeWidth } from "@std/cli";
import { SEPARATOR } from "@std/path";
import { formatTable } from "../../_internal/cli/table.ts";
import { checkOptions } from "../../_internal/options.ts";
import { consoleUrlOf } from "./defined_service.ts";
import type { Service } from "./service.ts";

/** The members of a service that a table shows. */
export type ServiceSummary = Pick<
  Service,
  "name" | "displayName" | "title" | "isDemo" | "state" | "endpoints"
>;

/** The columns of output that goes to a file or to another program. */
const PIPED_COLUMNS = 250;

/** Options of {@linkcode formatServices}. */
export interface FormatServicesOptions {
  /**
   * Columns that the table may take. In a bounded one, details are left out, paths start from the current
   * folder, and if the rows are too long, the way to talk to a service stands below its address.
   *
   * @default {Infinity}
   */
  columns?: number;
}

/**
 * A table of what runs where and how to talk to it. Nothing is shortened, so that all of it can be
 * pasted. Demonstrations are named in a line below it.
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
 *     "Service  State    Where                   Talk to it",
 *     "files    running  http://127.0.0.1:8001/  curl …",
 *   ].join("\n"),
 * );
 * ```
 */
export function formatServices(
  services: readonly Pick<
    Service,
    "name" | "displayName" | "title" | "isDemo" | "state" | "endpoints"
  >[],
  options: FormatServicesOptions = {},
): string {
  options = checkOptions("formatServices()", options, { columns: "nonNegative" });
  const { columns = Infinity } = options;
  const isBounded = columns !== Infinity;
  const nameOf = ({ name, displayName, title }: ServiceSummary) => displayName ?? title ?? name;
  const rows: string[][] = [];
  for (const service of services.filter(({ isDemo }) => !isDemo)) {
    const listed = service.endpoints.filter(({ isDetail }) => !(isBounded && isDetail));
    const head = [nameOf(service), service.state];
    if (listed.length === 0) rows.push(head);
    for (const [index, { url, loginUrl = url, command, hint = "" }] of listed.entries()) {
      const where = isBounded ? loginUrl.replace(`${Deno.cwd()}${SEPARATOR}`, "") : loginUrl;
      rows.push([...index === 0 ? head : ["", ""], where, command ?? hint]);
    }
  }
  let table = formatTable([["Service", "State", "Where", "Talk to it"], ...rows]);
  if (table.split("\n").some((line) => unicodeWidth(line) > columns)) {
    const folded = rows.flatMap(([name, state, where, way]) => [
      [name, state, where],
      ...way ? [["", "", `  ${way}`]] : [],
    ]);
    table = formatTable([["Service", "State", "Where, and how to talk to it"], ...folded]);
  }
  const demos = services.filter(({ isDemo }) => isDemo)
    .map((demo) => demo.state === "running" ? nameOf(demo) : `${nameOf(demo)} (${demo.state})`);
  const below = demos.length === 0 ? "" : `\nDemonstrations in the console: ${demos.join(", ")}`;
  return table + below;
}

/** Returns services as plain data. One that runs without an endpoint gets that of its page. */
export function summarize(services: readonly Service[]): ServiceSummary[] {
  const consoleUrl = consoleUrlOf(services);
  return services.map((service) => {
    const { name, displayName = name, title = name, isDemo = false, state, page } = service;
    let { endpoints } = service;
    if (endpoints.length === 0 && state === "running" && page && consoleUrl) {
      const url = new URL(page.path, consoleUrl).href;
      endpoints = [{ label: "Web page", url, hint: "open it in a browser" }];
    }
    return { name, displayName, title, isDemo, state, endpoints };
  });
}

/** Returns the table for standard output, with the console first. */
export function formatForTerminal(services: readonly ServiceSummary[]): string {
  const columns = Deno.stdout.isTerminal() ? Deno.consoleSize().columns : PIPED_COLUMNS;
  return formatServices(services.toReversed(), { columns });
}
