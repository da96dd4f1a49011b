/** Sessions that outlive a schema, a server's role or the network. */
import { assertEquals, assertRejects } from "@std/assert";
import { IS_SOAK } from "../../_internal/testing/settings.ts";
import { cluster, postgresTest, serverTest } from "../postgres/_test_cluster.ts";
import {
  DatabaseError,
  insertQuery,
  parseConnectionUrl,
  PostgresConnection,
  PostgresListener,
  PostgresPool,
  type ServerSocket,
} from "../postgres/mod.ts";

const connect = async () => await PostgresConnection.connect(await cluster.createDatabase());
const codeOf = async (query: Promise<unknown>) =>
  (await assertRejects(() => query, DatabaseError)).code;

serverTest("A value that cannot be read fails its query, not the connection", async () => {
  await using db = await PostgresConnection.connect(cluster.url);
  const { rows } = await db.query("SELECT '1 2'::int2vector AS a, '3 4'::oidvector AS b");
  assertEquals(rows, [{ a: "1 2", b: "3 4" }]);
  for (
    const format of parseInt(db.parameters.get("server_version")!) < 17
      ? []
      : ["text", "binary"] as const
  ) {
    const { rows } = await db.query("SELECT interval '-infinity' AS a", [], { format });
    assertEquals(rows, [{ a: -Infinity }]);
  }
  await db.script("SET IntervalStyle = sql_standard; SET DateStyle = German");
  for (const value of ["interval '14 months'", "now()", "current_date"]) {
    assertEquals(await codeOf(db.query(`SELECT ${value}`)), "bad_value");
  }
  assertEquals(await db.ping(), true);
});

serverTest("Mistakes in a call are named", async () => {
  await using db = new PostgresPool(cluster.url, { integers: "mixed" });
  await assertRejects(
    () => db.query({ text: "SELECT 1" } as never),
    DatabaseError,
    "query(text, values)",
  );
  assertEquals(await codeOf(db.query("SELECT $1::int")), "bad_query");
  await assertRejects(() => db.query("SELECT 1; SELECT 2"), DatabaseError, "script()");
  await assertRejects(
    () => db.begin(() => {}, { readonly: true } as never),
    DatabaseError,
    "readOnly",
  );
  assertEquals(JSON.stringify((await db.query("SELECT count(*)")).rows), '[{"count":1}]');
  // The engine computes no value that is too long for a string.
  if (IS_SOAK && !cluster.isInProcess) {
    assertEquals(await codeOf(db.query("SELECT repeat('x', 540000000)")), "bad_value");
  }
});

serverTest("Prepared statements follow a column's new type", async () => {
  await using db = await connect();
  await db.script("SET TimeZone = 'America/New_York'");
  const noon = new Date("2025-01-01T12:00:00Z");
  const cases = [
    ["int", "bigint", 1, 2n ** 40n],
    ["timestamp", "timestamptz", noon, noon],
    ["timestamptz", "timestamp", noon, noon],
    ["date", "timestamptz", noon, noon],
    ["real", "float8", 0.5, 0.123456789012],
    ["boolean", "text", true, "perhaps"],
  ];
  for (const [at, [from, to, first, value]] of cases.entries()) {
    await db.script(`CREATE TABLE t${at} (v ${from})`);
    await db.query(`INSERT INTO t${at} VALUES ($1)`, [first]);
    await db.script(`DELETE FROM t${at}; ALTER TABLE t${at} ALTER v TYPE ${to}`);
    await db.query(`INSERT INTO t${at} VALUES ($1)`, [value]);
    assertEquals((await db.query(`TABLE t${at}`)).rows, [{ v: value }], `${from} to ${to}`);
  }
});

serverTest("A composite has the fields that its type has now", async () => {
  await using db = await connect();
  await db.script(`CREATE TYPE address AS (street text, city text);
    CREATE TABLE t AS SELECT ARRAY[('Via Appia', 'Rome')::address] AS a`);
  assertEquals((await db.query("TABLE t")).rows, [{ a: [{ street: "Via Appia", city: "Rome" }] }]);
  await db.script("ALTER TYPE address DROP ATTRIBUTE street, ADD ATTRIBUTE zip int");
  assertEquals((await db.query("TABLE t")).rows, [{ a: [{ city: "Rome", zip: null }] }]);
});

