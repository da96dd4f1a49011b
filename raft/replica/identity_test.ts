import { assertEquals, assertRejects } from "@std/assert";
import { temporaryFolder } from "../../_internal/testing/folders.ts";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import { eventually } from "../../_internal/testing/until.ts";
import { RaftError } from "../errors.ts";
import { EtcdMember, LocalCluster, restoreBackup } from "../../servers/etcd/mod.ts";
import type { RaftNode } from "../node.ts";
import { encode, Group } from "../testdata/group.ts";
import type { MemberId } from "../types.ts";

const PATIENT = { timeoutMs: 60_000 };

/** Three members with data directories. */
class StoredGroup extends Group {
  readonly #folder = temporaryFolder();

  constructor() {
    super(3);
  }

  pathOf(id: MemberId): string {
    return `${this.#folder.path}/${id}`;
  }

  async run(...ids: MemberId[]): Promise<RaftNode<number>> {
    for (const id of ids) await this.start(id, { dataDir: this.pathOf(id) });
    return this.nodes.get(ids[0]!)!;
  }

  /** Writes at each member in turn, so that all have heard of each other. */
  async write(...ids: MemberId[]): Promise<void> {
    for (const id of ids) await this.nodes.get(id)!.propose(encode(`at ${id}`), PATIENT);
    for (const id of ids) await this.nodes.get(id)!.readIndex(PATIENT);
  }

  async stop(...ids: MemberId[]): Promise<void> {
    for (const id of ids) await this.nodes.get(id)!.close();
  }

  wipe(id: MemberId, part = ""): void {
    Deno.removeSync(`${this.pathOf(id)}${part}`, { recursive: true });
  }

  override async [Symbol.asyncDispose](): Promise<void> {
    await super[Symbol.asyncDispose]();
    this.#folder[Symbol.dispose]();
  }
}

async function stopCode({ finished }: { finished: Promise<void> }): Promise<string> {
  return (await assertRejects(() => finished, RaftError)).code;
}

ifAllowed.test("a member that has lost its log is refused, so an acknowledged write survives", async () => {
  for (const part of ["", "/member/wal"]) {
    await using group = new StoredGroup();
    await group.run(1n, 2n, 3n);
    await group.write(1n, 2n, 3n);
    await group.stop(3n);
    await group.nodes.get(1n)!.propose(encode("paid"), PATIENT);
    await group.stop(1n, 2n);
    group.wipe(2n, part);
    assertEquals(await stopCode(await group.run(2n, 3n)), "wrong_member");
    await group.run(1n);
    await group.write(3n);
    assertEquals(group.journals.get(3n)!.lines.slice(-2), ["paid", "at 3"]);
    assertEquals(await stopCode(await group.run(2n)), "wrong_member");
  }
});

ifAllowed.test("a member stops when the others have begun again without it", async () => {
  await using group = new StoredGroup();
  await group.run(1n, 2n);
  await group.write(1n, 2n);
  await group.stop(1n, 2n);
  group.wipe(2n);
  await group.run(2n, 3n);
  await group.write(3n, 2n);
  assertEquals(await stopCode(await group.run(1n)), "wrong_cluster");
  assertEquals(group.journals.get(1n)!.lines, ["at 1", "at 2"]);
});

ifAllowed.test("a member that ran alone keeps its data, and no new cluster is founded beside it", async () => {
  for (const isFromFirstRelease of [false, true]) {
    for (const snapshotEntries of [1, 10_000]) {
      await using group = new StoredGroup();
      const members = new Map([[1n, ""]]);
      await group.start(1n, { members, snapshotEntries, dataDir: group.pathOf(1n) });
      await group.write(1n, 1n, 1n);
      await group.stop(1n);
      if (isFromFirstRelease) group.wipe(1n, "/member/identity");

      await group.run(1n, 2n, 3n);
      for (const id of [2n, 3n]) {
        assertEquals(await stopCode(group.nodes.get(id)!), "wrong_cluster");
      }
      await group.write(1n);
      assertEquals(group.journals.get(1n)!.lines.length, 4);
    }
  }
});

ifAllowed.test("learners that start without `join` stop, and the only voter goes on", async () => {
  await using group = new StoredGroup();
  const lines: string[] = [];
  const voter = await group.start(1n, {
    members: new Map([[1n, ""]]),
    log: ({ message }) => void lines.push(message),
  });
  await group.write(1n);
  for (const nodeId of [2n, 3n]) {
    await voter.changeMembership([{ type: "ConfChangeAddLearnerNode", nodeId }], PATIENT);
  }

  for (const id of [2n, 3n]) {
    await group.run(id);
    await eventually(() => lines.some((line) => line.startsWith(`ignoring member ${id}`)));
    await group.stop(id);
  }
  await voter.readIndex();

  // Together they would be a majority of the founders that they were given.
  await group.run(2n, 3n);
  for (const id of [2n, 3n]) {
    await assertRejects(() => group.nodes.get(id)!.finished, RaftError, "cannot found a cluster");
  }

  group.wipe(2n);
  await group.start(2n, { dataDir: group.pathOf(2n), join: true });
  await group.write(2n);
  assertEquals(group.journals.get(2n)!.lines, ["at 1", "at 2"]);
});

