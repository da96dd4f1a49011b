import { checkValue } from "../../_internal/options.ts";
import { browserCode } from "../console/internal.ts";

const TIMELINE_STYLE = `
:root { color-scheme: light dark; --bg: #fff; --text: #161b22; --muted: #57606d; --line: #e4e7eb }
@media (prefers-color-scheme: dark) { :root { --bg: #13171d; --text: #e7eaee; --muted: #9aa4b2; --line: #2c333d } }
body { margin: 20px; background: var(--bg); color: var(--text); font: 14px/1.5 system-ui, sans-serif }
h1 { font-size: 20px; margin: 0 } h2 { font-size: 14px; overflow-wrap: anywhere } p { margin: 4px 0 }
.muted { color: var(--muted) }
canvas { display: block; width: 100%; margin-top: 12px; cursor: grab; touch-action: pan-y }
.columns { display: grid; grid-template-columns: repeat(auto-fit, minmax(300px, 1fr)); gap: 24px }
section { min-width: 0 }
button, pre { font: 12px/1.7 ui-monospace, Menlo, Consolas, monospace; margin: 0; overflow-x: auto }
button { display: block; width: 100%; padding: 2px 4px; border: 0; border-top: 1px solid var(--line); background: none;
  color: inherit; text-align: left; white-space: pre; overflow: hidden; text-overflow: ellipsis; cursor: pointer }
button:hover { background: var(--line) }
`;

/** Something that took time in a thread. */
export interface TimelineEvent {
  /** A stall of the event loop, a garbage collection, or a span of a `Tracer`. */
  readonly kind: "stall" | "gc" | "span";
  /** `main`, or `worker 1` and so on. */
  readonly thread: string;
  /** The span's name, or the function in which a stall spent most of its time. */
  readonly name: string;
  /** Its start in epoch milliseconds. */
  readonly startMs: number;
  /** Its length in milliseconds. */
  readonly durationMs: number;
  /** A stall's stack, the innermost frame first, or a span's attributes. */
  readonly details: readonly string[];
}

/** The events of a recording. */
export interface Timeline {
  /** Its start in epoch milliseconds. */
  readonly startMs: number;
  /** Its length in milliseconds. */
  readonly durationMs: number;
  /** The events, by their start. */
  readonly events: readonly TimelineEvent[];
  /** The number of events that did not fit: a thread keeps 200,000. */
  readonly dropped: number;
}

/** Draws a timeline as an HTML page that needs nothing else. */
export function timelinePage(timeline: Timeline): string {
  checkValue("timelinePage()", "timeline.events", timeline?.events, "array");
  const round = (ms: number) => Math.round(ms * 100) / 100;
  const events = timeline.events.map((event) => ({
    ...event,
    startMs: round(event.startMs - timeline.startMs),
    durationMs: round(event.durationMs),
  }));
  return `<!DOCTYPE html>
<html lang="en">
<meta charset="utf-8">
<meta name="viewport" content="width=device-width, initial-scale=1">
<title>Timeline</title>
<style>${TIMELINE_STYLE}</style>
<h1>Timeline</h1>
<p id="summary"></p>
<p class="muted">Click selects · wheel or + and − zoom · drag or arrows pan · n and p step through events · Esc resets</p>
<canvas id="chart" tabindex="0" role="img" aria-label="The events of each thread over time"></canvas>
<div class="columns">
<section><h2>Longest events</h2><div id="longest"></div></section>
<section aria-live="polite"><h2 id="selected">Nothing selected</h2><pre id="details"></pre></section>
</div>
<script type="application/json" id="data">${
    JSON.stringify({ ...timeline, events }).replaceAll("<", "\\u003c")
  }</script>
<script>${browserCode("timeline")}</script>
</html>
`;
}
