import { assertEquals, assertRejects, assertStringIncludes, assertThrows } from "@std/assert";
import { exposedPaths, temporaryFolder } from "../../../_internal/testing/folders.ts";
import { ifAllowed } from "../../../_internal/testing/permissions.ts";
import { startNode } from "../replication/_test_nodes.ts";
import { RedisServerError } from "../server.ts";
import { ask, idOf, session, tell } from "./_test_cluster.ts";
import { formatNodes, parseNodes } from "./nodes_file.ts";

const [A, B, C] = [..."abc"].map((digit) => digit.repeat(40));
const CLUSTER = { "cluster-enabled": "yes" };
const REDIS_7_0 = `${C} 10.0.0.3:7002@17002 slave ${B} 0 1700000000000 2 connected
${A} 10.0.0.1:7000@17000,a.example myself,master - 0 0 1 connected 0-99 200 [5->-${B}] [100-<-${B}]
${B} ::1:7001@17001 master,fail - 0 1700000000000 2 disconnected 100-199
vars currentEpoch 3 lastVoteEpoch 2
`;
/** A file for servers that start: it names no peer for them to dial. */
const ALONE = `${A} :0@0 myself,master - 0 0 1 connected 0-16383
vars currentEpoch 3 lastVoteEpoch 2
`;

Deno.test("`parseNodes()` reads the file of Redis 7.0, and its own", () => {
  const expected =
    `${A} 10.0.0.1:7000@17000,a.example,tls-port=0,shard-id=${A} myself,master - 0 0 1 connected ` +
    `0-99 200 [5->-${B}] [100-<-${B}]
${B} ::1:7001@17001,,tls-port=0,shard-id=${B} master,fail - 0 0 2 disconnected 100-199
${C} 10.0.0.3:7002@17002,,tls-port=0,shard-id=${B} slave ${B} 0 0 2 disconnected
vars currentEpoch 3 lastVoteEpoch 2
`;
  for (const text of [REDIS_7_0, REDIS_7_0.replaceAll("\n", "\r\n"), expected]) {
    const written = formatNodes(parseNodes(text, false), false);
    assertEquals(written.split("\n").sort(), expected.split("\n").sort());
  }
});

Deno.test("`parseNodes()` names the line that is damaged", () => {
  assertThrows(() => parseNodes(REDIS_7_0.replace("100-199", "100-16384"), false), Error, "line 3");
  assertThrows(() => parseNodes(REDIS_7_0.replace("@17002", ""), false), Error, "line 1");
  assertThrows(() => parseNodes(REDIS_7_0.replace("myself,", ""), false), Error, "myself");
  for (
    const [text, reason] of [
      [ALONE.slice(0, ALONE.indexOf("383")), "line 1: it is cut off"],
      [ALONE.slice(0, -8), "line 2: it needs currentEpoch and lastVoteEpoch"],
      [ALONE.slice(1), `line 1: "${A!.slice(1)}" is not a node ID`],
      [ALONE.replace("master", "slav"), 'line 1: "slav" is not a flag'],
      [ALONE.replace("0-16383", "9-5"), 'line 1: "9-5" is not a range of slots'],
      [ALONE.replace("0-16383", "0-5-9"), 'line 1: "0-5-9" is not a range of slots'],
      [ALONE + ALONE.replace(A!, B!), "line 3: a second node has the flag myself"],
    ] as const
  ) assertThrows(() => parseNodes(text, false), Error, reason);
});

ifAllowed.test("a node keeps its ID, slots and keys across a restart, in private files", async () => {
  using folder = temporaryFolder();
  const dir = `${folder.path}/node`;
  let id: string;
  {
    await using node = await startNode(CLUSTER, { dir });
    id = await idOf(node);
    await tell(node, "cluster addslotsrange 0 16383");
    await tell(node, "set foo bar");
    await assertRejects(
      () => startNode({ ...CLUSTER, dbfilename: "other" }, { dir }),
      RedisServerError,
      "in use",
    );
  }
  assertEquals(exposedPaths(dir), []);
  await using node = await startNode(CLUSTER, { dir });
  assertEquals(await session(node, "cluster myid", "get foo", "cluster getkeysinslot 12182 9"), [
    id,
    "bar",
    ["foo"],
  ]);
});

ifAllowed.test("a server with data becomes a node that serves the slots of its keys", async () => {
  using folder = temporaryFolder();
  {
    await using single = await startNode({}, { dir: folder.path });
    await tell(single, "set foo bar");
  }
  await using node = await startNode(CLUSTER, { dir: folder.path });
  assertStringIncludes(String(await ask(node, "cluster nodes")), " connected 12182\n");
});

ifAllowed.test("a node refuses a damaged nodes.conf, and leaves it as it is", async () => {
  using folder = temporaryFolder();
  const path = `${folder.path}/nodes.conf`;
  const text = ALONE.slice(0, -30);
  Deno.writeTextFileSync(path, text);
  const error = await assertRejects(
    () => startNode(CLUSTER, { dir: folder.path }),
    RedisServerError,
    "line 2",
  );
  assertEquals([error.code, Deno.readTextFileSync(path)], ["ERR_LOAD", text]);
});

ifAllowed.test("a node reads a nodes.conf with a byte order mark, and refuses one in UTF-16", async () => {
  using folder = temporaryFolder();
  const path = `${folder.path}/nodes.conf`;
  const text = `\ufeff${ALONE.replaceAll("\n", "\r\n")}`;
  const units = Uint16Array.from(text, (char) => char.charCodeAt(0));
  Deno.writeFileSync(path, new Uint8Array(units.buffer));
  await assertRejects(() => startNode(CLUSTER, { dir: folder.path }), Error, "it is not UTF-8");

  Deno.writeTextFileSync(path, text);
  await using node = await startNode(CLUSTER, { dir: folder.path });
  assertEquals(await idOf(node), A);
});
