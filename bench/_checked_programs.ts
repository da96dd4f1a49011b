/** The applications whose types `type_check.ts` checks, each on our modules and on the peers. */
import { ROOT } from "../.ci/_project.ts";

/** The text of each file by its name. The main one is `app.ts`. */
export type Program = Record<string, string>;

const TABLES = 30;
/** Each has five routes. */
const RESOURCES = 20;

export const PEER_IMPORTS = {
  "@hono/zod-validator": "npm:@hono/zod-validator@0.9.4",
  "drizzle-orm": "npm:drizzle-orm@0.44.5",
  "hono": "npm:hono@4.13.19",
  "zod": "npm:zod@4.6.7",
};

function repeat(count: number, write: (index: number) => string): string {
  return Array.from({ length: count }, (_, index) => write(index)).join("");
}

const mounts = repeat(RESOURCES, (n) => `\n  .route("/t${n}", routes${n})`);

const readme = Deno.readTextFileSync(`${ROOT}/README.md`);
const OUR_EXAMPLE: Program = { "app.ts": /^\/\/ app\.ts\n[^]*?(?=^```)/m.exec(readme)![0] };

/** The peers have no job queue, so the job is a row of a table. */
const PEER_EXAMPLE: Program = {
  "app.ts": `
import { zValidator } from "@hono/zod-validator";
import { integer, sqliteTable, text } from "drizzle-orm/sqlite-core";
import { drizzle, type SqliteRemoteDatabase } from "drizzle-orm/sqlite-proxy";
import { Hono } from "hono";
import { z } from "zod";

export const guests = sqliteTable("guests", { name: text().notNull() });
export const jobs = sqliteTable("jobs", { id: integer().primaryKey(), input: text().notNull() });
const Guest = z.object({ name: z.string().min(1) });

export function createApp(db: SqliteRemoteDatabase) {
  return new Hono()
    .get("/", (c) => c.html("<form></form>"))
    .post("/", zValidator("form", Guest), async (c) => {
      const form = c.req.valid("form");
      await db.transaction(async (tx) => {
        await tx.insert(guests).values(form);
        await tx.insert(jobs).values({ input: JSON.stringify(form) });
      });
      return c.redirect("/", 303);
    });
}

if (import.meta.main) Deno.serve(createApp(drizzle(() => Promise.resolve({ rows: [] }))).fetch);
`,
};

const ourTable = (n: number) => `
export const t${n} = table("t${n}", {
  id: integer().primaryKey(),
  parentId: integer().notNull(),
  name: text().notNull(),
  note${n}: text(),
  price: real().notNull().default(0),
  count${n}: integer().notNull(),
  isActive: boolean().notNull(),
  seenAt: timestamp(),
});
`;

const peerTable = (n: number) => `
export const t${n} = sqliteTable("t${n}", {
  id: integer().primaryKey(),
  parentId: integer().notNull(),
  name: text().notNull(),
  note${n}: text(),
  price: real().notNull().default(0),
  count${n}: integer().notNull(),
  isActive: integer({ mode: "boolean" }).notNull(),
  seenAt: integer({ mode: "timestamp" }),
});
`;

function ourRoutes(n: number): string {
  const [own, parent] = [`tables.t${n}`, `tables.t${n + TABLES - RESOURCES}`];
  const byId = `eq(${own}.id, Number(c.param("id")))`;
  return `
const New${n} = insertSchema(${own});
const Change${n} = updateSchema(${own});
const routes${n} = new App()
  .get("/", async (c) => c.json(await db.select().from(${own}).limit(20).find()))
  .get("/:id", async (c) => {
    const rows = await db.select({ name: ${own}.name, parent: ${parent}.name }).from(${own})
      .leftJoin(${parent}, eq(${parent}.id, ${own}.parentId)).where(${byId}).find();
    return rows[0] ? c.json(rows[0]) : c.json({ error: "Not found" }, 404);
  })
  .post("/", validate({ json: New${n} }, async (c, { json }) => {
    await db.insert(${own}).values(json).run();
    return c.json({ name: json.name }, 201);
  }))
  .patch("/:id", validate({ json: Change${n} }, async (c, { json }) => {
    await db.update(${own}).set(json).where(${byId}).run();
    return c.json({ isChanged: true });
  }))
  .delete("/:id", async (c) => {
    await db.delete(${own}).where(${byId}).run();
    return c.json({ isDeleted: true });
  });
`;
}

function peerRoutes(n: number): string {
  const [own, parent] = [`tables.t${n}`, `tables.t${n + TABLES - RESOURCES}`];
  const byId = `eq(${own}.id, Number(c.req.param("id")))`;
  return `
const New${n} = z.object({
  parentId: z.int(),
  name: z.string(),
  note${n}: z.string().nullish(),
  price: z.number().optional(),
  count${n}: z.int(),
  isActive: z.boolean(),
  seenAt: z.coerce.date().nullish(),
});
const Change${n} = New${n}.partial();
const routes${n} = new Hono()
  .get("/", async (c) => c.json(await db.select().from(${own}).limit(20)))
  .get("/:id", async (c) => {
    const rows = await db.select({ name: ${own}.name, parent: ${parent}.name }).from(${own})
      .leftJoin(${parent}, eq(${parent}.id, ${own}.parentId)).where(${byId});
    return rows[0] ? c.json(rows[0]) : c.json({ error: "Not found" }, 404);
  })
  .post("/", zValidator("json", New${n}), async (c) => {
    const json = c.req.valid("json");
    await db.insert(${own}).values(json);
    return c.json({ name: json.name }, 201);
  })
  .patch("/:id", zValidator("json", Change${n}), async (c) => {
    await db.update(${own}).set(c.req.valid("json")).where(${byId});
    return c.json({ isChanged: true });
  })
  .delete("/:id", async (c) => {
    await db.delete(${own}).where(${byId});
    return c.json({ isDeleted: true });
  });
`;
}

const OUR_LARGE: Program = {
  "tables.ts": `
import { boolean, integer, real, table, text, timestamp } from "@groundwork/std/orm";
${repeat(TABLES, ourTable)}`,
  "app.ts": `
import { eq, insertSchema, open, updateSchema } from "@groundwork/std/orm";
import { App, validate } from "@groundwork/std/web";
import * as tables from "./tables.ts";

const db = open("sqlite::memory:");
${repeat(RESOURCES, ourRoutes)}
export const app = new App()${mounts};
`,
};

const PEER_LARGE: Program = {
  "tables.ts": `
import { integer, real, sqliteTable, text } from "drizzle-orm/sqlite-core";
${repeat(TABLES, peerTable)}`,
  "app.ts": `
import { zValidator } from "@hono/zod-validator";
import { eq } from "drizzle-orm";
import { drizzle } from "drizzle-orm/sqlite-proxy";
import { Hono } from "hono";
import { z } from "zod";
import * as tables from "./tables.ts";

const db = drizzle(() => Promise.resolve({ rows: [] }));
${repeat(RESOURCES, peerRoutes)}
export const app = new Hono()${mounts};
`,
};

export const PROGRAMS: Record<string, { ours: Program; peers: Program }> = {
  "the README's example": { ours: OUR_EXAMPLE, peers: PEER_EXAMPLE },
  [`${TABLES} tables, ${RESOURCES * 5} routes`]: { ours: OUR_LARGE, peers: PEER_LARGE },
};
