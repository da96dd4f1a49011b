import { columnDefinition, diff } from "./_postgres_diff.ts";
import { createTableSql, indexSql, referenceSql } from "./_schema_sql.ts";
import { allTokensOf, quote, tokensOf, unquote } from "./_sql_tokens.ts";
import type { Dialect, DriverValue, SchemaDialect } from "./dialect.ts";
import type { DriverConnection } from "./driver.ts";
import type {
  ColumnDescription,
  ConstraintDescription,
  OtherDescription,
  ReferenceDescription,
  SchemaDescription,
  TableDescription,
} from "./schema_description.ts";
import { TABLE, type TableBase } from "./table.ts";

async function read(connection: DriverConnection, text: string): Promise<DriverValue[][]> {
  return (await connection.execute({ text, parameters: [] }, { wide: false })).rows;
}

/** Whether something came with an extension, and goes with it. */
const isOwn = (catalog: string, oid: string) =>
  `NOT EXISTS (SELECT 1 FROM pg_depend e WHERE e.classid = '${catalog}'::regclass
    AND e.objid = ${oid} AND e.deptype = 'e')`;

const HERE = `n.nspname = current_schema() AND left(c.relname, 1) <> '_'
    AND NOT c.relispartition AND ${isOwn("pg_class", "c.oid")}`;

const COLUMNS =
  `SELECT c.relname::text, a.attname::text, format_type(a.atttypid, a.atttypmod)::text,
    a.attnotnull::text, pg_get_expr(d.adbin, d.adrelid)::text, a.attidentity::text,
    a.attgenerated::text, (SELECT array_position(k.conkey, a.attnum)::text FROM pg_constraint k
      WHERE k.conrelid = c.oid AND k.contype = 'p')
  FROM pg_class c JOIN pg_namespace n ON n.oid = c.relnamespace
  JOIN pg_attribute a ON a.attrelid = c.oid
  LEFT JOIN pg_attrdef d ON d.adrelid = c.oid AND d.adnum = a.attnum
  WHERE ${HERE} AND c.relkind IN ('r', 'p') AND a.attnum > 0 AND NOT a.attisdropped
  ORDER BY c.oid, a.attnum`;

const NAMES = (relation: string, numbers: string) =>
  `(SELECT coalesce(json_agg(a.attname ORDER BY u.place), '[]')::text
    FROM unnest(${numbers}) WITH ORDINALITY u(number, place)
    JOIN pg_attribute a ON a.attrelid = ${relation} AND a.attnum = u.number)`;

const CONSTRAINTS = `SELECT c.relname::text, k.conname::text, k.contype::text,
    pg_get_constraintdef(k.oid)::text, ${NAMES("k.conrelid", "k.conkey")},
    (SELECT f.relname::text FROM pg_class f
      WHERE f.oid = k.confrelid AND f.relnamespace = c.relnamespace),
    ${NAMES("k.confrelid", "k.confkey")}
  FROM pg_constraint k JOIN pg_class c ON c.oid = k.conrelid
  JOIN pg_namespace n ON n.oid = c.relnamespace
  WHERE ${HERE} AND k.contype IN ('p', 'u', 'c', 'f') ORDER BY k.oid`;

const INDEXES = `SELECT c.relname::text, i.relname::text, pg_get_indexdef(i.oid, 0, true)::text
  FROM pg_index x JOIN pg_class i ON i.oid = x.indexrelid JOIN pg_class c ON c.oid = x.indrelid
  JOIN pg_namespace n ON n.oid = c.relnamespace
  WHERE ${HERE} AND NOT EXISTS (SELECT 1 FROM pg_constraint k WHERE k.conindid = i.oid
    AND k.contype IN ('p', 'u', 'x')) ORDER BY i.oid`;

const OTHERS = `(SELECT 'view', c.relname::text, c.relname::text,
    'CREATE ' || CASE c.relkind WHEN 'm' THEN 'MATERIALIZED ' ELSE '' END || 'VIEW '
      || quote_ident(c.relname) || ' AS ' || pg_get_viewdef(c.oid, true)
  FROM pg_class c JOIN pg_namespace n ON n.oid = c.relnamespace
  WHERE ${HERE} AND c.relkind IN ('v', 'm') ORDER BY c.oid)
  UNION ALL (SELECT 'partition', c.relname::text, p.relname::text, 'CREATE TABLE ' || quote_ident(c.relname)
    || ' PARTITION OF ' || quote_ident(p.relname) || ' ' || pg_get_expr(c.relpartbound, c.oid)
  FROM pg_class c JOIN pg_inherits i ON i.inhrelid = c.oid JOIN pg_class p ON p.oid = i.inhparent
  WHERE c.relispartition AND c.relkind IN ('r', 'p') AND c.relnamespace = current_schema()::regnamespace
  ORDER BY c.oid)
  UNION ALL SELECT 'trigger', t.tgname::text, c.relname::text, pg_get_triggerdef(t.oid, true)
  FROM pg_trigger t JOIN pg_class c ON c.oid = t.tgrelid
  JOIN pg_namespace n ON n.oid = c.relnamespace WHERE ${HERE} AND NOT t.tgisinternal`;

