import { namedLargeObject } from "../state/large_object.ts";
import { createCollation } from "./collations.ts";
import type { Scope } from "../analyzer/scope.ts";
import { rootScope } from "../analyzer/stored.ts";
import { wrongKind } from "../catalog/find_table.ts";
import { columnIndex } from "../catalog/names.ts";
import { type CatalogObject, isOfKind, isTable } from "../catalog/objects.ts";
import type { Result } from "../executor/result.ts";
import type { Row } from "../plan/rows.ts";
import type { Task } from "../state/wait.ts";
import type { AccessDefinition } from "../syntax/access_ast.ts";
import type { Of } from "../syntax/ast.ts";
import { quoteIdentifier } from "../syntax/quote.ts";
import type { Definition, Statement, Tagged } from "../syntax/statement_ast.ts";
import { alter, checkSchemaName } from "./alter.ts";
import { alterSystem } from "./alter_system.ts";
import {
  changeColumn,
  findObject,
  newPlace,
  placeFor,
  placeRelation,
  saveObject,
  skipsExisting,
  unlessMissing,
} from "./catalog_changes.ts";
import { changeCatalog, insertComments } from "./catalog_writes.ts";
import { defineIndex, fillIndex } from "./constraints.ts";
import type { CommandContext } from "./context.ts";
import { alterDatabase, createDatabase, dropDatabase, renameDatabase } from "./databases.ts";
import { startDetaching } from "./detach.ts";
import { createDomain } from "./domains.ts";
import { drop, truncate } from "./drop.ts";
import { commandsOf } from "./event_reports.ts";
import { createEventTrigger, hasEvents, withEvents } from "./event_triggers.ts";
import { createExtension } from "./extensions.ts";
import { createForeignTable } from "./foreign_tables.ts";
import { alterDefaultPrivileges, grantPrivileges } from "./grants.ts";
import { handDown } from "./inheritance.ts";
import { withLock } from "./lock_levels.ts";
import { defineCast, defineOperator } from "./routines/operators.ts";
import { dropOwnedObjects, reassignObjects } from "./ownership.ts";
import { createPolicy } from "./policies.ts";
import { createPublication } from "./publications.ts";
import { createRange } from "./range_types.ts";
import {
  alterRole,
  checkRoleChange,
  createRole,
  dropRoles,
  grantRoles,
  renameRole,
  roleOf,
  setSessionDefault,
} from "./roles.ts";
import { createRoutine } from "./routines/routines.ts";
import { createRule } from "./rules.ts";
import { alterSequence } from "./sequences.ts";
import { defineServerObject } from "./server_objects.ts";
import { createStatistics } from "./statistics_objects.ts";
import { clusterTables, reindex } from "./table_storage.ts";
import { appendColumns, createTable } from "./tables.ts";
import { createSearchConfiguration, createSearchDictionary } from "./text_search.ts";
import { createTrigger } from "./triggers.ts";
import { saveEnum } from "./types.ts";
import { createTableAs, createView, refresh } from "./views.ts";
import { changeNotNull, findNotNull } from "./not_null.ts";
import { createBaseType } from "./builtins/base_types.ts";
import { commentOnBuiltin } from "./builtins/changes.ts";
import { createConversion } from "./builtins/conversions.ts";
import { changeDerivedKey, findDerivedKey } from "./derived_keys.ts";

/** Runs a statement within CREATE SCHEMA like a routine of the schema's owner that has the schema first in its path. */
function performInside(
  backend: CommandContext,
  schema: Of<CatalogObject, "schema">,
  element: Tagged,
): void {
  const { catalog, settings } = backend;
  const path = [quoteIdentifier(schema.name), backend.setting("search_path")].join(", ");
  using stack = new DisposableStack();
  stack.defer(
    settings.enter({ ...schema, securityDefiner: true, settings: [["search_path", path]] }),
  );

  backend.complete(perform(rootScope(backend), element.definition, []));
  backend.definitionLog?.nested.push(...commandsOf(backend, element, catalog));
}

