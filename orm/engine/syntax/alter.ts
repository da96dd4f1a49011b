// Statements about existing objects: ALTER, DROP and COMMENT.
import { unsupported } from "../sql_error.ts";
import { objectKind } from "./create.ts";
import { expression } from "./expressions.ts";
import { defaultPrivileges, dropOwned, policyClauses } from "./grants.ts";
import {
  cascade,
  dottedNames,
  identifier,
  type Parser,
  qualifiedName,
  stringLiteral,
  syntaxError,
  toName,
} from "./parser.ts";
import { partitionBound } from "./partitions.ts";
import { roleSpec } from "./roles.ts";
import { settingClause } from "./setting_clauses.ts";
import { objectReference } from "./signatures.ts";
import type {
  Alteration,
  ColumnChange,
  Definition,
  ObjectKind,
  ObjectReference,
  Tagged,
} from "./statement_ast.ts";
import {
  columnDefinition,
  deferral,
  identityKind,
  identityOptions,
  sequenceOption,
  sequenceOptions,
  sourcedExpression,
  tableConstraint,
} from "./table_elements.ts";
import { typeName } from "./type_names.ts";

function columnChange(p: Parser): ColumnChange {
  if (p.accept("set default")) return { kind: "default", expr: sourcedExpression(p) };
  if (p.accept("drop default")) return { kind: "default", expr: undefined };
  if (p.accept("set not null")) return { kind: "notNull", notNull: true };
  if (p.accept("drop not null")) return { kind: "notNull", notNull: false };
  if (p.choose("type", "set data type")) {
    return {
      kind: "type",
      type: typeName(p),
      collation: p.optional("collate", qualifiedName)?.name,
      using: p.optional("using", expression),
    };
  }
  if (p.accept("add generated")) {
    return { kind: "addIdentity", identity: identityKind(p), options: identityOptions(p) };
  }
  if (p.accept("drop identity")) return { kind: "dropIdentity", ifExists: p.accept("if exists") };
  if (p.accept("drop expression")) {
    return { kind: "dropExpression", ifExists: p.accept("if exists") };
  }
  p.refuse("set statistics", "set storage", "set compression", "set (", "reset");
  const change: ColumnChange = { kind: "setIdentity", identity: undefined, options: {} };
  do {
    if (!p.at("restart")) p.expect("set");
    if (p.accept("generated")) change.identity = identityKind(p);
    else Object.assign(change.options, sequenceOption(p) ?? p.fail());
  } while (p.at("set") || p.at("restart"));
  return change;
}

function typeAlteration(p: Parser): Alteration {
  if (p.accept("rename value")) {
    return { kind: "renameValue", name: stringLiteral(p), to: p.required("to", stringLiteral) };
  }
  if (!p.accept("add value")) throw unsupported("this form of ALTER TYPE", p.pos);
  const head = { ifNotExists: p.accept("if not exists"), name: stringLiteral(p) };
  const side = p.choose("before", "after");
  return {
    kind: "addValue",
    ...head,
    before: side === "before",
    neighbor: side && stringLiteral(p),
  };
}

