// Tables and queries as XML (PostgreSQL 15, section 9.15.4), without their schemas.
import { type Library, VOLATILE } from "../functions/library.ts";
import { contentText } from "../functions/xml/constructors.ts";
import { xmlName } from "../syntax/xml.ts";
import { definer } from "./catalog_functions.ts";
import type { SystemContext } from "./context.ts";
import { runQuery } from "./table_functions.ts";

/** `table` names the document's element, or in a forest that of each row. */
function queryToXml(
  backend: SystemContext,
  table: string | undefined,
  sql: string,
  withNulls: boolean,
  isForest: boolean,
  namespace: string,
): string {
  const { fields = [], rows } = runQuery(backend, sql);
  const attributes = ` xmlns:xsi="http://www.w3.org/2001/XMLSchema-instance"${
    namespace && ` xmlns="${namespace}"`
  }`;
  const rowName = isForest && table || "row";
  const body = rows.map((row) => {
    const columns = fields.map(({ name, type }, i) => {
      const tag = xmlName(name, true);
      if (row[i] !== null) return `  <${tag}>${contentText(row[i]!, type, backend)}</${tag}>\n`;
      return withNulls ? `  <${tag} xsi:nil="true"/>\n` : "";
    });
    return `<${rowName}${isForest ? attributes : ""}>\n${columns.join("")}</${rowName}>\n\n`;
  }).join("");
  return isForest ? body : `<${table ?? "table"}${attributes}>\n\n${body}</${table ?? "table"}>\n`;
}

export function addXmlFunctions(library: Library): void {
  const define = definer(library, VOLATILE);
  const options = "nulls bool, tableforest bool, targetns text";
  define(
    `query_to_xml(query text, ${options}) -> xml`,
    (backend, sql, withNulls, isForest, namespace) =>
      queryToXml(backend, undefined, sql, withNulls, isForest, namespace),
  );
  define(
    `table_to_xml(tbl regclass, ${options}) -> xml`,
    (backend, oid, withNulls, isForest, namespace) => {
      const table = backend.catalog.get(oid);
      const sql = `TABLE ${backend.names.print(table, true)}`;
      return queryToXml(backend, xmlName(table.name, true), sql, withNulls, isForest, namespace);
    },
  );
}
