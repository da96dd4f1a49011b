// Typed tables, whose columns are those of a composite type (PostgreSQL 15, CREATE TABLE ... OF).
import type { CatalogContext } from "../catalog/context.ts";
import { mentioning } from "../catalog/mentions.ts";
import type { Column, Table } from "../catalog/objects.ts";
import { SqlError } from "../sql_error.ts";
import { type Name, nameText } from "../syntax/ast.ts";
import type { Alteration } from "../syntax/statement_ast.ts";
import { saveObject } from "./catalog_changes.ts";
import type { CommandContext } from "./context.ts";

export function findComposite(backend: CatalogContext, name: Name): Table {
  const { names, catalog } = backend;
  const type = names.findType(name);
  if (!type) throw new SqlError("42704", `type "${nameText(name)}" does not exist`);
  const definition = catalog.typeOwner(type.oid);
  if (definition?.kind !== "composite" || catalog.rowType(definition).oid !== type.oid) {
    throw new SqlError("42809", `type ${names.printType(type)} is not a composite type`);
  }
  names.rights.require(definition, "usage");
  return definition;
}

/** ALTER TABLE with OF, or without a name NOT OF. */
export function setTableType(backend: CommandContext, table: Table, name: Name | undefined): void {
  if (!name && !table.ofType) throw new SqlError("42809", `"${table.name}" is not a typed table`);
  const type = name && findComposite(backend, name);
  if (type && table.inherits?.length) throw new SqlError("42809", "typed tables cannot inherit");
  const problem = type && mismatch(table, type);
  if (problem) throw new SqlError("42804", problem);
  saveObject(backend, { ...table, ofType: type?.oid });
}

/** Lays two lists of columns side by side, and returns the first pair that differs in one of the traits. */
function firstDifference(
  left: Column[],
  right: Column[],
  ...traits: (keyof Column)[]
): [Column, Column] | undefined {
  const at = left.slice(0, right.length).findIndex((column, i) =>
    traits.some((trait) => column[trait] !== right[i]![trait])
  );
  return at < 0 ? undefined : [left[at]!, right[at]!];
}

/** Compares all the names, then the lengths, and then all the types. */
function mismatch(table: Table, type: Table): string | undefined {
  const actual = table.columns.filter(({ dropped }) => !dropped);
  const wanted = type.columns.filter(({ dropped }) => !dropped);

  const renamed = firstDifference(actual, wanted, "name");
  if (renamed) {
    return `table has column "${renamed[0].name}" where type requires "${renamed[1].name}"`;
  }

  const unpaired = actual[wanted.length] ?? wanted[actual.length];
  if (unpaired) {
    return `table ${
      actual.includes(unpaired) ? "has extra" : "is missing"
    } column "${unpaired.name}"`;
  }

  const retyped = firstDifference(actual, wanted, "collation", "type", "typmod");
  return retyped && `table "${table.name}" has different type for column "${retyped[0].name}"`;
}

/** The changes that a typed table can only get from its type, as its error words them. */
const THROUGH_TYPE: Record<string, string> = {
  addColumn: "add column to",
  dropColumn: "drop column from",
  renameColumn: "rename column of",
  type: "alter column type of",
  inherit: "change inheritance of",
};

/** Checks a change of an object, and returns the typed tables that must follow it. */
export function typedTablesFor(
  { catalog }: CatalogContext,
  object: Table,
  change: Alteration,
): Table[] {
  const verb = THROUGH_TYPE[change.kind === "alterColumn" ? change.change.kind : change.kind];
  if (verb && object.ofType) throw new SqlError("42809", `cannot ${verb} typed table`);
  if (!verb || object.kind !== "composite") return [];
  const tables = mentioning<Table>(catalog, `typed ${object.oid}`);
  if (tables.length === 0 || change.cascade) return tables;
  throw new SqlError(
    "2BP01",
    `cannot alter type "${object.name}" because it is the type of a typed table`,
    { hint: "Add CASCADE to change the tables of this type as well." },
  );
}
