/** The markup and the style of the inbox. */

export const STYLE = `
.inbox { display: grid; gap: 16px; grid-template-columns: minmax(0, 2fr) minmax(0, 3.6fr); align-items: start; }
.messages { margin: 0 -18px -16px; max-height: 74vh; overflow-y: auto; }
.messages a { display: grid; grid-template-columns: minmax(0, 1fr) auto; gap: 1px 12px; padding: 9px 18px; border-top: 1px solid var(--line); color: var(--text); text-decoration: none; overflow-wrap: anywhere; }
.messages a:hover, .messages [aria-current] { background: var(--raised); }
.messages [aria-current] { box-shadow: inset 3px 0 var(--accent); }
.messages strong { grid-column: 1 / -1; font-weight: 580; }
.messages .pager { margin: 0; padding: 12px 18px; border-top: 1px solid var(--line); }
.messages .pager a { display: inline; padding: 0; border: 0; color: var(--accent); }
.message dl { display: grid; grid-template-columns: auto minmax(0, 1fr); gap: 2px 14px; overflow-wrap: anywhere; }
.message dt { color: var(--muted); }
.message .panel-head { margin: 0; }
.message .value { max-height: 62vh; }
/* Mail is written for a white page. */
.message iframe { width: 100%; height: 62vh; border: 1px solid var(--line); border-radius: 8px; color-scheme: light; background: Canvas; }
@media (max-width: 1000px) {
  .inbox { grid-template-columns: minmax(0, 1fr); }
  .messages { max-height: 36vh; }
}`;

const LIST =
  `<section class="panel" id="list" data-revision="{{.revision}}" data-source="{{.base}}/live">
<div class="panel-head"><h2>{{.heading}}</h2>
{{- if .rows}}<form method="post" action="{{.base}}/delete"><input type="hidden" name="q" value="{{.query}}"><input type="hidden" name="newest" value="{{.newest}}">
<button class="button danger" data-confirm="Delete {{.heading}}{{if .query}} found by this search{{end}}?">Delete all</button></form>{{end}}</div>
{{- if .rows}}
<ul class="messages">
{{- range .rows}}
<li><a href="{{.url}}"{{if .isCurrent}} aria-current="true"{{end}}><strong>{{.subject}}</strong>
<span class="muted small">{{.to}}</span><time class="muted small">{{.time}}</time></a></li>
{{- end}}
{{- if or .newerUrl .olderUrl}}
<li class="pager">{{if .newerUrl}}<a href="{{.newerUrl}}">Newer</a>{{end}}{{if .olderUrl}}<a href="{{.olderUrl}}">Older</a>{{end}}</li>
{{- end}}
</ul>
{{- else if .query}}
<div class="empty"><strong>No message matches</strong></div>
{{- else}}
<div class="empty"><strong>No mail yet</strong><p>Messages appear here as they arrive. None is ever sent on.</p></div>
{{- end}}
</section>`;

const MESSAGE = `<section class="panel stack message">
<div class="panel-head"><h2>{{.subject}}</h2><form class="row" method="post" action="{{$.base}}/delete">
<input type="hidden" name="id" value="{{.id}}"><a class="button" href="{{$.base}}/source/{{.id}}" download="message.eml">Download</a>
<button class="button danger" data-confirm="Delete this message?">Delete</button></form></div>
<dl>{{range .fields}}<dt>{{.name}}</dt><dd>{{.value}}</dd>{{end}}
<dt>Received</dt><dd><time>{{.time}}</time></dd>
{{- if .files}}<dt>Files</dt><dd>{{range .files}}<p><a href="{{.url}}">{{.name}}</a> <span class="muted small">{{.size}}</span></p>{{end}}</dd>{{end}}</dl>
{{- if .defects}}<p class="banner">This message is malformed. {{.defects}}</p>{{end}}
<nav class="tabs" aria-label="Forms of the message">{{range .tabs}}<a href="{{.url}}"{{if .isCurrent}} aria-current="page"{{end}}>{{.name}}</a>{{end}}</nav>
{{- if .isHtml}}
<iframe title="The message" src="{{$.base}}/frame/{{.id}}" sandbox="allow-popups allow-popups-to-escape-sandbox"></iframe>
<p class="muted small">Scripts and remote images are blocked.</p>
{{- else}}
<pre class="value" tabindex="0">{{.text}}</pre>
{{- if .isCut}}<p class="muted small">This is only the beginning. The download has all of it.</p>{{end}}
{{- end}}
</section>`;

export const TEMPLATE = `<div class="page-head"><h1>Mail</h1>
<form class="row" role="search"><input class="field" type="search" name="q" value="{{.query}}" placeholder="to:ada" aria-label="Search">
<button class="button">Search</button></form></div>
{{- if .problem}}<p class="banner" role="alert">{{.problem}}</p>{{end}}
{{- if .done}}<p class="banner done" role="status">{{.done}}</p>{{end}}
<div class="inbox">${LIST}
<div id="message">{{with .message}}${MESSAGE}{{end}}</div></div>`;
