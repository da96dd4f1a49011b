/**
 * Migrations may rely on what they do not make: a role, an extension, another application's table. A
 * trial gets an empty copy of it, which is written from the live database's catalog.
 *
 * @module
 */
import { read } from "../schema_diff.ts";
import type { DriverConnection } from "../../driver.ts";

/** The columns and the keys of the relation `c`, as the list of a `CREATE TABLE`. */
export const COPIED_COLUMNS = `concat_ws(', ',
  (SELECT string_agg(format('%I %s', attname, format_type(atttypid, atttypmod)), ', ' ORDER BY attnum)
    FROM pg_attribute WHERE attrelid = c.oid AND attnum > 0 AND NOT attisdropped),
  (SELECT string_agg(format('%s (%s)', CASE WHEN indisprimary THEN 'PRIMARY KEY' ELSE 'UNIQUE' END,
      (SELECT string_agg(pg_get_indexdef(indexrelid, place, true), ', ' ORDER BY place)
        FROM generate_series(1, indnkeyatts::int) place)), ', ')
    FROM pg_index WHERE indrelid = c.oid AND indisunique AND indexprs IS NULL AND indpred IS NULL))`;

const OBJECTS = `WITH wanted AS (SELECT json_array_elements_text($1::json)::name AS name),
objects (catalog, id, space, name, key, head, tail) AS (
  SELECT 'pg_class', c.oid, relnamespace, relname, NULL::text, 'TABLE', format('(%s)', ${COPIED_COLUMNS})
  FROM pg_class c JOIN wanted ON relname = name WHERE relkind IN ('r', 'p', 'v', 'm', 'f')
  UNION ALL SELECT 'pg_class', oid, relnamespace, relname, 'sequence ' || oid::regclass::text, 'SEQUENCE', ''
  FROM pg_class JOIN wanted ON relname = name WHERE relkind = 'S'
  UNION ALL SELECT 'pg_type', t.oid, typnamespace, typname, t.oid::regtype::text,
    CASE typtype WHEN 'd' THEN 'DOMAIN' ELSE 'TYPE' END, CASE typtype
      WHEN 'd' THEN 'AS ' || format_type(typbasetype, typtypmod)
      WHEN 'c' THEN format('AS (%s)', ${COPIED_COLUMNS})
      WHEN 'e' THEN format('AS ENUM (%s)', (SELECT string_agg(quote_literal(enumlabel), ', '
        ORDER BY enumsortorder) FROM pg_enum WHERE enumtypid = t.oid)) END
  FROM pg_type t JOIN wanted ON typname = name LEFT JOIN pg_class c ON c.oid = typrelid
  WHERE coalesce(relkind = 'c', true)
  UNION ALL SELECT 'pg_proc', p.oid, pronamespace, proname, p.oid::regprocedure::text, NULL,
    CASE WHEN prokind IN ('f', 'p') AND lanname IN ('sql', 'plpgsql') THEN pg_get_functiondef(p.oid) END
  FROM pg_proc p JOIN wanted ON proname = name JOIN pg_language l ON l.oid = prolang
  UNION ALL SELECT 'pg_opclass', oid, opcnamespace, opcname, '', NULL, NULL
  FROM pg_opclass JOIN wanted ON opcname = name
)
SELECT 0, NULL::text, rolname::text, 'role ' || rolname, format('CREATE ROLE %I', rolname)
FROM pg_roles JOIN wanted ON rolname = name
UNION ALL SELECT 0, NULL, nspname::text, 'schema ' || nspname, format('CREATE SCHEMA IF NOT EXISTS %I', nspname)
FROM pg_namespace JOIN wanted ON nspname = name
UNION ALL SELECT 1, NULL, name::text, 'extension ' || extname,
  format('CREATE EXTENSION IF NOT EXISTS %I SCHEMA %s CASCADE', extname, extnamespace::regnamespace::text)
FROM objects JOIN pg_depend ON classid = catalog::regclass AND objid = id AND deptype = 'e'
JOIN pg_extension e ON e.oid = refobjid
UNION ALL SELECT 2, nspname::text, name::text,
  coalesce(key, concat_ws('.', nullif(nspname, current_schema()), name)),
  CASE WHEN head IS NULL THEN tail ELSE format('CREATE %s %I.%I %s', head, nspname, name, tail) END
FROM objects JOIN pg_namespace n ON n.oid = space
WHERE tail IS NOT NULL AND nspname <> 'information_schema' AND left(nspname, 3) <> 'pg_'
  AND NOT EXISTS (SELECT FROM pg_depend WHERE classid = catalog::regclass AND objid = id AND deptype = 'e')
ORDER BY 1`;

/** An object of the live database. */
export interface OutsideObject {
  /** Its schema; `null` for a role, a schema or an extension. */
  readonly schema: string | null;
  /** Its name; for an extension, the name of the member that was asked for. */
  readonly name: string;
  /** Its key in a description. */
  readonly key: string;
  /** The statement that makes an empty copy. */
  readonly sql: string;
}

/** Finds the objects that an error's message may name. It only reads the catalog. */
export async function objectsNamedIn(
  live: DriverConnection,
  message: string,
): Promise<OutsideObject[]> {
  const quoted = Array.from(message.matchAll(/"([^"]+)"/g), ([, name]) => name!);
  const called = Array.from(message.matchAll(/(\S+)\(/g), ([, name]) => name!);
  const cited = [...quoted, ...called];
  // Some messages, and some languages, put no quotes around the name.
  const words = cited.length > 0 ? cited : message.split(/[\s«»]+/);
  const names = new Set(words.flatMap((word) => [word, ...word.replace(/\[\]$/, "").split(".")]));

  const rows = await read(live, OBJECTS, JSON.stringify([...names]));
  return (rows as [number, string | null, string, string, string][])
    .map(([, schema, name, key, sql]) => ({ schema, name, key, sql }));
}
