/** The functions that produce and test XML (PostgreSQL 15, sections 9.15.1 and 9.15.2). */
import { Buffer } from "node:buffer";
import { SqlError } from "../../sql_error.ts";
import * as t from "../../types/mod.ts";
import { parseXml, parseXmlDocument, splitDeclaration, withDeclaration } from "../../types/xml.ts";
import { collecting } from "../accumulators.ts";
import { type Library, NULLABLE, STABLE, STABLE_NULLABLE } from "../library.ts";
import type { CallSite } from "../registry.ts";
import { attributeText, escapeText } from "./nodes.ts";

/** A date or a timestamp as XML Schema writes it, whatever the DateStyle. */
function schemaTime(value: t.Value, type: t.Type, context: t.CallContext): string {
  const setting = (name: string) => name === "datestyle" ? "ISO, MDY" : context.setting(name);
  const text = type.format(value, Object.create(context, { setting: { value: setting } }));
  if (text.endsWith("infinity")) {
    throw new SqlError("22008", `${type === t.date ? "date" : "timestamp"} out of range`, {
      detail: `XML has no way to write an infinite ${type === t.date ? "date" : "timestamp"}.`,
    });
  }
  return text.replace(/ (?=\d)/, "T").replace(/(?<=T.*[+-]\d\d)(?!:)/, ":00");
}

function plainText(value: t.Value, type: t.Type, context: t.CallContext): string {
  if (type.base) return plainText(value, type.base, context);
  if (type.element) {
    return (value as t.SqlArray).values.filter((one) => one !== null).map((one) =>
      `<element>${contentText(one, type.element!, context)}</element>`
    ).join("");
  }
  if (type === t.bool) return String(value);
  if (type === t.bytea) {
    return Buffer.from(value as Uint8Array).toString("base64").replace(/.{72}(?=.)/g, "$&\r\n");
  }
  const isTime = type === t.date || type === t.timestamp || type === t.timestamptz;
  return isTime ? schemaTime(value, type, context) : type.format(value, context);
}

/** A value as the content of an element. */
export function contentText(value: t.Value, type: t.Type, context: t.CallContext): string {
  const text = plainText(value, type, context);
  return type === t.xml || type === t.bytea || type.element ? text : escapeText(text);
}

/** Writes each pair of a name and a value that is not NULL. */
function pairs(
  { args, context }: CallSite,
  values: t.Value[],
  convert: typeof plainText,
  write: (name: string, text: string) => string,
): string {
  return values.map((value, i) =>
    i % 2 && value !== null ? write(values[i - 1] as string, convert(value, args[i]!, context)) : ""
  ).join("");
}

function concatenate(texts: readonly string[]): string | null {
  if (texts.length === 0) return null;
  const parts = texts.map(splitDeclaration), { version } = parts[0]!;
  const flags = new Set(parts.map(({ standalone }) => standalone));
  return withDeclaration({
    version: parts.every((part) => part.version === version) ? version : undefined,
    standalone: flags.has(undefined) ? undefined : flags.has("no") ? "no" : "yes",
    body: parts.map(({ body }) => body).join(""),
  });
}

function instruction(target: string, content?: string | null): string | null {
  const message = "invalid XML processing instruction";
  if (target.toLowerCase() === "xml") {
    throw new SqlError("42601", message, {
      detail: `The name "${target}" is reserved in processing instructions.`,
    });
  }
  if (content?.includes("?>")) {
    throw new SqlError("2200T", message, {
      detail: '"?>" would end the instruction early.',
    });
  }
  if (content === null) return null;
  return `<?${target}${content === undefined ? "" : ` ${content.replace(/^ +/, "")}`}?>`;
}

function defineElements(library: Library): void {
  library.generic(
    "xmlattributes(...any) -> text",
    (site) => (...values) =>
      pairs(
        site,
        values,
        plainText,
        (name, text) =>
          ` ${name}` + attributeText("", text).slice(1).replace(
            /[^\p{ASCII}]/gu,
            (one) => `&#x${one.codePointAt(0)!.toString(16).toUpperCase()};`,
          ),
      ),
    STABLE_NULLABLE,
  );
  library.generic(
    "xmlforest(...any) -> xml",
    (site) => (...values) =>
      pairs(site, values, contentText, (name, text) => `<${name}>${text}</${name}>`) || null,
    STABLE_NULLABLE,
  );
  for (const rest of ["", ", ...any"]) {
    library.generic(
      `xmlelement(text, text${rest}) -> xml`,
      ({ args, context }) => (name, attributes, ...values) => {
        const parts = values.flatMap((value, i) =>
          value === null ? [] : contentText(value, args[i + 2]!, context)
        );
        return `<${name}${attributes}${parts.length > 0 ? `>${parts.join("")}</${name}>` : "/>"}`;
      },
      STABLE_NULLABLE,
    );
  }
}

export function defineXmlConstructors(library: Library): void {
  library.cast("xml -> text varchar bpchar", "assignment");
  defineElements(library);
  library.scalar("xmlcomment(text) -> xml", (text: string) => {
    if (/--|-$/.test(text)) throw new SqlError("2200S", "invalid XML comment");
    return `<!--${text}-->`;
  });
  library.scalar(
    "xmlconcat(...xml) -> xml",
    (...texts) => concatenate(texts.filter((text) => text !== null)),
    NULLABLE,
  );
  library.aggregate("xmlagg(xml) -> xml", () => collecting<string>((text) => text, concatenate));
  library.scalar("xmlpi(text [, text]) -> xml", instruction, NULLABLE);
  library.scalar("xmlroot(xml, text, text) -> xml", (text, version, flag) => {
    if (text === null) return null;
    const { standalone, body } = splitDeclaration(text);
    return withDeclaration({
      version: version ?? undefined,
      standalone: flag === "no value" ? undefined : flag || standalone,
      body,
    });
  }, NULLABLE);
  library.contextual("xmlparse(text, text) -> xml", (context, mode, text) => {
    if (mode === "content") return t.xml.parse(text, context);
    if (parseXmlDocument(text)) return text;
    throw new SqlError("2200M", "invalid XML document");
  }, {});
  library.scalar("xmlserialize(text, xml) -> text", (mode, text) => {
    if (mode === "content" || parseXmlDocument(text)) return text;
    throw new SqlError("2200L", "not an XML document");
  });
  library.scalar("xmlisdocument(xml) -> bool", (text) => !!parseXmlDocument(text));
  library.scalar("xml_is_well_formed_document(text) -> bool", (text) => !!parseXmlDocument(text));
  library.scalar("xml_is_well_formed_content(text) -> bool", (text) => !!parseXml(text));
  library.scalar("xml_is_well_formed(text) -> bool", (text) => !!parseXml(text), STABLE);
}
