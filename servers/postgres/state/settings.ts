import {
  DEFAULT_LOCALE,
  DEFAULT_PREPARED_TRANSACTIONS,
  defaultCtypeOf,
} from "../../common/postgres_settings.ts";
import { BOOTSTRAP_ROLE, ownerOf } from "../catalog/acl.ts";
import { isMissing } from "../catalog/missing.ts";
import type { CatalogObject, Routine } from "../catalog/objects.ts";
import { insufficientPrivilege } from "../catalog/rights.ts";
import { memoize } from "../types/memoize.ts";
import { SqlError, unsupported } from "../sql_error.ts";
import type { SettingClause } from "../syntax/access_ast.ts";
import { encodingName } from "../types/encodings.ts";
import { canonicalSetting, type Value } from "../types/mod.ts";
import type { StateContext } from "./context.ts";
import { libraryOf, mayLoadImplicitly } from "./libraries.ts";
import { listedDefault, listedSetting } from "./listed_settings.ts";
import { MEMORY_SETTINGS, normalSize, PLANNER_SWITCHES, sizeInBytes } from "./planner_settings.ts";
import { type ServerSetting, serverSettings } from "./server_settings.ts";
import { BASE_VERSION, needsVersion } from "../versions.ts";
import type { Task } from "./wait.ts";
import { raise } from "../types/errors.ts";

/** Returns the form that SHOW prints, or `undefined` for an invalid value. */
type Normalize = (value: string, name: string, current: string) => string | undefined;

const UNITS_MS: Record<string, number> = {
  d: 86_400_000,
  h: 3_600_000,
  min: 60_000,
  s: 1000,
  ms: 1,
};
export const MESSAGE_LEVELS = [
  "debug5",
  "debug4",
  "debug3",
  "debug2",
  "debug1",
  "debug",
  "log",
  "notice",
  "warning",
  "error",
];

/** A duration such as `5s` in milliseconds; NaN if it is not one. */
export function milliseconds(text: string): number {
  if (text === "0") return 0;
  const [, amount, unit = "ms"] = /^(\d+(?:\.\d*)?) *(d|h|min|s|ms)?$/.exec(text.trim()) ?? [];
  return Math.round(Number(amount) * UNITS_MS[unit]!);
}

/** No session can set these. ALTER SYSTEM stores them for whoever starts a server. */
export const TLS_SETTING = /^ssl(?:_(?:ca|cert|crl|key)_file)?$/;

/** The limits on a statement, on an idle session and on an idle transaction; 0 means none. */
type Timeouts = Readonly<
  Record<"statement" | "session" | "transaction" | "wholeTransaction", number>
>;

/** The Boolean value of a setting or an option. */
export function isOn(value: string, name: string): boolean {
  if (/^(?:on|t|true|y|yes|1)$/i.test(value)) return true;
  if (/^(?:off|f|false|n|no|0)$/i.test(value)) return false;
  throw new SqlError("22023", `parameter "${name}" requires a Boolean value`);
}

const anything: Normalize = (value) => value;
const flag: Normalize = (value, name) => isOn(value, name) ? "on" : "off";
const calendar: Normalize = (value, name, current) =>
  canonicalSetting(name as "timezone", value, current);
const oneOf = (...choices: string[]): Normalize => (value) =>
  choices.find((choice) => choice === value.toLowerCase());
const isolation = oneOf("read committed", "repeatable read", "serializable", "read uncommitted");

const duration: Normalize = (value) => {
  const ms = milliseconds(value);
  const unit = Object.keys(UNITS_MS).find((one) => ms < 2 ** 31 && ms % UNITS_MS[one]! === 0);
  return ms === 0 ? "0" : unit && ms / UNITS_MS[unit]! + unit;
};

/** For a setting of which the engine implements one value. */
const fixed: Normalize = (value, name, current) => {
  const given = current === "on" || current === "off" ? flag(value, name, current)! : value;
  if (given.toLowerCase() !== current.toLowerCase()) throw unsupported(`${name} = ${value}`);
  return current;
};

const EXTRA_CHECKS = ["shadowed_variables", "strict_multi_assignment", "too_many_rows"] as const;
/** A check that PL/pgSQL makes only on request. */
export type ExtraCheck = typeof EXTRA_CHECKS[number];

const extraChecks: Normalize = (value) => {
  const isCheck = (name: string) => oneOf(...EXTRA_CHECKS)(name.trim(), "", "") !== undefined;
  return /^(?:all|none|)$/i.test(value) || value.split(",").every(isCheck) ? value : undefined;
};

