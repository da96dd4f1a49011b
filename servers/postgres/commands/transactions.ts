// Transaction control, SET and LOCK.
import { hasOption } from "../analyzer/privileges.ts";
import type { Privilege } from "../catalog/acl.ts";
import { childrenOf, descendsFrom, withDescendants } from "../catalog/inheritance.ts";
import type { CatalogObject, Constraint, Table, Trigger } from "../catalog/objects.ts";
import { SqlError } from "../sql_error.ts";
import { checkSessionSetting } from "../state/settings.ts";
import { ALL_CONSTRAINTS, type ConstraintMode } from "../state/transaction.ts";
import type { Task } from "../state/wait.ts";
import { TABLE_LOCKS } from "../storage/locks.ts";
import type { Name, Of, TableLockMode } from "../syntax/ast.ts";
import type { SettingChanges, Statement, TransactionControl } from "../syntax/statement_ast.ts";
import type { CommandContext } from "./context.ts";
import { finishPrepared, prepareTransaction } from "./two_phase.ts";
import { mentioning } from "../catalog/mentions.ts";
import { tablesWithNotNull } from "../catalog/not_null.ts";
import { findDerivedKey } from "./derived_keys.ts";
import { findNotNull } from "./not_null.ts";

const SAVEPOINT_COMMANDS = {
  savepoint: "SAVEPOINT",
  release: "RELEASE SAVEPOINT",
  rollbackTo: "ROLLBACK TO SAVEPOINT",
};

export function needsBlock(command: string): SqlError {
  return new SqlError("25P01", `${command} can only be used in transaction blocks`);
}

export function warnOutsideBlock(backend: CommandContext, command: string): void {
  if (!backend.inBlock) backend.notice("WARNING", "25P01", needsBlock(command).message);
}

export function refuseInBlock(backend: CommandContext, command: string): void {
  if (backend.inBlock) {
    throw new SqlError("25001", `${command} cannot run inside a transaction block`);
  }
}

export function changeSettings(
  { settings, transaction }: CommandContext,
  changes: SettingChanges,
  local: boolean,
): void {
  for (const [name, value] of changes) {
    checkSessionSetting(name);
    settings.checkName(name);
    // A new default applies from the next transaction on.
    const inherited = /^default_(transaction_\w+)/.exec(name)?.[1];
    if (inherited) settings.set(inherited, settings.get(inherited), true);
    const before = settings.find(name);
    settings.set(name, value, local);
    const isNested = transaction.savepoints.length > 1;
    if (settings.get(name) === before || !(transaction.hasQueried || isNested)) continue;
    if (name === "transaction_isolation") {
      throw new SqlError(
        "25001",
        `SET TRANSACTION ISOLATION LEVEL must ${
          transaction.hasQueried
            ? "be called before any query"
            : "not be called in a subtransaction"
        }`,
      );
    }
    if (name === "transaction_read_only" && before === "on") {
      throw new SqlError(
        "25001",
        isNested
          ? "cannot set transaction read-write mode inside a read-only transaction"
          : "transaction read-write mode must be set before any query",
      );
    }
  }
}

function begin(backend: CommandContext, modes: SettingChanges): void {
  if (backend.state === "block") {
    backend.notice("WARNING", "25001", "there is already a transaction in progress");
  }
  changeSettings(backend, modes, true);
  backend.state = "block";
  backend.transaction.modes = modes;
}

/** The modes that AND CHAIN passes on to the next transaction. */
export function currentModes(backend: CommandContext): [name: string, value: string][] {
  return ["transaction_isolation", "transaction_read_only", "transaction_deferrable"]
    .map((name) => [name, backend.setting(name)]);
}

function* end(
  backend: CommandContext,
  { kind, chain }: Of<TransactionControl, "commit" | "rollback">,
): Task<string> {
  if (backend.state === "idle") {
    if (chain) throw needsBlock(`${kind.toUpperCase()} AND CHAIN`);
    backend.notice("WARNING", "25P01", "there is no transaction in progress");
  }
  const hasFailed = backend.state === "failed";
  const modes: SettingChanges = hasFailed || !chain
    ? backend.transaction.modes
    : currentModes(backend);
  const action = hasFailed ? "rollback" : kind;
  if (action === "commit" && backend.transaction.deferred.length > 0) yield* backend.beforeCommit();
  backend[action]();
  if (chain) begin(backend, modes);
  return action.toUpperCase();
}

function* twoPhase(backend: CommandContext, kind: string, identifier: string): Task<string> {
  const tag = kind.toUpperCase();
  if (kind !== "prepare transaction") {
    refuseInBlock(backend, tag);
    finishPrepared(backend, identifier, kind === "commit prepared");
  } else if (backend.state === "block") yield* prepareTransaction(backend, identifier);
  else return yield* end(backend, { kind: "rollback", chain: false });
  return tag;
}

/** Returns the command tag. */
export function* controlTransaction(
  backend: CommandContext,
  control: TransactionControl,
): Task<string> {
  if ("chain" in control) return yield* end(backend, control);
  if ("identifier" in control) return yield* twoPhase(backend, control.kind, control.identifier);
  if (control.kind === "begin") {
    begin(backend, control.modes);
    return control.tag;
  }
  const { kind, name } = control;
  if (backend.state === "idle") throw needsBlock(SAVEPOINT_COMMANDS[kind]);
  const { savepoints } = backend.transaction;
  if (kind === "savepoint") {
    savepoints.push({
      name,
      readOnly: backend.setting("transaction_read_only"),
      rollback: backend.transaction.mark(),
    });
  }
  const index = savepoints.findLastIndex((savepoint) => savepoint.name === name);
  if (index < 0) throw new SqlError("3B001", `savepoint "${name}" does not exist`);
  if (kind === "rollbackTo") savepoints[index]!.rollback();
  const { readOnly } = savepoints[index]!;
  if (readOnly !== backend.setting("transaction_read_only")) {
    backend.settings.set("transaction_read_only", readOnly, true);
  }
  savepoints.length = kind === "release" ? index : index + 1;
  backend.state = "block";
  return SAVEPOINT_COMMANDS[kind].split(" ")[0]!;
}

