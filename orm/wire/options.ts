import { requireBuiltIn } from "../../_internal/built_in.ts";
import { PEM_TEXT, PEM_TEXTS } from "../../_internal/net/pem_rules.ts";
import {
  checkOptions,
  either,
  integer,
  oneOf,
  type OptionRules,
  type Rule,
} from "../../_internal/options.ts";
import { BAD_QUERY, DEADLINE_RULES, guarding } from "../base/options.ts";
import { DatabaseError } from "../errors.ts";
import {
  CHANNEL_BINDINGS,
  choice,
  METHODS,
  refuse,
  SSL_MODES,
  TARGETS,
  TLS_VERSIONS,
  type UrlOptions,
} from "./_url_parameters.ts";
import type { TypeRegistry } from "./types.ts";
import type { ServerFields } from "./errors.ts";
import { readUrl } from "./connection_url.ts";

/**
 * The TLS mode, with libpq's names:
 *
 * - `disable`: none;
 * - `allow`: unencrypted if the server accepts that; else with TLS, unverified;
 * - `prefer`: if the server has it, unverified; else unencrypted. It gives no protection against an
 *   active attacker;
 * - `require`: always, unverified; with `caCertificates` the same as `verify-ca`, as in libpq;
 * - `verify-ca`: always, with a certificate that a trusted authority has signed;
 * - `verify-full`: that, and the certificate names the host.
 *
 * @category Drivers
 */
export type SslMode = "disable" | "allow" | "prefer" | "require" | "verify-ca" | "verify-full";

/**
 * One of several servers.
 *
 * @category Drivers
 */
export interface HostOptions {
  /**
   * Its name, address or socket folder, as {@linkcode ConnectionOptions.host}.
   *
   * @default {"127.0.0.1"}
   */
  readonly host?: string;
  /** The server's port. @default {5432} */
  readonly port?: number;
}

/**
 * A duplex byte stream to a server, such as a {@linkcode Deno.Conn}.
 *
 * @category Drivers
 */
export interface ServerSocket {
  /** Reads some bytes into the buffer and gives their number; `null` at the end. */
  read(into: Uint8Array): Promise<number | null>;
  /** Writes some of the bytes, one at least, and gives their number. */
  write(bytes: Uint8Array): Promise<number>;
  /** Ends both directions at once; what waits for bytes then ends or fails. */
  close(): void;
}

/**
 * The kind of server to accept, with libpq's names: any; one whose sessions may write by
 * default, or may not; a primary; a standby; or `prefer-standby`, a standby if there is
 * one and otherwise any.
 *
 * @category Drivers
 */
export type TargetSessionAttributes =
  | "any"
  | "read-write"
  | "read-only"
  | "primary"
  | "standby"
  | "prefer-standby";

/**
 * A version of TLS.
 *
 * @category Drivers
 */
export type TlsVersion = "TLSv1.2" | "TLSv1.3";

/**
 * A way to log in; `none` if the server does not ask for any proof.
 *
 * @category Drivers
 */
export type AuthenticationMethod = "scram-sha-256" | "md5" | "password" | "none";

/**
 * Options of a connection to a PostgreSQL server.
 *
 * @category Drivers
 */
