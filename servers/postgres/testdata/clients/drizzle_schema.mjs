import { createRequire } from "node:module";
import process from "node:process";

const load = createRequire(`${process.cwd()}/`);
const { sql } = load("drizzle-orm");
const p = load("drizzle-orm/pg-core");

export const role = p.pgEnum("role", ["reader", "editor"]);

export const users = p.pgTable("users", {
  id: p.serial().primaryKey(),
  token: p.uuid().defaultRandom(),
  email: p.varchar({ length: 80 }).notNull().unique(),
  role: role().default("reader"),
  profile: p.jsonb().default({}),
  tags: p.text().array(),
  joined: p.timestamp({ withTimezone: true }).defaultNow(),
  ...process.env.REVISED && { visits: p.integer().notNull().default(0) },
});

export const posts = p.pgTable("posts", {
  id: p.integer().primaryKey().generatedAlwaysAsIdentity(),
  author: p.integer().references(() => users.id, { onDelete: "cascade" }),
  likes: p.integer().default(0),
}, (table) => [
  p.index("by_author").on(table.author, table.likes.desc()),
  p.check("positive", sql`${table.likes} >= 0`),
]);
