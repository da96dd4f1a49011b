import { assert, assertEquals, assertStringIncludes } from "@std/assert";
import { Activity } from "../common/activity.ts";
import { ManualClock } from "../../_internal/manual_clock.ts";
import { Client, type Transport } from "./_client.ts";
import { registerCommands } from "./commands/register.ts";
import { percentiles } from "./commands/server.ts";
import { lfuDecay } from "./_access.ts";
import { Config } from "./_config.ts";
import { Engine } from "./_engine.ts";
import { executeWatched, showToMonitors } from "./_monitor.ts";
import { addTime, STACK_LIBRARY } from "./_timing.ts";

/** An engine whose append-only file and connection only take notes. */
function recorded(clock?: ManualClock): {
  engine: Engine;
  client: Client;
  events: string[];
  units: string[][];
} {
  const events: string[] = [];
  const units: string[][] = [];
  const engine = new Engine(new Config(), clock);
  registerCommands(engine);
  engine.effects.sink = {
    append: (effects) => {
      events.push("append");
      units.push(effects.map(({ args }) => args.join(" ")));
    },
  };
  engine.output.beforeFlush = () => void events.push("sync");
  const transport: Transport = {
    write: () => void events.push("write"),
    pendingBytes: () => 0,
    close: () => {},
    peer: "",
    local: "",
  };
  return { engine, client: new Client(engine, transport), events, units };
}

/** Fails when something left although an effect had not been synced. */
function assertSyncedBeforeWrites(events: readonly string[]): void {
  let unsynced = false;
  for (const [at, event] of events.entries()) {
    if (event === "append") unsynced = true;
    else if (event === "sync") unsynced = false;
    else assert(!unsynced, `event ${at} of ${events.length}`);
  }
}

Deno.test("replies of a long pipeline leave after the sync of what they acknowledge", () => {
  const { engine, client, events } = recorded();
  for (let i = 0; i < 1_000; i++) {
    engine.dispatcher.execute(client, ["SET", `k${i}`, "v".repeat(300)]);
    engine.dispatcher.execute(client, ["GET", `k${i}`]);
  }
  assert(events.includes("write"), "the output was long enough to leave early");
  engine.finish();
  assertSyncedBeforeWrites(events);
});

Deno.test("a long reply of a write, or of a transaction with one, leaves after its effects were synced", () => {
  const { engine, client, events } = recorded();
  const member = "m".repeat(1_000);
  const members = Array.from({ length: 300 }, (_, i) => `${member}${i}`);
  engine.dispatcher.execute(client, ["SADD", "s", ...members]);
  engine.dispatcher.execute(client, ["RPUSH", "l", ...members]);
  engine.finish();
  events.length = 0;
  engine.dispatcher.execute(client, ["SPOP", "s", "250"]);
  assertEquals(events, ["append"]);
  engine.finish();
  engine.dispatcher.execute(client, ["MULTI"]);
  engine.dispatcher.execute(client, ["DEL", "s"]);
  engine.dispatcher.execute(client, ["LRANGE", "l", "0", "-1"]);
  engine.dispatcher.execute(client, ["LRANGE", "l", "0", "-1"]);
  engine.finish();
  engine.dispatcher.execute(client, ["EXEC"]);
  engine.finish();
  assertSyncedBeforeWrites(events);
  // A long reading reply does leave in pieces.
  events.length = 0;
  engine.dispatcher.execute(client, ["LRANGE", "l", "0", "-1"]);
  assert(events.filter((event) => event === "write").length > 2, events.join(" "));
});

Deno.test("keys that SCAN meets expired are removed one by one, those of MGET together", () => {
  const { engine, client, units } = recorded();
  const expire = () => {
    for (const key of ["a", "b"]) engine.dispatcher.execute(client, ["SET", key, "v", "PX", "1"]);
    engine.now += 10;
    units.length = 0;
  };
  expire();
  engine.dispatcher.execute(client, ["SCAN", "0"]);
  assertEquals(units.map((unit) => unit.length), [1, 1]);
  assertEquals(new Set(units.flat()), new Set(["DEL a", "DEL b"]));
  expire();
  engine.dispatcher.execute(client, ["MGET", "a", "b"]);
  assertEquals(units, [["DEL a", "DEL b"]]);
  engine.config.set("lazyfree-lazy-expire", "no");
  expire();
  engine.dispatcher.execute(client, ["GET", "a"]);
  assertEquals(units, [["DEL a"]]);
});

