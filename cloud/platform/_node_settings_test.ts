import { assert, assertEquals, assertNotEquals } from "@std/assert";
import { closeStream } from "../../_internal/net/byte_stream.ts";
import { listenSync } from "../../_internal/net/listen.ts";
import { portsOf } from "./_node_settings.ts";
import { readNodeFile } from "./cluster/_folder.ts";
import { TestMembers } from "./cluster/_test_members.ts";

const hostname = "127.0.0.1", MEMBER = { hostname, address: `${hostname}:9443` };
const isLasting = (port: number) => port >= 15_500 && port < 20_000;

function occupy(port: number): AsyncDisposable {
  const listener = listenSync({ hostname, port }, closeStream);
  return { [Symbol.asyncDispose]: () => listener.close() };
}

Deno.test("`portsOf()` picks outside the ephemeral range, and moves only what it has picked", async () => {
  const first = await portsOf(MEMBER, { httpPort: 0 }), { httpPort, meshPort, dnsPort } = first;
  assert([httpPort, meshPort, dnsPort].every(isLasting));
  await using _mesh = occupy(meshPort), _http = occupy(httpPort);
  const second = await portsOf(MEMBER, first);
  assertNotEquals(second.meshPort, meshPort);
  assertEquals(second.httpPort, httpPort);
  assertEquals((await portsOf(MEMBER, { meshPort })).meshPort, meshPort);
});

Deno.test("A node that has joined with port 0 moves its API if the port is taken", async () => {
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
