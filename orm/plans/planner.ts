/** Keeps the plans of a schema, and chooses how each call is read. */
import type { DeadlineOptions } from "../execution/deadline.ts";
import { bounded, type Executor } from "../execution/executor.ts";
import type { Row } from "../statements/relation_keys.ts";
import type { Values } from "../statements/relation_link.ts";
import type { AnyOptions } from "../statements/relation_options.ts";
import { hasSelectHooks } from "../statements/select_hooks.ts";
import { buildPlan } from "./_build_plan.ts";
import type { Models, Plan } from "./_plan.ts";
import { PlanRun } from "./_plan_run.ts";
import { Shape } from "./_shape.ts";
import { TokenStore } from "./_token_store.ts";

/** The plans of one shape. Each is made at its first use, and is `null` if that is impossible. */
interface Plans {
  combined: Plan | null | undefined;
  separate: Plan | null | undefined;
}

/** A call, which may be read any number of times. */
export interface FindRequest {
  readonly session: Executor;
  readonly name: string;
  readonly options: AnyOptions;
  /** Missing if the call cannot be planned. */
  readonly planned: { readonly shape: Shape; readonly plans: Plans } | undefined;
}

/**
 * Reads calls by their plans. Reading without a plan defines every result and every error, so a call
 * that cannot be planned, for whatever reason, is read that way.
 */
export class Planner {
  readonly #models: Models;
  readonly #store = new TokenStore<Plans>();

  constructor(models: Models) {
    this.#models = models;
  }

  /** Finds the plans of a call whose outermost options have been checked. */
  request(session: Executor, name: string, options: AnyOptions): FindRequest {
    let shape: Shape;
    try {
      shape = new Shape(session.dialect, name, options);
    } catch {
      return { session, name, options, planned: undefined };
    }

    let plans = this.#store.get(shape.tokens);
    if (plans === undefined) {
      plans = { combined: undefined, separate: undefined };
      this.#store.set(shape.tokens, plans);
    }
    return { session, name, options, planned: { shape, plans } };
  }

  async read(
    request: FindRequest,
    values: Values,
    deadline: DeadlineOptions | undefined,
  ): Promise<Row[]> {
    const { name, options, planned } = request;
    const session = bounded(request.session, deadline);
    const plan = planned && this.#choose(request, planned.shape, planned.plans);
    // Hooks run around the statement of each table, and may change the keys in between.
    if (!planned || !plan || hasSelectHooks(session, plan.tables)) {
      return await this.#models.readAll(session, name, options, values);
    }

    const run = new PlanRun(this.#models, session, planned.shape, values);
    const rows = await run.read(plan) ?? await this.#models.readAll(session, name, options, values);
    // A call that fails either way does not come here, so wrong input cannot cost others their plan.
    if (run.isMisfit) planned.plans.combined = null;
    return rows;
  }

  #choose({ session, name }: FindRequest, shape: Shape, plans: Plans): Plan | null {
    // On PostgreSQL, a failed statement would end its transaction before the separate ones could run.
    if (session.dialect.name === "sqlite" || isDatabase(session)) {
      if (plans.combined === undefined) plans.combined = this.#build(session, name, shape, true);
      if (plans.combined !== null) return plans.combined;
    }
    if (plans.separate === undefined) plans.separate = this.#build(session, name, shape, false);
    return plans.separate;
  }

  #build(session: Executor, name: string, shape: Shape, combines: boolean): Plan | null {
    try {
      return buildPlan(this.#models, session, name, shape, combines);
    } catch {
      return null;
    }
  }
}

/** Tells a database from a transaction without importing its class, which a browser cannot load. */
function isDatabase(session: Executor): boolean {
  return "reserve" in session;
}
