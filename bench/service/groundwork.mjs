/** The API of `../service.ts` on our modules, imported from their main entries. */
import * as orm from "@groundwork/std/orm";
import { JsonSchema } from "@groundwork/std/parser/json";
import * as web from "@groundwork/std/web";
import process from "node:process";
import { COMMENT, DRAFT, FEED, HOST, ORIGIN, PORT, POST, SECRET } from "./contract.mjs";

const { add, eq, integer, table, text } = orm;

const users = table("users", {
  id: integer().primaryKey(),
  name: text().notNull(),
  password: text(),
});
const posts = table("posts", {
  id: integer().primaryKey(),
  authorId: integer("author_id").notNull(),
  title: text().notNull(),
  replies: integer().notNull(),
});
const comments = table("comments", {
  id: integer().primaryKey(),
  postId: integer("post_id").notNull(),
  body: text().notNull(),
});
const schema = new orm.Schema({ users, posts, comments }, {
  posts: {
    author: orm.one("users", { from: "authorId", to: "id", required: true }),
    comments: orm.many("comments", { from: "id", to: "postId" }),
  },
});
const db = orm.open(process.env.DATABASE_URL);

const showPost = web.validate({ responses: { 200: JsonSchema.strict(POST) } }, async (c) => {
  const id = Number(c.param("id"));
  return c.json(await db.select().from(posts).where(eq(posts.id, id)).first());
});

const showFeed = web.validate({ responses: { 200: JsonSchema.strict(FEED) } }, async (c) => {
  const query = { with: { author: true, comments: true }, orderBy: [posts.id], limit: 20 };
  return c.json(await schema.find(db, "posts", query));
});

function saveComment(draft) {
  return db.transaction(async (tx) => {
    const replies = add(posts.replies, 1);
    await tx.update(posts).set({ replies }).where(eq(posts.id, draft.postId)).run();
    return await tx.insert(comments).values(draft).returning().first();
  });
}

const addComment = web.validate(
  { json: JsonSchema.strict(DRAFT), responses: { 201: JsonSchema.strict(COMMENT) } },
  async (c, { json }) => c.json(await saveComment(json), 201),
);

const app = new web.App();
app.use(web.requestId(), web.logger(), web.cors({ origin: [ORIGIN] }), web.secureHeaders());
app.use(web.etag(), web.jwtAuth({ algorithm: "HS256", key: SECRET }));
app.get("/posts/:id", showPost).get("/feed", showFeed).post("/comments", addComment);
web.serve({ hostname: HOST, port: PORT }, app);
