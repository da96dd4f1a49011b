/** The panels of the Redis page for replicas and loaded functions. */
import { RespErrorReply, type RespValue } from "../../../servers/redis/mod.ts";
import type { RedisSession } from "./_session.ts";
import { formatSize } from "../../console/format.ts";
import { decode, toMap } from "./_reply.ts";

export const ACTIVITY_TEMPLATE = `
{{define "redis activity"}}
{{- if .peers}}
<section class="panel" aria-labelledby="replication-title">
<div class="panel-head"><h2 id="replication-title">Replication</h2></div>
<div class="table-wrap"><table>
<thead><tr><th scope="col">Server</th><th scope="col">State</th><th scope="col" class="num">Behind</th><th scope="col" class="num">Lag</th></tr></thead>
<tbody id="replication">
{{- range .peers}}
<tr><td class="code">{{.address}}</td><td class="muted">{{.state}}</td><td class="num">{{.behind}}</td><td class="num muted">{{.heard}}</td></tr>
{{- end}}
</tbody></table></div>
</section>
{{- end}}
{{- if .libraries}}
<section class="panel" aria-labelledby="functions-title">
<div class="panel-head"><h2 id="functions-title">Functions</h2></div>
<dl class="redis-functions" id="functions">
{{- range .libraries}}<div><dt class="muted small">{{.name}}</dt><dd class="code">{{.functions}}</dd></div>{{end -}}
</dl>
</section>
{{- end}}
{{end}}`;

/** Returns a row for the server's primary, if it has one, and for each of its replicas. */
function peersOf(info: ReadonlyMap<string, string>): Record<string, string>[] {
  const peers: Record<string, string>[] = [];
  if (info.has("master_host")) {
    const isUp = info.get("master_link_status") === "up";
    peers.push({
      address: `${info.get("master_host")}:${info.get("master_port")}`,
      state: isUp ? "Primary" : "Primary, link down",
      behind: "–",
      heard: isUp ? `${info.get("master_last_io_seconds_ago")} s` : "–",
    });
  }
  for (let i = 0; info.has(`slave${i}`); i++) {
    const { ip, port, state, offset, lag } = Object.fromEntries(
      info.get(`slave${i}`)!.split(",").map((pair) => pair.split("=")),
    );
    const isOnline = state === "online";
    peers.push({
      address: `${ip}:${port}`,
      state: isOnline ? "Replica" : "Replica, synchronizing",
      behind: isOnline ? formatSize(Number(info.get("master_repl_offset")) - Number(offset)) : "–",
      heard: `${lag} s`,
    });
  }
  return peers;
}

/** The panels' data. */
export async function describeActivity(session: RedisSession): Promise<Record<string, unknown>> {
  const [libraries] = await session.ask([["FUNCTION", "LIST"]]);
  return {
    peers: peersOf(await session.info("replication")),
    libraries: libraries instanceof RespErrorReply ? [] : (libraries as RespValue[]).map((one) => {
      const library = toMap(one);
      const functions = (library.get("functions") as RespValue[]).map((each) =>
        decode(toMap(each).get("name"))
      );
      return { name: decode(library.get("library_name")), functions: functions.join(", ") };
    }),
  };
}
