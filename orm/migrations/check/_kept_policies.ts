/**
 * A generated migration may re-create a policy with the text that its author saw, while `up` keeps
 * a correction that was merged ahead of it. A replay runs the file, so it misses that correction.
 *
 * @module
 */
import { type Guard, guardsOf } from "../schema/guards.ts";
import { withoutCasts } from "../text/printed_text.ts";
import { findRecreations } from "../apply/recreations.ts";
import { describeHistory } from "../trial/trial.ts";
import type { TrialSite } from "../trial/trial_site.ts";
import type { Migration } from "../migration.ts";
import { getOrInsert } from "../../../_internal/get_or_insert.ts";

/** Counts the migrations up to the last that defines a policy, if later ones only re-create it. */
function findDefinition(name: string, migrations: readonly Migration[]): number | undefined {
  let isRecreated = false;
  for (const [at, { up, down }] of [...migrations.entries()].reverse()) {
    const { objects } = findRecreations(up, down ?? "", []);
    // The earlier text has other names, so the two cannot be compared.
    if (/\bRENAME\b/i.test(up)) return undefined;

    const own = objects.filter(({ address }) => address.kind === "policy" && address.name === name);
    const isUnchanged = own.length > 0 &&
      own.every(({ base, written }) => withoutCasts(base ?? "") === withoutCasts(written));
    if (isUnchanged) isRecreated = true;
    else if (/\bPOLICY\b/i.test(up) && up.toLowerCase().includes(name.toLowerCase())) {
      return isRecreated ? at + 1 : undefined;
    }
  }
  return undefined;
}

/** Replaces the replayed policies that were only re-created with their last real definitions. */
export async function withKeptPolicies(
  replayed: ReadonlyMap<string, Guard>,
  migrations: readonly Migration[],
  site: TrialSite,
): Promise<Map<string, Guard>> {
  const guards = new Map(replayed);
  const earlier = new Map<number, Promise<Map<string, Guard>>>();
  for (const [key, { policy }] of replayed) {
    const count = policy && findDefinition(policy.name, migrations);
    if (count === undefined) continue;

    const replay = () => describeHistory(migrations.slice(0, count), site).then(guardsOf);
    const kept = (await getOrInsert(earlier, count, replay)).get(key);
    if (kept !== undefined) guards.set(key, kept);
  }
  return guards;
}
