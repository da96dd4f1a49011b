import { assertEquals, assertThrows } from "@std/assert";
import { until } from "../_internal/testing/until.ts";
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

/** Reads events up to the one with this data, or to the end of the stream. */
async function readUpTo(reader: ReadableStreamDefaultReader<string>, last?: string) {
  const events: Record<string, string>[] = [];
  for (let next = await reader.read(); !next.done; next = await reader.read()) {
    const lines = next.value.trim().split("\n");
    events.push(Object.fromEntries(lines.map((line) => line.split(/: ?(.*)/))));
    if (events.at(-1)!["data"] === last) break;
  }
  return events;
}

const namesOf = (events: Record<string, string>[]) =>
  events.map(({ event, data }) => event ?? data);

Deno.test("`EventChannel` sends to all who listen, and what a client has missed", async () => {
  const { channel, connect } = listen({ history: 2 });
  const first = await connect();
  const [ready] = await readUpTo(first, "");
  for (const data of ["a", "b", "c"]) channel.publish({ data });
  const [a] = await readUpTo(first, "c");

  const [again, late] = [await connect(a!["id"]), await connect(ready!["id"])];
  assertEquals(namesOf(await readUpTo(again, "c")), ["b", "c"]);
  assertEquals(namesOf(await readUpTo(late, "")), ["gap"]);
  assertEquals(channel.listeners, 3);

  channel.publish({ data: "d" });
  for (const reader of [first, again, late]) {
    assertEquals(namesOf(await readUpTo(reader, "d")), ["d"]);
    await reader.cancel();
  }
  await until(() => channel.listeners === 0);
});

Deno.test("`EventChannel` tells a client of an earlier process that there is a gap", async () => {
  const [earlier, later] = [listen(), listen()];
  const reader = await earlier.connect();
  await readUpTo(reader, "");
  earlier.channel.publish({ data: "old" });
  const [old] = await readUpTo(reader, "old");
  await reader.cancel();

  for (const data of ["a", "b", "c"]) await later.channel.send({ data });
  for (const id of [old!["id"], "2"]) {
    const returning = await later.connect(id);
    assertEquals(namesOf(await readUpTo(returning, "")), ["gap"]);
    await returning.cancel();
  }
});

Deno.test("`EventChannel` gives a healthy client all of a burst", async () => {
  const { channel, connect } = listen();
  const reader = await connect();
  await readUpTo(reader, "");

  const sent = Array.from({ length: 2_000 }, (_, index) => String(index + 1));
  for (const data of sent) channel.publish({ data });
  assertEquals(namesOf(await readUpTo(reader, "2000")), sent);
  await reader.cancel();
});

Deno.test("`EventChannel` ends the stream of a client that is too slow, after an unbroken part", async () => {
  for (const limit of [{ maxQueued: 5 }, { maxQueuedBytes: 500_000 }]) {
    const { channel, connect } = listen(limit);
    const reader = await connect();
    await readUpTo(reader, "");

    // Each is more than the stream's own buffer takes.
    for (let count = 0; count < 9; count++) {
      await channel.send({ event: `${count}`, data: "x".repeat(100_000) });
    }
    const names = namesOf(await readUpTo(reader));
    assertEquals(names, ["0", "1", "2", "3", "4", "5", "6"].slice(0, Math.max(6, names.length)));
    assertEquals(channel.listeners, 0);
  }
});

Deno.test("`EventChannel.publish()` throws for an event that cannot be written, and goes on", async () => {
  const { channel, connect } = listen();
  const reader = await connect();
  await readUpTo(reader, "");

  const circular: unknown[] = [];
  circular.push(circular);
  assertThrows(() => channel.publish({ data: circular }), TypeError);
  channel.publish({ data: "next" });
  assertEquals(namesOf(await readUpTo(reader, "next")), ["next"]);
  await reader.cancel();
});
