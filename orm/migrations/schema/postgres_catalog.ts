/**
 * Reads a schema from PostgreSQL's catalog. Everything is selected as text; `$1` names further schemas.
 *
 * @module
 */
import { columnDefinition, stableText } from "../generate/postgres_diff.ts";
import { read } from "../schema_diff.ts";
import { qualified } from "../../sql_text/sql_tokens.ts";
import { BOOKKEEPING_TABLES } from "../../adoption/unmanaged_tables.ts";
import type { DriverConnection } from "../../driver.ts";
import type {
  ColumnDescription,
  ConstraintDescription,
  OtherDescription,
  ReferenceDescription,
  SchemaDescription,
  TableDescription,
} from "../../ddl/schema_description.ts";

/** Whether something was made neither by an extension nor as a part of something else. */
const isOwn = (catalog: string, oid: string, bonds = "'e', 'i'") =>
  `NOT EXISTS (SELECT FROM pg_depend e WHERE e.classid = '${catalog}'::regclass
    AND e.objid = ${oid} AND e.deptype IN (${bonds}))`;

const BOOKKEEPING = BOOKKEEPING_TABLES.map((name) => `'${name}', '${name}_id_seq'`).join(", ");

/** The schemas that are described, and their relations with the keys that they have in the description. */
const SCOPE = `WITH spaces AS (
    SELECT oid, nullif(nspname, current_schema())::text AS schema FROM pg_namespace
    WHERE nspname = current_schema() OR $1::jsonb ? nspname
  ), relations AS (
    SELECT c.*, n.schema, concat_ws('.', n.schema, c.relname) AS key
    FROM pg_class c JOIN spaces n ON n.oid = c.relnamespace
    WHERE c.relname NOT IN (${BOOKKEEPING}) AND ${isOwn("pg_class", "c.oid", "'e'")}
  )`;

const PARTITION_BY = "coalesce(' PARTITION BY ' || pg_get_partkeydef(c.oid), '')";

const TABLES = `SELECT key, relname, schema, ${PARTITION_BY} FROM relations c
  WHERE relkind IN ('r', 'p') AND NOT relispartition ORDER BY oid`;

const COLUMNS = `SELECT key, attname, format_type(atttypid, atttypmod), attnotnull::text,
    pg_get_expr(adbin, adrelid), attidentity, attgenerated,
    (SELECT array_position(conkey, attnum)::text FROM pg_constraint WHERE conrelid = c.oid AND contype = 'p'),
    (SELECT quote_ident(collname) FROM pg_collation WHERE oid = attcollation
      AND oid <> (SELECT typcollation FROM pg_type WHERE oid = atttypid)),
    pg_get_serial_sequence(c.oid::regclass::text, attname)::regclass::text
  FROM relations c JOIN pg_attribute ON attrelid = c.oid
  LEFT JOIN pg_attrdef ON adrelid = c.oid AND adnum = attnum
  WHERE relkind IN ('r', 'p') AND attnum > 0 AND NOT attisdropped ORDER BY attnum`;

const columnNames = (relation: string, numbers: string) =>
  `(SELECT coalesce(json_agg(attname ORDER BY place), '[]')
    FROM unnest(${numbers}) WITH ORDINALITY u(number, place)
    JOIN pg_attribute ON attrelid = ${relation} AND attnum = number)`;

const OWN_CONSTRAINTS = `relations c JOIN pg_constraint k ON conrelid = c.oid
  AND contype IN ('p', 'u', 'c', 'f', 'x') AND conparentid = 0`;

const CONSTRAINTS = `SELECT key, conname, contype, pg_get_constraintdef(k.oid),
    ${columnNames("conrelid", "conkey")}, (SELECT key FROM relations WHERE oid = confrelid),
    ${columnNames("confrelid", "confkey")}
  FROM ${OWN_CONSTRAINTS} ORDER BY k.oid`;

const OWN_INDEXES = `relations c JOIN pg_index ON indrelid = c.oid
  JOIN pg_class i ON i.oid = indexrelid AND NOT i.relispartition AND ${isOwn("pg_class", "i.oid")}`;
const INDEX_SQL = "replace(pg_get_indexdef(i.oid, 0, true), ' ON ONLY ', ' ON ')";

