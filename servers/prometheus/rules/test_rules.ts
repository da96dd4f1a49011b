/** Unit tests of rules: https://prometheus.io/docs/prometheus/latest/configuration/unit_testing_rules/ */
import { loadSettings } from "../../common/yaml/settings.ts";
import { turnIfDue } from "../../../_internal/event_loop.ts";
import { formatDuration, formatGeneral, quote } from "../../../_internal/go_text.ts";
import { ManualClock } from "../../../_internal/manual_clock.ts";
import { messageOf } from "../../../_internal/message_of.ts";
import { checkValue } from "../../../_internal/options.ts";
import {
  compareLabels,
  formatHistogram,
  formatLabels,
  type LabelList,
  type NativeHistogram,
  Samples,
  TimeSeriesError,
  toLabelList,
} from "../../series/internal.ts";
import { QueryEngine } from "../../series/promql/internal.ts";
import { internalsOf } from "../_internals.ts";
import type { Store } from "../storage/store.ts";
import { TimeSeries } from "../time_series.ts";
import { AlertingRule } from "./_alerting_rule.ts";
import { queryVector, type RuleContext } from "./_rule.ts";
import { createRule, RuleGroup } from "./_rule_group.ts";
import {
  type AlertCase,
  type ExpectedAlert,
  type ExpectedSample,
  type QueryCase,
  readScenarios,
  type Scenario,
  type Suite,
} from "./_scenarios.ts";

/** The result of {@linkcode testRules}. */
export interface RuleTestResult {
  /** The number of expectations that hold. */
  readonly passed: number;
  /** A description of each that does not, and of each rule that could not be evaluated. */
  readonly failures: string[];
}

/** Stores the input up to a time, so that no rule sees the future. */
function inputLoader(store: Store, { input, startMs, intervalMs }: Scenario) {
  const samples = new Samples(), refs = input.map(({ labels }) => ({ labels }));
  let loaded = 0;
  return (untilMs: number): void => {
    const count = Math.floor((untilMs - startMs) / intervalMs) + 1;
    input.forEach(({ values }, series) => {
      samples.clear();
      values.slice(loaded, count).forEach((value, i) => {
        const timeMs = startMs + (loaded + i) * intervalMs;
        if (value === "stale") samples.pushStale(timeMs);
        else if (value !== undefined) samples.push(timeMs, value);
      });
      const refusal = store.append(refs[series]!, samples);
      if (refusal) throw new Error(`input_series: ${refusal.message}`);
    });
    loaded = count;
  };
}

function difference(expected: string[], got: string[]): string {
  const list = (items: string[]) => items.join("\n            ") || "nothing";
  return `\n  expected: ${list(expected)}\n  got:      ${list(got)}`;
}

function checkAlerts(groups: readonly RuleGroup[], { name, expected }: AlertCase) {
  const firing = groups.flatMap(({ rules }) => rules)
    .flatMap((rule) =>
      rule instanceof AlertingRule && rule.definition.name === name ? rule.active() : []
    )
    .filter(({ state }) => state === "firing");
  const print = (alerts: readonly ExpectedAlert[]) =>
    alerts.map((it) => `${formatLabels(it.labels)} with ${formatLabels(it.annotations)}`).sort();
  const [wanted, got] = [print(expected), print(firing)];
  return wanted.join("\n") === got.join("\n") ? undefined : difference(wanted, got);
}

function printValue(value: number | NativeHistogram): string {
  return typeof value === "number" ? formatGeneral(value + 0) : formatHistogram(value);
}

/** Whether two floats differ by one in their last bit. */
function areNeighbours(a: number, b: number): boolean {
  const [x, y] = new BigInt64Array(Float64Array.of(a, b).buffer);
  return x! - y! === 1n || y! - x! === 1n;
}

