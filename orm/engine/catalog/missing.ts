// The names of what PostgreSQL 15 has built in and the engine lacks. Using one fails with 0A000, not as
// a misspelling. `missing_test.ts` compares the lists with PostgreSQL's catalogs.
import { unsupported } from "../sql_error.ts";
import type { Name } from "../syntax/ast.ts";
import type { Type } from "../types/mod.ts";

export const MISSING_NAMES = {
  function: `
    pg_available_extension_versions pg_timezone_abbrevs RI_FKey_cascade_del RI_FKey_cascade_upd
    RI_FKey_check_ins RI_FKey_check_upd RI_FKey_noaction_del RI_FKey_noaction_upd
    RI_FKey_restrict_del RI_FKey_restrict_upd RI_FKey_setdefault_del RI_FKey_setdefault_upd
    RI_FKey_setnull_del RI_FKey_setnull_upd aclinsert aclitemeq aclremove amvalidate anyarray_send
    anycompatiblearray_send anytextcat array_eq array_ge array_gt array_larger array_le array_lt
    array_ne array_send array_smaller arraycontained arraycontains arrayoverlap
    binary_upgrade_create_empty_extension binary_upgrade_set_missing_value
    binary_upgrade_set_next_array_pg_type_oid binary_upgrade_set_next_heap_pg_class_oid
    binary_upgrade_set_next_heap_relfilenode binary_upgrade_set_next_index_pg_class_oid
    binary_upgrade_set_next_index_relfilenode binary_upgrade_set_next_multirange_array_pg_type_oid
    binary_upgrade_set_next_multirange_pg_type_oid binary_upgrade_set_next_pg_authid_oid
    binary_upgrade_set_next_pg_enum_oid binary_upgrade_set_next_pg_tablespace_oid
    binary_upgrade_set_next_pg_type_oid binary_upgrade_set_next_toast_pg_class_oid
    binary_upgrade_set_next_toast_relfilenode binary_upgrade_set_record_init_privs bit_send bitand
    bitcat bitcmp biteq bitge bitgt bitle bitlt bitne bitnot bitor bitshiftleft bitshiftright
    bittypmodin bitxor box_above box_above_eq box_add box_below box_below_eq box_center box_contain
    box_contain_pt box_contained box_distance box_div box_eq box_ge box_gt box_intersect box_le
    box_left box_lt box_mul box_overabove box_overbelow box_overlap box_overleft box_overright
    box_right box_same box_send box_sub bpchar_larger bpchar_pattern_ge bpchar_pattern_gt
    bpchar_pattern_le bpchar_pattern_lt bpchar_smaller bpcharcmp bpchariclike bpcharicnlike
    bpcharicregexeq bpcharicregexne bpcharlike bpcharnlike bpcharregexeq bpcharregexne bpcharsend
    bpchartypmodin brin_bloom_summary_send brin_minmax_multi_summary_send btarraycmp btboolcmp
    btbpchar_pattern_cmp btcharcmp btequalimage btfloat48cmp btfloat4cmp btfloat84cmp btfloat8cmp
    btint24cmp btint28cmp btint2cmp btint42cmp btint48cmp btint4cmp btint82cmp btint84cmp btint8cmp
    btnamecmp btnametextcmp btoidcmp btoidvectorcmp btrecordcmp btrecordimagecmp bttext_pattern_cmp
    bttextcmp bttextnamecmp bttidcmp btvarstrequalimage byteacat byteacmp byteaeq byteage byteagt
    byteale bytealike bytealt byteane byteanlike byteasend cash_cmp cash_div_cash cash_div_flt4
    cash_div_flt8 cash_div_int2 cash_div_int4 cash_div_int8 cash_eq cash_ge cash_gt cash_le cash_lt
    cash_mi cash_mul_flt4 cash_mul_flt8 cash_mul_int2 cash_mul_int4 cash_mul_int8 cash_ne cash_pl
    cash_send cash_words cashlarger cashsmaller chareq charge chargt charle charlt charne charsend
    cideq cidr_send cidsend circle_above circle_add_pt circle_below circle_center circle_contain
    circle_contain_pt circle_contained circle_distance circle_div_pt circle_eq circle_ge circle_gt
    circle_le circle_left circle_lt circle_mul_pt circle_ne circle_overabove circle_overbelow
    circle_overlap circle_overleft circle_overright circle_right circle_same circle_send
    circle_sub_pt close_ls close_lseg close_pb close_pl close_ps close_sb cume_dist currtid2
    date_cmp date_cmp_timestamp date_cmp_timestamptz date_eq date_eq_timestamp date_eq_timestamptz
    date_ge date_ge_timestamp date_ge_timestamptz date_gt date_gt_timestamp date_gt_timestamptz
    date_larger date_le date_le_timestamp date_le_timestamptz date_lt date_lt_timestamp
    date_lt_timestamptz date_mi date_mi_interval date_mii date_ne date_ne_timestamp
    date_ne_timestamptz date_pl_interval date_pli date_send date_smaller daterange_canonical
    daterange_subdiff datetime_pl datetimetz_pl dcbrt dense_rank dexp dist_bp dist_bs dist_cpoint
    dist_cpoly dist_lp dist_ls dist_pathp dist_pb dist_pc dist_pl dist_polyc dist_polyp dist_ppath
    dist_ppoly dist_ps dist_sb dist_sl dist_sp dlog1 dlog10 dpow dround dsqrt dtrunc
    elem_contained_by_multirange elem_contained_by_range enum_cmp enum_eq enum_ge enum_gt
    enum_larger enum_le enum_lt enum_ne enum_send enum_smaller float48div float48eq float48ge
    float48gt float48le float48lt float48mi float48mul float48ne float48pl float4_accum float4abs
    float4larger float4smaller float4um float4up float84div float84eq float84ge float84gt float84le
    float84lt float84mi float84mul float84ne float84pl float8_accum float8_avg float8_combine
    float8_corr float8_covar_pop float8_covar_samp float8_regr_accum float8_regr_avgx
    float8_regr_avgy float8_regr_combine float8_regr_intercept float8_regr_r2 float8_regr_slope
    float8_regr_sxx float8_regr_sxy float8_regr_syy float8_stddev_pop float8_stddev_samp
    float8_var_pop float8_var_samp float8abs float8larger float8smaller float8um float8up
    flt4_mul_cash flt8_mul_cash fmgr_c_validator fmgr_internal_validator fmgr_sql_validator
    gin_cmp_tslexeme gin_compare_jsonb hash_aclitem hash_aclitem_extended hash_array
    hash_array_extended hash_multirange hash_multirange_extended hash_range hash_range_extended
    hash_record hash_record_extended hashenum hashenumextended hashinet hashinetextended
    hashoidvector hashoidvectorextended hashtid hashtidextended in_range inet_send int24div int24eq
    int24ge int24gt int24le int24lt int24mi int24mul int24ne int24pl int28div int28eq int28ge
    int28gt int28le int28lt int28mi int28mul int28ne int28pl int2_avg_accum int2_avg_accum_inv
    int2_mul_cash int2_sum int2abs int2int4_sum int2mod int2not int2shl int2shr int2up
    int2vectorsend int42div int42eq int42ge int42gt int42le int42lt int42mi int42mul int42ne int42pl
    int48div int48eq int48ge int48gt int48le int48lt int48mi int48mul int48ne int48pl int4_avg_accum
    int4_avg_accum_inv int4_avg_combine int4_mul_cash int4_sum int4abs int4mod int4not
    int4range_canonical int4range_subdiff int4shl int4shr int4up int82div int82eq int82ge int82gt
    int82le int82lt int82mi int82mul int82ne int82pl int84div int84eq int84ge int84gt int84le
    int84lt int84mi int84mul int84ne int84pl int8_avg int8_mul_cash int8_sum int8abs int8dec
    int8dec_any int8inc_any int8inc_float8_float8 int8mod int8not int8range_canonical
    int8range_subdiff int8shl int8shr int8up integer_pl_date inter_lb inter_sb inter_sl
    interval_accum interval_accum_inv interval_avg interval_cmp interval_combine interval_div
    interval_eq interval_ge interval_gt interval_larger interval_le interval_lt interval_mi
    interval_mul interval_ne interval_pl interval_pl_date interval_pl_time interval_pl_timestamp
    interval_pl_timestamptz interval_pl_timetz interval_send interval_smaller interval_um
    intervaltypmodin json_send jsonb_cmp jsonb_eq jsonb_ge jsonb_gt jsonb_hash jsonb_hash_extended
    jsonb_le jsonb_lt jsonb_ne jsonb_path_exists_opr jsonb_path_match_opr jsonb_send jsonpath_send
    line_distance line_eq line_horizontal line_interpt line_intersect line_parallel line_perp
    line_send line_vertical lo_export lo_import lseg_center lseg_distance lseg_eq lseg_ge lseg_gt
    lseg_horizontal lseg_interpt lseg_intersect lseg_le lseg_length lseg_lt lseg_ne lseg_parallel
    lseg_perp lseg_send lseg_vertical macaddr8_and macaddr8_cmp macaddr8_eq macaddr8_ge macaddr8_gt
    macaddr8_le macaddr8_lt macaddr8_ne macaddr8_not macaddr8_or macaddr8_send macaddr_and
    macaddr_cmp macaddr_eq macaddr_ge macaddr_gt macaddr_le macaddr_lt macaddr_ne macaddr_not
    macaddr_or macaddr_send mul_d_interval multirange_adjacent_multirange multirange_adjacent_range
    multirange_after_multirange multirange_after_range multirange_before_multirange
    multirange_before_range multirange_cmp multirange_contained_by_multirange
    multirange_contained_by_range multirange_contains_elem multirange_contains_multirange
    multirange_contains_range multirange_eq multirange_ge multirange_gt multirange_intersect
    multirange_intersect_agg_transfn multirange_le multirange_lt multirange_minus multirange_ne
    multirange_overlaps_multirange multirange_overlaps_range multirange_overleft_multirange
    multirange_overleft_range multirange_overright_multirange multirange_overright_range
    multirange_send multirange_union nameconcatoid nameeqtext namegetext namegttext nameiclike
    nameicnlike nameicregexeq nameicregexne nameletext namelike namelttext namenetext namenlike
    nameregexeq nameregexne namesend network_cmp network_eq network_ge network_gt network_larger
    network_le network_lt network_ne network_overlap network_smaller network_sub network_subeq
    network_sup network_supeq numeric_abs numeric_cmp numeric_div_trunc numeric_eq numeric_exp
    numeric_ge numeric_gt numeric_larger numeric_le numeric_ln numeric_log numeric_lt numeric_mod
    numeric_ne numeric_pl_pg_lsn numeric_power numeric_smaller numeric_sqrt numeric_uminus
    numeric_uplus numerictypmodin numrange_subdiff oidlarger oidsend oidsmaller oidvectoreq
    oidvectorge oidvectorgt oidvectorle oidvectorlt oidvectorne oidvectorsend on_pb on_pl on_ppath
    on_ps on_sb on_sl path_add path_add_pt path_contain_pt path_distance path_div_pt path_inter
    path_length path_mul_pt path_n_eq path_n_ge path_n_gt path_n_le path_n_lt path_npoints path_send
    path_sub_pt percent_rank pg_backup_start pg_backup_stop pg_config pg_control_checkpoint
    pg_control_init pg_control_recovery
    pg_copy_physical_replication_slot
    pg_create_physical_replication_slot pg_create_restore_point pg_cursor pg_ddl_command_send
    pg_dependencies_send pg_encoding_max_length
    pg_get_backend_memory_contexts pg_get_function_arg_default
    pg_get_replication_slots pg_get_shmem_allocations pg_get_statisticsobjdef_expressions
    pg_get_wal_replay_pause_state pg_get_wal_resource_managers pg_hba_file_rules
    pg_ident_file_mappings pg_indexam_progress_phasename pg_is_wal_replay_paused pg_lock_status
    pg_log_backend_memory_contexts
    pg_ls_dir pg_ls_logdir
    pg_ls_replslotdir pg_lsn_cmp pg_lsn_eq pg_lsn_ge pg_lsn_gt pg_lsn_hash pg_lsn_hash_extended
    pg_lsn_larger pg_lsn_le pg_lsn_lt pg_lsn_mi pg_lsn_mii pg_lsn_ne pg_lsn_pli pg_lsn_send
    pg_lsn_smaller pg_mcv_list_items pg_mcv_list_send pg_ndistinct_send pg_nextoid pg_node_tree_send
    pg_prepared_statement pg_prepared_xact pg_promote pg_read_binary_file pg_read_file
    pg_read_file_old pg_replication_origin_advance pg_replication_origin_create
    pg_replication_origin_drop pg_replication_origin_oid pg_replication_origin_progress
    pg_replication_origin_session_is_setup pg_replication_origin_session_progress
    pg_replication_origin_session_reset pg_replication_origin_session_setup
    pg_replication_origin_xact_reset pg_replication_origin_xact_setup
    pg_rotate_logfile pg_rotate_logfile_old pg_sequence_parameters pg_show_all_file_settings
    pg_show_replication_origin_status pg_snapshot_send pg_stat_file pg_stat_get_activity
    pg_stat_get_archiver pg_stat_get_bgwriter_buf_written_checkpoints
    pg_stat_get_bgwriter_buf_written_clean pg_stat_get_bgwriter_maxwritten_clean
    pg_stat_get_bgwriter_requested_checkpoints pg_stat_get_bgwriter_stat_reset_time
    pg_stat_get_bgwriter_timed_checkpoints pg_stat_get_buf_alloc pg_stat_get_buf_fsync_backend
    pg_stat_get_buf_written_backend pg_stat_get_checkpoint_sync_time
    pg_stat_get_checkpoint_write_time pg_stat_get_db_active_time pg_stat_get_db_blk_read_time
    pg_stat_get_db_blk_write_time pg_stat_get_db_checksum_failures
    pg_stat_get_db_checksum_last_failure pg_stat_get_db_conflict_bufferpin
    pg_stat_get_db_conflict_lock pg_stat_get_db_conflict_snapshot
    pg_stat_get_db_conflict_startup_deadlock pg_stat_get_db_conflict_tablespace
    pg_stat_get_db_idle_in_transaction_time pg_stat_get_db_session_time
    pg_stat_get_db_sessions_abandoned pg_stat_get_db_sessions_fatal pg_stat_get_db_sessions_killed
    pg_stat_get_function_calls pg_stat_get_function_self_time pg_stat_get_function_total_time
    pg_stat_get_progress_info pg_stat_get_recovery_prefetch pg_stat_get_replication_slot
    pg_stat_get_slru pg_stat_get_snapshot_timestamp pg_stat_get_subscription
    pg_stat_get_subscription_stats pg_stat_get_wal pg_stat_get_wal_receiver pg_stat_get_wal_senders
    pg_stat_get_xact_function_calls
    pg_stat_get_xact_function_self_time pg_stat_get_xact_function_total_time
    pg_stat_have_stats
    pg_stat_reset_shared pg_stat_reset_single_function_counters
    pg_stat_reset_slru pg_stat_reset_subscription_stats pg_stop_making_pinned_objects pg_switch_wal
    pg_wal_replay_pause pg_wal_replay_resume pg_walfile_name pg_walfile_name_offset
    plpgsql_call_handler plpgsql_validator point_above point_add point_below point_distance
    point_div point_eq point_horiz point_left point_mul point_ne point_right point_send point_sub
    point_vert poly_above poly_below poly_center poly_contain poly_contain_pt poly_contained
    poly_distance poly_left poly_npoints poly_overabove poly_overbelow poly_overlap poly_overleft
    poly_overright poly_right poly_same poly_send postgresql_fdw_validator pt_contained_circle
    pt_contained_poly range_adjacent range_adjacent_multirange range_after range_after_multirange
    range_before range_before_multirange range_cmp range_contained_by range_contained_by_multirange
    range_contains range_contains_elem range_contains_multirange range_eq range_ge range_gt
    range_intersect range_intersect_agg_transfn range_le range_lt range_minus range_ne
    range_overlaps range_overlaps_multirange range_overleft range_overleft_multirange
    range_overright range_overright_multirange range_send range_union rank record_eq record_ge
    record_gt record_image_eq record_image_ge record_image_gt record_image_le record_image_lt
    record_image_ne record_le record_lt record_ne record_send regclasssend regcollationsend
    regconfigsend regdictionarysend regnamespacesend regoperatorsend regopersend regproceduresend
    regprocsend regrolesend regtypesend satisfies_hash_partition similar_escape
    spg_poly_quad_compress text_larger text_pattern_ge text_pattern_gt text_pattern_le
    text_pattern_lt text_smaller textanycat texteqname textgename textgtname texticlike texticnlike
    texticregexeq texticregexne textlen textlename textlike textltname textnename textnlike
    textregexeq textregexne tideq tidge tidgt tidlarger tidle tidlt tidne tidsend tidsmaller
    time_cmp time_eq time_ge time_gt time_larger time_le time_lt time_mi_interval time_mi_time
    time_ne time_pl_interval time_send time_smaller timedate_pl timestamp_cmp timestamp_cmp_date
    timestamp_cmp_timestamptz timestamp_eq timestamp_eq_date timestamp_eq_timestamptz timestamp_ge
    timestamp_ge_date timestamp_ge_timestamptz timestamp_gt timestamp_gt_date
    timestamp_gt_timestamptz timestamp_larger timestamp_le timestamp_le_date
    timestamp_le_timestamptz timestamp_lt timestamp_lt_date timestamp_lt_timestamptz timestamp_mi
    timestamp_mi_interval timestamp_ne timestamp_ne_date timestamp_ne_timestamptz
    timestamp_pl_interval timestamp_send timestamp_smaller timestamptypmodin timestamptz_cmp
    timestamptz_cmp_date timestamptz_cmp_timestamp timestamptz_eq timestamptz_eq_date
    timestamptz_eq_timestamp timestamptz_ge timestamptz_ge_date timestamptz_ge_timestamp
    timestamptz_gt timestamptz_gt_date timestamptz_gt_timestamp timestamptz_larger timestamptz_le
    timestamptz_le_date timestamptz_le_timestamp timestamptz_lt timestamptz_lt_date
    timestamptz_lt_timestamp timestamptz_mi timestamptz_mi_interval timestamptz_ne
    timestamptz_ne_date timestamptz_ne_timestamp timestamptz_pl_interval timestamptz_smaller
    timestamptztypmodin timetypmodin timetz_cmp timetz_eq timetz_ge timetz_gt timetz_hash
    timetz_hash_extended timetz_larger timetz_le timetz_lt timetz_mi_interval timetz_ne
    timetz_pl_interval timetz_send timetz_smaller timetzdate_pl timetztypmodin ts_match_tq
    ts_match_tt tsq_mcontained tsq_mcontains tsquery_cmp tsquery_eq tsquery_ge tsquery_gt tsquery_le
    tsquery_lt tsquery_ne tsquerysend tsrange_subdiff tstzrange_subdiff tsvector_cmp tsvector_eq
    tsvector_ge tsvector_gt tsvector_le tsvector_lt tsvector_ne tsvectorsend txid_snapshot_send
    unique_key_recheck unknownsend uuid_cmp uuid_eq uuid_ge uuid_gt uuid_le uuid_lt uuid_ne
    varbit_send varbitcmp varbiteq varbitge varbitgt varbitle varbitlt varbitne varbittypmodin
    varcharsend varchartypmodin void_send xid8_larger xid8_smaller xid8cmp xid8eq xid8ge xid8gt
    xid8le xid8lt xid8ne xid8send xideq xideqint4 xidneq xidneqint4 xidsend xml_send xmlconcat2
    xmlvalidate`,
  setting: `
    allow_system_table_mods
    config_file data_directory
    default_toast_compression
    exit_on_error extension_destdir
    hba_file
    ident_file
    krb_server_keyfile
    listen_addresses lo_compat_privileges local_preload_libraries log_filename log_line_prefix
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

/** Functions of the grammar and of extensions, which a new database does not list. */
const UNLISTED_FUNCTIONS = /^(?:xmlconcat|(?:set|show)_limit)$/;

export function isMissing(kind: keyof typeof MISSING_NAMES, name: string): boolean {
  return MISSING_NAMES[kind].trim().split(/\s+/).includes(name) ||
    (kind === "function" && UNLISTED_FUNCTIONS.test(name));
}

export function refuseMissingFunction({ schema = "pg_catalog", name, pos }: Name): void {
  if (schema === "pg_catalog" && isMissing("function", name)) {
    throw unsupported(`function ${name}`, pos);
  }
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
