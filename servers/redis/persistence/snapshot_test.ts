import { assertEquals, assertGreater } from "@std/assert";
import { concat } from "@std/bytes";
import { randomIntegers } from "../../../_internal/testing/random.ts";
import { drawSeeds } from "../../../_internal/testing/seeds.ts";
import { Client } from "../_client.ts";
import { Config } from "../_config.ts";
import { Engine } from "../_engine.ts";
import { registerCommands } from "../commands/register.ts";
import { dumpValue } from "../rdb/dump.ts";
import { readRdb } from "../rdb/file.ts";
import { Snapshot } from "./snapshot.ts";

const CHANGES = "SET # new,DEL #,APPEND # x,RENAME # #,PEXPIREAT # 9000000000000,PERSIST #," +
  "RPUSH # b,MOVE # 1,SELECT 0,SELECT 1,COPY # # REPLACE,SET new# 1";

Deno.test("a snapshot in steps holds each key once, as it was at the start (seeded)", () => {
  for (const seed of drawSeeds(4, { first: 0 })) {
    const random = randomIntegers(seed);
    const engine = new Engine(new Config());
    registerCommands(engine);
    const client = new Client(engine, null);
    const run = (line: string): void => engine.dispatcher.execute(client, line.split(" "));
    for (let i = 0; i < 150; i++) {
      run(`SELECT ${i % 4 === 0 ? 1 : 0}`);
      run([`SET ${i} v`, `SET ${i} v PXAT 8000000000000`, `RPUSH ${i} a`][i % 3]!);
    }
    const expected = engine.dbs.flatMap((db) =>
      db.dict.keys.map((key) =>
        [db.index, key, dumpValue(db.dict.get(key)!), db.expiry(key)].join()
      )
    );
    const parts: Uint8Array[] = [];
    const snapshot = engine.snapshot = new Snapshot(engine, (bytes) => parts.push(bytes), false);
    const changes = CHANGES.split(",");
    let last = ["PING", "SWAPDB 0 1", "FLUSHDB", "PING"][seed % 4]!;
    let steps = 0;
    // A step without time saves the least that it can.
    while (!snapshot.step(-1)) {
      for (let i = 0; i < 40; i++) {
        run(changes[random(changes.length)]!.replace(/#/g, () => String(random(150))));
      }
      run(last);
      last = "PING";
      steps++;
    }
    snapshot.end();
    assertGreater(steps, 0);
    const found: string[] = [];
    readRdb(concat(parts), {
      key: (db, key, value, expiry) => found.push([db, key, dumpValue(value), expiry].join()),
    });
    assertEquals(found.sort(), expected.sort(), `seed ${seed}`);
  }
});
