/** The slow log on the console's page. */
import type { RespValue } from "../../../servers/redis/mod.ts";
import { formatTime } from "../../console/format.ts";
import { textOf } from "../../console/grid.ts";
import { decode } from "./_reply.ts";
import type { RedisSession } from "./_session.ts";

/** The markup of the entries in `.slow`. */
const SLOW_TABLE = `<div class="table-wrap"><table>
<thead><tr><th scope="col">Command</th><th scope="col" class="wide">Client</th><th scope="col" class="num wide">When</th><th scope="col" class="num">Took</th></tr></thead>
<tbody id="slow">
{{- range .slow}}
<tr><td class="code redis-cell">{{.command}}</td><td class="muted wide">{{.client}}</td><td class="num muted wide"><time>{{.when}}</time></td><td class="num">{{.took}}</td></tr>
{{- end}}
</tbody></table></div>`;

export const SLOW_LOG_TEMPLATE =
  `{{with .slowLog}}<section class="panel" aria-labelledby="slow-title">
<div class="panel-head"><h2 id="slow-title">Slow log</h2>
<form method="post" action="/redis/slow?view=slow"><button class="button danger" data-confirm="Clear the slow log?">Clear</button></form></div>
<p class="muted small" id="threshold">{{.threshold}} The parameter is <span class="code">slowlog-log-slower-than</span>.</p>
{{- if .slow}}${SLOW_TABLE}{{else}}<div class="empty"><strong>No slow commands</strong></div>{{end}}
</section>{{end}}`;

const MAX_ENTRIES = 500;
const MAX_COMMAND = 160;

/** Returns the newest entries for {@linkcode SLOW_TABLE}. */
async function readSlowLog(session: RedisSession): Promise<object[]> {
  const [reply] = await session.ask([["SLOWLOG", "GET", String(MAX_ENTRIES)]]);
  if (!Array.isArray(reply)) return [];

  return (reply as RespValue[][]).map(([, seconds, micros, words, address, name]) => ({
    command: textOf((words as RespValue[]).map(decode).join(" ").replace(/\s+/g, " "), MAX_COMMAND),
    client: decode(name || address),
    when: formatTime(Number(seconds) * 1_000),
    took: `${(Number(micros) / 1_000).toFixed(1)} ms`,
  }));
}

/** Returns the `slowLog` of {@linkcode SLOW_LOG_TEMPLATE}. */
export async function describeSlowLog(session: RedisSession): Promise<object> {
  const [reply] = await session.ask([["CONFIG", "GET", "slowlog-log-slower-than"]]);
  const micros = Array.isArray(reply) ? Number(reply[1]) : undefined;
  const threshold = micros === undefined
    ? "The server does not tell its threshold."
    : micros < 0
    ? "The log is turned off."
    : `It has the commands that took at least ${micros / 1_000} ms.`;
  return { threshold, slow: await readSlowLog(session) };
}
