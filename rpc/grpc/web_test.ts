import { assertEquals } from "@std/assert";
import { decodeBase64 } from "@std/encoding";
import { gzipSync } from "node:zlib";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import { parseProto } from "../protobuf/mod.ts";
import { GrpcError, GrpcServer, Metadata, type ServerCall, status } from "./mod.ts";

const { Greeter, Hello } = await parseProto(`
  syntax = "proto3";
  package web;
  message Hello { string name = 1; }
  service Greeter { rpc Greet(Hello) returns (Hello); rpc Repeat(Hello) returns (stream Hello); }`);

type Call = ServerCall<{ name: string }, { name: string }>;

async function start() {
  const server = await new GrpcServer().add(Greeter, {
    greet(call: Call) {
      if (call.request.name === "") throw new GrpcError(status.INVALID_ARGUMENT, "no näme");
      call.sendMetadata(new Metadata({ "x-first": "1" }));
      call.setTrailer(new Metadata({ "x-last": "2" }));
      return { name: `Hello, ${call.request.name}` };
    },
    async *repeat({ request }: Call) {
      yield request;
      yield request;
    },
  }).start({
    port: 0,
    handler: () => new Response("the website"),
    cors: { origin: "https://shop.example" },
  });
  const url = `http://127.0.0.1:${server.port}/web.Greeter`;
  const post = (method: string, type: string, body: Uint8Array | string) =>
    fetch(`${url}/${method}`, {
      method: "POST",
      headers: { "content-type": type, origin: "https://shop.example" },
      body: body as BodyInit,
    });
  return { server, url, post, [Symbol.asyncDispose]: () => server.close() };
}

function frame(flag: number, body: Uint8Array): Uint8Array {
  return new Uint8Array([flag, 0, 0, 0, body.length, ...body]);
}

/** Takes frames apart. */
function frames(bytes: Uint8Array): [flag: number, body: Uint8Array][] {
  const list: [number, Uint8Array][] = [];
  for (let at = 0; at < bytes.length;) {
    const length = new DataView(bytes.buffer, bytes.byteOffset + at).getUint32(1);
    list.push([bytes[at]!, bytes.slice(at + 5, at + 5 + length)]);
    at += 5 + length;
  }
  return list;
}

const text = (bytes: Uint8Array) => new TextDecoder().decode(bytes);

ifAllowed.test("GrpcServer speaks Connect with JSON, as curl does", async () => {
  await using test = await start();
  const greeted = await test.post("Greet", "application/json", '{"name":"Ada"}');
  assertEquals([greeted.status, await greeted.json()], [200, { name: "Hello, Ada" }]);
  assertEquals(greeted.headers.get("x-first"), "1");
  assertEquals(greeted.headers.get("trailer-x-last"), "2");
  const refused = await test.post("Greet", "application/json", "{}");
  assertEquals(refused.status, 400);
  assertEquals(await refused.json(), { code: "invalid_argument", message: "no näme" });
  const broken = await test.post("Greet", "application/json", '{"name":');
  assertEquals([broken.status, (await broken.json()).code], [400, "invalid_argument"]);
});

ifAllowed.test("GrpcServer streams by Connect", async () => {
  await using test = await start();
  const body = frame(0, new TextEncoder().encode('{"name":"Ada"}'));
  const response = await test.post("Repeat", "application/connect+json", body);
  assertEquals(frames(await response.bytes()).map(([flag, each]) => [flag, text(each)]), [
    [0, '{"name":"Ada"}'],
    [0, '{"name":"Ada"}'],
    [2, '{"metadata":{}}'],
  ]);
});

ifAllowed.test("GrpcServer speaks gRPC-Web, in binary and in text", async () => {
  await using test = await start();
  const body = frame(0, Hello.encode({ name: "Ada" }));
  const response = await test.post("Greet", "application/grpc-web+proto", body);
  const [message, trailers] = frames(await response.bytes());
  assertEquals(Hello.decode(message![1]), { name: "Hello, Ada" });
  assertEquals([trailers![0], text(trailers![1])], [0x80, "grpc-status: 0\r\nx-last: 2\r\n"]);
  const encoded = btoa(String.fromCharCode(...body));
  const asText = await test.post("Greet", "application/grpc-web-text", encoded);
  const pieces = (await asText.text()).match(/[^=]+=*/g)!.map(decodeBase64);
  assertEquals(Hello.decode(frames(pieces[0]!)[0]![1]), { name: "Hello, Ada" });
  const refused = await test.post("Greet", "application/grpc-web", frame(0, new Uint8Array(0)));
  await refused.body?.cancel();
  assertEquals(refused.headers.get("grpc-status"), "3");
});

ifAllowed.test("GrpcServer leaves other requests to the application, and answers preflights", async () => {
  await using test = await start();
  assertEquals(await (await fetch(new URL("/", test.url))).text(), "the website");
  assertEquals(await (await test.post("Nothing", "application/json", "{}")).text(), "the website");
  const preflight = await fetch(`${test.url}/Greet`, {
    method: "OPTIONS",
    headers: { origin: "https://shop.example", "access-control-request-method": "POST" },
  });
  await preflight.body?.cancel();
  assertEquals(preflight.headers.get("access-control-allow-origin"), "https://shop.example");
});

ifAllowed.test("GrpcServer reads compressed JSON by Connect, within the limit on messages", async () => {
  await using test = await start();
  const greet = async (json: string) => {
    const headers = { "content-type": "application/json", "content-encoding": "gzip" };
    const body = new Uint8Array(gzipSync(json));
    return await (await fetch(`${test.url}/Greet`, { method: "POST", headers, body })).json();
  };
  assertEquals(await greet('{"name":"Ada"}'), { name: "Hello, Ada" });
  assertEquals((await greet(`${" ".repeat(5_000_000)}{}`)).code, "resource_exhausted");
  for (
    const [prefix, code] of [[[0, 9, 0, 0, 0], "resource_exhausted"], [
      [0, 0, 0, 0, 9],
      "internal",
    ]] as const
  ) {
    const response = await test.post("Repeat", "application/connect+json", new Uint8Array(prefix));
    const end = new TextDecoder().decode((await response.bytes()).subarray(5));
    assertEquals(JSON.parse(end).error.code, code);
  }
});
