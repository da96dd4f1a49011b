import { assertEquals, assertRejects } from "@std/assert";
import { stub } from "@std/testing/mock";
import { systemClock } from "../../_internal/time.ts";
import { withReplicas } from "./replicas.ts";
import type { Driver } from "../driver.ts";
import { DatabaseError, type DatabaseErrorCode } from "../errors.ts";

const QUERY = { text: "SELECT", parameters: [] };
const [ANYWHERE, ON_PRIMARY] = [{ wide: false, replica: true, batchRows: 1 }, { wide: false }];

/** Drivers that answer with their names. A stream has two batches, and fails before the one `failsAt`. */
function setUp() {
  const faults = new Map<string, DatabaseErrorCode>();
  const stream = { failsAt: 0 };
  const [primary, ...replicas] = ["primary", "a", "b"].map((name) => {
    const answer = () => {
      if (faults.has(name)) throw new DatabaseError(faults.get(name)!, name);
      return name;
    };
    return {
      execute: () => Promise.resolve().then(answer),
      async *stream() {
        for (const at of [0, 1]) yield at === stream.failsAt ? answer() : name;
      },
    } as unknown as Driver;
  });
  const driver = withReplicas(primary!, replicas);
  const ask = async (count: number, options = ON_PRIMARY) => {
    const names = [];
    while (names.length < count) names.push(await driver.execute(QUERY, options));
    return names.join();
  };
  const read = async () => (await Array.fromAsync(driver.stream(QUERY, ANYWHERE))).join();
  return { faults, stream, ask, read };
}

Deno.test("replicas take turns, and one that is lost rests for five seconds", async () => {
  let nowMs = 1;
  using _ = stub(systemClock, "monotonic", () => nowMs);
  const { faults, ask } = setUp();
  assertEquals([await ask(4, ANYWHERE), await ask(1)], ["a,b,a,b", "primary"]);
  faults.set("a", "connection");
  assertEquals(await ask(3, ANYWHERE), "primary,b,b");
  nowMs += 4_999;
  faults.clear();
  faults.set("b", "unknown_outcome");
  assertEquals(await ask(2, ANYWHERE), "primary,primary");
  nowMs += 1;
  assertEquals(await ask(2, ANYWHERE), "a,a");
  faults.set("a", "bad_query").set("primary", "connection");
  assertEquals((await assertRejects(() => ask(1, ANYWHERE), DatabaseError)).code, "bad_query");
  await assertRejects(() => ask(1), DatabaseError, "primary");
});

Deno.test("a stream moves to the primary only before its first rows", async () => {
  const { faults, stream, read } = setUp();
  faults.set("a", "connection");
  assertEquals([await read(), await read()], ["primary,primary", "b,b"]);
  faults.set("b", "connection");
  stream.failsAt = 1;
  assertEquals((await assertRejects(read, DatabaseError)).message, "b");
});
