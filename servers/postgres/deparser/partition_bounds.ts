// The bounds of partitions as conditions.
import { type BoundValue, parentsOf, type PartitionBound } from "../catalog/inheritance.ts";
import type { Table } from "../catalog/objects.ts";
import type { ExecutorContext } from "../executor/context.ts";
import { partitionMap, readBound } from "../executor/partitions.ts";
import { constant, type Expr } from "../plan/expr.ts";
import { printExpr } from "../plan/print.ts";
import { arrayOf, SqlArray } from "../types/mod.ts";
import { varchar } from "../types/text.ts";

function joined(operator: "AND" | "OR", parts: string[]): string {
  return parts.length === 1 ? parts[0]! : `(${parts.join(` ${operator} `)})`;
}

/** The keys of a partitioned table, as text. With `isFolded`, a list is one constant. */
class KeyPrinter {
  constructor(
    readonly backend: ExecutorContext,
    readonly keys: Expr[],
    readonly isFolded: boolean,
  ) {}

  get notNull(): string[] {
    return this.keys.map((key) => `(${printExpr(key, this.backend)} IS NOT NULL)`);
  }

  compare(at: number, operator: string, text: string): string {
    return `(${this.#operand(at)} ${operator} ${this.#value(at, text)})`;
  }

  /** The parts of the condition that the key is one of the values. */
  list(values: BoundValue[]): string[] {
    const texts = values.filter((value) => typeof value === "string");
    const type = arrayOf(this.keys[0]!.type);
    const array = new SqlArray(texts.map((text) => readBound(this.backend, type.element!, text)));
    const items = this.isFolded
      ? printExpr(constant(type, array), this.backend)
      : `ARRAY[${texts.map((text) => this.#value(0, text)).join(", ")}]`;
    const tests = texts.length > 1
      ? [`(${this.#operand(0)} = ANY (${items}))`]
      : texts.map((text) => this.compare(0, "=", text));
    if (!values.includes(null)) return [...this.notNull, ...tests];
    return [joined("OR", [`(${printExpr(this.keys[0]!, this.backend)} IS NULL)`, ...tests])];
  }

  /** The parts of the condition that a key without NULLs is within a range. */
  range(from: BoundValue[], to: BoundValue[]): string[] {
    const shared = from.findIndex((value, i) => typeof value !== "string" || value !== to[i]);
    const equal = from.slice(0, shared).map((value, i) => this.compare(i, "=", value as string));
    return [...equal, ...this.#limit(from, shared, ">"), ...this.#limit(to, shared, "<")];
  }

  /** One arm for each key, in which the keys before it are equal. */
  #limit(bound: BoundValue[], start: number, operator: "<" | ">"): string[] {
    const arms: string[] = [];
    for (let at = start; typeof bound[at] === "string"; at++) {
      const isInclusive = operator === "<" ? bound[at + 1] === 1 : (bound[at + 1] ?? -1) === -1;
      const equal = bound.slice(start, at).map((value, i) =>
        this.compare(start + i, "=", value as string)
      );
      arms.push(
        joined("AND", [
          ...equal,
          this.compare(at, operator + (isInclusive ? "=" : ""), bound[at] as string),
        ]),
      );
    }
    return arms.length > 0 ? [joined("OR", arms)] : [];
  }

  #operand(at: number): string {
    const text = printExpr(this.keys[at]!, this.backend);
    return this.keys[at]!.type.oid === varchar.oid ? `(${text})::text` : text;
  }

  #value(at: number, text: string): string {
    const { type, typmod } = this.keys[at]!;
    return printExpr(
      { ...constant(type, readBound(this.backend, type, text)), typmod },
      this.backend,
    );
  }
}

/** The parts of the condition that a partition's own bound sets. */
function boundConditions(
  backend: ExecutorContext,
  parent: Table,
  bound: PartitionBound,
  isFolded: boolean,
): string[] {
  const { keys, partitions } = partitionMap(backend, parent);
  const printer = new KeyPrinter(backend, keys, isFolded);
  if (bound.kind === "hash") {
    const names = keys.map((key) => printExpr(key, backend)).join(", ");
    return [
      `satisfies_hash_partition('${parent.oid}'::oid, ${bound.modulus}, ${bound.remainder}, ${names})`,
    ];
  }
  if (bound.kind === "list") return printer.list(bound.values);
  if (bound.kind === "range") return [...printer.notNull, ...printer.range(bound.from, bound.to)];

  const others = partitions.map(({ table }) => table.bound!);
  const values = others.flatMap((other) => other.kind === "list" ? other.values : []);
  const ranges = others.flatMap((other) =>
    other.kind === "range"
      ? joined("AND", printer.range(other.from, other.to)).replace(/^\(\)$/, "true")
      : []
  );
  if (values.length + ranges.length === 0) return [];
  return [
    `(NOT ${
      joined("AND", ranges[0] ? [...printer.notNull, joined("OR", ranges)] : printer.list(values))
    })`,
  ];
}

function conditionsOf(backend: ExecutorContext, table: Table, isFolded: boolean): string[] {
  if (!table.bound) return [];
  const parent = parentsOf(backend.catalog, table)[0]!;
  return [
    ...conditionsOf(backend, parent, isFolded),
    ...boundConditions(backend, parent, table.bound, isFolded),
  ];
}

export function partitionConstraint(
  backend: ExecutorContext,
  table: Table,
  isFolded = false,
): string | undefined {
  const conditions = conditionsOf(backend, table, isFolded);
  return conditions.length > 0 ? joined("AND", conditions) : undefined;
}
