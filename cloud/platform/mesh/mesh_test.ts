import { createSocket } from "node:dgram";
import { once } from "node:events";
import { assert, assertEquals, assertMatch, assertNotEquals, assertRejects } from "@std/assert";
import { type ByteStream, closeStream, writeAll } from "../../../_internal/net/byte_stream.ts";
import { dial } from "../../../_internal/net/dial.ts";
import { listen } from "../../../_internal/net/listen.ts";
import { Http2Client } from "../../../web/http2/mod.ts";
import { eventually } from "../../../_internal/testing/until.ts";
import { sleep, systemClock } from "../../../_internal/time.ts";
import { HttpClient } from "../../../web/http_client/mod.ts";
import { connectWebSocket, upgradeWebSocket } from "../../../web/websocket/mod.ts";
import { replace } from "../_test_stubs.ts";
import { Service } from "./_service.ts";
import { readSome } from "./_streams.ts";
import { portOf, Rig, routeOf } from "./_test_rig.ts";
import { freePort } from "../../../_internal/testing/free_port.ts";
import { ifAllowed } from "../../../_internal/testing/permissions.ts";

const NEVER = new AbortController().signal;
const say = (text: string) => () => new Response(text);
const send = (stream: ByteStream, text: string) => writeAll(stream, new TextEncoder().encode(text));
const next = async (stream: ByteStream) => new TextDecoder().decode(await readSome(stream));
const dialPort = (port: number) => dial({ hostname: "127.0.0.1", port });

async function rest(stream: ByteStream): Promise<string> {
  let text = "";
  for (let more; (more = await next(stream)) !== "";) text += more;
  return text;
}

/** Watches `idle()`. */
function idleOf(rig: Rig, id: string): { isIdle: boolean; done: Promise<unknown> } {
  const state = {
    isIdle: false,
    done: rig.mesh().idle(id, NEVER).then((): boolean => state.isIdle = true),
  };
  return state;
}

ifAllowed.test("the mesh finds an application by any of its hosts", async () => {
  await using rig = await Rig.start(1);
  rig.update([
    routeOf("shop", [rig.httpReplica("node-1", say("shop"))], {
      domains: ["shop.test", "*.shops.test"],
    }),
    routeOf("empty", []),
  ]);
  for (const host of ["shop.local", "SHOP.localhost:80", "shop.test.", "a.shops.test"]) {
    assertEquals(await rig.text(host), "200 shop");
  }
  assertEquals(await rig.text("empty.local"), "503 empty has no ready replica\n");
  assertEquals(await rig.text("other.local"), "404 No application is at other.local\n");
  rig.update([]);
  assertMatch(await rig.text("shop.local"), /^404/);
});

ifAllowed.test("a request is not routed by the one before it", async () => {
  await using rig = await Rig.start(1);
  assertMatch(await rig.text("shop.local"), /^404/);
  rig.update([routeOf("shop", [rig.httpReplica("node-1", say("shop"))])]);
  assertEquals(await rig.text("shop.local"), "200 shop");
  assertMatch(await rig.text("shop.local.test"), /^404/);
});

ifAllowed.test("a replica on another node sees the client's request as a local one does", async () => {
  await using rig = await Rig.start(2);
  const mirror = async (request: Request) =>
    Response.json([
      request.url,
      request.headers.get("x-forwarded-for"),
      (await request.text()).length,
    ]);
  rig.update([routeOf("app", [rig.httpReplica("node-2", mirror)])]);
  const init = {
    method: "POST",
    path: "/a//b?c",
    body: "x".repeat(300_000),
    headers: { "x-forwarded-for": "forged" },
  };
  for (const node of ["node-1", "node-2"]) {
    assertEquals(
      await rig.text("app.local", { ...init, node }),
      '200 ["http://app.local/a//b?c","127.0.0.1",300000]',
    );
  }
  const counts = [...rig.meshes.values()].map((mesh) => mesh.traffic()[0]!.responses[2]);
  assertEquals(counts, [1, 1]);
});

