import { assert, assertEquals, assertMatch } from "@std/assert";
import { Buffer } from "node:buffer";
import type { Duplex } from "node:stream";
import { until } from "../../../_internal/testing/until.ts";
import { assertFails, frame, valuesOf } from "../_test_helpers.ts";
import { Engine, type EngineOptions } from "../mod.ts";

/** A message of the stream: data at an LSN, or a keepalive that may ask for a reply. */
interface Streamed {
  lsn: bigint;
  text?: string;
  asksForReply?: boolean;
}

/** A client of the replication protocol. An answer is a list of rows, tags and errors. */
class Receiver implements Disposable {
  /** The routine of the last error. */
  routine: string | undefined;
  readonly #socket: Duplex;
  readonly #chunks: AsyncIterator<Uint8Array>;
  #received = Buffer.alloc(0);

  constructor(engine: Engine, user = "postgres", replication = "database") {
    const words = ["user", user, "database", "postgres", "replication", replication];
    this.#socket = engine.socket();
    this.#chunks = this.#socket[Symbol.asyncIterator]();
    this.#socket.write(frame("", `\0\x03\0\0${words.join("\0")}\0\0`));
  }

  static async start(engine: Engine): Promise<Receiver> {
    const receiver = new Receiver(engine);
    assertEquals(await receiver.answer(), []);
    return receiver;
  }

  send(type: string, body = ""): Promise<string[]> {
    this.#socket.write(frame(type, body));
    return this.answer();
  }

  query(text: string): Promise<string[]> {
    return this.send("Q", `${text}\0`);
  }

