/** What the `version` decides, and the newer kinds of data beside the server's other features. */
import { assertEquals, assertMatch, assertRejects } from "@std/assert";
import { ManualClock } from "../../_internal/manual_clock.ts";
import { temporaryFolder } from "../../_internal/testing/folders.ts";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import { until } from "../../_internal/testing/until.ts";
import { ask, meet, session, tell, untilInfo } from "./cluster/_test_cluster.ts";
import { assertInSync, call, field, replicaOf, startNode } from "./replication/_test_nodes.ts";

const LATER = 4_000_000_000;
/** A request that came with each version. */
const NEWS: readonly [since: string, request: string][] = [
  ["7.4", "httl h fields 1 a"],
  ["7.4", "hscan h 0 novalues"],
  ["8.0", "hgetdel h fields 1 a"],
  ["8.0", "json.get j"],
  ["8.2", "bitop one d a"],
  ["8.2", "xtrim s maxlen 0 acked"],
  ["8.4", "set k v ifeq a"],
  ["8.4", "delex k"],
  ["8.6", "hotkeys get"],
  ["8.6", "config set maxmemory-policy allkeys-lrm"],
  ["8.8", "zunion 1 z aggregate count"],
  ["8.8", "acl setuser u +@array"],
];
/** Requests that leave one value of each newer kind. */
const NEWER_DATA = [
  `hsetex h exat ${LATER} fields 1 a 1`,
  "hincrbyfloat h a 0.5",
  "arring r 2 a b c",
  "xadd s idmp p m * a 1",
  "xgroup create s g 0",
  "json.set j $ [1]",
];

ifAllowed.test("the version decides what a server reports, and which commands and options it has", async () => {
  for (const version of ["7.2", "7.4", "8.0", "8.2", "8.4", "8.6", "8.8"]) {
    await using server = await startNode({}, { version: `${version}.1` });
    const replies = await session(server, ...NEWS.map(([, request]) => request));
    assertEquals(
      NEWS.filter((_, at) => !String(replies[at]).startsWith("-ERR")),
      NEWS.filter(([since]) => since <= version),
    );
    const hello = await ask(server, "hello") as unknown[];
    const ofScripts = await call(server, "eval", "return redis.REDIS_VERSION", "0");
    assertEquals(
      [await field(server, "redis_version"), hello[3], ofScripts],
      Array(3).fill(`${version}.1`),
    );
  }
  await assertRejects(() => startNode({}, { version: 6 }), Error, 'one of the versions "7.2"');
});

ifAllowed.test("a server without a version keeps its options, and Redis 8 names what it lacks", async () => {
  await using usual = await startNode();
  assertEquals(await session(usual, "set k v ifeq a", "hscan h 0 novalues"), [null, ["0", []]]);
  assertEquals(await ask(usual, "command info hexpire"), [null]);

  await using newest = await startNode({}, { version: 8, json: false });
  assertMatch(String(await ask(newest, "vadd v values 1 1 a")), /vector sets are not supported/);
  assertMatch(String(await ask(newest, "json.get j")), /unknown command/);
});

ifAllowed.test("files of Redis 8 open whole under any version", async () => {
  for (const rewrite of ["ping", "debug reload"]) {
    using folder = temporaryFolder();
    const files = rewrite === "ping" ? { dataDir: folder.path } : { dir: folder.path };
    const digestOf = async (version: string, ...requests: string[]): Promise<unknown> => {
      await using server = await startNode({}, { ...files, version });
      return (await session(server, ...requests, rewrite, "debug digest")).at(-1);
    };
    const written = await digestOf("8.8", ...NEWER_DATA);
    assertEquals([await digestOf("7.2"), await digestOf("8.8")], [written, written]);
  }
});

ifAllowed.test("a replica of any version follows Redis 8, and hides the fields that its primary has yet to delete", async () => {
  const clock = new ManualClock();
  await using primary = await startNode({}, { version: 8 });
  await session(primary, ...NEWER_DATA);
  await using replica = await startNode(replicaOf(primary), { clock });
  await assertInSync(primary, replica);
  await session(
    primary,
    "flushall",
    ...NEWER_DATA,
    "hset h b 2",
    "hsetex only ex 1000 fields 1 a 1",
  );
  await assertInSync(primary, replica);

  await clock.advance(LATER * 1_000 - clock.now());
  assertEquals(
    await session(replica, "hgetall h", "hlen h", "hget only a", "dbsize"),
    [["b", "2"], 1, null, 5],
  );
  await tell(replica, "replicaof no one");
  await until("the fields have expired", async () => await ask(replica, "dbsize") === 4);
});

