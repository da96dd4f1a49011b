// Adding, replacing and finding the objects that definitions are about.
import { aclClassOf, BOOTSTRAP_ROLE, granteesOf, initialAcl, ownerOf } from "../catalog/acl.ts";
import { CATALOG_TREES } from "../catalog/catalog.ts";
import type { CatalogContext } from "../catalog/context.ts";
import { dependenciesOf } from "../catalog/dependencies.ts";
import { successorOf } from "../catalog/earlier_versions.ts";
import { findTable } from "../catalog/find_table.ts";
import { checkForeign } from "../catalog/foreign.ts";
import { freeName, namedInSchema } from "../catalog/generated_names.ts";
import { refuseNotNullName } from "../catalog/not_null.ts";
import {
  type CatalogObject,
  type Column,
  type Constraint,
  FIRST_USER_OID,
  inputsOf,
  isOperator,
  isRelation,
  isRoutine,
  isTemporarySchema,
  isType,
  type Parameter,
  PG_CATALOG,
  PUBLIC,
  type Routine,
  type Table,
} from "../catalog/objects.ts";
import { insufficientPrivilege, permissionDenied } from "../catalog/rights.ts";
import { isShared } from "../catalog/shared_objects.ts";
import { findSearchObject } from "../catalog/text_search.ts";
import type { Row } from "../plan/rows.ts";
import { SqlError, unsupported } from "../sql_error.ts";
import { completeTuple } from "../state/missing_values.ts";
import type { Task } from "../state/wait.ts";
import { detachMembers } from "../storage/detach_values.ts";
import { TABLE_LOCKS } from "../storage/locks.ts";
import { leavesOf } from "../storage/tree_pages.ts";
import { heapOf, type Snapshot } from "../storage/versions.ts";
import { type Name, nameText, type TableLockMode } from "../syntax/ast.ts";
import type { NewRelation, ObjectReference } from "../syntax/statement_ast.ts";
import type { CommandContext } from "./context.ts";
import { checkBuiltinNames } from "./builtins/clashes.ts";

export type Place = Pick<CatalogObject, "oid" | "name" | "schema" | "parent">;

/** The codes for an object or its container not existing. */
const MISSING = ["42P01", "42704", "42883", "3F000", "3D000", "42703"];

export function sameInputs(a: Routine, b: Routine): boolean {
  return inputsOf(a).map(({ type }) => type).join() === inputsOf(b).map(({ type }) => type).join();
}

/** The error for an object whose name another one has, if the two cannot share it. */
export function clash(
  { catalog }: CatalogContext,
  object: CatalogObject,
  other: CatalogObject,
): SqlError | undefined {
  const { name, kind } = object;
  if (other.oid === object.oid || (other.schema !== object.schema && kind !== "extension")) {
    return undefined;
  }
  if (isRelation(object) && isRelation(other)) {
    return new SqlError("42P07", `relation "${name}" already exists`);
  }
  if (isType(object) && isType(other)) {
    return new SqlError("42710", `type "${name}" already exists`);
  }
  if (isRoutine(object) && isRoutine(other)) {
    return sameInputs(object, other)
      ? new SqlError("42723", `function "${name}" already exists with same argument types`)
      : undefined;
  }
  if (isOperator(object) && isOperator(other)) {
    return object.types.join() === other.types.join()
      ? new SqlError("42723", `operator ${name} already exists`)
      : undefined;
  }
  if (kind !== other.kind || kind === "system privileges" || object.parent !== other.parent) {
    return undefined;
  }
  // Each access method has its own operator classes and families.
  if ("method" in object && "method" in other && object.method !== other.method) return undefined;
  if (kind === "collation") {
    const schema = catalog.get(object.schema).name;
    return new SqlError("42710", `collation "${name}" already exists in schema "${schema}"`);
  }
  return new SqlError(
    kind === "schema" ? "42P06" : "42710",
    `${kind} "${name}"${
      object.parent ? ` for relation "${catalog.get(object.parent).name}"` : ""
    } already exists`,
  );
}

