/**
 * The HTTP/1.1 server under wrk, with 32 connections, one request at a time and 16 pipelined,
 * against `Deno.serve`, a loop that only reads and writes, and what Node.js programs use, each in a process of its own. The
 * subjects take turns; the median round counts. `--deno-only` leaves out the peers on Node.js.
 */
import { installNodePeers, NODE_PEERS, startNodePeer } from "./_http_node_peers.ts";
import { runWrk, startSubject, type Subject } from "./_load.ts";
import { compare, h2load, OURS } from "./_rounds.ts";
import { isWanted } from "../_only.ts";

const SECONDS = 1;
const CONNECTIONS = 32;
const LOOP = "a bare loop";
const LOADS = [
  { group: "HTTP/1.1 plaintext", path: "/" },
  { group: "HTTP/1.1 JSON", path: "/json" },
  { group: "HTTP/1.1 plaintext, 16 pipelined", path: "/", pipeline: 16 },
  { group: "HTTP/1.1 JSON, 16 pipelined", path: "/json", pipeline: 16 },
];

const servers = new Map<string, Subject>();
const folder = Deno.args.includes("--deno-only") ? undefined : await installNodePeers();
try {
  for (const name of [OURS, "Deno.serve", LOOP]) {
    servers.set(name, await startSubject("_http_server.ts", name));
  }
  for (const name of folder === undefined ? [] : NODE_PEERS) {
    servers.set(name, await startNodePeer(name, folder!));
  }
  for (const { group, path, pipeline } of LOADS) {
    if (!isWanted(group)) continue;
    const options = { connections: CONNECTIONS, seconds: SECONDS, ...pipeline && { pipeline } };
    // By count: on a busy machine a second is too short for the compilers to finish.
    for (const { port } of pipeline ? [] : servers.values()) {
      await h2load(`http://127.0.0.1:${port}${path}`, 50_000, "--h1", `-c${CONNECTIONS}`);
    }
    await compare(
      group,
      "requests",
      new Map([...servers].filter(([name]) => name !== LOOP || path === "/" && !pipeline)),
      async (port) => (await runWrk(`http://127.0.0.1:${port}${path}`, options)).requests,
    );
  }
} finally {
  for (const server of servers.values()) await server.stop();
  if (folder !== undefined) await Deno.remove(folder, { recursive: true });
}
