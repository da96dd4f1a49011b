/** The entries that the agent makes of odd logs: their times, their boundaries and their numbers. */
import { assert, assertEquals, assertStringIncludes } from "@std/assert";
import { UTC } from "../../../_internal/time_zone.ts";
import { Buffer } from "node:buffer";
import * as fs from "node:fs";
import { ifAllowed } from "../../../_internal/testing/permissions.ts";
import { randomIntegers } from "../../../_internal/testing/random.ts";
import { drawSeeds } from "../../../_internal/testing/seeds.ts";
import { IS_SOAK } from "../../../_internal/testing/settings.ts";
import { until } from "../../../_internal/testing/until.ts";
import { found } from "../_test_helpers.ts";
import { LogServer } from "../mod.ts";
import { findTime } from "./_line_time.ts";
import { setUp } from "./_test_rig.ts";

const DAY_MS = 86_400_000;
const DOCKER = { format: "json", line_field: "log", labels: ["stream"] };
const SCRIPT = ["starting backup", "2019-03-01 10:00:00    1234 old.tar", "ERROR: upload failed"];

function textOf(lines: readonly string[]): string {
  return lines.map((line) => `${line}\n`).join("");
}

function docker(log: string, stream = "stdout"): string {
  return JSON.stringify({ log, stream, time: "2025-01-10T14:32:01Z" });
}

/** Ships a file, and returns the entries and the agent's warnings. */
async function ship(
  lines: readonly string[] | Uint8Array,
  source: object = {},
  limits: object = {},
) {
  await using rig = setUp();
  fs.writeFileSync(rig.path("a.log"), lines instanceof Uint8Array ? lines : textOf(lines));
  await using agent = await rig.start({
    sources: [{ path: rig.path("a.log"), time_zone: "UTC", ...source }],
    limits: { line_timeout: "10ms", ...limits },
  });
  await agent.flush();
  const warnings = rig.logged.filter(({ level }) => level !== "info");
  return { entries: rig.entries, lines: rig.lines(), warnings };
}

ifAllowed.test("LogAgent passes a line's time on only if it fits its neighbours'", async () => {
  const old = (second: number) => `2019-03-01 10:00:0${second} x`;
  const cases: [lines: string[], isLastOld: boolean][] = [
    [SCRIPT, false],
    [["listing", old(1), old(2), old(3), "upload failed"], false],
    [[`${new Date().toISOString()} listing`, old(1), "  upload failed"], false],
    [[old(1), "ERROR: upload failed"], false],
    [["2150-01-01 00:00:00 expiry", "renewal failed"], false],
    [[old(1), "detail"], true],
    [["2018-01-01 10:00:00 x", old(1), "detail"], true],
    [["a banner", old(1), old(2), "java.io.IOException", "\tat A.b(A.java:1)"], true],
  ];
  for (const [lines, isLastOld] of cases) {
    const year = new Date(Number((await ship(lines)).entries.at(-1)!.ns.slice(0, -6)))
      .getUTCFullYear();
    assertEquals(year, isLastOld ? 2019 : new Date().getUTCFullYear(), lines.join(" | "));
  }
});

ifAllowed.test("LogAgent loses no line to retention for a guessed time, and counts what is stored", async () => {
  await using rig = setUp();
  await using server = await LogServer.start({ port: 0, retentionMs: 15 * DAY_MS, log() {} });
  fs.writeFileSync(rig.path("a.log"), textOf(SCRIPT));
  fs.writeFileSync(rig.path("stated"), textOf(['{"at":"2019-03-01T10:00:00Z"}']));
  const stated = { path: rig.path("stated"), parser: { format: "json", time_field: "at" } };
  const sources = [rig.path("a.log"), stated, { stdin: "lines" }];
  const stdin = new Blob(["2019-03-01 10:00:00 piped\n"]).stream();
  await using agent = await rig.start({ sources, aggregators: [server.url] }, stdin);
  await agent.flush();
  const stored = await found(server.store, { from: "1h ago" });
  assertEquals(
    stored.map(({ line }) => line).sort(),
    [...SCRIPT, "2019-03-01 10:00:00 piped"].sort(),
  );
  assertStringIncludes(
    stored.find(({ line }) => line === SCRIPT[1])!.fields!.original_time!,
    "2019-",
  );
  const { lines, refusedBatches } = agent.stats().aggregators[0]!;
  assertEquals([lines, refusedBatches], [4, 1]);
});

