import { assert, assertEquals, assertRejects, assertThrows } from "@std/assert";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import { connectWebSocket, type Handler, serve } from "../../web/mod.ts";
import {
  callContext,
  cborCodec,
  fromMessagePort,
  jsonCodec,
  logCalls,
  type RpcCallEntry,
  RpcClient,
  type RpcClientOptions,
  RpcError,
  RpcServer,
  type RpcServerOptions,
  RpcTarget,
} from "../mod.ts";

const sleep = (ms: number) => new Promise((resolve) => setTimeout(resolve, ms));

class Account extends RpcTarget {
  static open = 0;
  #balance = 0;
  constructor() {
    super();
    Account.open++;
  }
  add(amount: number) {
    return this.#balance += amount;
  }
  [Symbol.dispose]() {
    Account.open--;
  }
}

class Base {
  inherited() {
    return "never";
  }
}

class Arith extends Base {
  field = () => "never";
  aborted = Promise.withResolvers<unknown>();
  multiply({ a, b }: { a: number; b: number }) {
    return a * b;
  }
  async sleep(ms: number) {
    const { signal } = callContext();
    let timer: ReturnType<typeof setTimeout> | undefined;
    await new Promise<void>((resolve) => {
      timer = setTimeout(resolve, ms);
      signal.addEventListener("abort", () => {
        this.aborted.resolve(signal.reason);
        resolve();
      });
    });
    clearTimeout(timer);
    return ms;
  }
  fail(): number {
    const cause = new TypeError("deep down");
    throw Object.assign(new RangeError("out of range", { cause }), {
      code: "E_RANGE",
      expose: true,
    });
  }
  echo<T>(value: T) {
    return value;
  }
  *count(to: number) {
    for (let i = 1; i <= to; i++) yield i;
  }
  async *endless() {
    const { signal } = callContext();
    signal.addEventListener("abort", () => this.aborted.resolve("stopped"));
    for (let i = 0;; i++) {
      yield new Uint8Array(10_000).fill(i);
      if (i % 64 === 0) await sleep(0);
    }
  }
  async total(numbers: AsyncIterable<number>, start: number) {
    let sum = start;
    for await (const number of numbers) sum += number;
    return sum;
  }
  async first(numbers: AsyncIterable<number>) {
    for await (const number of numbers) return number;
  }
  who() {
    return { ...callContext().metadata };
  }
  open() {
    return new Account();
  }
  async transfer(from: Account, amount: number) {
    await sleep(1);
    return from.add(-amount);
  }
}

async function start(server: RpcServerOptions = {}, client: RpcClientOptions = {}) {
  const arith = new Arith();
  const running = await RpcServer.start({ port: 0, services: { Arith: arith }, ...server });
  const connected = await RpcClient.connect(running.url, client);
  return {
    server: running,
    client: connected,
    remote: connected.service<Arith>("Arith"),
    local: arith,
    async [Symbol.asyncDispose]() {
      await connected.close();
      await running.close();
    },
  };
}

ifAllowed.test("five calls at once share a connection, and a slow one holds up no other", async () => {
  await using rpc = await start();
  const gates = new Map<string, () => void>();
  rpc.server.register("Gate", {
    wait: (name: string) => new Promise<void>((resolve) => gates.set(name, resolve)),
    open: (name: string) => gates.get(name)!(),
  });
  const order: string[] = [];
  const names = ["a", "b", "c", "d", "e"];
  const calls = names.map((name) =>
    rpc.client.call("Gate.wait", [name]).then(() => order.push(name))
  );
  assertEquals(await rpc.remote.multiply({ a: 7, b: 8 }), 56);
  for (const name of ["d", "a", "e", "c", "b"]) await rpc.client.call("Gate.open", [name]);
  await Promise.all(calls);
  assertEquals(order, ["d", "a", "e", "c", "b"]);
  assertEquals(rpc.server.stats().connections, 1);
});