async function checkQuery(context: RuleContext, test: QueryCase, timeMs: number, isFuzzy: boolean) {
  const sorted = <Item extends { labels: LabelList }>(items: readonly Item[]) =>
    items.toSorted((a, b) => compareLabels(a.labels, b.labels));
  const result = await queryVector(context, test.query, timeMs);
  const got = sorted(result.map(({ labels, value }) => ({ labels: toLabelList(labels), value })));
  const wanted = sorted(test.expected);
  const matches = ({ labels, value: a }: ExpectedSample, i: number) => {
    const b = got[i]!.value;
    if (compareLabels(labels, got[i]!.labels) !== 0) return false;
    return printValue(a) === printValue(b) ||
      (isFuzzy && typeof a === "number" && typeof b === "number" && areNeighbours(a, b));
  };
  if (wanted.length === got.length && wanted.every(matches)) return undefined;
  const print = (it: ExpectedSample) => `${formatLabels(it.labels)} ${printValue(it.value)}`;
  return difference(wanted.map(print), got.map(print));
}

/** Calls `report` for each expectation, with the difference if there is one. */
async function runScenario(
  { stepMs, isFuzzy, groups: definitions }: Suite,
  scenario: Scenario,
  report: (subject: string, atMs: number, failure: string | undefined) => void,
): Promise<void> {
  const { startMs, alertCases, queryCases, externalLabels, externalUrl } = scenario;
  const anyTime = { maxFutureMs: Infinity, lateWindowMs: Infinity };
  await using db = await TimeSeries.open(undefined, {
    clock: new ManualClock(startMs),
    ...anyTime,
  });
  const { store } = internalsOf(db), engine = new QueryEngine({ defaultStepMs: stepMs });
  const context = { store, engine, externalLabels, externalUrl };
  const groups = definitions.map((it) =>
    new RuleGroup(it, it.rules.map((rule) => createRule(rule, store)))
  );
  const load = inputLoader(store, scenario);
  const endMs = [...alertCases, ...queryCases].reduce((max, { atMs }) => Math.max(max, atMs), 0);
  for (let atMs = 0, hasFailed = false; atMs <= endMs; atMs += stepMs) {
    load(startMs + atMs);
    for (const group of groups) {
      await group.evaluate(context, startMs + atMs, (rule, error) => {
        if (error !== "") report(`rule ${rule.definition.name}`, atMs, ` ${error}`);
        hasFailed ||= error !== "";
      });
    }
    if (hasFailed) return;
    for (const test of alertCases) {
      if (test.atMs < atMs || test.atMs >= atMs + stepMs) continue;
      report(`alert ${test.name}`, test.atMs, checkAlerts(groups, test));
    }
    await turnIfDue(16);
  }
  for (const test of queryCases) {
    const failure = await checkQuery(context, test, startMs + test.atMs, isFuzzy)
      .catch((error) => ` ${messageOf(error)}`);
    report(`query ${quote(test.query)}`, test.atMs, failure);
  }
}

/**
 * Runs a file of `promtool test rules`: series as input, and the alerts and query results expected.
 *
 * @example
 * ```ts ignore
 * import { testRules } from "@groundwork/std/servers/prometheus";
 * import { assertEquals } from "@std/assert";
 *
 * assertEquals((await testRules("alerts_test.yml")).failures, []);
 * ```
 *
 * @throws {TimeSeriesError} With the code `bad_data`, if it or a rule file is missing or malformed.
 */
export async function testRules(path: string): Promise<RuleTestResult> {
  checkValue("testRules()", "path", path, "string");
  const suite = loadSettings(() => readScenarios(path), TimeSeriesError);
  const failures: string[] = [];
  let passed = 0;
  for (const scenario of suite.scenarios) {
    await runScenario(suite, scenario, (subject, atMs, failure) => {
      if (failure === undefined) passed++;
      else failures.push(`${scenario.name}: ${subject} at ${formatDuration(atMs)}:${failure}`);
    }).catch((error) => failures.push(`${scenario.name}: ${messageOf(error)}`));
  }
  return { passed, failures };
}
