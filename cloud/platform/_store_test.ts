import { assertEquals, assertRejects } from "@std/assert";
import { Store } from "./_store.ts";
import { VirtualTime } from "./_test_stubs.ts";
import type { Member } from "./contract.ts";
import { drop, put } from "./control/state.ts";
import { PlatformError } from "./platform_error.ts";

/** A store that has read revision 5, on an etcd that has the outcomes for transactions that a test has queued. */
async function open(format = 1) {
  const cluster = { name: "/cluster", json: () => ({ format }), modRevision: 4n };
  const outcomes: (boolean | Error)[] = [], written: string[] = [];
  const etcd = {
    list: () => [cluster, { name: "/members/a", modRevision: 1n }],
    put: () => Promise.resolve(5n),
    transaction({ if: guards, then }: Record<string, Record<string, string>[]>) {
      if (!guards) return { results: [[cluster]], revision: 5n };
      const parts = [
        ...guards.map(({ key, to }) => `${key}@${to}`),
        ...then!.map(({ type, key }) => `${type} ${key}`),
      ];
      written.push(parts.join());
      const succeeded = outcomes.shift() ?? new Error("no leader");
      if (succeeded instanceof Error) throw succeeded;
      return { succeeded, revision: 5n };
    },
  };
  const member = { etcd, prefix: "/", name: "a", vanished() {} } as unknown as Member;
  const store = new Store(member, new AbortController().signal);
  await store.load("member");
  assertEquals([store.isFresh, store.state.revision], [false, 4]);
  await store.load("quorum");
  return { store, etcd, outcomes, written };
}

Deno.test("`Store.update()` orders requests by the key `cluster`, and decides again after a conflict", async () => {
  using time = new VirtualTime();
  const { store, outcomes, written } = await open();
  outcomes.push(false, new Error("timeout"), true, true);
  await Promise.all([store.update(() => [{ changes: [drop("apps", "a")] }]), time.pass(100)]);
  assertEquals(
    written.splice(0),
    Array(3).fill("/apps/a@0,/cluster@4,delete /apps/a,put /cluster"),
  );
  await store.update(() => [{ changes: [put("cluster", "", { format: 1, nodeTimeoutMs: 1 })] }]);
  await store.update(() => []);
  assertEquals(written, ["/cluster@4,put /cluster"]);
});

Deno.test("`Store.update()` gives up after 15 seconds, and says whether anything may have changed", async () => {
  using time = new VirtualTime();
  const { store, etcd } = await open();
  const fails = (message: string) =>
    Promise.all([
      assertRejects(() => store.update(() => [{ changes: [] }]), PlatformError, message),
      time.pass(15_000),
    ]);
  await fails("(no leader): are most nodes running? The change may still take effect");
  await assertRejects(() => store.update(() => null!), TypeError);
  etcd.put = () => Promise.reject(new Error("down"));
  await fails("(down): are most nodes running? Nothing was changed");
  await Promise.all([assertRejects(() => store.reach(6), DOMException), time.pass(3_000)]);
  await assertRejects(() => open(2), PlatformError, "has format 2: upgrade this node");
});

Deno.test("`Store.follow()` applies what has arrived together, from the next revision on", async () => {
  using time = new VirtualTime();
  const { store, etcd } = await open(), asked: bigint[] = [];
  const event = (type: string, name: string) => ({
    type,
    kv: { name, json: () => 1, modRevision: 6n },
  });
  Object.assign(etcd, {
    watch(_: unknown, { revision }: { revision: bigint }) {
      asked.push(revision);
      return asked.length === 1
        ? [event("put", "/apps/a")]
        : [event("put", "/apps/b"), event("delete", "/cluster")];
    },
  });
  for (const expected of [["a", ""], ["b"]]) {
    await store.follow();
    await time.pass();
    assertEquals([...store.state.apps.keys(), ...store.state.cluster.keys()], expected);
  }
  const woken = store.changed(undefined, 50).then(() => time.nowMs);
  assertEquals([asked, await Promise.race([woken, time.pass(60)])], [[6n, 6n], 50]);
});
