import { GRID_STYLE } from "./_grid_markup.ts";
import { WORKSPACE_STYLE } from "./workspace.ts";

/** The colours of series are turns of the first one, and so follow the theme. */
const HUES = Array.from({ length: 10 }, (_, index) => {
  const lightness = `calc(l + ${index % 2 * 0.08})`;
  const hue = `calc(h + ${index * 108 % 360})`;
  return `.c${index} { --color: oklch(from var(--series-1) ${lightness} 0.15 ${hue}); }`;
});

/**
 * The style sheet of the console, as a module: a package on JSR has no files beside its code.
 *
 * Each page starts with a `.page-head`: its `h1`, then any `.tabs`, and a note or a `.copy`.
 *
 * Classes for pages: `.panel` (a card; `h2` is its title, `.panel-head` a row with controls on the
 * right), `.grid` (cards beside each other where there is room), `.split` (a wide and a narrow column),
 * `.stack` (cards below each other), `.table-wrap` around a `table`, `.tiles` for a row of figures,
 * `.num` for right-aligned figures, `.muted`, `.small`, `.code` for addresses and commands, `.copy`
 * around a text with a button that copies it, `.button` (`.primary`, `.plain`, `.danger`), `.field` for
 * inputs, `.form` for labels above fields, `.row` for controls beside each other, `.value` for a text to
 * read, `.tabs` for links to views, `.empty` for what there is nothing of yet, `.badge` with `data-tone`
 * `ok`, `warn`, `bad` or `off`, `.wide` for columns that a phone leaves out. Colours are the custom
 * properties below, pairs of which have a contrast of 4.5 at least; never name a colour elsewhere.
 */
