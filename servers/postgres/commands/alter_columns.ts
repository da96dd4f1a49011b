import { NULL, tryCoerce } from "../analyzer/coercion.ts";
import { tableEntry } from "../analyzer/columns.ts";
import { analyzeExpr } from "../analyzer/expressions.ts";
import { columnDefault, rootScope, storedExpr } from "../analyzer/stored.ts";
import { Catalog } from "../catalog/catalog.ts";
import type { CatalogContext } from "../catalog/context.ts";
import { dependentsOf, describePart } from "../catalog/dependencies.ts";
import {
  type Column,
  FIRST_USER_OID,
  type Index,
  isRoutine,
  type Sequence,
  type Table,
} from "../catalog/objects.ts";
import { identityColumns } from "../catalog/publications.ts";
import { rowFunction } from "../executor/compiler.ts";
import { tableWriter } from "../executor/table_writer.ts";
import { constant, type Expr } from "../plan/expr.ts";
import { isVolatile } from "../plan/plan.ts";
import type { Row } from "../plan/rows.ts";
import { SqlError } from "../sql_error.ts";
import { neutralContext } from "../state/neutral_context.ts";
import type { Task } from "../state/wait.ts";
import { withValue } from "../storage/lazy_row.ts";
import { heapOf, type Snapshot } from "../storage/versions.ts";
import type { Expression, Of } from "../syntax/ast.ts";
import { quoteIdentifier } from "../syntax/quote.ts";
import type { Alteration, ColumnChange } from "../syntax/statement_ast.ts";
import type { Type } from "../types/mod.ts";
import { changeColumn, requireTypeUsage, rowsOf, saveObject, skipping } from "./catalog_changes.ts";
import { addConstraints, primaryKeyOf, validateForeignKey } from "./constraints.ts";
import type { CommandContext } from "./context.ts";
import { changedColumnOptions } from "./foreign_options.ts";
import { dropObjects } from "./drop.ts";
import { refuseIfStored } from "./held_types.ts";
import { changedOptions } from "./options.ts";
import { typedDefault } from "./retyping.ts";
import { alterSequence } from "./sequences.ts";
import {
  addOwnedSequence,
  appendColumns,
  checkColumns,
  checkToastable,
  replaceRows,
  reshapeStored,
  rewriteEmptyTable,
  rewriteRows,
  storeColumnDefault,
  storeGeneration,
} from "./tables.ts";
import { checkVirtualType } from "./generated_columns.ts";
import { checkCollation } from "../analyzer/collations.ts";
import { indexColumnNames } from "../deparser/definitions.ts";

export function duplicateColumn(table: Table, name: string): SqlError | undefined {
  if (table.columns.some((column) => column.name === name)) {
    return new SqlError("42701", `column "${name}" of relation "${table.name}" already exists`);
  }
}

/** As in PostgreSQL, a new column of such a domain has each row checked. */
function hasConstraints({ catalog }: CatalogContext, type: Type): boolean {
  for (let domain = type; domain.base; domain = domain.base) {
    const definition = catalog.find(domain.oid);
    if (definition?.kind !== "domain" || definition.value.notNull) return true;
    if (catalog.children(domain.oid, "constraint").length > 0) return true;
  }
  return false;
}

/** Whether the text of a value can always be read again. `rewriteValues()` does not look into ranges. */
function hasStableText(type: Type): boolean {
  const inner = type.base ?? type.element;
  if (inner) return hasStableText(inner);
  if (type.fields) return type.fields.every((field) => hasStableText(field.type));
  return type.subtype ? type.subtype.oid < FIRST_USER_OID : true;
}

