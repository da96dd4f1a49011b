/** `EventChannel` and `WebSocketRooms` on a backend, as their clients see them. */
import { assert, assertEquals, assertRejects, assertThrows } from "@std/assert";
import { stub } from "@std/testing/mock";
import { FakeTime } from "@std/testing/time";
import { HOLD_MS } from "../../_internal/channels/channel_log.ts";
import { LogChannelBackend } from "../../_internal/channels/log_backend.ts";
import { MAX_BYTES, MemoryLog } from "../../_internal/channels/memory_log.ts";
import { isDeno } from "../../_internal/runtime.ts";
import {
  checkChannelContract,
  keep,
  record,
  Recorder,
} from "../../_internal/testing/channel_contract.ts";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import { until } from "../../_internal/testing/until.ts";
import { immediate } from "../../_internal/time.ts";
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

function serveRooms(rooms: WebSocketRooms, signal?: AbortSignal, maxBufferedBytes = 100_000) {
  const app = new App().ws("/", async (socket, c) => {
    rooms.join("a", socket, { lastId: c.req.query("lastId"), ...(signal && { signal }) });
    for await (const message of socket) rooms.broadcast("a", message, { except: socket });
  }, { compression: true, limits: { maxBufferedBytes, closeTimeoutMs: 120_000 } });
  return serve({ port: 0 }, app);
}

async function frameOf(socket: WebSocketConnection): Promise<RoomFrame> {
  return JSON.parse(await socket.receive() as string);
}

Deno.test("`MemoryChannelBackend` keeps the contract of backends", async () => {
  await using backend = new MemoryChannelBackend();
  await checkChannelContract({ backends: [backend, backend] });
});

Deno.test("`MemoryChannelBackend` forgets a channel that is silent for `ttlMs`, unless it is watched", async () => {
  using time = new FakeTime();
  await using backend = new MemoryChannelBackend({ ttlMs: 1_000 });
  const recorder = new Recorder();
  {
    using _subscription = backend.subscribe("c", recorder);
    await backend.publish("c", "old", keep(10));
    time.tick(2 * HOLD_MS);
    await backend.publish("c", "new", keep(10));
    assertEquals(recorder.seen, ["<ready>", "old", "new"]);
  }

  time.tick(2 * HOLD_MS);
  await backend.publish("c", "newest", keep(10));
  const returning = record(backend, "c", recorder.ids.at(-1));
  await backend.publish("c", "end", keep(10));
  assertEquals(returning.seen.slice(0, 1), ["<gap>"]);
});

Deno.test("`MemoryChannelBackend` drops the oldest histories when it is full, without a gap for subscribers", async () => {
  await using backend = new MemoryChannelBackend();
  const watching = record(backend, "watched");
  await backend.publish("watched", "first", keep(10));
  const large = "x".repeat(MAX_BYTES / 8);
  for (let count = 0; count < 10; count++) {
    for (const text of ["first", large]) await backend.publish(`${count}`, text, keep(10));
  }

  const returning = record(backend, "watched", watching.ids[0]);
  await returning.upTo("<gap>");
  await backend.publish("watched", "second", keep(10));
  assertEquals(watching.seen, ["<ready>", "first", "second"]);
});

Deno.test("`flush()` rejects for a failure that nobody has heard of, and `send()` for its own", async () => {
  const outcomes: PromiseWithResolvers<void>[] = [];
  const backend = {
    publish: () => outcomes[outcomes.push(Promise.withResolvers()) - 1]!.promise,
    subscribe: () => undefined as never,
  };
  const news = new EventChannel({ backend, name: "n" });

  news.publish({ data: "lost" });
  outcomes[0]!.reject(new Error("full"));
  await new Promise<void>(immediate);
  await assertRejects(() => news.flush(), Error, "full");
  await news.flush();

  news.publish({ data: "lost too" });
  const flushes = Promise.allSettled([news.flush(), news.flush()]);
  outcomes[1]!.reject(new Error("full"));
  assertEquals((await flushes).map(({ status }) => status), ["rejected", "rejected"]);

  const sending = news.send({ data: "mine" });
  outcomes[2]!.reject(new Error("away"));
  await assertRejects(() => sending, Error, "away");
  await news.flush();
});

