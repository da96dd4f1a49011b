/**
 * The URL parameters of libpq 18, `pg` and Prisma. Each takes effect, is refused by name, or only
 * tunes something that this driver lacks.
 */
import { requireBuiltIn } from "../../_internal/built_in.ts";
import { decodeText } from "../../_internal/decode_text.ts";
import { warnOnce } from "../../_internal/warn_once.ts";
import { DatabaseError } from "../errors.ts";
import type {
  AuthenticationMethod,
  ConnectionOptions,
  SslMode,
  TargetSessionAttributes,
  TlsVersion,
} from "./options.ts";

/** The options that a URL holds. */
export interface UrlOptions {
  connection: ConnectionOptions;
  pool: { max?: number; acquireTimeoutMs?: number; maxLifetimeMs?: number; idleTimeoutMs?: number };
}

/** Options while they are read, with the parameters whose meaning depends on others. */
export interface Draft extends ConnectionOptions {
  pool: UrlOptions["pool"];
  sslAccept?: "strict" | "accept_invalid_certs";
  /** Whether every mode with TLS verifies the server, as in `pg`. */
  hasPgModes?: boolean;
  isUnverified?: boolean;
  sendsNoCertificate?: boolean;
}

/** Throws the error of a wrong option. */
export function refuse(message: string): never {
  throw new DatabaseError("bad_query", message);
}

/** Reads one of several words. */
export function choice<T extends string>(name: string, value: string, allowed: readonly T[]): T {
  if ((allowed as readonly string[]).includes(value)) return value as T;
  refuse(`Cannot use ${name}=${value}: it is one of ${allowed.join(", ")}`);
}

/** Reads a whole number. */
export function integer(name: string, value: string, max: number): number {
  const number = /^\d{1,9}$/.test(value) ? Number(value) : NaN;
  if (!(number <= max)) refuse(`Cannot use ${name}=${value}: it is a number up to ${max}`);
  return number;
}

/** From the weakest to the strictest. */
export const SSL_MODES: readonly SslMode[] = [
  "disable",
  "allow",
  "prefer",
  "require",
  "verify-ca",
  "verify-full",
];
export const CHANNEL_BINDINGS = ["disable", "prefer", "require"] as const;

export const TARGETS: readonly TargetSessionAttributes[] = [
  "any",
  "read-write",
  "read-only",
  "primary",
  "standby",
  "prefer-standby",
];

/** Session settings that URLs name directly. */
const SETTINGS = new Set([
  "application_name",
  "client_encoding",
  "idle_in_transaction_session_timeout",
  "lock_timeout",
  "options",
  "replication",
  "statement_timeout",
]);

/** Numbers that tune the network. Unless they are 0, a warning says that they have no effect. */
const TUNING = new Set([
  "keepalives_count",
  "keepalives_idle",
  "keepalives_interval",
  "sslcompression",
  "tcp_user_timeout",
]);
const reportedTuning = new Set<string>();

const ANY = /^/;
const ONLY_EMPTY = /^$/;

/** Features that this driver lacks, with the values that do not ask for them. */
const LACKING: Readonly<Record<string, RegExp>> = {
  binary: /^(?:0|false)$/,
  gssdelegation: /^0$/,
  gssencmode: /^(?:disable|prefer)$/,
  gsslib: ANY,
  krbsrvname: ANY,
  max_protocol_version: /^(?:3\.[02]|latest)$/,
  min_protocol_version: /^3\.0$/,
  oauth_client_id: ONLY_EMPTY,
  oauth_client_secret: ONLY_EMPTY,
  oauth_issuer: ONLY_EMPTY,
  oauth_scope: ONLY_EMPTY,
  requirepeer: ONLY_EMPTY,
  scram_client_key: ONLY_EMPTY,
  scram_server_key: ONLY_EMPTY,
  service: ONLY_EMPTY,
  sslcrl: ONLY_EMPTY,
  sslcrldir: ONLY_EMPTY,
  sslidentity: ONLY_EMPTY,
  sslkeylogfile: ONLY_EMPTY,
  sslsni: /^1$/,
  // A label in Supabase's URLs, which no client reads.
  supa: ANY,
};

/** Ways to log in that libpq has and this driver lacks. */
const OTHER_METHODS = ["gss", "sspi", "oauth"];
const MAX_NUMBER = 999_999_999;

