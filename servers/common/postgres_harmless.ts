/**
 * PostgreSQL's settings that the engine lacks, from the chapter "Server Configuration" of its manual. Those here
 * change nothing that a client sees, or have the value that the engine has anyway. Any other stops the start.
 */
import { versionHasSetting } from "./postgres_settings.ts";

const HARMLESS: readonly RegExp[] = [
  // The process, its sockets and its log
  /^(?:listen_addresses|unix_socket_(?:directories|group|permissions)|ident_file|external_pid_file)$/,
  /^(?:log_(?:file_mode|filename|line_prefix|connections)|syslog_(?:facility|ident|sequence_numbers|split_messages))$/,
  /^(?:local|session)_preload_libraries$/,
  // Ways to log in that are off
  /^ssl_(?:(?:ca|cert|crl|dh_params|key)_file|crl_dir|(?:prefer_server_)?ciphers|ecdh_curve|(?:max|min)_protocol_version)$/,
  /^(?:ssl_passphrase_command(?:_supports_reload)?|krb_(?:caseins_users|server_keyfile))$/,
  // Recovery and replication
  /^max_prepared_transactions$/,
  /^recovery_(?:end_command|init_sync_method|min_apply_delay|prefetch|target(?:_(?:action|inclusive|lsn|name|time|timeline|xid))?)$/,
];
/** The same among those that only some versions have. No other name gets this far, so these may be loose. */
const HARMLESS_IN_SOME_VERSIONS: readonly RegExp[] = [
  /^(?:reserved_connections|log_lock_failures|track_cost_delay_timing|icu_validation_level|default_toast_compression)$/,
  /^(?:ssl|gss|io|file|extension|recovery|send_abort|(?:auto)?vacuum|max)_|_(?:buffers|libraries|slots)$/,
  /^(?:summarize_wal|wal_(?:summary_keep_time|keep_segments)|md5_password_warnings)$/,
  /^(?:stats_temp_directory|replacement_sort_tuples|min_parallel_relation_size|operator_precedence_warning)$/,
];

const ON = /^(?:on|t|true|y|yes|1)$/i;
const OFF = /^(?:off|f|false|n|no|0)$/i;
/** The settings that clients would notice, each with the values that are harmless. */
const FIXED: ReadonlyMap<string, RegExp> = new Map(Object.entries({
  allow_alter_system: ON,
  db_user_namespace: OFF,
  exit_on_error: OFF,
  extension_destdir: /^$/,
  idle_replication_slot_timeout: /^0\s*[a-z]*$/,
  lc_messages: /^(?:C|POSIX|en_\w+|)(?:\..*)?$/,
  lo_compat_privileges: OFF,
  port: /^5432$/,
  sql_inheritance: ON,
  ssl: OFF,
  synchronous_standby_names: /^$/,
  timezone_abbreviations: /^Default$/i,
  xmlbinary: /^base64$/i,
}));
/** Libraries that only measure, log or warm caches, and those that are built in. */
const HARMLESS_LIBRARY =
  /^(?:\$libdir\/)?(?:pg_stat_statements|auto_explain|pg_prewarm|pgaudit|plpgsql|vector|pgoutput|test_decoding|wal2json|decoderbufs|timescaledb|postgis-3)$/;

/** Returns the part of a setting that clients would miss, if it has one. The engine may refuse others too. */
export function refusedPartOf(name: string, value: string): string | undefined {
  if (FIXED.get(name)?.test(value) === false) return `${name}=${value}`;
  if (!name.endsWith("_preload_libraries")) return undefined;

  const missing = value.match(/[^\s,"']+/g)?.find((library) => !HARMLESS_LIBRARY.test(library));
  return missing && `the library ${missing}`;
}

/** Tells whether a setting that has no refused part can be left out. */
export function isHarmless(name: string, version: number): boolean {
  const patterns = versionHasSetting(version, name) ? HARMLESS_IN_SOME_VERSIONS : HARMLESS;
  return FIXED.has(name) || patterns.some((pattern) => pattern.test(name));
}
