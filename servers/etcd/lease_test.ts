import { assert, assertEquals } from "@std/assert";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import { IS_SOAK } from "../../_internal/testing/settings.ts";
import { eventually } from "../../_internal/testing/until.ts";
import { systemClock } from "../../_internal/time.ts";
import {
  bytes,
  connect,
  enableAuth,
  temporaryFolder,
  withServer,
} from "../../raft/testdata/cluster.ts";
import { pause } from "../../raft/testdata/processes.ts";
import { EtcdMember } from "./member.ts";

/** Four batches, since a write may share its sync with the next one and so miss the gap before it. */
const LEASES = IS_SOAK ? 100_000 : 3100;
const HOUR_MS = 3_600_000;

ifAllowed.test(`${LEASES} leases that expire at once end in batches, with other writes between them`, async () => {
  using folder = temporaryFolder();
  const now = systemClock.monotonic;
  // The leases are granted two hours ago.
  let time: number | undefined = now() - 2 * HOUR_MS;
  const clock = { ...systemClock, monotonic: () => time ?? now() };
  await using member = await EtcdMember.start({ dataDir: folder.path, clock });
  const grant = async (ID: bigint, TTL: bigint) => {
    await member.call("Lease", "leaseGrant", { ID, TTL });
    await member.call("KV", "put", { key: bytes(`key ${ID}`), lease: ID });
  };
  await Promise.all(Array.from({ length: LEASES }, (_, i) => grant(BigInt(i + 2), 3600n)));
  await grant(1n, 86_400n);
  time = undefined;
  const counts = new Set<number>();
  while (member.stats().leases > 1) {
    await member.call("KV", "put", { key: bytes("other") });
    counts.add(member.stats().leases);
  }
  assert([...counts].some((count) => count > 1 && count < LEASES), "no write got in between");
  assert(counts.size <= Math.ceil(LEASES / 1000) + 1, `${counts.size} batches`);
  await member.close();
  await using again = await EtcdMember.start({ dataDir: folder.path });
  const { kvs } = await again.call("KV", "range", { key: bytes("k"), rangeEnd: bytes("l") });
  assertEquals([kvs.length, kvs[0].key, again.stats().leases], [1, bytes("key 1"), 1]);
});

ifAllowed.test("a wall clock that jumps neither ends nor extends leases, locks, tokens or history", async () => {
  let jumpMs = 0;
  const clock = { ...systemClock, now: () => systemClock.now() + jumpMs };
  const options = { autoCompaction: { ageMs: HOUR_MS }, auth: { bcryptCost: 4 }, clock };
  await withServer(options, async (_, server) => {
    await enableAuth(server);
    await using client = await connect(server, { user: { name: "root", password: "r" } });
    await using lock = await client.lock("door", { ttlMs: HOUR_MS });
    const revision = await client.put("a", "old");
    await client.put("a", "new");
    const { term, applied } = server.status();
    // The leader's periodic work runs on both sides of the jump.
    await pause(250);
    jumpMs = 1000 * HOUR_MS;
    await pause(250);
    assertEquals((await client.get("a", { revision }))?.text(), "old");
    // A revocation, a compaction or another login would be an entry.
    assertEquals([server.status().term, server.status().applied, lock.lost.aborted], [
      term,
      applied,
      false,
    ]);
    await client.call("Lease", "leaseGrant", { TTL: 1n });
    jumpMs = -1000 * HOUR_MS;
    await eventually(() => server.stats().leases === 1);
    await lock.put("a", "still held");
  });
});
