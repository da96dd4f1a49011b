// Building rows and arrays, and reading and replacing their parts.
import { isTable } from "../catalog/objects.ts";
import {
  arrayElement,
  arraySlice,
  arrayWithElement,
  arrayWithSlice,
  type Implementation,
  jsonbAssign,
  jsonbSubscript,
  stackArrays,
} from "../functions/mod.ts";
import { baseType, call, type Expr, isArrayType } from "../plan/expr.ts";
import { SqlError, unsupported } from "../sql_error.ts";
import { hstoreAssign } from "../functions/extensions/hstore.ts";
import type { Expression, Indirection, Subscript } from "../syntax/ast.ts";
import { quoteIdentifier } from "../syntax/quote.ts";
import * as t from "../types/mod.ts";
import { coerce, coerceToColumn, isRow, resolveUnknown, tryCoerce, unify } from "./coercion.ts";
import { type NamedExpr, type Scope, visibleNames } from "./scope.ts";
import { checkDimensions } from "../types/array_literal.ts";

/** Values are passed as arguments of a JavaScript call, so long lists are built in chunks. */
const CHUNK_LENGTH = 4096;

export function arrayTypeOf(element: t.Type): t.Type {
  if (element.arrayOid) return t.arrayOf(element);
  throw new SqlError("42704", `could not find array type for data type ${element.sqlName}`);
}

/** An empty array needs a scope, which names its type. */
export function arrayFrom(items: readonly Expr[], itemType: t.Type, scope?: Scope): Expr {
  const isNested = isArrayType(itemType);
  const type = isNested ? itemType : arrayTypeOf(itemType);
  if (items.length > CHUNK_LENGTH && !isNested) {
    const halves = [items.slice(0, items.length >> 1), items.slice(items.length >> 1)].map((half) =>
      arrayFrom(half, itemType)
    );
    return call(type, halves, {
      id: "||",
      strict: true,
      run: (a, b) => new t.SqlArray(a.values.concat(b.values)),
      print: ([a, b]) => `(${a} || ${b})`,
    });
  }
  const run: Implementation = isNested
    ? (...arrays) => stackArrays(arrays)
    : (...values) => new t.SqlArray(values);
  return call(type, items, {
    id: "array",
    strict: false,
    run,
    print: (texts) =>
      texts.length > 0
        ? `ARRAY[${texts.join(", ")}]`
        : `ARRAY[]::${scope?.backend.names.printType(type)}`,
  });
}

/** Makes an array of the items within one pair of brackets. */
type ArrayBuilder = (items: Expr[], position: number) => Expr;

function castingBuilder(scope: Scope, target: t.Type): ArrayBuilder {
  return (items) => {
    const isInnermost = items.every(({ type }) => type.base || !type.element);
    const type = isInnermost ? target.element! : target;
    return arrayFrom(items.map((item) => coerce(scope, item, type, "explicit")), type, scope);
  };
}

function inferringBuilder(scope: Scope): ArrayBuilder {
  return (items, position) => {
    const common = items.length > 0 && unify(scope, items, "ARRAY");
    // Domains over arrays may have an array type in common, but add no dimension.
    if (common && (!isArrayType(common.type) || items.some(({ type }) => isArrayType(type)))) {
      return { ...arrayFrom(common.args, common.type), typmod: common.typmod };
    }
    throw common
      ? new SqlError("42704", `could not find array type for data type ${common.type.sqlName}`, {
        position,
      })
      : new SqlError("42P18", "cannot determine type of empty array", {
        position,
        hint: "Give the array a type, as in ARRAY[]::text[].",
      });
  };
}

/** `ARRAY[…]`, with the type that it is cast to, if any. One builder is folded over all its brackets. */
export function analyzeArray(
  scope: Scope,
  nodes: Expression[],
  position: number,
  target?: t.Type,
): Expr {
  const build = target && isArrayType(target)
    ? castingBuilder(scope, target)
    : inferringBuilder(scope);
  const fold = (node: Expression): Expr =>
    node.kind === "array" ? build(node.args.map(fold), node.pos) : scope.analyzeExpr(node);
  return build(nodes.map(fold), position);
}

function fieldIndex({ type, pos: position }: Expr, name: string): number {
  const index = type.fields?.findIndex((field) => field.name === name) ?? -1;
  if (index >= 0) return index;
  if (!isRow(type)) {
    throw new SqlError(
      "42809",
      `column notation .${name} applied to type ${type.sqlName}, which is not a composite type`,
      { position },
    );
  }
  throw new SqlError(
    "42703",
    type.oid === t.record.oid
      ? `could not identify column "${name}" in record data type`
      : `column "${name}" not found in data type ${type.sqlName}`,
    { position },
  );
}

