// CREATE, ALTER and DROP of roles and databases.
import type { AccessDefinition, RoleOptions, RoleSpec } from "./access_ast.ts";
import {
  distinctOptions,
  identifier,
  label,
  optionValue,
  type Parser,
  signedNumber,
  stringLiteral,
} from "./parser.ts";
import { settingClause } from "./setting_clauses.ts";
import type { Definition, Tagged } from "./statement_ast.ts";
import { tablespace } from "./storage_clauses.ts";

const FLAGS = [
  "superuser",
  "inherit",
  "createrole",
  "createdb",
  "login",
  "replication",
  "bypassrls",
] as const;

function roleName(p: Parser): string {
  return p.atFunctionName() ? p.next().text : p.fail();
}

export function roleSpec(p: Parser): RoleSpec {
  if (p.choose("current_user", "current_role")) return { keyword: "currentRole" };
  return p.accept("session_user") ? { keyword: "sessionRole" } : roleName(p);
}

export function roleSpecs(p: Parser): RoleSpec[] {
  return p.list(roleSpec);
}

function roleOption(p: Parser, isNew: boolean): RoleOptions | undefined {
  for (const flag of FLAGS) {
    const word = p.choose(flag, `no${flag}`);
    if (word) return { [flag]: word === flag };
  }
  if (p.accept("connection limit")) return { connectionLimit: Number(signedNumber(p)) };
  if (p.choose("password", "encrypted password")) {
    return { password: p.accept("null") ? null : stringLiteral(p) };
  }
  if (p.accept("valid until")) return { validUntil: stringLiteral(p) };
  p.refuseAfter("a role with", "unencrypted password", "sysid");
  if (!isNew) return void p.refuseAfter("ALTER ROLE ...", "user");
  if (p.choose("in role", "in group")) return { inRoles: roleSpecs(p) };
  if (p.choose("role", "user")) return { members: roleSpecs(p) };
  return p.optional("admin", () => ({ admins: roleSpecs(p) }));
}

function roleOptions(p: Parser, isNew: boolean): RoleOptions {
  p.accept("with");
  return distinctOptions(p, () => roleOption(p, isNew));
}

function alterRole(p: Parser): AccessDefinition {
  if (p.at("rename", 1)) {
    return { kind: "renameRole", name: roleName(p), to: p.required("rename to", roleName) };
  }
  const role = p.accept("all") ? undefined : roleSpec(p);
  const database = p.optional("in database", identifier);
  const setting = settingClause(p);
  if (setting) return { kind: "sessionDefault", role, database, setting };
  if (!role || database) p.fail();
  if (typeof role !== "string") {
    p.refuseAfter("ALTER GROUP of the session's role with", "add user", "drop user");
  }
  const verb = typeof role === "string" && p.choose("add user", "drop user");
  if (!verb) return { kind: "alterRole", role, options: roleOptions(p, false) };
  return {
    kind: "grantRoles",
    revoke: verb === "drop user",
    items: [{ name: role, columns: undefined }],
    grantees: roleSpecs(p),
    option: false,
    grantor: undefined,
    cascade: false,
  };
}

function databaseOptions(p: Parser): Map<string, string> {
  p.accept("with");
  const options = distinctOptions(p, () => {
    if (p.atStatementEnd()) return undefined;
    const name = p.accept("connection limit") ? "connection_limit" : label(p);
    p.accept("=");
    return p.accept("default") ? {} : { [name]: optionValue(p) };
  });
  return new Map(Object.entries(options as Record<string, string>));
}

function alterDatabase(p: Parser): Definition {
  const name = identifier(p);
  if (p.accept("rename to")) return { kind: "renameDatabase", name, to: identifier(p) };
  if (p.accept("owner to")) {
    return {
      kind: "alter",
      object: { kind: "database", name: { name } },
      ifExists: false,
      alterations: [{ kind: "owner", role: roleSpec(p) }],
    };
  }
  if (p.optional("set tablespace", tablespace) ?? p.accept("refresh collation version")) {
    return { kind: "alterDatabase", name, options: new Map() };
  }
  const setting = settingClause(p);
  return setting
    ? { kind: "sessionDefault", database: name, setting }
    : { kind: "alterDatabase", name, options: databaseOptions(p) };
}

const ROLE_RULES = {
  create: (p: Parser, noun: string): Definition => ({
    kind: "createRole",
    name: roleName(p),
    options: { login: noun === "user", ...roleOptions(p, true) },
  }),
  alter: alterRole,
  drop: (p: Parser): Definition => ({
    kind: "dropRoles",
    ifExists: p.accept("if exists"),
    names: p.list(roleName),
  }),
};

const DATABASE_RULES = {
  create: (p: Parser): Definition => ({
    kind: "createDatabase",
    name: identifier(p),
    options: databaseOptions(p),
  }),
  alter: alterDatabase,
  drop: (p: Parser): Definition => ({
    kind: "dropDatabase",
    ifExists: p.accept("if exists"),
    name: identifier(p),
    force: (p.accept("with") || p.at("(")) && p.tuple(() => p.expect("force")).length > 0,
  }),
};

/** The rest of the statement, if it is about a role or a database. */
export function sharedDefinition(p: Parser, verb: "create" | "alter" | "drop"): Tagged | undefined {
  const noun = p.choose("role", "user", "group", "database");
  if (noun === "database") {
    return { tag: `${verb.toUpperCase()} DATABASE`, definition: DATABASE_RULES[verb](p) };
  }
  return noun && { tag: `${verb.toUpperCase()} ROLE`, definition: ROLE_RULES[verb](p, noun) };
}
