import { quoteIdentifier } from "../functions/mod.ts";
import { SqlError, unsupported } from "../sql_error.ts";
import { raise } from "../types/errors.ts";
import { createAggregate } from "./aggregates.ts";
import { direction } from "./calls.ts";
import { expression } from "./expressions.ts";
import { foreignTable } from "./foreign_tables.ts";
import { parseWhole } from "./grammar.ts";
import { policy } from "./grants.ts";
import { plannable } from "./modifications.ts";
import {
  identifier,
  label,
  optionalColumns,
  optionValue,
  type Parser,
  qualifiedName,
  signedNumber,
  stringLiteral,
} from "./parser.ts";
import { lineage } from "./partitions.ts";
import { atQuery, query, tableName } from "./queries.ts";
import { roleSpec } from "./roles.ts";
import { rule } from "./rules.ts";
import { settingAssignment } from "./setting_clauses.ts";
import { parameter } from "./signatures.ts";
import type {
  Definition,
  NewRelation,
  ObjectKind,
  OnCommit,
  RoutineTraits,
  Tagged,
} from "./statement_ast.ts";
import {
  columnDefinition,
  deferral,
  nullsNotDistinct,
  sequenceOptions,
  sourced,
  sourcedExpression,
  tableConstraint,
  tableElement,
} from "./table_elements.ts";
import { typeName } from "./type_names.ts";

const UNSUPPORTED_OBJECTS = ("access method,cast,collation,conversion," +
  "event trigger,foreign,language,large object,operator,publication," +
  "server,statistics,subscription,tablespace,text search,transform")
  .split(",");

/** The kind of object after a verb such as CREATE. */
export function objectKind(p: Parser, verb: string): ObjectKind {
  if (p.accept("aggregate")) return "function";
  if (p.accept("foreign table")) return "foreign table";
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
    "rule",
    "routine",
    "role",
    "database",
  ) ?? p.fail();
}

/** Accepts the storage parameters that tune pages and vacuuming, neither of which a query can observe. */
function storageParameters(p: Parser): void {
  if (p.accept("with")) {
    p.tuple(() => {
      const name = label(p);
      if (!/^(?:fillfactor|autovacuum_\w+)$/.test(name)) throw unsupported(`parameter "${name}"`);
      p.optional("=", optionValue);
    });
  }
  p.refuse("tablespace");
}

function tableOptions(p: Parser): OnCommit | undefined {
  p.refuse("using");
  p.accept("without oids");
  storageParameters(p);
  return p.optional(
    "on commit",
    () => p.choose("drop", "delete rows", "preserve rows") ?? p.fail(),
  );
}

export function withData(p: Parser): boolean {
  return p.choose("with data", "with no data") !== "with no data";
}

function table(p: Parser, head: NewRelation, materialized: boolean): Definition {
  p.refuse("of");
  const parent = p.optional("partition of", qualifiedName);
  if (parent) {
    const elements = p.at("(")
      ? p.tuple(() =>
        tableConstraint(p) ?? raise(unsupported("a column option of a partition", p.pos))
      )
      : [];
    return {
      kind: "createTable",
      ...head,
      elements,
      lineage: lineage(p, parent),
      onCommit: tableOptions(p),
    };
  }
  if (!materialized && p.at("(") && !p.at(",", 2) && !p.at(")", 2)) {
    return {
      kind: "createTable",
      ...head,
      elements: p.tupleOrEmpty(tableElement),
      lineage: lineage(p),
      onCommit: tableOptions(p),
    };
  }
  const columns = optionalColumns(p);
  const onCommit = tableOptions(p);
  p.refuse("as execute");
  p.expect("as");
  return {
    kind: "createTableAs",
    ...head,
    materialized,
    columns,
    onCommit,
    query: sourced(p, query),
    withData: withData(p),
  };
}