Deno.test("`EventChannel.publish()` serializes at the call, with or without a backend", async () => {
  await using backend = new MemoryChannelBackend();
  for (const channel of [new EventChannel(), new EventChannel({ backend, name: "n" })]) {
    await using client = await listen(channel);
    assertEquals((await client.next())!["event"], "ready");

    const circular: unknown[] = [];
    circular.push(circular);
    for (const bad of [{ data: circular }, { data: () => {} }, { event: "a\n" }, { retryMs: -1 }]) {
      assertThrows(() => channel.publish(bad), TypeError);
    }
    const ticket = { status: "open" };
    channel.publish({ event: "ticket", data: ticket, retryMs: 5 });
    ticket.status = "closed";

    const { event, data, retry } = (await client.next())!;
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
  await Promise.all([first.next(), second.next(), third.next()]);

  for (const channel of [shared, local]) channel.publish({ data: "done" });
  stop.abort();
  for (const channel of [shared, local]) channel.publish({ data: "secret" });
  for (const client of [first, third]) {
    assertEquals([(await client.next())!["data"], await client.next()], ["done", undefined]);
  }
  assertEquals([(await second.next())!["data"], (await second.next())!["data"]], [
    "done",
    "secret",
  ]);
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
  assertThrows(() => new EventChannel({ backend, name: "n", history: -1 }), RangeError);
  const promised = Promise.resolve(backend) as never;
  assertThrows(() => new WebSocketRooms({ backend: promised }), TypeError, "a ChannelBackend");
  const resume = () =>
    new WebSocketRooms({ backend, name: "n" }).join("a", {} as never, { lastId: undefined });
  assertThrows(resume, TypeError, "needs rooms with frames: true");
  assertThrows(() => new WebSocketRooms({ backend }).broadcast("a", {} as never), TypeError);
});

ifAllowed.test("`WebSocketRooms` on a backend reach other servers, and skip the sender", async () => {
  await using backend = new MemoryChannelBackend();
  await using a = serveRooms(new WebSocketRooms({ backend, name: "chat", frames: true }));
  await using b = serveRooms(new WebSocketRooms({ backend, name: "chat", frames: true }));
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
  const rooms = new WebSocketRooms({ backend, frames: true, maxQueued: 15 });
  await using server = serveRooms(rooms, undefined, 500_000);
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
    const rooms = new WebSocketRooms({ ...options, frames: true });
    const stop = new AbortController();
    await using server = serveRooms(rooms, stop.signal);
    await using socket = await connectWebSocket(server.url);
    await socket.receive();
    await until(() => rooms.names.length === 1);
    const [member] = rooms.members("a");

    stop.abort();
    assertEquals([rooms.names, rooms.broadcast("a", "secret")], [[], 0]);
    await rooms.flush();
    member!.send("end");
    assertEquals(await socket.receive(), "end");
  }
});

/** Serves sockets that do nothing, and returns both ends of each new one. */
function serveSockets(host: "ours" | "Deno's", limits = {}) {
  const accepted: WebSocketConnection[] = [];
  const app = new App().ws("/", async (socket) => {
    accepted.push(socket);
    await socket.closed;
  }, { limits: { closeTimeoutMs: 120_000, ...limits } });
  const server = host === "ours"
    ? serve({ port: 0 }, app)
    : Deno.serve({ hostname: "127.0.0.1", port: 0, onListen() {} }, app.fetch);
  const url = "url" in server ? server.url : `http://127.0.0.1:${server.addr.port}`;
  return {
    async connect(): Promise<[client: WebSocketConnection, member: WebSocketConnection]> {
      const client = await connectWebSocket(url);
      await until(() => accepted.length > 0);
      return [client, accepted.pop()!];
    },
    [Symbol.asyncDispose]: () => server[Symbol.asyncDispose](),
  };
}

for (const host of isDeno() ? ["ours", "Deno's"] as const : ["ours"] as const) {
  ifAllowed.test(`a broadcast reaches those who were members when it was sent (${host} server)`, async () => {
    await using backend = new MemoryChannelBackend();
    await using server = serveSockets(host);
    for (const rooms of [new WebSocketRooms(), new WebSocketRooms({ backend })]) {
      const [[ada, left], [bob, joined], [eve, closed]] = [
        await server.connect(),
        await server.connect(),
        await server.connect(),
      ];
      for (const member of [left, closed]) rooms.join("game", member);

      rooms.broadcast("game", "Game over");
      rooms.broadcast("game", Uint8Array.of(0, 255));
      rooms.leave("game", left);
      rooms.join("game", joined);
      closed.close(4000, "Kicked");
      assertEquals([closed.isOpen, closed.send("late")], [false, false]);
      await rooms.send("game", "Next game");
      for (const member of [left, joined]) member.close();

      const old = ["Game over", Uint8Array.of(0, 255)];
      const received = await Promise.all([ada, bob, eve].map((client) => Array.fromAsync(client)));
      assertEquals(received, [old, ["Next game"], old]);
      assertEquals((await eve.closed).code, 4000);
      await Promise.all([left.closed, joined.closed, closed.closed]);
    }
  });
}

