/** The read-only lists of the console's Catalog tab. */
import type { CatalogList } from "../../console/database_view.ts";

/** The condition that a row of `pg_namespace` is a schema of the user's. */
export const IS_USER_SCHEMA = "nspname !~ '^(pg_|information_schema$)'";

/** The condition that a row of `pg_proc` is a function or procedure with a source text of the user's. */
export const IS_USER_FUNCTION =
  `pronamespace = ANY (ARRAY(SELECT oid FROM pg_namespace WHERE ${IS_USER_SCHEMA})) AND prokind IN ('f', 'p')
  AND prolang = ANY (ARRAY(SELECT oid FROM pg_language WHERE lanname NOT IN ('internal', 'c')))`;

export const CATALOG: readonly CatalogList[] = [
  {
    title: "Functions",
    from: `pg_proc p WHERE ${IS_USER_FUNCTION}`,
    objectColumn: "Function",
    columns: {
      "Function": "p.oid::regprocedure::text",
      "Returns": "coalesce(pg_get_function_result(p.oid), '(procedure)')",
      "Language": "(SELECT lanname FROM pg_language WHERE oid = prolang)",
      "Volatility":
        "CASE provolatile WHEN 'i' THEN 'immutable' WHEN 's' THEN 'stable' ELSE 'volatile' END",
      "Security": "CASE WHEN prosecdef THEN 'definer' ELSE 'invoker' END",
      "Owner": "pg_get_userbyid(proowner)",
    },
  },
  {
    title: "Roles",
    from: "pg_roles r WHERE rolname !~ '^pg_'",
    columns: {
      "Role": "rolname",
      "Login": "rolcanlogin",
      "Superuser": "rolsuper",
      "Member of": `array_to_string(ARRAY(SELECT DISTINCT pg_get_userbyid(roleid)
        FROM pg_auth_members WHERE member = r.oid ORDER BY 1), ', ')`,
      "Create DB": "rolcreatedb",
      "Create role": "rolcreaterole",
      "Bypass RLS": "rolbypassrls",
      "Replication": "rolreplication",
      "Connections": "nullif(rolconnlimit, -1)",
      "Valid until": "rolvaliduntil",
    },
  },
  {
    title: "Policies",
    // A table with row security and no policy hides all rows, so it is listed too.
    from: `pg_class c JOIN pg_namespace n ON n.oid = relnamespace
      LEFT JOIN pg_policies ON schemaname = nspname AND tablename = relname
      WHERE relrowsecurity OR policyname IS NOT NULL`,
    objectColumn: "Table",
    columns: {
      "Table": "c.oid::regclass::text",
      "Policy": "policyname",
      "Row security": `CASE WHEN NOT relrowsecurity THEN 'disabled'
        WHEN relforcerowsecurity THEN 'forced' ELSE 'enabled' END`,
      "Command": "cmd",
      "Roles": "array_to_string(roles, ', ')",
      "Kind": "lower(permissive)",
      "Using": "qual",
      "With check": "with_check",
    },
  },
];
