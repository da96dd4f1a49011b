/** `prometheus.yml`, and the rule files that it names. */
import { dirname } from "@std/path";
import { stringify } from "@std/yaml";
import { loadSettings, readText, Settings, toTree } from "../../_internal/cli/yaml.ts";
import { quote } from "../../_internal/go_text.ts";
import { TimeSeriesError, toLabelList } from "../series/internal.ts";
import { type AlertingSettings, readAlerting } from "./rules/notifier.ts";
import { readGroups, readRuleFiles } from "./rules/rule_file.ts";
import type { RuleSettings } from "./rules/rule_manager.ts";
import { INHERITED_KEYS, type Job, JOB_KEYS, readInherited, readJob } from "./scrape/job.ts";

/** An absolute path, or YAML text or an object with the folder that its paths start in. */
export type ConfigSource =
  | { readonly file: string }
  | { readonly config: string | object; readonly folder: string };

export interface MonitorConfig extends RuleSettings {
  readonly jobs: readonly Job[];
  readonly alerting: AlertingSettings;
  /** The configuration as YAML, without its secrets. */
  readonly text: string;
  /** The patterns of `rule_files` that match no file. */
  readonly unmatched: readonly string[];
}

const KEYS = "global scrape_configs rule_files groups alerting";
const GLOBAL_KEYS = `evaluation_interval rule_query_offset external_labels ${INHERITED_KEYS}`;

/** @throws {TimeSeriesError} With the code `bad_data`, and the file and key in its message. */
export function loadConfig(source: ConfigSource): MonitorConfig {
  return loadSettings(() => readConfig(source), TimeSeriesError);
}

function readConfig(source: ConfigSource): MonitorConfig {
  const origin = "file" in source
    ? { name: source.file, folder: dirname(source.file) }
    : { name: "the configuration", folder: source.folder };
  const tree = toTree("file" in source ? readText(source.file) : source.config, origin.name);
  const root = new Settings(tree, KEYS, origin), global = root.child("global", GLOBAL_KEYS);
  const inherited = readInherited(global), names = new Set<string>(), unmatched: string[] = [];
  const jobs = root.children("scrape_configs", JOB_KEYS).map((settings) => {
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
  return {
    jobs,
    groups: [...fromFiles, ...readGroups(root, defaults)],
    alerting: readAlerting(root),
    externalLabels: toLabelList(Object.fromEntries(global.pairs("external_labels"))),
    scrapeIntervalMs: Math.max(
      ...(jobs.length > 0 ? jobs : [inherited]).map((it) => it.intervalMs),
    ),
    unmatched,
    // Last, when all that read a secret have hidden it.
    text: stringify(withoutNulls(tree), { schema: "failsafe", lineWidth: -1 }),
  };
}

function withoutNulls(tree: unknown): unknown {
  return JSON.parse(JSON.stringify(tree, (key, value) => value ?? (key === "" ? {} : undefined)));
}