serverTest("The first execution of a statement is like the later ones", async () => {
  await using db = await connect();
  await db.script("CREATE TYPE mood AS ENUM ('ok')");
  const text = "INSERT INTO t VALUES ($1, $2, $3) RETURNING *";
  const insert = { text, parameters: [[1], { a: [1] }, ["ok"]] };
  const results = await db.batch([
    { text: "CREATE TABLE t (a int[], b jsonb, c mood[])" },
    insert,
    insert,
  ]);
  assertEquals(results[2]!.rows, [{ a: [1], b: { a: [1] }, c: ["ok"] }]);
  const wrong = { text, parameters: [{}, null, null] };
  assertEquals(await codeOf(db.batch([{ text: "DELETE FROM t" }, wrong])), "bad_value");
  assertEquals(await codeOf(db.batch([{ text: "TABLE typo" }, insert])), "missing_table");
  assertEquals((await db.query("TABLE t")).rowCount, 2);
  // The engine computes values of up to 64 MiB.
  const soakRepeats = cluster.isInProcess ? 20_000_000 : 100_000_000;
  const repeats = IS_SOAK ? soakRepeats : 500_000;
  const { rows } = await db.query<{ v: Uint8Array }>(
    `SELECT repeat('abc', ${repeats})::bytea AS v`,
  );
  assertEquals(rows[0]!.v.length, repeats * 3);
  assertEquals(rows[0]!.v.findIndex((byte, at) => byte !== 97 + at % 3), -1);
});

/** A network that can drop what is sent over its open connections, and refuse new ones. */
class Network {
  generation = 0;
  isDown = false;
  readonly options = {
    ...parseConnectionUrl(cluster.url),
    connectTimeoutMs: 4_000,
    socket: async (): Promise<ServerSocket> => {
      if (this.isDown) throw new Error("unreachable");
      const { generation } = this;
      const socket = await Deno.connect({ hostname: "127.0.0.1", port: cluster.port });
      return {
        read: (into) => socket.read(into),
        write: async (bytes) =>
          generation === this.generation ? await socket.write(bytes) : bytes.length,
        close: () => socket.close(),
      };
    },
  };
}

postgresTest(
  "A silently dropped connection holds up neither an aborted query nor a listener",
  async () => {
    const network = new Network();
    const lost = Promise.withResolvers<unknown>();
    await using db = await PostgresConnection.connect(network.options);
    await using listener = new PostgresListener(network.options, {
      heartbeatMs: 100,
      onLost: lost.resolve,
    });
    const old = listener.listen("old");
    await old.ready;
    network.generation++;
    network.isDown = true;
    assertEquals(
      await codeOf(db.query("SELECT 1", [], { signal: AbortSignal.timeout(1) })),
      "unknown_outcome",
    );
    await lost.promise;
    // Its first attempt to reconnect fails; a new channel then opens the connection during its pause.
    await new Promise((resolve) => setTimeout(resolve));
    network.isDown = false;
    await listener.listen("new").ready;
    await cluster.psql("NOTIFY old, 'heard'");
    assertEquals((await old.next()).value.payload, "heard");
  },
  { needsPrivate: true },
);

serverTest(
  "A pool lets go of a session that is no longer what `target_session_attrs` asks for",
  async () => {
    const closed = Promise.withResolvers<unknown>();
    await using pool = new PostgresPool(cluster.url, {
      targetSessionAttributes: "read-write",
      reset: "never",
      onClose: closed.resolve,
    });
    await pool.query("SET default_transaction_read_only = on");
    assertEquals((await pool.query("SHOW transaction_read_only")).rows, [{
      transaction_read_only: "off",
    }]);
    await closed.promise;
  },
);

serverTest("Pipelined callers see the settings of `onConnect`, not each other's", async () => {
  await using pool = new PostgresPool(cluster.url, {
    max: 1,
    onConnect: (connection) => connection.query("SET app.tenant = 'none'"),
  });
  const [, { rows }] = await Promise.all([
    pool.query("DO $$ BEGIN PERFORM set_config('app.tenant', '7', false); END $$"),
    pool.query("SELECT current_setting('app.tenant') AS tenant"),
  ]);
  assertEquals(rows, [{ tenant: "none" }]);
});

serverTest("Objects go in by `insertQuery()`, and come out under `columnName`", async () => {
  await using pool = new PostgresPool(await cluster.createDatabase(), {
    columnName: (name) => name.toUpperCase(),
  });
  await pool.query("CREATE TABLE t (a int DEFAULT 7, b int)");
  const { text, parameters } = insertQuery(["public", "t"], ["a"], [{ a: 1, b: 2 }, {}]);
  for (let run = 0; run < 2; run++) {
    assertEquals((await pool.query(`${text} RETURNING *`, parameters)).rows, [{ A: 1, B: null }, {
      A: 7,
      B: null,
    }]);
  }
});
