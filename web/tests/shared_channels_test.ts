/** `EventChannel` and `WebSocketRooms` on a backend, as their clients see them. */
import { assertEquals, assertThrows } from "@std/assert";
import { FakeTime } from "@std/testing/time";
import { checkChannelContract, record } from "../../_internal/testing/channel_contract.ts";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import { until } from "../../_internal/testing/until.ts";
import { App } from "../app.ts";
import { EventChannel } from "../event_channel.ts";
import { MemoryChannelBackend } from "../memory_channel_backend.ts";
import { serve } from "../server/http1.ts";
import {
  connectWebSocket,
  type RoomFrame,
  type WebSocketConnection,
  WebSocketRooms,
} from "../websocket/mod.ts";

type Fields = Record<string, string>;

/** Returns a function that reads the next event, or `undefined` at the end. */
async function listen(channel: EventChannel, lastId?: string, signal?: AbortSignal) {
  const app = new App()
    .get("/", (c) => c.sse((stream) => channel.sendTo(stream, signal && { signal })));
  const { body } = await app.request("/", { headers: lastId ? { "last-event-id": lastId } : {} });
  const reader = body!.getReader();
  return {
    async next(): Promise<Fields | undefined> {
      const { value } = await reader.read();
      const lines = value && new TextDecoder().decode(value).trim().split("\n");
      return lines && Object.fromEntries(lines.map((line) => line.split(/: ?(.*)/)));
    },
    [Symbol.asyncDispose]: () => reader.cancel(),
  };
}

function serveRooms(rooms: WebSocketRooms, signal?: AbortSignal) {
  const app = new App().ws("/", async (socket, c) => {
    rooms.join("a", socket, { lastId: c.req.query("lastId"), ...(signal && { signal }) });
    for await (const message of socket) rooms.broadcast("a", message, { except: socket });
  }, { compression: true, limits: { maxBufferedBytes: 100_000, closeTimeoutMs: 120_000 } });
  return serve({ port: 0 }, app);
}

async function frameOf(socket: WebSocketConnection): Promise<RoomFrame> {
  return JSON.parse(await socket.receive() as string);
}

Deno.test("`MemoryChannelBackend` keeps the contract of backends", async () => {
  await using backend = new MemoryChannelBackend();
  await checkChannelContract({ backends: [backend, backend] });
});

Deno.test("`MemoryChannelBackend` forgets a channel that has been silent for `ttlMs`", async () => {
  using time = new FakeTime();
  await using backend = new MemoryChannelBackend({ ttlMs: 1_000 });
  const recorder = record(backend, "c");
  await backend.publish("c", "old", 10);
  await recorder.upTo("old");

  time.tick(1_001);
  await backend.publish("c", "new", 10);
  assertEquals(await recorder.upTo("<gap>"), ["<ready>", "old", "<gap>"]);
});

Deno.test("`EventChannel.publish()` serializes at the call, with or without a backend", async () => {
  await using backend = new MemoryChannelBackend();
  for (const channel of [new EventChannel(), new EventChannel({ backend, name: "n" })]) {
    await using client = await listen(channel);
    let first = client.next();
    await until(() => channel.listeners === 1);

    const circular: unknown[] = [];
    circular.push(circular);
    for (const bad of [{ data: circular }, { data: () => {} }, { event: "a\n" }, { retryMs: -1 }]) {
      assertThrows(() => channel.publish(bad), TypeError);
    }
    const ticket = { status: "open" };
    channel.publish({ event: "ticket", data: ticket, retryMs: 5 });
    ticket.status = "closed";

    if ((await first)!["event"] === "ready") first = client.next();
    const { event, data, retry } = (await first)!;
    assertEquals([event, data, retry], ["ticket", '{"status":"open"}', "5"]);
  }
});

Deno.test("a slow client of an `EventChannel` resumes elsewhere, or is told of the gap", async () => {
  await using backend = new MemoryChannelBackend();
  const [a, b] = [3, 100].map((maxQueued) =>
    new EventChannel({ backend, name: "n", history: 20, maxQueued })
  );
  await using slow = await listen(a!);
  const ready = (await slow.next())!;
  assertEquals(ready["event"], "ready");

  const publish = (count: number) => b!.publish({ event: `${count}`, data: "x".repeat(70_000) });
  for (let count = 0; count < 20; count++) publish(count);
  await b!.flush();
  const seen: Fields[] = [];
  for (let event = await slow.next(); event; event = await slow.next()) seen.push(event);

  await using resumed = await listen(b!, seen.at(-1)!["id"]);
  while (seen.length < 20) seen.push((await resumed.next())!);
  assertEquals(seen.map(({ event }) => Number(event)), [...Array(20).keys()]);

  publish(20);
  await b!.flush();
  await using late = await listen(a!, ready["id"]);
  assertEquals((await late.next())!["event"], "gap");
});

