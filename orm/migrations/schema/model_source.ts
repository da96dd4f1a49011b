import { CASE_WORDS } from "../../expressions/plain_case.ts";
import { checkOptions, oneOf } from "../../../_internal/options.ts";
import { BAD_QUERY } from "../../base/options.ts";
import {
  camelCase,
  type ForeignKey,
  propertyKey,
  type RelatedTable,
  relationSource,
} from "../../adoption/relation_source.ts";
import { TIMESTAMP_FORMATS } from "../../values/times.ts";
import type { TimestampOptions } from "../../column.ts";
import { postgresType, sqliteType, type TypeSource } from "../../adoption/column_sources.ts";
import { guardOptions, template } from "./_guard_source.ts";
import { guardsOf } from "./guards.ts";
import { bypassingViews } from "../generate/invoker_views.ts";
import { actionOf } from "./postgres_catalog.ts";
import { isDeclarable } from "../generate/postgres_diff.ts";
import { queryOf } from "./views.ts";
import { missingPairs, tenantPairs } from "../../ddl/tenant_columns.ts";
import { allTokensOf, tokensOf, unquote } from "../../sql_text/sql_tokens.ts";
import { type ParsedColumn, parseTable } from "../../sqlite/sqlite_table.ts";
import type {
  ColumnDescription,
  OtherDescription,
  SchemaDescription,
  TableDescription,
} from "../../ddl/schema_description.ts";

/**
 * Options of {@linkcode modelSource}.
 *
 * @category Migrations
 */
export interface ModelSourceOptions {
  /** Also exports `schema`, with the relations of foreign keys and join tables. @default {false} */
  relations?: boolean;
  /**
   * Reads a `Date`, which has no microseconds, from all of PostgreSQL's timestamps, and from
   * SQLite's integers that look like dates. @default {false}
   */
  dates?: boolean;
  /** The format of SQLite's `DATETIME` and `TIMESTAMP` columns. By default their rows decide. */
  dateFormat?: TimestampOptions["format"] | undefined;
  /**
   * Also declares row-level security, policies and the options of views. SQLite refuses such models;
   * see {@linkcode allowUnguarded}. @default {false}
   */
  guards?: boolean;
  /**
   * Writes variables and properties in camel case, such as `createdAt` for `created_at`. Columns
   * that would get the same property keep their names. @default {false}
   */
  camelCase?: boolean;
  /** Where the models import this library from. @default {"@groundwork/std/orm"} */
  library?: string;
}

const SOURCE_RULES = {
  camelCase: "boolean",
  guards: "boolean",
  library: "string",
  relations: "boolean",
  dates: "boolean",
  dateFormat: oneOf(...TIMESTAMP_FORMATS),
} as const;

/** The further names in a module that has relations. */
const RELATION_NAMES = ["schema", "Schema", "one", "many", "manyThrough"];

const BUILDERS =
  "integer bigint real numeric text varchar enumeration boolean timestamp instant date time interval uuid blob json dynamic";

/** Words that cannot name a variable, or that the module imports. */
const TAKEN = new Set(
  ("arguments await break case catch class const continue debugger default delete do else enum eval " +
    "export extends false finally for function if implements import in instanceof interface let new " +
    "null package private protected public return static super switch this throw true try typeof var " +
    `void while with yield t table sql Column ${BUILDERS}`).split(" "),
);

function viewsWithColumns({ others }: SchemaDescription): OtherDescription[] {
  return [...others.values()].filter(({ columns }) => columns !== undefined);
}

/** The names of the tables' variables, each once. */
function variablesOf(
  schema: SchemaDescription,
  choices: ModelSourceOptions,
  reserved: readonly string[],
): ReadonlyMap<string, string> {
  const result = new Map<string, string>();
  const used = new Set([...TAKEN, ...reserved]);
  for (
    const name of [
      ...schema.tables.keys(),
      ...viewsWithColumns(schema).map(({ table }) => table),
    ]
  ) {
    const word = (choices.camelCase ? camelCase(name) : name)
      .replaceAll(/[^\w$]+(\w?)/g, (_, next: string) => next.toUpperCase());
    let variable = /^[A-Za-z_$]/.test(word) ? word : `_${word}`;
    if (used.has(variable)) variable += "Table";
    while (used.has(variable)) variable += "_";
    used.add(variable);
    result.set(name, variable);
  }
  return result;
}

