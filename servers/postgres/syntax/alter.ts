// Statements about existing objects: ALTER, DROP and COMMENT.
import { SqlError, unsupported } from "../sql_error.ts";
import { publishedObjects } from "./auxiliary_objects.ts";
import { objectKind, tagNoun } from "./create.ts";
import { expression } from "./expressions.ts";
import { defaultPrivileges, dropOwned, policyClauses } from "./grants.ts";
import {
  cascade,
  dottedNames,
  identifier,
  optionValue,
  type Parser,
  qualifiedName,
  signedNumber,
  stringLiteral,
  syntaxError,
  toName,
} from "./parser.ts";
import { partitionBound } from "./partitions.ts";
import { roleSpec } from "./roles.ts";
import { routineClauses } from "./routines.ts";
import { settingClause } from "./setting_clauses.ts";
import { objectReference } from "./signatures.ts";
import type {
  Alteration,
  ColumnChange,
  ColumnHints,
  Definition,
  Firing,
  ObjectKind,
  ObjectReference,
  TableTraits,
  Tagged,
} from "./statement_ast.ts";
import { compression, optionChanges, tableMethod, tablespace } from "./storage_clauses.ts";
import {
  attributeDefinition,
  columnDefinition,
  deferral,
  enforcement,
  identityKind,
  identityOptions,
  sequenceOption,
  sequenceOptions,
  sourcedExpression,
  storageKind,
  tableConstraint,
} from "./table_elements.ts";
import { foreignAlteration } from "./server_objects.ts";
import { mappingChange } from "./text_search.ts";
import { typeName } from "./type_names.ts";

const FIRINGS: [string, Firing][] = [["enable always", "always"], ["enable replica", "replica"], [
  "enable",
  true,
], ["disable", false]];
const TABLE_TRAITS: Record<string, TableTraits> = {
  "enable row level security": { rowSecurity: true },
  "disable row level security": { rowSecurity: false },
  "force row level security": { forceRowSecurity: true },
  "no force row level security": { forceRowSecurity: false },
  "replica identity default": { replicaIdentity: undefined },
  "replica identity full": { replicaIdentity: "full" },
  "replica identity nothing": { replicaIdentity: "nothing" },
  "set without cluster": { clusteredOn: undefined },
  "set without oids": {},
};

/** The first words of the forms of ALTER that only PostgreSQL has. */
const UNSUPPORTED_FORMS: Partial<Record<ObjectKind, string[]>> = {
  "operator family": ["add", "drop"],
  "foreign-data wrapper": ["handler", "no handler", "validator", "no validator"],
};
/** The lists of options that only PostgreSQL can change, by the tokens that open them. */
const UNSUPPORTED_OPTIONS: Partial<Record<ObjectKind, string>> = {
  operator: "set (",
  type: "set (",
  "text search dictionary": "(",
};
/** The kinds whose ALTER takes IF EXISTS and several changes. */
const RELATIONS: ObjectKind[] = [
  "table",
  "foreign table",
  "view",
  "materialized view",
  "index",
  "sequence",
];
/** The changes that need a statement of their own. */
const SOLE_CHANGES = ["rename", "set schema", "attach", "detach"];
/** The kinds of which DROP takes only one object. */
const DROPPED_SINGLY: ObjectKind[] = [
  "trigger",
  "rule",
  "policy",
  "cast",
  "operator class",
  "operator family",
];
/** The kinds of object that no statement here creates, alters or drops. */
const ONLY_COMMENTED = [
  "access method",
  "tablespace",
  "text search parser",
  "text search template",
] as const;
const MAX_COLUMN_NUMBER = 32_767;

function columnHints(p: Parser): ColumnHints | undefined {
  if (p.accept("set storage")) {
    return { storage: storageKind(p) };
  }
  if (p.accept("set compression")) return { compression: compression(p) };
  if (!p.accept("set statistics")) return undefined;
  const target = p.acceptSince(17, "default") ? -1 : Math.trunc(Number(signedNumber(p)));
  if (target < -1) throw new SqlError("22023", `statistics target ${target} is too low`);
  return { statistics: target };
}

function renaming(p: Parser) {
  return { name: identifier(p), to: p.required("to", identifier) };
}

function dropping(p: Parser) {
  return { ifExists: p.accept("if exists"), name: identifier(p), cascade: cascade(p) };
}

