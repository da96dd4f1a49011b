import { SqlError, unsupported } from "../sql_error.ts";
import { createAggregate } from "./aggregates.ts";
import type { Of } from "./ast.ts";
import {
  baseType,
  createCollation,
  createConversion,
  createEventTrigger,
  createPublication,
  createStatistics,
} from "./auxiliary_objects.ts";
import { expression } from "./expressions.ts";
import { foreignTable } from "./foreign_tables.ts";
import { parseWhole } from "./grammar.ts";
import { grant, policy } from "./grants.ts";
import { createCast, createOperator } from "./operators.ts";
import {
  distinctOptions,
  identifier,
  optionalColumns,
  optionValue,
  type Parser,
  qualifiedName,
  stringLiteral,
  syntaxError,
  words,
} from "./parser.ts";
import { type Lineage, lineage } from "./partitions.ts";
import { persistence, query, tableName, tableQuery } from "./queries.ts";
import { quoteIdentifier } from "./quote.ts";
import { rangeType } from "./range_types.ts";
import { roleSpec } from "./roles.ts";
import { routine } from "./routines.ts";
import { rule } from "./rules.ts";
import {
  createForeignServer,
  createOperatorClass,
  createOperatorFamily,
  createWrapper,
} from "./server_objects.ts";
import type {
  Definition,
  NewRelation,
  ObjectKind,
  OnCommit,
  Statement,
  Tagged,
} from "./statement_ast.ts";
import { type Options, tableMethod, tablespace, withOptions } from "./storage_clauses.ts";
import {
  attributeDefinition,
  columnDefinition,
  columnOptions,
  deferral,
  indexElement,
  nullsNotDistinct,
  sequenceOptions,
  sourced,
  sourcedExpression,
  tableConstraint,
  tableElement,
} from "./table_elements.ts";
import { createSearchConfiguration, createSearchDictionary } from "./text_search.ts";

const UNSUPPORTED_OBJECTS = [
  "access method",
  "foreign",
  "subscription",
  "tablespace",
  "text search parser",
  "text search template",
  "transform",
];

const REPLACEABLE = words(
  "view recursive function procedure aggregate trigger rule language procedural trusted transform",
);

/** The kind of object after a verb such as CREATE. */
export function objectKind(p: Parser, verb: string): ObjectKind {
  if (p.accept("aggregate")) return "function";
  if (p.accept("statistics")) return "statistics object";
  if (p.accept("foreign table")) return "foreign table";
  if (p.accept("foreign data wrapper")) return "foreign-data wrapper";
  if (
    p.choose("language", "procedural language", "trusted language", "trusted procedural language")
  ) return "language";
  if (verb === "CREATE" && p.at("default conversion")) return "conversion";
  if (verb !== "CREATE" && verb !== "DROP" && p.accept("large object")) return "large object";
  const refused = p.choose(...UNSUPPORTED_OBJECTS);
  if (refused) throw unsupported(`${verb} ${refused.toUpperCase()}`);
  return p.choose(
    "table",
    "view",
    "materialized view",
    "index",
    "sequence",
    "schema",
    "type",
    "domain",
    "function",
    "procedure",
    "extension",
    "trigger",
    "constraint",
    "policy",
    "operator class",
    "operator family",
    "operator",
    "server",
    "cast",
    "rule",
    "routine",
    "collation",
    "conversion",
    "text search configuration",
    "text search dictionary",
    "publication",
    "event trigger",
    "role",
    "database",
  ) ?? p.fail();
}

/** A kind of object as command tags name it. */
export function tagNoun(kind: ObjectKind): string {
  return kind === "statistics object" ? "STATISTICS" : kind.replace("-", " ").toUpperCase();
}

function tableOptions(
  p: Parser,
  isPartitioned = false,
): { options: Options | undefined; onCommit: OnCommit | undefined } {
  p.optional("using", tableMethod);
  p.accept("without oids");
  const options = withOptions(p);
  const onCommit = p.optional(
    "on commit",
    () => p.choose("drop", "delete rows", "preserve rows") ?? p.fail(),
  );
  if (p.optional("tablespace", tablespace) && isPartitioned) {
    throw new SqlError("0A000", "cannot specify default tablespace for partitioned relations");
  }
  return { options, onCommit };
}

export function withData(p: Parser): boolean {
  return p.choose("with data", "with no data") !== "with no data";
}

function table(p: Parser, head: NewRelation, materialized: boolean): Definition {
  const type = materialized ? undefined : p.optional("of", qualifiedName);
  const parent = type ? undefined : p.optional("partition of", qualifiedName);
  const finish = (
    elements: Of<Definition, "createTable">["elements"],
    lineage: Lineage,
  ): Definition => ({
    kind: "createTable",
    ...head,
    elements,
    lineage,
    ...tableOptions(p, Boolean(lineage.partitionKey)),
  });
  if (type || parent) {
    const elements = p.at("(") ? p.tuple(() => tableConstraint(p) ?? columnOptions(p)) : [];
    return finish(elements, type && p.at("inherits") ? p.fail() : { ...lineage(p, parent), type });
  }
  if (!materialized && p.at("(") && !p.at(",", 2) && !p.at(")", 2)) {
    return finish(p.tupleOrEmpty(tableElement), lineage(p));
  }
  const columns = optionalColumns(p);
  const storage = tableOptions(p);
  p.expect("as");
  const execution = materialized ? undefined : p.optional("execute", execute);
  return {
    kind: "createTableAs",
    ...head,
    materialized,
    columns,
    ...storage,
    execution,
    query: sourced(p, execution ? () => tableQuery(head.name) : query),
    withData: withData(p),
  };
}

