/** Counts, histograms and facets of the lines that a filter chooses. */
import { detach } from "../../_internal/detach.ts";
import { compareText } from "../../_internal/go_text.ts";
import { getLabel } from "../series/internal.ts";
import { scanLines, scanSome, select, type Selection } from "./_selection.ts";
import { scanJson, scanLogfmt, toLabelName } from "./logql/fields.ts";
import type { Line } from "./logql/line.ts";
import type {
  FacetOptions,
  HistogramOptions,
  LogCounts,
  LogFacet,
  LogFilter,
  LogHistogram,
} from "./protocol.ts";
import type { Contents } from "./storage/contents.ts";
import type { Entry } from "./storage/entry.ts";
import { partsOf } from "./storage/scan.ts";

const SECOND = 1000, MINUTE = 60 * SECOND, HOUR = 60 * MINUTE, DAY = 24 * HOUR;
const ROUND_STEPS_MS = [
  1,
  2,
  5,
  10,
  20,
  50,
  100,
  200,
  500,
  ...[SECOND, MINUTE].flatMap((unit) => [1, 2, 5, 10, 15, 30].map((count) => count * unit)),
  ...[1, 2, 3, 6, 12].map((count) => count * HOUR),
  ...Array.from({ length: 30 }, (_, power) => 2 ** power * DAY),
];
const MAX_FACETS = 200, MAX_FACET_VALUES = 200_000, MAX_FACET_VALUE_LENGTH = 200;

/** Visits the matches, without reading their text if no condition needs it. */
async function visit(contents: Contents, selection: Selection, count: (entry: Entry) => void) {
  const warnings = new Set<string>(), warn = (message: string) => void warnings.add(message);
  for await (
    const lines of scanLines(contents, {
      ...selection,
      skipsText: selection.stages.length === 0,
      warn,
    })
  ) {
    for (const { entry } of lines) count(entry);
  }
  return warnings.size > 0 ? { warnings: [...warnings] } : {};
}

function increment<Key>(counts: Map<Key, number>, key: Key): void {
  counts.set(key, (counts.get(key) ?? 0) + 1);
}

export async function countLines(contents: Contents, filter: LogFilter): Promise<LogCounts> {
  const sources = new Map<string, number>();
  const notes = await visit(
    contents,
    select(contents, filter),
    ({ stream }) => increment(sources, stream.source),
  );
  const lines = [...sources.values()].reduce((sum, count) => sum + count, 0);
  return {
    lines,
    sources: Object.fromEntries([...sources].sort(([a], [b]) => compareText(a, b))),
    ...notes,
  };
}

export async function histogramOf(
  contents: Contents,
  options: HistogramOptions,
): Promise<LogHistogram> {
  const selection = { ...select(contents, options), untilSequence: contents.sequence },
    { buckets = 60 } = options;
  let firstMs = selection.low.timeMs, lastMs = selection.high.timeMs - 1;
  const parts = partsOf(contents, selection), nowMs = Math.floor(contents.settings.clock.now());
  if (firstMs === -Infinity) {
    firstMs = parts.reduce((ms, { of }) => Math.min(ms, of.minMs), Math.min(nowMs, lastMs));
  }
  if (lastMs === Infinity) {
    lastMs = parts.reduce(
      (ms, { of }) => Math.max(ms, of.maxMs),
      options.from === undefined ? firstMs : nowMs,
    );
  }
  lastMs = Math.max(firstMs, lastMs);
  const countAt = (stepMs: number) =>
    Math.floor(lastMs / stepMs) - Math.floor(firstMs / stepMs) + 1;
  const stepMs = ROUND_STEPS_MS.find((it) => countAt(it) <= buckets)!;
  const fromMs = Math.floor(firstMs / stepMs) * stepMs,
    counts = new Array<number>(countAt(stepMs)).fill(0);
  const notes = await visit(
    contents,
    selection,
    ({ timeMs }) => counts[Math.floor((timeMs - fromMs) / stepMs)]!++,
  );
  return { fromMs, stepMs, counts, ...notes };
}

/** The labels, the metadata and the fields of a line, whichever of the two formats it has. */
function fieldsOf(line: Line): Map<string, [kind: LogFacet["kind"], value: string]> {
  const fields = new Map<string, [LogFacet["kind"], string]>(), { labels } = line.entry.stream;
  for (const [name, value] of line.labels) {
    fields.set(name, [getLabel(labels, name) ? "label" : "metadata", value]);
  }
  const add = (kind: LogFacet["kind"], key: string, value: string) => {
    const name = getLabel(labels, key) ? `${key}_extracted` : key;
    if (!fields.has(name)) fields.set(name, [kind, value]);
  };
  if (!scanJson(line.text, (name, value) => add("json", name, value)) && line.text.includes("=")) {
    scanLogfmt(
      line.text,
      false,
      (key, value) => /^[a-zA-Z_][\w.-]*$/.test(key) && add("logfmt", toLabelName(key), value),
    );
  }
  return fields;
}

export async function facetsOf(contents: Contents, options: FacetOptions): Promise<LogFacet[]> {
  const { sample = 5_000, limit = 10 } = options,
    selection = { ...select(contents, options), isBackward: true };
  const facets = new Map<
    string,
    { kind: LogFacet["kind"]; lines: number; values: Map<string, number> }
  >();
  let room = MAX_FACET_VALUES;
  for await (const lines of scanSome(contents, selection, sample)) {
    for (const [name, [kind, value]] of lines.flatMap((line) => [...fieldsOf(line)])) {
      if (value === "" || (!facets.has(name) && facets.size >= MAX_FACETS)) continue;
      if (!facets.has(name)) facets.set(detach(name), { kind, lines: 0, values: new Map() });
      const facet = facets.get(name)!;
      facet.lines++;
      if (facet.values.has(value)) increment(facet.values, value);
      else if (value.length <= MAX_FACET_VALUE_LENGTH && room-- > 0) {
        facet.values.set(detach(value), 1);
      }
    }
  }
  return [...facets].map(([name, { kind, lines, values }]) => {
    const frequent = [...values].sort(([a, m], [b, n]) => n - m || compareText(a, b)).slice(
      0,
      limit,
    );
    return {
      name,
      kind,
      lines,
      distinct: values.size,
      values: frequent.map(([value, lines]) => ({ value, lines })),
    };
  }).sort((a, b) =>
    Number(b.kind === "label") - Number(a.kind === "label") || b.lines - a.lines ||
    compareText(a.name, b.name)
  );
}
