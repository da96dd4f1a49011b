// @ts-nocheck: tests need no type annotations
import { assertEquals, assertRejects } from "@std/assert";
import { until } from "../../_internal/testing/until.ts";
import { raw } from "../sql.ts";
import { cluster, serverTest } from "../postgres/_test_cluster.ts";
import { outcomeOf, pooledTest } from "../postgres/_test_pooled.ts";
import { StoppedClock } from "../postgres/_test_waits.ts";
import { Wire } from "./_test_wire.ts";
import { postgres } from "../postgres/database.ts";
import { PostgresPool } from "./pool.ts";

const INSERT = raw("INSERT INTO notes VALUES (1)");
const insert = (tx) => tx.run(INSERT);

/** Runs a function on a database whose one connection has just had a transaction. */
async function onWarmDatabase(url, run) {
  using clock = new StoppedClock();
  const wire = new Wire(url);
  await using db = postgres(url, { maxConnections: 1, postgres: { socket: wire.socket } });
  await db.script("CREATE TABLE notes (n int)");
  await db.transaction(insert);
  await db.script("DELETE FROM notes");

  const count = async () => (await db.query(raw("SELECT n FROM notes"))).length;
  await run({ db, wire, clock, count, url });
}

function beginTest(name, run) {
  serverTest(name, async () => await onWarmDatabase(await cluster.createDatabase(), run));
}

beginTest("`BEGIN` goes with the first statement, and the others wait", async (rig) => {
  const { db, wire, count } = rig;
  assertEquals(await wire.during(() => db.transaction(insert)), ["PBEBES", "Q"]);

  const thrice = (tx) => Promise.all([insert(tx), insert(tx), insert(tx)]);
  assertEquals(await wire.during(() => db.transaction(thrice)), ["PBEBES", "BESBES", "Q"]);
  assertEquals(await count(), 4);
});

beginTest("`BEGIN` goes alone where it may fail", async ({ db, wire, clock }) => {
  const firstWrite = async (options) =>
    (await wire.during(() => db.transaction(insert, options)))[0];

  assertEquals(await firstWrite({ isolation: "serializable" }), "Q");
  assertEquals(await firstWrite({ isolation: "serializable" }), "PBEBES");
  assertEquals(await firstWrite({ signal: new AbortController().signal }), "Q");
  clock.advance(1_001);
  assertEquals(await firstWrite(), "Q");
});

pooledTest("`BEGIN` goes alone", (url) =>
  onWarmDatabase(url, async ({ db, wire }) => {
    assertEquals((await wire.during(() => db.transaction(insert)))[0], "Q");
  }));

const STARTS = {
  "a statement": insert,
  "several statements": (tx) => Promise.allSettled([insert(tx), insert(tx), insert(tx)]),
  "a swallowed error": (tx) => insert(tx).catch(() => insert(tx)).catch(() => {}),
  "a savepoint": (tx) => tx.transaction(insert),
  "a stream": (tx) =>
    Array.fromAsync(tx.queryStream(raw("INSERT INTO notes VALUES (1) RETURNING n"))),
  "a statement with a signal": (tx) => tx.run(INSERT, { signal: new AbortController().signal }),
  "a value that cannot be sent": (tx) =>
    Promise.allSettled([tx.execute({ text: "SELECT $1", parameters: ["\ud800"] }), insert(tx)]),
  "nothing": async () => {},
};

beginTest("a refused `BEGIN` is reported, and nothing runs", async ({ db, wire, count }) => {
  for (const [name, start] of Object.entries(STARTS)) {
    await db.transaction(async () => {});
    wire.edit = (text) => text.replace("BEGIN", "BOGUS");
    const error = await assertRejects(() => db.transaction(start));
    wire.edit = (text) => text;

    assertEquals([error.sqlState, error.query, await count()], ["42601", "BEGIN", 0], name);
  }
});

beginTest("every start of a transaction is rolled back with it", async ({ db, count }) => {
  for (const [name, start] of Object.entries(STARTS)) {
    const undone = db.transaction(async (tx) => {
      await start(tx);
      throw new Error("Undo");
    });
    await assertRejects(() => undone, Error, "Undo");
    assertEquals(await count(), 0, name);
  }
});

