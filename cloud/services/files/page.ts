/** The console's page for the files of the file host. */
import { join } from "@std/path";
import { type Context, HttpError, type Listing, staticFiles } from "../../../web/mod.ts";
import type { ConsolePage } from "../../stack/service.ts";
import { SANDBOX_POLICY, serveModule } from "../../console/assets.ts";
import { formatSize, formatTime } from "../../console/format.ts";
import { changeFolder, markOfEntry, saveUploads } from "./_upload.ts";
import { FILES } from "./definition.ts";

const TEMPLATE = `
<div class="page-head">
<h1>Files</h1>
<p class="muted small">{{if .endpoint}}Also at <a class="code" href="{{.endpoint}}">{{.endpoint}}</a>{{end}}</p>
</div>
{{if .problem}}<p class="banner" role="alert">{{.problem}} <a href="{{.back}}">Back</a></p>{{else}}
<section class="panel" aria-label="Folder">
<div class="panel-head">
<nav aria-label="Folder"><ol class="crumbs">
{{- range .crumbs}}<li>{{if .href}}<a href="{{.href}}">{{.name}}</a>{{else}}<strong>{{.name}}</strong>{{end}}</li>{{end -}}
</ol></nav>
<p class="muted small">{{.count}}</p>
</div>
<div class="table-wrap">
{{- if .entries}}
<table>
<thead><tr><th scope="col">Name</th><th scope="col" class="num">Size</th><th scope="col" class="num wide">Modified</th><th scope="col"><span class="sr">Delete</span></th></tr></thead>
<tbody>
{{- range .entries}}
<tr><td class="file"><a href="{{.href}}">
{{- if .isDirectory}}<svg class="icon" viewBox="0 0 24 24" role="img" aria-label="Folder"><path d="M3 6.500A1.500 1.500 0 0 1 4.500 5h4.300l2 2.500h8.700A1.500 1.500 0 0 1 21 9v8.500a1.500 1.500 0 0 1-1.500 1.500h-15A1.500 1.500 0 0 1 3 17.500z"/></svg>
{{- else}}<svg class="icon" viewBox="0 0 24 24" role="img" aria-label="File"><path d="M6 3h8l5 5v12.500a.5.5 0 0 1-.5.500h-12a.5.500 0 0 1-.5-.500z"/><path d="M14 3v5h5"/></svg>
{{- end}}<span>{{.name}}</span></a></td><td class="num muted">{{.size}}</td><td class="num muted wide">{{with .modified}}<time>{{.}}</time>{{end}}</td>
<td class="num">{{if ne .name ".."}}<button class="button plain" form="change" formaction="?seen={{.seen}}" name="delete" value="{{.name}}" data-confirm="Delete {{if .isDirectory}}the folder {{.name}} and all that is in it{{else}}{{.name}}{{end}}?">Delete<span class="sr"> {{.name}}</span></button>{{end}}</td></tr>
{{- end}}
</tbody>
</table>
{{- else}}
<div class="empty"><strong>This folder is empty</strong><p>Upload files here, or put them into <span class="code">{{.folder}}</span>.</p></div>
{{- end}}
</div>
<form class="row upload" method="post" enctype="multipart/form-data">
<input class="field" id="upload" type="file" name="file" multiple required aria-label="Files to upload">
<button class="button primary" type="submit">Upload</button>
</form>
<form class="row upload" method="post"><input class="field" id="folder" name="folder" required aria-label="Name of a new folder" placeholder="Name of a new folder" autocomplete="off"><button class="button">Make folder</button></form>
<form id="change" method="post" hidden></form>
</section>{{end}}
`;

/** The page `/files` over `folder`; `endpoint` is where else the files are, once that is known. */
export function filesPage(
  folder: () => string,
  endpoint: () => string | undefined,
): ConsolePage {
  const { path } = FILES.page;
  return {
    ...FILES.page,
    mount(console) {
      console.template(TEMPLATE);
      const scripts = [serveModule(console, "upload")];
      const answer = (c: Context): Promise<Response> =>
        staticFiles({
          root: folder(),
          prefix: path,
          index: false,
          headers: { "content-security-policy": SANDBOX_POLICY },
          listing: (listing) => {
            const data = describeFolder(listing, folder());
            const title = listing.segments.at(-1) ?? "Files";
            return console.render(c, { ...data, endpoint: endpoint() }, { title, scripts });
          },
        })(c.lazyReq);
      // Through `handle`, since an upload is larger than a form may be.
      const respond = async (request: Request, c: Context): Promise<Response> => {
        if (request.method !== "POST") return await answer(c);
        const { pathname } = new URL(request.url);
        const isUpload = request.headers.get("content-type")?.startsWith("multipart/");
        await (isUpload ? saveUploads : changeFolder)(
          request,
          folder(),
          pathname.slice(path.length),
        );
        return c.redirect(pathname, 303);
      };
      // A person gets a page where a program gets the plain error.
      const explain = async (request: Request, c: Context): Promise<Response> => {
        if (!request.headers.get("accept")?.includes("text/html")) return await respond(request, c);
        try {
          const response = await respond(request, c);
          if (response.status !== 404) return response;
          throw new HttpError(404, "There is no such file or folder.");
        } catch (error) {
          if (!(error instanceof HttpError)) throw error;
          const back = error.status === 404 ? `${path}/` : "./";
          return console.render(c, { problem: error.message, back }, { status: error.status });
        }
      };
      console.handle("/", explain);
      console.handle("/*", explain);
    },
  };
}

function describeFolder(
  { segments, entries, truncated }: Listing,
  folder: string,
): Record<string, unknown> {
  const names = ["files", ...segments];
  const rows = entries.map((entry) => ({
    name: entry.name,
    seen: markOfEntry(join(folder, ...segments, entry.name)),
    isDirectory: entry.isDirectory,
    href: `./${encodeURIComponent(entry.name)}${entry.isDirectory ? "/" : ""}`,
    size: entry.isDirectory ? "" : formatSize(entry.sizeBytes),
    modified: entry.mtimeMs === undefined ? "" : formatTime(entry.mtimeMs),
  }));
  if (segments.length > 0) {
    rows.unshift({ name: "..", seen: "", isDirectory: true, href: "../", size: "", modified: "" });
  }
  const count = entries.length === 1 ? "1 entry" : `${entries.length} entries`;
  return {
    folder: [folder, ...segments].join("/"),
    crumbs: names.map((name, index) => ({
      name,
      href: index === names.length - 1 ? "" : "../".repeat(names.length - 1 - index),
    })),
    count: truncated ? `the first ${count}` : entries.length === 0 ? "" : count,
    entries: rows,
  };
}
