import { assert, assertEquals, assertRejects, assertThrows } from "@std/assert";
import { delay } from "@std/async";
import { freePort } from "../../_internal/testing/free_port.ts";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import { type Item, Items } from "./_test_service.ts";
import {
  type CallOptions,
  type Compression,
  errorDetails,
  errorDetailType,
  grpcClient,
  type GrpcClientOptions,
  GrpcError,
  GrpcServer,
  type GrpcServerOptions,
  Metadata,
  richError,
  type ServerCall,
  type ServiceHandlers,
  status,
  type StatusObject,
} from "./mod.ts";

type Call = ServerCall<Item, Item>;

const echo: ServiceHandlers<typeof Items> = {
  get: (call: Call) => call.request,
  async *list(call: Call) {
    for (let count = 0; count < call.request.count!; count++) {
      yield { text: call.request.text, count };
    }
  },
  async collect(call: Call) {
    let text = "";
    let count = 0;
    for await (const item of call) {
      text += item.text;
      count++;
    }
    return { text, count };
  },
  async *talk(call: Call) {
    for await (const item of call) yield { text: item.text.toUpperCase() };
  },
};

async function start(
  handlers: ServiceHandlers<typeof Items> = echo,
  options: GrpcServerOptions = {},
  clientOptions: GrpcClientOptions = {},
  way: "add" | "addService" = "add",
) {
  const server = await new GrpcServer(options)[way](Items, handlers).start({ port: 0 });
  const client = grpcClient(Items, `localhost:${server.port}`, clientOptions);
  return {
    server,
    client,
    async [Symbol.asyncDispose]() {
      await client[Symbol.asyncDispose]();
      await server.close();
    },
  };
}

async function all<T>(values: AsyncIterable<T>): Promise<T[]> {
  const list: T[] = [];
  for await (const value of values) list.push(value);
  return list;
}

async function failure(promise: Promise<unknown>): Promise<GrpcError> {
  return await assertRejects(() => promise, GrpcError);
}

ifAllowed.test("GrpcServer and grpcClient() make the four kinds of calls", async () => {
  await using test = await start();
  const { client } = test;
  assertEquals(await client.get({ text: "a" }), { text: "a" });
  assertEquals(await client.Get({ text: "b" }), { text: "b" });
  assertEquals((await all(client.list({ text: "a", count: 3 }))).map(({ count }) => count), [
    0,
    1,
    2,
  ]);
  assertEquals(await client.collect([{ text: "a" }, { text: "b" }]), { text: "ab", count: 2 });
  assertEquals(await all(client.talk([{ text: "a" }, { text: "b" }])), [{ text: "A" }, {
    text: "B",
  }]);
});

ifAllowed.test("grpcClient() talks in turns over one stream", async () => {
  await using test = await start();
  const call = test.client.talk();
  for (const text of ["x", "y", "z"]) {
    await call.write({ text });
    assertEquals((await call.next()).value, { text: text.toUpperCase() });
  }
  await call.end();
  assertEquals((await call.next()).done, true);
  assertEquals((await call.status).code, status.OK);
});

ifAllowed.test("GrpcServer runs handlers written for grpc-js", async () => {
  await using test = await start(
    {
      get(call, callback) {
        const trailer = new Metadata({ "x-trailer": "1" });
        if (call.request.text === "bad") {
          callback({ code: status.NOT_FOUND, details: "no such item" });
        } else callback(null, { text: call.request.text + "!" }, trailer);
      },
      list(call) {
        call.write({ text: "one" });
        setTimeout(() => {
          call.write({ text: "two" });
          call.end();
        }, 1);
      },
    },
    {},
    {},
    "addService",
  );
  let ended: StatusObject | undefined;
  const options: CallOptions = { onStatus: (found) => ended = found };
  assertEquals(await test.client.get({ text: "a" }, options), { text: "a!" });
  assertEquals(ended!.metadata.get("x-trailer"), ["1"]);
  const error = await failure(test.client.get({ text: "bad" }));
  assertEquals([error.code, error.details], [status.NOT_FOUND, "no such item"]);
  assertEquals(await all(test.client.list({ text: "" })), [{ text: "one" }, { text: "two" }]);
});

