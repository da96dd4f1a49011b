/** The entries of the database itself, and those that set up a session. */
import { quoteText } from "../../../../orm/internal.ts";
import type { Entry } from "../archive.ts";
import { joined, setClause, statements } from "../sql_text.ts";
import { CATALOG, type Named } from "./objects.ts";
import { privilegeStatements } from "./privileges.ts";
import { tablespaceName } from "./relations.ts";
import { PROVIDERS } from "./schemas.ts";
import type { Source } from "./source.ts";

/** The columns of `pg_database`. Those of a locale have changed between versions. */
interface DatabaseRow extends Named {
  owner: string;
  encodingName: string;
  tablespace: string;
  comment: string | null;
  datcollate: string;
  datctype: string;
  datlocprovider: string;
  daticulocale?: string | null;
  datlocale?: string | null;
  daticurules?: string | null;
  datistemplate: boolean;
  datconnlimit: number;
}

/** An entry before it has its place in a dump. */
export type Draft = Pick<Entry, "type" | "name" | "section" | "create"> & Partial<Entry>;

export const SESSION_DRAFTS: readonly Draft[] = Object.entries({
  ENCODING: "SET client_encoding = 'UTF8'",
  STDSTRINGS: "SET standard_conforming_strings = 'on'",
  SEARCHPATH: "SELECT pg_catalog.set_config('search_path', '', false)",
}).map(([type, sql]) => ({ type, name: type, section: "pre-data", create: statements(sql) }));

function creationOptions(source: Source, row: DatabaseRow): string {
  const { datcollate, datctype, daticurules, tablespace } = row;
  const provider = PROVIDERS[row.datlocprovider]!;
  const locale = row.datlocale ?? row.daticulocale;
  return joined(" ", [
    `TEMPLATE = template0 ENCODING = ${quoteText(row.encodingName)} LOCALE_PROVIDER = ${provider}`,
    datcollate === datctype
      ? `LOCALE = ${quoteText(datcollate)}`
      : `LC_COLLATE = ${quoteText(datcollate)} LC_CTYPE = ${quoteText(datctype)}`,
    locale && `${provider.toUpperCase()}_LOCALE = ${quoteText(locale)}`,
    daticurules && `ICU_RULES = ${quoteText(daticurules)}`,
    tablespace && tablespace !== "pg_default" && `TABLESPACE = ${source.quote(tablespace)}`,
  ]);
}

async function readProperties(source: Source, row: DatabaseRow): Promise<string> {
  const settings = await source.select<{ role: string | null; list: string[] }>(
    `SELECT rolname AS role, setconfig AS list
      FROM pg_db_role_setting LEFT JOIN pg_roles r ON r.oid = setrole
      WHERE setdatabase = ${row.oid} ORDER BY rolname NULLS FIRST`,
  );
  const database = `DATABASE ${source.qualify(row)}`;
  const changes = settings.flatMap(({ role, list }) => {
    const subject = role === null ? database : `ROLE ${source.quote(role)} IN ${database}`;
    return list.map((setting) => `ALTER ${subject} ${setClause(setting, source.quote)}`);
  });
  return statements(
    row.datconnlimit !== -1 && `ALTER ${database} CONNECTION LIMIT = ${row.datconnlimit}`,
    row.datistemplate && `ALTER ${database} IS_TEMPLATE = true`,
    ...changes,
  );
}

/** The first is the database's own. */
export async function readDatabaseDrafts(source: Source): Promise<Draft[]> {
  const [row] = await source.select<DatabaseRow>(
    `SELECT o.*, datname AS name, pg_get_userbyid(datdba) AS owner, datacl AS acl,
        pg_encoding_to_char(encoding) AS "encodingName",
        ${tablespaceName("dattablespace")} AS tablespace,
        shobj_description(o.oid, 'pg_database') AS comment
      FROM pg_database o WHERE datname = current_database()`,
  ) as [DatabaseRow];
  const { oid, name, owner, comment, acl = null } = row;
  const sql = `DATABASE ${source.qualify(row)}`;

  const drafts: Draft[] = [{
    type: "DATABASE",
    name,
    section: "pre-data",
    catalog: String(CATALOG.database),
    oid,
    create: statements(`CREATE ${sql} WITH ${creationOptions(source, row)}`),
    drop: statements(`DROP ${sql}`),
  }, {
    type: "COMMENT",
    name: sql,
    section: "none",
    create: statements(comment && `COMMENT ON ${sql} IS ${quoteText(comment)}`),
  }, {
    type: "ACL",
    name: sql,
    section: "none",
    create: privilegeStatements(source, { kind: "DATABASE", sql, owner, acl }),
  }, {
    type: "DATABASE PROPERTIES",
    name,
    section: "pre-data",
    create: await readProperties(source, row),
    // A template cannot be dropped.
    drop: row.datistemplate
      ? statements(
        `UPDATE pg_catalog.pg_database SET datistemplate = false WHERE datname = ${
          quoteText(name)
        }`,
      )
      : undefined,
  }];
  return drafts.filter(({ create }) => create !== "").map((draft) => ({ ...draft, owner }));
}
