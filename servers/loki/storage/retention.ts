import { checkValue } from "../../../_internal/options.ts";
import { globMatcher } from "../_glob.ts";
import type { LogStoreOptions } from "../options.ts";

/** Returns a function that gives the age at which a source's lines expire. */
export function retentionOf(options: LogStoreOptions): (source: string) => number {
  const rules = Object.entries(options.retentionMsBySource ?? {}).map(([glob, ageMs]) => ({
    matches: globMatcher(glob),
    ageMs: checkValue("retentionMsBySource", glob, ageMs, "positive"),
  }));
  const { retentionMs = Infinity } = options;
  return (source) => rules.find(({ matches }) => matches(source))?.ageMs ?? retentionMs;
}
