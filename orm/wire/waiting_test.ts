/** Connections, pools and listeners while statements wait and time passes. */
import { assert, assertEquals, assertInstanceOf, assertNotEquals, assertThrows } from "@std/assert";
import { until } from "../../_internal/testing/until.ts";
import { cluster, engineTest } from "../postgres/_test_cluster.ts";
import { Gate, StoppedClock, WAITS } from "../postgres/_test_waits.ts";
import {
  type ConnectionOptions,
  DatabaseError,
  parseConnectionUrl,
  PostgresConnection,
  PostgresListener,
  PostgresPool,
  type ServerSocket,
} from "../postgres/mod.ts";
import { ConnectionLostError } from "./errors.ts";
import type { PoolOptions } from "./pool.ts";

function waitingTest(name: string, run: (gate: Gate, clock: StoppedClock) => Promise<void>): void {
  engineTest(name, async () => {
    using clock = new StoppedClock();
    await using gate = await Gate.close(cluster.url);
    await run(gate, clock);
  });
}

const outcomeOf = (promise: Promise<unknown>) => promise.then(() => "ok", (error) => error.code);
const connect = () => PostgresConnection.connect(cluster.url);
const makePool = (options: PoolOptions) => new PostgresPool(cluster.url, options);
const sizesOf = ({ statistics }: PostgresPool) => Object.values(statistics).join();

async function pidOf(session: Pick<PostgresPool, "query">): Promise<number> {
  return (await session.query<{ p: number }>("SELECT pg_backend_pid() AS p")).rows[0]!.p;
}

/** A network that can drop what is sent over its open connections, and refuse new ones. */
class Network {
  generation = 0;
  isDown = false;
  attempts = 0;
  /** All that was sent, as Latin-1. */
  sent = "";
  readonly options: ConnectionOptions = {
    ...parseConnectionUrl(cluster.url),
    connectTimeoutMs: 4_000,
    socket: async (): Promise<ServerSocket> => {
      this.attempts++;
      if (this.isDown) throw new Error("unreachable");
      const { generation } = this;
      const socket = await Deno.connect({ hostname: "127.0.0.1", port: cluster.port });
      return {
        read: (into) => socket.read(into),
        write: async (bytes) => {
          this.sent += new TextDecoder("latin1").decode(bytes);
          return generation === this.generation ? await socket.write(bytes) : bytes.length;
        },
        close: () => socket.close(),
      };
    },
  };
}

waitingTest("a signal ends its own query, whether that runs or is queued", async (gate) => {
  await using connection = await connect();
  const [running, queued, script] = [1, 2, 3].map(() => new AbortController());
  const outcomes = [
    connection.query("SELECT 1"),
    connection.query(WAITS, [], { signal: running!.signal }),
    connection.query(WAITS, [], { signal: queued!.signal }),
    connection.query("SELECT 2", [], { signal: AbortSignal.abort() }),
    connection.query("SELECT 3"),
    connection.script(WAITS, { signal: script!.signal }),
    connection.query("SELECT 4", [], { signal: new AbortController().signal }),
  ].map(outcomeOf);
  await gate.untilWaiting();
  assertEquals(connection.pending, 5);
  queued!.abort();
  assertEquals([await outcomes[2], connection.pending], ["aborted", 4]);
  running!.abort();
  await outcomes[4];
  await gate.untilWaiting();
  script!.abort();
  assertEquals((await Promise.all(outcomes)).join(), "ok,aborted,aborted,aborted,ok,aborted,ok");
  const cancelled = connection.query(WAITS).catch((error) => error.sqlState);
  await gate.untilWaiting();
  await connection.cancel();
  assertEquals(await cancelled, "57014");
});

waitingTest("a signal ends a batch, and a cursor at any point", async (gate) => {
  await using connection = await connect();
  for (const script of ["SELECT 1", "BEGIN"]) {
    await connection.script(script);
    const controller = new AbortController();
    const options = { batchRows: 10, signal: controller.signal };
    const cursor = connection.cursor("SELECT generate_series(1, 100)", [], options);
    assertEquals((await cursor.next()).done, false);
    controller.abort();
    assertEquals(await outcomeOf(cursor.next()), "aborted");
    assertEquals((await connection.query("SELECT 1 AS v")).rows, [{ v: 1 }]);
  }
  await connection.script("ROLLBACK");
  for (
    const start of [
      (signal: AbortSignal) => connection.cursor(WAITS, [], { signal }).next(),
      (signal: AbortSignal) => connection.batch([{ text: "SELECT" }, { text: WAITS }], { signal }),
    ]
  ) {
    const controller = new AbortController();
    const outcome = outcomeOf(start(controller.signal));
    await gate.untilWaiting();
    controller.abort();
    assertEquals([await outcome, await connection.ping()], ["aborted", true]);
  }
});

