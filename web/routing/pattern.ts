/**
 * Route patterns: their grammar, and the checks at registration.
 *
 * ```txt
 * pattern  = *( "/" segment ) [ "/" [ wildcard ] ]
 * segment  = literal | [ literal ] ":" name [ "{" expression "}" ] [ "?" ] | shared | "*"
 * shared   = [ literal ] ":" name *( literal ":" name ) [ literal ]
 * wildcard = "*" [ name ] | literal "*"
 * name     = 1*( letter | digit | "_" | "$" | "-" )
 * ```
 *
 * A literal is percent-decoded once, as paths are, so `/caf%C3%A9` and `/café` are one pattern and
 * `/%3Aid` is a literal colon. `PARAMETER` says which colons begin a parameter. A `*`
 * before the last segment is a parameter without a name.
 */
import { messageOf } from "../../_internal/message_of.ts";

/**
 * Finds a parameter without a constraint in a pattern. Its only group is the name. The types of
 * `path_params.ts` follow the same rule.
 *
 * The colon starts a segment, or follows no word of two or more characters; a percent-escape is not
 * a word. Hyphens belong to the name, except those before the next colon, as in `:from-:to`.
 */
export const PARAMETER: RegExp =
  /(?:(?<=^|\/):|(?<!(?<!%)[\p{L}\p{N}:]{2}):(?=[A-Za-z_]))((?:[\p{L}\p{N}_$]|-(?!-*:))*)/u;

/** Longest pattern in UTF-16 units. */
export const MAX_PATTERN_LENGTH = 2048;
/** Most segments in a pattern; it bounds the depth of the tree, and so of every walk over it. */
export const MAX_PATTERN_SEGMENTS = 64;
/** Most optional segments in a pattern: each set of present ones becomes a path in the tree. */
export const MAX_OPTIONAL_SEGMENTS = 8;

/** One segment of a parsed pattern. */
export type PatternSegment =
  | { readonly kind: "static"; readonly text: string }
  | {
    readonly kind: "param";
    /** Empty for a `*`, whose value is not kept. */
    readonly name: string;
    readonly constraint: string | undefined;
    /** The literal text before the value. */
    readonly prefix: string;
    /** All parameters of a segment that goes on after its first. It has no constraint. */
    readonly names?: readonly string[];
    /** The literal text after each of `names`. Only the last may be empty. */
    readonly endings?: readonly string[];
  }
  | {
    readonly kind: "wildcard";
    readonly name: string;
    readonly prefix: string;
    readonly names?: undefined;
    readonly endings?: undefined;
  };

interface ParsedSegment {
  readonly segment: PatternSegment;
  readonly optional: boolean;
}

/** A parsed pattern with its optional segments expanded. */
export interface ParsedPattern {
  readonly pattern: string;
  /** Each form of the pattern, the longest first. */
  readonly forms: readonly (readonly PatternSegment[])[];
}

/**
 * A route pattern that cannot be registered. `code` is `"ERR_INVALID_PATTERN"` for a pattern that
 * is malformed, and `"ERR_ROUTE_CONFLICT"` for one that matches exactly what an earlier one does.
 *
 * @example
 * ```ts
 * import { App, RoutePatternError } from "@groundwork/std/web";
 * import { assertEquals, assertThrows } from "@std/assert";
 *
 * const app = new App().get("/users/:id", (c) => c.text("first"));
 * const again = () => app.get("/users/:id", (c) => c.text("second"));
 * assertEquals(assertThrows(again, RoutePatternError).code, "ERR_ROUTE_CONFLICT");
 * ```
 *
 * @category Routing
 */
export class RoutePatternError extends Error {
  /** The stable name of the class. */
  override name = "RoutePatternError";
  /**
   * The kind of failure:
   *
   * - `ERR_INVALID_PATTERN`: the pattern is malformed;
   * - `ERR_ROUTE_CONFLICT`: an earlier pattern matches exactly the same requests.
   */
  readonly code: "ERR_INVALID_PATTERN" | "ERR_ROUTE_CONFLICT";
  /** The pattern that was refused. */
  readonly pattern: string;
  /** The earlier pattern it conflicts with, if that is the reason. */
  readonly conflictsWith: string | undefined;

  /** Makes an error for `pattern`; `conflictsWith` names the earlier pattern of a conflict. */
  constructor(message: string, pattern: string, conflictsWith?: string) {
    super(message);
    this.code = conflictsWith === undefined ? "ERR_INVALID_PATTERN" : "ERR_ROUTE_CONFLICT";
    this.pattern = pattern;
    this.conflictsWith = conflictsWith;
  }
}

