/** The API of `../whole_app.ts` on Hono, Drizzle, Zod and `pg`. */
import { serve } from "@hono/node-server";
import { zValidator } from "@hono/zod-validator";
import { drizzle } from "drizzle-orm/node-postgres";
import { jsonb, pgTable, serial, text } from "drizzle-orm/pg-core";
import { Hono } from "hono";
import process from "node:process";
import * as z from "zod";

const notes = pgTable("notes", {
  id: serial().primaryKey(),
  title: text().notNull(),
  tags: jsonb().notNull(),
  secret: text(),
});
const db = drizzle(process.env.DATABASE_URL);

const NewNote = z.object({ title: z.string().min(1), tags: z.array(z.string()) });
const Note = z.object({ id: z.int(), ...NewNote.shape });
const Notes = z.array(Note);

const app = new Hono()
  .get("/notes", async (c) => {
    return c.json(Notes.parse(await db.select().from(notes).orderBy(notes.id).limit(20)));
  })
  .post("/notes", zValidator("json", NewNote), async (c) => {
    const [note] = await db.insert(notes).values(c.req.valid("json")).returning();
    return c.json(Note.parse(note), 201);
  });

const onListen = ({ port }) => console.log(String(port));
if (globalThis.Deno) Deno.serve({ hostname: "127.0.0.1", port: 0, onListen }, app.fetch);
else serve({ hostname: "127.0.0.1", port: 0, fetch: app.fetch }, onListen);
