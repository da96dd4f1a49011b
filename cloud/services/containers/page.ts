/** The console's page that lists containers, with the usage of each and the log of one. */
import { stripVTControlCharacters } from "node:util";
import { commandLine } from "../../../_internal/cli/command_name.ts";
import { shellWord } from "../../stack/program.ts";
import {
  collect,
  type Described,
  EngineClient,
  humanSize,
  unframe,
} from "../../container/internal.ts";
import type { ConsolePage } from "../../stack/service.ts";
import { CONTAINERS } from "./definition.ts";

const LOG_LINES = 200, MAX_LOG_LENGTH = 200_000;
const TONES: Readonly<Record<string, string>> = {
  running: "ok",
  paused: "warn",
  restarting: "warn",
};

const TEMPLATE = `
<div class="page-head"><h1>Containers</h1></div>
<section class="panel">
{{- if .rows}}
<div class="table-wrap"><table>
<thead><tr><th scope="col">Name</th><th scope="col" class="wide">Image</th><th scope="col">Status</th><th scope="col" class="num">Memory</th><th scope="col" class="num wide">CPU time</th><th scope="col" class="num wide">Processes</th></tr></thead>
<tbody>
{{- range .rows}}
<tr><td class="code"><a href="/containers?id={{.id}}#log">{{.name}}</a></td><td class="code wide">{{.image}}</td><td><span class="badge" data-tone="{{.tone}}">{{.status}}</span></td>
<td class="num">{{.memory}}</td><td class="num wide">{{.cpu}}</td><td class="num wide">{{.processes}}</td></tr>
{{- end}}
</tbody></table></div>
{{- else}}
<div class="empty"><strong>No containers</strong><p>Start one with <code>{{.command}}</code></p></div>
{{- end}}
</section>
{{- if .chosen}}
<section class="panel" id="log">
<div class="panel-head"><h2>Log of <span class="code">{{.chosen}}</span></h2><span class="muted small">The last ${LOG_LINES} lines</span></div>
<pre class="value" tabindex="0" aria-label="Log">{{.log}}</pre>
</section>
{{- end}}
`;

async function rowOf(client: EngineClient, { Id, Names, Image, State, Status }: Described) {
  const query = { stream: 0, "one-shot": 1 };
  // A container may be removed between the list and this.
  const usage = State in TONES &&
    await client.call<Described>("GET", `/containers/${Id}/stats`, { query }).catch(() =>
      undefined
    );
  return {
    id: Id,
    name: Names[0].slice(1),
    image: Image,
    status: Status,
    tone: TONES[State] ?? "",
    memory: usage ? humanSize(usage.memory_stats.usage) : "",
    cpu: usage ? `${(usage.cpu_stats.cpu_usage.total_usage / 1e9).toFixed(2)} s` : "",
    processes: usage ? usage.pids_stats.current : "",
  };
}

async function logOf(client: EngineClient, id: string): Promise<string> {
  const { Config } = await client.call<Described>("GET", `/containers/${id}/json`);
  const { body } = await client.request("GET", `/containers/${id}/logs`, {
    query: { stdout: 1, stderr: 1, tail: LOG_LINES },
  });
  const chunks = Config.Tty ? body : await Array.fromAsync(unframe(body), ([, bytes]) => bytes);
  const bytes = await collect(chunks, Infinity, "the log");
  return stripVTControlCharacters(new TextDecoder().decode(bytes.subarray(-MAX_LOG_LENGTH)));
}

async function viewOf(data: string, id: string | null): Promise<object> {
  const command = commandLine(`containers run --data ${shellWord(data)} -d IMAGE`);
  // Looking at the page makes no data folder.
  if (!await Deno.stat(`${data}/engine.lock`).catch(() => false)) {
    return { command, rows: [], chosen: "" };
  }
  await using client = await EngineClient.connect(data);
  const all = await client.call<Described[]>("GET", "/containers/json", { query: { all: 1 } });
  const rows = await Promise.all(all.map((container) => rowOf(client, container))),
    chosen = rows.find((row) => row.id === id);
  return {
    command,
    rows,
    chosen: chosen?.name ?? "",
    log: chosen && await logOf(client, chosen.id),
  };
}

/** The page `/containers`. */
export function containersPage(data: () => string): ConsolePage {
  return {
    ...CONTAINERS.page,
    mount(console) {
      console.template(TEMPLATE);
      console.get(
        "/",
        async (c) => console.render(c, await viewOf(data(), c.url.searchParams.get("id"))),
      );
    },
  };
}
