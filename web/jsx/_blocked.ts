/** Warns of the values that are replaced, since the author may have written them as literals. */
import { warnOnce } from "../../_internal/warn_once.ts";
import { BLOCKED_URL, type Escaper, toText } from "../template/escaping.ts";

/** Reports a replacement at a place such as `<a href>`. */
export type Warning = (place: string) => void;

function warning(problem: string, remedy: string): Warning {
  const warn = warnOnce("GROUNDWORK_JSX_BLOCKED");
  return (place) => warn(`JSX has ${problem} in ${place}. ${remedy}.`);
}

export const warnOfUrl: Warning = warning("blocked an address", "If you trust it, use safeUrl()");
export const warnOfSrcset: Warning = warning(
  "blocked an image",
  "If you trust it, use safeSrcset()",
);
export const warnOfCss: Warning = warning("blocked CSS", "If you trust it, use safeCss()");
export const warnOfHandler: Warning = warning(
  "quoted a string",
  "If it is your own code, use safeJs()",
);
export const warnOfName: Warning = warning("blocked an attribute", "Give it a valid name");

/** Returns whether an escaper has written its placeholder instead of `value`. */
function isBlocked(written: string, value: unknown): boolean {
  return (written === "blocked" || written.includes(BLOCKED_URL)) && written !== toText(value);
}

/** Adds a warning to an escaper. */
export function withWarning(escape: Escaper, warn: Warning, place: string): Escaper {
  return (value) => {
    const written = escape(value);
    if (isBlocked(written, value)) warn(place);
    return written;
  };
}
