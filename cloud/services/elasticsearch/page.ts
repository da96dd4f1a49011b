/** The console's page that searches the manual, or any index of the search service, as one types. */
import { SearchError, type SearchIndex } from "../../../servers/elasticsearch/mod.ts";
import { type Context, safeHtml } from "../../../web/mod.ts";
import { ELASTICSEARCH } from "./definition.ts";
import type { Manual } from "./manual.ts";
import type { ConsoleMount, ConsolePage } from "../../stack/service.ts";
import { renderMarkdown } from "../../console/markdown.ts";
import { resultsOf, resultsOfJson, type Search } from "./_results.ts";
import { serveModule } from "../../console/assets.ts";
import { describeMapping, MAPPING_VIEW } from "./_page_mapping.ts";
import { exampleFor, REQUESTS_VIEW, runRequests } from "./_page_requests.ts";

/** The running service, as the page sees it. */
export interface OpenSearch {
  manual(): Promise<Manual>;
  /** Lists the service's indexes. */
  names(): Promise<string[]>;
  /** Returns one of them. */
  index(name: string): Promise<SearchIndex>;
  /** Responds to a request of Elasticsearch's API. */
  readonly handle: (request: Request) => Promise<Response>;
}

const PATH = ELASTICSEARCH.page.path;
const VIEWS = ["Search", "Requests", "Mapping"];
const MAX_TEXT_LENGTH = 2_000;

const RESULTS = `
{{- if .problem}}<p class="banner" role="alert">{{.problem}}</p>{{end}}
{{- with .results}}
<div class="found">
<section class="panel stack">
<p class="muted small" id="summary">{{.summary}}{{if .clear}} · <a href="{{.clear}}">Clear the filters</a>{{end}}</p>
{{- if .aggregations}}<pre class="value" id="aggregations" tabindex="0" aria-label="Aggregations">{{.aggregations}}</pre>{{end}}
{{- range .hits}}
<article class="hit">
<h2>{{if .link}}<a href="{{.link}}" rel="noreferrer">{{.title}}</a>{{else}}{{.title}}{{end}}</h2>
{{- if .showsId}}<p class="muted code id">_id: {{.id}}</p>{{end}}
<p class="text">{{.text}}</p>
{{- if .source}}<details><summary>Source</summary><pre class="value">{{.source}}</pre></details>{{end}}
{{- if .reason}}<details><summary>Why the score is {{.score}}</summary><pre class="value">{{.reason}}</pre></details>{{end}}
</article>
{{- end}}
{{- if .isEmpty}}
<div class="empty"><strong>Nothing matches</strong>{{with .meant}}<p>Did you mean <a id="meant" href="{{.link}}">{{.text}}</a>?</p>{{end}}</div>
{{- end}}
{{- if or .previous .next}}
<p class="row">{{if .previous}}<a class="button" href="{{.previous}}">Previous</a>{{end}}{{if .next}}<a class="button" href="{{.next}}">Next</a>{{end}}</p>
{{- end}}
</section>
<div class="stack">
{{- range .facets}}
<section class="panel facet"><h2>{{.name}}</h2>
{{- range .values}}<a href="{{.link}}" {{if .isChosen}}aria-current="true"{{end}}><span>{{.key}}</span><span class="muted">{{.count}}</span></a>{{end -}}
</section>
{{- end}}
</div>
</div>
{{- end}}`;

const HEAD = `<div class="page-head"><h1>Elasticsearch</h1><nav class="tabs" aria-label="Views">
{{- range .tabs}}<a href="{{.link}}"{{if .isCurrent}} aria-current="page"{{end}}>{{.title}}</a>{{end}}</nav></div>`;

const TEMPLATE = `
{{- if .sections}}
<div class="page-head"><h1>{{.heading}}</h1><a class="button" href="${PATH}?index=">Search the manual</a></div>
<div class="panel manual">{{range .sections}}<section id="{{.anchor}}">{{.html}}</section>{{end}}</div>
{{- else}}
<div class="workspace">${HEAD}
{{- if .is.requests}}${REQUESTS_VIEW}
{{- else if .is.mapping}}<div class="scrolls" tabindex="0">${MAPPING_VIEW}</div>
{{- else}}<div class="scrolls">
<form class="panel row" id="search" role="search" action="${PATH}">
<input class="field" id="words" type="search" name="q" value="{{.text}}" maxlength="${MAX_TEXT_LENGTH}" aria-label="Words to look for" placeholder="Words, a &quot;phrase&quot;, brand:north AND price:>10, or a query in JSON" autocomplete="off" autofocus>
<select class="field" name="index" aria-label="Index"><option value="">The manual</option>
{{- range .indexes}}<option value="{{.name}}" {{if .isChosen}}selected{{end}}>{{.name}}</option>{{end -}}
</select>
{{- range .filters}}<input type="hidden" name="filter" value="{{.}}">{{end}}
</form>
<div class="stack" id="results" aria-live="polite">${RESULTS}</div></div>
{{- end}}</div>{{end}}`;

