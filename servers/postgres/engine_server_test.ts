import "../../_internal/testing/whole_file_if_allowed.ts";
import { assertEquals, assertLess, assertRejects, assertStringIncludes } from "@std/assert";
import { delay } from "@std/async";
import { Buffer } from "node:buffer";
import { once } from "node:events";
import { connect } from "node:net";
import type { Duplex } from "node:stream";
import pg from "npm:pg@8.16.3";
import postgres from "npm:postgres@3.4.7";
import { ManualClock } from "../../_internal/manual_clock.ts";
import { temporaryFolder } from "../../_internal/testing/folders.ts";
import { until } from "../../_internal/testing/until.ts";
import { PostgresPool } from "../../orm/postgres/mod.ts";
import { engineWith, frame, STARTUP, untilBlocked, valuesOf } from "./_test_helpers.ts";
import { Engine, EngineServer, type EngineServerLogEntry } from "./mod.ts";

function extended(sql: string): Buffer[] {
  return [
    frame("P", `\0${sql}\0\0\0`),
    frame("B", "\0".repeat(8)),
    frame("E", "\0".repeat(5)),
  ];
}

/** All that the engine sends until it closes the connection. */
function exchange(socket: Duplex, ...parts: Buffer[]): Promise<string> {
  let received = "";
  socket.on("data", (chunk) => received += chunk).on("error", () => {}).write(Buffer.concat(parts));
  return new Promise((resolve) => socket.once("close", () => resolve(received)));
}

Deno.test("a pg pool has twenty open transactions without a network", {
  permissions: { env: true, read: true },
}, async () => {
  await using engine = await engineWith("create table t (n int primary key)");
  const pool = new pg.Pool({ stream: () => engine.socket(), max: 20 });
  const clients = await Promise.all(Array.from({ length: 20 }, () => pool.connect()));
  for (const [n, client] of clients.entries()) {
    await client.query("begin");
    await client.query("insert into t values ($1)", [n]);
    assertEquals((await client.query("table t")).rows, [{ n }]);
  }
  for (const [n, client] of clients.entries()) {
    await client.query(n % 2 ? "commit" : "rollback").finally(client.release);
  }
  assertEquals((await pool.query("select sum(n) from t")).rows, [{ sum: "100" }]);
  await pool.end();
});

Deno.test("postgres.js pipelines, reads cursors, replans and listens in process", async () => {
  await using engine = await engineWith("create table t (n int, tags text[])");
  const sql = postgres(
    { socket: () => engine.socket(), user: "postgres" } as postgres.Options<never>,
  );
  await sql.begin((tx) => [1, 2, 3].map((n) => tx`insert into t values (${n}, ${["a"]})`));
  assertEquals((await Array.fromAsync(sql`table t`.cursor(2))).map((rows) => rows.length), [2, 1]);
  const first = async () => (await sql`select * from t where n = ${1}`)[0];
  assertEquals(await first(), { n: 1, tags: ["a"] });
  await sql`alter table t drop tags`;
  assertEquals(await first(), { n: 1 });
  const heard = Promise.withResolvers();
  await sql.listen("c", heard.resolve);
  await sql.notify("c", "hello");
  assertEquals(await heard.promise, "hello");
  await sql.end();
});

Deno.test("EngineServer admits only the right password, user and database, up to its limit", async () => {
  await using engine = await Engine.open();
  await using server = await EngineServer.start({
    engine,
    password: "secret",
    limits: { maxConnections: 1 },
  });
  await using admitted = new PostgresPool(server.url);
  assertEquals([server.hostname, (await admitted.query("select $1::int n", [1])).rows], [
    "127.0.0.1",
    [{ n: 1 }],
  ]);
  for (
    const [url, reason] of [
      [server.url.replace("secret", "wrong"), "authentication failed"],
      [server.url.replace("//postgres", "//other"), "authentication failed"],
      [`${server.url}2`, "does not exist"],
      [server.url, "too many clients"],
    ]
  ) {
    const client = new pg.Client(url);
    await assertRejects(() => client.connect(), Error, reason);
    await client.end();
  }
});

Deno.test("EngineServer drops HTTP requests, queries before login and silent clients", async () => {
  await using engine = await Engine.open();
  await using server = await EngineServer.start({ engine, limits: { loginTimeoutMs: 120_000 } });
  await using impatient = await EngineServer.start({ engine, limits: { loginTimeoutMs: 1 } });
  const create = frame("Q", "create table t ()\0");
  assertEquals(
    await exchange(
      connect(server.port, server.hostname),
      Buffer.from("POST / HTTP/1.1\r\n\r\n"),
      create,
    ),
    "",
  );
  assertStringIncludes(
    await exchange(connect(server.port, server.hostname), STARTUP, create),
    "expected SASL response",
  );
  assertEquals(await exchange(connect(impatient.port, impatient.hostname)), "");
  assertEquals(
    await valuesOf(engine, "select tablename from pg_tables where schemaname = 'public'"),
    [],
  );
});

