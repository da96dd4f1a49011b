// The OPTIONS of foreign-data wrappers, servers, user mappings and foreign tables.
import type { CatalogObject, Column, ForeignServer, Table } from "../catalog/objects.ts";
import { SqlError, unsupported } from "../sql_error.ts";
import type { ForeignAlteration, OptionChange } from "../syntax/server_objects.ts";
import { saveObject } from "./catalog_changes.ts";
import type { CommandContext } from "./context.ts";

type Options = Record<string, string>;
type Holder = "foreign-data wrapper" | "server" | "user mapping" | "table" | "column";

const TRANSFER_OPTIONS = ["updatable", "truncatable", "fetch_size", "batch_size", "async_capable"];

/** The options that `postgres_fdw` knows in PostgreSQL 15, in the order of its hint. */
const POSTGRES_FDW_OPTIONS: Record<Holder, string[]> = {
  "foreign-data wrapper": [],
  // deno-fmt-ignore
  server: [
    "service", "passfile", "channel_binding", "connect_timeout", "dbname", "host", "hostaddr", "port",
    "options", "application_name", "keepalives", "keepalives_idle", "keepalives_interval",
    "keepalives_count", "tcp_user_timeout", "sslmode", "sslcompression", "sslcert", "sslkey",
    "sslrootcert", "sslcrl", "sslcrldir", "sslsni", "requirepeer", "ssl_min_protocol_version",
    "ssl_max_protocol_version", "gssencmode", "krbsrvname", "gsslib", "target_session_attrs",
    "use_remote_estimate", "fdw_startup_cost", "fdw_tuple_cost", "extensions", ...TRANSFER_OPTIONS,
    "parallel_commit", "keep_connections",
  ],
  "user mapping": ["user", "password", "sslpassword", "password_required", "sslcert", "sslkey"],
  table: ["schema_name", "table_name", "use_remote_estimate", ...TRANSFER_OPTIONS],
  column: ["column_name"],
};

const LATER_OPTIONS: { name: string; since: number; of: Holder[] }[] = [
  { name: "analyze_sampling", since: 16, of: ["server", "table"] },
  { name: "parallel_abort", since: 16, of: ["server"] },
  { name: "sslcertmode", since: 16, of: ["server"] },
  { name: "require_auth", since: 16, of: ["server"] },
  { name: "load_balance_hosts", since: 16, of: ["server"] },
  { name: "gssdelegation", since: 16, of: ["server", "user mapping"] },
  { name: "sslnegotiation", since: 17, of: ["server"] },
  { name: "min_protocol_version", since: 18, of: ["server"] },
  { name: "max_protocol_version", since: 18, of: ["server"] },
  { name: "use_scram_passthrough", since: 18, of: ["server", "user mapping"] },
];

function checkFileColumn(options: Options): void {
  for (const [name, value] of Object.entries(options)) {
    if (name !== "force_not_null" && name !== "force_null") {
      throw new SqlError("HV00D", `invalid option "${name}"`, {
        hint: "The options here are force_not_null and force_null.",
      });
    }
    if (!/^(?:true|false|on|off)$/i.test(value)) {
      throw new SqlError("42601", `${name} requires a Boolean value`);
    }
  }
}

/** Refuses the options that a wrapper does not know. A wrapper of the user's own takes any. */
export function checkOptionNames(
  { catalog, version }: CommandContext,
  wrapper: number,
  holder: Holder,
  options: Options,
): void {
  const { name, installed } = catalog.get(wrapper);
  if (name === "file_fdw" && installed && holder === "column") checkFileColumn(options);
  if (name !== "postgres_fdw" || !installed) return;
  const later = LATER_OPTIONS.filter(({ since, of }) => since <= version && of.includes(holder));
  const known = [...POSTGRES_FDW_OPTIONS[holder], ...later.map((option) => option.name)];
  const unknown = Object.keys(options).find((option) => !known.includes(option));
  if (unknown === undefined) return;

  const hint = known.length === 0
    ? "This object takes no options."
    : version < 16
    ? `The options here are ${known.join(", ")}.`
    : undefined;
  throw new SqlError("HV00D", `invalid option "${unknown}"`, { hint });
}

export function changedOptions(options: Options, changes: OptionChange[]): Options {
  const result = new Map(Object.entries(options));
  for (const change of changes) {
    const { name } = change;
    if (change.verb === "add" && result.has(name)) {
      throw new SqlError("42710", `option "${name}" provided more than once`);
    }
    if (change.verb !== "add" && !result.has(name)) {
      throw new SqlError("42704", `option "${name}" not found`);
    }
    if (change.verb === "drop") result.delete(name);
    else result.set(name, change.value);
  }
  return Object.fromEntries(result);
}

export function changedColumnOptions(
  backend: CommandContext,
  { name, foreign }: Table,
  column: Column,
  changes: OptionChange[],
): Options {
  if (!foreign) {
    throw new SqlError(
      "42809",
      `ALTER action ALTER COLUMN ... OPTIONS cannot be performed on relation "${name}"`,
      {
        detail: "A plain table does not allow this.",
      },
    );
  }
  if (!foreign.declared) throw unsupported("options of the columns of a file");
  const options = changedOptions(column.foreignOptions ?? {}, changes);
  const { wrapper } = backend.catalog.get<ForeignServer>(foreign.declared.server);
  checkOptionNames(backend, wrapper, "column", options);
  return options;
}

export function alterForeign(
  backend: CommandContext,
  object: CatalogObject,
  { changes, version }: ForeignAlteration,
): void {
  const change = (wrapper: number, holder: Holder, old: Options) => {
    const options = changedOptions(old, changes);
    checkOptionNames(backend, wrapper, holder, options);
    return options;
  };

  if (object.kind === "foreign-data wrapper") {
    backend.names.rights.requireSuperuser("alter a foreign-data wrapper");
    saveObject(backend, { ...object, options: change(object.oid, object.kind, object.options) });
  } else if (object.kind === "server") {
    saveObject(backend, {
      ...object,
      options: change(object.wrapper, object.kind, object.options),
      ...version !== undefined && { version: version ?? undefined },
    });
  } else if (object.kind !== "table" || !object.foreign) {
    throw new SqlError(
      "42809",
      `ALTER action OPTIONS cannot be performed on relation "${object.name}"`,
      { detail: "Among relations, only a foreign table has such options." },
    );
  } else if (object.foreign.server === "none") {
    const { server, options } = object.foreign.declared!;
    const { wrapper } = backend.catalog.get<ForeignServer>(server);
    const declared = { server, options: change(wrapper, object.kind, options) };
    saveObject(backend, { ...object, foreign: { ...object.foreign, declared } });
  } else throw unsupported(`changing the options of foreign table "${object.name}"`);
}
