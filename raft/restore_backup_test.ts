// @ts-nocheck: tests need no type annotations
import { assertEquals, assertRejects, assertStringIncludes } from "@std/assert";
import { concat } from "@std/bytes";
import { decodeHex } from "@std/encoding";
import { stub } from "@std/testing/mock";
import { temporaryFolder } from "../_internal/testing/folders.ts";
import { ifAllowed } from "../_internal/testing/permissions.ts";
import { eventually, until } from "../_internal/testing/until.ts";
import { RaftError } from "./errors.ts";
import { restoreBackup } from "./restore_backup.ts";
import { decode, encode, Group } from "./testdata/group.ts";

const PATIENT = { timeoutMs: 120_000 };
const ALONE = { id: 1n, members: new Map([[1n, ""]]) };
/** A backup in format 1, of a `Journal` with the line `ada`. */
const FORMAT_1 =
  "475752414654424b08000000f5b9c5eb080110031801200007000000ecb276dd5b22616461225dffffffffecb276dd";

const bytesOf = async (node) => await new Response(await node.backup(PATIENT)).bytes();

/** A durable machine whose storage is an object. Each of its lines is a chunk. */
function durableOn(storage) {
  return {
    open: () => Promise.resolve(storage.index),
    apply: (entries) =>
      entries.map(({ index, data }) => {
        if (index > storage.index) storage.lines.push(decode(data));
        storage.index = Math.max(storage.index, index);
        return storage.lines.length;
      }),
    snapshot: () => Promise.resolve(encode("note")),
    exportState: () =>
      Object.assign([storage.index, ...storage.lines].map((text) => encode(`${text}`)), {
        [Symbol.dispose]: () => storage.releases++,
      }),
    async importState(chunks) {
      const texts = [];
      for await (const chunk of chunks) texts.push(decode(chunk));
      Object.assign(storage, { index: Number(texts[0]), lines: texts.slice(1) });
      return encode("note");
    },
    close: () => Promise.resolve(),
  };
}

ifAllowed.test("`restoreBackup()` founds a cluster with other members, which ignores the old", async () => {
  using folder = temporaryFolder();
  const path = `${folder.path}/backup`;
  const lines = ["ada", "x".repeat(2_500_000)];
  await using old = await Group.start(2);
  const source = await old.leader();
  for (const line of lines) await source.propose(encode(line), PATIENT);
  await Deno.writeFile(path, await bytesOf(old.nodes.get(3n - source.id)));
  await source.propose(encode("after the backup"), PATIENT);

  await using group = new Group(3);
  const { members } = group;
  for (const id of [2n, 3n]) {
    const dataDir = `${folder.path}/${id}`;
    await restoreBackup({ path }, { dataDir, id, members });
    await group.start(id, { dataDir });
  }
  await (await group.leader()).propose(encode("bob"), PATIENT);
  await group.nodes.get(3n).readIndex(PATIENT);
  assertEquals(group.journals.get(3n).lines, [...lines, "bob"]);

  // A member that was founded afresh has the same ids, but another history.
  const stranger = await group.start(1n, { log() {} });
  await until(() => stranger.status().state === "stopped");
  assertEquals(stranger.status().error.code, "wrong_cluster");
});

ifAllowed.test("`restoreBackup()` gives a durable machine the chunks that were exported", async () => {
  using folder = temporaryFolder();
  const [before, after] = [0, 1].map(() => ({ index: 0, lines: [], releases: 0 }));
  await using group = new Group(1);
  const node = await group.start(1n, { stateMachine: durableOn(before) });
  for (const line of ["ada", "bob"]) await node.propose(encode(line), PATIENT);
  await (await node.backup()).cancel();
  const backup = await bytesOf(node);
  assertEquals(before.releases, 2);
  await node.close();

  const options = { ...ALONE, dataDir: folder.path };
  await assertRejects(() => restoreBackup(backup, options), RaftError, "needs a Durable");
  await restoreBackup(backup, { ...options, stateMachine: durableOn(after) });
  const again = await group.start(1n, { dataDir: folder.path, stateMachine: durableOn(after) });
  await eventually(() => again.propose(encode("eve")));
  assertEquals(after.lines, ["ada", "bob", "eve"]);
});

