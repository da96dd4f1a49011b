/** Peers that break gRPC's rules: the status that its documents prescribe, and others go on. */
import { assertEquals, assertRejects } from "@std/assert";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import { serve } from "../../web/mod.ts";
import { http2, Http2Client, type Http2ServerStream } from "../../web/http2/mod.ts";
import { type Item, Items } from "./_test_service.ts";
import { grpcClient, GrpcError, GrpcServer, type ServerCall, status } from "./mod.ts";

const HEAD: [string, string][] = [["content-type", "application/grpc"], ["te", "trailers"]];
const message = new TextEncoder().encode('{"text":"a"}');
const framed = (flag: number, length: number, body = message) =>
  new Uint8Array([flag, 0, 0, 0, length, ...body]);

const requests: Record<string, { bytes: Uint8Array; fields?: [string, string][]; code: number }> = {
  "a message of 4 GB": {
    bytes: new Uint8Array([0, 255, 255, 255, 255]),
    code: status.RESOURCE_EXHAUSTED,
  },
  "half a prefix": { bytes: new Uint8Array([0, 0]), code: status.INTERNAL },
  "half a message": { bytes: framed(0, 99), code: status.INTERNAL },
  "no message": { bytes: new Uint8Array(0), code: status.INTERNAL },
  "two messages": {
    bytes: new Uint8Array([...framed(0, 12), ...framed(0, 12)]),
    code: status.INTERNAL,
  },
  "an unknown flag": { bytes: framed(7, 12), code: status.INTERNAL },
  "a compressed message without grpc-encoding": { bytes: framed(1, 12), code: status.INTERNAL },
  "compressed data that is none": {
    bytes: framed(1, 12),
    fields: [["grpc-encoding", "gzip"]],
    code: status.INTERNAL,
  },
  "an unknown grpc-encoding": {
    bytes: framed(0, 12),
    fields: [["grpc-encoding", "snappy"]],
    code: status.UNIMPLEMENTED,
  },
  "an invalid grpc-timeout": {
    bytes: framed(0, 12),
    fields: [["grpc-timeout", "123456789S"]],
    code: status.INTERNAL,
  },
  "what is no JSON": { bytes: framed(0, 1, new Uint8Array([123])), code: status.INTERNAL },
};

ifAllowed.test("GrpcServer responds to broken requests with their status, and goes on", async () => {
  await using server = await new GrpcServer().add(Items, {
    get: (call: ServerCall<Item, Item>) => call.request,
  }).start({ port: 0 });
  await using client = await Http2Client.connect(`http://127.0.0.1:${server.port}`);
  for (const [name, { bytes, fields = [], code }] of Object.entries(requests)) {
    const path = "/test.Items/Get";
    const stream = client.request({ method: "POST", path, fields: [...HEAD, ...fields] });
    stream.write(bytes, true).catch(() => {});
    const head = await stream.response;
    while (await stream.read() !== null);
    const trailers = new Map([...head.fields, ...stream.trailers]);
    assertEquals(Number(trailers.get("grpc-status")), code, name);
  }
  await using well = grpcClient(Items, `127.0.0.1:${server.port}`);
  assertEquals(await well.get({ text: "fine" }), { text: "fine" });
});

const OK: [string, string][] = [["content-type", "application/grpc"]];
const responses: Record<string, { respond: (stream: Http2ServerStream) => void; code: number }> = {
  "a web page": {
    respond: (stream) => stream.respond(503, [["content-type", "text/html"]], true),
    code: status.UNAVAILABLE,
  },
  "HTTP 404": { respond: (stream) => stream.respond(404, [], true), code: status.UNIMPLEMENTED },
  "no status": {
    respond(stream) {
      stream.respond(200, OK);
      stream.write(framed(0, 12), true);
    },
    code: status.UNKNOWN,
  },
  "a status that is none": {
    respond: (stream) => stream.respond(200, [...OK, ["grpc-status", "99"]], true),
    code: status.UNKNOWN,
  },
  "success without a message": {
    respond: (stream) => stream.respond(200, [...OK, ["grpc-status", "0"]], true),
    code: status.INTERNAL,
  },
  "a message of 4 GB": {
    respond(stream) {
      stream.respond(200, OK);
      stream.write(new Uint8Array([0, 255, 255, 255, 255])).catch(() => {});
    },
    code: status.RESOURCE_EXHAUSTED,
  },
  "a reset": {
    respond: (stream) => stream.cancel("enhance_your_calm"),
    code: status.RESOURCE_EXHAUSTED,
  },
  "a broken percent-encoding": {
    respond: (stream) =>
      stream.respond(200, [...OK, ["grpc-status", "5"], ["grpc-message", "%zz%e4%"]], true),
    code: status.NOT_FOUND,
  },
};

ifAllowed.test("grpcClient() makes a status of whatever a server sends", async () => {
  let respond: (stream: Http2ServerStream) => void;
  const onStream = (stream: Http2ServerStream) => {
    respond(stream);
    stream.discard();
    return true;
  };
  await using server = serve({ port: 0, http2: http2({ onStream }) }, () => new Response(null));
  await using client = grpcClient(Items, `127.0.0.1:${server.addr.port}`);
  for (const [name, each] of Object.entries(responses)) {
    respond = each.respond;
    const error = await assertRejects(() => client.get({ text: "" }), GrpcError, "", name);
    assertEquals(error.code, each.code, `${name}: ${error.message}`);
  }
});

ifAllowed.test("GrpcServer ends a connection that pings without end, and says why", async () => {
  await using server = await new GrpcServer().add(Items, {
    get: () => new Promise(() => {}),
  }).start({ port: 0, http2Limits: { idleFrames: 50 } });
  await using client = await Http2Client.connect(`http://127.0.0.1:${server.port}`);
  const waiting = client.request({ method: "POST", path: "/test.Items/Get", fields: HEAD });
  const pings = Array.from({ length: 200 }, () => client.ping().catch(() => {}));
  await assertRejects(() => waiting.response, Error, "too_many_pings");
  await Promise.all(pings);
});
