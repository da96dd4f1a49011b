/**
 * A generated migration may create a view again by a statement without its options. A replay runs
 * it as it is written, so only the texts tell which options the view should still have.
 *
 * @module
 */
import { FULL_NAME, IF, objectNameOf } from "../text/postgres_names.ts";
import { tableKey } from "../text/guard_records.ts";
import { findRecreations } from "../apply/recreations.ts";
import { statementsOf } from "../_step.ts";
import type { Migration } from "../migration.ts";
import { lossesOf } from "../schema_diff.ts";

const VIEW_STATEMENT = new RegExp(
  String.raw`^(?<verb>CREATE|ALTER|DROP)\s+(?:OR\s+REPLACE\s+)?VIEW\s+${IF}(?<view>${FULL_NAME})` +
    String.raw`(?:\s*\([^)]*\))?(?:\s+(?<clause>WITH|SET|RESET)\s*\((?<options>[^)]*)\))?`,
  "iu",
);
const OPTION =
  /\b(?<name>security_invoker|security_barrier|check_option)\b(?<isOff>\s*=\s*'?(?:f|of|n|0))?/gi;

/** The options that migrations have turned on and none has meant to turn off, by the keys of views. */
export function intendedOptions(migrations: readonly Migration[]): Map<string, Set<string>> {
  const intended = new Map<string, Set<string>>();
  for (const { up, down } of migrations) {
    const recreating = findRecreations(up, down ?? "", []).objects
      .flatMap(({ dropAt, createAt }) => [dropAt, createAt]);
    const losses = lossesOf(up);

    for (const [at, statement] of statementsOf(up, "postgres").entries()) {
      const { verb, view, clause, options = "" } = VIEW_STATEMENT.exec(statement)?.groups ?? {};
      if (view === undefined) continue;

      const { name, schema } = objectNameOf(view);
      const key = tableKey(name, schema);
      const keeps = verb!.toUpperCase() === "ALTER" || recreating.includes(at);
      const names = new Set(keeps ? intended.get(key) : []);
      for (const { groups } of options.matchAll(OPTION)) {
        const name = groups!.name!.toLowerCase();
        if (groups!.isOff || clause!.toUpperCase() === "RESET") names.delete(name);
        else names.add(name);
      }

      const isKept = (name: string) => !losses.includes(`guard ${key}: ${name}`);
      intended.set(key, new Set([...names].filter(isKept)));
    }
  }
  return intended;
}
