/** The routes of a help desk for several tenants. They are the code of docs/libraries/orm_tenants.md. */
import { LruCache } from "@groundwork/std/cache";
import { type Database, eq } from "@groundwork/std/orm";
import { App, HttpError, jwtAuth } from "@groundwork/std/web";
import { db, tokens } from "./environment.ts";
import { openTickets, tickets } from "./models.ts";

const app = new App<{ tenant: string; db: Database }>()
  .use(jwtAuth<{ tenant?: string }>(tokens));

app.use((c, next) => {
  const { tenant } = c.get("jwt");
  if (!tenant) throw new HttpError(403, "The token names no tenant");
  c.set("tenant", tenant);
  c.set("db", db.actAs({ role: "tenant_user", settings: { "app.tenant": tenant } }));
  return next();
});

app.put("/tickets/:id", async (c) => {
  const ticket = { id: c.params.id, title: await c.req.text() };
  await c.get("db").insert(tickets).values(ticket).onConflict({}).run();
  return c.body(null, 204);
});
app.get("/tickets", async (c) => c.json(await c.get("db").select().from(openTickets).find()));

const titles = new LruCache<string, string>({ maxEntries: 10_000, ttlMs: 5_000 });

app.get("/tickets/:id", async (c) => {
  const { id } = c.params;
  const load = async () => {
    const ticket = await c.get("db").select().from(tickets).where(eq(tickets.id, id)).first();
    if (ticket === undefined) throw new HttpError(404);
    return ticket.title;
  };
  return c.text(await titles.getOrLoad(JSON.stringify([c.get("tenant"), id]), load));
});

export { app as desk };