const english: Normalize = (value, ...rest) =>
  /^(?:C|POSIX|en)\b|^en_/.test(value) ? value : fixed(value, ...rest);

/** The locales whose money is written as in `C`. */
const dollars: Normalize = (value, ...rest) =>
  /^(?:C|POSIX|en_US)\b/.test(value) ? value : fixed(value, ...rest);

const number = (min: number, max: number): Normalize => (value) =>
  Number(value) >= min && Number(value) <= max && value ? String(Number(value)) : undefined;
/** A size, in pages of 8 kB without a unit. */
const pages: Normalize = (value) =>
  normalSize(/^\d+$/.test(value) ? String(8 * Number(value)) : value, 0);

function hints(
  normalize: Normalize,
  initial: Record<string, string>,
): Record<string, [string, Normalize]> {
  return Object.fromEntries(
    Object.entries(initial).map(([name, value]) => [name, [value, normalize]]),
  );
}

const FORMAT_LOCALES = ["lc_messages", "lc_monetary", "lc_numeric", "lc_time"];

/** Initial values. A setting without a function cannot be changed. */
const DEFINITIONS = new Map(Object.entries<[string, Normalize?]>({
  application_name: ["", anything],
  array_nulls: ["on", flag],
  backslash_quote: ["safe_encoding", fixed],
  bytea_output: ["hex", oneOf("hex", "escape")],
  check_function_bodies: ["on", flag],
  client_encoding: ["UTF8", encodingName],
  client_min_messages: ["notice", oneOf(...MESSAGE_LEVELS)],
  composite_type_mismatch: ["error", fixed],
  datestyle: ["ISO, MDY", calendar],
  deadlock_timeout: ["1s", duration],
  default_table_access_method: ["heap", fixed],
  default_tablespace: ["", oneOf("", "pg_default")],
  temp_tablespaces: ["", oneOf("", "pg_default")],
  default_text_search_config: ["pg_catalog.english", anything],
  default_transaction_deferrable: ["off", flag],
  default_transaction_isolation: ["read committed", isolation],
  default_transaction_read_only: ["off", flag],
  default_with_oids: ["off", fixed],
  enable_partition_pruning: ["on", flag],
  ...Object.fromEntries(PLANNER_SWITCHES.map((name) => [`enable_${name}`, ["on", flag]])),
  ...MEMORY_SETTINGS,
  escape_string_warning: ["on", flag],
  extra_float_digits: ["1", (value) => /^(?:[0-3]|-\d|-1[0-5])$/.test(value) ? value : undefined],
  idle_in_transaction_session_timeout: ["0", duration],
  idle_session_timeout: ["0", duration],
  in_hot_standby: ["off"],
  integer_datetimes: ["on"],
  intervalstyle: ["postgres", calendar],

  lc_collate: [DEFAULT_LOCALE],
  lc_ctype: [defaultCtypeOf(DEFAULT_LOCALE)],
  lc_messages: ["C", english],
  lc_monetary: ["C", dollars],
  lc_numeric: ["C", english],
  lc_time: ["C", english],
  lock_timeout: ["0", duration],
  max_identifier_length: ["63"],
  max_prepared_transactions: [String(DEFAULT_PREPARED_TRANSACTIONS)],
  max_index_keys: ["32"],
  password_encryption: ["scram-sha-256", oneOf("scram-sha-256", "md5")],

  port: ["5432"],
  quote_all_identifiers: ["off", flag],
  row_security: ["on", flag],
  search_path: ['"$user", public', anything],
  server_encoding: ["UTF8"],
  server_version: [`${BASE_VERSION}.0`],
  server_version_num: [`${BASE_VERSION}0000`],
  session_replication_role: ["origin", oneOf("origin", "replica", "local")],
  ssl: ["off"],
  standard_conforming_strings: ["on", flag],
  statement_timeout: ["0", duration],
  synchronize_seqscans: ["off", flag],
  synchronous_commit: [
    "on",
    (...args) => oneOf("local", "remote_write", "remote_apply")(...args) ?? flag(...args),
  ],
  timezone: ["UTC", calendar],
  timezone_abbreviations: ["Default", fixed],
  transaction_deferrable: ["off", flag],
  transaction_isolation: ["read committed", isolation],
  transaction_read_only: ["off", flag],
  transform_null_equals: ["off", flag],
  xmloption: ["content", fixed],
  "plpgsql.check_asserts": ["on", flag],
  "plpgsql.extra_errors": ["none", extraChecks],
  "plpgsql.extra_warnings": ["none", extraChecks],
  "plpgsql.print_strict_params": ["off", flag],
  "plpgsql.variable_conflict": ["error", oneOf("error", "use_variable", "use_column")],
  "pg_trgm.similarity_threshold": ["0.3", number(0, 1)],
  "pg_trgm.strict_word_similarity_threshold": ["0.5", number(0, 1)],
  "pg_trgm.word_similarity_threshold": ["0.6", number(0, 1)],
  // Hints about plans and machinery that the engine does not have. No result depends on them.
  ...hints(
    flag,
    Object.fromEntries(
      "async_append bitmapscan gathermerge incremental_sort indexonlyscan memoize parallel_append parallel_hash tidscan"
        .split(" ").map((name) => [`enable_${name}`, "on"]),
    ),
  ),
  ...hints(flag, {
    enable_partitionwise_aggregate: "off",
    enable_partitionwise_join: "off",
    force_parallel_mode: "off",
    geqo: "on",
    jit: "off",
    parallel_leader_participation: "on",
  }),
  ...hints(number(0, Infinity), {
    seq_page_cost: "1",
    random_page_cost: "4",
    cpu_tuple_cost: "0.01",
    cpu_index_tuple_cost: "0.005",
    cpu_operator_cost: "0.0025",
    parallel_setup_cost: "1000",
    parallel_tuple_cost: "0.1",
  }),
  ...hints(number(-1, Infinity), {
    jit_above_cost: "100000",
    jit_inline_above_cost: "500000",
    jit_optimize_above_cost: "500000",
  }),
  ...hints(number(0, 1024), {
    max_parallel_workers: "0",
    max_parallel_workers_per_gather: "0",
    max_parallel_maintenance_workers: "0",
    effective_io_concurrency: "1",
  }),
  ...hints(number(1, 2 ** 31 - 1), {
    from_collapse_limit: "8",
    join_collapse_limit: "8",
    geqo_threshold: "12",
    default_statistics_target: "100",
    hash_mem_multiplier: "2",
  }),
  ...hints(pages, {
    effective_cache_size: "4GB",
    temp_buffers: "8MB",
    min_parallel_table_scan_size: "8MB",
    min_parallel_index_scan_size: "512kB",
  }),
  maintenance_work_mem: ["64MB", (value) => normalSize(value, 2 ** 20)],
  plan_cache_mode: ["auto", oneOf("auto", "force_generic_plan", "force_custom_plan")],
  constraint_exclusion: ["partition", oneOf("partition", "on", "off")],
}));

