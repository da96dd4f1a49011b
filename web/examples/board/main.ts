/** The entry point for `deno serve`. Everything that the board stores is in `data/`. */
import { open } from "@groundwork/orm";
import { JobQueue } from "@groundwork/orm/jobs";
import { createApp } from "./app.tsx";
import { prepare } from "./messages.ts";

await Deno.mkdir("data", { recursive: true });
const kv = await Deno.openKv("data/accounts.kv");
const db = open("sqlite:data/messages.db");
await prepare(db);

const jobs = new JobQueue();
const app = createApp(kv, db, jobs);

// At these signals `deno serve` only closes its server, and a running worker would keep the process.
const stop = new AbortController();
for (const name of ["SIGINT", "SIGTERM"] as const) Deno.addSignalListener(name, () => stop.abort());
await jobs.start(db, { signal: stop.signal });

export default app satisfies Deno.ServeDefaultExport;
