// @ts-nocheck: tests need no type annotations
import { assertEquals, assertMatch, assertRejects, assertThrows } from "@std/assert";
import { join } from "@std/path";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import { temporaryFolder } from "../../_internal/testing/folders.ts";
import { Config, ConfigError } from "./_config.ts";
import { quote } from "./_quote.ts";
import { Wire } from "./_test_wire.ts";
import { RedisServer } from "./mod.ts";

Deno.test("`Config.load()` reads what the redis.conf files of distributions set", () => {
  const config = new Config();
  config.load(`
# A comment, and a blank line before.
bind 127.0.0.1 -::1
protected-mode yes
port 6380
tcp-backlog 511
daemonize yes
pidfile /run/redis/redis-server.pid
loglevel notice
logfile /var/log/redis/redis-server.log
always-show-logo no
set-proc-title yes
proc-title-template "{title} {listen-addr} {server-mode}"
save 900 1
save 300 10
dbfilename "dump 1.rdb"
slave-serve-stale-data yes
repl-ping-slave-period 10
repl-diskless-sync-max-replicas 0
repl-disable-tcp-nodelay no
oom-score-adj-values 0 200 800
appendonly no
maxmemory 100mb
client-output-buffer-limit pubsub 32mb 8mb 60
active-defrag-ignore-bytes 100mb
`);
  assertEquals(config.number("port"), 6380);
  assertEquals(config.text("save"), "900 1 300 10");
  assertEquals(config.text("dbfilename"), "dump 1.rdb");
  assertEquals(config.number("maxmemory"), 104_857_600);
  assertEquals(config.outputLimit("pubsub"), { hard: 2 ** 25, soft: 2 ** 23, softSeconds: 60 });
});

for (
  const [line, message] of [
    ["replicaof localhost", "Line 2: replicaof: argument must be a host and a port"],
    ["slaveof localhost 65536", "Line 2: replicaof: argument must be a host and a port"],
    [
      "cluster-announce-hostname a_b",
      "Line 2: cluster-announce-hostname: Hostnames may only contain",
    ],
    ["loadmodule x.so", "Line 2: loadmodule is not supported: there are no modules"],
    ["no-such-thing 1", 'Line 2: unknown parameter "no-such-thing"'],
    ["port x", "Line 2: port: argument couldn't be parsed into an integer"],
    ['dir "a', "Line 2: quotes do not balance"],
    ["maxmemory-clients 101%", "argument must be a memory value"],
    ["io-threads 129", "Line 2: io-threads: argument must be between 1 and 128"],
    ["gopher-enabled yes", "Line 2: gopher-enabled: yes is not supported"],
    ["tls-auth-clients-user CN", "cn is not supported"],
    ["sentinel monitor a 127.0.0.1 1 1", "sentinel is not supported"],
    ["constructor 1", 'unknown parameter "constructor"'],
    ["include a b", "Line 2: include: wrong number of arguments"],
    ["rename-command get", "Line 2: rename-command: wrong number of arguments"],
    ["maxmemory -1", "Line 2: maxmemory: argument must be a memory value"],
  ] as const
) {
  Deno.test(`\`Config.load()\` refuses ${line}`, () => {
    assertThrows(() => new Config().load(`port 1\n${line}\n`), ConfigError, message);
  });
}

ifAllowed.test("`Config.load()` refuses include missing.conf", () => {
  const load = () => new Config().load("port 1\ninclude missing.conf\n");
  assertThrows(load, ConfigError, "missing.conf: ");
});

Deno.test("`Config.load()` stores what only tunes Redis, and warns of what it does not do", () => {
  const config = new Config();
  config.load(`
io-threads 4
bgsave_cpulist 1,10-11
list-max-ziplist-entries 512
lazyfree-lazy-user-del no
slave-lazy-flush yes
bind-source-addr 127.0.0.1
gopher-enabled no
hash-max-ziplist-value 1kb
`);
  assertEquals([...config.idle], [
    "io-threads",
    "bgsave-cpulist",
    "list-max-ziplist-entries",
    "replica-lazy-flush",
  ]);
  assertEquals(
    ["io-threads", "slave-lazy-flush", "bind-source-addr", "hash-max-listpack-value"].map((name) =>
      config.text(name)
    ),
    ["4", "yes", "", "1024"],
  );
  assertMatch(config.warnings.join("\n"), /^bind-source-addr 127.0.0.1: .*$/);
  assertEquals(["0", "7", "501"].map((value) => config.check("hz", value)), ["1", "7", "500"]);
});