function createSchema(backend: CommandContext, node: Of<Definition, "createSchema">): void {
  const { rights, shared } = backend.names;
  const owner = node.owner ? roleOf(backend, node.owner) : rights.role;
  const draft = {
    kind: "schema",
    ...newPlace(backend, node.name ?? owner.name),
    owner: owner.oid,
  } as const;
  checkSchemaName(draft.name);

  // A statement that is skipped needs these rights too.
  rights.requireMember(owner);
  rights.require(shared.currentDatabase, "create");
  if (node.ifNotExists && skipsExisting(backend, draft)) return;

  const schema = saveObject(backend, draft);
  for (const element of node.elements) performInside(backend, schema, element);
}

function comment(
  backend: CommandContext,
  { object: reference, column, text }: Of<Definition, "comment">,
): void {
  const table = reference.kind === "constraint" && reference.table &&
    backend.names.lookUp(reference.table, isTable)[0];
  const notNull = table && findNotNull(backend, table, reference.name.name);
  if (notNull) {
    backend.names.rights.requireOwner(table);
    return changeNotNull(backend, table.oid, notNull.column, { comment: text });
  }
  const derived = table && findDerivedKey(backend, table, reference.name.name);
  if (derived) {
    backend.names.rights.requireOwner(derived.key);
    return changeDerivedKey(backend, derived, { comment: text });
  }
  if (reference.kind === "large object") {
    const { definition } = namedLargeObject(backend, reference.name.name);
    backend.names.rights.requireOwner(definition);
    const oid = definition.oid || backend.database.newOid();
    return void saveObject(backend, { ...definition, oid, comment: text });
  }
  const builtin = backend.findListed(reference, column);
  if (builtin) return commentOnBuiltin(backend, builtin, text);

  const object = findObject(backend, reference);
  if (column === undefined && !isOfKind(object, reference.kind)) {
    throw wrongKind(object, reference.kind);
  }
  const { rights } = backend.names;
  if (object.kind !== "role") rights.requireOwner(object);
  else if (!rights.role.superuser) checkRoleChange(backend, object, false);

  if (column === undefined) {
    saveObject(backend, { ...object, comment: text }, "share update exclusive");
  } else if (isTable(object)) {
    withLock(
      backend,
      "share update exclusive",
      () => changeColumn(backend, object.oid, columnIndex(object, column), { comment: text }),
    );
  } else throw wrongKind(object, "table");
}

function defineAccess(backend: CommandContext, node: AccessDefinition): void {
  switch (node.kind) {
    case "createRole":
      return createRole(backend, node);
    case "alterRole":
      return alterRole(backend, node);
    case "renameRole":
      return renameRole(backend, node.name, node.to);
    case "dropRoles":
      return dropRoles(backend, node);
    case "sessionDefault":
      return setSessionDefault(backend, node);
    case "createDatabase":
      return createDatabase(backend, node.name, node.options);
    case "alterDatabase":
      return alterDatabase(backend, node.name, node.options);
    case "renameDatabase":
      return renameDatabase(backend, node.name, node.to);
    case "dropDatabase":
      return dropDatabase(backend, node);
    case "grantRoles":
      return grantRoles(backend, node);
    case "grant":
      return grantPrivileges(backend, node);
    case "defaultPrivileges":
      return alterDefaultPrivileges(backend, node);
    case "reassignOwned":
      return reassignObjects(backend, node);
    case "dropOwned":
      return dropOwnedObjects(backend, node);
    case "createPolicy":
      return createPolicy(backend, node);
  }
}

