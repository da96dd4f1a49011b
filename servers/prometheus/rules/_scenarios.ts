/** The contents of a file of unit tests for rules. */
import { type Keys, Settings } from "../../common/yaml/settings.ts";
import { parseFloat64 } from "../../../_internal/go_text.ts";
import { messageOf } from "../../../_internal/message_of.ts";
import { parseTime } from "../../series/http/internal.ts";
import {
  type LabelList,
  type NativeHistogram,
  setLabel,
  toLabelList,
} from "../../series/internal.ts";
import {
  type NotedValue,
  parseSeriesLabels,
  parseSeriesValues,
} from "../../series/promql/internal.ts";
import { ALERT_NAME } from "./_alerting_rule.ts";
import { type GroupDefinition, readRuleFiles } from "./rule_file.ts";

export interface ExpectedAlert {
  readonly labels: LabelList;
  readonly annotations: LabelList;
}

export interface ExpectedSample {
  readonly labels: LabelList;
  readonly value: number | NativeHistogram;
}

/** Times of cases count from the start of their scenario. */
export interface AlertCase {
  readonly atMs: number;
  readonly name: string;
  readonly expected: readonly ExpectedAlert[];
}

export interface QueryCase {
  readonly atMs: number;
  readonly query: string;
  readonly expected: readonly ExpectedSample[];
}

/** One of the `tests`. */
export interface Scenario {
  readonly name: string;
  readonly startMs: number;
  readonly intervalMs: number;
  readonly input: readonly { labels: LabelList; values: NotedValue[] }[];
  readonly externalLabels: LabelList;
  readonly externalUrl: string;
  readonly alertCases: readonly AlertCase[];
  readonly queryCases: readonly QueryCase[];
}

export interface Suite {
  /** The time between evaluations, whatever the groups' own intervals. */
  readonly stepMs: number;
  readonly isFuzzy: boolean;
  readonly groups: readonly GroupDefinition[];
  readonly scenarios: readonly Scenario[];
}

const KEYS: Keys = [
  "rule_files",
  "evaluation_interval",
  "fuzzy_compare",
  "group_eval_order",
  "tests",
];
const SCENARIO_KEYS: Keys = [
  "name",
  "interval",
  "start_timestamp",
  "input_series",
  "alert_rule_test",
  "promql_expr_test",
  "external_labels",
  "external_url",
];

function parsed<Value>(settings: Settings, key: string, parse: (text: string) => Value): Value {
  const text = settings.text(key, "");
  try {
    return parse(text);
  } catch (error) {
    settings.fail(key, messageOf(error));
  }
}

function readSample(settings: Settings): ExpectedSample {
  const labels = parsed(settings, "labels", parseSeriesLabels);
  if (settings.text("histogram", "") === "") {
    const parse = (text: string) => parseFloat64(text.replace(/\.(?=inf|nan)|_/gi, ""));
    return { labels, value: settings.value("value", 0, "a number", parse) };
  }
  const [value, ...rest] = parsed(settings, "histogram", parseSeriesValues);
  if (typeof value === "object" && rest.length === 0) return { labels, value };
  settings.fail("histogram", "expected one histogram");
}

function readAlertCase(settings: Settings): AlertCase {
  const name = settings.text("alertname");
  const expected = settings.children("exp_alerts", ["exp_labels", "exp_annotations"]).map((it) => ({
    labels: setLabel(toLabelList(Object.fromEntries(it.pairs("exp_labels"))), ALERT_NAME, name),
    annotations: toLabelList(Object.fromEntries(it.pairs("exp_annotations"))),
  }));
  return { atMs: settings.durationMs("eval_time"), name, expected };
}

function readScenario(settings: Settings, index: number, stepMs: number): Scenario {
  return {
    name: settings.text("name", "") || `test ${index + 1}`,
    startMs: settings.value("start_timestamp", 0, "seconds or an RFC 3339 time", parseTime),
    intervalMs: settings.durationMs("interval") || stepMs,
    input: settings.children("input_series", ["series", "values"]).map((it) => ({
      labels: parsed(it, "series", parseSeriesLabels),
      values: parsed(it, "values", parseSeriesValues),
    })),
    externalLabels: toLabelList(Object.fromEntries(settings.pairs("external_labels"))),
    externalUrl: settings.text("external_url", ""),
    alertCases: settings.children("alert_rule_test", ["eval_time", "alertname", "exp_alerts"])
      .map(readAlertCase),
    queryCases: settings.children("promql_expr_test", ["expr", "eval_time", "exp_samples"]).map((
      it,
    ) => ({
      atMs: it.durationMs("eval_time"),
      query: it.text("expr"),
      expected: it.children("exp_samples", ["labels", "value", "histogram"]).map(readSample),
    })),
  };
}

/** @throws {SettingsError} */
export function readScenarios(path: string): Suite {
  const file = Settings.fromFile(path, KEYS), order = file.texts("group_eval_order");
  const stepMs = file.durationMs("evaluation_interval") || 60_000;
  const groups = readRuleFiles(
    file,
    { intervalMs: stepMs, queryOffsetMs: 0 },
    (pattern) => file.fail("rule_files", `no file matches ${pattern}`),
  );
  if (new Set(order).size < order.length) file.fail("group_eval_order", "a name is repeated");
  const tests = file.children("tests", SCENARIO_KEYS);
  if (tests.length === 0) file.fail("tests", "there is none");
  return {
    stepMs,
    isFuzzy: file.flag("fuzzy_compare", false),
    groups: groups.sort((a, b) => order.indexOf(a.name) - order.indexOf(b.name)),
    scenarios: tests.map((it, i) => readScenario(it, i, stepMs)),
  };
}
