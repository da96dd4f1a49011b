/** Writes a style object as declarations. */
import { BLOCKED_CSS, escapeMarkup, isCssValue, isTrusted, toText } from "../template/escaping.ts";
import { warnOfCss } from "./_blocked.ts";

const CSS_PROPERTY = /^-{0,2}[a-z][\w-]*$/i;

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
function withUnit(property: string, value: number): string {
  const isBare = value === 0 || TAKES_NUMBER.has(property.replace(/^-[a-z]+-/, ""));
  return isBare ? `${value}` : `${value}px`;
}

/** Returns the escaped text of a `style` attribute, with at most one declaration for each member. */
export function writeDeclarations(style: object, place: string): string {
  const written: string[] = [];
  for (const [key, value] of Object.entries(style)) {
    const isAbsent = value === undefined || value === null || value === false || value === "";
    if (isAbsent || !CSS_PROPERTY.test(key)) continue;

    // Custom properties are case-sensitive.
    const isCustom = key.startsWith("--");
    const property = isCustom ? key : key.replace(/[A-Z]/g, "-$&").toLowerCase();
    const text = !isCustom && typeof value === "number" ? withUnit(property, value) : toText(value);
    const isAllowed = isTrusted(value, "css") || isCssValue(text);
    if (!isAllowed) warnOfCss(place);
    written.push(`${property}:${isAllowed ? escapeMarkup(text) : BLOCKED_CSS}`);
  }
  return written.join(";");
}
