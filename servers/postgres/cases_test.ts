// Slow: it replays thousands of recorded steps.
/**
 * Replays `testdata/cases`; `_test_cases.ts` describes the steps. A file named `NAME.18` is for version 18, and
 * one without a number for 15, with the locale `C.UTF-8`.
 *
 * The files `calls_*` have a few calls of each function; `conformance/compare_calls.ts` makes many more.
 *
 * To record, set `GROUNDWORK_INCUMBENT` to the folders of the programs of each version, separated by colons.
 * `vectors.18` needs pgvector, `feed_text` wal2json, and `feed_decoderbufs`, which is only for 15, decoderbufs.
 */
import { type Place, recordedCases } from "../../_internal/testing/recorded_cases.ts";
import { IS_SOAK, setting } from "../../_internal/testing/settings.ts";
import { DATABASE, type Server, SqlSession } from "./_test_cases.ts";
import { startPostgres } from "./_test_incumbent.ts";
import { Engine } from "./mod.ts";
import { openOn } from "./session/_test_folders.ts";

/** The variant that a Compose file usually asks for: version 18 with the locale `en_US.utf8`. */
const LATEST = "18";
/** The files that always run in that variant too. The others do in a soak test. */
const SENSITIVE =
  /^(?:catalog_rows|collations|event_reports|feed_pgoutput|feed_slots|listed_objects|locales|migrations|not_null|partition_pruning|queries|rare_definitions|retyping|routine_context|schema|system_columns|text_names)\b/;
/** The files that have no answers for that variant. */
const OF_ONE_VERSION = [
  "cost_cutoffs.17",
  "effects.17",
  "feed_decoderbufs",
  "guarded_conditions.17",
  "named_features.17",
  "permissions.17",
];
/** The variant with a folder and a cache of a few pages, which has no answers of its own. */
const PAGES = "pages";
const PAGED =
  /^(?:changes|feed_slots|feed_text|indexes_and_types|large_objects|rare_definitions|retyping|row_types|sessions|vectors)\b/;

function versionOf(file: string): number {
  return Number(file.split(".")[1] ?? 15);
}

function variantsOf(file: string): string[] {
  // What a version has added, the one before must refuse.
  if (file.startsWith("additions.")) return [String(versionOf(file) - 1)];
  if (file === "changed_functions") return ["16", "17", LATEST];

  const latest = OF_ONE_VERSION.includes(file) ? [] : [LATEST];
  if (setting("GROUNDWORK_RECORD")) return latest;
  if (IS_SOAK) return [...latest, PAGES];
  return [...SENSITIVE.test(file) ? latest : [], ...PAGED.test(file) ? [PAGES] : []];
}

function serverOptionsOf({ file, variant }: Place): { version: number; locale?: string } {
  if (variant === LATEST) return { version: 18, locale: "en_US.utf8" };
  return { version: /^\d+$/.test(variant) ? Number(variant) : versionOf(file) };
}

function openEngine(place: Place): Promise<Server> {
  const hasSlots = place.inputs.some((sql) => sql.includes("pg_create_logical_replication_slot"));
  const settings = hasSlots ? { wal_level: "logical" } : {};
  const options = { ...serverOptionsOf(place), database: DATABASE, settings };
  if (place.variant !== PAGES) return Engine.open(undefined, options);

  // At serializable, a transaction that has written pages conflicts with all who read its tables.
  const cacheBytes = place.file === "writes_in_detail" ? 16_384 : 2_048;
  return openOn(undefined, { ...options, cacheBytes });
}

recordedCases("the engine answers as PostgreSQL", {
  folder: new URL("testdata/cases/", import.meta.url),
  quickShare: 2 / 3,
  variants: variantsOf,
  startOurs: async (place) => new SqlSession(await openEngine(place)),
  async startIncumbent(place, folders) {
    return new SqlSession(await startPostgres(serverOptionsOf(place), folders));
  },
});