ifAllowed.test("`restoreBackup()` reads format 1, and refuses any damage and a folder in use", async () => {
  using folder = temporaryFolder();
  const backup = decodeHex(FORMAT_1);
  const options = { ...ALONE, dataDir: folder.path };
  for (let at = 0; at < backup.length; at++) {
    for (const damaged of [backup.slice(0, at), backup.with(at, backup[at] ^ 1)]) {
      const error = await assertRejects(() => restoreBackup(damaged, options), RaftError);
      assertEquals(error.code, "corrupted", `at byte ${at}`);
    }
  }
  assertEquals([...Deno.readDirSync(`${folder.path}/restoring`)], []);

  await restoreBackup(backup, options);
  await assertRejects(() => restoreBackup(backup, options), RaftError, "has the data of a member");
  await using group = new Group(1);
  await group.start(1n, { dataDir: folder.path });
  assertEquals(group.journals.get(1n).lines, ["ada"]);
});

ifAllowed.test("A member refuses the folder of a restore whose backup was cut off or missing", async () => {
  using folder = temporaryFolder();
  const sources = [decodeHex(FORMAT_1).slice(0, -1), { path: `${folder.path}/missing` }];
  for (const [at, source] of sources.entries()) {
    const dataDir = `${folder.path}/${at}`;
    await assertRejects(() => restoreBackup(source, { ...ALONE, dataDir }));
    await using group = new Group(1);
    await assertRejects(() => group.start(1n, { dataDir }), RaftError, "did not finish");
  }
});

ifAllowed.test("`restoreBackup()` refuses bytes after the backup", async () => {
  using folder = temporaryFolder();
  const backup = decodeHex(FORMAT_1);
  const path = `${folder.path}/backup`;
  const options = { ...ALONE, dataDir: `${folder.path}/1` };
  for (const rest of [backup, Uint8Array.of(0)]) {
    Deno.writeFileSync(path, concat([backup, rest]));
    for (const source of [{ path }, concat([backup, rest])]) {
      const run = () => restoreBackup(source, options);
      assertEquals((await assertRejects(run, RaftError, "after its end")).code, "corrupted");
    }
  }
});

/** Restores a backup for a member with a list of members, and starts it with the group's list. */
async function startRestored(group, folder, id, ids) {
  const dataDir = `${folder}/${id}`;
  const members = new Map(ids.map((id) => [id, ""]));
  await restoreBackup(decodeHex(FORMAT_1), { dataDir, id, members });
  return await group.start(id, { dataDir });
}

ifAllowed.test("Empty members stop beside a restored one, and say what to do", async () => {
  using _printed = stub(console, "error", () => {});
  using folder = temporaryFolder();
  await using group = new Group(3);
  const restored = await startRestored(group, folder.path, 1n, [1n, 2n, 3n]);
  const empty = [await group.start(2n), await group.start(3n)];

  await until(() => empty.every((node) => node.status().state === "stopped"));
  for (const { error } of empty.map((node) => node.status())) {
    assertEquals(error.code, "wrong_cluster");
    assertStringIncludes(error.message, "restore the same backup");
  }
  assertEquals(restored.status().state, "running");
});

ifAllowed.test("A restored member that comes too late blames the empty ones, which say so too", async () => {
  using printed = stub(console, "error", () => {});
  using folder = temporaryFolder();
  await using group = new Group(3);
  for (const id of [2n, 3n]) await group.start(id);
  await group.leader();
  const restored = await startRestored(group, folder.path, 1n, [1n, 2n, 3n]);

  await until(() => restored.status().state === "stopped");
  assertStringIncludes(restored.status().error.message, "only member 1 was restored");
  assertStringIncludes(restored.status().error.message, "restore the same backup");
  const pattern = /^Raft member [23]: ignoring member 1, .*only the other side was restored/;
  await until(() => printed.calls.some(({ args }) => pattern.test(args[0])));
});

ifAllowed.test("Members that were restored with different lists say so on standard error", async () => {
  for (const lists of [[[1n], [1n, 2n]], [[1n], [2n]]]) {
    using printed = stub(console, "error", () => {});
    using folder = temporaryFolder();
    await using group = new Group(2);
    await startRestored(group, folder.path, 1n, lists[0]);
    await startRestored(group, folder.path, 2n, lists[1]);

    for (const id of [1, 2]) {
      const pattern = new RegExp(`^Raft member ${id}: .*different lists.*restore the same backup`);
      await until(() => printed.calls.some(({ args }) => pattern.test(args[0])));
    }
  }
});
