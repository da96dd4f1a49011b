import { checkOptions } from "../../_internal/options.ts";
import {
  type CallNode,
  callTree,
  columnOf,
  FILTER_RULES,
  labelOf,
  type SampleFilter,
  sharedType,
  versionlessKey,
} from "./_call_tree.ts";
import { escapeXml, formatPercent, formatValue, signed } from "./_format.ts";
import type { Frame, Profile } from "./profile.ts";
import { browserCode } from "../console/internal.ts";

const FLAME_STYLE = `
:root { --bg: #fff; --text: #161b22; --muted: #57606d; background: var(--bg); color-scheme: light dark; outline: none }
@media (prefers-color-scheme: dark) { :root { --bg: #13171d; --text: #e7eaee; --muted: #9aa4b2 } }
text { font: 12px ui-monospace, Menlo, Consolas, monospace; fill: var(--text) }
#heading { font: 600 15px system-ui, sans-serif }
#help, #matches { fill: var(--muted) }
#frames g { cursor: pointer }
#frames rect { stroke: var(--bg); stroke-width: .5 }
#frames text { fill: #111; pointer-events: none }
#frames .above { opacity: .55 }
#frames .match rect { fill: #e58af0 }
#frames .current rect { stroke: var(--text); stroke-width: 2 }
input { box-sizing: border-box; width: 100%; height: 26px; font: 13px system-ui, sans-serif }
`;

/** Options of {@linkcode flameGraph}. */
export interface FlameGraphOptions extends SampleFilter {
  /** The heading. Default: `"Flame graph"`. */
  title?: string | undefined;
  /** An earlier profile. Frames that cost more than in it are red, those that cost less are blue. */
  base?: Profile | undefined;
}

const HEADER_HEIGHT = 84;
const ROW_HEIGHT = 18;
/** Narrower frames are left out, and so are the narrowest of more frames than a browser draws well. */
const MIN_SHARE = 1e-4;
const MAX_FRAMES = 20_000;
/** The characters in a row where no script measures it, as in an `<img>`. */
const STATIC_COLUMNS = 110;

interface Box {
  node: CallNode;
  /** The cost of the same stack in the base profile. */
  before: CallNode | undefined;
  depth: number;
  start: number;
}

/** Lists the boxes of at least `least`, each before its callees; `undefined` if there are too many. */
function layOut(root: CallNode, base: CallNode | undefined, least: number): Box[] | undefined {
  const boxes: Box[] = [];
  const pending: Box[] = [{ node: root, before: base, depth: 0, start: 0 }];
  for (let box = pending.pop(); box !== undefined; box = pending.pop()) {
    if (boxes.push(box) > MAX_FRAMES) return undefined;
    const earlier = new Map(
      [...box.before?.children.values() ?? []].map((node) => [versionlessKey(node.frame), node]),
    );
    const callees = [...box.node.children.values()].filter(({ total }) => total >= least)
      .sort((a, b) => a.frame.name < b.frame.name ? -1 : 1);
    let start = box.start;
    const row = callees.map((node) => {
      const before = earlier.get(versionlessKey(node.frame));
      start += node.total;
      return { node, before, depth: box.depth + 1, start: start - node.total };
    });
    for (const callee of row.reverse()) pending.push(callee);
  }
  return boxes;
}

