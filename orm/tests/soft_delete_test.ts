import { assertEquals, assertRejects } from "@std/assert";
import {
  type Database,
  DatabaseError,
  eq,
  integer,
  many,
  one,
  Schema,
  table,
  timestamp,
} from "../mod.ts";
import { databaseTest } from "../testdata/databases.ts";

const rooms = table("rooms", {
  id: integer().primaryKey(),
  revision: integer().notNull().default(1),
  deletedAt: timestamp(),
}, (t) => ({ softDelete: t.deletedAt, version: t.revision }));
const bookings = table("bookings", {
  id: integer().primaryKey(),
  roomId: integer().notNull(),
  deletedAt: timestamp(),
}, (t) => ({ softDelete: t.deletedAt }));
const schema = new Schema({ rooms, bookings }, {
  rooms: { bookings: many("bookings", { from: "id", to: "roomId" }) },
  bookings: { room: one("rooms", { from: "roomId", to: "id", required: true }) },
});

/** Makes a deleted room with two bookings, of which the second is deleted. */
async function seed(db: Database): Promise<void> {
  await db.createTables(rooms, bookings);
  await db.insert(rooms).values({ id: 1 });
  await db.insert(bookings).values([{ roomId: 1 }, { roomId: 1 }]);
  await db.delete(rooms).all();
  await db.delete(bookings).where(eq(bookings.id, 2));
}

databaseTest("`Update.withDeleted()` restores a row", async (db) => {
  await seed(db);
  const restore = db.update(rooms).set({ deletedAt: null }).where(eq(rooms.id, 1));
  assertEquals(await restore.run(), 0);
  assertEquals(await restore.withDeleted().ifVersion(2).run(), 1);
  assertEquals(await db.select().from(rooms).find(), [{ id: 1, revision: 3, deletedAt: null }]);
});

databaseTest("`withDeleted` in `Schema.find()` reaches relations and counts", async (db) => {
  await seed(db);
  const columns = ["id"] as const;
  const read = () => schema.find(db, "bookings", { with: { room: true } });
  const error = await assertRejects(read, DatabaseError, "room: { withDeleted: true }");
  assertEquals([error.code, error.kind], ["missing_relation", "other"]);
  assertEquals(
    await schema.find(db, "bookings", { columns, with: { room: { columns, withDeleted: true } } }),
    [{ id: 1, room: { id: 1 } }],
  );

  const all = { columns, withDeleted: true, count: { bookings: true } } as const;
  const related = { columns, limit: 5, orderBy: [bookings.id] };
  assertEquals(
    await schema.find(db, "rooms", { ...all, with: { bookings: related } }),
    [{ id: 1, bookings: [{ id: 1 }, { id: 2 }], _count: { bookings: 2 } }],
  );
  const alive = { bookings: { columns, withDeleted: false } };
  const page = await schema.page(db, "rooms", { ...all, with: alive, limit: 5 });
  assertEquals(page.rows[0]?.bookings, [{ id: 1 }]);
});
