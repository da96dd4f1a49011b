// CREATE and ALTER POLICY.
import { condition } from "../analyzer/coercion.ts";
import { EVERYBODY } from "../catalog/acl.ts";
import type { Policy } from "../catalog/objects.ts";
import type { PolicyClauses } from "../syntax/access_ast.ts";
import type { Expression, Of, Sourced } from "../syntax/ast.ts";
import { syntaxError } from "../syntax/parser.ts";
import type { Definition } from "../syntax/statement_ast.ts";
import { claimTable, findOwnTable, newPlace, saveObject } from "./catalog_changes.ts";
import { rowScope } from "./constraints.ts";
import type { CommandContext } from "./context.ts";
import { granteeOf } from "./roles.ts";

export function savePolicy(
  backend: CommandContext,
  old: Policy,
  { roles, using, check }: PolicyClauses,
): void {
  const table = backend.catalog.get(old.parent);
  claimTable(backend, table, "ALTER TABLE");
  if (check && (old.command === "select" || old.command === "delete")) {
    throw syntaxError("WITH CHECK cannot be applied to SELECT or DELETE");
  }
  if (using && old.command === "insert") {
    throw syntaxError("only WITH CHECK expression allowed for INSERT");
  }
  const store = ({ sql, node }: Sourced<Expression>) => {
    const [scope, stored] = rowScope(backend, table, sql, "policy expression");
    condition(scope.with({ standalone: undefined }), node, "POLICY");
    return stored;
  };
  saveObject(backend, {
    ...old,
    roles: roles?.map((spec) => granteeOf(backend, spec)) ?? old.roles,
    using: using ? store(using) : old.using,
    check: check ? store(check) : old.check,
  });
}

export function createPolicy(backend: CommandContext, node: Of<Definition, "createPolicy">): void {
  const { name, command, permissive } = node;
  const { oid } = findOwnTable(backend, node.table, "table");
  savePolicy(backend, {
    kind: "policy",
    ...newPlace(backend, name, 0, oid),
    command,
    permissive,
    roles: [EVERYBODY],
  }, node);
}
