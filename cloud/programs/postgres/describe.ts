/** `\l` and the `\d` commands that list objects. Their columns are those of the server's own psql. */
import { PostgresError } from "../../../orm/postgres/mod.ts";
import { Failure, Unsupported } from "../errors.ts";
import { describeRelations, KINDS } from "./describe_relation.ts";
import { formatMessage } from "./messages.ts";
import { conditionOf } from "./name_pattern.ts";
import type { Session } from "./session.ts";

/** The kinds of relations for each letter, and their name in a title. */
const RELATION_LETTERS: Readonly<Record<string, readonly [kinds: string, plural: string]>> = {
  t: ["'r', 'p'", "tables"],
  v: ["'v'", "views"],
  m: ["'m'", "materialized views"],
  i: ["'i', 'I'", "indexes"],
  s: ["'S'", "sequences"],
  E: ["'f'", "foreign tables"],
};

interface Request {
  readonly version: number;
  readonly pattern: string | undefined;
  readonly isVerbose: boolean;
  readonly hasSystem: boolean;
}

interface Listing {
  readonly title: string;
  /** The expression for each heading. A column with `false` is left out. */
  readonly columns: Readonly<Record<string, string | false>>;
  /** The query from `FROM` on. */
  readonly from: string;
  readonly hasFooter?: boolean;
  /** What to say instead of printing an empty table. */
  readonly ifEmpty?: string;
}

const privileges = (column: string) => `array_to_string(${column}, E'\\n')`;

function userSchemas({ hasSystem }: Request): string {
  return hasSystem ? "true" : "n.nspname NOT IN ('pg_catalog', 'information_schema', 'pg_toast')";
}

function databases({ version, pattern, isVerbose }: Request): Listing {
  const provider =
    "CASE datlocprovider WHEN 'b' THEN 'builtin' WHEN 'c' THEN 'libc' ELSE 'icu' END";
  const locale = { Collate: "datcollate", Ctype: "datctype" };
  return {
    title: "List of databases",
    columns: {
      Name: "datname",
      Owner: "pg_get_userbyid(datdba)",
      Encoding: "pg_encoding_to_char(encoding)",
      ...version >= 16 && { "Locale Provider": provider },
      ...locale,
      ...version >= 17 ? { Locale: "NULL" } : version >= 15 && { "ICU Locale": "NULL" },
      ...version === 15 && { "Locale Provider": provider },
      "ICU Rules": version >= 16 && "NULL",
      "Access privileges": privileges("datacl"),
      Size: isVerbose && "pg_size_pretty(pg_database_size(datname))",
      Tablespace: isVerbose && "'pg_default'",
      Description: isVerbose && "shobj_description(oid, 'pg_database')",
    },
    from: `pg_database WHERE ${conditionOf(pattern, "datname")} ORDER BY 1`,
  };
}

function relations(request: Request, letters: string): Listing {
  const { version, pattern, isVerbose } = request;
  const chosen = [...letters].map((letter) => RELATION_LETTERS[letter]!);
  const plural = version >= 18 && chosen.length === 1 ? chosen[0]![1] : "relations";
  const missing = pattern === undefined
    ? plural
    : `${version >= 18 ? plural : "relation"} named "${pattern}"`;
  const types = Object.entries(KINDS).map(([kind, name]) =>
    `WHEN '${kind}' THEN '${name.toLowerCase()}'`
  );
  return {
    title: `List of ${plural}`,
    ifEmpty: `Did not find any ${missing}.`,
    columns: {
      Schema: "n.nspname",
      Name: "c.relname",
      Type: `CASE c.relkind ${types.join(" ")} END`,
      Owner: "pg_get_userbyid(c.relowner)",
      Table: letters.includes("i") &&
        "(SELECT t.relname FROM pg_index i JOIN pg_class t ON t.oid = i.indrelid WHERE i.indexrelid = c.oid)",
      Persistence: isVerbose &&
        "CASE c.relpersistence WHEN 'p' THEN 'permanent' WHEN 't' THEN 'temporary' ELSE 'unlogged' END",
      "Access method": isVerbose && /[tmi]/.test(letters) &&
        "(SELECT amname FROM pg_am WHERE oid = c.relam)",
      Size: isVerbose && "pg_size_pretty(pg_table_size(c.oid))",
      Description: isVerbose && "obj_description(c.oid, 'pg_class')",
    },
    from: `pg_class c JOIN pg_namespace n ON n.oid = c.relnamespace
      WHERE c.relkind IN (${chosen.map(([kinds]) => kinds)}) AND ${userSchemas(request)}
      AND ${conditionOf(pattern, "c.relname", "pg_table_is_visible(c.oid)")} ORDER BY 1, 2`,
  };
}

function roles({ version, pattern, isVerbose, hasSystem }: Request): Listing {
  const flags = Object.entries({
    Superuser: "rolsuper",
    "No inheritance": "NOT rolinherit",
    "Create role": "rolcreaterole",
    "Create DB": "rolcreatedb",
    "Cannot login": "NOT rolcanlogin",
    Replication: "rolreplication",
    "Bypass RLS": "rolbypassrls",
  }).map(([text, condition]) => `CASE WHEN ${condition} THEN '${text}' END`);
  return {
    title: "List of roles",
    hasFooter: false,
    columns: {
      "Role name": "rolname",
      Attributes: `concat_ws(E'\\n', nullif(concat_ws(', ', ${flags}), ''),
        CASE WHEN rolconnlimit = 0 THEN 'No connections' WHEN rolconnlimit = 1 THEN '1 connection'
          WHEN rolconnlimit > 1 THEN rolconnlimit || ' connections' END,
        'Password valid until ' || rolvaliduntil)`,
      "Member of": version < 16 &&
        "ARRAY(SELECT g.rolname FROM pg_auth_members m JOIN pg_roles g ON g.oid = m.roleid WHERE m.member = r.oid)",
      Description: isVerbose && "shobj_description(r.oid, 'pg_authid')",
    },
    from: `pg_roles r WHERE (${hasSystem} OR rolname !~ '^pg_') AND ${
      conditionOf(pattern, "rolname")
    } ORDER BY 1`,
  };
}

