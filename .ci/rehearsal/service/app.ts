/**
 * A service for private notes and tenants' tickets, set up to run as several replicas behind nginx,
 * on PgBouncer, PostgreSQL and Redis. docs/guides/production.md explains its settings.
 *
 * It runs on Deno and on Node.js 24, in a folder that has `migrations/`. It needs the variables
 * `PORT`, `DATABASE_URL`, `REDIS_URL` and `JWT_SECRET`.
 *
 * @module
 */
import { LruCache, TieredCache } from "@groundwork/std/cache";
import { RedisClient } from "@groundwork/std/cache/redis_client";
import { and, DatabaseError, eq } from "@groundwork/std/orm";
import { migrateUp, readMigrations } from "@groundwork/std/orm/migrations";
import { App, drainOnUnhandled, HttpError, JwtError, serve, verifyJwt } from "@groundwork/std/web";
import { AsyncLocalStorage } from "node:async_hooks";
import { desk } from "./desk.ts";
import { db, tokens, variable } from "./environment.ts";
import { events, notes } from "./models.ts";

/** The failures after which a client should send its request again. */
const TEMPORARY = ["connection", "unknown_outcome", "aborted", "busy"];

await migrateUp(db, await readMigrations("migrations"), { allowNewer: true });

const redis = await RedisClient.connect(variable("REDIS_URL"));
const bodies = new TieredCache(
  new LruCache<string, string>({ maxEntries: 1_000, ttlMs: 5_000 }),
  redis,
  {
    timeoutMs: 200,
    loadOnError(error): boolean {
      console.warn(`Loading without Redis: ${error}`);
      return true;
    },
  },
);

const currentUser = new AsyncLocalStorage<string | undefined>();

function requireUser(): string {
  const user = currentUser.getStore();
  if (user === undefined) throw new HttpError(401);
  return user;
}

const app = new App();
app.use(async (c, next) => {
  const token = c.req.header("authorization")?.replace("Bearer ", "");
  if (token === undefined) return await next();

  const { sub } = await verifyJwt(token, tokens);
  return await currentUser.run(sub, next);
});

app.get("/health", (c) => c.text("OK"));
app.route("/desk", desk);

// The client chooses the id, so it can repeat a request whose outcome it does not know.
app.put("/notes/:id", async (c) => {
  const note = { owner: requireUser(), id: c.params.id, body: await c.req.text() };
  await db.transaction(async (tx) => {
    await tx.insert(notes).values(note).onConflict({}).run();
    const stored = await tx.select().from(notes).where(
      and(eq(notes.owner, note.owner), eq(notes.id, note.id)),
    ).first();
    if (stored?.body !== note.body) throw new HttpError(409, "A note cannot be changed");
  }, { signal: c.signal });

  c.waitUntil(db.insert(events).values({ owner: note.owner, note: note.id }).onConflict({}).run());
  return c.body(null, 204);
});

app.get("/notes/:id", async (c) => {
  const owner = requireUser();
  const { id } = c.params;

  // Several requests may share a load, so it does not take this one's signal.
  const load = async (): Promise<string> => {
    const note = await db.select().from(notes).where(and(eq(notes.owner, owner), eq(notes.id, id)))
      .first();
    if (note === undefined) throw new HttpError(404);
    return note.body;
  };
  return c.text(await bodies.getOrLoad(JSON.stringify([owner, id]), load, { ttlMs: 60_000 }));
});

app.onError((error, c) => {
  if (error instanceof JwtError) return c.text("Unauthorized", 401);
  if (!(error instanceof DatabaseError) || !TEMPORARY.includes(error.code)) throw error;

  console.warn(`The database is unavailable: ${error}`);
  c.header("retry-after", "1");
  return c.text("Try again", 503);
});

const server = serve({
  port: Number(variable("PORT")),
  trustedProxies: ["loopback"],
  signals: true,
  shutdownTimeoutMs: 20_000,
}, app);
drainOnUnhandled(server);

await server.finished;
await Promise.all([db.close(), redis.close()]);
