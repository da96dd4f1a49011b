import { assertEquals, assertRejects } from "@std/assert";
import { ifAllowed } from "../../../_internal/testing/permissions.ts";
import type { EtcdClient } from "../../../servers/etcd/client.ts";
import type { EtcdServer } from "../../../servers/etcd/server.ts";
import { GrpcError, status } from "../../../rpc/grpc/mod.ts";
import { VirtualTime } from "../_test_stubs.ts";
import { addUser, enlist, type EtcdHome, expel, moveEtcd, promote } from "./_etcd_member.ts";
import type { MemberRecord, NodeFile } from "./folder.ts";
import { type Members, Roster } from "./_roster.ts";

const recordAt = (peerPort: number, state = "joined") =>
  ({ host: "h", peerPort, state }) as MemberRecord;

/** An etcd whose members are numbered from 1, as is their port. `?` marks a learner; the first is this node's. */
function etcdOf(names: string[], failures: Record<string, Error> = {}) {
  const calls: string[] = [];
  const members = names.map((name, index) => ({
    ID: index + 1,
    name: name.replace("?", ""),
    isLearner: name.endsWith("?"),
    peerURLs: [`https://h:${index + 1}`],
  }));
  const call = (_: string, method: string, { ID, name, user }: Record<string, string>) => {
    if (method === "memberList") return Promise.resolve({ members });
    calls.push(`${method} ${ID ?? name ?? user ?? ""}`.trim());
    return failures[method] ? Promise.reject(failures[method]) : Promise.resolve({});
  };
  const server = { member: { call, node: { id: 1 } } } as unknown as EtcdServer;
  return { calls, server, etcd: { call } as unknown as EtcdClient };
}

Deno.test("`promote()` gives votes only once three members have joined", async () => {
  const members = { a: recordAt(1), b: recordAt(2), c: recordAt(3), d: recordAt(4, "joining") };
  for (
    const [names, ...promoted] of [
      ["a? b"],
      ["a? b d"],
      ["a b c?"],
      ["a? b c", 1],
      ["a? b c?", 1, 3],
    ] as const
  ) {
    const { server, calls } = etcdOf(names.split(" "));
    await promote(server, { members } as unknown as NodeFile);
    assertEquals(calls, promoted.map((id) => `memberPromote ${id}`), names);
  }
});

Deno.test("`expel()` finds a member by its name or else its address, and leaves a voter behind", async () => {
  for (
    const [names, peerPort, ...expected] of [
      ["a b", 1, "memberRemove 2"],
      ["a ?", 2, "memberRemove 2"],
      ["a ? c", 3],
      ["b ? c?", 1, "memberPromote 3", "memberRemove 1"],
    ] as const
  ) {
    const { etcd, calls } = etcdOf(names.split(" "), {
      userDelete: new GrpcError(status.FAILED_PRECONDITION, "etcdserver: user name not found"),
    });
    await expel(etcd, "b", recordAt(peerPort));
    assertEquals(calls, [...expected, "userDelete b"], names);
  }
});

Deno.test("`moveEtcd()` changes the address of a member only if it is alone", async () => {
  for (
    const [peerPort, state, ...expected] of [
      [1, "removed"],
      [2, "joined"],
      [2, "removed", "memberUpdate 1"],
    ] as const
  ) {
    const { server, calls } = etcdOf(["a", "b"]);
    const members = { a: recordAt(1), b: recordAt(2, state) };
    await moveEtcd(server, { host: "h", peerPort, members } as unknown as NodeFile);
    assertEquals(calls, expected);
  }
});

ifAllowed.test("`enlist()` removes the learners that dead joins have left", async () => {
  const closed = Object.assign(new Error("closed"), { code: "closed" });
  const { etcd, calls } = etcdOf(["a", "?", "?", "?"], { memberAdd: closed });
  const members = { own: recordAt(2, "joining"), other: recordAt(3, "joining") };
  const roster = { read: () => Promise.resolve({ members }) } as unknown as Roster;
  const home = { folder: `/${crypto.randomUUID()}`, file: members.own } as unknown as EtcdHome;
  await assertRejects(() => enlist(home, etcd, roster, AbortSignal.abort()), Error, "closed");
  assertEquals(calls, ["memberRemove 2", "memberRemove 4", "memberAdd"]);
});

Deno.test("`addUser()` accepts a user that exists, and repeats other failures for ten seconds", async () => {
  using time = new VirtualTime();
  const known = etcdOf([], {
    userAdd: new GrpcError(status.FAILED_PRECONDITION, "etcdserver: user name already exists"),
  });
  await addUser(known.etcd, "a");
  assertEquals(known.calls, ["userAdd a", "userGrantRole a"]);
  const { etcd, calls } = etcdOf([], { userAdd: new Error("no leader") });
  await Promise.all([
    assertRejects(() => addUser(etcd, "a"), Error, "no leader"),
    time.pass(10_100),
  ]);
  assertEquals(calls.length, 102);
});

/** A roster on a list that is never written. */
function rosterOf(members: Members): Roster {
  const entries = Object.entries(members).map(([name, record]) => (
    { name: `/members/${name}`, json: () => record }
  ));
  const etcd = {
    call: () => Promise.resolve({ ID: 1n }),
    transaction: () => Promise.resolve({ results: [entries, []], succeeded: true }),
  };
  return new Roster(etcd as unknown as EtcdClient, "/");
}

Deno.test("`Roster` has five seats, and passes that of a removed node to one that has joined", async () => {
  const node = (number: number, hasSeat: boolean, state = "joined") =>
    ({ ...recordAt(number, state), port: number, hasSeat }) as MemberRecord;
  const seats = (members: Members) =>
    Object.keys(members).filter((name) => members[name]!.hasSeat).join("");
  const four = { a: node(1, true), b: node(2, true), c: node(3, true), d: node(4, true) };
  const seven = { ...four, e: node(5, true), f: node(6, false, "joining"), g: node(7, false) };
  const admitted = async (members: Members, applicant: object) => {
    const result = await rosterOf(members).admit({ ...node(9, false), ...applicant });
    return `${result.name} ${seats(result.members)}`;
  };
  assertEquals(await admitted(four, { name: "x" }), "x abcdx");
  assertEquals(await admitted(seven, { name: "x" }), "x abcde");
  assertEquals(await admitted(seven, { port: 6 }), "f abcde");
  assertEquals(await admitted(seven, { port: 6, host: "other" }), "node-1 abcde");
  assertEquals(await admitted(seven, { peerPort: 6 }), "node-1 abcde");
  assertEquals(await admitted(seven, { port: 7 }), "node-1 abcde");
  for (const [name, left] of [["a", "bcdeg"], ["f", "abcde"], ["constructor", "abcde"]]) {
    assertEquals(seats(await rosterOf(seven).remove(name!)), left);
  }
});
