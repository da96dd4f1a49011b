import { enforce, type Refusal } from "../refusals.ts";
import { SqlError, unsupported } from "../sql_error.ts";
import { alter, comment, drop } from "./alter.ts";
import type { Expression, Of, Plannable, Query } from "./ast.ts";
import { functionCall } from "./calls.ts";
import { create, execute, withData } from "./create.ts";
import { expression } from "./expressions.ts";
import { parseWhole } from "./grammar.ts";
import { grant, reassignOwned } from "./grants.ts";
import { plannable } from "./modifications.ts";
import {
  cascade,
  identifier,
  label,
  optionalColumns,
  optionValue,
  type Parser,
  qualifiedName,
  signedNumber,
  stringLiteral,
  syntaxError,
  words,
} from "./parser.ts";
import { query, tableName, tableQuery } from "./queries.ts";
import { sharedDefinition } from "./roles.ts";
import { notification } from "./rules.ts";
import { userMapping } from "./server_objects.ts";
import { settingAssignment, settingName } from "./setting_clauses.ts";
import { objectReference } from "./signatures.ts";
import type { SettingChanges, Statement, TransactionControl } from "./statement_ast.ts";
import { typeName } from "./type_names.ts";
import type { Token } from "./lexer.ts";

/** The most characters in the text of a query. */
export const MAX_QUERY_LENGTH = 16 * 1024 * 1024;

const QUERY_STARTS = words("select values table with (");
const REINDEX_OPTIONS = words("concurrently tablespace verbose");
/** The directions of FETCH that take no count. */
const SINGLE_STEPS = words("next prior first last");

function transactionModes(p: Parser, prefix = ""): SettingChanges {
  const modes: SettingChanges = [];
  const add = (name: string, value: string) => modes.push([`${prefix}transaction_${name}`, value]);
  while (!p.atStatementEnd()) {
    if (p.accept("isolation level")) {
      add(
        "isolation",
        p.choose("serializable", "repeatable read", "read committed", "read uncommitted") ??
          p.fail(),
      );
    } else if (p.accept("read")) {
      add("read_only", String((p.choose("only", "write") ?? p.fail()) === "only"));
    } else {add(
        "deferrable",
        String((p.choose("deferrable", "not deferrable") ?? p.fail()) === "deferrable"),
      );}
    if (p.accept(",") && p.atStatementEnd()) p.fail();
  }
  return modes;
}

function transactionControl(p: Parser): TransactionControl | undefined {
  if (p.accept("savepoint")) return { kind: "savepoint", name: identifier(p) };
  if (p.choose("release savepoint", "release")) return { kind: "release", name: identifier(p) };
  const verb = p.choose("begin", "start transaction", "commit", "end", "rollback", "abort");
  if (!verb) return undefined;
  p.choose("work", "transaction");
  if (verb === "begin" || verb === "start transaction") {
    return { kind: "begin", tag: verb.toUpperCase(), modes: transactionModes(p) };
  }
  if (verb === "rollback" && p.choose("to savepoint", "to")) {
    return { kind: "rollbackTo", name: identifier(p) };
  }
  return {
    kind: verb === "commit" || verb === "end" ? "commit" : "rollback",
    chain: p.choose("and chain", "and no chain") === "and chain",
  };
}

function set(p: Parser): Statement {
  if (p.accept("constraints")) {
    return {
      kind: "setConstraints",
      names: p.accept("all") ? undefined : p.list(qualifiedName),
      deferred: (p.choose("deferred", "immediate") ?? p.fail()) === "deferred",
    };
  }
  const head = {
    kind: "set",
    tag: "SET",
    local: !p.at("session authorization") && p.choose("local", "session") === "local",
  } as const;
  if (p.accept("transaction snapshot")) return { kind: "setSnapshot", name: stringLiteral(p) };
  if (p.accept("transaction")) {
    return { ...head, tag: "SET TRANSACTION", local: true, changes: transactionModes(p) };
  }
  if (p.choose("characteristics as transaction", "session characteristics as transaction")) {
    return { ...head, changes: transactionModes(p, "default_") };
  }
  const { name, value, fromCurrent } = settingAssignment(p);
  if (fromCurrent) throw unsupported("SET FROM CURRENT for the session");
  return { ...head, changes: [[name, value]] };
}

