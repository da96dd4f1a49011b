// @ts-nocheck: tests need no type annotations
/** `signal` and `acquireSignal` of a transaction that runs, and of one that waits. */
import { assertEquals } from "@std/assert";
import "../../servers/postgres/mod.ts"; // Without it, the engine needs --allow-read.
import { open, raw } from "../mod.ts";
import { cluster, postgresTest } from "../postgres/_test_cluster.ts";
import { outcomeOf } from "../postgres/_test_pooled.ts";
import { PostgresPool } from "../postgres/mod.ts";

const INSERT = "INSERT INTO orders VALUES (1)";

/** Ways to run transactions on one connection, with a table `orders`. */
const TRANSACTORS = {
  "SQLite": () => ormTransactor("sqlite::memory:"),
  "the engine": () => ormTransactor("engine::memory:"),
  "PostgreSQL": async () => ormTransactor(await cluster.createDatabase()),
  "`pool.begin()`": async () => {
    const pool = new PostgresPool(await cluster.createDatabase(), { max: 1 });
    await pool.script("CREATE TABLE orders (n int)");
    return {
      begin: (run, options) => pool.begin(run, options),
      insert: (tx) => tx.query(INSERT),
      count: async () => (await pool.query("SELECT n FROM orders")).rows.length,
      [Symbol.asyncDispose]: () => pool.close(),
    };
  },
};

async function ormTransactor(url) {
  const db = open(url, url.startsWith("sqlite") ? {} : { maxConnections: 1 });
  await db.script("CREATE TABLE orders (n int)");
  return {
    begin: (run, options) => db.transaction(run, options),
    insert: (tx) => tx.run(raw(INSERT)),
    count: async () => (await db.query(raw("SELECT n FROM orders"))).length,
    [Symbol.asyncDispose]: () => db.close(),
  };
}

/** Lets two clients leave: one inside its transaction, and one that waits. */
async function leaveDuringOrder(connect, option) {
  await using transactor = await connect();
  const client = new AbortController();
  const options = { [option]: client.signal };
  const begun = Promise.withResolvers();
  const left = Promise.withResolvers();

  const running = outcomeOf(transactor.begin(async (tx) => {
    await transactor.insert(tx);
    begun.resolve();
    await left.promise;
  }, options));
  await begun.promise;
  const waiting = outcomeOf(transactor.begin(transactor.insert, options));

  client.abort();
  await waiting;
  left.resolve();
  return { running: await running, waiting: await waiting, orders: await transactor.count() };
}

for (const [name, connect] of Object.entries(TRANSACTORS)) {
  postgresTest(`\`signal\` rolls a transaction back, with ${name}`, async () => {
    assertEquals(await leaveDuringOrder(connect, "signal"), {
      running: "aborted",
      waiting: "aborted",
      orders: 0,
    });
  });

  postgresTest(`\`acquireSignal\` ends only the wait, with ${name}`, async () => {
    assertEquals(await leaveDuringOrder(connect, "acquireSignal"), {
      running: "ok",
      waiting: "aborted",
      orders: 1,
    });
  });
}
