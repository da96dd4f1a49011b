import { assertEquals, assertRejects } from "@std/assert";
import { UTC } from "../../../_internal/time_zone.ts";
import { Buffer } from "node:buffer";
import { createSocket } from "node:dgram";
import { writeAll } from "../../../_internal/net/byte_stream.ts";
import { ListenError } from "../../../_internal/net/listen_error.ts";
import { ifAllowed } from "../../../_internal/testing/permissions.ts";
import { until } from "../../../_internal/testing/until.ts";
import { FrameSplitter } from "./_frames.ts";
import { type ReceivedMessage, SyslogListener } from "./listener.ts";
import { parseSyslog, syslogFields } from "./parse.ts";

const NOW_MS = Date.UTC(2025, 0, 1, 12);
const ns = (time: string) => BigInt(Date.parse(time)) * 1_000_000n;

Deno.test("parseSyslog() reads RFC 5424 with structured data", () => {
  const message = parseSyslog(
    '<165>1 2025-01-09T22:14:15.000003-07:00 db-1 backup 77 DONE [job@1 id="3" note="a \\"b\\" \\] \\n"][origin ip="a" ip="b"] \ufeffall saved',
    NOW_MS,
  );
  assertEquals([message.hostname, message.app, message.text], ["db-1", "backup", "all saved"]);
  assertEquals(message.timeNs, ns("2025-01-10T05:14:15Z") + 3000n);
  assertEquals(syslogFields(message), {
    level: "notice",
    facility: "local4",
    pid: "77",
    msgid: "DONE",
    job_1_id: "3",
    job_1_note: 'a "b" ] \\n',
    origin_ip: "a,b",
  });
  const empty = parseSyslog("<0>1 - - - - - -", NOW_MS);
  assertEquals([empty.timeNs, empty.hostname, empty.text], [undefined, undefined, ""]);
});

Deno.test("parseSyslog() reads the variants of RFC 3164, and keeps what it cannot read", () => {
  const cases: [string, ...(string | undefined)[]][] = [
    ["<34>Jan  1 10:00:00 web su[12]: failed", "2025-01-01T10:00:00Z", "web", "su", "failed"],
    ["<34>Dec 31 23:59:59 su: failed: x", "2024-12-31T23:59:59Z", undefined, "su", "failed: x"],
    ["<34>Mar 3 2020 01:02:03 fw link down", "2020-03-03T01:02:03Z", "fw", undefined, "link down"],
    ["<34>2025-01-01T01:00:00+01:00 ::1 a/b: c", "2025-01-01T00:00:00Z", "::1", "a/b", "c"],
    ["<34>plain words", undefined, undefined, undefined, "plain words"],
    ["<34>ERROR: no header", undefined, undefined, undefined, "ERROR: no header"],
    ["<34>error: no header", undefined, undefined, undefined, "error: no header"],
    ["<34>f3a9: done", undefined, undefined, undefined, "f3a9: done"],
    ["<34>job[7]: no time", undefined, undefined, "job", "no time"],
    ["<189>123: %SYS-5-X: up", undefined, undefined, undefined, "123: %SYS-5-X: up"],
    ["<189>Jan  1 10:00:00 sw 124: up", "2025-01-01T10:00:00Z", "sw", undefined, "124: up"],
    ["<40>1 2025-01-01T00:00:00Z h a 3 - no data", "2025-01-01T00:00:00Z", "h", "a", "no data"],
    ["<40>1 2025-01-01T00:00:00Z h a 3 - [a b] c", "2025-01-01T00:00:00Z", "h", "a", "[a b] c"],
    ["<999>Jan 99", undefined, undefined, undefined, "<999>Jan 99"],
    ['<1>1 - h a - - [x y="z', undefined, undefined, undefined, '1 - h a - - [x y="z'],
  ];
  for (const [text, time, ...expected] of cases) {
    const { timeNs, hostname, app, text: body } = parseSyslog(text, NOW_MS, UTC);
    assertEquals([timeNs, hostname, app, body], [time && ns(time), ...expected], text);
  }
});

