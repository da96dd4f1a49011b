/** Parts of a statement: names in quotes, texts, words, and every other character by itself. */
const TOKEN =
  /\$(?<tag>\w*)\$[\s\S]*?\$\k<tag>\$|[xX]'[^']*'|"(?:[^"]|"")*"|`(?:[^`]|``)*`|\[[^\]]*\]|'(?:[^']|'')*'|--[^\n]*|\/\*[\s\S]*?(?:\*\/|$)|[\d.]+[eE][+-]\d+|[\p{L}\p{N}_$.]+|\s+|->>?|<[<>=]|>[>=]|[!=]=|\|\||[^\s]/gu;

/** Splits a statement without leaving anything out. */
export function allTokensOf(text: string): string[] {
  return text.match(TOKEN) ?? [];
}

/** Splits a statement, leaving out space and comments. */
export function tokensOf(text: string): string[] {
  return (text.match(TOKEN) ?? []).filter((token) => !/^(?:\s|--|\/\*)/.test(token));
}

/** Words before a parenthesis that are not the name of a function or a type. */
const SPACED =
  /^(?:CHECK|KEY|UNIQUE|AS|IN|AND|OR|NOT|DEFAULT|VALUES|USING|WHERE|ON|WHEN|THEN|ELSE)$/i;

/** Writes tokens as a text. */
export function writeTokens(tokens: readonly string[]): string {
  let text = "";
  for (let at = 0; at < tokens.length; at++) {
    const token = tokens[at]!;
    const last = tokens[at - 1] ?? "(";
    const isTight = last === "(" || token === ")" || token === "," ||
      (token === "(" && /^\w+$/.test(last) && !SPACED.test(last));
    text += isTight ? token : ` ${token}`;
  }
  return text;
}

/** A name in quotes. */
export function quote(name: string): string {
  return `"${name.includes('"') ? name.replaceAll('"', '""') : name}"`;
}

/** A name in quotes, with its schema where it has one. */
export function qualified({ name, schema }: { name: string; schema?: string | undefined }): string {
  return schema === undefined ? quote(name) : `${quote(schema)}.${quote(name)}`;
}

/** A string literal. */
export function quoteText(text: string): string {
  return `'${text.replaceAll("'", "''")}'`;
}

/** A name without its quotes. */
export function unquote(token: string): string {
  const first = token[0];
  if (first === '"' || first === "`") {
    return token.slice(1, -1).replaceAll(first + first, first);
  }
  return first === "[" ? token.slice(1, -1) : token;
}

/** The words of a statement without their quotes, each part of a qualified name by itself. */
export function namesIn(text: string): string[] {
  return tokensOf(text).flatMap((token) =>
    /^["`[']/.test(token) ? unquote(token) : token.split(".")
  );
}

/** A statement in a form that is the same whatever its spacing, quotes and case. */
export function normalize(text: string): string {
  return tokensOf(text).map((token) => token[0] === "'" ? token : unquote(token).toLowerCase())
    .join(" ");
}

/** The definitions within the parentheses of a CREATE TABLE, as written and normalized. */
export function itemsOf(createTable: string): { items: string[]; written: string[]; tail: string } {
  const tokens = tokensOf(createTable);
  const written: string[] = [];
  let item: string[] = [];
  let depth = 0;
  let at = tokens.indexOf("(");
  for (; at >= 0 && at < tokens.length; at++) {
    const token = tokens[at]!;
    if (token === ")") depth--;
    if (depth === 0 && token === ")") break;
    if (depth === 1 && token === ",") {
      written.push(writeTokens(item));
      item = [];
    } else if (depth > 0) item.push(token);
    if (token === "(") depth++;
  }
  written.push(writeTokens(item));
  return {
    items: written.map(normalize),
    written,
    tail: normalize(tokens.slice(at + 1).join(" ")),
  };
}
