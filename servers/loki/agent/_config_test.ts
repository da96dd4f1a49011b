// @ts-nocheck: tests need no type annotations
import { assertEquals, assertObjectMatch, assertThrows } from "@std/assert";
import { resolve } from "@std/path";
import { ifAllowed } from "../../../_internal/testing/permissions.ts";
import { type FileSource, loadTree, readConfig } from "./_config.ts";
import { readPromtail } from "./_promtail.ts";

function configOf(source: object, rest: object = {}) {
  const config = { state_dir: "state", aggregators: ["example.test"], sources: [source], ...rest };
  return readConfig(...loadTree(undefined, config));
}

const sourceOf = (source: object) => configOf(source).sources[0] as FileSource;

ifAllowed.test("readConfig() gives each kind of source its settings and their defaults", () => {
  const cases: [given: object, expected: Record<string, unknown>][] = [
    [{ path: "a" }, {
      startsAtEnd: false,
      usesLineTime: true,
      encoding: undefined,
      refine: undefined,
    }],
    [{ path: "a", start_at: "end", time: "read" }, { startsAtEnd: true, usesLineTime: false }],
    [{ path: "a", exclude: "b" }, { exclude: ["b", resolve("state/**")] }],
    [{ path: "a", exclude: ["b/c", "**/d"] }, { exclude: [resolve("b/c"), "**/d"] }],
    [{ stdin: "journal", encoding: "utf-16" }, { format: "journal", encoding: "utf-16le" }],
    [{ syslog: 65_535 }, { hostname: "127.0.0.1", port: 65_535, protocol: "both" }],
    [{ syslog: "[::1]:5", protocol: "udp" }, { hostname: "::1", port: 5, protocol: "udp" }],
    [{ journal: "system", matches: ["A=b", "+"] }, {
      name: "journal system A=b +",
      maxAgeMs: Infinity,
    }],
    [{ journal: "folder", max_age: "1h" }, { place: resolve("folder"), maxAgeMs: 3_600_000 }],
    [{ docker: "tcp://example.test:1", filters: ["a=b"] }, {
      name: "docker tcp://example.test:1 a=b",
    }],
    [{ path: "a", parser: "cri" }, { parser: { format: "cri", lineField: "log" } }],
    [{ path: "a", parser: "docker" }, { parser: { format: "json", lineField: "log" } }],
    [{ path: "a", multiline: { start: "a" } }, {
      multiline: { matchesContinuation: false, maxLines: 500 },
    }],
  ];
  for (const [given, expected] of cases) {
    assertObjectMatch(sourceOf(given), expected, JSON.stringify(given));
  }
  const parser = { pattern: "(?P<a>.)(?P<b>.)(?P<c>.)(?P<ts>.)", labels: ["a"], line_field: "b" };
  assertEquals(sourceOf({ path: "a", parser }).parser!.fields, ["c"]);
  const limits = {
    max_line_size: "1KiB",
    max_batch_size: "8MiB",
    max_open_files: 3,
    line_timeout: "2s",
  };
  assertObjectMatch(configOf({ path: "a" }, { limits }).limits, {
    maxLineBytes: 1024,
    maxBatchBytes: 8 * 2 ** 20,
    maxOpenFiles: 3,
    lineTimeoutMs: 2000,
  });
});

ifAllowed.test("readConfig() refuses what cannot work", () => {
  const path = { path: "a" }, stdin = { stdin: "lines" };
  const cases: [source: object, message: string, rest?: object][] = [
    [{ syslog: 65_536 }, "expected a port"],
    [{ journal: "system", matches: ["a"] }, "matches: expected NAME=VALUE"],
    [{ ...path, parser: { labels: ["a"] } }, "format"],
    [{ ...path, parser: { format: "json", pattern: "a" } }, "only the format regexp"],
    [{ ...path, parser: { format: "cri", labels: ["a"] } }, '"labels"'],
    [{ ...path, parser: { pattern: "a" } }, "it has no group like"],
    [{ ...path, multiline: { start: "a", max_lines: 0 } }, "above 0"],
    [path, "above 0", { limits: { line_timeout: "0s" } }],
    [path, "a size from 1KB", { limits: { max_line_size: "1023B" } }],
    [path, "only one of them", { sources: [stdin, stdin] }],
    [path, "expected a list", { aggregators: "example.test" }],
  ];
  for (const [source, message, rest] of cases) {
    assertThrows(() => configOf(source, rest), Error, message);
  }
});

ifAllowed.test("readPromtail() makes sources of the journal and of Docker, with Promtail's labels", () => {
  const read = (jobs: string, clients = '[url: "http://example.test/api/prom/push"]') =>
    readPromtail(...loadTree(
      undefined,
      `positions: { filename: missing.yaml }\nclients: ${clients}\nscrape_configs: [${jobs}]`,
    ));
  const copy = (label: string) =>
    `relabel_configs: [{ source_labels: [${label}], target_label: a }]`;
  const { sources, aggregators } = read(`
    { journal: { matches: "A=b C=d", labels: { job: j } }, ${copy("__journal__comm")} },
    { journal: { path: folder, json: true }, ${copy("__journal_priority_keyword")} },
    { docker_sd_configs: [{ host: "tcp://example.test:1", filters: [{ name: n, values: [x, y] }] }],
      ${copy("__meta_docker_container_log_stream")} }`);
  const meta = { _COMM: "sh", PRIORITY: "3", log_stream: "stdout" };
  const described = sources.map((source) => {
    const { labels, line, stamp, isPiece } = source.refine!({
      meta,
      line: "x",
      stamp: [1, 0],
      isPiece: true,
    }, 0);
    return ["name" in source && source.name, labels, line, stamp, isPiece];
  });
  const json = '{"PRIORITY":"3","_COMM":"sh","log_stream":"stdout"}';
  assertEquals(described, [
    ["journal system A=b C=d", { a: "sh", job: "j" }, "x", [1, 0], true],
    [`journal ${resolve("folder")}`, { a: "error" }, json, [1, 0], false],
    ["docker tcp://example.test:1 n=x n=y", { a: "stdout" }, "x", [1, 0], true],
  ]);
  assertEquals(aggregators.map(({ url }) => url.pathname), ["/loki/api/v1/push"]);
  const job = "journal: { json: true }", client = 'url: "http://example.test"';
  assertEquals(read(job, `[${client}, ${client}]`).aggregators.map(({ id }) => id), [
    "example.test-",
    "example.test-1",
  ]);
  assertThrows(
    () => read(job, `[${client}, { ${client}, external_labels: { a: b } }]`),
    Error,
    "same external_labels",
  );
  assertThrows(() => read(""), Error, "no job has anything to read");
});