export interface ConnectionOptions {
  /**
   * A name, an address, or the folder of a Unix socket (starts with `/`).
   *
   * @default {"127.0.0.1"}
   */
  host?: string;
  /**
   * The address to connect to, so that `host` is not looked up; `host` remains what is verified.
   *
   * @default {`host` is looked up}
   */
  hostAddress?: string;
  /** The server's port. @default {5432} */
  port?: number;
  /**
   * Several servers, in place of `host` and `port`: they are tried in this order, and the next one
   * where one cannot be reached, is starting up or shutting down, or is not as
   * `targetSessionAttributes` says. One that refuses the login ends the search, as in libpq.
   *
   * @default {`host` and `port`}
   */
  hosts?: readonly HostOptions[];
  /** Whether each connection tries `hosts` in a random order; `false` by default. */
  shuffleHosts?: boolean;
  /** The kind of server to accept. @default {"any"} */
  targetSessionAttributes?: TargetSessionAttributes;
  /**
   * Opens the stream to the server in place of `host` and `port`, through a tunnel for example. It
   * is used as it is, without TLS: an `sslMode` that demands TLS refuses it.
   *
   * @default {a connection to `host` and `port`}
   */
  socket?: () => ServerSocket | Promise<ServerSocket>;
  /** The role. @default {"postgres"} */
  user?: string;
  /**
   * The password, or a function that returns it for each connection.
   *
   * @default {the entry in `passwordFile`}
   */
  password?: string | (() => string | Promise<string>);
  /**
   * The file in which the password is looked up where the server asks for one and none is given, in
   * the form of libpq's `.pgpass`. By default `PGPASSFILE` or `~/.pgpass`, as far as the program may
   * read the variables and the file. One that others may read is refused.
   */
  passwordFile?: string;
  /** The database; the user's name by default. */
  database?: string;
  /**
   * Whether TLS is used, and how the server is verified. A Unix socket never uses TLS.
   *
   * @default {"prefer"}
   */
  sslMode?: SslMode;
  /**
   * `direct` saves a round trip. It needs PostgreSQL 17, and `sslMode` `require` or stricter.
   *
   * @default {"postgres"}
   */
  sslNegotiation?: "postgres" | "direct";
  /** Authorities to trust, as PEM; the system's by default. */
  caCertificates?: string[];
  /** The client's certificate, as PEM, if the server asks for one. @default {none} */
  certificate?: string;
  /** Its private key, as PEM. @default {none} */
  privateKey?: string;
  /** The password of an encrypted private key. @default {none} */
  privateKeyPassword?: string;
  /** The oldest version of TLS to accept. @default {"TLSv1.2"} */
  minTlsVersion?: TlsVersion;
  /** The newest version of TLS to accept; no limit by default. */
  maxTlsVersion?: TlsVersion;
  /** The authentication methods to accept. @default {all supported methods} */
  requireAuthentication?: readonly AuthenticationMethod[];
  /** Whether SCRAM is bound to the TLS channel. @default {"prefer"} */
  channelBinding?: "disable" | "prefer" | "require";
  /**
   * Whether the password may be sent as it is if the server asks for that, as for a token. By
   * default only with `verify-full`. In a URL, `require_auth=password` allows it.
   */
  allowCleartextPassword?: boolean;
  /**
   * Settings of the session, `application_name` for example. `client_encoding` and `DateStyle` are
   * the driver's own.
   *
   * @default {none}
   */
  settings?: Record<string, string>;
  /** How long connecting to one server may take, in milliseconds; 10,000 by default, 0 for no limit. */
  connectTimeoutMs?: number;
  /** The `timeoutMs` of each query, script and batch that gives none; no limit by default. */
  queryTimeoutMs?: number;
  /**
   * How long the server may take to cancel a statement, or to clean a pool's session, before the
   * connection is closed, in milliseconds. By default 1,000 for the ORM, else `connectTimeoutMs`.
   */
  cancelTimeoutMs?: number;
  /** Whether TCP keep-alive is enabled; `true` by default. */
  keepAlive?: boolean;
  /** The longest message that is accepted, in bytes; 1 GiB, PostgreSQL's own limit, by default. */
  maxMessageBytes?: number;
  /** How many statements a connection keeps prepared; 256 by default, 0 for none. */
  maxStatements?: number;
  /** How many queries may wait on a connection; 100,000 by default. */
  maxQueued?: number;
  /**
   * Whether statements are prepared under a name and kept; `true` by default, except behind
   * a pooler that the login reveals. In a URL, `pgbouncer=true` means `false`.
   */
  prepare?: boolean;
  /** How 64-bit integers are read; `"bigint"` by default. */
  integers?: IntegerMode;
  /** Maps a column's name to its property in the rows of queries; the same name by default. */
  columnName?: (name: string) => string;
  /** The types; made anew for each pool or connection by default. */
  types?: TypeRegistry;
  /** Called with each notice; none by default. */
  onNotice?: (notice: ServerFields) => void;
  /** Called when the server reports a setting, those at the login too. @default {none} */
  onParameter?: (name: string, value: string) => void;
}

/**
 * How 64-bit integers are read: as `bigint`; as `number`, refused past 2^53; as `number` within
 * 2^53 and else as `bigint`; or as `string`.
 *
 * @category Drivers
 */
export type IntegerMode = "bigint" | "number" | "mixed" | "string";

/** The rule of an {@linkcode IntegerMode}. */
export const INTEGER_MODE: Rule = oneOf("bigint", "number", "mixed", "string");

const HOST_RULES = { host: "string", port: "port" } as const;

/** The rules of {@linkcode ConnectionOptions}. */
export const CONNECTION_RULES: OptionRules<ConnectionOptions> = {
  ...HOST_RULES,
  hostAddress: "string",
  hosts: "array",
  shuffleHosts: "boolean",
  targetSessionAttributes: oneOf(...TARGETS),
  socket: "function",
  user: "string",
  password: either("string", "function"),
  passwordFile: "string",
  database: "string",
  sslMode: oneOf(...SSL_MODES),
  sslNegotiation: oneOf("postgres", "direct"),
  caCertificates: PEM_TEXTS,
  certificate: either("string", PEM_TEXT),
  privateKey: either("string", PEM_TEXT),
  privateKeyPassword: "string",
  minTlsVersion: oneOf(...TLS_VERSIONS),
  maxTlsVersion: oneOf(...TLS_VERSIONS),
  requireAuthentication: "strings",
  channelBinding: oneOf(...CHANNEL_BINDINGS),
  allowCleartextPassword: "boolean",
  settings: "object",
  connectTimeoutMs: "nonNegative",
  queryTimeoutMs: "nonNegative",
  cancelTimeoutMs: "positive",
  keepAlive: "boolean",
  maxMessageBytes: "nonNegative",
  maxStatements: "nonNegative",
  maxQueued: "nonNegative",
  prepare: "boolean",
  integers: INTEGER_MODE,
  columnName: "function",
  types: "object",
  onNotice: "function",
  onParameter: "function",
};

