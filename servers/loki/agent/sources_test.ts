import { assertEquals, assertRejects } from "@std/assert";
import { Buffer } from "node:buffer";
import { ifAllowed } from "../../../_internal/testing/permissions.ts";
import { until } from "../../../_internal/testing/until.ts";
import { serve } from "../../../web/server/mod.ts";
import { compileLayout } from "../../common/go_time_layout.ts";
import { findTimeZone } from "../../../_internal/time_zone.ts";
import { LogsError } from "../errors.ts";
import { setUp } from "./_test_rig.ts";

type Rig = ReturnType<typeof setUp>;

const LIMITS = { line_timeout: "20ms", max_line_size: "1KB" };

async function send(rig: Rig, source: object, bytes: Uint8Array | string): Promise<void> {
  Deno.writeFileSync(rig.path("a.log"), Buffer.from(bytes as string), { append: true });
  const sources = [{ path: rig.path("a.log"), ...source }];
  await using agent = await rig.start({ sources, limits: LIMITS });
  await agent.flush();
}

function timesOf({ entries }: Rig): string[] {
  return entries.map(({ ns }) => new Date(Number(ns.slice(0, -6))).toJSON());
}

const little = (text: string) => Buffer.from(text, "utf16le"),
  big = (text: string) => little(text).swap16();

ifAllowed.test("`encoding` decodes UTF-16 in both orders, also after a restart and a hole", async () => {
  // Each of these letters has a line feed's byte, and two in a row have both of its bytes.
  const tricky = "\u0a05\u4e00\u0a05 \u010a😀";
  const cases = [["utf-16", little, "\ufeff"], ["utf-16", big, "\ufeff"], [
    "UTF-16BE",
    big,
    "",
  ]] as const;
  for (const [encoding, encode, mark] of cases) {
    await using rig = setUp();
    await send(rig, { encoding }, encode(`${mark}first\r\n${tricky}\n\nopen`));
    await send(
      rig,
      { encoding },
      encode(`\r\nlast\n${"\0".repeat(600)}after\n${"é".repeat(600)}\n`),
    );
    assertEquals(rig.lines().slice(0, 6), ["first", tricky, "", "open", "last", "after"], encoding);
    assertEquals(rig.lines().slice(6).join(""), "é".repeat(600));
  }
});

ifAllowed.test("`encoding` works from the end of a file, for legacy text and for standard input", async () => {
  await using rig = setUp();
  await send(rig, { encoding: "utf-16le", start_at: "end" }, little("old\n"));
  await send(rig, { encoding: "utf-16le", start_at: "end" }, little("new\n"));
  await send(rig, { encoding: "windows-1252" }, Buffer.from("caf\xe9 \x80\n", "latin1"));
  await send(rig, { encoding: "shift_jis" }, Buffer.of(0x93, 0xfa, 0x96, 0x7b, 10));
  const bytes = [...big("\ufeffa\nb\n")].map((byte) => Uint8Array.of(byte));
  const sources = [{ stdin: "lines", encoding: "utf-16" }];
  await using agent = await rig.start({ sources }, ReadableStream.from(bytes));
  await agent.finished;
  assertEquals(rig.lines(), ["new", "café €", "日本", "a", "b"]);
});

ifAllowed.test("`time_format` finds a time in a line or a field, and `time_zone` takes a name", async () => {
  await using rig = setUp();
  const zone = { time_zone: "Europe/Berlin" }, parser = { format: "logfmt", time_field: "at" };
  await send(rig, { ...zone, time_format: "02.01.2006 15:04" }, "[main] 25.12.2024 10:00 a\n");
  await send(rig, { ...zone, time_format: "02-Jan-06_15", parser }, "at=25-Jul-25_10\n");
  await send(
    rig,
    zone,
    "2025-07-26 10:00:00 b\n2025-07-26 11:00:00Z c\nJul 27 2025 01:00:00 PM d\n",
  );
  const expected = "2024-12-25T09 2025-07-25T08 2025-07-26T08 2025-07-26T11 2025-07-27T11";
  assertEquals(timesOf(rig), expected.split(" ").map((it) => `${it}:00:00.000Z`));
});

Deno.test("A layout without a year gives a time that is at most a week ahead", () => {
  const read = compileLayout("Jan _2 15:04"), zone = findTimeZone("UTC");
  const yearOf = (text: string, now: string) =>
    new Date(read(text, Date.parse(now), zone)![0]).getUTCFullYear();
  const years = [["Dec 31 23:59", "2025-01-01"], ["Jan  1 00:00", "2025-12-31"], [
    "Jun  8 00:00",
    "2025-06-01",
  ], ["Jun  8 00:01", "2025-06-01"]];
  assertEquals(years.map(([text, now]) => yearOf(text!, now!)), [2024, 2026, 2025, 2024]);
});