waitingTest("a session that is terminated fails what ran, and what came after", async (gate) => {
  await using connection = await connect();
  const running = connection.query(WAITS).catch((error) => error);
  const next = connection.script("CREATE TABLE never ()").catch((error) => error);
  await gate.untilWaiting();
  await gate.connection.query("SELECT pg_terminate_backend($1)", [connection.processId]);
  const { sqlState, code, severity } = await running;
  assertEquals([sqlState, code, severity], ["57P01", "connection", "FATAL"]);
  assertEquals((await next).maybeCommitted, false);
  const later = await connection.query("SELECT 1").catch((error) => error);
  assertInstanceOf(later, ConnectionLostError);
  assertEquals([later.sent, later.maybeCommitted, connection.closed], [false, false, true]);
});

waitingTest("`close()` lets a statement finish, and `destroy()` does not", async (gate) => {
  const [closed, destroyed] = [await connect(), await connect()];
  const outcomes = [closed, destroyed].map((one) => outcomeOf(one.query(WAITS)));
  await gate.untilWaiting(2);
  const closing = closed.close();
  assertEquals([closed.closed, await outcomeOf(closed.query("SELECT"))], [true, "closed"]);
  destroyed.destroy();
  await destroyed.ended;
  await gate.open();
  assertEquals(await Promise.all(outcomes), ["ok", "unknown_outcome"]);
  await Promise.all([closing, closed.ended]);
});

waitingTest("a silent server ends a ping and an aborted query in time", async (_, clock) => {
  const network = new Network();
  await using pinged = await PostgresConnection.connect(network.options);
  await using asked = await PostgresConnection.connect(network.options);
  network.generation++;
  network.isDown = true;
  const controller = new AbortController();
  const outcomes = [
    pinged.ping(),
    outcomeOf(asked.query("SELECT 77", [], { signal: controller.signal })),
  ];
  await until(() => network.sent.includes("SELECT 77"));
  controller.abort();
  clock.advance(3_999);
  assertEquals([pinged.closed, asked.closed], [false, false]);
  clock.advance(1);
  assertEquals(await Promise.all(outcomes), [false, "unknown_outcome"]);
});

waitingTest("a connection keeps the statements that it used last", async () => {
  const names = async (maxStatements: number, ...values: number[]) => {
    const options = { ...parseConnectionUrl(cluster.url), maxStatements };
    await using connection = await PostgresConnection.connect(options);
    for (const value of values) await connection.query(`SELECT ${value}`);
    const [kept] = await connection.script("SELECT statement FROM pg_prepared_statements");
    return kept!.rows.map(({ statement }) => String(statement).slice(7)).sort().join();
  };
  assertEquals(await names(2, 1, 2, 1, 3), "1,3");
  assertEquals(await names(3, 1, 2, 3, 2, 1, 4, 5), "1,4,5");
  assertEquals(await names(0, 1, 1), "");
});

waitingTest("a connection notes the commands that leave something in its session", async () => {
  await using connection = await connect();
  await connection.script("CREATE TABLE t (a int); CREATE TABLE u ()");
  const cases = {
    "SELECT 1; INSERT INTO t VALUES (1); UPDATE t SET a = 2; DELETE FROM t": false,
    "SHOW search_path; BEGIN; SAVEPOINT s; COMMIT; DROP TABLE u": false,
    "SET application_name = x": true,
    "RESET ALL": true,
    "LISTEN x": true,
    "PREPARE p AS SELECT": true,
    "DECLARE c CURSOR WITH HOLD FOR SELECT": true,
    "DISCARD ALL": true,
  };
  for (const [script, touches] of Object.entries(cases)) {
    connection.takeTouched();
    await connection.script(script);
    assertEquals([connection.takeTouched(), connection.touched], [touches, false], script);
  }
  for (const script of ["DEALLOCATE ALL", "DISCARD ALL"]) {
    await connection.query("SELECT 5");
    await connection.script(script);
    await connection.script("BEGIN");
    assertEquals((await connection.query("SELECT 5")).rowCount, 1);
    await connection.script("COMMIT");
  }
});

