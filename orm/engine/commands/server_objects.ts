// Foreign-data wrappers, servers and user mappings, and operator classes and families.
import type {
  CatalogObject,
  ForeignServer,
  OperatorClass,
  UserMapping,
} from "../catalog/objects.ts";
import { SqlError, unsupported } from "../sql_error.ts";
import type { Of } from "../syntax/ast.ts";
import type { ServerDefinition } from "../syntax/server_objects.ts";
import {
  findObject,
  newPlace,
  placeFor,
  removeObject,
  saveObject,
  skipping,
  unlessMissing,
} from "./catalog_changes.ts";
import { hasIndexMethod } from "./constraints.ts";
import type { CommandContext } from "./context.ts";
import { changedOptions, checkOptionNames } from "./foreign_options.ts";
import { granteeOf } from "./roles.ts";
import { isEffective } from "../catalog/default_classes.ts";
import { checkDefaultClass } from "./routines/default_classes.ts";

/** A server that a user has created. */
export function findServer({ catalog }: CommandContext, name: string): ForeignServer | undefined {
  return catalog.named(name).find((one) => one.kind === "server");
}

function createForeignServer(
  backend: CommandContext,
  node: Of<ServerDefinition, "createServer">,
): void {
  const { name, type, version, options } = node;
  if (node.ifNotExists && findServer(backend, name)) {
    return skipping(backend, "42710", `server "${name}" already exists`);
  }
  const wrapper = findObject(backend, {
    kind: "foreign-data wrapper",
    name: { name: node.wrapper },
  });
  backend.names.rights.require(wrapper, "usage");
  checkOptionNames(backend, wrapper.oid, "server", options);
  saveObject(backend, {
    kind: "server",
    ...newPlace(backend, name),
    wrapper: wrapper.oid,
    type,
    version,
    options,
  });
}

function defineUserMapping(
  backend: CommandContext,
  { verb, isConditional, changes, ...target }: Of<ServerDefinition, "userMapping">,
): void {
  const { rights, shared } = backend.names;
  const refuse = (code: string, message: string) => {
    if (!isConditional) throw new SqlError(code, message);
    skipping(backend, verb === "drop" ? "00000" : code, message);
  };
  const mayBeMissing = isConditional && verb === "drop";
  const owner = unlessMissing(backend, mayBeMissing, () => granteeOf(backend, target.role));
  if (owner === undefined) return;
  const server = unlessMissing(
    backend,
    mayBeMissing,
    () => findObject(backend, { kind: "server", name: { name: target.server } }) as ForeignServer,
  );
  if (!server) return;
  if (owner === rights.role.oid && !rights.owns(server)) rights.require(server, "usage");
  else rights.requireOwner(server);

  const name = `${owner} ${server.oid}`;
  const old = backend.catalog.named(name).find((one) => one.kind === "user mapping");
  const subject = `user mapping for "${owner ? shared.roleName(owner) : "public"}"`;
  if (verb === "create" && old) {
    return refuse("42710", `${subject} already exists for server "${server.name}"`);
  }
  if (verb !== "create" && !old) {
    return refuse("42704", `${subject} does not exist for server "${server.name}"`);
  }
  if (verb === "drop") return removeObject(backend, old!);

  const options = changedOptions(old?.options ?? {}, changes);
  checkOptionNames(backend, server.wrapper, "user mapping", options);
  const place = old ?? newPlace(backend, name);
  saveObject<UserMapping>(backend, {
    ...place,
    kind: "user mapping",
    owner,
    server: server.oid,
    options,
  });
}

function createFamily(
  backend: CommandContext,
  { name, method }: Pick<Of<ServerDefinition, "createOperatorFamily">, "name" | "method">,
): CatalogObject {
  backend.names.rights.requireSuperuser("create an operator family");
  if (!hasIndexMethod(backend, method)) throw unsupported(`access method "${method}"`);
  return saveObject(backend, { kind: "operator family", ...placeFor(backend, name), method });
}

function createClass(
  backend: CommandContext,
  node: Of<ServerDefinition, "createOperatorClass">,
): void {
  const { names, objectNames } = backend;
  const { method, isDefault } = node;
  names.rights.requireSuperuser("create an operator class");
  const type = names.type(node.type);
  const storage = node.storage && names.type(node.storage).oid;
  if (storage && storage !== type.oid && (method === "btree" || method === "hash")) {
    throw new SqlError(
      "42P17",
      `storage type cannot be different from data type for access method "${method}"`,
    );
  }
  const place = placeFor(backend, node.name);
  const family = node.family
    ? findObject(backend, { kind: "operator family", name: node.family, method })
    : backend.catalog.named(place.name).find((other) =>
      other.kind === "operator family" && other.schema === place.schema && other.method === method
    ) ??
      createFamily(backend, node);
  const members = node.members.map(({ kind, number, text }) => ({
    kind,
    number,
    oid: objectNames!.parse(kind === "operator" ? "regoperator" : "regprocedure", text),
  }));
  const created = saveObject<OperatorClass>(backend, {
    kind: "operator class",
    ...place,
    method,
    isDefault,
    type: type.oid,
    family: family.oid,
    storage: storage === type.oid ? undefined : storage,
    members,
  });
  if (isEffective(backend.catalog, created)) checkDefaultClass(backend, created);
}

export function defineServerObject(backend: CommandContext, node: ServerDefinition): void {
  switch (node.kind) {
    case "createWrapper":
      backend.names.rights.requireSuperuser("create a foreign-data wrapper");
      return void saveObject(backend, {
        kind: "foreign-data wrapper",
        ...newPlace(backend, node.name),
        options: node.options,
      });
    case "createServer":
      return createForeignServer(backend, node);
    case "userMapping":
      return defineUserMapping(backend, node);
    case "createOperatorFamily":
      return void createFamily(backend, node);
    case "createOperatorClass":
      return createClass(backend, node);
  }
}
