/**
 * The everyday calls of the ORM's guides on PostgreSQL, beside hand-written SQL on `postgres`, both
 * with their default options. Times are CPU time. Needs Linux and PostgreSQL.
 *
 *     deno task script bench/orm/everyday_postgres.ts [WORD]
 */
import "../_optional_variables.ts";
import postgres from "npm:postgres@3.4.7";
import * as orm from "../../orm/mod.ts";
import { startPostgres } from "../servers/postgres/servers.ts";
import { type Contests, printContests, type Work } from "../_contests.ts";

const { boolean, eq, integer, json, many, numeric, one, real, table, text, timestamp, uuid } = orm;

const CLIENTS = 32;
const CALLS_PER_CLIENT = 8;

const users = table("users", { id: integer().primaryKey(), name: text().notNull() });
const posts = table("posts", {
  id: integer().primaryKey(),
  author: integer().notNull(),
  title: text().notNull(),
});
const titles = table("titles", {
  id: integer().primaryKey(),
  author: integer().notNull(),
  title: text().notNull(),
});
const notes = table("notes", { id: integer().primaryKey(), post: integer(), body: text() });
const mixedColumns = () => ({
  id: integer().notNull(),
  key: uuid().notNull(),
  label: text().notNull(),
  price: numeric({ precision: 10, scale: 2 }).notNull(),
  weight: real().notNull(),
  paid: boolean().notNull(),
  at: timestamp().notNull(),
  details: json().notNull(),
});
const sales = table("sales", mixedColumns());
const sink = table("sink", mixedColumns());
const stock = table("stock", { ...mixedColumns(), id: integer().primaryKey() });
const schema = new orm.Schema({ users, posts, notes }, {
  posts: {
    user: one("users", { from: "author", to: "id", required: true }),
    notes: many("notes", { from: "id", to: "post" }),
  },
});

await using server = await startPostgres();
const url = `postgres://postgres@127.0.0.1:${server.port}/postgres`;
await using db = orm.open(url);
await db.script(`
  CREATE TABLE users (id int PRIMARY KEY, name text NOT NULL);
  CREATE TABLE posts (id int PRIMARY KEY, author int NOT NULL, title text NOT NULL);
  CREATE TABLE notes (id int PRIMARY KEY, post int, body text);
  CREATE TABLE sales (id int, key uuid, label text, price numeric(10, 2), weight float8,
    paid boolean, at timestamptz(3), details jsonb);
  CREATE UNLOGGED TABLE sink (LIKE sales);
  CREATE UNLOGGED TABLE stock (LIKE sales, PRIMARY KEY (id));
  CREATE UNLOGGED TABLE titles (LIKE posts INCLUDING ALL);
  INSERT INTO users SELECT i, 'User ' || i FROM generate_series(1, 1000) i;
  INSERT INTO posts SELECT i, i, 'Post ' || i FROM generate_series(1, 1000) i;
  INSERT INTO notes SELECT i, (i + 2) / 3, 'Note ' || i FROM generate_series(1, 3000) i;
  INSERT INTO sales SELECT i, gen_random_uuid(), 'Sale number ' || i, i / 4.0, i / 7.0, i % 2 = 0,
    now() + i * interval '1.001 s', jsonb_build_object('n', i) FROM generate_series(1, 1000) i;
  CREATE INDEX ON notes (post); ANALYZE`);
const sql = postgres(url);
const SALES = await db.select().from(sales).limit(200).find();
const PEER_SALES = SALES.map((row) => ({ ...row, details: sql.json(row.details as never) }));
const POSTS = await db.select().from(posts).limit(500).find();

const SMALL: Contests = {
  "A row": [
    () => db.select().from(users).where(eq(users.id, 7)).find(),
    () => sql`SELECT id, name FROM users WHERE id = ${7}`,
  ],
  "A page": [
    () => db.select().from(posts).orderBy(posts.id).limit(20).find(),
    () => sql`SELECT id, author, title FROM posts ORDER BY id LIMIT 20`,
  ],
  "Relations": [
    () =>
      schema.find(db, "posts", {
        with: { user: true, notes: true },
        orderBy: [posts.id],
        limit: 20,
      }),
    () =>
      sql`SELECT posts.*, to_json(users) AS user,
          to_json(ARRAY(SELECT notes FROM notes WHERE post = posts.id)) AS notes
        FROM posts JOIN users ON users.id = author ORDER BY posts.id LIMIT 20`,
  ],
  "An insert": [
    () => db.insert(sink).values(SALES[0]!).returning({ id: sink.id }).find(),
    () => sql`INSERT INTO sink ${sql(PEER_SALES[0]!)} RETURNING id`,
  ],
  "A transaction": [
    () => db.transaction((tx) => tx.select().from(users).where(eq(users.id, 7)).find()),
    () => sql.begin((tx) => tx`SELECT id, name FROM users WHERE id = ${7}`),
  ],
};

const byClients = (work: Work) => () =>
  Promise.all(Array.from({ length: CLIENTS }, async () => {
    for (let call = 0; call < CALLS_PER_CLIENT; call++) await work();
  }));

await printContests("postgres", {
  ...SMALL,
  ...Object.fromEntries(
    Object.entries(SMALL).map(([title, [ours, theirs]]) => [
      `${title}, ${CALLS_PER_CLIENT} times by ${CLIENTS} clients`,
      [byClients(ours), byClients(theirs)],
    ]),
  ),
  "1,000 mixed rows": [() => db.select().from(sales).find(), () => sql`SELECT * FROM sales`],
  "3,000 narrow rows": [() => db.select().from(notes).find(), () => sql`SELECT * FROM notes`],
  "An upsert of 200 mixed rows": [
    async () =>
      void await db.insert(stock).values(SALES).onConflict({
        columns: [stock.id],
        set: { label: orm.excluded(stock.label), price: orm.excluded(stock.price) },
      }).run(),
    async () =>
      void await sql`INSERT INTO stock ${sql(PEER_SALES)}
        ON CONFLICT (id) DO UPDATE SET label = excluded.label, price = excluded.price`,
  ],
  "An upsert of 500 narrow rows": [
    async () =>
      void await db.insert(titles).values(POSTS)
        .onConflict({ columns: [titles.id], set: { title: orm.excluded(titles.title) } }).run(),
    async () =>
      void await sql`INSERT INTO titles ${sql(POSTS)}
        ON CONFLICT (id) DO UPDATE SET title = excluded.title`,
  ],
  "An upsert of 500 rows that sets a value": [
    async () =>
      void await db.insert(titles).values(POSTS)
        .onConflict({ columns: [titles.id], set: { author: 7 } }).run(),
    async () =>
      void await sql`INSERT INTO titles ${sql(POSTS)} ON CONFLICT (id) DO UPDATE SET author = ${7}`,
  ],
  "An insert of 200 mixed rows": [
    async () => void await db.insert(sink).values(SALES).run(),
    async () => void await sql`INSERT INTO sink ${sql(PEER_SALES)}`,
  ],
}, server.cpuSeconds);
await sql.end();