/** Settings of later versions, each after the version that added it. */
const LATER_SETTINGS = new Map(Object.entries<[number, [string, Normalize]]>({
  createrole_self_grant: [16, ["", fixed]],
  debug_parallel_query: [16, ["off", oneOf("off", "on", "regress")]],
  enable_presorted_aggregate: [16, ["on", flag]],
  scram_iterations: [16, ["4096", fixed]],
  enable_group_by_reordering: [17, ["on", flag]],
  event_triggers: [17, ["on", flag]],
  transaction_timeout: [17, ["0", duration]],
  enable_distinct_reordering: [18, ["on", flag]],
  enable_self_join_elimination: [18, ["on", flag]],
}));

/** Sessions ask for these at once, which must not cost building the table of the rarer settings. */
const NOT_FOR_SERVERS = /\.|^(?:role|session_authorization|is_superuser)$/;

function serverSetting(name: string): ServerSetting | undefined {
  return DEFINITIONS.has(name) || NOT_FOR_SERVERS.test(name)
    ? undefined
    : serverSettings().get(name);
}

function definitionOf(name: string, version = BASE_VERSION): [string, Normalize?] | undefined {
  const later = LATER_SETTINGS.get(name);
  const known = later && later[0] <= version ? later[1] : DEFINITIONS.get(name);
  const setting = known ? undefined : serverSetting(name);
  if (!setting) return known;
  if (setting.context === "internal") return [setting.initial];
  const normalize: Normalize = (value, ...rest) =>
    setting.normalize(value) ??
      (setting.choices?.includes("off") ? flag(value, ...rest) : undefined);
  return [setting.initial, setting.vartype === "bool" ? flag : normalize];
}

