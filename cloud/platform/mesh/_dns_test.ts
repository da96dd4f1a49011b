// @ts-nocheck: tests need no type annotations
import { assertEquals, assertRejects } from "@std/assert";
import type { Socket } from "node:dgram";
import { Resolver } from "node:dns/promises";
import { once } from "node:events";
import { ifAllowed } from "../../../_internal/testing/permissions.ts";
import { replace, VirtualTime } from "../_test_stubs.ts";
import type { Endpoint } from "../contract.ts";
import { readQuestion, TYPES, writeAnswer } from "../../../_internal/net/dns.ts";
import { socketFor } from "./_datagrams.ts";
import { DnsServer } from "./_dns_server.ts";
import { Rig, routeOf } from "./_test_rig.ts";
import { lookUp } from "./_zone.ts";

function endpoint(node: number, port: number): Endpoint {
  const listeners = [{ target: 8080, local: "", port }, {
    target: 9090,
    local: "",
    port: port + 1,
  }];
  return {
    id: `${port}`,
    name: "shop-1",
    node: `node-${node}`,
    host: `10.0.0.${node}`,
    mesh: "",
    listeners,
  };
}

const shop = routeOf("shop", [endpoint(1, 2000), endpoint(1, 2002), endpoint(2, 2004)]);
const zone = {
  routeOf: (app: string) => [shop, routeOf("empty", [])].find((each) => each.app === app),
};

async function start(options: Partial<Parameters<typeof DnsServer.start>[0]> = {}) {
  const server = await DnsServer.start({ hostname: "127.0.0.1", port: 0, zone, ...options });
  const resolver = new Resolver({ tries: 1, timeout: 30_000 });
  resolver.setServers([`127.0.0.1:${server.port}`]);
  return { resolver, port: server.port, [Symbol.asyncDispose]: () => server.close() };
}

ifAllowed.test("DNS lists the ready replicas, and refuses the names of others", async () => {
  await using dns = await start();
  const { resolver } = dns;
  assertEquals((await resolver.resolve4("Shop.local")).sort(), ["10.0.0.1", "10.0.0.2"]);
  assertEquals(await resolver.resolve4("node-2.shop.local"), ["10.0.0.2"]);
  const services = async (name: string) =>
    (await resolver.resolveSrv(name)).map((each) => `${each.name}:${each.port}`).sort();
  assertEquals(await services("_http._tcp.shop.local"), [
    "node-1.shop.local:2000",
    "node-1.shop.local:2002",
    "node-2.shop.local:2004",
  ]);
  assertEquals((await services("_9090._tcp.shop.local"))[0], "node-1.shop.local:2001");
  for (const name of ["empty.local", "other.local", "node-3.shop.local", "example.test"]) {
    await assertRejects(() => resolver.resolve4(name));
  }
});

Deno.test("an application's name hides no domain that ends in it", () => {
  assertEquals(lookUp({ name: "example.shop", type: TYPES.a }, zone), undefined);
  assertEquals(lookUp({ name: "shop.example", type: TYPES.a }, zone), undefined);
  assertEquals(lookUp({ name: "shop", type: TYPES.aaaa }, zone), { code: 0, records: [] });
});

ifAllowed.test("DNS for containers gives the application's address, and passes on other names for them only", async () => {
  await using machine = await start({
    zone: { routeOf: (app) => app === "outside" ? shop : undefined },
  });
  let isContainer = true;
  await using dns = await start({
    zone: { ...zone, addresses: new Map([[zone.routeOf("empty")!.app, "10.9.0.7"]]) },
    resolversFor: () => isContainer ? [{ hostname: "127.0.0.1", port: machine.port }] : [],
  });
  assertEquals(await dns.resolver.resolve4("empty"), ["10.9.0.7"]);
  assertEquals(await dns.resolver.resolve4("node-2.outside.local"), ["10.0.0.2"]);
  isContainer = false;
  await assertRejects(() => dns.resolver.resolve4("node-1.outside.local"));
});

Deno.test("a query that is cut off or changed anywhere is ignored or answered within its size", () => {
  const query = Uint8Array.of(
    0,
    1,
    1,
    0,
    0,
    1,
    0,
    0,
    0,
    0,
    0,
    0,
    4,
    115,
    104,
    111,
    112,
    0,
    0,
    33,
    0,
    1,
  );
  const large = {
    routeOf: () => routeOf("shop", Array.from({ length: 50 }, (_, i) => endpoint(1, i))),
  };
  for (let at = 0; at < query.length; at++) {
    assertEquals(readQuestion(query.subarray(0, at)), undefined);
    for (const byte of [0, 63, 0xc0, 0xff]) {
      const question = readQuestion(query.with(at, byte)),
        answer = question && lookUp(question, large);
      if (answer) assertEquals(writeAnswer(question, answer, 512, false).length <= 512, true);
    }
  }
  const question = readQuestion(query)!;
  assertEquals(writeAnswer(question, lookUp(question, large)!, 512, false)[2]! & 2, 2);
});

