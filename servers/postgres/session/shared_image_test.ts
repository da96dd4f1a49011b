// Slow: it needs a lot of data.
import { assert, assertEquals, assertStrictEquals } from "@std/assert";
import { readdirSync, readFileSync } from "node:fs";
import { ManualClock } from "../../../_internal/manual_clock.ts";
import { ifAllowed } from "../../../_internal/testing/permissions.ts";
import { IS_SOAK } from "../../../_internal/testing/settings.ts";
import { type Clock, systemClock } from "../../../_internal/time.ts";
import { statementsIn } from "../../../orm/internal.ts";
import { clusters, Engine, engineFrom, imageOf } from "../engine.ts";
import type { SessionOptions } from "../engine_session.ts";
import type { SqlError } from "../sql_error.ts";
import { ImageReader, ImageWriter, type SharedImage } from "./shared_image.ts";

const SCRIPTS = new URL("../testdata/", import.meta.url);
const USUAL_SCRIPTS = ["row_types.sql", "range_types.sql", "policies.sql", "trigrams.sql"];
/** A script is forked so many times, at even distances. */
const FORKS_PER_SCRIPT = IS_SOAK ? 12 : 3;

/** Both ends of the way to another thread. */
class Crossing {
  readonly #writer = new ImageWriter();
  readonly #reader = new ImageReader();

  write(engine: Engine): SharedImage {
    const steps = this.#writer.write(imageOf(engine));
    let step = steps.next();
    while (!step.done) step = steps.next();
    return step.value;
  }

