// The keys and the bounds of partitions.
import { coerceToColumn, comparable } from "../analyzer/coercion.ts";
import { analyzeExpr } from "../analyzer/expressions.ts";
import { requireImmutable } from "../analyzer/immutability.ts";
import { located } from "../analyzer/scope.ts";
import { rootScope } from "../analyzer/stored.ts";
import {
  type BoundValue,
  childrenOf,
  type PartitionBound,
  type PartitionKey,
} from "../catalog/inheritance.ts";
import type { Table } from "../catalog/objects.ts";
import { rowFunction } from "../executor/compiler.ts";
import { isWithinBounds, leavesOf, partitionMap } from "../executor/partitions.ts";
import type { Expr } from "../plan/expr.ts";
import { freeReferences } from "../plan/plan.ts";
import { printExpr } from "../plan/print.ts";
import { SqlError } from "../sql_error.ts";
import { neutralContext } from "../state/neutral_context.ts";
import type { Task } from "../state/wait.ts";
import type { Expression } from "../syntax/ast.ts";
import type { Lineage } from "../syntax/partitions.ts";
import { withDefaultOrder } from "../types/collation.ts";
import { everyRow } from "./catalog_changes.ts";
import { rowScope } from "./constraints.ts";
import type { CommandContext } from "./context.ts";
import { keyHash } from "../executor/partition_hash.ts";
import { refuseDefaultClass } from "../catalog/default_classes.ts";

export function storeKey(
  backend: CommandContext,
  table: Table,
  { strategy, keys }: NonNullable<Lineage["partitionKey"]>,
): PartitionKey {
  if (strategy === "list" && keys.length > 1) {
    throw new SqlError("42P17", 'cannot use "list" partition strategy with more than one column');
  }
  const { defaultLocale, defaultOrder } = backend.names.shared;
  let isCollated = false;
  const storedKeys = keys.map(({ sql, node }) => {
    const [scope, stored] = rowScope(backend, table, sql, "partition key expression");
    const expr = comparable(scope, analyzeExpr(scope, node), "ordering");
    refuseDefaultClass(backend.catalog, expr.type, "a partition key");
    isCollated ||= withDefaultOrder(expr.type, defaultOrder) !== expr.type;
    if (strategy === "hash") keyHash(backend, expr.type);
    requireImmutable(
      backend,
      expr,
      "functions in partition key expression must be marked IMMUTABLE",
    );
    if (freeReferences(expr).length === 0) {
      throw new SqlError("42P17", "cannot use constant expression as partition key");
    }
    if (expr.type.category === "P") {
      throw new SqlError("42P16", `partition key has pseudo-type ${expr.type.sqlName}`);
    }
    const generated = freeReferences(expr).find(({ origin }) =>
      table.columns[origin![1]]!.generated
    );
    if (!generated) return stored;
    throw new SqlError("42P17", "cannot use generated column in partition key", {
      position: expr.pos,
      detail: `The value of "${generated.name}" is computed from other columns.`,
    });
  });
  return {
    strategy,
    keys: storedKeys,
    locale: isCollated && strategy !== "hash" ? defaultLocale : undefined,
  };
}

function boundValue(backend: CommandContext, key: Expr, node: Expression): string | null {
  const scope = rootScope(backend).with({
    standalone: "partition bound",
    clause: "partition bound",
  });
  const expr = coerceToColumn(scope, analyzeExpr(scope, node), {
    name: printExpr(key, backend),
    type: key.type,
    typmod: key.typmod ?? -1,
  });
  const [value = null] = rowFunction(scope, [], [expr])([]);
  return value === null ? null : key.type.format(value, neutralContext(backend));
}

