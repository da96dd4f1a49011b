import type { Prepared } from "../executor/prepared.ts";

const MAX_PLANS = 200;
const MAX_LENGTH = 10_000;

/** The plans of a session's latest statements that have no name, by their text. */
export class RecentPlans {
  readonly #plans = new Map<string, Prepared>();
  #settings = "";

  /** Only a plan that is still valid. */
  find(text: string): Prepared | undefined {
    const prepared = this.#plans.get(text);
    return prepared?.isCurrent ? prepared : undefined;
  }

  /**
   * The statement, whether its plan is still valid or not. It then counts as the latest. All are dropped once
   * `settings` changes, since any setting may affect the constants of a plan.
   */
  reuse(text: string, settings: string): Prepared | undefined {
    if (settings !== this.#settings && this.#plans.size > 0) this.#plans.clear();
    this.#settings = settings;
    const prepared = this.#plans.get(text);
    if (!prepared) return undefined;
    this.#plans.delete(text);
    this.#plans.set(text, prepared);
    prepared.forgetClock();
    return prepared;
  }

  keep(text: string, prepared: Prepared): void {
    if (text.length > MAX_LENGTH || prepared.hasClockLiteral) return;
    if (this.#plans.size >= MAX_PLANS) this.#plans.delete(this.#plans.keys().next().value!);
    this.#plans.set(text, prepared);
  }
}
