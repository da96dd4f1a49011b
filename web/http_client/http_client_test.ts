import { assertEquals, assertRejects, assertThrows } from "@std/assert";
import { isAbsolute } from "@std/path";
import { type ByteStream, streamPair } from "../../_internal/net/byte_stream.ts";
import { serve } from "../server/http1.ts";
import { HttpClient, HttpClientError, type HttpClientOptions } from "./http_client.ts";
import { makeCertificates } from "../../_internal/testing/certificates.ts";
import { ifAllowed } from "../../_internal/testing/permissions.ts";

const encode = (text: string) => new TextEncoder().encode(text);
const OK = "HTTP/1.1 200 OK\r\nContent-Length: 2\r\n\r\nok";
const CHUNKED = "HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n";
const URL = "http://a.test/";

/** A client whose server sends the next of `replies` for each request. A final `$` closes. */
function scripted(replies: string[], options: HttpClientOptions = {}, pieceBytes = Infinity) {
  const dialed: string[] = [];
  async function respond(stream: ByteStream): Promise<void> {
    while (await stream.read(new Uint8Array(65_536)) !== null) {
      const reply = replies.shift() ?? "";
      const bytes = encode(reply.replace(/\$$/, ""));
      for (let at = 0; at < bytes.length; at += pieceBytes) {
        await stream.write(bytes.subarray(at, at + pieceBytes));
      }
      if (reply.endsWith("$")) return stream.close();
    }
  }
  const client = new HttpClient({
    resolve: () => ["192.0.2.1"],
    limits: { idleTimeoutMs: Infinity },
    dial({ address }) {
      dialed.push(address);
      const [near, far] = streamPair();
      respond(far).catch(() => {});
      return near;
    },
    ...options,
  });
  return Object.assign(client, { dialed });
}

async function textOf(client: HttpClient, ...args: Partial<Parameters<HttpClient["request"]>>) {
  return await (await client.request(args[0] ?? URL, args[1])).text();
}

async function codeOf(failing: Promise<unknown>): Promise<string> {
  return (await assertRejects(() => failing, HttpClientError)).code;
}

Deno.test("`HttpClient` reads every framing, however the bytes are cut", async () => {
  for (const pieceBytes of [1, 2, 7, Infinity]) {
    await using client = scripted(
      [
        `HTTP/1.1 103 Early Hints\r\nLink: </a>\r\n\r\n${OK}`,
        `${CHUNKED}1;a=b\r\no\r\n1\r\nk\r\n0\r\nSum: 7\r\n\r\n`,
        "HTTP/1.1 304\r\nContent-Length: 9\r\n\r\n",
        "HTTP/1.1 200 OK\r\nContent-Length: 9\r\n\r\n",
        "HTTP/1.0 200 OK\r\n\r\nto the end$",
      ],
      {},
      pieceBytes,
    );
    const interim: unknown[] = [];
    const onInterim = (status: number, headers: Headers) => interim.push(status, ...headers);
    assertEquals(await textOf(client, URL, { onInterim }), "ok");
    assertEquals(interim, [103, ["link", "</a>"]]);
    const chunked = await client.request(URL);
    assertEquals([await chunked.text(), chunked.trailers.get("sum")], ["ok", "7"]);
    assertEquals(await textOf(client), "");
    assertEquals(await textOf(client, URL, { method: "HEAD" }), "");
    assertEquals(await textOf(client), "to the end");
    assertEquals(client.dialed.length, 1);
  }
});

Deno.test("`HttpClient` refuses responses that two readers could frame differently", async () => {
  const heads = [
    "Content-Length: 2\r\nContent-Length: 2",
    "Content-Length: +2",
    "Content-Length : 2",
    "Content-Length: 2\r\nTransfer-Encoding: chunked",
    "Transfer-Encoding: gzip, chunked",
    "A: b\r\n c",
    "A: b\nC: d",
    `A: ${"b".repeat(70_000)}`,
  ].map((fields) => `HTTP/1.1 200 OK\r\n${fields}\r\n\r\nok`);
  const others = [
    "SSH-2.0",
    "HTTP/1.1 20 OK\r\n\r\n",
    "HTTP/1.1 101 Switching Protocols\r\n\r\n",
    "HTTP/1.1 100 Continue\r\n\r\n".repeat(3_000),
    `${CHUNKED}1\r\nok\r\n`,
  ];
  for (const reply of [...heads, ...others]) {
    await using client = scripted([reply]);
    assertEquals(await codeOf(textOf(client)), "invalid_response", reply.slice(0, 80));
  }
});

Deno.test("`HttpClient` never takes surplus bytes for the next response", async () => {
  await using client = scripted([OK + OK.replace("ok", "no"), OK]);
  assertEquals([await textOf(client), await textOf(client), client.dialed.length], ["ok", "ok", 2]);
});