Deno.test("FrameSplitter gives the same messages wherever the stream is divided", () => {
  const stream = Buffer.from(
    `6 <1>a\nb<2>line\n12 apples\n20 <3>${"x".repeat(17)}${"y".repeat(30)}\n<4>z\n9 <5>`,
  );
  for (let size = 1; size <= stream.length; size++) {
    const frames: string[] = [];
    const splitter = new FrameSplitter(
      10,
      (bytes, isCut) => frames.push(bytes + (isCut ? "…" : "")),
    );
    for (let at = 0; at < stream.length; at += size) splitter.push(stream.subarray(at, at + size));
    splitter.end();
    assertEquals(
      frames,
      ["<1>a\nb", "<2>line", "12 apples", "<3>xxxxxxx…", "yyyyyyyyyy…", "<4>z", "<5>…"],
    );
  }
});

ifAllowed.test("SyslogListener takes UDP and TCP on one port, and nothing from a browser", async () => {
  const received: ReceivedMessage[] = [], all = Promise.withResolvers<void>();
  const receive = (messages: ReceivedMessage[]) => {
    if (received.push(...messages) >= 3) all.resolve();
  };
  await using listener = await SyslogListener.start({ port: 0, receive });
  const { port } = listener;
  await assertRejects(() => SyslogListener.start({ port, protocol: "udp", receive }), ListenError);
  for (const text of ["POST / HTTP/1.1\r\n\r\n<13>forged\n", "<13>one\r\n\n<13>caf\xe9"]) {
    const connection = await Deno.connect({ hostname: "127.0.0.1", port });
    await writeAll(connection, Buffer.from(text, "latin1"));
    await connection.closeWrite();
    await connection.read(new Uint8Array(1)).catch(() => null);
    connection.close();
  }
  const udp = createSocket("udp4");
  udp.send("<11>app: datagram\n\0", port, "127.0.0.1");
  await all.promise;
  await new Promise<void>((resolve) => udp.close(resolve));
  assertEquals(received.map(({ text }) => text).sort(), ["caf\\xe9", "datagram", "one"]);
  assertEquals(new Set(received.map(({ address }) => address)), new Set(["127.0.0.1"]));
});

Deno.test("parseSyslog() takes priorities up to 191, and structured data only if it is whole", () => {
  const kinds = ["<191>a", "<192>a", "a"].map((text) =>
    Object.values(syslogFields(parseSyslog(text, 0))).join()
  );
  assertEquals(kinds, ["debug,local7", "notice,user", "notice,user"]);
  const header = "1 2025-01-01T00:00:00Z h a - - ";
  const texts = {
    '[x y="1"]': "",
    "- a": "a",
    "-a": "-a",
    '[x y="1"]a': '[x y="1"]a',
    "[] a": "[] a",
    " a": " a",
  };
  for (const [rest, text] of Object.entries(texts)) {
    assertEquals(parseSyslog(`<1>${header}${rest}`, 0).text, text);
  }
  assertEquals(parseSyslog(`${header}- a`, 0).hostname, undefined);
  const many = Array.from({ length: 70 }, (_, i) => ` p${i}="1"`).join("");
  assertEquals(Object.keys(syslogFields(parseSyslog(`<1>${header}[x${many}]`, 0))).length, 64);
});

ifAllowed.test("SyslogListener cuts long datagrams, reports a failing receiver, and closes the quietest connection", async () => {
  const heard: string[] = [];
  await using listener = await SyslogListener.start({
    port: 0,
    maxMessageBytes: 6,
    maxConnections: 2,
    receive(messages) {
      heard.push(...messages.map(({ text, isCut }) => text + (isCut ? "…" : "")));
      if (messages[0]!.text === "bad") throw new Error("refused");
    },
    warn: (message) => heard.push(message),
  });
  const { port } = listener, connect = () => Deno.connect({ hostname: "127.0.0.1", port });
  const say = async (connection: Deno.Conn, text: string) => {
    await writeAll(connection, Buffer.from(`${text}\n`));
    await until(() => heard.includes(text));
  };
  using first = await connect();
  await say(first, "a");
  using second = await connect();
  await say(second, "b").then(() => say(first, "c"));
  using third = await connect();
  assertEquals(await second.read(new Uint8Array(1)).catch(() => null), null);
  await say(first, "d").then(() => say(third, "bad"));
  const udp = createSocket("udp4");
  for (const text of ["<1>abc", "\r\n", "<1>abcd"]) udp.send(text, port, "127.0.0.1");
  await until(() => heard.length === 8);
  await new Promise<void>((resolve) => udp.close(resolve));
  assertEquals(heard.slice(4).sort(), ["abc", "abc…", "bad", "syslog messages are dropped"]);
});
