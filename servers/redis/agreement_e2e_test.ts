import { besideRedis, words } from "./_test_beside.ts";

besideRedis(
  "trimming with `~` drops nodes that are not full, once all of their entries may go",
  [
    ...[
      "xadd s 1-1 a b",
      "xadd s 2-1 a b",
      "xtrim s minid ~ 9",
      "xadd t 1-1 a b",
      "xadd t 2-1 a b",
    ],
    ...["xtrim t maxlen ~ 1", "xtrim t maxlen ~ 0", "xlen t"],
    ...Array.from({ length: 250 }, (_, i) => `xadd u ${i + 1}-0 field value`),
    ...[
      "xtrim u maxlen ~ 200",
      "xtrim u maxlen ~ 60",
      "xtrim u minid ~ 240",
      "xtrim u minid ~ 251",
      "xlen u",
    ],
    ...Array.from({ length: 60 }, (_, i) => `xadd v ${i + 1}-0 f ${"x".repeat(300)}`),
    ...[
      "xtrim v maxlen ~ 30",
      "xlen v",
      "xdel v 40-0",
      "xtrim v maxlen ~ 5",
      "xtrim v maxlen ~ 5 limit 1",
    ],
    ...["xadd w maxlen ~ 1 1-0 a b", "xadd w maxlen ~ 1 2-0 a b", "xlen w"],
  ].map(words),
);

besideRedis(
  "what Valkey 8 changed is as in Redis 7",
  [
    ...["unsubscribe", "punsubscribe x", "sunsubscribe", "ping"],
    ...["multi", "set a 1", "multi", "watch x", "exec", "get a"],
    ...[
      "scan 0 type nope",
      "scan 0 type string",
      "bitcount a 0",
      "bitcount a 0 -1",
      "bitcount a 0 -1 bit",
    ],
    ...["cluster info", "cluster slots", "cluster keyslot a", "readonly", "asking"],
  ].map(words),
);

besideRedis(
  "small collections come in the same order, also after a removal",
  [
    `hset h ${[..."qwertyuiopas"].map((field, i) => `${field} ${i}`).join(" ")} novalues 1`,
    "hscan h 0",
    "hdel h w y",
    "hset h w again",
    "hgetall h",
    "hscan h 0 match novalues",
    "hmget h q e y s",
    "sadd s 5 -1 30 2",
    "sscan s 0",
    "zadd z 2 b inf c 1 d 2 a",
    "zscan z 0",
    "copy h g",
    "hkeys g",
  ].map(words),
);

besideRedis(
  "`CONFIG GET` returns the bytes that were set",
  ["config set requirepass süß", "config get requirepass"].map(words),
);
