/** The period that a page shows. It is in the URL: `range` for the last while, or `from` and `to`. */
import { element } from "./dom.ts";
import { isUtc, stamp, zoneName } from "./time.ts";

export const SECOND = 1000;
export const MINUTE = 60000;
export const DAY = 86400000;
/** The steps of a chart's time axis, in milliseconds. */
export const TICKS: number[] = [
  10,
  50,
  200,
  ...[1, 5, 15, 30].map((n) => n * SECOND),
  ...[1, 2, 5, 10, 15, 30, 60, 120, 180, 360, 720].map((n) => n * MINUTE),
  ...[1, 2, 4, 7, 14, 30, 90, 365].map((n) => n * DAY),
];

/** Shows the page whose query string a function has changed. */
export type Go = (change: (search: URLSearchParams) => void) => void;

export interface Period {
  fromMs: number;
  toMs: number;
  stepMs: number;
  range: string;
  /** Whether its ends were chosen, so that it does not move with the clock. */
  isFixed: boolean;
}

interface PeriodOptions {
  go?: Go;
  fallback?: string;
  hasAll?: boolean;
}

const RANGES: Record<string, string> = {
  "5m": "5 minutes",
  "15m": "15 minutes",
  "1h": "hour",
  "6h": "6 hours",
  "24h": "24 hours",
  "7d": "7 days",
  "30d": "30 days",
};
const RANGE_UNITS: Record<string, number> = {
  s: SECOND,
  m: MINUTE,
  h: 60 * MINUTE,
  d: DAY,
  w: 7 * DAY,
  y: 365 * DAY,
};

export function setPeriod(search: URLSearchParams, fromMs: number, toMs: number): void {
  search.set("from", new Date(fromMs).toISOString());
  search.set("to", new Date(toMs).toISOString());
}

/** Loads the page with a changed query string. */
export function navigate(change: (search: URLSearchParams) => void): void {
  const search = new URLSearchParams(location.search);
  change(search);
  location.search = String(search);
}

/**
 * Fills an element with the controls of the URL's period, and returns that period. "go" takes a function
 * that changes the query string. Inside a form, the period is submitted with it.
 */
export function choosePeriod(
  root: HTMLElement,
  { go = navigate, fallback = "15m", hasAll = false }: PeriodOptions = {},
): Period {
  const search = new URLSearchParams(location.search);
  const asked = search.get("range") ?? "";
  const range = /^[1-9]\d{0,3}[smhdwy]$/.test(asked) || (hasAll && asked === "all")
    ? asked
    : fallback;
  let fromMs = Date.parse(search.get("from") ?? "");
  let toMs = Date.parse(search.get("to") ?? "");
  const isFixed = fromMs < toMs;
  if (!isFixed) {
    toMs = Date.now();
    fromMs = Math.max(0, toMs - (parseInt(range) * RANGE_UNITS[range.at(-1)!]! || toMs));
  }

  const spanMs = toMs - fromMs;
  const move = (fromMs: number, toMs: number) => go((next) => setPeriod(next, fromMs, toMs));
  const names = { ...RANGES, [range]: RANGES[range] ?? range, ...hasAll && { all: "" } };
  const select = element(
    "select",
    { className: "field", id: "range", ariaLabel: "Period" },
    ...Object.entries(names).map(([value, name]) =>
      element("option", { value }, name ? "Last " + name : "All time")
    ),
    element("option", { value: "chosen" }, "From … to …"),
  );
  select.value = isFixed ? "chosen" : range;
  select.onchange = () =>
    select.value === "chosen" ? move(fromMs, toMs) : go((next) => {
      next.set("range", select.value);
      next.delete("from");
      next.delete("to");
    });

  const button = (sign: string, title: string, onclick: () => void) =>
    element(
      "button",
      { className: "button", type: "button", title, ariaLabel: title, onclick },
      sign,
    );
  const fields: HTMLInputElement[] = Object.entries({ From: fromMs, To: toMs }).map(([name, ms]) =>
    element("input", {
      className: "field",
      type: "datetime-local",
      step: "1",
      value: stamp(ms).slice(0, 19),
      ariaLabel: name + ", " + zoneName,
      oninput: () => fields[1]!.setCustomValidity(""),
      onkeydown(event) {
        if (event.key !== "Enter") return;
        event.preventDefault();
        apply();
      },
    })
  );

  function apply(): void {
    const [from = NaN, to = NaN] = fields.map(({ value }) =>
      Date.parse(value + (isUtc ? "Z" : ""))
    );
    if (from < to) return move(from, to);
    fields[1]!.setCustomValidity("The end must come after the start.");
    fields[1]!.reportValidity();
  }

  const kept = Object.entries(
    isFixed ? { from: search.get("from")!, to: search.get("to")! } : { range },
  );
  root.replaceChildren(
    select,
    ...isFixed ? [...fields, button("Show", "Show this period", apply)] : [],
    ...range === "all" && !isFixed ? [] : [
      button("‹", "Earlier", () => move(fromMs - spanMs / 2, toMs - spanMs / 2)),
      ...isFixed ? [button("›", "Later", () => move(fromMs + spanMs / 2, toMs + spanMs / 2))] : [],
      button("−", "Zoom out", () =>
        move(
          Math.max(0, fromMs - spanMs / 2),
          Math.max(toMs, Math.min(Date.now(), toMs + spanMs / 2)),
        )),
    ],
    ...kept.map(([name, value]) => element("input", { type: "hidden", name, value })),
  );
  const stepMs = TICKS.find((ms) => ms >= SECOND && spanMs / ms <= 400) ?? spanMs;
  return { fromMs, toMs, stepMs, range, isFixed };
}
