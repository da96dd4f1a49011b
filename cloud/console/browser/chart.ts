/** Draws series over time. */
import { element, shape } from "./dom.ts";
import { DAY, type Go, MINUTE, SECOND, setPeriod, TICKS } from "./period.ts";
import type { Series, SeriesSet } from "./series.ts";
import { offsetAt, stamp } from "./time.ts";
import { formatValue, isBinaryUnit } from "./units.ts";

const COLORS = 10;
const RIGHT = 8;
const TOP = 8;
const BOTTOM = 24;
const CHARACTER = 6.8;
const DRAG_PIXELS = 4;
const MAX_TIP_SERIES = 4;

interface ChartOptions {
  unit?: string;
  min?: number | undefined;
  max?: number | undefined;
  isBars?: boolean;
  isStacked?: boolean;
  /** The text that is shown without data. */
  empty?: string;
  /** A list to fill with the names of the series. */
  legend?: HTMLElement;
  /** With it, dragging zooms. */
  go?: Go;
  /** Adds a search for the log lines behind the chart to the query string of a period. */
  logsOf?(search: URLSearchParams): URLSearchParams;
}

/** A series with the lower and upper edge of each point. */
interface Figure extends Series {
  className: string;
  edges: ([lower: number, upper: number] | null)[];
  isStacked: boolean;
}

/** Round values that enclose a span. */
function levelsOf(low: number, high: number, unit: string): number[] {
  const raw = Math.max(high / 4 - low / 4 || 0.25, 1e-300);
  const power = 10 ** Math.floor(Math.log10(raw));
  const step = isBinaryUnit(unit) && raw >= 1
    ? 2 ** Math.ceil(Math.log2(raw))
    : power * [1, 2, 2.5, 5, 10].find((lead) => lead >= raw / power - 1e-9)!;
  const first = Math.floor(low / step + 1e-9);
  const last = Math.max(Math.ceil(high / step - 1e-9), first + 1);
  return Array.from({ length: last - first + 1 }, (_, index) => (first + index) * step).filter(
    Number.isFinite,
  );
}

/** Lines or bars over time. */
export class Chart {
  #svg = shape("svg", { "aria-hidden": true });
  #marks = shape("g", {});
  #tip = element("div", { className: "tip", role: "status", hidden: true });
  #data: SeriesSet = { startMs: 0, stepMs: 1, series: [] };
  readonly #root: HTMLElement;
  readonly #options: ChartOptions;
  readonly #empty: HTMLElement;
  /** The name of the series that the legend has singled out. */
  #alone: string | undefined;
  #drawn: Figure[] | undefined;
  #x = (step: number): number => step;
  #y = (value: number): number => value;
  #left = 0;
  #downX: number | undefined;
  /** The first and last step that are marked. */
  #chosen: [first: number, last: number] | undefined;
  #isPinned = false;

