/** Reads and restores the owner and the privileges of a view, or the privileges of a column. */
import type { Address } from "./_live_objects.ts";
import { read } from "../schema_diff.ts";
import { quote } from "../../sql_text/sql_tokens.ts";
import type { DriverConnection } from "../../driver.ts";

/** One privilege. The roles are SQL. */
interface Grant {
  readonly grantor: string;
  readonly grantee: string;
  readonly privilege: string;
  readonly isGrantable: boolean;
}

/** Who owns an object, and who may use it. */
export interface Privileges {
  readonly owner: string;
  readonly grants: readonly Grant[];
}

const GRANTS = `SELECT relowner::regrole::text, (
    SELECT coalesce(json_agg(json_build_object('grantor', grantor::regrole::text,
      'grantee', coalesce(nullif(grantee, 0)::regrole::text, 'PUBLIC'),
      'privilege', privilege_type, 'isGrantable', is_grantable)), '[]')
    FROM aclexplode(CASE $2::text WHEN '' THEN coalesce(relacl, acldefault('r', relowner))
      ELSE (SELECT attacl FROM pg_attribute WHERE attrelid = c.oid AND attname = $2::text) END)
  )::text FROM pg_class c WHERE c.oid = to_regclass($1)`;

/** Reads the privileges of a view or a column that exists. */
export async function readPrivileges(
  connection: DriverConnection,
  { relation, name }: Address,
): Promise<Privileges> {
  const [[owner, grants]] = await read(connection, GRANTS, relation, name) as [[string, string]];
  return { owner, grants: JSON.parse(grants) };
}

const lackedBy = (present: readonly Grant[], wanted: readonly Grant[]) =>
  wanted.filter((grant) =>
    !present.some((other) => JSON.stringify(other) === JSON.stringify(grant))
  );

/** Runs a statement as another role. The catalog records that role as the grantor. */
async function runAs(connection: DriverConnection, role: string, sql: string): Promise<void> {
  const [[previous]] = await read(connection, "SELECT current_setting('role')") as [[string]];
  await connection.script(`SET LOCAL ROLE ${role}; ${sql}`);
  await read(connection, "SELECT set_config('role', $1, true)", previous);
}

/** Gives a view or a column, which has been created again, the privileges that it had. */
export async function restorePrivileges(
  connection: DriverConnection,
  address: Address,
  { owner, grants }: Privileges,
): Promise<void> {
  const { kind, relation, name } = address;
  let present = await readPrivileges(connection, address);
  if (kind === "view" && present.owner !== owner) {
    await connection.script(`ALTER TABLE ${relation} OWNER TO ${owner}`);
    present = await readPrivileges(connection, address);
  }

  // Default privileges must not open a view that was closed.
  for (const { privilege, grantee } of kind === "view" ? lackedBy(grants, present.grants) : []) {
    await connection.script(`REVOKE ${privilege} ON ${relation} FROM ${grantee} CASCADE`);
  }

  // A role can pass on only what it has been given.
  const isPassedOn = ({ grantor }: Grant) => Number(grantor !== owner);
  const missing = lackedBy(present.grants, grants).sort((a, b) => isPassedOn(a) - isPassedOn(b));
  const column = kind === "view" ? "" : ` (${quote(name)})`;
  for (const { grantor, grantee, privilege, isGrantable } of missing) {
    const option = isGrantable ? " WITH GRANT OPTION" : "";
    const sql = `GRANT ${privilege}${column} ON ${relation} TO ${grantee}${option}`;
    await (grantor === owner ? connection.script(sql) : runAs(connection, grantor, sql));
  }
}
