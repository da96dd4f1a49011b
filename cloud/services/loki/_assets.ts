/** The template and styles of the logs page. Its script uses the log server's own API. */
import { alertsTemplate } from "../../console/alerts_view.ts";

export const TEMPLATE: string = `
<div class="page-head"><h1>Loki</h1>
<nav class="tabs" aria-label="Views"><a href="/logs"{{if not .alerts}} aria-current="page"{{end}}>Search</a><a href="/logs/alerts"{{if .alerts}} aria-current="page"{{end}}>Alerts</a></nav></div>
{{- if .alerts}}${alertsTemplate("/logs/alerts")}{{else}}
<form class="panel stack" id="search" role="search">
<div class="editor"><textarea class="field code" id="text" name="text" rows="1" data-enter-runs data-complete="/logs/complete" aria-label="Text, /pattern/ or LogQL" placeholder='Text, /pattern/, {source="files"} | status >= 500, or rate({source="files"}[1m])' autocomplete="off" autocapitalize="off" spellcheck="false"></textarea></div>
<div class="row">
<button class="button primary">Search</button>
<input class="field code" id="source" name="source" aria-label="Source" placeholder="Source: web-*" autocomplete="off" spellcheck="false">
<div class="period" id="period"></div>
</div>
<div class="row" id="chips" hidden></div>
<p class="banner" id="problem" role="alert" hidden></p>
</form>
<section class="panel stack" id="numbers" hidden>
<div class="chart" id="graph" tabindex="0" role="group" aria-label="Graph of the query. The arrow keys show its values, and Enter offers the log lines."></div>
<ul class="legend code" id="legend"></ul>
</section>
<section class="panel" id="counts">
<div class="panel-head"><h2 id="total">Lines over time</h2><p class="muted small">Drag to zoom</p></div>
<div class="chart" id="histogram" tabindex="0" role="group" aria-label="Lines over time. The arrow keys choose a bar, and Enter zooms in."></div>
</section>
<div class="logs" id="found">
<section class="panel">
<div class="panel-head"><h2>Newest first</h2>
<div class="row"><span class="badge" id="state" role="status"></span>
<button class="button" id="pause" type="button">Pause</button></div></div>
<ol id="lines"></ol>
<div class="empty" id="none" hidden><strong>No line matches</strong>
<p>Choose a longer period, or send a file:</p><code class="code">{{.command}}</code></div>
<div class="pager" id="pager" hidden><button class="button" id="older" type="button">Older lines</button></div>
</section>
<div class="stack">
<section class="panel"><div class="panel-head"><h2>Agents</h2></div><ul id="agents"></ul></section>
<section class="panel"><div class="panel-head"><h2>Fields</h2></div><div class="stack" id="facets"></div></section>
</div>
</div>
<noscript><p class="banner">This page needs JavaScript.</p></noscript>{{end}}`;

export const STYLE: string = `
#text { min-height: 32px; }
#graph { height: 320px; }
#chips .button { max-width: 100%; white-space: normal; overflow-wrap: anywhere; }
#histogram { height: 130px; }
.logs { display: grid; gap: 16px; grid-template-columns: minmax(0, 1fr) 250px; align-items: start; }
#lines { margin: 0 -8px; }
#lines > li { border-top: 1px solid var(--line); }
#lines summary, .context li { display: grid; grid-template-columns: auto 13ch minmax(0, 1fr); gap: 0 12px; margin: 0; padding: 3px 8px; font: 12.5px/1.5 var(--mono); color: var(--text); }
#lines summary:hover, #lines details[open] > summary { background: var(--raised); }
#lines time { color: var(--muted); white-space: nowrap; }
#lines .from { direction: rtl; text-align: left; color: var(--accent); overflow: hidden; text-overflow: ellipsis; white-space: nowrap; }
#lines .text { white-space: pre-wrap; overflow-wrap: anywhere; }
#lines [data-tone="bad"] > .text { color: var(--bad); }
#lines [data-tone="warn"] > .text { color: var(--warn); }
#lines .about { padding: 10px 8px 14px; }
#lines .note { padding: 4px 8px; font-size: 13px; color: var(--warn); }
#lines .facts dd { overflow-wrap: anywhere; min-width: 0; }
.context { border: 1px solid var(--line); border-radius: 8px; }
.context [aria-current] { background: var(--accent-soft); }
#facets h3 { font-size: 13px; font-weight: 600; overflow-wrap: anywhere; }
#facets button, #agents li { display: flex; width: 100%; justify-content: space-between; gap: 10px; font-size: 13px; }
#facets button { min-height: 24px; padding: 1px 6px; font-weight: 400; }
#agents li { flex-wrap: wrap; gap: 0 10px; padding: 3px 0; }
.logs .name { direction: rtl; min-width: 0; overflow: hidden; text-overflow: ellipsis; white-space: nowrap; }
@media (max-width: 1100px) { .logs { grid-template-columns: minmax(0, 1fr); } }
@media (max-width: 760px) {
  #lines summary, .context li { grid-template-columns: auto minmax(0, 1fr); }
  #lines .text { grid-column: 1 / -1; }
}`;
