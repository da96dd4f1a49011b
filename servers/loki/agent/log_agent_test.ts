import { assert, assertEquals, assertRejects, assertStringIncludes } from "@std/assert";
import { UTC } from "../../../_internal/time_zone.ts";
import { Buffer } from "node:buffer";
import * as fs from "node:fs";
import { writeAll } from "../../../_internal/net/byte_stream.ts";
import { makeCertificates } from "../../../_internal/testing/certificates.ts";
import {
  canMountSmallDisk,
  exposedPaths,
  fillDisk,
  onSmallDisk,
} from "../../../_internal/testing/folders.ts";
import { ifAllowed } from "../../../_internal/testing/permissions.ts";
import { until } from "../../../_internal/testing/until.ts";
import { LogServer } from "../mod.ts";
import { JournalExportParser } from "./_journal_export.ts";
import { findTime } from "./_line_time.ts";
import { setUp } from "./_test_rig.ts";
import { LogAgent, LogsError } from "./mod.ts";

ifAllowed.test("LogAgent repeats an unacknowledged batch after a restart, though its file is gone", async () => {
  await using rig = setUp();
  fs.writeFileSync(rig.path("a.log"), "same\nsame\n");
  rig.after = () => new Response("lost on the way", { status: 502 });
  {
    await using agent = await rig.start();
    await until(() => rig.requests.length > 2);
    assertEquals(agent.stats().aggregators[0]!.lines, 0);
    assertEquals((await assertRejects(() => rig.start(), LogsError)).code, "locked");
  }
  assertEquals(exposedPaths(rig.path("state")), []);
  fs.writeFileSync(rig.path("a.log"), "new\n");
  const [state] = fs.readdirSync(rig.path("state")).filter((name) => name.startsWith("to-"));
  fs.appendFileSync(rig.path(`state/${state}/state`), "\x40\0\0\0half a record");
  rig.after = undefined;
  for (const url of [rig.url, { url: rig.url, id: "moved" }]) {
    await using agent = await rig.start({ aggregators: [url] });
    await agent.flush();
    assertEquals(rig.lines(), ["same", "same", "new"]);
  }
  assert(rig.entries[0]!.ns < rig.entries[1]!.ns);
  assertEquals(rig.entries[0]!.labels, { source: "web-01", filename: rig.path("a.log") });
  fs.writeFileSync(rig.path("state/to-moved/state"), "groundwork log agent 2\n");
  assertEquals((await assertRejects(() => rig.start(), LogsError)).code, "unsupported");
});

ifAllowed.test("LogAgent halves a batch that is too large, and goes on after refused lines", async () => {
  await using rig = setUp();
  const lines = Array.from({ length: 9 }, (_, i) => `${i}`.repeat(5000));
  fs.writeFileSync(rig.path("a.log"), `${lines.join("\n")}\n`);
  const responses = [401, 429, 200].map((status) =>
    new Response("<p>", { status, headers: { "content-type": "text/html" } })
  );
  rig.before = (values) =>
    responses.shift() ?? (values.length > 2 ? new Response("", { status: 413 }) : undefined);
  const aggregators = [{ url: rig.url, token: "s3cret", tenant: "team" }];
  await using agent = await rig.start({ aggregators });
  await agent.flush();
  assertEquals(rig.lines(), lines);
  assertEquals(rig.requests[0]!.get("authorization"), "Bearer s3cret");
  assertEquals(rig.requests[0]!.get("x-scope-orgid"), "team");
  rig.after = () => new Response("line too old", { status: 400 });
  fs.appendFileSync(rig.path("a.log"), "old\n");
  await agent.flush();
  assertEquals(agent.stats().aggregators[0]!.refusedBatches, 1);
  assertStringIncludes(JSON.stringify(rig.logged), "status 400: line too old");
  assert(!JSON.stringify(rig.logged).includes("s3cret"));
});

ifAllowed.test("LogAgent serves one aggregator while another is away, which then catches up", async () => {
  await using rig = setUp();
  await using other = setUp();
  other.before = () => new Response("down", { status: 503 });
  const sources = [rig.path("a.log"), { syslog: 0, protocol: "tcp" }];
  const config = { sources, aggregators: [rig.url, other.url] };
  fs.writeFileSync(rig.path("a.log"), "from a file\n");
  {
    await using agent = await rig.start(config);
    using syslog = await Deno.connect({
      hostname: "127.0.0.1",
      port: agent.stats().sources[1]!.port!,
    });
    await writeAll(
      syslog,
      Buffer.from("<11>1 2025-01-10T14:32:01Z fw-1 ipsec 7 - - tunnel down\n"),
    );
    await until(() => rig.entries.length === 2);
  }
  other.before = undefined;
  await using agent = await rig.start(config);
  await agent.flush();
  assertEquals(rig.lines(), ["from a file", "tunnel down"]);
  assertEquals(other.lines().sort(), rig.lines());
  assertEquals(rig.entries[1], {
    labels: { input: "syslog", source: "fw-1", app: "ipsec" },
    ns: "1736519521000000000",
    line: "tunnel down",
    fields: { level: "error", facility: "user", pid: "7" },
  });
});

