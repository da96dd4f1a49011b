/**
 * The same random commands to our server and to the reference: the replies are the same.
 *
 * Left out, since our server is known to differ from Redis 7.0 there: floats in hexadecimal and beyond the range of
 * a double; lengths for XTRIM that are no numbers; `-`, `+` as ids for XDEL and XREAD; XGROUP SETID with MKSTREAM; XSETID
 * below a deleted id; the order of consumers in XPENDING's summary; SMOVE from an absent set to another type;
 * BITPOS over a range that is empty after clamping; the digits of GEOPOS; SORT BY nosort of a set, and SORT of
 * an empty string. Left out too are what Valkey 8 itself changed, such as BITCOUNT with a start only.
 */
import { assertEquals, assertGreater } from "@std/assert";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import { randomIntegers } from "../../_internal/testing/random.ts";
import { drawSeeds, IS_SHORT_FORM } from "../../_internal/testing/seeds.ts";
import { IS_SOAK } from "../../_internal/testing/settings.ts";
import { ADVICE } from "../../servers/redis/_test_cases.ts";
import { RedisClient, type RedisReply, RedisReplyError } from "./mod.ts";
import { HAS_REDIS, startOwn, startReal, WITHOUT_REDIS } from "./servers_test.ts";

const COMMANDS = IS_SOAK ? 20_000 : 2_000;

type Words = [string, ...(string | number)[]];

/** Replies whose elements are in no order. */
const UNORDERED = new Set([
  "KEYS",
  "HKEYS",
  "HVALS",
  "HGETALL",
  "SMEMBERS",
  "SINTER",
  "SUNION",
  "SDIFF",
  "XPENDING",
]);

class Generator {
  readonly number: (below: number) => number;

  constructor(seed: number) {
    this.number = randomIntegers(seed);
  }

  pick<T>(from: readonly T[]): T {
    return from[this.number(from.length)]!;
  }

  many<T>(most: number, make: () => T): T[] {
    return Array.from({ length: 1 + this.number(most) }, make);
  }

  key = (): string =>
    this.pick(["s1", "s2", "l1", "l2", "h1", "h2", "e1", "e2", "z1", "z2", "x1", "none"]);
  member = (): string =>
    this.pick([
      "a",
      "b",
      "c",
      "d",
      "é",
      "",
      "10",
      "-3",
      "x y",
      "0.5",
      "long".repeat(20),
      "k" + this.number(30),
    ]);
  index = (): number => this.number(12) - 6;
  integer = (): string | number =>
    this.pick([
      0,
      1,
      -1,
      7,
      100,
      -100,
      "9223372036854775807",
      "-9223372036854775808",
      "9223372036854775808",
      "abc",
      "1.5",
      " 1",
      "+1",
      "01",
    ]);
  float = (): string | number =>
    this.pick([
      0,
      1.5,
      -2.25,
      3,
      10,
      "inf",
      "-inf",
      "+inf",
      "nan",
      "1e3",
      "abc",
      -0.25,
    ]);
  bound = (): string | number => this.pick([0, 1, "(1", "-inf", "+inf", "(2.5", 3, "x"]);
  lex = (): string => this.pick(["-", "+", "[a", "(a", "[c", "(k2", "x"]);
  id = (): string => this.pick(["-", "+", "0", "1", "3-2", "5", "(2", "10-0", "abc", "7-7"]);
  plainId = (): string => this.pick(["0", "1", "3-2", "5", "10-0", "abc", "7-7"]);
  /** A key of a type, mostly. */
  of = (type: string): string => this.number(12) === 0 ? this.key() : type + this.pick(["1", "2"]);

