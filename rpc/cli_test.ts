import { assert, assertEquals } from "@std/assert";
import { ifAllowed } from "../_internal/testing/permissions.ts";
import { main } from "./cli.ts";
import { RpcRegistry, RpcServer } from "./mod.ts";

/** Runs a command line and gives its exit code and what it printed. */
async function run(
  args: string[],
  signal?: AbortSignal,
  onLine = () => {},
): Promise<[code: number, text: string]> {
  const lines: string[] = [];
  const { log, error } = console;
  console.log = console.error = (...parts: unknown[]) => {
    lines.push(parts.join(" "));
    onLine();
  };
  try {
    return [await main(args, signal), lines.join("\n")];
  } finally {
    Object.assign(console, { log, error });
  }
}

const services = {
  Text: {
    upper: (text: string) => text.toUpperCase(),
    *count(to: number) {
      for (let i = 1; i <= to; i++) yield i;
    },
    sum: ({ a, b }: { a: number; b: number }) => ({ sum: a + b }),
    fail: () => {
      throw Object.assign(new RangeError("too far\u001b[31m"), { expose: true });
    },
  },
};

ifAllowed.test("call prints results, streams and errors", async () => {
  await using server = await RpcServer.start({ services });
  const call = (...args: string[]) => run(["call", server.url, ...args]);
  assertEquals(await call("Text.upper", "hello"), [0, '"HELLO"']);
  assertEquals(await call("Text.sum", '{"a": 1, "b": 2}'), [0, '{\n  "sum": 3\n}']);
  assertEquals(await call("Text.sum", '{"a": 1, "b": 2}', "--json"), [0, '{\n  "sum": 3\n}']);
  assertEquals(await call("Text.count", "3"), [0, "1\n2\n3"]);
  assertEquals(await call("Text.fail"), [1, "too far\\x1b[31m"]);
  assertEquals(await call("Text.nope"), [1, "There is no method Text.nope"]);
  assertEquals((await call("Text.sum", "{"))[0], 2);
  assertEquals((await call("plain"))[0], 2);
  assertEquals((await run(["call", "127.0.0.1:1", "A.b"]))[0], 1);
});

ifAllowed.test("serve runs until it is stopped", async () => {
  const stop = new AbortController();
  const [code, text] = await run(
    ["serve", "--port", "0"],
    stop.signal,
    () => queueMicrotask(() => setTimeout(() => stop.abort())),
  );
  assertEquals(code, 0);
  assert(/^Registry listening on http:\/\/127\.0\.0\.1:\d+$/.test(text), text);
  await using taken = await RpcRegistry.start({ port: 0 });
  const port = new URL(taken.url).port;
  assertEquals((await run(["serve", "--port", port]))[0], 1);
});

ifAllowed.test("generate writes types beside the files, and mistakes are usage errors", async () => {
  const folder = await Deno.makeTempDir();
  await Deno.writeTextFile(
    `${folder}/a.proto`,
    'syntax = "proto3"; import "google/protobuf/timestamp.proto"; message A { google.protobuf.Timestamp at = 1; }',
  );
  const [code, text] = await run(["generate", `${folder}/a.proto`]);
  assertEquals([code, text], [0, `${folder}/a_pb.ts\n${folder}/google/protobuf/timestamp_pb.ts`]);
  const types = await Deno.readTextFile(`${folder}/a_pb.ts`);
  assert(types.includes("at?: google_protobuf_timestamp_pb.Timestamp;"), types);
  await Deno.writeTextFile(`${folder}/bad.proto`, "message {");
  const [failed, why] = await run(["generate", `${folder}/bad.proto`]);
  assertEquals([failed, why], [1, "bad.proto:1:9: expected a name, found '{'"]);
  await Deno.remove(folder, { recursive: true });
  assertEquals((await run([]))[0], 2);
  assert(
    (await run(["serv"])).join().startsWith('2,Unknown command "serv". Did you mean "serve"?'),
  );
  assertEquals((await run(["call", "--tiemout", "5"]))[0], 2);
  assert((await run(["--help"]))[1].startsWith("Call services"));
});

ifAllowed.test("call keeps the digits of 64-bit integers", async () => {
  const Ids = { show: (id: bigint, { low }: { low: bigint }) => `${id} ${low}` };
  await using server = await RpcServer.start({ services: { Ids } });
  const args = ["call", server.url, "Ids.show", "1234567890123456789", '{"low":-9007199254740993}'];
  assertEquals(await run(args), [0, '"1234567890123456789 -9007199254740993"']);
  assertEquals((await run([...args, "--json"]))[0], 1);
});