function checkChangeable(object: CatalogObject): void {
  const { oid, name } = object;
  if (oid < FIRST_USER_OID && oid !== PUBLIC && !isShared(object)) {
    throw new SqlError("42501", `permission denied: "${name}" is a system catalog`);
  }
}

/** Locks belong to one database, so a change of a shared object that is open in another cannot be awaited. */
function lockShared(
  { database, transaction, pid }: CommandContext,
  { kind, name }: CatalogObject,
): void {
  const request = { pid, resource: `${kind} ${name}`, mode: TABLE_LOCKS.exclusive };
  transaction.lock(request.resource, request.mode);
  for (const { locks } of database.cluster.databases.values()) {
    if (locks === database.locks) continue;
    if (!locks.tryAcquire(request)) {
      throw new SqlError("40001", `${kind} "${name}" is being changed in another database`);
    }
    locks.release([request]);
  }
}

export function removeObject(
  backend: CommandContext,
  object: CatalogObject,
  mode = backend.definitionLock,
): void {
  const { transaction } = backend;
  checkChangeable(object);
  if (isShared(object)) lockShared(backend, object);
  transaction.lockTable(object, mode);
  for (const tree of CATALOG_TREES) transaction.writes.remove(tree, object);
}

/** The kinds of object that stay outside the extension whose script creates them. */
const NEVER_MEMBERS = [
  "extension",
  "system privileges",
  "default privileges",
  "statistics object",
  "publication",
  "user mapping",
];

/** An index, a trigger and their like go with their table. The sequence of a column is a member itself. */
function canBeMember({ catalog }: CatalogContext, object: CatalogObject): boolean {
  if (isShared(object) || isTemporarySchema(object) || catalog.isTemporary(object)) return false;
  return object.parent ? object.kind === "sequence" : !NEVER_MEMBERS.includes(object.kind);
}

/** An extension's script makes its new objects members, and sets the privileges that dumps leave out. */
function withMembership<T extends CatalogObject>(
  backend: CommandContext,
  object: T,
  old: CatalogObject | undefined,
): T {
  const by = backend.scriptOwner;
  if (by === undefined) return object;

  const isAffected = old
    ? object.installed?.by === by && object.acl !== old.acl
    : canBeMember(backend, object);
  return isAffected ? { ...object, installed: { by, acl: object.acl } } : object;
}

/** Adds or replaces an object. It locks the name, and keeps the object's dependencies from being dropped. */
export function saveObject<T extends CatalogObject>(
  backend: CommandContext,
  object: T,
  mode?: TableLockMode,
): T {
  const { catalog, transaction } = backend;
  const old = catalog.find(object.oid);
  // A new definition under OR REPLACE stays a member of its extension.
  if (old?.installed && !("installed" in object)) object = { ...object, installed: old.installed };
  if (isShared(object)) lockShared(backend, object);
  else if (!old && (!object.parent || object.kind === "sequence")) {
    const owner = object.parent
      ? ownerOf(catalog, object)
      : object.owner ?? backend.settings.currentRole;
    object = { ...object, owner, acl: initialAcl(catalog, object, owner) };
  }
  object = withMembership(backend, object, old);
  if (!old && object.schema === PG_CATALOG && isRelation(object) && object.kind !== "index") {
    throw insufficientPrivilege(`permission denied to create "pg_catalog.${object.name}"`, {
      detail: "This schema takes functions, operators and types, but no new relations.",
    });
  }
  for (const role of [object.owner ?? 0, ...granteesOf(object)]) {
    if (role >= FIRST_USER_OID) transaction.lock(-role, TABLE_LOCKS["access share"]);
  }
  if (old?.name !== object.name || old.schema !== object.schema) {
    checkBuiltinNames(backend, object, old?.name === object.name);
    transaction.lock(
      `name ${object.schema || object.parent} ${object.name}`,
      TABLE_LOCKS.exclusive,
    );
  }
  for (const other of catalog.named(object.name)) {
    const error = clash(backend, object, other);
    const isDefinedNow = other.kind === "enum" && other.isShell && isType(object) &&
      !("isShell" in object);
    if (error && isDefinedNow) removeObject(backend, other);
    else if (error) throw error;
  }
  if (object.kind === "constraint" && old?.name !== object.name) {
    refuseNotNullName(catalog, catalog.get(object.parent), object.name);
  }
  checkForeign(catalog, object);
  if (object.parent) checkChangeable(catalog.get(object.parent));
  for (const { on } of dependenciesOf(catalog, withChangedColumns(object, old))) {
    transaction.lock(-on[0], TABLE_LOCKS["access share"]);
  }
  if (old) {
    removeObject(backend, old, isShared(old) ? "exclusive" : mode);
    object = successorOf(old, object);
  }
  // Its names and definitions are slices of a script, which may be a whole dump.
  detachMembers(object, old);
  for (const tree of CATALOG_TREES) transaction.writes.put(tree, object);
  return object;
}