function view(p: Parser, head: NewRelation, replace: boolean, recursive: boolean): Definition {
  const columns = optionalColumns(p);
  if (head.ifNotExists) throw syntaxError("CREATE VIEW has no IF NOT EXISTS");
  const options = withOptions(p) ?? {};
  p.expect("as");
  let body = sourced(p, query);
  if (recursive) {
    const name = quoteIdentifier(head.name.name);
    const sql = `WITH RECURSIVE ${name} (${
      (columns ?? p.fail()).map(quoteIdentifier)
    }) AS (${body.sql}) TABLE ${name}`;
    body = { ...body, sql, node: parseWhole(sql, query, p.version) };
  }
  if (p.accept("with")) {
    options.check_option = p.choose("local", "cascaded") ?? "cascaded";
    p.expect("check option");
  }
  return { kind: "createView", ...head, replace, columns, query: body, options };
}

function index(p: Parser, unique: boolean): Definition {
  const concurrently = p.accept("concurrently");
  const ifNotExists = p.accept("if not exists");
  const head = {
    concurrently,
    ifNotExists,
    name: p.at("on") && !ifNotExists ? undefined : identifier(p),
    table: p.required("on", tableName),
    method: p.optional("using", identifier) ?? "btree",
    keys: p.tuple(indexElement),
    include: p.accept("include") ? p.tuple(identifier) : [],
    nullsNotDistinct: nullsNotDistinct(p),
    options: withOptions(p),
  };
  p.optional("tablespace", tablespace);
  return { kind: "createIndex", unique, ...head, where: p.optional("where", sourcedExpression) };
}

function type(p: Parser): Definition {
  const name = qualifiedName(p);
  if (p.accept("as enum")) {
    return { kind: "createEnum", name, labels: p.tupleOrEmpty(stringLiteral) };
  }
  if (p.accept("as range")) return rangeType(p, name);
  if (p.atStatementEnd()) return { kind: "createEnum", name, labels: [], isShell: true };
  if (!p.accept("as")) return baseType(p, name);
  return {
    kind: "createComposite",
    name,
    columns: p.tupleOrEmpty(attributeDefinition),
  };
}

function transitionTables(p: Parser): { old?: string; new?: string } {
  const names: { old?: string; new?: string } = {};
  do {
    const side = p.choose("old", "new") ?? p.fail();
    if (side in names) {
      throw new SqlError("42P17", `${side.toUpperCase()} TABLE cannot be specified multiple times`);
    }
    names[side] = p.choose("table as", "table") ? identifier(p) : p.fail();
  } while (p.at("old") || p.at("new"));
  return names;
}

function trigger(p: Parser, replace: boolean, isConstraint: boolean): Definition {
  if (replace && isConstraint) throw unsupported("CREATE OR REPLACE CONSTRAINT TRIGGER");
  const name = identifier(p);
  const timing = p.choose("before", "after", "instead of") ?? p.fail();
  const events: ("insert" | "update" | "delete" | "truncate")[] = [];
  const columns = [];
  do {
    if (events.some((event) => p.at(event))) {
      throw syntaxError(`duplicate trigger events specified at or near "${p.keyword()}"`, p.pos);
    }
    events.push(p.choose("insert", "update", "delete", "truncate") ?? p.fail());
    if (events.at(-1) === "update" && p.accept("of")) columns.push(...p.list(identifier));
  } while (p.accept("or"));
  const table = p.required("on", qualifiedName);
  const timingOfCheck = isConstraint ? deferral(p) : { deferrable: false, deferred: false };
  p.refuseAfter("CREATE CONSTRAINT TRIGGER ...", "from");
  const transitions = isConstraint ? undefined : p.optional("referencing", transitionTables);
  if (isConstraint && !p.at("for each") && p.accept("for")) p.fail();
  const forEachRow = p.choose("for each", "for") !== undefined &&
    (p.choose("row", "statement") ?? p.fail()) === "row";
  if (isConstraint && (timing !== "after" || !forEachRow)) {
    throw syntaxError("a constraint trigger must be AFTER and FOR EACH ROW");
  }
  const when = p.optional("when", () => p.parenthesized(sourcedExpression));
  const routine = p.choose("execute function", "execute procedure") ? qualifiedName(p) : p.fail();
  const traits = {
    timing,
    events,
    forEachRow,
    ...timingOfCheck,
    transitions,
    isConstraint,
    args: p.tupleOrEmpty(optionValue),
  };
  return { kind: "createTrigger", name, replace, table, columns, when, routine, traits };
}