/**
 * A list of columns is given as JSON, with `true` for `*`. With `isStrict`, no option may be given
 * twice.
 */
function optionList(p: Parser, isStrict = false): Map<string, string> {
  if (!p.at("(") || QUERY_STARTS.has(p.keyword(1))) return new Map();
  const options = new Map<string, string>();
  p.tuple(() => {
    const { pos } = p;
    if (p.peek().kind !== "word") p.fail();
    const name = p.accept("analyse") ? "analyze" : label(p);
    if (isStrict && options.has(name)) throw syntaxError("conflicting or redundant options", pos);
    const isList = /^force_(?:quote|null|not_null)$/.test(name);
    const value = () => p.at(",") || p.at(")") ? "true" : optionValue(p);
    return options.set(
      name,
      isList ? JSON.stringify(p.accept("*") || p.tuple(identifier)) : value(),
    );
  });
  return options;
}

function copyOptions(p: Parser): Map<string, string> {
  const delimiter = p.choose("using delimiters", "delimiters") && stringLiteral(p);
  p.accept("with");
  const options = optionList(p, true);
  if (delimiter !== undefined) options.set("delimiter", delimiter);
  while (!p.atStatementEnd() && !p.at("where")) {
    const forced = p.choose("force quote", "force null", "force not null");
    if (forced) {
      options.set(forced.replaceAll(" ", "_"), JSON.stringify(p.accept("*") || p.list(identifier)));
      continue;
    }
    const name = label(p);
    p.accept("as");
    if (name === "csv" || name === "binary") options.set("format", name);
    else options.set(name, name === "header" || name === "freeze" ? "true" : stringLiteral(p));
  }
  return options;
}

function copy(p: Parser): Statement {
  p.refuseAfter("the old form COPY", "binary");
  const table = p.at("(") ? undefined : { ...qualifiedName(p), pos: undefined };
  const columns = table && optionalColumns(p);
  if (table && p.accept("from")) {
    p.refuseAfter("COPY ... FROM", "program");
    return {
      kind: "copyFrom",
      table,
      columns,
      file: p.choose("stdin", "stdout") ? undefined : stringLiteral(p),
      options: copyOptions(p),
      where: p.optional("where", expression),
    };
  }
  const source = table ? tableQuery(table, columns) : p.parenthesized(plannable);
  p.expect("to");
  if (!p.accept("stdout")) throw unsupported("COPY to a file or a program");
  return {
    kind: "copyTo",
    query: source,
    options: copyOptions(p),
    table,
    columns,
  };
}

function fetch(p: Parser, move: boolean): Statement {
  // The last word is the cursor's name, even if it is that of a direction.
  const isName = p.at(";", 1) || p.peek(1).kind === "end";
  const word = isName ? undefined : p.choose(
    "next",
    "prior",
    "first",
    "last",
    "absolute",
    "relative",
    "forward",
    "backward",
  );
  const hasCount = p.at("-") || p.at("+") || p.peek().kind === "number";
  if (word && SINGLE_STEPS.has(word) && (hasCount || p.at("all"))) p.fail();
  const amount = p.accept("all") ? Infinity : hasCount ? Math.trunc(Number(signedNumber(p))) : 1;
  const isAbsolute = word === "first" || word === "last" || word === "absolute";
  const mode = isAbsolute ? "absolute" : word === "relative" || amount === 0 ? "relative" : "scan";
  p.choose("from", "in");
  return {
    kind: "fetch",
    move,
    mode,
    count: word === "prior" || word === "last" || word === "backward" ? -amount : amount,
    name: identifier(p),
  };
}