  fork(engine: Engine, clock: Clock = systemClock): Engine {
    return engineFrom(this.#reader.read(structuredClone(this.write(engine))), clock);
  }
}

/** Runs statements in one session, and returns the rows or the error of each. */
async function outcomesOf(engine: Engine, statements: string[], options?: SessionOptions) {
  await using session = engine.session(options);
  const outcomes: unknown[] = [];
  for (const sql of statements) {
    const outcome = await session.query(sql, [], { raw: true, copyData: "" }).then(
      ({ rows }) => rows,
      ({ code, message }: SqlError) => `${code} ${message}`,
    );
    outcomes.push(outcome);
  }
  return outcomes;
}

async function compareForks(name: string): Promise<void> {
  const text = readFileSync(new URL(name, SCRIPTS), "utf8").replace(/^\\\w.*/gm, "");
  const statements = statementsIn(text, "postgres").map(({ text }) => text)
    .filter((sql) => !sql.includes("pg_sleep"));
  const clock = new ManualClock();
  await using original = await Engine.open(undefined, { clock });
  const crossing = new Crossing();

  const length = Math.ceil(statements.length / FORKS_PER_SCRIPT);
  for (let start = 0; start < statements.length; start += length) {
    const part = statements.slice(start, start + length);
    await using near = original.fork();
    await using far = crossing.fork(original, clock);
    const [expected, actual] = [await outcomesOf(near, part), await outcomesOf(far, part)];
    const again = await outcomesOf(original, part);
    for (const [index, sql] of part.entries()) {
      const isRandom = JSON.stringify(again[index]) !== JSON.stringify(expected[index]);
      if (!isRandom) assertEquals(actual[index], expected[index], `${name}: ${sql}`);
    }
  }
}

ifAllowed.test("A fork from shared pages answers as a fork on the same thread does", async () => {
  const all = readdirSync(SCRIPTS).filter((name) => name.endsWith(".sql"));
  for (const name of IS_SOAK ? all : USUAL_SCRIPTS) await compareForks(name);
});

Deno.test("A fork from shared pages has the databases, settings, slots and row order", async () => {
  await using original = await Engine.open(undefined, {
    settings: { work_mem: "7MB", wal_level: "logical" },
  });
  await outcomesOf(original, [
    "CREATE EXTENSION citext",
    "CREATE TABLE t (id serial PRIMARY KEY, name citext UNIQUE, about jsonb)",
    `INSERT INTO t (name, about) SELECT 'N' || n, jsonb_build_object('n', n) FROM generate_series(1, 3000) n`,
    "CREATE ROLE app LOGIN PASSWORD 'secret'",
    "CREATE DATABASE other",
    "ALTER DATABASE other SET timezone = 'Asia/Tokyo'",
    "ALTER SYSTEM SET statement_timeout = '9s'",
    "SELECT pg_reload_conf()",
    "SELECT pg_create_logical_replication_slot('slot', 'test_decoding')",
    "UPDATE t SET about = NULL WHERE id = 1",
  ]);
  const password = "SELECT rolpassword FROM pg_authid WHERE rolname = 'app'";
  await using fork = new Crossing().fork(original);

  assertEquals(
    await outcomesOf(fork, [
      password,
      "SELECT current_setting('work_mem'), current_setting('statement_timeout')",
      "SELECT id FROM t OFFSET 2998",
      "SELECT about FROM t WHERE name = 'n77'",
      "SELECT count(*) FROM pg_logical_slot_get_changes('slot', NULL, NULL) WHERE data LIKE '%UPDATE%'",
      "INSERT INTO t (name) VALUES ('new') RETURNING id",
    ]),
    [
      ...await outcomesOf(original, [password]),
      [["7MB", "9s"]],
      [["3000"], ["1"]],
      [['{"n": 77}']],
      [["1"]],
      [["3001"]],
    ],
  );
  const login = { database: "other", user: "app" };
  assertEquals(await outcomesOf(fork, ["SHOW timezone"], login), [[["Asia/Tokyo"]]]);
});

Deno.test("A fork has the statistics that its origin has taken", async () => {
  await using original = await Engine.open();
  await original.query("CREATE TABLE t AS SELECT n % 2 AS n FROM generate_series(1, 100) n");
  await original.query("ANALYZE t");
  await original.query("UPDATE t SET n = 7");
  const questions = [
    "SELECT n_distinct FROM pg_stats WHERE tablename = 't'",
    "SELECT relpages FROM pg_class WHERE relname = 't'",
  ];

  await using near = original.fork();
  await using far = new Crossing().fork(original);
  for (const engine of [original, near, far]) {
    assertEquals(await outcomesOf(engine, questions), [[["2"]], [["1"]]]);
  }
});

Deno.test("ImageWriter writes only what has changed, and forks share what has not", async () => {
  await using original = await Engine.open();
  await original.query("CREATE TABLE t AS SELECT n, md5(n::text) FROM generate_series(1, 20000) n");
  const crossing = new Crossing();
  const endOf = () => crossing.write(original).databases.get("postgres")!.forest[0];
  const databaseOf = (engine: Engine) => clusters.get(engine)!.first;
  const tableOf = (engine: Engine) => databaseOf(engine).committedCatalog().ofKind("table")[0];

  const firstEnd = endOf();
  await using first = crossing.fork(original);
  await using second = crossing.fork(original);
  assertEquals(endOf(), firstEnd);
  assertStrictEquals(databaseOf(second).forest, databaseOf(first).forest);

  await original.query("INSERT INTO t VALUES (0, ''); CREATE TABLE u ()");
  await using later = crossing.fork(original);
  assert(endOf() - firstEnd < firstEnd / 100, `${firstEnd} bytes have become ${endOf()}`);
  assertStrictEquals(tableOf(later), tableOf(first));
  assertStrictEquals(databaseOf(later).plans, databaseOf(first).plans);
  assertEquals(databaseOf(later).lineage, databaseOf(first).lineage);
  const count = ["SELECT count(*) FROM t"];
  assertEquals([await outcomesOf(first, count), await outcomesOf(later, count)], [
    [[["20000"]]],
    [[["20001"]]],
  ]);
});

Deno.test("ImageWriter leaves a file that is mostly garbage, which earlier forks still read", async () => {
  await using original = await Engine.open();
  await original.query("CREATE TABLE t AS SELECT repeat('a', 9000000) AS text");
  const crossing = new Crossing();
  await using first = crossing.fork(original);

  for (let rounds = 0; crossing.write(original).file.id === 0; rounds++) {
    assert(rounds < 12, "the file grows without a limit");
    await original.query("UPDATE t SET text = repeat('b', 9000000)");
  }
  await using last = crossing.fork(original);
  const ends = ["SELECT right(text, 1), length(text) FROM t"];
  assertEquals(await outcomesOf(first, ends), [[["a", "9000000"]]]);
  assertEquals(await outcomesOf(last, ends), [[["b", "9000000"]]]);
});
