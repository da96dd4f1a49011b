/** The patterns of the processors `grok` and `dissect`, as regular expressions that match in linear time. */
import { Re2, Re2Error } from "../../../../parser/regexp/mod.ts";
import { illegal } from "../_failure.ts";
import { PATTERNS } from "./_grok_patterns.ts";
import { type Json, own } from "../_reader.ts";

/** Returns the fields that it finds in a text, with the types that the pattern gives them. */
export type Extractor = (
  text: string,
) => { name: string; value: string; type?: string | undefined }[] | undefined;

const MAX_EXPANSIONS = 1_000;

export function regexpOf(source: string): Re2 {
  try {
    return new Re2(source);
  } catch (error) {
    if (!(error instanceof Re2Error)) throw error;
    throw illegal(`the pattern is not in RE2's syntax: ${error.message}`);
  }
}

export function compileGrok(pattern: string, definitions: Json): Extractor {
  const fields: { name: string; type: string | undefined }[] = [];
  const group = (name: string, type?: string) => `(?P<f${fields.push({ name, type }) - 1}>`;
  let expansions = 0;
  const expand = (text: string): string =>
    text.replace(
      /%\{(\w+)(?::([^:}]+))?(?::(\w+))?\}|\(\?<([\w.@]+)>/g,
      (_, kind, name, type, inline) => {
        if (inline) return group(inline);
        const inner = own(definitions, kind) ?? own(PATTERNS, kind);
        if (inner === undefined) {
          throw illegal(`Unable to find pattern [${kind}] in Grok's pattern dictionary`);
        }
        if (++expansions > MAX_EXPANSIONS) throw illegal(`circular reference in pattern [${kind}]`);
        return `${name ? group(name, type) : "(?:"}${expand(`${inner}`)})`;
      },
    );
  const regexp = regexpOf(expand(pattern));
  return (text) => {
    const found = regexp.exec(text);
    if (!found) return undefined;
    return fields.flatMap((field, at) => {
      const value = found.groups[`f${at}`];
      return value === undefined ? [] : { ...field, value };
    });
  };
}

/** Of the modifiers it knows `?name`, which skips, `+name`, which appends, and `name->`, which passes over padding. */
export function compileDissect(pattern: string, separator: string): Extractor {
  const [head, ...rest] = pattern.split(/%\{([^}]*)\}/) as [string, ...string[]];
  if (rest.length === 0 || rest.some((key, at) => at % 2 === 0 && /^[*&]|\/\d/.test(key))) {
    throw illegal(`the pattern [${pattern}] has no key, or a modifier that is not supported`);
  }
  return (text) => {
    if (!text.startsWith(head)) return undefined;
    const values = new Map<string, string>();
    for (let at = 0, from = head.length; at < rest.length; at += 2) {
      const [key, delimiter] = [rest[at]!, rest[at + 1]!];
      const end = delimiter === "" ? text.length : text.indexOf(delimiter, from);
      if (end < 0) return undefined;
      const name = key.replace(/^\+|->$/g, "");
      const before = key[0] === "+" && values.has(name) ? values.get(name) + separator : "";
      if (name !== "" && name[0] !== "?") values.set(name, before + text.slice(from, end));
      from = end + delimiter.length;
      while (key.endsWith("->") && delimiter && text.startsWith(delimiter, from)) {
        from += delimiter.length;
      }
    }
    return [...values].map(([name, value]) => ({ name, value }));
  };
}