ifAllowed.test("GrpcServer sends what handlers throw as the call's status", async () => {
  const details = "100 % größer\n";
  await using test = await start({
    get(call: Call) {
      if (call.request.text === "plain") {
        throw Object.assign(new Error("plain error"), { expose: true });
      }
      const metadata = new Metadata({ "reason-bin": new Uint8Array([1, 255]) });
      throw new GrpcError(status.OUT_OF_RANGE, details, metadata);
    },
    async *list() {
      yield { text: "first" };
      throw new GrpcError(status.DATA_LOSS, "torn");
    },
  });
  const error = await failure(test.client.get({ text: "" }));
  assertEquals([error.code, error.details], [status.OUT_OF_RANGE, details]);
  assertEquals(error.metadata.get("reason-bin"), [new Uint8Array([1, 255])]);
  const plain = await failure(test.client.get({ text: "plain" }));
  assertEquals([plain.code, plain.details], [status.UNKNOWN, "plain error"]);
  const call = test.client.list({ text: "" });
  assertEquals((await call.next()).value, { text: "first" });
  assertEquals((await failure(call.next())).code, status.DATA_LOSS);
  assertEquals((await failure(test.client.collect([]))).code, status.UNIMPLEMENTED);
});

ifAllowed.test("GrpcServer and grpcClient() exchange metadata, binary too", async () => {
  await using test = await start({
    get(call: Call) {
      const answer = new Metadata({
        "x-peer": call.getPeer(),
        "raw-bin": new Uint8Array([0, 128]),
      });
      call.sendMetadata(answer);
      call.setTrailer(new Metadata({ "x-last": call.metadata.get("x-first") as string[] }));
      return { text: String(call.metadata.get("key-bin")[0]) };
    },
  });
  let initial: Metadata | undefined;
  let last: StatusObject | undefined;
  const response = await test.client.get({ text: "" }, {
    metadata: { "X-First": ["a", "b"], "key-bin": new Uint8Array([7, 8]) },
    onMetadata: (metadata) => initial = metadata,
    onStatus: (found) => last = found,
  });
  assertEquals(response.text, "7,8");
  assert(String(initial!.get("x-peer")[0]).startsWith("127.0.0.1:"));
  assertEquals(initial!.get("raw-bin"), [new Uint8Array([0, 128])]);
  assertEquals(last!.metadata.get("x-last"), ["a", "b"]);
  assertThrows(() => new Metadata({ "a b": "c" }), TypeError);
  assertThrows(() => new Metadata({ "a-bin": "c" }), TypeError);
  assertThrows(() => new Metadata({ a: "ü" }), TypeError);
});

ifAllowed.test("grpcClient() gives up at the deadline, and the handler learns of it", async () => {
  const seen: Promise<boolean>[] = [];
  await using test = await start({
    get(call: Call) {
      assert(call.getDeadline() instanceof Date);
      seen.push(
        new Promise((resolve) => {
          if (call.signal.aborted) resolve(call.cancelled);
          call.signal.addEventListener("abort", () => resolve(call.cancelled));
        }),
      );
      return new Promise(() => {});
    },
  });
  // On a busy machine the first ones may pass before the server is reached.
  for (let timeoutMs = 20; seen.length === 0; timeoutMs *= 2) {
    const error = await failure(test.client.get({ text: "" }, { timeoutMs }));
    assertEquals(error.code, status.DEADLINE_EXCEEDED);
  }
  assertEquals(await seen[0], true);
  const past = await failure(test.client.get({ text: "" }, { deadline: Date.now() - 1 }));
  assertEquals(past.code, status.DEADLINE_EXCEEDED);
});

