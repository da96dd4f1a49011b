// The locks that the forms of ALTER take (PostgreSQL 15, ALTER TABLE and section 13.3).
import type { CatalogObject } from "../catalog/objects.ts";
import type { Task } from "../state/wait.ts";
import { type LockMode, TABLE_LOCKS } from "../storage/locks.ts";
import type { TableLockMode } from "../syntax/ast.ts";
import type { Alteration } from "../syntax/statement_ast.ts";
import type { CommandContext } from "./context.ts";

/** The storage parameters that running queries depend on. */
const EXCLUSIVE_OPTION =
  /^(?:user_catalog_table|security_\w+|check_option|buffering|fastupdate|gin_pending_list_limit|pages_per_range|autosummarize)$/;

/** CONCURRENTLY waits for the transactions that use a table, but does not hold up those that come later. */
const AFTER_WRITERS: LockMode = { ...TABLE_LOCKS.share, letsOthersPass: true };
const AFTER_ALL_USERS: LockMode = { ...TABLE_LOCKS["access exclusive"], letsOthersPass: true };

/** Every query locks all indexes of its tables, so excluding it from an index excludes it from the table. */
const THROUGH_INDEX: LockMode = { ...TABLE_LOCKS["access exclusive"] };

function levelOf({ kind }: CatalogObject, change: Alteration): TableLockMode {
  const gentleIf = (isGentle: boolean) => isGentle ? "share update exclusive" : "access exclusive";
  switch (change.kind) {
    case "validate":
    case "clusterOn":
    case "attach":
    case "attachIndex":
    case "statisticsTarget":
    case "keyStatistics":
    case "publish":
      return "share update exclusive";
    case "detach":
      return gentleIf(change.mode !== undefined);
    case "rename":
      return gentleIf(kind === "index");
    case "tableTraits":
      return gentleIf("clusteredOn" in change.traits);
    case "options":
      return gentleIf(
        Object.keys(change.options).length > 0 &&
          !Object.keys(change.options).some((name) => EXCLUSIVE_OPTION.test(name)),
      );
    case "alterColumn":
      return gentleIf(
        change.change.kind === "options" ||
          change.change.kind === "hints" && "statistics" in change.change.hints,
      );
    case "addConstraint":
      return change.constraint.kind === "foreign" ? "share row exclusive" : "access exclusive";
    case "enable":
      return change.what === "trigger" ? "share row exclusive" : "access exclusive";
    case "sequence":
      return "share row exclusive";
    case "addValue":
    case "renameValue":
      return "exclusive";
    default:
      return "access exclusive";
  }
}

/** The strongest lock that any part of a statement needs. */
export function alterationLock(object: CatalogObject, changes: Alteration[]): TableLockMode {
  return changes.map((change) => levelOf(object, change))
    .reduce((a, b) => TABLE_LOCKS[a].bit > TABLE_LOCKS[b].bit ? a : b);
}

/** Runs changes of the catalog that lock their objects in `mode`. */
export function withLock<T>(backend: CommandContext, mode: TableLockMode, work: () => T): T {
  const outer = backend.definitionLock;
  backend.definitionLock = mode;
  try {
    return work();
  } finally {
    backend.definitionLock = outer;
  }
}

/** Like `withLock()`, for changes that may pause. */
export function* whileLocking(backend: CommandContext, mode: TableLockMode, work: Task): Task {
  const outer = backend.definitionLock;
  backend.definitionLock = mode;
  try {
    yield* work;
  } finally {
    backend.definitionLock = outer;
  }
}

/** Starts a statement with CONCURRENTLY. */
export function awaitUsers(
  { transaction }: CommandContext,
  table: CatalogObject,
  users: "writers" | "all",
): void {
  transaction.lockTable(table, "share update exclusive");
  transaction.lock(-table.oid, users === "all" ? AFTER_ALL_USERS : AFTER_WRITERS);
}

/** Gives up the lock by which `awaitUsers()` has waited for all users of a table. */
export function admitReaders({ transaction }: CommandContext, table: number): void {
  transaction.unlock(-table, (mode) => mode === AFTER_ALL_USERS);
}

/** Gives up the locks on a table that hold up its writers. The result waits for those and excludes them again. */
export function admitWriters({ transaction }: CommandContext, table: number): () => Task {
  transaction.unlock(
    -table,
    ({ conflicts }) => (conflicts & TABLE_LOCKS["row exclusive"].bit) !== 0,
  );
  return () => transaction.acquire(-table, AFTER_WRITERS);
}

export function lockIndex({ transaction }: CommandContext, index: CatalogObject): void {
  transaction.lock(-index.parent, THROUGH_INDEX);
  transaction.lockTable(index, "access exclusive");
}
