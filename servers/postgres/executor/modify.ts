// INSERT, UPDATE, DELETE and MERGE. In the generated loop, `old` is the row to change, `row` the values
// to insert, and `affected` the tuple that counts for the result.
import { NULL } from "../analyzer/coercion.ts";
import { checkReplicaIdentity } from "../catalog/publications.ts";
import type { Expr } from "../plan/expr.ts";
import { evaluate, isComputable, isConstant, unfoldedParts } from "../planner/folding.ts";
import {
  type Action,
  freeSlots,
  isPartitionScan,
  isVolatile,
  outcomeSlots,
  type Plan,
} from "../plan/plan.ts";
import { SqlError } from "../sql_error.ts";
import type { Of } from "../syntax/ast.ts";
import type { Code } from "./code_builder.ts";
import type { Compiler, Operator } from "./compiler.ts";
import { findConflict, refuseMove } from "./conflicts.ts";
import { type RowWriter, rowWriter, seenThrough } from "./hierarchy_writer.ts";
import { compileRecheck, RowLocker } from "./row_locks.ts";
import { homeOf } from "../catalog/inherited_tuples.ts";
import type { Tuple } from "../storage/versions.ts";

type Modify = Of<Plan, "modify">;

function mergedTwice(): SqlError {
  return new SqlError("21000", "MERGE command cannot affect row a second time", {
    hint: "Several rows of the source join the same row of the target. Keep only one of them.",
  });
}

/** Whether PostgreSQL computes it while it plans the statement for the values of its parameters. */
function isComputedEarly(expr: Expr): boolean {
  return expr.kind === "call" && isComputable(expr, "param");
}

function hasJoin({ kind, inputs }: Plan): boolean {
  return kind === "join" || kind === "mergeJoin" || inputs.some(hasJoin);
}

/** Whether a plan does more than scan and test columns, and so may dismiss all rows at once. */
function mayBeRuledOut(plan: Plan): boolean {
  const isPlain = plan.kind === "filter"
    ? plan.conditions.every((test) => freeSlots(test).length > 0)
    : ["project", "scan", "union"].includes(plan.kind);
  return !isPlain || plan.inputs.some(mayBeRuledOut);
}

/** The table, or those of its partitions that a statement is known to scan before it runs. */
function certainTargets({ table, inputs, conflict, merge }: Modify): readonly Modify["table"][] {
  let source = inputs[0]!;
  while (source.kind === "filter" || source.kind === "project") source = source.inputs[0]!;
  if (conflict || merge || !isPartitionScan(source)) return [table];
  const { selection, members } = source.partitions;
  return selection || inputs.some(mayBeRuledOut) ? [table] : members;
}

class ModifyCompiler {
  readonly #writer: RowWriter;

  constructor(readonly c: Compiler, readonly plan: Modify) {
    this.#writer = rowWriter(c.backend, plan.table);
    for (const { kind } of plan.actions.concat(plan.conflict?.update ?? [])) {
      if (kind === "update" || kind === "delete") {
        for (const table of certainTargets(plan)) {
          checkReplicaIdentity(c.backend.catalog, table, kind);
        }
      }
    }
  }

  /** The body of a function that yields `result` for each affected row. */
  compile(result: Code): Code {
    const { c, plan } = this;
    const steps = plan.actions.map((action) =>
      `if ${c.test([action.when])} { ${this.#action(action)} }`
    )
      .join(" else ");
    const locks = plan.actions.some(({ kind }) => kind === "update" || kind === "delete");
    const each = `let old, row, affected, action; ${locks ? this.#retrying(steps) : steps}
      if (affected) yield ${result}; ${c.tick(8)}`;
    const loop = c.forEach(plan.inputs[0]!, each);
    return (locks ? c.js`const locker = new ${RowLocker}(x, ${plan.table});` : "") +
      this.#checkListedRows() + this.#withTriggers(loop);
  }

  /** Makes a bad value in any row of VALUES fail before the first row uses up a sequence value. */
  #checkListedRows(): Code {
    const { c, plan: { inputs: [input], actions } } = this;
    if (input!.kind !== "values") return "";