/** Whoever drops what an unchanged column depends on already finds that column, and waits for its table. */
function withChangedColumns(object: CatalogObject, old: CatalogObject | undefined): CatalogObject {
  if (object.kind !== "table" || old?.kind !== "table") return object;
  return { ...object, columns: object.columns.filter((column, i) => column !== old.columns[i]) };
}

export function newPlace(backend: CommandContext, name: string, schema = 0, parent = 0): Place {
  return { oid: backend.database.newOid(), name, schema, parent };
}

/** Whether the script of one of the engine's own extensions is running. */
export function isCreatingBundled({ catalog, scriptOwner }: CommandContext): boolean {
  const extension = scriptOwner === undefined ? undefined : catalog.find(scriptOwner);
  return extension?.kind === "extension" && extension.version === undefined;
}

/** The schema that a new object goes into. */
export function creationSchema({ names }: CatalogContext, { schema, pos }: Name): number {
  const oid = schema === undefined ? names.explicitPath[0] : names.schema(schema, pos);
  if (oid === undefined) {
    throw new SqlError("3F000", "no schema has been selected to create in", { position: pos });
  }
  if (oid !== PG_CATALOG) checkChangeable(names.catalog.get(oid));
  return oid;
}

/** The identity of a new object in a schema. Errors point at `pos`, which only CREATE TABLE gives. */
export function placeFor(
  backend: CommandContext,
  written: Name,
  temporary = false,
  pos?: number,
): Place {
  const { names } = backend, { schema, name } = names.local({ ...written, pos });
  if (temporary || schema === "pg_temp") {
    if (schema !== undefined && schema !== "pg_temp") {
      throw new SqlError("42P16", "cannot create temporary relation in non-temporary schema", {
        position: pos,
      });
    }
    const { currentDatabase } = names.shared;
    if (!names.rights.has(currentDatabase, "temporary")) {
      throw insufficientPrivilege(
        `permission denied to create temporary tables in database "${currentDatabase.name}"`,
        { position: pos },
      );
    }
    backend.hasTemporarySchema = true;
    return newPlace(
      backend,
      name,
      names.findSchema("pg_temp") ??
        saveObject(backend, {
          kind: "schema",
          owner: BOOTSTRAP_ROLE,
          ...newPlace(backend, names.temporarySchema),
        }).oid,
    );
  }
  const oid = creationSchema(backend, { ...written, pos });
  if (!names.rights.has(names.catalog.get(oid), "create") && !isCreatingBundled(backend)) {
    throw permissionDenied(names.catalog.get(oid), pos);
  }
  return newPlace(backend, name, oid);
}

export function relationAt(
  { catalog }: CatalogContext,
  { name, schema }: Pick<Place, "name" | "schema">,
): CatalogObject | undefined {
  return catalog.named(name).find((other) => other.schema === schema && isRelation(other));
}

export function skipping(backend: CommandContext, code: string, reason: string): undefined {
  backend.notice("NOTICE", code, `${reason}, skipping`);
}

