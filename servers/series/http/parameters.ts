/** The parameters of a request, read as Prometheus reads them. An empty one counts as absent. */
import {
  MAX_DURATION_MS,
  parseFloat64,
  parsePrometheusDuration,
  quote,
} from "../../../_internal/go_text.ts";
import { messageOf } from "../../../_internal/message_of.ts";
import type { Matcher } from "../matcher.ts";
import { parseSelector } from "../promql/internal.ts";
import { badData, badParameter } from "./bad_data.ts";

/** The furthest time from 1970 that a `Date` can hold. It stands for a missing bound. */
export const MAX_TIME_MS = 8.64e15;
const RFC_3339 = /^(\d{4}-\d\d-\d\d)T\d\d:\d\d:\d\d(?:\.\d+)?(?:Z|[+-]\d\d:\d\d)$/;
/** Go's client sends these for a period without bounds. */
const GO_EXTREMES = /^(?:-292273086|\+?292277025)-/;

export function clampTime(timeMs: number): number {
  return Math.max(-MAX_TIME_MS, Math.min(MAX_TIME_MS, timeMs));
}

export function parseTime(text: string): number | undefined {
  const seconds = parseFloat64(text);
  if (seconds !== undefined) {
    return Number.isFinite(seconds) ? clampTime(Math.round(seconds * 1000)) : undefined;
  }
  if (GO_EXTREMES.test(text)) return text[0] === "-" ? -MAX_TIME_MS : MAX_TIME_MS;
  const day = RFC_3339.exec(text)?.[1], timeMs = Date.parse(text);
  // `Date` takes 30 February for a day in March.
  return day && !Number.isNaN(timeMs) && new Date(day).toJSON()?.startsWith(day)
    ? timeMs
    : undefined;
}

function parseSpan(text: string): number | undefined {
  const seconds = parseFloat64(text);
  if (seconds === undefined) return parsePrometheusDuration(text);
  return Math.abs(seconds * 1000) <= MAX_DURATION_MS ? Math.round(seconds * 1000) : undefined;
}

export class Parameters {
  readonly #values: URLSearchParams;

  constructor(values: URLSearchParams) {
    this.#values = values;
  }

  text(name: string): string | undefined {
    return this.#values.get(name) || undefined;
  }

  all(name: string): string[] {
    return this.#values.getAll(name);
  }

  #read<Value>(name: string, kind: string, parse: (text: string) => Value | undefined) {
    const text = this.text(name);
    return text === undefined ? undefined : parse(text) ?? this.#refuse(name, kind);
  }

  #refuse(name: string, kind: string): never {
    const shown = quote(this.text(name)?.slice(0, 100) ?? "");
    throw badParameter(name, `cannot parse ${shown} to a valid ${kind}`);
  }

  timeMs(name: string): number | undefined {
    return this.#read(name, "timestamp", parseTime);
  }

  requiredTimeMs(name: string): number {
    return this.timeMs(name) ?? this.#refuse(name, "timestamp");
  }

  durationMs(name: string): number | undefined {
    return this.#read(name, "duration", parseSpan);
  }

  stepMs(fallback?: number): number {
    const stepMs = this.durationMs("step") ?? fallback ?? this.#refuse("step", "duration");
    if (stepMs > 0) return stepMs;
    throw badParameter(
      "step",
      "zero or negative query resolution step widths are not accepted. Give a step such as " +
        "15s",
    );
  }

  integer(name: string): number | undefined {
    return this.#read(name, "integer", (text) => /^[+-]?\d+$/.test(text) ? +text : undefined);
  }

  /** The most items of a result. */
  limit(): number {
    const limit = this.integer("limit") ?? 0;
    if (limit < 0) throw badParameter("limit", "limit must be non-negative");
    return limit || Infinity;
  }

  flag(name: string): boolean {
    const parse = (text: string) =>
      /^(?:1|t|true)$/i.test(text) ? true : /^(?:0|f|false)$/i.test(text) ? false : undefined;
    return this.#read(name, "boolean", parse) ?? false;
  }

  choice<Choice extends string>(name: string, choices: readonly Choice[]): Choice | undefined {
    const text = this.text(name)?.toLowerCase() as Choice | undefined;
    if (text === undefined || choices.includes(text)) return text;
    throw badParameter(name, `not supported value ${quote(text.slice(0, 100))}`);
  }

  /** The period from `start` to `end`. */
  range(): { startMs: number | undefined; endMs: number | undefined } {
    return { startMs: this.timeMs("start"), endMs: this.timeMs("end") };
  }

  /** The matchers of each `match[]`. One that would select every series is refused. */
  selectors(): (readonly Matcher[])[] {
    return this.all("match[]").map((text) => {
      try {
        const matchers = parseSelector(text);
        if (matchers.some((matcher) => !matcher.matches(""))) return matchers;
      } catch (error) {
        throw badParameter("match[]", messageOf(error));
      }
      throw badParameter("match[]", "match[] must contain at least one non-empty matcher");
    });
  }

  /** The texts of `match[]`, once they are checked. */
  matches(isRequired: boolean): string[] {
    if (this.selectors().length === 0 && isRequired) throw badData("no match[] parameter provided");
    return this.all("match[]");
  }

  /** Refuses other parameters, where ignoring a misspelt one would change the wrong data. */
  allowOnly(...names: string[]): void {
    for (const name of this.#values.keys()) {
      if (names.includes(name)) continue;
      throw badParameter(name.slice(0, 100), `this endpoint takes ${names.join(", ") || "none"}`);
    }
  }
}
