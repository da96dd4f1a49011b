/** A replica of `web_broadcast.ts`, in a process of its own; prints its port. */
import { RedisChannelBackend, RedisClient } from "../../cache/redis_client/mod.ts";
import { App } from "../../web/app.ts";
import { serve } from "../../web/server/mod.ts";
import { WebSocketRooms } from "../../web/websocket/mod.ts";

const redis = await RedisClient.connect(Deno.args[0]!);
const rooms = new WebSocketRooms({
  backend: await RedisChannelBackend.connect(redis),
  frames: true,
});

const app = new App()
  .ws("/", (socket) => rooms.join("all", socket))
  .post("/publish", async (c) => {
    rooms.broadcast("all", await c.req.text());
    return c.body(null, 204);
  });
console.log(serve({ port: 0 }, app).addr.port);
