/** The functions that process XML (PostgreSQL 15, section 9.15.3). */
import { SqlError } from "../../sql_error.ts";
import type { XmlTableShape } from "../../syntax/xml.ts";
import { raise } from "../../types/errors.ts";
import * as t from "../../types/mod.ts";
import { parseXmlDocument, type XmlNode } from "../../types/xml.ts";
import { type Library, NULLABLE } from "../library.ts";
import type { CallSite } from "../registry.ts";
import { escapeText, serialize } from "./nodes.ts";
import { compilePath } from "./xpath.ts";
import { asNumber, asString, type PathValue } from "./xpath_values.ts";

function documentOf(text: string): XmlNode {
  return parseXmlDocument(text) ?? raise(new SqlError("2200M", "could not parse XML document"));
}

function namespacesOf({ values, lengths }: t.SqlArray): Map<string, string> {
  if (values.length > 0 && (lengths.length !== 2 || lengths[1] !== 2)) {
    throw new SqlError("22000", "invalid array for XML namespace mapping", {
      detail: "Pass an array of pairs, each with a prefix and its URI.",
    });
  }
  if (values.includes(null)) {
    throw new SqlError("22004", "neither namespace name nor URI may be null");
  }
  const texts = values as string[];
  return new Map(texts.flatMap((prefix, i) => i % 2 ? [] : [[prefix, texts[i + 1]!]]));
}

function select(
  context: t.CallContext,
  path: string,
  document: string,
  namespaces = new t.SqlArray([]),
): PathValue {
  const root = documentOf(document);
  return compilePath(path, namespacesOf(namespaces), context)(root);
}

function itemsOf(value: PathValue, context: t.CallContext): string[] {
  if (Array.isArray(value)) return value.map(serialize);
  return [typeof value === "number" ? t.float8.format(value, context) : escapeText(String(value))];
}

/** The text that the value of an XMLTABLE column is read from. */
function columnText(value: PathValue, type: t.Type): string | undefined {
  const isXml = type.oid === t.xml.oid;
  if (!Array.isArray(value)) {
    const text = asString(
      typeof value === "boolean" && type.category === "N" ? asNumber(value) : value,
    );
    return isXml ? escapeText(text) : text;
  }
  if (value.length === 0) return undefined;
  if (isXml) return value.map(serialize).join("");
  if (value.length === 1) return asString(value);
  throw new SqlError("21000", "more than one value returned by column XPath expression");
}

function* tableRows(
  { context, result }: CallSite,
  shape: string,
  rowPath: string | null,
  document: string | null,
  ...rest: t.Value[]
): Generator<t.SqlRow> {
  if (document === null) return;
  const { prefixes, columns }: XmlTableShape = JSON.parse(shape), fields = result.fields!;
  const required = (value: t.Value | undefined, noun: string) =>
    value as string | null ?? raise(new SqlError("22004", `${noun} must not be null`));
  const namespaces = new Map(prefixes.map((one) => [one, required(rest.shift(), "namespace URI")]));
  const compile = (path: t.Value | undefined, noun: string) =>
    compilePath(required(path, `${noun} filter expression`), namespaces, context);
  const readers = columns.map(({ name, ordinality, notNull }, i) => {
    if (ordinality) return (_: XmlNode, index: number) => index + 1;
    const { type, typmod } = fields[i]!, path = compile(rest[2 * i], "column");
    return (node: XmlNode) => {
      const text = columnText(path(node), type);
      const value = text === undefined ? rest[2 * i + 1]! : type.parse(text, context, typmod);
      context.checkDomain?.(type, value);
      if (value === null) {
        return notNull
          ? raise(new SqlError("22004", `null is not allowed in column "${name}"`))
          : null;
      }
      return typmod >= 0 && type.modifier ? type.modifier.apply(value, typmod, false) : value;
    };
  });
  const rows = compile(rowPath, "row")(documentOf(document));
  for (const [index, node] of (Array.isArray(rows) ? rows : []).entries()) {
    yield new t.SqlRow(fields, readers.map((read) => read(node, index)));
  }
}

export function defineXmlQueries(library: Library): void {
  library.contextual(
    "xpath(text, xml [, text[]]) -> xml[]",
    (context, path, document, namespaces) =>
      new t.SqlArray(itemsOf(select(context, path, document, namespaces), context)),
    {},
  );
  for (const call of ["xpath_exists(text, xml [, text[]])", "xmlexists(text, xml)"]) {
    library.contextual(`${call} -> bool`, (context, path, document, namespaces) => {
      const value = select(context, path, document, namespaces);
      return !Array.isArray(value) || value.length > 0;
    }, {});
  }
  library.set(
    "xmltable(text, text, xml, ...any) -> record",
    (site) => tableRows.bind(null, site),
    NULLABLE,
  );
}