ifAllowed.test("members that are started on foreign directories in turn do not stop the sound one", async () => {
  await using ours = new StoredGroup();
  await using theirs = new StoredGroup();
  for (const group of [ours, theirs]) {
    await group.run(1n, 2n, 3n);
    await group.write(1n, 2n, 3n);
  }
  await theirs.stop(1n, 2n, 3n);
  const sound = ours.nodes.get(1n)!;
  let hasStopped = false;
  sound.finished.catch(() => hasStopped = true);

  await ours.stop(2n);
  const second = await ours.start(2n, { dataDir: theirs.pathOf(2n) });
  assertEquals(await stopCode(second), "wrong_cluster");

  // Member 1 loses its quorum, and hears several polls of the stranger.
  await ours.stop(3n);
  let polls = 0;
  const log = ({ message }: { message: string }) =>
    void (polls += +/could be elected/.test(message));
  await ours.start(3n, { dataDir: theirs.pathOf(3n), log });
  await eventually(() => hasStopped || polls >= 3 && sound.leader === undefined);
  assertEquals(hasStopped, false);

  await ours.stop(3n);
  await ours.run(2n, 3n);
  await eventually(() => ours.write(1n, 2n, 3n).then(() => true));
  assertEquals(ours.journals.get(2n), ours.journals.get(1n));
});

ifAllowed.test("a directory of another cluster with the same ids stops its member, and no other", async () => {
  await using ours = new StoredGroup();
  await using theirs = new StoredGroup();
  for (const group of [ours, theirs]) {
    await group.run(1n, 2n, 3n);
    await group.write(1n, 2n, 3n);
    await group.stop(2n);
  }
  assertEquals(
    await stopCode(await ours.start(2n, { dataDir: theirs.pathOf(2n) })),
    "wrong_cluster",
  );
  await ours.run(2n);
  await eventually(() => ours.write(1n, 2n, 3n).then(() => true));
  assertEquals(ours.journals.get(2n), ours.journals.get(1n));
});

ifAllowed.test("an id that was removed can be added again with an empty directory", async () => {
  await using group = new StoredGroup();
  const one = await group.run(1n, 2n, 3n);
  await group.write(1n, 2n, 3n);
  await group.stop(3n);
  group.wipe(3n);
  await eventually(() => one.readIndex());
  await one.changeMembership([{ type: "ConfChangeRemoveNode", nodeId: 3n }], PATIENT);
  await one.changeMembership([{ type: "ConfChangeAddNode", nodeId: 3n }], PATIENT);
  await group.write(1n, 2n);
  await group.start(3n, { dataDir: group.pathOf(3n), join: true });
  await group.write(3n, 1n, 2n);
  await group.stop(1n, 2n, 3n);
  await group.run(1n, 3n);
  await group.write(3n, 1n);
  assertEquals(group.journals.get(3n)!.lines.length, 10);
  await group.stop(3n);
  group.wipe(3n);
  assertEquals(await stopCode(await group.run(3n)), "wrong_member");
});

ifAllowed.test("directories without an identity get one, one member at a time", async () => {
  await using group = new StoredGroup();
  await group.run(1n, 2n, 3n);
  await group.write(1n, 2n, 3n);
  await group.stop(1n, 2n, 3n);
  for (const id of [1n, 2n, 3n]) group.wipe(id, "/member/identity");
  await group.run(1n, 2n);
  await group.write(1n);
  await group.run(3n);
  await group.write(3n, 2n, 1n);
  assertEquals(group.journals.get(3n)!.lines.length, 7);
  await group.stop(3n);
  group.wipe(3n);
  assertEquals(await stopCode(await group.run(3n)), "wrong_member");
});

ifAllowed.test("a damaged identity stops the start with the name of the file", async () => {
  await using group = new StoredGroup();
  await group.run(1n);
  await group.stop(1n);
  Deno.writeTextFileSync(`${group.pathOf(1n)}/member/identity`, "!", { append: true });
  await assertRejects(() => group.run(1n), RaftError, "member/identity: wrong checksum");
});

ifAllowed.test("a member that was restored from a backup does not join members that were not", async () => {
  using folder = temporaryFolder();
  await using source = await EtcdMember.start();
  const members = new Map([[1n, ""], [2n, ""], [3n, ""]]);
  await restoreBackup(await source.snapshot(), { members, dataDir: `${folder.path}/node-1` });
  const failures: [MemberId, string][] = [];
  await using _cluster = await LocalCluster.start({
    dataDir: folder.path,
    onFailure: (id, error) => failures.push([id, (error as RaftError).code]),
  });
  await eventually(() => failures.length);
  assertEquals(failures, [[1n, "wrong_cluster"]]);
});
