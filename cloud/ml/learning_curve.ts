/** The losses of a training run as a picture. */
import { escape } from "@std/html";
import { checkOptions } from "../../_internal/options.ts";
import type { History } from "./_training.ts";

/** The texts of a learning curve. */
export interface CurveOptions {
  /** Default "Learning curve". */
  title?: string;
  /** The name of the horizontal axis. Default "epoch". */
  xLabel?: string;
  /** The name of the vertical axis. Default "loss". */
  yLabel?: string;
}

const WIDTH = 720, HEIGHT = 420;
const LEFT = 84, RIGHT = WIDTH - 28, TOP = 68, BOTTOM = HEIGHT - 56;

/** Returns round numbers from 0 to at least `most`, at least `leastStep` apart. */
function ticksUpTo(most: number, leastStep: number): number[] {
  const rough = Math.max(most / 6, leastStep), unit = 10 ** Math.floor(Math.log10(rough));
  const step = [1, 2, 5, 10].find((factor) => factor * unit >= rough)! * unit;
  return Array.from({ length: Math.ceil(most / step) + 1 }, (_, i) => i * step);
}

function formatTick(value: number): string {
  const rounded = Number(value.toPrecision(3));
  return rounded >= 1e6 ? rounded.toExponential() : String(rounded);
}

function text(x: number, y: number, content: string, attributes: string): string {
  return `<text x="${x}" y="${y}" ${attributes}>${escape(content)}</text>`;
}

/** Draws the training and validation losses as an SVG document, and marks the point that the model keeps. */
export function learningCurve(history: History, options: CurveOptions = {}): string {
  const { title = "Learning curve", xLabel = "epoch", yLabel = "loss" } = checkOptions(
    "learningCurve()",
    options,
    { title: "string", xLabel: "string", yLabel: "string" },
  );
  const { loss, validationLoss, kept } = history, all = [...loss, ...validationLoss];
  const lowest = all.reduce((a, b) => Math.min(a, b), 0);
  const highest = all.reduce((a, b) => Math.max(a, b), 0);
  const xTicks = ticksUpTo(Math.max(1, loss.length), 1);
  const above = ticksUpTo(highest || 1, -lowest / 6);
  const below = lowest < 0 ? ticksUpTo(-lowest, above[1]!).slice(1).map((tick) => -tick) : [];
  const yTicks = [...below.reverse(), ...above], floor = yTicks[0]!;
  const place = (share: number, from: number, to: number) =>
    Math.round((from + share * (to - from)) * 10) / 10;
  const x = (step: number) => place(step / xTicks.at(-1)!, LEFT, RIGHT);
  const y = (value: number) => place((value - floor) / (yTicks.at(-1)! - floor), BOTTOM, TOP);
  const series =
    ([["training", loss, "#0072b2"], ["validation", validationLoss, "#d55e00"]] as const)
      .filter(([, values]) => values.length > 0);
  const middle = 'text-anchor="middle"';
  return [
    `<svg xmlns="http://www.w3.org/2000/svg" width="${WIDTH}" height="${HEIGHT}" ` +
    `viewBox="0 0 ${WIDTH} ${HEIGHT}" font-family="sans-serif" font-size="13" fill="#222">`,
    `<title>${escape(title)}</title>`,
    `<rect width="${WIDTH}" height="${HEIGHT}" fill="#fff"/>`,
    text(LEFT, 28, title, 'font-size="16" font-weight="bold"'),
    ...yTicks.flatMap((tick) => [
      `<path d="M${LEFT} ${y(tick)}H${RIGHT}" stroke="${tick === 0 ? "#666" : "#e2e2e2"}"/>`,
      text(LEFT - 8, y(tick) + 4, formatTick(tick), 'text-anchor="end"'),
    ]),
    ...xTicks.map((tick) => text(x(tick), BOTTOM + 20, formatTick(tick), middle)),
    text((LEFT + RIGHT) / 2, HEIGHT - 12, xLabel, middle),
    text(-(TOP + BOTTOM) / 2, 20, yLabel, `${middle} transform="rotate(-90)"`),
    `<path d="M${x(kept)} ${TOP}V${BOTTOM}" stroke="#666" stroke-dasharray="4 4"/>`,
    text(RIGHT, 52, `dashed: the model keeps ${xLabel} ${kept}`, 'text-anchor="end" fill="#666"'),
    ...series.flatMap(([name, values, color], index) => {
      const points = values.map((value, step) => `${x(step + 1)},${y(value)}`).join(" ");
      const stroke = `stroke="${color}" stroke-width="2"`, left = LEFT + index * 110;
      const last = Math.min(Math.max(kept, 1), values.length);
      return [
        `<polyline points="${points}" fill="none" ${stroke}/>`,
        `<circle cx="${x(last)}" cy="${y(values[last - 1]!)}" r="4" fill="${color}"/>`,
        `<path d="M${left} 48h20" ${stroke}/>`,
        text(left + 26, 52, name, ""),
      ];
    }),
    "</svg>\n",
  ].join("\n");
}
