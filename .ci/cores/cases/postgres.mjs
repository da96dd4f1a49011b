/** The ORM's cases that need sockets. Each gets the URL of a PostgreSQL server. */
import * as orm from "@groundwork/std/orm/models";
import { postgres } from "@groundwork/std/orm/postgres/database";

const rooms = orm.table("rooms", {
  id: orm.integer().primaryKey(),
  name: orm.text().notNull().unique(),
  rate: orm.numeric(12, 2),
  plan: orm.blob(),
  extras: orm.json(),
});
const bookings = orm.table("bookings", {
  id: orm.bigint().primaryKey(),
  roomId: orm.integer().references(() => rooms.id),
  startsAt: orm.timestamp(),
  isPaid: orm.boolean(),
});
const schema = new orm.Schema({ rooms, bookings }, {
  rooms: { bookings: orm.many("bookings", { from: "id", to: "roomId" }) },
});

/** Runs `use` on new tables, which have two rooms and a booking of the first. */
const withRooms = (use) => async (url) => {
  const db = postgres(url);
  try {
    await db.run(orm.sql`DROP TABLE IF EXISTS bookings, rooms`);
    await db.createTables(rooms, bookings);
    await db.insert(rooms).values([
      { name: "Attic", rate: "10.1", plan: Uint8Array.of(1, 2), extras: { seats: 4 } },
      { name: "Cellar" },
    ]);
    await db.insert(bookings).values({ roomId: 1, startsAt: new Date(1_000), isPaid: true });
    return await use(db);
  } finally {
    await db.close();
  }
};

export const POSTGRES_CASES = [
  {
    name: "a select reads each type",
    run: withRooms(async (db) => {
      const { rooms: room, bookings: booking } = await db.select().from(rooms)
        .innerJoin(bookings, orm.eq(bookings.roomId, rooms.id)).first();
      return [
        room.rate,
        [...room.plan],
        room.extras,
        typeof booking.id,
        booking.startsAt.getTime(),
      ];
    }),
    is: ["10.10", [1, 2], { seats: 4 }, "bigint", 1_000],
  },
  {
    name: "a left join gives null for a missing row",
    run: withRooms(async (db) => {
      const rows = await db.select().from(rooms)
        .leftJoin(bookings, orm.eq(bookings.roomId, rooms.id)).orderBy(rooms.id).find();
      return rows.map((row) => row.bookings && row.bookings.isPaid);
    }),
    is: [true, null],
  },
  {
    name: "a relation is read with its parents",
    run: withRooms((db) =>
      schema.find(db, "rooms", {
        columns: ["name"],
        orderBy: [rooms.id],
        with: { bookings: { columns: ["isPaid"] } },
      })
    ),
    is: [{ name: "Attic", bookings: [{ isPaid: true }] }, { name: "Cellar", bookings: [] }],
  },
  {
    name: "a transaction with a duplicate key rolls back",
    run: withRooms(async (db) => {
      const code = await db.transaction(async (tx) => {
        await tx.insert(rooms).values({ name: "Hall" });
        await tx.insert(rooms).values({ name: "Attic" });
      }).catch((error) => error.code);
      return [code, await db.select().from(rooms).count()];
    }),
    is: ["unique", 2],
  },
  {
    name: "a query in SQL gives rows by name",
    run: withRooms((db) => db.query(orm.sql`SELECT name FROM rooms WHERE id = ${2}`)),
    is: [{ name: "Cellar" }],
  },
];
