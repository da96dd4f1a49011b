// A real PostgreSQL subscribes to an engine, while both are killed.
import { assert, assertEquals } from "@std/assert";
import { runWithHeap } from "../../../_internal/testing/deno.ts";
import { temporaryFolder } from "../../../_internal/testing/folders.ts";
import { ifAllowed } from "../../../_internal/testing/permissions.ts";
import { randomIntegers } from "../../../_internal/testing/random.ts";
import { drawSeeds, IS_SHORT_FORM } from "../../../_internal/testing/seeds.ts";
import { IS_SOAK } from "../../../_internal/testing/settings.ts";
import { eventually } from "../../../_internal/testing/until.ts";
import { cluster, freePort, postgresTest } from "../../../orm/postgres/_test_cluster.ts";
import { PostgresPool } from "../../../orm/postgres/mod.ts";
import { denoRun } from "../../../orm/testdata/deno_run.ts";

const ROUNDS = IS_SOAK ? 6 : 2;
const STATEMENTS_PER_ROUND = IS_SOAK ? 40 : 20;

const SCHEMA = `create type mood as enum ('ok', 'sad');
  create table keyed (id int primary key, n numeric, mood mood, doc jsonb, at timestamptz, tags text[]);
  create table whole (a int, b text); alter table whole replica identity full;
  create table filtered (id int primary key, s text, secret text);
  create table parts (id int primary key, s text) partition by range (id);
  create table low partition of parts for values from (minvalue) to (50);
  create table high partition of parts default`;
const PUBLICATION =
  `create publication p for table keyed, whole, parts, filtered (id, s) where (id % 3 <> 0)
  with (publish_via_partition_root)`;
/** What the subscriber should have of each table. */
const CONTENTS = ["keyed", "whole", "parts", "(select id, s from filtered where id % 3 <> 0)"];
/** `#` stands for a random number below 100. */
const STATEMENTS = [
  `insert into keyed values (#, #.50, 'ok', '{"é": #}', now(), '{a,"#"}') on conflict (id) do update set mood = 'sad'`,
  "insert into keyed select i, random() from generate_series(# * 50, # * 60) i on conflict do nothing",
  "update keyed set n = n + 1, tags = array[repeat('x', # * 100)] where id % 100 = #",
  "update keyed set id = # where id = #",
  "delete from keyed where id % 50 = #",
  "insert into whole values (# % 5, null), (# % 5, '#')",
  "update whole set b = '#' where a = # % 5",
  "delete from whole where a = # % 10",
  "insert into filtered values (#, '#', 'hidden') on conflict do nothing",
  "update filtered set id = #, s = 'moved' where id = (select min(id) from filtered where id > #)",
  "insert into parts values (#, '#') on conflict do nothing",
  "update parts set id = # where id = (select min(id) from parts where id > #)",
  "savepoint s; delete from keyed where id < #; rollback to s",
  "do $$ begin if # < 15 then truncate whole, parts; end if; end $$",
];

class Publisher implements AsyncDisposable {
  readonly port = freePort();
  readonly url = `postgres://postgres@127.0.0.1:${this.port}/postgres?sslmode=disable`;
  #process: Deno.ChildProcess | undefined;

  constructor(readonly path: string) {}

  async start(): Promise<void> {
    const [program, ...args] = denoRun("./_test_publisher.ts", import.meta);
    args.push(this.path, String(this.port));
    this.#process = new Deno.Command(program!, { args, stdin: "null" }).spawn();
    await using pool = new PostgresPool(this.url);
    await eventually(() => pool.query("select 1"));
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#process?.kill("SIGKILL");
    await this.#process?.status;
    this.#process = undefined;
  }
}

async function firstValue(pool: PostgresPool, sql: string): Promise<unknown> {
  const { rows: [row] } = await pool.query(sql);
  return row && Object.values(row)[0];
}

/** Runs transactions from three sessions. Conflicts and lost connections are expected. */
async function write(pool: PostgresPool, random: (limit: number) => number): Promise<void> {
  const statement = () =>
    STATEMENTS[random(STATEMENTS.length)]!.replaceAll("#", () => `${random(100)}`);
  const scripts = Array.from(
    { length: STATEMENTS_PER_ROUND },
    () => `begin; ${statement()}; ${statement()}; ${random(8) === 0 ? "rollback" : "commit"}`,
  );
  await Promise.all([0, 1, 2].map(async () => {
    for (let script; (script = scripts.pop());) {
      await pool.script(script).catch(() => {});
    }
  }));
}

