// The XML schemas that describe tables, schemas and databases (PostgreSQL 15, section 9.15.4).
import { type Domain, PG_CATALOG } from "../catalog/objects.ts";
import { xmlName } from "../syntax/xml.ts";
import * as t from "../types/mod.ts";
import type { SystemContext } from "./context.ts";
import { baseOf } from "../types/identity.ts";

export interface MappingOptions {
  withNulls: boolean;
  isForest: boolean;
  namespace: string;
}

const STANDARD_NAMES = new Map<number, string>([
  [t.int2.oid, "SMALLINT"],
  [t.int4.oid, "INTEGER"],
  [t.int8.oid, "BIGINT"],
  [t.numeric.oid, "NUMERIC"],
  [t.float4.oid, "REAL"],
  [t.float8.oid, "DOUBLE"],
  [t.bool.oid, "BOOLEAN"],
  [t.bpchar.oid, "CHAR"],
  [t.varchar.oid, "VARCHAR"],
  [t.date.oid, "DATE"],
  [t.time.oid, "TIME"],
  [t.timetz.oid, "TIME_WTZ"],
  [t.timestamp.oid, "TIMESTAMP"],
  [t.timestamptz.oid, "TIMESTAMP_WTZ"],
  [t.xml.oid, "XML"],
]);
const DATE = String.raw`\p{Nd}{4}-\p{Nd}{2}-\p{Nd}{2}`;
const TIME = String.raw`\p{Nd}{2}:\p{Nd}{2}:\p{Nd}{2}(.\p{Nd}+)?`;
const ZONE = String.raw`(\+|-)\p{Nd}{2}:\p{Nd}{2}`;
const ANY_XML = `<xsd:complexType mixed="true">
  <xsd:sequence>
    <xsd:any name="element" minOccurs="0" maxOccurs="unbounded" processContents="skip"/>
  </xsd:sequence>
</xsd:complexType>
`;
const REPEATED = ' minOccurs="0" maxOccurs="unbounded"';

function restriction(base: string, facets?: Record<string, string | bigint>): string {
  const lines = Object.entries(facets ?? {}).map(([name, value]) =>
    `    <xsd:${name} value="${value}"/>\n`
  );
  const body = facets ? `\n${lines.join("")}  ` : "";
  return `  <xsd:restriction base="xsd:${base}">${body}</xsd:restriction>\n`;
}

function restrictionOf({ oid, length }: t.Type): string {
  const integer = (base: string) => {
    const limit = 1n << BigInt(8 * length - 1);
    return restriction(base, { maxInclusive: limit - 1n, minInclusive: -limit });
  };
  switch (oid) {
    case t.int2.oid:
      return integer("short");
    case t.int4.oid:
      return integer("int");
    case t.int8.oid:
      return integer("long");
    case t.float4.oid:
      return restriction("float");
    case t.float8.oid:
      return restriction("double");
    case t.bool.oid:
      return restriction("boolean");
    case t.bpchar.oid:
    case t.varchar.oid:
    case t.text.oid:
      return restriction("string", {});
    case t.bytea.oid:
      return restriction("base64Binary", {});
    case t.date.oid:
      return restriction("date", { pattern: DATE });
    case t.time.oid:
    case t.timetz.oid:
      return restriction("time", { pattern: TIME + (oid === t.time.oid ? "" : ZONE) });
    case t.timestamp.oid:
    case t.timestamptz.oid:
      return restriction("dateTime", {
        pattern: `${DATE}T${TIME}${oid === t.timestamp.oid ? "" : ZONE}`,
      });
    default:
      return "";
  }
}

function complexType(name: string, group: "sequence" | "all", elements: string[]): string {
  const lines = elements.map((element) => `    <xsd:element ${element}\n`).join("");
  return `<xsd:complexType name="${name}">\n  <xsd:${group}>\n${lines}  </xsd:${group}>\n</xsd:complexType>\n\n`;
}

