/** The markup and the styles of the SQL editor. `browser/sql.ts` runs it in the tab's session. */
import { tableTemplate } from "./_grid_markup.ts";

const PLAN = `
{{- if .plan}}<pre class="value" id="plan" tabindex="0">{{.plan}}</pre>{{end}}
{{- if .steps}}<p class="muted small" id="plan-summary">{{.summary}}</p><ol class="orm-plan" id="steps" aria-label="Plan">
{{- range .steps}}
<li><div class="orm-step">{{range .ancestors}}<i></i>{{end}}<p><strong>{{.name}}</strong> <span class="code muted">{{.detail}}</span></p></div>
<p class="small num"><span class="muted">{{.estimated}} estimated</span><br><span>{{.actual}} actual{{.loops}}</span></p>
<p class="small num"><span class="took">{{.own}}</span> <span class="muted">of {{.total}}</span><progress max="1" value="{{.share}}" aria-hidden="true"></progress></p></li>
{{- end}}
</ol>{{end}}`;

const RESULTS = `
{{- if .warning}}<p class="small note" role="status" id="warning">{{.warning}}</p>{{end}}
{{- if .omitted}}<p class="muted small">Earlier results that are not shown: {{.omitted}}.</p>{{end}}
{{- range .results}}<section class="result">
<p class="small">{{if .statement}}<span class="code muted">{{.statement}}</span>{{end}}<span {{if .isLast}}id="message"{{end}}>{{.message}}</span><span class="muted">{{.took}}</span></p>
{{- if .notices}}<pre class="value notices" tabindex="0" aria-label="Notices">{{.notices}}</pre>{{end}}
{{- if .answer}}{{if .isLast}}${tableTemplate("answer", ".answer")}{{else}}${
  tableTemplate("", ".answer")
}{{end}}{{end}}</section>{{end}}
{{- if .notices}}<pre class="value notices" id="notices" tabindex="0" aria-label="Notices">{{.notices}}</pre>{{end}}
{{- if .error}}<p class="banner" role="alert" id="error">{{.error}}</p>{{end}}
{{- if .stopped}}<p class="small note">{{.stopped}}</p>{{end}}
${PLAN}
{{- if not .statement}}<div class="empty"><strong>Results appear here</strong><p>Ctrl+Enter runs the selection, or else all of the text. {{.hint}}</p></div>{{end}}`;

export const SQL_VIEW: string = `<div class="columns">
<aside class="sidebar queries" aria-label="Queries">
<form class="row" id="save-query"><input class="field" name="name" placeholder="Name" aria-label="Name of the query" autocomplete="off" required><button class="button">Save</button></form>
<h2>Saved queries</h2><ul id="saved"></ul><div data-history></div>
</aside>
<div class="column">
<form id="statement-form" method="post" action="{{.links.sql}}">
<div class="editor"><div class="source"><textarea id="statement" name="statement" spellcheck="false" autocomplete="off" autocapitalize="off" aria-label="Statements" placeholder="{{.example}}" data-complete="{{.links.complete}}" data-error-at="{{.errorAt}}">
{{.statement}}</textarea></div></div>
<div class="row toolbar"><button class="button primary" name="do" value="run">Run</button>
<button class="button" name="do" value="explain">Explain</button>
<button class="button danger" type="button" id="cancel" hidden>Cancel</button>
<span class="row" id="ending" hidden><button class="button" type="button" value="COMMIT">Commit</button><button class="button" type="button" value="ROLLBACK">Roll back</button></span>
<span class="muted small" id="took">{{.took}}</span>
<span class="row push"><span class="muted small">Download</span><button class="button plain" name="do" value="csv">CSV</button>
<button class="button plain" name="do" value="spreadsheet" title="A workbook for Excel or LibreOffice">Spreadsheet</button>
<button class="button plain" name="do" value="json">JSON</button></span></div>
</form>
<div class="results" id="results" role="region" aria-label="Results" tabindex="0">${RESULTS}</div>
</div></div>`;

export const SQL_STYLE: string = `
#statement-form .toolbar { border-top: 1px solid var(--line); }
#save-query { flex-wrap: nowrap; }
#saved li { display: flex; }
#saved li > :first-child { flex: 1; min-width: 0; }
#saved:empty::after { content: "None yet."; padding: 0 8px; font-size: 13px; color: var(--muted); }
#error { white-space: pre-wrap; align-items: start; }
.result { display: grid; gap: 6px; grid-template-columns: minmax(0, 1fr); }
.result > p { display: flex; gap: 12px; align-items: baseline; white-space: nowrap; }
.result > p .code { min-width: 0; overflow: hidden; text-overflow: ellipsis; }
.result .table-wrap { margin: 0; width: fit-content; max-width: 100%; max-height: 46vh; overflow: auto; border-top: 1px solid var(--line); border-left: 1px solid var(--line); }
.orm-plan li { display: grid; gap: 4px 20px; grid-template-columns: minmax(0, 1fr) 150px 160px; align-items: center; padding: 6px 0; border-top: 1px solid var(--line); }
.orm-plan progress { display: block; width: 100%; accent-color: var(--accent); }
.orm-step { display: flex; align-self: stretch; overflow-wrap: anywhere; }
.orm-step p { flex: 1 0 50%; align-self: center; }
.orm-step i { flex: 0 1 16px; border-left: 2px solid var(--line-strong); }
@media (max-width: 860px) {
  .queries { order: 1; }
  .orm-plan li { grid-template-columns: 1fr 1fr; }
  .orm-step { grid-column: 1 / -1; }
}`;