/** Returns the property of one of the columns of a table or a view. */
function findProperty(
  name: string,
  { columns = [] }: { readonly columns?: readonly { readonly name: string }[] | undefined },
  choices: ModelSourceOptions,
): string {
  if (!choices.camelCase) return name;

  const property = camelCase(name);
  const isShared = columns.some((other) =>
    other.name !== name && camelCase(other.name) === property
  );
  return isShared || property === "" ? name : property;
}

function namedSource(name: string, property: string): string {
  return name === property ? "" : `.named(${JSON.stringify(name)})`;
}

/** A foreign key with its options. */
interface Reference extends ForeignKey {
  readonly options: readonly (readonly [name: string, value: string | boolean])[];
}

/** What a table has beside its columns' own types and defaults. */
interface Facts {
  /** The kinds and sizes that a table of SQLite's records. */
  readonly kinds?: ReadonlyMap<string, Pick<ParsedColumn, "kind" | "size">>;
  readonly checks: ReadonlyMap<string, string>;
  readonly columnChecks: ReadonlyMap<string, string>;
  readonly uniques: readonly (readonly string[])[];
  readonly references: readonly Reference[];
  readonly generated: ReadonlyMap<string, { expression: string; stored: boolean }>;
  readonly collations: ReadonlyMap<string, string>;
}

/** What stands in the first parentheses after a word. */
function contentAfter(written: string, word: string): string {
  const tokens = allTokensOf(written);
  const at =
    tokens.slice(0, tokens.findIndex((token) => token.toUpperCase() === word)).join("").length;
  const start = written.indexOf("(", at);
  let depth = 0;
  for (const match of written.slice(start).matchAll(/'(?:[^']|'')*'|"(?:[^"]|"")*"|[()]/g)) {
    if (match[0] === "(") depth++;
    else if (match[0] === ")" && --depth === 0) {
      return written.slice(start + 1, start + match.index);
    }
  }
  return "";
}

/** The columns of a table that the first parentheses among some tokens list. */
function listedColumns(tokens: readonly string[], { columns }: TableDescription): string[] {
  const list = tokens.slice(tokens.indexOf("("), tokens.indexOf(")"));
  return list.filter((_, at) => list[at - 1] === "(" || list[at - 1] === ",").flatMap((token) => {
    const name = unquote(token.replace(/^'(\w+)'$/, "$1")).toLowerCase();
    return columns.find((column) => column.name.toLowerCase() === name)?.name ?? [];
  });
}

/** Reads the tokens of a foreign key of SQLite's on some columns. */
function readReference(
  tokens: readonly string[],
  columns: readonly string[],
  schema: SchemaDescription,
): Reference[] {
  const [target, ...rest] = tokens.slice(
    tokens.findIndex((token) => /^REFERENCES$/i.test(token)) + 1,
  );
  const there = [...schema.tables.values()].find(({ name }) =>
    name.toLowerCase() === unquote(target!).toLowerCase()
  );
  if (there === undefined) return [];

  const keys = there.columns.filter(({ primaryKey }) => primaryKey > 0)
    .sort((a, b) => a.primaryKey - b.primaryKey).map(({ name }) => name);
  const targets = rest[0] === "(" ? listedColumns(rest, there) : keys;
  if (columns.length === 0 || columns.length !== targets.length) return [];

  const tail = ` ${rest.slice(rest.indexOf(")") + 1).join(" ").toUpperCase()}`;
  return [{ columns, table: there.name, targets, options: actionsIn(tail) }];
}

/** The actions in a foreign key's definition, as the options of a model. */
function actionsIn(sql: string): Reference["options"] {
  return Object.entries({ onDelete: actionOf(sql, "DELETE"), onUpdate: actionOf(sql, "UPDATE") })
    .flatMap(([event, action]) => action === null ? [] : [[event, action.toLowerCase()] as const]);
}