ifAllowed.test("only methods of the class itself can be called", async () => {
  await using rpc = await start();
  for (
    const name of ["constructor", "__proto__", "inherited", "field", "toString", "aborted", "x"]
  ) {
    const error = await assertRejects(
      () => rpc.client.call(`Arith.${name}`),
      RpcError,
      undefined,
      name,
    );
    assertEquals([error.code, error.notStarted], ["not_found", true], name);
  }
  await assertRejects(() => rpc.client.call("Nothing.x"), RpcError, "no method Nothing.x");
  await assertRejects(() => rpc.client.call("plain"), RpcError);
  assertEquals(rpc.server.services.Arith?.includes("multiply"), true);
});

ifAllowed.test("RpcServer.register() takes a list of methods, plain objects and schemas, and refuses what is not there", async () => {
  await using rpc = await start();
  const { server, client } = rpc;
  server.register("Some", new Arith(), { methods: ["multiply", "field"] });
  assertEquals(server.services.Some, ["multiply", "field"]);
  server.register("Plain", { double: (value: number) => value * 2, secret: 5 });
  assertEquals(await client.call("Plain.double", [4]), 8);
  server.register("Child", new Arith(), { methods: ["inherited"] });
  assertEquals(await client.call("Child.inherited"), "never");
  assertThrows(() => server.register("A", new Arith(), { methods: ["toString"] }), RpcError);
  assertThrows(() => server.register("A", new Arith(), { methods: ["constructor"] }), RpcError);
  assertThrows(() => server.register("A", {}), RpcError, "it has no methods");
  assertThrows(() => server.register("A b", new Arith()), RpcError, "not a name");
  assertThrows(() => server.register("A", null as never), RpcError, "not an object");
  assertThrows(
    () => server.register("A", new Arith(), { schemas: { nope: (a) => a } }),
    RpcError,
    "nope",
  );

  const schemas = {
    multiply: (args: unknown[]) => {
      const [{ a, b }] = args as [{ a: unknown; b: unknown }];
      if (typeof a !== "number" || typeof b !== "number") {
        throw Object.assign(new TypeError("two numbers, please"), { expose: true });
      }
      return [{ a, b: b + 1 }];
    },
    echo: () => undefined as never,
  };
  server.register("Checked", new Arith() as never, { schemas });
  assertEquals(await client.call("Checked.multiply", [{ a: 2, b: 3 }]), 8);
  const refused = await assertRejects(
    () => client.call("Checked.multiply", [{ a: "2", b: 3 }]),
    RpcError,
  );
  assertEquals(refused.code, "invalid_argument");
  assert(refused.message.endsWith("two numbers, please"));
  await assertRejects(
    () => client.call("Checked.echo", [1]),
    RpcError,
    "does not return the arguments",
  );
});

ifAllowed.test("an error keeps its class name, code and causes, and its stack stays at home", async () => {
  await using rpc = await start({ errorFields: ["cause"] });
  const error = await assertRejects(() => rpc.remote.fail(), Error);
  const { name, message, code, cause } = error as Error & { code: string; cause: Error };
  assertEquals([name, message, code, cause.name, cause.message], [
    "RangeError",
    "out of range",
    "E_RANGE",
    "TypeError",
    "deep down",
  ]);
  assertEquals(error.stack?.includes("rpc_test.ts:5"), false);
});

ifAllowed.test("the codec is negotiated; one that the server lacks is refused", async () => {
  const value = { list: [1, 2.5, -3], text: "Grüße 🙂", nested: { none: null, yes: true } };
  for (const codec of [jsonCodec, cborCodec]) {
    await using rpc = await start({}, { codecs: [codec] });
    assertEquals(await rpc.remote.echo(value), value, codec.name);
    assertEquals(await rpc.remote.echo(undefined), undefined);
  }
  await using rpc = await start();
  const rich = { bytes: new Uint8Array([1, 2]), at: new Date(5), big: 5n, map: new Map([[1, 2]]) };
  assertEquals(await rpc.remote.echo(rich), rich);
  const own = { ...jsonCodec, name: "own" };
  const refused = await assertRejects(
    () => RpcClient.connect(rpc.server.url, { codecs: [own] }),
    RpcError,
    "the codecs here are msgpack+classes, msgpack/4, json, cbor/3",
  );
  assertEquals(refused.code, "unsupported");
  await using second = await RpcClient.connect(rpc.server.url, { codecs: [own, jsonCodec] });
  assertEquals(await second.call("Arith.multiply", [{ a: 2, b: 2 }]), 4);
});