  constructor(root: HTMLElement, options: ChartOptions = {}) {
    this.#root = root;
    this.#options = options;
    this.#empty = element("p", { className: "nothing" }, options.empty ?? "No data");
    root.replaceChildren(this.#svg, this.#empty, this.#tip);
    root.classList.toggle("zooms", Boolean(options.go));
    new ResizeObserver(() => this.#draw()).observe(root);
    root.onpointerdown = (event) => {
      if (
        event.button !== 0 || this.#tip.contains(event.target as Node) || !options.go ||
        !this.#count
      ) return;
      root.setPointerCapture(event.pointerId);
      this.#downX = event.clientX;
      this.#isPinned = false;
      this.#choose(this.#stepAt(event), false, event.offsetY);
    };
    root.onpointermove = (event) =>
      this.#isPinned || this.#choose(this.#stepAt(event), this.isDragging, event.offsetY);
    root.onpointerup = (event) =>
      this.isDragging && this.#act(Math.abs(event.clientX - this.#downX!) > DRAG_PIXELS);
    root.onpointerleave = root.onpointercancel = () => this.#isPinned || this.#choose(undefined);
    root.addEventListener(
      "focusout",
      (event) => root.contains(event.relatedTarget as Node) || this.#choose(undefined),
    );
    root.onkeydown = (event) => {
      const from = this.#chosen?.[1] ?? this.#count;
      const moves: Record<string, number | undefined> = {
        ArrowLeft: from - 1,
        ArrowRight: from + 1,
        Home: 0,
        End: this.#count,
        Escape: undefined,
      };
      if (event.target !== root) return;
      if (event.key === "Enter" && this.#chosen && options.go) this.#act(this.#chosen[0] !== from);
      if (!Object.hasOwn(moves, event.key)) return;
      event.preventDefault();
      this.#isPinned = false;
      this.#choose(moves[event.key], event.shiftKey);
    };
  }

  get isDragging(): boolean {
    return this.#downX !== undefined;
  }
  get #count(): number {
    return this.#data.series[0]?.values.length ?? 0;
  }

  set(data: SeriesSet): void {
    this.#data = data;
    const buttons = data.series.map(({ name }, index) =>
      element("button", {
        type: "button",
        className: "c" + index % COLORS,
        title: "Show only this series",
        ariaPressed: String(name === this.#alone),
        onclick: () => {
          this.#alone = name === this.#alone ? undefined : name;
          buttons.forEach((button, at) =>
            button.ariaPressed = String(data.series[at]!.name === this.#alone)
          );
          this.#draw();
        },
      }, name)
    );
    this.#options.legend?.replaceChildren(...buttons.map((button) => element("li", {}, button)));
    this.#draw();
  }

  #stepAt({ clientX }: PointerEvent): number {
    const { left, width } = this.#root.getBoundingClientRect();
    return Math.floor((clientX - left - this.#left) / (width - this.#left - RIGHT) * this.#count);
  }

  /** Gives each series that is shown the lower and upper edge of its points. */
  #stack(): Figure[] {
    const sums: number[][] = [[], []];
    const all = this.#data.series.map((series, index) => ({
      className: "c" + index % COLORS,
      ...series,
    }));
    const alone = all.filter(({ name }) => name === this.#alone);
    return (alone.length ? alone : all).map((series) => {
      const isStacked = Boolean(this.#options.isStacked) && !series.isOwnStack;
      const edges = series.values.map((value, at): Figure["edges"][number] => {
        if (value === null) return null;
        const signed = series.isNegative ? -value : value;
        const sum = isStacked ? sums[Number(signed < 0)]! : [];
        const base = sum[at] ?? 0;
        sum[at] = base + signed;
        return [base, sum[at]];
      });
      return { ...series, edges, isStacked };
    });
  }

  #figureOf({ edges, className, isStacked }: Figure): SVGElement {
    const group = shape("g", { class: className });
    const x = this.#x;
    const y = this.#y;
    const place = (at: number, edge: 0 | 1) =>
      x(at).toFixed(1) + " " + y(edges[at]![edge]).toFixed(1);
    const width = Math.max(1, x(1) - x(0) - 1.5);
    let run: number[] = [];
    edges.forEach((edge, at) => {
      if (edge === null) return;
      if (this.#options.isBars) {
        const height = Math.max(2, y(edge[0]) - y(edge[1]));
        if (edge[1] > edge[0]) {
          group.append(
            shape("rect", {
              class: "bar",
              x: x(at) - width / 2,
              y: y(edge[0]) - height,
              width,
              height,
              rx: 1,
            }),
          );
        }
        return;
      }
      run.push(at);
      if (edges[at + 1]) return;
      const d = "M" + run.map((at) => place(at, 1)).join("L");
      if (isStacked) {
        group.append(shape("path", {
          class: "area",
          d: d + "L" + run.toReversed().map((at) => place(at, 0)).join("L"),
        }));
      }
      // A point alone makes no line.
      group.append(
        run.length > 1
          ? shape("path", { class: "line", d })
          : shape("circle", { class: "dot", cx: x(at), cy: y(edge[1]), r: 2.5 }),
      );
      run = [];
    });
    return group;
  }

  #draw(): void {
    const { unit = "short", min = 0, max = min, isBars } = this.#options;
    const { startMs, stepMs } = this.#data;
    const count = this.#count;
    const width = this.#root.clientWidth;
    const floor = this.#root.clientHeight - BOTTOM;
    if (!width) return;
    this.#drawn = this.#stack();

    const tops = this.#drawn.flatMap(({ edges }) => edges.flatMap((edge) => edge ? [edge[1]] : []));
    const hasData = tops.some((top) => top !== 0 || !isBars);
    const extreme = (pick: (a: number, b: number) => number, start: number) =>
      tops.reduce((found, top) => pick(found, top), start);
    // Sums that pass the given maximum by a rounding error do not get another level.
    const peak = extreme(Math.max, max);
    const top = peak < max * 1.02 ? max : peak;
    const levels = levelsOf(extreme(Math.min, min), Math.max(top, isBars ? 4 : top), unit);
    const low = levels[0]!;
    const high = levels.at(-1)!;
    const labels = levels.map((level) => hasData ? formatValue(level, unit) : "");
    const left = this.#left = 12 + CHARACTER * Math.max(...labels.map(({ length }) => length));
    const x = this.#x = (at: number) => left + (at + 0.5) / count * (width - left - RIGHT);
    const y = this.#y = (value: number) =>
      floor - ((value / 2 - low / 2) / (high / 2 - low / 2) || 0) * (floor - TOP);
    const parts = levels.slice(0, hasData ? undefined : 1).flatMap((level, index) => [
      shape("line", { class: "gridline", x1: left, x2: width - RIGHT, y1: y(level), y2: y(level) }),
      shape("text", { x: left - 8, y: y(level) + 4, "text-anchor": "end" }, labels[index]!),
    ]);
    const spanMs = count * stepMs;
    const offsetMs = offsetAt(startMs);
    const tickMs = TICKS.find((ms) => spanMs / ms <= width / 85) ?? spanMs;
    for (
      let ms = Math.ceil((startMs + offsetMs) / tickMs) * tickMs - offsetMs;
      ms < startMs + spanMs;
      ms += tickMs
    ) {
      const at = x((ms - startMs) / stepMs - (isBars ? 0.5 : 0));
      const text = stamp(ms);
      const isDay = tickMs >= DAY || (tickMs >= MINUTE && text.includes(" 00:00"));
      const label = isDay
        ? text.slice(0, 10)
        : text.slice(11, tickMs >= MINUTE ? 16 : tickMs >= SECOND ? 19 : 23);
      if (at > 28 && at < width - 28) {
        parts.push(shape("text", { x: at, y: floor + 19, "text-anchor": "middle" }, label));
      }
    }
    this.#empty.hidden = hasData;
    this.#svg.replaceChildren(
      ...parts,
      ...this.#drawn.map((series) => this.#figureOf(series)),
      this.#marks,
    );
    if (!this.#isPinned) this.#mark();
  }

  #choose(step: number | undefined, isExtending = false, pointerY = 0): void {
    const at = Math.max(0, Math.min(this.#count - 1, step ?? 0));
    this.#chosen = step === undefined || !this.#count
      ? undefined
      : [isExtending ? this.#chosen?.[0] ?? at : at, at];
    if (!this.#chosen) {
      this.#downX = undefined;
      this.#isPinned = false;
    }
    this.#mark(pointerY);
  }

  /** Marks the chosen steps, and lists the series that are nearest to the pointer, or else the highest. */
  #mark(pointerY = 0): void {
    const tip = this.#tip;
    const x = this.#x;
    const y = this.#y;
    const { startMs, stepMs } = this.#data;
    tip.hidden = true;
    if (!this.#chosen || !this.#drawn || this.#chosen[1] >= this.#count) {
      return this.#marks.replaceChildren();
    }

    tip.hidden = false;

    const at = this.#chosen[1];
    const slot = x(1) - x(0);
    const distance = ({ edges }: Figure) => Math.abs(y(edges[at]![1]) - pointerY);
    const near = this.#drawn.filter(({ edges }) => edges[at]).sort((a, b) =>
      distance(a) - distance(b)
    ).slice(0, MAX_TIP_SERIES);
    this.#marks.replaceChildren(
      shape("rect", {
        class: "chosen",
        x: x(Math.min(...this.#chosen)) - slot / 2,
        width: (Math.abs(at - this.#chosen[0]) + 1) * slot,
        y: TOP,
        height: this.#root.clientHeight - BOTTOM - TOP,
      }),
      ...this.#options.isBars
        ? []
        : near.map(({ edges, className }) =>
          shape("circle", { class: "dot " + className, cx: x(at), cy: y(edges[at]![1]), r: 4 })
        ),
    );
    const { unit = "short" } = this.#options;
    const write = (value: number) =>
      unit === "short" ? Number(value.toPrecision(8)) : formatValue(value, unit);
    const time = stamp(startMs + at * stepMs).slice(0, stepMs < SECOND ? 23 : 19);
    tip.textContent = [time, ...near.map(({ name, values }) => write(values[at]!) + "  " + name)]
      .join("\n");
    tip.style.left = "0";
    const left = x(at) - tip.offsetWidth - 12;
    tip.style.left =
      (left > 0 ? left : Math.min(x(at) + 12, this.#root.clientWidth - tip.offsetWidth)) + "px";
  }

  /** Zooms to a span or a bar. A point of a line gets a link to the log lines of its minute instead. */
  #act(isSpan: boolean): void {
    const { startMs, stepMs } = this.#data;
    const { go, isBars, logsOf = (search: URLSearchParams) => search } = this.#options;
    const fromMs = startMs + Math.min(...this.#chosen!) * stepMs;
    const toMs = startMs + Math.max(...this.#chosen!) * stepMs;
    this.#downX = undefined;
    if (isBars || (isSpan && toMs > fromMs)) {
      return go!((search) => setPeriod(search, fromMs, toMs + (isBars ? stepMs : 0)));
    }
    if (this.#isPinned || !document.querySelector('#pages a[href="/logs"]')) return;

    // A point tells of the time since the one before it.
    const search = new URLSearchParams();
    const minuteMs = Math.floor(toMs / MINUTE) * MINUTE;
    setPeriod(
      search,
      Math.min(minuteMs, Math.floor((toMs - stepMs) / MINUTE) * MINUTE),
      minuteMs + MINUTE,
    );
    this.#tip.append(
      "\n",
      element("a", { href: "/logs?" + logsOf(search) }, "Log lines of this minute"),
    );
    this.#isPinned = true;
  }
}
