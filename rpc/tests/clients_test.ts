// @ts-nocheck: tests need no type annotations
import { assert, assertEquals, assertRejects, assertThrows } from "@std/assert";
import { Buffer } from "node:buffer";
import { freePort } from "../../_internal/testing/free_port.ts";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import { until } from "../../_internal/testing/until.ts";
import { Tracer } from "../../_internal/trace/tracer.ts";
import { CLIENTS, serveAll } from "./_test_clients.ts";
import { Tally } from "./_test_values.ts";
import { BrowserRpcClient } from "../browser.ts";
import * as http from "../http/mod.ts";
import * as rpc from "../mod.ts";

const { cborCodec, HttpRpcClient, messagePackCodec, RpcClient, RpcError, RpcServer } = rpc;

class Session extends rpc.RpcTarget {
  echo(value) {
    return value;
  }
}

const Values = { echo: (value) => value, square: (n) => n * n, next: (n) => n + 1n };
const services = { Values, Auth: { login: () => new Session() } };
const schemaOf = (validate) => ({ "~standard": { version: 1, vendor: "test", validate } });

/** Calls with a list, and empties the list at once. */
function sendQueue(send) {
  const queue = ["a", "b"];
  const sent = send(queue);
  queue.length = 0;
  return sent;
}

for (const [name, connect] of Object.entries(CLIENTS)) {
  ifAllowed.test(`\`${name}\` sends a list that is emptied right after its first call`, async () => {
    await using served = await serveAll({ services });
    await using client = await connect(served);
    assertEquals(await sendQueue((queue) => client.call("Values.echo", [queue])), ["a", "b"]);
  });

  ifAllowed.test(`\`${name}\` carries any bigint`, async () => {
    await using served = await serveAll({ services });
    for (const codec of [messagePackCodec, cborCodec]) {
      await using client = await connect(served, { codecs: [codec] });
      assertEquals(await client.call("Values.echo", [2n ** 70n]), 2n ** 70n);
      assertEquals(await client.call("Values.square", [10n ** 18n]), 10n ** 36n);
      assertEquals(await client.call("Values.next", [5n]), 6n);
    }
  });

  ifAllowed.test(`\`${name}\` gets the issues of a schema`, async () => {
    const issues = [
      { path: ["name"], message: "is required" },
      { path: [{ key: "pets" }, 0], message: "is too old" },
    ];
    const listed = [
      { path: "name", message: "is required" },
      { path: "pets.0", message: "is too old" },
    ];
    const fail = (error) => () => {
      throw error;
    };
    const refusing = schemaOf(() => ({ issues }));
    const cases = [
      [refusing, listed.map((issue) => ({ argument: 0, ...issue }))],
      [
        [schemaOf((value) => ({ value })), refusing],
        listed.map((issue) => ({ argument: 1, ...issue })),
      ],
      [fail(Object.assign(new Error("as parse() throws"), { issues })), listed],
      [fail(Object.assign(new Error("too short"), { expose: true })), [{
        path: "",
        message: "too short",
      }]],
      [
        schemaOf(() => ({ issues: Array(5_000).fill({ message: "no" }) })),
        Array(100).fill({ argument: 0, path: "", message: "no" }),
      ],
    ];

    await using served = await serveAll({});
    await using client = await connect(served);
    for (const [echo, expected] of cases) {
      served.server.register("Values", Values, { schemas: { echo } });
      const error = await assertRejects(() => client.call("Values.echo", [{}]), RpcError);
      assertEquals([error.code, error.issues], ["invalid_argument", expected]);
    }
  });

  ifAllowed.test(`\`${name}\` gives interceptors the caller's own instances`, async () => {
    const tally = new Tally();
    const interceptor = (request, next) => {
      request.args[0].isSame = request.args[0].tally === tally;
      return next();
    };
    await using served = await serveAll({ services });
    await using client = await connect(served, { interceptors: [interceptor] });
    assertEquals(await client.call("Values.echo", [{ tally }]), {
      tally: { count: 0 },
      isSame: true,
    });
  });
}

Deno.test("A call keeps its arguments while it reconnects, or waits for its object", async () => {
  await using server = new RpcServer({ services });
  const streams = [];
  const serve = (stream) => {
    streams.push(stream);
    return server.serve(stream);
  };
  await using client = await RpcClient.connect({ serve });
  streams[0].close();
  await until(() => !client.stats().connected);

  const login = client.call("Auth.login");
  const echoes = [
    sendQueue((queue) => client.call("Values.echo", [queue])),
    sendQueue((queue) => login.result.echo(queue)),
  ];
  assertEquals(await Promise.all(echoes), [["a", "b"], ["a", "b"]]);
});

