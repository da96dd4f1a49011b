import { assert, assertEquals, assertRejects, assertThrows } from "@std/assert";
import { delay } from "@std/async";
import { Buffer } from "node:buffer";
import { Readable, Transform } from "node:stream";
import { makeCertificates } from "../../_internal/testing/certificates.ts";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import { Http2Client } from "../../web/http2/mod.ts";
import { parseProto } from "../protobuf/mod.ts";
import { frameMessage } from "./_framing.ts";
import { type Item, Items } from "./_test_service.ts";
import {
  BalancedChannel,
  GrpcChannel,
  grpcClient,
  GrpcError,
  GrpcServer,
  Metadata,
  type MethodHandler,
  type ServiceHandlers,
  status,
} from "./mod.ts";

type Handler = MethodHandler<Item, Item>;
const ITEM = { text: "a" };

async function start(handlers: ServiceHandlers<typeof Items>, way: "add" | "addService" = "add") {
  const server = await new GrpcServer()[way](Items, handlers).start({ port: 0 });
  const client = grpcClient(Items, server.url);
  return {
    server,
    client,
    async [Symbol.asyncDispose]() {
      await client.close();
      await server.close();
    },
  };
}

const throwing = (error: unknown): Handler => () => Promise.reject(error);

ifAllowed.test("Whatever a handler gives as its status, the call ends with one", async () => {
  const cases: [Handler, number, string[]?][] = [
    [(_call, callback) => callback({ code: 5 }, null, null as never), status.NOT_FOUND],
    [throwing(new GrpcError(5, "x", { a: "b" } as never)), status.NOT_FOUND, ["b"]],
    [throwing(new GrpcError(5, "x", { a: 1 } as never)), status.INTERNAL],
    [throwing(new GrpcError("gone" as never, "x")), status.UNKNOWN],
    [throwing({ message: Object.create(null) }), status.UNKNOWN],
    [() => atob("*"), status.UNKNOWN],
    [throwing(Object.assign(new Error("x"), { code: 14, cmd: "false" })), status.UNKNOWN],
    [throwing(Object.assign(new Error("x"), { code: 14 })), status.UNAVAILABLE],
    [(call, _callback) => setTimeout(() => call.sendMetadata(5 as never)), status.UNKNOWN],
    [(call, _callback) => setTimeout(() => call.emit("error", { code: 7 })), 7],
  ];
  for (const [get, code, values = []] of cases) {
    await using rpc = await start({ get }, get.length === 2 ? "addService" : "add");
    const error = await assertRejects(() => rpc.client.get(ITEM), GrpcError);
    assertEquals([error.code, error.metadata.get("a")], [code, values], String(get));
  }
});

ifAllowed.test("`add()` takes what a handler returns, and refuses one that calls back", async () => {
  const callsBack: Handler = (call, callback) => callback(null, call.request);
  assertThrows(() => new GrpcServer().add(Items, { get: callsBack }), TypeError, "addService()");

  const later: Handler = (call, callback) => void setTimeout(() => callback(null, call.request));
  for (const handler of [callsBack, later]) {
    await using rpc = await start({ get: (...args) => handler(...args) });
    await assertRejects(() => rpc.client.get(ITEM), GrpcError, "addService()");
    await using ported = await start({ get: (...args) => handler(...args) }, "addService");
    assertEquals(await ported.client.get(ITEM), ITEM);
  }

  await using rpc = await start({ get: (...args) => args[0].request });
  assertEquals(await rpc.client.get(ITEM), ITEM);
});

ifAllowed.test("Only a public message reaches the client, and the others are logged", async () => {
  const failure = (fields = {}) => Object.assign(new Error("key sk_live_123"), fields);
  const cases = [
    { thrown: failure(), result: "2 UNKNOWN: Unknown Error" },
    { thrown: failure({ code: 14 }), result: "14 UNAVAILABLE: Unknown Error" },
    { thrown: failure({ cmd: "deploy", expose: true }), result: "2 UNKNOWN: key sk_live_123" },
    { thrown: { code: 5, message: "No such room" }, result: "5 NOT_FOUND: No such room" },
  ];
  for (const { thrown, result } of cases) {
    const logged: unknown[] = [];
    await using server = await new GrpcServer().add(Items, { get: throwing(thrown) })
      .start({ port: 0, log: (entry) => void ("error" in entry && logged.push(entry.error)) });
    await using client = grpcClient(Items, server.url);
    assertEquals((await assertRejects(() => client.get(ITEM), GrpcError)).message, result);
    assertEquals(logged, result.endsWith("Unknown Error") ? [thrown] : []);
  }
});

ifAllowed.test("`addService()` keeps a stream open until `end()`, which takes a trailer", async () => {
  await using rpc = await start({
    async list(call) {
      await Promise.resolve();
      setTimeout(() => {
        call.write(ITEM);
        call.end(new Metadata({ a: "b" }));
      });
    },
  }, "addService");
  const call = rpc.client.list(ITEM);
  assertEquals(await Array.fromAsync(call), [ITEM]);
  assertEquals((await call.status).metadata.get("a"), ["b"]);
});