function declare(p: Parser): Statement {
  const name = identifier(p);
  const options = new Set<string>();
  for (let one; (one = p.choose("binary", "insensitive", "asensitive", "scroll", "no scroll"));) {
    options.add(one);
  }
  if (options.has("scroll") && options.has("no scroll")) {
    throw new SqlError("42P11", "cannot specify both SCROLL and NO SCROLL");
  }
  p.expect("cursor");
  const hold = p.choose("with hold", "without hold") === "with hold";
  return {
    kind: "declare",
    name,
    binary: options.has("binary"),
    scroll: !options.has("no scroll"),
    requiresScroll: options.has("scroll"),
    hold,
    query: p.required("for", query),
  };
}

function explain(p: Parser): Statement {
  const options = optionList(p);
  if (p.choose("analyze", "analyse")) options.set("analyze", "true");
  if (p.accept("verbose")) options.set("verbose", "true");
  p.refuseAfter("EXPLAIN", "refresh materialized view");
  if (p.accept("create")) {
    const { definition } = create(p);
    if (definition.kind !== "createTableAs") p.fail();
    if (definition.execution) throw unsupported("EXPLAIN CREATE TABLE ... AS EXECUTE");
    return { kind: "explain", options, query: definition.query.node, creates: definition };
  }
  if (p.accept("execute")) return { ...execute(p), explain: options };
  if (p.at("declare")) {
    return { kind: "explain", options, query: (statement(p) as Of<Statement, "declare">).query };
  }
  const query = plannable(p);
  if (query.kind === "select" && query.into) throw unsupported("EXPLAIN SELECT ... INTO");
  return { kind: "explain", options, query };
}

function lock(p: Parser): Statement {
  p.accept("table");
  const tables = p.list(tableName).map((name) => ({ ...name, pos: undefined }));
  const mode = p.optional(
    "in",
    () =>
      p.choose(
        "access share",
        "row share",
        "row exclusive",
        "share update exclusive",
        "share row exclusive",
        "share",
        "exclusive",
        "access exclusive",
      ) ?? p.fail(),
  );
  if (mode) p.expect("mode");
  return { kind: "lock", tables, mode: mode ?? "access exclusive", nowait: p.accept("nowait") };
}

/** They choose how to reach a state that the engine is always in. */
const VACUUM_OPTIONS = words(
  "full freeze analyze disable_page_skipping index_cleanup process_toast truncate parallel",
);

const VACUUM_OPTIONS_OF_16 = words(
  "buffer_usage_limit process_main skip_database_stats only_database_stats",
);

const MAX_VACUUM_WORKERS = 1024;

const BAD_VACUUMS: Refusal<{ workers: string; isSet(name: string, usual?: string): boolean }>[] = [
  {
    code: "42601",
    when: ({ workers }) => workers === "true",
    message: `parallel option requires a value between 0 and ${MAX_VACUUM_WORKERS}`,
  },
  {
    code: "42601",
    when: ({ workers }) => !(Number(workers) >= 0 && Number(workers) <= MAX_VACUUM_WORKERS),
    message: `parallel workers for vacuum must be between 0 and ${MAX_VACUUM_WORKERS}`,
  },
  {
    code: "0A000",
    when: ({ isSet }) => isSet("full") && isSet("disable_page_skipping"),
    message: "VACUUM option DISABLE_PAGE_SKIPPING cannot be used with FULL",
  },
  {
    code: "0A000",
    when: ({ isSet, workers }) => isSet("full") && Number(workers) > 0,
    message: "VACUUM FULL cannot be performed in parallel",
  },
  {
    code: "0A000",
    when: ({ isSet }) => isSet("full") && !isSet("process_toast", "on"),
    message: "PROCESS_TOAST required with VACUUM FULL",
  },
];