ifAllowed.test("the time for a call is limited by the client and by the server, and the method learns of it", async () => {
  await using rpc = await start({ limits: { handleTimeoutMs: 200 } });
  const hasty = rpc.client.service<Arith>("Arith", { timeoutMs: 20 });
  const error = await assertRejects(
    () => hasty.sleep(600_000),
    RpcError,
    "Arith.sleep took too long",
  );
  assertEquals(error.code, "timeout");
  assertEquals((await rpc.local.aborted.promise as RpcError).name, "RpcError");
  const byServer = await assertRejects(() => rpc.remote.sleep(600_000), RpcError);
  assertEquals(byServer.code, "timeout");
  assertEquals(await rpc.remote.multiply({ a: 1, b: 1 }), 1);
});

ifAllowed.test("connecting takes no longer than its time, and says why it failed", async () => {
  using silent = Deno.listen({ port: 0, hostname: "127.0.0.1" });
  const accepted = silent.accept();
  const { port } = silent.addr as Deno.NetAddr;
  const late = await assertRejects(
    () => RpcClient.connect(`tcp://127.0.0.1:${port}`, { connectTimeoutMs: 50 }),
    RpcError,
    "within 50 ms",
  );
  assertEquals(late.code, "timeout");
  (await accepted).close();
  silent.close();
  const gone = await assertRejects(() => RpcClient.connect(`tcp://127.0.0.1:${port}`), RpcError);
  assertEquals([gone.code, gone.notStarted], ["unavailable", true]);
  await assertRejects(() => RpcClient.connect("ftp://127.0.0.1:1"), RpcError, "ftp: is unknown");
  await assertRejects(
    () => RpcClient.connect("nowhere"),
    RpcError,
    "it is not like tcp://host:port",
  );
  await using web = serve({ port: 0 }, () => new Response("hello"));
  await assertRejects(
    () => RpcClient.connect(`tcp://127.0.0.1:${web.addr.port}`),
    RpcError,
    "The server speaks another protocol",
  );
});

ifAllowed.test("a call is cancelled by a signal or by itself, and its late result is dropped", async () => {
  await using rpc = await start();
  const controller = new AbortController();
  const call = rpc.client.call("Arith.sleep", [600_000], { signal: controller.signal });
  controller.abort(new Error("enough"));
  await assertRejects(() => call, Error, "enough");
  assertEquals((await rpc.local.aborted.promise as RpcError).code, "canceled");
  const own = rpc.remote.sleep(30);
  own.cancel();
  assertEquals((await assertRejects(() => own, RpcError)).code, "canceled");
  await assertRejects(
    () => rpc.client.call("Arith.multiply", [], { signal: AbortSignal.abort(new Error("early")) }),
    Error,
    "early",
  );
  await sleep(40);
  assertEquals(await rpc.remote.multiply({ a: 3, b: 3 }), 9);
  assertEquals(rpc.client.stats().active, 0);
});

ifAllowed.test("results and arguments can be streams, with errors at their end", async () => {
  await using rpc = await start();
  let sum = 0;
  for await (const number of rpc.remote.count(20_000)) sum += number;
  assertEquals(sum, 200_010_000);
  async function* numbers(fail = false) {
    for (let i = 1; i <= 10_000; i++) yield i;
    await sleep(0);
    if (fail) throw new SyntaxError("broken source");
  }
  assertEquals(await rpc.remote.total(numbers(), 5), 50_005_005);
  const error = await assertRejects(
    () => rpc.remote.total(numbers(true), 5),
    Error,
    "broken source",
  );
  assertEquals(error.name, "SyntaxError");
  assertEquals(rpc.client.stats().active, 0);
});

