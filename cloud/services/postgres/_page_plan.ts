/** The plan of a statement as the console shows it: a step for each node, with its rows and times. */
import { formatDuration } from "../../console/format.ts";

/** Comes before a statement. */
export const EXPLAIN = "EXPLAIN (ANALYZE, FORMAT JSON)";

const DETAIL = /^(?:Index Name|Join Type|(?:\w+ )?(?:Cond|Filter|Key))$/;

interface PlanNode {
  readonly Plans?: readonly PlanNode[];
  readonly [property: string]: unknown;
}

/** A node's time is that of one loop, and includes the nodes below it. */
function totalMsOf(node: PlanNode): number {
  return Number(node["Actual Total Time"] ?? 0) * Number(node["Actual Loops"] ?? 1);
}

function* stepsOf(node: PlanNode, ancestors: string[], wholeMs: number): Generator<object> {
  const name = [node["Node Type"], node["Relation Name"]].filter(Boolean).join(" on ");
  const loops = node["Actual Loops"] ?? 1;
  const children = node.Plans ?? [];
  const totalMs = totalMsOf(node);
  const ownMs = Math.max(0, children.reduce((left, child) => left - totalMsOf(child), totalMs));
  yield {
    ancestors,
    name,
    detail: Object.entries(node).filter(([key]) => DETAIL.test(key))
      .map(([key, value]) => `${key}: ${value}`).join("; "),
    estimated: Number(node["Plan Rows"] ?? 0),
    actual: Number(node["Actual Rows"] ?? 0),
    loops: loops === 1 ? "" : ` × ${loops}`,
    own: formatDuration(ownMs),
    total: formatDuration(totalMs),
    share: (ownMs / wholeMs || 0).toFixed(3),
  };
  for (const child of children) yield* stepsOf(child, [...ancestors, name], wholeMs);
}

/** Describes the result of {@linkcode EXPLAIN}. `remark` says what became of the statement's changes. */
export function describePlan(json: string, remark: string): object {
  const [{ "Plan": root, "Planning Time": planMs, "Execution Time": runMs }] = JSON.parse(json);
  const times = `Planned in ${formatDuration(planMs)}, run in ${formatDuration(runMs)}.`;
  return {
    steps: [...stepsOf(root, [], totalMsOf(root))],
    summary:
      `${times} A step's first time is its own; the second includes the steps below it. ${remark}`,
  };
}