/** A setting that the engine only lists can be set to its default, or if it is a hint to any value. */
function listedDefinition(name: string, version: number): [string, Normalize] | undefined {
  const listed = listedSetting(name, version);
  if (!listed) return undefined;

  const { setting, isHint } = listed;
  return [setting.initial, isHint ? (value) => setting.normalize(value) : fixed];
}

/** The built-in value of a setting. */
export function initialSetting(name: string): string {
  return definitionOf(name)![0];
}

export function settingNames(): string[] {
  return [...DEFINITIONS.keys(), ...serverSettings().keys()].sort();
}

/** The name as PostgreSQL spells it. */
export function displayName(name: string): string {
  return ["DateStyle", "IntervalStyle", "TimeZone"].find((one) => one.toLowerCase() === name) ??
    name;
}

const PRELOAD_SETTINGS = ["shared_preload_libraries", "session_preload_libraries"];
const SUPERUSER_SETTINGS =
  /^(?:composite_type_mismatch|session_replication_role|deadlock_timeout|lc_messages|temp_file_limit|event_triggers|plpgsql\.variable_conflict)$/;

/** Who can change a setting and when, as `pg_settings` says it. */
function contextOf(name: string): string {
  return serverSetting(name)?.context ?? (SUPERUSER_SETTINGS.test(name) ? "superuser" : "user");
}

/** The contexts whose settings SET cannot change, with the reason. */
const UNCHANGEABLE: Record<string, string> = {
  postmaster: "cannot be changed without restarting the server",
  sighup: "cannot be changed now",
  backend: "cannot be set after connection start",
  "superuser-backend": "cannot be set after connection start",
};

/** Refuses a setting that only the server's configuration can change. */
export function checkSessionSetting(name: string): void {
  const reason = UNCHANGEABLE[contextOf(name)];
  if (reason) throw new SqlError("55P02", `parameter "${name}" ${reason}`);
}

/** A row of `pg_settings`, where amounts are in their base unit. */
export function settingRow(settings: Settings, name: string): Record<string, Value | undefined> {
  const [initial, normalize] = definitionOf(name)!;
  const [value, reset, known] = [
    settings.get(name),
    settings.resetValue(name),
    serverSetting(name),
  ] as const;
  const unit = known
    ? known.unit
    : normalize === duration
    ? "ms"
    : normalize === pages
    ? "8kB"
    : /^\d+[kMG]B$/.test(initial)
    ? "kB"
    : undefined;
  const plain = (text: string) =>
    !unit || text === "-1" ? text : String(
      known
        ? known.amountOf(text)
        : unit === "ms"
        ? milliseconds(text)
        : sizeInBytes(text) / sizeInBytes(unit === "kB" ? "1kB" : unit),
    );
  return {
    name: displayName(name),
    setting: plain(value),
    boot_val: plain(initial),
    unit,
    reset_val: plain(reset),
    source: value !== reset ? "session" : value === initial ? "default" : "client",
    min_val: known?.range?.[0].toString(),
    max_val: known?.range?.[1].toString(),
    enumvals: known?.choices,
    pending_restart: false,
    context: normalize ? contextOf(name) : "internal",
    vartype: known
      ? known.vartype
      : /^(?:on|off)$/.test(initial)
      ? "bool"
      : name.endsWith("_cost")
      ? "real"
      : /^\d+$/.test(plain(initial))
      ? "integer"
      : "string",
  };
}

/** Whether it is a characteristic of the current transaction, which ends with that. */
function isOfTransaction(name: string): boolean {
  return name.startsWith("transaction_") && name !== "transaction_timeout";
}

/** The name of a custom setting: identifiers with dots between them. */
const CUSTOM_NAME = /^(?:[a-z_\x80-\uffff][\w$\x80-\uffff]*(?:\.(?!$)|$))+$/i;

function unknownSetting(name: string, version: number): SqlError {
  const isListed = isMissing("setting", name) || listedDefault(name, version) !== undefined;
  if (isListed) return unsupported(`configuration parameter "${name}"`);
  const error = new SqlError("42704", `unrecognized configuration parameter "${name}"`);
  const later = LATER_SETTINGS.get(name);
  return later ? needsVersion(error, later[0]) : error;
}

function invalidValue(name: string, value: string): SqlError {
  return new SqlError("22023", `invalid value for parameter "${name}": "${value}"`);
}

