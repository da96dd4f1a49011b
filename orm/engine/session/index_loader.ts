// Fills the indexes of a database that is being opened. No index may keep it from opening.
import { logEntry } from "../../../_internal/log.ts";
import { BOOTSTRAP_ROLE } from "../catalog/acl.ts";
import { CATALOG_TREES } from "../catalog/catalog.ts";
import { storedSqlOf } from "../catalog/dependencies.ts";
import { type Index, isRoutine, type Routine } from "../catalog/objects.ts";
import { indexAccess } from "../executor/indexes.ts";
import type { Row } from "../plan/rows.ts";
import { SqlError } from "../sql_error.ts";
import { quoteIdentifier } from "../syntax/quote.ts";
import { raise } from "../types/errors.ts";
import type { Type } from "../types/mod.ts";
import { type Backend, toSqlError } from "./backend.ts";

/** The settings by which a function that is declared immutable most often is not. */
const FORMAT_SETTINGS =
  /^(?:timezone|datestyle|intervalstyle|extra_float_digits|bytea_output|default_text_search_config|pg_trgm\..*)$/;
const OUT_OF_MEMORY = "53200";

/** The keys that the folder has for an index, by the positions of their rows. */
type ReadKeys = (index: Index, types: Type[]) => ReadonlyMap<number, Row>;

function routinesOf({ catalog }: Backend, index: Index): Routine[] {
  return storedSqlOf(index).flatMap(({ uses }) => uses)
    .flatMap(([oid]) => catalog.find(oid) ?? []).filter(isRoutine);
}

function define({ transaction }: Backend, index: Index): Index {
  for (const tree of CATALOG_TREES) transaction.writes.put(tree, index);
  return index;
}

/** Runs `work`, or else undoes it and returns its error. */
function failureOf(backend: Backend, work: () => void): SqlError | undefined {
  const rollback = backend.transaction.mark();
  try {
    work();
  } catch (error) {
    if (error instanceof SqlError && error.code === OUT_OF_MEMORY) throw error;
    rollback();
    return toSqlError(error);
  }
}

/** Fails unless all keys are plain to compute or are in the folder. */
function restore(backend: Backend, index: Index, readKeys: ReadKeys): void {
  const access = indexAccess(backend, index);
  if (!access.keptKeys) return access.build({ isLoading: true });
  const known = readKeys(index, access.keys.map(({ type }) => type));
  access.build({
    isLoading: true,
    knownKey: ({ position }) =>
      known.get(position) ?? raise(new SqlError("55000", "the folder lacks a key")),
  });
}

/** Takes the settings that the sessions which wrote the rows are most likely to have had. */
function guessSettings(backend: Backend, index: Index): void {
  const { catalog, settings, database: { cluster }, names: { shared, rights: { role } } } = backend;
  const { oid, settings: own } = shared.currentDatabase;
  const configured: Record<string, string> = {
    search_path: "public",
    ...Object.fromEntries(cluster.storedSettings),
    ...Object.fromEntries(cluster.config.settings),
    ...own[0],
    ...role.settings[0],
    ...role.settings[oid],
  };
  const schemas = [...routinesOf(backend, index), index].map(({ schema }) =>
    quoteIdentifier(catalog.get(schema).name)
  );
  settings.restart(BOOTSTRAP_ROLE, [
    ...Object.entries(configured).filter(([name]) => FORMAT_SETTINGS.test(name)),
    ["search_path", [...schemas, configured.search_path].join(", ")],
    ["transaction_read_only", "on"],
  ]);
}

/** Computes the keys, and notes the settings that they came to depend on. */
function compute(backend: Backend, index: Index): void {
  guessSettings(backend, index);
  const read = backend.settingsRead = new Set<string>();
  try {
    indexAccess(backend, define(backend, index)).build({ isLoading: true });
  } finally {
    backend.settingsRead = undefined;
  }
  const names = [...read].filter((name) => FORMAT_SETTINGS.test(name));
  const assumed = Object.fromEntries(names.map((name) => [name, backend.setting(name)]));
  define(backend, { ...index, assumed: names.length > 0 ? assumed : undefined });
}

function report(backend: Backend, { oid, parent }: Index, failure: SqlError | undefined): void {
  const { names, catalog, clock, database: { config, cluster } } = backend;
  const { assumed } = catalog.get<Index>(oid);
  if (!failure && !assumed) return;
  const [index, table] = [oid, parent].map((one) => names.print(catalog.get(one), true));
  const problem = failure
    ? `could not be built (${failure.message}), and is not used`
    : `is used only by sessions with ${
      Object.entries(assumed!).map(([name, value]) => `${name} = '${value}'`).join(" and ")
    }`;
  const message = `index ${index} of table ${table} in database "${config.database}" ${problem}. ` +
    `With the settings of your application, run: REINDEX INDEX ${index}`;
  cluster.log?.(logEntry("warn", message, {}, clock));
}

/** Fills all indexes. The tables must have their rows. */
export function loadIndexes(backend: Backend, readKeys: ReadKeys): void {
  const { functions } = backend.database.cluster;
  // The code of a function in TypeScript may have changed since its keys were stored.
  const hasNewCode = (index: Index) =>
    routinesOf(backend, index).some(({ body }) => functions.has(body));
  const pending = backend.catalog.ofKind("index").filter((index) =>
    index.unbuilt || hasNewCode(index) ||
    failureOf(backend, () => restore(backend, index, readKeys))
  );
  // A function may read other tables, and must not look into an index that is still empty.
  for (const index of pending) define(backend, { ...index, unbuilt: true });
  for (const index of pending) {
    const failure = failureOf(backend, () => compute(backend, { ...index, unbuilt: undefined }));
    report(backend, index, failure);
  }
}
