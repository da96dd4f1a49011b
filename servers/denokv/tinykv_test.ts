/** The behaviours that projects 1 and 4 of the TinyKV course test. Each name begins with the course's cases that it covers. */
import { assert, assertEquals, assertRejects } from "@std/assert";
import { ManualClock } from "../../_internal/manual_clock.ts";
import { Coordinator } from "./_coordinator.ts";
import { compare, EMPTY } from "./_keys.ts";
import { versionRow } from "./_rows.ts";
import { MemoryRegions } from "./_test_regions.ts";
import { TinyKv } from "./_tinykv.ts";
import { keyOf } from "./store/row_keys.ts";
import { ShardedError } from "./store/sharded_error.ts";

const bytes = (text: string) => new TextEncoder().encode(text);
const text = (value: Uint8Array | undefined) => value && new TextDecoder().decode(value);
const [PUT, DEL, LOCK] = [0, 1, 3];

/** Two regions, which meet at "m". Changes are written `key=value`, `-key` or `?key`; the first is the primary. */
class Course {
  readonly regions = new MemoryRegions([bytes("m")], new ManualClock());
  readonly coordinator = new Coordinator(this.regions);
  readonly kv = new TinyKv(this.coordinator);

  async prewrite(start: number, ...changes: string[]) {
    const mutations = changes.map((change) => {
      const [, sign, key, value = ""] = /^([-?]?)(\w+)(?:=(.*))?$/.exec(change)!;
      return {
        op: sign === "-" ? DEL : sign === "?" ? LOCK : PUT,
        key: bytes(key!),
        value: bytes(value),
      };
    });
    const primaryLock = mutations[0]?.key ?? EMPTY;
    return (await this.kv.kvPrewrite({
      mutations,
      primaryLock,
      startVersion: BigInt(start),
      lockTtl: 10n,
    })).errors;
  }

  async commit(start: number, commit: number, ...keys: string[]) {
    return (await this.kv.kvCommit({
      keys: keys.map(bytes),
      startVersion: BigInt(start),
      commitVersion: BigInt(commit),
    })).error;
  }

  async write(start: number, commit: number, ...changes: string[]) {
    assertEquals(await this.prewrite(start, ...changes), []);
    assertEquals(
      await this.commit(start, commit, ...changes.map((change) => /\w+/.exec(change)![0])),
      undefined,
    );
  }

  async rollback(start: number, ...keys: string[]) {
    return (await this.kv.kvBatchRollback({ keys: keys.map(bytes), startVersion: BigInt(start) }))
      .error;
  }

  status(key: string, start: number, current: number) {
    return this.kv.kvCheckTxnStatus({
      primaryKey: bytes(key),
      lockTs: BigInt(start),
      currentTs: BigInt(current),
    });
  }

  resolve(start: number, commit: number) {
    return this.kv.kvResolveLock({ startVersion: BigInt(start), commitVersion: BigInt(commit) });
  }

  /** The key's value at each version: `-` if it has none, `locked@start` behind a lock. */
  async get(key: string, ...versions: number[]): Promise<string> {
    const all = await Promise.all(
      versions.map((version) => this.kv.kvGet({ key: bytes(key), version: BigInt(version) })),
    );
    return all.map(({ error, value, notFound }) =>
      error ? `locked@${error.locked!.lockVersion}` : notFound ? "-" : text(value)
    ).join(" ");
  }

  async scan(start: string, limit: number, version: number): Promise<string> {
    const { pairs } = await this.kv.kvScan({
      startKey: bytes(start),
      limit,
      version: BigInt(version),
    });
    return pairs.map(({ key, value, error }) => `${text(key)}=${error ? "locked" : text(value)}`)
      .join(" ");
  }

  async rawPut(cf: string, ...keys: string[]) {
    for (const key of keys) await this.kv.rawPut({ key: bytes(key), value: bytes(cf + key), cf });
  }

  async rawScan(cf: string, start: string, limit: number): Promise<string> {
    const { kvs } = await this.kv.rawScan({ startKey: bytes(start), limit, cf });
    return kvs.map(({ key, value }) => `${text(key)}=${text(value)}`).join(" ");
  }
}

function test(name: string, run: (c: Course) => Promise<void> | void): void {
  Deno.test(`TinyKV ${name}`, () => run(new Course()));
}

