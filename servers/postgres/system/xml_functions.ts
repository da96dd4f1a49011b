// Queries, tables, schemas and databases as XML (PostgreSQL 15, section 9.15.4).
import { type CatalogObject, isTable, liveColumns, type Table } from "../catalog/objects.ts";
import { fetch } from "../commands/cursors.ts";
import { prepare } from "../executor/prepared.ts";
import type { Result } from "../executor/result.ts";
import { type Library, VOLATILE } from "../functions/library.ts";
import { contentText } from "../functions/xml/constructors.ts";
import { parseStatements } from "../syntax/statements.ts";
import { xmlName } from "../syntax/xml.ts";
import type * as t from "../types/mod.ts";
import { compareText } from "../types/text.ts";
import { definer } from "./catalog_functions.ts";
import type { SystemContext } from "./context.ts";
import { runQuery } from "./table_functions.ts";
import { type MappingOptions, XmlSchemaWriter } from "./xml_schemas.ts";

/** The place of an element: at the top of a document, perhaps with the schema that describes it, or inside another. */
type Place = { isTop: boolean; schema?: string };
/** Something that can be mapped to XML. */
interface Subject {
  data(place: Place): string;
  schema(writer: XmlSchemaWriter): string;
}

const INSIDE: Place = { isTop: false };

function byName(a: CatalogObject, b: CatalogObject): number {
  return compareText(a.name, b.name);
}

class Mapper {
  constructor(readonly backend: SystemContext, readonly options: MappingOptions) {}

  query(sql: string): Subject {
    const { backend } = this;
    const describe = () => prepare(backend, parseStatements(sql, backend.version), sql).describe();
    return {
      data: (place) => this.#rows(runQuery(backend, sql), undefined, place),
      schema: (writer) => writer.table(describe() ?? []),
    };
  }

  cursor(name: string, count = 0): Subject {
    const { backend } = this;
    const statement = { kind: "fetch", name, mode: "scan", count, move: false } as const;
    return {
      data: (place) => this.#rows(backend.complete(fetch(backend, statement)), undefined, place),
      schema: (writer) => writer.table(backend.cursors.require(name).fields),
    };
  }

  table(table: Table): Subject {
    const { backend, backend: { catalog, names } } = this;
    const sql = `TABLE ${names.print(table, true)}`;
    return {
      data: (place) => this.#rows(runQuery(backend, sql), table.name, place),
      schema: (writer) =>
        writer.table(this.#fieldsOf([table]), [catalog.get(table.schema).name, table.name]),
    };
  }

  schema(schema: CatalogObject): Subject {
    const tables = this.#tablesIn(schema);
    return {
      data: (place) => this.#parent(schema.name, tables.map((one) => this.table(one)), place),
      schema: (writer) =>
        writer.schema(this.#fieldsOf(tables), schema.name, tables.map(({ name }) => name)),
    };
  }

  database(): Subject {
    const { catalog, names, database } = this.backend;
    const schemas = catalog.ofKind("schema").filter((one) =>
      !one.name.startsWith("pg_") && names.rights.has(one, "usage")
    ).sort(byName);
    const tables = schemas.flatMap((one) => this.#tablesIn(one)).sort((a, b) => a.oid - b.oid);
    return {
      data: (place) =>
        this.#parent(database.config.database, schemas.map((one) => this.schema(one)), place),
      schema: (writer) => writer.database(this.#fieldsOf(tables), schemas.map(({ name }) => name)),
    };
  }

  #tablesIn({ oid }: CatalogObject): Table[] {
    const { catalog, names } = this.backend;
    return catalog.objects.filter(isTable).filter((one) =>
      one.schema === oid && one.kind !== "composite" && !one.foreign && !one.partitionKey &&
      names.rights.has(one, "select")
    ).sort(byName);
  }

  #fieldsOf(tables: Table[]): t.Field[] {
    return tables.flatMap((table) =>
      liveColumns(table).map((i) => this.backend.catalog.field(table.columns[i]!))
    );
  }

  #startTag(tag: string, { isTop, schema }: Place): string {
    const { namespace } = this.options;
    const location = namespace
      ? ` xsi:schemaLocation="${namespace} #"`
      : ' xsi:noNamespaceSchemaLocation="#"';
    const attributes = ' xmlns:xsi="http://www.w3.org/2001/XMLSchema-instance"' +
      (namespace && ` xmlns="${namespace}"`);
    return `<${tag}${isTop ? attributes : ""}${schema ? location : ""}>\n`;
  }

  #element(name: string, content: string, place: Place): string {
    const tag = xmlName(name, true);
    const schema = place.schema ? `${place.schema}\n\n` : "";
    return `${this.#startTag(tag, place)}\n${schema}${content}</${tag}>\n`;
  }

  #parent(name: string, children: Subject[], place: Place): string {
    return this.#element(name, children.map((child) => `${child.data(INSIDE)}\n`).join(""), place);
  }

  /** `table` names the element around the rows, or in a forest that of each row. */
  #rows({ fields = [], rows }: Result, table: string | undefined, place: Place): string {
    const { withNulls, isForest } = this.options;
    const rowTag = xmlName(isForest && table || "row", true);
    const start = this.#startTag(rowTag, { isTop: isForest && place.isTop });
    const body = rows.map((row) => {
      const columns = fields.map(({ name, type }, i) => {
        const tag = xmlName(name, true);
        if (row[i] === null) return withNulls ? `  <${tag} xsi:nil="true"/>\n` : "";
        return `  <${tag}>${contentText(row[i]!, type, this.backend)}</${tag}>\n`;
      });
      return `${start}${columns.join("")}</${rowTag}>\n\n`;
    }).join("");
    if (!isForest) return this.#element(table ?? "table", body, place);
    return place.schema ? `${place.schema}\n\n${body}` : body;
  }
}

export function addXmlFunctions(library: Library): void {
  const define = (
    name: string,
    parameters: string[],
    find: (mapper: Mapper, ...args: never[]) => Subject,
  ) => {
    const all = [...parameters, "nulls bool", "tableforest bool", "targetns text"];
    definer(library, VOLATILE)(`${name}(${all.join(", ")}) -> xml`, (backend, ...args) => {
      const [withNulls, isForest, namespace] = args.slice(parameters.length);
      const options = { withNulls, isForest, namespace };
      const subject = find(new Mapper(backend, options), ...args.slice(0, -3) as never[]);
      if (name.endsWith("_xml")) return subject.data({ isTop: true });
      const schema = subject.schema(new XmlSchemaWriter(backend, options));
      return name.includes("_and_") ? subject.data({ isTop: true, schema }) : schema;
    });
  };

  for (const form of ["xml", "xmlschema", "xml_and_xmlschema"]) {
    define(`query_to_${form}`, ["query text"], (mapper, sql) => mapper.query(sql));
    define(
      `table_to_${form}`,
      ["tbl regclass"],
      (mapper, oid) => mapper.table(mapper.backend.catalog.get(oid)),
    );
    define(`schema_to_${form}`, ["schema name"], (mapper, name) => {
      const { catalog, names } = mapper.backend;
      return mapper.schema(catalog.get(names.schema(name)));
    });
    define(`database_to_${form}`, [], (mapper) => mapper.database());
  }
  const cursor = (mapper: Mapper, name: string, count?: number) => mapper.cursor(name, count);
  define("cursor_to_xml", ["cursor refcursor", "count int4"], cursor);
  define("cursor_to_xmlschema", ["cursor refcursor"], cursor);
}