ifAllowed.test("a POST is retried where it has not reached a replica, and only there", async () => {
  await using rig = await Rig.start(3);
  // The good replica gets one try, which a pause of this process must not time out.
  using stack = new DisposableStack();
  const { after } = systemClock;
  replace(
    stack,
    systemClock,
    "after",
    (ms: number, run: () => void) => after(ms > 1_000 ? 100 * ms : ms, run),
  );
  const good = rig.httpReplica("node-2", async (request) => new Response(await request.text()));
  const unknown = rig.httpReplica("node-2", say("not this node's"));
  const deadPort = await rig.deadPort();
  const dead = [rig.endpoint("node-1", deadPort), rig.endpoint("node-2", deadPort)];
  const lost = { ...rig.httpReplica("node-3", say("lost")), mesh: `127.0.0.1:${deadPort}` };
  rig.update([routeOf("app", [...dead, lost, unknown, good])]);
  rig.mesh("node-2").update([], [good, dead[1]!]);
  for (const body of ["a", "b".repeat(100_000), "c"]) {
    assertEquals(await rig.text("app.local", { method: "POST", body }), `200 ${body}`);
  }

  let arrived = 0;
  const crashing = () => rig.tcpReplica("node-2", (client) => next(client).then(() => arrived++));
  rig.update([routeOf("app", [await crashing(), await crashing()])]);
  assertMatch(await rig.text("app.local", { method: "POST", body: "once" }), /^502/);
  assertEquals(arrived, 1);
  assertMatch(await rig.text("app.local"), /^502/);
  assertEquals(arrived, 3);
});

ifAllowed.test("a retry does not go to a replica that an update has removed meanwhile", async () => {
  await using rig = await Rig.start(1);
  const fresh = rig.httpReplica("node-1", say("new"));
  const failing = await rig.tcpReplica("node-1", async (client) => {
    await next(client);
    rig.update([routeOf("app", [fresh])]);
  });
  rig.update([routeOf("app", [failing, rig.httpReplica("node-1", say("old"))])]);
  assertEquals(await rig.text("app.local"), "200 new");
});

ifAllowed.test("update() keeps the connections and the breakers of what stays", async () => {
  await using rig = await Rig.start(1);
  let attempts = 0;
  const failing = await rig.tcpReplica("node-1", (client) => next(client).then(() => attempts++));
  const good = rig.httpReplica("node-1", (_, { remoteAddr }) => Response.json(remoteAddr));
  const seen = new Set<string>();
  for (let turn = 0; turn < 40; turn++) {
    const changing = turn % 2 === 0 ? [rig.endpoint("node-1", await rig.deadPort())] : [];
    rig.update(structuredClone([routeOf("app", [failing, good, ...changing])]));
    seen.add(await rig.text("app.local"));
  }
  assertEquals(seen.size, 1);
  assert(attempts >= 5 && attempts < 12, `${attempts} attempts`);
});

ifAllowed.test("the mesh port serves only nodes, and a node only believes nodes", async () => {
  await using rig = await Rig.start(2);
  const replica = rig.httpReplica("node-2", say("ok"));
  rig.update([routeOf("app", [replica])]);
  const address = { hostname: "127.0.0.1", port: portOf(replica.mesh) };
  async function ask(name: string | undefined, line: string): Promise<string> {
    const tls = { ...name && rig.authority.issue(name), authorities: [rig.authority.cert] };
    const tunnel = await dial(address, { tls }).catch(() => undefined);
    if (tunnel === undefined) return "";
    return await send(tunnel, line).then(() => next(tunnel), () => "").finally(() =>
      tunnel.close()
    );
  }
  const line = `1 connect ${replica.id} 8080\n`;
  assertEquals(await ask("node-1", line), "+");
  assertEquals(await ask("discovery", line), "");
  assertEquals(await ask(undefined, line), "");
  for (const wrong of [`1 connect ${replica.id} 22\n`, "1 connect other 8080\n", "x".repeat(600)]) {
    assertEquals(await ask("node-1", wrong), "");
  }
  rig.removed.add("node-2");
  assertMatch(await rig.text("app.local"), /^502/);
});

