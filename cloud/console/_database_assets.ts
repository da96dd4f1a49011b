/** The template and styles that the pages of both databases share. */
import { IMPORT } from "./_csv_import.ts";
import { DIAGRAM } from "./_schema_diagram.ts";
import { GRID, tableTemplate } from "./grid.ts";
import { liveTemplate } from "./live_view.ts";

const STATEMENT = `<section class="panel" aria-labelledby="statement-title">
<div class="panel-head"><h2 id="statement-title">Statement</h2><p class="muted small">{{.took}}</p></div>
<form class="form" id="statement-form" method="post" action="{{.links.here}}">
<div class="editor"><textarea class="field code" id="statement" name="statement" rows="4" spellcheck="false" autocomplete="off" autocapitalize="off" aria-labelledby="statement-title" aria-describedby="statement-hint" placeholder="{{.example}}" data-complete="{{.links.complete}}" data-error-at="{{.errorAt}}">
{{.statement}}</textarea></div>
<div class="row"><button class="button primary" type="submit" name="do" value="run">Run</button>
<button class="button" type="submit" name="do" value="explain">Explain</button>
<button class="button" type="submit" name="do" value="csv">CSV</button>
<button class="button" type="submit" name="do" value="spreadsheet" title="CSV in which no text is run as a formula">Spreadsheet</button>
<button class="button" type="submit" name="do" value="json">JSON</button>
<span class="muted small" id="statement-hint">{{.hint}} at most {{.seconds}} seconds</span></div>
</form>
{{- if .notices}}<pre class="value orm-gap" id="notices" tabindex="0" aria-label="Notices">{{.notices}}</pre>{{end}}
{{- if .warning}}<p class="banner orm-gap" role="status" id="warning">{{.warning}}</p>{{end}}
{{- if .error}}<p class="banner orm-gap" role="alert" id="error">{{.error}}</p>{{end}}
{{- if .plan}}<pre class="value orm-gap" id="plan" tabindex="0">{{.plan}}</pre>{{end}}
{{- if .steps}}<ol class="orm-plan orm-gap" id="steps" aria-label="Plan">
{{- range .steps}}
<li><div class="orm-step">{{range .ancestors}}<i></i>{{end}}<p><strong>{{.name}}</strong> <span class="code muted">{{.detail}}</span></p></div>
<div class="orm-bars small"><progress max="{{.most}}" value="{{.estimated}}" aria-hidden="true"></progress><span class="muted">{{.estimated}} estimated</span>
<progress class="orm-actual" max="{{.most}}" value="{{.actual}}" aria-hidden="true"></progress><span>{{.actual}} actual{{.loops}}</span></div></li>
{{- end}}
</ol>{{end}}
{{- range .earlier}}<p class="muted small orm-gap">{{.message}}</p>{{if .answer}}${
  tableTemplate("", ".answer")
}{{end}}{{end}}
{{- if .message}}<p class="muted small orm-gap" id="message">{{.message}}</p>{{end}}
{{- if .answer}}${tableTemplate("answer", ".answer")}{{end}}
</section>`;

const TABLES = `${STATEMENT}
<div class="orm-tables">
<nav class="panel orm-list" id="tables" aria-label="Tables, views and functions">
{{- range .groups}}<h2>{{.title}} <span class="muted small">{{.count}}</span></h2><ul>
{{- range .objects}}<li><a href="{{.link}}" {{if .current}}aria-current="true"{{end}}>{{.name}}</a></li>{{end}}</ul>
{{- else}}<p class="muted small">No tables yet.</p>{{end}}
</nav>
<section class="panel" aria-labelledby="rows-title">
<div class="panel-head"><h2 id="rows-title">{{or .table "Rows"}}</h2>
{{- if .links.export}}<div class="row"><p class="tabs"><a href="{{.links.rows}}"{{if .grid}} aria-current="page"{{end}}>Rows</a><a href="{{.links.rows}}&amp;view=structure"{{if .structure}} aria-current="page"{{end}}>Structure</a></p>
<a class="button" href="{{.links.export}}&amp;format=csv">CSV</a> <a class="button" href="{{.links.export}}&amp;format=spreadsheet" title="CSV in which no text is run as a formula">Spreadsheet</a> <a class="button" href="{{.links.export}}&amp;format=json">JSON</a></div>
{{- end}}</div>
{{- if .structure}}
{{- if .structure.rows}}${tableTemplate("structure", ".structure")}{{end}}
{{- if .structure.sql}}<pre class="value orm-gap" id="definition" tabindex="0">{{.structure.sql}}</pre>{{end}}
{{- else if .grid}}${GRID}
{{- else}}<div class="empty"><strong>No rows</strong><p>Choose a table, make one with CREATE TABLE, or import a CSV file.</p></div>{{end}}
</section>
</div>`;