export const METHODS: readonly AuthenticationMethod[] = [
  "scram-sha-256",
  "md5",
  "password",
  "none",
];
export const TLS_VERSIONS: readonly TlsVersion[] = ["TLSv1.2", "TLSv1.3"];

function truth(name: string, value: string): boolean {
  return choice(name, value, ["1", "0", "true", "false"] as const).replace("true", "1") === "1";
}

function secondsToMs(name: string, value: string): number {
  return integer(name, value, 999_999) * 1000;
}

function stricter(mode: SslMode | undefined, other: SslMode): SslMode {
  return mode !== undefined && SSL_MODES.indexOf(mode) > SSL_MODES.indexOf(other) ? mode : other;
}

function readText(path: string): string {
  const bytes = globalThis.Deno?.readFileSync(path) ??
    requireBuiltIn("node:fs", `read ${path}`).readFileSync(path);
  return decodeText(bytes, path);
}

/** How a parameter of a URL becomes an option. */
const PARAMETERS: Readonly<
  Record<string, (options: Draft, value: string, name: string) => void>
> = {
  target_session_attrs(options, value, name) {
    options.targetSessionAttributes = choice(name, value, TARGETS);
  },
  user(options, value) {
    options.user = value;
  },
  password(options, value) {
    options.password = value;
  },
  passfile(options, value) {
    options.passwordFile = value;
  },
  dbname(options, value) {
    options.database = value;
  },
  hostaddr(options, value) {
    options.hostAddress = value;
  },
  sslmode(options, value, name) {
    options.isUnverified = value === "no-verify";
    options.sslMode = options.isUnverified ? "require" : choice(name, value, SSL_MODES);
  },
  // libpq reads `true` as `require`. The other values are those of `pg`, which verifies for `1`.
  ssl(options, value, name) {
    if (value === "true" || value === "no-verify") {
      options.sslMode = stricter(options.sslMode, "require");
    } else if (truth(name, value)) options.hasPgModes ??= true;
    options.sslMode ??= value === "1" ? "verify-full" : "disable";
  },
  sslnegotiation(options, value, name) {
    if (choice(name, value, ["postgres", "direct"]) === "direct") options.sslNegotiation = "direct";
  },
  sslcertmode(options, value, name) {
    options.sendsNoCertificate = choice(name, value, ["allow", "disable"]) === "disable";
  },
  load_balance_hosts(options, value, name) {
    if (choice(name, value, ["disable", "random"]) === "random") options.shuffleHosts = true;
  },
  requiressl(options, value, name) {
    if (truth(name, value)) options.sslMode = stricter(options.sslMode, "require");
  },
  sslrootcert(options, value) {
    options.caCertificates = value === "system" ? SYSTEM : [readText(value)];
  },
  sslcert(options, value) {
    options.certificate = readText(value);
  },
  sslkey(options, value) {
    options.privateKey = readText(value);
  },
  sslpassword(options, value) {
    options.privateKeyPassword = value;
  },
  ssl_min_protocol_version(options, value, name) {
    const isOlder = value === "TLSv1" || value === "TLSv1.1";
    options.minTlsVersion = isOlder ? "TLSv1.2" : choice(name, value, TLS_VERSIONS);
  },
  ssl_max_protocol_version(options, value, name) {
    options.maxTlsVersion = choice(name, value, TLS_VERSIONS);
  },
  require_auth(options, value, name) {
    const words = value.split(",");
    const excludes = words.every((word) => word.startsWith("!"));
    const named = words.map((word) => excludes ? word.slice(1) : word)
      .filter((word) => !OTHER_METHODS.includes(word))
      .map((word) => choice(name, word, METHODS));
    if (!excludes && named.length === 0) refuse(`Cannot use ${name}=${value}: it is not supported`);

    if (!excludes && named.includes("password")) options.allowCleartextPassword = true;
    options.requireAuthentication = excludes
      ? METHODS.filter((one) => !named.includes(one))
      : named;
  },
  fallback_application_name(options, value) {
    options.settings = { application_name: value, ...options.settings };
  },
  channel_binding(options, value, name) {
    options.channelBinding = choice(name, value, CHANNEL_BINDINGS);
  },
  connect_timeout(options, value, name) {
    options.connectTimeoutMs = secondsToMs(name, value);
  },
  keepalives(options, value, name) {
    options.keepAlive = truth(name, value);
  },

  // The parameters of `pg`.
  uselibpqcompat(options, value, name) {
    options.hasPgModes = !truth(name, value);
  },
  encoding(options, value) {
    setParameter(options, "client_encoding", value);
  },
  query_timeout(options, value, name) {
    options.queryTimeoutMs = integer(name, value, MAX_NUMBER);
  },

  // The parameters of Prisma.
  connection_limit({ pool }, value, name) {
    pool.max = integer(name, value, MAX_NUMBER) || refuse(`Cannot use ${name}=0: it is 1 or more`);
  },
  pool_timeout({ pool }, value, name) {
    pool.acquireTimeoutMs = secondsToMs(name, value);
  },
  max_connection_lifetime({ pool }, value, name) {
    pool.maxLifetimeMs = secondsToMs(name, value);
  },
  max_idle_connection_lifetime({ pool }, value, name) {
    pool.idleTimeoutMs = secondsToMs(name, value);
  },
  socket_timeout(options, value, name) {
    options.queryTimeoutMs = secondsToMs(name, value);
  },
  statement_cache_size(options, value, name) {
    options.maxStatements = integer(name, value, MAX_NUMBER);
  },
  sslaccept(options, value, name) {
    options.sslAccept = choice(name, value, ["strict", "accept_invalid_certs"] as const);
  },
  pgbouncer(options, value, name) {
    if (truth(name, value)) options.prepare = false;
  },
  schema(options, value) {
    if (value === "") return;

    const searchPath = `"${value.replaceAll('"', '""')}"`;
    options.settings = { ...options.settings, search_path: searchPath };
  },
};

