/**
 * The names of Elasticsearch's API that no reader implements, each in one of two classes.
 *
 * - `tuning` changes no result: it is accepted, and where it belongs to a definition, stored and shown.
 * - `refused` would change a result. It is accepted only if it is empty, or has the default behind its `=`.
 *
 * A key lists the parts of a request to which its names apply, and a name may have a `*`. Any other name is
 * one that Elasticsearch does not know either.
 */
import { getOrInsert } from "../../../_internal/get_or_insert.ts";
import { isContainer } from "../_exact_json.ts";
import { fitsPattern } from "../_mapping.ts";

const METRICS = "min max avg sum value_count stats extended_stats";
const PIPELINES = "avg_bucket sum_bucket min_bucket max_bucket stats_bucket percentiles_bucket " +
  "extended_stats_bucket derivative serial_diff cumulative_sum";

const CLASSES: Readonly<Record<string, { tuning?: string; refused?: string }>> = {
  "settings": {
    tuning: `number_of_* auto_expand_* routing.* routing_partition_size allocation.* unassigned.*
      replication.type segment_replication.* write.wait_for_active_shards priority shard.* check_on_startup
      recovery.type codec codec.* compound_format use_compound_file store.* translog.* soft_deletes.*
      gc_deletes merge.* merge_on_flush.* auto_force_merge.* flush_after_merge periodic_flush_interval
      check_pending_flush.* unreferenced_file_cleanup.* optimize_* force_memory_term_dictionary
      load_fixed_bitset_filters_eagerly warmer.enabled fielddata.cache requests.cache.enable
      queries.cache.enabled search.idle.after search.throttled search.concurrent* search.star_tree_index.*
      search.slowlog.* indexing.slowlog.* indexing_pressure.* composite_index* aggregation.streaming.*
      lifecycle.* max_ngram_diff max_shingle_diff max_inner_result_window max_rescore_window
      max_docvalue_fields_search max_script_fields max_refresh_listeners max_slices_per_*
      max_adjacency_matrix_filters top_metrics_max_size analyze.max_token_count query.max_nested_depth
      highlight.max_analyzed_offset highlight.weight_matches_mode.enabled mapping.nested_fields.limit
      mapping.field_name_length.limit mapping.dimension_fields.limit knn knn.*
      plugins.index_state_management.* opendistro.index_state_management.*`,
    refused: `mode=standard routing_path blocks.metadata=false blocks.search_only=false
      append_only.enabled=false query_string.lenient=false query.parse.allow_unmapped_fields=true
      search.default_pipeline=_none ingestion_source.* remote_store.* derived_source.* time_series.*
      mapping.exclude_source_vectors=false
      uuid provided_name creation_date* version.* format verified_before_close`,
  },
  "cluster_settings": {
    tuning: `cluster.routing.* cluster.info.* cluster.metadata.* cluster.max_shards_per_node*
      cluster.max_voting_config_exclusions cluster.no_*_block cluster.persistent_tasks.* cluster.service.*
      cluster.deprecation_indexing.* cluster.logsdb.* cluster.default_number_of_replicas logger.* indices.recovery.*
      indices.breaker.* indices.lifecycle.* indices.mapping.dynamic_timeout indices.mapping.max_in_flight_updates
      indices.store.* indices.requests.cache.* indices.replication.* network.breaker.* script.cache.*
      script.context.* script.max_compilations_rate search.concurrent* search.low_level_cancellation
      search.max_open_*_context search.keep_alive_interval search_backpressure.* shard_indexing_pressure.*
      admission_control.* task_resource_* segrep.* snapshot.* slm.* data_streams.lifecycle.* health.*
      transport.tracer.* http.tracer.* ingest.geoip.* stack.templates.enabled knn.* xpack.monitoring.* xpack.ml.*
      plugins.index_state_management.* plugins.ml_commons.*`,
    refused: `cluster.blocks.*=false cluster.remote.* cluster.indices.close.enable=true
      indices.id_field_data.enabled=true indices.query.* search.allow_expensive_queries=true
      search.default_allow_partial_results=true search.default_search_timeout=-1 search.max_buckets=65536
      search.max_keep_alive=24h search.default_keep_alive=5m script.max_size_in_bytes=65535
      action.search.shard_count.limit compatibility.override_main_response_version=false`,
  },
  "mappings": {
    tuning: "_field_names",
    refused: `enabled=true subobjects=true _size all_field
      index_field`,
  },
  "field": {
    // Every field has its column, and its stored value in the document.
    tuning: `store doc_values eager_global_ordinals meta index_phrases index_prefixes precision_step
      time_series_dimension time_series_metric`,
    refused:
      `include_in_parent=false include_in_root=false split_queries_on_whitespace=false boost=1
      subobjects=true fielddata=false fielddata_frequency_filter locale script on_script_error model_id`,
  },
  "field_of_another_type": {
    refused: "properties fields dynamic ignore_above copy_to similarity null_value",
  },
  "field_type": {
    refused:
      `percolator version aggregate_metric_double flat_object flattened constant_keyword histogram
      murmur3 token_count geo_shape xy_point xy_shape point shape semantic semantic_text
      sparse_vector icu_collation_keyword`,
  },
  "parameters": {
    // The endpoints that follow `routing` read it.
    tuning: `routing preference local timeout master_timeout cluster_manager_timeout
      wait_for_active_shards human error_trace task_execution_timeout cancel_after_time_interval stats
      search_timeout request_cache`,
    refused:
      `search_pipeline=_none verbose_pipeline=false phase_took=false profile=false suggest_field
      suggest_mode suggest_size suggest_text include_named_queries_score=false stored_fields terminate_after from sort
      allow_partial_pit_creation=false allow_partial_results index type version version_type`,
  },
  "search": {
    tuning: "stats",
    refused: `profile=false ext search_pipeline verbose_pipeline=false rank
      retriever include_named_queries_score=false slice`,
  },
  "sort": { refused: "numeric_type" },
  "nested": { refused: "max_children" },
  "collapse": { tuning: "max_concurrent_group_searches" },
  "inner_hits top_hits": {
    refused:
      `explain=false collapse docvalue_fields fields stored_fields script_fields highlight field
      missing script ignore_unmapped=false`,
  },
  "highlight": {
    // One highlighter stands in for all of Elasticsearch's.
    tuning: `force_source max_analyzed_offset max_analyzer_offset phrase_limit boundary_max_scan
      highlight_filter max_fragment_length options`,
    refused: `boundary_chars boundary_scanner=sentence boundary_scanner_locale fragmenter=span
      fragment_offset matched_fields`,
  },
  "query_type": {
    refused: `agentic common distance_feature geo_shape xy_shape shape hybrid
      intervals neural neural_sparse sparse_vector text_expansion semantic percolate sltr template type
      rule span_containing field_masking_span span_field_masking span_first span_multi span_not span_or
      span_within`,
  },
  "bool": { refused: "adjust_pure_negative=true" },
  "match multi_match": { refused: "cutoff_frequency" },
  "regexp query_string": { tuning: "max_determinized_states" },
  "query_string": { refused: "quote_analyzer" },
  "terms": { refused: "value_type=default" },
  "geo_distance": { refused: "unit=m" },
  "geo_bounds geo_centroid": { refused: "missing script count location" },
  "geohash_grid geotile_grid": { refused: "bounds" },
  "bucket_script bucket_selector": { refused: "format gap_policy=skip" },
  "terms_set": { refused: "minimum_should_match_script" },
  "more_like_this like unlike": {
    tuning: "routing fail_on_unsupported_field",
    refused: "per_field_analyzer version version_type",
  },
  "aggregation_type": {
    refused:
      `adjacency_matrix children parent boxplot cumulative_cardinality diversified_sampler matrix_stats
      median_absolute_deviation moving_avg moving_percentiles moving_fn normalize rate
      random_sampler scripted_metric significant_text t_test string_stats
      variable_width_histogram`,
  },
  "terms multi_terms": { tuning: "execution_hint collect_mode shard_min_doc_count" },
  "cardinality": { tuning: "precision_threshold execution_hint" },
  "percentiles percentile_ranks": { tuning: "tdigest hdr" },
  [`${METRICS} histogram date_histogram range date_range ip_range cardinality percentiles percentile_ranks`]:
    {
      tuning: "value_type",
    },
  "significant_terms": { refused: "gnd script_heuristic p_value" },
  "knn": { refused: "query_vector_builder expand_nested_docs=false" },
  "date_histogram auto_date_histogram": { refused: "interval params offset" },
  "missing": { refused: "missing" },
  [PIPELINES]: { refused: "unit" },
};