/** Extensions, enums, domains, composites and functions, in an order in which they can be made. */
const OWN_TYPES = `SELECT name, sql FROM (
  SELECT 0 AS step, x.oid::int8 AS place, 'extension ' || x.extname AS name,
    'CREATE EXTENSION IF NOT EXISTS ' || quote_ident(x.extname) AS sql
  FROM pg_extension x WHERE x.extname <> 'plpgsql'
  UNION ALL   SELECT 1 AS step, t.oid::int8 AS place, t.typname::text AS name, 'CREATE TYPE ' || quote_ident(t.typname) || ' AS ENUM ('
    || (SELECT coalesce(string_agg(quote_literal(e.enumlabel), ', ' ORDER BY e.enumsortorder), '')
      FROM pg_enum e WHERE e.enumtypid = t.oid) || ')' AS sql
  FROM pg_type t JOIN pg_namespace n ON n.oid = t.typnamespace
  WHERE n.nspname = current_schema() AND t.typtype = 'e' AND ${isOwn("pg_type", "t.oid")}
  UNION ALL SELECT 2, t.oid::int8, t.typname::text, 'CREATE DOMAIN ' || quote_ident(t.typname) || ' AS '
    || format_type(t.typbasetype, t.typtypmod)
    || coalesce((SELECT string_agg(' ' || pg_get_constraintdef(k.oid), '') FROM pg_constraint k
      WHERE k.contypid = t.oid), '')
  FROM pg_type t JOIN pg_namespace n ON n.oid = t.typnamespace
  WHERE n.nspname = current_schema() AND t.typtype = 'd' AND ${isOwn("pg_type", "t.oid")}
  UNION ALL SELECT 3, t.oid::int8, t.typname::text, 'CREATE TYPE ' || quote_ident(t.typname) || ' AS ('
    || (SELECT coalesce(string_agg(quote_ident(a.attname) || ' '
      || format_type(a.atttypid, a.atttypmod), ', ' ORDER BY a.attnum), '')
      FROM pg_attribute a WHERE a.attrelid = t.typrelid AND a.attnum > 0 AND NOT a.attisdropped) || ')'
  FROM pg_type t JOIN pg_namespace n ON n.oid = t.typnamespace JOIN pg_class c ON c.oid = t.typrelid
  WHERE n.nspname = current_schema() AND c.relkind = 'c' AND ${isOwn("pg_type", "t.oid")}
  UNION ALL SELECT 4, p.oid::int8, p.oid::regprocedure::text, pg_get_functiondef(p.oid)
  FROM pg_proc p JOIN pg_namespace n ON n.oid = p.pronamespace
  WHERE n.nspname = current_schema() AND p.prokind IN ('f', 'p') AND ${isOwn("pg_proc", "p.oid")}
) own ORDER BY step, place`;

const MADE_IN = /^(CREATE OR REPLACE (?:FUNCTION|PROCEDURE) )(?:"(?:[^"]|"")*"|\w+)\./;

const PARTITIONED = `SELECT c.relname::text, ' PARTITION BY ' || pg_get_partkeydef(c.oid)
  FROM pg_class c JOIN pg_namespace n ON n.oid = c.relnamespace WHERE ${HERE} AND c.relkind = 'p'`;

const TYPES: Readonly<Record<string, string>> = {
  p: "primary key",
  u: "unique",
  c: "check",
  f: "foreign key",
};

