/** Finds the files that a style sheet loads (CSS Syntax Level 3, section 4). */

const TOKEN = new RegExp(
  [
    /\/\*[^]*?(?:\*\/|$)/,
    /@namespace[^;]*/,
    /"(?<double>(?:[^"\\\n]+|\\[^])*)"?/,
    /'(?<single>(?:[^'\\\n]+|\\[^])*)'?/,
    /url\((?!\s*["'])(?<bare>(?:[^)\\]+|\\[^])*)\)?/,
    /@?[\w-]+\(?|\\[^]|[();]/,
  ].map(({ source }) => source).join("|"),
  "gi",
);
const TAKES_URLS = /^(?:url|src|(?:-webkit-)?image-set)\($/i;
const ESCAPE = /\\(?:([\da-f]{1,6})\s?|([^]))/gi;
const MAX_CODE_POINT = 0x10ffff;

function unescape(text: string): string {
  return text.replace(
    ESCAPE,
    (_escape, hex, plain) =>
      plain ?? String.fromCodePoint(Math.min(parseInt(hex, 16), MAX_CODE_POINT)),
  );
}

/** Yields the URLs of `url()`, `image-set()` and `@import`, unresolved. */
export function* cssUrls(css: string): Generator<string> {
  const functions: string[] = [];
  let previous = "";

  for (const { 0: token, groups } of css.matchAll(TOKEN)) {
    if (token.startsWith("/*")) continue;

    const takesString = previous.toLowerCase() === "@import" ||
      TAKES_URLS.test(functions.at(-1) ?? "");
    const url = groups!.bare?.trim() ?? (takesString ? groups!.double ?? groups!.single : "");
    if (url && !url.startsWith("#")) yield unescape(url);

    if (token.endsWith("(")) functions.push(token);
    else if (token === ")") functions.pop();
    previous = token;
  }
}
