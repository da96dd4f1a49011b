/**
 * Markdown for the console's READMEs: the part of CommonMark and GitHub's tables that those use.
 *
 * Everything of the text is escaped; tags of HTML in it are left out and links go to `http:`, `https:`,
 * `mailto:` and places of the repository only. Work is bounded: lines and nesting beyond limits stay text.
 */
import { escape } from "@std/html";

/** Where a relative link leads; undefined for nowhere. */
export type LinkResolver = (path: string) => string | undefined;

const MAX_LINES = 5_000;
const MAX_DEPTH = 8;
const MAX_INLINE = 20_000;

const FENCE = /^ {0,3}(`{3,}|~{3,})\s*([\w+#.-]*)/;
const HEADING = /^ {0,3}(#{1,6})(?:\s+(.*?))?(?:\s+#+)?\s*$/;
const RULE = /^ {0,3}(?:(?:\*\s*){3,}|(?:-\s*){3,}|(?:_\s*){3,})$/;
const ITEM = /^( {0,3})([*+-]|\d{1,9}[.)])(\s+|$)/;
const TABLE_RULE = /^ {0,3}\|?\s*:?-+:?\s*(?:\|\s*:?-+:?\s*)*\|?\s*$/;

/** The HTML of a text; safe to be put into a page as it is. */
export function renderMarkdown(text: string, resolveLink: LinkResolver): string {
  const lines = text.replaceAll("\t", "    ").split(/\r?\n/, MAX_LINES);
  return renderBlocks(lines, resolveLink, 0);
}

function renderBlocks(lines: readonly string[], resolve: LinkResolver, depth: number): string {
  const html: string[] = [];
  let paragraph: string[] = [];
  const flush = (): void => {
    const text = paragraph.join("\n").trim();
    paragraph = [];
    const inner = renderInline(text, resolve);
    if (inner.trim() !== "") html.push(`<p>${inner}</p>`);
  };
  for (let at = 0; at < lines.length; at++) {
    const line = lines[at]!;
    const fence = FENCE.exec(line);
    const heading = HEADING.exec(line);
    if (line.trim() === "") flush();
    else if (fence !== null) {
      flush();
      const code: string[] = [];
      for (at++; at < lines.length && !lines[at]!.trimStart().startsWith(fence[1]!); at++) {
        code.push(lines[at]!);
      }
      html.push(`<pre class="value"><code>${escape(code.join("\n"))}</code></pre>`);
    } else if (heading !== null) {
      flush();
      // The page's own title is the first level.
      const level = Math.min(heading[1]!.length + 2, 6);
      html.push(`<h${level}>${renderInline(heading[2] ?? "", resolve)}</h${level}>`);
    } else if (paragraph.length > 0 && /^ {0,3}(?:=+|-+)\s*$/.test(line)) {
      const level = line.includes("=") ? 3 : 4;
      html.push(`<h${level}>${renderInline(paragraph.join(" "), resolve)}</h${level}>`);
      paragraph = [];
    } else if (RULE.test(line)) {
      flush();
      html.push("<hr>");
    } else if (/^ {0,3}>/.test(line) && depth < MAX_DEPTH) {
      flush();
      const quoted: string[] = [];
      for (; at < lines.length && lines[at]!.trim() !== ""; at++) {
        quoted.push(lines[at]!.replace(/^ {0,3}> ?/, ""));
      }
      html.push(`<blockquote>${renderBlocks(quoted, resolve, depth + 1)}</blockquote>`);
    } else if (ITEM.test(line) && depth < MAX_DEPTH) {
      flush();
      const end = endOfList(lines, at);
      html.push(renderList(lines.slice(at, end), resolve, depth));
      at = end - 1;
    } else if (line.startsWith("    ") && paragraph.length === 0) {
      const code: string[] = [];
      for (; at < lines.length && /^(?: {4}|\s*$)/.test(lines[at]!); at++) {
        code.push(lines[at]!.slice(4));
      }
      at--;
      html.push(`<pre class="value"><code>${escape(code.join("\n").trimEnd())}</code></pre>`);
    } else if (line.includes("|") && TABLE_RULE.test(lines[at + 1] ?? "")) {
      flush();
      let end = at + 2;
      while (end < lines.length && lines[end]!.includes("|")) end++;
      html.push(renderTable(lines[at]!, lines.slice(at + 2, end), resolve));
      at = end - 1;
    } else paragraph.push(line);
  }
  flush();
  return html.join("\n");
}

/** Items, what is indented below them, and empty lines between those. */
function endOfList(lines: readonly string[], from: number): number {
  const kindOf = (item: RegExpExecArray): string => item[2]!.at(-1)! + /\d/.test(item[2]!);
  const first = ITEM.exec(lines[from]!)!;
  let end = from + 1;
  for (let at = end; at < lines.length; at++) {
    const line = lines[at]!;
    if (line.trim() === "") continue;
    const item = ITEM.exec(line);
    // Another sign at the same place begins another list.
    if (item !== null && item[1] === first[1] && kindOf(item) !== kindOf(first)) break;
    const goesOn = item !== null || line.startsWith("  ") || (at === end && !isBlockStart(line));
    if (!goesOn) break;
    end = at + 1;
  }
  return end;
}

function isBlockStart(line: string): boolean {
  return FENCE.test(line) || HEADING.test(line) || RULE.test(line) || line.startsWith(">");
}

function renderList(lines: readonly string[], resolve: LinkResolver, depth: number): string {
  const first = ITEM.exec(lines[0]!)!;
  const tag = /\d/.test(first[2]!) ? "ol" : "ul";
  const items: string[][] = [];
  let width = 0;
  for (const line of lines) {
    const item = ITEM.exec(line);
    if (item !== null && (items.length === 0 || item[1]!.length < width)) {
      width = item[0].length === line.length ? item[1]!.length + 2 : item[0].length;
      items.push([line.slice(item[0].length)]);
    } else items.at(-1)!.push(line.slice(Math.min(width, line.length - line.trimStart().length)));
  }
  const html = items.map((item) => {
    const inner = renderBlocks(item, resolve, depth + 1);
    // An item of one paragraph stands without the space around it.
    return `<li>${inner.replace(/^<p>([^]*?)<\/p>/, "$1")}</li>`;
  });
  return `<${tag}>${html.join("")}</${tag}>`;
}

function renderTable(head: string, rows: readonly string[], resolve: LinkResolver): string {
  const cells = (row: string, tag: string): string =>
    row.trim().replace(/^\||\|$/g, "").split(/(?<!\\)\|/).map((cell) =>
      `<${tag}>${renderInline(cell.trim().replaceAll("\\|", "|"), resolve)}</${tag}>`
    ).join("");
  return `<div class="table-wrap"><table><thead><tr>${cells(head, "th")}</tr></thead><tbody>${
    rows.map((row) => `<tr>${cells(row, "td")}</tr>`).join("")
  }</tbody></table></div>`;
}

/** Tags of HTML, whose text stays. */
const TAG = /<\/?[a-z][a-z0-9-]*(?:\s[^<>]*)?\/?>|<!--[^]*?-->/gi;
const LINK =
  /^(!?)\[((?:[^[\]\\]|\\.|\[[^[\]]*\])*)\]\(\s*<?([^\s()<>]*)>?(?:\s+["'][^"']*["'])?\s*\)/;
const MARKS = [["**", "strong"], ["__", "strong"], ["~~", "del"], ["*", "em"], [
  "_",
  "em",
]] as const;

function renderInline(source: string, resolve: LinkResolver): string {
  const text = source.slice(0, MAX_INLINE).replace(TAG, "");
  let html = "";
  let plain = "";
  const open: string[] = [];
  const put = (part: string): void => {
    html += escape(plain) + part;
    plain = "";
  };
  for (let at = 0; at < text.length;) {
    const char = text[at]!;
    const rest = text.slice(at, at + 2_000);
    if (char === "\\" && /[!-/:-@[-`{-~]/.test(text[at + 1] ?? "")) {
      plain += text[at + 1];
      at += 2;
      continue;
    }
    if (char === "`") {
      const ticks = /^`+/.exec(rest)![0];
      const end = text.indexOf(ticks, at + ticks.length);
      if (end > 0) {
        put(`<code>${escape(text.slice(at + ticks.length, end).trim())}</code>`);
        at = end + ticks.length;
        continue;
      }
    }
    if (char === "[" || (char === "!" && text[at + 1] === "[")) {
      const link = LINK.exec(rest);
      if (link !== null) {
        put(renderLink(link, resolve));
        at += link[0].length;
        continue;
      }
    }
    if (char === "h" && !/\w/.test(text[at - 1] ?? "")) {
      const url = /^https?:\/\/[^\s<>"'`)\]]*[^\s<>"'`)\].,;:!?]/.exec(rest)?.[0];
      if (url !== undefined) {
        put(`<a href="${escape(url)}" rel="noreferrer">${escape(url)}</a>`);
        at += url.length;
        continue;
      }
    }
    const mark = MARKS.find(([sign]) => text.startsWith(sign, at));
    if (mark !== undefined) {
      const [sign, tag] = mark;
      const isInWord = sign.includes("_") && /\w/.test(text[at - 1] ?? "") &&
        /\w/.test(text[at + sign.length] ?? "");
      const closes = open.at(-1) === tag && !/\s/.test(text[at - 1] ?? " ");
      const opens = !open.includes(tag) && /\S/.test(text[at + sign.length] ?? " ") &&
        text.indexOf(sign, at + sign.length + 1) > 0;
      if (!isInWord && (closes || opens)) {
        put(closes ? `</${tag}>` : `<${tag}>`);
        if (closes) open.pop();
        else open.push(tag);
        at += sign.length;
        continue;
      }
    }
    if (char === "\n" && plain.endsWith("  ")) put("<br>");
    plain += char;
    at++;
  }
  put("");
  return html + open.reverse().map((tag) => `</${tag}>`).join("");
}

function renderLink([, image, label, target]: RegExpExecArray, resolve: LinkResolver): string {
  const text = escape(label!.replace(/!\[([^\]]*)\]\([^)]*\)/g, "$1").replace(/[`*\\]/g, ""));
  // Pictures may come from anywhere: their description stands for them.
  if (image === "!") return text === "" ? "" : `<span class="muted">${text}</span>`;
  const isElsewhere = /^(?:https?:\/\/|mailto:)/i.test(target!);
  const href = isElsewhere
    ? target
    : /^[a-z][a-z0-9+.-]*:|^#/i.test(target!)
    ? ""
    : resolve(target!);
  if (!href) return text;
  return `<a href="${escape(href)}"${isElsewhere ? ' rel="noreferrer"' : ""}>${text}</a>`;
}
