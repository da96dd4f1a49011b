import { assert, assertEquals, assertRejects } from "@std/assert";
import { concat, equals } from "@std/bytes";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import { decodeBolt, encodeBolt, type Pair, sourceOf, streamBolt } from "./_bolt.ts";
import { RaftError } from "../../raft/internal.ts";
import { bytes, temporaryFolder } from "../../raft/testdata/cluster.ts";
import { EtcdMember, restoreBackup } from "./mod.ts";

Deno.test("streamBolt() yields the file of encodeBolt() in small pieces", async () => {
  const pairs = Array.from({ length: 3000 }, (_, i): Pair => [
    Uint8Array.of(i >> 8, i),
    new Uint8Array(i % 100 === 0 ? 50_000 : i).fill(i),
  ]);
  const buckets = new Map([["key", pairs], ["empty", []]]);
  const whole = await encodeBolt(buckets, 0);
  const pieces = await Array.fromAsync(streamBolt(buckets));
  assert(equals(concat(pieces.map(({ bytes }) => bytes)), whole));
  let left = whole.length;
  for (const { bytes, remainingBytes } of pieces) {
    assert(bytes.length < 2 ** 20, `a piece of ${bytes.length} bytes`);
    assertEquals(remainingBytes, left -= bytes.length);
  }
  const decoded = decodeBolt(sourceOf(whole));
  assert(equals(concat([...decoded.get("key")!].flat()), concat(pairs.flat())));
  assertEquals([...decoded.get("empty")!], []);
});

ifAllowed.test("a streamed backup is restored from its file, unless it is damaged", async () => {
  using folder = temporaryFolder();
  const [path, dataDir] = [`${folder.path}/backup.db`, `${folder.path}/restored`];
  const value = new Uint8Array(100_000).fill(7);
  await using source = await EtcdMember.start({ id: 5n });
  await source.call("KV", "put", { key: bytes("a"), value });
  const backup = concat(await Array.fromAsync(source.snapshotStream()));
  assert(equals(backup, await source.snapshot()));

  await Deno.writeFile(path, backup.with(50_000, 8));
  await assertRejects(() => restoreBackup({ path }, { dataDir }), RaftError, "hash does not fit");
  await Deno.writeFile(path, backup.subarray(0, 65_536));
  await assertRejects(() => restoreBackup({ path }, { dataDir }), RaftError, "Not a bbolt");
  await Deno.writeFile(path, backup);
  await restoreBackup({ path }, { dataDir });
  await using member = await EtcdMember.start({ dataDir });
  const { kvs } = await member.call("KV", "range", { key: bytes("a") });
  assert(equals(kvs[0].value, value));
  const { members } = await member.call("Cluster", "memberList", {});
  assertEquals([members.length, members[0].ID], [1, 1n]);
});
