// The direct changes of system catalogs that migrations use where PostgreSQL has no ALTER, or a slow one.
import { assignValue } from "../analyzer/coercion.ts";
import { analyzeQuery } from "../analyzer/queries.ts";
import type { Scope } from "../analyzer/scope.ts";
import { columnIndex } from "../catalog/names.ts";
import {
  type Constraint,
  type DatabaseEntry,
  type Enum,
  type Index,
  isTable,
  type Table,
} from "../catalog/objects.ts";
import { permissionDenied } from "../catalog/rights.ts";
import { CompiledQuery } from "../executor/query.ts";
import type { Result } from "../executor/result.ts";
import type { Row } from "../plan/rows.ts";
import { SqlError, unsupported } from "../sql_error.ts";
import type { Task } from "../state/wait.ts";
import type { Of } from "../syntax/ast.ts";
import type { Definition, ReferentialAction } from "../syntax/statement_ast.ts";
import type { Value } from "../types/mod.ts";
import { changeColumn, saveObject } from "./catalog_changes.ts";
import type { CommandContext } from "./context.ts";
import { removeLabel, renameLabel } from "./types.ts";

export const ACTION_CODES: Record<ReferentialAction, string> = {
  "no action": "a",
  restrict: "r",
  cascade: "c",
  "set null": "n",
  "set default": "d",
};

/** Changes the row that an OID and a name identify. */
type Change = (backend: CommandContext, oid: number, name: string, value: Value) => void;

function constraintField(field: string, convert = (value: Value): unknown => value): Change {
  return (backend, oid, name, value) => {
    const constraint = backend.catalog.get<Constraint>(oid);
    if (constraint.type !== "foreign" && !(constraint.type === "check" && field === "valid")) {
      throw unsupported(`this change of constraint "${name}" in pg_constraint`);
    }
    saveObject(backend, { ...constraint, [field]: convert(value) });
  };
}

function actionOf(code: Value): string {
  const found = Object.entries(ACTION_CODES).find(([, one]) => one === code);
  if (!found) throw new SqlError("22023", `unrecognized referential action "${code}"`);
  return found[0];
}

function columnField(field: string): Change {
  return (backend, oid, name, value) => {
    const table = backend.catalog.find(oid)!;
    if (!isTable(table)) throw unsupported(`changing a column of ${table.kind} "${table.name}"`);
    changeColumn(backend, oid, columnIndex(table, name), { [field]: value });
  };
}

/** Unlike ALTER DATABASE, this may close the current database to new sessions. */
function databaseField(field: keyof DatabaseEntry): Change {
  return (backend, _oid, name, value) => {
    saveObject(backend, { ...backend.names.shared.database(name), [field]: value });
  };
}

function indexFlag(flag: keyof NonNullable<Index["flags"]>): Change {
  return (backend, oid, _table, value) => {
    const index = backend.catalog.get<Index>(oid);
    saveObject(backend, { ...index, flags: { ...index.flags, [flag]: value } });
  };
}

const UPDATES = new Map(Object.entries<Change>({
  enumlabel: (backend, oid, label, to) =>
    renameLabel(backend, backend.catalog.get<Enum>(oid), label, to as string),
  condeferrable: constraintField("deferrable"),
  condeferred: constraintField("deferred"),
  convalidated: constraintField("valid"),
  confupdtype: constraintField("onUpdate", actionOf),
  confdeltype: constraintField("onDelete", actionOf),
  atttypmod: columnField("typmod"),
  attnotnull: columnField("notNull"),
  indisready: indexFlag("isready"),
  indisvalid: indexFlag("isvalid"),
  indislive: indexFlag("islive"),
  datistemplate: databaseField("isTemplate"),
  datallowconn: databaseField("allowsConnections"),
  datconnlimit: databaseField("connectionLimit"),
  datdba: databaseField("owner"),
}));

function nullInCatalog({ name }: Table, column: string): SqlError {
  return new SqlError(
    "23502",
    `null value in column "${column}" of relation "${name}" violates not-null constraint`,
  );
}

