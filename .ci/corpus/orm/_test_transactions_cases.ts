// @ts-nocheck: the same programs run on the tables of two dialects
/** Transactions, savepoints, locks and races. */
import * as drizzle from "npm:drizzle-orm@0.44.5";
import * as kysely from "npm:kysely@0.28.7";
import { eq, sql } from "../../../orm/mod.ts";
import { onDatabases } from "./_test_databases.ts";
import { posts, users } from "./_test_tables.ts";

export { setUp } from "./_test_databases.ts";
export { skipReason } from "./_test_postgres.ts";

/** Runs transactions at once, and counts them when all have committed. Each waits for the others in `meet()`. */
async function race(db, size, run) {
  const { promise, resolve } = Promise.withResolvers();
  let arrived = 0;
  function meet() {
    arrived++;
    if (arrived === size) resolve();
    return promise;
  }

  const outcomes = await Promise.allSettled(
    Array.from({ length: size }, (_, index) => db.transaction((tx) => run(tx, meet, index))),
  );
  const failure = outcomes.find(({ status }) => status === "rejected");
  if (failure !== undefined) throw failure.reason;
  return outcomes.length;
}

const CONFLICT = /another transaction has changed it/;

export const cases = onDatabases([
  {
    task: "Commit a transaction and return a value",
    peer: "Drizzle",
    async theirs({ db, users }) {
      const added = await db.transaction((tx) =>
        tx.insert(users).values({ name: "Tony" }).returning({ name: users.name })
      );
      return [added, await db.$count(users)];
    },
    async ours(db) {
      const added = await db.transaction((tx) =>
        tx.insert(users).values({ name: "Tony" }).returning({ name: users.name }).find()
      );
      return [added, await db.select().from(users).count()];
    },
    result: [["Tony"], 4],
  },
  {
    task: "Roll back by throwing",
    peer: "Drizzle",
    async theirs({ db, posts }) {
      const message = await db.transaction(async (tx) => {
        await tx.delete(posts);
        throw new Error("Undo");
      }).catch((error) => error.message);
      return [message, await db.$count(posts)];
    },
    async ours(db) {
      const message = await db.transaction(async (tx) => {
        await tx.delete(posts).all().run();
        throw new Error("Undo");
      }).catch((error) => error.message);
      return [message, await db.select().from(posts).count()];
    },
    result: ["Undo", 3],
  },
  {
    task: "Go on after a nested transaction fails",
    peer: "Drizzle",
    theirs: ({ db, users }) =>
      db.transaction(async (tx) => {
        await tx.insert(users).values({ name: "Tony" });
        await tx.transaction((inner) => inner.insert(users).values({ id: 1, name: "Twin" })).catch(
          () => {},
        );
        return await tx.$count(users);
      }),
    ours: (db) =>
      db.transaction(async (tx) => {
        await tx.insert(users).values({ name: "Tony" }).run();
        await tx.transaction((inner) => inner.insert(users).values({ id: 1, name: "Twin" }).run())
          .catch(() => {});
        return await tx.select().from(users).count();
      }),
    result: 4,
  },
  {
    task: "Choose an isolation level",
    peer: "Kysely",
    only: "PostgreSQL",
    theirs: (db) =>
      db.transaction().setIsolationLevel("serializable").execute(async (tx) =>
        (await kysely.sql`show transaction_isolation`.execute(tx)).rows
      ),
    ours: (db) =>
      db.transaction((tx) => tx.query(sql`show transaction_isolation`), {
        isolation: "serializable",
      }),
    result: ["serializable"],
  },
  {
    task: "Begin and commit a transaction by hand",
    peer: "Kysely",
    async theirs(db) {
      const tx = await db.startTransaction().execute();
      await tx.deleteFrom("posts").execute();
      await tx.commit().execute();
      return await db.selectFrom("posts").selectAll().execute();
    },
    result: [],
    difference: {
      kind: "missing",
      reason: "A transaction is always a function, which commits when it returns.",
    },
  },
  {
    task: "Read through the database's handle during a transaction",
    peer: "Drizzle",
    only: "PostgreSQL",
    theirs: ({ db, users }) => db.transaction(async () => await db.$count(users)),
    ours: (db) => db.transaction(() => db.select().from(users).count()),
    result: 3,
    difference: {
      kind: "protective",
      reason:
        "It is refused, since it needs a second connection: ten such transactions at once would deadlock the pool. It would also run without a tenant's role that `SET LOCAL` gave the transaction. Use `tx`, or `outsideTransaction()`.",
      error: /outsideTransaction/,
    },
  },
  {
    task: "Lock a row and write a value that depends on it",
    peer: "Drizzle",
    only: "PostgreSQL",
    async theirs({ db, posts }) {
      await race(db, 3, async (tx, meet) => {
        await meet();
        const [post] = await tx.select().from(posts).where(drizzle.eq(posts.id, 1)).for("update");
        await tx.update(posts).set({ views: post.views + 1 }).where(drizzle.eq(posts.id, 1));
      });
      return await db.select({ views: posts.views }).from(posts).where(drizzle.eq(posts.id, 1));
    },
    async ours(db) {
      await race(db, 3, async (tx, meet) => {
        await meet();
        const post = await tx.select().from(posts).where(eq(posts.id, 1)).forUpdate().first();
        await tx.update(posts).set({ views: post.views + 1 }).where(eq(posts.id, 1)).run();
      });
      return await db.select({ views: posts.views }).from(posts).where(eq(posts.id, 1)).find();
    },
    result: [13],
  },
  {
    task: "Read a row and overwrite a column in concurrent transactions",
    peer: "Drizzle",
    only: "PostgreSQL",
    theirs: ({ db, posts }) =>
      race(db, 8, async (tx, meet, index) => {
        await tx.select().from(posts).where(drizzle.eq(posts.id, 1));
        await meet();
        await tx.update(posts).set({ title: `Draft ${index}` }).where(drizzle.eq(posts.id, 1));
      }),
    ours: (db) =>
      race(db, 8, async (tx, meet, index) => {
        await tx.select().from(posts).where(eq(posts.id, 1)).firstOrThrow();
        await meet();
        await tx.update(posts).set({ title: `Draft ${index}` }).where(eq(posts.id, 1)).run();
      }),
    result: 8,
    difference: {
      kind: "protective",
      reason:
        'All but the first fail with `serialization`, since each would erase a committed value that it never saw. If the last write should win, leave the column out of the read, or pass `isolation: "read committed"`.',
      error: CONFLICT,
    },
  },
  {
    task: "Read a row and set the same value in concurrent transactions",
    peer: "Drizzle",
    only: "PostgreSQL",
    theirs: ({ db, posts }) =>
      race(db, 2, async (tx, meet) => {
        await tx.select().from(posts).where(drizzle.eq(posts.id, 1));
        await meet();
        await tx.update(posts).set({ title: "Paid" }).where(drizzle.eq(posts.id, 1));
      }),
    ours: (db) =>
      race(db, 2, async (tx, meet) => {
        await tx.select().from(posts).where(eq(posts.id, 1)).firstOrThrow();
        await meet();
        await tx.update(posts).set({ title: "Paid" }).where(eq(posts.id, 1)).run();
      }),
    result: 2,
    difference: {
      kind: "protective",
      reason:
        "The second fails with `serialization`, since both may have acted on the old value, as by redeeming one voucher twice. Read with `forUpdate()`, or pass `retries`.",
      error: CONFLICT,
    },
  },
  {
    task: "Read a row again under an advisory lock, and then write it",
    peer: "Drizzle",
    only: "PostgreSQL",
    async theirs({ db, posts }) {
      await race(db, 3, async (tx, meet) => {
        const read = () => tx.select().from(posts).where(drizzle.eq(posts.id, 1));
        await read();
        await meet();
        await tx.execute(drizzle.sql`select pg_advisory_xact_lock(1)`);
        const [post] = await read();
        await tx.update(posts).set({ views: post.views + 1 }).where(drizzle.eq(posts.id, 1));
      });
      return await db.select({ views: posts.views }).from(posts).where(drizzle.eq(posts.id, 1));
    },
    async ours(db) {
      await race(db, 3, async (tx, meet) => {
        const read = () => tx.select().from(posts).where(eq(posts.id, 1)).firstOrThrow();
        await read();
        await meet();
        await tx.query(sql`select pg_advisory_xact_lock(1)`);
        const post = await read();
        await tx.update(posts).set({ views: post.views + 1 }).where(eq(posts.id, 1)).run();
      });
      return await db.select({ views: posts.views }).from(posts).where(eq(posts.id, 1)).find();
    },
    result: [13],
  },
]);
