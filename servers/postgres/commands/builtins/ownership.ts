// Who may change a built-in object. Nobody may drop one.
import { BOOTSTRAP_ROLE } from "../../catalog/acl.ts";
import type { SystemPrivileges } from "../../catalog/objects.ts";
import { insufficientPrivilege } from "../../catalog/rights.ts";
import { SqlError } from "../../sql_error.ts";
import type { ObjectReference } from "../../syntax/statement_ast.ts";
import type { Builtin, CommandContext } from "../context.ts";
import { functionHolder } from "./functions.ts";

export function holdersOf(backend: CommandContext, builtin: Builtin): SystemPrivileges[] {
  return builtin.privilegeKeys.map((key) => functionHolder(backend, key, builtin.extension));
}

export function requireOwner(backend: CommandContext, builtin: Builtin): void {
  if (builtin.partOf) return backend.names.rights.requireOwner(builtin.partOf);
  const [{ owner = BOOTSTRAP_ROLE } = {}] = holdersOf(backend, builtin);
  if (backend.names.rights.hasPrivilegesOf(owner)) return;
  const { description, name } = builtin;
  const subject = builtin.privilegeKeys.length > 0 ? `function ${name}` : description;
  throw insufficientPrivilege(`must be owner of ${subject}`);
}

export function refuseDroppingBuiltin(backend: CommandContext, reference: ObjectReference): void {
  const builtin = backend.findBuiltin(reference);
  if (!builtin) return;

  requireOwner(backend, builtin);
  const { description, extension } = builtin;
  const reason = extension
    ? `extension ${extension} requires it`
    : "it is required by the database system";
  throw new SqlError("2BP01", `cannot drop ${description} because ${reason}`, {
    hint: extension && `It goes away when you drop extension ${extension}.`,
  });
}
