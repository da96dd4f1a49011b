/** Rule files: https://prometheus.io/docs/prometheus/latest/configuration/recording_rules/ */
import { type Keys, Settings } from "../../common/yaml/settings.ts";
import { quote } from "../../../_internal/go_text.ts";
import { type LabelList, METRIC_NAME, toLabelList } from "../../series/internal.ts";
import { parseQuery, printQuery, TYPE_NAMES } from "../../series/promql/internal.ts";
import { resolve } from "@std/path";
import { Template } from "../../alerts/internal.ts";

const GROUP_KEYS: Keys = ["name", "interval", "query_offset", "limit", "labels", "rules"];
const ALERT_KEYS = ["for", "keep_firing_for", "annotations"];
const RULE_KEYS: Keys = ["record", "alert", "expr", "labels", ...ALERT_KEYS];

export type Templates = readonly (readonly [name: string, template: Template])[];

export interface RuleDefinition {
  readonly name: string;
  /** The query as it is written, and in its canonical form. */
  readonly query: string;
  readonly printedQuery: string;
  /** Those of the group and the rule. An empty value removes the label from the result. */
  readonly labels: readonly (readonly [name: string, value: string])[];
  readonly alert: AlertDefinition | undefined;
}

export interface AlertDefinition {
  readonly forMs: number;
  readonly keepFiringMs: number;
  readonly labels: Templates;
  readonly annotations: Templates;
}

/** The settings of groups that name none. */
export interface GroupDefaults {
  readonly intervalMs: number;
  readonly queryOffsetMs: number;
}

export interface GroupDefinition extends GroupDefaults {
  readonly name: string;
  readonly file: string;
  /** The most series or alerts of one rule; 0 for any number. */
  readonly limit: number;
  readonly rules: readonly RuleDefinition[];
}

export function labelsOf({ labels }: RuleDefinition): LabelList {
  return toLabelList(Object.fromEntries(labels));
}

function printedQueryOf(settings: Settings): string {
  const query = settings.text("expr");
  const expr = settings.attempt("expr", () => parseQuery(query));
  if (expr.type === "vector" || expr.type === "scalar") return printQuery(expr);
  settings.fail("expr", `expected an instant vector or a scalar, got a ${TYPE_NAMES[expr.type]}`);
}

function templatesOf(settings: Settings, key: string, pairs: RuleDefinition["labels"]): Templates {
  return pairs.map((
    [name, source],
  ) => [name, settings.attempt(`${key}.${name}`, () => new Template(source))]);
}

function readRule(settings: Settings, groupLabels: RuleDefinition["labels"]): RuleDefinition {
  const isAlert = settings.has("alert");
  if (isAlert === settings.has("record")) settings.fail("", 'expected either "record" or "alert"');
  const name = settings.text(isAlert ? "alert" : "record");
  const labels = [...new Map([...groupLabels, ...settings.pairs("labels")])];
  if (labels.some(([label]) => label === METRIC_NAME)) {
    settings.fail("labels", `${METRIC_NAME} cannot be set`);
  }
  const printedQuery = printedQueryOf(settings);
  const rule = { name, query: settings.text("expr"), printedQuery, labels };
  if (!isAlert) {
    const needless = ALERT_KEYS.find((key) => settings.has(key));
    if (needless) settings.fail(needless, "only alerts can have it");
    if (/[{}]/.test(name)) settings.fail("record", `${quote(name)} is not a metric name`);
    return { ...rule, alert: undefined };
  }
  const alert = {
    forMs: settings.durationMs("for"),
    keepFiringMs: settings.durationMs("keep_firing_for"),
    labels: templatesOf(settings, "labels", labels),
    annotations: templatesOf(settings, "annotations", settings.pairs("annotations")),
  };
  return { ...rule, alert };
}

/** Reads the key `groups`. */
export function readGroups(file: Settings, defaults: GroupDefaults): GroupDefinition[] {
  const names = new Set<string>();
  return file.children("groups", GROUP_KEYS).map((group) => {
    const name = group.text("name"), labels = group.pairs("labels");
    if (names.has(name)) group.fail("name", `${quote(name)} is repeated in the same file`);
    names.add(name);
    return {
      name,
      file: file.origin.name,
      intervalMs: group.durationMs("interval") || defaults.intervalMs,
      queryOffsetMs: group.durationMs("query_offset", defaults.queryOffsetMs),
      limit: group.count("limit"),
      rules: group.children("rules", RULE_KEYS).map((rule) => readRule(rule, labels)),
    };
  });
}

/** Reads the files of the key `rule_files`. A missing file is an error, unless a pattern names it. */
export function readRuleFiles(
  settings: Settings,
  defaults: GroupDefaults,
  onNoMatch: (pattern: string) => void,
): GroupDefinition[] {
  const paths = settings.texts("rule_files").flatMap((written) => {
    const found = settings.files("rule_files", written);
    if (found.length === 0) onNoMatch(resolve(settings.origin.folder, written));
    return found;
  });
  return [...new Set(paths)].flatMap((it) =>
    readGroups(Settings.fromFile(it, ["groups"]), defaults)
  );
}