/** A constraint of the table or domain `parent`. A NOT NULL has no `source`. */
interface NamedConstraint {
  parent: number;
  source?: Constraint | Trigger;
  /** The partition of a foreign key's target, if the name means only that part of the key. */
  partition?: Table;
}

/** The constraints with a name, in the first schema that has any. */
function constraintsNamed(backend: CommandContext, { schema, name }: Name): NamedConstraint[] {
  const { catalog, names } = backend;
  const all: NamedConstraint[] = catalog.named(name).filter((object) => "deferrable" in object)
    .map((source) => ({ parent: source.parent, source }));
  for (
    const parent of new Set(mentioning(catalog, "key into partitions").map((key) => key.parent))
  ) {
    const derived = findDerivedKey(backend, catalog.get(parent), name);
    if (derived) all.push({ parent, source: derived.key, partition: derived.partition });
  }
  for (const table of tablesWithNotNull(catalog, name)) {
    if (findNotNull(backend, table, name)) all.push({ parent: table.oid });
  }

  for (const oid of schema === undefined ? names.path : [names.schema(schema)]) {
    const found = all.filter(({ parent }) => catalog.get(parent).schema === oid);
    if (found.length > 0) return found;
  }
  throw new SqlError("42704", `constraint "${name}" does not exist`);
}

/** Sets the mode of a constraint, and of its copies on the partitions of its table. */
function setMode(
  { catalog }: CommandContext,
  modes: Map<number, ConstraintMode>,
  { parent, source, partition }: NamedConstraint,
  deferred: boolean,
): void {
  if (!source?.deferrable) return;
  const copies = withDescendants(catalog, catalog.get(parent))
    .flatMap(({ oid }) => catalog.children(oid, source.kind))
    .filter(({ oid }) => descendsFrom(catalog, oid, [source.oid]));

  for (const { oid } of copies) {
    if (partition) {
      const byPartition = new Map(modes.get(oid)?.byPartition);
      for (const table of withDescendants(catalog, partition)) byPartition.set(table.oid, deferred);
      modes.set(oid, { ...modes.get(oid), byPartition });
    } else modes.set(oid, { deferred });
  }
}

export function* setConstraints(
  backend: CommandContext,
  { names, deferred }: Of<Statement, "setConstraints">,
): Task {
  const { transaction } = backend;
  warnOutsideBlock(backend, "SET CONSTRAINTS");

  const deferrals = new Map<number, ConstraintMode>(
    names ? transaction.deferrals : [[ALL_CONSTRAINTS, { deferred }]],
  );
  for (const name of names ?? []) {
    for (const constraint of constraintsNamed(backend, name)) {
      if (deferred && !constraint.source?.deferrable) {
        throw new SqlError("42809", `constraint "${name.name}" is not deferrable`);
      }
      setMode(backend, deferrals, constraint, deferred);
    }
  }

  transaction.deferrals = deferrals;
  yield* transaction.runDeferred(false);
}

function lockPrivileges(mode: TableLockMode, version: number): Privilege[] {
  if (mode === "access share" && version < 16) return ["maintain", "select"];
  const privileges: Privilege[] = ["maintain", "update", "delete", "truncate"];
  if (mode === "access share") privileges.push("select");
  const isWeak = version >= 16 && (mode === "access share" || mode === "row share");
  return isWeak || mode === "row exclusive" ? [...privileges, "insert"] : privileges;
}

/** A relation with its descendants, and for a view those that it reads. */
function relationsBehind(
  { catalog, names, version }: CommandContext,
  relation: CatalogObject,
  mode: TableLockMode,
): Set<CatalogObject> {
  const found = new Set([relation]);
  for (const one of found) {
    if (one.kind === "table") { for (const child of childrenOf(catalog, one)) found.add(child); }
    if (one.kind !== "view" || !one.query) continue;
    const rights = hasOption(one, "security_invoker") ? names.rights : names.rights.ofOwner(one);
    for (const used of one.query.uses.map(([oid]) => catalog.get(oid))) {
      if (used.kind !== "table" && used.kind !== "view") continue;
      rights.require(used, ...lockPrivileges(mode, version));
      found.add(used);
    }
  }
  return found;
}

export function lockTables(
  backend: CommandContext,
  { tables, mode, nowait }: Of<Statement, "lock">,
): void {
  if (!backend.inBlock) throw needsBlock("LOCK TABLE");
  for (const name of tables) {
    const named = backend.names.relation(name);
    if (named.kind !== "table" && named.kind !== "view") {
      const kinds = named.kind === "index"
        ? "indexes"
        : named.kind === "composite"
        ? "composite types"
        : `${named.kind}s`;
      throw new SqlError("42809", `cannot lock relation "${named.name}"`, {
        detail: `This is not possible with ${kinds}.`,
      });
    }
    backend.names.rights.require(named, ...lockPrivileges(mode, backend.version));
    for (const table of name.only ? [named] : relationsBehind(backend, named, mode)) {
      if (nowait && !backend.transaction.tryAcquire(-table.oid, TABLE_LOCKS[mode])) {
        throw new SqlError("55P03", `could not obtain lock on relation "${table.name}"`);
      }
      backend.transaction.lockTable(table, mode);
    }
  }
}