beginTest("a first statement that fails to parse fails its transaction", async ({ db, count }) => {
  const swallowing = db.transaction(async (tx) => {
    await outcomeOf(tx.run(raw("SELEC")));
    await insert(tx);
  });
  assertEquals([(await assertRejects(() => swallowing)).sqlState, await count()], ["25P02", 0]);
});

beginTest("a connection that is lost at `BEGIN` leaves no doubt", async ({ db, wire, clock }) => {
  for (const [name, start] of Object.entries(STARTS)) {
    await db.transaction(async () => {});
    wire.edit = () => {
      throw new Error("The network is down");
    };
    const outcome = outcomeOf(db.transaction(start));
    // This socket stays open, so only the limit on reading after a failed write ends it.
    await until(() => clock.hasTimer(1_000));
    clock.advance(1_000);
    assertEquals(await outcome, "connection", name);
    wire.edit = (text) => text;
  }
});

beginTest("a session that is ended at `BEGIN` gives the server's reason", async ({ db, wire }) => {
  for (const name of ["a statement", "a savepoint", "a stream", "nothing"]) {
    await db.transaction(async () => {});
    // The server answers a message of an unknown type with a FATAL error, as it does a shutdown.
    wire.edit = (text) => `?${text.slice(1)}`;
    const { sqlState } = await assertRejects(() => db.transaction(STARTS[name]));
    wire.edit = (text) => text;

    assertEquals(sqlState, "08P01", name);
  }
});

beginTest("a function that waits first gets the server's reason too", async ({ db, wire }) => {
  for (const name of ["a statement", "a savepoint", "a stream", "nothing"]) {
    const session = await db.reserve();
    const { ended } = session.connection;
    session.release();
    await db.transaction(async () => {});

    wire.edit = (text) => `?${text.slice(1)}`;
    const late = db.transaction((tx) => ended.then(() => STARTS[name](tx)));
    const { sqlState } = await assertRejects(() => late);
    wire.edit = (text) => text;

    assertEquals(sqlState, "08P01", name);
  }
});

beginTest("an actor's `BEGIN` passes through a patched `script()`", async ({ db }) => {
  const session = await db.reserve();
  const prototype = Object.getPrototypeOf(session);
  session.release();
  const role = `role_${crypto.randomUUID().slice(0, 8)}`;
  await db.script(`CREATE ROLE ${role}`);

  const commands = [];
  const { script } = prototype;
  prototype.script = function (text, ...rest) {
    commands.push(text);
    return script.call(this, text, ...rest);
  };
  try {
    await db.actAs({ role }).transaction(async () => {});
  } finally {
    prototype.script = script;
  }
  assertEquals(commands, ["BEGIN", "COMMIT"]);
});

beginTest("a transaction begins while its function waits", async ({ db, url }) => {
  await using observer = new PostgresPool(url);
  const open =
    "SELECT FROM pg_stat_activity WHERE state = 'idle in transaction' AND datname = current_database()";
  await db.transaction(() => until(async () => (await observer.query(open)).rowCount === 1));
});

beginTest("the first statement has its transaction's mode and actor", async ({ db, wire }) => {
  const read = raw(
    "SELECT current_setting('transaction_isolation') AS level, current_setting('app.user') AS name",
  );
  const role = `role_${crypto.randomUUID().slice(0, 8)}`;
  await db.script(`CREATE ROLE ${role}`);

  let writes;
  for (const name of ["ada", "alan", "grace"]) {
    const handle = db.actAs({ role, settings: { "app.user": name } });
    writes = await wire.during(async () => {
      const rows = await handle.transaction((tx) => tx.query(read), { isolation: "serializable" });
      assertEquals(rows, [{ level: "serializable", name }]);
    });
  }
  assertEquals(writes, ["PBEBEBES", "Q"]);
});

serverTest("`begin()` of a pool sends `BEGIN` with the first statement", async () => {
  using _clock = new StoppedClock();
  const wire = new Wire(cluster.url);
  await using pool = new PostgresPool(cluster.url, { max: 1, socket: wire.socket });
  const transact = () => pool.begin((tx) => tx.query("SELECT 1"));

  await transact();
  assertEquals(await wire.during(transact), ["PBEBES", "Q"]);
});