type Values = ReadonlyMap<string, string>;
type Entries = Iterable<readonly [string, string]>;

/** `current` is `session` with the values that end with the transaction. */
export interface SettingsState {
  readonly session: Values;
  readonly current: Values;
}

const SEARCH_CONFIG = "default_text_search_config";
const NONE: Values = new Map();
/** The key of the role that a SECURITY DEFINER routine runs as. No name in SQL can be it. */
const DEFINER = "\0definer";
/** The keys whose values are the OIDs of roles, or "" for none. */
const ROLE_KEYS = ["session_authorization", "role", DEFINER];

/** The settings that differ between sessions or transactions, and that no compilation should read. */
const PERSONAL =
  /\.|^(?:default_)?transaction_|_timeout$|^application_name$|^client_min_messages$|^role$/;

/** The settings that statements and rows ask for all the time, and that depend on nothing but the set values. */
const FREQUENT =
  /^(?:transaction_|enable_|session_replication_role$|timezone$|datestyle$|work_mem$|client_|array_nulls$|plpgsql\.)/;

/** Plans depend on the current role, but not on how the session came to have it. */
export const affectsPlans: (name: string) => boolean = memoize((name: string) =>
  name !== DEFINER && !PERSONAL.test(name)
);

/** The same object if nothing changes, so that what was derived from it stays valid. */
function withValue(values: Values, name: string, value: string | undefined): Values {
  if (values.get(name) === value) return values;
  const changed = new Map(values);
  if (value === undefined) changed.delete(name);
  else changed.set(name, value);
  return changed;
}

/** The settings of a session, by lower-case name, and the roles that it acts as. */
export class Settings {
  /** Immutable, so that a rollback can put an earlier one back. */
  state: SettingsState = { session: NONE, current: NONE };
  /** The role that was authenticated. */
  loginRole = BOOTSTRAP_ROLE;
  /** Whether LOAD has closed the prefix `plpgsql` to custom settings. */
  isPlpgsqlLoaded = false;
  /** The libraries that the session's statements have used. A rollback unloads none. */
  readonly libraries = new Set<string>();
  #initial = NONE;
  /** The values from the server, below those of the role and the client. */
  #system = NONE;
  #isStarting = true;
  #isConstructed = false;
  #signature: { source: Values; text: string } | undefined;
  #found: { source: Values; values: Map<string, string> } | undefined;
  #timeouts: { source: Values; limits: Timeouts } | undefined;
  readonly #requested: (readonly [string, string])[];

  /** A role among the `requested` settings is assumed at login. */
  constructor(requested: Entries, readonly backend: StateContext, system: Entries = []) {
    for (const [name, value] of system) if (!TLS_SETTING.test(name)) this.set(name, value, false);
    this.#system = this.state.session;
    this.#requested = Array.from(requested, ([name, value]) => [name.toLowerCase(), value]);
    for (const [name, value] of this.#requested) {
      if (!ROLE_KEYS.includes(name)) this.set(name, value, false);
    }
    this.#initial = this.state.session;
    this.#isStarting = false;
    this.#isConstructed = true;
  }