ifAllowed.test("A server that is closing asks no further resolver", async () => {
  const hostname = "127.0.0.1", [silent, client] = [socketFor(hostname), socketFor(hostname)];
  await once(silent.bind(0, hostname), "listening");
  const resolver = { hostname, port: silent.address().port };
  const zone = { routeOf: () => undefined, addresses: new Map() };
  const resolversFor = () => [resolver, resolver];
  const server = await DnsServer.start({ hostname, port: 0, zone, resolversFor });
  const query = Uint8Array.of(0, 1, 1, 0, 0, 1, 0, 0, 0, 0, 0, 0, 1, 97, 1, 98, 0, 0, 1, 0, 1);
  using time = new VirtualTime();
  client.send(query, server.port, hostname);
  await once(silent, "message");
  await Promise.all([server.close(), time.pass(2_000)]);
  // A second question would have been sent by now, and so would come first.
  await time.pass();
  client.send("end", resolver.port, hostname);
  const [next] = await once(silent, "message");
  await Promise.all([silent, client].map((socket) => new Promise((done) => socket.close(done))));
  assertEquals(`${next}`, "end");
});

ifAllowed.test("DNS answers by TCP, also a query that arrives in parts, and hangs up on what is none", async () => {
  await using server = await start();
  using connection = await Deno.connect({ hostname: "127.0.0.1", port: server.port });
  const name = [4, ...new TextEncoder().encode("shop"), 5, ...new TextEncoder().encode("local"), 0];
  const query = [0, 7, 1, 0, 0, 1, 0, 0, 0, 0, 0, 0, ...name, 0, TYPES.a, 0, 1];
  for (const part of [[0], [query.length, ...query], [0, 1, 0]]) {
    await connection.write(Uint8Array.from(part));
  }
  const reply = await new Response(connection.readable).bytes();
  // Its length, its ID, and an address for each of the two nodes.
  assertEquals([reply[1], reply[3], reply[9]], [reply.length - 2, 7, 2]);
});

ifAllowed.test("DNS passes on a question by TCP as it came, and fails if no resolver answers", async () => {
  await using machine = await start({ zone: { routeOf: (app) => app === "a" ? shop : undefined } });
  let resolvers = [{ hostname: "127.0.0.1", port: machine.port }];
  await using server = await start({ resolversFor: () => resolvers });
  async function ask(name: string): Promise<number[]> {
    using connection = await Deno.connect({ hostname: "127.0.0.1", port: server.port });
    const query = [0, 7, 1, 0, 0, 1, 0, 0, 0, 0, 0, 0, 1, name.charCodeAt(0), 0, 0, TYPES.a, 0, 1];
    await connection.write(Uint8Array.of(0, query.length, ...query));
    await connection.closeWrite();
    const reply = await new Response(connection.readable).bytes();
    // Whether it recurses, its code, and the number of its records.
    return [reply[5]! >> 7, reply[5]! & 15, reply[9]!];
  }
  assertEquals(await ask("a"), [0, 0, 2]);
  await using rig = new Rig();
  resolvers = [{ hostname: "127.0.0.1", port: await rig.deadPort() }];
  assertEquals(await ask("a"), [1, 2, 0]);
  resolvers = [];
  assertEquals(await ask("a"), [0, 5, 0]);
});

ifAllowed.test("DNS takes only the reply that has the question's ID and comes from the resolver", async () => {
  const hostname = "127.0.0.1", sockets = [1, 2, 3].map(() => socketFor(hostname));
  const [resolver, stranger, client] = sockets as [Socket, Socket, Socket];
  await using _ = {
    [Symbol.asyncDispose]: async () =>
      void await Promise.all(sockets.map((one) => once(one.close(), "close"))),
  };
  await once(resolver.bind(0, hostname), "listening");
  await using server = await start({
    resolversFor: () => [{ hostname, port: resolver.address().port }],
  });
  using _time = new VirtualTime();
  client.send(
    Uint8Array.of(3, 4, 1, 0, 0, 1, 0, 0, 0, 0, 0, 0, 1, 97, 0, 0, 1, 0, 1),
    server.port,
    hostname,
  );
  const [, { port }] = await once(resolver, "message"), reply = once(client, "message");
  for (
    const [from, ...bytes] of [[stranger, 3, 4, 0], [resolver, 3, 0, 1], [resolver, 0, 4, 2], [
      resolver,
      3,
      4,
      3,
    ]] as const
  ) {
    await new Promise((sent) => from.send(Uint8Array.from(bytes), port, hostname, sent));
  }
  assertEquals([...(await reply)[0]], [3, 4, 3]);
});

Deno.test("`DnsServer.start()` tries further ports only if it may pick one", async () => {
  using stack = new DisposableStack();
  for (
    const [port, error, expected] of [
      [0, new Deno.errors.AddrInUse(), 20],
      [0, new Error(), 1],
      [1, new Deno.errors.AddrInUse(), 1],
    ] as const
  ) {
    let tries = 0;
    replace(stack, Deno, "listen", () => {
      tries++;
      throw error;
    });
    await assertRejects(() => start({ port }));
    assertEquals(tries, expected);
  }
});
