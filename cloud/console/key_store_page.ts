/** The page of a replicated key-value store: its keys, its cluster, and a demonstration on a cluster of its own. */
import type { Context } from "../../web/mod.ts";
import type { ConsoleMount } from "../stack/service.ts";
import { describeGrid, GRID, type GridSource, mountGrid, type Refusal } from "./grid.ts";
import { serveModule } from "./assets.ts";
import { copyTemplate } from "./workspace.ts";

/** The parts that differ between stores. */
export interface KeyStoreParts {
  readonly title: string;
  /** Markup above the keys. */
  readonly aboveKeys: string;
  /** The markup of the cluster. Its controls belong inside `{{if .is.demonstration}}`. */
  readonly cluster: string;
  readonly style: string;
  /** The name of the cluster's module in `browser/`, which passes the page's query string on to its requests. */
  readonly script: string;
  command(): string | undefined;
  /** Throws while the keys cannot be read. */
  keys(c: Context): GridSource;
}

/** Whether a request concerns the demonstration's cluster, and not the real one. */
export function isDemonstration(c: Context): boolean {
  return c.query("view") === "demonstration";
}

/** Registers the template, the page and the grid's routes. */
export function mountKeyStore(console: ConsoleMount, parts: KeyStoreParts): void {
  const { path } = console;
  const { title } = parts;
  const head = `<div class="page-head"><h1>${title}</h1><nav class="tabs" aria-label="Views">
{{- range .tabs}}<a href="${path}?view={{.id}}"{{if .current}} aria-current="page"{{end}}>{{.title}}</a>{{end}}</nav>
{{- if and .command .is.keys}}${copyTemplate(".command")}{{end}}</div>
{{- if .problem}}<p class="banner" role="alert">{{.problem}}</p>{{end}}`;
  console.template(`{{if .is.keys}}<div class="workspace">${head}${parts.aboveKeys}${GRID}</div>
{{- else}}${head}
{{- if .is.demonstration}}<p class="muted">This is a separate, temporary cluster. Nothing that you do here touches your data.</p>{{end}}
<noscript><p class="banner">This page needs JavaScript.</p></noscript>${parts.cluster}{{end}}`);
  const gridScripts = [serveModule(console, "grid")];
  const styles = [console.asset(`${path.slice(1)}.css`, parts.style)];
  const scripts = [serveModule(console, parts.script)];
  const keys = (c: Context): Promise<GridSource> => Promise.resolve(c).then(parts.keys);
  const show = async (c: Context, refusal?: Refusal): Promise<Response> => {
    const view = ["cluster", "demonstration"].find((id) => id === c.query("view")) ?? "keys";
    const tabs = ["Keys", "Cluster", "Demonstration"]
      .map((title) => ({ title, id: title.toLowerCase(), current: title.toLowerCase() === view }));
    const data = {
      tabs,
      is: { [view]: true },
      command: parts.command(),
      database: c.query("database"),
    };
    if (view !== "keys") return console.render(c, data, { styles, scripts });
    const content = await keys(c).then(
      async (source) => ({ grid: await describeGrid(source, path, c.url.searchParams, refusal) }),
      ({ message }) => ({ problem: message }),
    );
    return console.render(c, { ...data, ...content }, { scripts: gridScripts });
  };
  console.get("/", (c) => show(c));
  mountGrid(console, keys, show);
}