async function introspect(connection: DriverConnection): Promise<SchemaDescription> {
  const columns = new Map<string, ColumnDescription[]>();
  for (const row of await read(connection, COLUMNS) as (string | null)[][]) {
    const [table, name, type, notNull, content, identity, generated, key] = row;
    let list = columns.get(table!);
    if (list === undefined) columns.set(table!, list = []);
    list.push({
      name: name!,
      type: type!,
      notNull: notNull === "true",
      default: content!,
      primaryKey: Number(key ?? 0),
      generated: generated !== "",
      identity: identity !== "",
    });
  }
  const constraints = new Map<string, Map<string, ConstraintDescription>>();
  const references = new Map<string, ReferenceDescription[]>();
  for (const row of await read(connection, CONSTRAINTS) as (string | null)[][]) {
    const [table, name, type, sql, here, target, there] = row;
    const own = JSON.parse(here!) as string[];
    const map = constraints.get(table!) ?? new Map<string, ConstraintDescription>();
    map.set(name!, { type: TYPES[type!]!, sql: sql!, columns: own, target: target! });
    constraints.set(table!, map);
    if (type !== "f" || own.length !== 1) continue;
    const list = references.get(table!) ?? [];
    list.push({
      column: own[0]!,
      table: target!,
      target: (JSON.parse(there!) as string[])[0] ?? null,
      onDelete: / ON DELETE ([A-Z ]+?)(?= ON | DEFERR|$)/.exec(sql!)?.[1] ?? null,
      onUpdate: / ON UPDATE ([A-Z ]+?)(?= ON | DEFERR|$)/.exec(sql!)?.[1] ?? null,
    });
    references.set(table!, list);
  }
  const indexes = new Map<string, Map<string, string>>();
  for (const [table, name, sql] of await read(connection, INDEXES) as string[][]) {
    const map = indexes.get(table!) ?? new Map<string, string>();
    indexes.set(table!, map.set(name!, sql!));
  }
  const partitioned = new Map(await read(connection, PARTITIONED) as [string, string][]);
  const tables = new Map<string, TableDescription>();
  for (const [name, list] of columns) {
    tables.set(name, {
      name,
      sql: createSql(name, list) + (partitioned.get(name) ?? ""),
      columns: list,
      references: references.get(name) ?? [],
      indexes: indexes.get(name) ?? new Map(),
      constraints: constraints.get(name) ?? new Map(),
    });
  }
  const others = new Map<string, OtherDescription>();
  for (const [type, name, table, sql] of await read(connection, OTHERS) as string[][]) {
    others.set(name!, { type: type!, table: table!, sql: sql! });
  }
  const own = await read(connection, OWN_TYPES) as [string, string][];
  // A function tells the schema that it is in, which is another for a trial.
  const types = new Map(own.map(([name, sql]) => [name, sql.replace(MADE_IN, "$1")]));
  return { tables, others, types };
}

function createSql(name: string, columns: readonly ColumnDescription[]): string {
  const lines = columns.map(columnDefinition);
  return `CREATE TABLE ${quote(name)} (\n  ${lines.join(",\n  ")}\n)`;
}

/** Names in the schema that are no tables', and whether there are any that a table may need. */
const NOT_TABLES = `SELECT coalesce(json_agg(DISTINCT name), '[]')::text FROM (
  SELECT p.proname AS name FROM pg_proc p WHERE p.pronamespace = current_schema()::regnamespace
  UNION ALL SELECT t.typname FROM pg_type t LEFT JOIN pg_class c ON c.oid = t.typrelid
  WHERE t.typnamespace = current_schema()::regnamespace AND t.typelem = 0
    AND (c.oid IS NULL OR c.relkind = 'c')) own`;

const MADE =
  /\bCREATE\s+(?:OR\s+REPLACE\s+)?(?:FUNCTION|PROCEDURE|TYPE|DOMAIN|AGGREGATE)\s+(?:"?\w+"?\s*\.\s*)?"?(\w+)/gi;

/**
 * Turns names of a schema's things into names in the scratch schema: a migration that says
 * `public.users` must not run on the real table. Functions and types that are there stay, unless the
 * migrations make them.
 */
function redirect(text: string, from: string, to: string, there: ReadonlySet<string>): string {
  const parts = allTokensOf(text.replaceAll(
    /\bCREATE\s+EXTENSION\s+(?!IF\b)/gi,
    "CREATE EXTENSION IF NOT EXISTS ",
  ));
  const bare = (token: string | undefined) => unquote(token ?? "");
  return parts.map((token, at) => {
    // `public.users` is one token, `"public"."users"` is three.
    const inner = /^(\w+)\.(\w+)(.*)$/s.exec(token);
    if (inner !== null && inner[1]!.toLowerCase() === from) {
      return there.has(inner[2]!) ? token : `${to}.${inner[2]}${inner[3]}`;
    }
    const isSchema = bare(token) === from && /^\./.test(parts[at + 1] ?? "");
    const name = parts[at + 1] === "." ? bare(parts[at + 2]) : parts[at + 1]?.slice(1) ?? "";
    return isSchema && !there.has(name) ? to : token;
  }).join("");
}

async function scratch<T>(
  connection: DriverConnection,
  run: (scratch: DriverConnection) => Promise<T>,
): Promise<T> {
  const name = quote(`_scratch_${crypto.randomUUID()}`);
  await connection.script("BEGIN");
  try {
    const [[schema, path, names] = []] = await read(
      connection,
      `SELECT current_schema()::text, current_setting('search_path'), (${NOT_TABLES})`,
    ) as string[][];
    const there = new Set(JSON.parse(names ?? "[]") as string[]);
    // What extensions and people have made there has to be found; real tables must not be.
    const rest = there.size > 0 ? `, ${path}` : "";
    await connection.script(
      `CREATE SCHEMA ${name}; SET LOCAL search_path = ${name}${rest}; SET LOCAL check_function_bodies = off`,
    );
    return await run({
      execute: (query, options) => connection.execute(query, options),
      stream: (query, options) => connection.stream(query, options),
      release: () => {},
      async script(text) {
        for (const [, made] of text.matchAll(MADE)) there.delete(made!);
        await connection.script(redirect(text, schema ?? "public", name, there));
      },
    });
  } finally {
    await connection.script("ROLLBACK");
  }
}

