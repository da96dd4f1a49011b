// @ts-nocheck: the same programs run on the tables of two dialects
/** The tables that the cases share, as our models, and their rows. */
import { boolean, integer, json, numeric, table, text, timestamp } from "../../../orm/mod.ts";

export const users = table("users", {
  id: integer().primaryKey(),
  name: text().notNull(),
  email: text().unique(),
  age: integer(),
  bossId: integer(),
  isActive: boolean().notNull().default(true),
});
export const posts = table("posts", {
  id: integer().primaryKey(),
  authorId: integer().notNull().references(() => users.id, { onDelete: "cascade" }),
  title: text().notNull(),
  views: integer().notNull().default(0),
});
export const likes = table(
  "likes",
  { userId: integer().notNull(), postId: integer().notNull() },
  (t) => ({ primaryKey: [t.userId, t.postId] }),
);
export const products = table("products", {
  id: integer().primaryKey(),
  name: text().notNull(),
  url: text(),
  qty: integer(),
  price: numeric(12, 2),
  meta: json(),
  addedAt: timestamp(),
});

export const ROWS = {
  users: [
    { name: "Ada", email: "ada@a.example", age: 36, bossId: null, isActive: true },
    { name: "Alan", email: "alan@b.example", age: 41, bossId: 1, isActive: true },
    { name: "Grace", email: null, age: null, bossId: 2, isActive: false },
  ],
  posts: [
    { authorId: 1, title: "Engines", views: 10 },
    { authorId: 1, title: "Notes", views: 30 },
    { authorId: 2, title: "Machines", views: 5 },
  ],
  likes: [{ userId: 2, postId: 1 }, { userId: 3, postId: 1 }, { userId: 3, postId: 3 }],
  products: [
    {
      name: "Tea",
      url: "https://tea.example",
      qty: 5,
      price: "17.25",
      meta: { size: 1, color: "green" },
      addedAt: new Date("2024-01-15T10:00Z"),
    },
    {
      name: "Cake",
      url: "MAILTO:cake@a.example",
      qty: 10,
      price: "19.99",
      meta: { size: 3, color: "brown" },
      addedAt: new Date("2025-03-01T10:00Z"),
    },
  ],
};