  get #version(): number {
    return this.backend.database.config.version;
  }

  get sessionRole(): number {
    return Number(this.state.current.get("session_authorization") || this.loginRole);
  }

  get currentRole(): number {
    const { current } = this.state;
    return Number(current.get(DEFINER) || current.get("role") || this.sessionRole);
  }

  /** Starts over as a role, with its `defaults` below the settings that the client asked for. */
  restart(role: number, defaults: Entries): void {
    this.loginRole = role;
    this.state = { ...this.state };
    this.#isStarting = true;
    for (const [name, value] of defaults) {
      try {
        this.set(name, value, false);
      } catch (error) {
        if (!(error instanceof SqlError)) throw error;
        this.backend.notice("WARNING", error.code, error.message);
      }
    }
    this.#isStarting = false;
    for (const [name, value] of this.#requested) this.set(name, value, false);
    this.#initial = this.state.session;
  }

  /** Takes the server's new values, except where the role, the client or SET has chosen another. */
  reload(system: Entries): void {
    const next = new Settings([], this.backend, system).#system;
    const names = new Set([...this.#system.keys(), ...next.keys()]);
    const followed = [...names].filter((name) =>
      this.#initial.get(name) === this.#system.get(name)
    );
    const updated = (old: Values): Values => {
      const values = new Map(old);
      for (const name of followed.filter((name) => old.get(name) === this.#system.get(name))) {
        if (next.has(name)) values.set(name, next.get(name)!);
        else values.delete(name);
      }
      return values;
    };

    this.state = { session: updated(this.state.session), current: updated(this.state.current) };
    this.#initial = updated(this.#initial);
    this.#system = next;
  }

  /** Starts with the roles and values that another session has now, except those of its transaction. */
  inherit({ loginRole, state }: Settings, only: "all" | "roles" = "all"): void {
    const values = [...state.current].filter(([name]) =>
      name !== DEFINER &&
      (only === "roles" ? ROLE_KEYS.includes(name) : !isOfTransaction(name))
    );
    const session = new Map([...this.state.session, ...values]);
    this.loginRole = loginRole;
    this.state = { session, current: session };
  }

  find(name: string): string | undefined {
    const { current } = this.state;
    if (this.#found?.source !== current) this.#found = { source: current, values: new Map() };
    const known = this.#found.values.get(name);
    if (known !== undefined) return known;

    const value = this.#lookUp(name);
    if (value !== undefined && FREQUENT.test(name)) this.#found.values.set(name, value);
    return value;
  }

  #lookUp(name: string): string | undefined {
    const fact = this.#serverFact(name) ?? this.#localeSetting(name);
    if (fact !== undefined) return fact;

    const { current } = this.state;
    const initial = definitionOf(name, this.#version)?.[0];
    if (initial === undefined) return this.#withoutDefinition(name);
    if (current.size === 0) return initial;

    const value = current.get(name);
    if (value !== undefined) return value;
    return isOfTransaction(name) ? current.get(`default_${name}`) ?? initial : initial;
  }

  /** The settings that describe the server, if it differs from their initial values. */
  #serverFact(name: string): string | undefined {
    const { backend } = this;
    switch (name) {
      case "ssl":
        return backend.client.offersTls ? "on" : undefined;
      case "port":
        return backend.client.link ? String(backend.client.link.server.port) : undefined;
      case "max_connections":
        return backend.client.maxConnections ? String(backend.client.maxConnections) : undefined;
      case "server_version":
        return `${this.#version}.0`;
      case "server_version_num":
        return `${this.#version}0000`;
      default:
        return undefined;
    }
  }

  /** The settings that follow from the locale of the database. */
  #localeSetting(name: string): string | undefined {
    if (!name.startsWith("lc_")) return undefined;

    if (name === "lc_collate" || name === "lc_ctype") {
      const { provider, locale, ctype = locale } = this.backend.names.shared.defaultLocale;
      if (provider === "libc") return name === "lc_ctype" ? ctype : locale;
    }

    // As after initdb, the other categories follow the locale too, if the engine has its formats.
    if (this.state.current.has(name) || !FORMAT_LOCALES.includes(name)) return undefined;
    const { locale, ctype } = this.backend.database.config;
    const ofLibc = locale?.endsWith("-x-icu") ? ctype : locale;
    return ofLibc?.startsWith("en_US") ? ofLibc : undefined;
  }

  #isReserved(name: string): boolean {
    return this.isPlpgsqlLoaded && name.startsWith("plpgsql.") && !DEFINITIONS.has(name);
  }

  /** Checks a name that a statement sets. Stored roles and routines may hold any name. */
  checkName(name: string): void {
    if (!name.includes(".") || (CUSTOM_NAME.test(name) && !this.#isReserved(name))) return;
    throw new SqlError("42602", `invalid configuration parameter name "${name}"`, {
      detail:
        "A custom name is made of plain identifiers and dots, and does not start with a loaded library.",
    });
  }

  #withoutDefinition(name: string): string | undefined {
    if (this.#isReserved(name)) return undefined;
    const { current } = this.state;
    if (NOT_FOR_SERVERS.test(name)) return this.#roleSetting(name) ?? current.get(name);
    return current.get(name) ?? this.#roleSetting(name) ?? listedDefault(name, this.#version);
  }

  get(name: string): string {
    const value = this.find(name);
    if (value === undefined) throw unknownSetting(name, this.#version);
    return value;
  }

  /** The values that have been set, as one text. It leaves out those that no plan depends on. */
  get signature(): string {
    const { current } = this.state;
    if (this.#signature?.source === current) return this.#signature.text;
    let text = "";
    for (const name of [...current.keys()].filter(affectsPlans).sort()) {
      text += `${name}\0${current.get(name)}\0`;
    }
    this.#signature = { source: current, text };
    return text;
  }

  /** The timeouts in milliseconds, which every step of every statement asks for. */
  get timeouts(): Timeouts {
    const { current } = this.state;
    if (this.#timeouts?.source === current) return this.#timeouts.limits;
    const limits = {
      statement: milliseconds(this.get("statement_timeout")),
      wholeTransaction: this.#version >= 17 ? milliseconds(this.get("transaction_timeout")) : 0,
      session: milliseconds(this.get("idle_session_timeout")),
      transaction: milliseconds(this.get("idle_in_transaction_session_timeout")),
    };
    this.#timeouts = { source: current, limits };
    return limits;
  }

  /** Without a value, resets the setting. */
  set(name: string, value: string | undefined, local: boolean): void {
    let checked = this.#check(name, value);
    // The catalog cannot be read while the session is being constructed.
    if (name === SEARCH_CONFIG && value !== undefined && this.#isConstructed) {
      checked = this.#searchConfigName(value) ?? raise(invalidValue(name, value));
    }
    this.#store(name, checked, local);
    if (name === "session_authorization") this.#store("role", "", local);
  }

  /** A list of settings that a role, a database or a routine keeps, after a clause has changed it. */
  amend(
    old: Record<string, string> = {},
    { name, value, fromCurrent }: SettingClause,
    isSystem = false,
  ): Record<string, string> {
    if (name === undefined) {
      return Object.fromEntries(Object.entries(old).filter(([key]) => !this.#mayStore(key)));
    }
    if (fromCurrent) value = this.get(name);
    if (!isSystem) checkSessionSetting(name);
    if (value !== undefined) this.checkName(name);
    this.#check(name, value);
    if (!this.#mayStore(name)) {
      throw insufficientPrivilege(`permission denied to set parameter "${name}"`);
    }
    if (name === SEARCH_CONFIG && value !== undefined && !this.#searchConfigName(value)) {
      // Another database may have it.
      this.backend.notice("NOTICE", "42704", `text search configuration "${value}" does not exist`);
    }

    const { [name]: _, ...others } = old;
    return value === undefined ? others : { ...old, [name]: value };
  }

  /** Whether PostgreSQL has this value of a setting, and the engine does not. */
  lacks(name: string, value: string): boolean {
    try {
      this.#check(name, value);
      return false;
    } catch (error) {
      if (!(error instanceof SqlError)) throw error;
      return error.code === "0A000";
    }
  }

  /** Like `amend()` for a routine, which fails for a value that the engine lacks only when it is called. */
  amendForRoutine(old: Record<string, string>, clause: SettingClause): Record<string, string> {
    const { name, value } = clause;
    if (name === undefined) return {};
    if (value === undefined || !this.lacks(name, value)) {
      return this.amend(old, clause);
    }
    checkSessionSetting(name);
    return { ...old, [name]: value };
  }

  resetAll(): void {
    for (const name of this.state.current.keys()) {
      if (!isOfTransaction(name) && !ROLE_KEYS.includes(name)) {
        this.#store(name, this.resetValue(name), false);
      }
    }
  }

  endTransaction(): void {
    const { session, current } = this.state;
    if (current !== session) this.state = { session, current: session };
  }

  /** Takes on the role and the settings that a routine asks for. Returns the function that ends that. */
  enter(routine: CatalogObject & Pick<Routine, "settings" | "securityDefiner">): () => void {
    const { settings, securityDefiner } = routine;
    if (!securityDefiner && settings.length === 0) return () => {};
    const before = this.state;
    if (securityDefiner) this.#store(DEFINER, String(ownerOf(this.backend.catalog, routine)), true);
    for (const [name, value] of settings) this.set(name, value, true);

    const entered = this.state;
    return () => {
      if (this.state === entered && entered.session === before.session) this.state = before;
      else this.#restore([DEFINER, ...settings.map(([name]) => name)], before.current);
    };
  }

  /** Runs a task with the rights of another role, as a function with SECURITY DEFINER would. */
  *asRole<T>(role: number, task: () => Task<T>): Task<T> {
    if (role === this.currentRole) return yield* task();
    const before = this.state.current;
    this.#store(DEFINER, String(role), true);
    try {
      return yield* task();
    } finally {
      this.#restore([DEFINER], before);
    }
  }

  /** Runs `work` with the built-in values, under which text forms are exact and unambiguous. */
  withDefaults<T>(work: () => T): T {
    const { state, currentRole } = this;
    this.state = {
      session: NONE,
      current: currentRole === this.loginRole ? NONE : new Map([[DEFINER, String(currentRole)]]),
    };
    try {
      return work();
    } finally {
      this.state = state;
    }
  }

  #restore(names: string[], before: Values): void {
    let { current } = this.state;
    for (const name of names) current = withValue(current, name, before.get(name));
    this.#change(this.state.session, current);
  }

  #change(session: Values, current: Values): void {
    const { state } = this;
    if (session !== state.session || current !== state.current) this.state = { session, current };
  }

  #roleSetting(name: string): string | undefined {
    if (name !== "role" && name !== "session_authorization" && name !== "is_superuser") {
      return undefined;
    }
    const assumed = name !== "session_authorization" && this.state.current.get("role");
    if (name === "role" && !assumed) return "none";
    const { role } = this.backend.names.rights.of(Number(assumed || this.sessionRole));
    return name !== "is_superuser" ? role.name : role.superuser ? "on" : "off";
  }

  #mayChange(name: string): boolean {
    return this.#isStarting || contextOf(name) === "user" ||
      this.backend.names.rights.role.superuser;
  }

  /** A custom setting may turn out to be for superusers, so only they can store it for later. */
  #mayStore(name: string): boolean {
    const isCustom = name.includes(".") &&
      !this.#mayBeLoaded(libraryOf(name, DEFINITIONS.has(name)));
    return isCustom ? this.backend.names.rights.role.superuser : this.#mayChange(name);
  }

  #mayBeLoaded(library: string | undefined): boolean {
    if (library === undefined) return false;
    return this.libraries.has(library) || mayLoadImplicitly(this.backend.catalog, library) ||
      PRELOAD_SETTINGS.some((name) => this.find(name)?.includes(library));
  }

  resetValue(name: string): string {
    return this.#initial.get(name) ?? definitionOf(name, this.#version)?.[0] ??
      listedDefault(name, this.#version) ?? "";
  }

  #checkRole(name: string, value: string | undefined): string {
    if (this.state.current.has(DEFINER)) {
      throw insufficientPrivilege(
        `cannot set parameter "${name}" within security-definer function`,
      );
    }
    if (value === undefined) return this.resetValue(name);
    if (name === "role" && value === "none") return "";
    const { rights, shared } = this.backend.names;
    const { oid } = shared.role(value, "22023");
    const isAllowed = name === "role"
      ? rights.of(this.sessionRole).canSetRole(oid)
      : oid === this.loginRole || rights.of(this.loginRole).role.superuser;
    if (!isAllowed) {
      throw insufficientPrivilege(`permission denied to set ${name.replace("_", " ")} "${value}"`);
    }
    return String(oid);
  }

  /** Returns the form in which a value is kept. */
  #check(name: string, value: string | undefined): string {
    if (name === "role" || name === "session_authorization") return this.#checkRole(name, value);
    if (name.includes(".") && !DEFINITIONS.has(name)) return value ?? this.resetValue(name);
    const definition = definitionOf(name, this.#version) ?? listedDefinition(name, this.#version);
    if (!definition && name !== "is_superuser") throw unknownSetting(name, this.#version);
    const normalize = definition?.[1];
    if (!normalize) throw new SqlError("55P02", `parameter "${name}" cannot be changed`);
    if (!this.#mayChange(name)) {
      throw insufficientPrivilege(`permission denied to set parameter "${name}"`);
    }
    const normal = value === undefined
      ? this.resetValue(name)
      : normalize(value, name, this.get(name));
    if (normal === undefined) throw invalidValue(name, value!);
    return normal;
  }

  /** The name of a text search configuration with its schema, which makes it independent of the search path. */
  #searchConfigName(value: string): string | undefined {
    const { names, catalog, objectNames } = this.backend;
    try {
      return names.print(catalog.get(objectNames!.parse("regconfig", value)), true);
    } catch (error) {
      if (!(error instanceof SqlError)) throw error;
      return undefined;
    }
  }

  #store(name: string, value: string, local: boolean): void {
    const { session, current } = this.state;
    const lasting = !local && !isOfTransaction(name)
      ? value
      : name.includes(".") && !DEFINITIONS.has(name)
      ? session.get(name) ?? ""
      : undefined;
    this.#change(
      lasting === undefined ? session : withValue(session, name, lasting),
      withValue(current, name, value),
    );
  }
}
