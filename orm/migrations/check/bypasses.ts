/**
 * Finds the ways around row-level security in the catalog: a view that reads a guarded table with its
 * owner's rights, a materialized view, which has the same rows for everyone, or a partition, child or
 * parent that a role owns, or may use without row-level security of its own.
 *
 * @module
 */
import { tableKey } from "../text/guard_records.ts";
import { guardLoss } from "../text/losses.ts";
import { read } from "../schema_diff.ts";
import type { DriverConnection } from "../../driver.ts";

const VIEW_REMEDY = "Revoke the view's grants, or give it security_invoker = true, in this " +
  "migration or a later one. A materialized view can only be revoked";
const TABLE_REMEDY = "Revoke the grants on the partition, child or parent, or enable row-level " +
  "security on it too, in this migration or a later one";
const OWNER_REMEDY = "Give it the same owner as the guarded table, or enable and force row-level " +
  "security on a partition, child or parent, in this migration or a later one";

const HAS_GUARDS = "SELECT 1 FROM pg_class WHERE relrowsecurity LIMIT 1";

/** Whether a role is exempt from all policies. */
const isUnlimited = (role: string) =>
  `EXISTS (SELECT 1 FROM pg_roles WHERE oid = ${role} AND (rolsuper OR rolbypassrls))`;

/**
 * The privileges on some relations and their columns, for each role besides the owner to which
 * policies apply. Role 0 is `PUBLIC`, and column 0 is the whole relation.
 */
const GRANTS = `SELECT v.oid::text, r.oid::text, r.name, r.oid <> grantee, privilege_type,
    c.number::text, c.name
  FROM pg_class v
  CROSS JOIN LATERAL (SELECT 0 AS number, '' AS name, v.relacl AS acl UNION ALL
    SELECT attnum, attname::text, attacl FROM pg_attribute
    WHERE attrelid = v.oid AND NOT attisdropped) c
  CROSS JOIN LATERAL aclexplode(c.acl) p
  JOIN (SELECT oid, rolname::text AS name FROM pg_roles WHERE NOT (rolsuper OR rolbypassrls)
    UNION ALL SELECT 0::oid, 'public') r ON CASE WHEN r.oid = 0 OR grantee = 0
      THEN r.oid = grantee ELSE pg_has_role(r.oid, grantee, 'USAGE') END
  WHERE v.oid = ANY (string_to_array($1, ',')::oid[]) AND v.relowner NOT IN (grantee, r.oid)
    AND (v.relkind <> 'm' OR privilege_type = 'SELECT')
  ORDER BY 3, 5, 7`;

/**
 * The tables that share rows with a guarded one, as its partitions, children or parents at any depth.
 * A query gets only the policies of the table that it names.
 */
const RELATIVES = `below (id, guard) AS (
    SELECT oid, oid FROM pg_class WHERE relrowsecurity
    UNION SELECT inhrelid, guard FROM below JOIN pg_inherits ON inhparent = id
  ), above (id, guard) AS (
    SELECT oid, oid FROM pg_class WHERE relrowsecurity
    UNION SELECT inhparent, guard FROM above JOIN pg_inherits ON inhrelid = id
  ), relatives AS (
    SELECT id, min(relname::text) AS guarded
    FROM (SELECT * FROM below UNION SELECT * FROM above) related
    JOIN pg_class g ON g.oid = guard GROUP BY id
  )`;

/** A row for each view and each guarded table or other view that it reads. It takes no locks. */
const SOURCES = `WITH RECURSIVE ${RELATIVES}
  SELECT DISTINCT v.oid::text, nspname::text, v.relname::text, v.relkind = 'm',
    coalesce(v.reloptions::text, ''),
    s.oid::text, CASE WHEN s.relrowsecurity THEN s.relname::text ELSE guarded END,
    NOT s.relrowsecurity OR ${isUnlimited("v.relowner")}
      OR NOT s.relforcerowsecurity AND pg_has_role(v.relowner, s.relowner, 'USAGE')
  FROM pg_class v
  JOIN pg_namespace n ON n.oid = v.relnamespace
  JOIN pg_rewrite r ON r.ev_class = v.oid AND r.ev_type = '1'
  JOIN pg_depend d ON d.classid = 'pg_rewrite'::regclass AND d.objid = r.oid
    AND d.refclassid = 'pg_class'::regclass AND d.refobjid <> v.oid
  JOIN pg_class s ON s.oid = d.refobjid
  LEFT JOIN relatives ON relatives.id = s.oid
  WHERE nspname NOT IN ('pg_catalog', 'information_schema')
    AND (guarded IS NOT NULL OR s.relkind IN ('v', 'm'))
  ORDER BY 2, 3, 8`;