ifAllowed.test("LogAgent sends a line again that Loki refuses for its guessed time", async () => {
  const cutoff = "oldest acceptable timestamp is: 2024-01-01T00:00:00Z";
  const stream = '{filename="a", service_name="unknown_service", source="web-01"}';
  // The texts are those of Loki's pkg/validation/validate.go and pkg/ingester/stream.go.
  const cases = [
    ["2019", `entry for stream '${stream}' has timestamp too old: 2019-03-01T10:00:00Z, ${cutoff}`],
    ["2150", `entry for stream '${stream}' has timestamp too new: 2150-03-01T10:00:00Z`],
    [
      "2019",
      `entry with timestamp 2019-03-01 10:00:00 +0000 UTC ignored, reason: 'entry too far behind, ` +
      `entry timestamp is: 2019-03-01T10:00:00Z, ${cutoff}',\n` +
      `user 'fake', total ignored: 1 out of 2 for stream: ${stream}`,
    ],
  ];
  for (const [year, text] of cases) {
    await using rig = setUp();
    const odd = `${year}-03-01 10:00:00 odd`, responses = [new Response(text, { status: 400 })];
    fs.writeFileSync(rig.path("a"), textOf(["start", odd]));
    fs.writeFileSync(rig.path("b"), textOf(["2020-01-01 10:00:00 accepted"]));
    rig.before = (values) => values.length > 0 ? responses.shift() : undefined;
    const sources = ["a", "b"]
      .map((filename) => ({ path: rig.path(filename), labels: { filename }, time_zone: "UTC" }));
    await using agent = await rig.start({ sources });
    await agent.flush();
    assertEquals(rig.entries.map(({ line, fields }) => [line, fields]), [
      [odd, { original_time: `${year}-03-01T10:00:00.000Z` }],
    ]);
    const { lines, refusedBatches } = agent.stats().aggregators[0]!;
    assertEquals([lines, refusedBatches], [3, 0]);
  }
});

Deno.test("findTime() reads AM and PM, and takes no other number for a zone", () => {
  const cases = {
    "2026-12-26 07:30:00 PM ERROR x": "19:30",
    "[2026/12/26 7:30:00.000\u202fp.m.] x": "19:30",
    "2026-12-26 12:30:00 AM x": "00:30",
    "2026-12-26 12:30:00pm x": "12:30",
    "2026-12-26 07:30:00 PM +02:00 x": "17:30",
    'time="2026-12-26 07:30:00 PM" msg=x': "19:30",
    "Dec 26 07:30:00 PM x": "19:30",
    "2026-12-26 07:30:00 PM2 log: x": "07:30",
    "Dec 26 07:30:00 pm-host sshd: x": "07:30",
    "2026-12-26 19:30:00 +49 30 123456 called": "19:30",
    "2026-12-26 19:30:00 +12 new users": "19:30",
    "2026-12-26 19:30:00 -1234 EUR": "19:30",
    "2026-12-26 19:30:00 -10.5 degrees": "19:30",
    "2026-12-26 19:30:00 +10 [77] LOG: x": "09:30",
    "2026-12-26 19:30:00 +03 started": "16:30",
    "2026-12-26 19:30:00+05:45 1 row": "13:45",
    "2026-12-26 19:30:00 UTC+2 x": "17:30",
  };
  for (const [line, time] of Object.entries(cases)) {
    const stamp = findTime(line, Date.UTC(2026, 11, 26), UTC);
    assertEquals(new Date(stamp?.[0] ?? 0).toJSON(), `2026-12-26T${time}:00.000Z`, line);
  }
});

