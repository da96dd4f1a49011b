// Brings the indexes of a database that is being opened up to date. Most are in the folder, and need only the
// latest commits. No index may keep the database from opening.
import process from "node:process";
import { VERSION } from "../../../_internal/version.ts";
import { logEntry } from "../../../_internal/log.ts";
import { BOOTSTRAP_ROLE } from "../catalog/acl.ts";
import { CATALOG_TREES } from "../catalog/catalog.ts";
import { storedSqlOf } from "../catalog/dependencies.ts";
import { type Index, isRoutine, type Routine } from "../catalog/objects.ts";
import { type IndexAccess, indexAccess } from "../executor/indexes.ts";
import { baseType } from "../plan/expr.ts";
import { SqlError } from "../sql_error.ts";
import type { DatabaseConfig } from "../state/database_state.ts";
import type { Item } from "../storage/items.ts";
import { type TreeHandle, tupleAt } from "../storage/versions.ts";
import { quoteIdentifier } from "../syntax/quote.ts";
import { raise } from "../types/errors.ts";
import { hasOwnOrder } from "../types/mod.ts";
import { type Backend, toSqlError } from "./backend.ts";
import { classesOfIndex, comparisonOf } from "../catalog/default_classes.ts";
import { inSession } from "../state/running_session.ts";

/** The settings by which a function that is declared immutable most often is not. */
const FORMAT_SETTINGS =
  /^(?:timezone|datestyle|intervalstyle|extra_float_digits|bytea_output|default_text_search_config|pg_trgm\..*)$/;
/** The errors that say nothing about an index: of memory, of the disk, and of a damaged page. */
const FATAL_CODES = ["53200", "53100", "58030", "XX001"];
/** The types whose order no locale and no version of Unicode affects. */
const FIXED_ORDER =
  /^(?:bool|int[248]|oid|float[48]|numeric|uuid|text|varchar|bpchar|name|bytea|date|time|timestamp(?:tz)?)$/;

/** The state of the indexes in the folder. */
interface StoredIndexes {
  /** The result of `runtimeOf()` when they were built. Without it, none can be relied on. */
  runtime: string | undefined;
  /** The trees that have changes in the log. */
  changed: Pick<ReadonlySet<number>, "has">;
  /** Applies those changes to a tree. */
  replay(handle: TreeHandle<Item>): void;
}

/** Names all that collations and built-in functions depend on. Deno's ICU is a part of its V8. */
export function runtimeOf({ locale, ctype, version }: DatabaseConfig): string {
  const { v8, icu, unicode, tz } = process.versions;
  return JSON.stringify({ groundwork: VERSION, v8, icu, unicode, tz, locale, ctype, version });
}

function isComputed({ keys, where }: Index): boolean {
  return where !== undefined || keys.some(({ source }) => typeof source !== "number");
}

/** Whether its keys or their order may be different in another runtime. */
function dependsOnRuntime({ index, keys }: IndexAccess): boolean {
  return isComputed(index) ||
    keys.some((key) => hasOwnOrder(key) || !FIXED_ORDER.test(baseType(key.type).name));
}

function routinesOf({ catalog }: Backend, index: Index): Routine[] {
  return storedSqlOf(index).flatMap(({ uses }) => uses)
    .flatMap(([oid]) => catalog.find(oid) ?? []).filter(isRoutine)
    .concat(classesOfIndex(catalog, index).flatMap((entry) => comparisonOf(catalog, entry) ?? []));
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
    if (error instanceof SqlError && FATAL_CODES.includes(error.code)) throw error;
    rollback();
    return toSqlError(error);
  }
}

/** Fails unless all keys are plain to compute or are in the folder. */
function rebuild(access: IndexAccess): void {
  if (!access.keptKeys) return access.build({ isLoading: true });
  const known = access.backend.transaction.latest(access.keptKeys);
  access.build({
    isLoading: true,
    knownKey: ({ position }) =>
      tupleAt(known, position)?.values ?? raise(new SqlError("55000", "the folder lacks a key")),
  });
}

/** Returns whether the index had to be built anew. It fails for one that can no longer be compiled. */
function restore(
  backend: Backend,
  index: Index,
  stored: StoredIndexes,
  isSameRuntime: boolean,
): boolean {
  if (isSameRuntime && !isComputed(index) && !stored.changed.has(index.oid)) return false;
  const access = indexAccess(backend, index);
  const isSound = isSameRuntime || (stored.runtime !== undefined && !dependsOnRuntime(access));
  if (isSound) inSession(backend, () => stored.replay(access));
  else rebuild(access);
  return !isSound;
}

/** Takes the settings that the sessions which wrote the rows are most likely to have had. */
function guessSettings(backend: Backend, index: Index): void {
  const { catalog, settings, database: { cluster }, names: { shared, rights: { role } } } = backend;
  const { oid, settings: own } = shared.currentDatabase;
  const configured: Record<string, string> = {
    search_path: "public",
    ...Object.fromEntries(cluster.storedSettings),
    ...Object.fromEntries(cluster.config.settings),
    ...shared.settingsOfAll,
    ...own[0],
    ...role.settings[0],
    ...role.settings[oid],
  };
  const schemaName = ({ schema }: { schema: number }) => quoteIdentifier(catalog.get(schema).name);
  const schemas = [...routinesOf(backend, index), index].map(schemaName);
  settings.restart(BOOTSTRAP_ROLE, [
    ...Object.entries(configured).filter(([name]) => FORMAT_SETTINGS.test(name)),
    [
      "search_path",
      [...schemas, configured.search_path, ...catalog.ofKind("extension").map(schemaName)].join(
        ", ",
      ),
    ],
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

/** Returns whether any index has been built. The tables must have their rows. */
export function loadIndexes(backend: Backend, stored: StoredIndexes): boolean {
  const { cluster: { functions }, config } = backend.database;
  const isSameRuntime = stored.runtime === runtimeOf(config);
  // The code of a function in TypeScript may have changed since its keys were stored.
  const hasNewCode = (index: Index) =>
    routinesOf(backend, index).some(({ body }) => functions.has(body));
  let hasBuilt = false;
  const pending = backend.catalog.ofKind("index").filter((index) => {
    if (index.unbuilt || hasNewCode(index)) return true;
    const failure = failureOf(backend, () => {
      if (restore(backend, index, stored, isSameRuntime)) hasBuilt = true;
    });
    if (!failure && index.assumed) report(backend, index, undefined);
    return failure !== undefined;
  });

  // A function may read other tables, and must not look into an index that is still empty.
  for (const index of pending) {
    define(backend, { ...index, unbuilt: true });
    backend.transaction.writes.clearIndex(index.oid);
  }
  for (const index of pending) {
    const failure = failureOf(backend, () => compute(backend, { ...index, unbuilt: undefined }));
    report(backend, index, failure);
  }
  return hasBuilt || pending.length > 0;
}
