// @ts-nocheck: tests need no type annotations
import { assert, assertEquals, assertMatch, assertRejects } from "@std/assert";
import { once } from "node:events";
import { existsSync } from "node:fs";
import { connect } from "node:net";
import { join } from "node:path";
import { Random } from "../../_internal/random.ts";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import { drawSeeds } from "../../_internal/testing/seeds.ts";
import { RedisClient } from "../../cache/redis_client/mod.ts";
import { projectWith } from "../compose/_test_project.ts";
import { folderWith } from "../testing/_test_folder.ts";
import { needing, PROGRAMS, startInstalled } from "./_test_programs.ts";

const FAR_FUTURE_MS = 4_000_000_000_000;

/** Each kind of state, as the commands that add some of it. `n` is unique, and `items` are random. */
const STEPS = {
  string: (n, items) => [["SET", `string${n}`, items.join()], ["INCRBY", "counter", `${n}`]],
  expiry: (
    n,
  ) => [["SET", `expiring${n}`, "x"], ["PEXPIREAT", `expiring${n}`, `${FAR_FUTURE_MS + n}`]],
  list: (n, items) => [["RPUSH", `list${n}`, ...items]],
  set: (n, items) => [["SADD", `set${n}`, ...items]],
  hash: (n, items) => [["HSET", `hash${n}`, ...items.flatMap((item) => [item, `${n}`])]],
  sortedSet: (n, items) => [["ZADD", `sorted${n}`, ...items.flatMap((item) => [item, item])]],
  others: (
    n,
    items,
  ) => [["PFADD", `hll${n}`, ...items], ["GEOADD", "places", "13.4", "52.5", `p${n}`]],
  stream: (n, items) => [
    ["XGROUP", "CREATE", `stream${n}`, "group", "0", "MKSTREAM"],
    ["XADD", `stream${n}`, "*", "items", items.join()],
    ["XREADGROUP", "GROUP", "group", "reader", "STREAMS", `stream${n}`, ">"],
  ],
  database: (n) => [["SET", `moved${n}`, "x"], ["MOVE", `moved${n}`, `${n % 15 + 1}`]],
  loadedScript: (n) => [["SCRIPT", "LOAD", `return 'é${n}'`]],
  runScript: (n) => [["EVAL", `return redis.call('SET', 'lua', ${n})`, "0"]],
  flushedScripts: () => [["SCRIPT", "FLUSH"]],
  library: (
    n,
  ) => [[
    "FUNCTION",
    "LOAD",
    `#!lua name=l${n}\nredis.register_function('f${n}', function() return ${n} end)`,
  ]],
  setting: (
    n,
  ) => [["CONFIG", "SET", "maxmemory", `${n + 100}mb`], [
    "CONFIG",
    "SET",
    "notify-keyspace-events",
    "Ex",
  ]],
  user: (n) => [["ACL", "SETUSER", `user${n}`, "on", `>p${n}`, `~k${n}:*`, "+get"]],
};

function test(name, run) {
  ifAllowed.test({ ...needing(["redis"], name), fn: run });
}

async function sha1(text) {
  return new Uint8Array(await crypto.subtle.digest("SHA-1", new TextEncoder().encode(text)))
    .toHex();
}

/** The digest has the keys of all databases, but not their deadlines, nor the groups of streams. */
async function stateOf(url, commands) {
  await using client = await RedisClient.connect(url);
  const scripts = commands.flatMap(([name, first, second]) =>
    name === "EVAL" ? first : name === "SCRIPT" && second || []
  );
  const keysOf = (name, place) =>
    commands.filter(([first]) => first === name).map((command) => command[place]);
  const questions = [
    ["DEBUG", "DIGEST"],
    ["SCRIPT", "EXISTS", ...await Promise.all(scripts.map(sha1))],
    ["CONFIG", "GET", "maxmemory"],
    ["CONFIG", "GET", "notify-keyspace-events"],
    ...keysOf("PEXPIREAT", 1).map((key) => ["PEXPIRETIME", key]),
    ...keysOf("XGROUP", 2).map((key) => ["XPENDING", key, "group"]),
    ...keysOf("FUNCTION", 2).map((code) => ["FCALL", /'(f\d+)'/.exec(code)[1], "0"]),
  ];
  const answers = await Promise.all(questions.map((question) => client.command(...question)));
  // Redis 7.0 spells this default out only for a user that it has read from a file.
  const users = (await client.command("ACL", "LIST")).map((line) =>
    line.replace(" sanitize-payload", "")
  );
  return [...answers, users];
}

