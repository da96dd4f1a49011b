/** Refuses the statements that need a session of their own, where they run on any of a pool's. */
import { DatabaseError } from "../errors.ts";
import { courseOf, effectsOf } from "./effects.ts";

const TRANSACTIONS = "db.transaction() or pool.begin()";
const SESSIONS = "hold a session with db.reserve(), pool.acquire() or connect() of asPgPool()";

/**
 * Checks a text that is about to run. `resets` says whether the pool cleans its sessions.
 *
 * @throws {DatabaseError} With code `bad_query` if it would leave a transaction, a setting or a
 * lock for later statements, which the pool would remove.
 */
export function refuseLeftovers(text: string, resets: boolean): void {
  const { steps, isPlain, locks, configures } = effectsOf(text);
  if (isPlain) return;

  const refuse = (what: string, remedy: string): never => {
    const message = `Cannot ${what} on a pool, where it would end with this call: ${remedy}`;
    throw new DatabaseError("bad_query", `${message}, or ${SESSIONS}`, { query: text });
  };
  if (courseOf(text, false).isOpen) refuse("leave a transaction open", `use ${TRANSACTIONS}`);
  if (!resets) return;

  if (locks) refuse("take an advisory lock", `write pg_advisory_xact_lock() in ${TRANSACTIONS}`);
  const last = steps.at(-1);
  if (last === "setting" || last === "mode" || configures) {
    refuse(
      "run SET or LISTEN",
      `write SET LOCAL in ${TRANSACTIONS}, use actAs(), the option settings or pool.listen()`,
    );
  }
}