function contentsOf(pool: PostgresPool, tables: string[]): Promise<unknown[]> {
  return Promise.all(
    tables.map((table) =>
      firstValue(
        pool,
        `select count(*) || ' ' || md5(coalesce(string_agg(r::text, '' order by r::text collate "C"), '')) from ${table} r`,
      )
    ),
  );
}

async function checkSubscriber(seed: number): Promise<void> {
  const random = randomIntegers(seed);
  using folder = temporaryFolder();
  await using publisher = new Publisher(folder.path);
  const [server] = await Promise.all([cluster.startOther(), publisher.start()]);
  await using _ = { [Symbol.asyncDispose]: () => server.stop() };
  await using ours = new PostgresPool(publisher.url);
  await using theirs = new PostgresPool(
    cluster.url.replace(`:${cluster.port}/`, `:${server.port}/`),
  );
  await ours.script(`${SCHEMA}; ${PUBLICATION}`);
  await theirs.script(SCHEMA);
  await theirs.script("alter system set wal_retrieve_retry_interval = '50ms'");
  await theirs.script("select pg_reload_conf()");
  await write(ours, random);

  const subscribe = `create subscription s connection '${publisher.url}' publication p`;
  await Promise.all([theirs.script(subscribe), write(ours, random)]);

  // PostgreSQL drops the slot of a table's first copy before it has stored that the copy is done. After
  // a kill between the two, it asks for that slot for ever. So the kills come once that is on its disk.
  const isSynchronized = "select bool_and(srsubstate = 'r') from pg_subscription_rel";
  await eventually(() => firstValue(theirs, isSynchronized));
  await theirs.script("checkpoint");

  for (let round = 0; round < ROUNDS; round++) {
    const writing = write(ours, random);
    const worker = "select pid from pg_stat_subscription where relid is null";
    const pid = await eventually(() => firstValue(theirs, worker));
    await ours.script(`select pg_sleep(${random(50) / 1000})`);
    if (round % 2 === 0) {
      await publisher[Symbol.asyncDispose]();
      await writing;
      await publisher.start();
    } else {
      // The server then ends all its processes, and recovers from its log.
      Deno.kill(Number(pid), "SIGKILL");
      await writing;
    }
  }

  await write(ours, random);
  const end = await firstValue(ours, "select pg_current_wal_lsn()::text");
  const hasArrived = `select bool_and(latest_end_lsn >= '${end}') from pg_stat_subscription`;
  await eventually(() => firstValue(theirs, hasArrived));
  const received = CONTENTS.map((table) => table.replace(/ where .*\)/, ")"));
  assertEquals(
    await contentsOf(theirs, received),
    await contentsOf(ours, CONTENTS),
    `seed ${seed}`,
  );
  if (IS_SHORT_FORM) assert(await firstValue(ours, "select count(*) > 100 from keyed"));
  await theirs.script("drop subscription s");
  assertEquals(await firstValue(ours, "select count(*)::int from pg_replication_slots"), 0);
}

postgresTest(
  "a subscriber has the engine's rows after random writes and kill -9 of either side (seeded)",
  async () => {
    for (const seed of drawSeeds(1)) await checkSubscriber(seed);
  },
  { needsPrivate: true, needsReplication: true },
);

ifAllowed.test("a transaction whose changes exceed the heap is recorded, streamed and freed (soak)", async () => {
  using folder = temporaryFolder();
  const output = await runWithHeap(
    96,
    `import { Engine, EngineServer } from "${import.meta.resolve("../mod.ts")}";
    import { PostgresPool } from "${import.meta.resolve("../../../orm/postgres/mod.ts")}";
    await using engine = await Engine.open(${
      JSON.stringify(folder.path)
    }, { settings: { wal_level: "logical" } });
    await using server = await EngineServer.start({ engine });
    await using pool = new PostgresPool(server.url);
    await engine.query("create table t (id int primary key, s text); create publication p for table t");
    await engine.query("select pg_create_logical_replication_slot('s', 'test_decoding')");
    const changes = await pool.subscribe({ publications: ["p"] });
    await engine.query("insert into t select i, repeat(md5(i::text), 100) from generate_series(1, 40000) i");
    let count = 0;
    for await (const _ of changes) if (++count === 40000) break;
    const { rows } = await engine.query("select count(*)::int from pg_logical_slot_get_changes('s', null, null)");
    console.log(count, rows[0].count);`,
  );
  assertEquals(output, "40000 40002");
});