Deno.test("`SET` with a time that has passed removes what was there, and tells nothing where nothing was", () => {
  const { engine, client, units } = recorded();
  engine.dispatcher.execute(client, ["SET", "k", "v"]);
  engine.dispatcher.execute(client, ["SET", "k", "w", "EXAT", "1"]);
  engine.dispatcher.execute(client, ["SET", "k", "w", "PXAT", "1"]);
  engine.dispatcher.execute(client, ["EXISTS", "k"]);
  assertEquals(client.out, "+OK\r\n+OK\r\n+OK\r\n:0\r\n");
  assertEquals(units, [["SET k v"], ["DEL k"]]);
});

Deno.test("the clock of LFU words wraps after 45 days", () => {
  const minutes = (count: number): number => count * 60_000;
  const config = new Config();
  const word = (65_530 << 8 | 100) >>> 0;
  assertEquals(lfuDecay(word, minutes(65_532), config), 98);
  assertEquals(lfuDecay(word, minutes(65_536 + 5), config), 89);
});

Deno.test("output above the soft limit ends a connection when it stays there", () => {
  const engine = new Engine(new Config());
  engine.config.set("client-output-buffer-limit", "normal 0 100000 2 slave 0 0 0 pubsub 0 0 0");
  let pending = 200_000;
  const transport = { peer: "", local: "", write() {}, close() {}, pendingBytes: () => pending };
  const client = new Client(engine, transport);
  const exceeds = (seconds: number): boolean => {
    engine.now = 1_000_000 + seconds * 1000;
    return engine.output.exceedsLimit(client, 0);
  };
  assertEquals([0, 1, 2].map(exceeds), [false, false, false]);
  pending = 0;
  assertEquals(exceeds(2.5), false);
  pending = 200_000;
  assertEquals([3, 4.9, 5.1].map(exceeds), [false, false, true]);
});

Deno.test("changes reach files and replicas in a form that gives the same result at any time", () => {
  const { engine, client, units } = recorded();
  engine.now = 1_000;
  for (
    const [request, effects] of [
      ["SET k 1 EX 2", "SET k 1 PXAT 3000"],
      ["SET k 1 XX KEEPTTL", "SET k 1 KEEPTTL"],
      ["SET k 1 GET", "SET k 1"],
      ["SET k 1 NX", ""],
      ["GETEX k PX 5", "PEXPIREAT k 1005"],
      ["GETEX k PERSIST", "PERSIST k"],
      ["INCRBYFLOAT k 0.5", "SET k 1.5 KEEPTTL"],
      ["RPUSH l a b c", "RPUSH l a b c"],
      ["BLMPOP 0 1 l RIGHT", "RPOP l 1"],
      ["BRPOPLPUSH l m 0", "RPOPLPUSH l m"],
      ["SADD s a", "SADD s a"],
      ["SPOP s", "SREM s a"],
      ["XADD x * f v", "XADD x 1000-0 f v"],
      ["XGROUP CREATE x g 0", "XGROUP CREATE x g 0"],
      [
        "XREADGROUP GROUP g c NOACK STREAMS x >",
        "XGROUP CREATECONSUMER x g c,XGROUP SETID x g 1000-0 ENTRIESREAD 1",
      ],
      ["XREADGROUP GROUP g c STREAMS x >", ""],
    ] as const
  ) {
    engine.dispatcher.execute(client, request.split(" "));
    assertEquals(units.splice(0).join(";"), effects, request);
  }
});

