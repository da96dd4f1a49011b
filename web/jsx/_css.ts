/** Allows the CSS functions that a template's author would write as literals. */
import { type Escaper, toText } from "../template/escaping.ts";
import { isBlocked, warnOfCss, warnOfUrl } from "./_blocked.ts";

/** The functions that only compute a value: none loads a URL or reads the document. */
const FUNCTIONS: ReadonlySet<string> = new Set([
  ...["var", "env"],
  // CSS Values and Units
  ...["calc", "min", "max", "clamp", "round", "mod", "rem", "abs", "sign", "pow", "sqrt"],
  ...["hypot", "log", "exp", "sin", "cos", "tan", "asin", "acos", "atan", "atan2"],
  // CSS Color
  ...["rgb", "rgba", "hsl", "hsla", "hwb", "lab", "lch", "oklab", "oklch"],
  ...["color", "color-mix", "light-dark"],
  // CSS Images
  ...["linear-gradient", "radial-gradient", "conic-gradient"],
  ...["repeating-linear-gradient", "repeating-radial-gradient", "repeating-conic-gradient"],
  // CSS Transforms
  ...["translate", "translatex", "translatey", "translatez", "translate3d"],
  ...["scale", "scalex", "scaley", "scalez", "scale3d", "skew", "skewx", "skewy"],
  ...["rotate", "rotatex", "rotatey", "rotatez", "rotate3d", "matrix", "matrix3d", "perspective"],
  // Filter Effects
  ...["blur", "brightness", "contrast", "drop-shadow", "grayscale", "hue-rotate", "invert"],
  ...["opacity", "saturate", "sepia"],
  // CSS Grid, Easing Functions and Shapes
  ...["repeat", "minmax", "fit-content", "cubic-bezier", "steps", "linear"],
  ...["circle", "ellipse", "inset", "polygon", "rect", "xywh"],
]);

/** With these, a value can neither end its declaration nor begin a block, a string or an escape. */
const CHARACTERS = /^[\w\s#%.,!+*/()\-\u0080-\uffff]*$/;
/** A slash at either end could form a comment with its neighbour. */
const COMMENT = /\/\*|\*\/|^\/|\/$/;
const VARIABLE = /var\(\s*--/gi;
const TOKEN = /(?<name>[\w\-\u0080-\uffff]+)\(?|[()]/g;

function isHarmless(text: string): boolean {
  if (!CHARACTERS.test(text) || COMMENT.test(text)) return false;
  if (text.replace(VARIABLE, "var(").match(/(?<![\w-])--/)) return false;

  let depth = 0;
  for (const { 0: token, groups } of text.matchAll(TOKEN)) {
    if (token === ")" && --depth < 0) return false;
    if (!token.endsWith("(")) continue;

    // A bare parenthesis groups a sum, which only a function can hold.
    const name = groups!["name"];
    if (name === undefined ? depth === 0 : !FUNCTIONS.has(name.toLowerCase())) return false;
    depth++;
  }
  return depth === 0;
}

/** A closed string without escapes. */
const STRING = /"[^"\\\n\r\f]*"|'[^'\\\n\r\f]*'/g;

/** Whether a value has strings, such as the names of fonts, and only harmless text between them. */
export function isValueWithStrings(text: string): boolean {
  const between = text.split(STRING);
  return between.length > 1 && between.every(isHarmless);
}

/** The properties for which a bare number has a meaning, without their vendors' prefixes. */
const TAKES_NUMBER: ReadonlySet<string> = new Set([
  ...[
    "animation",
    "animation-iteration-count",
    "aspect-ratio",
    "order",
    "scale",
    "z-index",
    "zoom",
  ],
  ...["border-image", "border-image-outset", "border-image-slice", "border-image-width"],
  ...["mask-border", "mask-border-outset", "mask-border-slice", "mask-border-width"],
  ...["mask-box-image", "mask-box-image-outset", "mask-box-image-slice", "mask-box-image-width"],
  ...["box-flex", "box-ordinal-group", "flex", "flex-grow", "flex-shrink", "reading-order"],
  ...["column-count", "columns", "orphans", "widows", "flex-line-count"],
  ...["font-size-adjust", "font-weight", "hyphenate-limit-chars", "initial-letter", "line-clamp"],
  ...["line-height", "math-depth", "max-lines", "tab-size"],
  ...["grid-area", "grid-column", "grid-column-end", "grid-column-start"],
  ...["grid-row", "grid-row-end", "grid-row-start"],
  ...["fill-opacity", "flood-opacity", "opacity", "shape-image-threshold", "stop-opacity"],
  ...["stroke-dasharray", "stroke-dashoffset", "stroke-miterlimit", "stroke-opacity"],
  "stroke-width",
]);

/** Returns a number as a length in pixels, unless its property takes it as it is. */
export function withUnit(property: string, value: number): string {
  const isBare = value === 0 || TAKES_NUMBER.has(property.replace(/^-[a-z]+-/, ""));
  return isBare ? `${value}` : `${value}px`;
}

/** Writes a value in CSS with the templates' escaper for its place, or whole if it is harmless. */
export function escapeCss(value: unknown, escape: Escaper, place: string): string {
  const written = escape(value);
  if (!isBlocked(written, value)) return written;

  const isUrl = written !== "blocked";
  const text = toText(value);
  if (!isUrl && isHarmless(text)) return text;

  (isUrl ? warnOfUrl : warnOfCss)(place);
  return written;
}
