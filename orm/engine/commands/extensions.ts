// CREATE and ALTER EXTENSION.
import { EXTENSIONS } from "../catalog/extensions.ts";
import { insufficientPrivilege } from "../catalog/rights.ts";
import { SqlError, unsupported } from "../sql_error.ts";
import type { Of } from "../syntax/ast.ts";
import type { Definition } from "../syntax/statement_ast.ts";
import { placeFor, saveObject, skipping } from "./catalog_changes.ts";
import type { CommandContext } from "./context.ts";

export function createExtension(
  backend: CommandContext,
  node: Of<Definition, "createExtension">,
): void {
  const { name, ifNotExists, schema, version, cascade } = node;
  if (ifNotExists && backend.catalog.extension(name)) {
    return skipping(backend, "42710", `extension "${name}" already exists`);
  }
  const extension = EXTENSIONS.get(name);
  if (!extension) throw unsupported(`extension "${name}"`);
  if (version && version !== extension.version) {
    throw unsupported(`version ${version} of extension "${name}"`);
  }
  const { rights, shared } = backend.names;
  if (!rights.has(shared.currentDatabase, "create")) {
    throw insufficientPrivilege(`permission denied to create extension "${name}"`, {
      hint: "Must have CREATE privilege on current database to create this extension.",
    });
  }
  const { requires, comment } = extension;
  if (requires && !backend.catalog.extension(requires)) {
    if (!cascade) {
      throw new SqlError("42704", `required extension "${requires}" is not installed`, {
        hint: "Use CREATE EXTENSION ... CASCADE to install required extensions too.",
      });
    }
    backend.notice("NOTICE", "00000", `installing required extension "${requires}"`);
    createExtension(backend, { ...node, name: requires, version: undefined });
  }
  saveObject(backend, { kind: "extension", ...placeFor(backend, { schema, name }), comment });
}

/** The engine has one version of each extension. */
export function updateExtension(
  backend: CommandContext,
  name: string,
  wanted: string | undefined,
): void {
  const { version } = EXTENSIONS.get(name)!;
  if (wanted && wanted !== version) throw unsupported(`version ${wanted} of extension "${name}"`);
  backend.notice(
    "NOTICE",
    "00000",
    `version "${version}" of extension "${name}" is already installed`,
  );
}