waitingTest("a pool serves its callers in their order, within its limit", async (gate) => {
  await using pool = makePool({ max: 2, pipelining: 1 });
  const queries = [1, 2, 3].map(() => pool.query(WAITS));
  assertEquals(pool.statistics, { open: 0, opening: 2, idle: 0, waiting: 3 });
  await gate.untilWaiting(2);
  assertEquals(sizesOf(pool), "2,0,0,1");
  await gate.open();
  await Promise.all(queries);
  await until(() => sizesOf(pool) === "2,0,2,0");
  const first = await pool.acquire();
  await using _second = await pool.acquire();
  const events: string[] = [];
  const waits = [
    pool.query("SELECT 1").then(() => events.push("a")),
    pool.acquire().then((third) => {
      events.push("lease");
      return third.release();
    }),
    pool.query("SELECT 1").then(() => events.push("b")),
  ];
  await first.release();
  await Promise.all(waits);
  assertEquals(events, ["a", "lease", "b"]);
});

waitingTest(
  "a pool pipelines queries, but none with one that changes the session",
  async (gate) => {
    const cases: [pipelining: number, third: string, left: number][] = [
      [16, "SELECT", 0],
      [2, "SELECT", 2],
      [16, "RESET application_name", 2],
      [16, "CREATE TEMP TABLE t ()", 2],
    ];
    for (const [pipelining, third, left] of cases) {
      await using pool = makePool({ max: 1, pipelining });
      const all = [WAITS, "SELECT", third, "SELECT"].map((text, at) =>
        at === 2 && pipelining > 2 ? pool.batch([{ text }]) : pool.query(text)
      );
      await gate.untilWaiting();
      const { waiting } = pool.statistics;
      await gate.open();
      await Promise.all(all);
      assertEquals(waiting, left, third);
      await gate.connection.script("SELECT pg_advisory_lock(7)");
    }
  },
);

waitingTest("the wait for a connection ends with its time or its signal", async (_, clock) => {
  const pool = makePool({ max: 1, acquireTimeoutMs: 500, maxWaiting: 3 });
  const lease = await pool.acquire();
  const controller = new AbortController();
  const first = pool.acquire().catch((error) => error.message);
  clock.advance(200);
  const second = outcomeOf(pool.query("SELECT"));
  const aborted = outcomeOf(pool.acquire(controller.signal));
  const surplus = pool.acquire().catch((error) => error.message);
  assertEquals(await surplus, "3 callers wait for a connection");
  controller.abort();
  assertEquals([await aborted, pool.statistics.waiting], ["aborted", 2]);
  assertEquals(await outcomeOf(pool.acquire(controller.signal)), "aborted");
  clock.advance(300);
  assertEquals([await first, sizesOf(pool)], ["No connection was free within 500 ms", "1,0,0,1"]);
  clock.advance(200);
  assertEquals(await second, "busy");
  const last = outcomeOf(pool.query("SELECT"));
  const closing = pool.close();
  assertEquals(await outcomeOf(pool.acquire()), "closed");
  assertThrows(() => pool.listen("x"), DatabaseError, "closed");
  await lease.release();
  await closing;
  assertEquals([await last, clock.hasTimer(500)], ["ok", false]);
});

waitingTest("`close()` with a time ends the callers of a pool that remain", async (gate) => {
  const pool = makePool({ max: 1 });
  const outcomes = [pool.script(WAITS), pool.acquire()].map(outcomeOf);
  await gate.untilWaiting();
  await pool.close({ timeoutMs: 1 });
  assertEquals(await Promise.all(outcomes), ["unknown_outcome", "closed"]);
  const opening = makePool({ max: 1 });
  const early = outcomeOf(opening.query("SELECT"));
  await opening.close({ timeoutMs: 0 });
  await until(() => opening.statistics.opening === 0);
  assertEquals([await early, sizesOf(opening)], ["closed", "0,0,0,0"]);
});

waitingTest("a pool closes connections that are idle or old", async (_, clock) => {
  let closed = 0;
  await using idle = makePool({ idleTimeoutMs: 2_000, onClose: () => closed++ });
  await using old = makePool({ maxLifetimeMs: 1_000, idleTimeoutMs: 0 });
  await using lasting = makePool({ maxLifetimeMs: 0, idleTimeoutMs: 0, acquireTimeoutMs: 0 });
  for (let round = 1; round <= 2; round++) {
    const before = [await pidOf(idle), await pidOf(old), await pidOf(lasting)];
    assertEquals(await pidOf(old), before[1]);
    clock.advance(1_999);
    assertEquals(idle.statistics.idle, 1);
    clock.advance(1);
    await until(() => closed === round);
    assertEquals(sizesOf(idle), "0,0,0,0");
    assertEquals([await pidOf(old), await pidOf(lasting)], before.slice(1));
    assertNotEquals(await pidOf(old), before[1]);
  }
});

