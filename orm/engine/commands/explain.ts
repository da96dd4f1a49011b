import type { Scope } from "../analyzer/scope.ts";
import type { Compiler } from "../executor/compiler.ts";
import type { Row } from "../executor/runtime.ts";
import { type Expr, junction } from "../planner/expr.ts";
import { keyExprs, type Plan } from "../planner/plan.ts";
import { printExpr } from "../planner/print.ts";
import { compileQuery, type Result } from "../session/prepared.ts";
import { isOn } from "../session/settings.ts";
import { unsupported } from "../sql_error.ts";
import type { Of } from "../syntax/ast.ts";
import type { Statement } from "../syntax/statement_ast.ts";
import * as t from "../types/mod.ts";

/** A node of `EXPLAIN (FORMAT JSON)`. */
export interface PlanNode {
  "Node Type": string;
  "Relation Name"?: string;
  "Index Name"?: string;
  "Index Cond"?: string;
  Filter?: string;
  Key?: string;
  "Plan Rows"?: number;
  "Rows Scanned"?: number;
  "Actual Rows"?: number;
  "Actual Loops"?: number;
  Plans?: PlanNode[];
}

const NODE_TYPES: Record<Plan["kind"], string> = {
  scan: "Seq Scan",
  values: "Result",
  functions: "Function Scan",
  filter: "Result",
  project: "Result",
  join: "Nested Loop",
  fullJoin: "Hash Full Join",
  hash: "Hash",
  aggregate: "Aggregate",
  window: "WindowAgg",
  sort: "Sort",
  distinct: "Unique",
  limit: "Limit",
  lock: "LockRows",
  union: "Append",
  intersect: "SetOp Intersect",
  except: "SetOp Except",
  recursive: "Recursive Union",
  with: "With",
  cteScan: "CTE Scan",
  modify: "ModifyTable",
};

function nodeType(plan: Plan, children: PlanNode[]): string {
  if (plan.kind === "scan" && plan.range) return "Index Scan";
  if (plan.kind === "hash" && plan.keys.length === 0) return "Materialize";
  if (plan.kind === "aggregate" && plan.sorted) return "GroupAggregate";
  if (plan.kind !== "join") return NODE_TYPES[plan.kind];
  const isHashed = children[1]!["Node Type"] === "Hash";
  return plan.type === "left"
    ? `${isHashed ? "Hash" : "Nested Loop"} Left Join`
    : isHashed
    ? "Hash Join"
    : "Nested Loop";
}

function describe(c: Compiler, plan: Plan, costs: boolean): PlanNode {
  const print = (expr: Expr) => printExpr(expr, c.backend);
  const children = plan.inputs.map((input) => describe(c, input, costs));
  if (plan.kind === "project") return children[0]!;
  const count = c.counts?.get(plan);
  const estimate = Math.ceil(c.optimizer.estimates.rows(plan));
  const numbers = {
    ...(costs && { "Plan Rows": estimate }),
    ...(count &&
      { "Actual Rows": Math.round(count.rows / (count.loops || 1)), "Actual Loops": count.loops }),
  };
  if (plan.kind === "filter") {
    return {
      ...children[0]!,
      ...numbers,
      Filter: [children[0]!.Filter ?? [], print(junction("and", plan.conditions))].flat().join(
        " AND ",
      ),
    };
  }
  const keys = plan.kind === "sort" ? keyExprs(plan.keys) : "keys" in plan ? plan.keys : [];
  const range = plan.kind === "scan" ? plan.range : undefined;
  return {
    "Node Type": nodeType(plan, children),
    ...("table" in plan && { "Relation Name": plan.table.name }),
    ...(range && { "Index Name": range.index.name }),
    ...(range?.conditions[0] && { "Index Cond": print(junction("and", range.conditions)) }),
    ...(keys.length > 0 && { Key: keys.map(print).join(", ") }),
    ...numbers,
    ...(costs && plan.kind === "scan" && { "Rows Scanned": estimate }),
    ...(children.length > 0 && { Plans: children }),
  };
}

function lines(node: PlanNode): string[] {
  const part = (key: keyof PlanNode, before: string, after = "") =>
    key in node ? before + node[key] + after : "";
  return [
    node["Node Type"] + part("Index Name", " using ") + part("Relation Name", " on ") +
    part("Plan Rows", "  (rows=", ")") + part("Actual Rows", " (actual rows=") +
    part("Actual Loops", " loops=", ")"),
    ...(["Index Cond", "Key", "Filter"] as const).flatMap((key) => part(key, `  ${key}: `) || []),
    ...(node.Plans ?? []).flatMap((child) =>
      lines(child).map((line, i) => (i === 0 ? "  ->  " : "      ") + line)
    ),
  ];
}

export function explainFields({ options }: Of<Statement, "explain">): t.Field[] {
  const format = options.get("format")?.toLowerCase() ?? "text";
  if (format !== "text" && format !== "json") throw unsupported(`EXPLAIN format "${format}"`);
  for (const [name, value] of options) {
    if (!["format", "analyze", "costs", "summary"].includes(name) && isOn(value, name)) {
      throw unsupported(`EXPLAIN option "${name}"`);
    }
  }
  return [{ name: "QUERY PLAN", type: format === "json" ? t.json : t.text, typmod: -1 }];
}

export function explain(scope: Scope, statement: Of<Statement, "explain">, params: Row): Result {
  const option = (name: string, otherwise: string) =>
    isOn(statement.options.get(name) ?? otherwise, name);
  const fields = explainFields(statement);
  const analyze = option("analyze", "off");
  const query = compileQuery(scope, statement.query, analyze);
  if (scope.analysis.denial) throw scope.analysis.denial;
  const start = performance.now();
  if (analyze) query.run(params);
  const time = analyze && option("summary", "on")
    ? (performance.now() - start).toFixed(3)
    : undefined;
  const root = describe(query.compiler, query.plan, option("costs", "on"));
  const { type } = fields[0]!;
  const texts = type === t.json
    ? [JSON.stringify([{ Plan: root, "Execution Time": time && Number(time) }], null, 2)]
    : lines(root).concat(time ? `Execution Time: ${time} ms` : []);
  return {
    command: "EXPLAIN",
    fields,
    rows: texts.map((text) => [type.parse(text, scope.backend)]),
  };
}