function maintain(p: Parser, tag: "ANALYZE" | "VACUUM"): Statement {
  const { pos } = p;
  const options = optionList(p);
  for (const word of ["full", "freeze", "verbose"]) {
    if (p.accept(word)) options.set(word, "true");
  }
  if (p.choose("analyze", "analyse")) options.set("analyze", "true");
  for (const name of options.keys()) {
    if (p.version >= 16 && VACUUM_OPTIONS_OF_16.has(name)) continue;
    if (
      name !== "skip_locked" && name !== "verbose" &&
      !(tag === "VACUUM" && VACUUM_OPTIONS.has(name))
    ) {
      throw syntaxError(`unrecognized ${tag} option "${name}"`, pos + 1);
    }
  }
  const table = () => {
    if (p.version >= 18) p.refuseAfter(tag, "only");
    const name = qualifiedName(p);
    p.acceptSince(18, "*");
    return { ...name, pos: undefined, columns: optionalColumns(p) };
  };
  const isSet = (name: string, usual = "off") =>
    !/^(?:false|off|0)$/i.test(options.get(name) ?? usual);
  enforce(BAD_VACUUMS, { workers: options.get("parallel") ?? "0", isSet });
  return {
    kind: "maintain",
    tag,
    full: isSet("full"),
    analyzes: isSet("analyze"),
    skipLocked: isSet("skip_locked"),
    tables: p.atStatementEnd() ? [] : p.list(table),
  };
}

function doBlock(p: Parser): Statement {
  const leading = p.optional("language", optionValue);
  const body = stringLiteral(p);
  const language = leading ?? p.optional("language", optionValue) ?? "plpgsql";
  if (["sql", "c", "internal"].includes(language)) {
    throw new SqlError("0A000", `language "${language}" does not support inline code execution`);
  }
  if (language !== "plpgsql") throw unsupported(`DO in language "${language}"`);
  return { kind: "do", body };
}

function truncate(p: Parser): Statement {
  p.accept("table");
  const tables = p.list(tableName);
  const restart = p.choose("restart identity", "continue identity") === "restart identity";
  return {
    kind: "definition",
    tag: "TRUNCATE TABLE",
    definition: { kind: "truncate", tables, restart, cascade: cascade(p) },
  };
}

function refresh(p: Parser): Statement {
  p.expect("materialized view");

  return {
    kind: "definition",
    tag: "REFRESH MATERIALIZED VIEW",
    definition: {
      kind: "refresh",
      concurrently: p.accept("concurrently"),
      name: qualifiedName(p),
      withData: withData(p),
    },
  };
}

function knownOptions(p: Parser, tag: string, known: ReadonlySet<string>): Map<string, string> {
  const { pos } = p;
  const options = optionList(p);
  const stray = [...options.keys()].find((name) => !known.has(name));
  if (stray) throw syntaxError(`unrecognized ${tag} option "${stray}"`, pos + 1);
  return options;
}

function cluster(p: Parser): Statement {
  if (!p.accept("verbose")) knownOptions(p, "CLUSTER", words("verbose"));
  // The form from before PostgreSQL 8.3 names the index first.
  const index = p.at("on", 1) ? identifier(p) : undefined;
  if (index) p.expect("on");
  return {
    kind: "definition",
    tag: "CLUSTER",
    definition: {
      kind: "cluster",
      table: p.atStatementEnd() ? undefined : qualifiedName(p),
      index: index ?? p.optional("using", identifier),
    },
  };
}

function reindex(p: Parser): Statement {
  const options = knownOptions(p, "REINDEX", REINDEX_OPTIONS);
  if ((options.get("tablespace") ?? "pg_default") !== "pg_default") {
    throw unsupported("REINDEX to another tablespace", p.pos);
  }
  p.refuseAfter("REINDEX", "system");
  const kind = p.choose("index", "table", "schema", "database") ?? p.fail();
  return {
    kind: "definition",
    tag: "REINDEX",
    definition: {
      kind: "reindex",
      concurrently: p.accept("concurrently") ||
        /^(?:true|on|1)$/i.test(options.get("concurrently") ?? ""),
      object: kind === "database" && p.version >= 16 && p.atStatementEnd()
        ? { kind, name: { name: "" } }
        : objectReference(p, kind),
    },
  };
}

