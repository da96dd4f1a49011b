import { assert, assertEquals, assertRejects } from "@std/assert";
import { join } from "@std/path";
import { FakeTime } from "@std/testing/time";
import { consoleLog } from "../../_internal/log.ts";
import { ManualClock } from "../../_internal/manual_clock.ts";
import { temporaryFolder } from "../../_internal/testing/folders.ts";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import { RedisClient } from "../../cache/redis_client/mod.ts";
import { message, Wire } from "./_test_wire.ts";
import { DEFAULT_REDIS_LIMITS, type RedisLogEntry, RedisServer, RedisServerError } from "./mod.ts";

ifAllowed.test("a TTL that was set under a mocked `Date` runs in real time", async () => {
  await using server = await RedisServer.start({ port: 0 });
  await using redis = await RedisClient.connect(server.url);
  {
    using _time = new FakeTime("2020-01-01");
    await redis.set("session", 1, { ex: 3_600 });
  }
  assertEquals(await redis.get("session"), "1");
});

ifAllowed.test("`clock` gives the time of `TIME`, stream IDs, blocking commands and the log", async () => {
  const clock = new ManualClock(1_000_000_000_000);
  const entries: RedisLogEntry[] = [];
  await using server = await RedisServer.start({ port: 0, clock, log: (e) => entries.push(e) });
  await using redis = await RedisClient.connect(server.url);
  assertEquals(await redis.command("TIME"), ["1000000000", "0"]);
  assertEquals(await redis.xadd("events", { a: 1 }), "1000000000000-0");
  await redis.command("EVAL", "redis.log(redis.LOG_NOTICE, 'hello')", 0);
  const [time, timeMs] = [new Date(clock.now()), clock.now()];
  assertEquals(entries, [{ time, timeMs, level: "notice", message: "hello" }]);
  const popped = redis.command("BLPOP", "none", 3_600);
  while (!String(await redis.command("INFO", "clients")).includes("blocked_clients:1"));
  await clock.advance(3_600_000);
  assertEquals(await popped, null);
});

ifAllowed.test("`TIME` has microseconds and does not go back", async () => {
  await using server = await RedisServer.start({ port: 0, log: consoleLog() });
  await using redis = await RedisClient.connect(server.url);
  const replies = await Promise.all(Array.from({ length: 2_000 }, () => redis.command("TIME")));
  const micros = (replies as string[][]).map(([whole, part]) => Number(whole) * 1e6 + Number(part));
  assertEquals(micros, micros.toSorted((a, b) => a - b));
  assert(micros.some((each) => each % 1_000 !== 0));
});

ifAllowed.test("`limits` are parameters, and override the configuration", async () => {
  const names = ["maxclients", "proto-max-bulk-len", "client-query-buffer-limit", "maxmemory"];
  const parametersOf = async (options: object) => {
    await using server = await RedisServer.start({ port: 0, ...options });
    await using redis = await RedisClient.connect(server.url);
    const found = await redis.command("CONFIG", "GET", ...names) as Map<string, string>;
    return names.map((name) => found.get(name));
  };
  assertEquals(await parametersOf({ limits: DEFAULT_REDIS_LIMITS }), await parametersOf({}));
  assertEquals(
    await parametersOf({
      config: "maxclients 7\nmaxmemory 9mb",
      limits: { maxConnections: Infinity, maxBulkBytes: 4_000, maxRequestBytes: 5_000 },
    }),
    ["1000000", "4000", "5000", "9437184"],
  );
});

ifAllowed.test("a password of `null` is refused, and so is a port that is a string", async () => {
  const start = (options: object) => RedisServer.start({ port: 0, ...options });
  const error = await assertRejects(() => start({ password: null }), RedisServerError, "password");
  assertEquals(error.code, "ERR_CONFIG");
  await assertRejects(() => start({ port: "0" }), RedisServerError, '"port" must be a port');
});

ifAllowed.test("`url` reaches a Unix socket", { ignore: Deno.build.os === "windows" }, async () => {
  using folder = temporaryFolder();
  const unixsocket = join(folder.path, "a #1.sock");
  await using server = await RedisServer.start({ parameters: { unixsocket, port: "0" } });
  await using redis = await RedisClient.connect(server.url);
  await redis.set("a", 1);
  const { keys, connections } = server.stats();
  assertEquals([keys, connections], [1, 1]);
});

ifAllowed.test("an ACL file may begin with a byte order mark, but may not be UTF-16", async () => {
  using folder = temporaryFolder();
  const aclfile = join(folder.path, "users.acl");
  const text = "\ufeffuser ada on >pässword ~* +@all\r\n";
  const start = () => RedisServer.start({ port: 0, parameters: { aclfile } });
  const units = Uint16Array.from(text, (char) => char.charCodeAt(0));
  Deno.writeFileSync(aclfile, new Uint8Array(units.buffer));
  await assertRejects(start, RedisServerError, "users.acl: Cannot read it: it is not UTF-8");

  Deno.writeTextFileSync(aclfile, text);
  await using server = await start();
  const login = { username: "ada", password: "pässword" };
  await using redis = await RedisClient.connect(server.url, login);
  assertEquals(await redis.command("ACL", "WHOAMI"), "ada");
});

ifAllowed.test("`timeout` ends idle connections, and neither subscribers nor blocked ones", async () => {
  const clock = new ManualClock(1_000_000_000_000);
  const parameters = { timeout: "10", hz: "200", maxclients: "4" };
  await using server = await RedisServer.start({ port: 0, clock, parameters, log: () => {} });
  using idle = await Wire.to(server);
  using subscriber = await Wire.to(server);
  using blocked = await Wire.to(server);
  using active = await Wire.to(server);
  await subscriber.call("SUBSCRIBE", "news");
  await blocked.raw(new TextEncoder().encode("PING\r\nBLPOP list 0\r\n"));
  await Promise.all([blocked.read(), idle.call("PING"), active.call("PING")]);
  using refused = await Wire.to(server);
  assertEquals(message(await refused.read()), "ERR max number of clients reached");
  await clock.advance(9_000);
  await active.call("PING");
  await clock.advance(2_000);
  await assertRejects(() => idle.read());
  assertEquals(await active.call("PUBLISH", "news", "m"), 1);
  await active.call("RPUSH", "list", "a");
  assertEquals(await blocked.read(), ["list", "a"]);
});
