/**
 * The HTTP/2 server under h2load, with 8 connections of 32 streams, against `Deno.serve` and
 * `node:http2` on Node.js, each in a process of its own.
 */
import { startNodeSubject, startSubject, type Subject } from "./_load.ts";
import { compare, h2load, OURS } from "./_rounds.ts";

const servers = new Map<string, Subject>();
try {
  for (const name of [OURS, "Deno.serve"]) {
    servers.set(name, await startSubject("_http2_server.ts", name));
  }
  servers.set("node:http2", await startNodeSubject("_http2_node_server.mjs"));
  const load = (port: number) => h2load(`http://127.0.0.1:${port}/`, 40_000, "-c8", "-m32");
  await compare("HTTP/2 plaintext, 8 × 32 streams", "requests", servers, load);
} finally {
  for (const server of servers.values()) await server.stop();
}