export const STYLE: string = `
:root {
  color-scheme: light dark;
  --bg: #f7f8f9; --panel: #ffffff; --raised: #f1f3f5; --line: #e4e7eb; --line-strong: #c3cad3;
  --text: #161b22; --muted: #57606d; --accent: #0a6a60; --accent-soft: #e0f2ef; --focus: #0a6a60;
  --ok: #0c6b3d; --ok-soft: #e0f3e8; --warn: #85500a; --warn-soft: #fbf0db;
  --bad: #ad2020; --bad-soft: #fce8e7; --off: #57606d; --off-soft: #eceff2;
  --series-1: #0b7a6e; --series-2: #935a06; --series-3: #b32a59;
  --shadow: 0 1px 2px rgb(16 24 40 / 4%); --lift: 0 8px 28px rgb(16 24 40 / 14%);
  --radius: 10px; --mono: ui-monospace, "SF Mono", "Cascadia Mono", Menlo, Consolas, monospace;
}
@media (prefers-color-scheme: dark) {
  :root:not([data-theme="light"]) {
    --bg: #0c0f13; --panel: #13171d; --raised: #1a1f27; --line: #232931; --line-strong: #3b434f;
    --text: #e7eaee; --muted: #9aa4b2; --accent: #58d3c2; --accent-soft: #12302d; --focus: #58d3c2;
    --ok: #5bd392; --ok-soft: #12301f; --warn: #e8b462; --warn-soft: #33270f;
    --bad: #f6918c; --bad-soft: #3a1b1b; --off: #9aa4b2; --off-soft: #222831;
    --series-1: #58d3c2; --series-2: #e8b462; --series-3: #f383a8;
    --shadow: none; --lift: 0 8px 28px rgb(0 0 0 / 55%);
  }
}
:root[data-theme="light"] { color-scheme: light; }
:root[data-theme="dark"] {
  color-scheme: dark;
  --bg: #0c0f13; --panel: #13171d; --raised: #1a1f27; --line: #232931; --line-strong: #3b434f;
  --text: #e7eaee; --muted: #9aa4b2; --accent: #58d3c2; --accent-soft: #12302d; --focus: #58d3c2;
  --ok: #5bd392; --ok-soft: #12301f; --warn: #e8b462; --warn-soft: #33270f;
  --bad: #f6918c; --bad-soft: #3a1b1b; --off: #9aa4b2; --off-soft: #222831;
  --series-1: #58d3c2; --series-2: #e8b462; --series-3: #f383a8;
  --shadow: none; --lift: 0 8px 28px rgb(0 0 0 / 55%);
}
*, *::before, *::after { box-sizing: border-box; }
html { -webkit-text-size-adjust: 100%; }
body {
  margin: 0; background: var(--bg); color: var(--text);
  font: 14.5px/1.5 system-ui, -apple-system, "Segoe UI", Roboto, "Helvetica Neue", sans-serif;
  -webkit-font-smoothing: antialiased;
  display: grid; grid-template-columns: 216px minmax(0, 1fr); align-items: start;
}
h1, h2, h3, h4, p, ul, ol, dl, dd { margin: 0; padding: 0; }
ul, ol { list-style: none; }
a { color: var(--accent); text-underline-offset: 3px; text-decoration-thickness: 1px; }
:focus-visible { outline: 2px solid var(--focus); outline-offset: 2px; border-radius: 6px; }
[hidden] { display: none !important; }
[id] { scroll-margin-top: 24px; }
.sr { position: absolute; width: 1px; height: 1px; overflow: hidden; clip-path: inset(50%); white-space: nowrap; }
.skip { position: absolute; left: 12px; top: -60px; z-index: 10; padding: 8px 14px; background: var(--panel); border: 1px solid var(--line-strong); border-radius: 8px; }
.skip:focus { top: 10px; }
.icon { width: 18px; height: 18px; flex: none; fill: none; stroke: currentColor; stroke-width: 1.7; stroke-linecap: round; stroke-linejoin: round; }

.side { position: sticky; top: 0; height: 100vh; display: flex; flex-direction: column; gap: 20px; padding: 22px 12px 16px; border-right: 1px solid var(--line); background: var(--panel); }
.brand { display: inline-flex; align-items: center; gap: 9px; padding: 0 10px; color: var(--text); font-weight: 650; font-size: 16px; letter-spacing: -.015em; text-decoration: none; }
.brand svg { width: 23px; height: 23px; color: var(--accent); }
.button.menu { display: none; }
.nav { display: flex; flex-direction: column; position: static; flex: 1; width: auto; margin: 0; padding: 0; border: 0; color: inherit; background: none; overflow-y: auto; }
.nav ul { display: grid; gap: 2px; }
.nav ul:last-of-type { margin-bottom: 12px; }
.nav p { margin: 14px 0 4px; padding: 0 10px; font-size: 12px; font-weight: 600; color: var(--muted); }
.nav li { position: relative; }
.nav li .icon { position: absolute; left: 10px; top: calc(50% - 9px); pointer-events: none; color: var(--muted); }
.nav [aria-current] + .icon { color: var(--accent); }
.nav a { display: block; padding: 7px 10px 7px 38px; border-radius: 8px; color: var(--muted); text-decoration: none; font-weight: 500; }
.nav a:hover { color: var(--text); background: var(--raised); }
.nav a[aria-current] { color: var(--accent); background: var(--accent-soft); font-weight: 600; }
.tools { display: flex; align-items: center; justify-content: space-between; gap: 8px; padding-left: 10px; }
.live { display: inline-flex; align-items: center; gap: 8px; font-size: 13px; color: var(--off); white-space: nowrap; }
.live::before { content: ""; width: 8px; height: 8px; border-radius: 50%; background: currentColor; }
.live[data-state="live"] { color: var(--ok); }
.live[data-state="reconnecting"] { color: var(--warn); }
.live[data-state="offline"] { color: var(--bad); }

main { width: 100%; padding: 0 14px 40px; display: grid; gap: 14px; grid-template-columns: minmax(0, 1fr); }
main > * { min-width: 0; max-width: 1440px; }
main > .page-head { max-width: none; margin: 0 -14px; }
#banner { max-width: none; margin: 0 -14px -14px; border-radius: 0; }
.page-head { display: flex; flex: none; flex-wrap: wrap; align-items: center; gap: 4px 16px; min-height: 48px; padding: 7px 14px; border-bottom: 1px solid var(--line); background: var(--panel); }
.page-head h1 { font-size: 16px; font-weight: 650; letter-spacing: -.02em; line-height: 32px; overflow-wrap: anywhere; }
.page-head > p { overflow-wrap: anywhere; }
.page-head > :is(.row, .button, .legend) { flex-wrap: nowrap; margin-left: auto; }
.page-head .copy { position: relative; flex: 1 1 60px; justify-content: end; color: var(--muted); }
.page-head .copy code { overflow: hidden; text-overflow: ellipsis; white-space: nowrap; }
.muted { color: var(--muted); }
.small { font-size: 13px; }
.num { text-align: right; font-variant-numeric: tabular-nums; white-space: nowrap; }
.code { font-family: var(--mono); font-size: 12.5px; }
.banner { display: flex; align-items: center; gap: 10px; padding: 10px 14px; border-radius: var(--radius); background: var(--warn-soft); color: var(--warn); font-weight: 500; overflow-wrap: anywhere; }
.banner::before { content: "!"; display: grid; place-items: center; flex: none; width: 19px; height: 19px; border-radius: 50%; background: var(--warn); color: var(--panel); font-size: 12.5px; font-weight: 700; }
/* A page's own report that its service is down would repeat the banner with the Start button. */
main:has(#stopped) .banner:not(#stopped, #banner) { display: none; }
.banner.done { background: var(--ok-soft); color: var(--ok); }
.banner.done::before { content: "✓"; background: var(--ok); }

.panel { background: var(--panel); border: 1px solid var(--line); border-radius: var(--radius); box-shadow: var(--shadow); padding: 16px 18px; min-width: 0; }
.panel h2, .section-title { font-size: 14.5px; font-weight: 620; letter-spacing: -.005em; overflow-wrap: anywhere; }
.panel-head { display: flex; flex-wrap: wrap; align-items: center; justify-content: space-between; gap: 8px 16px; margin-bottom: 12px; min-height: 32px; }
.grid { display: grid; gap: 16px; grid-template-columns: repeat(auto-fit, minmax(min(100%, 330px), 1fr)); }
.grid.two { grid-template-columns: repeat(auto-fit, minmax(min(100%, 420px), 1fr)); }
.split { display: grid; gap: 16px; grid-template-columns: minmax(0, 1.6fr) minmax(0, 1fr); align-items: start; }
.stack { display: grid; gap: 14px; grid-template-columns: minmax(0, 1fr); }
.row { display: flex; flex-wrap: wrap; align-items: center; gap: 8px; }
.row > .field { flex: 1 1 150px; width: auto; min-width: 0; }

.tiles { display: grid; grid-template-columns: repeat(5, 1fr); padding: 0; overflow: hidden; }
.tile { padding: 14px 18px; border-left: 1px solid var(--line); display: flex; flex-direction: column-reverse; justify-content: flex-end; min-width: 0; }
.tile:first-child { border-left: 0; }
.tile dt { color: var(--muted); font-size: 13px; }
.tile dd { font-size: 23px; line-height: 1.3; font-weight: 620; letter-spacing: -.02em; font-variant-numeric: tabular-nums; white-space: nowrap; }
.tile dd small { font-size: 13.5px; font-weight: 500; letter-spacing: 0; color: var(--muted); margin-left: 3px; }

.upload { margin-top: 18px; }
.panel.services { padding-top: 2px; padding-bottom: 2px; }
.service { display: grid; gap: 4px 20px; grid-template-columns: minmax(0, 2fr) minmax(0, 3fr) 150px; align-items: center; padding: 10px 0; }
.services > * + * { border-top: 1px solid var(--line); }
.service h2 .code { margin-left: 4px; font-weight: 400; }
.service h2 a { color: inherit; text-decoration: none; }
.service h2 a:hover { text-decoration: underline; }
.service form { flex-wrap: nowrap; justify-content: space-between; }
.service > p { grid-column: 1 / -1; }
.service code { overflow: hidden; text-overflow: ellipsis; white-space: nowrap; }
#demos { padding: 10px 0; }
.copy { grid-column: 1 / -1; }
.copy { display: flex; align-items: center; gap: 4px; min-width: 0; max-width: 100%; }
.copy code { min-width: 0; overflow-wrap: anywhere; font-family: var(--mono); font-size: 12.5px; }
.copy .button { flex: none; min-height: 26px; padding: 2px 6px; }
.badge { display: inline-flex; align-items: center; gap: 6px; padding: 1px 8px; border-radius: 6px; font-size: 12.5px; font-weight: 560; background: var(--off-soft); color: var(--off); white-space: nowrap; }
.badge[data-tone="ok"] { background: var(--ok-soft); color: var(--ok); }
.badge[data-tone="warn"] { background: var(--warn-soft); color: var(--warn); }
.badge[data-tone="bad"] { background: var(--bad-soft); color: var(--bad); }

.button { appearance: none; font: inherit; font-size: 13px; font-weight: 550; color: var(--text); background: var(--panel); border: 1px solid var(--line-strong); border-radius: 8px; padding: 4px 12px; cursor: pointer; text-decoration: none; display: inline-flex; align-items: center; justify-content: center; gap: 6px; min-height: 32px; white-space: nowrap; }
.button:hover { background: var(--raised); }
.button[aria-disabled="true"] { cursor: progress; }
.button.plain { border-color: transparent; background: none; color: var(--muted); padding: 4px 8px; }
.button.plain:hover { color: var(--text); background: color-mix(in srgb, var(--text) 7%, transparent); }
.button.primary { background: var(--accent); border-color: var(--accent); color: var(--panel); }
.button.primary:hover { background: color-mix(in srgb, var(--accent) 88%, var(--text)); }
.button.fold { display: none; }
.button.danger { color: var(--bad); }
.button.danger:hover { background: var(--bad-soft); border-color: var(--bad); }
.field { font: inherit; color: var(--text); background: var(--panel); border: 1px solid var(--line-strong); border-radius: 8px; padding: 5px 10px; min-height: 32px; width: 100%; }
.field.code { font-family: var(--mono); font-size: 13px; }
.field::placeholder { color: var(--muted); opacity: 1; }
.field[type="file"] { padding: 0 10px 0 0; font-size: 13px; color: var(--muted); cursor: pointer; }
.field::file-selector-button { height: 30px; margin-right: 10px; padding: 0 12px; border: 0; border-right: 1px solid var(--line-strong); background: var(--raised); color: var(--text); font: inherit; font-weight: 550; cursor: inherit; }
input.field { text-overflow: ellipsis; }
textarea.field { resize: vertical; line-height: 1.5; }
.form { display: grid; gap: 12px; }
.form label { display: grid; gap: 4px; font-size: 13px; color: var(--muted); }
.value { font: 13px/1.55 var(--mono); white-space: pre-wrap; overflow-wrap: anywhere; max-height: 420px; overflow: auto; margin: 0; padding: 12px; background: var(--raised); border-radius: 8px; }
.facts { display: flex; flex-wrap: wrap; gap: 4px 18px; font-size: 13px; }
.facts div { display: flex; gap: 6px; }
.facts dt { color: var(--muted); }
.tabs { display: flex; flex-wrap: wrap; gap: 2px; }
.tabs a, .tabs button { appearance: none; border: 0; background: none; font: inherit; font-size: 13.5px; font-weight: 550; color: var(--muted); padding: 5px 10px; border-radius: 8px; cursor: pointer; text-decoration: none; }
.tabs a:hover, .tabs button:hover { color: var(--text); background: var(--raised); }
.tabs [aria-current], .tabs [aria-selected="true"] { color: var(--text); background: var(--raised); }
details > summary { cursor: pointer; font-size: 13px; font-weight: 550; color: var(--muted); }
details[open] > summary { margin-bottom: 12px; }

.chart { position: relative; height: 190px; touch-action: pan-y; border-radius: 8px; }
.chart svg { display: block; width: 100%; height: 100%; overflow: visible; }
.chart text { fill: var(--muted); font-size: 11.5px; font-variant-numeric: tabular-nums; }
.chart .gridline { stroke: var(--line); }
.chart.zooms { cursor: crosshair; user-select: none; }
.chart .bar, .chart .dot, .chart .area { fill: var(--color); }
.chart .area { opacity: .3; }
.chart .line { fill: none; stroke: var(--color); stroke-width: 1.6; stroke-linejoin: round; stroke-linecap: round; }
.chart .chosen { fill: var(--accent); opacity: .22; }
.k1, .legend { --color: var(--series-1); } .k2 { --color: var(--series-2); } .k3 { --color: var(--series-3); }
.chart .bad, .legend .bad { --color: var(--bad); }
${HUES.join("\n")}
.chart .nothing { position: absolute; inset: 0 0 24px 40px; display: grid; place-content: center; color: var(--muted); font-size: 13.5px; pointer-events: none; }
.tip { position: absolute; top: 0; z-index: 2; pointer-events: none; padding: 6px 10px; border-radius: 8px; background: var(--text); color: var(--panel); font-size: 12.5px; font-variant-numeric: tabular-nums; white-space: pre; box-shadow: var(--shadow); max-width: 100%; overflow: hidden; text-overflow: ellipsis; }
.tip a { color: inherit; pointer-events: auto; line-height: 2; }
.legend { display: flex; flex-wrap: wrap; gap: 4px 14px; font-size: 13px; color: var(--muted); }
.legend li { display: flex; align-items: center; gap: 6px; }
.legend li:not(:has(button))::before, .legend button::before { content: ""; flex: none; width: 10px; height: 10px; border-radius: 3px; background: var(--color); }
.legend button { appearance: none; display: flex; align-items: baseline; gap: 6px; min-height: 24px; padding: 2px 0; border: 0; background: none; font: inherit; color: var(--text); text-align: left; overflow-wrap: anywhere; cursor: pointer; }
.legend:has([aria-pressed="true"]) [aria-pressed="false"] { color: var(--muted); --color: var(--line-strong); }
.period { display: flex; flex-wrap: wrap; gap: 6px; }
.period .field { width: auto; }
.editor { position: relative; min-width: 0; }
.editor textarea { display: block; field-sizing: content; min-height: 56px; max-height: 40vh; }
.suggestions { position: absolute; z-index: 4; top: calc(100% + 4px); left: 0; width: min(100%, 560px); max-height: 280px; overflow-y: auto; padding: 4px; background: var(--panel); border: 1px solid var(--line-strong); border-radius: 8px; box-shadow: var(--lift); }
.suggestions li { display: flex; justify-content: space-between; gap: 16px; padding: 4px 8px; border-radius: 6px; cursor: pointer; }
.suggestions li:hover, .suggestions [aria-selected="true"] { background: var(--accent-soft); }
.suggestions .code { overflow: hidden; text-overflow: ellipsis; white-space: nowrap; }
.mistake { padding: 6px 11px 0; white-space: pre-wrap; overflow-wrap: anywhere; color: var(--muted); }
.mistake mark { padding: 1px 2px; background: var(--bad-soft); color: var(--bad); text-decoration: underline wavy; }
.history { min-width: 0; }
.history ul { max-height: 260px; overflow: auto; }
.history li .button { display: block; width: 100%; overflow: hidden; text-overflow: ellipsis; text-align: left; font: 12.5px/1.5 var(--mono); color: var(--text); }
.no-zone #zone { display: none; }
#zone { flex: none; margin-top: auto; padding: 4px 9px; gap: 10px; justify-content: start; font-size: 12.5px; font-weight: 400; white-space: normal; text-align: left; outline-offset: -2px; }
.stale .chart svg, .stale .tiles dd, .stale .service .badge { opacity: .45; }
.chart svg, .tiles dd { transition: opacity .2s; }


.table-wrap { overflow-x: auto; margin: 0 -18px -16px; }
.table-wrap:not(:last-child) { margin-bottom: 0; }
table { width: 100%; border-collapse: collapse; font-size: 14px; }
th { text-align: left; font-weight: 550; font-size: 12.5px; color: var(--muted); padding: 7px 10px; border-bottom: 1px solid var(--line); white-space: nowrap; }
td { padding: 7px 10px; border-bottom: 1px solid var(--line); }
tr:last-child td { border-bottom: 0; }
th:first-child, td:first-child { padding-left: 18px; }
th:last-child, td:last-child { padding-right: 18px; }
th.num { text-align: right; }
td a { text-decoration: none; font-weight: 500; }
td a:hover { text-decoration: underline; }
tbody tr:hover td, tr[aria-current] td { background: color-mix(in srgb, var(--raised) 70%, transparent); }
td.path { width: 99%; max-width: 0; overflow: hidden; text-overflow: ellipsis; white-space: nowrap; font-family: var(--mono); font-size: 12.5px; }
td.method { font-family: var(--mono); font-size: 12.5px; font-weight: 600; }
td.when { color: var(--muted); font-variant-numeric: tabular-nums; white-space: nowrap; }
td.file { width: 99%; overflow-wrap: anywhere; }
td.file a { display: inline-flex; gap: 10px; align-items: baseline; }
td.file .icon { width: 17px; height: 17px; align-self: center; color: var(--muted); }
.fresh td { animation: fresh 1.6s ease-out; }
@keyframes fresh { from { background: var(--accent-soft); } }
.empty { padding: 34px 16px; text-align: center; color: var(--muted); display: grid; gap: 6px; justify-items: center; overflow-wrap: anywhere; }
.empty strong { color: var(--text); font-weight: 600; }
.pager { display: flex; gap: 8px; margin-top: 14px; }
.table-wrap + .pager { border-top: 1px solid var(--line); margin: 0 -18px; padding: 14px 18px 0; }
.cells td { font: 12.5px/1.5 var(--mono); max-width: 340px; overflow: hidden; text-overflow: ellipsis; white-space: nowrap; }
.wraps, .cells td.wraps { max-width: none; white-space: pre-wrap; overflow-wrap: anywhere; }
#traffic td.wraps { width: 99%; }
#traffic td { vertical-align: baseline; }
#traffic td.wide { white-space: nowrap; }
.cells td.wraps:nth-last-child(2) { min-width: 220px; }
th a { color: inherit; text-decoration: none; }
th[aria-sort="ascending"] a::after { content: " ↑"; } th[aria-sort="descending"] a::after { content: " ↓"; }
.form label.check { display: inline-flex; align-items: center; min-height: 24px; }
.row.fields { align-items: end; }
.fields > label { flex: 1 1 150px; }
.form > * { min-width: 0; }
[data-json] details > :not(summary) { margin-left: 16px; }
[data-json] details > summary { margin: 0; font: inherit; color: inherit; }
.button[aria-pressed="true"] { background: var(--accent-soft); }
.problem { color: var(--bad); overflow-wrap: anywhere; }
.note { color: var(--warn); }
.crumbs { display: flex; flex-wrap: wrap; gap: 2px 6px; font-size: 14.5px; overflow-wrap: anywhere; }
.crumbs li + li::before { content: "/"; color: var(--muted); margin-right: 6px; }

@media (max-width: 1100px) {
  .split { grid-template-columns: minmax(0, 1fr); }
  .service { grid-template-columns: minmax(0, 1fr) auto; grid-auto-flow: dense; }
  .service > :nth-child(2) { grid-column: 1 / -1; }
}
@media (max-width: 860px) {
  body { grid-template-columns: minmax(0, 1fr); }
  .side { position: sticky; z-index: 5; height: auto; flex-direction: row; align-items: center; gap: 8px; padding: 8px 12px; border-right: 0; border-bottom: 1px solid var(--line); }
  .brand { flex: 1; padding: 0 4px; }
  .button.menu { display: inline-flex; min-height: 40px; }
  .nav:not(:popover-open) { display: none; }
  .nav:popover-open { position: fixed; inset: 58px 8px auto; max-height: calc(100vh - 70px); padding: 8px; border: 1px solid var(--line-strong); border-radius: 12px; background: var(--panel); box-shadow: var(--lift); }
  .nav ul { grid-template-columns: repeat(2, minmax(0, 1fr)); row-gap: 0; }
  .nav p { margin: 6px 0 0; }
  .nav a { padding: 10px 12px 10px 42px; font-size: 16px; }
  .page-head .tabs { order: 1; flex: 1 0 100%; flex-wrap: nowrap; margin: 0 -14px; padding: 0 14px; overflow-x: auto; scrollbar-width: thin; white-space: nowrap; mask-image: linear-gradient(to right, transparent, #000 14px calc(100% - 14px), transparent); }
  .page-head .tabs a { padding-inline: 7px; font-size: 13px; outline-offset: -2px; }
  .button.fold { display: inline-flex; }
  .button.fold::after { content: "▾"; color: var(--muted); }
  .button.fold[aria-expanded="false"] + * { display: none; }
  .tools { padding: 0; gap: 0; }
  .live { font-size: 0; gap: 0; padding: 0 6px; }
  .live::before { width: 9px; height: 9px; }
}
@media (max-width: 760px) {
  .panel { padding: 14px; }
  .tiles { grid-template-columns: repeat(6, 1fr); padding: 0; }
  .tile { grid-column: span 3; padding: 8px 12px; }
  .tile:nth-child(n + 3) { grid-column: span 2; border-top: 1px solid var(--line); }
  .tile:nth-child(3) { border-left: 0; }
  .tile dt { font-size: 12px; }
  .tile dd { font-size: 17px; }
  .chart { height: 170px; }
  .field { font-size: 16px; }
  .field.code { font-size: 15px; }
  .table-wrap { margin: 0 -14px -14px; }
  .table-wrap + .pager { margin: 0 -14px; padding: 12px 14px 0; }
  td, th { padding-left: 6px; padding-right: 6px; }
  th:first-child, td:first-child { padding-left: 14px; }
  th:last-child, td:last-child { padding-right: 14px; }
  .wide { display: none; }
  td.path { padding-left: 10px; }
  td:has(+ .wide:last-child), th:has(+ .wide:last-child) { padding-right: 14px; }
  .wide:first-child + td, .wide:first-child + th { padding-left: 14px; }
}
${WORKSPACE_STYLE}
${GRID_STYLE}
@media (prefers-reduced-motion: reduce) {
  *, *::before, *::after { animation: none !important; transition: none !important; }
}
@media (forced-colors: active) {
  .badge, .panel { border: 1px solid; }
  .nav a[aria-current] { border: 1px solid; }
  .chart .bar { fill: Highlight; }
}
`;
