import { assertEquals } from "@std/assert";
import { once } from "node:events";
import { type ByteStream, closeStream } from "../../../_internal/net/byte_stream.ts";
import { dial } from "../../../_internal/net/dial.ts";
import { eventually, until } from "../../../_internal/testing/until.ts";
import { readSpared, writeSpared } from "../spared_file.ts";
import { memoryFolder, replace, VirtualTime } from "../_test_stubs.ts";
import type { ContainerNetwork, Endpoint } from "../contract.ts";
import { ContainerAddresses, LoopbackAddresses } from "./_addresses.ts";
import { listenUdp, socketFor } from "./_datagrams.ts";
import { Gates } from "./_gates.ts";
import type { HopClient } from "./_hop.ts";
import { Ports } from "./ports.ts";
import { Replicas } from "./_replicas.ts";
import { Service } from "./_service.ts";
import { splice } from "../../../_internal/net/splice.ts";
import { readSome, unread } from "./_streams.ts";
import { Rig, routeOf } from "./_test_rig.ts";
import { freePort } from "../../../_internal/testing/free_port.ts";
import { ifAllowed } from "../../../_internal/testing/permissions.ts";

const hostname = "127.0.0.1";

/** A stream that reads what the test feeds it. */
function fakeStream(isBroken = false) {
  const state = { written: [] as number[], isClosed: false };
  let next = Promise.withResolvers<number | null>();
  const stream = {
    async read(buffer: Uint8Array) {
      const byte = await next.promise;
      next = Promise.withResolvers();
      return byte === null ? null : (buffer[0] = byte, 1);
    },
    write: (bytes: Uint8Array) =>
      isBroken
        ? Promise.reject(new Error())
        : Promise.resolve(state.written.push(...bytes) && bytes.length),
    closeWrite: () => Promise.resolve(),
    close: () => void (state.isClosed = true),
  } as unknown as ByteStream;
  return { stream, state, feed: (byte: number | null) => next.resolve(byte) };
}

Deno.test("`splice()` gives a client 30 silent seconds after the server's end", async () => {
  using time = new VirtualTime();
  const client = fakeStream(), server = fakeStream();
  splice(client.stream, server.stream);
  client.feed(1);
  await time.pass(60_000);
  server.feed(null);
  await time.pass(29_000);
  client.feed(2);
  await time.pass(29_000);
  assertEquals(server.state, { written: [1, 2], isClosed: false });
  await time.pass(1_000);
  assertEquals([client.state.isClosed, server.state.isClosed], [true, true]);
});

Deno.test("`splice()` still passes on the response of a server that reads no more", async () => {
  using time = new VirtualTime();
  const client = fakeStream(), server = fakeStream(true);
  splice(client.stream, server.stream);
  client.feed(1);
  await time.pass();
  server.feed(2);
  await time.pass();
  assertEquals(client.state, { written: [2], isClosed: false });
  const again = unread(client.stream, Uint8Array.of(3, 4)), buffer = new Uint8Array(1);
  assertEquals([await again.read(buffer), [...await readSome(again)]], [1, [4]]);
});

Deno.test("`Replicas` forgets only those that are idle and in no route", () => {
  const replicas = new Replicas("here", { isSuspect: () => true } as unknown as HopClient);
  const all = ["here", "busy", "idle"].map((id) => replicas.of({ id, node: id } as Endpoint));
  all[1]!.count(1);
  replicas.prune(new Set(all.slice(0, 1)));
  assertEquals(all.map(({ hostname }) => replicas.withName(hostname)?.endpoint.id), [
    "here",
    "busy",
    undefined,
  ]);
  assertEquals(all.map((one) => replicas.isSuspect(one)), [false, true, true]);
});

Deno.test("`Service` tries a replica that has refused last for five seconds, and logs once a second", async () => {
  using time = new VirtualTime();
  const tried: string[] = [], logged: unknown[] = [];
  const connect = ({ id }: Endpoint) => {
    tried.push(id);
    const { stream, feed } = fakeStream();
    feed(null);
    return id === "good" ? Promise.resolve(stream) : Promise.reject(new Error("refused"));
  };
  const replicas = new Replicas(
    "here",
    { isSuspect: () => false, connect } as unknown as HopClient,
  );
  const route = routeOf(
    "app",
    ["bad", "worse", "good"].map((id) => ({ id, name: id }) as Endpoint),
  );
  const service = new Service(route, replicas, (entry) => void logged.push(entry.replica), []);
  service.update(route);
  const accept = async (count: number) => {
    for (let turn = 0; turn < count; turn++) {
      const { stream, feed } = fakeStream();
      feed(null);
      await service.accept(stream, 81, () => Promise.reject());
    }
    return tried.splice(0).filter((id) => id !== "good").sort();
  };
  assertEquals([await accept(6), logged], [["bad", "worse"], ["bad"]]);
  await time.pass(5_000);
  assertEquals(await accept(6), []);
  await time.pass(1);
  assertEquals([await accept(6), logged.length], [["bad", "worse"], 2]);
  assertEquals(service.members.map(({ active }) => active), [0, 0, 0]);
});

