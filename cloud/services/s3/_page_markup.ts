/** The markup and the styles of the S3 page. */
import { copyTemplate } from "../../console/workspace.ts";

const CRUMBS = `<nav aria-label="Prefix"><ol class="crumbs">
{{- range .crumbs}}<li>{{if .href}}<a href="{{.href}}">{{.name}}</a>{{else}}<strong>{{.name}}</strong>{{end}}</li>{{end -}}
</ol></nav>`;

const TOOLS = `<div class="row s3-tools">
<form class="row" id="search" role="search" action="/s3"><input type="hidden" name="bucket" value="{{.bucket}}"><input type="hidden" name="prefix" value="{{.prefix}}">
<input class="field" type="search" name="search" value="{{.search}}" placeholder="Name starts with…" aria-label="Prefix to search for" autocomplete="off" autocapitalize="off"><button class="button">Search</button></form>
{{- if .bucket}}
<form class="row" method="post" action="{{.here}}"><input class="field" id="folder" name="folder" required aria-label="Name of a new folder" placeholder="New folder" autocomplete="off"><button class="button">Create folder</button></form>
<form class="row" method="post" action="{{.here}}" enctype="multipart/form-data"><input class="field" id="upload" type="file" name="file" multiple required aria-label="Files to upload"><button class="button primary">Upload</button></form>
{{- else}}
<form class="row" method="post" action="{{.here}}"><input class="field" id="create" name="create" required aria-label="Name of a new bucket" placeholder="New bucket" autocomplete="off" autocapitalize="off"><button class="button primary">Create bucket</button></form>
{{- end}}</div>`;

const ROWS = `<table id="entries">
<thead><tr><th scope="col">Name</th><th scope="col" class="num wide">Objects</th><th scope="col" class="num">Size</th><th scope="col" class="num wide">{{if .bucket}}Modified{{else}}Created{{end}}</th><th scope="col"><span class="sr">Actions</span></th></tr></thead>
<tbody>
{{- range .rows}}
<tr><td class="file"><a href="{{.href}}"><svg class="icon" viewBox="0 0 24 24" aria-hidden="true"><path d="{{.icon}}"/></svg><span>{{.name}}</span></a></td><td class="num muted wide">{{.count}}</td><td class="num muted">{{.size}}</td><td class="num muted wide">{{with .time}}<time>{{.}}</time>{{end}}</td>
<td class="num">{{if .download}}<a class="button plain wide" href="{{.download}}">Download<span class="sr"> {{.name}}</span></a>{{end}}
{{- if .id}}<button class="button plain" form="change" name="delete" value="{{.id}}{{with .seen}} {{.}}{{end}}" data-confirm="Delete {{.name}}?">Delete<span class="sr"> {{.name}}</span></button>{{end}}</td></tr>
{{- end}}
</tbody></table>`;

const LIST = `${CRUMBS}<section class="panel" aria-label="Objects">${TOOLS}
<div class="table-wrap">
{{- if .rows}}${ROWS}
{{- else if .search}}<div class="empty"><strong>No name here starts with “{{.search}}”</strong><p>The search is case-sensitive.</p></div>
{{- else if .bucket}}<div class="empty"><strong>No objects here</strong><p>Upload files above, or with any S3 client.</p></div>
{{- else}}<div class="empty"><strong>No buckets yet</strong><p>Create one above, or with any S3 client.</p></div>
{{- end}}</div>
{{- if or .first .next}}<p class="pager">{{with .first}}<a class="button" href="{{.}}">First page</a>{{end}}{{with .next}}<a class="button" id="next" href="{{.}}">Next page</a>{{end}}</p>{{end}}
</section>`;

/** An SVG runs no script in an `img`, and HTML is shown as its source. */
const PREVIEW = `<section class="panel" id="preview"><div class="panel-head"><h2>Preview</h2>
<p class="row"><a class="button" id="open" href="{{.source}}">Open</a><a class="button primary" href="{{.download}}">Download</a>
<button class="button danger" form="change" name="delete" value="{{.id}} {{.seen}}" data-confirm="Delete {{.name}}?">Delete</button></p></div>
{{- if eq .preview.kind "image"}}<img src="{{.source}}" alt="{{.name}}">
{{- else if eq .preview.kind "video"}}<video src="{{.source}}" controls preload="metadata"></video>
{{- else if eq .preview.kind "audio"}}<audio src="{{.source}}" controls preload="metadata"></audio>
{{- else if eq .preview.kind "text"}}<pre class="value" tabindex="0">
{{.preview.text}}</pre>{{with .preview.note}}<p class="muted small">{{.}}</p>{{end}}
{{- else}}<p class="empty">{{.preview.note}}</p>{{end}}
</section>`;

const SHARE = `<section class="panel stack" id="share"><h2>Signed link</h2>
<form class="row" method="post" action="#share"><select class="field" name="seconds" aria-label="Lifetime of the link">
{{- range .lifetimes}}<option value="{{.seconds}}" {{if .isChosen}}selected{{end}}>Valid for {{.label}}</option>{{end}}</select><button class="button">Create link</button></form>
{{- if .signedUrl}}${copyTemplate(".signedUrl")}{{end}}
<p class="muted small">Anyone who has the link and can reach the server can download this object.</p></section>`;

const DETAILS = `${CRUMBS}{{with .object}}<div class="split">${PREVIEW}<div class="stack">
<section class="panel stack" id="metadata">{{range .sections}}<h2>{{.title}}</h2><dl class="s3-facts">
{{- range .facts}}<dt>{{.name}}</dt><dd class="code">{{if .isTime}}<time>{{.value}}</time>{{else}}{{.value}}{{end}}</dd>{{end}}</dl>{{end}}</section>
${SHARE}</div></div>{{end}}`;

export const TEMPLATE: string = `<div class="page-head"><h1>S3</h1>
{{- if .endpoint}}<p class="muted small" id="login">{{if .accessKey}}Access key <span class="code">{{.accessKey}}</span>{{with .defaultSecret}}<span class="wide">, secret key <span class="code">{{.}}</span></span>{{end}}{{else}}Accepts any credentials{{end}}</p>
${copyTemplate(".endpoint")}{{end}}</div>
{{- if .problem}}<p class="banner" id="problem" role="alert">{{.problem}} <a href="{{.back}}">Back</a></p>
{{- else}}{{with .refusal}}<p class="banner" id="problem" role="alert">{{.}}</p>{{end}}{{if .object}}${DETAILS}{{else}}${LIST}{{end}}
<form id="change" method="post" action="{{.here}}" hidden></form>{{end}}`;

export const STYLE: string = `
.s3-tools { gap: 8px 20px; margin-bottom: 10px; }
.s3-tools form { flex: 1 1 260px; flex-wrap: nowrap; min-width: 0; }
#entries td { position: relative; height: 40px; padding-top: 3px; padding-bottom: 3px; }
#entries .file span { white-space: pre-wrap; }
#preview :is(img, video) { display: block; max-width: 100%; max-height: 70vh; margin: 0 auto; background: var(--raised); }
#preview audio { width: 100%; }
#preview .value { max-height: 65vh; }
#preview .value + p { margin-top: 8px; }
#share .copy { align-items: start; padding: 8px; border-radius: 8px; background: var(--raised); word-break: break-all; }
.s3-facts { display: grid; grid-template-columns: 7.5em minmax(0, 1fr); gap: 4px 12px; align-items: baseline; margin-top: -6px; font-size: 13px; white-space: pre-wrap; overflow-wrap: anywhere; }
.s3-facts dt { color: var(--muted); }
`;