function statementsOf(schema: SchemaDescription): string[] {
  const tables = [...schema.tables.values()];
  const sequences = tables.flatMap(({ name, columns }) =>
    columns.flatMap((column) => {
      const sequence = /^nextval\('([^']+)'::regclass\)$/.exec(column.default ?? "")?.[1];
      return sequence === undefined
        ? []
        : [{ sequence, owner: `${quote(name)}.${quote(column.name)}`, type: column.type }];
    })
  );
  const constraints = (foreign: boolean) =>
    tables.flatMap((table) =>
      [...table.constraints].filter(([, { type }]) => (type === "foreign key") === foreign)
        .map(([name, { sql }]) =>
          `ALTER TABLE ${quote(table.name)} ADD CONSTRAINT ${quote(name)} ${sql}`
        )
    );
  // A function may take or give a table's rows.
  const types = [...schema.types?.values() ?? []];
  const late = types.filter((sql) =>
    /^CREATE OR REPLACE/.test(sql) &&
    tokensOf(sql.slice(0, sql.search(/\n\s*LANGUAGE\b/))).some((token) =>
      schema.tables.has(unquote(token))
    )
  );
  return [
    ...types.filter((sql) => !late.includes(sql)),
    ...sequences.map(({ sequence, type }) =>
      `CREATE SEQUENCE IF NOT EXISTS ${sequence} AS ${type}`
    ),
    ...tables.map(({ sql }) => sql),
    ...late,
    ...sequences.map(({ sequence, owner }) => `ALTER SEQUENCE ${sequence} OWNED BY ${owner}`),
    ...constraints(false),
    ...constraints(true),
    ...tables.flatMap(({ indexes }) => [...indexes.values()]),
    ...[...schema.others.values()].map(({ sql }) => sql.replace(/;\s*$/, "")),
  ];
}

/** Describes a schema after some statements, by running them on a copy without rows. */
export function describeAfter(
  connection: DriverConnection,
  schema: SchemaDescription,
  statements: readonly string[],
): Promise<SchemaDescription> {
  return scratch(connection, async (inner) => {
    for (const text of statementsOf(schema)) await inner.script(text);
    for (const text of statements) await inner.script(text);
    return await introspect(inner);
  });
}

/** The types of enumerations that are to be the database's own; several tables may share one. */
function enumTypes(tables: readonly TableBase[]): string[] {
  const types = new Map<string, string>();
  for (const table of tables) {
    for (const { definition } of table[TABLE].columns.values()) {
      const { databaseType, values } = definition;
      if (databaseType === undefined || values === undefined) continue;
      const labels = values.map((label) => `'${label.replaceAll("'", "''")}'`).join(", ");
      types.set(databaseType, `CREATE TYPE ${databaseType} AS ENUM (${labels})`);
    }
  }
  return [...types.values()].map((sql) =>
    `DO $enum$ BEGIN ${sql}; EXCEPTION WHEN duplicate_object THEN NULL; END $enum$`
  );
}

const LOCK_KEY = "1735551332, hashtext(current_schema())";

/** The part of PostgreSQL's dialect that reads and changes schemas. */
export const postgresSchema = (dialect: Dialect): SchemaDialect => ({
  introspect,
  statements: statementsOf,
  // Tables may point at each other: their foreign keys come last.
  create: (tables) => [
    ...enumTypes(tables),
    ...tables.flatMap((table) => [
      createTableSql(dialect, table, { references: false }),
      ...indexSql(dialect, table[TABLE]).values(),
    ]),
    ...tables.flatMap((table) => referenceSql(dialect, table)),
  ],
  scratch,
  diff: (connection, from, to, renames) =>
    diff(dialect, from, to, renames, (statements) => describeAfter(connection, from, statements)),

  // Held by the session: it goes with a client that is killed.
  async lock(connection) {
    if (connection.isShared) return () => Promise.resolve();
    await read(connection, `SELECT pg_advisory_lock(${LOCK_KEY})`);
    return async () => {
      await read(connection, `SELECT pg_advisory_unlock(${LOCK_KEY})`);
    };
  },
  // Behind a pooler only a transaction can hold the lock.
  begin: `BEGIN; SELECT pg_advisory_xact_lock(${LOCK_KEY})`,
  apply: async (connection, text) => {
    await connection.script(text);
  },
});