function define(
  backend: CommandContext,
  node: Exclude<
    Definition,
    {
      kind:
        | "createTableAs"
        | "refresh"
        | "changeCatalog"
        | "insertComments"
        | "createIndex"
        | "reindex"
        | "cluster"
        | "alter";
    }
  >,
): void {
  switch (node.kind) {
    case "createTable":
      return (node.foreign ? createForeignTable : createTable)(backend, node);
    case "alterSystem":
      return alterSystem(backend, node.clause);
    case "createView":
      return createView(backend, node);
    case "createSchema":
      return createSchema(backend, node);
    case "createExtension":
      return createExtension(backend, node);
    case "createCollation":
      return createCollation(backend, node);
    case "createStatistics":
      return void createStatistics(backend, node);
    case "createSearchConfiguration":
      return createSearchConfiguration(backend, node);
    case "createSearchDictionary":
      return createSearchDictionary(backend, node);
    case "createPublication":
      return createPublication(backend, node);
    case "createEventTrigger":
      return createEventTrigger(backend, node);
    case "createWrapper":
    case "createServer":
    case "userMapping":
    case "createOperatorFamily":
    case "createOperatorClass":
      return defineServerObject(backend, node);
    case "createBaseType":
      return createBaseType(backend, node);
    case "createConversion":
      return createConversion(backend, node);
    case "createRange":
      return createRange(backend, node);
    case "createEnum":
      return saveEnum(backend, {
        kind: "enum",
        ...placeFor(backend, node.name),
        labels: node.labels,
        ...node.isShell && { isShell: true },
      });
    case "createComposite":
      return appendColumns(backend, {
        kind: "composite",
        ...placeFor(backend, node.name),
        columns: [],
      }, node.columns);
    case "createDomain":
      return createDomain(backend, node);
    case "createRoutine":
      return createRoutine(backend, node);
    case "createRule":
      return createRule(backend, node);
    case "createOperator":
      return defineOperator(backend, node);
    case "createCast":
      return defineCast(backend, node);
    case "createTrigger":
      return createTrigger(backend, node);
    case "drop":
      return drop(backend, node);
    case "comment":
      return comment(backend, node);
    case "truncate":
      return truncate(backend, node);
    case "createSequence": {
      const place = placeRelation(backend, node);
      if (place) alterSequence(backend, place, node.options);
      return;
    }
    default:
      defineAccess(backend, node);
  }
}

/** Runs a statement that changes the catalog. Only those with a query have a result of their own. */
export function runDefinition(
  scope: Scope<CommandContext>,
  statement: Of<Statement, "definition">,
  params: Row,
): Task<Result | undefined> {
  const { backend } = scope;
  backend.checkWritable(statement.tag);
  const work = perform(scope, statement.definition, params);
  return hasEvents(backend, statement) ? withEvents(backend, statement, work) : work;
}

function* performAlter(backend: CommandContext, definition: Of<Definition, "alter">): Task {
  const { object, ifExists, alterations: [first] } = definition;

  if (first?.kind === "detach" && first.mode === "concurrently") {
    if (ifExists && !unlessMissing(backend, true, () => findObject(backend, object))) return;
    yield* startDetaching(backend, object.name, first.other);
    yield* backend.retrying(() => backend.complete(alter(backend, definition)));
    return;
  }

  // Dumps of old servers give PL/pgSQL to the first role, whose it is.
  if (object.kind === "language" && first?.kind === "owner") return;
  yield* alter(backend, definition);
}

function* perform(
  scope: Scope<CommandContext>,
  definition: Definition,
  params: Row,
): Task<Result | undefined> {
  const { backend } = scope;

  switch (definition.kind) {
    case "insertComments":
      return yield* insertComments(scope, definition, params);
    case "changeCatalog":
      return yield* changeCatalog(scope, definition, params);
    case "createTableAs":
      return yield* createTableAs(scope, definition, params);
    case "alter":
      yield* performAlter(backend, definition);
      break;
    case "refresh":
      yield* refresh(backend, definition);
      break;
    case "cluster":
      yield* clusterTables(backend, definition);
      break;
    case "reindex":
      yield* reindex(backend, definition);
      break;
    case "createIndex": {
      const index = defineIndex(backend, definition);
      if (index) yield* fillIndex(backend, index, definition.concurrently);
      yield* handDown(backend, scope.relation(definition.table).oid);
      break;
    }
    case "createTrigger":
      define(backend, definition);
      yield* handDown(backend, scope.relation(definition.table).oid);
      break;
    default:
      define(backend, definition);
  }
}