/** The changes that tables, indexes and sequences share. */
function storageAlteration(p: Parser): Alteration | undefined {
  const logging = p.choose("set logged", "set unlogged");
  if (logging) return { kind: "logging", unlogged: logging === "set unlogged" };
  if (p.acceptSince(17, "set access method default")) return { kind: "options", options: {} };
  const options =
    p.optional("set tablespace", tablespace) ?? p.optional("set access method", tableMethod)
      ? {}
      : optionChanges(p);
  return options && { kind: "options", options };
}

function switchAlteration(p: Parser): Alteration | undefined {
  const traits = TABLE_TRAITS[p.choose(...Object.keys(TABLE_TRAITS)) ?? ""];
  if (traits) return { kind: "tableTraits", traits };
  if (p.accept("cluster on")) return { kind: "clusterOn", name: identifier(p) };
  if (p.accept("replica identity using index")) {
    return { kind: "replicaIndex", name: identifier(p) };
  }
  const firing = FIRINGS.find(([phrase]) => p.accept(phrase));
  if (!firing) return undefined;
  const what = p.choose("trigger", "rule") ?? p.fail();
  const group = what === "trigger" && typeof firing[1] === "boolean" && p.choose("user", "all");
  return {
    kind: "enable",
    what,
    enabled: firing[1],
    all: group === "all",
    name: group ? undefined : identifier(p),
  };
}

