/** The markup and the styles of the data grid. `browser/grid.ts` adds the keyboard and editing in place. */

const CELL = `{{if .isNull}}<span class="muted">NULL</span>{{else}}{{.text}}{{end}}`;
const HIDDEN = `<input type="hidden" name="{{index . 0}}" value="{{index . 1}}">`;

/** The markup of a plain table of `{ columns, rows }`, whose cells come from `cellOf()`. */
export function tableTemplate(id: string, source: string): string {
  return `<div class="table-wrap" tabindex="0"><table class="cells" ${id && `id="${id}"`}>
<thead><tr>{{range ${source}.columns}}<th scope="col">{{.}}</th>{{end}}</tr></thead>
<tbody>{{range ${source}.rows}}<tr>{{range .}}<td>${CELL}</td>{{end}}</tr>{{end}}</tbody></table></div>`;
}

const ROW_FORM =
  `<form class="form opened{{if .isWide}} large{{end}}" id="row" method="post" action="{{.action}}">
{{- with .seen}}<input type="hidden" name="seen" value="{{.}}">{{end}}
<div class="panel-head"><h3>{{.title}}</h3><a class="button plain" id="close" href="{{.close}}">Close</a></div>
{{- range $index, $field := .fields}}<div>
{{- if .isEditable}}<label><span>{{.name}} <span class="code">{{.type}}</span></span>
{{- if .options}}<select class="field code" name="text{{$index}}">{{range .options}}<option value="{{.value}}" {{if .isChosen}}selected{{end}}>{{.text}}</option>{{end}}</select>
{{- else if .isReference}}<input class="field code" name="text{{$index}}" value="{{.text}}" placeholder="{{.placeholder}}" data-refers="{{.name}}" autocomplete="off">
{{- else}}<textarea class="field code" name="text{{$index}}" rows="1" spellcheck="false" placeholder="{{.placeholder}}">
{{.text}}</textarea>{{end}}</label><input type="hidden" name="was{{$index}}" value="{{.was}}">
{{- if .isNullable}}<label class="check"><input type="checkbox" name="null{{$index}}" {{if .isNull}}checked{{end}}> NULL</label>{{end}}
{{- else}}<p class="muted small">{{.name}} <span class="code">{{.type}}</span></p>{{if not .isJson}}<pre class="value" tabindex="0">${CELL}</pre>{{end}}{{end}}
{{- with .wholeLink}}<a class="button whole" href="{{.}}">Edit the whole value</a>{{end}}{{with .note}}<p class="muted small">{{.}}</p>{{end}}
{{- if .isJson}}<div class="value" data-json tabindex="0">{{.text}}</div>{{end}}</div>
{{- end}}
<div class="row">{{if .canSave}}<button class="button primary" name="do" value="save">Save</button>{{end}}
{{- if .question}}<button class="button danger" name="do" value="delete" data-question="{{.question}}">Delete</button>{{end}}</div>
{{- if .referrals}}<div id="referrals"><h4 class="muted small">Referenced by</h4><ul>
{{- range .referrals}}<li><a href="{{.link}}">{{.name}}</a> <span class="muted small" data-rows="{{.countLink}}"></span></li>{{end}}</ul></div>{{end}}
</form>`;

const TOOLS = `<div class="row toolbar">
{{- if .filterable}}<button class="button fold" type="button" id="show-filter" aria-controls="filter" hidden>Filter</button>
<form class="row" id="filter" action="{{.path}}">{{range .kept}}${HIDDEN}{{end}}
<select class="field" name="where" aria-label="Column">{{range .filterable}}<option value="{{.}}">{{.}}</option>{{end}}</select>
<select class="field" name="is" aria-label="Comparison">{{range .operators}}<option>{{.}}</option>{{end}}</select>
<input class="field code" name="value" aria-label="Value" placeholder="Value" autocomplete="off"><button class="button">Add filter</button></form>{{end}}
{{- range .chips}}<a class="button code chip" href="{{.link}}" title="Remove this filter">{{.text}} ×</a>{{end}}
<button class="button push" type="button" id="choose-columns" popovertarget="columns">Columns{{if .hiddenCount}} · {{.hiddenCount}} hidden{{end}}</button>
<form id="columns" popover action="{{.path}}" aria-label="Hidden columns">{{range .keptByColumns}}${HIDDEN}{{end}}<h3>Hide columns</h3>
{{- range .hideable}}<label class="code"><input type="checkbox" name="hide" value="{{.name}}" {{if .isHidden}}checked{{end}}> {{.name}}</label>{{end}}
<button class="button primary">Apply</button></form>
<form class="row" id="chosen" method="post" action="{{.deleteLink}}">
{{- if .canDelete}}<button class="button danger" id="delete-rows" data-of="{{.name}}" hidden>Delete</button>{{end}}
{{- if .add}}<a class="button primary" id="add" href="{{.add}}">Add row</a>{{end}}</form></div>`;