ifAllowed.test("A call has the events of grpc-js", async () => {
  const cancelled = Promise.withResolvers<void>();
  await using rpc = await start({
    talk: (call) =>
      call.on("data", (item) => call.write(item)).on("end", () => call.emit("error", { code: 9 })),
    collect: (call) =>
      new Promise((_, reject) => call.on("error", reject).on("data", () => JSON.parse("{"))),
    list: (call) => call.once("cancelled", cancelled.resolve).write(ITEM),
  });
  const talk = rpc.client.talk([ITEM]);
  assertEquals((await talk.next()).value, ITEM);
  assertEquals((await assertRejects(() => talk.next(), GrpcError)).code, 9);
  await assertRejects(() => rpc.client.collect([ITEM]), GrpcError, "2 UNKNOWN");
  const list = rpc.client.list(ITEM);
  await list.next();
  list.cancel();
  await cancelled.promise;
});

ifAllowed.test("A call can be piped, paused and written with a callback, as in grpc-js", async () => {
  const items = Array.from({ length: 50 }, (_, i) => ({ text: `${i}` }));
  const upper = new Transform({
    objectMode: true,
    highWaterMark: 1,
    transform: ({ text }: Item, _, done) =>
      void delay(0).then(() => done(null, { text: `${text}!` })),
  });
  await using rpc = await start({
    talk: (call) => void call.pipe(upper).pipe(call as never),
    list: (call) => void call.write(ITEM, () => Readable.from(items).pipe(call as never)),
    collect(call, callback) {
      let text = "";
      call.addListener("data", async (item: Item) => {
        call.pause();
        await delay(0);
        text += item.text;
        call.resume();
      });
      call.on("end", () => callback(null, { text }));
    },
  }, "addService");
  const texts = items.map(({ text }) => text);
  const textsOf = (stream: AsyncIterable<Item>) => Array.fromAsync(stream, ({ text }) => text);
  assertEquals(await textsOf(rpc.client.talk(items)), texts.map((text) => `${text}!`));
  assertEquals(await textsOf(rpc.client.list(ITEM)), ["a", ...texts]);
  assertEquals((await rpc.client.collect(items)).text, texts.join(""));
});

ifAllowed.test("A handler can take requests with `read()`, at once or later", async () => {
  await using rpc = await start({
    collect(call, callback) {
      let text = String(call.read());
      call.on("readable", async () => {
        if (text.length % 2 === 1) await delay(0);
        for (let item; (item = call.read()) !== null;) text += item.text;
      });
      call.on("end", () => callback(null, { text }));
    },
  }, "addService");
  const items = [..."abc"].map((text) => ({ text }));
  assertEquals((await rpc.client.collect(items)).text, "nullabc");
});

ifAllowed.test("Under `addService()` the code of a thrown error is not a status", async () => {
  const error = Object.assign(new Error("Locked"), { code: 14, expose: true });
  await using rpc = await start({
    get: throwing(error),
    list: throwing(error),
    collect: (_call, callback) => callback(error),
  }, "addService");
  await assertRejects(() => rpc.client.get(ITEM), GrpcError, "2 UNKNOWN: Locked");
  await assertRejects(() => rpc.client.list(ITEM).next(), GrpcError, "2 UNKNOWN: Locked");
  await assertRejects(() => rpc.client.collect([]), GrpcError, "14 UNAVAILABLE: Locked");
});

ifAllowed.test("Unary handlers wait while their client does not read, and go on when it does", async () => {
  const text = "x".repeat(2 ** 20);
  let calls = 0;
  await using rpc = await start({ get: () => ({ text, count: calls++ }) });
  await using client = await Http2Client.connect(rpc.server.url, {
    limits: { streamWindowBytes: 65_535 },
  });
  const fields = [["content-type", "application/grpc"]] as const;
  const streams = Array.from({ length: 60 }, () => {
    const stream = client.request({ method: "POST", path: Items.Get.path, fields });
    void stream.write(frameMessage(Items.Get.requestSerialize(ITEM), "identity"), true);
    return stream;
  });
  for (let round = 0; round < 3; round++) await client.ping();
  assert(calls <= 16, `${calls} responses were made`);
  assertEquals((await rpc.client.get(ITEM)).text.length, text.length);
  await Promise.all(streams.map(async (stream) => {
    while (await stream.read() !== null);
  }));
  assertEquals(calls, 61);
});

