// @ts-nocheck: tests need no type annotations
/** The members of a `ReplicatedStore` through rollbacks, wrong clocks and changes of members. */
import { assert, assertEquals, assertInstanceOf, assertRejects } from "@std/assert";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import { eventually, until } from "../../_internal/testing/until.ts";
import { BalancedClient, RpcError, RpcServer, subscribe } from "../../rpc/mod.ts";
import { KvStateMachine, ReplicatedStore } from "../kv.ts";
import { MemoryNetwork, RaftError, redirectRaftErrors, restoreBackup } from "../mod.ts";
import { Roster } from "../replica/roster.ts";
import { temporaryFolder } from "../../_internal/testing/folders.ts";
import { DAY_MS, JSON_VALUES, PATIENT, Stores } from "./_test_stores.ts";

const HOLD_MS = 600_000;
const valuesOf = (tx) => tx.namespace("values", JSON_VALUES);

function apply(tx, { put, remove, hold, pay }) {
  const values = valuesOf(tx);
  if (put !== undefined) return values.put(put, 1);
  if (remove !== undefined) return values.delete(remove);
  if (pay !== undefined) return values.sum("paid", pay);
  if (values.has("lock")) return false;
  values.put("lock", hold, { ttlMs: HOLD_MS });
  return true;
}

const once = (id) => ({ id, ...PATIENT });
const ALONE = { id: 1n, members: new Map([[1n, ""]]) };
const startAlone = (options) =>
  ReplicatedStore.start({
    ...ALONE,
    transport: new MemoryNetwork().transport(1n),
    inMemory: true,
    apply,
    ...options,
  });

ifAllowed.test("an older program refuses a newer state from its folder, a transfer or a backup", async () => {
  await using stores = new Stores({ apply, version: 2 });
  const [first, second] = await stores.startThree();
  await first.propose({ put: "old" }, once("old"));
  await stores.stop(3n);
  await (await stores.start(3n, { version: 1 })).node.readIndex(PATIENT);
  await stores.stop(3n);

  await first.propose({ put: "new" }, { version: 2, ...once("new") });
  for (const { node } of [first, second]) {
    await node.readIndex(PATIENT);
    await node.snapshot();
  }
  const { node } = await stores.start(3n, { version: 1 });
  await assertRejects(() => node.finished, RaftError, "The state needs version 2");

  await (await stores.start(3n)).node.readIndex(PATIENT);
  await stores.stop(3n);
  await assertRejects(() => stores.start(3n, { version: 1 }), RaftError, "state needs version 2");

  using folder = temporaryFolder();
  const backup = await new Response(await first.node.backup()).bytes();
  const stateMachine = new KvStateMachine({ apply });
  const restoring = restoreBackup(backup, { ...ALONE, dataDir: folder.path, stateMachine });
  await assertRejects(() => restoring, RaftError, "The state needs version 2");
});

ifAllowed.test("the wait for a leader does not count towards a lifetime", async () => {
  await using stores = new Stores({ apply });
  const [first, second] = await stores.startThree();
  await first.propose({ put: "a" }, once("a"));
  stores.network.partition([[1n], [2n], [3n]]);
  await until(() => [...stores.running.values()].every(({ node }) => !node.leader));

  const waiting = first.propose({ hold: "a" }, { id: "first", timeoutMs: DAY_MS });
  stores.skippedMs += 2 * HOLD_MS;
  stores.network.heal();
  assertEquals(await waiting, true);
  assertEquals(await second.propose({ hold: "b" }, once("second")), false);

  stores.skippedMs += HOLD_MS;
  assertEquals(await second.propose({ hold: "b" }, once("third")), true);
});

for (const offsetMs of [3_600_000, 8 * DAY_MS, -8 * DAY_MS]) {
  ifAllowed.test(`a clock that is off by ${offsetMs} ms ends no lifetime, also on a leader`, async () => {
    await using stores = new Stores({ apply });
    await stores.startThree();
    const [leader, follower] = await stores.byRole();
    await leader.propose({ hold: "a" }, once("hold"));
    await leader.propose({ pay: 1 }, once("pay"));

    stores.offsetsMs.set(follower.node.id, offsetMs);
    for (const role of ["follower", "leader"]) {
      await follower.read(() => 0, PATIENT);
      assertEquals(await follower.propose({ hold: "b" }, once(role)), false, role);
      assertEquals(await leader.propose({ pay: 1 }, once("pay")), 1, role);
      await eventually(async () => {
        const [{ node }] = await stores.byRole();
        await node.transferLeadership(follower.node.id);
        return true;
      });
    }
  });
}

ifAllowed.test("the time in which the whole cluster is down counts towards a lifetime", async () => {
  await using stores = new Stores({ apply });
  await (await stores.startThree())[0].propose({ hold: "a" }, once("a"));
  for (const id of [1n, 2n, 3n]) await stores.stop(id);
  for (const id of [1n, 2n, 3n]) stores.offsetsMs.set(id, DAY_MS);
  assertEquals(await (await stores.startThree())[0].propose({ hold: "b" }, once("b")), true);
});

