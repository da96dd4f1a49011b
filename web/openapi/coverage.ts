/** Compares the pattern of a middleware with that of a route. */
import { parsePattern, type PatternSegment } from "../routing/pattern.ts";
import { haveSameEndings, splitValues } from "../routing/route_tree.ts";

/** How many of a route's paths a pattern matches. */
export type Coverage = "all" | "some" | "none";

type Form = readonly PatternSegment[];

function admits(segment: PatternSegment, text: string): boolean {
  if (segment.kind === "static") return segment.text === text;
  if (!text.startsWith(segment.prefix)) return false;
  if (segment.kind === "wildcard") return true;

  const value = text.slice(segment.prefix.length);
  if (segment.endings) return splitValues(value, segment.endings) !== undefined;
  return value !== "" && new RegExp(`^(?:${segment.constraint ?? "[^]+"})$`).test(value);
}

function compareSegments(given: PatternSegment, route: PatternSegment): Coverage {
  if (route.kind === "static") return admits(given, route.text) ? "all" : "none";
  if (given.kind === "static") return admits(route, given.text) ? "some" : "none";
  if (!route.prefix.startsWith(given.prefix)) {
    return given.prefix.startsWith(route.prefix) ? "some" : "none";
  }
  if (given.kind === "wildcard") return "all";
  if (route.kind === "wildcard") return "some";

  const isSame = given.prefix === route.prefix && given.constraint === route.constraint &&
    haveSameEndings(given, route);
  return (given.constraint ?? given.endings) === undefined || isSame ? "all" : "some";
}

/** The patterns of middleware ignore a trailing slash. */
function withoutSlash(form: Form): Form {
  const last = form.at(-1);
  return last?.kind === "static" && last.text === "" ? form.slice(0, -1) : form;
}

function compareForms(given: Form, route: Form): Coverage {
  let coverage: Coverage = "all";
  for (const [index, segment] of given.entries()) {
    const other = route[index];
    if (other === undefined) {
      return segment.kind === "wildcard" && segment.prefix === "" ? coverage : "none";
    }

    const found = compareSegments(segment, other);
    if (found === "none") return found;
    if (found === "some") coverage = found;
    if (segment.kind === "wildcard") return coverage;
    if (other.kind === "wildcard") return "some";
  }
  return given.length === route.length ? coverage : "none";
}

/** Tells how many of the paths of a route's form a pattern matches. */
export function coverageOf(pattern: string, route: Form): Coverage {
  const found = parsePattern(pattern === "*" ? "/*" : pattern).forms
    .map((form) => compareForms(withoutSlash(form), withoutSlash(route)));
  return found.includes("all") ? "all" : found.includes("some") ? "some" : "none";
}
