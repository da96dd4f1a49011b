// Columns, constraints and sequence options, as CREATE and ALTER share them.
import { SqlError } from "../sql_error.ts";
import type { Expression, Name, Sourced } from "./ast.ts";
import { direction } from "./calls.ts";
import {
  distinctOptions,
  dottedNames,
  identifier,
  label,
  operatorReference,
  optionalColumns,
  optionValue,
  type Parser,
  qualifiedName,
  signedNumber,
  syntaxError,
} from "./parser.ts";
import { expression } from "./recursion.ts";
import type {
  ColumnDefinition,
  ConstraintBody,
  ConstraintDefinition,
  Deferral,
  ForeignKeyRules,
  Identity,
  IndexKeyDefinition,
  SequenceOptions,
  TableElement,
} from "./statement_ast.ts";
import { genericOptions } from "./server_objects.ts";
import { compression, type Options, tablespace, withOptions } from "./storage_clauses.ts";
import { builtinType, typeName } from "./type_names.ts";
import { defaultExpression, keyExpression } from "./bare_expressions.ts";

const LIKE_OPTIONS = [
  "comments",
  "compression",
  "constraints",
  "defaults",
  "generated",
  "identity",
  "indexes",
  "statistics",
  "storage",
];

const CONSTRAINT_NOUNS = {
  check: "CHECK",
  exclusion: "EXCLUDE",
  foreign: "FOREIGN KEY",
  key: "UNIQUE",
  notNull: "NOT NULL",
};

const OPPOSITE_TIMINGS = [
  ["deferrable", "not deferrable"],
  ["initially deferred", "initially immediate"],
];

export function sourced<T>(p: Parser, parse: (p: Parser) => T): Sourced<T> {
  const { pos } = p;
  return { node: parse(p), pos, sql: p.textFrom(pos) };
}

export function sourcedExpression(p: Parser): Sourced<Expression> {
  return sourced(p, expression);
}

export function sequenceOption(p: Parser): SequenceOptions | undefined {
  if (p.accept("as")) return { type: typeName(p) };
  if (p.choose("increment by", "increment")) return { increment: signedNumber(p) };
  if (p.choose("start with", "start")) return { start: signedNumber(p) };
  if (p.accept("restart")) {
    return {
      restart: p.accept("with") || p.at("-") || p.peek().kind === "number" ? signedNumber(p) : null,
    };
  }
  if (p.accept("minvalue")) return { min: signedNumber(p) };
  if (p.accept("maxvalue")) return { max: signedNumber(p) };
  if (p.accept("no minvalue")) return { min: null };
  if (p.accept("no maxvalue")) return { max: null };
  if (p.accept("cache")) return { cache: signedNumber(p) };
  if (p.accept("cycle")) return { cycle: true };
  if (p.accept("no cycle")) return { cycle: false };
  if (p.accept("owned by")) return { ownedBy: p.accept("none") ? [] : dottedNames(p) };
  if (p.at("sequence name")) throw syntaxError("invalid sequence option SEQUENCE NAME", p.pos);
}

function identityOption(p: Parser): SequenceOptions | undefined {
  p.refuseAfter("an identity column's sequence with", "logged", "unlogged");
  return p.accept("sequence name") ? { name: qualifiedName(p) } : sequenceOption(p);
}

export function sequenceOptions(p: Parser): SequenceOptions {
  return distinctOptions(p, sequenceOption);
}

export function deferral(p: Parser): Deferral {
  const clauses = new Set<string>();
  for (
    let clause;
    (clause = p.choose(
      "deferrable",
      "not deferrable",
      "initially deferred",
      "initially immediate",
    ));
  ) clauses.add(clause);
  const deferred = clauses.has("initially deferred");
  if (deferred && clauses.has("not deferrable")) {
    throw syntaxError("constraint declared INITIALLY DEFERRED must be DEFERRABLE");
  }
  if (OPPOSITE_TIMINGS.some((pair) => pair.every((clause) => clauses.has(clause)))) {
    throw syntaxError("conflicting constraint properties");
  }
  return { deferred, deferrable: deferred || clauses.has("deferrable") };
}