const INDEXES = `SELECT key, i.relname, ${INDEX_SQL} FROM ${OWN_INDEXES} ORDER BY i.oid`;

const OTHERS = `SELECT type, name, owner, schema, sql FROM (
  SELECT 0, c.oid, 'partition', c.key, p.relname, p.schema, format('CREATE TABLE %s PARTITION OF %s %s%s',
    c.oid::regclass, p.oid::regclass, pg_get_expr(c.relpartbound, c.oid), ${PARTITION_BY})
  FROM relations c JOIN pg_inherits ON inhrelid = c.oid JOIN relations p ON p.oid = inhparent
  WHERE c.relispartition AND c.relkind IN ('r', 'p')
  UNION ALL SELECT 1, oid, 'view', key, relname, schema, format('CREATE %sVIEW %s%s AS %s',
    CASE relkind WHEN 'm' THEN 'MATERIALIZED ' END, oid::regclass,
    ' WITH (' || array_to_string(reloptions, ', ') || ')', pg_get_viewdef(oid, true))
  FROM relations WHERE relkind IN ('v', 'm')
  UNION ALL SELECT 2, k.oid, 'constraint', conname, relname, schema,
    format('ALTER TABLE %s ADD CONSTRAINT %I %s', c.oid::regclass, conname, pg_get_constraintdef(k.oid))
  FROM ${OWN_CONSTRAINTS} WHERE relispartition AND conislocal
  UNION ALL SELECT 2, i.oid, 'index', i.relname, c.relname, schema, ${INDEX_SQL}
  FROM ${OWN_INDEXES} WHERE c.relispartition OR c.relkind = 'm'
  UNION ALL SELECT 2, t.oid, 'trigger', tgname, relname, schema, pg_get_triggerdef(t.oid, true)
  FROM relations c JOIN pg_trigger t ON tgrelid = c.oid
  WHERE NOT tgisinternal AND ${isOwn("pg_trigger", "t.oid", "'P'")}
  UNION ALL SELECT 2, r.oid, 'rule', rulename, relname, schema, pg_get_ruledef(r.oid, true)
  FROM relations c JOIN pg_rewrite r ON ev_class = c.oid WHERE rulename <> '_RETURN'
  UNION ALL SELECT 2, oid, 'policy', 'row security', relname, schema,
    format('ALTER TABLE %s ENABLE ROW LEVEL SECURITY%s', oid::regclass,
      CASE WHEN relforcerowsecurity THEN ', FORCE ROW LEVEL SECURITY' END)
  FROM relations WHERE relrowsecurity
  UNION ALL SELECT 3, oid, 'policy', policyname, relname, schema,
    format('CREATE POLICY %I ON %s AS %s FOR %s TO %s%s%s', policyname, oid::regclass, permissive, cmd,
      (SELECT string_agg(quote_ident(one), ', ') FROM unnest(roles) one),
      ' USING (' || qual || ')', ' WITH CHECK (' || with_check || ')')
  FROM relations JOIN pg_policies ON tablename = relname AND schemaname = coalesce(schema, current_schema())
) other (step, place, type, name, owner, schema, sql) ORDER BY step, place`;

const OWN_TYPES = `pg_type t JOIN spaces n ON n.oid = typnamespace AND ${
  isOwn("pg_type", "t.oid")
}`;
const OWN_ROUTINES = `pg_proc p JOIN spaces n ON n.oid = pronamespace AND ${
  isOwn("pg_proc", "p.oid")
}`;
const nameIn = (name: string) => `concat_ws('.', quote_ident(schema), ${name})`;

