import type { Scope } from "../analyzer/scope.ts";
import { rootScope } from "../analyzer/stored.ts";
import { columnIndex } from "../catalog/names.ts";
import { isTable } from "../catalog/objects.ts";
import type { Row } from "../executor/runtime.ts";
import { builtins, quoteIdentifier } from "../functions/mod.ts";
import type { Backend } from "../session/backend.ts";
import type { Result } from "../session/prepared.ts";
import { unsupported } from "../sql_error.ts";
import type { Of } from "../syntax/ast.ts";
import type { Definition, Statement } from "../syntax/statement_ast.ts";
import { BUILTIN_TYPES } from "../types/mod.ts";
import { alter, checkRole, checkSchemaName } from "./alter.ts";
import {
  changeColumn,
  findObject,
  newPlace,
  placeFor,
  placeRelation,
  saveObject,
  skipping,
  wrongKind,
} from "./catalog_changes.ts";
import { createIndex } from "./constraints.ts";
import { drop, truncate } from "./drop.ts";
import { handDown } from "./inheritance.ts";
import { createRoutine, createTrigger } from "./routines.ts";
import { alterSequence } from "./sequences.ts";
import { appendColumns, createTable } from "./tables.ts";
import { createDomain, saveEnum } from "./types.ts";
import { createTableAs, createView, refresh } from "./views.ts";

function createSchema(
  backend: Backend,
  { name, ifNotExists, owner, elements }: Of<Definition, "createSchema">,
): void {
  checkSchemaName(name);
  if (owner) checkRole(backend, owner);
  if (ifNotExists && backend.catalog.schema(name)) {
    return skipping(backend, "42P06", `schema "${name}" already exists`);
  }
  saveObject(backend, { kind: "schema", ...newPlace(backend, name) });
  if (elements.length === 0) return;
  const path = backend.setting("search_path");
  backend.settings.set("search_path", `${quoteIdentifier(name)}, ${path}`, true);
  for (const definition of elements) {
    runDefinition(rootScope(backend), { kind: "definition", tag: "CREATE SCHEMA", definition }, []);
  }
  backend.settings.set("search_path", path, true);
}

function createExtension(
  backend: Backend,
  { name, ifNotExists, schema }: Of<Definition, "createExtension">,
): void {
  const isInstalled = backend.catalog.provides({ extension: name });
  if (ifNotExists && isInstalled) {
    return skipping(backend, "42710", `extension "${name}" already exists`);
  }
  if (
    !isInstalled &&
    ![...builtins().functions.values(), BUILTIN_TYPES].flat().some(({ extension }) =>
      extension === name
    )
  ) throw unsupported(`extension "${name}"`);
  saveObject(backend, { kind: "extension", ...placeFor(backend, { schema, name }) });
}

function comment(
  backend: Backend,
  { object: reference, column, text }: Of<Definition, "comment">,
): void {
  const object = findObject(backend, reference);
  if (column === undefined) {
    saveObject(backend, { ...object, comment: text }, "share update exclusive");
  } else if (isTable(object)) {
    changeColumn(backend, object.oid, columnIndex(object, column), { comment: text });
  } else throw wrongKind(object, "table");
}

function define(backend: Backend, node: Exclude<Definition, { kind: "createTableAs" }>): void {
  switch (node.kind) {
    case "createTable":
      return createTable(backend, node);
    case "createView":
      return createView(backend, node);
    case "createIndex":
      return createIndex(backend, node);
    case "createSchema":
      return createSchema(backend, node);
    case "createExtension":
      return createExtension(backend, node);
    case "createEnum":
      return saveEnum(backend, {
        kind: "enum",
        ...placeFor(backend, node.name),
        labels: node.labels,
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
    case "createTrigger":
      return createTrigger(backend, node);
    case "alter":
      return alter(backend, node);
    case "drop":
      return drop(backend, node);
    case "comment":
      return comment(backend, node);
    case "truncate":
      return truncate(backend, node);
    case "refresh":
      return refresh(backend, node);
    case "createSequence": {
      const place = placeRelation(backend, node);
      if (place) alterSequence(backend, place, node.options);
    }
  }
}

/** Runs a statement that changes the catalog. Only CREATE TABLE AS has a result of its own. */
export function runDefinition(
  scope: Scope,
  { tag, definition }: Of<Statement, "definition">,
  params: Row,
): Result | undefined {
  scope.backend.checkWritable(tag);
  if (definition.kind === "createTableAs") return createTableAs(scope, definition, params);
  define(scope.backend, definition);
  if (definition.kind === "createIndex" || definition.kind === "createTrigger") {
    handDown(scope.backend, scope.relation(definition.table).oid);
  }
}