/** Whether ENFORCED or NOT ENFORCED comes next. */
export function enforcement(p: Parser): boolean | undefined {
  return p.acceptSince(18, "enforced") || (p.acceptSince(18, "not enforced") ? false : undefined);
}

function keyColumns(p: Parser): { columns: string[]; period: boolean } {
  return p.parenthesized(() => ({
    columns: p.list(identifier),
    period: p.acceptSince(18, "without overlaps"),
  }));
}

/** The columns of one side of a foreign key, and whether the last is marked PERIOD. */
function periodColumns(p: Parser): [columns: string[], period: boolean] {
  return p.parenthesized(() => {
    const columns = [identifier(p)];
    while (p.accept(",")) {
      const period = !p.at(",", 1) && !p.at(")", 1) && p.acceptSince(18, "period");
      columns.push(identifier(p));
      if (period) return [columns, true];
    }
    return [columns, false];
  });
}

function references(p: Parser, columns: string[], period = false): ConstraintBody {
  const target = p.required("references", qualifiedName);
  const [targetColumns, targetPeriod = false] = p.at("(") ? periodColumns(p) : [];
  p.refuse("match partial");
  const rules: ForeignKeyRules = {
    matchFull: p.choose("match full", "match simple") === "match full",
    onDelete: "no action",
    onUpdate: "no action",
  };
  let resetColumns;
  const events = new Set(["delete", "update"]);
  while (p.accept("on")) {
    const event = p.choose(...events) ?? p.fail();
    events.delete(event);
    const action = p.choose("no action", "restrict", "cascade", "set null", "set default") ??
      p.fail();
    rules[event === "delete" ? "onDelete" : "onUpdate"] = action;

    if (!action.startsWith("set") || !p.at("(")) continue;
    if (event === "update") {
      const message =
        `a column list with ${action.toUpperCase()} is only supported for ON DELETE actions`;
      throw new SqlError("0A000", message);
    }
    resetColumns = optionalColumns(p);
  }
  return {
    kind: "foreign",
    columns,
    target,
    targetColumns,
    period,
    targetPeriod,
    rules,
    resetColumns,
  };
}

export function nullsNotDistinct(p: Parser): boolean {
  return p.choose("nulls distinct", "nulls not distinct") === "nulls not distinct";
}

export function indexElement(p: Parser): IndexKeyDefinition {
  const expr = sourced(p, keyExpression);
  const operatorClass = p.atIdentifier() && !p.at("nulls") ? qualifiedName(p) : undefined;
  const classOptions = operatorClass && p.at("(") &&
    p.tuple(() => `${label(p)}='${p.required("=", optionValue)}'`);
  const orderOption = p.at("asc") || p.at("desc")
    ? "ASC/DESC"
    : p.at("nulls")
    ? "NULLS FIRST/LAST"
    : undefined;
  return { expr, operatorClass, ...classOptions && { classOptions }, orderOption, ...direction(p) };
}

function indexParameters(p: Parser): { include: string[]; options: Options | undefined } {
  const parameters = {
    include: p.accept("include") ? p.tuple(identifier) : [],
    options: withOptions(p),
  };
  p.optional("using index tablespace", tablespace);
  return parameters;
}

function exclusionOperator(p: Parser): Name {
  return p.accept("operator") ? p.parenthesized(operatorReference) : operatorReference(p);
}

function exclusion(p: Parser): ConstraintBody {
  const method = p.optional("using", identifier) ?? "btree";
  const pairs = p.tuple(() => [indexElement(p), p.required("with", exclusionOperator)] as const);
  return {
    kind: "exclusion",
    method,
    keys: pairs.map(([key]) => key),
    operators: pairs.map(([, operator]) => operator),
    ...indexParameters(p),
    where: p.optional("where", () => p.parenthesized(sourcedExpression)),
  };
}

