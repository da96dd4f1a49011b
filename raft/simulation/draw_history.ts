import { escape } from "@std/html";
import type { LinearizabilityReport, Operation } from "./linearizability.ts";

const STYLE = `
body { font: 14px system-ui, sans-serif; margin: 24px; color: #161b22; background: #fff; }
main { display: grid; grid-auto-columns: minmax(12px, max-content); gap: 6px 2px; width: max-content; }
main > * { padding: 4px 8px; white-space: nowrap; }
main > b { position: sticky; left: 0; background: #fff; }
div { border: 1px solid #8b95a1; border-radius: 6px; background: #f1f3f5; }
.ordered { border-color: #0c6b3d; background: #e0f3e8; }
.stuck { border: 2px solid #ad2020; background: #fce8e7; }`;

/**
 * Draws the operations of a failed check as an HTML page: a row for each client, time from left to right. Those of
 * the longest valid order are numbered, and the first that cannot follow them is marked.
 *
 * @param describe The label of an operation. Default: its input and output as JSON.
 */
export function drawHistory<Input, Output>(
  { operations, order }: LinearizabilityReport<Input, Output>,
  describe: (operation: Operation<Input, Output>) => string = ({ input, output }) =>
    `${JSON.stringify(input)} → ${JSON.stringify(output) ?? "no response"}`,
): string {
  const columns = ranks(operations.flatMap((one) => [one.call, one.return]));
  const rows = ranks(operations.map(({ client }) => client));
  const places = new Map(order.map((index, place) => [index, place + 1]));
  const [stuck] = operations.filter((_, i) => !places.has(i)).sort((a, b) =>
    a.return < b.return ? -1 : 1
  );
  const clients = Array.from(
    rows,
    ([client, row]) => `<b style="grid-area:${row}/1">Client ${client}</b>`,
  );
  const bars = operations.map((one, i) => {
    const area = `${rows.get(one.client)}/${columns.get(one.call)! + 1}/auto/${
      columns.get(one.return)! + 2
    }`;
    const kind = places.has(i)
      ? ' class="ordered"'
      : one === stuck
      ? ' class="stuck" id="stuck"'
      : "";
    return `<div${kind} style="grid-area:${area}"><b>${places.get(i) ?? ""}</b> ${
      escape(describe(one))
    }</div>`;
  });
  return `<!doctype html><html lang="en"><meta charset="utf-8"><title>History</title><style>${STYLE}</style>
<h1>${order.length} of ${operations.length} operations have a valid order</h1>
${stuck ? `<p>It cannot go on with <a href="#stuck">${escape(describe(stuck))}</a>.</p>` : ""}
<main>${[...clients, ...bars].join("\n")}</main></html>\n`;
}

/** The position of each value in ascending order, from 1. */
function ranks(values: readonly number[]): Map<number, number> {
  return new Map([...new Set(values)].sort((a, b) => a - b).map((value, i) => [value, i + 1]));
}