Deno.test("each policy of eviction takes its own victim first", () => {
  for (
    const [policy, victim] of [
      ["allkeys-lru", "old"],
      ["volatile-lru", "older-ttl"],
      ["allkeys-lfu", "rare"],
      ["volatile-ttl", "soon"],
    ] as const
  ) {
    const { engine, client, units } = recorded();
    const run = (line: string): void => engine.dispatcher.execute(client, line.split(" "));
    engine.config.set("maxmemory-policy", policy);
    // With so many samples, none of the four keys is missed.
    engine.config.set("maxmemory-samples", "500");
    engine.applyConfig();
    for (const line of ["old 1", "older-ttl 1 EX 900", "soon 1 EX 99", "rare 1"]) {
      run(`SET ${line}`);
      if (line !== "rare 1") run(`GET ${line.split(" ")[0]}`);
      engine.now += 2_000;
      engine.config.set("lfu-decay-time", "0");
    }
    engine.config.set("maxmemory", String(engine.memory.used() - 1));
    units.length = 0;
    assert(engine.memory.makeRoom());
    assertEquals(units.flat().map((effect) => effect.split(" ")[1]), [victim], policy);
  }
});

Deno.test("the estimate of memory follows each change of a value, and ends at nothing", () => {
  const { engine, client } = recorded();
  const growth = (line: string): number => {
    const { bytes } = client.db;
    engine.dispatcher.execute(client, line.split(" "));
    return Math.sign(client.db.bytes - bytes);
  };
  const long = "x".repeat(2_000);
  for (
    const [make, add, remove] of [
      ["SET k a", `APPEND k ${long}`, "SET k b"],
      ["SET k a", "EXPIRE k 999", "PERSIST k"],
      ["RPUSH k a", `LPUSH k ${long}`, "LTRIM k 1 1"],
      ["HSET k a 1", `HSET k b ${long}`, "HDEL k b"],
      ["SADD k a", `SADD k ${long}`, `SREM k ${long}`],
      ["ZADD k 1 a", `ZADD k 2 ${long}`, "ZPOPMAX k"],
      ["XADD k 1 a 1", `XADD k 2 a ${long}`, "XDEL k 2"],
    ]
  ) {
    assertEquals([make!, add!, remove!, "DEL k"].map(growth), [1, 1, -1, -1], make);
    assertEquals(client.db.bytes, 0, make);
  }
});

Deno.test("the console sees requests without their secrets, and none of the stack's own", () => {
  const { engine, client } = recorded();
  const activity = new Activity();
  const run = (...args: string[]): void => executeWatched(engine, activity, client, args);
  run("CLIENT", "SETNAME", "me");
  run("ACL", "SETUSER", "kim", ">secret");
  run("GET", "a b", "c");
  run("DEL", ...Array(100).fill("k"));
  run("BLPOP", "k", "0");
  engine.blocking.release(client);
  client.libName = STACK_LIBRARY;
  run("PING");
  const seen = activity.look(0);
  assertEquals(seen.map(({ text, durationMs, error }) => [text, typeof durationMs, error]), [
    ["CLIENT SETNAME me", "number", undefined],
    ["ACL (redacted)", "number", undefined],
    ['GET "a b" c', "number", "ERR wrong number of arguments for 'get' command"],
    [`DEL${" k".repeat(99)} …`, "number", undefined],
    ["BLPOP k 0", "undefined", undefined],
  ]);
  assertEquals(seen[0]!.client, "me db0");
});

Deno.test("spikes of latency are kept by second and bounded, and percentiles come from powers of two", () => {
  const { engine } = recorded();
  const { timing } = engine;
  for (engine.now = 0; engine.now < 170_000; engine.now += 500) {
    timing.recordLatency("command", engine.now % 1000 === 0 ? 9 : 3);
  }
  const spikes = timing.latency.get("command")!;
  assertEquals([spikes.length, spikes[0]], [160, { time: 10, ms: 9 }]);
  for (let i = 0; i < 70; i++) timing.recordLatency(`event ${i}`, 1);
  assertEquals(timing.latency.size, 64);
  const command = engine.commands.get("get")!;
  assertEquals(percentiles(command, [50]), "");
  for (const usec of [0.5, 3, 3, 100]) addTime(command, usec);
  assertEquals(percentiles(command, [25, 50, 99]), "p25=1.000,p50=4.000,p99=128.000");
});

