/** Stands in for `channels.ts` on 0.5.0, which has no backends: a bridge over Pub/Sub or `LISTEN`. */
import { RedisClient } from "@groundwork/std/cache/redis_client";
import { PostgresPool } from "@groundwork/std/orm/postgres";
import { EventChannel, type WebSocketConnection, WebSocketRooms } from "@groundwork/std/web";
import process from "node:process";

const url = process.env["BACKEND_URL"]!;
const client = url.startsWith("redis:") ? await RedisClient.connect(url) : new PostgresPool(url);

const local = new EventChannel({ history: 10_000 });
const rooms = new WebSocketRooms();

/** Like the backends, it tells a new client that it is listening. */
export const news: Pick<EventChannel, "sendTo"> = {
  async sendTo(stream) {
    const greeting = stream.lastEventId === undefined && stream.send({ event: "ready" });
    await Promise.all([greeting, local.sendTo(stream)]);
  },
};

async function relay(messages: AsyncIterable<{ message: string } | { payload: string }>) {
  for await (const item of messages) {
    const data = "message" in item ? item.message : item.payload;
    local.publish({ data });
    rooms.broadcast("all", JSON.stringify({ event: "message", data }));
  }
}

if (client instanceof RedisClient) relay(await client.subscribe("chat"));
else {
  const subscription = client.listen("chat");
  await subscription.ready;
  relay(subscription);
}

export function join(socket: WebSocketConnection): void {
  rooms.join("all", socket);
  socket.send(JSON.stringify({ event: "ready" }));
}

export async function announce(text: string): Promise<void> {
  if (client instanceof RedisClient) await client.publish("chat", text);
  else await client.notify("chat", text);
}

export function close(): Promise<void> {
  return client.close();
}