/** Writes one schema. A `path` is the names of an object within the database. */
export class XmlSchemaWriter {
  constructor(readonly backend: SystemContext, readonly options: MappingOptions) {}

  /** A query has no path. */
  table(fields: readonly t.Field[], path?: [schema: string, table: string]): string {
    const { withNulls, isForest } = this.options;
    const [rowType, tableType] = ["RowType", "TableType"].map((kind) =>
      path ? this.#qualified(kind, path) : kind
    );
    const absence = withNulls ? 'nillable="true"' : 'minOccurs="0"';
    const columns = fields.map(({ name, type }) =>
      `name="${xmlName(name, true)}" type="${this.#typeName(type)}" ${absence}></xsd:element>`
    );
    const definitions = complexType(rowType!, "sequence", columns) +
      (isForest
        ? ""
        : complexType(tableType!, "sequence", [`name="row" type="${rowType}"${REPEATED}/>`]));
    const root = path?.[1] ?? (isForest ? "row" : "table");
    return this.#document(fields, definitions, root, isForest ? rowType! : tableType!);
  }

  schema(fields: readonly t.Field[], name: string, tables: string[]): string {
    const { isForest } = this.options;
    const elements = tables.map((table) => {
      const type = this.#qualified(isForest ? "RowType" : "TableType", [name, table]);
      return `name="${xmlName(table, true)}" type="${type}"${isForest ? REPEATED : ""}/>`;
    });
    const type = this.#qualified("SchemaType", [name]);
    const definition = complexType(type, isForest ? "sequence" : "all", elements);
    return this.#document(fields, definition, name, type);
  }

  database(fields: readonly t.Field[], schemas: string[]): string {
    const elements = schemas.map((name) =>
      `name="${xmlName(name, true)}" type="${this.#qualified("SchemaType", [name])}"/>`
    );
    const type = this.#qualified("CatalogType", []);
    const { database } = this.backend.database.config;
    return this.#document(fields, complexType(type, "all", elements), database, type);
  }

  #qualified(kind: string, path: string[]): string {
    const names = [this.backend.database.config.database, ...path];
    return [kind, ...names.map((name) => xmlName(name, true))].join(".");
  }

  #typeName(type: t.Type, typmod = -1): string {
    const { catalog, names } = this.backend;
    const standard = STANDARD_NAMES.get(type.oid);
    if (standard) {
      const modifiers = typmod < 0 ? [] : names.printType(type, typmod).match(/\d+/g)!;
      return [standard, ...modifiers].join("_");
    }
    const owner = catalog.typeOwner(type.oid) ?? catalog.extension(type.extension);
    const schema = catalog.get(owner?.schema ?? PG_CATALOG).name;
    return this.#qualified(type.base ? "Domain" : "UDT", [schema, type.name]);
  }

  #typeDefinition(type: t.Type): string {
    if (type.oid === t.xml.oid) return ANY_XML;
    const typmod = type.base && this.backend.catalog.get<Domain>(type.oid).value.typmod;
    const body = type.base
      ? `  <xsd:restriction base="${this.#typeName(baseOf(type), typmod)}"/>\n`
      : restrictionOf(type);
    return `<xsd:simpleType name="${this.#typeName(type)}">\n${body}</xsd:simpleType>\n`;
  }

  #document(fields: readonly t.Field[], definitions: string, root: string, type: string): string {
    const { namespace } = this.options;
    const used = fields.map((field) => field.type);
    const types = new Map([...used, ...used.map(baseOf)].map((one) => [one.oid, one]));
    return [
      '<xsd:schema\n    xmlns:xsd="http://www.w3.org/2001/XMLSchema"',
      namespace && `\n    targetNamespace="${namespace}"\n    elementFormDefault="qualified"`,
      ">\n\n",
      ...Array.from(types.values(), (one) => `${this.#typeDefinition(one)}\n`),
      definitions,
      `<xsd:element name="${xmlName(root, true)}" type="${type}"/>\n\n</xsd:schema>`,
    ].join("");
  }
}
