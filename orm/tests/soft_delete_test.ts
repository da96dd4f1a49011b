import { assertEquals, assertRejects } from "@std/assert";
import {
  type Database,
  DatabaseError,
  eq,
  excluded,
  integer,
  many,
  one,
  placeholder,
  Schema,
  type Session,
  sql,
  table,
  text,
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

const accounts = table("accounts", {
  email: text().unique(),
  name: text(),
  gone: timestamp(),
}, (t) => ({ softDelete: t.gone }));
const renaming = { columns: [accounts.email], set: { name: excluded(accounts.name) } };
const signUp = (db: Session, email: string) =>
  db.insert(accounts).values({ email, name: "new" }).onConflict(renaming);

/** Makes a live and a deleted account, with columns that the model lacks. */
async function seedAccounts(db: Database): Promise<void> {
  const isSqlite = db.dialect.name === "sqlite";
  await db.script(`CREATE TABLE accounts (
    id ${isSqlite ? "integer" : "serial"} PRIMARY KEY, EMAIL text UNIQUE, NAME text,
    gone ${isSqlite ? "text" : "timestamptz"}, "Plan" text NOT NULL DEFAULT 'free',
    loud text GENERATED ALWAYS AS (upper(name)) STORED);
    INSERT INTO accounts (email, "Plan") VALUES ('live', 'paid'), ('gone', 'paid')`);
  await db.delete(accounts).where(eq(accounts.email, "gone"));
}

databaseTest("an upsert resets a deleted row's columns that the model lacks", async (db) => {
  await seedAccounts(db);
  const read = (from: Session) =>
    from.query(sql`SELECT CAST(id AS text) AS id, "Plan", card FROM accounts ORDER BY id`);
  const prepared = db.insert(accounts).values({ email: placeholder("email") }).onConflict(renaming)
    .prepare();
  await signUp(db, "live");
  await db.script("ALTER TABLE accounts ADD card text");

  const ways = [
    () => signUp(db, "gone").run({ timeoutMs: 60_000 }).then(() => read(db)),
    () => prepared.run({ email: "gone" }).then(() => read(db)),
    () =>
      db.transaction(async (tx) => {
        await tx.select().from(accounts).withDeleted().find();
        const upsert = signUp(tx, "gone").run({ timeoutMs: 60_000 });
        return (await Promise.all([upsert, read(tx)]))[1];
      }),
  ];
  for (const revive of ways) {
    await db.script(`UPDATE accounts SET "Plan" = 'paid', card = '4242'`);
    await db.delete(accounts).where(eq(accounts.email, "gone"));
    await signUp(db, "live");
    assertEquals(await revive(), [
      { id: "1", Plan: "paid", card: "4242" },
      { id: "2", Plan: "free", card: null },
    ]);
  }
});

databaseTest("an upsert revives no row with a column that it may not reset", async (db) => {
  if (db.dialect.name === "sqlite") return;
  await seedAccounts(db);
  const role = `role_${crypto.randomUUID().slice(0, 8)}`;
  await db.script(`CREATE ROLE ${role}; GRANT ALL ON accounts_id_seq TO ${role};
    GRANT SELECT, INSERT, UPDATE (email, name, gone) ON accounts TO ${role}`);
  const narrow = db.actAs({ role });

  assertEquals([await signUp(narrow, "live"), await signUp(narrow, "third")], [1, 1]);
  const error = await assertRejects(() =>
    narrow.transaction(async (tx) => {
      const refusal = "grant SELECT and UPDATE on accounts.Plan";
      await assertRejects(() => signUp(tx, "gone").run(), DatabaseError, refusal);
      await tx.ping();
    }), DatabaseError);
  assertEquals(error.sqlState, "25P02");
});
