/** The console's page for the Git host: its repositories, and what is in them. */
import { isHostedName } from "../../../git/internal.ts";
import { GitError, readCommit, Repository } from "../../../git/plumbing.ts";
import type { Context } from "../../../web/mod.ts";
import { GIT } from "./definition.ts";
import type { ConsolePage } from "../../stack/service.ts";
import {
  dateOf,
  linkTo,
  mainBranch,
  type Place,
  showRepository,
  subjectOf,
  type View,
  VIEWS,
} from "./_views.ts";

const TEMPLATE = `
<div class="page-head">
<h1>Git</h1>
{{if .clone}}<p class="copy"><code>git clone {{.clone}}</code><button class="button plain" type="button" data-copy="git clone {{.clone}}" hidden><span class="label">Copy</span><span class="sr"> git clone {{.clone}}</span></button></p>{{end}}
</div>
{{if .problem}}<p class="banner" role="alert">{{.problem}}</p>{{end}}
{{if .repository}}
<section class="panel" aria-label="Repository">
<div class="panel-head">
<nav aria-label="Place"><ol class="crumbs">
<li><a href="/git">Repositories</a></li>
{{- range .crumbs}}<li>{{if .href}}<a href="{{.href}}">{{.name}}</a>{{else}}<strong>{{.name}}</strong>{{end}}</li>{{end -}}
</ol></nav>
<form class="row git-revision" method="get" action="/git">
<input type="hidden" name="repo" value="{{.repository}}"><input type="hidden" name="view" value="{{.view}}"><input type="hidden" name="path" value="{{.path}}">
<input class="field code" id="rev" name="rev" list="refs" value="{{.rev}}" placeholder="{{.branch}}" aria-label="Branch, tag or commit" autocomplete="off" spellcheck="false">
<datalist id="refs">{{range .refs}}<option value="{{.name}}"></option>{{end}}</datalist>
<button class="button" type="submit">Show</button>
</form>
</div>
<p class="tabs git-tabs">{{range .tabs}}<a href="{{.href}}"{{if .isCurrent}} aria-current="page"{{end}}>{{.name}}</a>{{end}}</p>
{{- if .note}}<p class="muted small git-gap">{{.note}}</p>{{end}}
{{- if .entries}}
<div class="table-wrap"><table>
<thead><tr><th scope="col">Name</th><th scope="col" class="num">Size</th></tr></thead>
<tbody id="tree">
{{- range .entries}}
<tr><td><a href="{{.href}}">{{.name}}</a></td><td class="num muted">{{.size}}</td></tr>
{{- end}}
</tbody></table></div>
{{- end}}
{{- if .branches}}
<div class="table-wrap"><table>
<thead><tr><th scope="col">Name</th><th scope="col">Last commit</th><th scope="col" class="num wide">When</th></tr></thead>
<tbody id="branches">
{{- range .branches}}
<tr><td class="code git-name"><a href="{{.href}}">{{.name}}</a> <span class="badge" data-tone="{{if eq .kind "default"}}ok{{else}}off{{end}}">{{.kind}}</span></td><td><a class="git-subject" href="{{.log}}">{{.subject}}</a></td><td class="num muted wide">{{with .when}}<time>{{.}}</time>{{end}}</td></tr>
{{- end}}
</tbody></table></div>
{{- end}}
{{- if .commit}}
<h2 class="git-gap">{{.commit.subject}}</h2>
<p class="muted small"><span class="code git-id">{{.commit.id}}</span><br>{{.commit.author}}, {{with .commit.when}}<time>{{.}}</time>{{end}}</p>
{{- if .commit.body}}<pre class="code git-text git-gap">{{.commit.body}}</pre>{{end}}
{{- end}}
{{- if .log}}
<div class="table-wrap"><table class="git-log">
<thead><tr><th scope="col" class="git-graph">Graph</th><th scope="col">Commit</th><th scope="col">Subject</th><th scope="col" class="wide">Author</th><th scope="col" class="num wide">When</th></tr></thead>
<tbody id="log">
{{- range .log}}
<tr><td class="code git-graph">{{.graph}}</td><td class="code">{{if .href}}<a href="{{.href}}">{{.id}}</a>{{end}}</td><td class="git-name">{{range .names}}<span class="badge" data-tone="ok">{{.name}}</span> {{end}}{{.subject}}</td><td class="muted wide">{{.author}}</td><td class="num muted wide">{{with .when}}<time>{{.}}</time>{{end}}</td></tr>
{{- end}}
</tbody></table></div>
{{- end}}
{{- if .diff}}
<pre class="value git-diff" id="diff" tabindex="0" aria-label="Differences">{{range .diff}}<span class="git-{{.kind}}">{{.text}}
</span>{{end}}</pre>
{{- end}}
{{- if .lines}}
<div class="table-wrap"><table class="git-lines"><tbody id="lines">
{{- range .lines}}
<tr>{{if $.isBlame}}<td class="code">{{if .href}}<a href="{{.href}}">{{.id}}</a>{{end}}</td><td class="muted wide">{{.author}}</td>{{end}}<td class="num code muted">{{.number}}</td><td class="code"><pre>{{.text}}</pre></td></tr>
{{- end}}
</tbody></table></div>
{{- end}}
{{- if .next}}<p class="pager"><a class="button" id="next" href="{{.next}}">Older</a></p>{{end}}
</section>
{{- if .readmeName}}
<article class="panel git-readme" id="readme" aria-label="{{.readmeName}}">{{if .readme}}{{.readme}}{{else}}<pre class="git-text">{{.plainReadme}}</pre>{{end}}</article>
{{- end}}
{{else}}
<section class="panel" aria-labelledby="repositories">
<div class="panel-head"><h2 id="repositories">Repositories</h2></div>
<div class="table-wrap">
{{- if .repositories}}
<table>
<thead><tr><th scope="col">Name</th><th scope="col" class="wide">Branch</th><th scope="col">Last commit</th><th scope="col" class="num wide">When</th><th scope="col" class="num"><span class="sr">Clone</span></th></tr></thead>
<tbody id="list">
{{- range .repositories}}
<tr><td class="git-name"><a href="{{.href}}">{{.name}}</a></td><td class="muted wide">{{.branch}}</td><td class="muted git-name">{{.subject}}</td><td class="num muted wide">{{with .when}}<time>{{.}}</time>{{end}}</td><td class="num"><button class="button plain" type="button" data-copy="git clone {{.clone}}" title="git clone {{.clone}}" hidden><span class="label">Copy clone command</span></button></td></tr>
{{- end}}
</tbody></table>
{{- else}}
<div class="empty"><strong>No repositories</strong><p>Push one: <span class="code">git push {{.url}}project.git HEAD</span></p></div>
{{- end}}
</div>
</section>
{{end}}
`;