const STYLE = `
#search > #words { flex: 4 1 220px; }
.found { display: grid; gap: 16px; grid-template-columns: minmax(0, 1fr); align-items: start; }
@media (min-width: 901px) { .found { grid-template-columns: minmax(0, 1fr) 260px; } }
.hit { display: grid; gap: 3px; grid-template-columns: minmax(0, 1fr); padding-top: 14px; border-top: 1px solid var(--line); overflow-wrap: anywhere; }
.response { gap: 6px; overflow-wrap: anywhere; }
.response .value { max-height: none; }
.hit mark { background: var(--warn-soft); color: var(--text); font-weight: 600; border-radius: 3px; }
.facet h2 { margin-bottom: 6px; }
.facet a { display: flex; justify-content: space-between; gap: 12px; margin: 0 -8px; padding: 3px 8px; border-radius: 6px; color: var(--text); text-decoration: none; }
.facet a span:first-child { overflow-wrap: anywhere; }
.facet a:hover { background: var(--raised); }
.facet a[aria-current] { background: var(--accent-soft); font-weight: 600; }
.manual, .manual section { display: grid; gap: 12px; grid-template-columns: minmax(0, 1fr); overflow-wrap: break-word; }
.manual section { padding-bottom: 12px; scroll-margin-top: 72px; }
.manual ul, .manual ol { padding-left: 22px; }
.manual td { white-space: normal; }
.manual :is(h3, h4, h5, h6) { margin: 0; font-size: 16px; }
`;

/** Resolves a relative link of a page. A file outside the manual has no address here. */
function linkInManual(path: string, page: string, target: string): string | undefined {
  const url = URL.parse(target, `file:///docs/${page}.md`);
  const name = /^\/docs\/(.+)\.md$/.exec(url?.pathname ?? "")?.[1];
  return name && `${path}/manual/${name}${url!.hash}`;
}

function linkOfDocument({ document }: { document: object }): string | undefined {
  return "url" in document && /^https?:\/\//.test(String(document.url))
    ? String(document.url)
    : undefined;
}

async function contentOf(
  open: OpenSearch,
  path: string,
  name: string,
  search: Search,
  signal: AbortSignal,
): Promise<object> {
  const manual = name === "" ? await open.manual() : undefined;
  if (manual === undefined && !(await open.names()).includes(name)) {
    return { problem: `There is no index "${name}".` };
  }
  if (manual?.pages.size === 0) {
    return { problem: "This copy of the package has no manual. Choose another index." };
  }
  const linkTo = ({ text, filters, offset }: Search) =>
    `${path}?${new URLSearchParams([
      ["q", text],
      ["index", name],
      ...filters.map((one) => ["filter", one]),
      ["offset", String(offset)],
    ])}`;

  if (manual === undefined && search.text.trimStart().startsWith("{")) {
    const url = `http://localhost/${encodeURIComponent(name)}/_search`;
    const headers = { "content-type": "application/json" };
    const send = (body: string) =>
      open.handle(new Request(url, { method: "POST", headers, body, signal }));
    return await resultsOfJson(send, search, linkTo);
  }

  try {
    const index = manual?.index ?? await open.index(name);
    const linkOf = manual ? ({ id }: { id: string }) => `${path}/manual/${id}` : linkOfDocument;
    return { results: await resultsOf(index, search, linkTo, linkOf, signal) };
  } catch (error) {
    if (!(error instanceof SearchError)) throw error;
    return { problem: error.message };
  }
}

function mount(console: ConsoleMount, opened: () => OpenSearch | undefined): void {
  const styles = [console.asset("search.css", STYLE)];
  const scripts = [serveModule(console, "elasticsearch")];
  console.template(TEMPLATE);
  const show = async (c: Context): Promise<Response> => {
    const form = c.url.searchParams;
    const open = opened();
    const names = await open?.names() ?? [];
    const name = form.get("index") ?? names.find((one) => !one.startsWith(".")) ?? "";
    const search = {
      text: form.get("q")?.slice(0, MAX_TEXT_LENGTH) ?? "",
      filters: form.getAll("filter"),
      offset: Number(/^\d{1,9}$/.exec(form.get("offset") ?? "")?.[0] ?? 0),
    };
    const indexes = names.map((one) => ({
      name: one,
      isChosen: one === name,
    }));
    const isRun = c.method === "POST";
    const asked = isRun ? "requests" : form.get("view");
    const view = VIEWS.map((title) => title.toLowerCase()).find((id) => id === asked) ?? "search";
    const tabs = VIEWS.map((title) => ({
      title,
      link: `${console.path}?${new URLSearchParams({ view: title.toLowerCase(), index: name })}`,
      isCurrent: title.toLowerCase() === view,
    }));

    const { signal } = c.lazyReq;
    let content: object;
    if (open === undefined) content = { problem: "Search is not running." };
    else if (view === "search") content = await contentOf(open, console.path, name, search, signal);
    else if (view === "mapping") content = await describeMapping(open.handle, name || names[0]);
    else if (!isRun) content = { example: exampleFor(name) };
    else {content = await runRequests(
        open.handle,
        String((await c.lazyReq.formData()).get("requests") ?? ""),
        signal,
      );}
    return console.render(c, { ...search, indexes, tabs, is: { [view]: true }, ...content }, {
      status: open ? 200 : 503,
      styles,
      scripts,
    });
  };
  console.get("/", show);
  console.post("/", show);
  console.get("/manual/*name", async (c) => {
    const name = c.param("name")!;
    const sections = (await opened()?.manual())?.pages.get(name);
    if (sections === undefined) {
      return console.render(c, { text: "", is: {}, problem: "The manual has no such page." }, {
        status: 404,
        styles,
        scripts,
      });
    }
    const { heading } = sections[0]!;
    const resolve = (target: string) => linkInManual(console.path, name, target);
    const parts = sections.map(({ anchor, markdown }) => ({
      anchor,
      html: safeHtml(renderMarkdown(markdown.replace(/^# .*/, ""), resolve)),
    }));
    return console.render(c, { heading, sections: parts }, { title: heading, styles });
  });
}

/** Makes the page. `opened` returns the service while it runs. */
export function searchPage(opened: () => OpenSearch | undefined): ConsolePage {
  return { ...ELASTICSEARCH.page, mount: (console) => mount(console, opened) };
}
