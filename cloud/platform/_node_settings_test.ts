import { assert, assertEquals, assertNotEquals } from "@std/assert";
import { totalmem } from "node:os";
import process from "node:process";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import { closeStream } from "../../_internal/net/byte_stream.ts";
import { listenSync } from "../../_internal/net/listen.ts";
import { capacityOf, checkNodeSettings, onNodePorts, portsOf } from "./_node_settings.ts";
import { replace } from "./_test_stubs.ts";
import { identify } from "./cluster/identity.ts";
import { lastingPort } from "./cluster/lasting_ports.ts";
import { readNodeFile } from "./cluster/folder.ts";
import { TestMembers } from "./cluster/_test_members.ts";

const hostname = "127.0.0.1", MEMBER = { hostname, address: `${hostname}:9443` };
const isLasting = (port: number) => port >= 15_500 && port < 20_000;

function occupy(port: number): AsyncDisposable {
  const listener = listenSync({ hostname, port }, closeStream);
  return { [Symbol.asyncDispose]: () => listener.close() };
}

ifAllowed.test("`portsOf()` picks outside the ephemeral range, and moves only what it has picked", async () => {
  const first = await portsOf(MEMBER, { httpPort: 0 }), { httpPort, meshPort, dnsPort } = first;
  assert([httpPort, meshPort, dnsPort].every(isLasting));
  await using _mesh = occupy(meshPort), _http = occupy(httpPort);
  const second = await portsOf(MEMBER, first);
  assertNotEquals(second.meshPort, meshPort);
  assertEquals(second.httpPort, httpPort);
  assertEquals((await portsOf(MEMBER, { meshPort })).meshPort, meshPort);
});

ifAllowed.test("A node that has joined with port 0 moves its API if the port is taken", async () => {
  await using members = new TestMembers();
  const folder = members.newFolder();
  // As after a restore, its volumes are there first.
  Deno.mkdirSync(`${folder}/volumes/data`, { recursive: true });
  const joined = await members.join(await members.open(), { folder });
  assert(Deno.statSync(`${folder}/volumes/data`).isDirectory);
  const { port, etcdPort, peerPort } = readNodeFile(folder)!;
  assert([port, etcdPort, peerPort].every(isLasting));
  await joined.close();
  await using _api = occupy(port);
  assertNotEquals((await members.open({ folder })).address, joined.address);
});

ifAllowed.test("A node chooses again if its new HTTP port is the mesh's old one", async () => {
  const meshPort = await lastingPort(hostname) + 1;
  const settings = { httpPort: 0, meshPort, loosePorts: [meshPort] };

  const ports = await onNodePorts(MEMBER, settings, async (ports) => {
    await using _http = occupy(ports.httpPort);
    await using _mesh = occupy(ports.meshPort);
    return ports;
  });

  assertNotEquals(ports.httpPort, ports.meshPort);
});

Deno.test("The first node has the usual ports, and others those that they had", async () => {
  using stack = new DisposableStack();
  // Every port is free, and none is opened.
  replace(
    stack,
    Deno,
    "listen",
    () => ({ addr: {}, accept: () => Promise.reject(new Deno.errors.BadResource()), close() {} }),
  );
  const first = { hostname, address: `${hostname}:8443` };
  assertEquals(await portsOf(first, {}), {
    httpPort: 8_080,
    meshPort: 8_444,
    dnsPort: 8_053,
    loosePorts: [],
  });
  const loose = { httpPort: 3, meshPort: 1, dnsPort: 2, loosePorts: [1, 2] };
  assertEquals(await portsOf(first, loose), loose);
  assert(isLasting((await portsOf(MEMBER, {})).meshPort));
  for (const [wanted, ...ports] of [[undefined, 2_379, 2_380], [7, 7, 8]]) {
    const file = await identify(
      { folder: "a", etcdPort: wanted },
      undefined,
      (_, port) => Promise.resolve(port),
    );
    assertEquals([file.etcdPort, file.peerPort], ports);
  }
});

ifAllowed.test("A node offers what its cgroup allows, or else the machine", () => {
  using stack = new DisposableStack();
  for (const [limit, expected] of [[0, totalmem()], [9, 9]]) {
    replace(stack, process, "constrainedMemory", () => limit);
    assertEquals(capacityOf(checkNodeSettings({ labels: { a: "b" } })).memoryBytes, expected);
  }
});