function schemas({ pattern, isVerbose, hasSystem }: Request): Listing {
  return {
    title: "List of schemas",
    columns: {
      Name: "nspname",
      Owner: "pg_get_userbyid(nspowner)",
      "Access privileges": isVerbose && privileges("nspacl"),
      Description: isVerbose && "obj_description(oid, 'pg_namespace')",
    },
    from:
      `pg_namespace WHERE (${hasSystem} OR nspname !~ '^pg_' AND nspname <> 'information_schema')
      AND ${conditionOf(pattern, "nspname")} ORDER BY 1`,
  };
}

function extensions({ version, pattern }: Request): Listing {
  return {
    title: "List of installed extensions",
    columns: {
      Name: "extname",
      Version: "extversion",
      "Default version": version >= 18 &&
        "(SELECT default_version FROM pg_available_extensions WHERE name = extname)",
      Schema: "n.nspname",
      Description: "obj_description(e.oid, 'pg_extension')",
    },
    from: `pg_extension e JOIN pg_namespace n ON n.oid = e.extnamespace
      WHERE ${conditionOf(pattern, "extname")} ORDER BY 1`,
  };
}

function functions(request: Request): Listing {
  return {
    title: "List of functions",
    columns: {
      Schema: "n.nspname",
      Name: "proname",
      "Result data type": "pg_get_function_result(p.oid)",
      "Argument data types": "pg_get_function_arguments(p.oid)",
      Type:
        "CASE prokind WHEN 'a' THEN 'agg' WHEN 'w' THEN 'window' WHEN 'p' THEN 'proc' ELSE 'func' END",
    },
    from: `pg_proc p JOIN pg_namespace n ON n.oid = p.pronamespace WHERE ${userSchemas(request)}
      AND ${
      conditionOf(request.pattern, "proname", "pg_function_is_visible(p.oid)")
    } ORDER BY 1, 2, 4`,
  };
}

function types(request: Request): Listing {
  const { pattern, isVerbose } = request;
  return {
    title: "List of data types",
    columns: {
      Schema: "n.nspname",
      Name: "format_type(t.oid, NULL)",
      "Internal name": isVerbose && "typname",
      Size: isVerbose &&
        "CASE WHEN typrelid <> 0 THEN 'tuple' WHEN typlen < 0 THEN 'var' ELSE typlen::text END",
      Elements: isVerbose &&
        "(SELECT string_agg(enumlabel, E'\\n' ORDER BY enumsortorder) FROM pg_enum WHERE enumtypid = t.oid)",
      Owner: isVerbose && "pg_get_userbyid(typowner)",
      "Access privileges": isVerbose && privileges("typacl"),
      Description: "obj_description(t.oid, 'pg_type')",
    },
    from: `pg_type t JOIN pg_namespace n ON n.oid = t.typnamespace
      WHERE ${userSchemas(request)} AND t.oid NOT IN (SELECT typarray FROM pg_type)
      AND typrelid NOT IN (SELECT oid FROM pg_class WHERE relkind <> 'c')
      AND ${conditionOf(pattern, "typname", "pg_type_is_visible(t.oid)")} ORDER BY 1, 2`,
  };
}

function listingOf(command: string, request: Request): Listing | undefined {
  if (/^d[tvmisE]*$/.test(command)) return relations(request, command.slice(1) || "tvmsE");
  if (request.isVerbose && /^d[fx]$/.test(command)) return undefined;
  const listings = {
    l: databases,
    list: databases,
    du: roles,
    dg: roles,
    dn: schemas,
    dx: extensions,
    df: functions,
    dT: types,
  };
  return new Map(Object.entries(listings)).get(command)?.(request);
}

async function list(
  session: Session,
  { title, columns, from, hasFooter, ifEmpty }: Listing,
): Promise<void> {
  const selected = Object.entries(columns).filter(([, sql]) => sql).map(([name, sql]) =>
    `${sql} AS "${name}"`
  );
  const result = await session.connection.select(`SELECT ${selected} FROM ${from}`);
  if (result.rows.length === 0 && ifEmpty && !session.isOn("QUIET")) {
    return await session.report("harmless error", ifEmpty);
  }
  await session.print({
    columns: result.columns!,
    rows: result.rows,
    title,
    footers: hasFooter === false ? [] : undefined,
  });
}

/** Runs a command such as `dt+`, and returns whether it has succeeded. */
export async function describe(
  session: Session,
  name: string,
  pattern: string | undefined,
): Promise<boolean> {
  const command = name.replace(/[S+;]/g, "");
  const isVerbose = name.includes("+");
  const hasSystem = name.includes("S") || pattern !== undefined;
  try {
    if (command === "d" && pattern !== undefined) {
      if (await describeRelations(session, pattern, isVerbose)) return true;
      if (session.isOn("QUIET")) return false;
      throw new Failure(`Did not find any relation named "${pattern}".`);
    }
    const { version } = session.connection;
    const listing = listingOf(command, { version, pattern, isVerbose, hasSystem });
    if (listing === undefined) throw new Unsupported(`\\${name}`);
    await list(session, listing);
    return true;
  } catch (error) {
    if (!(error instanceof PostgresError)) throw error;
    await session.report("server error", formatMessage(error.fields));
    return false;
  }
}
