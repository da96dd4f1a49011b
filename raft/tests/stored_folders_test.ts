// @ts-nocheck: tests need no type annotations
/** Stored folders of a first member, to which a second one is added. */
import { assertEquals } from "@std/assert";
import { freePort } from "../../_internal/testing/free_port.ts";
import { temporaryFolder } from "../../_internal/testing/folders.ts";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import { unpackFixture } from "../../_internal/testing/store/fixtures.ts";
import { eventually } from "../../_internal/testing/until.ts";
import { RaftNode } from "../mod.ts";
import { encode, Journal } from "../testdata/group.ts";

const PATIENT = { timeoutMs: 120_000 };

function unpack(note, folder) {
  const file = `../testdata/folders/first_member/format_2_0.5.0_${note}.json.gz`;
  return unpackFixture(new URL(file, import.meta.url), folder);
}

function drawMembers() {
  return new Map([1n, 2n].map((id) => [id, `127.0.0.1:${freePort()}`]));
}

// Its log adds the voter 2 at an address that begins with `tcp://`.
ifAllowed.test("a member whose log has a malformed address uses the one in `members`", async () => {
  using folder = temporaryFolder();
  unpack("malformed_address", folder.path);
  const members = drawMembers();
  const start = (id, options) =>
    RaftNode.start({ id, members, stateMachine: new Journal(), ...options });

  await using first = await start(1n, { dataDir: folder.path });
  await using _second = await start(2n, { join: true });
  await eventually(() => first.propose(encode("line")));
});

ifAllowed.test("a new member takes a stored snapshot from before it was added", async () => {
  using folder = temporaryFolder();
  const lines = unpack("snapshot", folder.path);
  const members = drawMembers();
  const copy = new Journal();

  await using leader = await RaftNode.start({
    id: 1n,
    members: new Map([[1n, members.get(1n)]]),
    dataDir: folder.path,
    stateMachine: new Journal(),
  });
  await using added = await RaftNode.start({ id: 2n, members, join: true, stateMachine: copy });
  const change = { type: "ConfChangeAddLearnerNode", nodeId: 2n, address: members.get(2n) };
  await leader.changeMembership([change], PATIENT);
  await added.readIndex(PATIENT);

  assertEquals(copy.lines, lines);
  assertEquals(added.status().members, leader.status().members);
});