export function selectField(row: Expr, name: string, index = fieldIndex(row, name)): Expr {
  const { type, typmod } = row.type.fields![index]!;
  const run = (value: t.SqlRow) => {
    if (value.fields[index]?.type.oid === type.oid) return value.values[index]!;
    throw new SqlError(
      "42804",
      `attribute ${index + 1} of type ${row.type.sqlName} has wrong type`,
    );
  };
  return {
    ...call(type, [row], {
      id: `field ${index}`,
      strict: true,
      run,
      print: ([text]) => `(${text}).${quoteIdentifier(name)}`,
    }),
    typmod,
  };
}

export function expandFields(row: Expr): NamedExpr[] {
  if (!row.type.fields) {
    throw new SqlError(
      "42809",
      isRow(row.type)
        ? "record type has not been registered"
        : `type ${row.type.sqlName} is not composite`,
    );
  }
  return row.type.fields.map(({ name }, i) => ({ name, expr: selectField(row, name, i) }));
}

/** Subscripts of one container. `read` takes it and the keys; `write` takes it, the keys and a value. */
interface Access {
  type: t.Type;
  keys: Expr[];
  read: Implementation;
  write: Implementation;
}

function jsonbAccess(scope: Scope, subscripts: Subscript[]): Access {
  const keys = subscripts.map(({ slice, lower, upper }) => {
    if (slice) {
      throw new SqlError("42804", "jsonb subscript does not support slices", {
        position: (upper ?? lower)?.pos,
      });
    }
    const key = resolveUnknown(scope, scope.analyzeExpr(upper!));
    const typed = tryCoerce(scope, key, t.int4, "implicit") ??
      tryCoerce(scope, key, t.text, "implicit");
    if (typed) return typed;
    throw new SqlError("42804", `subscript type ${key.type.sqlName} is not supported`, {
      position: key.pos,
      hint: "Index jsonb with a text key or an integer position.",
    });
  });
  return { type: t.jsonb, keys, read: jsonbSubscript, write: jsonbAssign };
}

function access(scope: Scope, container: Expr, subscripts: Subscript[]): Access {
  const type = baseType(container.type);
  if (type === t.jsonb) return jsonbAccess(scope, subscripts);
  if (type === t.hstore) {
    if (subscripts.length > 1 || subscripts[0]!.slice) {
      throw new SqlError("0A000", "hstore allows only one subscript", { position: container.pos });
    }
    return {
      type: t.text,
      keys: [coerce(scope, scope.analyzeExpr(subscripts[0]!.upper!), t.text, "assignment")],
      read: (pairs, [key]) => pairs.get(key) ?? null,
      write: (pairs, [key], value) => hstoreAssign(pairs, key, value),
    };
  }
  if (type === t.point && !subscripts.some(({ slice }) => slice)) {
    const isElement = subscripts.length === 1;
    return {
      type: t.float8,
      keys: subscripts.map(({ upper }) =>
        coerce(scope, scope.analyzeExpr(upper!), t.int4, "assignment")
      ),
      read: (point, [at]) => isElement ? point[at] ?? null : null,
      write: (point, [at], value) => {
        if (point === null || value === null) return point;
        if (!isElement) throw new SqlError("2202E", "wrong number of array subscripts");
        if (at === 0 || at === 1) return point.with(at, value);
        throw new SqlError("2202E", "array subscript out of range");
      },
    };
  }
  if (type.category === "G") throw unsupported(`subscripting type ${type.sqlName}`, container.pos);
  if (!type.element) {
    throw new SqlError(
      "42804",
      `cannot subscript type ${type.sqlName} because it does not support subscripting`,
      { position: container.pos },
    );
  }
  if (!scope.stored) checkDimensions(subscripts.length);
  const nodes = subscripts.flatMap(({ lower, upper }) => [lower, upper]).filter((node) =>
    node !== undefined
  );
  const keys = nodes.map((node) => {
    const key = tryCoerce(scope, scope.analyzeExpr(node), t.int4, "assignment");
    if (key) return key;
    throw new SqlError("42804", "array subscript must have type integer", { position: node.pos });
  });
  if (!subscripts.some(({ slice }) => slice)) {
    return { type: type.element, keys, read: arrayElement, write: arrayWithElement };
  }
  const bounds = (values: number[]) =>
    [
      subscripts.map(({ slice, lower }) => slice ? lower && values[nodes.indexOf(lower)] : 1),
      subscripts.map(({ upper }) => upper && values[nodes.indexOf(upper)]),
    ] as const;
  return {
    type: t.arrayOf(type.element),
    keys,
    read: (array, values) => arraySlice(array, ...bounds(values)),
    write: (array, values, source) =>
      source === null ? array : arrayWithSlice(array, ...bounds(values), source),
  };
}

