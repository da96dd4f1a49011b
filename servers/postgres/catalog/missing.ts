// The names of what PostgreSQL 15 has built in and the engine lacks. Using one fails with 0A000, not as
// a misspelling. `missing_test.ts` compares the lists with PostgreSQL's catalogs.
import { unsupported } from "../sql_error.ts";
import type { Name } from "../syntax/ast.ts";
import type { Type } from "../types/mod.ts";
import { systemTypes } from "./builtin_types.ts";
import { isRecordedFunction, recordedFunctions } from "./recorded.ts";

export const MISSING_NAMES = {
  setting: `
    allow_system_table_mods
    config_file data_directory
    default_toast_compression
    exit_on_error extension_destdir
    hba_file
    ident_file
    krb_server_keyfile
    listen_addresses lo_compat_privileges local_preload_libraries log_filename log_line_prefix
    output_plugin_libraries
    recovery_end_command recovery_init_sync_method
    recovery_min_apply_delay recovery_prefetch recovery_target recovery_target_action
    recovery_target_inclusive recovery_target_lsn recovery_target_name recovery_target_time
    recovery_target_timeline recovery_target_xid
    restrict_nonsystem_relation_kind session_preload_libraries
    ssl_ca_file ssl_cert_file ssl_ciphers ssl_crl_dir ssl_crl_file ssl_dh_params_file
    ssl_ecdh_curve ssl_key_file ssl_library ssl_max_protocol_version ssl_min_protocol_version
    ssl_passphrase_command ssl_passphrase_command_supports_reload ssl_prefer_server_ciphers
    syslog_facility syslog_ident syslog_sequence_numbers syslog_split_messages
    unix_socket_directories
    xmlbinary`,
  type: `
    gtsvector index_am_handler internal language_handler pg_brin_bloom_summary
    pg_brin_minmax_multi_summary pg_ddl_command table_am_handler tsm_handler`,
};

/** Functions of the grammar, which a new database does not list. */
const UNLISTED_FUNCTIONS = /^xmlconcat$/;

export function isMissing(kind: keyof typeof MISSING_NAMES, name: string): boolean {
  return MISSING_NAMES[kind].trim().split(/\s+/).includes(name);
}

/** For a name that the engine has no function for. One that is a type's name stands for a cast. */
export function refuseMissingFunction(
  { schema = "pg_catalog", name, pos }: Name,
  version: number,
): void {
  if (schema !== "pg_catalog" || systemTypes().byName.has(name)) return;
  const isListed = isRecordedFunction(name) && recordedFunctions(version).has(name);
  if (isListed || UNLISTED_FUNCTIONS.test(name)) throw unsupported(`function ${name}`, pos);
}

/** Built-in functions and operators that lack some of their forms, and the argument types of those. */
const INCOMPLETE: [RegExp, RegExp][] = [
  [/^(?:[-+&|~]|trunc|min|max)$/, /^(?:pg_lsn|tid|xid|_aclitem)$/],
  [/^(?:(?:var)?bit|interval|numeric|time(?:stamp)?(?:tz)?|varchar|bpchar)$/, /^(?:int4|date)$/],
];

export function mayLackOverload(name: string, types: readonly Type[]): boolean {
  return INCOMPLETE.some(([names, args]) =>
    names.test(name) && types.some((type) => args.test(type.name))
  );
}
