// @ts-nocheck: tests need no type annotations
// Slow: it restarts whole stores many times.
import { assertEquals } from "@std/assert";
import * as fs from "node:fs";
import { untilQuiet } from "../../_internal/testing/life/growth.ts";
import { lifeContract } from "../../_internal/testing/life_contract.ts";
import { decode, encode } from "../../raft/testdata/group.ts";
import {
  LOG_WORK,
  observeRaftDisk,
  openGroup,
  placeOf,
  REPLICAS,
} from "../../raft/tests/_test_life.ts";
import { EtcdMember, restoreBackup } from "./mod.ts";

const TTL_MS = 36_000_000;
/** Leases also age in real time, so the model trusts only a part of their TTL. */
const SAFE_MS = TTL_MS * 0.9;
const EVERYTHING = { key: Uint8Array.of(0), rangeEnd: Uint8Array.of(0) };
/** The refusals of a retry whose first attempt has succeeded. */
const DONE_BEFORE = /already exists|not found|has been compacted/;

function call(members, name, request = {}) {
  const ignoreRepeat = (error) => DONE_BEFORE.test(error.message) || Promise.reject(error);
  return members.retry((member) => member.call(...name.split("."), request).catch(ignoreRepeat));
}

const drawKey = ({ random }) => `k${10 + random.below(30)}`;

function drawLease({ model, random, clock }) {
  const safe = [...model.leases].filter(([, safeUntilMs]) => clock.now() < safeUntilMs);
  return random.pick(safe)?.[0];
}

/** Puts a key in the model, with or without a lease, and returns the request. */
function put(life, key = drawKey(life)) {
  const value = life.text(life.random.pick([5, 600]));
  const lease = life.random.chance(0.4) ? drawLease(life) ?? 0n : 0n;
  life.model.keys.set(key, { value, lease });
  return { key: encode(key), value: encode(value), lease };
}

function remove(life, key = drawKey(life)) {
  life.model.keys.delete(key);
  return { key: encode(key) };
}

/** Fills the database's memtable, so that its tables are written and compacted. */
function putLarge(members, life) {
  const value = life.text(100).repeat(1_500);
  life.model.keys.set("large", { value, lease: 0n });
  return call(members, "KV.put", { key: encode("large"), value: encode(value) });
}

async function compact(members) {
  const { header } = await call(members, "KV.range", { ...EVERYTHING, countOnly: true });
  await call(members, "KV.compact", { revision: header.revision });
}

function expireLeases(members, life) {
  return members.retry(async (member) => {
    await life.clock.advance(2 * TTL_MS);
    assertEquals((await member.call("Lease", "leaseLeases", {})).leases, []);
  });
}

/** Makes an operation that adds a user or a role, or deletes it if it exists. */
function toggle(kind, deletionOf) {
  return (members, { model, random }) => {
    const name = `${kind}${random.below(3)}`;
    if (model.names.delete(name)) return call(members, `Auth.${kind}Delete`, deletionOf(name));

    model.names.add(name);
    const options = kind === "user" && { options: { noPassword: true } };
    return call(members, `Auth.${kind}Add`, { name, ...options });
  };
}

/** The methods of etcd's API that write. */
const OPERATIONS = {
  put: (members, life) => call(members, "KV.put", put(life)),
  deleteRange(members, life) {
    const from = drawKey(life);
    const to = `k${Number(from.slice(1)) + 1 + life.random.below(4)}`;
    for (const key of life.model.keys.keys()) if (from <= key && key < to) remove(life, key);
    return call(members, "KV.deleteRange", { key: encode(from), rangeEnd: encode(to) });
  },
  txn(members, life) {
    const keys = new Set(Array.from({ length: 5 }, () => drawKey(life)));
    const success = [...keys].map((key) =>
      life.random.chance(0.6)
        ? { requestPut: put(life, key) }
        : { requestDeleteRange: remove(life, key) }
    );
    return call(members, "KV.txn", { success });
  },
  compact,
  defragment: (members) => call(members, "Maintenance.defragment"),
  leaseGrant(members, { model, random, clock }) {
    const ID = BigInt(1 + random.below(2 ** 30));
    model.leases.set(ID, clock.now() + SAFE_MS);
    return call(members, "Lease.leaseGrant", { ID, TTL: BigInt(TTL_MS / 1_000) });
  },
  leaseKeepAlive(members, life) {
    const ID = drawLease(life);
    if (ID === undefined) return;

    life.model.leases.set(ID, life.clock.now() + SAFE_MS);
    const renew = async (member) => {
      const init = { method: "POST", body: `{"ID":"${ID}"}` };
      const response = await member.fetch(new Request("http://etcd/v3/lease/keepalive", init), {});
      assertEquals((await response.json()).result?.TTL, `${TTL_MS / 1_000}`);
    };
    return life.repeatable(members, (members) => members.retry(renew));
  },
  leaseRevoke(members, life) {
    const ID = drawLease(life) ?? -1n;
    life.model.leases.delete(ID);
    return call(members, "Lease.leaseRevoke", { ID });
  },
  expiry(members, life) {
    life.count("expired lease", life.model.leases.size);
    life.model.leases.clear();
    return life.repeatable(members, (members) => expireLeases(members, life));
  },
  user: toggle("user", (name) => ({ name })),
  role: toggle("role", (role) => ({ role })),
};

