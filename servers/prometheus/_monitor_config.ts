/** `prometheus.yml`, and the rule files that it names. */
import { stringify } from "@std/yaml";
import type { ContainerView } from "../common/cli/container_view.ts";
import {
  type Keys,
  loadSettings,
  originOf,
  readText,
  Settings,
  toTree,
  withoutNulls,
} from "../common/yaml/settings.ts";
import { quote } from "../../_internal/go_text.ts";
import { loadRouting, type Routing } from "../alerts/internal.ts";
import { TimeSeriesError, toLabelList } from "../series/internal.ts";
import { readRemoteWrites, type RemoteWriteSettings } from "./_remote_writer.ts";
import { type Alerting, readAlerting } from "./rules/alerting.ts";
import { readGroups, readRuleFiles } from "./rules/rule_file.ts";
import type { RuleSettings } from "./rules/rule_manager.ts";
import { INHERITED_KEYS, type Job, JOB_KEYS, readInherited, readJob } from "./scrape/job.ts";

/** An absolute path, or YAML text or an object with the folder that its paths start in. */
export type ConfigSource =
  | { readonly file: string }
  | { readonly config: string | object; readonly folder: string };

export interface MonitorConfig extends RuleSettings {
  readonly jobs: readonly Job[];
  readonly alerting: Alerting;
  readonly routing: Routing | undefined;
  readonly remoteWrites: readonly RemoteWriteSettings[];
  /** The attributes of OpenTelemetry's resources that become labels. */
  readonly promoted: readonly string[];
  /** The settings of the database that the file overrides. */
  readonly storage: object;
  /** The places of the keys that have no effect here. */
  readonly ignored: readonly string[];
  /** The configuration as YAML, without its secrets. */
  readonly text: string;
  /** The patterns of `rule_files` that match no file. */
  readonly unmatched: readonly string[];
}

const KEYS: Keys = [
  "global",
  "scrape_configs",
  "rule_files",
  "groups",
  "alerting",
  "remote_write",
  "otlp",
  "storage",
  { ignored: "tracing" },
  { ignored: "runtime" },
  { unsupported: "remote_read" },
  "scrape_config_files",
];
const TSDB_KEYS: Keys = [
  "out_of_order_time_window",
  "retention",
  { ignored: "stale_series_compaction_threshold" },
  { ignored: "chunk_encoding" },
];
const OTLP_KEYS: Keys = [
  "promote_resource_attributes",
  { unsupported: "promote_all_resource_attributes", unless: "false" },
  { unsupported: "ignore_resource_attributes" },
  { unsupported: "translation_strategy", unless: "UnderscoreEscapingWithSuffixes" },
  { unsupported: "keep_identifying_resource_attributes", unless: "false" },
  { unsupported: "convert_histograms_to_nhcb", unless: "false" },
  { unsupported: "promote_scope_metadata", unless: "false" },
  { unsupported: "label_name_underscore_sanitization", unless: "true" },
  { unsupported: "label_name_preserve_multiple_underscores", unless: "true" },
];
const GLOBAL_KEYS: Keys = [
  "evaluation_interval",
  "rule_query_offset",
  "external_labels",
  { ignored: "query_log_file" },
  ...INHERITED_KEYS,
];

/** @throws {TimeSeriesError} With the code `bad_data`, and the file and key in its message. */
export function loadConfig(
  source: ConfigSource,
  alertmanager?: string | object,
  view?: ContainerView,
): MonitorConfig {
  return loadSettings(() => readConfig(source, alertmanager, view), TimeSeriesError);
}

/** The jobs of the file itself and of its `scrape_config_files`. */
function jobsOf(root: Settings): Settings[] {
  const key = "scrape_config_files";
  const files = root.texts(key).flatMap((written) => root.files(key, written)).map((name) => {
    const origin = { ...root.origin, ...originOf(name, root.origin.view) };
    return new Settings(toTree(readText(name), name), ["scrape_configs"], origin);
  });
  return [root, ...files].flatMap((file) => file.children("scrape_configs", JOB_KEYS));
}

function readStorage(root: Settings): object {
  const tsdb = root.child("storage", ["tsdb", { ignored: "exemplars" }]).child("tsdb", TSDB_KEYS);
  const retention = tsdb.child("retention", [
    "time",
    "size",
    { unsupported: "percentage", unless: "0" },
  ]);
  const lateWindowMs = tsdb.durationMs("out_of_order_time_window");
  const retentionMs = retention.durationMs("time"), retentionBytes = retention.sizeBytes("size");
  const all = Object.entries({ lateWindowMs, retentionMs, retentionBytes });
  return Object.fromEntries(all.filter(([, value]) => value > 0));
}

/** As in Prometheus 3, `$NAME` and `${NAME}` are environment variables, and `$$` is a dollar sign. */
function expanded([name, text]: [string, string]): [string, string] {
  const valueOf = (_: string, it: string) =>
    it === "$" ? it : Deno.env.get(it.replace(/[{}]/g, "")) ?? "";
  return [name, text.replace(/\$(\$|\w+|\{\w+\})/g, valueOf)];
}

function readConfig(
  source: ConfigSource,
  alertmanager?: string | object,
  view?: ContainerView,
): MonitorConfig {
  const ignored: string[] = [];
  const origin = "file" in source
    ? { ...originOf(source.file, view), ignored }
    : { name: "the configuration", folder: source.folder, view, ignored };
  const tree = toTree("file" in source ? readText(source.file) : source.config, origin.name);
  const root = new Settings(tree, KEYS, origin), global = root.child("global", GLOBAL_KEYS);
  const inherited = readInherited(global), names = new Set<string>(), unmatched: string[] = [];
  const jobs = jobsOf(root).map((settings) => {
    const job = readJob(settings, inherited);
    if (names.has(job.name)) settings.fail("job_name", `${quote(job.name)} is repeated`);
    names.add(job.name);
    return job;
  });
  const defaults = {
    intervalMs: global.durationMs("evaluation_interval") || 60_000,
    queryOffsetMs: global.durationMs("rule_query_offset"),
  };
  const fromFiles = readRuleFiles(root, defaults, (pattern) => unmatched.push(pattern));
  const externalLabels = toLabelList(
    Object.fromEntries(global.pairs("external_labels").map(expanded)),
  );
  // Its headers and keys are secrets.
  if (root.has("tracing")) Object.assign(tree!, { tracing: "<secret>" });
  return {
    jobs,
    groups: [...fromFiles, ...readGroups(root, defaults)],
    alerting: readAlerting(root, externalLabels),
    routing: alertmanager === undefined ? undefined : loadRouting(alertmanager, ignored, view),
    remoteWrites: readRemoteWrites(root, externalLabels),
    promoted: root.child("otlp", OTLP_KEYS).texts("promote_resource_attributes"),
    storage: readStorage(root),
    ignored,
    externalLabels,
    scrapeIntervalMs: Math.max(
      ...(jobs.length > 0 ? jobs : [inherited]).map((it) => it.intervalMs),
    ),
    unmatched,
    // Last, when all that read a secret have hidden it.
    text: stringify(withoutNulls(tree), { schema: "failsafe", lineWidth: -1 }),
  };
}
