import { assertEquals, assertThrows } from "@std/assert";
import { storeOf } from "./_internals.ts";
import { select } from "./_selection.ts";
import { tail, type TailStart, toTailEvents } from "./_tail.ts";
import { NOW, openStore } from "./_test_helpers.ts";
import { type LogFilter, LogsError, type LogStore } from "./mod.ts";

/** Starts a tail, of which `next()` gives the events of a group in short, and its cursor. */
function follow(logs: LogStore, start: TailStart, filter: LogFilter = {}) {
  const store = storeOf(logs), groups = tail(store, select(store.contents, filter), start);
  const next = async () => {
    const group = (await groups.next()).value!;
    return [
      ...toTailEvents(group).map((it) => it.type === "line" ? it.line[0] : it.type),
      group.cursor,
    ].join(" ");
  };
  return { next, [Symbol.asyncDispose]: async () => void await groups.return() };
}

Deno.test("tail() starts with the history that its options or its cursor ask for", async () => {
  await using logs = await openStore();
  await logs.write({ source: "a" }, [..."abc"].map((line, i) => ({ line, time: NOW + i })));
  const last = `${NOW + 2}000000-3`;
  const cases: [start: TailStart, first: string, from?: number][] = [
    [{}, "live 3"],
    [{}, `b c 0:3:${last}`, NOW + 1],
    [{ last: 0 }, "live 3", NOW + 1],
    [{ last: 1 }, `c 0:3:${last}`],
    [{ last: 1, cursor: "1" }, `b c 1:3:${last}`],
    [{ cursor: `0:2:${NOW}000000-1` }, `b 0:2:${NOW + 1}000000-2`],
    [{ cursor: "3" }, "live 3"],
    [{ cursor: "4" }, `warning a b c 0:3:${last}`],
  ];
  for (const [start, first, from] of cases) {
    await using groups = follow(logs, start, { from });
    assertEquals(await groups.next(), first, JSON.stringify(start));
  }
  assertThrows(() => follow(logs, { cursor: "x" }), LogsError, "not that of a tail");
});

Deno.test("tail() hands a large write over in slices, and misses nothing of the latest", async () => {
  await using logs = await openStore({ limits: { maxTailBufferBytes: 1000 } });
  await using groups = follow(logs, {}, { source: "a", pattern: "^[a-d]" });
  await groups.next();
  await logs.write({ source: "other" }, ["a"]);
  await logs.write({ source: "a" }, [..."xyabcd"].map((letter) => letter.repeat(70_000)));
  assertEquals([await groups.next(), await groups.next()], ["a b live 5", "c d live 7"]);
});
