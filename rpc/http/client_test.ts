import { assert, assertEquals, assertInstanceOf, assertRejects, assertThrows } from "@std/assert";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import { ReverseProxy } from "../../web/proxy/mod.ts";
import { App, bearerAuth, serve } from "../../web/mod.ts";
import {
  callContext,
  CallVariable,
  cborCodec,
  HttpRpcClient,
  type HttpRpcClientOptions,
  jsonCodec,
  messagePackCodec,
  RemoteError,
  RpcClient,
  RpcError,
  RpcServer,
  type RpcServerOptions,
  RpcTarget,
} from "../mod.ts";

class Inbox extends RpcTarget {
  static disposed = 0;
  count() {
    return 1;
  }
  [Symbol.dispose]() {
    Inbox.disposed++;
  }
}

class Shop {
  echo(value: unknown) {
    return value;
  }
  add(a: number, b = 10) {
    return a + b;
  }
  fail() {
    throw Object.assign(new RangeError("no tea", { cause: new Error("sold out") }), {
      code: "stock",
      status: 409,
      secret: "x",
    });
  }
  context() {
    const { metadata, remainingMs, request } = callContext();
    return { metadata, hasDeadline: remainingMs !== Infinity, method: request?.method };
  }
  async upload(title: string, first: File, more: { parts: Blob[] }) {
    const { name, type, lastModified } = first;
    const parts = await Promise.all(more.parts.map((part) => part.text()));
    return { title, name, type, lastModified, bytes: await first.arrayBuffer(), parts };
  }
  *count() {
    yield 1;
  }
  inbox() {
    return new Inbox();
  }
}

/** A server and its client without a port. */
function pair(serverOptions: RpcServerOptions = {}, options: HttpRpcClientOptions = {}) {
  const server = new RpcServer({ services: { Shop: new Shop() }, ...serverOptions });
  const client = new HttpRpcClient("http://localhost/_rpc_", { fetch: server.post, ...options });
  const shop = client.service<Shop>("Shop");
  return { server, client, shop, [Symbol.asyncDispose]: () => server.close() };
}

/** A service whose method waits until its call is aborted or its gate opens. */
function waiting() {
  const [started, aborted] = [Promise.withResolvers<void>(), Promise.withResolvers<unknown>()];
  const gate = Promise.withResolvers<number>();
  const wait = () => {
    const { signal } = callContext();
    signal.addEventListener("abort", () => aborted.resolve(signal.reason));
    started.resolve();
    return gate.promise;
  };
  return { services: { Gate: { wait } }, started: started.promise, aborted: aborted.promise, gate };
}

async function outcomeOf(call: Promise<unknown>) {
  try {
    return { value: await call };
  } catch (error) {
    const { message, cause, constructor } = error as Error;
    return { ...error as object, constructor, message, cause: (cause as Error)?.message };
  }
}

for (const codec of [messagePackCodec, cborCodec, jsonCodec]) {
  Deno.test(`\`HttpRpcClient\` gets what a connection gets, in ${codec.name}`, async () => {
    await using both = pair({ errorFields: ["status"], codecs: [codec] });
    both.server.register("Checked", { size: (text: string) => text.length }, {
      schemas: {
        size: ([text]) => {
          if (typeof text !== "string") throw new TypeError("not a text");
          return [text];
        },
      },
    });
    await using connected = await RpcClient.connect(both.server, { codecs: [codec] });
    const values = [1, "é", null, undefined, 2n ** 60n, new Date(5), new Map([["a", [undefined]]])];
    const calls: [string, unknown[]][] = [
      ...values.map((value): [string, unknown[]] => ["Shop.echo", [value]]),
      ["Shop.echo", [new Uint8Array([1, 2])]],
      ["Shop.echo", [{ nested: /x/ }]],
      ["Shop.add", [1, undefined]],
      ["Shop.add", [Promise.resolve(1), 2]],
      ["Shop.fail", []],
      ["Shop.missing", []],
      ["Shop.constructor", []],
      ["Checked.size", [4]],
      ["Checked.size", ["four"]],
    ];
    const client = new HttpRpcClient("http://localhost", {
      fetch: both.server.post,
      codecs: [codec],
    });
    for (const [name, args] of calls) {
      const expected = await outcomeOf(connected.call(name, args));
      assertEquals(await outcomeOf(client.call(name, args)), expected, name);
    }
    assertEquals(await both.shop.add(both.shop.add(1, 2), 4), 7);
    assertEquals((await assertRejects(() => both.shop.fail(), RemoteError)).code, "stock");
  });
}

Deno.test("`HttpRpcClient` names the server's codecs if none fits", async () => {
  await using both = pair({ codecs: [jsonCodec] }, { codecs: [cborCodec] });
  const error = await assertRejects(() => both.shop.echo(1), RpcError, "its codecs are json");
  assertEquals([error.code, error.notStarted], ["unsupported", true]);
});

