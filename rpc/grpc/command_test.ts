import { assertEquals, assertMatch, assertStringIncludes } from "@std/assert";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import { parseProto } from "../protobuf/mod.ts";
import { main } from "../cli.ts";
import { GrpcError, GrpcServer, ReflectionService, type ServerCall, status } from "./mod.ts";

const PROTO = `syntax = "proto3";
package shop;
enum Kind { FRUIT = 0; TOOL = 1; }
message Item { string name = 1; Kind kind = 2; repeated int64 prices = 3; map<string, Item> parts = 4; oneof at { string shelf = 5; int32 bin = 6; } }
service Shop { rpc Get(Item) returns (Item); rpc Sum(stream Item) returns (Item); rpc Echo(stream Item) returns (stream Item); }`;

const { Shop } = await parseProto(PROTO, { name: "shop.proto" });

interface Item {
  name: string;
  prices: bigint[];
}
type Call = ServerCall<Item, Item>;

function startShop(reflection: boolean): Promise<GrpcServer> {
  const server = new GrpcServer().add(Shop, {
    get(call: Call) {
      if (call.request.name === "") throw new GrpcError(status.INVALID_ARGUMENT, "no name");
      return { ...call.request, kind: 1 };
    },
    async sum(call: Call) {
      let sum = 0n;
      for await (const { prices } of call) for (const price of prices) sum += price;
      return { name: String(call.metadata.get("x-user")[0]), prices: [sum] };
    },
    async *echo(call: Call) {
      yield* call;
    },
  });
  if (reflection) new ReflectionService().addToServer(server);
  return server.start({ port: 0 });
}

/** Runs a command; returns its exit code and what it prints. */
async function run(...args: string[]): Promise<[code: number, output: string]> {
  const lines: string[] = [];
  const { log, error } = console;
  console.log = console.error = (line: string) => void lines.push(line);
  try {
    return [await main(["grpc", ...args]), lines.join("\n")];
  } finally {
    Object.assign(console, { log, error });
  }
}

ifAllowed.test("grpc list and describe show what a server offers", async () => {
  await using server = await startShop(true);
  const address = `127.0.0.1:${server.port}`;
  const [, services] = await run("list", address);
  assertEquals(services.split("\n")[2], "shop.Shop");
  assertEquals(await run("list", address, "shop.Shop"), [
    0,
    "shop.Shop/Get\nshop.Shop/Sum\nshop.Shop/Echo",
  ]);
  assertEquals(
    (await run("describe", address, "shop.Item"))[1],
    `message Item {
  string name = 1;
  Kind kind = 2;
  repeated int64 prices = 3;
  map<string, Item> parts = 4;
  oneof at {
    string shelf = 5;
    int32 bin = 6;
  }
}`,
  );
  assertEquals(
    (await run("describe", address, "shop.Kind"))[1],
    "enum Kind {\n  FRUIT = 0;\n  TOOL = 1;\n}",
  );
  assertStringIncludes(
    (await run("describe", address))[1],
    "rpc Echo(stream .shop.Item) returns (stream .shop.Item);",
  );
});

ifAllowed.test("grpc call sends JSON and prints the responses", async () => {
  await using server = await startShop(true);
  const address = `127.0.0.1:${server.port}`;
  const data = '{"name": "a{b\\"}", "prices": [9007199254740993]}';
  assertEquals(JSON.parse((await run("call", address, "shop.Shop/Get", "-d", data))[1]), {
    name: 'a{b"}',
    kind: "TOOL",
    prices: ["9007199254740993"],
  });
  const sum = await run(
    "call",
    address,
    "Shop.sum",
    "-H",
    "x-user: ada",
    "-d",
    '{"prices":[1]} {"prices":[2,3]}',
  );
  assertEquals(JSON.parse(sum[1]), { name: "ada", prices: ["6"] });
  const [code, output] = await run("call", address, "shop.Shop/Get");
  assertEquals([code, output], [1, "3 INVALID_ARGUMENT: no name"]);
  assertMatch((await run("call", address, "shop.Shop/Gat")).join(), /^2,.*Did you mean "Get"\?/);
  assertMatch((await run("call", address, "shop.Shop/Get", "-d", "{")).join(), /^2,.*not a JSON/);
});

ifAllowed.test("grpc call takes types from --proto where a server has no reflection", async () => {
  await using server = await startShop(false);
  const address = `127.0.0.1:${server.port}`;
  const file = await Deno.makeTempFile({ suffix: ".proto" });
  try {
    await Deno.writeTextFile(file, PROTO);
    const [code, output] = await run(
      "call",
      address,
      "shop.Shop/Echo",
      "--proto",
      file,
      "-d",
      '{"bin":1}{"bin":2}',
    );
    assertEquals([code, output.replace(/\s/g, "")], [0, '{"bin":1}{"bin":2}']);
  } finally {
    await Deno.remove(file);
  }
  assertMatch((await run("list", address)).join(), /^1,12 UNIMPLEMENTED/);
});
