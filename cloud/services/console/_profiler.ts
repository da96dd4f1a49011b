/** The console's page that records the stack's own process and draws the result. */
import type { Profile } from "../../profile/mod.ts";
import type { Context } from "../../../web/mod.ts";
import type { ConsolePage } from "../../stack/service.ts";

/** Loaded at its first use, since a stack is seldom profiled. */
const profiler = () => import("../../profile/mod.ts");

/** Answers the requests below `/debug/pprof/`. */
export async function servePprof(request: Request): Promise<Response> {
  return (await profiler()).profileHandler()(request);
}

const KINDS: Readonly<Record<string, string>> = {
  profile: "CPU time",
  allocs: "All allocations",
  heap: "Memory still in use",
  trace: "Timeline",
};
const SHOWN_FUNCTIONS = 15;

/** The console's own policy forbids frames. A drawing's script is kept from the console's origin. */
const PAGE_POLICY = "default-src 'none'; script-src 'self'; style-src 'self'; frame-src 'self'; " +
  "img-src 'self' data:; connect-src 'self'; base-uri 'none'; form-action 'self'; frame-ancestors 'none'";
const DRAWING_POLICY = "sandbox allow-scripts; default-src 'none'; script-src 'unsafe-inline'; " +
  "style-src 'unsafe-inline'; frame-ancestors 'self'";

const STYLE = "#drawing { display: block; width: 100%; height: 520px; border: 0 }" +
  "#functions td:first-child { overflow-wrap: anywhere }";

const TEMPLATE = `
<div class="page-head"><h1>Profiler</h1><p class="muted small">Records the stack's process with all its threads. <span class="code">go tool pprof</span> reads the same from <a href="/debug/pprof/">/debug/pprof/</a>.</p></div>
{{if .problem}}<p class="banner" id="problem" role="alert">{{.problem}}</p>{{end}}
<form class="panel row" method="post" action="/profiler">
<select class="field" name="kind" aria-label="What to record">{{range .kinds}}<option value="{{.name}}"{{if .isChosen}} selected{{end}}>{{.label}}</option>{{end}}</select>
<label class="row">Seconds <input class="field" type="number" name="seconds" value="{{.seconds}}" min="0.1" max="300" step="any" required></label>
<button class="button primary" id="record" type="submit">Record</button>
</form>
{{- with .last}}
<section class="panel">
<div class="panel-head"><h2>{{.title}}</h2><div class="row"><a class="button" href="/profiler/drawing">Open alone</a>{{if .profile}}<a class="button" href="/profiler/profile.pb.gz">Download</a>{{end}}</div></div>
<iframe id="drawing" src="/profiler/drawing" title="{{.title}}"></iframe>
</section>
{{- if .functions}}
<section class="panel"><h2>Costliest functions</h2>
<div class="table-wrap"><table id="functions">
<thead><tr><th scope="col">Function</th><th scope="col" class="wide">Source</th><th scope="col" class="num">Own</th><th scope="col" class="num">With callees</th></tr></thead>
<tbody>{{range .functions}}<tr><td class="code">{{.name}}</td><td class="muted wide">{{.place}}</td><td class="num">{{.own}}</td><td class="num">{{.total}}</td></tr>{{end}}</tbody>
</table></div>
</section>
{{- end}}
{{- else}}
<section class="panel empty"><strong>Nothing is recorded yet</strong><p>Put the stack under load, then record for a few seconds.</p></section>
{{- end}}`;

interface Result {
  title: string;
  drawing: string;
  profile?: Profile;
  functions?: Record<"name" | "place" | "own" | "total", string>[];
}

async function resultOf(response: Response, kind: string, title: string): Promise<Result> {
  if (kind === "trace") return { title, drawing: await response.text() };
  const { analyze, flameGraph, readProfile } = await profiler();
  const profile = readProfile(new Uint8Array(await response.arrayBuffer()));
  const analysis = analyze(profile);
  const share = (value: number) => `${(100 * value / analysis.total).toFixed(1)}%`;
  const functions = analysis.functions.filter(({ own }) => own > 0).slice(0, SHOWN_FUNCTIONS)
    .map(({ name, file, startLine, own, total }) => ({
      name,
      place: file && `${file.split("/").slice(-2).join("/")}:${startLine}`,
      own: share(own),
      total: share(total),
    }));
  return { title, drawing: flameGraph(profile), profile, functions };
}

export const profilerPage: ConsolePage = {
  path: "/profiler",
  title: "Profiler",
  group: "Monitoring",
  icon: "M3 5h18M3 10h11M17 10h4M3 15h6M3 20h3",
  mount(console) {
    let last: Result | undefined;
    let form = { kind: "profile", seconds: "5" };
    const styles = [console.asset("profiler.css", STYLE)];
    const render = (c: Context, problem?: string, status = 200) => {
      const kinds = Object.entries(KINDS)
        .map(([name, label]) => ({ name, label, isChosen: name === form.kind }));
      c.header("content-security-policy", PAGE_POLICY);
      return console.render(c, { problem, kinds, seconds: form.seconds, last }, { styles, status });
    };
    console.template(TEMPLATE);
    console.get("/", (c) => render(c));
    console.post("/", async (c) => {
      const fields = new URLSearchParams(await c.lazyReq.text());
      const [kind, seconds] = [fields.get("kind") ?? "", fields.get("seconds") ?? ""];
      if (!Object.hasOwn(KINDS, kind)) return render(c, "Choose what to record.", 400);
      const url = new URL(
        `/debug/pprof/${kind}?${new URLSearchParams({ seconds })}`,
        c.lazyReq.url,
      );
      const signal = AbortSignal.any([c.lazyReq.signal, console.context.signal]);
      const response = await servePprof(new Request(url, { signal }));
      if (!response.ok) return render(c, await response.text(), response.status);
      form = { kind, seconds };
      last = await resultOf(response, kind, `${KINDS[kind]}, ${Number(seconds)} s`);
      return c.redirect("/profiler", 303);
    });
    console.get(
      "/drawing",
      (c) =>
        last === undefined ? c.redirect("/profiler") : c.body(last.drawing, 200, {
          "content-type": last.profile ? "image/svg+xml" : "text/html; charset=utf-8",
          "content-security-policy": DRAWING_POLICY,
          "cache-control": "no-store",
        }),
    );
    console.get(
      "/profile.pb.gz",
      async (c) =>
        last?.profile === undefined
          ? c.redirect("/profiler")
          : c.body((await profiler()).writeProfile(last.profile), 200, {
            "content-type": "application/octet-stream",
            "cache-control": "no-store",
          }),
    );
  },
};
