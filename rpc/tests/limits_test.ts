/** Bad input and too much of it: the connection or call at fault ends with a reason, others go on. */
import { assert, assertEquals, assertGreater, assertRejects } from "@std/assert";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import { randomIntegers } from "../../_internal/testing/random.ts";
import { drawSeeds, IS_SHORT_FORM } from "../../_internal/testing/seeds.ts";
import { IS_SOAK } from "../../_internal/testing/settings.ts";
import { RpcClient, RpcError, type RpcLogEntry, RpcServer, type RpcServerOptions } from "../mod.ts";

const HELLO = new Uint8Array([
  ...new TextEncoder().encode("GWRPC"),
  1,
  4,
  ...new TextEncoder().encode("json"),
]);
/** In place of bytes: no more come, but what the server has to say is read. */
const NO_MORE = new Uint8Array();
const waits: Promise<void>[] = [];
const services = {
  Echo: {
    same: (value: unknown) => value,
    size: (value: Uint8Array) => value.length,
    wait(ms: number) {
      const wait = new Promise<void>((resolve) => setTimeout(resolve, ms));
      waits.push(wait);
      return wait;
    },
    big: (size: number) => new Uint8Array(size),
    async all(items: AsyncIterable<unknown>) {
      let count = 0;
      for await (const _ of items) count++;
      return count;
    },
  },
};

async function start(options: RpcServerOptions = {}) {
  const log: RpcLogEntry[] = [];
  const server = await RpcServer.start({ services, log: (entry) => log.push(entry), ...options });
  const client = await RpcClient.connect(server.url);
  return {
    server,
    client,
    log,
    async [Symbol.asyncDispose]() {
      await client.close();
      await server.close();
    },
  };
}

/** Sends bytes as they are and returns what comes until the server ends the connection. */
async function exchange(server: RpcServer, ...parts: Uint8Array[]): Promise<Uint8Array> {
  using connection = await Deno.connect({ port: server.port, hostname: server.hostname });
  const chunks: number[] = [];
  const buffer = new Uint8Array(65_536);
  const reading = (async () => {
    for (;;) {
      const count = await connection.read(buffer).catch(() => null);
      if (count === null) return;
      chunks.push(...buffer.subarray(0, count));
    }
  })();
  for (const part of parts) {
    if (part === NO_MORE) await connection.closeWrite();
    else await connection.write(part).catch(() => {});
  }
  await reading;
  return Uint8Array.from(chunks);
}

function frame(
  type: number,
  id: number,
  content: number[],
  length = content.length + 5,
): Uint8Array {
  const bytes = new Uint8Array(9 + content.length);
  const view = new DataView(bytes.buffer);
  view.setUint32(0, length);
  bytes[4] = type;
  view.setUint32(5, id);
  bytes.set(content, 9);
  return bytes;
}

ifAllowed.test("a connection that speaks another protocol, or breaks this one, ends at once", async () => {
  await using rpc = await start();
  const text = (value: string) => new TextEncoder().encode(value);
  const cases: [string, Uint8Array[]][] = [
    ["HTTP", [text("POST / HTTP/1.1\r\nHost: a\r\nContent-Length: 3\r\n\r\nabc")]],
    ["another magic", [text("GWRPX\x01\x04json")]],
    ["a frame shorter than its header", [HELLO, frame(1, 1, [], 2)]],
    ["an unknown frame", [HELLO, frame(99, 1, [])]],
    ["a method with a number that is not the next", [HELLO, frame(1, 1, [0, 9])]],
  ];
  for (const [name, parts] of cases) {
    const before = rpc.log.length;
    await exchange(rpc.server, ...parts);
    assertEquals(rpc.log.length, before + 1, name);
    assert(rpc.log.at(-1)!.error instanceof RpcError, name);
  }
  const wrongVersion = HELLO.slice();
  wrongVersion[5] = 7;
  const reply = new TextDecoder().decode(
    await exchange(rpc.server, wrongVersion, frame(1, 1, [0, 0, 1, 65])),
  );
  assert(reply.endsWith("only version 1 is spoken here"));
  assertEquals(await rpc.client.call("Echo.same", [1]), 1);
});

ifAllowed.test("random frames end a connection or get an error, and harm no other (seeded)", async () => {
  for (const seed of drawSeeds([23])) {
    await using rpc = await start();
    const random = randomIntegers(seed);
    for (let run = 0; run < 300; run++) {
      const frames = Array.from(
        { length: 5 },
        () =>
          frame(1 + random(12), random(4), Array.from({ length: random(30) }, () => random(256))),
      );
      // The last one ends the connection.
      await exchange(rpc.server, HELLO, ...frames, frame(99, 0, []));
    }
    assertEquals(await rpc.client.call("Echo.same", [seed]), seed);
    assertEquals(rpc.server.stats().connections, 1);

    const reasons = new Set(rpc.log.map(({ error }) => String(error).replaceAll(/\d+/g, "")));
    if (IS_SHORT_FORM) assertGreater(reasons.size, 3, [...reasons].join("\n"));
  }
});

ifAllowed.test("a half handshake and silence are cut off after their time", async () => {
  await using server = await RpcServer.start({ services, limits: { handshakeTimeoutMs: 50 } });
  // In process, so that its own handshake is in time on a busy machine.
  await using client = await RpcClient.connect(server);
  assertEquals(await exchange(server, HELLO.subarray(0, 6)), new Uint8Array());
  assertEquals(await exchange(server), new Uint8Array());
  assertEquals(server.stats().connections, 1);
  assertEquals(await client.call("Echo.same", [1]), 1);
});

