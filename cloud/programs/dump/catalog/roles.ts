/** Roles, with their settings and memberships. */
import { quoteText } from "../../../../orm/internal.ts";
import { banner, joined, setClause, statements } from "../sql_text.ts";
import { FIRST_USER_OID, type Source } from "./source.ts";

/** The attributes by their columns. */
const ATTRIBUTES = {
  rolsuper: "SUPERUSER",
  rolinherit: "INHERIT",
  rolcreaterole: "CREATEROLE",
  rolcreatedb: "CREATEDB",
  rolcanlogin: "LOGIN",
  rolreplication: "REPLICATION",
  rolbypassrls: "BYPASSRLS",
};

export interface Role extends Record<keyof typeof ATTRIBUTES, boolean> {
  readonly name: string;
  readonly rolconnlimit: number;
  readonly rolpassword: string | null;
  readonly validUntil: string | null;
  readonly comment: string | null;
}

interface Membership {
  readonly role: string;
  readonly memberName: string;
  readonly grantorName: string | null;
  /** Whether it is from the first superuser, who needs no option to grant it. */
  readonly isFromFirst: boolean;
  readonly admin_option: boolean;
  /** Versions before 16 lack these. */
  readonly inherit_option?: boolean;
  readonly set_option?: boolean;
}

/** Returns the roles that are not predefined. Only a superuser may read their passwords. */
export function readRoles(source: Source, hasPasswords: boolean): Promise<Role[]> {
  return source.select<Role>(
    `SELECT rolname AS name, ${Object.keys(ATTRIBUTES).join(", ")}, rolconnlimit,
        ${hasPasswords ? "rolpassword" : "NULL AS rolpassword"},
        rolvaliduntil::text AS "validUntil", shobj_description(oid, 'pg_authid') AS comment
      FROM ${hasPasswords ? "pg_authid" : "pg_roles"} WHERE rolname !~ '^pg_' ORDER BY rolname`,
  );
}

function roleStatements(source: Source, role: Role, hasComments: boolean): string {
  const { rolconnlimit, rolpassword, validUntil, comment } = role;
  const subject = `ROLE ${source.quote(role.name)}`;
  const attributes = joined(" ", [
    ...Object.entries(ATTRIBUTES)
      .map(([column, name]) => role[column as keyof typeof ATTRIBUTES] ? name : `NO${name}`),
    rolconnlimit !== -1 && `CONNECTION LIMIT ${rolconnlimit}`,
    rolpassword && `PASSWORD ${quoteText(rolpassword)}`,
    validUntil && `VALID UNTIL ${quoteText(validUntil)}`,
  ]);

  return statements(
    `CREATE ${subject}`,
    `ALTER ${subject} WITH ${attributes}`,
    hasComments && comment && `COMMENT ON ${subject} IS ${quoteText(comment)}`,
  );
}

async function readSettings(source: Source): Promise<string> {
  const rows = await source.select<{ role: string | null; list: string[] }>(
    `SELECT rolname AS role, setconfig AS list
      FROM pg_db_role_setting LEFT JOIN pg_roles r ON r.oid = setrole
      WHERE setdatabase = 0 ORDER BY rolname`,
  );
  return statements(...rows.flatMap(({ role, list }) => {
    const subject = role === null ? "ALL" : source.quote(role);
    return list.map((setting) => `ALTER ROLE ${subject} ${setClause(setting, source.quote)}`);
  }));
}

/** Puts each membership after the one that lets its grantor grant it. */
function inOrderOfGranting(memberships: readonly Membership[]): Membership[] {
  const ordered = new Set(memberships.filter(({ isFromFirst }) => isFromFirst));
  for (const { role, memberName, admin_option } of ordered) {
    if (!admin_option) continue;
    for (const next of memberships) {
      if (next.role === role && next.grantorName === memberName) ordered.add(next);
    }
  }
  return [...new Set([...ordered, ...memberships])];
}

async function readMemberships(source: Source): Promise<string> {
  const rows = await source.select<Membership>(
    `SELECT o.*, r.rolname AS role, m.rolname AS "memberName", g.rolname AS "grantorName",
        o.grantor < ${FIRST_USER_OID} AS "isFromFirst"
      FROM pg_auth_members o
        JOIN pg_roles r ON r.oid = o.roleid
        JOIN pg_roles m ON m.oid = o.member
        LEFT JOIN pg_roles g ON g.oid = o.grantor
      WHERE r.rolname !~ '^pg_' OR m.rolname !~ '^pg_' ORDER BY r.rolname, m.rolname, g.rolname`,
  );
  return statements(
    ...inOrderOfGranting(rows).map((row) => {
      const options = joined(", ", [
        row.admin_option && "ADMIN OPTION",
        row.inherit_option !== undefined && `INHERIT ${row.inherit_option ? "TRUE" : "FALSE"}`,
        row.set_option === false && "SET FALSE",
      ]);
      return joined(" ", [
        `GRANT ${source.quote(row.role)} TO ${source.quote(row.memberName)}`,
        options && `WITH ${options}`,
        row.grantorName && `GRANTED BY ${source.quote(row.grantorName)}`,
      ]);
    }),
  );
}

/** Returns the part of a script that creates the roles. */
export async function roleScript(
  source: Source,
  roles: readonly Role[],
  hasComments: boolean,
): Promise<string> {
  const parts = {
    "Roles": roles.map((role) => roleStatements(source, role, hasComments)).join(""),
    "User Configurations": await readSettings(source),
    "Role memberships": await readMemberships(source),
  };
  return Object.entries(parts).map(([title, sql]) => sql && `${banner(title)}${sql}\n`).join("");
}