/** Reads the constraints of a table of PostgreSQL's. */
function serverFacts(
  { constraints, columns: all }: TableDescription,
  schema: SchemaDescription,
): Facts {
  const checks = new Map<string, string>();
  const columnChecks = new Map<string, string>();
  const uniques: (readonly string[])[] = [];
  const references: Reference[] = [];
  for (const [name, constraint] of constraints) {
    const { type, sql, columns, target, targetColumns = [] } = constraint;
    if (!isDeclarable(constraint)) continue;
    if (type === "unique") uniques.push(columns);
    else if (type === "check") {
      // The server gives such a name to the first check of a column.
      const isOwn = name.endsWith(`_${columns.join()}_check`) && !columnChecks.has(columns[0]!);
      (isOwn ? columnChecks : checks).set(isOwn ? columns[0]! : name, contentAfter(sql, "CHECK"));
    } else if (target !== null && schema.tables.has(target)) {
      references.push({ columns, table: target, targets: targetColumns, options: actionsIn(sql) });
    }
  }
  const generated = new Map(
    all.filter((one) => one.generated).map((
      one,
    ) => [one.name, { expression: one.default!, stored: !one.virtual }]),
  );
  return { checks, columnChecks, uniques, references, generated, collations: new Map() };
}

/** Returns a function that marks the keys of a table which cross tenants, so that models may have them. */
function crossingMarker(schema: SchemaDescription): (key: string, facts: Facts) => Facts {
  const guards = Map.groupBy(guardsOf(schema).values(), ({ relation }) => relation);
  const guarded = (key: string) => ({
    columns: schema.tables.get(key)!.columns.map(({ name }) => name),
    guards: (guards.get(key) ?? []).map(({ create }) => create),
  });

  return (key, facts) => {
    const references = facts.references.map((reference): Reference => {
      const parallel = facts.references.filter(({ table }) => table === reference.table);
      const pairs = tenantPairs(guarded(key), guarded(reference.table));
      if (missingPairs(reference, parallel, pairs).length === 0) return reference;
      return { ...reference, options: [...reference.options, ["acrossTenants", true]] };
    });
    return { ...facts, references };
  };
}

/** Reads the statement of a table of SQLite's. */
function sqliteFacts(table: TableDescription, schema: SchemaDescription): Facts {
  const checks = new Map<string, string>();
  const columnChecks = new Map<string, string>();
  const uniques: string[][] = [];
  const references: Reference[] = [];
  const generated = new Map<string, { expression: string; stored: boolean }>();
  const collations = new Map<string, string>();
  const parsed = parseTable(table.sql);
  const nameOfClause = (written: string) => {
    const tokens = tokensOf(written);
    return tokens[0]?.toUpperCase() === "CONSTRAINT" ? unquote(tokens[1]!) : undefined;
  };
  const lists = [
    ...parsed.columns.map(({ name, clauses }) => ({ column: name, clauses })),
    { column: undefined, clauses: parsed.constraints },
  ];
  for (const { column, clauses } of lists) {
    for (const { kind, written, meaning } of clauses) {
      const tokens = tokensOf(written);
      if (kind === "unique") {
        uniques.push(column === undefined ? listedColumns(tokens, table) : [column]);
      } else if (kind === "references") {
        const columns = column === undefined ? listedColumns(tokens, table) : [column];
        references.push(...readReference(tokens, columns, schema));
      } else if (kind === "check") {
        const content = contentAfter(written, "CHECK");
        if (column !== undefined && !columnChecks.has(column)) columnChecks.set(column, content);
        else checks.set(nameOfClause(written) ?? `check_${checks.size + 1}`, content);
      } else if (kind === "generated" && column !== undefined) {
        generated.set(column, {
          expression: contentAfter(written, "AS"),
          stored: / stored$/.test(meaning),
        });
      } else if (kind === "collate" && column !== undefined) collations.set(column, written);
    }
  }
  const kinds = new Map(parsed.columns.map((column) => [column.name, column]));
  return { checks, columnChecks, uniques, references, generated, collations, kinds };
}

/** The source of a definition. It is `raw()` wherever the tag might change or refuse its SQL. */
function sqlSource(text: string, schema: SchemaDescription): string {
  const raw = `raw(${JSON.stringify(text)})`;
  if (schema.types === undefined) return `${raw}.reads("dynamic")`;
  return CASE_WORDS.test(text) ? raw : template(text);
}