ifAllowed.test("a node that accepts and then says nothing is avoided until it responds", async () => {
  await using rig = await Rig.start(2);
  const far = rig.httpReplica("node-2", say("far")), near = rig.httpReplica("node-1", say("near"));
  const port = freePort();
  rig.update([routeOf("app", [{ ...far, mesh: `127.0.0.1:${port}` }, near])]);
  let dialled = 0;
  const wall = await listen({ port }, (client) => (dialled++, closeStream(client)));
  for (let turn = 0; turn < 20; turn++) assertEquals(await rig.text("app.local"), "200 near");
  assert(dialled < 5, `${dialled} connections`);
  await wall.close();
  await rig.mesh("node-2")[Symbol.asyncDispose]();
  (await rig.open("node-2", { meshPort: port })).update([], [far]);
  rig.tick();
  await eventually(async () => await rig.text("app.local") === "200 far");
});

ifAllowed.test("idle() waits for a streamed response and for a WebSocket", async () => {
  await using rig = await Rig.start(2);
  const { readable, writable } = new TransformStream<Uint8Array>(), writer = writable.getWriter();
  const replica = rig.httpReplica("node-2", (request, info) => {
    if (!request.headers.has("upgrade")) return new Response(readable);
    return upgradeWebSocket(request, info, async (socket) => {
      for await (const message of socket) await socket.send(message);
    });
  });
  rig.update([routeOf("app", [replica])]);
  void writer.write(Uint8Array.of(65));
  const response = await rig.request("app.local");
  const socket = await connectWebSocket(
    (await rig.mesh().variables()).APP_URL!.replace("http", "ws"),
  );
  rig.update([], [replica]);
  const idle = idleOf(rig, replica.id);
  await assertRejects(() => rig.mesh().idle(replica.id, AbortSignal.abort()));
  await writer.close();
  assertEquals(await response.text(), "A");
  await socket.send("still here");
  assertEquals(await socket.receive(), "still here");
  assertEquals(idle.isIdle, false);
  await socket.close();
  await idle.done;
  await rig.mesh().idle("never seen", NEVER);
});

ifAllowed.test("gRPC reaches a replica by HTTP/2, with its trailers, and other requests by HTTP/1.1", async () => {
  await using rig = await Rig.start(2);
  const grpc = rig.httpReplica("node-2", (request, info) => {
    info.sendTrailers!(() => ({ "grpc-status": "0" }));
    return new Response(request.body);
  });
  const firstLines: string[] = [];
  const raw = await rig.tcpReplica(
    "node-2",
    async (client) => firstLines.push((await next(client)).split("\r")[0]!),
  );
  rig.update([routeOf("grpc", [grpc]), routeOf("raw", [raw])]);
  await using client = new HttpClient({ http2: true });
  const { GRPC_URL, RAW_URL } = await rig.mesh().variables();
  const call = (url: string, type: string) =>
    client.request(url, { method: "POST", body: "message", headers: { "content-type": type } });
  const response = await call(GRPC_URL!, "application/grpc+proto");
  assertEquals([await response.text(), (await response.trailers).get("grpc-status")], [
    "message",
    "0",
  ]);
  for (const type of ["application/grpc", "application/grpc-web"]) {
    await (await call(RAW_URL!, type)).text();
  }
  // If a client is slow to begin, the mesh opens a connection to see whether the replica speaks first.
  assertEquals(firstLines.filter(Boolean), ["PRI * HTTP/2.0", "POST / HTTP/1.1"]);
});

ifAllowed.test("a published port carries any protocol, and one that is taken is a problem until it is free", async () => {
  await using rig = await Rig.start(2);
  const replica = await rig.tcpReplica("node-2", async (client) => {
    await send(client, "hello");
    await send(client, (await rest(client)).toUpperCase());
  });
  const published = freePort();
  const route = routeOf("db", [rig.endpoint("node-1", await rig.deadPort()), replica], {
    ports: [{ published, target: 8080 }],
  });
  rig.mesh().update([route], []);
  await rig.mesh().variables();
  rig.update([route]);
  await rig.mesh("node-2").variables();
  assertEquals(rig.mesh("node-2").problems(), [
    `Port ${published} of db is not open. Cannot listen on 127.0.0.1:${published}: it is in use`,
  ]);
  const client = await dialPort(published);
  assertEquals(await next(client), "hello");
  rig.mesh().update([], []);
  const idle = idleOf(rig, replica.id);
  await rig.mesh().variables();
  for (const _ of [1, 2]) rig.tick("node-2");
  await eventually(() => rig.mesh("node-2").problems().length === 0);
  assertEquals(idle.isIdle, false);
  await send(client, "half closed");
  await client.closeWrite();
  assertEquals(await rest(client), "HALF CLOSED");
  client.close();
  await idle.done;
});