/** The objects that tables may depend on, in the order of their creation. */
const TYPES = `SELECT name, sql FROM (
  SELECT 0::oid, 'schema ' || schema, format('CREATE SCHEMA IF NOT EXISTS %I', schema)
  FROM spaces WHERE schema IS NOT NULL
  UNION ALL SELECT oid, 'extension ' || extname, format('CREATE EXTENSION IF NOT EXISTS %I', extname)
  FROM pg_extension WHERE extname <> 'plpgsql'
  UNION ALL SELECT oid, 'sequence ' || oid::regclass,
    format('CREATE SEQUENCE IF NOT EXISTS %s AS %s INCREMENT %s MINVALUE %s MAXVALUE %s START %s%s',
      oid::regclass, seqtypid::regtype, seqincrement, seqmin, seqmax, seqstart,
      CASE WHEN seqcycle THEN ' CYCLE' END)
  FROM relations c JOIN pg_sequence ON seqrelid = c.oid WHERE ${isOwn("pg_class", "c.oid")}
  UNION ALL SELECT t.oid, t.oid::regtype::text, format('CREATE TYPE %s AS ENUM (%s)', t.oid::regtype,
    (SELECT string_agg(quote_literal(enumlabel), ', ' ORDER BY enumsortorder)
      FROM pg_enum WHERE enumtypid = t.oid))
  FROM ${OWN_TYPES} WHERE typtype = 'e'
  UNION ALL SELECT t.oid, t.oid::regtype::text, concat_ws(' ', 'CREATE DOMAIN', t.oid::regtype, 'AS',
    format_type(typbasetype, typtypmod), 'DEFAULT ' || pg_get_expr(typdefaultbin, 0),
    CASE WHEN typnotnull THEN 'NOT NULL' END,
    (SELECT string_agg(format('CONSTRAINT %I %s', conname, pg_get_constraintdef(oid)), ' ')
      FROM pg_constraint WHERE contypid = t.oid AND contype = 'c'))
  FROM ${OWN_TYPES} WHERE typtype = 'd'
  UNION ALL SELECT t.oid, t.oid::regtype::text, format('CREATE TYPE %s AS (%s)', t.oid::regtype,
    (SELECT string_agg(format('%I %s', attname, format_type(atttypid, atttypmod)), ', ' ORDER BY attnum)
      FROM pg_attribute WHERE attrelid = typrelid AND attnum > 0 AND NOT attisdropped))
  FROM ${OWN_TYPES} WHERE typtype = 'c'
  UNION ALL SELECT t.oid, t.oid::regtype::text,
    format('CREATE TYPE %s AS RANGE (SUBTYPE = %s)', t.oid::regtype, rngsubtype::regtype)
  FROM ${OWN_TYPES} JOIN pg_range ON rngtypid = t.oid
  UNION ALL SELECT p.oid, p.oid::regprocedure::text, CASE WHEN schema IS NULL
    THEN regexp_replace(pg_get_functiondef(p.oid), '(FUNCTION|PROCEDURE) [^.]*[.]', '\\1 ')
    ELSE pg_get_functiondef(p.oid) END
  FROM ${OWN_ROUTINES} WHERE prokind IN ('f', 'p')
  UNION ALL SELECT p.oid, p.oid::regprocedure::text,
    format('CREATE AGGREGATE %s(%s) (SFUNC = %s, STYPE = %s%s%s)', ${
  nameIn("quote_ident(proname)")
},
      coalesce(nullif(pg_get_function_arguments(p.oid), ''), '*'), aggtransfn, aggtranstype::regtype,
      ', FINALFUNC = ' || nullif(aggfinalfn::text, '-'), ', INITCOND = ' || quote_literal(agginitval))
  FROM ${OWN_ROUTINES} JOIN pg_aggregate ON aggfnoid = p.oid
  UNION ALL SELECT o.oid, o.oid::regoperator::text,
    format('CREATE OPERATOR %s (FUNCTION = %s, RIGHTARG = %s%s)', ${nameIn("oprname")}, oprcode,
      oprright::regtype, ', LEFTARG = ' || nullif(oprleft, 0)::regtype)
  FROM pg_operator o JOIN spaces n ON n.oid = oprnamespace WHERE ${isOwn("pg_operator", "o.oid")}
) own (place, name, sql) ORDER BY place`;

const CONSTRAINT_TYPES: Readonly<Record<string, string>> = {
  p: "primary key",
  u: "unique",
  c: "check",
  f: "foreign key",
  x: "exclusion",
};

type Row = readonly (string | null)[];

function columnOf(
  [, name, type, notNull, content, identity, generated, key, collation, sequence]: Row,
): ColumnDescription {
  return {
    name: name!,
    type: type!,
    notNull: notNull === "true",
    default: content!,
    primaryKey: Number(key ?? 0),
    generated: generated !== "",
    identity: identity !== "",
    ...(identity === "a" && { always: true }),
    ...(generated === "v" && { virtual: true }),
    ...(collation && { collation }),
    ...(sequence && identity === "" && { sequence }),
  };
}

