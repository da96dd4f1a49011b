/** The API of `../service.ts` on Fastify, with prepared SQL that reads only what is sent. */
import cors from "@fastify/cors";
import etag from "@fastify/etag";
import helmet from "@fastify/helmet";
import jwt from "@fastify/jwt";
import Fastify from "fastify";
import process from "node:process";
import postgres from "postgres";
import { COMMENT, DRAFT, FEED, HOST, ORIGIN, PORT, POST, SECRET } from "./contract.mjs";
import { ID_OPTIONS, logOptions, logResponse, requireToken, sendId } from "./fastify_hooks.mjs";

const sql = postgres(process.env.DATABASE_URL);

async function showPost(request) {
  const [post] = await sql`SELECT id, title FROM posts WHERE id = ${Number(request.params.id)}`;
  return post;
}

function showFeed() {
  return sql`
    SELECT posts.id, title, json_build_object('id', users.id, 'name', name) AS author,
      to_json(ARRAY(
        SELECT json_build_object('id', id, 'body', body) FROM comments WHERE post_id = posts.id
      )) AS comments
    FROM posts JOIN users ON users.id = author_id
    ORDER BY posts.id LIMIT 20`;
}

async function addComment(request, reply) {
  const { postId, body } = request.body;
  // The driver pipelines the queries of an array.
  const [, [comment]] = await sql.begin((tx) => [
    tx`UPDATE posts SET replies = replies + 1 WHERE id = ${postId}`,
    tx`INSERT INTO comments (post_id, body) VALUES (${postId}, ${body}) RETURNING id, body`,
  ]);
  reply.code(201);
  return comment;
}

const app = Fastify({ ...ID_OPTIONS, ...logOptions() });
app.register(cors, { origin: [ORIGIN] });
// The other two send no such policy.
app.register(helmet, { contentSecurityPolicy: false });
app.register(etag);
await app.register(jwt, { secret: SECRET });
app.addHook("onRequest", sendId).addHook("onRequest", requireToken);
app.addHook("onResponse", logResponse);

app.get("/posts/:id", { schema: { response: { 200: POST } } }, showPost);
app.get("/feed", { schema: { response: { 200: FEED } } }, showFeed);
app.post("/comments", { schema: { body: DRAFT, response: { 201: COMMENT } } }, addComment);
await app.listen({ host: HOST, port: PORT });