ifAllowed.test("grpcClient() cancels: by signal, by cancel(), by leaving the loop", async () => {
  let open = 0;
  const opened = { resolve: () => {} };
  await using test = await start({
    async *talk(call: Call) {
      open++;
      opened.resolve();
      try {
        for await (const item of call) yield item;
      } finally {
        open--;
        opened.resolve();
      }
    },
  });
  const change = () => new Promise<void>((resolve) => opened.resolve = resolve);
  const abort = new AbortController();
  const ways: ((call: AsyncIterableIterator<Item> & { cancel(): void }) => Promise<unknown>)[] = [
    (call) => failure((abort.abort(), call.next() as Promise<unknown>)),
    (call) => failure((call.cancel(), call.next() as Promise<unknown>)),
    (call) => call.return!(),
  ];
  for (const way of ways) {
    let changed = change();
    const call = test.client.talk(undefined, {
      signal: abort.signal.aborted ? null! : abort.signal,
    });
    await call.write({ text: "a" });
    await changed;
    assertEquals(open, 1);
    changed = change();
    const error = await way(call);
    if (error instanceof GrpcError) assertEquals(error.code, status.CANCELLED);
    await changed;
    assertEquals(open, 0);
  }
});

for (const compression of ["gzip", "deflate", "zstd"] as Compression[]) {
  ifAllowed.test(`GrpcServer and grpcClient() compress with ${compression}, bombs are refused`, async () => {
    await using test = await start(echo, { compression, limits: { receiveMessageBytes: 50_000 } });
    const text = "compress me ".repeat(1_000);
    assertEquals(await test.client.get({ text }, { compression }), { text });
    const bomb = { text: "0".repeat(60_000) };
    const error = await failure(test.client.get(bomb, { compression }));
    assertEquals(error.code, status.RESOURCE_EXHAUSTED);
  });
}

ifAllowed.test("GrpcServer refuses messages beyond its limit", async () => {
  await using test = await start(echo, { limits: { receiveMessageBytes: 1_000 } });
  const error = await failure(test.client.get({ text: "x".repeat(1_000) }));
  assertEquals(error.code, status.RESOURCE_EXHAUSTED);
  assertEquals((await test.client.get({ text: "x".repeat(900) })).text.length, 900);
});

ifAllowed.test("grpcClient() sends large messages, split over frames, many at a time", async () => {
  await using test = await start();
  const texts = Array.from({ length: 20 }, (_, index) => String(index).repeat(100_000));
  const responses = await Promise.all(texts.map((text) => test.client.get({ text })));
  assertEquals(responses.map(({ text }) => text), texts);
});

ifAllowed.test("grpcClient() says which server it can't reach, and waits where it is told to", async () => {
  const port = freePort();
  await using client = grpcClient(Items, `127.0.0.1:${port}`);
  const error = await failure(client.get({ text: "" }));
  assertEquals(error.code, status.UNAVAILABLE);
  assert(error.details.includes(`127.0.0.1:${port}`));
  const late = client.get({ text: "late" }, { waitForReady: true });
  await using server = await new GrpcServer().add(Items, echo).start({ port });
  assertEquals(await late, { text: "late" });
  assertEquals(server.port, port);
});

ifAllowed.test("GrpcServer.close() lets calls finish, and the client connects anew", async () => {
  const go = Promise.withResolvers<void>();
  const begun = Promise.withResolvers<void>();
  const first = await new GrpcServer().add(Items, {
    async get(call: Call) {
      begun.resolve();
      await go.promise;
      return call.request;
    },
  }).start({ port: 0 });
  const { port } = first;
  await using client = grpcClient(Items, `127.0.0.1:${port}`);
  const running = client.get({ text: "slow" });
  await begun.promise;
  const closed = first.close();
  go.resolve();
  assertEquals(await running, { text: "slow" });
  await closed;
  await using _second = await new GrpcServer().add(Items, echo).start({ port });
  assertEquals(await client.get({ text: "again" }), { text: "again" });
});

ifAllowed.test("GrpcServer runs interceptors around handlers", async () => {
  const log: string[] = [];
  await using test = await start(echo, {
    interceptors: [async (call, next) => {
      log.push(call.getPath());
      if (call.metadata.get("token")[0] !== "open") {
        throw new GrpcError(status.UNAUTHENTICATED, "who are you?");
      }
      await next();
      log.push("done");
    }],
  });
  assertEquals((await failure(test.client.get({ text: "" }))).code, status.UNAUTHENTICATED);
  assertEquals(await test.client.get({ text: "a" }, { metadata: { token: "open" } }), {
    text: "a",
  });
  assertEquals(log, ["/test.Items/Get", "/test.Items/Get", "done"]);
});

