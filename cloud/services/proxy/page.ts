/** The console's page for a reverse proxy: its upstreams, their health and their ejections. */
import { commandLine } from "../../../_internal/cli/command_name.ts";
import {
  type BalanceStrategy,
  HttpError,
  type ReverseProxy,
  type ReverseProxyStats,
} from "../../../web/mod.ts";
import {
  BEHAVIOURS,
  BURST_REQUESTS,
  type SampleUpstreams,
  sendBurst,
} from "./_sample_upstreams.ts";
import type { ConsolePage } from "../../stack/service.ts";
import { PROXY } from "./definition.ts";
import { serveModule } from "../../console/assets.ts";

const TEMPLATE = `
<div class="page-head"><h1>Proxy</h1></div>
<div class="stack" id="proxy-state">
<dl class="panel tiles">
{{- range .tiles}}<div class="tile"><dt>{{.label}}</dt><dd>{{.value}}</dd></div>{{end -}}
</dl>
{{- range .routes}}
<section class="panel">
<div class="panel-head"><h2>Upstreams of <span class="code">{{.name}}</span></h2><span class="muted small">{{.balance}}</span></div>
<div class="table-wrap"><table>
<thead><tr><th scope="col">Upstream</th><th scope="col">Health</th><th scope="col" class="wide">Share</th><th scope="col" class="num wide">Weight</th><th scope="col" class="num wide">Active</th><th scope="col" class="num">Requests</th><th scope="col" class="num wide">Failures</th><th scope="col" class="num">Ejections</th></tr></thead>
<tbody>
{{- range .upstreams}}
<tr><td class="code proxy-name">{{.name}}</td><td><span class="badge" data-tone="{{.tone}}">{{.state}}</span></td>
<td class="wide proxy-share"><svg role="img" aria-label="{{.share}}"><rect width="{{.share}}" height="8"/></svg></td>
<td class="num wide">{{.weight}}</td><td class="num wide">{{.active}}</td><td class="num">{{.requests}}</td><td class="num wide">{{.failures}}</td><td class="num">{{.ejections}}</td></tr>
{{- end}}
</tbody></table></div>
</section>
{{- end}}
</div>
{{- if .choices}}
<form class="panel form" method="post" action="/proxy">
<h2>Try it</h2>
<p class="muted small">These upstreams are samples inside the stack. Five failed requests in a row eject one, and three failed health checks mark it down.</p>
<div class="proxy-choices">
{{- range .choices}}
<label>{{.label}}<select class="field" name="{{.name}}">{{range .options}}<option {{if .isChosen}}selected{{end}}>{{.value}}</option>{{end}}</select></label>
{{- end}}
</div>
<p><button class="button primary" type="submit">Apply and send ${BURST_REQUESTS} requests</button></p>
<p class="muted small">For servers of your own: <code class="code proxy-command">{{.command}}</code></p>
</form>
{{- end}}
`;

const STYLE = `
.proxy-command { white-space: nowrap; }
.proxy-name { overflow-wrap: anywhere; }
.proxy-share { width: 28%; }
.proxy-share svg { display: block; width: 100%; height: 8px; border-radius: 4px; background: var(--raised); fill: var(--series-1); }
.proxy-choices { display: grid; gap: 12px; grid-template-columns: repeat(auto-fit, minmax(150px, 1fr)); }
`;

const TONES = { up: "ok", recovering: "warn", ejected: "bad", down: "bad" };
const STRATEGIES: readonly BalanceStrategy[] = [
  "round-robin",
  "least-connections",
  "power-of-two",
  "consistent-hash",
  "sticky",
];

function viewOf({ routes, requests, retries, failures }: ReverseProxyStats): object {
  const all = routes.flatMap(({ upstreams }) => upstreams);
  const tiles = {
    "Upstreams up": `${all.filter(({ state }) => state === "up").length} of ${all.length}`,
    "Requests": requests,
    "Retries": retries,
    "Not forwarded": failures,
    "Ejections": all.reduce((sum, { ejections }) => sum + ejections, 0),
  };
  return {
    tiles: Object.entries(tiles).map(([label, value]) => ({
      label,
      value: value.toLocaleString("en"),
    })),
    routes: routes.map(({ upstreams, ...route }) => {
      const total = upstreams.reduce((sum, each) => sum + each.requests, 0) || 1;
      const share = (count: number) => `${Math.round(100 * count / total)}%`;
      return {
        ...route,
        upstreams: upstreams.map((each) => ({
          ...each,
          tone: TONES[each.state],
          share: share(each.requests),
        })),
      };
    }),
    choices: [],
  };
}

function choicesOf(samples: SampleUpstreams, { routes }: ReverseProxyStats): object[] {
  const options = (values: readonly string[], chosen?: string) =>
    values.map((value) => ({ value, isChosen: value === chosen }));
  return [
    { label: "Balance", name: "balance", options: options(STRATEGIES, routes[0]?.balance) },
    ...[...samples.behaviours].map(([name, chosen]) => ({
      label: name,
      name,
      options: options(BEHAVIOURS, chosen),
    })),
  ];
}

function chosenOf<Value extends string>(
  form: FormData,
  name: string,
  values: readonly Value[],
): Value {
  const value = values.find((each) => each === form.get(name));
  if (value === undefined) throw new HttpError(400, `${name} must be one of ${values.join(", ")}`);
  return value;
}

/** The page. With `samples` it has a form that changes them and sends requests. */
export function proxyPage(
  open: () => ReverseProxy | Promise<ReverseProxy>,
  samples?: SampleUpstreams,
): ConsolePage {
  return {
    ...PROXY.page,
    mount(console) {
      console.template(TEMPLATE);
      const assets = {
        styles: [console.asset("proxy.css", STYLE)],
        scripts: [serveModule(console, "proxy")],
      };
      console.get("/", async (c) => {
        const stats = (await open()).stats();
        return console.render(c, {
          ...viewOf(stats),
          command: commandLine("proxy serve --help"),
          choices: samples ? choicesOf(samples, stats) : [],
        }, assets);
      });
      console.get("/stats", async (c) => console.render(c, viewOf((await open()).stats())));
      if (samples === undefined) return;
      console.post("/", async (c) => {
        const [form, proxy] = [await c.lazyReq.formData(), await open()];
        await proxy.reload(samples.options(chosenOf(form, "balance", STRATEGIES)));
        for (const name of samples.behaviours.keys()) {
          samples.behaviours.set(name, chosenOf(form, name, BEHAVIOURS));
        }
        await sendBurst(proxy);
        return c.redirect("/proxy", 303);
      });
    },
  };
}