waitingTest("a pool checks a connection that has rested, and replaces it", async (_, clock) => {
  const network = new Network();
  await using pool = new PostgresPool({ ...network.options, max: 1, healthCheckAfterMs: 1_000 });
  const pings = () => network.sent.split("SELECT 1\0").length - 1;
  const first = await pidOf(pool);
  clock.advance(999);
  assertEquals([await pidOf(pool), pings()], [first, 0]);
  clock.advance(1_000);
  assertEquals([await pidOf(pool), pings()], [first, 1]);
  clock.advance(1_000);
  network.generation++;
  const next = pidOf(pool);
  await until(() => pings() === 2);
  clock.advance(4_000);
  assertNotEquals(await next, first);
});

waitingTest("a pool that cannot connect fails each caller, and then recovers", async () => {
  const network = new Network();
  await using pool = new PostgresPool({ ...network.options, max: 2 });
  network.isDown = true;
  const outcomes = await Promise.all([1, 2, 3].map(() => outcomeOf(pool.query("SELECT"))));
  assertEquals([new Set(outcomes), sizesOf(pool)], [new Set(["connection"]), "0,0,0,0"]);
  network.isDown = false;
  assertEquals([await outcomeOf(pool.query("SELECT")), network.attempts], ["ok", 4]);
});

waitingTest("`reset` says when a pool resets a session and sets it up again", async () => {
  const cases = [["auto", 2, ""], ["always", 3, ""], ["never", 1, "x"]] as const;
  for (const [reset, expected, name] of cases) {
    let setUps = 0;
    await using pool = makePool({ max: 1, reset, onConnect: () => setUps++ });
    await pool.script("SELECT");
    await pool.script("SET application_name = x; SELECT");
    const { rows } = await pool.query("SHOW application_name");
    assertEquals([setUps, rows], [expected, [{ application_name: name }]], reset);
  }
});

waitingTest("a subscription ends with its signal, its backlog or its listener", async (gate) => {
  const listener = new PostgresListener(cluster.url);
  const controller = new AbortController();
  const aborted = listener.listen("a", { signal: controller.signal });
  const slow = listener.listen("a", { maxQueued: 2 });
  const other = listener.listen("b");
  await Promise.all([aborted.ready, slow.ready, other.ready]);
  controller.abort();
  assert((await aborted.next()).done);
  assert((await listener.listen("c", { signal: controller.signal }).next()).done);
  await gate.connection.script("NOTIFY a, '0'; NOTIFY a, '1'; NOTIFY a, '2'; NOTIFY b");
  await other.next();
  assertEquals([(await slow.next()).value.payload, (await slow.next()).value.payload], ["0", "1"]);
  assertEquals([await outcomeOf(slow.next()), (await slow.next()).done], ["busy", true]);
  const next = other.next();
  await listener.close();
  assertEquals([(await next).done, listener.processId], [true, undefined]);
  assertThrows(() => listener.listen("x"), DatabaseError, "closed");
});

waitingTest("a listener holds its connection only while someone listens", async () => {
  const network = new Network();
  await using listener = new PostgresListener(network.options);
  const all = ["a", "a", "b"].map((channel) => listener.listen(channel));
  await Promise.all(all.map(({ ready }) => ready));
  const states = [];
  for (const subscription of all) {
    await subscription.return();
    states.push([network.sent.includes('UNLISTEN "a"'), listener.processId !== undefined]);
  }
  assertEquals(states, [[false, true], [true, true], [true, false]]);
  network.isDown = true;
  const refused = listener.listen("a");
  assertEquals(await outcomeOf(refused.ready), "connection");
  assertEquals([await outcomeOf(refused.next()), network.attempts], ["connection", 2]);
});

waitingTest(
  "a listener notices a silent loss, and reconnects with backoff",
  async (gate, clock) => {
    const network = new Network();
    const events: string[] = [];
    await using listener = new PostgresListener(network.options, {
      heartbeatMs: 700,
      onLost: () => events.push("lost"),
      onRestored: () => events.push("restored"),
    });
    const messages = listener.listen("a");
    await messages.ready;
    network.generation++;
    network.isDown = true;
    clock.advance(4_700);
    for (const pauseMs of [100, 200, 400]) {
      await until(() => clock.hasTimer(pauseMs));
      network.isDown = pauseMs < 400;
      clock.advance(pauseMs);
    }
    await until(() => events.length === 2);
    await gate.connection.script("NOTIFY a, 'heard'");
    assertEquals((await messages.next()).value.payload, "heard");
    assertEquals([events, network.attempts], [["lost", "restored"], 5]);
  },
);
