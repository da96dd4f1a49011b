/** The commands that work on files: `import`, `export`, `check` and `test`. */
import { resolve } from "@std/path";
import { existsSync } from "node:fs";
import { UsageError } from "../../_internal/cli/command_line.ts";
import { type Command, command } from "../../_internal/cli/commands.ts";
import { messageOf } from "../../_internal/message_of.ts";
import { pieceDecoder, TextEncodingError } from "../../_internal/decode_text.ts";
import { systemClock } from "../../_internal/time.ts";
import { toLabelObject } from "../series/internal.ts";
import { type CommandContext, openStorage } from "./_cli_common.ts";
import { loadConfig } from "./_monitor_config.ts";
import { testRules } from "./rules/test_rules.ts";
import { type ExpositionOptions, ExpositionParser } from "./scrape/exposition.ts";
import { LineSplitter } from "./scrape/line_splitter.ts";
import type { ImportedSample } from "./time_series.ts";

const PROGRESS_SAMPLES = 1_000_000;

async function* linesOf(path: string): AsyncGenerator<string[]> {
  const raw = path === "-" ? Deno.stdin.readable : (await Deno.open(path)).readable;
  const plain = path.endsWith(".gz") ? raw.pipeThrough(new DecompressionStream("gzip")) : raw;
  const splitter = new LineSplitter(pieceDecoder(path === "-" ? "standard input" : path));
  for await (const piece of plain) yield splitter.push(piece);
  yield splitter.end();
}

async function* samplesOf(
  path: string,
  options: ExpositionOptions,
  context: CommandContext,
): AsyncGenerator<ImportedSample> {
  const parser = new ExpositionParser(options), nowMs = systemClock.now();
  let series = "", labels = {}, count = 0;
  for await (const lines of linesOf(path)) {
    context.signal.throwIfAborted();
    for (const line of lines) {
      const entry = parser.parseLine(line);
      if (entry?.kind !== "sample") continue;
      if (entry.series !== series) [series, labels] = [entry.series, toLabelObject(entry.labels)];
      yield { labels, timeMs: entry.timeMs ?? nowMs, value: entry.value };
      if (++count % PROGRESS_SAMPLES === 0) context.error(`${path}: ${count} samples read`);
    }
  }
  parser.end();
}

export const IMPORT: Command<CommandContext> = command({
  summary: "Store metrics of any age from text files; - is standard input.",
  usage: "FILE...",
  words: [1, Infinity],
  options: {
    "--data <folder>": "The data folder.",
    "--format <name>":
      "openmetrics (times in seconds) or prometheus (milliseconds). [default: openmetrics]",
    "--strict": "Enforce OpenMetrics' rules for whole families too.",
  },
  details: "Files that end in .gz are unpacked.",
  examples: ["--data metrics history.txt.gz"],
  async run({ text, flags: { strict }, words: paths }, context) {
    const { data, format = "openmetrics" } = text;
    if (format !== "openmetrics" && format !== "prometheus") {
      throw new UsageError(`--format is openmetrics or prometheus, not "${format}".`);
    }
    if (strict && format !== "openmetrics") throw new UsageError("--strict is for OpenMetrics.");
    const missing = paths.find((path) => path !== "-" && !existsSync(path));
    if (missing !== undefined) throw new Error(`Cannot import ${missing}: there is no such file`);
    const advice = "stop its server, or post the text to /api/v1/import/prometheus";
    await using db = await openStorage(data, { mayCreate: true, advice });
    for (const path of paths) {
      try {
        const count = await db.import(samplesOf(path, { format, strict }, context));
        context.print(`${path}: ${count} samples imported`);
      } catch (error) {
        if (error instanceof TextEncodingError) throw error;
        const hint = text.format ? "" : " (read as OpenMetrics; see --format)";
        throw new Error(`Cannot import ${path}${hint}: ${messageOf(error)}`);
      }
    }
  },
});

export const EXPORT: Command<CommandContext> = command({
  summary: "Write all samples to a new folder that Prometheus opens.",
  usage: "TARGET",
  words: [1, 1],
  options: { "--data <folder>": "The data folder." },
  examples: ["--data metrics prometheus-data"],
  async run({ text, words }, context) {
    await using db = await openStorage(text.data, { advice: "stop its server first" });
    await db.export(words[0]!);
    context.print(`Exported to ${words[0]}`);
  },
});

export const CHECK: Command<CommandContext> = command({
  summary: "Check a prometheus.yml and its rule files.",
  details: "Each template is rendered for a sample alert. Nothing is sent.",
  usage: "FILE",
  words: [1, 1],
  options: { "--alertmanager <file>": "Also check this alertmanager.yml." },
  examples: ["prometheus.yml"],
  run({ words, text }, context) {
    const path = words[0]!;
    const { jobs, groups, unmatched, ignored, routing } = loadConfig(
      { file: resolve(path) },
      text.alertmanager,
    );
    if (ignored.length > 0) context.error(`These keys have no effect here: ${ignored.join(", ")}`);
    for (const pattern of unmatched) context.error(`No rule file matches ${pattern}`);
    const rules = groups.flatMap((group) => group.rules);

    const faults = [
      ...rules.flatMap(({ name, alert }) =>
        [...alert?.labels ?? [], ...alert?.annotations ?? []]
          .flatMap(([key, template]) => template.check(`alert ${name}: ${key}`))
      ),
      ...[...routing?.receivers.values() ?? []].flat().flatMap((integration) =>
        integration.check()
      ),
    ];
    for (const { place, reason, isCertain } of faults) {
      const outcome = isCertain
        ? "Cannot render"
        : "Other values than the sample's may be needed to render";
      context.error(`${outcome} ${place}: ${reason}`);
    }
    if (faults.some(({ isCertain }) => isCertain)) return 1;
    context.print(`${path} is valid: ${jobs.length} jobs, ${rules.length} rules`);
  },
});

export const TEST: Command<CommandContext> = command({
  summary: "Run unit tests of rules, in promtool's format.",
  usage: "FILE...",
  words: [1, Infinity],
  examples: ["alerts_test.yml"],
  async run({ words }, context) {
    let code = 0;
    for (const path of words) {
      context.signal.throwIfAborted();
      const { passed, failures } = await testRules(path)
        .catch((error) => ({ passed: 0, failures: [messageOf(error)] }));
      for (const failure of failures) context.error(failure);
      context.print(`${path}: ${passed} passed, ${failures.length} failed`);
      if (failures.length > 0) code = 1;
    }
    return code;
  },
});