/** The relatives of guarded tables that have no row-level security of their own. */
const OPEN_RELATIVES = `WITH RECURSIVE ${RELATIVES}
  SELECT v.oid::text, nspname::text, v.relname::text, guarded
  FROM relatives
  JOIN pg_class v ON v.oid = relatives.id
  JOIN pg_namespace n ON n.oid = v.relnamespace
  WHERE NOT v.relrowsecurity
  ORDER BY 2, 3`;

/**
 * The roles with an owner's rights on a relation that shows a guarded table's rows, but not on that
 * table. A parent with policies answers for its children's rows, and a plain view shows its owner
 * nothing new, though the members of an exempt owner gain by it.
 */
const OWNERS = `WITH RECURSIVE ${RELATIVES}, showing (id, guard) AS (
    SELECT * FROM below
    UNION SELECT id, guard FROM above JOIN pg_class v ON v.oid = id WHERE NOT relrowsecurity
      OR id NOT IN (SELECT polrelid FROM pg_policy) AND guard IN (SELECT polrelid FROM pg_policy)
    UNION SELECT ev_class, guard FROM showing
    JOIN pg_depend d ON refclassid = 'pg_class'::regclass AND refobjid = id
    JOIN pg_rewrite r ON classid = 'pg_rewrite'::regclass AND r.oid = objid AND ev_type = '1'
  )
  SELECT v.oid::text, nspname::text, v.relname::text, min(g.relname::text),
    r.oid::text, rolname::text, r.oid <> v.relowner
  FROM showing
  JOIN pg_class v ON v.oid = id AND NOT (v.relrowsecurity AND v.relforcerowsecurity)
  JOIN pg_class g ON g.oid = guard AND g.relowner <> v.relowner
  JOIN pg_namespace n ON n.oid = v.relnamespace
  JOIN pg_roles r ON NOT (rolsuper OR rolbypassrls) AND pg_has_role(r.oid, v.relowner, 'USAGE')
    AND NOT pg_has_role(r.oid, g.relowner, 'USAGE')
  WHERE v.relkind <> 'v' OR ${isUnlimited("v.relowner")}
    AND coalesce(v.reloptions::text, '') NOT LIKE '%security_invoker%'
  GROUP BY 1, 2, 3, 5, 6, 7 ORDER BY 2, 3, 6`;

type RelativeRow = [id: string, schema: string, name: string, guardedTable: string];

type OwnerRow = [...RelativeRow, roleId: string, role: string, isInherited: unknown];

type SourceRow = [
  id: string,
  schema: string,
  name: string,
  isMaterialized: unknown,
  options: string,
  sourceId: string,
  guardedTable: string | null,
  isOwnerExempt: unknown,
];

type GrantRow = [
  id: string,
  roleId: string,
  role: string,
  isInherited: unknown,
  privilege: string,
  columnId: string,
  column: string,
];

/** A view or a table that shows the rows which a table's policies hide. */
interface OpenRelation {
  readonly id: string;
  readonly schema: string;
  readonly name: string;
  readonly table: string;
  readonly remedy: string;
}

/** One role's privilege on such a relation. */
export interface Bypass extends OpenRelation {
  readonly roleId: string;
  readonly role: string;
  /** Whether the role has it as a member of another. */
  readonly isInherited: boolean;
  /** `ALL` for an owner's rights. */
  readonly privilege: string;
  readonly columnId: string;
  /** Empty for the whole relation. */
  readonly column: string;
}

const ALL = { privilege: "ALL" };
/** Stands for all columns. */
export const WHOLE = { columnId: "0", column: "" };