/** For IF NOT EXISTS: gives the error that saving an object would meet for its name as a notice, if there is any. */
export function skipsExisting(backend: CommandContext, object: CatalogObject): boolean {
  const [error] = backend.catalog.named(object.name).flatMap((other) =>
    clash(backend, object, other) ?? []
  );
  if (error) skipping(backend, error.code, error.message);
  return error !== undefined;
}

/** The identity of a new relation, unless IF NOT EXISTS finds one. */
export function placeRelation(
  backend: CommandContext,
  { name, temporary, ifNotExists, unlogged, onCommit }:
    & Omit<NewRelation, "options">
    & Pick<Table, "onCommit">,
  pos?: number,
): Place | undefined {
  const place = { ...placeFor(backend, name, temporary, pos), ...unlogged && { unlogged } };
  if (unlogged && isTemporarySchema(backend.catalog.find(place.schema))) {
    throw new SqlError("42P16", "only temporary relations may be created in temporary schemas");
  }
  if (onCommit && !isTemporarySchema(backend.catalog.find(place.schema))) {
    throw new SqlError("42P16", "ON COMMIT can only be used on temporary tables");
  }
  return ifNotExists && relationAt(backend, place)
    ? skipping(backend, "42P07", `relation "${place.name}" already exists`)
    : place;
}

/** A free name such as `users_email_key`. */
export function generateName(
  { catalog }: CatalogContext,
  owner: CatalogObject,
  columns: string[],
  label: string,
): string {
  const isTaken = (name: string) => namedInSchema(catalog, owner.schema, name).length > 0;
  return freeName(owner.name, columns, label, isTaken);
}

const IN_USE = "is being used by active queries in this session";

/** Locks a table for a change that no running statement or pending trigger may overlap. */
export function claimTable(
  { transaction }: CommandContext,
  table: CatalogObject,
  command: string,
  mode: TableLockMode = "access exclusive",
): void {
  checkChangeable(table);
  transaction.lockTable(table, mode);
  const obstacle = transaction.running.flat().some(([{ oid }]) => oid === table.oid)
    ? IN_USE
    : transaction.deferred.some((one) => one.table === table.oid) && "has pending trigger events";
  if (obstacle) {
    throw new SqlError("55006", `cannot ${command} "${table.name}" because it ${obstacle}`);
  }
}

/** Refuses a command on a table whose rows a cursor or a loop of this session is reading. */
export function refuseWhileRead(
  { transaction }: CommandContext,
  oid: number,
  command: string,
): void {
  for (const { query } of transaction.readers) {
    const table = query?.openTables.find((used) => used.oid === oid);
    if (table?.kind !== "table" || table.partitionKey) continue;
    throw new SqlError("55006", `cannot ${command} "${table.name}" because it ${IN_USE}`);
  }
}

/** A definition may depend only on types that the current role has USAGE on. */
export function requireTypeUsage({ catalog, names }: CatalogContext, types: number[]): void {
  for (const oid of types) {
    const definition = catalog.typeOwner(oid);
    if (definition && aclClassOf(definition) === "type") names.rights.require(definition, "usage");
  }
}

/** A table that the current role owns. */
export function findOwnTable(
  backend: CatalogContext,
  name: Name,
  ...kinds: Table["kind"][]
): Table {
  const table = findTable(backend, name, ...kinds);
  backend.names.rights.requireOwner(table);
  return table;
}