/** As in PostgreSQL, existing rows are not checked against the new definition. */
export function* changeCatalog(
  scope: Scope<CommandContext>,
  { table: name, columns, query }: Of<Definition, "changeCatalog">,
  params: Row,
): Task<Result> {
  const { backend, backend: { names, catalog } } = scope;
  const table = names.relation({ schema: "pg_catalog", name }) as Table;
  if (!names.rights.role.superuser) throw permissionDenied(table);
  const fields = columns.map((column) => catalog.field(table.columns[columnIndex(table, column)]!));
  const fixed = columns.find((column) => !UPDATES.has(column));
  if (fixed) throw unsupported(`changing column "${fixed}" of the system catalog ${name}`);
  if (columns.length === 0 && name !== "pg_enum") throw unsupported(`deleting from ${name}`);
  const compiled = new CompiledQuery(scope, analyzeQuery(scope, query));
  const rows = new Map(
    (yield* compiled.execute(params)).map((row) => [`${row[0]} ${row[1]}`, row]),
  );
  for (const row of rows.values()) {
    const [oid, key] = row as [number, string];
    if (columns.length === 0) removeLabel(backend, backend.catalog.get<Enum>(oid), key);
    fields.forEach((field, i) => {
      const value = assignValue(backend, row[i + 2]!, compiled.fields[i + 2]!.type, field);
      if (value === null) throw nullInCatalog(table, field.name);
      UPDATES.get(field.name)!(backend, oid, key, value);
    });
  }
  return { command: columns.length > 0 ? "UPDATE" : "DELETE", count: rows.size, rows: [] };
}

/** A row of `pg_description`. */
type Description = [oid: number, listedIn: number, columnNumber: number, comment: string];

function addComment(
  backend: CommandContext,
  [oid, listedIn, columnNumber, comment]: Description,
): void {
  const object = backend.objectAt(listedIn, oid);
  const column = object && isTable(object) ? object.columns[columnNumber - 1] : undefined;
  if (!object || !backend.catalog.find(object.oid) || columnNumber !== 0 && !column) {
    throw unsupported("a row of pg_description for anything but an object of your own");
  }
  if ((column ?? object).comment) {
    const constraint = "pg_description_o_c_o_index";
    throw new SqlError("23505", `duplicate key value violates unique constraint "${constraint}"`, {
      constraint,
      detail:
        `Key (objoid, classoid, objsubid)=(${oid}, ${listedIn}, ${columnNumber}) already exists.`,
    });
  }

  if (column) changeColumn(backend, object.oid, columnNumber - 1, { comment });
  else saveObject(backend, { ...object, comment }, "share update exclusive");
}

/** INSERT INTO `pg_description`, with which scripts comment on many objects at once. */
export function* insertComments(
  scope: Scope<CommandContext>,
  { columns, query }: Of<Definition, "insertComments">,
  params: Row,
): Task<Result> {
  const { backend, backend: { names, catalog } } = scope;
  const table = names.relation({ schema: "pg_catalog", name: "pg_description" }) as Table;
  if (!names.rights.role.superuser) throw permissionDenied(table);

  const targets = columns?.map((name) => columnIndex(table, name)) ?? [...table.columns.keys()];
  const compiled = new CompiledQuery(scope, analyzeQuery(scope, query));
  if (compiled.fields.length > targets.length) {
    throw new SqlError("42601", "INSERT has more expressions than target columns");
  }

  const rows = yield* compiled.execute(params);
  for (const row of rows) {
    const values = table.columns.map((column, index) => {
      const at = targets.indexOf(index);
      const value = row[at] ?? null;
      if (value === null) throw nullInCatalog(table, column.name);
      return assignValue(backend, value, compiled.fields[at]!.type, catalog.field(column));
    });
    addComment(backend, values as Description);
  }
  return { command: "INSERT", count: rows.length, rows: [] };
}