/** The entries of each part that has any, split when they are first needed. */
let entries: Map<string, string[]> | undefined;

function entriesFor(part: string, kind: "tuning" | "refused"): readonly string[] {
  if (entries === undefined) {
    entries = new Map();
    for (const [parts, classes] of Object.entries(CLASSES)) {
      for (const [name, text] of Object.entries(classes)) {
        for (const one of parts.split(" ")) {
          getOrInsert(entries, `${name} ${one}`, () => []).push(...text.split(/\s+/));
        }
      }
    }
  }
  return entries.get(`${kind} ${part}`) ?? [];
}

/** Returns the class of a name, unless it has none. A refused name that asks for nothing counts as tuning. */
export function classOf(
  part: string,
  name: string,
  value: unknown = true,
): "tuning" | "refused" | undefined {
  for (const entry of entriesFor(part, "refused")) {
    const [pattern, usual] = entry.split("=");
    if (!fitsPattern(pattern!, name)) continue;
    const isIdle = isContainer(value)
      ? Object.keys(value).length === 0
      : value === null || (usual !== undefined && `${value}`.replace(/\.0$/, "") === usual);
    return isIdle ? "tuning" : "refused";
  }
  const isTuning = entriesFor(part, "tuning").some((pattern) => fitsPattern(pattern, name));
  return isTuning ? "tuning" : undefined;
}

/** Ends the message about a name that nothing has read. */
export function remarkOn(part: string, name: string, value?: unknown): string {
  if (classOf(`${part}_of_another_type`, name)) return "this type of field does not take it";
  return classOf(part, name, value) === "refused"
    ? "this server lacks that feature"
    : "the name is unknown";
}
