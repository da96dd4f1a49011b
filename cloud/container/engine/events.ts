/** The engine's events, and the filters of the Engine API. */
import { parseDuration } from "../../../_internal/cli/units.ts";
import { formatPreciseTime, preciseNow, systemClock } from "../../../_internal/time.ts";
import { matchesWildcards } from "../images/patterns.ts";
import { invalid } from "./config.ts";

const KEPT_EVENTS = 1_024;

export interface EngineEvent {
  Type: string;
  Action: string;
  Actor: { ID: string; Attributes: Record<string, string> };
  scope: "local";
  time: number;
  timeNano: number;
}

export function nowText(): string {
  return formatPreciseTime(preciseNow());
}

export class Events {
  readonly recent: EngineEvent[] = [];
  readonly listeners = new Set<(event: EngineEvent) => void>();

  emit(Type: string, Action: string, ID: string, Attributes: Record<string, string> = {}): void {
    const nowMs = preciseNow();
    const old = Type === "container" ? { status: Action, id: ID, from: Attributes.image } : {};
    const event: EngineEvent = {
      ...old,
      Type,
      Action,
      Actor: { ID, Attributes },
      scope: "local",
      time: Math.floor(nowMs / 1_000),
      timeNano: nowMs * 1e6,
    };
    if (this.recent.push(event) > KEPT_EVENTS) this.recent.shift();
    for (const listener of this.listeners) listener(event);
  }
}

/** Reads seconds since 1970, a date, or a duration before now. */
export function parseTime(text: string): number {
  const agoMs = parseDuration(text);
  const timeMs = /^[\d.]+$/.test(text)
    ? Number(text) * 1_000
    : agoMs === undefined
    ? Date.parse(text)
    : systemClock.now() - agoMs;
  if (Number.isNaN(timeMs)) throw invalid(`Invalid time "${text}"`);
  return timeMs;
}

export function parseFilters(json: string | undefined): Map<string, string[]> {
  try {
    return new Map(
      Object.entries<object>(JSON.parse(json || "{}") ?? {}).map((
        [name, values],
      ) => [name, Array.isArray(values) ? values.map(String) : Object.keys(values)]),
    );
  } catch {
    throw invalid("The filters are not valid JSON");
  }
}

export const isTrue = (text: string | undefined): boolean =>
  !!text && !/^(?:0|no|false|none)$/i.test(text);

/** Returns a test that an item passes if it matches every label and some value of each other filter. */
export function filterBy<Item>(
  json: string | undefined,
  labelsOf: (item: Item) => Record<string, string> | undefined,
  tests: Readonly<Record<string, (item: Item, value: string) => boolean>>,
): (item: Item) => boolean {
  const hasLabel = (item: Item, label: string): boolean =>
    Object.entries(labelsOf(item) ?? {}).some(([name, value]) =>
      label === name || label === `${name}=${value}`
    );
  const all = [...parseFilters(json)].map(([name, values]) => {
    if (name === "label" || name === "label!") {
      return (item: Item) => values.every((value) => hasLabel(item, value) === (name === "label"));
    }
    if (!Object.hasOwn(tests, name)) throw invalid(`invalid filter '${name}'`);
    return (item: Item) => values.length === 0 || values.some((value) => tests[name]!(item, value));
  });
  return (item) => all.every((test) => test(item));
}

/** Docker takes a regular expression here; this takes its anchors, `.*` and `/?`, and cannot backtrack. */
export function matchesName(name: string, pattern: string): boolean {
  const glob = `*${pattern}*`.replace(/^\*\^/, "").replace(/\$\*$/, "").replace(
    /^\/\??|(?<=^\*)\//,
    "",
  ).replaceAll(".*", "*").replace(/\\?\./g, (dot) => dot === "." ? "?" : ".");
  return matchesWildcards(glob, name);
}