/** Records the value of a new last column for all stored rows, unless it has to be written to each. */
function recordMissing(backend: CommandContext, table: Table, initial: Expr): boolean {
  const column = table.columns.at(-1)!, type = backend.catalog.type(column.type);
  if (column.generated || hasConstraints(backend, type) || isVolatile(initial)) return false;
  const value = rowFunction(rootScope(backend), [], [initial])([])[0]!;
  if (value === null ? column.notNull : !hasStableText(type)) return false;
  const text = value === null ? null : type.format(value, neutralContext(backend));
  const missing = { ...table.missing, [table.columns.length - 1]: text };
  saveObject(backend, { ...table, missing });
  return true;
}

const MAX_STATISTICS_TARGET = 10_000;

export function statisticsTarget(backend: CommandContext, target: number): number {
  if (target <= MAX_STATISTICS_TARGET) return target;
  backend.notice("WARNING", "22023", `lowering statistics target to ${MAX_STATISTICS_TARGET}`);
  return MAX_STATISTICS_TARGET;
}

/** Sets the statistics target of an index's column, which is given by name or by its number from 1. */
export function setKeyStatistics(
  backend: CommandContext,
  index: Index,
  column: string | number,
  target: number,
): void {
  const statistics = statisticsTarget(backend, target);
  const found = indexColumnNames(backend, index).map((name, at) => ({
    name,
    number: at + 1,
    key: index.keys[at],
  }))
    .find(({ name, number }) => column === name || column === number);

  if (typeof found?.key?.source === "object") {
    const keys = index.keys.map((key) => key === found.key ? { ...key, statistics } : key);
    saveObject(backend, { ...index, keys });
  } else if (found) {
    throw new SqlError(
      "0A000",
      `cannot alter statistics on ${
        found.key ? "non-expression" : "included"
      } column "${found.name}" of index "${index.name}"`,
      { hint: found.key && "Set the target on the table's column." },
    );
  } else {
    const written = typeof column === "number" ? `number ${column}` : `"${column}"`;
    throw new SqlError("42703", `column ${written} of relation "${index.name}" does not exist`);
  }
}

function isNullConstant(node: Expression): boolean {
  if (node.kind === "cast") return isNullConstant(node.arg);
  return node.kind === "literal" && node.type === "null";
}

export function* addColumn(
  backend: CommandContext,
  old: Table,
  { column, ifNotExists }: Of<Alteration, "addColumn">,
): Task {
  const error = duplicateColumn(old, column.name);
  if (error && ifNotExists) return skipping(backend, error.code, error.message);
  if (error) throw error;
  const hasValue = column.default && !isNullConstant(column.default.node);
  if (hasValue || column.generated || column.identity) refuseIfStored(backend, old);
  const before = backend.catalog;
  appendColumns(backend, old, [column]);
  reshapeStored(backend, before, old.oid);
  const [table, scope] = [backend.catalog.get(old.oid), rootScope(backend)];
  const initial = columnDefault(scope, table, old.columns.length);
  if (!backend.transaction.latest(heapOf(table.oid))) rewriteEmptyTable(backend, table.oid);
  else if (!recordMissing(backend, table, initial)) {
    const compute = rowFunction(scope, [], [initial]), { generate } = tableWriter(backend, table);
    const fill = (values: Row) => generate(withValue(values, -1, compute([])[0]!));
    yield* rewriteRows(backend, table.oid, fill);
  }
  yield* addConstraints(backend, table.oid, column.constraints);
}

function identitySequence({ catalog }: CatalogContext, table: Table, index: number): Sequence {
  return catalog.children(table.oid, "sequence").find(({ column }) => column === index)!;
}

function checkRetypable({ catalog, names }: CatalogContext, table: Table, index: number): void {
  for (const { part } of dependentsOf(catalog, [table.oid, index])) {
    const { kind } = catalog.find(part[0])!;
    const use = isRoutine(catalog.get(part[0]))
      ? "by a function or procedure"
      : kind === "rule" || kind.endsWith("view")
      ? "by a view or rule"
      : kind === "trigger" || kind === "policy"
      ? `in a ${kind} definition`
      : table.kind === "composite" && "in an expression";
    if (kind === "table") {
      const [used, user] = [index, part[1]!].map((i) => table.columns[i]?.name);
      throw new SqlError("0A000", "cannot alter type of a column used by a generated column", {
        detail: `"${user}" is generated from "${used}".`,
      });
    }
    if (use) {
      throw new SqlError("0A000", `cannot alter type of a column used ${use}`, {
        detail: `${kind.endsWith("view") ? "rule _RETURN on " : ""}${
          describePart(names, part)
        } depends on column "${table.columns[index]!.name}"`,
      });
    }
  }
}

