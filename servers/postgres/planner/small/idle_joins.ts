// PostgreSQL leaves out a left join that can neither add a row nor give a value to the query.
import { outputsOf, type Plan, SlotUsage } from "../../plan/plan.ts";
import type { Of } from "../../syntax/ast.ts";
import { hashKeys } from "../conditions.ts";
import type { JoinContext } from "./joins.ts";

type Join = Of<Plan, "join">;

function isIdle(context: JoinContext, join: Join, removed: Join[]): boolean {
  const table = join.inputs[1]!;
  if (join.type !== "left" || table.kind !== "scan") return false;
  if (!context.tableOf(table)!.isKey(hashKeys(join.conditions, table.slots).keys)) return false;

  const countReads = (usage: SlotUsage) =>
    usage.read.filter(({ slot }) => table.slots.includes(slot)).length;
  const ownReads = new SlotUsage();
  for (const condition of [join, ...removed].flatMap(({ conditions }) => conditions)) {
    ownReads.add(condition);
  }
  return !outputsOf(context.query).includes(table.slots[0]!) &&
    countReads(context.usage) === countReads(ownReads);
}

/** Splits a tree of joins into its idle joins, the outermost first, and the rest. */
export function withoutIdleJoins(
  context: JoinContext,
  tree: Plan,
): { rest: Plan; idle: Join[] } {
  const idle: Join[] = [];
  const reduce = (plan: Plan): Plan => {
    if (plan.kind !== "join") return plan;
    const [left, right] = plan.inputs as [Plan, Plan];
    if (!isIdle(context, plan, idle)) return { ...plan, inputs: [reduce(left), right] };

    idle.push(plan);
    return reduce(left);
  };
  return { rest: reduce(tree), idle };
}