ifAllowed.test("the epoch outlasts the lowest member, and `addMember()` can be repeated", async () => {
  await using stores = new Stores({ apply });
  const [, { node }] = await stores.startThree();
  await node.readIndex(PATIENT);
  const { epoch } = node;

  await stores.stop(3n);
  await node.addMember(3n);
  assertEquals(node.status().members.voters, [1n, 2n, 3n]);
  await stores.start(3n);

  await assertRejects(() => node.addMember(4n, undefined, { timeoutMs: 300 }), RaftError);
  const joined = await stores.start(4n, { join: true });
  await node.addMember(4n);
  await eventually(() => node.changeMembership([{ type: "ConfChangeRemoveNode", nodeId: 1n }]));
  assertEquals(node.status().members.voters, [2n, 3n, 4n]);
  await stores.stop(2n);
  assertEquals([joined.node.epoch, (await stores.start(2n)).node.epoch], [epoch, epoch]);
});

Deno.test("a roster of 0.7.0 is known as one, and keeps its epoch", () => {
  const older = Roster.decode(Uint8Array.of(8, 1, 18, 4, 8, 1, 16, 7));
  assertEquals([older.isOlder, older.epoch], [true, 7n]);
  older.fixEpoch(2);
  older.remove(1n, 9);
  const current = Roster.decode(older.encode());
  assertEquals([current.isOlder, current.epoch], [false, 7n]);
});

Deno.test("a repeated refusal has the class and the fields of the first", async () => {
  class Refused extends Error {
    status = 403;
    details = { owners: ["ada"] };
  }
  const errors = [new Refused("No owner"), new TypeError("No"), new RpcError("not_found", "None")];
  const refuse = (_tx, at) => {
    throw errors[at];
  };
  await using store = await startAlone({ apply: refuse, errorClasses: [Refused] });
  for (const [at, first] of errors.entries()) {
    await assertRejects(() => store.propose(at, once(`${at}`)));
    const repeated = await assertRejects(() => store.propose(at, once(`${at}`)));
    assert(repeated !== first);
    assertInstanceOf(repeated, first.constructor);
    for (const key of ["name", "message", ...Object.keys(first)]) {
      assertEquals(repeated[key], first[key], key);
    }
  }
});

Deno.test("`keepRefusal: false` lets a refused command succeed later, once", async () => {
  const gated = (tx, command) => {
    if (command.pay && !valuesOf(tx).has("open")) throw new Error("Closed");
    return apply(tx, command);
  };
  await using store = await startAlone({ apply: gated });
  const pay = () => store.propose({ pay: 1 }, { keepRefusal: false, ...once("pay") });
  await assertRejects(pay, Error, "Closed");
  await store.propose({ put: "open" });
  assertEquals([await pay(), await pay()], [1, 1]);
});

const LATER_MS = Date.UTC(2999, 0);
const NAMESPACE_CASES = [
  { name: "keys()", run: (values) => [...values.keys()], result: ["a", "b"] },
  { name: "values()", run: (values) => values.values({ reverse: true }).toArray(), result: [2, 1] },
  { name: "getMany()", run: (values) => values.getMany(["b", "c"]), result: [2, undefined] },
  { name: "sum()", run: (values) => values.sum("a", 4), result: 5 },
  { name: "min()", run: (values) => values.min("b", 1), result: 1 },
  { name: "max()", run: (values) => values.max("b", 1), result: 2 },
  {
    name: "map()",
    run: (values) => [...values.iterator().map(([key]) => key)],
    result: ["a", "b"],
  },
  { name: "next()", run: (values) => values.iterator().next().value, result: ["a", 1] },
  {
    name: "no prefix",
    run: (values) => [...values.keys({ prefix: undefined })],
    result: ["a", "b"],
  },
  { name: "a Date", run: (values) => values.expires("b"), result: LATER_MS },
  { name: "no expiry", run: (values) => values.expires("a"), result: Infinity },
  {
    name: "sum()'s expiry",
    run: (values) => values.sum("b", 1) && values.expires("b"),
    result: LATER_MS,
  },
];

Deno.test("a namespace of a store reads as one of `kv` does", async () => {
  const run = (tx, at) => {
    valuesOf(tx).put("a", 1);
    valuesOf(tx).put("b", 2, { expires: new Date(LATER_MS) });
    return NAMESPACE_CASES[at].run(valuesOf(tx));
  };
  await using store = await startAlone({ apply: run });
  for (const [at, { name, result }] of NAMESPACE_CASES.entries()) {
    assertEquals(await store.propose(at), result, name);
  }
});