Deno.test("after an error the engine skips to Sync and rolls the pipeline back", async () => {
  await using engine = await engineWith("create table t (n int)");
  const inserts = (
    ...values: string[]
  ) => [...values.flatMap((value) => extended(`insert into t values (${value})`)), frame("S")];
  assertStringIncludes(
    await exchange(
      engine.socket(),
      STARTUP,
      ...inserts("1", "1 / 0", "2"),
      ...inserts("3"),
      frame("X"),
    ),
    "22012",
  );
  assertEquals(await valuesOf(engine, "table t"), [3]);
});

Deno.test("a client that vanishes while it waits is rolled back", async () => {
  await using engine = await engineWith(
    "create table t (n int unique); select pg_advisory_lock(1)",
  );
  const socket = engine.socket();
  const ended = exchange(
    socket,
    STARTUP,
    frame("Q", "insert into t values (1); select pg_advisory_lock(1)\0"),
  );
  await untilBlocked(engine);
  socket.destroy();
  await ended;
  assertEquals(await valuesOf(engine, "insert into t values (1); table t"), [1]);
});

/** Sends statements of which one has to wait, and disconnects meanwhile. */
async function leaveWhileBlocked(engine: Engine, port: number, ...messages: Buffer[]) {
  await valuesOf(engine, "begin; lock table t");
  const socket = connect(port, "127.0.0.1").resume();
  socket.write(Buffer.concat([STARTUP, ...messages]));
  await untilBlocked(engine);
  socket.end();
  await once(socket, "close");
}

Deno.test("a statement is finished after its client has left, and those behind it are not run", async () => {
  await using engine = await engineWith("create table t (n int)");
  await using server = await EngineServer.start({ engine, hba: "host all all all trust" });
  const query = (sql: string) => frame("Q", `${sql}\0`);
  const insert = query("insert into t values (1)");
  const extended = [
    frame("P", "\0insert into t values (1)\0\0\0"),
    frame("B", "\0".repeat(8)),
    frame("E", "\0".repeat(5)),
  ];
  const endless = "select count(*) from t; select generate_series(1, 1e15::int8)";
  const cases: [Buffer[], number[]][] = [
    [[insert], [1]],
    [[insert, frame("X")], [1]],
    [[insert, query("insert into t values (2)")], [1]],
    [[...extended, frame("S")], [1]],
    [extended, []],
    [[query("begin"), insert], []],
    [[query(endless)], []],
    [[query("set client_connection_check_interval = 1"), insert], []],
  ];

  for (const [index, [messages, rows]] of cases.entries()) {
    await leaveWhileBlocked(engine, server.port, ...messages);
    const hasEnded = () => server.stats().connections === 0;
    if (index === cases.length - 1) await until("the session's end", hasEnded);
    await valuesOf(engine, "commit");
    await until("the session's end", hasEnded);
    assertEquals(await valuesOf(engine, "delete from t returning n"), rows, `case ${index}`);
  }

  await leaveWhileBlocked(engine, server.port, insert);
  await server.close();
  assertEquals(await valuesOf(engine, "commit; table t"), []);
});

Deno.test("a false length is refused, and a later protocol version is negotiated down", async () => {
  await using engine = await Engine.open();
  assertStringIncludes(
    await exchange(engine.socket(), STARTUP, Buffer.from("Q\x7f\0\0\0")),
    "invalid message length",
  );
  const later = frame("", "\0\x03\0\x02user\0postgres\0_pq_.x\0y\0\0");
  assertStringIncludes(
    await exchange(engine.socket(), later, frame("X")),
    `${frame("v", "\0\x03\0\0\0\0\0\x01_pq_.x\0")}R`,
  );
});

Deno.test("a client that does not read holds up only itself, and is rolled back when it goes", async () => {
  await using engine = await engineWith("create table t (n int unique); create sequence s");
  await using server = await EngineServer.start({ engine, hba: "host all all all trust" });
  const socket = connect(server.port, server.hostname).pause();
  const queries = new Array(2000).fill(frame("Q", "select nextval('s'), repeat('x', 500000)\0"));
  socket.write(
    Buffer.concat([STARTUP, frame("Q", "begin; insert into t values (1)\0"), ...queries]),
  );
  let answered = 0;
  for (let before = -1; answered < 2 || answered > before; await delay(20)) {
    before = answered;
    answered = Number(await valuesOf(engine, "select last_value from s"));
  }
  assertLess(answered, 100);
  socket.destroy();
  assertEquals(await valuesOf(engine, "insert into t values (1); table t"), [1]);
});

