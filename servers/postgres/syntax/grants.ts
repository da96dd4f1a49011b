// GRANT, REVOKE, default privileges, owned objects and policies.
import type { GrantClauses, MembershipOptions, PolicyClauses, RoleSpec } from "./access_ast.ts";
import {
  cascade,
  distinctOptions,
  identifier,
  label,
  optionalColumns,
  type Parser,
  qualifiedName,
} from "./parser.ts";
import { roleSpec, roleSpecs } from "./roles.ts";
import { objectReference } from "./signatures.ts";
import type { Definition, Tagged } from "./statement_ast.ts";
import { sourcedExpression } from "./table_elements.ts";

function grantItem(p: Parser): GrantClauses["items"][number] {
  p.refuseAfter("GRANT or REVOKE", "alter system");
  return { name: p.accept("all privileges") ? "all" : label(p), columns: optionalColumns(p) };
}

function grantee(p: Parser): RoleSpec {
  p.accept("group");
  return roleSpec(p);
}

/** The options of GRANT ROLE since version 16. */
function membershipOptions(p: Parser, isOfRoles: boolean): MembershipOptions | undefined {
  if (!isOfRoles || !p.acceptSince(16, "with")) return undefined;
  return Object.fromEntries(p.list(() => [
    p.choose("admin", "inherit", "set") ?? p.fail(),
    (p.choose("option", "true", "false") ?? p.fail()) !== "false",
  ]));
}

/** `target` parses whatever is between the privileges and the grantees. */
function grantClauses<T>(p: Parser, revoke: boolean, target: (p: Parser) => T): GrantClauses & T {
  const onlyOption = revoke && p.choose("grant option for", "admin option for") !== undefined;
  const revoked = revoke &&
    ["inherit", "set"].find((name) => p.acceptSince(16, `${name} option for`));
  const items = p.at("all") ? [grantItem(p)] : p.list(grantItem);
  const isOfRoles = !p.at("on");
  const withOption = () => {
    if (!p.accept("with")) return false;
    p.expect(isOfRoles ? "admin option" : "grant option");
    return true;
  };
  return {
    revoke,
    items,
    ...target(p),
    grantees: p.required(revoke ? "from" : "to", () => p.list(isOfRoles ? roleSpec : grantee)),
    membership: revoke
      ? revoked ? { [revoked]: false } : undefined
      : membershipOptions(p, isOfRoles),
    option: revoke ? onlyOption : withOption(),
    grantor: p.optional("granted by", roleSpec),
    cascade: revoke && cascade(p),
  };
}

function plural<const T extends string>(p: Parser, ...nouns: T[]): T {
  return nouns.find((noun) => p.accept(`${noun}s`)) ?? p.fail();
}

function grantTarget(p: Parser) {
  if (!p.accept("on")) return { kind: "grantRoles" as const };
  if (p.accept("all")) {
    return {
      kind: "grant" as const,
      on: plural(p, "table", "sequence", "function", "procedure", "routine"),
      objects: [],
      schemas: p.required("in schema", () => p.list(identifier)),
    };
  }
  const isBare = ["to", "from", ",", "."].includes(p.keyword(1));
  if (!isBare) p.refuseAfter("GRANT or REVOKE ... ON", "parameter");
  const on = p.accept("foreign data wrapper") && "foreign-data wrapper" as const ||
    p.accept("foreign server") && "server" as const || !isBare &&
      p.choose(
        "language",
        "tablespace",
        "large object",
        "table",
        "sequence",
        "function",
        "procedure",
        "routine",
        "schema",
        "database",
        "type",
        "domain",
      ) ||
    "table" as const;
  return { kind: "grant" as const, on, objects: p.list(() => objectReference(p, on)), schemas: [] };
}

export function grant(p: Parser, revoke: boolean): Tagged {
  const definition = grantClauses(p, revoke, grantTarget);
  return {
    tag: (revoke ? "REVOKE" : "GRANT") + (definition.kind === "grant" ? "" : " ROLE"),
    definition,
  };
}

export function defaultPrivileges(p: Parser): Tagged {
  const scope = distinctOptions<{ roles?: RoleSpec[]; schemas?: string[] }>(
    p,
    () =>
      p.choose("for role", "for user")
        ? { roles: roleSpecs(p) }
        : p.optional("in schema", () => ({ schemas: p.list(identifier) })),
  );
  const clauses = grantClauses(p, (p.choose("grant", "revoke") ?? p.fail()) === "revoke", () => {
    p.expect("on");
    if (p.version >= 18) p.refuseAfter("ALTER DEFAULT PRIVILEGES ... ON", "large objects");
    return {
      on: p.accept("routines")
        ? "function" as const
        : plural(p, "table", "sequence", "function", "type", "schema"),
    };
  });
  return {
    tag: "ALTER DEFAULT PRIVILEGES",
    definition: { kind: "defaultPrivileges", ...scope, ...clauses },
  };
}

export function reassignOwned(p: Parser): Tagged {
  return {
    tag: "REASSIGN OWNED",
    definition: {
      kind: "reassignOwned",
      roles: p.required("owned by", roleSpecs),
      to: p.required("to", roleSpec),
    },
  };
}

export function dropOwned(p: Parser): Tagged {
  return {
    tag: "DROP OWNED",
    definition: { kind: "dropOwned", roles: roleSpecs(p), cascade: cascade(p) },
  };
}

export function policyClauses(p: Parser): PolicyClauses {
  const condition = () => p.parenthesized(sourcedExpression);
  return {
    roles: p.optional("to", roleSpecs),
    using: p.optional("using", condition),
    check: p.optional("with check", condition),
  };
}

export function policy(p: Parser): Definition {
  return {
    kind: "createPolicy",
    name: identifier(p),
    table: p.required("on", qualifiedName),
    permissive: p.choose("as permissive", "as restrictive") !== "as restrictive",
    command: p.accept("for")
      ? p.choose("all", "select", "insert", "update", "delete") ?? p.fail()
      : "all",
    ...policyClauses(p),
  };
}