/** The program's own code is warm, that of packages green, that of the runtime grey. */
function colourOf({ name, file }: Frame): string {
  let hash = 0;
  for (let at = 0; at < name.length; at++) hash = (hash * 31 + name.charCodeAt(at)) % 1_009;
  if (/^(?:node|ext):/.test(file) || file === "" && /^\(|^all$|_\[k\]$/.test(name)) {
    return `hsl(215 18% ${74 + hash % 10}%)`;
  }
  return /node_modules|^(?:https?|jsr|npm):|\/npm\//.test(file)
    ? `hsl(${95 + hash % 50} 45% 70%)`
    : `hsl(${14 + hash % 36} 92% ${64 + hash % 9}%)`;
}

function colourOfChange(before: number, after: number): string {
  const change = (after - before) / (Math.max(before, after) || 1);
  const strength = Math.abs(change);
  return `hsl(${change > 0 ? 2 : 215} ${Math.round(90 * Math.sqrt(strength))}% ${
    Math.round(88 - 22 * strength)
  }%)`;
}

/**
 * Draws a profile as an SVG file that needs nothing else. Callees hang below their callers. In a
 * browser it has search, zoom and keyboard navigation.
 *
 * @throws {ProfileError} With `not_found` for a sample type that the profile lacks, and `mismatch`
 * if `base` measures something else.
 */
export function flameGraph(profile: Profile, options: FlameGraphOptions = {}): string {
  const { title = "Flame graph", base, ...filter } = checkOptions("flameGraph()", options, {
    ...FILTER_RULES,
    title: "string",
    base: "object",
  });
  if (base) filter.sampleType = sharedType(base, profile, filter.sampleType);
  const { unit } = profile.sampleTypes[columnOf(profile, filter.sampleType)]!;
  const { root } = callTree(profile, filter, base && versionlessKey);
  const baseRoot = base && callTree(base, filter, versionlessKey).root;
  const whole = root.total > 0 ? root.total : 1;
  let boxes: Box[] | undefined;
  for (let share = MIN_SHARE; boxes === undefined; share *= 2) {
    boxes = layOut(root, baseRoot, share * whole);
  }

  const draw = ({ node, before, depth, start }: Box) => {
    const [x, size] = [start / whole, node === root ? 1 : node.total / whole];
    const label = labelOf(node.frame);
    const change = node.total - (before?.total ?? 0);
    const figures = `${formatValue(node.total, unit)} (${formatPercent(node.total, whole)}), ` +
      `own ${formatValue(node.own, unit)}` +
      (base ? `, change ${signed(formatValue(change, unit))}` : "");
    const tip = [label, figures, node.frame.file.slice(0, 300)].filter(Boolean).map(escapeXml);
    const fill = base ? colourOfChange(before?.total ?? 0, node.total) : colourOf(node.frame);
    const left = `x="${(1 + 98 * x).toFixed(3)}%"`;
    const y = HEADER_HEIGHT + depth * ROW_HEIGHT;
    const room = Math.floor(size * STATIC_COLUMNS);
    return `<g data-at="${depth} ${x.toPrecision(7)} ${size.toPrecision(7)}">` +
      `<title>${tip.join("\n")}</title>` +
      `<rect ${left} y="${y}" width="${(98 * size).toFixed(3)}%" height="${ROW_HEIGHT - 1}" ` +
      `rx="2" fill="${fill}"/><text ${left} dx="4" y="${y + 13}">` +
      `${room < 3 ? "" : escapeXml(label.slice(0, room))}</text></g>`;
  };
  const rows = 1 + boxes.reduce((deepest, { depth }) => Math.max(deepest, depth), 0);
  const legend = base ? "Red costs more than before, blue less · " : "";
  return `<?xml version="1.0" encoding="UTF-8"?>
<svg xmlns="http://www.w3.org/2000/svg" width="100%" height="${
    HEADER_HEIGHT + (rows + 1) * ROW_HEIGHT
  }" tabindex="0">
<title>${escapeXml(title)}</title>
<style>${FLAME_STYLE}</style>
<text id="heading" x="1%" y="26">${escapeXml(title)}</text>
<text id="matches" x="69%" y="25" text-anchor="end"></text>
<foreignObject x="70%" y="8" width="29%" height="28"><input xmlns="http://www.w3.org/1999/xhtml" id="search" type="search" placeholder="Search (press /)" aria-label="Search"/></foreignObject>
<text id="help" x="1%" y="52">${legend}Click or Enter zooms · arrows move · n finds the next match · Esc resets</text>
<text id="details" x="1%" y="73" role="status">${root.total > 0 ? "" : "No samples"}</text>
<g id="frames">
${boxes.map(draw).join("\n")}
</g>
<script><![CDATA[${browserCode("flame_graph")}]]></script>
</svg>
`;
}
