/** The script of Redis' page. */
import { byId, keepPolling, setText } from "./dom.ts";
import { startEditor } from "./editor.ts";

if (byId<HTMLTextAreaElement>("command")) {
  startEditor(byId<HTMLTextAreaElement>("command"));
  byId<HTMLTextAreaElement>("command").form!.addEventListener("submit", (event) => {
    const flush = /^\s*["']?flush(all|db)\b/i.exec(byId<HTMLTextAreaElement>("command").value)?.[1]
      ?.toLowerCase();
    if (
      flush &&
      !confirm("Delete every key of " + (flush === "all" ? "all databases?" : "this database?"))
    ) event.preventDefault();
  });
}
if (document.getElementById("redis-ops")) {
  keepPolling(1000, async () => {
    for (const { id, value } of await (await fetch("/redis/stats")).json()) {
      if (byId(id)) setText(byId(id), value);
    }
  });
}
