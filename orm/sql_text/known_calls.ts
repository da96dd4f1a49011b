/** Words before a parenthesis that are known to leave a session alone. */

/** Keywords and types, which call nothing. */
// deno-fmt-ignore
export const KEYWORDS: ReadonlySet<string> = new Set([
  "all", "and", "any", "array", "as", "between", "bit", "by", "case", "char", "character",
  "conflict", "cube", "decimal", "distinct", "else", "escape", "except", "exists", "filter",
  "first", "float", "for", "from", "group", "grouping", "having", "ilike", "in", "insert",
  "intersect", "interval", "is", "join", "lateral", "like", "limit", "materialized", "not",
  "numeric", "offset", "on", "only", "or", "over", "overlaps", "returning", "rollup", "row",
  "select", "set", "sets", "some", "then", "time", "timestamp", "timestamptz", "to", "union",
  "using", "values", "varchar", "varying", "when", "where", "zone",
]);

/** Common built-in functions that change nothing. Other names are looked up in the catalog. */
// deno-fmt-ignore
export const READING_FUNCTIONS: ReadonlySet<string> = new Set([
  "abs", "age", "array_agg", "array_append", "array_cat", "array_length", "array_position",
  "array_remove", "array_to_json", "array_to_string", "avg", "bit_and", "bit_or", "bool_and",
  "bool_or", "btrim", "cardinality", "cast", "ceil", "ceiling", "char_length", "chr",
  "clock_timestamp", "coalesce", "concat", "concat_ws", "convert_from", "convert_to", "cos", "count",
  "current_database", "current_schema", "current_schemas", "current_setting", "currval", "date",
  "date_bin", "date_part", "date_trunc", "daterange", "decode", "dense_rank", "div", "encode",
  "every", "exp", "extract", "first_value", "floor", "format", "format_type", "gen_random_uuid",
  "generate_series", "greatest", "initcap", "isfinite", "json_agg", "json_array_elements",
  "json_array_elements_text", "json_array_length", "json_build_array", "json_build_object",
  "json_each", "json_extract_path", "json_extract_path_text", "json_object_agg",
  "json_to_recordset", "json_typeof", "jsonb_agg", "jsonb_array_elements",
  "jsonb_array_elements_text", "jsonb_array_length", "jsonb_build_array", "jsonb_build_object",
  "jsonb_each", "jsonb_extract_path", "jsonb_extract_path_text", "jsonb_object_agg",
  "jsonb_path_exists", "jsonb_path_query", "jsonb_path_query_first", "jsonb_set",
  "jsonb_to_recordset", "jsonb_typeof", "lag", "last_value", "lastval", "lead", "least", "left",
  "length", "ln", "log", "lower", "lpad", "ltrim", "make_date", "make_interval", "max", "md5",
  "min", "mod", "now", "ntile", "nullif", "octet_length", "percentile_cont", "percentile_disc",
  "pg_advisory_xact_lock", "pg_advisory_xact_lock_shared", "pg_backend_pid", "pg_is_in_recovery",
  "pg_sleep", "pg_try_advisory_xact_lock", "pg_try_advisory_xact_lock_shared", "pg_typeof",
  "plainto_tsquery", "position", "power", "quote_ident", "quote_literal", "random", "rank",
  "regexp_match", "regexp_matches", "regexp_replace", "regexp_split_to_array", "repeat", "replace",
  "reverse", "right", "round", "row_number", "row_to_json", "rpad", "rtrim", "scale", "sha256",
  "sign", "sin", "split_part", "sqrt", "starts_with", "statement_timestamp", "stddev", "string_agg",
  "string_to_array", "strpos", "substr", "substring", "sum", "tan", "timezone", "to_char", "to_date",
  "to_json", "to_jsonb", "to_number", "to_regclass", "to_timestamp", "to_tsquery", "to_tsvector",
  "translate", "trim", "trim_scale", "trunc", "ts_headline", "ts_rank", "tstzrange", "unnest",
  "upper", "variance", "version", "websearch_to_tsquery",
]);

/** Built-in functions that change something outside the session. */
export const WRITING_FUNCTIONS: ReadonlySet<string> = new Set(["nextval", "pg_notify", "setval"]);