ifAllowed.test("`HttpRpcClient` sends files wherever they stand, and leaves the arguments alone", async () => {
  await using both = pair();
  await using web = serve({ port: 0 }, both.server.post);
  const bytes = Uint8Array.from({ length: 300_000 }, (_, at) => at % 251);
  const file = new File([bytes], 'tée "1".png', { type: "image/png", lastModified: 1.7e12 });
  const more = { parts: [new Blob([]), new Blob(["two"])] };

  const shop = new HttpRpcClient(web.url).service<Shop>("Shop");
  assertEquals(await shop.upload("Tea", file, more) as unknown, {
    title: "Tea",
    name: file.name,
    type: "image/png",
    lastModified: 1.7e12,
    bytes,
    parts: ["", "two"],
  });
  assertInstanceOf(more.parts[1], Blob);

  await using connected = await RpcClient.connect(both.server);
  await assertRejects(() => connected.call("Shop.echo", [file]), Error, "HttpRpcClient");
});

for (const codec of [messagePackCodec, jsonCodec, cborCodec]) {
  Deno.test(`\`HttpRpcClient\` sends a \`FormData\` as it was at the call, in ${codec.name}`, async () => {
    const read = ({ form }: { form: FormData }) =>
      Promise.all([...form].map(async ([name, value]) => {
        return typeof value === "string" ? [name, value] : [name, value.name, await value.text()];
      }));
    await using server = new RpcServer({ services: { Forms: { read } } });
    const client = new HttpRpcClient("http://localhost/", {
      fetch: server.post,
      codecs: [codec],
      interceptors: [(_call, next) => Promise.resolve().then(() => next())],
    });
    const form = new FormData();
    form.append("tag", "a\nb");
    form.append("photo", new File(["abc"], "a.jpg"));
    form.append("tag", "c");

    const call = client.call("Forms.read", [{ form }]);
    form.delete("tag");
    assertEquals(await call, [["tag", "a\nb"], ["photo", "a.jpg", "abc"], ["tag", "c"]]);
    assertEquals(await client.call("Forms.read", [{ form: new FormData() }]), []);
  });
}

ifAllowed.test("A call over the limit is refused, with its files, and so is a long result", async () => {
  await using both = pair({ limits: { messageBytes: 1_000 } }, { maxMessageBytes: 500 });
  await using web = serve({ port: 0 }, both.server.post);
  for (const client of [both.client, new HttpRpcClient(web.url)]) {
    const call = client.call("Shop.echo", [new Blob([new Uint8Array(2_000)])]);
    const error = await assertRejects(() => call, RpcError, "1000 bytes");
    assertEquals([error.code, error.notStarted], ["too_large", true]);
  }
  const error = await assertRejects(() => both.shop.echo("x".repeat(600)), RpcError);
  assertEquals([error.code, error.notStarted], ["too_large", false]);
});

Deno.test("What needs a connection is refused by name", async () => {
  await using both = pair();
  await using connected = await RpcClient.connect(both.server);
  using inbox = await connected.service<Shop>("Shop").inbox();
  const disposed = Inbox.disposed;
  const cases: [() => Promise<unknown>, string][] = [
    [() => both.shop.count(), "Shop.count returns a stream"],
    [() => both.shop.inbox().result.count(), "Shop.inbox returns an RpcTarget"],
    [() => both.shop.echo(new Shop().count()), "Argument 1 of Shop.echo is a stream"],
    [() => both.shop.echo(inbox), "Argument 1 of Shop.echo is an RpcTarget"],
  ];
  for (const [call, message] of cases) {
    const error = await assertRejects(call, RpcError, `${message}, which needs a connection`);
    assertEquals(error.code, "unsupported");
  }
  assertEquals(Inbox.disposed, disposed + 1);
});

Deno.test("Metadata, deadlines, interceptors and variables reach the method", async () => {
  const user = new CallVariable<string>();
  await using both = pair({ password: "secret" });
  both.server.register("Profile", { name: () => user.get() });
  const app = new App().use(bearerAuth({ token: "t" })).post("/_rpc_", (c) => {
    user.set(c.req, "ada");
    return both.server.post(c.req, c.info);
  });
  const client = new HttpRpcClient("http://localhost/_rpc_?region=eu", {
    fetch: (request) => app.fetch(request),
    headers: () => Promise.resolve({ authorization: "Bearer t" }),
    metadata: { authorization: "Bearer secret" },
    interceptors: [(request, next) => (request.metadata.city = "Kraków", next())],
  });
  assertEquals(await client.service<Shop>("Shop", { timeoutMs: 600_000 }).context(), {
    metadata: { authorization: "Bearer secret", city: "Kraków" },
    hasDeadline: true,
    method: "POST",
  });
  assertEquals(await client.call("Profile.name"), "ada");
  assertEquals((await assertRejects(() => both.shop.echo(1), RemoteError)).code, "unauthenticated");
});