async function list(member) {
  const { leases } = await member.call("Lease", "leaseLeases", {});
  const { kvs } = await member.call("KV", "range", EVERYTHING);
  const { users } = await member.call("Auth", "userList", {});
  const { roles } = await member.call("Auth", "roleList", {});
  assertEquals((await member.call("Lease", "leaseLeases", {})).leases, leases, "A lease expired");

  return new Map([
    ...kvs.map(({ key, value, lease }) => [decode(key), `${lease} ${decode(value)}`]),
    ...leases.map(({ ID }) => [`lease ${ID}`, "exists"]),
    ...[...users, ...roles].map((name) => [name, "exists"]),
  ]);
}

/** A restart or a new leader prolongs a lease, so one that is overdue may still be there. */
function expected({ keys, leases, names }, { clock }, found) {
  const listing = new Map([...names].map((name) => [name, "exists"]));
  for (const [ID, safeUntilMs] of leases) {
    if (clock.now() < safeUntilMs || found.has(`lease ${ID}`)) listing.set(`lease ${ID}`, "exists");
  }
  for (const [key, { value, lease }] of keys) {
    if (lease === 0n || listing.has(`lease ${lease}`)) listing.set(key, `${lease} ${value}`);
  }
  return listing;
}

const WORK = { ...LOG_WORK, "expired lease": "counted" };

function subjectOf(count) {
  return {
    jumpMs: TTL_MS / 10,
    begin: () => ({ keys: new Map(), leases: new Map(), names: new Set() }),
    async open(life) {
      const settings = { autoCompaction: { revisions: 20 }, limits: { quotaBytes: 2 ** 21 } };
      return await openGroup(life, count, (place) => EtcdMember.start({ ...place, ...settings }));
    },
    observe: observeRaftDisk,
    operations: OPERATIONS,
    weights: { put: 6, txn: 6, deleteRange: 3, compact: 5, leaseGrant: 3, leaseKeepAlive: 2 },
    list: (members) => members.retry(list),
    expected,
    work: WORK,
    backup: (members, path) =>
      members.retry(async (member) => {
        await member.node.readIndex();
        fs.writeFileSync(path, await member.snapshot());
      }),
    async restore(path, life) {
      for (let index = 0; index < count; index++) {
        await restoreBackup({ path }, placeOf(life, count, index));
      }
    },
    steady: {},
  };
}

lifeContract({
  ...subjectOf(1),
  name: "A single etcd member",
  fixtures: { folder: new URL("./testdata/lives/member/", import.meta.url), format: 2 },
  restarts: 20,
  rounds: 18,
  operations: { ...OPERATIONS, putLarge },
  work: { ...WORK, "compacted table": /^remove .*\.ldb$/ },
  steady: {
    async "overwrites and compactions"(members, life) {
      const value = encode(life.text(30_000));
      for (const key of "abcdefgh") await call(members, "KV.put", { key: encode(key), value });
      await compact(members);
      await untilQuiet(life.folder);
    },
  },
});

lifeContract({
  ...subjectOf(3),
  name: "An etcd cluster",
  fixtures: { folder: new URL("./testdata/lives/cluster/", import.meta.url), format: 2 },
  restarts: 7,
  replicas: { ...REPLICAS, absenceMs: 2 * TTL_MS },
  work: { ...WORK, "received snapshot": /^remove \d\/member\/state\/\d+$/ },
});