function defaultSource(written: string, builder: string, schema: SchemaDescription): string {
  // SQLite takes a default in double quotes as a text.
  const content = written.replace(/^"([^'"]*)"$/, "'$1'");
  if (builder.endsWith(".array()")) return sqlSource(content, schema);
  const plain = content.replace(/^\((.*)\)$/s, "$1");
  const isNumber = /^-?\d{1,15}(?:\.\d+)?$/.test(plain) && String(Number(plain)) === plain;
  if (isNumber && (builder === "real()" || (builder === "integer()" && !plain.includes(".")))) {
    return plain;
  }
  if (builder === "bigint()" && /^-?\d+$/.test(content)) return `${BigInt(content)}n`;
  const text = /^'((?:[^']|'')*)'(?:::[\w ."()]+)?$/.exec(plain)?.[1];
  if (text !== undefined && /^(?:text|varchar|enumeration)\(/.test(builder)) {
    return JSON.stringify(text.replaceAll("''", "'"));
  }
  if (builder === "boolean()" && /^(?:true|false|[01])$/i.test(plain)) {
    return String(/^(?:true|1)$/i.test(plain));
  }
  return sqlSource(content, schema);
}

interface PlainIndex {
  readonly name: string;
  readonly columns: readonly string[];
  readonly isUnique: boolean;
  readonly condition: string | undefined;
}

/** The indexes on plain columns. Migrations leave the others as they are. */
function plainIndexes(table: TableDescription): PlainIndex[] {
  const real = (name: string) =>
    (table.columns.find((one) => one.name === name) ??
      table.columns.find((one) => one.name.toLowerCase() === name.toLowerCase()))?.name;
  const result: PlainIndex[] = [];
  for (const [name, sql] of table.indexes) {
    const tokens = tokensOf(sql);
    const start = tokens.indexOf("(");
    const end = tokens.indexOf(")", start);
    const columns = tokens.slice(start + 1, end).filter((token) => !/^(?:,|ASC)$/i.test(token)).map(
      (token) => real(unquote(token)),
    );
    const rest = tokens.slice(end + 1);
    const isPlain = columns.every((column) => column !== undefined) &&
      tokens.slice(start + 1, end).filter((token) => token === ",").length === columns.length - 1 &&
      (tokens[start - 2] !== "USING" || tokens[start - 1] === "btree") &&
      (rest.length === 0 || rest[0]!.toUpperCase() === "WHERE");
    if (!isPlain) continue;

    const all = allTokensOf(sql);
    const condition = all.slice(all.indexOf(rest[0]!) + 1).join("").trim();
    result.push({
      name,
      columns: columns as string[],
      isUnique: tokens[1]?.toUpperCase() === "UNIQUE",
      condition: rest.length === 0 ? undefined : condition,
    });
  }
  return result;
}

function indexSource(
  { name, columns, isUnique, condition }: PlainIndex,
  schema: SchemaDescription,
  reference: (column: string) => string,
): string {
  const list = columns.map(reference).join(", ");
  const unique = isUnique ? ", unique: true" : "";
  const where = condition === undefined ? "" : `, where: ${sqlSource(condition, schema)}`;
  return `{ name: ${JSON.stringify(name)}, columns: [${list}]${unique}${where} }`;
}

/** The sets of columns in which no two rows of a table agree. */
function uniqueKeys(table: TableDescription, { uniques }: Facts): (readonly string[])[] {
  const primary = table.columns.filter(({ primaryKey }) => primaryKey > 0).map(({ name }) => name);
  const indexed = plainIndexes(table).filter(({ isUnique, condition }) => isUnique && !condition)
    .map(({ columns }) => columns);
  return [primary, ...uniques, ...indexed].filter(({ length }) => length > 0);
}

const optionsSource = (options: Reference["options"]) =>
  options.map(([name, value]) => `${name}: ${JSON.stringify(value)}`).join(", ");