test("RawGet1, RawPut1, RawGetAfterRawPut1: each column family has its own value", async (c) => {
  for (const cf of ["default", "lock", ""]) await c.rawPut(cf, "k");
  for (const cf of ["default", "lock", ""]) {
    assertEquals(await c.kv.rawGet({ key: bytes("k"), cf }), { value: bytes(`${cf}k`) });
  }
});

test("RawGetNotFound1, RawDelete1, RawGetAfterRawDelete1: a missing or deleted key is not found", async (c) => {
  const request = { key: bytes("k"), cf: "default" };
  assertEquals(await c.kv.rawGet(request), { notFound: true });
  await c.rawPut("default", "k");
  await c.kv.rawDelete(request);
  assertEquals(await c.kv.rawGet(request), { notFound: true });
});

test("RawScan1, RawScanAfterRawPut1, RawScanAfterRawDelete1: a scan follows writes, up to its limit", async (c) => {
  await c.rawPut("", "a", "n", "b", "z");
  assertEquals(await c.rawScan("", "b", 2), "b=b n=n");
  await c.rawPut("", "c");
  await c.kv.rawDelete({ key: bytes("n"), cf: "" });
  assertEquals(await c.rawScan("", "b", 9), "b=b c=c z=z");
  await c.rawPut("x", "k");
  assertEquals(await c.rawScan("x", "", 9), "k=xk");
});

test("IterWithRawDelete1: an open iterator does not see a deletion", async (c) => {
  await c.rawPut("", "a", "z");
  const pages = (await c.coordinator.snapshot()).pages({ start: EMPTY, end: EMPTY });
  await pages.next();
  await c.kv.rawDelete({ key: bytes("z"), cf: "" });
  assertEquals((await Array.fromAsync(pages)).flat().map(({ key }) => text(key)), ["z"]);
});

test("EncodeKey, DecodeKey: rows sort by key, then from the newest version, and give their key back", () => {
  const keys = [[], [0], [0, 0], [0, 1], [1], [1, 0], [255]].map((key) => new Uint8Array(key));
  const rows = keys.flatMap((key) =>
    [2 ** 52, 2 ** 32, 256, 255, 0].map((ts) => versionRow(key, ts))
  );
  assertEquals(rows.toReversed().sort(compare), rows);
  assertEquals(rows.map(keyOf), keys.flatMap((key) => Array(5).fill(key)));
});

test("AcquireLatches: of prewrites that share a key at the same time, one succeeds", async (c) => {
  const results = await Promise.all([
    c.prewrite(10, "a=1", "b=1"),
    c.prewrite(11, "c=2", "b=2"),
    c.prewrite(12, "d=3"),
  ]);
  assertEquals(results.map(({ length }) => length), [0, 1, 0]);
  assertEquals(await c.get("c", 20), "-");
});

test("PutLock4A, GetLock4A, SinglePrewrite4B, GetLocked4B: a lock stops reads from its start on", async (c) => {
  await c.write(10, 20, "b=old");
  assertEquals(await c.prewrite(30, "a=1", "b=new"), []);
  assertEquals(await c.get("b", 29, 30, 99), "old locked@30 locked@30");
  const { error } = await c.kv.kvGet({ key: bytes("b"), version: 40n });
  assertEquals(error, {
    locked: { primaryLock: bytes("a"), lockVersion: 30n, key: bytes("b"), lockTtl: 10n },
  });
});

test("PutValue4A, PutWrite4A, DeleteLock4A, SingleCommit4B: a commit turns a lock into a version", async (c) => {
  await c.write(10, 20, "a=1");
  assertEquals(await c.get("a", 20), "1");
  assertEquals(await c.prewrite(30, "a=2"), []);
});

test("GetValueSimple4A, GetValueTooEarly4A, GetValue4B, GetValueTs4B: a value is there from its commit on", async (c) => {
  await c.write(10, 20, "a=1");
  assertEquals(await c.get("a", 9, 10, 19, 20, 99), "- - - 1 1");
  assertEquals(text((await c.kv.kvGet({ key: bytes("a"), version: 2n ** 64n - 1n })).value), "1");
});

test("GetValueMissing4A, GetEmpty4B, GetNone4B: other keys do not answer for a missing one", async (c) => {
  assertEquals(await c.get("bb", 99), "-");
  await c.write(10, 20, "b=1", "bbb=2");
  assertEquals(await c.get("bb", 99), "-");
});

