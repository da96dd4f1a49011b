import { NULL } from "../analyzer/coercion.ts";
import { descendsFrom } from "../catalog/inheritance.ts";
import { homeOf } from "../catalog/inherited_tuples.ts";
import type { Action, Conflict, Plan } from "../planner/plan.ts";
import { SqlError } from "../sql_error.ts";
import { find } from "../storage/btree.ts";
import { heapOf, type Tuple } from "../storage/versions.ts";
import type { Of } from "../syntax/ast.ts";
import type { Compiler } from "./compiler.ts";
import { isConstant } from "./expressions.ts";
import { type RowWriter, rowWriter, seenThrough } from "./hierarchy_writer.ts";
import {
  executionOf,
  generated,
  load,
  type Operator,
  type Registers,
  type Row,
  save,
} from "./runtime.ts";

type Modify = Of<Plan, "modify">;
/** Applies an action to the current row and returns the row that counts as affected. */
type Perform = (r: Registers, old: Tuple) => Tuple | undefined;

function upsert(
  c: Compiler,
  plan: Modify,
  writer: RowWriter,
  { arbiters, excluded, update }: Conflict,
): (r: Registers, row: Row) => Tuple | undefined {
  const [test, perform] = [c.test(update?.when), update && compileAction(c, plan, writer, update)];
  return (r, row) => {
    const { transaction } = c.backend;
    const { effects, snapshot } = executionOf(r);
    const [{ table, indexes }, stored] = writer.destination(row);
    const [existing] = indexes.filter(({ id, index }) =>
      arbiters ? descendsFrom(c.backend.catalog, id, arbiters) : index.unique
    ).flatMap((index) => {
      const key = index.keyOf(stored);
      if (!key || !index.mustBeUnique(key)) return [];
      return transaction.probing(() => {
        index.lockKey(key);
        return index.lookUp(key);
      });
    });
    if (!existing) return writer.insert(effects, row);
    transaction.checkVisible(table, existing);
    if (!perform) return undefined;
    if (
      !find(snapshot.tree(heapOf(table.oid)), ({ position }) => position - existing.position)
    ) {
      throw new SqlError("21000", "ON CONFLICT DO UPDATE command cannot affect row a second time", {
        hint:
          "Ensure that no rows proposed for insertion within the same command have duplicate constrained values.",
      });
    }
    transaction.lockRow(table, existing, "no key update");
    const old = seenThrough(c.backend, plan.table, { table, tuple: existing });
    load(r, plan.slots, old.values);
    load(r, excluded, row);
    return test(r) ? perform(r, old) : undefined;
  };
}

function compileAction(
  c: Compiler,
  plan: Modify,
  writer: RowWriter,
  { kind, values, check }: Action,
): Perform {
  if (kind === "nothing") return () => undefined;
  const test = c.test(check);
  const verify = (r: Registers, row: Row | undefined) => {
    if (!check || !row) return;
    const old = save(r, plan.slots);
    load(r, plan.slots, row);
    test(r);
    load(r, plan.slots, old);
  };
  if (kind === "insert") {
    // As in PostgreSQL, a bad constant fails before a default uses up a sequence value.
    c.row([...values.values()].filter(isConstant))([]);
    const read = c.row(plan.table.columns.map((_, i) => values.get(i) ?? NULL));
    const resolve = plan.conflict && upsert(c, plan, writer, plan.conflict);
    return (r) => {
      const row = writer.prepareInsert(read(r));
      verify(r, row);
      return row && (resolve ? resolve(r, row) : writer.insert(executionOf(r).effects, row));
    };
  }
  const [columns, read] = [[...values.keys()], c.row([...values.values()])];
  return (r, old) => {
    const home = plan.merge && homeOf(plan.table, old);
    if (home && !c.backend.transaction.lockRow(home.table, home.tuple, "no key update")) {
      throw new SqlError("21000", "MERGE command cannot affect row a second time", {
        hint: "Ensure that not more than one source row matches any one target row.",
      });
    }
    const { effects } = executionOf(r);
    if (kind === "delete") return writer.delete(effects, old);
    const updated = writer.update(effects, old, columns, read(r));
    verify(r, updated?.values);
    return updated;
  };
}

/** INSERT, UPDATE, DELETE and MERGE. It produces the affected rows. */
export function modify(c: Compiler, plan: Modify): Operator {
  const writer = rowWriter(c.backend, plan.table);
  const [open, tupleOf] = [c.plan(plan.inputs[0]!), c.expr(plan.tuple ?? NULL)];
  const steps = plan.actions.map((action) => ({
    test: c.test(action.when),
    perform: compileAction(c, plan, writer, action),
  }));
  const actions = plan.actions.concat(plan.conflict?.update ?? []);
  const events = (["insert", "update", "delete"] as const).filter((event) =>
    actions.some(({ kind }) => kind === event)
  );
  const columns = actions.flatMap(({ kind, values }) =>
    kind === "update" ? [...values.keys()] : []
  );
  const slots = plan.slots.concat(plan.tuple?.kind === "slot" ? plan.tuple.slot : []);
  return generated(function* (r) {
    for (const event of events) writer.triggers.beforeStatement(event, columns);
    for (const next = open(r); next();) {
      const affected = steps.find(({ test }) => test(r))?.perform(r, tupleOf(r) as Tuple);
      if (!affected) continue;
      // A join below may still be on the old row.
      const old = save(r, slots);
      yield load(r, slots, [...affected.values, affected]);
      load(r, slots, old);
    }
    for (const event of events.toReversed()) {
      writer.triggers.afterStatement(executionOf(r).effects, event, columns);
    }
  });
}