/** The key of a table: columns that number themselves, or are keys by themselves, say so. */
function ownKey(
  table: TableDescription,
  column: ColumnDescription,
  schema: SchemaDescription,
): string | undefined {
  const { default: content, identity, type } = column;
  const keys = table.columns.filter(({ primaryKey }) => primaryKey > 0);
  if (keys.length !== 1 || keys[0] !== column) return undefined;
  if (schema.types === undefined) {
    return /^INTEGER$/i.test(type) || !/INT/i.test(type) ? ".primaryKey()" : undefined;
  }
  if (/^nextval\(/.test(content ?? "")) {
    const serial = { smallint: "smallserial", integer: "serial", bigint: "bigserial" }[type];
    return serial && `.databaseType("${serial}").primaryKey()`;
  }
  return identity || !/^(?:integer|bigint)\(/.test(postgresType(type, schema).builder)
    ? ".primaryKey()"
    : undefined;
}

/**
 * Writes a description as the source of a module of models: columns, keys, defaults, checks,
 * uniques, indexes and foreign keys, as they are, so that {@linkcode checkSchema} then finds no
 * difference. Triggers, and indexes with a method, an expression or an order, are left out, and
 * migrations leave them as they are. For SQLite describe the database with
 * `introspect(db, { values: true })`: SQLite does not enforce declared types. PostgreSQL's views
 * get models if it was described with `{ views: true }`.
 *
 * The `introspect` command also names, on standard error, each guess and each table or view that
 * gets no model.
 *
 * @see {@linkcode introspect} for an example.
 *
 * @category Migrations
 */
export function modelSource(schema: SchemaDescription, given: ModelSourceOptions = {}): string {
  const choices = checkOptions("modelSource()", given, SOURCE_RULES, BAD_QUERY);
  const used = new Set<string>(["table"]);
  const views = viewsWithColumns(schema);
  const guards = choices.guards ? guardOptions(schema) : new Map<string, string[]>();
  const markCrossing = guards.size > 0 ? crossingMarker(schema) : undefined;
  const variables = variablesOf(schema, choices, [
    ...choices.relations ? RELATION_NAMES : [],
    ...choices.guards ? ["policy"] : [],
    ...views.length > 0 ? ["view"] : [],
  ]);
  const related = new Map<string, RelatedTable>();
  const tables: string[] = [];
  for (const [tableKey, table] of schema.tables) {
    const found = (schema.types === undefined ? sqliteFacts : serverFacts)(table, schema);
    const facts = markCrossing?.(tableKey, found) ?? found;
    const propertyOf = (name: string) => findProperty(name, table, choices);
    related.set(tableKey, {
      variable: variables.get(tableKey)!,
      description: table,
      propertyOf,
      references: facts.references,
      uniques: uniqueKeys(table, facts),
    });

    const isTemporal = [...table.constraints.values()].some((one) =>
      one.type === "primary key" && !isDeclarable(one)
    );
    const primary = table.columns.filter((column) => column.primaryKey > 0 && !isTemporal)
      .sort((a, b) => a.primaryKey - b.primaryKey);
    const reference = (name: string) => `t[${JSON.stringify(propertyOf(name))}]`;
    const list = (columns: readonly string[]) => `[${columns.map(reference).join(", ")}]`;
    const columns = table.columns.map((column) => {
      const source = columnSource(column, table, facts, schema, variables, choices);
      used.add(source.slice(0, source.indexOf("(")));
      if (source.includes("(sql`")) used.add("sql");
      if (source.includes('(raw("')) used.add("raw");
      if (source.includes("): Column =>")) used.add("type Column");
      return `  ${propertyKey(propertyOf(column.name))}: ${source},\n`;
    });
    const options = table.schema === undefined ? [] : [`schema: ${JSON.stringify(table.schema)}`];
    if (primary.length > 0 && primary.every((one) => ownKey(table, one, schema) === undefined)) {
      options.push(`primaryKey: ${list(primary.map(({ name }) => name))}`);
    }
    const uniques = facts.uniques.filter((one) => one.length > 1);
    if (uniques.length > 0) options.push(`uniques: [${uniques.map(list).join(", ")}]`);
    const indexes = plainIndexes(table).map((index) => indexSource(index, schema, reference));
    if (indexes.length > 0) options.push(`indexes: [${indexes.join(", ")}]`);
    if (facts.checks.size > 0) {
      const checks = [...facts.checks].map(([name, sql]) =>
        `${propertyKey(name)}: ${sqlSource(sql, schema)}`
      );
      options.push(`checks: { ${checks.join(", ")} }`);
    }
    const keys = facts.references.filter((one) => one !== referenceOf(facts, one.columns[0]!)).map(
      (one) => {
        const there = variables.get(one.table)!;
        const targets = one.targets.map((name) =>
          findProperty(name, schema.tables.get(one.table)!, choices)
        ).map((name) => `${there}[${JSON.stringify(name)}]`).join(", ");
        const how = one.options.length === 0 ? "" : `, options: { ${optionsSource(one.options)} }`;
        return `{ columns: ${list(one.columns)}, references: (): Column[] => [${targets}]${how} }`;
      },
    );
    if (keys.length > 0) {
      options.push(`foreignKeys: [${keys.join(", ")}]`);
      used.add("type Column");
    }
    options.push(...guards.get(tableKey) ?? []);
    if (options.some((option) => option.startsWith("policies:"))) used.add("policy");
    if (options.some((option) => option.includes("sql`"))) used.add("sql");
    if (options.some((option) => option.includes('raw("'))) used.add("raw");
    const parameter = options.some((option) => option.includes("t[")) ? "t" : "";
    const tail = options.length === 0 ? "" : `, (${parameter}) => ({ ${options.join(", ")} })`;
    tables.push(
      `export const ${variables.get(tableKey)} = table(${JSON.stringify(table.name)}, {\n` +
        `${columns.join("")}}${tail});\n`,
    );
  }

  const bypassing = bypassingViews(schema);
  for (const { table: name, columns, sql } of views) {
    const lines = columns!.map((column) => {
      const { builder } = postgresType(column.type, schema, choices);
      used.add(builder.slice(0, builder.indexOf("(")));
      const property = findProperty(column.name, { columns }, choices);
      return `  ${propertyKey(property)}: ${builder}${namedSource(column.name, property)},\n`;
    });
    const listed = [
      ...guards.get(name) ?? [],
      ...bypassing.includes(name) ? ["securityInvoker: false"] : [],
    ];
    const options = listed.length > 0 ? `, { ${listed.join(", ")} }` : "";
    const query = sqlSource(queryOf(sql), schema);
    used.add("view").add(query.startsWith("raw") ? "raw" : "sql");
    tables.push(
      `export const ${variables.get(name)} = view(${JSON.stringify(name)}, {\n` +
        `${lines.join("")}}, ${query}${options});\n`,
    );
  }

  const relations = choices.relations ? relationSource(related) : undefined;
  if (relations !== undefined) {
    tables.push(relations.source);
    for (const name of relations.imports) used.add(name);
  }

  const bare = (name: string) => name.replace("type ", "").toLowerCase();
  const names = [...used].sort((a, b) => bare(a) < bare(b) ? -1 : 1).join(", ");
  const library = JSON.stringify(choices.library ?? "@groundwork/std/orm");
  return `import { ${names} } from ${library};\n\n${tables.join("\n")}`;
}

/** The foreign key that is declared with a column; any further one is declared with the table. */
function referenceOf({ references }: Facts, column: string): Reference | undefined {
  return references.find(({ columns }) => columns.length === 1 && columns[0] === column);
}

function columnSource(
  column: ColumnDescription,
  table: TableDescription,
  facts: Facts,
  schema: SchemaDescription,
  variables: ReadonlyMap<string, string>,
  choices: ModelSourceOptions,
): string {
  const own: TypeSource = schema.types === undefined
    ? sqliteType(column, facts.collations.get(column.name), facts.kinds?.get(column.name), choices)
    : postgresType(column.type, schema, choices);
  const { builder } = own;
  // Without its type, the model would describe a key that SQLite does not number.
  const isRowid = schema.types === undefined && /^INTEGER$/i.test(column.type) &&
    ownKey(table, column, schema) !== undefined;
  const refers = facts.references.some(({ columns }) => columns.includes(column.name));
  const databaseType = isRowid && refers ? column.type : own.databaseType;
  const generated = facts.generated.get(column.name);
  const ownKeySource = ownKey(table, column, schema);
  const isSerial = ownKeySource?.includes("serial") ?? false;
  let source = builder + namedSource(column.name, findProperty(column.name, table, choices));
  if (databaseType !== undefined && !isSerial) {
    source += `.databaseType(${JSON.stringify(databaseType)})`;
  }
  if (ownKeySource !== undefined) source += ownKeySource;
  else if (column.notNull) source += ".notNull()";
  if (facts.uniques.some((one) => one.length === 1 && one[0] === column.name)) {
    source += ".unique()";
  }
  if (generated !== undefined) {
    const stored = generated.stored ? ", { stored: true }" : "";
    source += `.generatedAs(${sqlSource(generated.expression, schema)}${stored})`;
  } else if (column.default !== null && !isSerial) {
    source += `.default(${defaultSource(column.default, builder, schema)})`;
  }
  const check = facts.columnChecks.get(column.name);
  if (check !== undefined) source += `.check(${sqlSource(check, schema)})`;
  const to = referenceOf(facts, column.name);
  if (to === undefined) return source;
  const how = to.options.length === 0 ? "" : `, { ${optionsSource(to.options)} }`;
  return `${source}.references((): Column => ${variables.get(to.table)}[${
    JSON.stringify(findProperty(to.targets[0]!, schema.tables.get(to.table)!, choices))
  }]${how})`;
}
