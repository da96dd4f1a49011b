/** The live view of what an application sends to a service. `browser/live_view.ts` fills it. */
import type { Activity } from "../../servers/common/activity.ts";
import type { ConsoleMount } from "../stack/service.ts";

/** The markup, for the page at `path`. */
export function liveTemplate(path: string): string {
  return `<section class="panel" id="traffic" data-live="${path}/live">
<div class="panel-head"><h2>What clients send</h2><form class="row">
<input class="field code" type="search" name="filter" placeholder="Filter" aria-label="Filter">
<label class="small"><input type="checkbox" name="errors"> Only errors</label>
<button class="button" type="button" name="pause" aria-pressed="false">Pause</button></form></div>
<div class="table-wrap"><table><thead><tr><th scope="col">Time</th><th scope="col" class="wide">Client</th><th scope="col">Request</th><th scope="col" class="num">Took</th></tr></thead><tbody></tbody></table>
<div class="empty"><strong>Nothing to show yet</strong><p>Requests appear here while this page is open.</p></div></div>
</section>`;
}

/** Registers the route that the view polls. */
export function mountLive(console: ConsoleMount, current: () => Activity | undefined): void {
  console.get("/live", (c) => {
    const entries = current()?.look(Number(c.query("after", "0"))) ?? [];
    return c.json(entries, 200, { "cache-control": "no-store" });
  });
}