ifAllowed.test("The parsers `docker` and `cri` join pieces, and then lines", async () => {
  const records = [["stderr", "2025 Err", true], ["stdout", "2025 ok"], ["stderr", "or"], [
    "stderr",
    " at a",
  ]] as const;
  const time = "2025-01-10T14:00:00.5Z";
  for (const parser of ["docker", "cri"]) {
    await using rig = setUp();
    const lines = records.map(([stream, text, isPiece]) =>
      parser === "cri"
        ? `${time} ${stream} ${isPiece ? "P" : "F"} ${text}\n`
        : `${JSON.stringify({ log: isPiece ? text : `${text}\n`, stream, time })}\n`
    );
    await send(rig, { parser, multiline: { start: "^2025", timeout: "10ms" } }, lines.join(""));
    const found = rig.entries.map(({ line, labels }) => `${labels.stream} ${line}`);
    assertEquals(found, ["stderr 2025 Error\n at a", "stdout 2025 ok"]);
    assertEquals(timesOf(rig)[0], "2025-01-10T14:00:00.500Z");
  }
});

ifAllowed.test("The journal's fields become labels and metadata, and its message is still parsed", async () => {
  await using rig = setUp();
  const stdin = new Blob(["MESSAGE=id=7\nCONTAINER_NAME=web\n_UID=33\nOTHER=x\n\n"]).stream();
  const parser = { format: "logfmt", fields: ["id"] };
  const names = { journal_labels: ["CONTAINER_NAME", "UNIT"], journal_fields: ["_UID"] };
  await using agent = await rig.start({ sources: [{ stdin: "journal", parser, ...names }] }, stdin);
  await agent.finished;
  assertEquals(rig.entries.map(({ labels, fields }) => [labels, fields]), [
    [{ source: "web-01", input: "journal", container_name: "web" }, { uid: "33", id: "7" }],
  ]);
});

ifAllowed.test("A `docker` source reads frames and terminals, and goes on where it stopped", async () => {
  await using rig = setUp();
  const frame = (stream: number, text: string, second = 0) => {
    const body = Buffer.from(`2025-01-10T14:00:0${second}.000000000Z ${text}`);
    return Buffer.concat([Buffer.of(stream, 0, 0, 0, 0, 0, 0, body.length), body]);
  };
  const logs: Record<string, Buffer[]> = {
    web: [frame(2, "Err"), frame(1, "ok\n"), frame(2, "or\n"), frame(2, " at a\n")],
    tty: [frame(1, "hello\r\n").subarray(8)],
  };
  const asked: string[] = [];
  await using docker = serve({ port: 0 }, (request) => {
    const { pathname, searchParams } = new URL(request.url), id = pathname.split("/")[2]!;
    asked.push(searchParams.get("since") ?? searchParams.get("filters")!);
    const list = Object.keys(logs).map((Id) => ({
      Id,
      Names: [`/${Id}`],
      State: "exited",
      Status: "Exited (0)",
    }));
    return id === "json" ? Response.json(list) : new Response(Buffer.concat(logs[id]!));
  });
  const source = { filters: ["label=a=b"], multiline: { continue: "^ " } };
  const sources = [{ docker: `tcp://127.0.0.1:${docker.addr.port}`, ...source }];
  for (const count of [3, 5]) {
    await using _agent = await rig.start({ sources });
    await until(() => rig.entries.length >= count);
    logs.web!.push(frame(1, "same time\n"), frame(1, "later\n", 1));
  }
  const found = rig.entries.map(({ labels, line }) =>
    `${labels.container} ${labels.stream} ${line}`
  );
  assertEquals(found.slice(0, 3).sort(), [
    "tty stdout hello",
    "web stderr Error\n at a",
    "web stdout ok",
  ]);
  assertEquals(found.slice(3), ["web stdout same time", "web stdout later"]);
  assertEquals([...new Set(asked)], ['{"label":["a=b"]}', "0", "1736517600"]);
});

ifAllowed.test("A source's wrong encoding, zone, address or filter is named", async () => {
  await using rig = setUp();
  const cases: [object, string][] = [
    [{ path: "a", encoding: "ebcdic" }, "sources[0].encoding"],
    [{ path: "a", time_zone: "Mars/Olympus" }, "such as Europe/Berlin"],
    [{ path: "a", parser: { format: "cri", labels: ["a"] } }, '"labels" is not supported'],
    [{ docker: "docker.sock" }, "expected unix:///PATH"],
    [{ journal: rig.path("none"), matches: ["--since"] }, "expected NAME=VALUE"],
  ];
  for (const [source, part] of cases) {
    await assertRejects(() => rig.start({ sources: [source] }), LogsError, part);
  }
});

ifAllowed.test("An aggregator's incomplete certificates, and a source's empty label or pattern, are named", async () => {
  await using rig = setUp();
  const file = rig.path("secret"), secure = `https://${rig.url}`;
  Deno.writeTextFileSync(file, "text");
  const cases: [object, string][] = [
    [{ aggregators: [{ url: secure, cert_file: file }] }, "cert_file and key_file go together"],
    [{ aggregators: [{ url: secure, key_file: file }] }, "cert_file and key_file go together"],
    [{ aggregators: [{ url: rig.url, ca_file: file }] }, "certificates need https://"],
    [{ aggregators: [{ url: rig.url, cert_file: file, key_file: file }] }, "need https://"],
    [{ aggregators: [`http://me@${rig.url}`] }, "give credentials as username and token"],
    [{ sources: [{ path: "a", labels: { app: "" } }] }, '"app" has no value'],
    [{ sources: [{ path: "a", parser: { format: "regexp", pattern: "a" } }] }, "it has no group"],
  ];
  for (const [config, part] of cases) await assertRejects(() => rig.start(config), LogsError, part);
});