Deno.test("A call ends at the client's deadline, or at the server's", async () => {
  for (const side of ["client", "server"]) {
    const { services, aborted } = waiting();
    const limits = side === "server" ? { handleTimeoutMs: 10 } : {};
    await using both = pair({ services, limits }, side === "client" ? { timeoutMs: 10 } : {});
    const error = await assertRejects(() => both.client.call("Gate.wait"), RpcError, "too long");
    assertEquals(error.code, "timeout");
    if (side === "server") assertInstanceOf(await aborted, RpcError);
  }
});

ifAllowed.test("Giving up a call, or closing the client, aborts the method's signal", async () => {
  for (const way of ["cancel", "signal", "close"]) {
    const { services, started, aborted } = waiting();
    await using server = new RpcServer({ services });
    await using web = serve({ port: 0 }, server.post);
    const client = new HttpRpcClient(web.url);
    const controller = new AbortController();
    const call = client.call("Gate.wait", [], { signal: controller.signal });
    await started;
    assertEquals(server.stats().active, 1);
    if (way === "cancel") call.cancel();
    else if (way === "close") await client.close();
    else controller.abort(new RpcError("canceled", "enough"));
    assertEquals((await assertRejects(() => call, RpcError)).code, "canceled");
    assertEquals((await aborted as RpcError).code, "canceled");
    assertEquals(server.stats().active, 0);
  }
});

Deno.test("A closing server finishes its calls, refuses new ones, and cuts off the late", async () => {
  for (const isLate of [false, true]) {
    const { services, started, gate } = waiting();
    await using both = pair({ services }, { retries: 0 });
    const call = outcomeOf(both.client.call("Gate.wait"));
    await started;
    const closed = both.server.close({ timeoutMs: isLate ? 0 : 600_000 });
    const refused = await assertRejects(() => both.client.call("Gate.wait"), RpcError);
    assertEquals([refused.code, refused.notStarted], ["unavailable", true]);
    if (!isLate) gate.resolve(7);
    await closed;
    const { value, code, notStarted } = await call as Record<string, unknown>;
    assertEquals(isLate ? [code, notStarted] : value, isLate ? ["unavailable", false] : 7);
  }
});

Deno.test("The responses of proxies and middleware become errors with their status", async () => {
  const cases = [
    [200, "protocol", false],
    [302, "unavailable", true],
    [401, "unavailable", true],
    [413, "too_large", true],
    [429, "overloaded", true],
    [502, "unavailable", false],
    [503, "unavailable", false],
    [504, "timeout", false],
  ] as const;
  for (const [status, code, notStarted] of cases) {
    let requests = 0;
    const client = new HttpRpcClient("http://localhost/_rpc_?token=secret", {
      fetch: () => (requests++, new Response("<html>", { status })),
    });
    const error = await assertRejects(() => client.call("Shop.echo"), RpcError);
    assertEquals([error.status, error.code, error.notStarted], [status, code, notStarted]);
    assertEquals(requests, 1);
    assert(!error.message.includes("secret"));
  }
  assertThrows(() => new HttpRpcClient("tcp://localhost:1"), RpcError, "http:");
  assertThrows(() => new HttpRpcClient("http://localhost", { timeout: 1 } as object), TypeError);
});

Deno.test("A request that is cut short at any byte gets status 400, and runs nothing", async () => {
  let whole!: Request;
  await using both = pair({}, { fetch: (request) => (whole = request, new Response()) });
  await outcomeOf(both.shop.echo({ file: new Blob(["tea"]) }));
  const body = new Uint8Array(await whole.arrayBuffer());
  for (let length = 0; length < body.length; length++) {
    const init = { method: "POST", headers: whole.headers, body: body.slice(0, length) };
    const response = await both.server.post(new Request(whole.url, init));
    assertEquals(response.status, 400, `${length} bytes`);
  }
  assertEquals(both.server.stats().calls, 0);
});

ifAllowed.test("Each call runs once behind a round-robin proxy, while an instance restarts", async () => {
  const runs: number[] = [];
  const start = (name: string, port = 0) => {
    const Jobs = { run: (id: number) => (runs.push(id), name) };
    const server = new RpcServer({ services: { Jobs } });
    const web = serve({ port }, server.post);
    return { server, web, [Symbol.asyncDispose]: () => server.close().then(() => web.close()) };
  };
  await using steady = start("steady");
  await using old = start("old");
  await using proxy = await ReverseProxy.start({
    upstreams: [steady.web.url, old.web.url],
    balance: "round-robin",
  });
  await using front = serve({ port: 0 }, proxy);

  const client = new HttpRpcClient(front.url);
  const answers: unknown[] = [];
  let calls = 0;
  const callUntil = async (isDone: () => boolean) => {
    while (!isDone()) answers.push(await client.call("Jobs.run", [calls++]));
  };
  const callTenTimes = () => {
    const end = calls + 10;
    return callUntil(() => calls === end);
  };

  await callTenTimes();
  await old.server.close();
  await callTenTimes();
  await old.web.close();
  await callTenTimes();
  await using _restarted = start("new", old.web.port);
  await callUntil(() => answers.includes("new"));

  assertEquals(new Set(answers), new Set(["steady", "old", "new"]));
  assertEquals(runs, [...Array(calls).keys()]);
});