function tableAlteration(p: Parser): Alteration {
  const renaming = () => ({ name: identifier(p), to: p.required("to", identifier) });
  const dropping = () => ({
    ifExists: p.accept("if exists"),
    name: identifier(p),
    cascade: cascade(p),
  });
  if (p.accept("rename constraint")) return { kind: "renameConstraint", ...renaming() };
  if (p.choose("rename column", "rename")) return { kind: "renameColumn", ...renaming() };
  if (p.accept("drop constraint")) return { kind: "dropConstraint", ...dropping() };
  if (p.choose("drop column", "drop")) return { kind: "dropColumn", ...dropping() };
  if (p.accept("validate constraint")) return { kind: "validate", name: identifier(p) };
  if (p.accept("alter constraint")) {
    return { kind: "alterConstraint", name: identifier(p), deferral: deferral(p) };
  }
  if (p.choose("alter column", "alter")) {
    return { kind: "alterColumn", name: identifier(p), change: columnChange(p) };
  }
  if (p.choose("add column", "add")) {
    const constraint = tableConstraint(p);
    return constraint
      ? { kind: "addConstraint", constraint }
      : { kind: "addColumn", ifNotExists: p.accept("if not exists"), column: columnDefinition(p) };
  }
  p.refuse(
    "disable trigger all",
  );
  for (const verb of ["enable", "disable", "force", "no force"]) {
    if (!p.accept(`${verb} row level security`)) continue;
    return {
      kind: "tableTraits",
      traits: verb.endsWith("force")
        ? { forceRowSecurity: verb === "force" }
        : { rowSecurity: verb === "enable" },
    };
  }
  if (p.accept("attach partition")) {
    return { kind: "attach", other: qualifiedName(p), bound: partitionBound(p) };
  }
  if (p.accept("detach partition")) return { kind: "detach", other: qualifiedName(p) };
  if (p.accept("inherit")) return { kind: "inherit", other: qualifiedName(p) };
  if (p.accept("no inherit")) return { kind: "disinherit", other: qualifiedName(p) };
  const toggle = p.choose("enable trigger", "disable trigger");
  if (toggle) {
    return {
      kind: "enableTrigger",
      enabled: toggle === "enable trigger",
      name: p.choose("user", "all") ? undefined : identifier(p),
    };
  }
  if (p.peek().kind !== "word") p.fail();
  throw unsupported(`ALTER TABLE ... ${p.keyword().toUpperCase()}`, p.pos);
}

function alteration(p: Parser, kind: ObjectKind): Alteration {
  if (p.accept("rename to")) return { kind: "rename", name: identifier(p) };
  if (p.accept("set schema")) return { kind: "setSchema", name: identifier(p) };
  if (p.accept("owner to")) return { kind: "owner", role: roleSpec(p) };
  if (kind === "policy") return { kind, ...policyClauses(p) };
  if (kind === "sequence" && !p.at("set")) return { kind, options: sequenceOptions(p) };
  if (kind === "type") return typeAlteration(p);
  if (kind === "table" || kind.endsWith("view")) return tableAlteration(p);
  throw unsupported(`this form of ALTER ${kind.toUpperCase()}`, p.pos);
}

export function alter(p: Parser): Tagged {
  if (p.accept("default privileges")) return defaultPrivileges(p);
  if (p.accept("system")) {
    return {
      tag: "ALTER SYSTEM",
      definition: { kind: "alterSystem", clause: settingClause(p) ?? p.fail() },
    };
  }
  const kind = objectKind(p, "ALTER");
  return {
    tag: `ALTER ${kind.toUpperCase()}`,
    definition: {
      kind: "alter",
      ifExists: p.accept("if exists"),
      object: objectReference(p, kind),
      alterations: p.list(() => alteration(p, kind === "foreign table" ? "table" : kind)),
    },
  };
}

export function drop(p: Parser): Tagged {
  if (p.accept("owned by")) return dropOwned(p);
  const kind = objectKind(p, "DROP");
  if (kind === "index") p.accept("concurrently");
  return {
    tag: `DROP ${kind.toUpperCase()}`,
    definition: {
      kind: "drop",
      ifExists: p.accept("if exists"),
      objects: p.list(() => objectReference(p, kind)),
      cascade: cascade(p),
    },
  };
}

export function comment(p: Parser): Definition {
  p.expect("on");
  const names = p.optional("column", dottedNames);
  if (names?.length === 1) throw syntaxError("column name must be qualified");
  const column = names?.pop();
  const object: ObjectReference = names
    ? { kind: "table", name: toName(names) }
    : objectReference(p, objectKind(p, "COMMENT ON"));
  p.expect("is");
  return {
    kind: "comment",
    object,
    column,
    text: p.accept("null") ? undefined : stringLiteral(p) || undefined,
  };
}
