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
