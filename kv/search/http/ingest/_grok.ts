/** The patterns of the processors `grok` and `dissect`, as regular expressions that match in linear time. */
import { Re2, Re2Error } from "../../../../parser/regexp/mod.ts";
import { illegal } from "../_failure.ts";
import { type Json, own } from "../_reader.ts";

/** Returns the fields that it finds in a text, with the types that the pattern gives them. */
export type Extractor = (
  text: string,
) => { name: string; value: string; type?: string | undefined }[] | undefined;

const MAX_EXPANSIONS = 1_000;
const OCTET = "(?:25[0-5]|2[0-4]\\d|[01]?\\d\\d?)";
/** The most used of Logstash's patterns, without the look-arounds that RE2 lacks. */
const PATTERNS: Readonly<Record<string, string>> = {
  WORD: "\\b\\w+\\b",
  NOTSPACE: "\\S+",
  SPACE: "\\s*",
  DATA: ".*?",
  GREEDYDATA: ".*",
  INT: "[+-]?\\d+",
  POSINT: "\\b[1-9]\\d*\\b",
  NONNEGINT: "\\b\\d+\\b",
  BASE10NUM: "[+-]?(?:\\d+(?:\\.\\d+)?|\\.\\d+)",
  NUMBER: "%{BASE10NUM}",
  USERNAME: "[a-zA-Z0-9._-]+",
  USER: "%{USERNAME}",
  EMAILADDRESS: "[\\w.+=:-]+@%{HOSTNAME}",
  QUOTEDSTRING: `"(?:\\\\.|[^\\\\"])*"|'(?:\\\\.|[^\\\\'])*'`,
  QS: "%{QUOTEDSTRING}",
  UUID: "[A-Fa-f0-9]{8}-(?:[A-Fa-f0-9]{4}-){3}[A-Fa-f0-9]{12}",
  IPV4: `\\b(?:${OCTET}\\.){3}${OCTET}\\b`,
  IPV6: "(?:[0-9A-Fa-f]{0,4}:){2,7}(?:%{IPV4}|[0-9A-Fa-f]{0,4})",
  IP: "%{IPV6}|%{IPV4}",
  HOSTNAME: "\\b[0-9A-Za-z][0-9A-Za-z-]*(?:\\.[0-9A-Za-z][0-9A-Za-z-]*)*(?:\\.|\\b)",
  IPORHOST: "%{IP}|%{HOSTNAME}",
  HOSTPORT: "%{IPORHOST}:%{POSINT}",
  URIPATH: "(?:/[\\w$.+!*'(){},~:;=@#%&-]*)+",
  URIPARAM: "\\?[\\w$.+!*'|(){},~@#%&/=:;?\\[\\]<>-]*",
  URIPATHPARAM: "%{URIPATH}(?:%{URIPARAM})?",
  MONTH: "\\b(?i:jan|feb|mar|apr|may|jun|jul|aug|sep|oct|nov|dec)[a-z]*\\b",
  MONTHNUM: "1[0-2]|0?[1-9]",
  MONTHDAY: "[12]\\d|3[01]|0?[1-9]",
  YEAR: "(?:\\d\\d){1,2}",
  HOUR: "2[0-3]|[01]?\\d",
  MINUTE: "[0-5]\\d",
  SECOND: "(?:60|[0-5]?\\d)(?:[:.,]\\d+)?",
  TIME: "%{HOUR}:%{MINUTE}:%{SECOND}",
  ISO8601_TIMEZONE: "Z|[+-]%{HOUR}:?%{MINUTE}",
  TIMESTAMP_ISO8601:
    "%{YEAR}-%{MONTHNUM}-%{MONTHDAY}[T ]%{HOUR}:?%{MINUTE}(?::?%{SECOND})?%{ISO8601_TIMEZONE}?",
  HTTPDATE: "%{MONTHDAY}/%{MONTH}/%{YEAR}:%{TIME} %{INT}",
  SYSLOGTIMESTAMP: "%{MONTH} +%{MONTHDAY} %{TIME}",
  LOGLEVEL:
    "(?i:alert|trace|debug|notice|info|warn(?:ing)?|err(?:or)?|crit(?:ical)?|fatal|severe|emerg(?:ency)?)",
  COMMONAPACHELOG:
    "%{IPORHOST:clientip} %{NOTSPACE:ident} %{USER:auth} \\[%{HTTPDATE:timestamp}\\] " +
    '"(?:%{WORD:verb} %{NOTSPACE:request}(?: HTTP/%{NUMBER:httpversion})?|%{DATA:rawrequest})" ' +
    "%{NUMBER:response} (?:%{NUMBER:bytes}|-)",
  COMBINEDAPACHELOG: "%{COMMONAPACHELOG} %{QS:referrer} %{QS:agent}",
};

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