const POLICY = guarding(
  "sslMode",
  "caCertificates",
  "minTlsVersion",
  "requireAuthentication",
  "channelBinding",
);

/** Settings of which the driver's reading depends, and what they have to be. */
const OWN_SETTINGS: Readonly<Record<string, RegExp>> = {
  client_encoding: /^(?:utf-?8|unicode)$/i,
  datestyle: /^ISO\b/i,
};

function checkSettings(settings: Readonly<Record<string, string>>): void {
  for (const [name, value] of Object.entries(settings)) {
    const wanted = OWN_SETTINGS[name.toLowerCase()];
    if (wanted !== undefined && !wanted.test(value)) {
      refuse(`Cannot use the setting ${name}=${value}: the driver reads UTF8 and ISO dates only`);
    }
  }
}

/**
 * Checks options that include those of a connection, and returns those to go on with.
 *
 * @throws {DatabaseError} With code `bad_query` for an option that does not exist, that protects
 * something and is `undefined`, or that has a value which it does not take.
 */
export function checkConnectionOptions<T extends ConnectionOptions>(
  owner: string,
  given: T,
  rules: OptionRules<T>,
): T {
  if ("connectionString" in Object(given)) {
    refuse("There is no option connectionString: give the URL in place of the options");
  }
  const options = checkOptions(owner, given, rules, POLICY);
  const { caCertificates, requireAuthentication = [], settings = {}, hosts } = options;
  for (const method of requireAuthentication) choice("requireAuthentication", method, METHODS);
  if (caCertificates?.length === 0 || caCertificates?.some((one) => !one.includes("CERTIFICATE"))) {
    refuse("caCertificates takes a list of certificates in PEM, one at least");
  }
  checkSettings(settings);
  if (hosts === undefined) return options;
  const checkHost = (host: HostOptions) => checkOptions("hosts", host, HOST_RULES, BAD_QUERY);
  const checked = hosts.map(checkHost);
  // The caller's own array is kept if it can be, since a program may reorder it between connections.
  return checked.every((host, i) => host === hosts[i]) ? options : { ...options, hosts: checked };
}

/** Returns the checked options of a URL. */
export function optionsOfUrl(url: string | URL): UrlOptions {
  const { connection, pool } = readUrl(String(url));
  checkSettings(connection.settings ?? {});
  return { connection: anchored(connection), pool };
}

/** Returns the options of a URL, or checked options; `more` names others that may be among them. */
export function optionsOf<T extends ConnectionOptions>(
  target: string | URL | T,
  more: readonly string[] = [],
): T | ConnectionOptions {
  if (typeof target === "string" || target instanceof URL) {
    return optionsOfUrl(target).connection;
  }
  const rules = { ...Object.fromEntries(more.map((name) => [name, "any"])), ...CONNECTION_RULES };
  return anchored(checkConnectionOptions<ConnectionOptions>("a connection", target, rules));
}

/** The password file is read at each login, when the current folder may be another. */
function anchored<T extends ConnectionOptions>(options: T): T {
  const { passwordFile } = options;
  if (passwordFile === undefined) return options;

  const { resolve } = requireBuiltIn("node:path", "find the password file");
  return { ...options, passwordFile: resolve(passwordFile) };
}

/**
 * Options with others that go before them. Settings of the session are joined, and a host takes the
 * place of several.
 */
export function mergeOptions<T extends ConnectionOptions>(base: T, over: T): T {
  const merged = { ...base };
  for (const name of Reflect.ownKeys({ ...over }) as (keyof T)[]) {
    if (over[name] !== undefined) merged[name] = over[name];
  }
  if (over.host !== undefined && over.hosts === undefined) delete merged.hosts;
  if (base.settings !== undefined && over.settings !== undefined) {
    merged.settings = { ...base.settings, ...over.settings };
  }
  return anchored(merged);
}

/** Refuses a query that is not a string with an array of values. */
export function checkQuery(text: unknown, parameters: unknown = []): void {
  if (typeof text === "string" && Array.isArray(parameters)) return;
  throw new DatabaseError(
    "bad_query",
    "A query is a string and an array of values: query(text, values)",
  );
}

/** The options of the ORM's queries, with 64-bit integers as numbers and as bigints. */
export const NARROW_ROWS = { asArray: true, integers: "number", format: "auto" } as const;
export const WIDE_ROWS = { asArray: true, integers: "bigint", format: "auto" } as const;

/** The rules of `QueryOptions`. */
export const QUERY_RULES = {
  asArray: "boolean",
  integers: INTEGER_MODE,
  format: oneOf("auto", "text", "binary", "raw"),
  parameterTypes: "array",
  prepare: "boolean",
  ...DEADLINE_RULES,
} as const;

/** The rules of `CursorOptions`. */
export const CURSOR_RULES = {
  ...QUERY_RULES,
  batchRows: integer(1, 0x7fffffff),
  onColumns: "function",
} as const;
