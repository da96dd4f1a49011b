/** The markup and styles of the Raft page. The console's `browser/etcd.ts` fills in all that changes. */

const POSITIONS = [[180, 52], [62, 222], [298, 222]] as const;

/** A link for each direction, side by side. */
const LINKS = POSITIONS.flatMap(([x1, y1], from) =>
  POSITIONS.map(([x2, y2], to) => {
    if (from === to) return "";
    const shift = `translate(${(y2 - y1) / 45} ${(x1 - x2) / 45})`;
    return `<path class="raft-link" data-link="${from + 1}-${
      to + 1
    }" d="M${x1} ${y1}L${x2} ${y2}" transform="${shift}"/>`;
  })
).join("");

const DISCS = POSITIONS.map(([x, y], i) =>
  `<g class="raft-disc" id="disc-${
    i + 1
  }" transform="translate(${x} ${y})"><circle r="46"/><text y="-3" class="raft-name">Node ${
    i + 1
  }</text><text y="15"></text></g>`
).join("");

const nodeTemplate = (id: number): string =>
  `<form class="panel raft-node" id="node-${id}" method="post" action="/raft" aria-labelledby="title-${id}">
<input type="hidden" name="node" value="${id}">
<div class="panel-head"><div class="row"><h2 id="title-${id}">Node ${id}</h2><span class="badge" data-field="role"></span></div>
<div class="row"><button class="button" name="action" value="partition">Partition</button><button class="button" name="action" value="restart">Restart</button><button class="button danger" name="action" value="stop">Stop</button></div></div>
<dl><div><dt>Term</dt><dd data-field="term"></dd></div><div><dt>Last index</dt><dd data-field="lastIndex"></dd></div><div><dt>Committed</dt><dd data-field="commit"></dd></div><div><dt>Applied</dt><dd data-field="applied"></dd></div></dl>
</form>`;

export const TEMPLATE: string = `
<p class="banner" role="alert" id="raft-problem" hidden></p>
<div class="grid two">
<section class="panel" aria-labelledby="cluster-title">
<div class="panel-head"><h2 id="cluster-title">Cluster</h2><span class="badge" id="raft-summary" role="status"></span></div>
<svg class="raft-drawing" viewBox="0 0 360 274" aria-hidden="true">${LINKS}${DISCS}</svg>
<dl class="facts raft-messages" aria-label="Messages sent">
<div><dt>Heartbeats</dt><dd data-kinds="MsgHeartbeat"></dd></div>
<div><dt>Appends</dt><dd data-kinds="MsgApp"></dd></div>
<div><dt>Vote requests</dt><dd data-kinds="MsgPreVote MsgVote"></dd></div>
<div><dt>Snapshots</dt><dd data-kinds="MsgSnap"></dd></div>
</dl>
</section>
<div class="stack">
${[1, 2, 3].map(nodeTemplate).join("")}
</div>
</div>
<section class="panel raft-store" aria-labelledby="watch-title">
<div class="panel-head"><h2 id="watch-title">Watch</h2><span class="muted small">Newest first</span></div>
{{- if .is.demonstration}}<form class="row" id="raft-write" method="post" action="/raft"><input class="field code" name="key" placeholder="Key" aria-label="Key" required autocomplete="off"><input class="field code" name="value" placeholder="Value" aria-label="Value" autocomplete="off"><button class="button primary" name="action" value="put">Put</button><button class="button" name="action" value="delete">Delete</button></form>{{end}}
<div class="table-wrap"><table><thead><tr><th scope="col" class="when">Revision</th><th scope="col" class="method">Event</th><th scope="col" class="raft-text">Key</th><th scope="col" class="raft-text">Value</th></tr></thead><tbody id="raft-events"></tbody></table><p class="empty">Changes appear here as they are committed.</p></div>
</section>
`;

export const STYLE: string = `
.raft-drawing { display: block; width: 100%; max-width: 390px; margin: 0 auto 16px; }
.raft-link { stroke: var(--line); stroke-width: 1.5; stroke-linecap: round; }
.raft-link[data-state="busy"] { stroke: var(--accent); stroke-width: 4; stroke-dasharray: 0 16; }
.raft-link[data-state="cut"] { stroke: var(--bad); stroke-dasharray: 3 7; opacity: .5; }
@media (prefers-reduced-motion: no-preference) { .raft-link[data-state="busy"] { animation: raft-flow .5s linear infinite; } }
@keyframes raft-flow { to { stroke-dashoffset: -16; } }
.raft-disc circle { fill: var(--raised); stroke: var(--line-strong); stroke-width: 1.5; }
.raft-disc[data-tone="ok"] circle { fill: var(--ok-soft); stroke: var(--ok); stroke-width: 2.5; }
.raft-disc[data-tone="warn"] circle { fill: var(--warn-soft); stroke: var(--warn); }
.raft-disc[data-tone="bad"] circle { fill: var(--bad-soft); stroke: var(--bad); }
.raft-disc text { text-anchor: middle; font-size: 11px; fill: var(--muted); }
.raft-disc .raft-name { font-size: 14px; font-weight: 620; fill: var(--text); }
.raft-messages { justify-content: center; font-variant-numeric: tabular-nums; }
.raft-node dl { display: grid; grid-template-columns: repeat(4, 1fr); gap: 8px; }
.raft-node dt { color: var(--muted); font-size: 12.5px; white-space: nowrap; }
.raft-node dd { font-size: 17px; font-weight: 600; font-variant-numeric: tabular-nums; min-height: 1.5em; }
.raft-node :disabled { opacity: .45; pointer-events: none; }
.raft-store table:has(td) + .empty { display: none; }
td.raft-text { width: 40%; max-width: 0; overflow: hidden; text-overflow: ellipsis; white-space: nowrap; font: 12.5px/1.7 var(--mono); }
#raft-write { margin-bottom: 10px; }
`;