ifAllowed.test("a stream goes no further than its consumer, and ends when that leaves", async () => {
  await using rpc = await start();
  let count = 0;
  for await (const chunk of rpc.remote.endless()) {
    assertEquals(chunk[0], count & 255);
    if (++count === 100) break;
  }
  assertEquals(await rpc.local.aborted.promise, "stopped");
  assertEquals(await rpc.remote.multiply({ a: 2, b: 5 }), 10);

  let sent = 0;
  let returned = false;
  async function* source() {
    try {
      for (;; sent++) {
        yield sent;
        if (sent % 100 === 0) await sleep(0);
      }
    } finally {
      returned = true;
    }
  }
  assertEquals(await rpc.remote.first(source()), 0);
  while (!returned) await sleep(5);
});

ifAllowed.test("a consumer that rests stops the source after a window", async () => {
  await using rpc = await start();
  const stream = await rpc.remote.endless();
  assertEquals((await stream.next()).value?.length, 10_000);
  await sleep(50);
  const { calls, active } = rpc.server.stats();
  assertEquals([calls, active], [0, 1]);
  let size = 0;
  for await (const chunk of stream) if ((size += chunk.length) > 2_000_000) break;
});

ifAllowed.test("objects stay on the server: their methods are called, they are passed back and released", async () => {
  await using rpc = await start();
  Account.open = 0;
  {
    using account = await rpc.remote.open();
    assertEquals(await account.add(5), 5);
    assertEquals(await rpc.remote.transfer(account as never, 2), 3);
    assertEquals(Account.open, 1);
  }
  await rpc.remote.multiply({ a: 1, b: 1 });
  assertEquals(Account.open, 0);
  await rpc.remote.open();
  await rpc.client.close();
  while (Account.open > 0) await sleep(5);
});

ifAllowed.test("calls on results that have not come take one round trip", async () => {
  await using rpc = await start();
  const { remote } = rpc;
  assertEquals(await remote.open().result.add(7), 7);
  const product = remote.multiply({ a: 2, b: 3 });
  assertEquals(await remote.echo(product), 6);
  // The result has come already: the client passes it on.
  assertEquals(await remote.echo(product), 6);
  const account = remote.open();
  await account;
  assertEquals(await account.result.add(1), 1);
  await assertRejects(() => remote.echo(remote.fail()), Error, "out of range");
  const none = (remote.multiply({ a: 1, b: 1 }) as unknown as { result: Account }).result;
  await assertRejects(async () => await none.add(1), Error, "The result has no method add");
});

ifAllowed.test("interceptors on both sides see, change and refuse calls", async () => {
  const log: RpcCallEntry[] = [];
  const server: RpcServerOptions = {
    interceptors: [
      logCalls((entry) => log.push(entry)),
      (context, next) => {
        if (context.metadata.token !== "secret") {
          throw Object.assign(new Error("who are you?"), { expose: true });
        }
        return next();
      },
    ],
  };
  const client: RpcClientOptions = {
    interceptors: [
      (request, next) => {
        if (request.method !== "fail") request.metadata.token = "secret";
        return next();
      },
      logCalls((entry) => log.push(entry)),
    ],
  };
  await using rpc = await start(server, { ...client, metadata: { app: "test" } });
  assertEquals(await rpc.remote.who(), { app: "test", token: "secret" });
  await assertRejects(() => rpc.remote.fail(), Error, "who are you?");
  assertEquals(
    log.map(({ side, method, error }) => [side, method, (error as Error | undefined)?.message]),
    [
      ["server", "who", undefined],
      ["client", "who", undefined],
      ["server", "fail", "who are you?"],
      ["client", "fail", "who are you?"],
    ],
  );
});

