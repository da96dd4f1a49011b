/** The markup and styles of the sharded store's page. */
export const TEMPLATE: string = `
<p class="banner" role="alert" id="shard-problem" hidden></p>
<div class="stack" id="shard-page">
<section class="panel" aria-labelledby="space-title">
<div class="panel-head"><div class="row"><h2 id="space-title">Key space</h2><span class="badge" id="shard-summary" role="status"></span></div>
{{if .is.demonstration}}<div class="row"><button class="button primary" value="fill">Write 12 MB of samples</button><button class="button" value="clear">Delete samples</button><button class="button" value="add">Add a store</button></div>{{end}}</div>
<div id="shard-stores"></div>
<p class="shard-legend small muted"><span><i data-role="leader"></i>Leader</span><span><i data-role="follower"></i>Follower</span><span><i data-role="learner"></i>Catching up</span><span>Keys run from left to right.{{if .is.demonstration}} Stop a store, and its replicas move after five seconds.{{end}}</span></p>
</section>
<section class="panel" aria-labelledby="regions-title">
<h2 id="regions-title">Regions</h2>
<div class="table-wrap"><table><thead><tr><th scope="col">First key</th><th scope="col" class="num">Size</th><th scope="col" class="num">Leader</th><th scope="col" class="wide">Stores</th><th scope="col" class="wide">Move</th></tr></thead><tbody id="shard-regions"></tbody></table></div>
</section>
</div>
<template id="shard-store"><div class="shard-store"><div><h3></h3><span class="badge"></span><p class="small muted"></p></div><div class="shard-track" role="img"></div><button class="button"></button></div></template>
`;

export const STYLE: string = `
#shard-page .panel-head { flex-wrap: wrap; }
.shard-store { display: grid; grid-template-columns: 220px minmax(0, 1fr) 72px; gap: 8px 16px; align-items: center; padding: 12px 0; border-top: 1px solid var(--line); }
.shard-store h3 { display: inline; margin-right: 8px; font-size: inherit; }
.shard-track { display: flex; gap: 3px; height: 36px; overflow: hidden; }
.shard-track i, .shard-legend i { flex: 1 1 0; box-sizing: border-box; border: 1px solid transparent; border-radius: 4px; background: var(--raised); transition: background-color .4s, flex-grow .4s; }
#shard-page [data-role="leader"] { background: var(--accent); }
#shard-page [data-role="follower"] { background: var(--accent-soft); border-color: var(--accent); }
#shard-page [data-role="learner"] { background: var(--warn-soft); border: 1px dashed var(--warn); }
#shard-page [data-stopped="true"] [data-role]:not([data-role=""]) { background: var(--bad-soft); border-color: var(--bad); }
.shard-legend { display: flex; flex-wrap: wrap; gap: 6px 18px; padding-top: 12px; border-top: 1px solid var(--line); }
.shard-legend i { display: inline-block; width: 12px; height: 12px; margin-right: 6px; vertical-align: -1px; }
#shard-regions td:first-child { font-family: var(--mono); overflow-wrap: anywhere; }
@media (max-width: 700px) {
  .shard-store { grid-template-columns: minmax(0, 1fr) 72px; }
  .shard-track { grid-area: 2 / 1 / 3 / 3; }
}
@media (prefers-reduced-motion: reduce) { .shard-track i { transition: none; } }
`;
