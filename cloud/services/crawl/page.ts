/** The console's page that starts a crawl and shows its progress. */
import { type CrawlOptions, formatCrawlResult } from "../../../web/crawler/mod.ts";
import type { Context } from "../../../web/mod.ts";
import type { CrawlJob } from "./_job.ts";
import { CRAWL } from "./definition.ts";
import type { ConsoleMount, ConsolePage } from "../../stack/service.ts";
import { FIELDS_STYLE, NUMBER_INPUTS, readNumbers } from "../../console/number_fields.ts";
import { serveModule } from "../../console/assets.ts";

/** The service as the page needs it. */
export interface CrawlControl {
  readonly job: CrawlJob | undefined;
  /** Starts a crawl, or throws an error whose message is for the user. */
  crawl(url: string, options: CrawlOptions): void;
}

const MAX_TEXT_LENGTH = 160;
const FIELDS = {
  depth: { label: "Depth", min: 0, max: 20, value: 3 },
  workers: { label: "Workers", min: 1, max: 20, value: 10 },
  delayMs: { label: "Delay (ms)", min: 0, max: 60_000, value: 100 },
};
const BADGES = {
  running: { label: "Running", tone: "warn" },
  complete: { label: "Complete", tone: "ok" },
  interrupted: { label: "Stopped", tone: "off" },
  limit_reached: { label: "Stopped at the limit", tone: "warn" },
};

const TEMPLATE = `
<div class="page-head"><h1>Crawl</h1><p class="muted small">Stays on one host and obeys its robots.txt.</p></div>
{{if .problem}}<p class="banner" id="problem" role="alert">{{.problem}}</p>{{end}}
<form class="panel form fields" method="post" action="/crawl">
<label class="double">Start URL<input class="field code" type="url" name="url" value="{{.url}}" required></label>
<label class="double">Extract (CSS selector, optional)<input class="field code" name="selector" value="{{.selector}}" placeholder=".price or img@src" spellcheck="false"></label>
${NUMBER_INPUTS}
<button class="button primary" type="submit">Start crawl</button>
</form>
{{- with .job}}
<dl class="panel tiles" id="figures" data-refreshed>
{{- range .figures}}<div class="tile"><dt>{{.label}}</dt><dd>{{.value}}</dd></div>{{end -}}
</dl>
<section class="panel">
<div class="panel-head" id="controls" data-refreshed>
<div class="row"><h2>Latest URLs</h2><span class="badge" id="state" data-tone="{{.badge.tone}}">{{.badge.label}}</span></div>
{{- if .isRunning}}<form method="post" action="/crawl/stop"><button class="button danger" id="stop" type="submit">Stop</button></form>
{{- else if .hasResult}}<a class="button" href="/crawl/results.json">Download JSON</a>{{end}}
</div>
<div class="table-wrap"><table>
<thead><tr><th scope="col">Page</th><th scope="col" class="num">Links</th></tr></thead>
<tbody id="rows" data-refreshed>
{{- range .rows}}
<tr><td class="file"><p class="row">{{if .reason}}<span class="badge" data-tone="{{.tone}}">{{.reason}}</span>{{end}}{{.title}}<a class="code" href="{{.url}}" rel="noreferrer">{{.url}}</a></p>{{if .detail}}<p class="muted small">{{.detail}}</p>{{end}}</td><td class="num muted">{{.links}}</td></tr>
{{- end}}
</tbody></table></div>
</section>
{{- else}}
<section class="panel empty"><strong>No crawl yet</strong><p>Pages, broken links and extracted values appear here as they are found.</p></section>
{{- end}}
`;

const STYLE = `${FIELDS_STYLE}
@media (min-width: 1101px) { .form.fields { grid-template-columns: repeat(4, 1.4fr) repeat(3, 1fr) auto; } }
#rows .row { gap: 0 10px; }
`;

/** Replaces the parts that changed while the crawl runs, so that the form and the focus stay. */

function shorten(text: string): string {
  return text.length > MAX_TEXT_LENGTH ? `${text.slice(0, MAX_TEXT_LENGTH)}…` : text;
}

function rowOf(event: CrawlJob["recent"][number]) {
  if (event.type !== "page") {
    return { ...event.problem, tone: event.type === "skip" ? "off" : "bad" };
  }
  const { url, title, links, data } = event.page;
  return {
    url,
    title: shorten(title),
    links: links.length,
    detail: shorten(data?.selected?.join(" · ") ?? ""),
  };
}

function viewOf({ crawler, result, failure, recent, isRunning, elapsedMs }: CrawlJob) {
  const { pages, errors, queued, active } = crawler.stats();
  return {
    isRunning,
    hasResult: result !== undefined,
    badge: failure ? { label: failure, tone: "bad" } : BADGES[result?.status ?? "running"],
    rows: recent.map(rowOf),
    figures: [
      { label: "Pages", value: pages },
      { label: "Errors", value: errors },
      { label: "Queued", value: queued },
      { label: "Active workers", value: active },
      { label: "Seconds", value: (elapsedMs / 1_000).toFixed(1) },
    ],
  };
}

function mount(console: ConsoleMount, control: CrawlControl): void {
  const assets = {
    styles: [console.asset("crawl.css", STYLE)],
    scripts: [serveModule(console, "crawl")],
  };
  const files = console.context.services.find(({ name }) => name === "files");
  let lastForm = new URLSearchParams();
  const render = (c: Context, form: URLSearchParams, problem?: string) =>
    console.render(c, {
      problem,
      url: form.get("url") ?? files?.endpoints[0]?.url,
      selector: form.get("selector"),
      fields: readNumbers(FIELDS, form).fields,
      job: control.job && viewOf(control.job),
    }, { ...assets, status: problem === undefined ? 200 : 400 });
  console.template(TEMPLATE);
  // The script polls the second path, which the console neither counts nor logs.
  for (const path of ["/", "/stats"]) console.get(path, (c) => render(c, lastForm));
  console.post("/", async (c) => {
    const form = new URLSearchParams(await c.lazyReq.text());
    const selected = form.get("selector")?.trim();
    try {
      control.crawl(form.get("url") ?? "", {
        ...readNumbers(FIELDS, form).values,
        select: selected ? { selected } : {},
      });
    } catch (error) {
      return render(c, form, (error as Error).message);
    }
    lastForm = form;
    return c.redirect("/crawl", 303);
  });
  console.post("/stop", async (c) => {
    await control.job?.stop();
    return c.redirect("/crawl", 303);
  });
  console.get("/results.json", (c) => {
    if (control.job?.result === undefined) return c.notFound();
    c.attachment("results.json");
    return c.body(formatCrawlResult(control.job.result), 200, {
      "content-type": "application/json",
    });
  });
}

/** The page `/crawl`. */
export function crawlPage(control: CrawlControl): ConsolePage {
  return {
    ...CRAWL.page,
    mount: (console) => mount(console, control),
  };
}