ifAllowed.test("LogAgent holds standard input back while its spool is full, and ends with it", async () => {
  await using rig = setUp();
  rig.before = () => new Response("down", { status: 503 });
  let count = 0;
  const stdin = new ReadableStream<Uint8Array>({
    pull: (stream) =>
      count < 200 ? stream.enqueue(Buffer.from(`${count++}\n at x\n`)) : stream.close(),
  });
  const sources = [{ stdin: "lines", multiline: { continue: "^ ", timeout: "1h" } }];
  const limits = { max_spool_size: "2KB", line_timeout: "1h" };
  await using agent = await rig.start({ sources, limits }, stdin);
  await until(() => rig.requests.length > 3);
  assert(count < 100, `${count} chunks were read`);
  rig.before = undefined;
  await agent.finished;
  assertEquals(rig.lines(), Array.from({ length: 200 }, (_, i) => `${i}\n at x`));
});

ifAllowed.test("LogAgent sends over TLS, and waits while its token is wrong", async () => {
  await using rig = setUp();
  const { ca, ...tls } = makeCertificates();
  await using server = await LogServer.start({
    port: 0,
    tls,
    token: "other",
    agentTokens: { "web-01": "right" },
  });
  for (const [name, text] of Object.entries({ ca, token: "wrong", "a.log": "one\n" })) {
    fs.writeFileSync(rig.path(name), text);
  }
  const aggregators = [{ url: server.url, ca_file: rig.path("ca"), token_file: rig.path("token") }];
  await using agent = await rig.start({ aggregators });
  await until(() => JSON.stringify(rig.logged).includes("status 401"));
  fs.writeFileSync(rig.path("token"), "right\n");
  await agent.flush();
  assertEquals((await server.store.count()).sources, { "web-01": 1 });
});

const FULL_DISK = "LogAgent goes on sending while its disk is full, and saves again after (e2e)";
Deno.test(
  `${FULL_DISK} (needs unshare)`,
  { ignore: !canMountSmallDisk() },
  () =>
    onSmallDisk(FULL_DISK, async (folder) => {
      await using rig = setUp();
      const lines = ["x".repeat(20_000), "after"], config = { state_dir: `${folder}/state` };
      {
        await using agent = await rig.start(config);
        for (const line of lines) {
          using _ballast = line === "after" ? undefined : fillDisk(folder);
          fs.appendFileSync(rig.path("a.log"), `${line}\n`);
          await agent.flush();
        }
      }
      await using agent = await rig.start(config);
      await agent.flush();
      assertEquals(rig.lines(), lines);
      assertStringIncludes(JSON.stringify(rig.logged), "cannot save the state");
    }),
);

ifAllowed.test("LogAgent extracts times, labels and fields with each parser", async () => {
  await using rig = setUp();
  const cases = {
    a: [
      { format: "json", labels: ["level"], fields: ["req.id"], line_field: "log" },
      '{"time":1736519521000,"level":"warn","req":{"id":7},"log":"text\\n"}',
    ],
    b: [
      { format: "logfmt", labels: ["level"], fields: ["m"] },
      'level=warn m="a \\"b" ts=1736519521',
    ],
    c: [
      { pattern: "^(?P<level>\\w+) (?P<time>.{19}) (?P<n>\\d)", labels: ["level"] },
      "warn 2025-01-10 14:32:01 7",
    ],
    d: [
      { format: "syslog", labels: ["app"], line_field: "message" },
      "2025-01-10T14:32:01Z h cron[3]: text",
    ],
  };
  const sources = Object.entries(cases).map(([name, [parser, line]]) => {
    fs.writeFileSync(rig.path(name), `${line}\n\tanother format\n`);
    return { path: rig.path(name), parser, time_zone: "UTC", labels: { filename: name } };
  });
  await using agent = await rig.start({ sources, labels: { env: 1.5 } });
  await agent.flush();
  const parsed = rig.entries.filter(({ line }) => line[0] !== "\t")
    .sort((a, b) => a.labels.filename!.localeCompare(b.labels.filename!));
  assertEquals(rig.entries.length, 8);
  assertEquals(new Set(parsed.map(({ ns }) => ns)), new Set(["1736519521000000000"]));
  assertEquals(parsed[0]!.labels, { source: "web-01", filename: "a", env: "1.5", level: "warn" });
  assertEquals(
    parsed.map(({ labels, line, fields }) => [labels.level ?? labels.app, line, fields]),
    [
      ["warn", "text", { req_id: "7" }],
      ["warn", cases.b[1], { m: 'a "b' }],
      ["warn", cases.c[1], { n: "7" }],
      ["cron", "text", undefined],
    ],
  );
});