Deno.test("A codec of the program's own gets instances and cycles from a call that waits", async () => {
  let seen;
  const encode = (args) => {
    seen = args[0];
    return messagePackCodec.encode([1]);
  };
  const handler = new http.RpcHandler({ services });
  const codecs = [{ name: messagePackCodec.name, encode, decode: messagePackCodec.decode }];
  const value = { tally: new Tally(), map: new Map() };
  value.map.set("self", value.map);

  await new HttpRpcClient("http://localhost/", { codecs, fetch: handler.fetch })
    .call("Values.echo", [value]);
  assert(seen.tally === value.tally && seen.map.get("self") === seen.map);
});

Deno.test("MessagePack refuses a mark before any other string or binary data", () => {
  for (const hex of ["c1a161", "c1a3226122", "c1c400", "c1c4020205", "c101", "c1c405"]) {
    assertThrows(() => messagePackCodec.decode(Uint8Array.fromHex(hex)), rpc.CodecError);
  }
});

ifAllowed.test("No client has the password of its URL in an error", async () => {
  const place = `user:secret@127.0.0.1:${await freePort()}`;
  const attempts = [
    () => new HttpRpcClient(`http://${place}/`).call("Values.echo"),
    () => BrowserRpcClient.connect(`http://${place}/`, { transport: "fetch" }),
    ...["http", "ws", "tcp", "ftp"].map((scheme) => () =>
      RpcClient.connect(`${scheme}://${place}`)
    ),
    () => RpcClient.connect(`tcp://${place}`, { headers: {} }),
    () => RpcClient.connect(`http://${place}/?user=a@b&token=secret`),
    () => RpcClient.connect(`tcp://${place.replace("@", "/more@")}`),
    async () => {
      await using client = await rpc.BalancedClient.connect([`http://${place}/`], { retries: 0 });
      await client.call("Values.echo");
    },
  ];
  for (const attempt of attempts) {
    for (let error = await assertRejects(attempt); error; error = error.cause) {
      assert(!error.message.includes("secret"), error.message);
    }
  }
});

/** Returns the requests of one call. */
async function requestsOf(url, options = {}) {
  const handler = new http.RpcHandler({ services });
  const requests = [];
  const fetch = (request) => {
    requests.push(request);
    return handler.fetch(request);
  };
  await new HttpRpcClient(url, { ...options, fetch }).call("Values.echo");
  return requests;
}

Deno.test("`HttpRpcClient` sends the user and password of its URL as Basic authentication", async () => {
  const url = "http://ada:p%C3%A4ss%40@localhost/";
  const [plain] = await requestsOf(url);
  const [own] = await requestsOf(url, { headers: { authorization: "Bearer a" } });
  assertEquals(
    [
      new URL(plain.url).password,
      ...[plain, own].map(({ headers }) => headers.get("authorization")),
    ],
    ["", "Basic YWRhOnDDpHNzQA==", "Bearer a"],
  );
});

Deno.test("`HttpRpcClient` sends `traceparent` inside a trace only", async () => {
  const spans = [];
  const tracer = new Tracer({ exporter: { export: (span) => spans.push(span) } });
  const [inside] = await tracer.run("work", () => requestsOf("http://localhost/"));
  const [outside] = await requestsOf("http://localhost/");

  const { traceId, spanId } = spans.find(({ kind }) => kind === "client");
  assertEquals(inside.headers.get("traceparent").split("-", 3), ["00", traceId, spanId]);
  assertEquals(outside.headers.get("traceparent"), null);
});

Deno.test("`HttpRpcClient` sends a file that `new Blob()` leaves out, as Bun's does", async () => {
  class FileOnDisk extends File {}
  const real = Blob;
  const lossy = new Proxy(real, {
    construct: (_, [parts, options]) =>
      new real(parts.filter((part) => !(part instanceof FileOnDisk)), options),
  });
  const handler = new http.RpcHandler({ services: { Files: { read: (file) => file.text() } } });
  const client = new HttpRpcClient("http://localhost/", { fetch: handler.fetch });

  globalThis.Blob = lossy;
  try {
    assertEquals(await client.call("Files.read", [new FileOnDisk(["tea"], "a.txt")]), "tea");
  } finally {
    globalThis.Blob = real;
  }
});

Deno.test("`log` and `logCalls()` of `rpc/http` hear of a method that throws", async () => {
  const error = new Error("a bug");
  const [entries, calls] = [[], []];
  const handler = new http.RpcHandler({
    services: { Jobs: { run: () => Promise.reject(error), rest() {} } },
    log: (entry) => entries.push([entry.level, entry.message, entry.error]),
    interceptors: [http.logCalls(({ message }) => calls.push(message))],
  });
  const client = new HttpRpcClient("http://localhost/", { fetch: handler.fetch });

  await client.call("Jobs.rest");
  await assertRejects(() => client.call("Jobs.missing"));
  await assertRejects(() => client.call("Jobs.run"));
  assertEquals([entries, calls], [[["error", "Jobs.run failed", error]], ["call", "call failed"]]);
});

Deno.test("`jsonCodec` refuses a `Buffer`, as it does other bytes", () => {
  assertThrows(() => rpc.jsonCodec.encode({ data: Buffer.from("a") }), rpc.CodecError, "Buffer");
});
