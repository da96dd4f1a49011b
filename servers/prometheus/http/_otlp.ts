/** OpenTelemetry's metrics, translated as by Prometheus: https://prometheus.io/docs/guides/opentelemetry/ */
import { turnIfDue } from "../../../_internal/event_loop.ts";
import { compareText, formatDecimal } from "../../../_internal/go_text.ts";
import { stringify } from "../../../parser/json/mod.ts";
import { badData, type Call, otlp } from "../../series/http/internal.ts";
import { type LabelList, type NativeHistogram, toLabelList } from "../../series/internal.ts";
import { nativeOf } from "../record_metrics.ts";
import { withTargetLabels } from "../scrape/series_labels.ts";
import type { Context } from "./_context.ts";
import { Writing } from "./_writing.ts";

type Json = Record<string, unknown>;
type Attributes = [name: string, value: unknown][];
type Sample = [suffix: string, value: number | NativeHistogram, label?: string, bound?: unknown];

const IDENTITY = ["service.namespace", "service.name", "service.instance.id"];
const CUMULATIVE: unknown[] = [2, "AGGREGATION_TEMPORALITY_CUMULATIVE"];
const NO_RECORDED_VALUE = 1;
/** The words for units; those after a slash are for the divisor. */
const UNITS = new URLSearchParams(
  "d=days&h=hours&min=minutes&s=seconds&ms=milliseconds&us=microseconds&ns=nanoseconds&By=bytes&" +
    "KiBy=kibibytes&MiBy=mebibytes&GiBy=gibibytes&TiBy=tibibytes&KBy=kilobytes&MBy=megabytes&" +
    "GBy=gigabytes&TBy=terabytes&m=meters&V=volts&A=amperes&J=joules&W=watts&g=grams&Cel=celsius&" +
    "Hz=hertz&1=&%25=percent&/s=second&/m=minute&/h=hour&/d=day&/w=week&/mo=month&/y=year",
);

function nameOf(name: string, unit: string, type: string): string {
  const [main = "", per] = unit.split("/").map((part) => /[{}]/.test(part) ? "" : part.trim());
  const last = type === "counter" ? "total" : type === "gauge" && unit === "1" ? "ratio" : "";
  const words = name.split(/[^a-z\d:]+/i).filter((word) => word !== last);
  const units = [UNITS.get(main) ?? main, per && `per_${UNITS.get(`/${per}`) ?? per}`];
  const all = [...words, ...units.filter((it) => !words.includes(it!)), last].join("_");
  return all.split(/[^a-z\d:]+/i).filter(Boolean).join("_").replace(/^(?=\d)/, "_");
}

/** The values of attributes whose names become the same are joined. */
function labelsOf(attributes: Attributes): LabelList {
  const labels: Record<string, string> = Object.create(null);
  for (const [key, it] of attributes.toSorted(([a], [b]) => compareText(a, b))) {
    const name = key.replace(/\W/gu, "_").replace(/^(?:(?=\d)|_(?!_))/, "key_");
    const text = typeof it === "object" && it
      ? stringify(it, { nonFinite: "null" })
      : String(it ?? "").toWellFormed();
    labels[name] = labels[name] ? `${labels[name]};${text}` : text;
  }
  return toLabelList(labels);
}

function numberOf(value: unknown): number {
  const number = typeof value === "object" && value ? NaN : Number(value ?? 0);
  if (Number.isNaN(number) && value !== "NaN") throw badData("a value is not a number");
  return number;
}

const numbersOf = (list: unknown) => [list ?? []].flat().map(numberOf);