function nameOrAll(p: Parser): string | undefined {
  return p.choose("all", "*") ? undefined : identifier(p);
}

const RULES = new Map(Object.entries<(p: Parser) => Statement>({
  set,
  copy,
  declare,
  explain,
  lock,
  truncate,
  refresh,
  do: doBlock,
  cluster,
  reindex,
  create: (p) => ({
    kind: "definition",
    ...userMapping(p, "create") ?? sharedDefinition(p, "create") ?? create(p),
  }),
  alter: (p) => ({
    kind: "definition",
    ...userMapping(p, "alter") ?? sharedDefinition(p, "alter") ?? alter(p),
  }),
  drop: (p) => ({
    kind: "definition",
    ...userMapping(p, "drop") ?? sharedDefinition(p, "drop") ?? drop(p),
  }),
  grant: (p) => ({ kind: "definition", ...grant(p, false) }),
  revoke: (p) => ({ kind: "definition", ...grant(p, true) }),
  reassign: (p) => ({ kind: "definition", ...reassignOwned(p) }),
  comment: (p) => ({ kind: "definition", tag: "COMMENT", definition: comment(p) }),
  show: (p) => ({ kind: "show", name: p.choose("all") ?? settingName(p) }),
  reset: (p) => ({ kind: "reset", name: p.accept("all") ? undefined : settingName(p) }),
  discard: (p) => ({
    kind: "discard",
    name: p.choose("all", "plans", "sequences", "temp", "temporary") ?? p.fail(),
  }),
  load: (p) => ({ kind: "load", name: stringLiteral(p) }),
  listen: (p) => ({ kind: "listen", name: identifier(p) }),
  unlisten: (p) => ({ kind: "unlisten", name: nameOrAll(p) }),
  notify: notification,
  prepare: (p) => ({
    kind: "prepare",
    name: identifier(p),
    types: p.at("(") ? p.tuple(typeName) : [],
    query: p.required("as", plannable),
    sql: p.source,
  }),
  execute,
  deallocate(p) {
    p.accept("prepare");
    return { kind: "deallocate", name: nameOrAll(p) };
  },
  close: (p) => ({ kind: "close", name: nameOrAll(p) }),
  fetch: (p) => fetch(p, false),
  move: (p) => fetch(p, true),
  checkpoint: () => ({ kind: "maintain", tag: "CHECKPOINT", tables: [] }),
  vacuum: (p) => maintain(p, "VACUUM"),
  analyse: (p) => maintain(p, "ANALYZE"),
  analyze: (p) => maintain(p, "ANALYZE"),
  call(p) {
    const { pos } = p;
    return { kind: "call", call: functionCall(p, qualifiedName(p), pos) };
  },
}));

/** The catalogs that migrations change directly, with the columns that identify a row. */
const CHANGEABLE_CATALOGS = new Map([
  ["pg_enum", ["enumtypid", "enumlabel"]],
  ["pg_constraint", ["oid", "conname"]],
  ["pg_attribute", ["attrelid", "attname"]],
  ["pg_database", ["oid", "datname"]],
  ["pg_index", ["indexrelid", "indrelid"]],
]);