/** USING sees the columns and rows of `original`, before the other parts of its statement. */
export type TypeChange = Of<ColumnChange, "type"> & { original?: Snapshot };

function* changeType(
  backend: CommandContext,
  table: Table,
  index: number,
  change: TypeChange,
): Task {
  const { original } = change;
  const before = original && Catalog.of(original, backend.catalog.builtins).get(table.oid);
  const column = table.columns[index]!;
  const root = rootScope(backend);
  const { entry, slots } = tableEntry(root, before ?? table);
  const scope = root.with({
    entries: [entry],
    standalone: "transform expression",
    clause: "transform expressions",
  });
  const { type, typmod } = scope.type(change.type);
  requireTypeUsage(backend, [type.oid]);
  const collation = change.collation && checkCollation(backend, change.collation, type);
  checkVirtualType(column, type);
  const problem = `column "${column.name}" cannot be cast automatically to type ${type.sqlName}`;
  const value = tryCoerce(
    scope,
    change.using
      ? analyzeExpr(scope, change.using)
      : table.kind === "composite"
      ? NULL
      : slots[index]!,
    type,
    "assignment",
    typmod,
  );
  if (!value && change.using) {
    throw new SqlError("42804", `result of USING clause for ${problem}`, {
      hint: "Convert the values with a cast.",
    });
  }
  if (!value) {
    throw new SqlError("42804", problem, {
      hint: 'Say how to convert the values, as in "USING ' +
        `${quoteIdentifier(column.name)}::${backend.names.printType(type, typmod)}".`,
    });
  }
  const kept = typedDefault(backend, column);
  const given = kept && !column.generated && storedExpr(scope, kept).type;
  if (given && !tryCoerce(scope, constant(given, null), type, "assignment")) {
    throw new SqlError("42804", `default for ${problem}`);
  }
  checkRetypable(backend, table, index);
  refuseIfStored(backend, table);
  if (column.generated && change.using) {
    throw new SqlError("42611", "cannot specify USING when altering type of generated column", {
      detail: `The value of "${column.name}" is computed from other columns.`,
    });
  }
  const convert = rowFunction(scope, slots, [value]);
  const originals = original && rowsOf(backend, before!, undefined, original);
  const rows = rowsOf(
    backend,
    table.oid,
    (row) => withValue(row, index, convert(originals?.next().value ?? row)[0]!),
  );
  checkColumns(
    backend,
    changeColumn(backend, table.oid, index, {
      type: type.oid,
      typmod,
      dimensions: change.type.dimensions,
      collation,
      default: kept,
      storage: undefined,
      compression: undefined,
    }),
  );
  if (column.identity) {
    alterSequence(backend, identitySequence(backend, table, index), { type: change.type });
  }
  yield* replaceRows(backend, table.oid, rows);
  yield* revalidateForeignKeys(backend, table, index);
}

function* changeExpression(
  backend: CommandContext,
  table: Table,
  index: number,
  { expr }: Of<ColumnChange, "expression">,
): Task {
  const { name, generated } = table.columns[index]!;
  if (!generated) {
    throw new SqlError(
      "55000",
      `column "${name}" of relation "${table.name}" is not a generated column`,
    );
  }
  const changed = changeColumn(backend, table.oid, index, {
    default: storeGeneration(backend, table, index, expr),
  });
  yield* rewriteRows(backend, table.oid, tableWriter(backend, changed).generate);
  yield* revalidateForeignKeys(backend, table, index);
}

