/** Runs scripts in the format of Loki's `logqltest`: `load`, `clear` and `eval`, each with an indented block. */
import { Re2 } from "../../../parser/regexp/mod.ts";
import { parseSeriesValues } from "../../series/promql/internal.ts";
import { NOW, openStore } from "../_test_helpers.ts";
import { createHandler, type LogHandler } from "../http/handler.ts";
import type { LogStore } from "../log_store.ts";
import { parseSeconds } from "./units.ts";
import { parseLabels } from "./parse.ts";

type Point = [seconds: number, value: string];
type Row = [labels: string, values: (number | undefined)[]];

const EPOCH_MS = NOW - 86_400_000, TOLERANCE = 1e-9;
const LABELS = /^\{(?:"(?:[^"\\]|\\.)*"|[^"}])*\}/;

function timeOf(offset: string): number {
  return EPOCH_MS + 1000 * parseSeconds(offset)!;
}

function keyOf(labels: [string, string][]): string {
  return JSON.stringify(Object.fromEntries(labels.sort()));
}

async function load(logs: LogStore, text: string): Promise<void> {
  const [selector] = LABELS.exec(text)!;
  const [, , line, start, rest] = /^\s*(["`])(.*?)\1\s*@\s*(\S+)(.*)/
    .exec(text.slice(selector.length))!;
  const [, step = "0", count = 1] = /\[repeat every\s+(\S+)\s+for\s+(\d+)\]/.exec(rest!) ?? [];
  const pairs = [...rest!.matchAll(/(?:"([^"]+)"|([^\s"=]+))="([^"]*)"/g)];
  const metadata = Object.fromEntries(pairs.map(([, quoted, name, it]) => [quoted ?? name, it]));
  const lines = Array.from({ length: Number(count) }, (_, i) => ({
    line: line!.replaceAll("{{.i}}", String(i)),
    time: timeOf(start!) + i * 1000 * parseSeconds(step)!,
    metadata,
  }));
  await logs.write(Object.fromEntries(parseLabels(selector)), lines);
}

function isClose(a: number | undefined, b: number | undefined): boolean {
  return Object.is(a, b) || Math.abs(a! - b!) <= TOLERANCE * Math.max(1, Math.min(a!, b!));
}

/** Returns what is wrong with the result, if anything. */
async function evaluate(handler: LogHandler, command: string, block: string[]) {
  const [, at, from = at, to = at, step = "1s", query] =
    /^eval (?:instant at (\S+)|range from (\S+) to (\S+) step (\S+))\s+(.*)/.exec(command)!;
  const [start, end] = [from!, to!].map((it) => String(timeOf(it) / 1000)) as [string, string];
  const parameters = new URLSearchParams({ query: query!, time: start, start, end, step });
  const path = `/loki/api/v1/${at ? "query" : "query_range"}`;
  const response = await handler(new Request(`http://localhost${path}?${parameters}`));
  const text = await response.text(), failure = block.find((it) => it.startsWith("expect fail"));
  if (failure) {
    const [, kind, part = ""] = /(msg|regex):\s*(.*)/.exec(failure) ?? [];
    const isNamed = kind === "regex" ? new Re2(part).test(text) : text.includes(part);
    return !response.ok && isNamed ? undefined : text;
  }
  if (!response.ok) return text;
  const { resultType, result } = JSON.parse(text).data, stepSeconds = parseSeconds(step)!;
  const count = Math.floor((Number(end) - Number(start)) / stepSeconds) + 1;
  const series: { metric: object; value?: Point; values?: Point[] }[] = resultType === "scalar"
    ? [{ metric: {}, value: result }]
    : result;
  const actual = series.map(({ metric, value, values = [value!] }): Row => {
    const row = new Array(count).fill(undefined);
    for (const [seconds, it] of values) {
      row[Math.round((seconds - Number(start)) / stepSeconds)] = +it.replace("Inf", "Infinity");
    }
    return [keyOf(Object.entries(metric)), row];
  });
  const expected = block.filter((line) => !/^(?:expect|skip) /.test(line)).map((line): Row => {
    const [labels = ""] = LABELS.exec(line) ?? [];
    const values = parseSeriesValues(line.slice(labels.length).trim()) as Row[1];
    return [keyOf(parseLabels(labels || "{}")), values];
  });
  if (!block.includes("expect ordered")) { for (const rows of [actual, expected]) rows.sort(); }
  const isSame = actual.length === expected.length &&
    expected.every(([labels, values], i) =>
      labels === actual[i]![0] && values.every((it, step) => isClose(it, actual[i]![1][step]))
    );
  return isSame ? undefined : actual.map((row) => row.join(" ")).join("\n");
}

/** Returns the number of evaluations, and a description of each that failed. */
export async function runScript(script: string): Promise<{ count: number; failures: string[] }> {
  const failures: string[] = [];
  let count = 0;
  const plain = script.replace(/("(?:[^"\\\n]|\\.)*"|`[^`\n]*`)|#.*/g, "$1");
  for (const scenario of plain.split(/^clear\s*$/m)) {
    await using logs = await openStore();
    await using handler = createHandler(logs);
    for (const text of scenario.split(/\n(?=\S)/)) {
      const [command = "", ...block] = text.split("\n").map((it) => it.trim()).filter(Boolean);
      if (command === "load") { for (const line of block) await load(logs, line); }
      if (!command.startsWith("eval")) continue;
      count++;
      const wrong = await evaluate(handler, command, block);
      if (wrong !== undefined) failures.push([command, ...block, "got:", wrong].join("\n"));
    }
  }
  return { count, failures };
}