const ROWS =
  `<div class="sheet" tabindex="-1"><table class="cells" id="rows" role="grid" aria-label="{{.name}}" data-cell="{{.cellLink}}" data-choices="{{.choicesLink}}" data-consequences="{{.consequencesLink}}">
<thead><tr><th scope="col"><span class="sr">Row</span>{{if .canDelete}}<input type="checkbox" id="choose-all" aria-label="Choose all rows of this page">{{end}}</th>
{{- range .columns}}<th scope="col" aria-sort="{{.order}}" data-column="{{.json}}">{{if .link}}<a href="{{.link}}">{{.name}}</a>{{else}}{{.name}}{{end}} <small>{{.type}}</small></th>{{end}}</tr></thead>
<tbody>{{range .rows}}<tr {{if .isOpen}}aria-current="true"{{end}} {{if .isEditable}}data-row="{{.key}}"{{end}}><td>
{{- if .canDelete}}<input type="checkbox" form="chosen" name="row" value="{{.key}}" aria-label="Choose this row" tabindex="-1">{{end}}<a href="{{.link}}" tabindex="-1">Open</a></td>
{{- range .cells}}<td {{if .isPartial}}data-partial{{end}}>${CELL}{{if .link}}<a class="follow" href="{{.link}}" aria-label="Follow the reference" tabindex="-1"></a>{{end}}</td>{{end}}</tr>{{end}}</tbody></table>
{{- if not .rows}}<div class="empty"><strong>No rows</strong></div>{{end}}</div>`;

const PAGER =
  `<form class="row small toolbar footer" id="pager" action="{{.path}}">{{range .keptByPager}}${HIDDEN}{{end}}
{{- if .previous}}<a class="button" href="{{.previous}}">Previous</a>{{end}}{{if .next}}<a class="button" id="next" href="{{.next}}">Next</a>{{end}}
{{- if or .previous .next}}<label>Page <input class="field" type="number" name="page" min="1" value="{{.page}}"></label>{{end}}
<select class="field" name="size" aria-label="Rows on a page">{{range .sizes}}<option value="{{.size}}" {{if .isChosen}}selected{{end}}>{{.size}} rows</option>{{end}}</select>
<span class="muted" id="extent">{{.range}}{{if or .previous .next}}<span data-count="{{.count}}"></span>{{end}}</span>
<span class="muted push" id="grid-status" role="status">{{if .add}}<span class="wide">Enter edits a cell, Space chooses a row</span>{{end}}</span></form>`;

/** The markup of the grid in `.grid`. It fills a column of a workspace. */
export const GRID: string = `{{with .grid}}<div class="data-grid">${TOOLS}
{{- if .problem}}<p class="banner" id="grid-problem" role="alert">{{.problem}}</p>{{end}}
<div class="beside">${ROWS}{{with .opened}}${ROW_FORM}{{end}}</div>${PAGER}</div>{{end}}`;