function findRoutine(
  { names }: CatalogContext,
  { kind, name, args, isAggregate, mayListOutputs }: ObjectReference,
): Routine {
  const types = args?.map((arg) => names.type(arg, true));
  const fits = (parameters: Parameter[]) =>
    !types || parameters.map(({ type }) => type).join() === types.map(({ oid }) => oid).join();
  const named = names.lookUp(name, isRoutine);
  const byInputs = named.filter((routine) => fits(inputsOf(routine)));
  const byAll = types && mayListOutputs &&
    named.find((one) => (kind === "routine" || one.kind === kind) && fits(one.parameters));
  const found = byAll && byAll !== byInputs[0] ? [...byInputs, byAll] : byInputs;
  if (!found[0] && !types) {
    const noun = kind === "procedure" ? kind : "function";
    throw new SqlError("42883", `could not find a ${noun} named "${nameText(name)}"`);
  }
  if (!found[0]) {
    throw new SqlError(
      "42883",
      `${kind} ${nameText(name)}(${
        types?.map(({ sqlName }) => sqlName).join(", ") ?? ""
      }) does not exist`,
    );
  }
  if (types ? byAll && byAll !== found[0] : found.length > 1) {
    const hint = types
      ? undefined
      : `Add the types of the arguments to say which ${kind} you mean.`;
    throw new SqlError("42725", `${kind} name "${nameText(name)}" is not unique`, { hint });
  }
  if (isAggregate === false && found[0].aggregate) {
    throw new SqlError("42809", `"${nameText(name)}" is an aggregate function`, {
      hint: "An aggregate is removed with DROP AGGREGATE.",
    });
  }
  if (isAggregate && !found[0].aggregate) {
    const signature = `${nameText(name)}(${types?.map(({ sqlName }) => sqlName).join(", ") ?? ""})`;
    throw new SqlError("42809", `function ${signature} is not an aggregate`);
  }
  return found[0];
}

function findByTypes(
  { names, catalog }: CatalogContext,
  { kind, name, args }: ObjectReference,
): CatalogObject {
  const types = args!.map((arg) => names.type(arg));
  const found = kind === "cast"
    ? catalog.findCast(types[0]!, types[1]!)
    : names.lookUp(name, isOperator).find((one) =>
      one.types.join() === types.map(({ oid }) => oid).join()
    );
  if (found) return found;
  const texts = types.map(({ sqlName }) => sqlName);
  throw kind === "cast"
    ? new SqlError("42704", `cast from type ${texts.join(" to type ")} does not exist`)
    : new SqlError(
      "42883",
      `operator does not exist: ${texts.toSpliced(-1, 0, nameText(name)).join(" ")}`,
    );
}

/** The kinds of object whose names are unique in a database. */
const KINDS_WITHOUT_SCHEMA = [
  "extension",
  "publication",
  "event trigger",
  "foreign-data wrapper",
  "server",
];

/** The kinds of object that each have their own set of names in a schema. */
const KINDS_WITH_OWN_NAMES = [
  "statistics object",
  "collation",
  "conversion",
  "operator class",
  "operator family",
];

/** The table or domain after ON, as in `DROP TRIGGER audit ON orders`. */
function findParent(
  backend: CatalogContext,
  { table, ofDomain }: ObjectReference,
): CatalogObject | undefined {
  if (!table) return undefined;
  if (ofDomain) return findObject(backend, { kind: "domain", name: table });
  return backend.names.relation({ ...table, pos: undefined });
}

/** Looks for an object by its name alone. `word` is what an error calls it if it is missing. */
function lookUpByName(
  { names, catalog }: CatalogContext,
  { kind, name, method }: ObjectReference,
  parent: CatalogObject | undefined,
  relationNoun: string,
): { found: CatalogObject | undefined; word: string } {
  const hasKind = (object: CatalogObject): object is CatalogObject =>
    object.kind === kind && (!method || ("method" in object && object.method === method));

  if (parent || KINDS_WITHOUT_SCHEMA.includes(kind)) {
    const parentOid = parent?.oid ?? 0;
    const found = catalog.named(name.name).find((object) =>
      object.parent === parentOid && hasKind(object)
    );
    return { found, word: kind };
  }

  if (KINDS_WITH_OWN_NAMES.includes(kind)) {
    // The search path finds only the relations and types of the temporary schema.
    const found = names.lookUp(name, hasKind).find((object) =>
      name.schema || !catalog.isTemporary(object)
    );
    return { found, word: kind };
  }
  if (kind === "type" || kind === "domain") {
    return { found: names.lookUp(name, isType)[0], word: "type" };
  }
  return { found: names.lookUp(name, isRelation)[0], word: relationNoun };
}

