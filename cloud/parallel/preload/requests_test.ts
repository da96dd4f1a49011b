// @ts-nocheck: tests need no type annotations
import { assertEquals } from "@std/assert";
import { Buffer } from "node:buffer";
import { Requests } from "./requests.ts";

function sized(type, body) {
  const length = Buffer.alloc(4);
  length.writeUInt32BE(body.length + length.length);
  return `${type}${length.toString("latin1")}${body}`;
}

const STARTUP = sized("", "\0\x03\0\0user\0app\0\0");
const query = (sql) => sized("Q", `${sql}\0`);
const command = (...words) =>
  `*${words.length}\r\n${words.map((word) => `$${word.length}\r\n${word}\r\n`).join("")}`;
const method = (group, number) =>
  `\x01\0\x01\0\0\0\x04\0${String.fromCharCode(group, 0, number)}\xce`;

/** Returns the uses of a connection whose first message arrives whole, and the rest in pieces. */
function usesOf(first, rest = "", pieceBytes = Infinity) {
  const requests = new Requests();
  const uses = requests.take(Buffer.from(first, "latin1"));
  for (let start = 0; start < rest.length; start += pieceBytes) {
    uses.push(...requests.take(Buffer.from(rest.slice(start, start + pieceBytes), "latin1")));
  }
  return [...new Set(uses)].join();
}

Deno.test("`Requests` tells checks from clean-ups in SQL", () => {
  const cases = {
    "BEGIN; SET search_path = app; SELECT 1; COMMIT": "",
    "select version(), current_schema()": "",
    "SELECT oid, typarray FROM pg_catalog.pg_type": "",
    "SELECT pg_terminate_backend(pid) FROM pg_stat_activity": "",
    "SELECT tablename FROM pg_tables": "list",
    "SELECT count(*) FROM orders": "read",
    "SELECT 1 FROM pg_type JOIN orders ON true": "read",
    "SELECT place_order(1)": "write",
    "/* DELETE */ INSERT INTO notes VALUES ('; LISTEN x')": "write",
    "TRUNCATE orders; DROP SCHEMA app CASCADE; CREATE SCHEMA app": "clean",
    "DELETE FROM orders RETURNING id": "write",
    "TRUNCATE orders; SELECT * FROM ledger": "clean,read",
    "DO $$ BEGIN EXECUTE 'TRUNCATE orders'; END $$": "clean",
    "DO $$ BEGIN DELETE FROM orders; IF FOUND THEN RAISE 'Leak'; END IF; END $$": "write",
    "LISTEN jobs": "wait",
  };
  for (const [sql, uses] of Object.entries(cases)) {
    assertEquals(usesOf(STARTUP, query(sql)), uses, sql);
  }
});

Deno.test("`Requests` follows a connection however its bytes are split", () => {
  const prepare = sized("P", "check\0SELECT * FROM orders\0\0\0");
  const cases = [
    [STARTUP, prepare + sized("S", "") + sized("X", ""), ""],
    [STARTUP, prepare + sized("B", "\0check\0\0\0"), "read"],
    [STARTUP, sized("d", query("DROP TABLE a").repeat(5_000)) + query("LISTEN a"), "wait"],
    [STARTUP, query(`SELECT 1 -- ${"long".repeat(20_000)}`), "write"],
    [sized("", "\x04\xd2\x16\x2f"), STARTUP + query("TRUNCATE a"), "encrypt,clean"],
    [command("HELLO", "3"), command("PING") + "QUIT\r\n", ""],
    [command("PING"), command("DEL", "\r\nGET a\r\n") + command("keys", "*"), "clean,list"],
    [command("PING"), command("BRPOP", "jobs", "0") + command("EVAL", "", "0"), "wait,write"],
    ["AMQP\0\0\x09\x01", method(20, 10) + method(50, 30) + method(10, 50), "clean"],
    ["AMQP\0\0\x09\x01", method(60, 20), "wait"],
    ["\x16\x03\x01\0\x01\x01", `\x17\x03\x03\0\x13${"x".repeat(0x13)}`, ""],
    ["\x16\x03\x01\0\x01\x01", `\x17\x03\x03\0\x40${"x".repeat(0x40)}`, "hidden"],
  ];
  for (const [index, [first, rest, uses]] of cases.entries()) {
    for (const pieceBytes of [rest.length > 1_000 ? 1_000 : 1, Infinity]) {
      assertEquals(
        usesOf(first, rest, pieceBytes),
        uses,
        `case ${index} in pieces of ${pieceBytes}`,
      );
    }
  }
});

Deno.test("`Requests` reads the methods of HTTP, and assumes the most of other protocols", () => {
  assertEquals(usesOf("GET /bucket/key HTTP/1.1\r\n\r\n"), "read");
  assertEquals(usesOf("GET /bucket?list-type=2 HTTP/1.1\r\n\r\n"), "list");
  assertEquals(usesOf("POST /bucket?delete HTTP/1.1\r\n\r\n", "<Delete/>"), "clean");
  assertEquals(usesOf("POST /index/_search HTTP/1.1\r\n\r\n"), "write");
  assertEquals(usesOf("\0\0\0\x11\0\x12\0\x02\0\0\0\0\0\x07kafkajs"), "hidden");
  assertEquals(usesOf("$oops\r\n"), "hidden");
  assertEquals(usesOf("*1\r\n$oops\r\n"), "hidden");
});
