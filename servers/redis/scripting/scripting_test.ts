import { assert, assertEquals, assertMatch } from "@std/assert";
import { ifAllowed } from "../../../_internal/testing/permissions.ts";
import { IS_SOAK } from "../../../_internal/testing/settings.ts";
import { besideRedis } from "../_test_beside.ts";
import { message, Wire } from "../_test_wire.ts";
import { RedisServer } from "../server.ts";

const evaluate = (script: string, ...rest: string[]): string[] => [
  "eval",
  script,
  ...(rest.length > 0 ? rest : ["0"]),
];

besideRedis("what scripts return becomes the same reply", [
  ...[
    "return 3.99",
    "return -1.5",
    "return 2^53 + 2",
    "return 'text'",
    "return true",
    "return false",
    "return nil",
    "return",
    "return {}",
    "return {1, 2, nil, 4}",
    "return {1.5, 'two', {3, {4}}, true, false}",
    "return {ok = 'Fine'}",
    "return {err = 'MINE it broke'}",
    "return redis.error_reply('MINE it broke')",
    "return redis.error_reply('-lower')",
    "return redis.status_reply('Fine')",
    "return {double = 3.25}",
    "return {map = {a = 1}}",
    "return {set = {a = true}}",
    "return {big_number = '123456789012345678901234567890'}",
    "return {verbatim_string = {format = 'txt', string = 'text'}}",
    "return {KEYS[1], ARGV[1], #KEYS, #ARGV}",
    "return 1, 2",
    "return redis.sha1hex('')",
    "return string.format('%.14g', 0.1 + 0.2)",
    "return tostring(1e15) .. tostring(2^63)",
    "return {type(redis.REPL_ALL), redis.LOG_WARNING}",
  ].map((script) => evaluate(script)),
  evaluate("return {KEYS[1], ARGV[1], #KEYS, #ARGV}", "2", "k1", "k2", "a1"),
  evaluate("return ARGV", "0", "\xff\x00", "1e3"),
]);

besideRedis("what commands reply becomes the same value in a script", [
  ...[
    "return redis.call('set', KEYS[1], ARGV[1])",
    "return redis.call('get', KEYS[1])",
    "return type(redis.call('get', 'absent'))",
    "return redis.call('set', KEYS[1], 'x').ok",
    "return redis.call('incrby', 'n', 5.0)",
    "redis.call('set', 'n', 1.5) return redis.call('get', 'n')",
    "redis.call('hset', 'h', 'a', 1, 'b', 2) return redis.call('hgetall', 'h')",
    "return redis.call('zadd', 'z', 1.5, 'a', 2, 'b')",
    "return redis.call('zrange', 'z', 0, -1, 'withscores')",
    "redis.setresp(3) return redis.call('zscore', 'z', 'a').double * 2",
    "redis.setresp(3) return redis.call('hgetall', 'h').map.a",
    "redis.setresp(3) return type(redis.call('get', 'absent'))",
    "local all = redis.call('keys', '*') table.sort(all) return all",
    "return cjson.encode({1, 'a', cjson.null, {b = 2.5}})",
    "return cjson.decode('[1, {\"a\": [true, null]}]')[2].a[1]",
    "return cmsgpack.unpack(cmsgpack.pack({1, 2, 'x'}))",
    "return cmsgpack.pack(200, 6e4, 4e9, 2^40, -100, -3e4, -2e9, -2^40, 1.5, 0.1)",
    "return {cmsgpack.unpack(cmsgpack.pack(200, 6e4, 4e9, 2^40, -100, -3e4, -2e9, -2^40))}",
    "return struct.pack('>I4s', 258, 'ab')",
    "return {bit.band(0xff, 0x1f), bit.tohex(-1), bit.lshift(1, 31)}",
  ].map((script) => evaluate(script, "1", "key", "value")),
]);

besideRedis("errors of scripts read the same", [
  ...[
    "return redis.pcall('nope').err",
    "return redis.pcall('get').err",
    "return redis.pcall('lpush', 'key', 1).err",
    "return redis.call('get')",
    "return redis.call('nope')",
    "return redis.call()",
    "return redis.call({})",
    "return redis.call('subscribe', 'x')",
    "error('mine')",
    "error({err = 'MINE it broke'})",
    "return unknown",
    "known = 1",
    "redis.x = 1",
    "KEYS[1] = 1 return KEYS[1]",
    "return string.rep",
    "local a = nil; return a.b",
    "return 1 +",
    "return {pcall(redis.call, 'nope')}",
    "return {type(redis.pcall()), type(redis.pcall({})), type(redis.error_reply())}",
    "error()",
    "assert(false, 'mine')",
    "return {xpcall(function() error('a') end, function(e) return e, 2 end)}",
    "return cjson.decode('\"a\\tb\"')",
    "return cjson.decode('\"abc')",
    'return cjson.decode([["a\\ud800"]])',
    "local t = {} t[1] = t return cjson.encode(t)",
    "redis.setresp(4)",
    "redis.log(9, 'x')",
  ].map((script) => evaluate(script)),
  ["eval", "return 1", "x"],
  ["eval", "return 1", "-1"],
  ["eval", "return 1", "2", "a"],
  ["evalsha", "ffffffffffffffffffffffffffffffffffffffff", "0"],
  ["evalsha", "short", "0"],
  ["eval_ro", "return redis.call('set', 'a', 1)", "0"],
  ["eval", "#!lua flags=no-writes\nreturn redis.call('set', 'a', 1)", "0"],
  ["eval", "#!lua flags=nope\nreturn 1", "0"],
  ["eval", "#!other\nreturn 1", "0"],
  ["script", "load", "return 1 +"],
  ["script", "load", "return 7"],
  ["evalsha", "e76a7c2b2e5b6f6bd9e6d3ad5f6ae6e4e5eb1e0b", "0"],
  ["script", "exists", "e0e1f9fabfc9d4800c877a703b823ac0578ff8db", "no"],
  ["script", "flush"],
  ["script", "kill"],
  ["script", "nope"],
]);

