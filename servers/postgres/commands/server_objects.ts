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
  skipsExisting,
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

function saveWithOptions(
  backend: CommandContext,
  object: ForeignServer | UserMapping,
  wrapper: number,
): void {
  checkOptionNames(backend, wrapper, object.kind, object.options);
  saveObject(backend, object);
}

function createForeignServer(
  backend: CommandContext,
  node: Of<ServerDefinition, "createServer">,
): void {
  const { name, type, version, options } = node;
  const unbound: ForeignServer = {
    kind: "server",
    ...newPlace(backend, name),
    wrapper: 0,
    type,
    version,
    options,
  };
  if (node.ifNotExists && skipsExisting(backend, unbound)) return;

  const wrapper = findObject(backend, {
    kind: "foreign-data wrapper",
    name: { name: node.wrapper },
  });
  backend.names.rights.require(wrapper, "usage");
  saveWithOptions(backend, { ...unbound, wrapper: wrapper.oid }, wrapper.oid);
}

/** For each verb: whether the mapping exists before and after, and the codes for finding otherwise. */
const MAPPING_VERBS = {
  alter: { before: true, after: true, error: "42704", notice: "42704" },
  create: { before: false, after: true, error: "42710", notice: "42710" },
  drop: { before: true, after: false, error: "42704", notice: "00000" },
};

function defineUserMapping(
  backend: CommandContext,
  node: Of<ServerDefinition, "userMapping">,
): void {
  const { rights, shared } = backend.names;
  const { before, after, error, notice } = MAPPING_VERBS[node.verb];
  const parties = unlessMissing(backend, node.isConditional && !after, () => ({
    owner: granteeOf(backend, node.role),
    server: findObject(backend, { kind: "server", name: { name: node.server } }) as ForeignServer,
  }));
  if (!parties) return;

  const { owner, server } = parties;
  if (owner !== rights.role.oid) rights.requireOwner(server);
  else if (!rights.owns(server)) rights.require(server, "usage");

  const name = `${owner} ${server.oid}`;
  const old = backend.catalog.named(name).find((object) => object.kind === "user mapping");
  if (Boolean(old) === before) {
    const mapping: UserMapping = old ??
      { kind: "user mapping", ...newPlace(backend, name), owner, server: server.oid, options: {} };
    if (!after) return removeObject(backend, mapping);
    return saveWithOptions(backend, {
      ...mapping,
      options: changedOptions(mapping.options, node.changes),
    }, server.wrapper);
  }

  const message = `user mapping for "${owner ? shared.roleName(owner) : "public"}" ${
    old ? "already exists" : "does not exist"
  } for server "${server.name}"`;
  if (!node.isConditional) throw new SqlError(error, message);
  skipping(backend, notice, message);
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