ifAllowed.test("calls go over Unix sockets, HTTP, WebSockets and between threads", async () => {
  const folder = await Deno.makeTempDir();
  await using server = await RpcServer.start({
    path: `${folder}/rpc.sock`,
    services: { Arith: new Arith() },
  });
  // A web application keeps its other paths.
  const beside: Handler = (request, info) =>
    new URL(request.url).pathname === "/_rpc_"
      ? server.fetch(request, info)
      : new Response("hello");
  const app = serve({ port: 0, connect: server.fetch }, beside);
  const upgrades = serve({ port: 0 }, beside);
  const deno = Deno.serve({ port: 0, hostname: "127.0.0.1", onListen() {} }, server.fetch);
  const http = `http://127.0.0.1:${app.addr.port}`;
  const targets = [
    server.url,
    server,
    `${http}/_rpc_`,
    `http://127.0.0.1:${upgrades.addr.port}`,
    `ws://127.0.0.1:${upgrades.addr.port}/_rpc_`,
    `ws://127.0.0.1:${deno.addr.port}/_rpc_`,
  ];
  for (const url of targets) {
    await using client = await RpcClient.connect(url);
    assertEquals(await client.call("Arith.multiply", [{ a: 6, b: 7 }]), 42);
    const big = new Uint8Array(3_000_000).fill(7);
    assertEquals((await client.call("Arith.echo", [big]) as Uint8Array).length, big.length);
  }
  assertEquals(await (await fetch(http)).text(), "hello");
  await assertRejects(
    () => RpcClient.connect(`http://127.0.0.1:${upgrades.addr.port}/other`),
    RpcError,
    "HTTP/1.1 200 OK",
  );
  await assertRejects(
    () => RpcClient.connect(`ws://127.0.0.1:${upgrades.addr.port}/other`),
    RpcError,
  );
  for (const { addr } of [upgrades, deno]) {
    const headers = { origin: "https://other.example" };
    await assertRejects(
      () => connectWebSocket(`ws://127.0.0.1:${addr.port}/_rpc_`, { headers }),
      Error,
      "403",
    );
  }
  const { port1, port2 } = new MessageChannel();
  const served = server.serve(fromMessagePort(port2));
  {
    await using client = await RpcClient.over(() => fromMessagePort(port1));
    assertEquals(await client.call("Arith.multiply", [{ a: 6, b: 7 }]), 42);
  }
  await served;
  await app.close();
  await upgrades.close();
  await deno.shutdown();
  await Deno.remove(folder, { recursive: true });
});

ifAllowed.test("the debug page lists services, methods and calls, and escapes names", async () => {
  await using rpc = await start();
  await rpc.remote.multiply({ a: 1, b: 1 });
  const page = await rpc.server.fetch(new Request("http://a/_rpc_")).text();
  assert(/Arith[\s\S]*<td>multiply<\/td><td>1<\/td>/.test(page));
  const json = await rpc.server.fetch(
    new Request("http://a/_rpc_", { headers: { accept: "application/json" } }),
  ).json();
  assertEquals(json.stats.methods["Arith.multiply"].calls, 1);
  const post = rpc.server.fetch(new Request("http://a/_rpc_", { method: "POST" }));
  assertEquals(post.status, 405);
  const foreign = rpc.server.fetch(
    new Request("http://a/", { headers: { upgrade: "websocket", origin: "http://b", host: "a" } }),
  );
  assertEquals(foreign.status, 403);
});

ifAllowed.test("a lost connection fails the calls that run, and the next one connects again", async () => {
  const rpc = await start();
  const { port, url } = rpc.server;
  const running = rpc.remote.sleep(600_000);
  const lost = assertRejects(() => running, RpcError);
  // The server must have the first call, or it would end the connection at once.
  await rpc.remote.multiply({ a: 1, b: 1 });
  rpc.server.close();
  const refused = await assertRejects(() => rpc.remote.multiply({ a: 1, b: 1 }), RpcError);
  assertEquals([refused.code, refused.notStarted], ["unavailable", true]);
  running.cancel();
  await lost;
  await rpc.server.finished;
  await using again = await RpcServer.start({ port, services: { Arith: new Arith() } });
  assertEquals(again.url, url);
  assertEquals(await rpc.remote.multiply({ a: 2, b: 2 }), 4);
  await rpc.client.close();
  const closed = await assertRejects(() => rpc.remote.multiply({ a: 2, b: 2 }), RpcError);
  assertEquals(closed.code, "canceled");
});

ifAllowed.test("RpcServer.close() lets calls finish", async () => {
  const rpc = await start();
  const running = rpc.remote.sleep(50);
  await rpc.remote.multiply({ a: 1, b: 1 });
  await rpc.server.close();
  assertEquals(await running, 50);
  await rpc.client.close();
});
