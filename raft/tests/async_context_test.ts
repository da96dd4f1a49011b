// @ts-nocheck: tests need no type annotations
import { assertEquals } from "@std/assert";
import { AsyncLocalStorage } from "node:async_hooks";
import { encode, Group } from "../testdata/group.ts";

const PATIENT = { timeoutMs: 120_000 };

Deno.test("a member's callbacks run in the context of `start()`, whoever writes", async () => {
  const storage = new AsyncLocalStorage();
  const seen = new Set();
  await using group = new Group(2);
  for (const id of [1n, 2n]) {
    const note = (name) => {
      seen.add(`${name} in ${storage.getStore() === id ? "its own" : storage.getStore()}`);
      return encode("1");
    };
    const stateMachine = {
      apply: (entries) => entries.map(() => note("apply")),
      snapshot: () => note("snapshot"),
      restore() {},
    };
    const callbacks = { onRequest: () => note("onRequest"), onStatus: () => note("onStatus") };
    const options = { stateMachine, snapshotEntries: 2, electionMs: 30_000, ...callbacks };
    await storage.run(id, () => group.start(id, options));
  }

  await storage.run("the writer's", async () => {
    group.nodes.get(1n).campaign();
    for (const node of group.nodes.values()) {
      await node.propose(encode("a"), PATIENT);
      await node.ask(encode("b"), PATIENT);
    }
  });
  const names = ["apply", "onRequest", "onStatus", "snapshot"];
  assertEquals([...seen].sort(), names.map((name) => `${name} in its own`));
});