ifAllowed.test("an HTTP client that is silent at first is still balanced by request", async () => {
  await using rig = await Rig.start(1);
  let connections = 0;
  const old = await rig.tcpReplica("node-1", (client) => (connections++, rest(client)));
  rig.update([routeOf("app", [old])]);
  const client = await dialPort(portOf((await rig.mesh().variables()).APP_URL!));
  await eventually(() => connections === 1);
  rig.update([routeOf("app", [rig.httpReplica("node-1", say("new"))])]);
  await send(client, "GET / HTTP/1.1\r\nHost: any\r\n\r\n");
  assertMatch(await next(client), /^HTTP\/1.1 200.*new$/s);
  await rig.mesh().idle(old.id, NEVER);
  client.close();
});

ifAllowed.test("NAME_URL survives a restart, and moves only if its port is taken", async () => {
  await using rig = await Rig.start(1);
  const routes = [routeOf("my-app", [rig.httpReplica("node-1", say("ok"))])];
  async function restart(meanwhile = () => {}): Promise<string> {
    await rig.mesh()[Symbol.asyncDispose]();
    meanwhile();
    (await rig.open("node-1")).update(routes, []);
    return (await rig.mesh().variables()).MY_APP_URL!;
  }
  const url = await restart();
  assertEquals([await restart(), rig.mesh().problems()], [url, []]);
  let other: Deno.Listener | undefined;
  const moved = await restart(() =>
    other = Deno.listen({ hostname: "127.0.0.1", port: portOf(url) })
  );
  other!.close();
  assertNotEquals(moved, url);
  assertMatch(rig.mesh().problems()[0]!, /restart the applications that call it/);
  assertEquals(await restart(), moved);
  assertEquals(await (await rig.client.request(moved)).text(), "ok");
});

ifAllowed.test("a further port has a variable of its own, and HTTP passes it unchanged", async () => {
  await using rig = await Rig.start(2);
  const replica = await rig.tcpReplica(
    "node-2",
    async (client) => await send(client, await next(client)),
    9090,
  );
  rig.update([routeOf("app", [replica], { targets: [8080, 9090] })]);
  const client = await dialPort(portOf((await rig.mesh().variables()).APP_URL_9090!));
  await send(client, "GET / HTTP/1.1\r\n\r\n");
  assertEquals(await rest(client), "GET / HTTP/1.1\r\n\r\n");
  client.close();
});

ifAllowed.test("inFlight() reports the requests that entered here", async () => {
  await using rig = await Rig.start(2);
  const release = Promise.withResolvers<void>();
  let arrived = 0;
  const replica = rig.httpReplica("node-2", () => (arrived++, release.promise.then(say("ok"))));
  rig.update([routeOf("app", [replica])]);
  const texts = [1, 2, 3].map(() => rig.text("app.local"));
  await eventually(() => arrived === 3);
  for (const _ of [1, 2, 3]) await sleep(2).then(() => rig.tick());
  await eventually(() => rig.mesh().inFlight().app! > 2);
  assert(rig.mesh().inFlight().app! < 3.001);
  assertEquals(rig.mesh("node-2").inFlight(), { app: 0 });
  release.resolve();
  await Promise.all(texts);
});

ifAllowed.test("A published UDP port leads to a replica on another node, datagram by datagram", async () => {
  await using rig = await Rig.start(2);
  const [server, client] = [createSocket("udp4"), createSocket("udp4")];
  try {
    server.on("message", (bytes, { port }) => server.send(`${bytes.length}`, port, "127.0.0.1"));
    await once(server.bind(0, "127.0.0.1"), "listening");
    const endpoint = {
      ...rig.endpoint("node-2", 0),
      listeners: [],
      found: { address: "127.0.0.1", targets: [] },
    };
    const published = freePort();
    const udpPorts = [{ published, target: server.address().port }];
    rig.mesh("node-2").update([], [endpoint]);
    rig.mesh().update([routeOf("dns", [endpoint], { targets: [], udpPorts })], []);
    await rig.mesh().variables();
    const replies: string[] = [];
    client.on("message", (bytes) => replies.push(`${bytes}`));
    for (const [index, length] of [1, 9_000, 300].entries()) {
      client.send(new Uint8Array(length), published, "127.0.0.1");
      await eventually(() => replies.length > index);
    }
    assertEquals(replies, ["1", "9000", "300"]);
  } finally {
    await Promise.all([server, client].map((socket) => once(socket.close(), "close")));
  }
});

