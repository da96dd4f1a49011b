import { escape } from "@std/html";
import type { RpcServerStats } from "./latencies.ts";

/** The page that lists services, methods, calls and latencies. */
export function debugPage(services: Record<string, string[]>, stats: RpcServerStats): string {
  const rows = Object.entries(services).flatMap(([service, methods]) => [
    `<tr><th colspan="7" scope="rowgroup">${escape(service)}</th></tr>`,
    ...methods.map((method) => {
      const { calls = 0, errors = 0, active = 0, meanMs = 0, p50Ms = 0, p99Ms = 0 } =
        stats.methods[`${service}.${method}`] ?? {};
      const cells = [calls, errors, active, ...[meanMs, p50Ms, p99Ms].map((ms) => ms.toFixed(3))];
      return `<tr><td>${escape(method)}</td>${
        cells.map((cell) => `<td>${cell}</td>`).join("")
      }</tr>`;
    }),
  ]);
  return `<!doctype html>
<html lang="en">
<head>
<meta charset="utf-8">
<meta name="viewport" content="width=device-width">
<title>RPC services</title>
<style>
:root { color-scheme: light dark }
body { font: 1rem/1.5 system-ui, sans-serif; margin: 2rem auto; max-width: 60rem; padding: 0 1rem }
table { border-collapse: collapse; width: 100% }
th, td { text-align: right; padding: .25rem .5rem; border-bottom: 1px solid #8884 }
th[scope=rowgroup], td:first-child, thead th:first-child { text-align: left }
</style>
</head>
<body>
<h1>RPC services</h1>
<p>${stats.connections} connections, ${stats.active} calls running, ${stats.calls} done</p>
<table>
<thead><tr><th>Method</th><th>Calls</th><th>Errors</th><th>Running</th><th>Mean (ms)</th><th>p50 (ms)</th><th>p99 (ms)</th></tr></thead>
<tbody>
${rows.join("\n")}
</tbody>
</table>
</body>
</html>
`;
}