ifAllowed.test("a field expires with the server's clock, and takes the key and its memory along", async () => {
  const clock = new ManualClock();
  await using server = await startNode({}, { version: 8, clock });
  const fields = Array.from({ length: 2_500 }, (_, i) => `f${i}`);
  await call(
    server,
    "hsetex",
    "h",
    "ex",
    "10",
    "fields",
    "2500",
    ...fields.flatMap((name) => [name, "v"]),
  );
  await session(
    server,
    "hexpire h 20 fields 1 f7",
    "hsetex gone ex 5 fields 1 a 1",
    "set gone text",
  );

  await clock.advance(10_000);
  assertEquals(await session(server, "hkeys h", "httl h fields 1 f7", "getdel gone"), [
    ["f7"],
    [10],
    "text",
  ]);
  await clock.advance(10_000);
  assertEquals(await ask(server, "exists h"), 0);
  assertEquals(
    [await field(server, "expired_subkeys"), await field(server, "used_memory_dataset")],
    ["2500", "0"],
  );
});

ifAllowed.test("a snapshot holds the fields that expire while it is written", async () => {
  using folder = temporaryFolder();
  const clock = new ManualClock();
  const options = { version: 8, dir: folder.path };
  {
    await using server = await startNode({ save: "" }, { ...options, clock });
    await session(server, `hsetex h exat ${LATER} fields 1 a 1`, "debug populate 100");
    await session(server, "config set rdb-key-save-delay 1000", "bgsave");
    await clock.advance(LATER * 1_000 - clock.now());
    assertEquals(await ask(server, "hlen h"), 0);
    await until("it is saved", async () => await field(server, "rdb_bgsave_in_progress") === "0");
  }
  await using restarted = await startNode({}, options);
  assertEquals(await ask(restarted, "hexpiretime h fields 1 a"), [LATER]);
});

ifAllowed.test("ACLs cover the newer commands by their categories and keys", async () => {
  await using server = await startNode({}, { version: 8 });
  await tell(server, "acl setuser u on nopass +@hash +@json +@string -hpersist %R~r* %W~w*");
  const allowed = [
    "httl r fields 1 a",
    "hexpire w 1 fields 1 a",
    "msetex 2 w1 r w2 r",
    "json.mget r1 r2 $",
  ];
  const denied = [
    "hexpire r 1 fields 1 a",
    "hgetdel w fields 1 a",
    "hpersist w fields 1 a",
    "msetex 2 w 1 r 1",
    "arget r 0",
    "json.set r $ 1",
    "json.mget r w $",
  ];
  const requests = [...allowed, ...denied];
  const replies = await session(server, ...requests.map((request) => `acl dryrun u ${request}`));
  assertEquals(requests.filter((_, at) => replies[at] === "OK"), allowed);
});

ifAllowed.test("a cluster routes the newer commands, and moves their values", async () => {
  const start = () => startNode({ "cluster-enabled": "yes" }, { version: 8 });
  await using first = await start();
  await using second = await start();
  await tell(first, "cluster addslotsrange 0 16383");
  await meet(first, second);
  await untilInfo([first, second], "cluster_state:ok");
  assertMatch(String(await ask(first, "msetex 2 a 1 b 2")), /^-CROSSSLOT/);
  assertMatch(String(await ask(first, "json.mset a $ 1 b $ 2")), /^-CROSSSLOT/);
  assertMatch(String(await ask(second, "httl h fields 1 a")), /^-MOVED 11694 /);

  await session(first, NEWER_DATA[0]!, "json.set {h}j $ [1]");
  assertEquals(await ask(first, "cluster slot-stats orderby key-count limit 1"), [[11_694, [
    "key-count",
    2,
  ]]]);
  await tell(second, `cluster setslot 11694 importing ${await ask(first, "cluster myid")}`);
  await tell(first, `migrate 127.0.0.1 ${second.port} "" 0 60000 keys h {h}j`);
  assertEquals(
    await session(second, "asking", "hexpiretime h fields 1 a", "asking", "json.get {h}j"),
    ["OK", [LATER], "OK", "[1]"],
  );
});

ifAllowed.test("`COMMAND` has the tips of commands, and the syntax of the server's version", async () => {
  for (const [version, hasOption] of [["8.2", false], ["8.4", true]] as const) {
    await using server = await startNode({}, { version });
    const [info] = await ask(server, "command info dbsize") as unknown[][];
    assertEquals(info![7], ["request_policy:all_shards", "response_policy:agg_sum"]);
    const docs = JSON.stringify(await ask(server, "command docs set"));
    assertEquals([docs.includes("IFEQ"), docs.includes('"complexity","O(1)"')], [hasOption, true]);
  }
});

ifAllowed.test("a server in memory accepts requests to save, and says that nothing is saved", async () => {
  const messages: string[] = [];
  await using server = await startNode({}, { log: ({ message }) => messages.push(message) });
  assertEquals(
    await session(server, "bgsave", "bgrewriteaof", "save"),
    ["Background saving started", "Background append only file rewriting started", "OK"],
  );
  assertEquals(messages.filter((message) => message.startsWith("Nothing was saved")).length, 1);
});
