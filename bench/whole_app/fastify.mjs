/** The API of `../whole_app.ts` on Fastify and `postgres`. */
import Fastify from "fastify";
import process from "node:process";
import postgres from "postgres";

const sql = postgres(process.env.DATABASE_URL);

const fields = {
  title: { type: "string", minLength: 1 },
  tags: { type: "array", items: { type: "string" } },
};
const NewNote = { type: "object", properties: fields, required: ["title", "tags"] };
const Note = {
  type: "object",
  properties: { id: { type: "integer" }, ...fields },
  required: ["id", "title", "tags"],
};

const app = Fastify();
app.get(
  "/notes",
  { schema: { response: { 200: { type: "array", items: Note } } } },
  () => sql`SELECT * FROM notes ORDER BY id LIMIT 20`,
);
app.post(
  "/notes",
  { schema: { body: NewNote, response: { 201: Note } } },
  async (request, reply) => {
    const { title, tags } = request.body;
    const [note] = await sql`
    INSERT INTO notes (title, tags) VALUES (${title}, ${sql.json(tags)}) RETURNING *`;
    return reply.code(201).send(note);
  },
);

await app.listen({ host: "127.0.0.1", port: 0 });
console.log(String(app.server.address().port));