  /** Reads up to ReadyForQuery, the start of a stream, or the end of the connection. */
  async answer(): Promise<string[]> {
    const lines: string[] = [];
    for (let next; (next = await this.#next()) && !"ZW".includes(next.type);) {
      const { type, body } = next;
      if (type === "C") lines.push(body.toString().slice(0, -1));
      if (type === "E") this.routine = /\0R(\w+)/.exec(body.toString())?.[1];
      if (type === "E") lines.push(/\0C(\w+)\0M([^\0]*)/.exec(body.toString())!.slice(1).join(" "));
      if (type !== "D") continue;
      const values = [];
      for (let at = 2, length; at < body.length; at += 4 + Math.max(0, length)) {
        length = body.readInt32BE(at);
        values.push(length < 0 ? "NULL" : body.toString("utf8", at + 4, at + 4 + length));
      }
      lines.push(values.join("|"));
    }
    return lines;
  }

  async streamed(): Promise<Streamed> {
    const { type, body } = (await this.#next())!;
    assertEquals(type, "d", body.toString());
    const lsn = body.readBigUInt64BE(1);
    return body.toString("utf8", 0, 1) === "w"
      ? { lsn, text: body.toString("utf8", 25) }
      : { lsn, asksForReply: body[17] === 1 };
  }

  /** The ids that the next transaction of `test_decoding` inserts, and the LSN of its end. */
  async transaction(): Promise<{ ids: number[]; lsn: bigint }> {
    const ids = [];
    for (;;) {
      const { lsn, text } = await this.streamed();
      if (text?.startsWith("COMMIT")) return { ids, lsn };
      if (text?.startsWith("table")) ids.push(Number(text.split(":").at(-1)));
    }
  }

  confirm(lsn: bigint, asksForReply = false): void {
    const message = Buffer.alloc(39);
    message.write("d\0\0\0\x26r");
    for (const at of [6, 14, 22]) message.writeBigUInt64BE(lsn, at);
    message[38] = Number(asksForReply);
    this.#socket.write(message);
  }

  [Symbol.dispose](): void {
    this.#socket.destroy();
  }

  async #next(): Promise<{ type: string; body: Buffer } | undefined> {
    while (this.#received.length < 5 || this.#received.length <= this.#received.readInt32BE(1)) {
      const { value, done } = await this.#chunks.next();
      if (done) return undefined;
      this.#received = Buffer.concat([this.#received, value]);
    }
    const bytes = this.#received, end = 1 + bytes.readInt32BE(1);
    this.#received = bytes.subarray(end);
    return { type: bytes.toString("utf8", 0, 1), body: bytes.subarray(5, end) };
  }
}

const CREATE = "CREATE_REPLICATION_SLOT s LOGICAL test_decoding";
const START = "START_REPLICATION SLOT s LOGICAL 0/0";

async function open(settings: EngineOptions["settings"] = {}): Promise<Engine> {
  const engine = await Engine.open(undefined, { settings: { wal_level: "logical", ...settings } });
  await engine.query("create table t (id int primary key)");
  return engine;
}

Deno.test("a stream resumes after what was confirmed, and returns to commands", async () => {
  await using db = await open();
  using client = await Receiver.start(db);
  assertMatch((await client.query("IDENTIFY_SYSTEM"))[0]!, /^\d+\|1\|0\/\w+\|postgres$/);
  await client.query(`${CREATE} NOEXPORT_SNAPSHOT`);
  await db.query("insert into t values (1)");
  await client.query(START);
  await db.query("insert into t values (2), (3)");
  const first = await client.transaction();
  assertEquals([first.ids, (await client.transaction()).ids], [[1], [2, 3]]);

  client.confirm(first.lsn);
  await until(async () => (await valuesOf(db, "select flush_lsn from pg_stat_replication"))[0]);
  assertEquals(
    await valuesOf(
      db,
      `select state, sent_lsn = pg_current_wal_lsn() as sent, flush_lsn = confirmed_flush_lsn as kept, active
      from pg_stat_replication join pg_replication_slots on pid = active_pid`,
    ),
    ["streaming", true, true, true],
  );
  await assertFails(db.query("select pg_drop_replication_slot('s')"), "55006");
  using second = await Receiver.start(db);
  assertMatch((await second.query(START))[0]!, /^55006 replication slot "s" is active for PID/);
  // pg-transactional-outbox knows the error by it.
  assertEquals(second.routine, "ReplicationSlotAcquire");
  assertEquals(await client.send("c"), ["COPY 0", "START_REPLICATION"]);

  await client.query(START);
  assertEquals((await client.transaction()).ids, [2, 3]);
  await client.send("c");
  assertEquals(await client.query("DROP_REPLICATION_SLOT s;"), ["DROP_REPLICATION_SLOT"]);
});

Deno.test("an LSN from the future, asked for or confirmed, skips no later commit", async () => {
  await using db = await open();
  using client = await Receiver.start(db);
  await client.query(CREATE);
  await db.query("insert into t values (0)");
  await client.query("START_REPLICATION SLOT s LOGICAL FF/0");
  assertEquals((await client.transaction()).ids, [0]);
  client.confirm(2n ** 50n);
  await client.send("c");
  await db.query("insert into t values (1)");
  await client.query(START);
  assertEquals((await client.transaction()).ids, [1]);
});

Deno.test("a client that moves to a later fork of the same engine misses none of its commits", async () => {
  await using template = await open();
  await template.query("select pg_create_logical_replication_slot('s', 'test_decoding')");
  await using first = template.fork();
  using before = await Receiver.start(first);
  await before.query(START);
  await first.query("insert into t values (1), (2)");
  const { lsn } = await before.transaction();

  await using second = template.fork();
  for (let id = 3; id < 9; id++) await second.query("insert into t values ($1)", [id]);
  using after = await Receiver.start(second);
  await after.query(`START_REPLICATION SLOT s LOGICAL 0/${lsn.toString(16)}`);
  assertEquals((await after.transaction()).ids, [3]);
});

Deno.test("a new slot waits for open writers, and its snapshot ends where its stream begins", async () => {
  await using db = await open();
  await using writer = db.session();
  await using reader = db.session();
  using client = await Receiver.start(db);
  await writer.query("begin; insert into t values (1)");
  const creating = client.query(`${CREATE} (SNAPSHOT 'export')`);
  await until(async () => (await valuesOf(db, "select slot_name from pg_replication_slots"))[0]);
  await reader.query("begin; insert into t values (2)");
  await writer.query("insert into t values (3); commit");
  const [, , snapshot] = (await creating)[0]!.split("|");
  await reader.query("insert into t values (4); commit");

  const begin = `begin isolation level repeatable read; set transaction snapshot '${snapshot}'`;
  await reader.query(begin);
  assertEquals(await valuesOf(reader, "select id from t order by id"), [1, 3]);
  await client.query(START);
  assertEquals((await client.transaction()).ids, [2, 4]);
  await assertFails(writer.query(begin), "22023");
});

Deno.test("a transaction can use the snapshot of a temporary slot, which ends with the session", async () => {
  await using db = await open();
  {
    using client = await Receiver.start(db);
    const create = "CREATE_REPLICATION_SLOT s TEMPORARY LOGICAL pgoutput USE_SNAPSHOT";
    assertMatch((await client.query(create))[0]!, /must be called inside a transaction$/);
    await client.query("begin read only isolation level repeatable read");
    assertMatch((await client.query(create))[0]!, /^s\|0\/\w+\|NULL\|pgoutput$/);
    await db.query("insert into t values (1)");
    assertEquals(await client.query("select count(*) from t; commit"), ["0", "SELECT 1", "COMMIT"]);
  }
  await until(async () => (await valuesOf(db, "table pg_replication_slots")).length === 0);
});

Deno.test("a silent client is asked for a reply, and then loses its connection but not its slot", async () => {
  await using db = await open({ wal_sender_timeout: "40ms" });
  using client = await Receiver.start(db);
  await client.query(CREATE);
  await client.query(START);
  assertEquals(await client.answer(), [
    "08006 terminating walsender process due to replication timeout",
  ]);
  await until(async () => (await valuesOf(db, "select not active from pg_replication_slots"))[0]);
});

Deno.test("keepalives follow the LSN when nothing is sent, and answer a request", async () => {
  await using db = await open();
  using client = await Receiver.start(db);
  await client.query(CREATE);
  await client.query(START);
  await db.query("begin; insert into t values (1); rollback");
  const [current] = await valuesOf(db, "select (pg_current_wal_lsn() - '0/0')::int");
  while ((await client.streamed()).lsn < Number(current));
  client.confirm(0n, true);
  assertEquals(await client.streamed(), { lsn: BigInt(Number(current)), asksForReply: false });
});

Deno.test("a slot that is lost while it streams ends the stream with an error", async () => {
  await using db = await open({ max_slot_wal_keep_size: 0 });
  using client = await Receiver.start(db);
  await client.query(CREATE);
  await client.query(START);
  await db.query("insert into t values (1)");
  await db.query("insert into t values (2)");
  await client.transaction();
  assertEquals((await client.transaction()).ids, [2]);
  await db.query("checkpoint");
  const error = '55000 cannot read from logical replication slot "s"';
  assertEquals([await client.answer(), await client.query(START)], [[error], [error]]);
});

Deno.test("replication connections refuse what PostgreSQL does, and physical replication", async () => {
  await using db = await open({ max_wal_senders: 1 });
  await db.query("create role plain login");
  const refusal = async (...login: [string?, string?]) => {
    using client = new Receiver(db, ...login);
    return (await client.answer()).join();
  };
  assertEquals(
    await refusal("plain"),
    "42501 must be superuser or replication role to start walsender",
  );
  assertEquals(await refusal("postgres", "true"), "0A000 physical replication is not supported");
  assertEquals(await refusal("plain", "off"), "");

  using client = await Receiver.start(db);
  assert((await refusal()).startsWith("53300 number of requested standby connections"));
  const errors = {
    "IDENTIFY_SYSTEM x": "42601 syntax error",
    "BASE_BACKUP": "0A000 physical replication (BASE_BACKUP) is not supported",
    "CREATE_REPLICATION_SLOT s PHYSICAL": "0A000 physical replication is not supported",
    [`${CREATE} (foo 1)`]: "XX000 unrecognized option: foo",
    [`${CREATE} ('`]: "42601 syntax error",
    [START]: '42704 replication slot "s" does not exist',
  };
  for (const [text, error] of Object.entries(errors)) {
    assertEquals(await client.query(text), [error]);
  }
});