/** Turns a plain UPDATE or DELETE of such a catalog into a definition. */
function catalogChange(node: Plannable): Statement | undefined {
  if (node.kind !== "update" && node.kind !== "delete") return undefined;
  const { table, alias, set, from, where } = node;
  const keys = CHANGEABLE_CATALOGS.get(table.name);
  if (
    !keys || (table.schema ?? "pg_catalog") !== "pg_catalog" || node.returning || node.currentOf ||
    set.some(({ multiple }) => multiple)
  ) return undefined;
  const targets = [
    ...keys.map((key): Expression => ({
      kind: "column",
      pos: 0,
      names: [alias ?? table.name, key],
      star: false,
    })),
    ...set.map(({ value }) => value),
  ].map((expr) => ({ expr }));
  return {
    kind: "definition",
    tag: node.kind.toUpperCase(),
    definition: {
      kind: "changeCatalog",
      table: table.name,
      columns: set.map(({ targets }) => targets[0]!.name),
      query: {
        kind: "select",
        with: node.with,
        targets,
        from: [{
          kind: "table",
          name: { ...table, schema: "pg_catalog" },
          ...alias && { alias: { name: alias, columns: [] } },
        }, ...from],
        where,
      },
    },
  };
}

/** Turns a plain INSERT into `pg_description` into a definition. */
function commentInsertion(node: Plannable): Statement | undefined {
  if (node.kind !== "insert" || node.with || node.returning || node.onConflict) return undefined;
  const { table: { schema = "pg_catalog", name }, source: query } = node;
  if (schema !== "pg_catalog" || name !== "pg_description" || !query) return undefined;

  const columns = node.columns?.map(({ name }) => name);
  return {
    kind: "definition",
    tag: "INSERT",
    definition: { kind: "insertComments", columns, query },
  };
}

function queryStatement(p: Parser): Statement {
  const { pos } = p;
  const query = plannable(p);
  const change = catalogChange(query) ?? commentInsertion(query);
  if (change) return change;
  let first = query;
  while (first.kind === "setOperation") first = first.left;
  if (first.kind !== "select" || !first.into) return { kind: "plannable", query };
  const { into } = first;
  first.into = undefined;
  const source = { node: query as Query, pos, sql: p.textFrom(pos) };
  return {
    kind: "definition",
    tag: "SELECT INTO",
    definition: {
      kind: "createTableAs",
      ...into,
      ifNotExists: false,
      withData: true,
      query: source,
    },
  };
}

/** A statement of a list, with its text and the names in it that were too long. */
export type Written = Statement & { source?: string; cutNames?: Token[] };

export function statement(p: Parser): Statement {
  const node = storedStatement(p);
  if (p.deferredError) throw p.deferredError;
  return node;
}

function storedStatement(p: Parser): Statement {
  p.refuse("import foreign schema", "security label");
  for (const kind of ["prepare transaction", "commit prepared", "rollback prepared"] as const) {
    if (p.accept(kind)) {
      return { kind: "transaction", control: { kind, identifier: stringLiteral(p) } };
    }
  }
  const verb = p.keyword();
  const rule = RULES.get(verb);
  if (rule) return p.required(verb, rule);
  const control = transactionControl(p);
  return control ? { kind: "transaction", control } : queryStatement(p);
}

/** Parses statements separated by semicolons. */
export function parseStatements(
  sql: string,
  version?: number,
): Written[] {
  if (sql.length > MAX_QUERY_LENGTH) {
    throw new SqlError("54000", `a query can have at most ${MAX_QUERY_LENGTH} characters`);
  }
  return parseWhole(sql, statementList, version);
}

/** Parses the body of BEGIN ATOMIC or RETURN, which was checked when its routine was created. */
export function parseStoredBody(sql: string, version: number): Written[] {
  return parseWhole(sql, (p) => statementList(p, storedStatement), version);
}

function statementList(p: Parser, rule = statement): Written[] {
  const statements = [];
  while (p.peek().kind !== "end") {
    if (p.accept(";")) continue;
    const { pos } = p;
    const parsed: Written = Object.assign(rule(p), { source: p.textFrom(pos) });
    while (p.cutNames[0] && p.cutNames[0].start + 1 < p.pos) {
      (parsed.cutNames ??= []).push(p.cutNames.shift()!);
    }
    statements.push(parsed);
    if (!p.atStatementEnd()) p.fail();
  }
  return statements;
}