Deno.test("the rows before an error reach the client, and what they wrote is undone", async () => {
  await using engine = await Engine.open();
  await engine.query(`create table log (n int);
    create function note(int) returns int language sql as 'insert into log values ($1) returning n'`);
  const sql = "select 'row ' || 6 / note(n) from generate_series(2, 0, -1) n";
  const response = await exchange(engine.socket(), STARTUP, frame("Q", `${sql}\0`), frame("X"));
  assertEquals(response.match(/row \d|22012/g), ["row 3", "row 6", "22012"]);
  await assertRejects(() => engine.stream(sql).next(), Error, "division by zero");
  assertEquals((await engine.query("table log")).rows, []);
});

Deno.test("EngineServer logs a login that fails or times out, without the password", async () => {
  const clock = new ManualClock(0);
  const entries: EngineServerLogEntry[] = [];
  await using engine = await Engine.open();
  await using server = await EngineServer.start({ engine, clock, log: (one) => entries.push(one) });
  const silent = exchange(connect(server.port, "127.0.0.1"));
  await using pool = new PostgresPool(server.url, { password: "guess" });
  await assertRejects(() => pool.query("select 1"), Error, "password authentication failed");
  await clock.advance(10_000);
  await silent;
  const common = { level: "warn", address: "127.0.0.1" } as const;
  assertEquals(entries, [{
    ...common,
    time: new Date(0),
    message: 'password authentication failed for user "postgres"',
    code: "28P01",
    user: "postgres",
    database: "postgres",
  }, {
    ...common,
    time: new Date(10_000),
    message: "canceling authentication due to timeout",
    code: "57014",
  }]);
});

Deno.test("EngineServer takes over a stale Unix socket, but neither a live one nor a file", {
  ignore: Deno.build.os === "windows",
}, async () => {
  using folder = temporaryFolder();
  await using engine = await Engine.open();
  const free = await EngineServer.start({ engine });
  await free.close();
  const options = { engine, port: free.port, socketDirectory: folder.path };
  const path = `${folder.path}/.s.PGSQL.${free.port}`;
  const refusal = async () =>
    Reflect.get(await assertRejects(() => EngineServer.start(options), Error), "code");
  Deno.writeTextFileSync(path, "notes");
  assertEquals([await refusal(), Deno.readTextFileSync(path)], ["EADDRINUSE", "notes"]);
  {
    using _crashed = Deno.listen({ transport: "unix", path: `${folder.path}/other` });
    Deno.renameSync(`${folder.path}/other`, path);
    assertEquals(await refusal(), "EADDRINUSE");
  }
  await using server = await EngineServer.start(options);
  await using pool = new PostgresPool(server.url, { host: folder.path });
  assertEquals((await pool.query("select 1 n")).rows, [{ n: 1 }]);
});

Deno.test("simple queries that differ in their numbers follow changes of the table", async () => {
  await using engine = await engineWith(
    `create table t (id int primary key, "n 1" int2); create role other`,
  );
  const client = new pg.Client({ stream: () => engine.socket(), user: "postgres" });
  await client.connect();
  const values = async (sql: string) => (await client.query(sql)).rows.flatMap(Object.values);
  const failure = (sql: string) =>
    client.query(sql).catch(({ code, position }: pg.DatabaseError) => [code, position]);
  for (let id = 1; id <= 4; id++) {
    await client.query(`insert into t values (${id}, ${10 * id})`);
    await client.query(`update t set "n 1" = "n 1" + -${id} where id = ${id};`);
    assertEquals(await values(`select "n 1", 1e+1 e from t where id = ${id}`), [9 * id, "10"]);
    assertEquals(await values(`select 1.25::numeric(5, ${id % 2})`), [id % 2 ? "1.3" : "1"]);
  }
  assertEquals(await failure("insert into t values (5, 99999)"), ["22003", undefined]);
  const read = 'select 1000, "n 1" from t where id = 1';
  for (let i = 0; i < 3; i++) assertEquals(await values(read), [1000, 9]);
  await client.query("set role other");
  assertEquals(await failure(read), ["42501", undefined]);
  await client.query('reset role; alter table t rename "n 1" to n');
  assertEquals(await failure(read), ["42703", "14"]);
  await client.end();
});

Deno.test("now() is current in a statement whose plan was kept", async () => {
  const clock = new ManualClock();
  await using engine = await Engine.open(undefined, { clock });
  await engine.query("create table t (a int); insert into t values (1); create table u ()");
  const client = new pg.Client({ stream: () => engine.socket(), user: "postgres" });
  await client.connect();
  const query = "select clock_timestamp() - now() < '1s' fresh from t, t other where t.a = $1";
  for (const session of [client, client, engine, engine] as Pick<Engine, "query">[]) {
    await clock.advance(60_000);
    await engine.session().query("insert into u default values");
    assertEquals((await session.query(query, [1])).rows, [{ fresh: true }]);
  }
  await client.end();
});
