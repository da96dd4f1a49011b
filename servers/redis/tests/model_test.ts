// @ts-nocheck: tests need no type annotations
// Checks the model of `life_test.ts` itself.
import { assert, assertEquals } from "@std/assert";
import { Random } from "../../../_internal/random.ts";
import { ifAllowed } from "../../../_internal/testing/permissions.ts";
import { drawSeeds } from "../../../_internal/testing/seeds.ts";
import { IS_SOAK } from "../../../_internal/testing/settings.ts";
import { HAS_REDIS, startReal, WITHOUT_REDIS } from "../../../cache/redis_client/servers_test.ts";
import { RedisServer } from "../mod.ts";
import { Wire } from "../_test_wire.ts";
import { NOT_MODELLED } from "./_test_later_writes.ts";
import { emptyModel, HOUR_MS, sweep, Write } from "./_test_model.ts";
import { ALL_WRITES, listingOf, readServer, requestsFor, send } from "./_test_session.ts";
import { WRITES } from "./_test_writes.ts";

const writingCommands = (wire) => send(wire, ["command", "list", "filterby", "aclcat", "write"]);

/** The clock of redis-server cannot jump, so all deadlines come an hour closer instead. */
async function passHour(wire, model, nowMs) {
  const earlier = (deadline) => deadline - HOUR_MS > nowMs ? deadline - HOUR_MS : 1;
  for (const [index, db] of model.dbs.entries()) {
    const commands = [["select", index]];
    for (const entry of db.values()) {
      for (const [field, deadline] of Object.entries(entry.fieldDeadlines)) {
        entry.fieldDeadlines[field] = earlier(deadline);
        commands.push(["hpexpireat", entry.key, earlier(deadline), "fields", 1, field]);
      }

      entry.deadline = earlier(entry.deadline);
      if (entry.deadline !== Infinity) commands.push(["pexpireat", entry.key, entry.deadline]);
    }
    await send(wire, ...commands);
  }
}

ifAllowed.test("The model of Redis accounts for every writing command", async () => {
  await using server = await RedisServer.start({ port: 0, version: "8" });
  using wire = await Wire.to(server);

  const known = Object.keys({ ...ALL_WRITES, ...NOT_MODELLED });
  assertEquals(known.sort(), (await writingCommands(wire)).sort());
});

async function compareWithRedis(seed) {
  await using server = await startReal();
  using wire = await Wire.to(server);
  const names = (await writingCommands(wire)).filter((name) => name in ALL_WRITES).sort();
  assert(names.length >= Object.keys(WRITES).length);

  // In Redis 7.0, a script may not call some of the blocking commands.
  const infos = await send(wire, ["command", "info", ...names]);
  const unscripted = names.filter((_, at) => infos[at][2].map(String).includes("noscript"));

  const random = new Random(seed);
  const model = emptyModel();
  const nowMs = Date.now();
  const inHours = (deadline) => Math.round((deadline - nowMs) / HOUR_MS);

  for (let round = 0; round < (IS_SOAK ? 10 : 3); round++) {
    for (const name of random.shuffled(names)) {
      const requests = requestsFor(name, new Write(model, random, nowMs), unscripted);
      await send(wire, ...requests);
      sweep(model, nowMs);

      const found = await readServer(wire, { hasFieldDeadlines: names.includes("hexpire") });
      const context = `Seed ${seed}: ${JSON.stringify(requests)}`;
      assertEquals(listingOf(model, inHours), listingOf(found, inHours), context);
      if (random.chance(0.1)) await passHour(wire, model, nowMs);
    }
  }
}

const AGREES =
  `The model of Redis agrees with redis-server after each command (seeded)${WITHOUT_REDIS}`;

ifAllowed.test(AGREES, { ignore: !HAS_REDIS }, async () => {
  for (const seed of drawSeeds(1)) await compareWithRedis(seed);
});