Deno.test("a signal or the backend's end ends `EventChannel.sendTo()`", async () => {
  await using backend = new MemoryChannelBackend();
  const stop = new AbortController();
  const shared = new EventChannel({ backend, name: "n" });
  const local = new EventChannel();
  await using first = await listen(shared, undefined, stop.signal);
  await using second = await listen(shared);
  await using third = await listen(local, undefined, stop.signal);
  await Promise.all([first.next(), second.next()]);
  const end = third.next();

  stop.abort();
  assertEquals([await first.next(), await end], [undefined, undefined]);
  assertEquals([shared.listeners, local.listeners], [1, 0]);
  await backend.close();
  assertEquals(await second.next(), undefined);
});

Deno.test("channels and rooms refuse options that cannot work", async () => {
  await using backend = new MemoryChannelBackend();
  assertThrows(() => new EventChannel({ backend }), TypeError, '"name" is required');
  assertThrows(() => new EventChannel({ name: "n" }), TypeError, '"name" needs a backend');
  const unset = { backend: undefined as never, name: "n" };
  assertThrows(() => new WebSocketRooms(unset), TypeError, '"name" needs a backend');
  assertThrows(() => new EventChannel({ backend, name: "n", history: 0 }), RangeError);
  const promised = Promise.resolve(backend) as never;
  assertThrows(() => new WebSocketRooms({ backend: promised }), TypeError, "a ChannelBackend");
  assertThrows(() => new WebSocketRooms({ backend }).broadcast("a", {} as never), TypeError);
});

ifAllowed.test("`WebSocketRooms` on a backend reach other servers, and skip the sender", async () => {
  await using backend = new MemoryChannelBackend();
  await using a = serveRooms(new WebSocketRooms({ backend }));
  await using b = serveRooms(new WebSocketRooms({ backend }));
  await using ada = await connectWebSocket(a.url, { compression: false });
  await using bob = await connectWebSocket(b.url, { compression: false });
  await using eve = await connectWebSocket(b.url);
  for (const socket of [ada, bob, eve]) assertEquals((await frameOf(socket)).event, "ready");

  new WebSocketRooms({ backend, name: "other" }).broadcast("a", "not for them");
  const texts = ["żółw", "x".repeat(200), "y".repeat(70_000)];
  for (const message of [...texts, Uint8Array.of(0, 255)]) {
    ada.send(message);
    const { event, id } = await frameOf(ada);
    assertEquals(event, "skip");
    const content = typeof message === "string" ? { data: message } : { base64: "AP8=" };
    for (const socket of [bob, eve]) {
      assertEquals(await frameOf(socket), { event: "message", room: "a", id, ...content });
    }
  }
});

ifAllowed.test("a replay that exceeds a socket's limits arrives over several connections", async () => {
  await using backend = new MemoryChannelBackend();
  const rooms = new WebSocketRooms({ backend, maxQueued: 15 });
  await using server = serveRooms(rooms);
  const first = await connectWebSocket(server.url);
  let lastId = (await frameOf(first)).id;
  await first.close();
  for (let count = 0; count < 40; count++) rooms.broadcast("a", `${count}`.padEnd(20_000));
  await rooms.flush();

  const seen: number[] = [];
  const codes: number[] = [];
  while (seen.length < 40) {
    const socket = await connectWebSocket(`${server.url}?lastId=${lastId}`, { compression: false });
    for await (const text of socket) {
      const { id, data }: RoomFrame = JSON.parse(text as string);
      lastId = id;
      if (seen.push(Number(data)) === 40) socket.close();
    }
    codes.push((await socket.closed).code);
  }
  assertEquals(seen, [...Array(40).keys()]);
  assertEquals(codes, [1013, 1013, 1000]);

  await using stranger = await connectWebSocket(`${server.url}?lastId=7-7`);
  assertEquals(await frameOf(stranger), { event: "gap", room: "a", id: lastId });
});

ifAllowed.test("a signal takes a socket out of its room, with or without a backend", async () => {
  await using backend = new MemoryChannelBackend();
  for (const options of [{}, { backend }]) {
    const rooms = new WebSocketRooms(options);
    const stop = new AbortController();
    await using server = serveRooms(rooms, stop.signal);
    await using socket = await connectWebSocket(server.url);
    if ("backend" in options) await socket.receive();
    await until(() => rooms.names.length === 1);
    const [member] = rooms.members("a");

    stop.abort();
    assertEquals([rooms.names, rooms.broadcast("a", "secret")], [[], 0]);
    await rooms.flush();
    member!.send("end");
    assertEquals(await socket.receive(), "end");
  }
});