Deno.test("`HttpClient` names the phase that failed", async () => {
  const cases: [string, string, HttpClientOptions][] = [
    ["connection_lost", `${OK.slice(0, -1)}$`, {}],
    ["connection_lost", `${CHUNKED}2\r\nok\r\n$`, {}],
    ["head_timeout", "HTTP/1.1 2", { limits: { headTimeoutMs: 1 } }],
    ["body_timeout", CHUNKED, { limits: { bodyTimeoutMs: 1 } }],
    ["body_too_large", OK, { limits: { bodyBytes: 1 } }],
    ["name_not_resolved", OK, { resolve: () => ["b.test"] }],
    ["connect_failed", OK, { dial: () => Promise.reject(new Error("refused")) }],
    ["connect_timeout", OK, { dial: () => new Promise(() => {}), limits: { connectTimeoutMs: 1 } }],
  ];
  for (const [code, reply, options] of cases) {
    await using client = scripted([reply], options);
    assertEquals(await codeOf(textOf(client)), code);
  }
  await using deaf = scripted([], { dial: () => streamPair()[0], limits: { writeTimeoutMs: 1 } });
  const upload = { method: "PUT", body: new Uint8Array(200_000) };
  assertEquals(await codeOf(textOf(deaf, URL, upload)), "write_timeout");
});

Deno.test("`HttpClient` dials only addresses that were checked", async () => {
  await using client = scripted([OK], {
    resolve: () => ["192.0.2.1", "192.0.2.2"],
    checkAddress: (address) => address === "192.0.2.2",
  });
  assertEquals(await textOf(client), "ok");
  assertEquals(await codeOf(textOf(client, "http://0xc0000201/")), "address_refused");
  assertEquals(client.dialed, ["192.0.2.2"]);
  assertThrows(() => new HttpClient({ checkAddress: undefined! }), TypeError);
});

ifAllowed.test("`HttpClient` goes on to the next address when one fails or hangs", async () => {
  await using server = serve({ port: 0 }, () => new Response("third"));
  await using client = new HttpClient({
    resolve: () => ["192.0.2.1", "192.0.2.2", "192.0.2.3"],
    dial({ address }) {
      if (address === "192.0.2.1") throw new Error("refused");
      return address === "192.0.2.2"
        ? new Promise(() => {})
        : Deno.connect({ port: server.addr.port });
    },
  });
  assertEquals(await textOf(client), "third");
});

Deno.test("`HttpClient` repeats only idempotent requests on a stale connection", async () => {
  await using client = scripted([OK, "$", OK, "$", OK]);
  assertEquals([await textOf(client), await textOf(client)], ["ok", "ok"]);
  assertEquals(await codeOf(textOf(client, URL, { method: "POST" })), "connection_lost");
});

Deno.test("`HttpClient` queues within its limits, and a cancelled request frees its place", async () => {
  await using client = scripted([CHUNKED, OK], {
    limits: { maxConnections: 1, queuedRequests: 1 },
  });
  const stop = new AbortController();
  const first = await client.request(URL, { signal: stop.signal });
  const second = textOf(client);
  assertEquals(await codeOf(textOf(client)), "queue_full");
  assertEquals(client.stats(), { connections: 1, idle: 0, queued: 1 });
  stop.abort(new RangeError("enough"));
  await assertRejects(() => first.text(), RangeError, "enough");
  assertEquals(await second, "ok");
});

ifAllowed.test("`HttpClient` streams both ways, with trailers, and checks a stated length", async () => {
  await using server = serve({ port: 0, log() {} }, (request, info) => {
    info.sendTrailers!(() => info.trailers!);
    return new Response(request.body);
  });
  await using client = new HttpClient();
  const pieces = Array.from({ length: 50 }, (_, index) => String(index).repeat(20_000));
  const upload = () => ({ method: "POST", body: ReadableStream.from(pieces.map(encode)) });
  const response = await client.request(server.url, { ...upload(), trailers: () => ({ a: "b" }) });
  assertEquals(await new Response(response.body).text(), pieces.join(""));
  assertEquals(response.trailers.get("a"), "b");
  const headers = { "content-length": "20000" };
  await assertRejects(() => textOf(client, server.url, { ...upload(), headers }), TypeError, "fit");
});

Deno.test("`HttpClient` makes a socket's path absolute", async () => {
  await using client = scripted([OK], { socketPath: "app.sock" });
  assertEquals([await textOf(client), client.dialed.map(isAbsolute)], ["ok", [true]]);
});

const certificates = makeCertificates();

ifAllowed.test("`HttpClient` verifies the URL's name, not the address", async () => {
  const { ca, ...own } = certificates;
  await using server = serve({ port: 0, tls: own }, () => new Response("secret"));
  for (const tls of [{ caCerts: [ca] }, { caCerts: [ca], ...own }]) {
    await using client = new HttpClient({ tls, resolve: () => ["127.0.0.1"] });
    const { port } = server.addr;
    assertEquals(await textOf(client, `https://localhost:${port}`), "secret");
    assertEquals(await codeOf(textOf(client, `https://other.test:${port}`)), "connect_failed");
  }
});