function* revalidateForeignKeys(backend: CommandContext, table: Table, index: number): Task {
  for (const { part } of dependentsOf(backend.catalog, [table.oid, index])) {
    const object = backend.catalog.find(part[0])!;
    if (object.kind === "constraint" && object.type === "foreign") {
      yield* validateForeignKey(backend, object);
    }
  }
}

/** Checks a change and returns the attributes that it sets. */
function changedAttributes(
  backend: CommandContext,
  table: Table,
  index: number,
  change: Exclude<ColumnChange, { kind: "type" | "expression" }>,
): Partial<Column> | undefined {
  const column = table.columns[index]!;
  const refuse = (problem: string, code = "55000") => {
    const message = `column "${column.name}" of relation "${table.name}" ${problem}`;
    if ("ifExists" in change && change.ifExists) return skipping(backend, "00000", message);
    throw new SqlError(code, message);
  };
  switch (change.kind) {
    case "default":
      if (column.identity || column.generated) {
        refuse(`is ${column.identity ? "an identity" : "a generated"} column`, "42601");
      }
      return { default: change.expr && storeColumnDefault(backend, column, change.expr) };
    case "options":
      return { options: changedOptions(backend.version, "column", change.options, column.options) };
    case "foreignOptions":
      return { foreignOptions: changedColumnOptions(backend, table, column, change.changes) };
    case "hints":
      checkToastable(backend.catalog.type(column.type), change.hints);
      if (change.hints.statistics === undefined) return change.hints;
      return { statistics: statisticsTarget(backend, change.hints.statistics) };
    case "notNull":
      if (!change.notNull && column.identity) refuse("is an identity column", "42601");
      if (!change.notNull && primaryKeyOf(backend, table)?.columns.includes(index)) {
        throw new SqlError("42P16", `column "${column.name}" is in a primary key`);
      }
      if (
        !change.notNull && typeof table.replicaIdentity === "number" &&
        identityColumns(backend.catalog, table)?.includes(index)
      ) throw new SqlError("42P16", `column "${column.name}" is in index used as replica identity`);
      return {
        notNull: change.notNull,
        notNullTraits: change.notNull && column.notNullTraits
          ? { ...column.notNullTraits, notValid: false }
          : undefined,
      };
    case "addIdentity":
      if (!column.notNull) refuse("must be declared NOT NULL before identity can be added");
      if (column.identity || column.default) {
        refuse(column.identity ? "is already an identity column" : "already has a default value");
      }
      addOwnedSequence(backend, table, index, change.options);
      return { identity: change.identity };
    case "setIdentity":
      if (!column.identity) refuse("is not an identity column");
      alterSequence(backend, identitySequence(backend, table, index), change.options);
      return { identity: change.identity ?? column.identity };
    case "dropIdentity":
      if (!column.identity) return refuse("is not an identity column");
      dropObjects(backend, [[identitySequence(backend, table, index).oid]], false);
      return { identity: undefined };
    case "dropExpression":
      if (column.virtual) {
        throw new SqlError(
          "0A000",
          "ALTER TABLE / DROP EXPRESSION is not supported for virtual generated columns",
          {
            detail:
              `In "${table.name}", "${column.name}" is computed when it is read, and is not ` +
              "stored.",
          },
        );
      }
      return column.generated
        ? { generated: false, default: undefined }
        : refuse(`is not a ${backend.version < 18 ? "stored " : ""}generated column`);
  }
}

export function* alterColumn(
  backend: CommandContext,
  table: Table,
  index: number,
  change: ColumnChange,
): Task {
  if (change.kind === "type") return yield* changeType(backend, table, index, change);
  if (change.kind === "expression") return yield* changeExpression(backend, table, index, change);
  changeColumn(backend, table.oid, index, changedAttributes(backend, table, index, change) ?? {});
}