test("GetValueOverwritten4A, GetValueNotOverwritten4A, GetVersions4B, CommitOverwrite4B: old versions stay", async (c) => {
  for (const n of [1, 2, 3]) await c.write(n * 10, n * 10 + 5, `a=${n}`);
  assertEquals(await c.get("a", 14, 15, 24, 25, 34, 35), "- 1 1 2 2 3");
});

test("GetValueDeleted4A, GetValueNotDeleted4A, GetDeleted4B: a deletion is a version", async (c) => {
  await c.write(10, 15, "a=1");
  await c.write(20, 25, "-a");
  assertEquals(await c.get("a", 24, 25), "1 -");
  await c.write(30, 35, "a=3");
  assertEquals(await c.get("a", 24, 25, 34, 35), "1 - - 3");
});

test("CurrentWrite4A, CheckTxnStatusCommitted4C: a commit is found by its start, behind later ones", async (c) => {
  for (const n of [1, 2, 3]) await c.write(n * 10, n * 10 + 5, `a=${n}`);
  for (const start of [10, 20, 30]) {
    assertEquals(await c.status("a", start, 1e9), { commitVersion: BigInt(start + 5), action: 0 });
  }
});

test("MostRecentWrite4A, PrewriteWritten4B, PrewriteWrittenNoConflict4B: a prewrite conflicts with the newest commit", async (c) => {
  await c.write(10, 15, "b=1");
  await c.write(20, 40, "b=2");
  const conflict = { startTs: 30n, conflictTs: 40n, key: bytes("b"), primary: bytes("a") };
  assertEquals(await c.prewrite(30, "a=3", "b=3"), [{ conflict }]);
  assertEquals([await c.get("a", 99), await c.prewrite(41, "b=4")], ["-", []]);
});

test("EmptyPrewrite4B, EmptyCommit4B, EmptyRollback4C, EmptyResolve4C: empty requests change nothing", async (c) => {
  assertEquals([
    await c.prewrite(10),
    await c.commit(10, 20),
    await c.rollback(10),
    await c.resolve(0, 0),
  ], [[], undefined, undefined, {}]);
  assertEquals(c.regions.rows.size, 0);
});

test("PrewriteLocked4B, MultiplePrewrites4B: a lock stops other prewrites of its key only", async (c) => {
  await c.prewrite(10, "a=1");
  assertEquals((await c.prewrite(11, "a=2")).map(({ locked }) => locked?.lockVersion), [10n]);
  assertEquals([await c.prewrite(12, "b=2"), await c.prewrite(10, "a=1")], [[], []]);
  await c.commit(10, 20, "a");
  assertEquals([await c.get("a", 20), await c.get("b", 20)], ["1", "locked@12"]);
});

test("PrewriteOverwrite4B, PrewriteMultiple4B, RecommitKey4B: the last mutation of a key counts", async (c) => {
  await c.write(10, 20, "a=1", "z=1", "a=2", "b=1", "-b", "-c", "c=3");
  assertEquals(await c.scan("", 9, 20), "a=2 c=3 z=1");
});

test("CommitMultipleKeys4B: a commit leaves other keys and transactions alone", async (c) => {
  await c.write(1, 2, "b=0");
  await c.prewrite(10, "a=1", "n=1", "z=1");
  await c.prewrite(11, "c=2");
  assertEquals(await c.commit(10, 20, "n", "a"), undefined);
  assertEquals(await c.scan("", 9, 20), "a=1 b=0 c=locked n=1 z=locked");
});

test("CommitConflictRollback4B: a rolled back transaction commits no key", async (c) => {
  await c.prewrite(10, "a=1", "z=1");
  await c.rollback(10, "a");
  assert((await c.commit(10, 20, "z", "a"))?.retryable);
  assertEquals(await c.scan("", 9, 20), "z=locked");
});

test("CommitConflictRace4B: a commit does not take another transaction's lock", async (c) => {
  await c.prewrite(9, "a=1");
  assert((await c.commit(10, 20, "a"))?.retryable);
  assertEquals(await c.get("a", 20), "locked@9");
});

test("CommitConflictRepeat4B, CommitMissingPrewrite4B: a commit without a lock changes nothing", async (c) => {
  await c.write(10, 20, "a=1");
  const before = [...c.regions.rows];
  assertEquals([await c.commit(10, 20, "a"), await c.commit(30, 40, "b"), [...c.regions.rows]], [
    undefined,
    undefined,
    before,
  ]);
});

