/** The local addresses in the code of a runtime that no detour leads. */

const STRING = /"(?:[^"\\\n]|\\.)*"|'(?:[^'\\\n]|\\.)*'|`[^`]*`/.source;
const DOC_STRING = /^[ \t]*(?:@\w*doc )?(?<quotes>"{3}|'{3})[^]*?\k<quotes>/.source;
const HASH_COMMENT = new RegExp(String.raw`${DOC_STRING}|(?<kept>${STRING})|(?<!\S)#.*`, "gm");
const SLASH_COMMENT = new RegExp(String.raw`(?<kept>${STRING})|(?<!:)//.*|/\*[^]*?\*/`, "g");
const HAS_SLASH_COMMENTS = /\.(?:[cm]?[jt]sx?|go|rs|php|java|kt|cs|prisma|hcl)$/;

const HOST = /(?:localhost|127(?:\.\d+){3}|0\.0\.0\.0|\[?::1\]?)/.source;
const PORT_LABEL = /["']:|(?:\s-p|--port)[ =]?|\bport["']? ?(?:=>?|:) ?["']?/.source;
/** The calls and lookups through which languages read a variable, up to its name. */
const LOOKUP = /(?:[Ee]nv|ENV|config)(?:[\w.:!]|\(\))*(?:[[({]\s*["'`]?|\.)|\$[({]?/.source;
/** The text between a lookup and its default value, which may be on the next line. */
const OTHERWISE = /["'`\])}!]*\s*(?:[,{]|\?[?:=]|\|\||\/\/|or\b|:\S|\.\w*(?:_or|orE))\s*/.source;
const ASSIGNED_NAME = /(\w+)\s*(?::[^="']*)?(?::|\?|\|\|)?=(?!=)/;

/** Returns a file's text without its comments and Python's docstrings. */
export function codeOf(path: string, text: string): string {
  return text.replace(HAS_SLASH_COMMENTS.test(path) ? SLASH_COMMENT : HASH_COMMENT, "$<kept>");
}

/** Returns the lines of some code that it does not keep for the lack of a variable. */
function withoutFallbacks(code: string, name: string, lookup: RegExp): string[] {
  const readers = code.split("\n").filter((line) => line.match(lookup));
  const holders = readers.flatMap((line) => ASSIGNED_NAME.exec(line)?.[1] ?? []);
  // The branch for the missing variable may be anywhere.
  const condition = new RegExp(String.raw`\bif\b.{0,24}\b(?:${[name, ...holders].join("|")})\b`);
  if (readers.length > 0 && condition.test(code)) return [];

  // In `url = getenv("REDIS_URL", DEFAULT)`, other lines may give `url` and `DEFAULT` an address.
  const partners = readers.flatMap((line) => line.replace(lookup, " ").match(/\w+/g) ?? []);
  const fallback = new RegExp(`${lookup.source}(?:${OTHERWISE}|:.*=).*`, "gm");
  return code.replace(fallback, "").split("\n")
    .filter((line) => line.match(lookup) || !partners.includes(ASSIGNED_NAME.exec(line)?.[1]!));
}

/**
 * Finds an address of this machine with a port, unless it is the fallback of one of the variables.
 *
 * @param scheme That of the URLs which imply the port, if there are any.
 */
export function findFixedAddress(
  code: string,
  port: number,
  scheme: string | undefined,
  variables: readonly string[],
): string | undefined {
  // A Makefile's `?=` and the fields of Pydantic's settings yield to the environment.
  const name = String.raw`(?:${variables.join("|")})\b`;
  const field = code.includes("BaseSettings") ? `|^ +${name.toLowerCase()}(?=:)` : "";
  const lookup = new RegExp(String.raw`(?:(?:${LOOKUP})${name}|\b${name}(?= *\?=)${field})`, "gm");

  // The host and the port may stand apart.
  const apart = !code.match(lookup) && code.match(`["']${HOST}["']`) ? "|[=,] ?" : "";
  const written = String.raw`(?:${HOST}(?::|["'], ?)|${PORT_LABEL}${apart})${port}\b(?!\.\d)`;
  const implied = scheme ? String.raw`|\b${scheme}\w*://(?:[^@\s/]*@)?${HOST}(?![\w.:-])` : "";
  const address = new RegExp(written + implied);
  if (!address.test(code)) return undefined;
  return withoutFallbacks(code, name, lookup).join("\n").match(address)?.[0].replace(/^[ =,]+/, "");
}