besideRedis("functions", [
  ["function", "load", "#!lua name=lib\nredis.register_function('f', function(k, a) return a end)"],
  ["function", "load", "#!lua name=lib\nredis.register_function('f', function(k, a) return 1 end)"],
  [
    "function",
    "load",
    "replace",
    "#!lua name=lib\nredis.register_function{function_name='f', callback=function(k, a) return {#k, a[1]} end, flags={'no-writes'}}",
  ],
  ["fcall", "f", "1", "k", "a"],
  ["fcall_ro", "f", "0"],
  ["fcall", "g", "0"],
  ["function", "list"],
  ["function", "load", "#!lua name=lib\nreturn 1"],
  ["function", "load", "return 1"],
  ["function", "delete", "lib"],
  ["function", "delete", "lib"],
]);

const SPIN = "while true do end";

async function untilBusy(wire: Wire): Promise<string> {
  for (;;) {
    const reply = message(await wire.call("ping"));
    if (reply.startsWith("BUSY")) return reply;
    await new Promise((resolve) => setTimeout(resolve, 5));
  }
}

ifAllowed.test("a script that runs too long can be ended by others, unless it has written", async () => {
  await using server = await RedisServer.start({
    port: 0,
    parameters: { "busy-reply-threshold": "20" },
    log: () => {},
  });
  using spinning = await Wire.to(server);
  using other = await Wire.to(server);
  await spinning.send("eval", SPIN, "0");
  assertMatch(await untilBusy(other), /^BUSY Redis is busy running a script/);
  assertEquals(await other.call("script", "kill"), "OK");
  assertMatch(message(await spinning.read()), /Script killed by user/);
  assertEquals(await other.call("ping"), "PONG");

  await spinning.send(
    "eval",
    `redis.call('set', 'a', 1) ${SPIN}`,
    "0",
  );
  await untilBusy(other);
  assertMatch(message(await other.call("script", "kill")), /^UNKILLABLE/);
  // SIGTERM waits for such a script; SHUTDOWN NOSAVE still gets through.
  const closing = server.close();
  await other.send("shutdown", "nosave");
  await closing;
});

ifAllowed.test("a script leaves nothing behind for the next one", async () => {
  await using server = await RedisServer.start({ port: 0, log: () => {} });
  using wire = await Wire.to(server);
  for (const script of ["getmetatable('').__index = {}", "setfenv(0, {x = 1})", "string.x = 1"]) {
    assertMatch(message(await wire.call(...evaluate(script))), /readonly table/);
  }
  assertEquals(await wire.call(...evaluate("return type(('x'):len())")), "number");
});

ifAllowed.test("a script in a transaction evicts nothing", async () => {
  const parameters = { maxmemory: "3mb", "maxmemory-policy": "allkeys-random" };
  await using server = await RedisServer.start({ port: 0, parameters });
  using wire = await Wire.to(server);
  await wire.call("multi");
  await wire.call("setrange", "big", "4000000", "x");
  await wire.call(...evaluate("return redis.call('exists', 'big')"));
  assertEquals(await wire.call("exec"), [4_000_001, 1]);
});

ifAllowed.test("nobody sees half of what a long script does", async () => {
  // On a busy machine the script outlasts the usual threshold, and others would get BUSY.
  const parameters = { "busy-reply-threshold": "600000" };
  await using server = await RedisServer.start({ port: 0, parameters, log: () => {} });
  using one = await Wire.to(server);
  using other = await Wire.to(server);
  await one.send(
    "eval",
    "redis.call('set', 'a', 1) for i = 1, 3e6 do end redis.call('set', 'b', 1) return 1",
    "0",
  );
  let halves = 0;
  for (let i = 0; i < 100; i++) {
    const [a, b] = await other.call("mget", "a", "b") as unknown[];
    if (a !== b) halves++;
    if (b !== null) break;
  }
  assertEquals([await one.read(), halves], [1, 0]);
});