ifAllowed.test("a watch resumes on a member that got a snapshot, until the history has expired", async () => {
  await using stores = new Stores({ apply });
  const [first, second] = await stores.startThree();
  const range = { ...JSON_VALUES, prefix: "a" };
  const events = await eventually(() => first.watch("values", range));
  await first.propose({ put: "a1" }, once("1"));
  const { id: after } = (await events.next()).value;

  await stores.stop(3n);
  await first.propose({ put: "b" }, once("2"));
  await first.propose({ remove: "a1" }, once("3"));
  for (const { node } of [first, second]) await node.readIndex(PATIENT).then(() => node.snapshot());
  const third = await stores.start(3n);
  await third.node.readIndex(PATIENT);
  const resumed = await third.watch("values", { ...range, after });
  assertEquals((await resumed.next()).value.changes, [{ type: "delete", key: "a1" }]);

  const ending = assertRejects(() => resumed.next(), RaftError);
  await stores.stop(3n);
  assertEquals((await ending).code, "closed");

  stores.skippedMs += DAY_MS;
  await first.propose({ put: "a2" }, once("4"));
  assertEquals((await assertRejects(() => events.next())).code, "compacted");
  await assertRejects(
    () => first.watch("values", { ...range, after: "f:1" }),
    RaftError,
    "restore",
  );
});

ifAllowed.test("hashes tell a member whose `apply` differs", async () => {
  await using stores = new Stores({ apply });
  const [first] = await stores.startThree();
  await first.propose({ hold: "a" }, once("1"));
  assertEquals((await stores.hashes()).size, 1);
  await stores.stop(3n);
  await stores.start(3n, { apply: (tx) => apply(tx, { pay: 2 }) });
  await first.propose({ pay: 1 }, once("2"));
  assertEquals((await stores.hashes()).size, 2);
});

ifAllowed.test("a command with an id is sent again if the leader's answer is lost", async () => {
  await using stores = new Stores({ apply });
  let lostCount = 0;
  const RESPONSE = 3;
  for (const id of [1n, 2n, 3n]) {
    const transport = stores.network.transport(id);
    const send = (to, frame) => {
      const isPosition = frame[0] === RESPONSE && frame.length === 26 && frame[1] < 0x80;
      if (!isPosition || lostCount++ > 0) transport.send(to, frame);
    };
    await stores.start(id, { transport: { ...transport, send } });
  }
  const [leader, follower] = await stores.byRole();
  await leader.propose({ put: "a" }, once("a"));
  assertEquals(await follower.propose({ pay: 1 }, once("pay")), 1);
  assert(lostCount > 0);
});

ifAllowed.test("RPC calls and subscriptions move on from a member that has stopped", async () => {
  await using stores = new Stores({ apply });
  await using stack = new AsyncDisposableStack();
  const servers = [];
  let watchedId;
  for (const store of await stores.startThree()) {
    const Values = {
      put: (key) => store.propose({ put: key }, once(key)),
      changes(after) {
        watchedId = store.node.id;
        return store.watch("values", { ...JSON_VALUES, after });
      },
    };
    const options = { services: { Values }, interceptors: [redirectRaftErrors] };
    servers.push(stack.use(await RpcServer.start({ hostname: "127.0.0.1", port: 0, ...options })));
  }
  const urls = servers.map(({ port }) => `tcp://127.0.0.1:${port}`);
  const values = stack.use(await BalancedClient.connect(urls)).service("Values");

  const keys = [];
  await values.put("a");
  for await (const { changes } of subscribe((after) => values.changes(after ?? 0))) {
    if (keys.push(changes[0].key) === 4) break;
    if (keys.length > 1) continue;
    await stores.stop(watchedId);
    for (const key of ["b", "c", "d"]) await values.put(key);
  }
  assertEquals(keys, ["a", "b", "c", "d"]);
});

ifAllowed.test("a quiet subscriber behind a filter resumes after the history has expired", async () => {
  await using stores = new Stores({ apply });
  const store = await stores.start(1n, { members: ALONE.members });
  let readKey;
  const Values = {
    async *mine(after) {
      for await (const event of await store.watch("values", { ...JSON_VALUES, after })) {
        readKey = event.changes[0].key;
        if (readKey === "restart") await restart();
        if (readKey.startsWith("ada")) yield event;
      }
    },
  };
  let restart = () => {
    restart = () => {};
    throw new RpcError("unavailable", "The server is restarting");
  };
  await using server = await RpcServer.start({ port: 0, services: { Values } });
  await using client = await BalancedClient.connect([server.url]);
  const lastId = await store.read((tx) => tx.index, PATIENT);
  const events = subscribe(client.service("Values").mine, { lastId });
  await store.propose({ put: "ada 1" }, PATIENT);
  assertEquals((await events.next()).value.changes[0].key, "ada 1");

  for (let i = 0; i < 12; i++) {
    stores.skippedMs += 600_000;
    await store.propose({ put: `bob ${i}` }, PATIENT);
    await until(() => readKey === `bob ${i}`);
  }
  await store.propose({ put: "restart" }, PATIENT);
  await store.propose({ put: "ada 2" }, PATIENT);
  assertEquals((await events.next()).value.changes[0].key, "ada 2");
  await events.return();
});
