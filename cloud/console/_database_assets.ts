/** The template and styles that the pages of both databases share. */
import { COLUMN_FORM } from "./_column_form.ts";
import { IMPORT } from "./csv_import.ts";
import { NEW_TABLE } from "./_new_table.ts";
import { DIAGRAM } from "./_schema_diagram.ts";
import { GRID } from "./grid.ts";
import { liveTemplate } from "./live_view.ts";
import { SQL_STYLE, SQL_VIEW } from "./_sql_view.ts";
import { copyTemplate } from "./workspace.ts";

const COLUMNS = `<div class="table-wrap" tabindex="0"><table class="cells" id="structure">
<thead><tr>{{if .addColumn}}<th scope="col"><span class="sr">Actions</span></th>{{end}}{{range .structure.columns}}<th scope="col">{{.}}</th>{{end}}</tr></thead>
<tbody>{{range $at, $cells := .structure.rows}}<tr>
{{- if $.addColumn}}<td class="action"><a href="{{index $.columnLinks $at}}" aria-label="Edit {{(index . 0).text}}">Edit</a></td>{{end}}
{{- range .}}<td>{{.text}}</td>{{end}}</tr>{{end}}</tbody></table></div>
{{- with .addColumn}}<p class="pager"><a class="button" id="add-column" href="{{.}}">Add column</a></p>{{end}}`;

const CATALOG = `<div class="row toolbar"><nav class="tabs" id="lists" aria-label="Lists">
{{- range .lists}}<a href="{{.link}}"{{if .current}} aria-current="true"{{end}}>{{.title}}</a>{{end}}</nav>
<span class="muted small push">Read-only</span></div>${GRID}`;

const STRUCTURE = `<div class="scrolls" tabindex="0">${COLUMN_FORM}
{{- if or .structure.rows .addColumn}}<section class="panel" aria-label="Columns">${COLUMNS}</section>{{end}}
{{- range .sections}}<section class="orm-section"><h3>{{.title}}</h3><ul>{{range .lines}}<li class="code" data-sql>{{.}}</li>{{end}}</ul></section>{{end}}
{{- if .structure.sql}}<details class="orm-section" {{if not .sections}}open{{end}}><summary>Definition</summary><pre class="value" id="definition" tabindex="0" data-sql>{{.structure.sql}}</pre></details>{{end}}
</div>`;

const TABLES = `<div class="columns">
<button class="button fold" type="button" id="show-tables" aria-controls="tables" hidden>{{or .table "Tables"}}</button>
<nav class="sidebar" id="tables" aria-label="Tables, views and functions">
<input class="field" type="search" id="find-table" placeholder="Find a table" aria-label="Find a table">
<a class="item" id="create-table" href="{{.links.create}}" {{if .draft}}aria-current="true"{{end}}>+ New table</a>
{{- range .groups}}<h2>{{.title}} · {{.count}}</h2><ul>
{{- range .objects}}<li><a class="item" href="{{.link}}" title="{{.name}}" {{if .current}}aria-current="true"{{end}}>{{.name}}</a></li>{{end}}</ul>
{{- end}}
</nav>
<section class="column" aria-labelledby="rows-title">
<div class="row toolbar"><h2 id="rows-title">{{if .draft}}New table{{else}}{{or .table "Rows"}}{{end}}</h2>
{{- if .links.export}}<p class="tabs"><a href="{{.links.rows}}"{{if .grid}} aria-current="page"{{end}}>Rows</a><a href="{{.links.rows}}&amp;view=structure"{{if .structure}} aria-current="page"{{end}}>Structure</a></p>
<p class="row push" id="downloads"><span class="muted small wide">Download</span><a class="button plain" href="{{.links.export}}&amp;format=csv">CSV</a> <a class="button plain" href="{{.links.export}}&amp;format=spreadsheet" title="A workbook for Excel or LibreOffice">Spreadsheet</a> <a class="button plain" href="{{.links.export}}&amp;format=json">JSON</a></p>
{{- end}}</div>
{{- if .draft}}${NEW_TABLE}
{{- else if .structure}}${STRUCTURE}
{{- else if .grid}}${GRID}
{{- else}}<div class="empty"><strong>No rows</strong><p>Choose a table, <a href="{{.links.create}}">create one</a>, or import a CSV file.</p></div>{{end}}
</section>
</div>`;