function view(p: Parser, head: NewRelation, replace: boolean, recursive: boolean): Definition {
  const columns = optionalColumns(p);
  if (p.at("with")) throw unsupported("a view option", p.pos);
  p.expect("as");
  let body = sourced(p, query);
  if (recursive) {
    const name = quoteIdentifier(head.name.name);
    const sql = `WITH RECURSIVE ${name} (${
      (columns ?? p.fail()).map(quoteIdentifier)
    }) AS (${body.sql}) TABLE ${name}`;
    body = { ...body, sql, node: parseWhole(sql, query) };
  }
  p.refuse("with check option", "with local check option", "with cascaded check option");
  return { kind: "createView", ...head, replace, columns, query: body };
}

function index(p: Parser, unique: boolean): Definition {
  const head = {
    concurrently: p.accept("concurrently"),
    ifNotExists: p.accept("if not exists"),
    name: p.at("on") ? undefined : identifier(p),
    table: p.required("on", tableName),
    method: p.optional("using", identifier) ?? "btree",
    keys: p.tuple(() => ({
      expr: sourcedExpression(p),
      operatorClass: p.atIdentifier() && !p.at("nulls") ? qualifiedName(p).name : undefined,
      ...direction(p),
    })),
    include: p.accept("include") ? p.tuple(identifier) : [],
    nullsNotDistinct: nullsNotDistinct(p),
  };
  storageParameters(p);
  return { kind: "createIndex", unique, ...head, where: p.optional("where", sourcedExpression) };
}

function type(p: Parser): Definition {
  const name = qualifiedName(p);
  if (p.accept("as enum")) {
    return { kind: "createEnum", name, labels: p.tupleOrEmpty(stringLiteral) };
  }
  if (!p.accept("as") || p.at("range")) throw unsupported("CREATE TYPE for a base or range type");
  return {
    kind: "createComposite",
    name,
    columns: p.tupleOrEmpty(() => ({
      kind: "column",
      name: identifier(p),
      type: typeName(p),
      constraints: [],
    })),
  };
}

function atomicBody(p: Parser): string {
  const statements = [];
  while (!p.accept("end")) {
    if (p.accept(";")) continue;
    if (!atQuery(p) && !["(", "insert", "update", "delete", "return"].includes(p.keyword())) {
      throw p.peek().kind === "word"
        ? unsupported(`${p.keyword().toUpperCase()} in BEGIN ATOMIC`, p.pos)
        : p.fail();
    }
    statements.push(
      p.accept("return") ? `SELECT ${sourcedExpression(p).sql}` : sourced(p, plannable).sql,
    );
    p.expect(";");
  }
  return statements.join(";\n");
}

function routineTraits(p: Parser): RoutineTraits {
  const traits: RoutineTraits = {
    language: "",
    body: "",
    strict: false,
    volatility: "volatile",
    securityDefiner: false,
    settings: [],
  };
  while (!p.atStatementEnd()) {
    p.refuse("window", "support", "transform");
    if (p.accept("language")) traits.language = optionValue(p).toLowerCase();
    else if (p.accept("as")) traits.body = p.list(stringLiteral)[0]!;
    else if (p.accept("begin atomic")) {
      traits.body = atomicBody(p);
      traits.standardBody = "atomic";
      traits.language ||= "sql";
    } else if (p.accept("return")) {
      traits.standardBody = "return";
      traits.body = `SELECT ${sourced(p, expression).sql}`;
      traits.language ||= "sql";
    } else if (p.choose("strict", "returns null on null input")) traits.strict = true;
    else if (p.accept("security definer")) traits.securityDefiner = true;
    else if (p.accept("set")) {
      const { name, value } = settingAssignment(p);
      traits.settings.push([name, value ?? p.fail()]);
    } else if (p.choose("cost", "rows")) signedNumber(p);
    else if (p.accept("parallel")) label(p);
    else if (!p.choose("called on null input", "security invoker", "leakproof", "not leakproof")) {
      traits.volatility = p.choose("immutable", "stable", "volatile") ?? p.fail();
    }
  }
  if (traits.language === "") throw new SqlError("42P13", "no language specified");
  return traits;
}

