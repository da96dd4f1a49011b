/** A subject of `web_http_workers.ts`, with as many threads as it is told; prints its port. */
import { serve } from "../../web/mod.ts";

const module = new URL("./_http_workers_handler.ts", import.meta.url);
const server = await serve({ port: 0, workers: Number(Deno.args[0]) }, module);
console.log(server.addr.port);