const REPORTS = `{{range .reports}}
<section class="panel" aria-label="{{.title}}">
<div class="panel-head"><h2>{{.title}}</h2><a href="{{$.links.here}}">Refresh</a></div>
{{- if .rows}}{{$report := .}}<form class="table-wrap" method="post" tabindex="0"><table class="cells" id="{{.title}}">
<thead><tr>{{range .columns}}<th scope="col">{{.}}</th>{{end}}{{if .hasActions}}<th scope="col"><span class="sr">Actions</span></th>{{end}}</tr></thead>
<tbody>{{range $at, $cells := .rows}}<tr>{{range .}}<td class="wraps">{{.text}}</td>{{end}}
{{- if $report.hasActions}}{{$pid := (index . 0).text}}<td class="num"><button class="button" name="cancel" value="{{$pid}}" formaction="{{(index $report.actions $at).cancel}}">Cancel</button> <button class="button danger" name="end" value="{{$pid}}" formaction="{{(index $report.actions $at).end}}" data-confirm="End session {{$pid}}, and roll its transaction back?">End</button></td>{{end}}</tr>{{end}}</tbody>
</table></form>{{else}}<p class="muted small">None at the moment.</p>{{end}}
</section>
{{- end}}`;

/** Returns the page's template. `extra` is the markup of a further tab. */
export function templateWith(extra: string): string {
  return `<div class="workspace">
<div class="page-head">
<h1>{{.title}}</h1>
{{- if .databases}}<form id="databases" action="{{.path}}"><input type="hidden" name="view" value="{{.tab}}"><select class="field" name="database" aria-label="Database">{{range .databases}}<option value="{{.name}}" {{if .current}}selected{{end}}>{{.name}}</option>{{end}}</select><noscript><button class="button">Open</button></noscript></form>{{end}}
<nav class="tabs" aria-label="Views">{{range .tabs}}<a href="{{.link}}"{{if .current}} aria-current="page"{{end}}>{{.title}}</a>{{end}}</nav>
<span class="badge" id="session" role="status" data-url="{{.links.session}}" hidden></span>
{{- if .command}}${copyTemplate(".command")}{{end}}
</div>
{{if .problem}}<p class="banner" role="alert">{{.problem}}</p>{{end}}
{{if .done}}<p class="banner done" role="status">{{.done}}</p>{{end}}
{{- if .is.tables}}${TABLES}{{else if .is.sql}}${SQL_VIEW}{{else if .is.catalog}}${CATALOG}{{end}}
{{- if or .reports (not (or .is.tables .is.sql .is.catalog))}}<div class="scrolls" tabindex="0">
{{- if .is.diagram}}${DIAGRAM}
{{- else if .is.import}}${IMPORT}
{{- else if .is.live}}${liveTemplate("{{.path}}")}{{end}}
{{- with .extra}}${extra}{{end}}
${REPORTS}</div>{{end}}
</div>`;
}

export const STYLE: string = `${SQL_STYLE}
#databases select { max-width: 180px; min-height: 30px; padding: 3px 6px; font-size: 13px; }
.panel:has(#structure) { padding-top: 0; }
#structure td:last-child { min-width: 160px; white-space: normal; }
#structure .action { width: 1%; font-family: inherit; }
#column-form .banner { white-space: pre-line; }
#new-table { align-content: start; }
.draft-column { padding-top: 12px; border-top: 1px solid var(--line); }
.orm-section h3 { margin-bottom: 4px; font-size: 13px; }
.orm-section li { padding: 3px 0 3px 14px; overflow-wrap: anywhere; }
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
  #databases select { max-width: 130px; }
  #show-tables { justify-content: space-between; margin: 8px 14px 0; font-size: 14.5px; white-space: normal; overflow-wrap: anywhere; }
  #show-tables:not([hidden]) ~ .column #rows-title:has(+ .tabs) { display: none; }
  #tables { max-height: 50vh; }
  #downloads { gap: 0; }
  #downloads a { gap: 2px; padding-inline: 4px; font-weight: 400; }
  #downloads a::before { content: "↓"; }
}
`;