function extension(p: Parser): Definition {
  const head = { ifNotExists: p.accept("if not exists"), name: identifier(p) };
  p.accept("with");
  const { schema, version, cascade } = distinctOptions<Record<string, string>>(p, () => {
    const name = p.choose("schema", "version", "cascade");
    return name && { [name]: name === "cascade" ? "" : optionValue(p) };
  });
  return { kind: "createExtension", ...head, schema, version, cascade: cascade !== undefined };
}

/** Without a handler, CREATE LANGUAGE is an old way to install the language's extension. */
function language(p: Parser, replace: boolean): Definition {
  const name = identifier(p);
  p.refuseAfter("CREATE LANGUAGE ...", "handler");
  return {
    kind: "createExtension",
    name,
    ifNotExists: replace,
    schema: undefined,
    version: undefined,
    cascade: false,
  };
}

/**
 * PostgreSQL creates the elements of a schema in this order, so that they can refer to later ones.
 */
const ELEMENT_ORDER = [
  "createSequence",
  "createTable",
  "createView",
  "createIndex",
  "createTrigger",
  "grant",
];

const ELEMENT_STARTS = words(
  "table view index unique sequence trigger or recursive constraint unlogged",
);

function schemaElements(p: Parser): Tagged[] {
  const elements = [];
  for (let verb; (verb = p.choose("create", "grant"));) {
    if (verb === "create" && !ELEMENT_STARTS.has(p.keyword())) p.fail();
    const element = verb === "grant" ? grant(p, false) : create(p);
    if (!ELEMENT_ORDER.includes(element.definition.kind)) p.fail();
    elements.push(element);
  }

  const rank = ({ definition }: Tagged) => ELEMENT_ORDER.indexOf(definition.kind);
  return elements.sort((a, b) => rank(a) - rank(b));
}

function schema(p: Parser): Definition {
  const ifNotExists = p.accept("if not exists");
  const name = p.at("authorization") ? undefined : identifier(p);
  const owner = p.optional("authorization", roleSpec);
  const elements = schemaElements(p);
  if (ifNotExists && elements.length > 0) {
    throw new SqlError("0A000", "CREATE SCHEMA IF NOT EXISTS cannot include schema elements");
  }
  return { kind: "createSchema", ifNotExists, name, owner, elements };
}

function domain(p: Parser): Definition {
  const name = qualifiedName(p);
  p.accept("as");
  return { kind: "createDomain", name, definition: columnDefinition(p, "value") };
}

/** The rest of a CREATE statement, with its command tag. */
export function create(p: Parser): Tagged {
  const replace = p.accept("or replace");
  const isConstraint = p.at("constraint trigger") && p.accept("constraint");
  const { temporary, unlogged } = persistence(p);
  if (unlogged && p.at("view")) {
    throw syntaxError("views cannot be unlogged because they do not have storage");
  }
  if (
    (temporary || unlogged) && !["table", "sequence", "view", "recursive"].includes(p.keyword())
  ) p.fail();
  const unique = p.at("unique index") && p.accept("unique");
  if (replace && !REPLACEABLE.has(p.keyword())) p.fail();
  if (p.accept("aggregate")) {
    return { tag: "CREATE AGGREGATE", definition: createAggregate(p, replace) };
  }
  const recursive = p.at("recursive view") && p.accept("recursive");
  const kind = objectKind(p, "CREATE");
  const head = () => ({
    unlogged,
    temporary,
    ifNotExists: p.accept("if not exists"),
    name: p.atIdentifier() ? qualifiedName(p) : p.fail(),
  });
  const rules: Partial<Record<ObjectKind, (p: Parser) => Definition>> = {
    table: () => table(p, head(), false),
    "foreign table": () => foreignTable(p, head()),
    "materialized view": () => table(p, head(), true),
    view: () => view(p, head(), replace, recursive),
    sequence: () => ({ kind: "createSequence", ...head(), options: sequenceOptions(p) }),
    schema,
    index: () => index(p, unique),
    function: () => routine(p, replace, false),
    procedure: () => routine(p, replace, true),
    trigger: () => trigger(p, replace, isConstraint),
    rule: () => rule(p, replace),
    policy,
    type,
    operator: createOperator,
    cast: createCast,
    domain,
    extension,
    "statistics object": createStatistics,
    collation: createCollation,
    conversion: createConversion,
    "text search configuration": createSearchConfiguration,
    "text search dictionary": createSearchDictionary,
    publication: createPublication,
    "event trigger": createEventTrigger,
    "foreign-data wrapper": createWrapper,
    server: createForeignServer,
    "operator class": createOperatorClass,
    "operator family": createOperatorFamily,
    language: () => language(p, replace),
  };
  const definition = rules[kind]?.(p) ?? p.fail();
  if (kind === "language") return { tag: "CREATE EXTENSION", definition };
  return {
    tag: `CREATE ${tagNoun(kind)}${
      kind === "table" && definition.kind === "createTableAs" ? " AS" : ""
    }`,
    definition,
  };
}

export function execute(p: Parser): Of<Statement, "execute"> {
  return { kind: "execute", name: identifier(p), args: p.at("(") ? p.tuple(expression) : [] };
}