/** Redis 7.2 cannot be asked: the expected values are those that the manuals of Redis 7.4 and Valkey 8.1 give. */
Deno.test("options of later versions: `IFEQ`, `XREAD +`, `NOVALUES`, `NOSCORES`, `SCRIPT SHOW`, `MAXAGE`", () => {
  const { engine, client } = recorded();
  const ask = (line: string): string => {
    client.out = "";
    engine.dispatcher.execute(client, line.split(" "));
    return client.out.replace(/[*$]\d+\r\n/g, "").replaceAll("\r\n", " ").trim();
  };
  for (const line of ["SET k a", "HSET h f v", "ZADD z 1 m", "XADD x 1 a 1", "XADD x 2 b 2"]) {
    ask(line);
  }
  ask("XGROUP CREATE empty g 0 MKSTREAM");
  for (
    const [request, reply] of [
      ["SET k b IFEQ x", "$-1"],
      ["SET k b IFEQ a", "+OK"],
      ["SET k c IFEQ b GET", "b"],
      ["SET none c IFEQ b", "$-1"],
      ["SET k c NX IFEQ c", "-ERR syntax error"],
      ["SET k c IFEQ", "-ERR syntax error"],
      ["XREAD STREAMS x empty none + + +", "x 2-0 b 2"],
      ["HSCAN h 0 NOVALUES", "0 f"],
      ["HSCAN h 0 MATCH novalues", "0"],
      ["ZSCAN z 0 MATCH * NOSCORES", "0 m"],
      [`SCRIPT SHOW ${ask("SCRIPT LOAD return")}`, "return"],
      ["SCRIPT SHOW none", "-NOSCRIPT No matching script. Please use EVAL."],
      ["CLIENT KILL MAXAGE 0", "-ERR maxage should be greater than 0"],
      ["CLIENT KILL MAXAGE x", "-ERR maxage is not an integer or out of range"],
    ] as const
  ) assertEquals(ask(request), reply, request);
  const other = new Client(engine, client.transport);
  engine.clients.set(other.id, other);
  engine.now = other.created + 5_000;
  assertEquals([ask("CLIENT KILL MAXAGE 6"), ask("CLIENT KILL MAXAGE 5")], [":0", ":1"]);
});

Deno.test("a guard of `local` admits loopback addresses and Unix sockets only", () => {
  const { engine, client } = recorded();
  engine.config.set("enable-debug-command", "local");
  const peers = ["127.0.0.1:1", "[::1]:1", "unix:0", "10.0.0.1:1", "[::2]:1"];
  assertEquals(
    peers.map((peer) =>
      engine.allows("enable-debug-command", new Client(engine, { ...client.transport!, peer }))
    ),
    [true, true, true, false, false],
  );
});

Deno.test("`TIME`, also in a transaction, and `MONITOR` have the clock's microseconds", async () => {
  const clock = new ManualClock(Date.UTC(2030, 0, 1));
  const { engine, client } = recorded(clock);
  const ask = (who: Client, line: string): string => {
    who.out = "";
    engine.dispatcher.execute(who, line.split(" "));
    return who.out;
  };
  ask(client, "TIME");
  await clock.advance(0.25);

  assertStringIncludes(ask(client, "TIME"), "\r\n250\r\n");
  assertStringIncludes(
    ["MULTI", "TIME", "EXEC"].map((line) => ask(client, line))[2]!,
    "\r\n250\r\n",
  );
  const lines: string[] = [];
  const output = { pushRaw: (_: Client, line: string) => void lines.push(line) };
  const ping = engine.commands.get("ping")!;
  showToMonitors({ clock, monitors: new Set([recorded().client]), output }, client, ping, ["PING"]);
  assertStringIncludes(lines[0]!, "+1893456000.000250 ");
});
