/** The character filters, which change a text before it is split and remember where its parts were. */
import { importOutsideContext } from "../../../_internal/async_context.ts";
import { partitionPoint } from "../../../_internal/partition_point.ts";
import type { Factories, Parameters } from "./parameters.ts";
import { matchesOf, readReplacement } from "./patterns.ts";
import type { CharFilter, FilteredText } from "./_token.ts";

type Replace = (start: number, end: number, replacement: string) => void;

/** Applies the replacements that `find` reports from left to right. */
function edit(input: string, find: (replace: Replace) => void): FilteredText {
  // From each offset of the output on, the input's offset is greater by the shift.
  const offsets = [0];
  const shifts = [0];
  let text = "";
  let copied = 0;
  find((start, end, replacement) => {
    text += input.slice(copied, start) + replacement;
    copied = end;
    const excess = replacement.length - (end - start);
    if (excess === 0) return;
    // The additional characters of a longer replacement all stand for the last one replaced.
    for (let back = Math.max(excess, 0); back >= 0; back--) {
      offsets.push(text.length - back);
      shifts.push(Math.max(back === 0 ? end : end - 1, 0) - (text.length - back));
    }
  });
  return {
    text: text + input.slice(copied),
    original(offset) {
      const place = partitionPoint(1, offsets.length, (at) => offsets[at]! <= offset) - 1;
      return offset + shifts[place]!;
    },
  };
}

const ESCAPES: Readonly<Record<string, string>> = { n: "\n", t: "\t", r: "\r", b: "\b", f: "\f" };

/** Resolves Java's escapes, such as `\n` and `\u0020`. */
export function unescapeRule(text: string): string {
  return text.replace(
    /\\(?:u([\da-f]{4})|(.))/gis,
    (_, code: string | undefined, letter: string) =>
      code ? String.fromCharCode(parseInt(code, 16)) : ESCAPES[letter] ?? letter,
  ).toWellFormed();
}

/** Reads a list of rules of the form `from => to`. */
export function readRules(parameters: Parameters, name: string): [string, string][] {
  return parameters.strings(name).filter((rule) => !/^\s*$|^#(?!.*=>)/.test(rule)).map((rule) => {
    const at = rule.lastIndexOf("=>");
    const from = unescapeRule(rule.slice(0, Math.max(at, 0)).trim());
    if (from === "") {
      throw parameters.error(`${JSON.stringify(rule)} is not of the form "from => to"`);
    }
    return [from, unescapeRule(rule.slice(at + 2).trim())];
  });
}

function mapping(parameters: Parameters): CharFilter {
  const rules = new Map(readRules(parameters, "mappings"));
  const firsts = new Set([...rules.keys()].map((from) => from.charCodeAt(0)));
  const lengths = [...new Set([...rules.keys()].map((from) => from.length))].sort((a, b) => b - a);
  return {
    normalizes: true,
    apply: (text) =>
      edit(text, (replace) => {
        for (let at = 0; at < text.length; at++) {
          if (!firsts.has(text.charCodeAt(at))) continue;
          const from = lengths.map((length) => text.slice(at, at + length)).find((key) =>
            rules.has(key)
          );
          if (from === undefined) continue;
          replace(at, at + from.length, rules.get(from)!);
          at += from.length - 1;
        }
      }),
  };
}

/** The elements that don't end a word. */
const INLINE = new Set(
  `a abbr acronym b basefont bdo big cite code dfn em font i img input kbd label q s samp select small
  span strike strong sub sup textarea tt u var`.split(/\s+/),
);
/** A comment, the start or end of CDATA, a declaration, a tag or a character reference. */
const MARKUP =
  /<!--.*?(?:-->|$)|<!\[CDATA\[(.*?)(?:\]\]>|$)|<[!?][^<>]*>|<\/?([a-z][\w:.-]*)(?:[\s/][^<>"']*(?:(?:"[^<"]*"|'[^<']*')[^<>"']*){0,1000})?>|&#?\w{1,32};/gis;

async function htmlStrip(parameters: Parameters): Promise<CharFilter> {
  const kept = new Set(parameters.strings("escaped_tags", []).map((tag) => tag.toLowerCase()));
  const { HtmlTokenizer } = await importOutsideContext(() => import("../../../web/crawler/mod.ts"));
  const decode = (reference: string) => {
    let decoded = "";
    new HtmlTokenizer({ text: (piece) => decoded += piece }).end(reference);
    return decoded === "\u00a0" ? " " : decoded;
  };
  const strip = (text: string, replace: Replace) => {
    const markup = new RegExp(MARKUP);
    for (let match; (match = markup.exec(text)) !== null;) {
      const { 0: found, 1: data, index } = match;
      const tag = match[2]?.toLowerCase();
      if (data !== undefined) {
        replace(index, index + "<![CDATA[".length, "");
        replace(index + "<![CDATA[".length + data.length, markup.lastIndex, "");
      } else if (tag === undefined) {
        replace(index, markup.lastIndex, found[0] === "&" ? decode(found) : "");
      } else if (!kept.has(tag)) {
        if ((tag === "script" || tag === "style") && found[1] !== "/") {
          const close = new RegExp(`</${tag}\\s*>|$`, "gi");
          close.lastIndex = markup.lastIndex;
          close.test(text);
          markup.lastIndex = close.lastIndex;
        }
        replace(index, markup.lastIndex, INLINE.has(tag) ? "" : "\n");
      }
    }
  };
  return { normalizes: false, apply: (text) => edit(text, (replace) => strip(text, replace)) };
}

export const CHAR_FILTERS: Factories<CharFilter> = {
  html_strip: htmlStrip,
  mapping,
  async pattern_replace(parameters) {
    const pattern = await parameters.pattern(parameters.string("pattern"));
    const replacement = readReplacement(parameters, pattern);
    return {
      normalizes: true,
      apply: (text) =>
        edit(text, (replace) => {
          for (const match of matchesOf(pattern, text)) {
            replace(match.start, match.end, replacement(match));
          }
        }),
    };
  },
};
