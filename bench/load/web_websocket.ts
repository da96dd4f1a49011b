/** WebSocket echo over 32 connections, against Deno's own and ws on Node.js with its native addon. */
import { connectWebSocket, type WebSocketMessage } from "../../web/mod.ts";
import { installNodePeers } from "./_http_node_peers.ts";
import { startNodeSubject, startSubject, type Subject } from "./_load.ts";
import { compare, OURS } from "./_rounds.ts";

const CONNECTIONS = 32;
const CASES: [name: string, message: WebSocketMessage, inFlight: number, count: number][] = [
  ["64 B text", "x".repeat(64), 1, 600],
  ["64 B text, 16 in flight", "x".repeat(64), 16, 2_000],
  ["16 KiB binary", new Uint8Array(16_384), 1, 200],
];

async function echo(port: number, [, message, inFlight, count]: typeof CASES[0]): Promise<number> {
  await using socket = await connectWebSocket(`ws://127.0.0.1:${port}/`, { compression: false });
  for (let sent = 0; sent < count + inFlight; sent++) {
    if (sent >= inFlight && (await socket.receive())?.length !== message.length) {
      throw new Error("Wrong echo");
    }
    if (sent < count) socket.send(message);
  }
  return count;
}

const folder = await installNodePeers(["ws@8.18.3", "bufferutil@4.0.9"]);
const servers = new Map<string, Subject>();
try {
  for (const name of [OURS, "Deno.upgradeWebSocket"]) {
    servers.set(name, await startSubject("_websocket_server.ts", name));
  }
  if (folder) servers.set("ws", await startNodeSubject("_websocket_node_server.mjs", folder));
  for (const each of CASES) {
    await compare(`WebSocket echo, ${each[0]}`, "messages", servers, async (port) => {
      const counts = await Promise.all(Array.from({ length: CONNECTIONS }, () => echo(port, each)));
      return counts.reduce((sum, count) => sum + count);
    });
  }
} finally {
  for (const server of servers.values()) await server.stop();
  if (folder) await Deno.remove(folder, { recursive: true });
}