for (
  const [what, script, reply] of [
    ["strings", "local s = 'x' while true do s = s .. s end", /not enough memory|string too long/],
    ["string.rep", "return #string.rep('x', 2^40)", /not enough memory|string too long|resulting/],
    ["recursion", "local function f() return 1 + f() end return f()", /stack overflow/],
    [
      "nested JSON",
      "return cjson.decode(string.rep('[', 1e5))",
      /too many nested|nesting|Found too/,
    ],
    ["patterns", "return string.find(string.rep('a', 1e5), string.rep('(a', 40))", /captures/],
  ] as const
) {
  ifAllowed.test(`a script cannot take the server with it by ${what}`, async () => {
    await using server = await RedisServer.start({ port: 0, log: () => {} });
    using wire = await Wire.to(server);
    assertMatch(message(await wire.call("eval", script, "0")), reply);
    assertEquals(await wire.call("ping"), "PONG");
  });
}

Deno.test({
  name: "a pattern that backtracks ends after five seconds (soak)",
  ignore: !IS_SOAK,
  async fn() {
    await using server = await RedisServer.start({ port: 0 });
    using wire = await Wire.to(server);
    const reply = await wire.call(
      ...evaluate("return string.find(string.rep('a', 1e4), '.-.-.-.-b')"),
    );
    assertMatch(message(reply), /more than 5000 ms/);
  },
});

ifAllowed.test("a script that returns ever deeper tables gets an error", async () => {
  await using server = await RedisServer.start({ port: 0, log: () => {} });
  using wire = await Wire.to(server);
  await wire.send("eval", "local t = {} for i = 1, 1e5 do t = {t} end return t", "0");
  const buffer = new Uint8Array(65_536);
  let text = "";
  while (!text.includes("ERR reached lua stack limit")) {
    text += new TextDecoder().decode(buffer.subarray(0, (await wire.conn.read(buffer))!));
  }
});

ifAllowed.test("scripts in a transaction, and under CLIENT PAUSE WRITE", async () => {
  await using server = await RedisServer.start({ port: 0, log: () => {} });
  using wire = await Wire.to(server);
  using other = await Wire.to(server);
  await wire.call("multi");
  await wire.call("eval", "return redis.call('incr', 'n')", "0");
  await wire.call("eval", "for i = 1, 3e6 do end return redis.call('incr', 'n')", "0");
  await wire.call("get", "n");
  assertEquals(await wire.call("exec"), [1, 2, "2"]);

  await other.call("client", "pause", "600000", "write");
  assertEquals(await wire.call("eval_ro", "return redis.call('get', 'n')", "0"), "2");
  await wire.send("eval", "return redis.call('incr', 'n')", "0");
  for (let i = 0; i < 5; i++) assertEquals(await other.call("get", "n"), "2");
  await other.call("client", "unpause");
  assertEquals(await wire.read(), 3);
});

ifAllowed.test("functions are there again after a restart, from a snapshot and from the log", async () => {
  const folder = await Deno.makeTempDir();
  try {
    const load = (name: string) =>
      `#!lua name=${name}
      redis.register_function('${name}', function(keys) return redis.call('incr', keys[1]) end)`;
    for (const options of [{ dir: folder }, { aof: `${folder}/log.aof` }]) {
      const start = () => RedisServer.start({ port: 0, log: () => {}, ...options });
      {
        await using server = await start();
        using wire = await Wire.to(server);
        assertEquals(await wire.call("function", "load", load("count")), "count");
        assertEquals(await wire.call("fcall", "count", "1", "n"), 1);
      }
      await using server = await start();
      using wire = await Wire.to(server);
      assertEquals(await wire.call("fcall", "count", "1", "n"), 2);
    }
  } finally {
    await Deno.remove(folder, { recursive: true });
  }
});

ifAllowed.test("a server forgets scripts that EVAL brought, not those that were loaded", async () => {
  await using server = await RedisServer.start({ port: 0, log: () => {} });
  using wire = await Wire.to(server);
  const hash = String(await wire.call("script", "load", "return 'kept'"));
  const requests = Array.from({ length: 502 }, (_, i) => `eval "return ${i}" 0\r\n`);
  await wire.raw(new TextEncoder().encode(requests.join("")));
  for (const i of requests.keys()) assertEquals(await wire.read(), i);
  assertEquals(await wire.call("evalsha", hash, "0"), "kept");
  const info = String(await wire.call("info", "memory"));
  assert(Number(/number_of_cached_scripts:(\d+)/.exec(info)![1]) <= 501);
});

for (const isWritten of [false, true]) {
  ifAllowed.test(`a server can end while a script runs${isWritten ? " that has written" : ""}`, async () => {
    const folder = await Deno.makeTempDir();
    try {
      const options = { port: 0, aof: `${folder}/log.aof`, log: () => {} };
      const first = await RedisServer.start(options);
      {
        using wire = await Wire.to(first);
        await wire.call("set", "a", "1");
        const write = isWritten ? "redis.call('set', 'a', 2)" : "";
        await wire.send("eval", `${write} while true do end`, "0");
        await new Promise((resolve) => setTimeout(resolve, 50));
        await first.close(isWritten ? { save: false } : {});
      }
      await using second = await RedisServer.start(options);
      using wire = await Wire.to(second);
      assertEquals(await wire.call("get", "a"), "1");
    } finally {
      await Deno.remove(folder, { recursive: true });
    }
  });
}
