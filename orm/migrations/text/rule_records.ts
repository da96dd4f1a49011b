/**
 * Generated migrations record the rules and the grants that models declare, since only those may be
 * removed later. A line has a version, and a table's key with the keys of the rules that come or go:
 *
 * ```sql
 * -- declares rules v1: ["variants","primary key (id)","index one_sku"]
 * -- no longer declares rules v1: ["variants","check no_oversell"]
 * ```
 *
 * A named rule may have a second key with a digest of its definition: `index one_sku = 5f0c2b1e`.
 *
 * @module
 */
import { recordsIn } from "../schema_diff.ts";

const DECLARES = "-- declares rules v1: ";
const RELEASES = "-- no longer declares rules v1: ";

/** The keys of rules, by the keys of their tables. */
export type RuleRecords = ReadonlyMap<string, ReadonlySet<string>>;

/** The lists that follow `mark`. A line that an edit has spoiled is only a comment. */
export function listsIn(text: string, mark: string): [table: string, ...string[]][] {
  return recordsIn(text, mark).flatMap((record) => {
    try {
      const list = JSON.parse(record);
      const isValid = Array.isArray(list) && list.every((item) => typeof item === "string");
      return isValid && list.length > 0 ? [list as [string, ...string[]]] : [];
    } catch {
      return [];
    }
  });
}

/** Whether a migration records any rule. */
export function hasRuleRecords(text: string): boolean {
  return text.includes(DECLARES) || text.includes(RELEASES);
}

/** The rules that some migrations leave declared. */
export function readRuleRecords(texts: readonly string[]): RuleRecords {
  const declared = new Map<string, Set<string>>();
  for (const text of texts) {
    for (const [table, ...keys] of listsIn(text, RELEASES)) {
      for (const key of keys) declared.get(table)?.delete(key);
    }
    for (const [table, ...keys] of listsIn(text, DECLARES)) {
      declared.set(table, new Set([...declared.get(table) ?? [], ...keys]));
    }
  }
  return declared;
}

function linesOf(mark: string, records: RuleRecords, without: RuleRecords): string[] {
  return [...records].flatMap(([table, keys]) => {
    const listed = [...keys].filter((key) => !without.get(table)?.has(key));
    return listed.length === 0 ? [] : `${mark}${JSON.stringify([table, ...listed])}\n`;
  });
}

/** The lines that lead from the recorded rules to the declared ones. */
export function ruleRecords(recorded: RuleRecords, declared: RuleRecords): string {
  return [...linesOf(RELEASES, recorded, declared), ...linesOf(DECLARES, declared, recorded)]
    .join("");
}
