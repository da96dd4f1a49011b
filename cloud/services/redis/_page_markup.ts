/** The markup and the styles of the Redis page. Its script puts the tree in the place of the list of keys. */
import { liveTemplate } from "../../console/live_view.ts";
import { copyTemplate } from "../../console/workspace.ts";
import { ACTIVITY_TEMPLATE } from "./_activity.ts";
import { NEW_KEY_TEMPLATE } from "./_new_key.ts";
import { PUB_SUB_TEMPLATE } from "./_pub_sub.ts";
import { SLOW_LOG_TEMPLATE } from "./_slow_log.ts";
import { VALUE_TEMPLATE } from "./_value.ts";

const LIST = `<div id="list">
{{- if .keys}}
<table>
<thead><tr><th scope="col">Key</th><th scope="col">Type</th><th scope="col" class="num">Size</th><th scope="col" class="num">TTL</th></tr></thead>
<tbody id="keys">
{{- range .keys}}
<tr {{if .isCurrent}}aria-current="true"{{end}}><td class="code redis-key"><a href="{{.href}}">{{.name}}</a></td><td class="muted">{{.type}}</td><td class="num muted">{{.size}}</td><td class="num muted">{{.ttl}}</td></tr>
{{- end}}
</tbody>
</table>
{{- else}}
<div class="empty"><strong>No keys</strong><p>{{.nothing}}</p></div>
{{- end}}
{{if .pages}}<p class="row toolbar footer">{{if .first}}<a class="button" href="{{.first}}">First page</a>{{end}} {{if .next}}<a class="button" id="next" href="{{.next}}">Next page</a>{{end}}</p>{{end}}
</div>`;

const KEYS = `<section class="column redis-keys" aria-label="Keys">
<form class="row toolbar" method="get" action="/redis">
<input type="hidden" name="db" value="{{.db}}">{{if .isList}}<input type="hidden" name="view" value="list">{{end}}
<input class="field code" id="match" name="match" value="{{.match}}" placeholder="Pattern" title="Such as user:*" aria-label="Pattern of keys" autocomplete="off" spellcheck="false">
<button class="button" type="submit">Show</button><button class="button danger" type="button" id="delete-matching">Delete…</button>
<a class="button primary" id="add-key" href="{{.addLink}}#details">Add key</a>
</form>
{{- if not .isList}}<div class="row toolbar" id="tree-tools" hidden><span class="muted small" id="tree-count" role="status"></span>
<select class="field push" id="tree-order" aria-label="Order"><option value="name">By name</option><option value="size">By size</option><option value="ttl">By TTL</option></select>
<button class="button" type="button" id="tree-refresh">Refresh</button></div>{{end}}
<div class="redis-scroll">{{if not .isList}}<ul id="tree"></ul>{{end}}${LIST}</div>
</section>`;

const BANNERS = `{{if .problem}}<p class="banner" role="alert">{{.problem}}</p>{{end}}
{{- if .done}}<p class="banner done" role="status">{{.done}}</p>{{end}}`;

const DETAILS =
  `<div class="scrolls" id="details" role="region" aria-label="Details" tabindex="0">${BANNERS}
{{- if .newKey}}${NEW_KEY_TEMPLATE}
{{- else if .value}}{{template "redis value" .value}}
{{- else}}<div class="empty"><strong>Choose a key</strong><p>Its value appears here.</p></div>
{{- if .activity}}{{template "redis activity" .activity}}{{end}}{{end}}</div>`;

const COMMANDS = `<section class="redis-commands" aria-label="Commands">
<div class="code" id="log" role="log" aria-label="Replies" tabindex="0">
{{- if .reply}}<pre id="reply" aria-label="Reply">{{.reply}}</pre>{{end}}</div>
<form class="row toolbar footer" method="post" action="/redis?db={{.db}}"><span class="code muted" id="prompt">db{{.db}}&gt;</span>
<div class="editor"><textarea class="field code" id="command" name="command" rows="1" data-enter-runs data-complete="/redis/complete?db={{.db}}" placeholder="SET greeting hello" aria-label="A command, as in redis-cli" autocomplete="off" spellcheck="false" autocapitalize="off">{{.command}}</textarea></div>
<button class="button primary" type="submit">Run</button><button class="button danger" type="button" id="cancel" hidden>Cancel</button>
</form></section>`;

