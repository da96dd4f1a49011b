// @ts-nocheck: tests need no type annotations
import { assertEquals, assertRejects } from "@std/assert";
import { DatabaseError, integer, many, open, Schema, sql, table } from "../mod.ts";
import { cluster, postgresTest } from "../postgres/_test_cluster.ts";
import { countTrips } from "../postgres/_test_round_trips.ts";
import { StoppedClock } from "../postgres/_test_waits.ts";

// Two of these rows are too wide for one statement.
const padding = Object.fromEntries(Array.from({ length: 20 }, (_, at) => [`c${at}`, integer()]));
const nodes = table("nodes", { id: integer().primaryKey(), up: integer(), ...padding });
const below = many("nodes", { from: "id", to: "up" });
const schema = new Schema({ nodes }, { nodes: { a: below, b: below, c: below } });

const leaves = { with: { a: true, b: true, c: true } };
const tree = { with: { a: leaves, b: leaves, c: leaves }, count: { a: true, b: true } };

// A pool sends the first statement at once, and those that wait for its one connection together.
const READS = [
  { name: "find()", read: (db) => schema.find(db, "nodes", tree), trips: 5 },
  { name: "page()", read: (db) => schema.page(db, "nodes", { ...tree, limit: 5 }), trips: 5 },
  { name: "load()", read: (db) => schema.load(db, "nodes", [{ id: 1 }], tree.with), trips: 4 },
  {
    name: "a transaction, with its commit",
    read: (db) => db.transaction((tx) => schema.find(tx, "nodes", tree)),
    trips: 4,
  },
];

postgresTest(
  "the round trips of relations depend on their levels, not on their number",
  async () => {
    await using counter = await countTrips(await cluster.createDatabase());
    using _clock = new StoppedClock();
    await using db = open(counter.url, { maxConnections: 1 });
    await db.createTables(nodes);
    await db.insert(nodes).values([{ up: null }, { up: 1 }, { up: 2 }]).run();

    for (const { name, read, trips } of READS) {
      await read(db);
      const before = counter.trips;
      await read(db);
      assertEquals(counter.trips - before, trips, name);
    }
  },
  { needsPrivate: true },
);

postgresTest("a relation's error is not hidden by the statements that it aborts", async () => {
  await using db = open(await cluster.createDatabase());
  await db.createTables(nodes);
  await db.insert(nodes).values([{ up: null }, { up: 1 }]).run();

  const options = { with: { a: leaves, b: { where: sql`nowhere = 1` } } };
  const read = () => db.transaction((tx) => schema.find(tx, "nodes", options));
  await assertRejects(read, DatabaseError, "nowhere");
});
