// The stored result of an observable call lasts until a row that supplies its arguments is replaced,
// even by a row with equal values. Such rows are therefore counted.
import { getOrInsert } from "../../../_internal/get_or_insert.ts";
import type { Expr } from "../plan/expr.ts";
import { freeSlots, outerSlots, type Plan, slotsWithin } from "../plan/plan.ts";
import type { Code } from "./code_builder.ts";

/** A plan that runs for each row of a join's outer side, or for each evaluation of a subquery. */
interface Loop {
  inner: Plan;
  driver: Plan | Expr;
}

/** The first operand of nested loops whose row has a slot. */
function supplierOf(outer: Plan, slot: number): Plan {
  const first = outer.inputs[0]!;
  // A scan and its filter are compiled as one.
  const isLoop = outer.kind === "join" || (outer.kind === "filter" && first.kind !== "scan");
  return isLoop && slotsWithin(first).includes(slot) ? supplierOf(first, slot) : outer;
}

export class Rescans {
  /** The loops around the code that is being compiled, from the outermost. */
  readonly #loops: Loop[] = [];
  readonly #counters = new Map<Plan | Expr, Code>();
  readonly #newMemo: () => Code;

  constructor(newMemo: () => Code) {
    this.#newMemo = newMemo;
  }

  within<T>(loop: Loop, compile: () => T): T {
    this.#loops.push(loop);
    const result = compile();
    this.#loops.pop();
    return result;
  }

  /** Whether a subquery reads columns of the query right around it, and not only of those further out. */
  readsParent(plan: Plan): boolean {
    const inherited = this.#loops.flatMap(({ inner, driver }) =>
      "inputs" in driver ? [] : freeSlots(inner)
    );
    return outerSlots(plan).some((slot) => !inherited.includes(slot));
  }

  /** The counters that change with the rows that supply some slots. */
  countersOf(slots: number[]): Code[] {
    return slots.flatMap((slot) => {
      const driver = this.#loops.find(({ inner }) => outerSlots(inner).includes(slot))?.driver;
      if (!driver) return [];
      const source = "inputs" in driver ? supplierOf(driver, slot) : driver;
      return getOrInsert(this.#counters, source, this.#newMemo);
    });
  }

  /** An expression that counts a row of a plan or a run of a subquery, if any code depends on that. */
  step(source: Plan | Expr): Code | undefined {
    const counter = this.#counters.get(source);
    return counter && `${counter} = (${counter} ?? 0) + 1`;
  }
}
