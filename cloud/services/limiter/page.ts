/** The console's page that sends the same simulated traffic through each rate limiter. */
import {
  RATE_LIMITERS,
  type RateLimiterFactory,
  type RateSetting,
} from "../../../web/rate_limit/internal.ts";
import type { ConsolePage } from "../../stack/service.ts";
import { FIELDS_STYLE, NUMBER_INPUTS, readNumbers } from "../../console/number_fields.ts";
import { LIMITER } from "./definition.ts";

const SECONDS = 6;
const BAR_MS = 100;
const BARS = SECONDS * 1_000 / BAR_MS;

const FIELDS = {
  load: { label: "Sent per second", min: 1, max: 500, value: 30 },
  rate: { label: "Limit per second", min: 1, max: 500, value: 20 },
  burst: { label: "Burst", min: 1, max: 500, value: 10 },
};

/** Each pattern moves the requests of a steady stream to other times, in seconds. */
const PATTERNS = [
  {
    id: "edges",
    label: "Bursts at window edges",
    at: (t: number) => t && t - t % 2 + 0.7 + t % 2 * 0.3,
  },
  { id: "bursts", label: "A burst every second", at: (t: number) => t - t % 1 * 0.7 },
  { id: "steady", label: "Steady", at: (t: number) => t },
  { id: "rising", label: "Rising", at: (t: number) => Math.sqrt(t * SECONDS) },
];

const ABOUT: Readonly<Record<string, readonly [title: string, summary: string]>> = {
  "token-bucket": ["Token bucket", "Allows a burst, then refills at the limit."],
  "gcra": ["GCRA", "Decides like a token bucket, from one timestamp."],
  "leaky-bucket": ["Leaky bucket", "Keeps requests evenly apart, without a burst."],
  "fixed-window": ["Fixed window", "Can allow twice the limit around a window's end."],
  "sliding-window": ["Sliding window", "Estimates the last second from two counts."],
  "sliding-log": ["Sliding log", "Never exceeds the limit in any second."],
};

const TEMPLATE = `
<div class="page-head">
<h1>Rate limits</h1>
<ul class="legend"><li>Allowed</li><li class="denied">Denied</li></ul>
</div>
<form class="panel form fields" action="/limiter">
<label class="double">Simulated traffic<select class="field" name="pattern">
{{- range .patterns}}<option value="{{.id}}" {{if .isChosen}}selected{{end}}>{{.label}}</option>{{end -}}
</select></label>
${NUMBER_INPUTS}
<button class="button primary" type="submit">Compare</button>
</form>
<div class="grid">
{{- range .runs}}
<section class="panel stack" id="{{.name}}">
<div><h2>{{.title}}</h2><p class="muted small">{{.summary}}</p></div>
<div class="timeline">
<p>{{.height}} per ${BAR_MS} ms</p>
<svg viewBox="0 -{{.height}} ${BARS} {{.height}}" preserveAspectRatio="none" role="img" aria-label="{{.allowed}} requests allowed and {{.denied}} denied in ${SECONDS} seconds"><path class="denied" d="{{.sentPath}}"/><path d="{{.allowedPath}}"/></svg>
<p>${Array.from({ length: SECONDS + 1 }, (_, second) => `<span>${second} s</span>`).join("")}</p>
</div>
<dl class="facts"><div><dt>Allowed</dt><dd>{{.allowed}}</dd></div><div><dt>Denied</dt><dd>{{.denied}}</dd></div><div><dt>Most in 1 s</dt><dd>{{.peak}}</dd></div></dl>
</section>
{{- end}}
</div>
`;

const STYLE = `${FIELDS_STYLE}
.timeline svg { display: block; width: 100%; height: 120px; margin: 3px 0; fill: var(--series-1); border-top: 1px dashed var(--line); border-bottom: 1px solid var(--line-strong); }
.timeline p { display: flex; justify-content: space-between; color: var(--muted); font-size: 11.5px; }
.timeline .denied { fill: var(--line-strong); }
.legend .denied::before { background: var(--line-strong); }
`;

function countsOf(timesMs: readonly number[]): number[] {
  const counts = Array<number>(BARS).fill(0);
  for (const timeMs of timesMs) counts[Math.floor(timeMs / BAR_MS)]!++;
  return counts;
}

function barsOf(timesMs: readonly number[]): string {
  return countsOf(timesMs).map((count, bar) => `M${bar} 0v-${count}h.8V0z`).join("");
}

/** The most requests within any one second. */
function peakOf(timesMs: readonly number[]): number {
  let oldest = 0;
  return timesMs.reduce((peak, timeMs, index) => {
    while (timesMs[oldest]! <= timeMs - 1_000) oldest++;
    return Math.max(peak, index - oldest + 1);
  }, 0);
}

function simulate(create: RateLimiterFactory, setting: RateSetting, sent: readonly number[]) {
  let nowMs = 0;
  const limiter = create(setting, { now: () => nowMs });
  const allowed: number[] = [];
  for (nowMs of sent) if (limiter.allow("client")) allowed.push(nowMs);
  return {
    allowed: allowed.length,
    denied: sent.length - allowed.length,
    peak: peakOf(allowed),
    height: Math.max(...countsOf(sent)),
    sentPath: barsOf(sent),
    allowedPath: barsOf(allowed),
  };
}

function viewOf(form: URLSearchParams) {
  const { fields, values: { load, rate, burst } } = readNumbers(FIELDS, form);
  const chosen = PATTERNS.find(({ id }) => id === form.get("pattern")) ?? PATTERNS[0]!;
  const sent = Array.from(
    { length: load * SECONDS },
    (_, i) => Math.round(chosen.at(i / load) * 1_000),
  );
  return {
    fields,
    patterns: PATTERNS.map(({ id, label }) => ({ id, label, isChosen: id === chosen.id })),
    runs: [...RATE_LIMITERS].map(([name, create]) => {
      const [title, summary] = ABOUT[name]!;
      return { name, title, summary, ...simulate(create, { rate, burst, windowMs: 1_000 }, sent) };
    }),
  };
}

/** The page `/limiter`. */
export const limiterPage: ConsolePage = {
  ...LIMITER.page,
  mount(console) {
    const styles = [console.asset("limiter.css", STYLE)];
    console.template(TEMPLATE);
    console.get("/", (c) => console.render(c, viewOf(c.url.searchParams), { styles }));
  },
};