ifAllowed.test("GrpcServer sends the handler's status if an interceptor does not await it", async () => {
  const refuse = () => Promise.reject(new GrpcError(status.NOT_FOUND, "No such item"));
  for (const get of [refuse, () => delay(1).then(refuse)]) {
    await using test = await start({ ...echo, get }, {
      interceptors: [(_, next) => Promise.resolve(void next())],
    });
    assertEquals((await failure(test.client.get({ text: "" }))).code, status.NOT_FOUND);
  }
});

ifAllowed.test("GrpcServer keeps the text of a system's error from the client", async () => {
  const get = () => Promise.reject(new Error("Cannot reach postgres://app:secret@db"));
  await using test = await start({ ...echo, get });
  assertEquals((await failure(test.client.get({ text: "" }))).details, "Unknown Error");
});

Deno.test("GrpcServer.add() refuses handlers without a method and services given twice", () => {
  const misspelt = { gett: () => ({ text: "" }) } as ServiceHandlers<typeof Items>;
  assertThrows(() => new GrpcServer().add(Items, misspelt), TypeError, "no method gett");
  assertThrows(() => new GrpcServer().add(Items, echo).add(Items, echo), TypeError, "already");
  // deno-lint-ignore no-explicit-any -- what JavaScript may pass
  assertThrows(() => new GrpcServer().add(undefined as any, {}), TypeError, "service is needed");
});

ifAllowed.test("GrpcServer counts its calls, also on a page", async () => {
  await using test = await start({
    get(call: Call) {
      if (call.request.text === "") throw new GrpcError(status.NOT_FOUND, "nothing");
      return call.request;
    },
  });
  await test.client.get({ text: "a" });
  await failure(test.client.get({ text: "" }));
  const { calls, active, methods } = test.server.stats();
  assertEquals([calls, active, methods["test.Items/Get"]!.errors], [2, 0, 1]);
  const page = await test.server.statusPage().text();
  assert(page.includes("test.Items") && page.includes("<td>Get</td><td>2</td><td>1</td>"));
});

ifAllowed.test({
  name: "GrpcServer and grpcClient() meet at a socket in the file system",
  ignore: Deno.build.os === "windows",
  async fn() {
    const folder = await Deno.makeTempDir();
    const path = `${folder}/grpc.sock`;
    {
      await using server = await new GrpcServer().add(Items, echo).start({ path });
      await using client = grpcClient(Items, `unix:${path}`);
      assertEquals(await client.get({ text: "a" }), { text: "a" });
      assertEquals([server.hostname, server.port], [path, 0]);
    }
    await Deno.remove(folder, { recursive: true });
  },
});

ifAllowed.test("richError() and errorDetails() carry details that programs can read", async () => {
  await using test = await start({
    get() {
      const fieldViolations = [{ field: "text", description: "is empty" }];
      throw richError(status.INVALID_ARGUMENT, "invalid", [
        [errorDetailType("BadRequest"), { fieldViolations }],
        [errorDetailType("RetryInfo"), { retryDelay: { seconds: 3n } }],
      ]);
    },
  });
  const [bad, retry] = errorDetails(await failure(test.client.get({ text: "" })));
  assertEquals(bad!.type, "google.rpc.BadRequest");
  const [violation] = bad!.message!.fieldViolations as { field: string }[];
  assertEquals(violation!.field, "text");
  assertEquals(retry!.message, { retryDelay: { seconds: 3n, nanos: 0 } });
});