Deno.test("findTime() reads the times that programs write, and no other numbers", () => {
  const ms = Date.UTC(2025, 0, 10, 14, 32, 1);
  const cases: [string, [number, number]?][] = [
    ["2025-01-10T14:32:01.123456789Z x", [ms + 123, 456_789]],
    ["[2025-01-10 15:32:01,5 +0100] x", [ms + 500, 0]],
    ["2025/01/10 14:32:01 [error] 7#7", [ms, 0]],
    ["2025-01-10 14:32:01 Zebra -1000", [ms, 0]],
    ['::1 - - [10/Jan/2025:09:02:01 -0530] "GET /"', [ms, 0]],
    ["Jan 10 14:32:01 web sshd[1]: x", [ms, 0]],
    ['{"a":{"time":1},"ts":1736519521.25}', [ms + 250, 0]],
    ['time="2025-01-10T14:32:01Z" level=info', [ms, 0]],
    ["\x1b[90m2025-01-10T14:32:01Z\x1b[0m INFO", [ms, 0]],
    ["expires 2025-01-10 14:32:01"],
    ["2025-13-10 14:32:01"],
    ["1736519521 rows"],
    ['{"time":12.5}'],
  ];
  for (const [line, stamp] of cases) assertEquals(findTime(line, ms, UTC), stamp, line);
});

Deno.test("JournalExportParser gives the same entries wherever the stream is divided", () => {
  const binary = (name: string, text: string) =>
    `${name}\n${String.fromCharCode(text.length)}\0\0\0\0\0\0\0${text}\n`;
  const stream = Buffer.from(
    `__REALTIME_TIMESTAMP=1736519521000001\nPRIORITY=3\n_COMM=sh\n${binary("MESSAGE", "a\n\nb")}` +
      `${binary("COREDUMP", "\n".repeat(99))}\nOTHER=1\n\nMESSAGE=${"x".repeat(30)}\n_PID=4\n`,
  );
  for (let size = 1; size <= stream.length; size += 3) {
    const entries: unknown[] = [];
    const parser = new JournalExportParser(20, (text, { stamp, labels, fields }, isCut) => {
      entries.push([text, stamp, labels!.app, fields!.level, fields!.pid, isCut]);
    });
    for (let at = 0; at < stream.length; at += size) parser.push(stream.subarray(at, at + size));
    parser.end();
    assertEquals(entries, [
      ["a\n\nb", [1_736_519_521_000, 1000], "sh", "error", "", false],
      ["x".repeat(20), undefined, "", "", "4", true],
    ]);
  }
});

ifAllowed.test("LogAgent.start() names what is wrong with a configuration", async () => {
  await using rig = setUp();
  const cases: [object, string][] = [
    [{ source: [] }, 'Did you mean "sources"?'],
    [{ sources: [] }, "sources: expected a list"],
    [{ sources: [rig.path("")] }, "it is a folder"],
    [{ sources: [{ labels: {} }] }, "sources[0]: expected one of the keys"],
    [{ sources: [{ syslog: 0, exclude: [] }] }, 'the key "exclude" is not supported'],
    [{ sources: [{ syslog: "x" }] }, "expected a port or an address"],
    [{ sources: [{ path: "a", multiline: { start: "(" } }] }, "sources[0].multiline.start: "],
    [{ sources: [{ path: "a", parser: "xml" }] }, "expected regexp or json"],
    [{ sources: [{ path: "a", parser: { pattern: "(?P<a>.)", labels: ["b"] } }] }, 'named "b"'],
    [{ labels: { "a-b": "c" } }, "is not a label name"],
    [{ aggregators: [{ url: rig.url, token: "" }] }, "token: a value is required"],
    [{ aggregators: [`http://ada:pw@${rig.url}`] }, "give credentials as username and token"],
    [{ aggregators: [rig.url, rig.url] }, "the same address"],
    [{ limits: { max_line_size: "1GB" } }, "a size from 1KB to 4MB"],
    [{ limits: { poll_interval: 100 } }, "a duration"],
  ];
  for (const [config, message] of cases) {
    assertEquals(
      (await assertRejects(() => rig.start(config), LogsError, message)).code,
      "bad_data",
    );
  }
  for (const config of ["labels:\n\tname: a", "labels:\nname:\u00a0a"]) {
    await assertRejects(() => LogAgent.start({ config }), LogsError, "line 2: a tab");
  }
  await assertRejects(() => LogAgent.start({}), TypeError, "either");
});
