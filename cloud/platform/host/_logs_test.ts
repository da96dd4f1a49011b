import { assertEquals } from "@std/assert";
import { ifAllowed } from "../../../_internal/testing/permissions.ts";
import { until } from "../../../_internal/testing/until.ts";
import { systemClock } from "../../../_internal/time.ts";
import { EPOCH_MS, memoryFolder, replace, VirtualTime } from "../_test_stubs.ts";
import type { LogQuery, Peers } from "../contract.ts";
import { namesIn } from "./files.ts";
import { type LogGroup, Logs } from "./_logs.ts";
import { mergeLogs } from "./merge_logs.ts";

const NEVER = new AbortController().signal;
const QUERY = { app: "app", tail: 100, follow: false };
const OWNER = { id: "id", app: "app", name: "app-1", runs: 1 };

function setUp(stack: DisposableStack, checkFolder = () => {}) {
  const { path } = stack.use(memoryFolder()), warnings: string[] = [];
  const files = { folder: `${path}/output`, prefix: "" };
  Deno.mkdirSync(files.folder);
  const logs = new Logs(`${path}/logs`, () => {}, (text) => warnings.push(text), checkFolder);
  return {
    path,
    logs,
    warnings,
    collect: (runs = 1) => logs.collect({ ...OWNER, runs }, files, path),
    append: (name: string, text: string) =>
      Deno.writeTextFileSync(`${files.folder}/${name}`, text, { append: true }),
    read: async (query: Partial<LogQuery> = {}) =>
      (await Array.fromAsync(logs.read({ ...QUERY, ...query }, undefined, NEVER)))
        .flatMap(({ lines, warnings }) => [...warnings, ...lines.map(({ text }) => text)]),
  };
}

ifAllowed.test("`Logs` stores each line once, whatever a restart finds of its position", async () => {
  using stack = new DisposableStack();
  const { path, logs, collect, append, read, warnings } = setUp(stack);
  assertEquals([await read(), namesIn(path)], [[], ["output"]]);
  let collector = collect();
  append("0", "one\ntw");
  assertEquals(await read(), ["one"]);
  const early = Deno.readTextFileSync(`${path}/position.json`);
  append("0", "o\n");
  await collector.close(false);
  for (const [position, line] of [[early, "three"], ['{"run":1,', "four"]]) {
    Deno.writeTextFileSync(`${path}/position.json`, position!);
    append("0", `${line}\n`);
    await collect().close(false);
  }
  append("1", "five");
  append("lost", "");
  await collect().close(true);
  const full = "groundwork: Some output was dropped: the disk was full";
  assertEquals(await read(), ["one", "two", "three", "four", full, "five"]);
  assertEquals(namesIn(`${path}/output`), ["1"]);
  // The next run has its own position, and its first file is gone.
  collector = collect(2);
  append("1", "\nsix\n");
  await collector.close(true);
  assertEquals(await read({ tail: 3 }), [
    "groundwork: Some output was dropped: it was overwritten before the node read it",
    "groundwork: 5 bytes of output were dropped: the limit is 128 KiB a second",
    "six",
  ]);
  assertEquals([await read({ name: "app-2" }), await read({ id: "id", tail: 1 })], [[], ["six"]]);
  await logs.close();
  assertEquals(warnings, []);
});

ifAllowed.test("`Logs` follows new lines from a cursor", async () => {
  using stack = new DisposableStack();
  const { logs, collect, append } = setUp(stack), collector = collect();
  append("0", "old\n");
  const { cursor } = (await Array.fromAsync(logs.read(QUERY, undefined, NEVER))).at(-1)!;
  const seen: string[] = [];
  append("0", "new\n");
  for await (const { lines } of logs.read({ ...QUERY, follow: true }, cursor, NEVER)) {
    seen.push(...lines.map(({ replica, text }) => `${replica} ${text}`));
    if (seen.length === 2) break;
    if (lines.length === 0) continue;
    append("0", "newer\n");
    await collector.close(true);
  }
  assertEquals(seen, ["app-1 new", "app-1 newer"]);
  await logs.close();
});

ifAllowed.test("`Logs` warns once while it cannot store, and polls until it can", async () => {
  using stack = new DisposableStack();
  const { after } = systemClock;
  replace(
    stack,
    systemClock,
    "after",
    (ms: number, run: () => void) => after(ms <= 1_000 ? ms / 200 : ms, run),
  );
  let tries = 0;
  const { path, logs, collect, append, read, warnings } = setUp(stack, () => {
    if (++tries < 3) throw new Error("it is gone");
  });
  append("0", "kept\n");
  const collector = collect();
  await until(() => namesIn(path).includes("position.json"));
  assertEquals(await read(), ["kept"]);
  await collector.close(true);
  await logs.close();
  assertEquals(warnings, ["Cannot store the output of replicas: it is gone"]);
});

/** Nodes whose responses the test writes, and all that `mergeLogs()` makes of them. */
function merging(names: string[], query: Partial<LogQuery>) {
  const seen: string[] = [], asked: string[] = [], cancel = new AbortController();
  const streams = new Map<string, ReadableStreamDefaultController<Uint8Array>>();
  const peers = {
    name: names[0],
    others: () => names.slice(1),
    fetch(node: string, _: string, { body }: { body: string }) {
      const { query, cursor } = JSON.parse(body);
      asked.push([node, query.tail, query.sinceMs && query.sinceMs - EPOCH_MS, cursor].join());
      if (node === "broken") return Promise.resolve(new Response("no disk", { status: 500 }));
      const start = (controller: ReadableStreamDefaultController) =>
        void streams.set(node, controller);
      return Promise.resolve(new Response(new ReadableStream({ start })));
    },
  } as unknown as Peers;
  const ended = (async () => {
    const lines = mergeLogs(
      peers,
      { ...QUERY, ...query },
      cancel.signal,
      (text) => seen.push(text),
    );
    for await (const { text } of lines) seen.push(text);
    seen.push("end");
  })();
  const send = (node: string, times: number[], more: Partial<LogGroup> = {}) => {
    const lines = times.map((timeMs) => ({ timeMs, replica: "", text: `${node}${timeMs}` }));
    const bytes = new TextEncoder().encode(`${JSON.stringify({ lines, warnings: [], ...more })}\n`);
    for (const part of [bytes.slice(0, 9), bytes.slice(9)]) streams.get(node)!.enqueue(part);
  };
  return { seen, asked, streams, cancel, ended, send };
}

