import { assertEquals } from "@std/assert";
import { evaluationCount } from "../executor/code_builder.ts";
import { Engine } from "../mod.ts";
import { Peer } from "./_test_peer.ts";

type Message = [type: string, body: string];

const parse = (name: string, sql: string): Message => ["P", `${name}\0${sql}\0\0\0`];
const describe = (name: string): Message => ["D", `S${name}\0`];
/** Binds one parameter of one character. */
const bind = (name: string, value: string): Message => [
  "B",
  `\0${name}\0\0\0\0\x01\0\0\0\x01${value}\0\0`,
];
const EXECUTE: Message = ["E", "\0\0\0\0\0"];

const SCHEMA = "CREATE TABLE item (id int, name text); INSERT INTO item VALUES (1, 'a'), (2, 'b')";

/** The types of the answers before ReadyForQuery, then the last value or the error's code. */
async function summary(peer: Peer): Promise<string> {
  const bodies = await peer.until("Z");
  const detail = bodies.get("E")?.match(/\0C(\w+)/)?.[1] ?? bodies.get("D")?.slice(6) ?? "";
  return `${[...bodies.keys()].slice(0, -1).join("")} ${detail}`.trim();
}

function exchange(peer: Peer, ...messages: Message[]): Promise<string> {
  for (const message of messages) peer.send(...message);
  peer.send("S");
  return summary(peer);
}

function query(peer: Peer, sql: string): Promise<string> {
  peer.send("Q", `${sql}\0`);
  return summary(peer);
}

async function connect(engine: Engine): Promise<Peer> {
  const peer = await Peer.start(engine.socket());
  assertEquals(await query(peer, SCHEMA), "C");
  return peer;
}

Deno.test("Parse and Describe analyze a query, and Bind plans it", async () => {
  await using engine = await Engine.open();
  using peer = await connect(engine);
  const sql = "SELECT name FROM item WHERE id = 1 + $1";

  for (const name of ["", "named"]) {
    const before = evaluationCount();
    assertEquals(await exchange(peer, parse(name, sql), describe(name)), "1tT");
    assertEquals(evaluationCount(), before);
    assertEquals(await exchange(peer, bind(name, "1"), EXECUTE), "2DC b");
  }
});

Deno.test("errors of analysis answer Parse, and errors of planning answer Bind", async () => {
  await using engine = await Engine.open();
  using peer = await connect(engine);
  const run = (sql: string) => exchange(peer, parse("", sql), describe(""), bind("", "1"), EXECUTE);

  assertEquals(await run("SELECT missing FROM item"), "E 42703");
  assertEquals(await run("SELECT id FROM item WHERE id = 'x'"), "E 22P02");
  assertEquals(await run("SELECT $2::int"), "E 42P18");
  assertEquals(await run("SELECT 1 / 0 + $1"), "1tTE 22012");

  await query(peer, "ALTER TABLE item ALTER name TYPE varchar(1)");
  assertEquals(await run("INSERT INTO item VALUES ($1, 'long')"), "1tnE 22001");

  await query(peer, "CREATE MATERIALIZED VIEW unfilled AS TABLE item WITH NO DATA");
  assertEquals(await run("SELECT id + $1 FROM unfilled"), "1tTE 55000");
});

Deno.test("the first Bind sees the definitions that have changed since Parse", async () => {
  await using engine = await Engine.open();
  using peer = await connect(engine);
  await query(peer, "CREATE VIEW shown AS TABLE item");
  await exchange(
    peer,
    parse("view", "SELECT name FROM shown WHERE id = $1"),
    parse("star", "SELECT * FROM item WHERE id = $1"),
    parse("day", "SELECT extract(day FROM date '01/02/2020' + $1::int)"),
  );

  await query(peer, "CREATE OR REPLACE VIEW shown AS SELECT id, upper(name) AS name FROM item");
  await query(peer, "ALTER TABLE item ADD price int; SET datestyle = dmy");

  assertEquals(await exchange(peer, bind("view", "1"), EXECUTE), "2DC A");
  assertEquals(await exchange(peer, describe("star")), "tE 0A000");
  assertEquals(await exchange(peer, bind("star", "1"), EXECUTE), "E 0A000");
  assertEquals(await exchange(peer, bind("day", "0"), EXECUTE), "2DC 2");
});

Deno.test("definitions compile nothing until a row needs them", async () => {
  await using engine = await Engine.open();
  using peer = await connect(engine);
  const select = "SELECT max(name) FROM item WHERE id > 0 GROUP BY id % 7";
  const definitions = [
    `PREPARE later AS ${select}`,
    `CREATE VIEW later AS ${select}`,
    `CREATE FUNCTION quoted() RETURNS text LANGUAGE sql AS '${select}'`,
    `CREATE FUNCTION parsed() RETURNS text BEGIN ATOMIC ${select}; END`,
    `CREATE FUNCTION program() RETURNS text LANGUAGE plpgsql AS 'BEGIN RETURN (${select}); END'`,
    "CREATE TABLE empty (a int CHECK (a * a > a), b text)",
    "CREATE INDEX ON empty (lower(b || b)) WHERE a - a < a",
    "ALTER TABLE empty ADD CHECK (length(b) + a > a)",
    "ALTER TABLE empty ALTER a TYPE bigint USING a + a + length(b)",
  ];

  for (const sql of definitions) {
    const before = evaluationCount();
    assertEquals(await query(peer, sql), "C", sql);
    assertEquals(evaluationCount(), before, sql);
  }
});
