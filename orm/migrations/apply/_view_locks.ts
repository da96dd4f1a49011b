/**
 * A query locks a view before the tables that it reads. A step that locked a table and then dropped
 * its view would deadlock with that query, so it takes the views' locks first, in the same order.
 *
 * @module
 */
import type { Recreations } from "./recreations.ts";
import { read } from "../schema_diff.ts";
import type { DriverConnection } from "../../driver.ts";

/** Ends the search, since `CREATE OR REPLACE` can make views read each other. */
const MAX_DEPTH = 100;

/**
 * A statement for each view that reads one of the relations in `$1`, outermost first. It changes
 * nothing, but locks that view alone, whereas `LOCK TABLE` would go on to the view's tables.
 */
const LOCKS = `WITH RECURSIVE readers (relation, depth) AS (
    SELECT to_regclass(name)::oid, 0 FROM json_array_elements_text($1::text::json) name
    UNION SELECT ev_class, depth + 1 FROM readers
    JOIN pg_depend ON refclassid = 'pg_class'::regclass AND refobjid = relation
    JOIN pg_rewrite r ON classid = 'pg_rewrite'::regclass AND r.oid = objid
    WHERE rulename = '_RETURN' AND ev_class <> relation AND depth < ${MAX_DEPTH}
  )
  SELECT 'ALTER VIEW ' || c.oid::regclass::text || ' OWNER TO ' || relowner::regrole::text
  FROM (SELECT relation, max(depth) AS depth FROM readers GROUP BY relation) deepest
  JOIN pg_class c ON c.oid = relation
  WHERE relkind = 'v' AND relpersistence <> 't' AND pg_has_role(relowner, 'USAGE')
    AND has_schema_privilege(relnamespace, 'USAGE')
  ORDER BY depth DESC, c.oid`;

/** Locks the views that a step may drop, until its transaction ends. */
export async function lockViews(
  connection: DriverConnection,
  { objects, retyped }: Recreations,
): Promise<void> {
  const columns = [...retyped.values()].flat();
  const addresses = [...objects.map(({ oldAddress }) => oldAddress), ...columns];
  const relations = JSON.stringify(addresses.map(({ relation }) => relation));
  const statements = (await read(connection, LOCKS, relations)).flat();
  if (statements.length > 0) await connection.script(statements.join("; "));
}