test("A fork of an installed Redis has all of its state (seeded)", async () => {
  for (const seed of drawSeeds(1)) {
    const random = new Random(seed);
    const kinds = Object.values(STEPS);
    const items = () => Array.from({ length: random.below(700) + 1 }, () => `${random.below(1e6)}`);
    const commands = random.shuffled([...kinds, ...kinds.map(() => random.pick(kinds))])
      .flatMap((step, n) => step(n, items()))
      .concat([["SCRIPT", "LOAD", "return 'last'"], ["CONFIG", "SET", "requirepass", "changed"]]);

    await using original = await startInstalled("redis", {
      args: ["--enable-debug-command", "yes"],
    });
    await using open = await RedisClient.connect(original.url);
    for (const command of commands) await open.command(...command);
    const fork = await original.fork();
    const child = await fork.fork();

    const read = ({ port }) => stateOf(`redis://:changed@127.0.0.1:${port}`, commands);
    const expected = await read(original);
    assert(/[1-9a-f]/.test(expected[0]) && expected[1].includes(1), "it has keys and a script");
    await open.command("FLUSHALL");
    assertEquals(await read(fork), expected);
    assertEquals(await read(child), expected);
    assertEquals(await read(await fork.fork()), expected);
  }
});

test("An installed Redis serves the methods of a test service", async (t) => {
  using folder = folderWith({ "seed.redis": "SET name Ada\nSCRIPT LOAD 'return 1'" });
  const args = ["--requirepass", "secret"];
  await using server = await startInstalled("redis", {
    args,
    init: join(folder.path, "seed.redis"),
  });
  await using client = await RedisClient.connect(server.url);
  const folderOfServer = (await client.command("CONFIG", "GET", "dir")).get("dir");

  await t.step("it has the password and the init script, and no DEBUG", async () => {
    assertEquals(server.env.REDIS_PASSWORD, "secret");
    assertEquals(await client.command("GET", "name"), "Ada");
    await assertRejects(() => client.command("DEBUG", "DIGEST"), Error, "DEBUG");
  });

  await t.step("a reset keeps the connection", async () => {
    const id = await client.command("CLIENT", "ID");
    await client.command("MSET", "name", "Grace", "other", "1");
    await server.reset();
    assertEquals(await client.command("MGET", "name", "other"), ["Ada", null]);
    assertEquals(await client.command("CLIENT", "ID"), id);
  });

  await t.step("a fork has the script, and none of the faults", async () => {
    await server.refuseWrites();
    await assertRejects(() => client.command("SET", "a", "1"), Error, "NOREPLICAS");
    await using inFork = await RedisClient.connect((await server.fork()).url);
    assertEquals(await inFork.command("SET", "a", "1"), "OK");
    assertEquals(await inFork.command("EVALSHA", await sha1("return 1"), "0"), 1);

    await server.allowWrites();
    assertEquals(await client.command("SET", "a", "1"), "OK");
    assertEquals((await assertRejects(() => server.advanceTime(1))).code, "unsupported");
  });

  assertEquals(existsSync(folderOfServer), true);
  await server.stop();
  assertEquals(existsSync(folderOfServer), false);
});

test("An installed Redis says itself why it does not start", async () => {
  await assertRejects(
    () => startInstalled("redis", { args: ["--no-such", "1"] }),
    Error,
    ">>> 'no-such",
  );
});

test("A fork of an installed Redis persists as CONFIG SET has told its original", async () => {
  await using server = await startInstalled("redis");
  await using client = await RedisClient.connect(server.url);
  await client.incr("n");
  await client.command("CONFIG", "SET", "appendonly", "yes");
  await client.command("CONFIG", "SET", "save", "60 5");

  await using forked = await RedisClient.connect((await server.fork()).url);
  assertEquals(await forked.incr("n"), 2);
  assertEquals((await forked.command("CONFIG", "GET", "appendonly")).get("appendonly"), "yes");
  assertEquals((await forked.command("CONFIG", "GET", "save")).get("save"), "60 5");
});

test("An installed Redis forks and resets with renamed commands", async () => {
  const names = { CONFIG: "", DEBUG: "", SHUTDOWN: "", SCRIPT: "", SAVE: "keep" };
  const args = Object.entries(names).flatMap((pair) => ["--rename-command", ...pair]);
  await using server = await startInstalled("redis", {
    args: [...args, "--user", "app", "on", "nopass", "+@all", "-debug", "-config"],
  });
  await using client = await RedisClient.connect(server.url);
  await client.command("EVAL", "return redis.call('INCR', 'n')", "0");

  await using forked = await RedisClient.connect((await server.fork()).url);
  assertEquals(await forked.incr("n"), 2);
  assertEquals(await forked.command("keep"), "OK");
  for (const name of Object.keys(names)) {
    await assertRejects(() => forked.command(name), Error, "unknown command");
  }
  await server.reset();
  assertEquals(await client.incr("n"), 1);
});