ifAllowed.test("LogAgent reports a time_field that it cannot read, once", async () => {
  const lines = ['{"at":"25.12.2026 10:00:00","log":"a"}', '{"at":"25-Dec-2026 10:00","log":"b"}'];
  for (const more of [{}, { line_field: "log" }]) {
    const result = await ship(lines, { parser: { format: "json", time_field: "at", ...more } });
    assertEquals(result.lines.length, 2);
    assertEquals(result.warnings.map(({ field, value }) => [field, value]), [
      ["at", "25.12.2026 10:00:00"],
    ]);
  }
});

ifAllowed.test("LogAgent unwraps Docker's records, joins their pieces, and then groups each stream", async () => {
  const records = [
    docker("2025-01-10 ERROR ", "stderr"),
    docker("2025-01-10 GET /\n"),
    docker("boom\n", "stderr"),
    docker("2025-01-10 GET /a\n"),
    docker("\tat ", "stderr"),
    docker("main\n", "stderr"),
    docker("2025-01-10 last\n", "stderr"),
  ];
  for (
    const multiline of [{ start: "^\\d{4}-" }, { continue: "^\\s" }, {
      start: '^\\{"log":"\\d{4}-',
    }]
  ) {
    const { entries } = await ship(records, { parser: DOCKER, multiline });
    const sorted = entries.sort((a, b) => a.ns < b.ns ? -1 : 1);
    assertEquals(sorted.map(({ labels, line, fields }) => [labels.stream, line, fields]), [
      ["stderr", "2025-01-10 ERROR boom\n\tat main", undefined],
      ["stdout", "2025-01-10 GET /", undefined],
      ["stdout", "2025-01-10 GET /a", undefined],
      ["stderr", "2025-01-10 last", undefined],
    ]);
    assertEquals(sorted[0]!.ns, "1736519521000000000");
  }
});

ifAllowed.test("LogAgent marks Docker's pieces that exceed max_line_size or lack their rest", async () => {
  const piece = "x".repeat(400), whole = '{"log":"c"}';
  const records = [piece, piece, piece, "b\n"].map((log) => docker(log));
  const { entries } = await ship([...records, whole, docker("d")], {
    parser: { format: "json", line_field: "log" },
  }, { max_line_size: "1KB" });
  assertEquals(entries.map(({ line, fields }) => [line, fields]), [
    [piece + piece, { incomplete: "split" }],
    [`${piece}b`, undefined],
    ["c", undefined],
    ["d", { incomplete: "split" }],
  ]);
});

ifAllowed.test("LogAgent neither loses nor doubles a line of streams that keep overlapping (seeded)", async () => {
  for (const seed of drawSeeds(1)) {
    const random = randomIntegers(seed), texts = { stdout: "", stderr: "" };
    const count = IS_SOAK ? 6000 : 800;
    const records = Array.from({ length: count }, (_, i) => {
      const stream = random(2) ? "stdout" : "stderr";
      const log = `${random(3) ? " at" : "2025-"} ${i}${random(5) || i > count - 100 ? "\n" : ""}`;
      texts[stream] += log;
      return docker(log, stream);
    });
    const source = { parser: DOCKER, multiline: { start: "^2025-" } };
    const { entries } = await ship(records, source, { max_batch_size: "4KB" });
    for (const [stream, text] of Object.entries(texts)) {
      const lines = entries.filter(({ labels }) => labels.stream === stream).map(({ line }) =>
        line
      );
      assertEquals(lines, text.trimEnd().split(/\n(?=2025-)/), `seed ${seed}`);
    }
  }
});