ifAllowed.test("grpcClient() asks for credentials for each call", async () => {
  await using test = await start({
    get: (call: Call) => ({ text: String(call.metadata.get("authorization")) }),
  });
  let count = 0;
  const credentials = ({ path }: { path: string }) =>
    Promise.resolve({ authorization: `${path} ${++count}` });
  for (const text of ["/test.Items/Get 1", "/test.Items/Get 2"]) {
    assertEquals(await test.client.get({ text: "" }, { credentials }), { text });
  }
  const refused = () => Promise.reject(new GrpcError(status.UNAUTHENTICATED, "log in first"));
  const error = await failure(test.client.get({ text: "" }, { credentials: refused }));
  assertEquals(error.code, status.UNAUTHENTICATED);
});

ifAllowed.test("GrpcServer sends any text as the details of a status", async () => {
  await using test = await start({
    get: ({ request }: Call) => Promise.reject(new GrpcError(status.NOT_FOUND, request.text)),
  });
  for (const text of ["no such room: ", " ", "", "\n100 %", "ä".repeat(100_000)]) {
    const { code, details } = await failure(test.client.get({ text }));
    assertEquals([code, details], [status.NOT_FOUND, text.slice(0, 1_024)]);
  }
});

ifAllowed.test("GrpcServer fails a call whose response can't be sent", async () => {
  await using test = await start({
    get: ({ request }: Call) => request.text === "" ? { text: 1n } : request,
    list(call: Call) {
      call.write(call.request);
      call.end();
    },
  }, { limits: { sendMessageBytes: 50 } });
  const large = { text: "x".repeat(50) };
  assertEquals((await failure(test.client.get(large))).code, status.RESOURCE_EXHAUSTED);
  assertEquals((await failure(all(test.client.list(large)))).code, status.RESOURCE_EXHAUSTED);
  assert(
    (await failure(test.client.get({ text: "" }))).details.startsWith("Cannot write the response"),
  );
});

ifAllowed.test("writes that nobody awaits are harmless after a call has ended, on both sides", async () => {
  const written = Promise.withResolvers<void>();
  await using test = await start({
    talk(call: Call) {
      call.sendMetadata(new Metadata());
      call.signal.onabort = () => written.resolve(void call.write({ text: "late" }));
    },
  });
  const call = test.client.talk();
  await call.metadata;
  call.cancel();
  call.write({ text: "late" });
  await written.promise;
  assertEquals((await call.status).code, status.CANCELLED);
});

ifAllowed.test("GrpcServer streams what an async handler returns", async () => {
  await using test = await start({ list: () => Promise.resolve([{ text: "a" }]) });
  assertEquals(await all(test.client.list({ text: "" })), [{ text: "a" }]);
});

ifAllowed.test("streams that nobody reads stop their source and stall no other call", async () => {
  let sent = 0;
  await using test = await start({
    ...echo,
    *list() {
      while (sent < 1_000) yield { text: "x".repeat(65_536), count: sent++ };
    },
  });
  const calls = Array.from({ length: 8 }, () => test.client.list({ text: "" }));
  for (let round = 0; round < 20; round++) {
    await test.client.get({ text: "" }, { timeoutMs: 120_000 });
  }
  assert(sent <= 8 * 5, `${sent} messages were produced`);
  for (const call of calls) call.cancel();
});

ifAllowed.test("cancelling many calls leaves the connection and its other calls alone", async () => {
  await using test = await start();
  const [kept, ...calls] = Array.from({ length: 900 }, () => test.client.talk());
  await test.client.get({ text: "" });
  for (const call of calls) call.cancel();
  await kept!.write({ text: "a" });
  await kept!.end();
  assertEquals(await all(kept!), [{ text: "A" }]);
});

