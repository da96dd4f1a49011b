// Slow: its tests start threads.
import { assert, assertEquals, assertRejects, assertThrows } from "@std/assert";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import { RedisClient } from "../../cache/redis_client/mod.ts";
import { PostgresConnection } from "../../orm/postgres/mod.ts";
import { EtcdClient } from "../../servers/etcd/client.ts";
import { Handle } from "./_handle.ts";
import { readTime } from "./_read_time.ts";
import { serveClock } from "./_run_clock.ts";
import { startEtcd, startPostgres, startPrometheus, startRedis, TestServiceError } from "./mod.ts";

const PAST = "2020-01-01T00:00:00Z";
const PAST_MS = Date.parse(PAST);
const DAY_MS = 86_400_000;

Deno.test("readTime() refuses a time that a clock would not show exactly", () => {
  for (const time of [PAST, "2020-01-01", "2020-01-01T01:00+01:00", PAST_MS, new Date(PAST)]) {
    assertEquals(readTime(time), PAST_MS);
  }

  const texts = [
    "2020-02-30",
    "2020-01-01T09:00",
    "2020-01-01T00:00:00.0001Z",
    "May 1",
    "3000-01-01",
  ];
  for (const time of [...texts, -1, 0.5, NaN, new Date(NaN)]) {
    assertThrows(() => readTime(time), RangeError);
  }
  for (const time of [undefined, null, {}]) assertThrows(() => readTime(time), TypeError);
});

ifAllowed.test("PostgreSQL's clock is frozen and set in the past after a first query", async () => {
  await using server = await startPostgres({ version: 18 });
  await using client = await PostgresConnection.connect(`${server.url}?connect_timeout=0`);
  const timeOf = async (expression: string, through = client) => {
    const sql = `SELECT (extract(epoch FROM ${expression}) * 1000)::float8 AS ms`;
    return (await through.query(sql)).rows[0]!["ms"] as number;
  };
  const clocks = ["now()", "now()", "clock_timestamp()", "uuid_extract_timestamp(uuidv7())"];
  for (const expression of clocks) assert(await timeOf(expression) > PAST_MS + DAY_MS);

  await server.freezeTime(PAST);
  await client.query("SELECT pg_sleep(0.005)");
  for (const expression of clocks) assertEquals(await timeOf(expression), PAST_MS, expression);
  await server.advanceTime(1);
  assertEquals(await timeOf("now()"), PAST_MS + 1);

  await using fork = await server.fork();
  await using forked = await PostgresConnection.connect(`${fork.url}?connect_timeout=0`);
  await fork.setTime(PAST_MS - DAY_MS);
  const [first, second] = [await timeOf("now()", forked), await timeOf("now()", forked)];
  assert(PAST_MS - DAY_MS <= first && first < second && second < PAST_MS);
  await fork.reset();
  assertEquals(await timeOf("now()", forked), PAST_MS + 1);

  // This waits for the other session to leave, and must give up although the date stands still.
  await client.query("CREATE DATABASE used");
  await using _other = await PostgresConnection.connect(
    new URL("/used?connect_timeout=0", server.url).href,
  );
  await assertRejects(
    () => client.query("DROP DATABASE used"),
    Error,
    "being accessed by other users",
  );
});

ifAllowed.test("Redis keeps its TTLs when its clock goes back, also through the URL of a run", async () => {
  await using server = await startRedis({ version: "8" });
  await using redis = await RedisClient.connect(server.url);
  await using clock = serveClock([Handle.descriptorOf(server as Handle)]);
  const post = async (url: string, body: string) => {
    const response = await fetch(url, { method: "POST", body });
    await response.body?.cancel();
    return response.status;
  };
  const ttls = async () => [
    await redis.command("PTTL", "key"),
    await redis.command("HPTTL", "hash", "FIELDS", 1, "field"),
  ];

  assertEquals(await post(`${clock.url}/freeze`, ""), 204);
  await redis.command("SET", "key", "v", "EX", 60);
  await redis.command("HSETEX", "hash", "EX", 30, "FIELDS", 1, "field", "v");
  await redis.command("XADD", "jobs", "1-1", "n", 1);
  await redis.command("XGROUP", "CREATE", "jobs", "workers", "0");
  await redis.command("XREADGROUP", "GROUP", "workers", "first", "STREAMS", "jobs", ">");
  assertEquals(await post(`${clock.url}/freeze`, PAST), 204);
  assertEquals(await redis.command("TIME"), [String(PAST_MS / 1_000), "0"]);
  assertEquals(await ttls(), [60_000, [30_000]]);
  assertEquals(await redis.command("BLPOP", "list", "0.001"), null);

  assertEquals(await post(`${clock.url}/advance`, "30001"), 204);
  assertEquals(await ttls(), [29_999, [-2]]);
  assertEquals(await redis.command("XPENDING", "jobs", "workers", "-", "+", 1), [
    ["1-1", "first", 30_001, 1],
  ]);
  assertEquals(await post(`${clock.url}/set`, String(PAST_MS + DAY_MS)), 204);
  assertEquals(await ttls(), [-2, [-2]]);

  assertEquals(await post(`${clock.url}/set`, "yesterday"), 400);
  assertEquals(await post(new URL("/set", clock.url).href, PAST), 404);
});

ifAllowed.test("etcd's leases stand still with a frozen clock", async () => {
  await using server = await startEtcd();
  await using etcd = await EtcdClient.connect(server.url);
  await server.freezeTime();
  const { ID } = await etcd.call("Lease", "leaseGrant", { TTL: 60n });
  const left = async () => (await etcd.call("Lease", "leaseTimeToLive", { ID })).TTL;

  await server.freezeTime(PAST);
  await server.advanceTime(58_999);
  assertEquals(await left(), 1n);
  await server.setTime(PAST_MS + DAY_MS);
  assertEquals(await left(), -1n);
});

ifAllowed.test("Prometheus refuses a time before its newest sample", async () => {
  await using server = await startPrometheus();
  await server.freezeTime(PAST);
  const init = { method: "POST", body: "up 1\n" };
  await (await fetch(`${server.url}/api/v1/import/prometheus`, init)).text();

  const error = await assertRejects(() => server.setTime(PAST_MS - 1), TestServiceError);
  assertEquals(error.code, "bad_time");
  const { data } = await (await fetch(`${server.url}/api/v1/query?query=timestamp(up)`)).json();
  assertEquals(data.result[0].value, [PAST_MS / 1_000, String(PAST_MS / 1_000)]);
});

ifAllowed.test("a time that one server of a run refuses moves no other server", async () => {
  await using cache = await startRedis();
  await using metrics = await startPrometheus();
  const servers = [cache, metrics];
  for (const server of servers) await server.freezeTime(PAST);
  const sample = { method: "POST", body: "up 1\n" };
  await (await fetch(`${metrics.url}/api/v1/import/prometheus`, sample)).text();
  await using clock = serveClock(servers.map((server) => Handle.descriptorOf(server as Handle)));

  const earlier = { method: "POST", body: String(PAST_MS - DAY_MS) };
  const response = await fetch(`${clock.url}/freeze`, earlier);
  await response.body?.cancel();

  await using redis = await RedisClient.connect(cache.url);
  assertEquals(response.status, 409);
  assertEquals(await redis.command("TIME"), [String(PAST_MS / 1_000), "0"]);
});
