import { warnOnce } from "../../_internal/warn_once.ts";
import { DatabaseError } from "../errors.ts";
import { courseOf, effectsOf } from "./effects.ts";

/** Something that a statement leaves in its session for later ones, and that a pool removes. */
export type Leftover = "transaction" | "setting" | "lock";

const TRANSACTIONS = "db.transaction() or pool.begin()";

const ADVICE: Readonly<Record<Leftover, string>> = {
  transaction: "BEGIN on a pool is rolled back at once, and each later statement commits by " +
    `itself: use ${TRANSACTIONS}`,
  setting: `SET or LISTEN on a pool ends with its call: write SET LOCAL in ${TRANSACTIONS}, ` +
    "or use the option settings, or pool.listen()",
  lock: "An advisory lock on a pool ends with its call: write pg_advisory_xact_lock() in " +
    `${TRANSACTIONS}, or hold a session with db.reserve() or pool.acquire()`,
};

function advise(leftover: Leftover): void {
  warnOnce("GROUNDWORK_POOL_SESSION")(ADVICE[leftover]);
}

/** Returns what a text would leave for the statements after it. */
function leftoversOf(text: string): Leftover[] {
  const { steps, locks, configures } = effectsOf(text);
  const leftovers: Leftover[] = locks ? ["lock"] : [];
  const last = steps.at(-1);

  if (courseOf(text, false).isOpen) leftovers.push("transaction");
  else if (last === "setting" || last === "mode" || configures) leftovers.push("setting");
  return leftovers;
}

/** Watches the statements that run on any connection of a pool, for those that need a session. */
export class LoneStatements {
  readonly #resets: boolean;
  readonly #report: (leftover: Leftover) => void;
  readonly #warned = new Set<Leftover>();
  /** How many transactions callers believe to be open. */
  #begun = 0;
  #hasWritten = false;

  constructor(resets: boolean, report: (leftover: Leftover) => void = advise) {
    this.#report = report;
    this.#resets = resets;
  }

  /**
   * Takes a text that is about to run, and warns once of each kind of leftover.
   *
   * @throws {DatabaseError} With code `bad_query` for a `ROLLBACK` that comes too late.
   */
  check(text: string): void {
    const { steps, isPlain } = effectsOf(text);
    if (isPlain && this.#begun === 0) return;

    if (this.#begun > 0) {
      const control = steps.find((step) => ["begin", "commit", "rollback"].includes(step));
      if (control === "commit" || control === "rollback") this.#end(control, text);
      else if (steps.includes("write") || steps.includes("procedure")) this.#hasWritten = true;
    }

    for (const leftover of leftoversOf(text)) {
      if (leftover === "transaction") this.#begun++;
      if (leftover === "transaction" || this.#resets) this.#warn(leftover);
    }
  }

  #end(step: "commit" | "rollback", query: string): void {
    const isTooLate = step === "rollback" && this.#hasWritten;
    if (--this.#begun === 0) this.#hasWritten = false;
    if (!isTooLate) return;

    throw new DatabaseError(
      "bad_query",
      "Cannot roll back on a pool: each statement since BEGIN has committed by itself. " +
        `Use ${TRANSACTIONS}, or connect() of asPgPool()`,
      { query },
    );
  }

  #warn(leftover: Leftover): void {
    if (this.#warned.has(leftover)) return;
    this.#warned.add(leftover);
    this.#report(leftover);
  }
}