function constraintBody(p: Parser, column?: string): ConstraintBody | undefined {
  if (column === undefined && p.accept("exclude")) return exclusion(p);
  if (p.accept("check")) {
    return {
      kind: "check",
      expr: p.parenthesized(sourcedExpression),
      noInherit: p.accept("no inherit"),
    };
  }
  if (column === undefined && p.acceptSince(18, "not null")) {
    return { kind: "notNull", column: identifier(p), noInherit: p.accept("no inherit") };
  }
  if (column === undefined ? p.accept("foreign key") : p.at("references")) {
    return column === undefined ? references(p, ...periodColumns(p)) : references(p, [column]);
  }
  const word = p.choose("primary key", "unique");
  if (!word) return undefined;
  const key = {
    kind: "key",
    primary: word !== "unique",
    nullsNotDistinct: word === "unique" && nullsNotDistinct(p),
  } as const;
  if (column !== undefined && p.at("include")) p.fail();
  if (column === undefined && p.accept("using index")) {
    return { ...key, columns: [], include: [], index: identifier(p) };
  }
  return {
    ...key,
    ...column === undefined ? keyColumns(p) : { columns: [column] },
    ...indexParameters(p),
  };
}

function cannotBeMarked(body: ConstraintBody, clause: string): SqlError {
  const noun = body.kind === "key" && body.primary ? "PRIMARY KEY" : CONSTRAINT_NOUNS[body.kind];
  return new SqlError("0A000", `${noun} constraints cannot be marked ${clause}`);
}

function constraint(
  p: Parser,
  name: string | undefined,
  column?: string,
): ConstraintDefinition | undefined {
  const body = constraintBody(p, column);
  if (!body) return undefined;
  const misplaced = column !== undefined && body.kind === "check" &&
    ["deferrable", "initially deferred"].find((clause) => p.at(clause));
  if (misplaced) throw syntaxError(`misplaced ${misplaced.toUpperCase()} clause`, p.pos);

  const node: ConstraintDefinition = { ...body, name, ...deferral(p), notValid: false };
  for (let before = -1; before < p.index;) {
    before = p.index;
    if (!node.deferrable) Object.assign(node, deferral(p));
    node.notValid ||= column === undefined && p.accept("not valid");
    if ("noInherit" in node) node.noInherit ||= p.accept("no inherit");
    const { pos } = p;
    const enforced = enforcement(p);
    if (enforced === undefined) continue;
    if (node.kind !== "check" && node.kind !== "foreign") {
      const clause = enforced ? "ENFORCED" : "NOT ENFORCED";
      throw column === undefined
        ? cannotBeMarked(node, clause)
        : syntaxError(`misplaced ${clause} clause`, pos);
    }
    node.notEnforced = !enforced;
  }
  if ("include" in node && node.notValid) throw cannotBeMarked(node, "NOT VALID");
  return node;
}

export function tableConstraint(p: Parser): ConstraintDefinition | undefined {
  if (p.at("exclude") && !p.at("(", 1) && !p.at("using", 1)) return undefined;
  const name = p.optional("constraint", identifier);
  return constraint(p, name) ?? (name === undefined ? undefined : p.fail());
}

export function identityKind(p: Parser): Identity {
  return p.choose("always", "by default") ?? p.fail();
}

export function identityOptions(p: Parser): SequenceOptions {
  p.expect("as identity");
  return p.at("(") ? p.parenthesized(() => distinctOptions(p, identityOption)) : {};
}

/** A COLLATE after the expression is that of the column. */
function defaultClause(p: Parser): Partial<ColumnDefinition> {
  const given = sourced(p, defaultExpression);
  const { node, pos } = given;
  if (node.kind !== "collate" || p.at(")", -1)) return { default: given };
  return {
    default: { node: node.arg, pos, sql: given.sql.slice(0, node.pos - pos) },
    collation: node.collation,
  };
}