export const GRID_STYLE: string = `
.data-grid { display: flex; flex-direction: column; flex: 1; min-height: 0; }
.data-grid > .banner { border-radius: 0; white-space: pre-line; }
.data-grid .beside { display: flex; flex: 1; min-height: 0; }
#filter { flex: 0 1 500px; }
#filter select, #pager select { flex: 0 1 auto; width: auto; max-width: 150px; }
#filter input { flex-basis: 90px; }
/* One button takes the other's place, so that the rows do not move while they are chosen. */
#chosen .button { min-width: 124px; }
#chosen:has(#delete-rows:not([hidden])) #add { display: none; }
#columns { width: min(92vw, 320px); max-height: 80vh; margin: auto; padding: 16px; overflow-y: auto; border: 1px solid var(--line-strong); border-radius: var(--radius); background: var(--panel); color: var(--text); box-shadow: var(--lift); }
#columns:popover-open { display: grid; gap: 10px; }
#columns h3 { font-size: 14px; }
#columns label, #referrals li { overflow-wrap: anywhere; }
#referrals h4 { margin: 0 0 4px; }
#pager input { width: 84px; }
.chip { max-width: 100%; white-space: normal; overflow-wrap: anywhere; background: var(--accent-soft); border-color: transparent; }
.sheet { position: relative; flex: 1; min-width: 0; overflow: auto; scroll-padding: 36px 0 0 92px; outline: none; }
.sheet table, .result table { width: auto; border-collapse: separate; border-spacing: 0; }
.sheet :is(th, td), .result :is(th, td), .sheet tr:last-child td, .result tr:last-child td { height: 30px; padding: 0 10px; border-right: 1px solid var(--line); border-bottom: 1px solid var(--line); }
.sheet th, .result th { position: sticky; top: 0; z-index: 2; height: 34px; background: var(--raised); color: var(--text); font-weight: 600; }
.sheet th small { margin-left: 4px; font: 11px var(--mono); color: var(--muted); }
.sheet td { min-width: 80px; cursor: default; }
.sheet tr > :first-child { position: sticky; left: 0; z-index: 1; }
.sheet td:first-child { background: var(--panel); font-family: inherit; }
.sheet tr > th:first-child { z-index: 3; }
.sheet input[type="checkbox"] { margin: 0 10px 0 0; vertical-align: middle; accent-color: var(--accent); }
.sheet tbody tr:is(:hover, [aria-current]) td { background: var(--raised); }
.sheet tbody tr:has(:checked) td { background: var(--accent-soft); }
.sheet td:focus { outline: 2px solid var(--focus); outline-offset: -2px; border-radius: 0; }
.sheet tbody tr td:has(.follow) { position: relative; padding-right: 32px; }
.sheet .follow { position: absolute; inset: 3px 3px 3px auto; display: grid; place-items: center; width: 24px; border-radius: 6px; }
.sheet .follow::after { content: "→"; }
.sheet .follow:hover { background: var(--accent-soft); text-decoration: none; }
.opened { flex: 0 0 360px; align-content: start; grid-template-columns: minmax(0, 1fr); padding: 12px 16px 16px; overflow-y: auto; border-left: 1px solid var(--line); outline-offset: -2px; }
.opened .panel-head { flex-wrap: nowrap; margin: 0; overflow-wrap: anywhere; }
.opened h3 { font-size: 14px; }
.opened textarea { field-sizing: content; max-height: 300px; }
.opened pre.value { max-height: 200px; }
.opened.large { flex-basis: 70%; }
.opened [data-json], .opened .whole { margin-top: 6px; }
.cell-editor { position: fixed; z-index: 6; display: grid; gap: 6px; grid-template-columns: minmax(0, 1fr); padding: 6px; background: var(--panel); border: 1px solid var(--line-strong); border-radius: 8px; box-shadow: var(--lift); }
.cell-editor textarea { field-sizing: content; max-height: 240px; resize: none; }
.cell-editor.large textarea { field-sizing: fixed; height: 60vh; max-height: none; }
.cell-editor .suggestions { position: static; width: auto; max-height: 220px; padding: 0; border: 0; box-shadow: none; }
.cell-editor .suggestions .code { flex: none; max-width: 100%; }
.cell-editor .suggestions .muted { flex: 1; overflow: hidden; text-overflow: ellipsis; white-space: nowrap; }
.cell-editor .button { min-height: 26px; padding: 2px 8px; }
.cell-editor .problem { white-space: pre-line; }
@media (max-width: 860px) {
  .data-grid .beside { flex-direction: column-reverse; }
  .sheet { flex: none; max-height: 70vh; }
  #filter { order: 1; flex-basis: 100%; }
  .opened, .opened.large { flex: none; border-left: 0; border-bottom: 1px solid var(--line); scroll-margin-top: 64px; }
}`;
