import { assert, assertEquals, assertRejects } from "@std/assert";
import { Buffer } from "node:buffer";
import { createHash, randomBytes } from "node:crypto";
import * as fs from "node:fs";
import { tarEnd, tarHeader, tarPadding } from "../../../_internal/tar.ts";
import { exposedPaths, temporaryFolder } from "../../../_internal/testing/folders.ts";
import { ifAllowed } from "../../../_internal/testing/permissions.ts";
import { IS_SOAK } from "../../../_internal/testing/settings.ts";
import { loadBackup, readBackup, saveFile } from "./backup.ts";
import { callNode, connectNode } from "./dial.ts";
import { TestMembers } from "./_test_members.ts";
import type { ClusterMember } from "./member.ts";

const digestOf = (bytes: Uint8Array) =>
  `sha256:${createHash("sha256").update(bytes).digest("hex")}`;
const pathOf = (folder: string, bytes: Uint8Array) =>
  `${folder}/artifacts/${digestOf(bytes).replace(":", "-")}.tar`;

async function save({ address, tls, token }: ClusterMember, path: string): Promise<string> {
  await using client = (await connectNode(address, { authorities: [tls.ca] })).client;
  await saveFile(path, (await callNode(client, token, "backup")).body!);
  return path;
}

async function restore(members: TestMembers, path: string): Promise<ClusterMember> {
  const folder = members.newFolder();
  const { keys } = (await readBackup(path)).header;
  return await members.open({
    folder,
    restore: { keys, load: (etcd, prefix) => loadBackup(path, folder, etcd, prefix) },
  });
}

ifAllowed.test("a backup has the state, the keys and the artifacts of all nodes, and names what it lacks", async () => {
  await using members = new TestMembers();
  const one = await members.open();
  const two = await members.join(one);
  const [near, far, lost] = [randomBytes(1_000), randomBytes(100_000), randomBytes(10)];
  fs.mkdirSync(`${one.folder}/artifacts`);
  fs.writeFileSync(pathOf(one.folder, near), near);
  fs.writeFileSync(pathOf(one.folder, far), "a damaged copy");
  two.handle("/artifacts/", ({ url }) => {
    return url.endsWith(digestOf(far))
      ? new Response(new Uint8Array(far))
      : new Response(null, { status: 404 });
  });
  const kept = new Map([
    ["cluster", "{}"],
    ...Array.from({ length: 110 }, (_, number) => [`events/${number}`, `"é ${number}"`] as const),
    ...[near, far, lost].map((bytes, number) =>
      [
        `releases/a/${number}`,
        JSON.stringify({ settings: {}, artifact: { digest: digestOf(bytes) } }),
      ] as const
    ),
  ]);
  const dropped = ["nodes/a", "replicas/a", "status/a", "reports/a", "beats/a", "leader/a"];
  await one.etcd.transaction({
    then: [...kept, ...dropped.map((key) => [key, "{}"] as const)].map(([key, value]) => {
      return { type: "put", key: one.prefix + key, value };
    }),
  });

  await using _lock = await one.etcd.lock(`${one.prefix}acme/lock`);

  const path = await save(one, members.newFolder());
  const { artifacts, missing, isStale } = (await readBackup(path)).summary;
  assertEquals([artifacts, missing, isStale], [2, [digestOf(lost)], false]);
  const restored = await restore(members, path);
  const { etcd, prefix, folder } = restored;
  const found = (await etcd.list({ prefix })).map((
    it,
  ) => [it.name.slice(prefix.length), it.text()]);
  assertEquals(found.filter(([key]) => !key!.startsWith("members/")).sort(), [...kept].sort());
  assertEquals([restored.token, restored.secretKey], [one.token, one.secretKey]);
  for (const bytes of [near, far]) assert(fs.readFileSync(pathOf(folder, bytes)).equals(bytes));
  assertEquals(exposedPaths(folder), []);

  // The old nodes have certificates of the same authority, and one of them the same name.
  for (const old of [one, two]) {
    const response = await old.fetch("node-1", restored.address, "/artifacts/");
    await response.body!.cancel();
    assertEquals(response.status, 403);
  }

  const whole = fs.readFileSync(path);
  const changedAt = (at: number) => whole.with(at, whole[at]! ^ 1);
  for (
    const [bytes, reason] of [
      [whole.subarray(0, -2_048), "damaged or cut off"],
      [changedAt(whole.indexOf(far.subarray(0, 16))), "damaged or cut off"],
      [changedAt(whole.indexOf("events/17")), "damaged or cut off"],
      [changedAt(whole.indexOf('"version":2') + 10), "newer version"],
      [near, "not a backup"],
      [new Uint8Array(), "not a backup"],
    ] as const
  ) {
    fs.writeFileSync(path, bytes);
    await assertRejects(() => restore(members, path), Error, reason);
  }
});

Deno.test({
  name: "a cluster that has lost its quorum for good is restored from its last node (soak)",
  ignore: !IS_SOAK,
}, async () => {
  await using members = new TestMembers();
  const one = await members.open();
  const [two, three] = [await members.join(one), await members.join(one)];
  await three.etcd.put(`${one.prefix}apps/shop`, "{}");
  await Promise.all([one.close(), two.close()]);
  const path = await save(three, members.newFolder());
  assertEquals((await readBackup(path)).summary.isStale, true);
  const { etcd, prefix } = await restore(members, path);
  assertEquals((await etcd.get(`${prefix}apps/shop`))?.text(), "{}");
});

ifAllowed.test("a backup of version 1, which has no volumes, is read", async () => {
  using folder = temporaryFolder();
  const header = JSON.stringify({ format: "groundwork platform backup", version: 1, keys: {} });
  const page = JSON.stringify([["apps/a", "e30="]]);
  const sha256 = createHash("sha256").update(header + page).digest("hex");
  const end = JSON.stringify({ keys: 1, artifacts: 0, missing: [], isStale: false, sha256 });
  const files = Object.entries({ "backup.json": header, "state/0.json": page, "end.json": end });
  const pieces = files.flatMap(([path, text]) => [
    tarHeader({ path, kind: "file", sizeBytes: text.length, mode: 0o600, mtimeMs: 0 }),
    Buffer.from(text),
    tarPadding(text.length),
  ]);
  Deno.writeFileSync(`${folder.path}/backup`, Buffer.concat([...pieces, tarEnd()]));

  const pages: unknown[] = [];
  const sink = { page: (page: unknown) => Promise.resolve(void pages.push(page)) };
  const { summary } = await readBackup(`${folder.path}/backup`, sink);
  assertEquals([summary.volumes, pages], [undefined, [[["apps/a", "e30="]]]]);
});