  next(): Words {
    const s = () => this.of("s");
    const l = () => this.of("l");
    const h = () => this.of("h");
    const e = () => this.of("e");
    const z = () => this.of("z");
    const x = () => this.of("x");
    const n = this.number(100);
    if (n < 18) {
      return this.pick<() => Words>([
        () => [
          "SET",
          s(),
          this.member(),
          ...this.pick<(string | number)[]>([[], ["NX"], ["XX"], ["GET"], ["EX", 0], ["KEEPTTL"], [
            "NX",
            "XX",
          ], ["NX", "GET"]]),
        ],
        () => ["GET", s()],
        () => ["GETSET", s(), this.member()],
        () => ["GETDEL", s()],
        () => ["GETEX", s(), "PERSIST"],
        () => ["APPEND", s(), this.member()],
        () => ["STRLEN", s()],
        () => ["INCR", s()],
        () => ["DECR", s()],
        () => ["INCRBY", s(), this.integer()],
        () => ["DECRBY", s(), this.integer()],
        () => ["INCRBYFLOAT", s(), this.float()],
        () => ["SETNX", s(), this.member()],
        () => ["SETRANGE", s(), this.index(), this.member()],
        () => ["GETRANGE", s(), this.index(), this.index()],
        () => ["SUBSTR", s(), this.index(), this.index()],
        () => ["MGET", ...this.many(4, this.key)],
        () => ["MSET", ...this.many(3, () => [s(), this.member()]).flat()],
        () => ["MSETNX", ...this.many(2, () => [s(), this.member()]).flat()],
        () => ["SETBIT", s(), this.number(100), this.number(2)],
        () => ["GETBIT", s(), this.number(120)],
        () => [
          "BITCOUNT",
          s(),
          ...this.pick<(string | number)[]>([[], [0, -1], [this.index(), this.index(), "BIT"]]),
        ],
        () => [
          "BITPOS",
          s(),
          this.number(2),
          ...this.pick<(string | number)[]>([[], [this.index()], [0, -1], [1, 3, "BIT"]]),
        ],
        () => ["BITOP", this.pick(["AND", "OR", "XOR", "NOT"]), s(), ...this.many(3, s)],
        () => [
          "BITFIELD",
          s(),
          "INCRBY",
          this.pick(["u8", "i5", "i64", "u63", "u64"]),
          this.pick([0, "#1", 3, "x"]),
          this.pick([1, 100, -7]),
          "OVERFLOW",
          this.pick(["WRAP", "SAT", "FAIL"]),
          "SET",
          "u4",
          2,
          9,
          "GET",
          "i8",
          0,
        ],
        () => [
          "LCS",
          s(),
          s(),
          ...this.pick<string[]>([[], ["LEN"], ["IDX"], [
            "IDX",
            "WITHMATCHLEN",
            "MINMATCHLEN",
            "2",
          ]]),
        ],
        () => ["PFADD", this.pick(["p1", "p2"]), ...this.many(3, this.member)],
        () => ["PFCOUNT", ...this.many(2, () => this.pick(["p1", "p2"]))],
      ])();
    }
    if (n < 34) {
      return this.pick<() => Words>([
        () => ["LPUSH", l(), ...this.many(3, this.member)],
        () => ["RPUSH", l(), ...this.many(3, this.member)],
        () => ["RPUSHX", l(), this.member()],
        () => ["LPOP", l(), ...this.pick<(string | number)[]>([[], [2], [0], [-1]])],
        () => ["RPOP", l(), ...this.pick<(string | number)[]>([[], [3], ["x"]])],
        () => ["LLEN", l()],
        () => ["LRANGE", l(), this.index(), this.index()],
        () => ["LINDEX", l(), this.index()],
        () => ["LSET", l(), this.index(), this.member()],
        () => ["LINSERT", l(), this.pick(["BEFORE", "AFTER", "X"]), this.member(), this.member()],
        () => ["LREM", l(), this.index(), this.member()],
        () => ["LTRIM", l(), this.index(), this.pick([-1, 3, this.index()])],
        () => [
          "LPOS",
          l(),
          this.member(),
          ...this.pick<(string | number)[]>([[], ["RANK", this.index()], ["COUNT", 2], [
            "MAXLEN",
            3,
            "COUNT",
            0,
          ]]),
        ],
        () => ["LMOVE", l(), l(), this.pick(["LEFT", "RIGHT"]), this.pick(["LEFT", "RIGHT", "UP"])],
        () => ["RPOPLPUSH", l(), l()],
        () => ["LMPOP", 2, l(), l(), this.pick(["LEFT", "RIGHT"]), "COUNT", this.pick([1, 2, 0])],
      ])();
    }
    if (n < 48) {
      return this.pick<() => Words>([
        () => ["HSET", h(), ...this.many(3, () => [this.member(), this.member()]).flat()],
        () => ["HSETNX", h(), this.member(), this.member()],
        () => ["HGET", h(), this.member()],
        () => ["HMGET", h(), ...this.many(3, this.member)],
        () => ["HGETALL", h()],
        () => ["HDEL", h(), ...this.many(2, this.member)],
        () => ["HEXISTS", h(), this.member()],
        () => ["HLEN", h()],
        () => ["HSTRLEN", h(), this.member()],
        () => ["HKEYS", h()],
        () => ["HVALS", h()],
        () => ["HINCRBY", h(), this.member(), this.integer()],
        () => ["HINCRBYFLOAT", h(), this.member(), this.float()],
        () => ["HSET", h(), this.member()],
      ])();
    }
    if (n < 60) {
      return this.pick<() => Words>([
        () => ["SADD", e(), ...this.many(4, this.member)],
        () => ["SREM", e(), ...this.many(2, this.member)],
        () => ["SMEMBERS", e()],
        () => ["SISMEMBER", e(), this.member()],
        () => ["SMISMEMBER", e(), ...this.many(3, this.member)],
        () => ["SCARD", e()],
        () => [this.pick(["SINTER", "SUNION", "SDIFF"]), ...this.many(3, e)],
        () => [this.pick(["SINTERSTORE", "SUNIONSTORE", "SDIFFSTORE"]), e(), ...this.many(2, e)],
        () => ["SINTERCARD", this.pick([1, 2, 0]), e(), e(), "LIMIT", this.index()],
        () => [
          "SORT",
          this.pick([e(), l(), z()]),
          ...this.pick<string[]>([["ALPHA"], ["ALPHA", "DESC"]]),
        ],
      ])();
    }
    if (n < 78) {
      return this.pick<() => Words>([
        () => [
          "ZADD",
          z(),
          ...this.pick<string[]>([[], ["NX"], ["XX"], ["GT"], ["LT", "CH"], ["NX", "GT"], [
            "INCR",
          ]]),
          ...this.many(2, () => [this.float(), this.member()]).flat(),
        ],
        () => ["ZINCRBY", z(), this.float(), this.member()],
        () => ["ZREM", z(), ...this.many(2, this.member)],
        () => ["ZSCORE", z(), this.member()],
        () => ["ZMSCORE", z(), ...this.many(3, this.member)],
        () => ["ZCARD", z()],
        () => ["ZCOUNT", z(), this.bound(), this.bound()],
        () => ["ZLEXCOUNT", "zl", this.lex(), this.lex()],
        () => [this.pick(["ZRANK", "ZREVRANK"]), z(), this.member()],
        () => [
          "ZRANGE",
          z(),
          this.index(),
          this.index(),
          ...this.pick<string[]>([[], ["WITHSCORES"], ["REV"], ["REV", "WITHSCORES"]]),
        ],
        () => [
          "ZRANGE",
          z(),
          this.bound(),
          this.bound(),
          "BYSCORE",
          ...this.pick<(string | number)[]>([[], ["LIMIT", 1, 2], ["REV", "WITHSCORES"]]),
        ],
        () => [
          this.pick(["ZRANGEBYSCORE", "ZREVRANGEBYSCORE"]),
          z(),
          this.bound(),
          this.bound(),
          ...this.pick<(string | number)[]>([[], ["WITHSCORES"], ["LIMIT", 0, -1]]),
        ],
        () => [this.pick(["ZRANGEBYLEX", "ZREVRANGEBYLEX"]), "zl", this.lex(), this.lex()],
        () => ["ZRANGESTORE", z(), z(), this.index(), this.index()],
        () => [
          this.pick(["ZPOPMIN", "ZPOPMAX"]),
          z(),
          ...this.pick<(string | number)[]>([[], [2], [-1]]),
        ],
        () => ["ZMPOP", 1, z(), this.pick(["MIN", "MAX"])],
        () => ["ZADD", "zl", ...this.many(3, () => [0, this.member()]).flat()],
        () => ["ZREMRANGEBYRANK", z(), this.index(), this.index()],
        () => ["ZREMRANGEBYSCORE", z(), this.bound(), this.bound()],
        () => ["ZREMRANGEBYLEX", "zl", this.lex(), this.lex()],
        () => [
          this.pick(["ZUNION", "ZINTER"]),
          2,
          z(),
          this.pick([z(), e()]),
          ...this.pick<(string | number)[]>([[], ["WITHSCORES"], [
            "WEIGHTS",
            2,
            0.5,
            "AGGREGATE",
            "MAX",
            "WITHSCORES",
          ]]),
        ],
        () => [
          this.pick(["ZUNIONSTORE", "ZINTERSTORE"]),
          z(),
          2,
          z(),
          this.pick([z(), e()]),
          ...this.pick<(string | number)[]>([[], ["AGGREGATE", "MIN"], ["WEIGHTS", 1]]),
        ],
        () => ["ZDIFF", 2, z(), z(), "WITHSCORES"],
        () => ["ZDIFFSTORE", z(), 2, z(), z()],
        () => ["ZINTERCARD", 2, z(), z()],
        () => [
          "GEOADD",
          "g1",
          ...this.pick<(string | number)[]>([[], ["NX"], ["XX", "CH"]]),
          this.pick([13.361389, -122.4, 2.349, 181]),
          this.pick([38.1, 37.7, 48.85, 86]),
          this.member(),
        ],
        () => [
          "GEODIST",
          "g1",
          this.member(),
          this.member(),
          this.pick(["m", "km", "mi", "ft", "x"]),
        ],
        () => ["GEOHASH", "g1", ...this.many(2, this.member)],
        () => ["GEOSEARCH", "g1", "FROMLONLAT", 10, 38, "BYRADIUS", 2000, "km", "ASC", "WITHDIST"],
        () => ["GEOPOS", "g1", ...this.many(2, this.member)],
      ])();
    }
    if (n < 89) {
      return this.pick<() => Words>([
        () => [
          "XADD",
          x(),
          ...this.pick<(string | number)[]>([[], ["NOMKSTREAM"], ["MAXLEN", 5], ["MINID", "=", 3]]),
          this.pick([
            `${this.number(20)}-${this.number(3)}`,
            `${this.number(20)}`,
            "0-0",
            "5-*",
            "x",
          ]),
          ...this.many(2, () => [this.member(), this.member()]).flat(),
        ],
        () => ["XLEN", x()],
        () => [
          "XRANGE",
          x(),
          this.id(),
          this.id(),
          ...this.pick<(string | number)[]>([[], ["COUNT", 2]]),
        ],
        () => ["XREVRANGE", x(), this.id(), this.id()],
        () => [
          "XREAD",
          "COUNT",
          2,
          "STREAMS",
          x(),
          x(),
          this.plainId(),
          this.pick(["0", "$", "4-1"]),
        ],
        () => ["XDEL", x(), this.pick(["1-0", "3-2", "5", "10-0", "7-1"])],
        () => ["XTRIM", x(), this.pick(["MAXLEN", "MINID"]), this.pick([3, 5])],
        () => [
          "XGROUP",
          ...this.pick<[string, ...string[]]>([["CREATE", x()], ["SETID", x()]]),
          "g",
          this.pick(["0", "$", "3"]),
        ],
        () => ["XGROUP", "CREATE", x(), "g", "0", "MKSTREAM"],
        () => [
          "XGROUP",
          this.pick(["CREATECONSUMER", "DELCONSUMER"]),
          x(),
          "g",
          this.pick(["c7", "c8"]),
        ],
        () => [
          "XREADGROUP",
          "GROUP",
          "g",
          this.pick(["c1", "c2"]),
          "COUNT",
          2,
          "STREAMS",
          x(),
          this.pick([">", "0", "4"]),
        ],
        () => [
          "XACK",
          x(),
          "g",
          this.pick(["1-0", "2-0", "5-1", "7-2"]),
          this.pick(["3-0", "4-0"]),
        ],
        () => ["XPENDING", x(), "g"],
        () => ["XCLAIM", x(), "g", "c9", 0, this.pick(["1-0", "2-0", "5-1"]), "JUSTID"],
        () => ["XAUTOCLAIM", x(), "g", "c9", 0, this.pick(["0", "3"]), "COUNT", 3, "JUSTID"],
        () => ["XSETID", x(), this.pick(["30-1", "40"])],
      ])();
    }
    return this.pick<() => Words>([
      () => ["DEL", ...this.many(2, this.key)],
      () => ["UNLINK", this.key()],
      () => ["EXISTS", ...this.many(3, this.key)],
      () => ["TYPE", this.key()],
      () => ["KEYS", this.pick(["*", "s*", "[sl]1", "?2", "\\s1", "[^z]*"])],
      () => ["RENAME", this.key(), this.key()],
      () => ["RENAMENX", this.key(), this.key()],
      () => ["COPY", this.key(), this.key(), ...this.pick<string[]>([[], ["REPLACE"]])],
      () => ["TOUCH", ...this.many(2, this.key)],
      () => [
        "EXPIREAT",
        this.key(),
        9_999_999_999 + this.number(3),
        ...this.pick<string[]>([[], ["NX"], ["XX"], ["GT"], ["LT"], ["NX", "GT"], ["ZZ"]]),
      ],
      () => ["PEXPIREAT", this.key(), this.pick([9_999_999_999_123, 1, "x"])],
      () => ["EXPIRETIME", this.key()],
      () => ["PEXPIRETIME", this.key()],
      () => ["PERSIST", this.key()],
      () => ["EXPIRE", this.key(), this.pick(["9223372036854775807", "-1", "abc"])],
      () => ["DBSIZE"],
      () => ["ECHO", this.member()],
      () => [this.pick(["GET", "LPUSH", "NOSUCH", "HSET", "OBJECT", "XADD", "ZADD", "CLIENT"])],
      () => ["OBJECT", this.pick(["REFCOUNT", "FREQ"]), this.key(), this.key()],
      () => ["HSCAN", h(), 0, "COUNT", 1000, "MATCH", this.pick(["k1*", "a", "*"])],
      () => ["SINTERCARD", 1, e()],
    ])();
  }
}