ifAllowed.test("`Gates` lead to their own replica, for the cluster's machines and containers only", async () => {
  await using rig = new Rig();
  await rig.open("node-1");
  let isContainer = false;
  const gates = new Gates(() => isContainer);
  await using _ = { [Symbol.asyncDispose]: () => gates.close() };
  const [other, replica] = await Promise.all(
    [1, 2].map((byte) => rig.tcpReplica("node-1", (client) => client.write(Uint8Array.of(byte)))),
  );
  const port = freePort();
  replica!.listeners = [{ ...replica!.listeners[0]!, port, inner: { host: hostname, port: 1 } }];
  const greeting = async (...hosts: string[]) => {
    gates.update([other!, replica!], hosts);
    const connection = await eventually(() => dial({ hostname, port }));
    return [...await readSome(connection).finally(() => closeStream(connection))];
  };
  assertEquals([await greeting(hostname), await greeting("192.0.2.1")], [[2], []]);
  isContainer = true;
  assertEquals(await greeting(), [2]);
});

ifAllowed.test("`Ports` gives a port to the first application that wants it, and closes what is not wanted", async () => {
  const ports = new Ports(() => Promise.resolve()), port = freePort();
  await ports.set(["a", "a", "b"].map((app) => ({ hostname, port, app, target: undefined })));
  await ports.set(["a", "b"].map((app) => ({ hostname, port, app, target: undefined })));
  assertEquals(ports.problems, [`Port ${port} of b is not open. It belongs to a`]);
  await ports.close();
  assertEquals(ports.problems, []);
});

Deno.test("`ContainerAddresses` forwards declared ports, and found ones of a project's service", async () => {
  const addressFor = (app: string) =>
    app === "full" ? Promise.reject(new Error("no room")) : Promise.resolve(app);
  const addresses = new ContainerAddresses({ addressFor } as unknown as ContainerNetwork);
  const endpoints = [{ found: { targets: ["53/udp"] } } as unknown as Endpoint];
  const all = await addresses.assign([
    routeOf("a", endpoints),
    routeOf("b", endpoints, { networks: {} }),
    routeOf("full", []),
  ]);
  assertEquals(all.map(({ hostname, port, target }) => `${hostname}:${port} ${target}`), [
    "a:8080 undefined",
    "b:8080 undefined",
    "b:53 53/udp",
  ]);
  assertEquals(addresses.problems, ["Containers have no address for full: no room"]);
});

ifAllowed.test("`listenUdp()` has one stream for each sender, and sends a datagram once it is whole", async () => {
  const [one, two] = [socketFor(hostname), socketFor(hostname)],
    flows: ByteStream[] = [],
    port = freePort();
  const listener = await listenUdp({ hostname, port }, (flow) => flows.push(flow));
  try {
    for (const [index, sender] of [one, two, one].entries()) {
      sender.send(Uint8Array.of(index), port, hostname);
      assertEquals([...await readSome(await until(() => flows[index % 2]))], [0, 1, index]);
    }
    const reply = once(one, "message");
    for (const part of [[0], [2, 7], [8]]) await flows[0]!.write(Uint8Array.from(part));
    assertEquals([[...(await reply)[0]], flows.length], [[7, 8], 2]);
  } finally {
    await Promise.all([
      listener.close(),
      ...[one, two].map((socket) => once(socket.close(), "close")),
    ]);
  }
});

ifAllowed.test("`LoopbackAddresses` remembers the ports of removed applications, the newest 400", async () => {
  using folder = memoryFolder();
  const path = `${folder.path}/ports.json`;
  const old = Array.from({ length: 400 }, (_, index) => [`old${index}`, index + 1]);
  writeSpared(path, JSON.stringify({ version: 1, ports: Object.fromEntries(old) }));
  const addresses = new LoopbackAddresses(
    folder.path,
    { open: () => Promise.resolve() } as unknown as Ports,
  );
  await addresses.assign([routeOf("old0", [], { targets: [80, 81] })]);
  const names = Object.keys(readSpared<{ ports: object }>(path, "")!.ports);
  assertEquals([names.length, names[0], names[1], names.at(-1)], [400, "old0", "old2", "old0:81"]);
});

ifAllowed.test("`Ports` keeps a port that stays open, and closes connections to one without a purpose", async () => {
  let served = 0;
  const ports = new Ports(() => Promise.resolve(void served++)), port = freePort();
  await using _ = { [Symbol.asyncDispose]: () => ports.close() };
  const visit = async () => {
    const connection = await dial({ hostname, port });
    await readSome(connection).finally(() => closeStream(connection));
    return served;
  };
  await ports.open({ hostname, port });
  assertEquals(await visit(), 0);
  using stack = new DisposableStack();
  replace(stack, ports, "open", () => Promise.reject(new Error("It was opened again")));
  await ports.set([{ hostname, port, app: "a", target: undefined }]);
  assertEquals([ports.problems, await visit()], [[], 1]);
});
