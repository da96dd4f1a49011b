// The variables of a routine: how names find them, and which types they are declared with.
import { arrayTypeOf } from "../analyzer/constructors.ts";
import { checkCollation } from "../analyzer/collations.ts";
import { rootScope } from "../analyzer/stored.ts";
import { withCollation } from "../catalog/collations.ts";
import { columnIndex } from "../catalog/names.ts";
import { isTable } from "../catalog/objects.ts";
import { SqlError } from "../sql_error.ts";
import type { ColumnTarget, Indirection, Of } from "../syntax/ast.ts";
import { syntaxError, toName } from "../syntax/parser.ts";
import { withImplicitCollation } from "../types/collation.ts";
import * as t from "../types/mod.ts";
import type { TypeCollation } from "../types/type.ts";
import type { BoundCursor, Declaration, DeclaredType } from "./ast.ts";
import type { PlpgsqlContext } from "./context.ts";

/** A variable. One of type `record` takes on the fields of what is assigned to it. */
export interface Variable extends t.Field {
  label?: string | undefined;
  constant?: boolean;
  notNull?: boolean;
  cursor?: BoundCursor | undefined;
  /** For a parameter, its other name, such as `$1`. */
  number?: string;
  /** For an alias, the index of the variable that it stands for. */
  target?: number;
}

type Modified = Omit<t.Field, "name">;

/** The index of the innermost variable of a name, or -1. */
export function lookUp(variables: readonly Variable[], name: string, label?: string): number {
  for (let index = variables.length - 1; index >= 0; index--) {
    const one = variables[index]!;
    if ((one.name === name || one.number === name) && (label ?? one.label) === one.label) {
      return one.target ?? index;
    }
  }
  return -1;
}

/**
 * The variable of a target, which may start with the label of its block, and the path within it.
 */
export function locate(
  variables: readonly Variable[],
  { name, path }: Pick<ColumnTarget, "name" | "path">,
): [index: number, path: Indirection[]] {
  const index = typeof path[0] === "string" ? lookUp(variables, path[0], name) : -1;
  return index < 0 ? [lookUp(variables, name), path] : [index, path.slice(1)];
}

/** The variable with a name or with a label and a name, or -1. */
function lookUpQualified(variables: readonly Variable[], [name, ...path]: string[]): number {
  const [index, rest] = locate(variables, { name: name!, path });
  return rest.length === 0 ? index : -1;
}

/** Before version 17, PostgreSQL tries an unknown `name%TYPE` as the name of a type. */
function missingOriginal({ version }: PlpgsqlContext, error: SqlError): SqlError {
  return version >= 17 ? error : syntaxError('syntax error at or near "%"');
}

function copiedType(
  backend: PlpgsqlContext,
  variables: readonly Variable[],
  names: string[],
): Modified {
  const variable = variables[lookUpQualified(variables, names)];
  if (variable) return variable;
  if (names.length === 1) {
    throw missingOriginal(backend, new SqlError("42704", `variable "${names[0]}" does not exist`));
  }

  try {
    const table = backend.names.relation(toName(names.slice(0, -1)));
    if (!isTable(table)) throw new SqlError("42809", `"${table.name}" is not a table`);
    return backend.catalog.field(table.columns[columnIndex(table, names.at(-1)!)]!);
  } catch (error) {
    throw error instanceof SqlError ? missingOriginal(backend, error) : error;
  }
}

function rowType({ names, catalog }: PlpgsqlContext, path: string[]): Modified {
  const table = names.relation(toName(path));
  if (isTable(table)) return { type: catalog.rowType(table), typmod: -1 };
  throw new SqlError("42809", `relation "${table.name}" does not have a composite type`);
}

export function resolveType(
  backend: PlpgsqlContext,
  variables: readonly Variable[],
  declared: DeclaredType,
): Modified {
  if (declared.kind === "named") return rootScope(backend).type(declared.name);

  const { type, typmod } = declared.kind === "type"
    ? copiedType(backend, variables, declared.names)
    : rowType(backend, declared.names);
  return { type: declared.array && !type.element ? arrayTypeOf(type) : type, typmod };
}

export function aliasOf(
  variables: readonly Variable[],
  { name, original }: Of<Declaration, "alias">,
  label: string | undefined,
): Variable {
  const target = lookUpQualified(variables, original);
  if (target < 0) throw new SqlError("42704", `variable "${original.join(".")}" does not exist`);
  return { name, label, type: t.text, typmod: -1, target };
}

/** `label` is that of its block, and `collation` that of the call. */
export function variableOf(
  backend: PlpgsqlContext,
  variables: readonly Variable[],
  declaration: Of<Declaration, "variable">,
  label: string | undefined,
  collation?: TypeCollation,
): Variable {
  const { name, constant, notNull, cursor } = declaration;
  const { type: declared, typmod } = resolveType(backend, variables, declaration.type);

  const type = declaration.collation === undefined
    ? withImplicitCollation(declared, collation)
    : withCollation(backend, declared, checkCollation(backend, declaration.collation, declared));
  return { name, label, type, typmod, constant, notNull, cursor };
}
