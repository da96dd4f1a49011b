/** The files of the console's page, as a module: a package on JSR has no files beside its code. */

/** A panel with a table. A heading may begin with the classes of its column, as in `num wide:Memory`. */
function panel(id: string, title: string, empty: string, ...columns: string[]): string {
  const headings = columns.map((column) => {
    const [text, classes = ""] = column.split(":").reverse();
    return `<th scope="col" class="${classes}">${text}</th>`;
  });
  return `<section class="panel" id="${id}"><div class="panel-head"><h2>${title}</h2></div>
<p class="empty">${empty}</p>
<div class="table-wrap" tabindex="0" hidden><table><thead><tr>${
    headings.join("")
  }</tr></thead><tbody></tbody></table></div></section>`;
}

const PANELS = {
  apps: panel(
    "apps",
    "Applications",
    "Nothing is deployed yet.",
    "Name",
    "Ready",
    "num:Release",
    "num wide:Requests/s",
    "num wide:Errors/s",
    "num wide:p99",
    "wide:Domains",
  ),
  nodes: panel(
    "nodes",
    "Nodes",
    "",
    "Name",
    "State",
    "num:Replicas",
    "num wide:Reserved memory",
    "num wide:Reserved cores",
    "wide:Proxy",
    "Notes",
  ),
  replicas: panel(
    "replicas",
    "Replicas",
    "It has no replicas.",
    "Name",
    "State",
    "num wide:Release",
    "Node",
    "wide:Address",
    "num wide:Failures",
    "Reason",
  ),
  releases: panel(
    "releases",
    "Releases",
    "It has no releases.",
    "Release",
    "State",
    "wide:Created",
    "wide:Files",
    "Note",
  ),
  events: panel("events", "Events", "Nothing has happened yet.", "Time", "wide:Subject", "Event"),
};

export const PAGE: string = `<!DOCTYPE html>
<html lang="en">
<head>
<meta charset="utf-8">
<meta name="viewport" content="width=device-width, initial-scale=1">
<meta name="color-scheme" content="light dark">
<title>Cluster · groundwork</title>
<link rel="icon" href="icon.svg" type="image/svg+xml">
<link rel="stylesheet" href="style.css">
<script type="module" src="script.js"></script>
</head>
<body>
<header class="side">
<a class="brand" href="#"><img src="icon.svg" width="23" height="23" alt="">groundwork</a>
<button class="button menu" type="button" popovertarget="pages">Applications</button>
<nav class="nav" id="pages" popover aria-label="Pages"><ul></ul></nav>
<div class="tools"><span class="live" id="live" role="status" data-state="connecting">Connecting</span></div>
</header>
<main>
<p class="banner" id="banner" role="alert" hidden></p>
<div class="page-head"><h1>Cluster</h1></div>
<div class="stack" id="cluster" hidden>${PANELS.apps}${PANELS.nodes}</div>
<div class="stack" id="app" hidden>${PANELS.replicas}
<section class="panel"><div class="panel-head"><h2>Logs</h2><span class="muted small">Scroll up to pause</span></div>
<div class="value" id="log" tabindex="0" role="log" aria-label="Logs"></div></section>
${PANELS.releases}</div>
<div id="history" hidden>${PANELS.events}</div>
</main>
</body>
</html>
`;

export const PAGE_STYLE: string = `
.nav a { padding-left: 10px; overflow-wrap: anywhere; }
.panel-head { margin-bottom: 4px; }
td { vertical-align: top; }
td:first-child { white-space: nowrap; }
td:last-child { overflow-wrap: anywhere; white-space: pre-line; }
#log { height: 320px; }
#log span { color: var(--muted); }
`;

/** Text from the cluster reaches the page only as text nodes. */