Deno.test("`mergeLogs()` sorts the last lines of all nodes, and names those that fail or are silent", async () => {
  using time = new VirtualTime();
  const { seen, asked, send } = merging(["a", "b", "broken", "silent"], { tail: 3 });
  await time.pass();
  send("a", [1, 4], { cursor: "x" });
  send("b", [2], { warnings: ["slow"] });
  send("b", [3, 5], { cursor: "y" });
  await time.pass(4_999);
  assertEquals(seen.splice(0), ["Cannot read the logs of broken: no disk", "b: slow"]);
  await time.pass(1);
  assertEquals(seen, [
    "Cannot read the logs of silent: it does not respond",
    "b3",
    "a4",
    "b5",
    "end",
  ]);
  assertEquals(asked.length, 4);
});

Deno.test("`mergeLogs()` follows from each node's cursor, and picks up a node that comes later", async () => {
  using time = new VirtualTime();
  const names = ["a", "b"];
  const { seen, asked, send, streams, cancel, ended } = merging(names, { follow: true });
  const step = async (durationMs: number, ...expected: string[]) => {
    await time.pass(durationMs);
    assertEquals(seen.splice(0), expected);
  };
  await step(0);
  send("a", [1], { cursor: "x" });
  send("b", [2]);
  await step(0);
  streams.get("b")!.error(new Error("cut"));
  await step(0, "Cannot read the logs of b: cut", "a1", "b2");
  send("a", [3]);
  await step(0);
  send("a", [4], { cursor: "y" });
  await step(0, "a3", "a4");
  send("a", [5]);
  await step(0);
  streams.get("a")!.error(new Error("cut"));
  names.push("c");
  await step(2_000, "Cannot read the logs of a: cut");
  assertEquals(asked.slice(2).sort(), ["a,100,,y", "b,100,0,", "c,100000,0,"]);
  streams.get("b")!.error(new Error("cut again"));
  send("a", [5], { cursor: "z" });
  send("c", [6], { cursor: "z" });
  await step(0, "a5", "c6");
  cancel.abort();
  await ended;
  await step(5_000, "end");
});

Deno.test("`mergeLogs()` asks for at most 100,000 lines, and ends at once when it is cancelled", async () => {
  using time = new VirtualTime();
  const few = merging(["a"], { tail: 100_001 }), none = merging(["a"], {});
  await time.pass();
  few.send("a", [1], { cursor: "x" });
  none.send("a", [1]);
  await time.pass();
  none.cancel.abort();
  await time.pass();
  assertEquals([few.asked, few.seen, none.seen], [["a,100000,,"], ["a1", "end"], ["end"]]);
});

ifAllowed.test("`Logs` polls ten times as often while there is output, and pauses after a flood", async () => {
  using stack = new DisposableStack();
  const { logs, collect, append, read, path } = setUp(stack), { after } = systemClock;
  const polls: { delayMs: number; run(): void }[] = [];
  // From this time on, a collector's waits are the only ones of 99 and 999 ms.
  let nowMs = 1;
  replace(stack, systemClock, "monotonic", () => nowMs);
  replace(stack, systemClock, "after", (delayMs: number, run: () => void) => {
    if (delayMs !== 99 && delayMs !== 999) return after(delayMs, run);
    polls.push({ delayMs, run });
    return after(Infinity, run);
  });
  const nextDelay = async () => {
    polls.shift()!.run();
    return (await until(() => polls[0])).delayMs;
  };
  const collector = collect();
  assertEquals(await nextDelay(), 999);
  append("0", "one\n");
  assertEquals([await nextDelay(), await nextDelay()], [99, 999]);
  // A file that is gone counts as a flood, as the line that follows it is dropped.
  Deno.removeSync(`${path}/output/0`);
  append("1", "cut\ntwo\n");
  assertEquals(await read({ tail: 1 }), ["two"]);
  append("1", "three\n");
  assertEquals([await read({ tail: 1 }), await nextDelay()], [["two"], 999]);
  nowMs += 1_000;
  assertEquals(await read({ tail: 1 }), ["three"]);
  await collector.close(true);
  await logs.close();
});

Deno.test("`mergeLogs()` keeps a node's new lines out of the history, and waits for a slow reader", async () => {
  using time = new VirtualTime();
  const { seen, send, cancel, ended, asked, streams } = merging(["a", "b", "c"], {
    tail: 1,
    follow: true,
  });
  await time.pass();
  streams.get("c")!.error(new Error("cut"));
  await time.pass();
  send("a", [1], { cursor: "x" });
  send("a", [3], { cursor: "y" });
  send("a", [4], { cursor: "z", warnings: ["read"] });
  await time.pass();
  send("b", [2], { cursor: "x" });
  await time.pass(1_000);
  cancel.abort();
  await ended;
  assertEquals([seen.slice(1), asked.at(-1)], [["b2", "a3", "a: read", "a4", "end"], "c,1,,"]);
});
