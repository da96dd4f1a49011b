/** The keys of Loki's file that the server does not read, and which of them clients would miss. */
import { parseSize } from "../../../_internal/cli/units.ts";
import { parsePrometheusDuration } from "../../../_internal/go_text.ts";
import { isTightLimit } from "../../image_settings/fixed_settings.ts";

/** These stop the start, unless they have a value that matches. */
const FIXED: readonly { readonly names: RegExp; readonly value?: RegExp }[] = [
  { names: /^server\.(?:http_tls_config\.cert_file|http_path_prefix)$/, value: /^\/?$/ },
  {
    names: /^limits_config\.(?:max_line_size_truncate|increment_duplicate_timestamp)$/,
    value: /^false$/,
  },
  { names: /^limits_config\.unordered_writes$/, value: /^true$/ },
  {
    names: /^limits_config\.(?:max_query_(?:lookback|range|bytes_read)|max_streams_per_user)$/,
    value: /^0\w*$/,
  },
  {
    names:
      /^limits_config\.(?:retention_stream|blocked_queries|\w*(?:required|enforced)_labels|minimum_labels_number|block_ingestion_\w*until)\b/,
  },
];

/** Loki's defaults of the limits that the server lacks. With a much lower one, Loki would refuse what tests send. */
const DEFAULT_LIMITS: ReadonlyMap<string, string> = new Map(Object.entries({
  creation_grace_period: "10m",
  ingestion_burst_size_mb: "6",
  ingestion_rate_mb: "4",
  max_label_name_length: "1024",
  max_query_length: "721h",
  max_streams_matchers_per_query: "1000",
  max_structured_metadata_entries_count: "128",
  per_stream_rate_limit: "3MB",
  per_stream_rate_limit_burst: "15MB",
  reject_old_samples_max_age: "168h",
}));

/** Zero turns a limit off. */
function amountOf(text: string, usual: string): number {
  if (/^0\w*$/.test(text)) return Infinity;
  if (usual.endsWith("B")) return parseSize(text) ?? NaN;
  return /\d$/.test(usual) ? Number(text) : parsePrometheusDuration(text) ?? NaN;
}

/** Returns how to name a key that clients would miss. All others tune Loki's storage, caches and members. */
export function refusedPartOf(path: string, value: string): string | undefined {
  const fixed = FIXED.find(({ names }) => names.test(path));
  if (fixed?.value !== undefined) return fixed.value.test(value) ? undefined : `${path}=${value}`;
  if (fixed !== undefined) return path;

  const usual = DEFAULT_LIMITS.get(path.replace(/^limits_config\./, ""));
  const isTight = usual !== undefined &&
    isTightLimit(amountOf(value, usual), amountOf(usual, usual));
  return isTight ? `${path}=${value}, which is far below ${usual},` : undefined;
}