ifAllowed.test("grpcClient() runs interceptors around all kinds of calls, and merges metadata", async () => {
  const log: string[] = [];
  await using test = await start(
    {
      ...echo,
      get: ({ metadata }: Call) => ({
        text: ["a", "b", "c"].map((key) => metadata.get(key)).join(),
      }),
      collect: () => Promise.reject(new GrpcError(status.NOT_FOUND, "")),
    },
    {},
    {
      call: { metadata: { a: "1", b: "1" } },
      interceptors: [
        async ({ path }, next) =>
          void log.push(`${path} ${await next().then(() => 0, ({ code }) => code)}`),
        async ({ metadata }, next) => {
          await delay(1);
          metadata.set("c", "3");
          await next();
        },
      ],
    },
  );
  assertEquals(await test.client.get({ text: "" }, { metadata: { b: "2" } }), { text: "1,2,3" });
  assertEquals(await all(test.client.talk([{ text: "a" }])), [{ text: "A" }]);
  assertEquals((await failure(test.client.collect([]))).code, status.NOT_FOUND);
  assertEquals(log, ["/test.Items/Get 0", "/test.Items/Talk 0", "/test.Items/Collect 5"]);
  await using refusing = await start(echo, {}, {
    interceptors: [() => Promise.reject(new GrpcError(status.UNAUTHENTICATED, ""))],
  });
  assertEquals((await failure(refusing.client.get({ text: "" }))).code, status.UNAUTHENTICATED);
  assertEquals(refusing.server.stats().calls, 0);
});

ifAllowed.test("grpcClient() retries streams until the response begins or too much was sent", async () => {
  const retryPolicy = {
    maxAttempts: 3,
    initialBackoff: "0.001s",
    maxBackoff: "0.001s",
    backoffMultiplier: 1,
    retryableStatusCodes: [status.UNAVAILABLE],
  };
  await using test = await start(
    {
      async *talk(call: Call) {
        const items = await all(call);
        if (items[0]!.text === "begun") call.sendMetadata(new Metadata());
        if (call.metadata.get("grpc-previous-rpc-attempts")[0] !== "2") {
          throw new GrpcError(
            status.UNAVAILABLE,
            "busy",
          );
        }
        yield* items;
      },
    },
    {},
    { serviceConfig: { methodConfig: [{ name: [{}], retryPolicy }] } },
  );
  const items = [{ text: "a" }, { text: "b" }];
  assertEquals(await all(test.client.talk(items)), items);
  for (const text of ["begun", "x".repeat(300_000)]) {
    await failure(all(test.client.talk([{ text }])));
  }
  assertEquals(test.server.stats().calls, 5);
});

ifAllowed.test("calls go on without a failure while connections reach their maximum age", async () => {
  await using server = await new GrpcServer().add(Items, {
    ...echo,
    list: (call: Call) => [{ text: call.getPeer() }],
  }).start({ port: 0, http2Limits: { maxAgeMs: 20 } });
  await using client = grpcClient(Items, `127.0.0.1:${server.port}`);
  const long = client.talk();
  const peers = new Set<string>();
  while (peers.size < 3) {
    for await (const { text } of client.list({ text: "" })) peers.add(text);
    await delay(5);
  }
  await long.write({ text: "a" });
  assertEquals((await long.next()).value, { text: "A" });
  await client.close();
  assertEquals((await failure(long.next())).code, status.CANCELLED);
});

ifAllowed.test("grpcClient() gives up on a server that does not reply to keepalive pings", async () => {
  using silent = Deno.listen({ hostname: "127.0.0.1", port: 0 });
  await using client = grpcClient(Items, `127.0.0.1:${silent.addr.port}`, {
    http2Limits: { keepaliveMs: 20, keepaliveTimeoutMs: 20, headTimeoutMs: Infinity },
  });
  const failed = failure(client.get({ text: "" }));
  using _connection = await silent.accept();
  assertEquals((await failed).code, status.UNAVAILABLE);
});

ifAllowed.test("options that would be ignored are errors", async () => {
  await using test = await start();
  assertThrows(() => new GrpcServer({ interceptor: [] } as never), TypeError, '"interceptor"');
  assertThrows(() => grpcClient(Items, "localhost:1", { ssl: true } as never), TypeError, '"ssl"');
  assertThrows(() => grpcClient(Items, "http://localhost:1", { tls: true }), TypeError, "tls");
  assertThrows(
    () => test.client.get({ text: "" }, new Metadata() as never),
    TypeError,
    "{ metadata }",
  );
  assertThrows(() => new Metadata({ connection: "close" }), TypeError, "connection");
  assertThrows(() => new Metadata({ id: 5 as never }), TypeError, "a string");
});