const STYLE = `
.git-revision { flex: 0 1 300px; flex-wrap: nowrap; }
.git-tabs { margin: 0 -10px 8px; }
.git-gap { margin-top: 10px; }
.git-graph { white-space: pre; }
@media (max-width: 760px) { .git-graph { display: none; } .git-log .git-graph + * { padding-left: 14px; } }
.git-name { overflow-wrap: anywhere; }
.git-subject { color: var(--text); font-weight: 400; }
.git-id { overflow-wrap: anywhere; }
.git-text { white-space: pre-wrap; overflow-wrap: anywhere; margin: 0; }
.git-diff { max-height: none; margin-top: 14px; }
.git-lines pre { margin: 0; white-space: pre; font: inherit; }
.git-lines td { padding-top: 0; padding-bottom: 0; border: 0; }
.git-lines td { white-space: nowrap; }
.git-lines td:last-child { width: 99%; }
.git-lines tr:last-child td { padding-bottom: 14px; }
.git-added { color: var(--ok); }
.git-removed { color: var(--bad); }
.git-head { color: var(--muted); }
.git-hunk { color: var(--accent); }
.git-readme { padding: 22px 26px; overflow-wrap: anywhere; }
.git-readme > * + * { margin-top: 14px; }
.git-readme h3 { font-size: 21px; letter-spacing: -.015em; }
.git-readme h4 { font-size: 17px; }
.git-readme > * + h3, .git-readme > * + h4 { margin-top: 24px; }
.git-readme ul { list-style: disc; padding-left: 22px; }
.git-readme ol { list-style: decimal; padding-left: 22px; }
.git-readme p, .git-readme li { max-width: 78ch; }
.git-readme code { font-family: var(--mono); font-size: .92em; background: var(--raised); border-radius: 5px; padding: 1px 5px; }
.git-readme pre code { padding: 0; }
.git-readme blockquote { margin: 14px 0 0; padding-left: 14px; border-left: 3px solid var(--line-strong); color: var(--muted); }
.git-readme hr { border: 0; border-top: 1px solid var(--line); }
.git-readme .table-wrap { margin: 14px 0 0; }
`;

