/** Keeps the plans of a schema, and chooses how each call is read. */
import type { DeadlineOptions } from "../base/deadline.ts";
import { bounded, type Executor } from "../execution/executor.ts";
import { type Combining, combiningOf } from "../execution/shortcuts.ts";
import type { Row } from "../statements/relation_keys.ts";
import type { Values } from "../statements/relation_link.ts";
import type { AnyOptions } from "../statements/relation_options.ts";
import { hasSelectHooks } from "../statements/select_hooks.ts";
import { buildPlan } from "./_build_plan.ts";
import { Fallback } from "./_fallback.ts";
import type { Models, Plan } from "./_plan.ts";
import { PlanRun } from "./_plan_run.ts";
import { Shape } from "./_shape.ts";
import { TokenStore } from "./_token_store.ts";

/** The plans of one shape. Each is made at its first use, and is `null` if that is impossible. */
type Plans = Record<Combining, Plan | null | undefined>;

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
      shape = new Shape(session, name, options);
    } catch {
      return { session, name, options, planned: undefined };
    }

    let plans = this.#store.get(shape.tokens);
    if (plans === undefined) {
      plans = { none: undefined, joins: undefined, all: undefined };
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
    const fallback = new Fallback(deadline);
    const session = bounded(request.session, deadline);
    const plan = planned && this.#choose(request, planned.shape, planned.plans);
    // Hooks run around the statement of each table, and may change the keys in between.
    if (!planned || !plan || hasSelectHooks(session, plan.tables)) {
      return await this.#models.readAll(session, name, options, values);
    }

    const run = new PlanRun(this.#models, session, planned.shape, values, fallback);
    try {
      const rows = await run.read(plan) ??
        await this.#models.readAll(session, name, options, values);
      // A call that fails either way does not come here, so wrong input cannot cost others their plan.
      if (run.isMisfit) stopCombining(planned.plans);
      return rows;
    } finally {
      if (run.hasTimedOut) stopCombining(planned.plans);
    }
  }

  #choose({ session, name }: FindRequest, shape: Shape, plans: Plans): Plan | null {
    const planFor = (combining: Combining) => {
      if (plans[combining] === undefined) {
        plans[combining] = this.#build(session, name, shape, combining);
      }
      return plans[combining];
    };
    return planFor(combiningFor(session)) ?? planFor("none");
  }

  #build(session: Executor, name: string, shape: Shape, combining: Combining): Plan | null {
    try {
      return buildPlan(this.#models, session, name, shape, combining);
    } catch {
      return null;
    }
  }
}

function stopCombining(plans: Plans): void {
  plans.joins = null;
  plans.all = null;
}

/** The cheapest way to read on a session. */
function combiningFor(session: Executor): Combining {
  // SQLite has no round trips to save.
  if (session.dialect.name === "sqlite") return "joins";
  // In a transaction, a failed statement would end it before the separate ones could run.
  return combiningOf(session);
}