/** Stands for the system's authorities until all parameters are read. */
const SYSTEM: string[] = [];

/** Reads one parameter into the draft. */
export function setParameter(options: Draft, name: string, value: string): void {
  const set = Object.hasOwn(PARAMETERS, name) ? PARAMETERS[name] : undefined;
  if (set !== undefined) return set(options, value, name);
  if (SETTINGS.has(name)) {
    options.settings = { ...options.settings, [name]: value };
    return;
  }
  if (TUNING.has(name)) return reportTuning(name, value);

  const harmless = Object.hasOwn(LACKING, name) ? LACKING[name] : undefined;
  if (harmless === undefined) {
    refuse(
      `Cannot use the parameter ${shownName(name)} of the database's URL: it is not supported`,
    );
  }
  if (value !== "" && !harmless.test(value)) {
    refuse(`Cannot use this value of ${name}: it is not supported`);
  }
}

function reportTuning(name: string, value: string): void {
  if (!/^\d*$/.test(value)) refuse(`Cannot use this value of ${name}: it is not a number`);
  if (Number(value) === 0 || reportedTuning.has(name)) return;

  reportedTuning.add(name);
  warnOnce("GROUNDWORK_URL_PARAMETER")(`The database's parameter ${name} has no effect`);
}

/** A parameter's name; what is none may be a part of a password that was not encoded. */
function shownName(name: string): string {
  return /^[a-z_]{2,40}$/.test(name) ? name : "(not shown: it is not a name)";
}

/** The system's authorities are for checking the server in full, as in libpq. */
function settleAuthorities(options: ConnectionOptions): ConnectionOptions {
  if (options.caCertificates !== SYSTEM) return options;
  delete options.caCertificates;
  if (options.sslMode !== undefined && options.sslMode !== "verify-full") {
    refuse(`Cannot use sslmode=${options.sslMode} with sslrootcert=system: it needs verify-full`);
  }
  options.sslMode = "verify-full";
  return options;
}

/** Combines the parameters about TLS. If one asks to verify the server, that wins. */
export function finishDraft(draft: Draft): UrlOptions {
  const { pool, sslAccept, hasPgModes, isUnverified, sendsNoCertificate, ...options } = draft;

  // In Prisma's URLs, `sslcert` is the server's authority.
  if (sslAccept !== undefined && options.certificate !== undefined && !options.privateKey) {
    if (sslAccept === "strict") options.caCertificates ??= [options.certificate];
    delete options.certificate;
  }
  if (sendsNoCertificate) {
    delete options.certificate;
    delete options.privateKey;
  }

  const verifiesAsPg = hasPgModes && options.sslMode !== undefined && !isUnverified;
  if ((sslAccept === "strict" || verifiesAsPg) && options.sslMode !== "disable") {
    options.sslMode = "verify-full";
  }
  return { connection: settleAuthorities(options), pool };
}
