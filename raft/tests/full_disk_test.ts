// @ts-nocheck: tests need no type annotations
/** The tasks of an operator on a full disk. */
import { assertEquals, assertRejects } from "@std/assert";
import { stub } from "@std/testing/mock";
import * as fs from "node:fs";
import { temporaryFolder } from "../../_internal/testing/folders.ts";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import { RaftError, RealDisk, recoverCluster, repairLog, restoreBackup } from "../mod.ts";
import { encode, Journal } from "../testdata/group.ts";
import { PATIENT, starter } from "./_test_machines.ts";

const ALONE = { id: 1n, members: new Map([[1n, ""]]) };

function fillDisk() {
  return stub(RealDisk.prototype, "create", () => {
    throw new Error("No space left on device (os error 28)");
  });
}

async function assertFailsOnFullDisk(run, dataDir) {
  using _full = fillDisk();
  assertEquals((await assertRejects(run, RaftError, dataDir)).code, "disk");
}

ifAllowed.test("`backup()` works on a full disk, and a failed restore leaves nothing to start on", async () => {
  using folder = temporaryFolder();
  await using node = await starter()(new Journal(), { dataDir: `${folder.path}/old`, log() {} });
  await node.propose(encode("ada"), PATIENT);
  let backup;
  {
    using _full = fillDisk();
    backup = await new Response(await node.backup(PATIENT)).bytes();
  }

  const dataDir = `${folder.path}/new`;
  const restore = () => restoreBackup(backup, { ...ALONE, dataDir });
  await assertFailsOnFullDisk(restore, dataDir);
  const start = (journal) => starter()(journal, { dataDir });
  await assertRejects(() => start(new Journal()), RaftError, "a restore did not finish");

  await restore();
  const journal = new Journal();
  await using _restored = await start(journal);
  assertEquals(journal.lines, ["ada"]);
});

ifAllowed.test("a start, a recovery and a repair name the folder on a full disk", async () => {
  using folder = temporaryFolder();
  const dataDir = folder.path;
  const start = () => starter()(new Journal(), { dataDir });
  await assertFailsOnFullDisk(start, dataDir);

  await (await start()).close();
  for (const mend of [recoverCluster, repairLog]) {
    await assertFailsOnFullDisk(() => mend(dataDir), dataDir);
    assertEquals(fs.existsSync(`${dataDir}/repairing`), false);
  }
});

ifAllowed.test("a member does not start between the two renames of a repair", async () => {
  using folder = temporaryFolder();
  const start = () => starter()(new Journal(), { dataDir: folder.path });
  await (await start()).close();
  fs.mkdirSync(`${folder.path}/repairing`);
  fs.renameSync(`${folder.path}/member`, `${folder.path}/repairing/member`);
  await assertRejects(start, RaftError, "a repair did not finish");
});
