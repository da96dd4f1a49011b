/** The API of `../whole_app.ts` on our modules. */
import { integer, json, table, text } from "@groundwork/std/orm/models";
import { postgres } from "@groundwork/std/orm/postgres/database";
import { JsonSchema } from "@groundwork/std/parser/json";
import { App, serve, validate } from "@groundwork/std/web";
import process from "node:process";

const notes = table("notes", {
  id: integer().primaryKey(),
  title: text().notNull(),
  tags: json().notNull(),
  secret: text(),
});
const db = postgres(process.env.DATABASE_URL);

const fields = {
  title: { type: "string", minLength: 1 },
  tags: { type: "array", items: { type: "string" } },
};
const NewNote = JsonSchema.strict({
  type: "object",
  properties: fields,
  required: ["title", "tags"],
});
const Note = JsonSchema.strict({
  type: "object",
  properties: { id: { type: "integer" }, ...fields },
  required: ["id", "title", "tags"],
});
const Notes = JsonSchema.strict({ type: "array", items: Note });

const list = validate(
  { responses: { 200: Notes } },
  async (c) => c.json(await db.select().from(notes).orderBy(notes.id).limit(20).find()),
);
const add = validate(
  { json: NewNote, responses: { 201: Note } },
  async (c, { json }) => c.json(await db.insert(notes).values(json).returning().first(), 201),
);

const app = new App().get("/notes", list).post("/notes", add);
serve({ hostname: "127.0.0.1", port: 0, onListen: ({ port }) => console.log(String(port)) }, app);