/** Nothing stands for DEFAULT. */
export function storageKind(p: Parser): ColumnDefinition["storage"] {
  if (p.acceptSince(16, "default")) return undefined;
  return p.choose("plain", "external", "extended", "main") ?? p.fail();
}

function columnAttribute(p: Parser): Partial<ColumnDefinition> | undefined {
  if (p.accept("not null")) return { notNull: true };
  if (p.at("options")) return { foreignOptions: genericOptions(p) };
  if (p.accept("compression")) return { compression: compression(p) };
  if (p.acceptSince(16, "storage")) return { storage: storageKind(p) };
  if (p.accept("null")) return { notNull: false };
  if (p.accept("collate")) return { collation: qualifiedName(p) };
  if (p.accept("default")) return defaultClause(p);
  if (p.accept("generated always as (")) {
    const generated = sourcedExpression(p);
    p.expect(")");
    const virtual = p.version >= 18 && !p.at("stored");
    if (virtual) p.accept("virtual");
    else p.expect("stored");
    return { generated, virtual };
  }
  return p.optional(
    "generated",
    () => ({ notNull: true, identity: identityKind(p), sequence: identityOptions(p) }),
  );
}

export function columnDefinition(
  p: Parser,
  name = identifier(p),
  type = typeName(p),
): ColumnDefinition {
  const column: ColumnDefinition = { kind: "column", name, type, constraints: [] };
  while (true) {
    const { pos } = p;
    const label = p.optional("constraint", identifier);
    const found = constraint(p, label, name);
    if (found) {
      column.constraints.push(found);
      continue;
    }
    const attribute = columnAttribute(p);
    if (!attribute) {
      const timing = OPPOSITE_TIMINGS.flat().find((clause) => p.at(clause));
      if (timing) throw syntaxError(`misplaced ${timing.toUpperCase()} clause`, p.pos);
      return label === undefined ? column : p.fail();
    }
    const noInherit = attribute.notNull === true && p.acceptSince(18, "no inherit");
    if (attribute.notNull && p.version >= 18 && (label !== undefined || noInherit)) {
      column.constraints.push({
        kind: "notNull",
        name: label,
        column: name,
        noInherit,
        deferrable: false,
        deferred: false,
        notValid: false,
      });
    }
    if ([column, attribute].every((one) => one.default ?? one.generated ?? one.identity)) {
      throw syntaxError(`multiple default values specified for column "${name}"`, pos);
    }
    if (attribute.notNull !== undefined && column.notNull === !attribute.notNull) {
      throw syntaxError(`conflicting NULL/NOT NULL declarations for column "${name}"`, pos);
    }
    Object.assign(column, attribute);
  }
}

export function tableElement(p: Parser): TableElement {
  if (!p.accept("like")) return tableConstraint(p) ?? columnDefinition(p);
  const source = qualifiedName(p);
  const including = new Set<string>();
  for (let verb; (verb = p.choose("including", "excluding"));) {
    const options = p.accept("all") ? LIKE_OPTIONS : [p.choose(...LIKE_OPTIONS) ?? p.fail()];
    for (const option of options) including[verb === "including" ? "add" : "delete"](option);
  }
  return { kind: "like", source, including };
}

/** Parses the options that a partition adds to a column of its parent. */
export function columnOptions(p: Parser): ColumnDefinition {
  const name = identifier(p);
  p.accept("with options");
  return { ...columnDefinition(p, name, builtinType("unknown")), isOption: true };
}

/** A field of a composite type. */
export function attributeDefinition(p: Parser): ColumnDefinition {
  return {
    kind: "column",
    name: identifier(p),
    type: typeName(p),
    collation: p.optional("collate", qualifiedName),
    constraints: [],
  };
}
