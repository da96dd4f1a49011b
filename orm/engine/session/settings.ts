import { SqlError, unsupported } from "../sql_error.ts";
import { canonicalSetting } from "../types/mod.ts";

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
  const given = current === "on" || current === "off"
    ? flag(value, name, current)!
    : value.replace(/['-]/g, "").replace(/^unicode$/i, "utf8");
  if (given.toLowerCase() !== current.toLowerCase()) throw unsupported(`${name} = ${value}`);
  return current;
};

/** Initial values. A setting without a function cannot be changed. */
const DEFINITIONS = new Map(Object.entries<[string, Normalize?]>({
  application_name: ["", anything],
  bytea_output: ["hex", oneOf("hex", "escape")],
  check_function_bodies: ["on", flag],
  client_encoding: ["UTF8", fixed],
  client_min_messages: ["notice", oneOf(...MESSAGE_LEVELS)],
  datestyle: ["ISO, MDY", calendar],
  deadlock_timeout: ["1s", duration],
  default_table_access_method: ["heap", fixed],
  default_tablespace: ["", fixed],
  default_transaction_deferrable: ["off", fixed],
  default_transaction_isolation: ["read committed", isolation],
  default_transaction_read_only: ["off", flag],
  default_with_oids: ["off", fixed],
  enable_hashagg: ["on", flag],
  enable_seqscan: ["on", flag],
  enable_hashjoin: ["on", flag],
  enable_indexscan: ["on", flag],
  extra_float_digits: ["1", (value) => /^(?:[0-3]|-\d|-1[0-5])$/.test(value) ? value : undefined],
  idle_in_transaction_session_timeout: ["0", duration],
  in_hot_standby: ["off"],
  integer_datetimes: ["on"],
  intervalstyle: ["postgres", calendar],
  is_superuser: ["on"],
  lc_collate: ["C"],
  lc_ctype: ["C.UTF-8"],
  lc_messages: ["C", fixed],
  lc_monetary: ["C", fixed],
  lc_numeric: ["C", fixed],
  lc_time: ["C", fixed],
  lock_timeout: ["0", duration],
  max_identifier_length: ["63"],
  max_index_keys: ["32"],
  row_security: ["on", flag],
  search_path: ['"$user", public', anything],
  server_encoding: ["UTF8"],
  server_version: ["15.0"],
  server_version_num: ["150000"],
  session_replication_role: ["origin", oneOf("origin", "replica", "local")],
  standard_conforming_strings: ["on", fixed],
  statement_timeout: ["0", duration],
  synchronize_seqscans: ["off", fixed],
  synchronous_commit: ["on", flag],
  timezone: ["UTC", calendar],
  transaction_deferrable: ["off", fixed],
  transaction_isolation: ["read committed", isolation],
  transaction_read_only: ["off", flag],
  xmloption: ["content", fixed],
  // Plans and machinery that the engine lacks, and that can therefore only be off.
  enable_bitmapscan: ["off", fixed],
  enable_indexonlyscan: ["off", fixed],
  enable_mergejoin: ["off", fixed],
  jit: ["off", fixed],
  max_parallel_workers_per_gather: ["0", fixed],
}));
const UNSUPPORTED =
  /^(?:enable_\w+|\w+_(?:cost|mem|limit|timeout|buffers)|\w*parallel\w*|geqo\w*|log_\w+|plan_cache_mode|role|session_authorization)$/;

export const SETTING_NAMES = [...DEFINITIONS.keys()];

/** The name as PostgreSQL spells it. */
export function displayName(name: string): string {
  return ["DateStyle", "IntervalStyle", "TimeZone"].find((one) => one.toLowerCase() === name) ??
    name;
}

type Values = ReadonlyMap<string, string>;
/** `current` is `session` with the values that end with the transaction. */
export interface SettingsState {
  readonly session: Values;
  readonly current: Values;
}

const NONE: Values = new Map();

function unknownSetting(name: string): SqlError {
  return UNSUPPORTED.test(name)
    ? unsupported(`configuration parameter "${name}"`)
    : new SqlError("42704", `unrecognized configuration parameter "${name}"`);
}

/** The settings of a session, by lower-case name. */
export class Settings {
  /** Immutable, so that a rollback can put an earlier one back. */
  state: SettingsState = { session: NONE, current: NONE };
  readonly #initial = NONE;

  constructor(initial: Iterable<[string, string]>) {
    for (const [name, value] of initial) this.set(name.toLowerCase(), value, false);
    this.#initial = this.state.session;
  }

  find(name: string): string | undefined {
    const { current } = this.state;
    if (current.size === 0) return DEFINITIONS.get(name)?.[0];
    return current.get(name) ??
      (name.startsWith("transaction_") ? current.get(`default_${name}`) : undefined) ??
      DEFINITIONS.get(name)?.[0];
  }

  get(name: string): string {
    const value = this.find(name);
    if (value === undefined) throw unknownSetting(name);
    return value;
  }

  /** Without a value, resets the setting. */
  set(name: string, value: string | undefined, local: boolean): void {
    const definition = name.includes(".") ? ["", anything] as const : DEFINITIONS.get(name);
    if (!definition) throw unknownSetting(name);
    const [initial, normalize] = definition;
    if (!normalize) throw new SqlError("55P02", `parameter "${name}" cannot be changed`);
    const normal = value === undefined
      ? this.#initial.get(name) ?? initial
      : normalize(value, name, this.find(name) ?? "");
    if (normal === undefined) {
      throw new SqlError("22023", `invalid value for parameter "${name}": "${value}"`);
    }
    const { session, current } = this.state;
    const lasting = !local && !name.startsWith("transaction_")
      ? normal
      : name.includes(".")
      ? session.get(name) ?? ""
      : undefined;
    this.state = {
      session: lasting === undefined ? session : new Map(session).set(name, lasting),
      current: new Map(current).set(name, normal),
    };
  }

  resetAll(): void {
    for (const name of this.state.current.keys()) {
      if (!name.startsWith("transaction_")) this.set(name, undefined, false);
    }
  }

  endTransaction(): void {
    const { session, current } = this.state;
    if (current !== session) this.state = { session, current: session };
  }

  /** Runs `work` with the built-in values, under which text forms are exact and unambiguous. */
  withDefaults<T>(work: () => T): T {
    const { state } = this;
    this.state = { session: NONE, current: NONE };
    try {
      return work();
    } finally {
      this.state = state;
    }
  }
}
