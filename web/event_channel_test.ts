import { assertEquals, assertThrows } from "@std/assert";
import { App } from "./app.ts";
import { EventChannel, type EventChannelOptions } from "./event_channel.ts";

function listen(options: EventChannelOptions = {}) {
  const channel = new EventChannel(options);
  const app = new App();
  app.get("/", (c) => c.sse((stream) => channel.sendTo(stream), { keepAliveMs: 0 }));
  const connect = async (lastEventId?: string) => {
    const headers: HeadersInit = lastEventId === undefined ? {} : { "last-event-id": lastEventId };
    const { body } = await app.request("/", { headers });
    return body!.pipeThrough(new TextDecoderStream()).getReader();
  };
  return { channel, connect };
}

const idOf = (text: string | undefined) => /^id: (\d+)$/m.exec(text ?? "")?.[1];

Deno.test("`EventChannel` sends to all who listen, and what a client has missed", async () => {
  const { channel, connect } = listen({ history: 2 });
  for (const data of ["a", "b", "c"]) channel.publish({ data });
  const [first, second, again, restarted] = [
    await connect(),
    await connect(),
    await connect("2"),
    await connect("900"),
  ];
  const waiting = [first, second].map((reader) => reader.read());
  assertEquals(idOf((await again.read()).value), "3");
  // A number of before a restart: all that is kept.
  assertEquals(idOf((await restarted.read()).value), "2");
  assertEquals(channel.listeners, 4);
  channel.publish({ data: "d" });
  for (const { value } of await Promise.all(waiting)) assertEquals(value, "id: 4\ndata: d\n\n");
  for (const reader of [first, second, again, restarted]) await reader.cancel();
  while (channel.listeners > 0) await new Promise((resolve) => setTimeout(resolve, 1));
});

Deno.test("`EventChannel` ends the stream of a client that is too slow", async () => {
  const { channel, connect } = listen({ maxQueued: 5 });
  const reader = await connect();
  const first = reader.read();
  await new Promise((resolve) => setTimeout(resolve, 1));
  // More than the stream's own buffer takes.
  for (let count = 0; count < 100; count++) channel.publish({ data: "x".repeat(100_000) });
  assertEquals(idOf((await first).value), "1");
  let events = 1;
  while (!(await reader.read()).done) events++;
  assertEquals(events, 5);
  assertEquals(channel.listeners, 0);
});

Deno.test("`EventChannel.publish()` throws for an event that cannot be written, and goes on", async () => {
  const news = new EventChannel();
  const circular: unknown[] = [];
  circular.push(circular);
  assertThrows(() => news.publish({ data: circular }), TypeError);
  news.publish({ data: "next" });

  const app = new App().get("/", (c) => c.sse((stream) => news.sendTo(stream)));
  const { body } = await app.request("/", { headers: { "last-event-id": "0" } });
  const reader = body!.getReader();
  assertEquals(new TextDecoder().decode((await reader.read()).value), "id: 1\ndata: next\n\n");
  await reader.cancel();
});
