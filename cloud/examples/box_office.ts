/**
 * A box office across the modules: `POST /seats/12` books a seat under an etcd lock, asks an RPC
 * service for its price, stores the booking in PostgreSQL, and counts it in Redis, all in one trace.
 * Run as a program, it books a seat twice and prints the logs and traces. See docs/guides/example.md.
 *
 * Usage: `deno task script cloud/examples/box_office.ts`
 *
 * @module
 */
import { RedisServer } from "../../servers/redis/mod.ts";
import { RedisClient } from "../../cache/redis_client/mod.ts";
import { Engine, EngineServer } from "../../servers/postgres/mod.ts";
import { DatabaseError, integer, open, table } from "../../orm/mod.ts";
import { EtcdClient } from "../../servers/etcd/client.ts";
import { EtcdServer } from "../../servers/etcd/server.ts";
import { RpcClient, RpcError, RpcServer } from "../../rpc/mod.ts";
import {
  App,
  consoleLog,
  type FinishedSpan,
  HttpError,
  type Log,
  logger,
  requestId,
  serve,
  trace,
  Tracer,
} from "../../web/mod.ts";

const SEATS = 100;
const FRONT_SEATS = 20;
const bookings = table("bookings", { seat: integer().primaryKey(), cents: integer().notNull() });

class Pricing {
  quote(seat: number): number {
    if (seat > SEATS) throw new RpcError("not_found", `There is no price for seat ${seat}`);
    return seat <= FRONT_SEATS ? 4_500 : 2_500;
  }
}

/** Starts the servers that the application uses. In production they run elsewhere. */
async function startServers(resources: AsyncDisposableStack, tracer: Tracer) {
  const engine = resources.use(await Engine.open());
  const services = { Pricing: new Pricing() };
  return {
    postgres: resources.use(await EngineServer.start({ engine })).url,
    redis: resources.use(await RedisServer.start({ port: 0 })).url,
    etcd: resources.use(await EtcdServer.start({ port: 0, tracer })).url,
    pricing: resources.use(await RpcServer.start({ port: 0, services, tracer })).url,
  };
}

/** Starts the box office and its servers on free ports. Disposing of the result stops them. */
export async function startBoxOffice(
  tracer: Tracer,
  log: Log,
): Promise<AsyncDisposable & { url: string }> {
  await using resources = new AsyncDisposableStack();
  const urls = await startServers(resources, tracer);
  const db = resources.use(open(urls.postgres));
  const redis = resources.use(await RedisClient.connect(urls.redis));
  const etcd = resources.use(await EtcdClient.connect(urls.etcd));
  const pricing = resources.use(await RpcClient.connect(urls.pricing)).service<Pricing>("Pricing");
  await db.createTables(bookings);

  const app = new App({ log }).use(logger({ log }), requestId(), trace(tracer));
  app.post("/seats/:seat", async (c) => {
    if (!/^[1-9]\d{0,3}$/.test(c.param("seat"))) throw new HttpError(400, "A seat is a number");
    const seat = Number(c.param("seat"));
    await using _lock = await etcd.lock(`seats/${seat}`);
    const cents = await pricing.quote(seat);
    try {
      await db.insert(bookings).values({ seat, cents }).run();
    } catch (error) {
      if (!(error instanceof DatabaseError && error.code === "unique")) throw error;
      throw new HttpError(409, `Seat ${seat} is taken`);
    }
    return c.json({ seat, cents, sold: await redis.incr("sold") }, 201);
  });

  const { url } = resources.use(serve({ port: 0 }, app));
  return Object.assign(resources.move(), { url: String(url) });
}

/** Returns the spans below a parent as indented lines, in the order in which they ended. */
function drawSpans(spans: readonly FinishedSpan[], parentId?: string, indent = ""): string[] {
  return spans.filter(({ parentSpanId }) => parentSpanId === parentId).flatMap((span) => [
    `${indent}${span.name} (${span.kind})${span.error === undefined ? "" : `: ${span.error}`}`,
    ...drawSpans(spans, span.spanId, `${indent}  `),
  ]);
}

if (import.meta.main) {
  const spans: FinishedSpan[] = [];
  const tracer = new Tracer({ exporter: { export: (span) => spans.push(span) } });
  await using office = await startBoxOffice(tracer, consoleLog({ format: "text" }));
  for (const seat of [12, 12]) {
    const response = await fetch(new URL(`/seats/${seat}`, office.url), { method: "POST" });
    console.log(response.status, await response.text());
    const { traceId } = spans.findLast(({ name }) => name.startsWith("POST"))!;
    console.log(`${drawSpans(spans.filter((span) => span.traceId === traceId)).join("\n")}\n`);
  }
}