ifAllowed.test("a client that does not reply is cut off, one that does stays", async () => {
  await using rpc = await start({ limits: { keepAliveMs: 1_000 } });
  await exchange(rpc.server, HELLO);
  assertEquals(rpc.server.stats().connections, 1);
  assertEquals(await rpc.client.call("Echo.same", [1]), 1);
});

ifAllowed.test("a message over the limit fails its call only, whichever side sends it", async () => {
  await using rpc = await start({ limits: { messageBytes: 100_000 } });
  const { client, server } = rpc;
  const big = new Uint8Array(200_000);
  const local = await assertRejects(() => client.call("Echo.size", [big]), RpcError);
  assertEquals([local.code, local.notStarted], ["too_large", true]);
  // A client that does not keep to it is told so, and its next call works.
  const call = (id: number, content: string) =>
    frame(1, id, [
      0,
      0,
      ...(id === 1 ? [9, ...new TextEncoder().encode("Echo.same")] : []),
      ...new TextEncoder().encode(content),
    ]);
  const reply = new TextDecoder().decode(
    await exchange(
      server,
      HELLO,
      call(1, "[1]"),
      call(2, `["${"x".repeat(200_000)}"]`),
      call(3, '["fine"]'),
      NO_MORE,
    ),
  );
  assert(reply.includes("the server takes 100000"));
  assert(reply.endsWith('"fine"'));

  await using small = await RpcClient.connect(server.url, { maxMessageBytes: 1_000 });
  const large = await assertRejects(() => small.call("Echo.big", [5_000]), RpcError);
  assertEquals([large.code, large.notStarted], ["too_large", false]);
  assertEquals(await small.call("Echo.same", [1]), 1);
  async function* items() {
    yield 1;
    yield big;
  }
  const stream = await assertRejects(() => client.call("Echo.all", [items()]), RpcError);
  assertEquals(stream.code, "too_large");
  assertEquals(await client.call("Echo.same", [1]), 1);
});

ifAllowed.test("calls beyond the limit wait at the client, and are refused if it does not keep to it", async () => {
  await using rpc = await start({ limits: { callsPerConnection: 3 } });
  const results = Array.from({ length: 50 }, (_, i) => rpc.client.call("Echo.same", [i]));
  assertEquals(await Promise.all(results), Array.from({ length: 50 }, (_, i) => i));
  let [active, most] = [0, 0];
  rpc.server.register("Count", {
    async run() {
      most = Math.max(most, ++active);
      await new Promise((resolve) => setTimeout(resolve, 5));
      active--;
    },
  });
  await Promise.all(Array.from({ length: 10 }, () => rpc.client.call("Count.run")));
  assertEquals(most, 3);
  const name = new TextEncoder().encode("Echo.wait");
  const args = new TextEncoder().encode("[20]");
  const calls = Array.from(
    { length: 4 },
    (_, id) => frame(1, id, [0, 0, ...(id === 0 ? [9, ...name] : []), ...args]),
  );
  const reply = new TextDecoder().decode(
    await exchange(rpc.server, HELLO, ...calls, NO_MORE),
  );
  assertEquals(reply.match(/Too many calls run at once/g)?.length, 1);
  await Promise.all(waits);
});

ifAllowed.test("more connections than allowed are refused with a reason", async () => {
  await using rpc = await start({ limits: { connections: 1 } });
  const error = await assertRejects(() => RpcClient.connect(rpc.server.url), RpcError);
  assertEquals([error.code, error.notStarted], ["overloaded", true]);
  assertEquals(await rpc.client.call("Echo.same", [1]), 1);
});

Deno.test("options that are misspelt or senseless are errors", async () => {
  const wrong: RpcServerOptions[] = [
    { limits: { messageBytes: 0 } },
    { limits: { messageBytes: NaN } },
    { limits: { messagebytes: 5 } as never },
  ];
  for (const options of wrong) await assertRejects(() => RpcServer.start(options), RangeError);
});

ifAllowed.test("values that a codec can't write fail their call, in either direction", async () => {
  await using rpc = await start();
  await assertRejects(
    () => rpc.client.call("Echo.same", [() => 1]),
    Error,
    "Cannot write a function",
  );
  const loop: unknown[] = [];
  loop.push(loop);
  await assertRejects(() => rpc.client.call("Echo.same", [loop]), Error, "nest deeper");
  rpc.server.register("Bad", { symbol: () => Symbol("x") });
  await assertRejects(() => rpc.client.call("Bad.symbol"), Error, "Cannot write a symbol");
  assertEquals(await rpc.client.call("Echo.same", [1]), 1);
});

ifAllowed.test("idle connections cost little, and calls beside them work (e2e)", async () => {
  const count = !IS_SOAK ? 300 : 10_000;
  await using rpc = await start();
  // In a process of their own: both ends together would need 20,000 descriptors.
  const script = `for (let i = 0; i < ${count}; i++) {
    const connection = await Deno.connect({ hostname: "127.0.0.1", port: ${rpc.server.port} });
    await connection.write(new Uint8Array([${HELLO}]));
    await connection.read(new Uint8Array(64));
  }
  console.log("connected");
  await Deno.stdin.read(new Uint8Array(1));`;
  const idle = new Deno.Command(Deno.execPath(), {
    args: ["eval", "--no-config", script],
    stdin: "piped",
    stdout: "piped",
  }).spawn();
  for await (const _ of idle.stdout) break;
  const calls = Array.from({ length: 1_000 }, (_, i) => rpc.client.call("Echo.same", [i]));
  assertEquals((await Promise.all(calls)).length, 1_000);
  assertEquals(rpc.server.stats().connections, count + 1);
  await idle.stdin.close();
  assert((await idle.status).success);
});
