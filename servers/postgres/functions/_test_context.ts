import { systemClock } from "../../../_internal/time.ts";
import type { CallContext } from "../types/type.ts";
import { BASE_VERSION } from "../versions.ts";

const DEFAULT_SETTINGS: Readonly<Record<string, string>> = {
  timezone: "America/New_York",
  datestyle: "ISO, MDY",
  intervalstyle: "postgres",
  extra_float_digits: "1",
  default_text_search_config: "english",
  bytea_output: "hex",
  lc_monetary: "C",
  "pg_trgm.similarity_threshold": "0.3",
  "pg_trgm.word_similarity_threshold": "0.6",
  "pg_trgm.strict_word_similarity_threshold": "0.5",
};

/** A session for tests that call types and functions without an engine. */
export function testContext(settings = DEFAULT_SETTINGS): CallContext {
  const now = systemClock.now() * 1000;
  return {
    setting: (name) => settings[name]!,
    version: BASE_VERSION,
    clock: systemClock,
    transactionMicros: now,
    statementMicros: now,
    currentMicros: () => systemClock.now() * 1000,
    notice() {},
    checkInterrupt() {},
    typeByOid: () => undefined,
  };
}