ifAllowed.test("Behind a load balancer, its fields are passed on and it learns whether the node is in service", async () => {
  await using rig = await Rig.start(1);
  let isInService = true;
  await rig.open("node-2", { trustedProxies: ["loopback"], isInService: () => isInService });
  const replica = rig.httpReplica(
    "node-1",
    ({ headers }) =>
      new Response(`${headers.get("x-forwarded-for")} ${headers.get("x-forwarded-proto")}`),
  );
  rig.update([routeOf("web", [replica], { domains: ["shop.example"] })]);
  const headers = { "x-forwarded-for": "203.0.113.7", "x-forwarded-proto": "https" };
  const node = "node-2";
  assertEquals(await rig.text("shop.example", { headers }), "200 127.0.0.1 http");
  assertEquals(
    await rig.text("shop.example", { headers, node }),
    "200 203.0.113.7, 127.0.0.1 https",
  );
  assertEquals(await rig.text("any", { path: "/_platform/health", node }), "200 ");
  assertEquals((await rig.text("any", { path: "/a/_platform/health", node })).slice(0, 3), "404");
  isInService = false;
  assertEquals(await rig.text("any", { path: "/_platform/health", node }), "503 ");
});

ifAllowed.test("A certificate of one's own serves its domains, which are redirected unless a trusted proxy has ended TLS", async () => {
  await using rig = await Rig.start(0);
  const { cert, key } = rig.authority.issue("shop", ["*.shop.example"]);
  const [file, missing] = [`${rig.folder.path}/shop.pem`, `${rig.folder.path}/missing.pem`];
  Deno.writeTextFileSync(file, key + cert);
  const httpsPort = freePort();
  const mesh = await rig.open("node-1", {
    certificates: [file, missing],
    httpsPort,
    trustedProxies: ["127.0.0.1"],
  });
  const replica = rig.httpReplica(
    "node-1",
    ({ headers }) => new Response(headers.get("x-forwarded-proto")),
  );
  rig.update([routeOf("web", [replica], { domains: ["*.shop.example", "plain.example"] })]);
  await eventually(async () => await rig.text("www.shop.example") === "308 ");
  assertEquals(
    await rig.text("www.shop.example", { headers: { "x-forwarded-proto": "https" } }),
    "200 https",
  );
  assertEquals(await rig.text("plain.example"), "200 http");
  const tls = {
    serverName: "www.shop.example",
    authorities: [rig.authority.cert],
    alpnProtocols: ["h2"],
  };
  await using client = new Http2Client(
    await dial({ hostname: "127.0.0.1", port: httpsPort }, { tls }),
    "https://www.shop.example",
  );
  assertEquals(await (await client.fetch("/")).text(), "https");
  assertEquals(mesh.problems().map((problem) => problem.includes(missing)), [true]);
});

ifAllowed.test("a removed application's proxy is closed only after its last request", async () => {
  await using rig = await Rig.start(1);
  using stack = new DisposableStack();
  const [arrived, release] = [Promise.withResolvers<void>(), Promise.withResolvers<void>()];
  const { close } = Service.prototype;
  let closed = 0;
  replace(stack, Service.prototype, "close", function (this: Service) {
    closed++;
    return close.call(this);
  });
  const replica = rig.httpReplica(
    "node-1",
    () => (arrived.resolve(), release.promise.then(say("ok"))),
  );
  rig.update([routeOf("app", [replica])]);
  const text = rig.text("app.local");
  await arrived.promise;
  rig.update([]);
  rig.tick();
  release.resolve();
  assertEquals([closed, await text], [0, "200 ok"]);
  await rig.mesh().idle(replica.id, NEVER);
  for (const _ of [1, 2]) rig.tick();
  assertEquals(closed, 1);
});
