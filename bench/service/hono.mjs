/** The API of `../service.ts` on Hono, Drizzle and Zod, with prepared reads. */
import { zValidator } from "@hono/zod-validator";
import { eq, relations, sql } from "drizzle-orm";
import { drizzle } from "drizzle-orm/node-postgres";
import { integer, pgTable, serial, text } from "drizzle-orm/pg-core";
import { Hono } from "hono";
import { cors } from "hono/cors";
import { etag } from "hono/etag";
import { jwt } from "hono/jwt";
import { logger } from "hono/logger";
import { requestId } from "hono/request-id";
import { secureHeaders } from "hono/secure-headers";
import process from "node:process";
import * as z from "zod";
import { HOST, ORIGIN, PORT, SECRET } from "./contract.mjs";

const users = pgTable("users", {
  id: serial().primaryKey(),
  name: text().notNull(),
  password: text(),
});
const posts = pgTable("posts", {
  id: serial().primaryKey(),
  authorId: integer("author_id").notNull(),
  title: text().notNull(),
  replies: integer().notNull(),
});
const comments = pgTable("comments", {
  id: serial().primaryKey(),
  postId: integer("post_id").notNull(),
  body: text().notNull(),
});
const schema = {
  users,
  posts,
  comments,
  postRelations: relations(posts, (to) => ({
    author: to.one(users, { fields: [posts.authorId], references: [users.id] }),
    comments: to.many(comments),
  })),
  commentRelations: relations(comments, (to) => ({
    post: to.one(posts, { fields: [comments.postId], references: [posts.id] }),
  })),
};
const db = drizzle(process.env.DATABASE_URL, { schema });

const postById = db.select().from(posts).where(eq(posts.id, sql.placeholder("id"))).prepare("post");
const feed = db.query.posts
  .findMany({ with: { author: true, comments: true }, orderBy: posts.id, limit: 20 })
  .prepare("feed");

function saveComment(draft) {
  return db.transaction(async (tx) => {
    const replies = sql`${posts.replies} + 1`;
    await tx.update(posts).set({ replies }).where(eq(posts.id, draft.postId));
    const [comment] = await tx.insert(comments).values(draft).returning();
    return comment;
  });
}

const Post = z.object({ id: z.int(), title: z.string() });
const Author = z.object({ id: z.int(), name: z.string() });
const Comment = z.object({ id: z.int(), body: z.string() });
const Draft = z.object({ postId: z.int(), body: z.string().min(1) });
const Feed = Post.extend({ author: Author, comments: Comment.array() }).array();

const app = new Hono();
app.use(requestId(), logger(), cors({ origin: [ORIGIN] }), secureHeaders());
app.use(etag(), jwt({ alg: "HS256", secret: SECRET }));
app.get("/posts/:id", async (c) => {
  const [post] = await postById.execute({ id: Number(c.req.param("id")) });
  return c.json(Post.parse(post));
});
app.get("/feed", async (c) => c.json(Feed.parse(await feed.execute())));
app.post("/comments", zValidator("json", Draft), async (c) => {
  return c.json(Comment.parse(await saveComment(c.req.valid("json"))), 201);
});

const address = { hostname: HOST, port: PORT };
if ("Deno" in globalThis) Deno.serve({ ...address, onListen() {} }, app.fetch);
else (await import("@hono/node-server")).serve({ ...address, fetch: app.fetch });
