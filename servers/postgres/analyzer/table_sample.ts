// TABLESAMPLE. There are no pages, so SYSTEM picks single rows as BERNOULLI does.
import { homeOf } from "../catalog/inherited_tuples.ts";
import { FIRST_USER_OID } from "../catalog/objects.ts";
import { call, constant, type Expr } from "../plan/expr.ts";
import { SqlError } from "../sql_error.ts";
import { type Expression, nameText, type TableSample } from "../syntax/ast.ts";
import * as t from "../types/mod.ts";
import { coerceArgument } from "./coercion.ts";
import type { RangeEntry, Scope } from "./scope.ts";
import { filter, type Plan, sort } from "../plan/plan.ts";
import { refuseLackingMember } from "../catalog/extensions.ts";
import { unqualifiedScope } from "./printed_sql.ts";
import { CORE } from "../catalog/names.ts";

const bits = new DataView(new ArrayBuffer(16));

/** A number from 0 to 1 that looks random, and is the same for the same arguments. */
function uniform(seed: number, position: number): number {
  bits.setFloat64(0, seed);
  bits.setFloat64(8, position);
  let hash = 1;
  for (let at = 0; at < 16; at += 2) {
    hash = Math.imul(hash ^ bits.getUint16(at), 0x9e3779b1);
    hash ^= hash >>> 15;
  }
  return (hash >>> 0) / 2 ** 32;
}

function checkGiven(size: t.Value): asserts size is number {
  if (size === null) throw new SqlError("2202H", "TABLESAMPLE parameter cannot be null");
}

function argument(scope: Scope, node: Expression, type: t.Type): Expr {
  return coerceArgument(
    scope,
    scope.in("functions in FROM").analyzeExpr(node),
    type,
    "TABLESAMPLE",
  );
}

/** The method of the extension `tsm_system_rows`: the first rows in a random order. */
function countedSample(
  scope: Scope,
  input: Plan,
  { table, presence }: RangeEntry,
  { method, percent: size, seed }: TableSample,
): Plan {
  if (seed) throw new SqlError("0A000", `tablesample method ${method} does not support REPEATABLE`);
  const count = call(t.int8, [argument(scope, size, t.int8)], {
    id: "sample size",
    strict: false,
    print: ([text]) => text!,
    run(rows) {
      checkGiven(rows);
      if (rows < 0) throw new SqlError("2202H", "sample size must not be negative");
      return rows;
    },
  });
  const expr = call(t.float8, [presence!], {
    id: "sample order",
    strict: true,
    volatility: "stable",
    print: () => method,
    run: (tuple) => uniform(scope.backend.statementMicros, homeOf(table!, tuple).tuple.position),
  });
  return {
    kind: "limit",
    inputs: [sort(input, [{ expr, descending: false, nullsFirst: false }])],
    slots: [],
    offset: constant(t.int8, null),
    count,
    ties: undefined,
  };
}

/** The rows of a scan that are in the sample. */
export function sampled(scope: Scope, input: Plan, entry: RangeEntry, sample: TableSample): Plan {
  const { table, presence } = entry;
  const { schema, method, percent, seed } = sample;
  if (!table || table.kind === "view" || table.foreign || table.oid < FIRST_USER_OID) {
    throw new SqlError(
      "0A000",
      "TABLESAMPLE clause can only be applied to tables and materialized views",
    );
  }
  const name = { schema, name: method };
  refuseLackingMember(scope.backend.names, "tablesample method", name);

  // A dump may name the method without its schema.
  const providers = unqualifiedScope(scope, sample).providers(schema);
  if (method === "system_rows" && providers.includes("tsm_system_rows")) {
    scope.use(scope.backend.catalog.extension("tsm_system_rows"));
    return countedSample(scope, input, entry, sample);
  }
  if (method !== "system" && method !== "bernoulli" || !providers.includes(CORE)) {
    throw new SqlError("42704", `tablesample method ${nameText(name)} does not exist`);
  }

  const args = (seed ? [percent, seed] : [percent]).map((node) => argument(scope, node, t.float8));
  const condition = call(t.bool, [presence!, ...args], {
    id: "sample",
    strict: false,
    volatility: "stable",
    print: ([, ...texts]) => `${method}(${texts.join(", ")})`,
    run(tuple, share, start = scope.backend.statementMicros) {
      checkGiven(share);
      if (start === null) {
        throw new SqlError("2202G", "TABLESAMPLE REPEATABLE parameter cannot be null");
      }
      if (!(share >= 0 && share <= 100)) {
        throw new SqlError("2202H", "sample percentage must be between 0 and 100");
      }
      return uniform(start, homeOf(table, tuple).tuple.position) * 100 < share;
    },
  });
  return filter(input, [condition]);
}