const MAX_REPOSITORIES = 200;
const MAX_FOLDERS = 2_000;
const MAX_DEPTH = 4;
const MAX_SKIP = 100_000;
const MAX_INPUT = 4_096;

/** What hosts the repositories. */
interface Host {
  readonly root: string;
  readonly fetch: (request: Request) => Promise<Response>;
}

/** Whether there is a bare repository. */
function headOf(root: string, name: string): Promise<boolean> {
  return Deno.stat(`${root}/${name}/HEAD`).then((info) => info.isFile, () => false);
}

/** Names of the repositories below a folder. */
export async function listRepositories(root: string): Promise<string[]> {
  const out: string[] = [];
  const folders: [path: string, depth: number][] = [["", 0]];
  for (let looked = 0; folders.length > 0 && looked < MAX_FOLDERS; looked++) {
    const [path, depth] = folders.shift()!;
    const names: string[] = [];
    for await (const entry of Deno.readDir(`${root}/${path}`)) {
      if (entry.isDirectory) names.push(entry.name);
    }
    for (const name of names.sort()) {
      const whole = path === "" ? name : `${path}/${name}`;
      if (!isHostedName(whole)) continue;
      if (await headOf(root, whole)) out.push(whole);
      else if (depth < MAX_DEPTH) folders.push([whole, depth + 1]);
      if (out.length >= MAX_REPOSITORIES) return out;
    }
  }
  return out;
}

/** Escapes a name for a URL that people paste into a shell. */
function shellSafePath(name: string): string {
  return encodeURIComponent(name).replaceAll("%2F", "/")
    .replace(/[!'()]/g, (character) => `%${character.charCodeAt(0).toString(16)}`);
}

function describe(root: string, name: string, url: string): Record<string, string> {
  const row = {
    name,
    href: linkTo({ repo: name }),
    clone: url + shellSafePath(name),
    branch: "",
    subject: "no commits yet",
    when: "",
  };
  try {
    using repository = Repository.open(`${root}/${name}`);
    const branch = mainBranch(repository);
    row.branch = branch?.name ?? "";
    const head = repository.head() ?? branch?.id;
    if (head === undefined) return row;
    const { message, committer } = readCommit(repository.objects, head);
    row.subject = subjectOf(message);
    row.when = dateOf(committer);
  } catch (error) {
    row.subject = (error as Error).message;
  }
  return row;
}

/** The page `/git`, and the host below it; `host` is undefined while the service does not run. */
export function gitPage(
  host: () => Host | undefined,
  url: () => string | undefined,
): ConsolePage {
  return {
    ...GIT.page,
    mount(console) {
      console.template(TEMPLATE);
      const options = { styles: [console.asset("git.css", STYLE)] };
      console.handle("/*", (request) => {
        const current = host();
        return current === undefined
          ? new Response("The service does not run.\n", { status: 503 })
          : current.fetch(request);
      });
      console.get("/", async (c: Context) => {
        const current = host();
        const base = url() ?? "";
        if (current === undefined) {
          return console.render(c, { problem: "The service does not run." }, options);
        }
        const query = new URL(c.lazyReq.url).searchParams;
        const parameter = (name: string) => (query.get(name) ?? "").slice(0, MAX_INPUT);
        const name = parameter("repo");
        const list = async () =>
          (await listRepositories(current.root)).map((one) => describe(current.root, one, base));
        if (name === "") {
          return console.render(c, { url: base, repositories: await list() }, options);
        }
        const wanted = parameter("view");
        const view: View = Object.hasOwn(VIEWS, wanted) ? wanted as View : "tree";
        const skip = Math.min(Number(/^\d{1,6}$/.exec(parameter("skip"))?.[0] ?? 0), MAX_SKIP);
        try {
          // Asked for before it is opened: opening looks for a repository further up too.
          const head = isHostedName(name) ? await headOf(current.root, name) : false;
          if (!head) throw new GitError("not_found", "There is no such repository.");
          using repository = Repository.open(`${current.root}/${name}`);
          const place: Place = {
            repository,
            name,
            view,
            skip,
            rev: parameter("rev"),
            path: parameter("path"),
          };
          return console.render(
            c,
            { clone: base + shellSafePath(name), ...showRepository(place) },
            options,
          );
        } catch (error) {
          if (!(error instanceof GitError) && !(error instanceof Deno.errors.NotFound)) throw error;
          const problem = error instanceof GitError
            ? error.message
            : "There is no such repository.";
          return console.render(c, { url: base, problem, repositories: await list() }, {
            ...options,
            status: 404,
          });
        }
      });
    },
  };
}
