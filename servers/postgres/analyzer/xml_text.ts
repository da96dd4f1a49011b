// The standard's forms for XML as SQL, from the arguments that the parser gave their calls.
import type { Call } from "../syntax/ast.ts";
import { quoteIdentifier } from "../syntax/quote.ts";
import type { XmlTableShape } from "../syntax/xml.ts";

function constantAt({ args }: Call, index: number): string {
  const arg = args[index]!;
  return arg.kind === "literal" ? arg.text : "";
}

function nameAt(node: Call, index: number): string {
  return quoteIdentifier(
    constantAt(node, index).replace(
      /_x([\dA-F]{4,6})_/g,
      (_, code) => String.fromCodePoint(parseInt(code, 16)),
    ),
  );
}

function namedValues(node: Call, texts: string[]): string {
  return texts.flatMap((text, i) => i % 2 ? `${text} AS ${nameAt(node, i - 1)}` : []).join(", ");
}

export function xmlTableShape(node: Call): XmlTableShape {
  return JSON.parse(constantAt(node, 0));
}

function table(node: Call, [, path, document, ...rest]: string[], types: string[]): string {
  const { prefixes, columns } = xmlTableShape(node);
  const namespaces = prefixes.map((prefix, i) => `${rest[i]} AS ${quoteIdentifier(prefix)}`);
  const definitions = columns.map(({ name, ordinality, notNull, hasPath }, i) => {
    const at = prefixes.length + 2 * i;
    return [
      quoteIdentifier(name),
      ordinality ? "FOR ORDINALITY" : types[i],
      node.args[at + 4]!.kind === "cast" && `DEFAULT (${rest[at + 1]})`,
      hasPath && `PATH (${rest[at]})`,
      notNull && "NOT NULL",
    ].filter(Boolean).join(" ");
  });
  const head = namespaces.length > 0 ? `XMLNAMESPACES (${namespaces.join(", ")}), ` : "";
  return `XMLTABLE(${head}(${path}) PASSING (${document}) COLUMNS ${definitions.join(", ")})`;
}

/** Each form takes the call, the texts of its arguments, the types of its columns and the version. */
export const XML_FORMS = new Map(
  Object.entries<(node: Call, texts: string[], types: string[], version: number) => string>({
    xmlattributes: (node, texts) => `XMLATTRIBUTES(${namedValues(node, texts)})`,
    xmlconcat: (_, texts) => `XMLCONCAT(${texts.join(", ")})`,
    xmlelement: (node, texts) =>
      `XMLELEMENT(NAME ${
        [nameAt(node, 0), ...texts.slice(node.args[1]!.kind === "call" ? 1 : 2)].join(", ")
      })`,
    xmlexists: (_, [path, document]) => `XMLEXISTS((${path}) PASSING (${document}))`,
    xmlforest: (node, texts) => `XMLFOREST(${namedValues(node, texts)})`,
    xmlisdocument: (_, [value]) => `${value} IS DOCUMENT`,
    xmlparse: (node, [, value]) =>
      `XMLPARSE(${constantAt(node, 0).toUpperCase()} ${value} STRIP WHITESPACE)`,
    xmlpi: (node, texts) => `XMLPI(NAME ${[nameAt(node, 0), ...texts.slice(1)].join(", ")})`,
    xmlroot(node, [value, version]) {
      const standalone = constantAt(node, 2).toUpperCase();
      return `XMLROOT(${value}, VERSION ${version === "NULL::text" ? "NO VALUE" : version}${
        standalone && `, STANDALONE ${standalone}`
      })`;
    },
    xmlserialize: (node, [, value], _, version) =>
      `XMLSERIALIZE(${constantAt(node, 0).toUpperCase()} ${value} AS text${
        version >= 16 ? " NO INDENT" : ""
      })`,
    xmltable: table,
  }),
);