const NAME = /^[A-Za-z_][A-Za-z0-9_]*$/;
const PARAM_NAME = /^[\p{L}\p{N}_$-]+$/u;

function invalid(pattern: string, reason: string): RoutePatternError {
  return new RoutePatternError(`Cannot use the route pattern "${pattern}": ${reason}`, pattern);
}

/** Splits at the slashes outside of braces. */
function splitPattern(pattern: string): string[] {
  const segments: string[] = [];
  let start = 1;
  let depth = 0;
  for (let index = 1; index < pattern.length; index++) {
    const char = pattern[index];
    if (depth > 0 && char === "\\") index++;
    else if (char === "{") {
      const before = pattern.slice(start, index);
      if (depth++ === 0 && before.includes("{")) {
        throw invalid(pattern, `"${before}" goes on after its parameter`);
      }
    } else if (char === "}" && depth > 0) depth--;
    else if (char === "/" && depth === 0) {
      segments.push(pattern.slice(start, index));
      start = index + 1;
    }
  }
  if (depth > 0) throw invalid(pattern, "a brace is not closed");
  segments.push(pattern.slice(start));
  return segments;
}

/** Parses a segment, if it has a parameter. */
function parseParam(pattern: string, text: string): ParsedSegment | undefined {
  const optional = text.endsWith("?");
  const { head = optional ? text.slice(0, -1) : text, constraint } =
    /^(?<head>[^{]*)\{(?<constraint>.*)\}\??$/s.exec(text)?.groups ?? {};
  const [before, ...parts] = head.split(constraint === undefined ? PARAMETER : /:(.*)/);
  if (parts.length === 0) return undefined;

  const names = parts.filter((_, index) => index % 2 === 0);
  const endings = parts.filter((_, index) => index % 2 === 1);
  for (const name of names) checkName(pattern, name, PARAM_NAME);
  if (constraint === "") throw invalid(pattern, `"${text}" has an empty constraint`);
  try {
    if (constraint !== undefined) compileConstraint(constraint);
  } catch (error) {
    throw invalid(pattern, messageOf(error));
  }

  const prefix = decodeLiteral(pattern, before!);
  const segment = { kind: "param", name: names[0]!, constraint, prefix } as const;
  if (endings[0] === "") return { segment, optional };

  // As text, the modifiers of other routers, such as `:path*` and `:id(\d+)`, would never match.
  if (/[{?*+(]/.test(text)) throw invalid(pattern, `"${text}" goes on after its parameter`);
  const decoded = endings.map((ending) => parseLiteral(pattern, ending));
  return { segment: { ...segment, names, endings: decoded }, optional };
}

/** Lists the names of a segment's parameters. */
export function listNames(segment: PatternSegment): readonly string[] {
  return segment.kind === "static" ? [] : segment.names ?? [segment.name];
}

function checkName(pattern: string, name: string, grammar: RegExp): void {
  if (grammar.test(name) && name !== "__proto__") return;
  const advice = name.includes(".") ? "; to match an ending, write :file{.+\\.png}" : "";
  throw invalid(pattern, `"${name}" is not a name for a parameter${advice}`);
}

/** Parses a segment that begins with `*`. */
function parseStar(pattern: string, text: string, isLast: boolean): PatternSegment {
  if (text === "*") {
    return isLast
      ? { kind: "wildcard", name: "*", prefix: "" }
      : { kind: "param", name: "", constraint: undefined, prefix: "" };
  }

  const name = text.slice(1);
  checkName(pattern, name, NAME);
  if (isLast) return { kind: "wildcard", name, prefix: "" };
  throw invalid(pattern, `"${text}" must be last; for several segments here, write :${name}{.+}`);
}

/** Parses a segment without a colon that begins a parameter. */
function parsePlain(pattern: string, text: string, isLast: boolean): PatternSegment {
  if (text.startsWith("*")) return parseStar(pattern, text, isLast);
  if (isLast && text.endsWith("*")) {
    return { kind: "wildcard", name: "*", prefix: parseLiteral(pattern, text.slice(0, -1)) };
  }
  return { kind: "static", text: parseLiteral(pattern, text) };
}

/**
 * Compiles a constraint, with the `u` flag if it is valid with that.
 *
 * @throws {SyntaxError} If it is not a regular expression.
 */
export function compileConstraint(source: string): RegExp {
  try {
    return new RegExp(`^(?:${source})$`, "u");
  } catch {
    return new RegExp(`^(?:${source})$`);
  }
}

/** The parts of an expression that could stand for a slash: classes, escapes, a dot, and itself. */
const ATOMS = /\[(?:\\.|[^\]\\])*\]|\\[pPu]\{[^}]*\}|\\x..|\\u....|\\.|[./]/gs;

/** Whether a constraint may take something other than one segment: a slash, or nothing. */
export function canSpan(source: string, expression: RegExp): boolean {
  const takesSlash = (atom: string) => !/^\\[1-9k]/.test(atom) && compileConstraint(atom).test("/");
  return expression.test("") || (source.match(ATOMS) ?? []).some(takesSlash);
}

function parseLiteral(pattern: string, segment: string): string {
  if (/[{}?#]/.test(segment)) {
    throw invalid(pattern, `"${segment}" has a character that must be percent-encoded`);
  }
  return decodeLiteral(pattern, segment);
}

function decodeLiteral(pattern: string, segment: string): string {
  try {
    return decodeURIComponent(segment);
  } catch {
    throw invalid(pattern, `"${segment}" is not valid percent-encoding`);
  }
}

/**
 * Parses a pattern.
 *
 * @throws {RoutePatternError} If the pattern is malformed.
 */
export function parsePattern(pattern: string): ParsedPattern {
  if (pattern.length > MAX_PATTERN_LENGTH) {
    throw invalid(pattern.slice(0, 64) + "…", `it is longer than ${MAX_PATTERN_LENGTH}`);
  }
  if (!pattern.startsWith("/")) throw invalid(pattern, "it must start with a slash");
  const texts = splitPattern(pattern);
  if (texts.length > MAX_PATTERN_SEGMENTS) {
    throw invalid(pattern, `it has more than ${MAX_PATTERN_SEGMENTS} segments`);
  }
  const segments: ParsedSegment[] = [];
  const names = new Set<string>();
  for (const [index, text] of texts.entries()) {
    const isLast = index === texts.length - 1;
    if (text === "" && !isLast) throw invalid(pattern, "it has an empty segment");
    const parsed = parseParam(pattern, text) ??
      { segment: parsePlain(pattern, text, isLast), optional: false };
    for (const name of listNames(parsed.segment)) {
      if (names.has(name)) throw invalid(pattern, `it names "${name}" twice; rename one`);
      if (name !== "") names.add(name);
    }
    segments.push(parsed);
  }
  return { pattern, forms: expandOptional(pattern, segments) };
}

/**
 * Expands optional segments. Neighbouring ones are left out from the right, so that
 * `/:year?/:month?` is `/`, `/:year` and `/:year/:month` but never a month alone.
 */
function expandOptional(
  pattern: string,
  segments: readonly ParsedSegment[],
): PatternSegment[][] {
  if (segments.filter((entry) => entry.optional).length > MAX_OPTIONAL_SEGMENTS) {
    throw invalid(pattern, `it has more than ${MAX_OPTIONAL_SEGMENTS} optional segments`);
  }
  let forms: PatternSegment[][] = [[]];
  let index = 0;
  while (index < segments.length) {
    const run: PatternSegment[] = [];
    while (index < segments.length && segments[index]!.optional) {
      run.push(segments[index++]!.segment);
    }
    if (run.length > 0) {
      const prefixes = Array.from(
        { length: run.length + 1 },
        (_, left) => run.slice(0, run.length - left),
      );
      forms = prefixes.flatMap((prefix) => forms.map((form) => [...form, ...prefix]));
      continue;
    }
    const { segment } = segments[index++]!;
    for (const form of forms) form.push(segment);
  }
  // The root, and what is left when every segment was optional, is one empty segment.
  return forms.map((form) => form.length === 0 ? [{ kind: "static", text: "" }] : form);
}

/** Two forms of one method with the same shape match exactly the same paths. */
export function shapeOf(form: readonly PatternSegment[]): string {
  return form.map((segment) => {
    if (segment.kind === "static") return encodeURIComponent(segment.text);
    const prefix = encodeURIComponent(segment.prefix);
    if (segment.kind === "wildcard") return `${prefix}{*}`;
    if (segment.endings) return [prefix, ...segment.endings.map(encodeURIComponent)].join(":");
    return `${prefix}:${segment.constraint === undefined ? "" : `{${segment.constraint}}`}`;
  }).join("/");
}
