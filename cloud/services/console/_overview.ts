/** The first page of the console: services, traffic, requests as they come. */
import type { ConsolePage, Service, ServiceContext } from "../../stack/service.ts";
import { CONSOLE } from "./definition.ts";
import { serveModule } from "../../console/assets.ts";
import { messageOf } from "../../../_internal/message_of.ts";
import type { Context } from "../../../web/mod.ts";
import { copyTemplate } from "../../console/workspace.ts";
import { shownEndpoint } from "../../console/hide_passwords.ts";

const TEMPLATE = `
<div class="page-head">
<h1>Overview</h1>
<p class="muted small"><span id="uptime">{{.uptime}}</span> · data in <span class="code">{{.dataDir}}</span></p>
</div>

{{if .problem}}<p class="banner" id="problem" role="alert">{{.problem}}</p>{{end}}
<section class="panel services" id="services" aria-label="Services">
{{- range .services}}
<section class="service">
<div><h2>{{if .page}}<a href="{{.page}}">{{.title}}</a>{{else}}{{.title}}{{end}} <span class="code muted">{{.displayName}}</span></h2><p class="muted small">{{.description}}</p></div>
<div>{{range .endpoints}}${copyTemplate(".text")}{{end}}</div>
<form class="row" method="post" action="/services"><input type="hidden" name="name" value="{{.name}}">
<span class="badge" data-name="{{.displayName}}" id="state-{{.name}}" data-tone="{{.tone}}">{{.state}}</span>
{{- if .action}}<button class="button" id="control-{{.name}}" name="do" value="{{.action}}">{{if eq .action "stop"}}Stop{{else}}Start{{end}}<span class="sr"> {{.displayName}}</span></button>{{end}}</form>
{{- if .problem}}<p class="banner">{{.problem}}</p>{{end}}
</section>
{{- end}}
{{- if .demos}}
<p class="muted small" id="demos">Demonstrations: {{range $index, $demo := .demos}}{{if $index}}, {{end}}<a href="{{$demo.page}}">{{$demo.title}}</a>{{end}}</p>
{{- end}}
</section>

<dl class="panel tiles">
<div class="tile"><dt>Traffic now</dt><dd id="stat-rate">–</dd></div>
<div class="tile"><dt>p50 latency, last minute</dt><dd id="stat-p50">–</dd></div>
<div class="tile"><dt>p99 latency, last minute</dt><dd id="stat-p99">–</dd></div>
<div class="tile"><dt>Requests since start</dt><dd id="stat-total">{{.totalRequests}}</dd></div>
<div class="tile"><dt>Failed (5xx)</dt><dd id="stat-errors">{{.totalErrors}}</dd></div>
</dl>
<noscript><p class="banner">Live figures and charts need JavaScript; what you see is from when the page was loaded.</p></noscript>

<div class="grid two">
<section class="panel" aria-labelledby="rate-title">
<div class="panel-head"><h2 id="rate-title">Requests a second</h2>
<ul class="legend"><li>answered</li><li class="bad">failed</li></ul></div>
<div class="chart" id="rate-chart" role="group" tabindex="0" aria-label="Requests a second"></div>
</section>
<section class="panel" aria-labelledby="latency-title">
<div class="panel-head"><h2 id="latency-title">Latency</h2>
<ul class="legend"><li>p50</li><li class="k2">p90</li><li class="k3">p99</li></ul></div>
<div class="chart" id="latency-chart" role="group" tabindex="0" aria-label="Latency percentiles"></div>
</section>
</div>

<section class="panel" aria-labelledby="requests-title">
<div class="panel-head"><h2 id="requests-title">Last requests</h2>
<button class="button" type="button" id="pause" aria-pressed="false">Pause</button></div>
<div class="table-wrap">
<table id="requests-table" hidden>
<thead><tr><th scope="col" class="wide">Time</th><th scope="col">Method</th><th scope="col">Path</th><th scope="col" class="wide">Service</th><th scope="col" class="num">Status</th><th scope="col" class="num">Latency</th></tr></thead>
<tbody id="requests"></tbody>
</table>
<div class="empty" id="requests-empty"><strong>No requests yet</strong><p>HTTP and gRPC requests of clients show up here. Redis commands and SQL statements count in the totals and the rate.</p></div>
</div>
</section>
`;

const TONES: Readonly<Record<string, string>> = {
  running: "ok",
  starting: "warn",
  stopping: "warn",
  failed: "bad",
};

function describe(
  context: ServiceContext,
  service: Service,
  problem?: string,
  canControl = false,
): Record<string, unknown> {
  return {
    name: service.name,
    displayName: service.displayName ?? service.name,
    title: service.title ?? service.name,
    description: service.description,
    state: service.state,
    tone: TONES[service.state] ?? "off",
    page: service.page?.path === "/" ? undefined : service.page?.path,
    problem,
    action: canControl && service.name !== CONSOLE.name &&
      (service.state === "running" ? "stop" : "start"),
    endpoints: service.endpoints.filter(({ isDetail }) => !isDetail).flatMap((endpoint) => {
      const { url, loginUrl = url, command } = shownEndpoint(context, endpoint);
      return [loginUrl, command ?? []].flat().map((text) => ({ text }));
    }),
  };
}

/** The overview, at `/`. */
export const overviewPage: ConsolePage = {
  ...CONSOLE.page,
  mount(console) {
    const { services, metrics, dataDir, health, control } = console.context;
    const scripts = [serveModule(console, "overview")];
    console.template(TEMPLATE);
    const show = (c: Context, problem?: string): Response => {
      const reports = health?.().services;
      const { totalRequests, totalErrors } = metrics.summary();
      return console.render(c, {
        problem,
        dataDir,
        uptime: `Up ${metrics.uptimeSeconds} s`,
        totalRequests,
        totalErrors,
        demos: services.filter(({ isDemo }) => isDemo).map((demo) =>
          describe(console.context, demo)
        ),
        services: services.filter(({ isDemo }) => !isDemo).map((service) =>
          describe(
            console.context,
            service,
            reports?.find(({ name }) => name === service.name)?.problem,
            control !== undefined,
          )
        ),
      }, { scripts });
    };
    console.get("/", (c) => show(c));
    console.post("/services", async (c) => {
      const form = await c.lazyReq.formData();
      const name = String(form.get("name"));
      const action = form.get("do");
      if (
        control === undefined || name === CONSOLE.name || (action !== "start" && action !== "stop")
      ) {
        return c.text("A service can be started or stopped, and the console neither.\n", 400);
      }

      try {
        await control(name, action);
      } catch (error) {
        const shown = services.find((service) => service.name === name)?.displayName ?? name;
        return show(c, `Cannot ${action} ${shown}: ${messageOf(error)}`);
      }
      const origin = services.find(({ page }) => page?.path === form.get("page"))?.page;
      return c.redirect(origin?.path ?? "/", 303);
    });
  },
};