export const TEMPLATE: string = `${VALUE_TEMPLATE}${ACTIVITY_TEMPLATE}
<div class="workspace">
<div class="page-head">
<h1>Redis</h1>
<nav class="tabs" aria-label="Views">{{range .tabs}}<a href="{{.href}}"{{if .isCurrent}} aria-current="page"{{end}}>{{.title}}</a>{{end}}</nav>
{{- if .cli}}${copyTemplate(".cli")}{{end}}
</div>
<div class="row toolbar">
<nav class="tabs" id="databases" aria-label="Databases">{{range .databases}}<a href="{{.href}}"{{if .isCurrent}} aria-current="true"{{end}}>db{{.number}} ({{.keys}})</a>{{end}}</nav>
<dl class="facts push">{{range .tiles}}<div><dt>{{.label}}</dt><dd id="{{.id}}">{{.value}}</dd></div>{{end}}</dl></div>
{{- if .isLive}}<div class="scrolls" tabindex="0">${BANNERS}${liveTemplate("/redis")}</div>
{{- else if not .hasKeys}}<div class="scrolls" tabindex="0">${BANNERS}${PUB_SUB_TEMPLATE}${SLOW_LOG_TEMPLATE}</div>
{{- else}}<div class="columns">${KEYS}<div class="column">${DETAILS}${COMMANDS}</div></div>{{end}}
</div>`;

export const STYLE: string = `
.redis-keys { flex: 0 0 44%; border-right: 1px solid var(--line); }
.redis-scroll { position: relative; flex: 1; overflow: auto; }
.redis-key { overflow-wrap: anywhere; white-space: pre-wrap; width: 60%; }
.redis-cell { overflow-wrap: anywhere; white-space: pre-wrap; vertical-align: baseline; }
.redis-gap { margin-top: 14px; }
.redis-functions { display: grid; gap: 8px; overflow-wrap: anywhere; }
.redis-rename { border-top: 1px solid var(--line); padding-top: 14px; }
.redis-actions { justify-content: space-between; margin-top: 8px; }
.redis-actions form.row { flex: 1; }
#match, #details .row > .field { flex-basis: 100px; }
#details { background: var(--bg); scroll-margin-top: 56px; }
#elements td { padding-top: 2px; padding-bottom: 2px; vertical-align: middle; }
#tree-order { flex: none; }
#tree ul { margin-left: 19px; border-left: 1px solid var(--line); }
#tree .line { display: flex; align-items: center; }
#tree .line:hover { background: var(--raised); }
#tree .line:has([aria-current]) { background: var(--accent-soft); }
#tree .entry { display: flex; flex: 1; gap: 8px; align-items: center; min-width: 0; height: 28px; padding: 0 0 0 14px; border: 0; background: none; color: var(--text); font: 12.5px var(--mono); text-align: left; text-decoration: none; cursor: pointer; outline-offset: -2px; }
#tree .name { flex: 1; min-width: 0; overflow: hidden; text-overflow: ellipsis; white-space: pre; }
#tree .num { flex: none; min-width: 76px; color: var(--muted); font: 12px system-ui, sans-serif; }
#tree .badge { padding: 0 6px; font: 11px/18px system-ui, sans-serif; }
#tree a.entry { margin-right: 30px; }
#tree button.entry { font-weight: 600; }
#tree button.entry::before { content: "▸"; color: var(--muted); }
#tree button.entry[aria-expanded="true"]::before { content: "▾"; }
#tree .plain { width: 30px; min-height: 28px; padding: 0; }
#tree .remark { padding: 6px 14px; }
.redis-commands { border-top: 1px solid var(--line); }
#log { max-height: 28vh; padding: 8px 14px; overflow: auto; }
#log:empty { display: none; }
#log:empty + form { border-top: 0; }
#log pre { margin: 0 0 6px; font: inherit; white-space: pre-wrap; overflow-wrap: anywhere; }
#log p { color: var(--accent); overflow-wrap: anywhere; }
.redis-commands .editor { flex: 1 1 120px; }
.redis-commands .editor textarea { min-height: 30px; resize: none; }
.redis-commands .suggestions { top: auto; bottom: calc(100% + 4px); }
.redis-commands .history { display: none; }
@media (max-width: 860px) {
  .redis-keys { flex: none; border-right: 0; border-bottom: 1px solid var(--line); }
  .redis-scroll { flex: none; max-height: 45vh; }
  #tree .num { min-width: 56px; }
}`;
