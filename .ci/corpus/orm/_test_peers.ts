// @ts-nocheck: the same programs run on the tables of two dialects
/** Connects Drizzle and Kysely to the peers' copy of the shared tables. */
import { relations } from "npm:drizzle-orm@0.44.5";
import { drizzle as drizzleOnPostgres } from "npm:drizzle-orm@0.44.5/node-postgres";
import * as postgresCore from "npm:drizzle-orm@0.44.5/pg-core";
import * as sqliteCore from "npm:drizzle-orm@0.44.5/sqlite-core";
import { drizzle as drizzleOnSqlite } from "npm:drizzle-orm@0.44.5/sqlite-proxy";
import { Kysely, PostgresDialect, SqliteDialect } from "npm:kysely@0.28.7";
import { ROWS } from "./_test_tables.ts";

function writeTables({ key, json, time }) {
  return `
    CREATE TABLE users (id ${key}, name text NOT NULL, email text UNIQUE, age integer,
      "bossId" integer, "isActive" boolean NOT NULL DEFAULT true);
    CREATE TABLE posts (id ${key}, "authorId" integer NOT NULL REFERENCES users ON DELETE CASCADE,
      title text NOT NULL, views integer NOT NULL DEFAULT 0);
    CREATE TABLE likes ("userId" integer, "postId" integer, PRIMARY KEY ("userId", "postId"));
    CREATE TABLE products (id ${key}, name text NOT NULL, url text, qty integer,
      price numeric(12, 2), meta ${json}, "addedAt" ${time});`;
}

function declareSchema({ integer, text, numeric }, { table, key, boolean, json, time }) {
  const users = table("users", {
    id: key().primaryKey(),
    name: text().notNull(),
    email: text().unique(),
    age: integer(),
    bossId: integer(),
    isActive: boolean().notNull().default(true),
  });
  const posts = table("posts", {
    id: key().primaryKey(),
    authorId: integer().notNull(),
    title: text().notNull(),
    views: integer().notNull().default(0),
  });
  const likes = table("likes", { userId: integer(), postId: integer() });
  const products = table("products", {
    id: key().primaryKey(),
    name: text().notNull(),
    url: text(),
    qty: integer(),
    price: numeric(),
    meta: json(),
    addedAt: time(),
  });

  const userRelations = relations(users, ({ one, many }) => ({
    posts: many(posts, { relationName: "author" }),
    likes: many(likes),
    boss: one(users, { fields: [users.bossId], references: [users.id] }),
  }));
  const postRelations = relations(posts, ({ one }) => ({
    author: one(users, {
      fields: [posts.authorId],
      references: [users.id],
      relationName: "author",
    }),
    authorId: one(users, { fields: [posts.authorId], references: [users.id], relationName: "key" }),
  }));
  const likeRelations = relations(likes, ({ one }) => ({
    user: one(users, { fields: [likes.userId], references: [users.id] }),
    post: one(posts, { fields: [likes.postId], references: [posts.id] }),
  }));
  return { users, posts, likes, products, userRelations, postRelations, likeRelations };
}

async function insertRows(db, schema) {
  for (const [name, rows] of Object.entries(ROWS)) await db.insert(schema[name]).values(rows);
}

/** Fills an empty database of `node:sqlite`, and returns the argument of each peer's programs. */
export async function connectToSqlite(database) {
  const { sqliteTable: table, integer, text } = sqliteCore;
  const schema = declareSchema(sqliteCore, {
    table,
    key: integer,
    boolean: () => integer({ mode: "boolean" }),
    json: () => text({ mode: "json" }),
    time: () => integer({ mode: "timestamp" }),
  });
  const db = drizzleOnSqlite((text, parameters, method) => {
    const statement = database.prepare(text);
    statement.setReturnArrays(true);
    const rows = statement.all(...parameters);
    return Promise.resolve({ rows: method === "get" ? rows[0] : rows });
  }, { schema });
  database.exec(writeTables({ key: "integer PRIMARY KEY", json: "text", time: "integer" }));
  await insertRows(db, schema);

  // Kysely expects the statements of better-sqlite3.
  function prepare(text) {
    const statement = database.prepare(text);
    return {
      reader: statement.columns().length > 0,
      all: (parameters) => statement.all(...parameters),
      run: (parameters) => statement.run(...parameters),
      iterate: (parameters) => statement.iterate(...parameters),
    };
  }
  return {
    Drizzle: { db, core: sqliteCore, table, ...schema },
    Kysely: new Kysely({ dialect: new SqliteDialect({ database: { prepare } }) }),
  };
}

/** Fills the empty database of a pool of `pg`, and returns the argument of each peer's programs. */
export async function connectToPostgres(pool) {
  const { pgTable: table, serial: key, boolean, jsonb: json, timestamp } = postgresCore;
  const time = () => timestamp({ withTimezone: true });
  const schema = declareSchema(postgresCore, { table, key, boolean, json, time });
  const db = drizzleOnPostgres(pool, { schema });
  await pool.query(writeTables({ key: "serial PRIMARY KEY", json: "jsonb", time: "timestamptz" }));
  await insertRows(db, schema);

  return {
    Drizzle: { db, core: postgresCore, table, ...schema },
    Kysely: new Kysely({ dialect: new PostgresDialect({ pool }) }),
  };
}
