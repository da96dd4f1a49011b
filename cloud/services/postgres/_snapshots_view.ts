/** The console's tab for snapshots. */
import { messageOf } from "../../../_internal/message_of.ts";
import type { TableChange } from "../../../servers/postgres/internal.ts";
import type { ExtraView } from "../../console/database_page.ts";
import { formatSize } from "../../console/format.ts";
import { checkSeen, markOf } from "../../console/marks.ts";
import type { SnapshotRequest, WithSnapshots } from "../../stack/snapshots.ts";

const ACTIONS = ["save", "restore", "delete"] as const;

const LIST = `<section class="panel" id="snapshots">
<div class="panel-head"><h2>Snapshots</h2>
<form class="row" method="post" action="{{$.path}}/snapshots?view=snapshots">
<input class="field" name="name" required maxlength="200" placeholder="before-migration" aria-label="Name of the snapshot" autocomplete="off">
<button class="button primary" name="do" value="save">Save the present state</button></form></div>
{{- if .snapshots}}<div class="table-wrap" tabindex="0"><table>
<thead><tr><th>Name</th><th>Saved</th><th class="num wide">Size</th><th>Actions</th></tr></thead><tbody>
{{- range .snapshots}}<tr>
<td><a href="{{$.path}}?view=snapshots&amp;since={{.name}}"{{if .isCompared}} aria-current="true"{{end}}>{{.name}}</a></td>
<td class="muted"><time datetime="{{.savedAt}}">{{.saved}}</time></td><td class="num wide">{{.size}}</td>
<td><form class="row" method="post" action="{{$.path}}/snapshots?view=snapshots">
<input type="hidden" name="name" value="{{.name}}"><input type="hidden" name="seen" value="{{.seen}}">
<button class="button" name="do" value="restore" data-confirm="Return all databases to {{.name}}? Clients are disconnected.">Restore</button>
<button class="button plain" name="do" value="replace" data-confirm="Replace {{.name}} by the present state?">Replace</button>
<button class="button plain danger" name="do" value="delete" data-confirm="Delete the snapshot {{.name}}?">Delete</button>
</form></td></tr>{{end}}</tbody></table></div>
{{- else}}<p class="empty">A snapshot keeps all databases of this server, so that you can return to them: before a migration, or for each branch.</p>{{end}}
</section>`;

const CHANGES = `{{with .compared}}<section class="panel" id="changes">
<h2>Changed since {{.name}}</h2>
{{- if .problem}}<p class="banner" role="alert">{{.problem}}</p>
{{- else if .changes}}<div class="table-wrap" tabindex="0"><table>
<thead><tr><th class="wide">Database</th><th>Table</th><th class="num">Inserted</th><th class="num">Updated</th><th class="num">Deleted</th></tr></thead><tbody>
{{- range .changes}}<tr><td class="wide muted">{{.database}}</td>
<td>{{.table}}{{if .tone}} <span class="badge" data-tone="{{.tone}}">{{.definition}}</span>{{end}}</td>
{{- range .counts}}<td class="num{{if eq . "0"}} muted{{end}}">{{.}}</td>{{end}}</tr>{{end}}</tbody></table></div>
{{- else}}<p class="empty">No table has changed.</p>{{end}}
</section>{{end}}`;

const TONES = { created: "ok", altered: "warn", dropped: "bad", same: "" } as const;

function describeChange(change: TableChange): object {
  const { database, schema, table, definition, inserted, updated, deleted } = change;
  return {
    database,
    table: schema === "public" ? table : `${schema}.${table}`,
    definition,
    tone: TONES[definition],
    counts: [inserted, updated, deleted].map((count) => count.toLocaleString("en-US")),
  };
}

/** A snapshot that cannot be read must not hide the list, in which it can be deleted. */
async function compareWith(service: WithSnapshots, name: string): Promise<object> {
  try {
    const { changes } = await service.snapshot({ action: "diff", name });
    return { name, changes: changes!.map(describeChange) };
  } catch (error) {
    return { name, problem: messageOf(error) };
  }
}

function requestOf(form: FormData): SnapshotRequest {
  const name = String(form.get("name") ?? "").trim();
  if (form.get("do") === "replace") return { action: "save", name, replace: true };
  const action = ACTIONS.find((action) => action === form.get("do"));
  if (action === undefined) throw new Error("The form names no action.");
  return { action, name };
}

export function snapshotsView(service: WithSnapshots): ExtraView {
  return {
    title: "Snapshots",
    template: `<div class="stack">${LIST}${CHANGES}</div>`,
    async describe(c) {
      const { snapshots = [] } = await service.snapshot({ action: "list" });
      const compared = c.query("since") ?? snapshots[0]?.name;
      return {
        snapshots: snapshots.map(({ name, savedAt, sizeBytes }) => ({
          name,
          savedAt,
          seen: markOf(savedAt),
          saved: new Date(savedAt).toISOString().slice(0, 19).replace("T", " "),
          size: formatSize(sizeBytes),
          isCompared: name === compared,
        })),
        compared: compared && await compareWith(service, compared),
      };
    },
    mount(console, show) {
      console.post("/snapshots", async (c) => {
        try {
          const form = await c.lazyReq.formData();
          const { snapshots = [] } = await service.snapshot({ action: "list" });
          const chosen = snapshots.find(({ name }) => name === form.get("name"));
          checkSeen(form.get("seen"), markOf(chosen?.savedAt), "The snapshot");

          const { done, note = [] } = await service.snapshot(requestOf(form));
          const search = new URLSearchParams({
            view: "snapshots",
            done: [done!, note].flat().join(" "),
          });
          return c.redirect(`${console.path}?${search}`, 303);
        } catch (error) {
          return await show(c, { problem: messageOf(error) });
        }
      });
    },
  };
}
