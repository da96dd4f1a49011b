import { assertEquals, assertStringIncludes } from "@std/assert";
import { Buffer } from "node:buffer";
import { turn } from "../../../_internal/event_loop.ts";
import { ManualClock } from "../../../_internal/manual_clock.ts";
import { frame, STARTUP, valuesOf } from "../_test_helpers.ts";
import { Engine } from "../mod.ts";
import { Peer } from "./_test_peer.ts";

const query = (sql: string) => frame("Q", `${sql}\0`);
const parse = (sql: string) => frame("P", `\0${sql}\0\0\0`);
/** Binds the unnamed statement, without parameters, for rows in the format with this code. */
const bind = (portal: string, format = "\0") =>
  frame("B", `${portal}\0\0\0\0\0\0\0\x01\0${format}`);
const execute = (portal: string, rows: number) =>
  frame("E", `${portal}\0\0\0\0${String.fromCharCode(rows)}`);
const SYNC = frame("S");

/** The rows, data of COPY, command tags and error codes with which the engine answers. */
async function answers(...messages: Buffer[]): Promise<string[]> {
  await using engine = await Engine.open();
  const socket = engine.socket();
  socket.write(Buffer.concat([STARTUP, ...messages, frame("X")]));
  const bytes = Buffer.concat(await Array.fromAsync(socket));
  const found = [];
  for (let at = 0, end; at < bytes.length; at = end) {
    end = at + 1 + bytes.readInt32BE(at + 1);
    const [type, body] = [String.fromCharCode(bytes[at]!), bytes.toString("latin1", at + 5, end)];
    if (type === "D") found.push(body.slice(6));
    if (type === "V") found.push(body.slice(4));
    if (type === "d") found.push(`${body.length} bytes`);
    if (type === "C") found.push(body.slice(0, -1));
    if (type === "E") found.push(/\0C(\w+)/.exec(body)![1]!);
  }
  return found;
}

Deno.test("a binary COPY has its header in the first message", async () => {
  assertEquals(await answers(query("copy (select 1) to stdout (format binary)")), [
    "29 bytes",
    "2 bytes",
    "COPY 1",
  ]);
  assertEquals(await answers(query("copy (select 1 limit 0) to stdout (format binary)")), [
    "21 bytes",
    "COPY 0",
  ]);
});

Deno.test("a portal is a cursor, and fails with its transaction", async () => {
  assertEquals(
    await answers(
      query("begin"),
      ...[parse("select generate_series(1, 9)"), bind("p"), execute("p", 1), SYNC],
      query("move 5 p; fetch p; select name from pg_cursors"),
      ...[execute("p", 1), SYNC],
      query("declare p cursor for select 1"),
      ...[execute("p", 1), SYNC],
    ),
    ["BEGIN", "1", "MOVE 5", "7", "FETCH 1", "p", "SELECT 1", "8", "42P03", "25P02"],
  );
});

Deno.test("text within a binary value is in the client's encoding", async () => {
  assertEquals(
    await answers(
      query("set client_encoding = latin9"),
      parse("select chr(8364)"),
      bind("", "\x01"),
      execute("", 0),
      SYNC,
    ),
    ["SET", "\xa4", "SELECT 1"],
  );
});

Deno.test("a FunctionCall message calls a function by its OID", async () => {
  const sql = "create function twice(text) returns text return $1 || $1";
  const [, oid] = await answers(query(`${sql}; select 'twice'::regproc::oid`));
  const call = (oid: number, args: string) => {
    const message = frame("F", `\0\0\0\0\0\0${args}\0\0`);
    message.writeUInt32BE(oid, 5);
    return message;
  };
  const oneArgument = "\0\x01\0\0\0\x02ab";
  assertEquals(
    await answers(
      query(sql),
      call(Number(oid), oneArgument),
      call(Number(oid), "\0\0"),
      call(1, oneArgument),
      query("begin; select 1 / 0"),
      call(Number(oid), oneArgument),
    ),
    ["CREATE FUNCTION", "abab", "08P01", "42883", "BEGIN", "22012", "25P02"],
  );
});

Deno.test("idle_session_timeout also ends a session that has sent no statement", async () => {
  await using engine = await Engine.open();
  const socket = engine.socket();
  socket.write(frame("", "\0\x03\0\0user\0postgres\0idle_session_timeout\x001\0\0"));
  assertStringIncludes(Buffer.concat(await Array.fromAsync(socket)).toString("latin1"), "C57P05");
});

Deno.test("statement_timeout runs from Parse until Execute or Sync", async () => {
  const clock = new ManualClock();
  await using engine = await Engine.open(undefined, { clock });
  using peer = await Peer.start(engine.socket());
  peer.send("Q", "set statement_timeout = 100\0");
  await peer.until("Z");
  const describeAfter = async (pauseMs: number) => {
    peer.send("P", "\0select 1\0\0\0");
    peer.send("H");
    await peer.until("1");
    await clock.advance(pauseMs);
    peer.send("D", "S\0");
    peer.send("S");
    return /\0C(\w+)/.exec((await peer.until("Z")).get("E") ?? "")?.[1];
  };

  assertEquals(await describeAfter(99), undefined);
  assertEquals(await describeAfter(99), undefined);
  assertEquals(await describeAfter(100), "57014");
});

Deno.test("COPY reads its data however the client splits it, and waits as ClientRead", async () => {
  const binary = "PGCOPY\n\xff\r\n\0\0\0\0\0\0\0\0\x01x" +
    "\0\x01\0\0\0\x04a\n\xc3\xa9\0\x01\xff\xff\xff\xff\xff\xff";
  const inputs = { text: "a\\n\xc3\xa9\n\\N", csv: '"a\n\xc3\xa9"\r\n\r\n', binary };
  await using engine = await Engine.open();
  using peer = await Peer.start(engine.socket());
  const waits = "select state, wait_event from pg_stat_activity where query like 'copy%'";

  for (const [format, data] of Object.entries(inputs)) {
    await engine.query(`create table in_${format} (s text)`);
    peer.send("Q", `copy in_${format} from stdin (format ${format})\0`);
    await peer.until("G");
    for (const byte of data) {
      peer.send("d", byte);
      await turn();
    }
    while ((await valuesOf(engine, waits)).join() !== "active,ClientRead") await turn();

    peer.send("c");
    assertEquals((await peer.until("Z")).get("C"), "COPY 2\0");
    assertEquals(await valuesOf(engine, `table in_${format}`), ["a\né", null]);
  }
});