function findByName(
  backend: CatalogContext,
  reference: ObjectReference,
  noun: string,
): CatalogObject {
  const parent = findParent(backend, reference);
  const { found, word } = lookUpByName(backend, reference, parent, noun);
  if (found) return found;

  // A missing schema is reported first.
  const { schema, name } = reference.name;
  if (schema !== undefined && noun !== "relation") backend.names.schema(schema);

  const isMissingRelation = word === noun && /relation|table|view|sequence/.test(noun);
  const shown = word === "type" || KINDS_WITH_OWN_NAMES.includes(word)
    ? nameText(reference.name)
    : name;
  const place = parent ? ` for table "${parent.name}"` : "";
  throw new SqlError(
    isMissingRelation ? "42P01" : "42704",
    `${word} "${shown}"${place} does not exist`,
  );
}

/**
 * Finds the object that a statement names. A reference to one kind of relation matches every kind.
 * `noun` names a missing relation in the error.
 */
export function findObject(
  backend: CatalogContext,
  reference: ObjectReference,
  noun = "relation",
): CatalogObject {
  const { names, catalog } = backend;
  const { kind, name } = reference;

  switch (kind) {
    case "role":
    case "database":
      return names.shared[kind](name.name);
    case "function":
    case "procedure":
    case "routine":
      return findRoutine(backend, reference);
    case "operator":
    case "cast":
      return findByTypes(backend, reference);
    case "text search configuration":
    case "text search dictionary":
      return findSearchObject(names, kind, name);
    case "language":
    case "tablespace":
      throw unsupported(`changing a ${kind}`);
    case "schema":
      return catalog.get(names.schema(name.name));
    default:
      return findByName(backend, reference, noun);
  }
}

/** With IF EXISTS, turns the error for a missing object into a notice. */
export function unlessMissing<T>(
  backend: CommandContext,
  ifExists: boolean,
  find: () => T,
  tableSchema?: string,
): T | undefined {
  try {
    return find();
  } catch (error) {
    if (!ifExists || !(error instanceof SqlError) || !MISSING.includes(error.code)) throw error;
    // The notice, unlike the error, calls the table of a trigger, a rule or a policy a relation.
    const relation = `" for relation "${tableSchema === undefined ? "" : `${tableSchema}.`}`;
    return skipping(backend, "00000", error.message.replace('" for table "', () => relation));
  }
}

export function changeColumn(
  backend: CommandContext,
  oid: number,
  index: number,
  changes: Partial<Column>,
): Table {
  const table = backend.catalog.get(oid);
  return saveObject(backend, {
    ...table,
    columns: table.columns.with(index, { ...table.columns[index]!, ...changes }),
  });
}

/** The rows that a table has now, or in a snapshot. They are read as they are taken, and then given to `convert`. */
export function rowsOf(
  backend: CommandContext,
  table: number | Table,
  convert: (row: Row) => Row = (row) => row,
  snapshot?: Snapshot,
): Generator<Row, void> {
  const definition = typeof table === "number" ? backend.catalog.get(table) : table;
  const handle = heapOf(definition.oid);
  const heap = snapshot ? snapshot.tree(handle) : backend.transaction.latest(handle);
  return (function* () {
    for (const leaf of leavesOf(heap)) {
      for (const tuple of leaf) yield convert(completeTuple(backend, definition, tuple).values);
    }
  })();
}

export function* everyRow(
  backend: CommandContext,
  oid: number,
  test: (row: Row) => boolean,
): Task<boolean> {
  const { scheduler } = backend;
  for (const row of rowsOf(backend, oid)) {
    if (!test(row)) return false;
    if (--scheduler.fuel < 0) yield* scheduler.pause();
  }
  return true;
}

export function findConstraint(
  { catalog }: CatalogContext,
  table: CatalogObject,
  name: string,
): Constraint {
  const found = catalog.children(table.oid, "constraint").find((one) => one.name === name);
  if (!found) {
    throw new SqlError(
      "42704",
      `constraint "${name}" of ${
        table.kind === "domain" ? "domain" : "relation"
      } "${table.name}" does not exist`,
    );
  }
  return found;
}
