/** The markup and styles of dashboards. */

export const MAX_IMPORT_BYTES: number = 8 * 2 ** 20;

export const DASHBOARD_LIST: string = `
<div class="split">
<section class="panel"><div class="panel-head"><h2>Dashboards</h2></div>
{{- if .dashboards}}<div class="table-wrap"><table id="dashboards"><tbody>
{{- range .dashboards}}<tr><td class="text"><a href="/prometheus?view=dashboards&amp;id={{.id}}">{{.title}}</a></td></tr>{{end -}}
</tbody></table></div>
{{- else}}<div class="empty"><strong>There are no dashboards</strong><p>Draw a graph and save it, or import a dashboard from Grafana.</p></div>{{end}}
</section>
<form class="panel form" method="post" action="/prometheus/import" enctype="multipart/form-data"><h2>Import from Grafana</h2>
<label>A dashboard's JSON file<input class="field" id="file" type="file" name="file" data-max-bytes="${MAX_IMPORT_BYTES}" accept=".json,application/json" required></label>
<div><button class="button primary" id="import">Import</button></div>
</form>
</div>`;

const PANELS = `<div class="board">
{{- range .panels}}
<section class="panel" data-panel="{{.script}}"><header><h3 title="{{or .description .title}}">{{.title}}</h3>
<button class="button plain" form="change" name="panel" value="{{.index}}" aria-label="Remove {{.title}}" data-confirm="Remove the panel {{.title}} from this dashboard?">×</button></header>
{{- if not .kind}}<p class="muted small">Left out: a {{.type}} panel.</p>{{end}}</section>
{{- end}}</div>`;

export const DASHBOARD: string = `{{with .dashboard}}
<form class="panel stack" id="choices" action="/prometheus" data-range="{{.range}}">
<input type="hidden" name="view" value="dashboards"><input type="hidden" name="id" value="{{$.id}}">
<div class="panel-head"><h2>{{.title}}</h2><div class="row">
<a class="button" href="/prometheus/export?id={{$.id}}" download="{{$.id}}.json">Export</a>
<button class="button danger" id="delete" form="change" data-confirm="Delete the dashboard {{.title}}?">Delete</button></div></div>
<div class="row"><div class="period" id="period"></div>
{{- range .variables}}{{$name := .name}}
{{- if .isMulti}}<details class="variable"><summary>{{.label}}: {{.text}}</summary><div class="panel">
{{- range .options}}<label><input type="checkbox" name="var-{{$name}}" value="{{.value}}" {{if .isChosen}}checked{{end}}> {{.text}}</label>{{end -}}
<button class="button">Show</button></div></details>
{{- else}}<label class="variable">{{.label}}
{{- if .isText}}<input class="field" name="var-{{.name}}" value="{{.text}}">
{{- else}}<select class="field" name="var-{{.name}}">{{range .options}}<option value="{{.value}}" {{if .isChosen}}selected{{end}}>{{.text}}</option>{{end}}</select>{{end -}}
</label>{{end}}
{{- end}}</div>
{{- range .problems}}<p class="banner" role="alert">{{.}}</p>{{end}}
{{- if .leftOut}}<p class="muted small" id="left-out">Left out: {{range $index, $part := .leftOut}}{{if $index}}; {{end}}{{$part}}{{end}}.</p>{{end}}
</form>
<form id="change" method="post" action="/prometheus/remove?id={{$.id}}" hidden><input type="hidden" name="seen" value="{{$.seen}}"></form>
{{- range .rows}}
{{- if .title}}<details class="group" {{if .isOpen}}open{{end}}><summary>{{.title}}</summary>${PANELS}</details>{{else}}${PANELS}{{end}}
{{- else}}<section class="panel empty"><strong>This dashboard has no panels</strong></section>
{{- end}}{{end}}`;

export const DASHBOARD_STYLE: string = `
main:has(.board) > * { max-width: none; }
#choices .panel-head { margin: 0; }
.variable { position: relative; display: flex; align-items: center; gap: 6px; max-width: 100%; font-size: 13px; color: var(--muted); white-space: nowrap; }
details.variable { display: block; white-space: normal; overflow-wrap: anywhere; }
.variable > .field { min-width: 0; max-width: 220px; }
.variable > .panel { display: grid; gap: 6px; max-height: 300px; overflow: auto; }
.group > summary { font-size: 14.5px; color: var(--text); }
.board { display: grid; gap: 8px; grid-template-columns: repeat(24, minmax(0, 1fr)); grid-auto-rows: minmax(30px, auto); }
.board > .panel { position: relative; display: flex; flex-direction: column; gap: 4px; padding: 8px 10px; grid-column: var(--column); grid-row: span var(--lines); }
.board h3 { font-size: 13px; line-height: 1.3; font-weight: 600; overflow-wrap: anywhere; }
.board header .button { position: absolute; top: 4px; right: 4px; min-height: 26px; background: var(--panel); }
.board > .panel:not(:hover, :focus-within) header .button { opacity: 0; }
.board .chart { flex: 1; height: auto; min-height: 160px; }
.board .chart svg { position: absolute; }
.board .legend { max-height: 72px; overflow: auto; gap: 0 14px; font-size: 12px; }
.board .table-wrap { flex: 1 1 0; min-height: 120px; margin: 0 -10px; overflow: auto; }
.figures { flex: 1; display: flex; flex-wrap: wrap; place-content: center; gap: 2px 16px; text-align: center; container-type: inline-size; font-size: 12px; }
.figures strong { display: block; font-size: clamp(14px, 19cqi, 28px); font-weight: 620; white-space: nowrap; color: var(--color); }
.figures svg { display: block; width: min(100cqi, 130px); margin-bottom: -26px; fill: none; stroke: var(--raised); stroke-width: 9; }
.figures svg + strong { font-size: clamp(13px, 15cqi, 19px); }
.figures svg path + path { stroke: var(--color); }
.figures.bars > div { display: grid; grid-template-columns: minmax(0, 1fr) auto; width: 100%; text-align: left; overflow-wrap: anywhere; }
.figures.bars strong { font-size: 12px; }
.figures.bars svg { grid-column: 1 / -1; width: 100%; height: 4px; margin: 0; order: 1; }
.figures.bars span { order: -1; }
@media (max-width: 860px) {
  .board { grid-template-columns: repeat(2, minmax(0, 1fr)); }
  .board > .panel { grid-column: span var(--halves); grid-row: auto; min-height: 70px; }
}`;