function constraintOf(
  [, name, type, sql, here, target, there]: Row,
): [string, ConstraintDescription] {
  return [name!, {
    type: CONSTRAINT_TYPES[type!]!,
    sql: stableText(sql!),
    columns: JSON.parse(here!),
    target: target!,
    ...(type === "f" && { targetColumns: JSON.parse(there!) }),
  }];
}

/** The action of a foreign key's definition; null for none. */
export function actionOf(sql: string, event: "DELETE" | "UPDATE"): string | null {
  return new RegExp(` ON ${event} (CASCADE|RESTRICT|SET NULL|SET DEFAULT)`).exec(sql)?.[1] ?? null;
}

function referencesOf(
  { sql, columns, target, targetColumns }: ConstraintDescription,
): ReferenceDescription[] {
  if (target === null || targetColumns?.length !== 1) return [];
  const actions = { onDelete: actionOf(sql, "DELETE"), onUpdate: actionOf(sql, "UPDATE") };
  return [{ column: columns[0]!, table: target, target: targetColumns[0]!, ...actions }];
}

/** Describes the connection's own schema and the named ones. */
export async function introspect(
  connection: DriverConnection,
  schemas: readonly string[] = [],
): Promise<SchemaDescription> {
  const select = async (query: string) =>
    await read(connection, `${SCOPE} ${query}`, JSON.stringify(schemas)) as Row[];
  const byTable = async (query: string) => {
    const groups = new Map<unknown, Row[]>();
    for (const row of await select(query)) groups.set(row[0], [...groups.get(row[0]) ?? [], row]);
    return (key: unknown) => groups.get(key) ?? [];
  };
  const [columnRows, constraintRows, indexRows] = [
    await byTable(COLUMNS),
    await byTable(CONSTRAINTS),
    await byTable(INDEXES),
  ];
  const tables = new Map<string, TableDescription>();
  for (const [key, name, schema, tail] of await select(TABLES)) {
    const place = { name: name!, ...(schema && { schema }) };
    const columns = columnRows(key).map(columnOf);
    const constraints = new Map(constraintRows(key).map(constraintOf));
    tables.set(key!, {
      ...place,
      sql: `CREATE TABLE ${qualified(place)} (\n  ${
        columns.map(columnDefinition).join(",\n  ")
      }\n)${tail}`,
      columns,
      references: [...constraints.values()].flatMap(referencesOf),
      indexes: new Map(indexRows(key).map(([, index, sql]) => [index!, stableText(sql!)])),
      constraints,
    });
  }
  const others = new Map<string, OtherDescription>();
  for (const [type, name, table, schema, sql] of await select(OTHERS)) {
    // The names of triggers and policies are unique within their table only.
    const key = others.has(name!) ? `${name} on ${schema ? `${schema}.` : ""}${table}` : name!;
    others.set(key, {
      type: type!,
      table: table!,
      sql: stableText(sql!).replace(/;$/, ""),
      ...(schema && { schema }),
    });
  }
  return { tables, others, types: new Map(await select(TYPES) as [string, string][]) };
}

const VIEW_COLUMNS = `SELECT relname::text, attname::text, format_type(atttypid, atttypmod)
  FROM pg_class c JOIN pg_namespace n ON n.oid = relnamespace JOIN pg_attribute ON attrelid = c.oid
  WHERE relkind = 'v' AND nspname = current_schema() AND attnum > 0 ORDER BY attnum`;

/** Adds their columns to the views that models can declare. */
export async function withViewColumns(
  connection: DriverConnection,
  schema: SchemaDescription,
): Promise<SchemaDescription> {
  const rows = await read(connection, VIEW_COLUMNS) as [string, string, string][];
  const byView = Map.groupBy(rows, ([view]) => view);
  const others = [...schema.others].map(([key, other]) => {
    const isOwnView = other.type === "view" && other.schema === undefined;
    const columns = byView.get(other.table)?.map(([, name, type]) => ({ name, type }));
    return [key, isOwnView && columns ? { ...other, columns } : other] as const;
  });
  return { ...schema, others: new Map(others) };
}