/** A reply in a form that compares: errors by text without their advice, what has no order sorted. */
function comparable(reply: RedisReply, sorted: boolean): unknown {
  if (reply instanceof RedisReplyError) return { error: reply.message.replace(ADVICE, "…") };
  if (reply instanceof Map) {
    return [...reply].map(([key, value]) => [comparable(key, false), comparable(value, sorted)])
      .sort();
  }
  if (reply instanceof Set) return [...reply].map((item) => comparable(item, false)).sort();
  if (!Array.isArray(reply)) return reply;
  const items = reply.map((item) => comparable(item, sorted));
  return sorted ? items.sort() : items;
}

async function compareReplies(protocol: 2 | 3, seed: number): Promise<void> {
  await using own = await startOwn();
  await using real = await startReal();
  await using ours = await RedisClient.connect({ port: own.port, protocol });
  await using theirs = await RedisClient.connect({ port: real.port, protocol });
  const generator = new Generator(seed);
  const history: Words[] = [];
  const BATCH = 50;
  let successes = 0;
  for (let done = 0; done < COMMANDS; done += BATCH) {
    const batch = Array.from({ length: BATCH }, () => generator.next());
    const run = (redis: RedisClient) =>
      Promise.all(
        batch.map(([name, ...args]) =>
          redis.command(name, ...args).catch((error) => error as RedisReplyError)
        ),
      );
    const [got, wanted] = await Promise.all([run(ours), run(theirs)]);
    successes += wanted.filter((reply) => !(reply instanceof Error)).length;
    for (const [i, words] of batch.entries()) {
      history.push(words);
      const sorted = UNORDERED.has(words[0]) || words[0] === "HSCAN";
      try {
        assertEquals(comparable(got[i]!, sorted), comparable(wanted[i]!, sorted));
      } catch (cause) {
        const earlier = history.filter((one) => one.includes(words[1] ?? "")).slice(-12);
        throw new Error(
          `seed ${seed}, command ${done + i}: ${JSON.stringify(words)} after ${
            JSON.stringify(earlier)
          }`,
          { cause },
        );
      }
    }
  }
  if (IS_SHORT_FORM) assertGreater(successes, COMMANDS / 3);
}

ifAllowed.test({
  name:
    `Our server and redis-server give equal replies in RESP2 and RESP3 (seeded)${WITHOUT_REDIS}`,
  ignore: !HAS_REDIS,
  async fn() {
    for (const seed of drawSeeds([2, 3])) await compareReplies(seed % 2 === 0 ? 2 : 3, seed);
  },
});