ifAllowed.test("`Config.load()` includes files in their order, from the `dir` so far", () => {
  using folder = temporaryFolder();
  const files = {
    "b é.conf": "timeout 2\nsave 2 2\nuser ada on",
    "a.conf": "\ufefftimeout 1\r\nhz 1\r\nsave 1 1\r\n",
    "loop": "include loop",
    "bad": "\nport x",
  };
  for (const [name, text] of Object.entries(files)) {
    Deno.writeTextFileSync(join(folder.path, name), text);
  }
  const load = (text: string) => {
    const config = new Config();
    config.load(`dir ${quote(folder.path)}\n${text}`);
    return config;
  };
  const config = load("timeout 9\ninclude *.conf\ninclude none/*\nhz 3\nsave 3 3\nuser ada off");
  assertEquals(["timeout", "hz", "save"].map((name) => config.text(name)), [
    "2",
    "3",
    "1 1 2 2 3 3",
  ]);
  assertEquals(config.users.map(({ words }) => words[2]), ["off"]);
  assertEquals(load('include "b é.conf"').text("timeout"), "2");
  assertThrows(() => load("include loop"), ConfigError, "files include each other");
  assertThrows(
    () => load("include bad"),
    ConfigError,
    `Line 2: ${join(folder.path, "bad")}: Line 2: port`,
  );
});

ifAllowed.test("`rename-command` holds for requests, transactions and scripts, and files outlive it", async () => {
  using folder = temporaryFolder();
  const config = ['FLUSHALL ""', "set tmp", "tmp Put", "config set"].map((names) =>
    `rename-command ${names}`
  ).join("\n");
  {
    await using server = await RedisServer.start({ port: 0, dataDir: folder.path, config });
    using wire = await Wire.to(server);
    const call = async (...args: string[]) => {
      const reply = await wire.call(...args);
      return (reply as Error).message ?? String(reply);
    };
    assertEquals(
      await call("flushAll", "x"),
      "ERR unknown command 'flushAll', with args beginning with: 'x' ",
    );
    assertMatch(await call("tmp", "a", "1"), /^ERR unknown command 'tmp'/);
    assertEquals([await call("PUT", "a", "1"), await call("SET", "GET", "hz")], ["OK", "hz,10"]);
    assertEquals(await call("EVAL", "return redis.call('put', 'b', 2)", "0"), "OK");
    assertMatch(await call("EVAL", "return redis.call('flushall')", "0"), /Unknown Redis command/);
    await call("MULTI");
    await call("FLUSHALL");
    assertMatch(await call("EXEC"), /^EXECABORT/);
  }
  for (const again of [config, ""]) {
    await using server = await RedisServer.start({ port: 0, dataDir: folder.path, config: again });
    assertEquals(server.stats().keys, 2);
  }
  for (
    const [names, reason] of [["nothing x", "no such command"], [
      "get SET",
      "the new name is taken",
    ]]
  ) {
    await assertRejects(
      () => RedisServer.start({ port: 0, config: `rename-command ${names}` }),
      Error,
      reason,
    );
  }
});

ifAllowed.test("a replica without a folder warns when it becomes a primary", async () => {
  await using primary = await RedisServer.start({ port: 0 });
  const log: string[] = [];
  const config = `replicaof 127.0.0.1 ${primary.port}`;
  await using replica = await RedisServer.start({
    port: 0,
    config,
    log: ({ message }) => log.push(message),
  });
  using wire = await Wire.to(replica);
  for (let time = 0; time < 2; time++) await wire.call("REPLICAOF", "NO", "ONE");
  assertEquals(log.filter((message) => message.includes("saves nothing")).length, 1);
});