test("DeleteValue4A, Rollback4C, RollbackDuplicateKeys4C, RollbackDuplicate4C: a rollback removes locks and values", async (c) => {
  await c.prewrite(10, "a=1", "z=1");
  assertEquals([await c.rollback(10, "a", "z", "a", "z"), await c.rollback(10, "a")], [
    undefined,
    undefined,
  ]);
  assertEquals(await c.scan("", 9, 99), "");
});

test("RollbackMissingPrewrite4C, RollbackOtherTxn4C: a rollback stops a late prewrite, and spares other locks", async (c) => {
  await c.prewrite(5, "b=1");
  assertEquals(await c.rollback(10, "a", "b"), undefined);
  assertEquals(await c.commit(5, 6, "b"), undefined);
  assertEquals((await c.prewrite(10, "a=2", "b=2")).filter(({ conflict }) => conflict).length, 2);
  assertEquals(await c.scan("", 9, 99), "b=1");
});

test("RollbackCommitted4C: a committed transaction is not rolled back", async (c) => {
  await c.prewrite(10, "a=1", "z=1");
  await c.commit(10, 20, "a");
  assert((await c.rollback(10, "z", "a"))?.abort);
  assertEquals(await c.scan("", 9, 20), "a=1 z=locked");
});

test("CheckTxnStatusTtlNotExpired4C, CheckTxnStatusTtlExpired4C: a lock ends with its time to live", async (c) => {
  await c.prewrite(10, "a=1");
  assertEquals([await c.status("a", 10, 10_009), await c.get("a", 99)], [{
    lockTtl: 10n,
    action: 0,
  }, "locked@10"]);
  assertEquals([await c.status("a", 10, 10_010), await c.get("a", 99)], [{ action: 1 }, "-"]);
});

test("CheckTxnStatusNoLockNoWrite4C, CheckTxnStatusRolledBack4C: an unknown transaction is rolled back once", async (c) => {
  assertEquals(await c.status("a", 10, 11), { action: 2 });
  await c.prewrite(20, "a=2");
  assertEquals([await c.status("a", 10, 1e9), await c.get("a", 99)], [{
    commitVersion: 0n,
    action: 0,
  }, "locked@20"]);
});

for (
  const [cases, commit, outcome] of [[
    "ResolveCommit4C, ResolveCommitWritten4C",
    20,
    "a=1 b=locked z=1",
  ], ["ResolveRollback4C, ResolveRollbackWritten4C", 0, "b=locked"]] as const
) {
  test(`${cases}: all locks of one transaction end, and then nothing changes`, async (c) => {
    await c.prewrite(10, "a=1", "z=1");
    await c.prewrite(9, "b=2");
    for (const decision of [commit, 20, 0]) {
      await c.resolve(10, decision);
      assertEquals(await c.scan("", 9, 99), outcome);
    }
  });
}

test("ScanEmpty4C, ScanLimitZero4C, ScanAll4C, ScanLimit4C, ScanDeleted4C: a scan reads one version", async (c) => {
  await c.write(10, 15, "a=1", "c=1", "n=1");
  await c.write(20, 25, "b=2", "-c", "n=2");
  await c.write(30, 35, "c=3", "x=3");
  assertEquals([await c.scan("y", 9, 99), await c.scan("", 0, 99), await c.scan("", 9, 14)], [
    "",
    "",
    "",
  ]);
  assertEquals([await c.scan("", 9, 24), await c.scan("", 9, 25)], ["a=1 c=1 n=1", "a=1 b=2 n=2"]);
  assertEquals([await c.scan("b", 2, 25), await c.scan("b", 3, 35)], ["b=2 n=2", "b=2 c=3 n=2"]);
});

Deno.test("a `Lock` mutation can be a primary, and hides no value", async () => {
  const c = new Course();
  await c.write(10, 15, "a=1");
  await c.prewrite(20, "?a", "z=2");
  assertEquals(await c.get("a", 99), "1");
  await c.commit(20, 25, "a");
  assertEquals(text((await c.coordinator.get(bytes("z")))?.value), "2");
  await c.write(30, 35, "a=3");
  assertEquals(await c.get("a", 25, 35), "1 3");
});

Deno.test("TinyKV's calls refuse versions from the future, and a commit before its start", async () => {
  const c = new Course();
  for (
    const call of [
      () => c.prewrite(2 ** 52, "a=1"),
      () => c.get("a", 2 ** 52),
      () => c.commit(10, 2 ** 52, "a"),
      () => c.commit(10, 10, "a"),
    ]
  ) {
    assertEquals((await assertRejects(call, ShardedError)).code, "invalid_argument");
  }
});