ifAllowed.test("A call that waits for a stream outlasts any number of connections", async () => {
  const ends: (() => void)[] = [];
  await using server = await new GrpcServer().add(Items, {
    get: (call) => new Promise((resolve) => ends.push(() => resolve(call.request))),
  }).start({ port: 0, http2Limits: { streams: 100 } });
  await using channel = new GrpcChannel(server.url);
  const client = grpcClient(Items, channel);
  const calls: Promise<Item>[] = [];
  for (let count = 0; count < 600; count++) calls.push(client.get(ITEM));
  const all = Promise.all(calls);
  for (let count = 0; count < 6; count++) {
    while (ends.length < 100) await Promise.race([all, delay(1)]);
    channel.pick()?.shutdown();
    for (const end of ends.splice(0)) end();
  }
  assertEquals((await all).length, 600);
});

ifAllowed.test("Connect ignores unknown fields, and a page sees metadata and a missing method", async () => {
  const { Rooms } = await parseProto(`syntax = "proto3"; message Room { string name = 1; }
    service Rooms { rpc Get(Room) returns (Room); rpc Drop(Room) returns (Room); }`);
  const origin = "https://app.example";
  await using server = await new GrpcServer().add(Rooms, {
    get(call: { request: object; setTrailer(trailer: Metadata): void }) {
      call.setTrailer(new Metadata({ cost: "1" }));
      return call.request;
    },
  }).start({ port: 0, cors: { origin }, handler: () => new Response("app") });
  const post = (method: string) =>
    fetch(`${server.url}/Rooms/${method}`, {
      method: "POST",
      headers: { origin, "content-type": "application/json" },
      body: '{"name": "a", "newer": 1}',
    });
  const found = await post("Get");
  assertEquals(await found.json(), { name: "a" });
  assert(found.headers.get("access-control-expose-headers")!.includes("trailer-cost"));
  const missing = await post("Drop");
  await missing.body?.cancel();
  assertEquals([missing.status, missing.headers.get("access-control-allow-origin")], [404, origin]);
});

ifAllowed.test("`serverName` is checked against the certificate and names the host", async () => {
  const { ca, cert, key } = makeCertificates();
  await using server = await new GrpcServer().add(Items, {
    get: (call) => ({ text: call.getHost() }),
  })
    .start({ port: 0, tls: { cert, key } });
  const connect = (serverName: string) =>
    grpcClient(Items, `tcp://127.0.0.1:${server.port}`, { tls: { caCerts: [ca] }, serverName });
  await using right = connect("localhost");
  assertEquals(await right.get(ITEM), { text: `localhost:${server.port}` });
  await using wrong = connect("other.test");
  await assertRejects(() => wrong.get(ITEM), GrpcError, "UNAVAILABLE");
});

ifAllowed.test("A service config may name a balancing policy and message sizes", async () => {
  await using rpc = await start({ get: (call) => call.request });
  await using balanced = new BalancedChannel([rpc.server.url]);
  const first = { loadBalancingConfig: [{ pick_first: {} }] };
  const spread = { loadBalancingConfig: [{ round_robin: {} }], loadBalancingPolicy: "round_robin" };
  for (
    const [target, serviceConfig] of [[rpc.server.url, first], [rpc.server.url, spread], [
      balanced,
      spread,
    ]] as const
  ) {
    await using client = grpcClient(Items, target, { serviceConfig });
    assertEquals(await client.get(ITEM), ITEM);
  }
  assertThrows(
    () => grpcClient(Items, balanced, { serviceConfig: first }),
    TypeError,
    "pick_first",
  );
  const serviceConfig = { methodConfig: [{ name: [{}], maxRequestMessageBytes: 5 }] };
  await using small = grpcClient(Items, balanced, { serviceConfig });
  await assertRejects(() => small.get(ITEM), GrpcError, "RESOURCE_EXHAUSTED");
});

ifAllowed.test("A definition of proto-loader reads from a Buffer", async () => {
  const requestDeserialize = (bytes: Buffer) => JSON.parse(bytes.toString("utf8")) as Item;
  const Loaded = { Get: { ...Items.Get, requestDeserialize, requestType: {} } };
  await using server = await new GrpcServer().add(Loaded, { get: (call) => call.request }).start({
    port: 0,
  });
  await using client = grpcClient(Loaded, server.url);
  assertEquals(await client.get(ITEM), ITEM);
});

ifAllowed.test("A definition of ts-proto, whose types name Buffer, fits a server and a client", async () => {
  const serialize = (item: Item): Buffer => Buffer.from(item.text);
  const deserialize = (bytes: Buffer): Item => ({ text: bytes.toString("utf8") });
  const Generated = {
    get: {
      path: "/test.Items/Get",
      requestStream: false,
      responseStream: false,
      requestSerialize: serialize,
      requestDeserialize: deserialize,
      responseSerialize: serialize,
      responseDeserialize: (bytes: Buffer): Item => ({ text: new TextDecoder().decode(bytes) }),
    },
  } as const;
  await using server = await new GrpcServer().addService(Generated, {
    get: (call, callback) => callback(null, call.request),
  })
    .start({ port: 0 });
  await using client = grpcClient(Generated, server.url);
  assertEquals(await client.get(ITEM), ITEM);
});