function columnChange(p: Parser): ColumnChange {
  if (p.accept("set default")) return { kind: "default", expr: sourcedExpression(p) };
  if (p.accept("drop default")) return { kind: "default", expr: undefined };
  if (p.acceptSince(17, "set expression as")) {
    return { kind: "expression", expr: p.parenthesized(sourcedExpression) };
  }
  if (p.accept("set not null")) return { kind: "notNull", notNull: true };
  if (p.accept("drop not null")) return { kind: "notNull", notNull: false };
  if (p.choose("type", "set data type")) {
    return {
      kind: "type",
      type: typeName(p),
      collation: p.optional("collate", qualifiedName),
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
  if (p.at("options")) return foreignAlteration(p, false);
  const hints = columnHints(p);
  if (hints) return { kind: "hints", hints };
  const options = optionChanges(p);
  if (options) return { kind: "options", options };
  const change: ColumnChange = { kind: "setIdentity", identity: undefined, options: {} };
  do {
    if (!p.at("restart")) p.expect("set");
    if (p.accept("generated")) change.identity = identityKind(p);
    else Object.assign(change.options, sequenceOption(p) ?? p.fail());
  } while (p.at("set") || p.at("restart"));
  return change;
}

function typeAlteration(p: Parser): Alteration {
  if (p.accept("add attribute")) {
    return { kind: "addColumn", ifNotExists: false, column: attributeDefinition(p) };
  }
  if (p.accept("drop attribute")) return { kind: "dropColumn", ...dropping(p) };
  if (p.accept("rename attribute")) return { kind: "renameColumn", ...renaming(p) };
  if (p.accept("alter attribute")) {
    return {
      kind: "alterColumn",
      name: identifier(p),
      change: p.at("type") || p.at("set data") ? columnChange(p) : p.fail(),
    };
  }
  if (p.accept("rename value")) {
    return { kind: "renameValue", name: stringLiteral(p), to: p.required("to", stringLiteral) };
  }
  if (!p.accept("add value")) refuseAlteration(p, "type");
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
  if (p.accept("rename constraint")) return { kind: "renameConstraint", ...renaming(p) };
  if (p.choose("rename column", "rename")) return { kind: "renameColumn", ...renaming(p) };
  if (p.accept("drop constraint")) return { kind: "dropConstraint", ...dropping(p) };
  if (p.choose("drop column", "drop")) return { kind: "dropColumn", ...dropping(p) };
  if (p.accept("validate constraint")) return { kind: "validate", name: identifier(p) };
  if (p.accept("alter constraint")) {
    const name = identifier(p);
    if (p.version >= 18) p.refuseAfter("ALTER CONSTRAINT ...", "inherit", "no inherit");
    const first = enforcement(p);
    const { index } = p;
    const timing = deferral(p);
    const hasTiming = p.index > index;
    const enforced = first ?? enforcement(p);
    return {
      kind: "alterConstraint",
      name,
      enforced,
      deferral: hasTiming || enforced === undefined ? timing : undefined,
    };
  }
  if (p.choose("alter column", "alter")) {
    if (p.peek().kind === "number") return keyStatistics(p);
    return { kind: "alterColumn", name: identifier(p), change: columnChange(p) };
  }
  if (p.accept("add")) {
    const constraint = !p.accept("column") && tableConstraint(p);
    return constraint
      ? { kind: "addConstraint", constraint }
      : { kind: "addColumn", ifNotExists: p.accept("if not exists"), column: columnDefinition(p) };
  }
  if (p.accept("attach partition")) {
    return { kind: "attach", other: qualifiedName(p), bound: partitionBound(p) };
  }
  if (p.accept("detach partition")) {
    return { kind: "detach", other: qualifiedName(p), mode: p.choose("concurrently", "finalize") };
  }
  if (p.accept("of")) return { kind: "ofType", type: qualifiedName(p) };
  if (p.accept("not of")) return { kind: "ofType", type: undefined };
  if (p.accept("inherit")) return { kind: "inherit", other: qualifiedName(p) };
  if (p.accept("no inherit")) return { kind: "disinherit", other: qualifiedName(p) };
  return refuseAlteration(p, "table");
}

/** SET STATISTICS for the column of an index with this number. */
function keyStatistics(p: Parser): Alteration {
  const position = p.pos;
  const column = Number(signedNumber(p));
  if (!Number.isInteger(column) || column < 1 || column > MAX_COLUMN_NUMBER) {
    throw new SqlError("22023", `column number must be in range from 1 to ${MAX_COLUMN_NUMBER}`, {
      position,
    });
  }
  return { kind: "keyStatistics", column, target: columnHints(p)?.statistics ?? p.fail() };
}

/** Fails with 0A000 for a form that PostgreSQL has, and otherwise at the first word that no form has. */
function refuseAlteration(p: Parser, kind: ObjectKind): never {
  p.refuseAfter(`ALTER ${tagNoun(kind)} ...`, ...UNSUPPORTED_FORMS[kind] ?? []);

  if (kind === "table") {
    p.choose(
      "replica identity",
      "replica",
      "no force",
      "no",
      "not",
      "force",
      "cluster",
      "validate",
      "attach",
      "detach",
    );
  } else if (kind === "type") p.choose("add", "drop", "alter");
  p.choose("set", "rename", "owner");
  return p.fail();
}

function domainAlteration(p: Parser): Alteration {
  if (p.acceptSince(17, "add not null")) {
    p.refuseAfter("a domain's NOT NULL with", "not valid");
    return { kind: "alterColumn", name: "value", change: { kind: "notNull", notNull: true } };
  }
  if (p.version >= 17 && p.at("add constraint") && p.at("not null", 3)) {
    throw unsupported("ALTER DOMAIN ... ADD CONSTRAINT ... NOT NULL", p.pos);
  }
  return p.at("add") || p.at("constraint", 1)
    ? tableAlteration(p)
    : { kind: "alterColumn", name: "value", change: columnChange(p) };
}

function extensionMember(p: Parser): ObjectReference {
  const isAggregate = p.at("aggregate");
  return objectReference(p, objectKind(p, "ALTER EXTENSION of"), { isAggregate });
}

function alteration(p: Parser, kind: ObjectKind): Alteration {
  if (
    (p.atStatementEnd() && kind !== "policy") || kind === "cast" || kind === "constraint" ||
    (p.at("rename") && (kind === "operator" || kind === "extension"))
  ) p.fail();
  if (kind === "large object" && !p.at("owner to")) p.fail();
  if (kind === "collation" && p.accept("refresh")) {
    p.expect("version");
    return { kind: "refreshVersion" };
  }
  if (p.accept("rename to")) return { kind: "rename", name: identifier(p) };
  if (p.accept("set schema")) return { kind: "setSchema", name: identifier(p) };
  if (p.accept("owner to")) return { kind: "owner", role: roleSpec(p) };
  const hasOptions = (kind === "table" || kind === "foreign-data wrapper") && p.at("options");
  if (kind === "server" || hasOptions) return foreignAlteration(p, kind === "server");
  if (kind === "statistics object") {
    return { kind: "statisticsTarget", target: columnHints(p)?.statistics ?? p.fail() };
  }
  if (kind === "text search configuration") return mappingChange(p);
  if (kind === "event trigger") {
    return {
      kind: "firing",
      enabled: (FIRINGS.find(([phrase]) => p.accept(phrase)) ?? p.fail())[1],
    };
  }
  if (kind === "publication" && !p.at("set (")) {
    return {
      kind: "publish",
      verb: p.choose("add", "set", "drop") ?? p.fail(),
      members: publishedObjects(p),
    };
  }
  if (kind === "extension" && p.accept("update")) {
    return { kind: "updateExtension", version: p.optional("to", optionValue) };
  }
  const verb = kind === "extension" && p.choose("add", "drop");
  if (verb) {
    return {
      kind: "extensionMember",
      isAdded: verb === "add",
      member: extensionMember(p),
    };
  }
  if (kind === "policy") return { kind, ...policyClauses(p) };
  if (["function", "procedure", "routine"].includes(kind)) {
    const clauses = routineClauses(p);
    p.accept("restrict");
    return { kind: "routine", ...clauses };
  }
  if (kind === "domain") return domainAlteration(p);
  if (kind === "index" && p.accept("attach partition")) {
    return { kind: "attachIndex", other: qualifiedName(p) };
  }
  const storage = storageAlteration(p);
  if (storage) return storage;
  if (kind === "sequence" && !p.at("set")) return { kind, options: sequenceOptions(p) };
  if (kind === "type") {
    const change = typeAlteration(p);
    return change.kind.endsWith("Column") ? { cascade: cascade(p), ...change } : change;
  }
  if (kind === "table" || kind.endsWith("view")) return switchAlteration(p) ?? tableAlteration(p);
  if (kind === "index" && p.at("alter")) return tableAlteration(p);
  return refuseAlteration(p, kind);
}

function alterations(p: Parser, kind: ObjectKind): Alteration[] {
  const context = `ALTER ${tagNoun(kind)} ...`;
  p.refuseAfter(context, "depends on extension", "no depends on extension");
  const opening = UNSUPPORTED_OPTIONS[kind];
  if (opening && p.at(opening)) throw unsupported(`${context} ${opening.toUpperCase()}...)`, p.pos);

  const atListable = () =>
    (kind === "type" ? p.at("attribute", 1) : RELATIONS.includes(kind)) &&
    !SOLE_CHANGES.some((phrase) => p.at(phrase));
  const next = () => alteration(p, kind === "foreign table" ? "table" : kind);
  if (!atListable()) return [next()];
  return p.list(() => {
    if (atListable()) return next();
    p.accept("set");
    return p.fail();
  });
}

export function alter(p: Parser): Tagged {
  if (p.accept("default privileges")) return defaultPrivileges(p);
  if (p.accept("system")) {
    return {
      tag: "ALTER SYSTEM",
      definition: { kind: "alterSystem", clause: settingClause(p) ?? p.fail() },
    };
  }
  const isAggregate = p.at("aggregate");
  const kind = objectKind(p, "ALTER");
  p.refuseAfter("ALTER ...", "all in tablespace");
  return {
    tag: `ALTER ${isAggregate ? "AGGREGATE" : tagNoun(kind)}`,
    definition: {
      kind: "alter",
      ifExists: (RELATIONS.includes(kind) || ["policy", "statistics object"].includes(kind)) &&
        p.accept("if exists"),
      object: objectReference(p, kind, { isAggregate }),
      alterations: alterations(p, kind),
    },
  };
}

export function drop(p: Parser): Tagged {
  if (p.accept("owned by")) return dropOwned(p);
  const isAggregate = p.at("aggregate");
  const expected = (isAggregate || p.at("function")) && { isAggregate };
  const kind = objectKind(p, "DROP");
  const object = () => ({
    ...objectReference(p, kind, { takesTypeName: true, isAggregate }),
    ...expected,
  });

  return {
    tag: `DROP ${isAggregate ? "AGGREGATE" : tagNoun(kind)}`,
    definition: {
      kind: "drop",
      concurrently: kind === "index" && p.accept("concurrently"),
      ifExists: p.accept("if exists"),
      objects: DROPPED_SINGLY.includes(kind) ? [object()] : p.list(object),
      cascade: cascade(p),
    },
  };
}

export function comment(p: Parser): Definition {
  p.expect("on");
  const names = p.optional("column", dottedNames);
  if (names?.length === 1) throw syntaxError("column name must be qualified");
  const column = names?.pop();
  const isAggregate = p.at("aggregate");
  const object: ObjectReference = names
    ? { kind: "table", name: toName(names) }
    : objectReference(p, p.choose(...ONLY_COMMENTED) ?? objectKind(p, "COMMENT ON"), {
      takesTypeName: true,
      isAggregate,
    });
  p.expect("is");
  return {
    kind: "comment",
    object,
    column,
    text: p.accept("null") ? undefined : stringLiteral(p) || undefined,
  };
}