test("An installed Redis resets if a later line turns DEBUG off again", async () => {
  const args = ["--enable-debug-command", "yes", "--enable-debug-command", "no"];
  await using server = await startInstalled("redis", { args });
  await using client = await RedisClient.connect(server.url);
  await client.incr("n");
  await server.reset();
  assertEquals(await client.incr("n"), 1);
});

test("An installed Redis stops without waiting for a snapshot", async () => {
  await using server = await startInstalled("redis");
  await using client = await RedisClient.connect(server.url);
  const folder = (await client.command("CONFIG", "GET", "dir")).get("dir");
  await client.incr("n");
  // In microseconds, and beyond the deadline of a test.
  await client.command("CONFIG", "SET", "rdb-key-save-delay", "2000000000");
  await client.command("BGSAVE");

  await server.stop();
  assertEquals(existsSync(folder), false);
});

test("An installed Redis forks whatever becomes of its logins", async (t) => {
  const remove = ["ACL", "DELUSER", "groundwork"];
  const protect = ["CONFIG", "SET", "requirepass", "x"];
  const cases = [
    [remove, protect],
    [protect, remove],
    [remove, ["ACL", "SETUSER", "default", "-@admin"]],
    [["ACL", "SETUSER", "groundwork", "-@all"]],
  ];
  for (const commands of cases) {
    await t.step(commands.flat().join(" "), async () => {
      await using server = await startInstalled("redis");
      await using client = await RedisClient.connect(server.url);
      await client.incr("n");
      for (const command of commands) await client.command(...command);

      const { port } = await (await server.fork()).fork();
      await using forked = await RedisClient.connect(`redis://default:x@127.0.0.1:${port}`);
      assertEquals(await forked.incr("n"), 2);
    });
  }

  await t.step("in an init script", async () => {
    using folder = folderWith({ "a.redis": `INCR n\n${protect.join(" ")}\n${remove.join(" ")}` });
    await using server = await startInstalled("redis", { init: join(folder.path, "a.redis") });
    await using forked = await RedisClient.connect(
      `redis://:x@127.0.0.1:${(await server.fork()).port}`,
    );
    assertEquals(await forked.incr("n"), 2);
  });
});

test("An installed Redis forks and resets when maxclients is used up", async () => {
  for (const args of [["--maxclients", "1"], []]) {
    await using server = await startInstalled("redis", { args });
    await using client = await RedisClient.connect(server.url);
    if (args.length === 0) await client.command("CONFIG", "SET", "maxclients", "1");
    await client.incr("n");

    await using forked = await RedisClient.connect((await server.fork()).url);
    assertEquals(await forked.incr("n"), 2);
    await server.reset();
    assertEquals(await client.incr("n"), 1);

    const [refusal] = await once(connect(server.port, "127.0.0.1"), "data");
    assertEquals(String(refusal), "-ERR max number of clients reached\r\n");
    for (const each of [client, forked]) {
      assertEquals((await each.command("CONFIG", "GET", "maxclients")).get("maxclients"), "1");
    }
  }
});

test("An installed Redis has an append-only file if it is told to", async () => {
  await using server = await startInstalled("redis", { args: ["--appendonly", "yes"] });
  await server.reset();
  for (const count of [1, 2]) {
    await using client = await RedisClient.connect(
      (count === 1 ? server : await server.fork()).url,
    );
    assertEquals(await client.incr("n"), count);
    assertMatch(String(await client.command("INFO")), /aof_enabled:1\s+aof_rewrite_in_progress:0/);
    if (parseFloat(PROGRAMS.redis.version) >= 7.2) {
      assertEquals(await client.command("WAITAOF", "1", "0", "0"), [1, 0]);
    }
  }
});

test("An installed Redis keeps over a restart only what its container would", async () => {
  const script = `id=0
    check() {
      id=$((id + 1)); command=$1; shift
      docker run -d --name r$id redis "$@" >&2
      printf 'INCR n\\n%s\\nINCR n\\n' $command | docker exec -i r$id redis-cli >&2
      docker restart r$id >&2
      docker exec r$id redis-cli INCRBY n 0
    }
    check PING
    check PING --save ""
    check SAVE --save ""
    check SAVE --save "" --appendonly yes`;
  await using project = projectWith({});
  const { stdout, stderr } = await project.gw([
    ..."run --real --docker -- sh -ec".split(" "),
    script,
  ]);
  assertEquals(stdout, "2\n0\n1\n2\n", stderr);
});
