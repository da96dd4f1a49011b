import { detach } from "../../_internal/detach.ts";
import type { Labels } from "./metric_types.ts";

/** Label values are cut to this length. */
const MAX_LABEL_LENGTH = 256;
/** The value of every label in the series that takes what exceeds `maxSeries`. */
const OVERFLOW = "__overflow__";

/**
 * The series of a metric with labels, made by a {@linkcode Metrics} registry.
 *
 * @see {@linkcode Metrics} for an example.
 *
 * @category Metrics, tracing and logs
 */
export class MetricFamily<Instrument, Label extends string = string> {
  readonly #names: readonly Label[];
  readonly #maxSeries: number;
  readonly #create: (labels: Labels) => Instrument;
  readonly #series = new Map<string, readonly [Labels, Instrument]>();

  /** Makes a family without series. */
  constructor(names: readonly Label[], maxSeries: number, create: (labels: Labels) => Instrument) {
    this.#names = names;
    this.#maxSeries = maxSeries;
    this.#create = create;
  }

  /**
   * Returns the series with these label values, made on first use; keep it on a hot path. Values are
   * cut to 256 characters. Beyond `maxSeries`, new combinations share one series whose labels are all
   * `__overflow__`, so totals stay right.
   *
   * @throws {TypeError} If a label is missing.
   */
  labels(labels: Readonly<Record<Label, string | number>>): Instrument {
    const values = this.#valuesOf(labels);
    const known = this.#series.get(keyOf(values));
    if (known !== undefined) return known[1];
    if (this.#series.size >= this.#maxSeries) values.fill(OVERFLOW);
    const key = keyOf(values);
    if (!this.#series.has(key)) {
      const named = Object.fromEntries(this.#names.map((name, i) => [name, detach(values[i]!)]));
      this.#series.set(key, [named, this.#create(named)]);
    }
    return this.#series.get(key)![1];
  }

  /** Removes a series, and returns whether it existed. */
  delete(labels: Readonly<Record<Label, string | number>>): boolean {
    return this.#series.delete(keyOf(this.#valuesOf(labels)));
  }

  /** Iterates over the series with their labels, oldest first. */
  [Symbol.iterator](): Iterator<readonly [Labels, Instrument]> {
    return this.#series.values();
  }

  #valuesOf(labels: Readonly<Record<Label, string | number>>): string[] {
    return this.#names.map((name) => {
      const value = labels[name];
      if (value == null) throw new TypeError(`Cannot find a series: label "${name}" is missing`);
      // Lone surrogates all encode alike, which would export one series twice.
      return String(value).slice(0, MAX_LABEL_LENGTH).toWellFormed();
    });
  }
}

/** A lone surrogate separates the values, as none of them has one. */
function keyOf(values: readonly string[]): string {
  return values.join("\ud800");
}
