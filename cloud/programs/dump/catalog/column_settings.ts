/** The properties of columns that are set after their table or view has been created. */
import { foreignOptions, statements } from "../sql_text.ts";
import type { Column } from "./columns.ts";
import { addressOf, type DumpObject } from "./objects.ts";
import { belongingTo, type Relation } from "./relations.ts";
import type { Source } from "./source.ts";

const STORAGES: Readonly<Record<string, string>> = {
  p: "PLAIN",
  e: "EXTERNAL",
  m: "MAIN",
  x: "EXTENDED",
};
const COMPRESSIONS: Readonly<Record<string, string>> = { p: "pglz", l: "lz4" };

/** Returns the beginning of a statement that changes a column, but not that of a child. */
export function alterColumn(source: Source, relation: Relation, { name }: Column): string {
  return `ALTER ${relation.keyword} ONLY ${relation.qualified} ALTER COLUMN ${source.quote(name)}`;
}

/** Returns statements, without their semicolons. */
export function columnSettings(source: Source, relation: Relation): string[] {
  return relation.columns.flatMap((column) => {
    const compression = source.keepsCompression && COMPRESSIONS[column.compression];
    const clauses = [
      column.statistics !== null && `SET STATISTICS ${column.statistics}`,
      column.storage && `SET STORAGE ${STORAGES[column.storage]}`,
      compression && `SET COMPRESSION ${compression}`,
      column.options?.length && `SET (${column.options.join(", ")})`,
      foreignOptions(column.foreignOptions, source.quote),
    ];
    return clauses.filter(Boolean)
      .map((clause) => `${alterColumn(source, relation, column)} ${clause}`);
  });
}

/** Returns the entry that sets a column's default, or that removes the one it has inherited. */
export function defaultObject(source: Source, relation: Relation, column: Column): DumpObject {
  const { name, number, expression, expressionOid } = column;
  const alter = `ALTER ${relation.keyword} ${relation.qualified} ALTER COLUMN ${
    source.quote(name)
  }`;
  return {
    ...belongingTo(relation),
    type: "DEFAULT",
    name: `${relation.name} ${name}`,
    sortKey: `${relation.name}\0${String.fromCharCode(number)}`,
    address: expressionOid === null ? undefined : addressOf("default", expressionOid),
    create: statements(
      `${alterColumn(source, relation, column)} SET DEFAULT ${expression ?? "NULL"}`,
    ),
    drop: statements(`${alter} DROP DEFAULT`),
  };
}