/** Whether a `REVOKE` on the relation ends a bypass. */
export const isRevocable = (bypass: Bypass): boolean =>
  !bypass.isInherited && bypass.privilege !== ALL.privilege;
const isInvoker = (options: string) => /security_invoker=(?:t|on|y|1)/i.test(options);

/** Finds the guarded table that each view bypasses, also through other views. */
function bypassedTables(rows: readonly SourceRow[]): Map<string, string> {
  const reached = new Map<string, string>();
  const bypassed = new Map<string, string>();
  for (let count = -1; count < reached.size + bypassed.size;) {
    count = reached.size + bypassed.size;
    for (const [id, , , isMaterialized, options, sourceId, guarded, isOwnerExempt] of rows) {
      const table = guarded ?? reached.get(sourceId);
      if (table === undefined) continue;
      reached.set(id, table);

      const isOpen = guarded === null ? bypassed.has(sourceId) : isOwnerExempt;
      if (isMaterialized || (isOpen && !isInvoker(options))) bypassed.set(id, table);
    }
  }
  return bypassed;
}

async function findOpenRelations(connection: DriverConnection): Promise<Map<string, OpenRelation>> {
  const rows = await read(connection, SOURCES) as SourceRow[];
  const tables = bypassedTables(rows);
  const relations = new Map<string, OpenRelation>();
  for (const [id, schema, name, , options] of rows) {
    const table = tables.get(id);
    // A view that turns the option off is meant to cross tenants.
    if (table === undefined || options.includes("security_invoker")) continue;
    relations.set(id, { id, schema, name, table, remedy: VIEW_REMEDY });
  }

  for (const [id, schema, name, table] of await read(connection, OPEN_RELATIVES) as RelativeRow[]) {
    relations.set(id, { id, schema, name, table, remedy: TABLE_REMEDY });
  }
  return relations;
}

/** Finds the bypasses of a database. */
export async function findBypasses(connection: DriverConnection): Promise<Bypass[]> {
  if ((await read(connection, HAS_GUARDS)).length === 0) return [];

  const bypasses: Bypass[] = [];
  const relations = await findOpenRelations(connection);
  const grants = await read(connection, GRANTS, [...relations.keys()].join()) as GrantRow[];
  for (const [id, roleId, role, isInherited, privilege, columnId, column] of grants) {
    const holder = { roleId, role, isInherited: Boolean(isInherited) };
    bypasses.push({ ...relations.get(id)!, ...holder, privilege, columnId, column });
  }

  const owners = await read(connection, OWNERS) as OwnerRow[];
  for (const [id, schema, name, table, roleId, role, isInherited] of owners) {
    const holder = { roleId, role, isInherited: Boolean(isInherited) };
    bypasses.push({ id, schema, name, table, remedy: OWNER_REMEDY, ...holder, ...ALL, ...WHOLE });
  }
  return bypasses;
}

/** Identifies a bypass within its database. */
export const keyOf = ({ id, columnId, roleId, privilege }: Bypass): string =>
  [id, columnId, roleId, privilege].join();

/** The bypasses that allow more than the known ones do. */
export function beyond(known: readonly Bypass[], present: readonly Bypass[]): Bypass[] {
  // A view keeps its OID when it is renamed, and its name when it is created again.
  const keysOf = (bypass: Bypass) => {
    const { schema, name, column, roleId, privilege } = bypass;
    return [keyOf(bypass), JSON.stringify([schema, name, column, roleId, privilege])];
  };
  const keys = new Set(known.flatMap(keysOf));
  return present.filter((bypass) =>
    ![bypass, { ...bypass, ...WHOLE }, { ...bypass, ...WHOLE, ...ALL }]
      .flatMap((wider) => [...keysOf(wider), ...keysOf({ ...wider, roleId: "0" })])
      .some((key) => keys.has(key))
  );
}

/** Whether a bypass is one of the views that their models let cross tenants. */
export function isDeclared({ schema, name }: Bypass, declared: readonly string[]): boolean {
  return declared.includes(name) || declared.includes(`${schema}.${name}`);
}

/** Names a bypass as a loss. */
export function lossOf({ schema, name, table }: Bypass): string {
  return guardLoss(tableKey(name, schema), `bypasses the policies of ${table}`);
}
