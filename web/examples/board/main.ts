/** Runs the server and the worker until SIGINT or SIGTERM. */
import { JobQueue } from "@groundwork/std/orm/jobs";
import { serve } from "@groundwork/std/web/server";
import { createApp } from "./app.tsx";
import { openDatabase } from "./database.ts";

const port = Number(Deno.env.get("PORT") || 8000);

const { db, pool } = await openDatabase();
const jobs = new JobQueue();
const app = createApp({ db, pool, jobs });

const worker = await jobs.start(db);
const server = serve({ port, signals: true, onListen: printAddresses }, app);
await server.finished;
await worker.close();
await db.close();

function printAddresses(): void {
  console.log(`The board is on ${Deno.env.get("APP_URL")}`);
  const inbox = Deno.env.get("MAILPIT_URL");
  if (inbox) console.log(`Its mail is on ${inbox}`);
}
