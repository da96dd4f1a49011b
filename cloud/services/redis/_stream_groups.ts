/** The consumer groups of a stream on the console's page. */
import type { RespValue } from "../../../servers/redis/mod.ts";
import { formatNumber } from "../../console/format.ts";
import { decode, toMap } from "./_reply.ts";
import type { RedisSession } from "./_session.ts";

export const GROUPS_TEMPLATE = `{{with .groups}}
{{- if .rows}}<div class="table-wrap redis-gap" tabindex="0"><table aria-label="Consumer groups">
<thead><tr><th scope="col">Group</th><th scope="col">Pending by consumer</th><th scope="col" class="wide">Last delivered</th><th scope="col" class="num">Pending</th><th scope="col" class="num">Lag</th></tr></thead>
<tbody id="groups">{{range .rows}}<tr><td class="code redis-cell">{{.name}}</td><td class="code redis-cell">{{.consumers}}</td><td class="code wide">{{.lastId}}</td><td class="num">{{.pending}}</td><td class="num">{{.lag}}</td></tr>{{end}}</tbody></table></div>
{{- else}}<p class="muted small redis-gap">It has no consumer groups.</p>{{end}}
{{- if .unlisted}}<p class="muted small redis-gap">And {{.unlisted}} more.</p>{{end}}
{{- end}}`;

const MAX_GROUPS = 50;
const MAX_CONSUMERS = 20;

function mapsOf(reply: RespValue | undefined): Map<string, RespValue>[] {
  return Array.isArray(reply) ? reply.map(toMap) : [];
}

function listConsumers(consumers: Map<string, RespValue>[]): string {
  const lines = consumers.slice(0, MAX_CONSUMERS).map((consumer) =>
    `${decode(consumer.get("name"))}: ${formatNumber(Number(consumer.get("pending")))}`
  );
  if (consumers.length > MAX_CONSUMERS) lines.push(`and ${consumers.length - MAX_CONSUMERS} more`);
  return lines.join("\n") || "–";
}

/** Returns the `groups` of {@linkcode GROUPS_TEMPLATE}. */
export async function describeGroups(session: RedisSession, key: string): Promise<object> {
  const all = mapsOf((await session.look([["XINFO", "GROUPS", key]]))[0]);
  const groups = all.slice(0, MAX_GROUPS);
  const consumers = await session.look(
    groups.map((group) => ["XINFO", "CONSUMERS", key, String(group.get("name"))]),
  );

  const rows = groups.map((group, at) => ({
    name: decode(group.get("name")),
    consumers: listConsumers(mapsOf(consumers[at])),
    lastId: group.get("last-delivered-id"),
    pending: formatNumber(Number(group.get("pending"))),
    // After some deletions Redis cannot tell it.
    lag: group.get("lag") === null ? "unknown" : formatNumber(Number(group.get("lag"))),
  }));
  return { rows, unlisted: all.length - groups.length };
}
