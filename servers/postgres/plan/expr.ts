// Typed expressions. Every column of every plan node has a slot, unique in its statement, in one array
// of registers. A correlated reference is therefore just a slot that another node fills.
import type { Implementation } from "../functions/mod.ts";
import type { Expression, Of, Optional, Query } from "../syntax/ast.ts";
import { baseOf as baseType } from "../types/identity.ts";
import * as t from "../types/mod.ts";
import type { Plan } from "./plan.ts";

/** A computation from the values of its arguments: a function, an operator, a cast, a constructor. */
export type Operation =
  & {
    /** The same for operations that compute the same from the same arguments. */
    id: string;
    run: Implementation;
    strict: boolean;
    /** Writes it as SQL, given its arguments as SQL. */
    print(args: string[]): string;
  }
  & Optional<
    {
      volatility: "stable" | "volatile";
      operator: string;
      cast: "implicit" | "explicit";
      /** Whether a cast writes its argument as text, and reads that. */
      isThroughText: true;
      /** The OID of a user-defined function. */
      routine: number;
    }
  >;

export type Expr =
  & { type: t.Type; args: readonly Expr[] }
  & Optional<
    {
      typmod: number;
      pos: number;
      /** The node that it was written as, where it is analyzed to be printed. */
      syntax: Expression;
      /** For a condition of a policy, the number of policies that a row must have passed before. */
      policyLevel: number;
      /** Whether it repeats the operands of a neighbor, so that PostgreSQL has no cost for it. */
      isUncharged: true;
      /** For the last comparison of two rows, the number of fields whose cost it carries. */
      chargedFields: number;
      /** For an OR, whether it spells out a comparison of rows whose fields have stable calls. */
      comparesRows: true;
    }
  >
  & (
    | { kind: "const"; value: t.Value }
    | { kind: "slot"; slot: number; name: string }
      & Optional<{
        relation: string;
        /** The table and column index that the value comes from. */
        origin: readonly [number, number];
        /** The query level whose FROM clause provides it. */
        level: object;
        /** The expression that an enclosing `let` stores in it. */
        boundTo: Expr;
      }>
    | { kind: "param"; index: number }
    | { kind: "call" } & Operation
    // The arguments of `case` are conditions and results in turn, then the ELSE result.
    | { kind: "and" | "or" | "coalesce" | "case" }
    // Stores its first argument in a slot and evaluates the second.
    | { kind: "let"; slot: number }
    // Its one argument is evaluated for each row of the plan.
    | {
      kind: "subquery";
      mode: "exists" | "scalar" | "array" | "any" | "all";
      plan: Plan;
      source: Query;
      /** Whether PostgreSQL joins it to the rows of its filter, even if it reads none of them. */
      isSemiJoin?: boolean;
      /** Whether the planner uses it in several conditions, for which it runs once. */
      isShared?: boolean;
      /** For IN, the value that the other conditions of its query demand of both sides. */
      onlyMatch?: Expr | undefined;
    }
  );
export type Slot = Of<Expr, "slot">;

export function constant(type: t.Type, value: t.Value): Expr {
  return { kind: "const", type, value, args: [] };
}

export const TRUE = constant(t.bool, true);

export function call(type: t.Type, args: readonly Expr[], operation: Operation): Of<Expr, "call"> {
  return {
    kind: "call",
    type: t.deriveCollation(type, args),
    args,
    pos: args[0]?.pos,
    ...operation,
  };
}

/** The implementation of a cast that changes only the type. */
export function unchanged(value: t.Value): t.Value {
  return value;
}

export function junction(kind: "and" | "or", args: readonly Expr[]): Expr {
  return args.length === 1 ? args[0]! : { kind, type: t.bool, args, pos: args[0]?.pos };
}

export function conjuncts(expr: Expr | undefined): Expr[] {
  if (!expr) return [];
  return expr.kind === "and" ? expr.args.flatMap((arg) => conjuncts(partOf(expr, arg))) : [expr];
}

/** Gives a condition that comes from another the place of that one among policies. */
export function partOf({ policyLevel }: Expr, part: Expr): Expr {
  return policyLevel === undefined || part.policyLevel === policyLevel
    ? part
    : { ...part, policyLevel };
}

