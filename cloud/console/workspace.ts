/** The layout of the pages that fill the window, and what their heads and editors share. */

/** The markup of a line with a button that copies it. `source` is the template's expression for its text. */
export function copyTemplate(source: string): string {
  return `<p class="copy"><code>{{${source}}}</code><button class="button plain" type="button" data-copy="{{${source}}}" hidden><span class="label">Copy</span><span class="sr"> {{${source}}}</span></button></p>`;
}

/**
 * `.workspace` holds a `.page-head` and `.columns`, which has a `.sidebar` and a `.column`. Each scrolls
 * by itself; on a phone they follow each other. `.source` holds a text area that `browser/highlight.ts` colours.
 */
export const WORKSPACE_STYLE: string = `
main:has(.workspace) { display: flex; flex-direction: column; gap: 0; height: 100vh; padding: 0; }
main:has(.workspace) > #banner { margin: 0; }
.workspace > .banner { border-radius: 0; white-space: pre-line; }
.workspace { display: flex; flex-direction: column; flex: 1; max-width: none; min-height: 0; background: var(--panel); }
.columns { display: flex; flex: 1; min-height: 0; }
.column { display: flex; flex-direction: column; flex: 1; min-width: 0; }
.scrolls, .results { position: relative; flex: 1; min-height: 0; overflow: auto; display: grid; gap: 16px; grid-template-columns: minmax(0, 1fr); align-content: start; grid-auto-rows: max-content; padding: 14px; outline-offset: -2px; }
.workspace > .scrolls { background: var(--bg); }
.sidebar { position: relative; flex: 0 0 208px; min-width: 0; display: grid; gap: 6px; grid-template-columns: minmax(0, 1fr); align-content: start; grid-auto-rows: max-content; padding: 8px; overflow-y: auto; border-right: 1px solid var(--line); }
.sidebar h2, .sidebar summary { margin-top: 8px; padding: 0 8px; font-size: 12px; font-weight: 600; color: var(--muted); }
.sidebar .item { display: block; width: 100%; padding: 4px 8px; border: 0; border-radius: 6px; background: none; font: inherit; font-size: 13.5px; text-align: left; color: var(--text); text-decoration: none; overflow: hidden; text-overflow: ellipsis; white-space: nowrap; cursor: pointer; }
.sidebar .item:hover { background: var(--raised); }
.sidebar .item[aria-current] { background: var(--accent-soft); color: var(--accent); font-weight: 600; }
.sidebar .history ul { max-height: none; }
.toolbar { flex: none; padding: 7px 14px; border-bottom: 1px solid var(--line); }
.toolbar h2 { font-size: 14.5px; font-weight: 620; overflow-wrap: anywhere; }
.toolbar.footer { border-top: 1px solid var(--line); border-bottom: 0; }
.toolbar .button, .toolbar .field, .sidebar .field, .sidebar form .button { min-height: 30px; padding-top: 3px; padding-bottom: 3px; font-size: 13px; }
.push { margin-left: auto; }
.source { position: relative; display: grid; grid-template-columns: minmax(0, 1fr); grid-auto-rows: minmax(max-content, 100%); height: 32vh; min-height: 80px; overflow: auto; resize: vertical; font: 13px/1.6 var(--mono); }
.source:focus-within { box-shadow: inset 3px 0 var(--focus); }
.source > * { grid-area: 1 / 1; margin: 0; padding: 10px 14px 10px 48px; border: 0; font: inherit; white-space: pre-wrap; overflow-wrap: anywhere; tab-size: 2; }
.source textarea { resize: none; outline: none; background: none; color: var(--text); }
.source pre + textarea { color: transparent; caret-color: var(--text); overflow: hidden; overflow: clip; }
.source textarea::placeholder { color: var(--muted); }
.source textarea::selection { background: color-mix(in srgb, var(--accent) 25%, transparent); }
.source pre { counter-reset: line; }
.source pre > div { min-height: 1lh; }
.source pre > div::before { counter-increment: line; content: counter(line); position: absolute; left: 0; width: 34px; text-align: right; color: var(--muted); font-size: 11.5px; line-height: 20.8px; }
.editor:has(.source) .suggestions { width: min(100%, 340px); }
.editor:has(.source) .mistake { padding: 6px 14px; border-top: 1px solid var(--line); }
.token-keyword { color: var(--series-3); } .token-string { color: var(--series-1); } .token-number { color: var(--series-2); } .token-comment { color: var(--muted); }
dialog { width: min(92vw, 460px); padding: 18px; border: 1px solid var(--line-strong); border-radius: var(--radius); background: var(--panel); color: var(--text); box-shadow: var(--lift); overflow-wrap: anywhere; }
dialog::backdrop { background: rgb(0 0 0 / 40%); }
dialog h2 { font-size: 16px; }
@media (max-width: 860px) {
  main:has(.workspace) { height: auto; }
  .columns { flex-direction: column; }
  .sidebar { flex: none; max-height: 200px; border-right: 0; border-bottom: 1px solid var(--line); }
  .sidebar ul:has(a) { display: flex; flex-wrap: wrap; }
  .sidebar li { max-width: 100%; }
  .scrolls, .results { flex: none; }
  .toolbar .field, .sidebar .field { font-size: 16px; }
}`;