function rangeEnd(
  backend: CommandContext,
  keys: Expr[],
  nodes: Expression[],
  clause: string,
): BoundValue[] {
  if (nodes.length !== keys.length) {
    throw new SqlError("42P16", `${clause} must specify exactly one value per partitioning column`);
  }
  const words = nodes.map((node) =>
    node.kind === "column"
      ? /^M(?:IN|AX)VALUE$/.exec(node.names.join().toUpperCase())?.[0]
      : undefined
  );
  return nodes.map((node, i) => {
    const before = words[i - 1];
    if (before && words[i] !== before) {
      throw new SqlError("42804", `every bound following ${before} must also be ${before}`, {
        position: node.pos,
      });
    }
    const value = words[i] ? words[i] === "MINVALUE" ? -1 : 1 : boundValue(backend, keys[i]!, node);
    if (value === null) throw new SqlError("42P17", "cannot specify NULL in range bound");
    return value;
  });
}

export function storeBound(
  backend: CommandContext,
  parent: Table,
  name: string,
  { pos, ...node }: NonNullable<Lineage["bound"]>,
): PartitionBound {
  const strategy = parent.partitionKey?.strategy;
  if (!strategy) throw new SqlError("42P17", `"${parent.name}" is not partitioned`);
  if (node.kind === "default" && strategy === "hash") {
    throw new SqlError("42P16", "a hash-partitioned table may not have a default partition");
  }
  if (node.kind === "hash" && node.remainder >= node.modulus) {
    throw new SqlError(
      "42P16",
      node.modulus
        ? "remainder for hash partition must be less than modulus"
        : "modulus for hash partition must be an integer value greater than zero",
    );
  }
  if (node.kind !== "default" && node.kind !== strategy) {
    throw new SqlError("42P16", `invalid bound specification for a ${strategy} partition`);
  }
  const map = partitionMap(backend, parent);
  const bound = node.kind === "default" || node.kind === "hash"
    ? node
    : node.kind === "list"
    ? { ...node, values: node.values.map((value) => boundValue(backend, map.keys[0]!, value)) }
    : {
      ...node,
      from: rangeEnd(backend, map.keys, node.from, "FROM"),
      to: rangeEnd(backend, map.keys, node.to, "TO"),
    };
  located(
    node.kind === "list" ? node.values[0]!.pos : node.kind === "range" ? node.from[0]!.pos : pos,
    () => map.checkBound(name, bound),
  );
  return bound;
}

/** Checks the rows of a partition that was just attached, and those of the default partition. */
export function* validateBounds(backend: CommandContext, parent: Table, attached: number): Task {
  for (
    const child of childrenOf(backend.catalog, parent).filter(({ oid, bound }) =>
      oid === attached || bound!.kind === "default"
    )
  ) {
    backend.transaction.lockTable(child, "access exclusive");
    for (const leaf of leavesOf(backend, child)) {
      backend.transaction.lockTable(leaf, "access exclusive");
      if (yield* everyRow(backend, leaf.oid, (row) => isWithinBounds(backend, leaf, row))) continue;
      const subject = child.oid === attached
        ? `partition constraint of relation "${leaf.name}" is`
        : `updated partition constraint for default partition "${leaf.name}" would be`;
      throw new SqlError("23514", `${subject} violated by some row`, {
        schema: backend.catalog.get(leaf.schema).name,
        table: leaf.name,
      });
    }
  }
}

/** Each partition enforces uniqueness on its own, so equal keys must go to the same one. */
export function checkUniqueKeys(backend: CommandContext, table: Table): void {
  for (const index of backend.catalog.children(table.oid, "index")) {
    const { unique, exclusion } = index;
    if (!unique && !exclusion) continue;
    const equal = index.keys.filter((_, i) => !exclusion || exclusion[i] === "=");
    const isCovered = partitionMap(backend, table).keys.every((key) =>
      key.kind === "slot" && equal.some(({ source }) => source === key.origin![1])
    );
    if (isCovered) continue;
    throw new SqlError(
      "0A000",
      `${
        unique ? "unique" : "EXCLUDE"
      } constraint on partitioned table must include all partitioning columns`,
    );
  }
}
