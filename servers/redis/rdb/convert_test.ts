import { assertEquals } from "@std/assert";
import { readFileSync, writeFileSync } from "node:fs";
import { temporaryFolder } from "../../../_internal/testing/folders.ts";
import { ifAllowed } from "../../../_internal/testing/permissions.ts";
import { RedisClient } from "../../../cache/redis_client/mod.ts";
import { RedisServer } from "../server.ts";
import { convertRdb, rdbVersionOf } from "./convert.ts";

const PLAIN = [
  "SET text a",
  "SET brief b PXAT 4102444800000",
  "RPUSH list a 1 b",
  "SADD set a 2",
  "HSET hash a 1",
  "ZADD zset 0.1 a inf b -inf c 1e300 d",
  "COPY list other DB 3",
];
const STREAM = [
  "XADD events 1 a b",
  "XGROUP CREATE events g 0",
  "XREADGROUP GROUP g c STREAMS events >",
];
const READS = [
  "GET text",
  "PEXPIRETIME brief",
  "LRANGE list 0 -1",
  "SCARD set",
  "HGETALL hash",
  "ZRANGE zset 0 -1 WITHSCORES",
  "XRANGE events - +",
  "INFO keyspace",
];

/** Runs commands on a server that has loaded a file, and returns their replies and its snapshot. */
async function run(lines: string[], file?: Uint8Array): Promise<[unknown[], Uint8Array]> {
  using folder = temporaryFolder();
  if (file !== undefined) writeFileSync(`${folder.path}/dump.rdb`, file);
  await using server = await RedisServer.start({ port: 0, dir: folder.path, version: "7.4" });
  await using client = await RedisClient.connect(server.url);

  const replies = [];
  for (const line of [...lines, "SAVE"]) {
    const [name, ...args] = line.split(" ");
    replies.push(
      String(JSON.stringify(await client.command(name!, ...args))).replace(/avg_ttl=\d+/g, ""),
    );
  }
  return [replies, readFileSync(`${folder.path}/dump.rdb`)];
}

ifAllowed.test("`convertRdb()` keeps all data in each version that can hold it, and refuses earlier ones", async () => {
  const cases: [commands: string[], firstVersion: number][] = [
    [PLAIN, 6],
    [[...PLAIN, ...STREAM], 9],
    [[...PLAIN, "HPEXPIREAT hash 4102444800000 FIELDS 1 a"], 12],
  ];
  for (const [commands, firstVersion] of cases) {
    const [, file] = await run(commands);
    const [expected] = await run(READS, file);
    for (const version of [6, 8, 9, 11, 12]) {
      const converted = convertRdb(file, version);
      assertEquals(
        converted && rdbVersionOf(converted),
        version < firstVersion ? undefined : version,
      );
      if (converted) assertEquals((await run(READS, converted))[0], expected, `version ${version}`);
    }
  }
});