/** The samples of a point of each kind of data. */
function samplesOf(kind: string, point: Json): Sample[] {
  const count = numberOf(point.count), sum = numberOf(point.sum);
  const totals: Sample[] = [["_count", count]];
  if (point.sum !== undefined || kind === "summary") totals.push(["_sum", sum]);
  if (kind === "gauge" || kind === "sum") return [["", numberOf(point.asDouble ?? point.asInt)]];
  if (kind === "summary") {
    const quantiles = otlp.objectsOf(point.quantileValues, "quantileValues");
    return totals.concat(quantiles.map((it) => ["", numberOf(it.value), "quantile", it.quantile]));
  }
  if (kind === "histogram") {
    const counts = numbersOf(point.bucketCounts), bounds = numbersOf(point.explicitBounds);
    let below = 0;
    bounds.forEach((bound, i) => totals.push(["_bucket", below += counts[i] ?? 0, "le", bound]));
    return [...totals, ["_bucket", count, "le", Infinity]];
  }
  const [positive, negative] = [point.positive as Json, point.negative as Json]
    .map((side) => ({ offset: numberOf(side?.offset), counts: numbersOf(side?.bucketCounts) }));
  const scale = numberOf(point.scale), zeroCount = numberOf(point.zeroCount);
  const histogram = nativeOf({
    count,
    sum,
    zeroCount,
    scale,
    positive: positive!,
    negative: negative!,
  });
  if (!histogram) throw badData(`the scale ${scale} is too coarse`);
  return [["", { ...histogram, zeroThreshold: numberOf(point.zeroThreshold) }]];
}

async function writeResource({ resource, scopeMetrics }: Json, writing: Writing, context: Context) {
  const attributes = otlp.membersOf((resource as Json)?.attributes, 0), times = new Set<number>();
  const [space, service, instance] = IDENTITY.map((it) =>
    attributes.find(([key]) => key === it)?.[1]
  );
  const job = service && [space, service].filter(Boolean).join("/");
  const identity = labelsOf([["job", job], ["instance", instance]]);
  const promoted = labelsOf(attributes.filter(([key]) => context.monitoring?.promotes(key)));
  const append = (...lists: LabelList[]) =>
    writing.append({ labels: lists.reduce((all, list) => withTargetLabels(all, list, true)) });
  const scopes = otlp.objectsOf(scopeMetrics, "scopeMetrics");
  for (const metric of scopes.flatMap((scope) => otlp.objectsOf(scope.metrics, "metrics"))) {
    const kind = Object.keys(metric).find((it) =>
      /^(?:gauge|sum|summary|\w*[hH]istogram)$/.test(it)
    );
    const data = (metric[kind ?? ""] ?? {}) as Json, unit = String(metric.unit ?? "");
    if (
      kind !== "gauge" && kind !== "summary" && !CUMULATIVE.includes(data.aggregationTemporality)
    ) {
      writing.refuse(badData(`${metric.name} needs the cumulative temporality`));
      continue;
    }
    const type = data.isMonotonic ? "counter" : kind!.replace(/^sum$/, "gauge").replace(/.*H/, "h");
    const name = nameOf(String(metric.name ?? ""), unit, type);
    context.metadata.set(name, { type, unit, help: String(metric.description ?? "") });
    for (const point of otlp.objectsOf(data.dataPoints, "dataPoints")) {
      // Nanoseconds have more digits than a number.
      const timeMs = numberOf(String(point.timeUnixNano ?? 0).slice(0, -6));
      const own = labelsOf(otlp.membersOf(point.attributes, 0));
      times.add(timeMs);
      for (const [suffix, value, label, bound] of samplesOf(kind!, point)) {
        const bucket = label ? [label, formatDecimal(numberOf(bound))] : [];
        if (numberOf(point.flags) & NO_RECORDED_VALUE) writing.samples.pushStale(timeMs);
        else writing.samples.push(timeMs, value);
        append(["__name__", name + suffix], bucket, identity, own, promoted);
      }
      await turnIfDue(16);
    }
  }
  const rest = labelsOf(attributes.filter(([key]) => !IDENTITY.includes(key)));
  if (rest.length === 0 || identity.length === 0) return;
  for (const timeMs of Float64Array.from(times).sort()) writing.samples.push(timeMs, 1);
  append(["__name__", "target_info"], identity, rest);
}

export async function otlpWrite(call: Call, context: Context): Promise<Response> {
  const writing = new Writing(call, context);
  for (const resource of await otlp.readResources(call, "resourceMetrics")) {
    await writeResource(resource, writing, context).catch((it) => writing.refuseMalformed(it));
  }
  const failure = await writing.finish();
  // Only 503 makes a sender try again.
  if (failure && (failure.status === 503 || writing.floats + writing.histograms === 0)) {
    throw failure;
  }
  return otlp.respond(call, "rejectedDataPoints", writing.refused, failure?.message);
}