    const listed = input!.rows.flat();
    const shared = actions.flatMap(({ values }) => [...values.values()]);
    const early = listed.filter(isComputedEarly);
    if (early.length === 0 || !(shared.some(isVolatile) || listed.some(isVolatile))) return "";
    return c.js`for (const expr of ${early}) ${evaluate}(expr, x.params);`;
  }

  #withTriggers(loop: Code): Code {
    const { c, plan } = this, { triggers } = this.#writer;
    if (!triggers.hasStatementTriggers && !triggers.hasTransitions) return loop;
    const actions = plan.actions.concat(plan.conflict?.update ?? []);
    const events = ["insert", "update", "delete"].filter((event) =>
      actions.some(({ kind }) => kind === event)
    );
    const columns = actions.flatMap(({ kind, values }) =>
      kind === "update" ? [...values.keys()] : []
    );
    return c
      .js`for (const event of ${events}) yield* ${triggers}.beforeStatement(event, ${columns});
      ${loop}
      for (const event of ${events.toReversed()}) {
        ${triggers}.afterStatement(x.effects, event, ${columns});
      }`;
  }

  /** Chooses the action again when locking finds that the row has changed. For MERGE, one that is gone is unmatched. */
  #retrying(steps: Code): Code {
    const { c, plan: { tuple, recheck, merge } } = this;
    const scanned = c.expr(tuple!);
    return `for (old = ${scanned};;) {
      rechecked: ${compileRecheck(c, recheck, "locker", "old", "old = null; break rechecked;")}
      if (old === null) ${merge ? `${scanned} = null;` : "break;"}
      ${steps} break;
    }`;
  }

  #action(action: Action): Code {
    const { c } = this;
    if (action.kind === "nothing") return "";
    if (action.kind === "insert") return this.#insert(action);
    const isDelete = action.kind === "delete";
    return c.js`const newest = yield* locker.claim(old, "${isDelete ? "update" : "no key update"}");
      if (newest === undefined) ${
      this.plan.merge ? c.js`throw ${mergedTwice}();` : `{ ${this.#furtherMatch(action)} break; }`
    }
      if (newest !== old) { old = newest; continue; }
      ${
      isDelete
        ? c.js`action = "DELETE"; affected = yield* ${this.#writer}.delete(x.effects, old);`
        : this.#update(action)
    }`;
  }

  /** A join may find a row again that has been updated. Its new values are computed and checked, but not stored. */
  #furtherMatch(action: Action): Code {
    const { c, plan: { inputs } } = this;
    if (action.kind !== "update" || !this.#writer.checkUpdate || !hasJoin(inputs[0]!)) return "";

    const assigned = c.row([...action.values.values()]);
    return c.js`yield* ${this.#writer}.checkUpdate(old, ${[
      ...action.values.keys(),
    ]}, ${assigned}, ${this.#admission(action)});`;
  }

  #update(action: Action): Code {
    const { c } = this, { values } = action;
    const assigned = Array.from(values.values(), (value) => c.optimizer.fold(value));
    c.optimizer.unfolded.push(...unfoldedParts(assigned, this.plan.inputs[0]));
    const move = this.plan.conflict ? c.js`${refuseMove}` : c.js`undefined`;
    return c.js`action = "UPDATE"; affected = yield* ${this.#writer}
        .update(x.effects, old, ${[...values.keys()]}, ${c.row(assigned)}, ${move}, ${
      this.#admission(action)
    });
      if (affected) { ${this.#check(action, "affected.values")} }`;
  }

  #insert(action: Action): Code {
    const { c, plan } = this;
    // As in PostgreSQL, a bad constant or parameter fails before a default uses up a sequence value.
    const early: Code[] = [];
    const values = plan.table.columns.map((_, i) => {
      const value = action.values.get(i) ?? NULL;
      if (isConstant(value)) return c.constant(c.kept(evaluate(value)));
      if (!isComputedEarly(value)) return c.expr(value);

      const local = c.local();
      early.push(`${local} = ${c.expr(value)};`);
      return local;
    });
    return c.js`action = "INSERT"; ${early.join(" ")}
    if (row = yield* ${this.#writer}.prepareInsert([${values.join()}], ${
      this.#admission(action)
    })) {
      ${plan.conflict ? `${this.#conflict()} else` : ""}
      { affected = yield* ${this.#writer}.insert(x.effects, row); ${this.#check(action, "row")} }
    }`;
  }

  #conflict(): Code {
    const { c, plan } = this, { update, excluded } = plan.conflict!;
    const resolve = update ? `if ${c.test([update.when])} { ${this.#update(update)} }` : "";
    const tuple = plan.tuple?.kind === "slot" ? [plan.tuple.slot] : [];
    return c.js`if (old = yield* ${findConflict}(x, ${plan}, ${this.#writer}, row)) {
      ${c.load(plan.slots, "old.values")} ${c.assign(tuple, () => "old")}
      ${c.load(excluded, "row")} ${resolve}
    }`;
  }

  #check({ check }: Action, row: Code): Code {
    return check ? `yield* ${this.#test(check, row)};` : "";
  }

  #admission({ policy }: Action): Code {
    return policy ? `(proposed) => ${this.#test(policy, "proposed")}` : "undefined";
  }

  /** Tests a new row in a function of its own, as a join may still need the old row in the slots. */
  #test(check: Expr, row: Code): Code {
    const { c, plan: { slots } } = this;
    const { name, inputs } = c.subroutine(() => `${c.expr(check)};`);
    const args = inputs.map((slot) =>
      slots.includes(slot) ? `${row}[${slots.indexOf(slot)}]` : c.read(slot)
    );
    return `${name}(x, ${args})`;
  }
}

/** The value of a slot of the node's outcome, if it is one. */
function outcomeValue(c: Compiler, { outcome, table }: Modify, slot: number): Code | undefined {
  if (!outcome) return undefined;
  if (slot === outcome.action) return "action";
  const isOld = outcome.old.includes(slot);
  const at = (isOld ? outcome.old : outcome.new).indexOf(slot);
  if (at < 0) return undefined;
  const shaped = (old: Tuple) => seenThrough(c.backend, table, homeOf(table, old));
  const tuple = isOld ? c.js`${shaped}(old)` : "affected";
  const value = at < table.columns.length ? `${tuple}.values[${at}]` : tuple;
  return `(action === "${isOld ? "INSERT" : "DELETE"}" ? null : ${value})`;
}

/** It produces the affected rows, with the rows that they were joined with. */
export function modify(c: Compiler, plan: Modify): Operator {
  const tuple = plan.tuple?.kind === "slot" ? [plan.tuple.slot] : [];
  const slots = [...new Set([...c.live(plan), ...tuple, ...outcomeSlots(plan.outcome)])].filter((
    slot,
  ) => c.isRead(slot));
  const valueOf = (slot: number) =>
    plan.slots.includes(slot)
      ? `affected.values[${plan.slots.indexOf(slot)}]`
      : tuple.includes(slot)
      ? "affected"
      : outcomeValue(c, plan, slot) ?? c.read(slot);
  const routine = c.subroutine(() =>
    new ModifyCompiler(c, plan).compile(`[${slots.map(valueOf)}]`)
  );
  return c.reader(c.call(routine), slots);
}
