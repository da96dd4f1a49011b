/** The entry point for `deno serve`. Everything that the board stores is in `data/`. */
import { open } from "@groundwork/orm/core";
import { createApp } from "./app.tsx";
import { prepare } from "./messages.ts";

await Deno.mkdir("data", { recursive: true });
const kv = await Deno.openKv("data/accounts.kv");
const db = open("sqlite:data/messages.db");
await prepare(db);

export default createApp(kv, db) satisfies Deno.ServeDefaultExport;
