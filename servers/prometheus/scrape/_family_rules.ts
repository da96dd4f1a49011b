/** OpenMetrics' rules beyond the single line: names, order, and the values that each type allows. */
import { parseFloat64, quote } from "../../../_internal/go_text.ts";
import {
  getLabel,
  type LabelList,
  labelsKey,
  METRIC_NAME,
  setLabel,
} from "../../series/internal.ts";

const SUFFIXES: Readonly<Record<string, readonly string[]>> = {
  counter: ["_total", "_created"],
  summary: ["", "_count", "_sum", "_created"],
  histogram: ["_bucket", "_count", "_sum", "_created"],
  gaugehistogram: ["_bucket", "_gcount", "_gsum"],
  info: ["_info"],
};
const COUNTING = ["_total", "_bucket", "_count", "_sum", "_gcount"];

interface Family {
  readonly name: string;
  type: string;
  readonly keywords: Set<string>;
  /** The labels of each of its metrics so far, without `le` and the like. */
  readonly metrics: Set<string>;
}

/** The samples of one metric at one time. */
interface Point {
  readonly key: string;
  readonly time: number | undefined;
  lowestBound?: number;
  bound?: number;
  cumulative?: number;
  count?: number;
  sum?: number;
}

export class FamilyRules {
  readonly #fail: (reason: string) => never;
  readonly #takenNames = new Set<string>();
  #family: Family | undefined;
  #point: Point | undefined;

  constructor(fail: (reason: string) => never) {
    this.#fail = fail;
  }

  metadata(keyword: string, said: { metric: string; type: string; unit: string }): void {
    const { metric, type, unit } = said;
    const family = this.#family?.name === metric ? this.#family : this.#startFamily(metric);
    this.#require(family.metrics.size === 0, `has # ${keyword} after its samples`);
    this.#require(!family.keywords.has(keyword), `has # ${keyword} twice`);
    family.keywords.add(keyword);
    family.type = type;
    if (unit === "") return;
    this.#require(metric.endsWith(`_${unit}`), "does not end with its unit");
    this.#require(type !== "info" && type !== "stateset", "cannot have a unit");
  }

  sample(labels: LabelList, value: number, time: number | undefined, hasExemplar: boolean): void {
    const name = getLabel(labels, METRIC_NAME);
    let family = this.#family;
    if (!family || !namesOf(family).includes(name)) family = this.#startFamily(name);
    const { type } = family, suffix = name.slice(family.name.length);
    const isQuantile = type === "summary" && suffix === "";
    const part = suffix === "_bucket"
      ? "le"
      : isQuantile
      ? "quantile"
      : type === "stateset"
      ? name
      : "";
    const partValue = getLabel(labels, part), number = parseFloat64(partValue) ?? NaN;
    this.#require(part === "" || partValue !== "", `lacks the label ${quote(part)}`);
    const rest = type === "info" ? [] : setLabel(setLabel(labels, METRIC_NAME, ""), part, "");
    const point = this.#enterPoint(family, labelsKey(rest), time);

    this.#require(!hasExemplar || suffix === "_total" || part === "le", "cannot have an exemplar");
    if (COUNTING.includes(suffix)) this.#require(value >= 0, "has a negative or NaN count");
    if (type === "info") this.#require(value === 1, "must be 1");
    if (type === "stateset") this.#require(value === 0 || value === 1, "must be 0 or 1");
    if (isQuantile) {
      this.#require(number >= 0 && number <= 1, "has a quantile outside 0 to 1");
      this.#require(!(value < 0), "has a negative quantile value");
    }
    if (suffix === "_count" || suffix === "_gcount") point.count = value;
    if (suffix === "_sum" || suffix === "_gsum") point.sum = value;
    if (suffix !== "_bucket") return;
    this.#require(Number.isFinite(number) || partValue === "+Inf", "has a malformed bound");
    this.#require(number > (point.bound ?? -Infinity), "has buckets out of order");
    this.#require(value >= (point.cumulative ?? 0), "has buckets that are not cumulative");
    point.lowestBound ??= number;
    point.bound = number;
    point.cumulative = value;
  }

  endFamily(): void {
    if (!this.#family) return;
    this.#endPoint();
    for (const name of new Set([this.#family.name, ...namesOf(this.#family)])) {
      this.#require(!this.#takenNames.has(name), `uses the name ${quote(name)}, which is taken`);
      this.#takenNames.add(name);
    }
  }

  #require(holds: boolean, complaint: string): void {
    if (!holds) this.#fail(`the metric ${quote(this.#family!.name)} ${complaint}`);
  }

  #startFamily(name: string): Family {
    this.endFamily();
    this.#family = { name, type: "unknown", keywords: new Set(), metrics: new Set() };
    return this.#family;
  }

  #enterPoint(family: Family, key: string, time: number | undefined): Point {
    const last = this.#point;
    if (last?.key === key) {
      if (time === last.time) return last;
      const isLater = time !== undefined && last.time !== undefined && time > last.time;
      this.#require(isLater || family.type === "info", "has timestamps missing or out of order");
    } else this.#require(!family.metrics.has(key), "has samples that are not grouped by labels");
    this.#endPoint();
    family.metrics.add(key);
    return this.#point = { key, time };
  }

  #endPoint(): void {
    const point = this.#point, { type } = this.#family!;
    this.#point = undefined;
    if (!point || !type.endsWith("histogram")) return;
    const { bound, cumulative, count, sum } = point, hasNegative = point.lowestBound! < 0;
    this.#require(bound === Infinity, "lacks the bucket +Inf");
    this.#require((count === undefined) === (sum === undefined), "needs both count and sum");
    if (sum === undefined) return;
    this.#require(count === cumulative, "has a count that differs from the bucket +Inf");
    const isAllowed = hasNegative ? type === "gaugehistogram" && !Number.isNaN(sum) : sum >= 0;
    this.#require(isAllowed, "has a sum that does not suit its buckets");
  }
}

function namesOf({ name, type }: Family): string[] {
  return (SUFFIXES[type] ?? [""]).map((suffix) => name + suffix);
}
