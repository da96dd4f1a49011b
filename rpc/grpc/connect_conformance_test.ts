/** Buf's own clients for the Connect protocol and for gRPC-Web, against our server. */
import { createFileRegistry, fromBinary } from "npm:@bufbuild/protobuf@2.13.0";
import { FileDescriptorSetSchema } from "npm:@bufbuild/protobuf@2.13.0/wkt";
import { Code, ConnectError, createClient } from "npm:@connectrpc/connect@2.1.0";
import { createConnectTransport, createGrpcWebTransport } from "npm:@connectrpc/connect-web@2.1.0";
import { assertEquals } from "@std/assert";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import { parseProto, wellKnownTypes } from "../protobuf/mod.ts";
import { GrpcError, GrpcServer, type ServerCall, status } from "./mod.ts";

interface Item {
  text: string;
  count: bigint;
}
type Call = ServerCall<Item, Item>;

const { Items } = await parseProto(`
  syntax = "proto3";
  package web;
  message Item { string text = 1; int64 count = 2; }
  service Items { rpc Get(Item) returns (Item); rpc List(Item) returns (stream Item); }`);
const set = wellKnownTypes().message("google.protobuf.FileDescriptorSet");
const registry = createFileRegistry(
  fromBinary(FileDescriptorSetSchema, set.encode({ file: [Items.file.proto] })),
);

const transports = {
  "Connect with JSON": (baseUrl: string) => createConnectTransport({ baseUrl }),
  "Connect with Protocol Buffers": (baseUrl: string) =>
    createConnectTransport({ baseUrl, useBinaryFormat: true }),
  "gRPC-Web": (baseUrl: string) => createGrpcWebTransport({ baseUrl }),
};

for (const [name, transport] of Object.entries(transports)) {
  ifAllowed.test(`@connectrpc/connect calls our server by ${name}`, async () => {
    await using server = await new GrpcServer().add(Items, {
      get({ request }: Call) {
        if (request.text === "") throw new GrpcError(status.NOT_FOUND, "nö");
        return { ...request, count: 2n ** 60n };
      },
      async *list({ request }: Call) {
        for (let count = 0n; count < 3n; count++) yield { ...request, count };
        if (request.text === "") throw new GrpcError(status.DATA_LOSS, "torn");
      },
    }).start({ port: 0 });
    // deno-lint-ignore no-explicit-any -- the service is known at run time only
    const client: any = createClient(
      registry.getService("web.Items")!,
      transport(`http://127.0.0.1:${server.port}`),
    );
    assertEquals((await client.get({ text: "ä" })).count, 2n ** 60n);
    const missing = ConnectError.from(await client.get({}).catch((error: unknown) => error));
    assertEquals([missing.code, missing.rawMessage], [Code.NotFound, "nö"]);
    const counts: bigint[] = [];
    let code: Code | undefined;
    try {
      for await (const { count } of client.list({})) counts.push(count);
    } catch (error) {
      code = ConnectError.from(error).code;
    }
    assertEquals([counts, code], [[0n, 1n, 2n], Code.DataLoss]);
  });
}