/** A `name` can be subscripted as an array of `"char"` that starts at 0. */
function charactersOf(name: Expr): Expr {
  const run = (text: string) => new t.SqlArray(text.split(""), [text.length], [0]);
  return call(t.arrayOf(t.char), [name], {
    id: "characters",
    strict: true,
    run,
    print: ([text]) => text!,
  });
}

/** The name that a field has now. Stored SQL depends on the fields of named types by number. */
function currentField(scope: Scope, { type }: Expr, name: string): string {
  const table = type.fields && (scope.stored ?? scope.recording) &&
    scope.backend.catalog.typeOwner(baseType(type).oid);
  if (!table || !isTable(table)) return name;
  const index = visibleNames(scope, table).indexOf(name);
  if (index >= 0) scope.recording?.uses.push([table.oid, index]);
  return table.columns[index]?.name ?? name;
}

export function hasField(scope: Scope, container: Expr, name: string): boolean {
  const current = currentField(scope, container, name);
  return container.type.fields?.some((field) => field.name === current) ?? false;
}

/** `(row).*`, without the fields that are newer than stored SQL. */
export function expandKnownFields(scope: Scope, row: Expr): NamedExpr[] {
  const table = row.type.fields && scope.backend.catalog.typeOwner(baseType(row.type).oid);
  if (!table || !isTable(table)) return expandFields(row);
  return visibleNames(scope, table).filter(Boolean).map((name) => ({
    name,
    expr: selectPart(scope, row, name),
  }));
}

export function selectPart(scope: Scope, container: Expr, step: Indirection): Expr {
  if (typeof step === "string") {
    const name = currentField(scope, container, step);
    const isWholeRow = container.kind === "call" && container.id === "whole row";
    return isWholeRow ? container.args[fieldIndex(container, name)]! : selectField(container, name);
  }
  if (container.type === t.name) return selectPart(scope, charactersOf(container), step);
  const { type, keys, read } = access(scope, container, step);
  const id = step.map(({ slice, lower, upper }) =>
    `[${lower ? "?" : ""}${slice ? ":" : ""}${upper ? "?" : ""}]`
  ).join("");
  const print = ([text, ...rest]: string[]) =>
    (container.kind === "slot" ? text : `(${text})`) + id.replaceAll("?", () => rest.shift()!);
  return {
    ...call(type, [container, ...keys], {
      id,
      print,
      strict: true,
      run: (value, ...values) => read(value, values),
    }),
    typmod: container.typmod,
  };
}

/** The value of `target` after `value` has been assigned to the part of `old` that `path` leads to. */
export function assignPart(
  scope: Scope,
  target: t.Field,
  old: Expr,
  [step, ...rest]: Indirection[],
  value: Expr,
): Expr {
  // A domain is checked once, after the last assignment to a part of its value.
  if (old.kind === "call" && old.cast && old.type.base) old = old.args[0]!;
  if (step === undefined) return coerceToColumn(scope, value, target);
  const part = selectPart(scope, old, step);
  const replacement = assignPart(
    scope,
    { name: target.name, type: part.type, typmod: part.typmod ?? -1 },
    part,
    rest,
    value,
  );
  const build = (keys: Expr[], run: Implementation) =>
    coerceToColumn(
      scope,
      call(baseType(old.type), [old, replacement, ...keys], {
        id: "assign",
        strict: false,
        run,
        print: (texts) => texts[1]!,
      }),
      target,
    );
  if (typeof step === "string") {
    const fields = old.type.fields!;
    const index = fieldIndex(old, currentField(scope, old, step));
    return build(
      [],
      (row, field) =>
        new t.SqlRow(fields, fields.map((_, i) => i === index ? field : row?.values[i] ?? null)),
    );
  }
  const { keys, write } = access(scope, old, step);
  return build(keys, (container, element, ...values) => {
    if (values.includes(null)) {
      throw new SqlError(
        "22004",
        `${
          old.type.element || baseType(old.type).category === "G"
            ? "array"
            : baseType(old.type).name
        } subscript in assignment must not be null`,
      );
    }
    return write(container, values, element);
  });
}
