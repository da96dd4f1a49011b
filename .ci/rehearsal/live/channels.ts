/** The chat's channels, on the backend that `BACKEND_URL` names. */
import { RedisChannelBackend, RedisClient } from "@groundwork/std/cache/redis_client";
import { PostgresChannelBackend } from "@groundwork/std/orm/postgres";
import { EventChannel, type WebSocketConnection, WebSocketRooms } from "@groundwork/std/web";
import process from "node:process";

const url = process.env["BACKEND_URL"]!;
/** The rehearsal must also pass on a machine that stalls. */
const PATIENT = { connectTimeoutMs: 120_000, commandTimeoutMs: 120_000 };
const redis = url.startsWith("redis:") ? await RedisClient.connect(url, PATIENT) : undefined;
const backend =
  await (redis ? RedisChannelBackend.connect(redis) : PostgresChannelBackend.connect(url));

export const news: EventChannel = new EventChannel({ backend, name: "news", history: 10_000 });
const rooms = new WebSocketRooms({ backend, frames: true, history: 10_000 });

export function join(socket: WebSocketConnection, lastId: string | undefined): void {
  rooms.join("all", socket, { lastId });
}

export async function announce(text: string): Promise<void> {
  news.publish({ data: text });
  rooms.broadcast("all", text);
  await Promise.all([news.flush(), rooms.flush()]);
}

export async function close(): Promise<void> {
  await backend.close();
  await redis?.close();
}