/** Replaces the outermost subexpressions for which `replace` returns one. */
export function rewrite(expr: Expr, replace: (expr: Expr) => Expr | undefined): Expr {
  return replace(expr) ??
    (expr.args.length === 0
      ? expr
      : { ...expr, args: expr.args.map((arg) => rewrite(arg, replace)) });
}

export function contains(expr: Expr, test: (expr: Expr) => boolean): boolean {
  return test(expr) || expr.args.some((arg) => contains(arg, test));
}

export function hasSubquery(expr: Expr): boolean {
  return contains(expr, ({ kind }) => kind === "subquery");
}

/** Compares syntax trees or values by structure, ignoring positions. */
export function sameStructure(a: unknown, b: unknown): boolean {
  if (Object.is(a, b)) return true;
  if (!(a instanceof Object && b instanceof Object)) return false;
  if (a instanceof Map && b instanceof Map) return sameStructure([...a], [...b]);
  return Object.keys({ ...a, ...b }).every((key) =>
    key === "pos" || sameStructure(Reflect.get(a, key), Reflect.get(b, key))
  );
}

function identity(expr: Expr): unknown {
  switch (expr.kind) {
    case "const":
      return expr.value;
    case "slot":
      return expr.boundTo ? undefined : expr.slot;
    case "param":
      return expr.index;
    case "call":
      return expr.id;
    case "subquery":
      return [expr.mode, expr.source];
  }
}

export function sameExpr(a: Expr | undefined, b: Expr | undefined): boolean {
  if (a === b) return true;
  if (
    !a || !b || a.kind !== b.kind || a.type.oid !== b.type.oid ||
    !sameStructure(identity(a), identity(b))
  ) return false;
  return (a.kind === "subquery" && a.args[0]!.args.length === 0) || sameExprs(a.args, b.args);
}

export function sameExprs(a: readonly Expr[], b: readonly Expr[]): boolean {
  return a.length === b.length && a.every((expr, i) => sameExpr(expr, b[i]));
}

export { baseType };

const PLAIN_STRINGS = new Map<number, t.Type>(
  [t.text, t.varchar, t.name].map(({ oid }) => [oid, t.text]),
);

/** One type for all those whose values share their order and hash keys. */
export function familyOf(type: t.Type): t.Type {
  if (t.hasOwnOrder({ type })) return type;
  const base = baseType(type);
  if (base === t.int2 || base === t.int4 || base === t.oid) return t.int8;
  return PLAIN_STRINGS.get(base.oid) ?? base;
}

const NATIVELY_ORDERED = new Set<t.Type>([t.int8, t.date, t.timestamp, t.timestamptz]);

/** Whether JavaScript's own operators compare the values of a type correctly. */
export function isNativelyOrdered(type: t.Type): boolean {
  return NATIVELY_ORDERED.has(familyOf(type));
}

/** Removes casts that change neither a value nor its order. */
export function withoutRelabeling(expr: Expr): Expr {
  const isRelabeling = expr.kind === "call" && expr.run === unchanged &&
    familyOf(expr.type).oid === familyOf(expr.args[0]!.type).oid;
  return isRelabeling ? withoutRelabeling(expr.args[0]!) : expr;
}

const COMMUTATORS: Record<string, string> = {
  "=": "=",
  "<": ">",
  ">": "<",
  "<=": ">=",
  ">=": "<=",
};

/** A comparison that an index or a hash table can answer, in both directions; otherwise nothing. */
export function comparisons(expr: Expr): { left: Expr; operator: string; right: Expr }[] {
  const operator = expr.kind === "call" ? expr.operator : undefined;
  if (!operator || !COMMUTATORS[operator]) return [];
  const [left, right] = expr.args.map(withoutRelabeling) as [Expr, Expr];
  if (
    !left.type.compare || left.type === t.record ||
    familyOf(left.type).oid !== familyOf(right.type).oid
  ) return [];
  // An index has the order of its own column.
  if (operator !== "=" && [left, right].some(t.hasOwnOrder)) return [];
  return [{ left, operator, right }, { left: right, operator: COMMUTATORS[operator], right: left }];
}

/** Whether a type is an array proper, as opposed to a vector or a domain. */
export function isArrayType(type: t.Type): boolean {
  return type.element?.arrayOid === type.oid;
}