ifAllowed.test("without frames, a socket that has missed a message closes with 1013", async () => {
  await using backend = new MemoryChannelBackend();
  await using server = serveSockets("ours");
  const rooms = new WebSocketRooms({ backend });
  const [client, member] = await server.connect();
  rooms.join("a", member);

  // A message that cannot be read is a gap.
  using _quiet = stub(console, "error");
  await rooms.send("a", "first");
  await backend.publish("rooms::a", "not JSON", keep(10));
  await rooms.send("a", "second");
  assertEquals([await Array.fromAsync(client), (await client.closed).code], [["first"], 1013]);
});

ifAllowed.test("a member that does not read is cut off by its socket's `maxBufferedBytes`", async () => {
  await using server = serveSockets("ours", { maxBufferedBytes: 1_000_000 });
  const rooms = new WebSocketRooms();
  const [[stuck, slow], [reading, healthy]] = [await server.connect(), await server.connect()];
  for (const member of [slow, healthy]) rooms.join("a", member);

  for (let count = 0; slow.isOpen; count++) {
    assert(count < 500, "The member is still there after 200 MB");
    await rooms.send("a", "x".repeat(400_000));
    await reading.receive();
  }
  assertEquals(healthy.isOpen, true);
  for (const socket of [stuck, slow, reading]) socket.terminate();
});

ifAllowed.test("without a backend, a socket gets its messages in the order of the calls", async () => {
  await using server = serveSockets("ours");
  const rooms = new WebSocketRooms();
  const [client, member] = await server.connect();
  for (const room of ["all", "ada"]) rooms.join(room, member);

  rooms.broadcast("all", "1");
  rooms.broadcast("ada", "2");
  member.send("3");
  rooms.broadcast("all", "4");
  member.close();
  assertEquals(await Array.fromAsync(client), ["1", "2", "3", "4"]);
  await member.closed;
});

Deno.test("rooms are not merged by accident", async () => {
  await using backend = new MemoryChannelBackend();
  const rooms = new WebSocketRooms({ backend });
  assertThrows(() => new WebSocketRooms({ backend }), TypeError, "without a name");
  new WebSocketRooms({ backend, name: "" });

  for (const room of [{ id: 1 }, undefined, NaN] as never[]) {
    assertThrows(() => rooms.join(room, {} as never), TypeError, "room");
    assertThrows(() => rooms.broadcast(room, "Hello"), TypeError, "room");
    await assertRejects(() => rooms.send(room, "Hello"), TypeError, "room");
  }
  await rooms.send(7 as never, "Hello");
});

Deno.test("`EventChannel` refuses an event whose content would not be sent", async () => {
  const channel = new EventChannel();
  for (const event of [{ price: 3 }, "Hello", 3, { event: "sale", price: 3 }] as never[]) {
    assertThrows(() => channel.publish(event), TypeError, "data");
    await assertRejects(() => channel.send(event), TypeError, "data");
  }
});

Deno.test("a small `history` limits what a client may miss, but not how far a replica may lag", async () => {
  const log = new MemoryLog();
  class Replica extends LogChannelBackend {
    constructor() {
      super(log, {});
    }
    announce = () => this.onAppend("events:n");
  }
  await using sender = new Replica();
  await using lagging = new Replica();
  const [a, b] = [sender, lagging].map((backend) =>
    new EventChannel({ backend, name: "n", history: 0 })
  );
  await using client = await listen(b!);
  const ready = (await client.next())!;

  for (let count = 0; count < 50; count++) a!.publish({ data: count });
  await a!.flush();
  lagging.announce();
  for (let count = 0; count < 50; count++) assertEquals((await client.next())!["data"], `${count}`);

  await using returning = await listen(b!, ready["id"]);
  assertEquals((await returning.next())!["event"], "gap");
});