function routine(p: Parser, replace: boolean, procedure: boolean): Definition {
  const name = qualifiedName(p);
  const parameters = p.tupleOrEmpty(parameter);
  const form = p.at("returns null")
    ? undefined
    : p.choose("returns table", "returns setof", "returns");
  if (form === "returns table") {
    p.tuple(() => parameters.push({ name: label(p), mode: "table", type: typeName(p) }));
  }
  const returns = form && form !== "returns table" ? typeName(p) : undefined;
  return {
    kind: "createRoutine",
    name,
    replace,
    procedure,
    parameters,
    returns,
    returnsSet: form !== undefined && form !== "returns",
    traits: routineTraits(p),
  };
}

function trigger(p: Parser, replace: boolean): Definition {
  const name = identifier(p);
  const timing = p.choose("before", "after", "instead of") ?? p.fail();
  const events: ("insert" | "update" | "delete" | "truncate")[] = [];
  const columns = [];
  do {
    events.push(p.choose("insert", "update", "delete", "truncate") ?? p.fail());
    if (p.accept("of")) columns.push(...p.list(identifier));
  } while (p.accept("or"));
  const table = p.required("on", qualifiedName);
  const timingOfCheck = deferral(p);
  p.refuse("referencing", "from");
  const forEachRow = p.choose("for each", "for") !== undefined &&
    (p.choose("row", "statement") ?? p.fail()) === "row";
  const when = p.optional("when", () => p.parenthesized(sourcedExpression));
  const routine = p.choose("execute function", "execute procedure") ? qualifiedName(p) : p.fail();
  const traits = {
    timing,
    events,
    forEachRow,
    ...timingOfCheck,
    args: p.tupleOrEmpty(optionValue),
  };
  return { kind: "createTrigger", name, replace, table, columns, when, routine, traits };
}

function extension(p: Parser): Definition {
  const head = { ifNotExists: p.accept("if not exists"), name: identifier(p) };
  p.accept("with");
  const schema = p.optional("schema", identifier);
  p.refuse("version");
  p.accept("cascade");
  return { kind: "createExtension", ...head, schema };
}

function schemaElements(p: Parser): Definition[] {
  const elements = [];
  while (p.accept("create")) {
    elements.push(
      ["table", "view", "index", "unique", "sequence", "trigger"].includes(p.keyword())
        ? create(p).definition
        : p.fail(),
    );
  }
  return elements;
}

function domain(p: Parser): Definition {
  const name = qualifiedName(p);
  p.accept("as");
  return { kind: "createDomain", name, definition: columnDefinition(p, "value") };
}

/** The rest of a CREATE statement, with its command tag. */
export function create(p: Parser): Tagged {
  const replace = p.accept("or replace");
  p.choose("global", "local", "unlogged", "constraint");
  const temporary = p.choose("temp", "temporary") !== undefined;
  const unique = p.at("unique index") && p.accept("unique");
  if (replace && p.at("table")) p.fail();
  if (p.accept("aggregate")) {
    return { tag: "CREATE AGGREGATE", definition: createAggregate(p, replace) };
  }
  const recursive = p.at("recursive view") && p.accept("recursive");
  const kind = objectKind(p, "CREATE");
  const head = () => ({
    temporary,
    ifNotExists: p.accept("if not exists"),
    name: qualifiedName(p),
  });
  const rules: Partial<Record<ObjectKind, (p: Parser) => Definition>> = {
    table: () => table(p, head(), false),
    "foreign table": () => foreignTable(p, head()),
    "materialized view": () => table(p, head(), true),
    view: () => view(p, head(), replace, recursive),
    sequence: () => ({ kind: "createSequence", ...head(), options: sequenceOptions(p) }),
    schema: () => ({
      kind: "createSchema",
      ifNotExists: p.accept("if not exists"),
      name: p.at("authorization") ? undefined : identifier(p),
      owner: p.optional("authorization", roleSpec),
      elements: schemaElements(p),
    }),
    index: () => index(p, unique),
    function: () => routine(p, replace, false),
    procedure: () => routine(p, replace, true),
    trigger: () => trigger(p, replace),
    rule: () => rule(p, replace),
    policy,
    type,
    domain,
    extension,
  };
  return { tag: `CREATE ${kind.toUpperCase()}`, definition: rules[kind]?.(p) ?? p.fail() };
}
