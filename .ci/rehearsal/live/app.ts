/**
 * A replica of a chat that saves each message, and sends it to event streams and WebSockets.
 *
 * It runs on Deno and on Node.js 24. It needs the variables `PORT` and `BACKEND_URL`.
 *
 * @module
 */
import { App, drainOnUnhandled, serve } from "@groundwork/std/web";
import { open } from "node:fs/promises";
import process from "node:process";
import { announce, close, join, news } from "./channels.ts";

const saved = await open("saved.txt", "a");

const app = new App();
app.get("/events", (c) => c.sse((stream) => news.sendTo(stream)));
app.ws("/room", (socket, c) => join(socket, c.req.query("lastId")));
app.ws("/write", async (socket) => {
  for await (const message of socket) {
    await saved.appendFile(`${message}\n`);
    const isAnnounced = await announce(String(message)).then(() => true, () => false);
    socket.send(isAnnounced ? "acknowledged" : "failed");
  }
});

const server = serve({
  port: Number(process.env["PORT"]),
  trustedProxies: ["loopback"],
  signals: true,
  shutdownTimeoutMs: 120_000,
}, app);
drainOnUnhandled(server);

await server.finished;
await close();
await saved.close();
