/** The latest sample of each selected series, in the text format, for another server to scrape. */
import { turnIfDue } from "../../../_internal/event_loop.ts";
import { compareText } from "../../../_internal/go_text.ts";
import type { Call } from "../../series/http/internal.ts";
import {
  checkHeap,
  getLabel,
  type LabelList,
  labelsBytes,
  labelsKey,
  type Matcher,
  METRIC_NAME,
  Samples,
  type SelectedSeries,
} from "../../series/internal.ts";
import type { Context } from "./_context.ts";
import { externalLabelsOf, withExternalLabels } from "./_external_labels.ts";
import { formatValue } from "./_result_json.ts";

const DEFAULT_LOOKBACK_MS = 300_000;
const ILLEGAL_IN_METRIC = /^\d|[^\w:]/gu, ILLEGAL_IN_LABEL = /^\d|\W/gu;

function quoted(text: string): string {
  return `"${text.replace(/["\\\n]/g, (char) => char === "\n" ? "\\n" : `\\${char}`)}"`;
}

/** A name as it is, in quotes for a scraper that can read those, or else with underscores. */
function nameOf(name: string, illegal: RegExp, mayQuote: boolean): string {
  const plain = name.replace(illegal, "_");
  return plain === name || !mayQuote ? plain : quoted(name);
}

function seriesText(metric: string, labels: LabelList, mayQuote: boolean): string {
  const isQuoted = metric[0] === '"', parts = isQuoted ? [metric] : [];
  for (let i = 0; i < labels.length; i += 2) {
    if (labels[i] === METRIC_NAME) continue;
    parts.push(`${nameOf(labels[i]!, ILLEGAL_IN_LABEL, mayQuote)}=${quoted(labels[i + 1]!)}`);
  }
  // An empty one keeps a scraper with `honor_labels` from adding this server's address.
  if (getLabel(labels, "instance") === "") parts.push('instance=""');
  return `${isQuoted ? "" : metric}{${parts.join(",")}}`;
}

async function* lines(selectors: (readonly Matcher[])[], mayQuote: boolean, context: Context) {
  using reader = context.store.reader();
  const { lookbackMs = DEFAULT_LOOKBACK_MS } = context.store.settings;
  const maxMs = context.clock.now(), minMs = maxMs - lookbackMs + 1;
  const found = new Map<string, { metric: string; series: SelectedSeries }>();
  for (const matchers of selectors) {
    for (const series of await reader.select({ matchers, minMs, maxMs, warn() {} })) {
      const metric = nameOf(getLabel(series.labels, METRIC_NAME), ILLEGAL_IN_METRIC, mayQuote);
      checkHeap(labelsBytes(series.labels));
      found.set(labelsKey(series.labels), { metric, series });
    }
    await turnIfDue(found.size);
  }
  const external = externalLabelsOf(context.monitor), samples = new Samples();
  const sorted = [...found.values()].sort((a, b) => compareText(a.metric, b.metric));
  let family = "";
  for (const { metric, series } of sorted) {
    samples.clear();
    series.read(samples);
    const last = samples.length - 1;
    if (last < 0 || samples.isStale(last) || samples.histograms?.[last]) continue;
    if (metric !== family) yield `# TYPE ${family = metric} untyped\n`;
    const text = seriesText(metric, withExternalLabels(series.labels, external), mayQuote);
    yield `${text} ${formatValue(samples.values[last]!)} ${samples.times[last]}\n`;
  }
}

export async function federate(call: Call, context: Context): Promise<Response> {
  const mayQuote = call.header("accept").includes("escaping=allow-utf-8");
  const type = mayQuote ? "version=1.0.0; escaping=allow-utf-8" : "version=0.0.4";
  const pieces = lines((await call.parameters()).selectors(), mayQuote, context);
  return await call.stream(`text/plain; ${type}; charset=utf-8`, pieces);
}