const REPORTS = `{{range .reports}}
<section class="panel" aria-label="{{.title}}">
<div class="panel-head"><h2>{{.title}}</h2><a href="{{$.links.here}}">Refresh</a></div>
{{- if .rows}}{{$report := .}}<form class="table-wrap" method="post" action="{{$.links.interrupt}}" tabindex="0"><table class="cells" id="{{.title}}">
<thead><tr>{{range .columns}}<th scope="col">{{.}}</th>{{end}}{{if .hasActions}}<th scope="col"><span class="sr">Actions</span></th>{{end}}</tr></thead>
<tbody>{{range .rows}}<tr>{{range .}}<td class="wraps">{{.text}}</td>{{end}}
{{- if $report.hasActions}}{{$pid := (index . 0).text}}<td class="num"><button class="button" name="cancel" value="{{$pid}}">Cancel</button> <button class="button danger" name="end" value="{{$pid}}" data-confirm="End session {{$pid}}, and roll its transaction back?">End</button></td>{{end}}</tr>{{end}}</tbody>
</table></form>{{else}}<p class="muted small">None at the moment.</p>{{end}}
</section>
{{- end}}`;

export const TEMPLATE: string = `
<div class="page-head">
<h1>{{.title}}</h1>
<nav class="tabs" aria-label="Views">{{range .tabs}}<a href="{{.link}}"{{if .current}} aria-current="page"{{end}}>{{.title}}</a>{{end}}</nav>
</div>
{{if .command}}<p class="copy"><code>{{.command}}</code><button class="button plain" type="button" data-copy="{{.command}}" hidden><span class="label">Copy</span><span class="sr"> {{.command}}</span></button></p>{{end}}
{{if .databases}}<nav class="tabs" id="databases" aria-label="Databases">{{range .databases}}<a href="{{.link}}"{{if .current}} aria-current="true"{{end}}>{{.name}}</a>{{end}}</nav>{{end}}
{{if .problem}}<p class="banner" role="alert">{{.problem}}</p>{{end}}
{{if .done}}<p class="banner done" role="status">{{.done}}</p>{{end}}
{{- if .is.diagram}}${DIAGRAM}
{{- else if .is.import}}${IMPORT}
{{- else if .is.live}}${liveTemplate("{{.path}}")}
{{- else if .is.tables}}${TABLES}{{end}}
${REPORTS}
`;

export const STYLE: string = `
.orm-gap, #statement-form ~ .table-wrap { margin-top: 14px; }
#error { white-space: pre-line; }
#statement { min-height: 90px; }
.orm-tables { display: grid; gap: 16px; grid-template-columns: 210px minmax(0, 1fr); align-items: start; }
.orm-list { display: grid; gap: 6px; max-height: 80vh; overflow: auto; }
.orm-list ul { display: grid; gap: 2px; margin: 0 -10px 6px; }
.orm-list a { display: block; padding: 5px 10px; border-radius: 8px; color: var(--text); text-decoration: none; overflow-wrap: anywhere; }
.orm-list a:hover { background: var(--raised); }
.orm-list a[aria-current] { background: var(--accent-soft); color: var(--accent); font-weight: 600; }
.orm-plan { list-style: none; padding: 0; }
.orm-plan li { display: grid; gap: 4px 16px; grid-template-columns: minmax(0, 1fr) 340px; padding: 6px 0; border-top: 1px solid var(--line); }
.orm-step { display: flex; overflow-wrap: anywhere; }
.orm-step p { flex: 1 0 50%; align-self: center; }
.orm-step i { flex: 0 1 16px; border-left: 2px solid var(--line-strong); }
.orm-bars { display: grid; gap: 0 10px; grid-template-columns: 1fr 1fr; align-items: center; }
.orm-bars progress { width: 100%; accent-color: var(--muted); }
.orm-bars .orm-actual { accent-color: var(--accent); }
.diagram { overflow: auto; }
.diagram path { fill: none; stroke: var(--accent); stroke-width: 1.5; }
.diagram circle { fill: var(--accent); }
.diagram rect { fill: var(--raised); stroke: var(--line-strong); }
.diagram a { text-decoration: none; }
.diagram text { font: 12px var(--mono); fill: var(--text); }
.diagram .name { font-weight: 700; }
.diagram title + rect + .name { fill: var(--accent); font-size: 13px; }
.diagram .type { fill: var(--muted); text-anchor: end; }
@media (max-width: 860px) {
  .orm-plan li { grid-template-columns: minmax(0, 1fr); }
  .orm-tables { grid-template-columns: minmax(0, 1fr); }
  .orm-list ul { display: flex; flex-wrap: wrap; }
}
`;
