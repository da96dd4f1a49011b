/** Colours for SQL and JSON, in texts and in editors. */
import { type Child, element } from "./dom.ts";

// deno-fmt-ignore
const KEYWORDS = [
  "add", "all", "alter", "analyze", "and", "any", "array", "as", "asc", "begin", "between", "by",
  "call", "cascade", "case", "cast", "check", "column", "commit", "conflict", "constraint", "copy",
  "create", "cross", "declare", "default", "delete", "desc", "distinct", "do", "drop", "else",
  "end", "enum", "except", "exists", "explain", "false", "fetch", "filter", "for", "foreign",
  "from", "full", "function", "generated", "grant", "group", "having", "identity", "if", "ilike",
  "in", "index", "inner", "insert", "intersect", "into", "is", "join", "key", "language",
  "lateral", "left", "like", "limit", "lock", "materialized", "merge", "not", "nothing", "null",
  "offset", "on", "or", "order", "outer", "over", "partition", "primary", "raise", "recursive",
  "references", "replace", "returning", "returns", "revoke", "right", "rollback", "savepoint",
  "schema", "select", "sequence", "set", "show", "table", "temp", "then", "to", "trigger", "true",
  "truncate", "type", "union", "unique", "update", "using", "vacuum", "values", "view", "when",
  "where", "window", "with",
];

/** The name of a group is the kind of its token. A token that is not closed reaches to the end. */
export const SQL: RegExp = new RegExp(
  [
    /(?<comment>--.*|\/\*[^]*?(?:\*\/|$))/.source,
    /(?<string>\be'(?:[^'\\]|\\[^])*'?|'[^']*'?)/.source,
    /"[^"]*"?/.source,
    /(?<dollars>\$(?:[a-z_]\w*)?\$)(?<body>[^]*?)(?:\k<dollars>|$)/.source,
    /(?<number>\b\d+(?:\.\d+)?(?:e[+-]?\d+)?\b|\$\d+)/.source,
    `(?<keyword>(?<!\\.)\\b(?:${KEYWORDS.join("|")})\\b)`,
    /\w+/.source,
  ].join("|"),
  "gi",
);

/** JSON, and the lines of requests around it. */
export const REQUESTS: RegExp = new RegExp(
  [
    /(?<comment>^\s*(?:#|\/\/).*)/.source,
    /"(?:[^"\\\n]|\\.)*"(?=\s*:)/.source,
    /(?<string>"(?:[^"\\\n]|\\.)*"?)/.source,
    /(?<number>-?\b\d+(?:\.\d+)?(?:[eE][+-]?\d+)?\b)/.source,
    /(?<keyword>^(?:GET|PUT|POST|DELETE|HEAD)\b|\b(?:true|false|null)\b)/.source,
  ].join("|"),
  "gm",
);

/** Longer texts stay plain, since each key would colour them anew. */
const MAX_COLOURED_CHARACTERS = 100_000;

/** Yields all of a text in pieces, each with its kind or an empty one. */
function* tokensOf(
  text: string,
  syntax: RegExp,
  isInside = false,
): Generator<[kind: string, text: string]> {
  let end = 0;
  for (const match of text.length > MAX_COLOURED_CHARACTERS ? [] : text.matchAll(syntax)) {
    const kind = Object.keys(match.groups!).find((name) => match.groups![name] !== undefined);
    if (kind === undefined) continue;
    yield ["", text.slice(end, match.index)];
    if (kind !== "dollars") yield [kind, match[0]];
    else if (isInside) yield ["string", match[0]];
    else {
      // Text in dollar quotes is mostly code. Whatever is open in it ends with it.
      const { dollars, body } = match.groups as Record<"dollars" | "body", string>;
      yield ["number", dollars];
      yield* tokensOf(body, syntax, true);
      yield ["number", match[0].slice(dollars.length + body.length)];
    }
    end = match.index + match[0].length;
  }
  yield ["", text.slice(end)];
}

function nodeOf(kind: string, text: string): Child {
  return kind ? element("span", { className: `token-${kind}` }, text) : text;
}

/** Colours the text of an element. */
export function highlight(node: Element, syntax: RegExp): void {
  const coloured = document.createDocumentFragment();
  for (const [kind, text] of tokensOf(node.textContent, syntax)) {
    coloured.append(nodeOf(kind, text));
  }
  node.replaceChildren(coloured);
}

/** Keeps a coloured copy with line numbers behind a text area in `.source`, whose own text is then transparent. */
export function highlightEditor(box: HTMLTextAreaElement, syntax: RegExp): void {
  const copy = element("pre", { ariaHidden: "true" });

  function draw(): void {
    const lines = document.createDocumentFragment();
    let line = lines.appendChild(element("div"));
    for (const [kind, text] of tokensOf(box.value, syntax)) {
      text.split("\n").forEach((part, at) => {
        if (at > 0) line = lines.appendChild(element("div"));
        if (part) line.append(nodeOf(kind, part));
      });
    }
    copy.replaceChildren(lines);
  }

  box.before(copy);
  box.addEventListener("input", draw);
  box.addEventListener("change", draw);
  draw();
}

/** Returns the place on the screen of a character of such an editor, if the text area has a copy. */
export function placeOf(box: HTMLTextAreaElement, offset: number): DOMRect | undefined {
  const lines = box.value.slice(0, offset).split("\n");
  const line = box.parentNode!.querySelector("pre")?.children[lines.length - 1];
  if (line === undefined) return undefined;

  const texts = document.createTreeWalker(line, NodeFilter.SHOW_TEXT);
  let left = lines.at(-1)!.length;
  for (let node = texts.nextNode(); node; node = texts.nextNode()) {
    if (left <= node.textContent!.length) {
      const range = new Range();
      range.setStart(node, left);
      return range.getBoundingClientRect();
    }
    left -= node.textContent!.length;
  }
  return line.getBoundingClientRect();
}