ifAllowed.test("LogAgent finds the start of a record through colour, and in a wrapper of any format", async () => {
  const red = "\x1b[31m2025-01-10\x1b[0m", line = "Jan 10 14:32:01 h app[1]:";
  for (const start of ["^\\d{4}-", "^\\x1b\\[31m"]) {
    const { lines } = await ship([`${red} a`, "b", `${red} c`], { multiline: { start } });
    assertEquals(lines, [`${red} a\nb`, `${red} c`]);
  }
  const multiline = { start: "^\\d{4}-" };
  const syslog = await ship([`${line} 2025- a`, `${line} b`, `${line} 2025- c`], {
    multiline,
    parser: { format: "syslog", line_field: "message" },
  });
  assertEquals(syslog.lines, ["2025- a\nb", "2025- c"]);
  const parser = { pattern: "(?s)^\\d{4}-\\S* (?P<text>.*)", line_field: "text" };
  assertEquals((await ship(["2025- a", "b", "2025- c"], { multiline, parser })).lines, [
    "a\nb",
    "c",
  ]);
});

ifAllowed.test("LogAgent groups the journal's entries for each process", async () => {
  await using rig = setUp();
  const entries = [[1, "2025- boom"], [2, "2025- other"], [1, " at main"], [1, "2025- next"]];
  const text = entries.map(([pid, message]) => `_PID=${pid}\nMESSAGE=${message}\n\n`).join("");
  const sources = [{ stdin: "journal", multiline: { start: "^\\d{4}-", timeout: "10ms" } }];
  const stdin = new ReadableStream({ start: (stream) => stream.enqueue(Buffer.from(text)) });
  await using _agent = await rig.start({ sources }, stdin);
  await until(() => rig.entries.length === 3);
  assertEquals(rig.lines(), ["2025- boom\n at main", "2025- other", "2025- next"]);
});

ifAllowed.test("LogAgent keeps the digits of JSON's numbers", async () => {
  const line = '{"id":676996931091701602,"v":1.10,"a":{"b":[10.0]},"ts":1736519521123456789}';
  const parser = { format: "json", labels: ["v"], fields: ["id", "a.b.0"] };
  const [entry] = (await ship([line], { parser })).entries;
  assertEquals([entry!.labels.v, entry!.fields], ["1.10", {
    id: "676996931091701602",
    a_b_0: "10.0",
  }]);
  for (const { ns } of [entry!, ...(await ship([line])).entries]) {
    assertEquals(ns, "1736519521123456789");
  }
});

ifAllowed.test("LogAgent skips a binary file with a warning, and sends text with odd bytes", async () => {
  const random = randomIntegers(2),
    noise = Buffer.from(Array.from({ length: 99_000 }, () => random(256)));
  const record = Buffer.concat([
    Buffer.from("\x10\x20\x30\x65pts/0"),
    Buffer.alloc(27),
    Buffer.from("::1"),
  ], 292);
  for (const bytes of [noise, record, Buffer.concat([Buffer.alloc(292_000), record, record])]) {
    const { lines, warnings } = await ship(bytes);
    assertEquals([lines, warnings.map(({ message }) => message)], [[], ["skipping a binary file"]]);
  }
  const texts = ["8=FIX.4.4\x019=5\x0135=0\x01", "a\0b", `cut${"\0".repeat(40)}next`, "h\0i\0"];
  for (const text of texts) assertEquals((await ship([text])).lines, [text]);
  const afterNoise = await ship(
    Buffer.concat([noise.subarray(0, 999), Buffer.from("\ntext again\n")]),
  );
  assertEquals(afterNoise.lines.at(-1), "text again");
});

ifAllowed.test("LogAgent gets past a hole of 500 GB, and serves other files meanwhile", {
  ignore: Deno.build.os === "windows",
}, async () => {
  await using rig = setUp();
  fs.writeFileSync(rig.path("sparse.log"), "before\n");
  fs.truncateSync(rig.path("sparse.log"), 500e9);
  fs.appendFileSync(rig.path("sparse.log"), "after\n");
  fs.writeFileSync(rig.path("other.log"), "other\n");
  await using agent = await rig.start();
  await until(() => rig.lines().includes("after"));
  await agent.flush();
  assertEquals(rig.lines().sort(), ["after", "before", "other"]);
  assertEquals(rig.lines().at(-1), "after");
  assert(rig.logged.some(({ message }) => message === "skipping a hole in a sparse file"));
});
