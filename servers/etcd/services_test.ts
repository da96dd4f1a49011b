/** The decisions of a member's services that take several members, a clock or a failure. */
import {
  assert,
  assertEquals,
  assertNotEquals,
  assertRejects,
  assertStringIncludes,
} from "@std/assert";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import { grpcClient } from "../../rpc/grpc/mod.ts";
import { RaftError } from "../../raft/internal.ts";
import { INTERNAL, throwEtcdError } from "./_backend.ts";
import { etcdError } from "./_errors.ts";
import type { Caller } from "./_dispatcher.ts";
import { Gateway } from "./_gateway.ts";
import { Housekeeper } from "./_housekeeper.ts";
import { askLeader, measureRoundTrips } from "./_leader_requests.ts";
import { listen } from "./_listeners.ts";
import type { AnyMessage } from "./_messages.ts";
import { monitor } from "./_monitoring.ts";
import { fromText, toText } from "./_mvcc_store.ts";
import { probe } from "./_probes.ts";
import { api, outcomeOf, testBackend, turn } from "./_test_backend.ts";
import type { EtcdMemberOptions } from "./member_options.ts";

const NO_SPACE = "mvcc: database space exceeded";
const passed = (promise: Promise<unknown>) => outcomeOf(promise.then(() => "ok"));

Deno.test("a change of membership is checked against the members and who of them runs", async () => {
  const url = (id: number) => ({ peerURLs: [`http://m${id}:1`] });
  const invalid = "given member URLs are invalid";
  const cases: [
    voters: number,
    down: bigint[],
    method: string,
    AnyMessage,
    outcome: string,
    EtcdMemberOptions?,
  ][] = [
    [1, [], "Add", url(9), "ConfChangeAddNode"],
    [2, [], "Add", url(9), "ConfChangeAddNode"],
    [3, [3n], "Add", url(9), "unhealthy cluster"],
    [3, [3n], "Add", url(9), "ConfChangeAddNode", { strictReconfigCheck: false }],
    [3, [3n], "Add", { ...url(9), isLearner: true }, "ConfChangeAddLearnerNode"],
    [3, [], "Add", url(2), "Peer URLs already exists"],
    [3, [], "Add", {}, invalid],
    [3, [], "Add", { peerURLs: ["http://a:1", "a:1"] }, invalid],
    [3, [], "Add", { peerURLs: ["http://a"] }, invalid],
    [3, [], "Add", url(9), "the members of this cluster are fixed", { hasFixedMembers: true }],
    [3, [3n], "Remove", { ID: 3n }, "ConfChangeRemoveNode"],
    [3, [3n], "Remove", { ID: 2n }, "unhealthy cluster"],
    [3, [], "Remove", { ID: 9n }, "member not found"],
    [1, [], "Remove", { ID: 1n }, "re-configuration failed due to not enough started members"],
    [3, [], "Update", { ID: 2n, ...url(2) }, "ConfChangeUpdateNode"],
    [3, [], "Update", { ID: 2n, ...url(3) }, "Peer URLs already exists"],
    [3, [], "Promote", { ID: 2n }, "can only promote a learner member"],
  ];
  for (const [at, [voters, down, method, request, outcome, options]] of cases.entries()) {
    const { call, node, logged } = testBackend(options, voters);
    node.down = down;
    const changed = call(`Cluster.member${method}`, request).then(() => logged().split(" ").at(-1));
    assertEquals(await outcomeOf(changed), outcome, `case ${at}`);
  }
});

Deno.test("a learner is promoted once it runs and has nine tenths of the log", async () => {
  const { call, node, state } = testBackend({}, 2);
  const { member: { ID } } = await call("Cluster.memberAdd", {
    peerURLs: ["unix://a"],
    isLearner: true,
  });
  const promote = (match: number, down: bigint[]) => {
    Object.assign(node, { down, progress: new Map([[ID, match]]) });
    return passed(call("Cluster.memberPromote", { ID }));
  };
  const early = "can only promote a learner member which is in sync with leader";
  assertEquals([await promote(89, []), await promote(90, [ID]), await promote(90, [])], [
    early,
    early,
    "ok",
  ]);
  await call("Cluster.memberUpdate", { ID: 2n, peerURLs: ["https://b:2"] });
  state.members = new Map([...state.members].reverse());
  assertEquals(
    (await call("Cluster.memberList")).members.map((one: AnyMessage) =>
      `${one.peerURLs} ${one.isLearner}`
    ),
    ["http://m1:1 false", "https://b:2 false", "unix://a false"],
  );
});

Deno.test("the node's errors become those that etcd's clients know", async () => {
  const texts = {
    no_leader: "no leader",
    too_large: "request is too large",
    closed: "server stopped",
    removed: "server stopped",
    proposal_dropped: "request timed out",
    timeout: "request timed out",
    outcome_unknown: "request timed out, possibly due to previous leader failure",
    invalid_change: "unhealthy cluster",
    corrupted: "as it is",
  };
  for (const [code, text] of Object.entries(texts)) {
    const failure = Promise.reject(new RaftError(code as "timeout", "as it is"));
    assertEquals(await outcomeOf(failure.catch(throwEtcdError)), text);
  }
});

Deno.test("a write that loses its leader gets no error that clients retry", async () => {
  const { call, node } = testBackend();
  const abort = () => Promise.reject(etcdError("no leader"));
  Object.assign(node, { propose: abort, changeMembership: abort });

  const unknown = "request timed out, possibly due to previous leader failure";
  assertEquals(await passed(call("KV.put", { key: "k" })), unknown);
  assertEquals(await passed(call("Cluster.memberAdd", { peerURLs: ["http://b:2"] })), unknown);
});

Deno.test("over the quota or on a full disk, only what takes no space is written", async () => {
  const { call, node, state, logged } = testBackend({
    limits: { quotaBytes: 300, maxRequestBytes: 500 },
  });
  const put = (size: number) => passed(call("KV.put", { key: "k", value: "x".repeat(size) }));
  assertEquals([await put(500), await put(100), await put(100), await put(100)], [
    "request is too large",
    "ok",
    NO_SPACE,
    NO_SPACE,
  ]);
  assertEquals([logged(), state.alarms], ["put alarm", [{ memberID: 1n, alarm: 1 }]]);
  assertEquals(await passed(call("Lease.leaseGrant", { TTL: 9n })), NO_SPACE);
  assertEquals(await passed(call("KV.txn", { failure: [{ requestPut: { key: "k" } }] })), NO_SPACE);
  const deletion = { success: [{ requestDeleteRange: { key: "k".repeat(200) } }] };
  assertEquals(await passed(call("KV.txn", deletion)), "ok");
  node.hasRoom = false;
  assertEquals(await passed(call("KV.txn", deletion)), NO_SPACE);
  Object.assign(node, { hasRoom: true, diskError: new Error("Full") });
  assertEquals(await passed(call("KV.txn", deletion)), NO_SPACE);
});

Deno.test("a read asks for the leader's index unless all of it is serializable", async () => {
  const range = (serializable: boolean) => ({ requestRange: { key: "k", serializable } });
  const cases: [method: string, AnyMessage, logged: string, EtcdMemberOptions?][] = [
    ["range", { key: "k" }, "read"],
    ["range", { key: "k", serializable: true }, ""],
    ["range", { key: "k", serializable: true }, "read", { maxStalenessMs: 9 }],
    ["txn", {}, "read"],
    ["txn", { success: [range(true)], failure: [range(true)] }, ""],
    ["txn", { success: [range(true)], failure: [range(false)] }, "read"],
    ["txn", { success: [range(true)], failure: [{ requestPut: { key: "k" } }] }, "txn"],
  ];
  for (const [method, request, expected, options] of cases) {
    const { call, logged } = testBackend(options);
    await call(`KV.${method}`, request);
    assertEquals(logged(), expected, JSON.stringify(request));
  }
});

Deno.test("only a call that has to wait for a leader is given its caller's signal", async () => {
  const { call, node } = testBackend();
  const given: unknown[] = [];
  node.readIndex = (options) => Promise.resolve(given.push(options));
  for (node.leader of [1n, undefined]) await call("KV.range", { key: "k" });
  assertEquals(given, [{}, { signal: INTERNAL.signal }]);
});

Deno.test("the memory of a result is asked for before it is read", async () => {
  const { call, backend } = testBackend();
  for (const key of "abc") await call("KV.put", { key, value: "12" });
  const asked: string[] = [];
  Object.assign(backend.reads, {
    check: (keys: number, size: number) => asked.push(`${keys}/${size}`),
  });
  const all = { key: "a", rangeEnd: "z" };
  const ranges = [
    [all, "3/6"],
    [{ key: "a" }, "0/0"],
    [{ ...all, countOnly: true }, "0/0"],
    [{ ...all, keysOnly: true }, "3/0"],
    [{ ...all, limit: 2n }, "2/4"],
    [{ ...all, limit: 2n, sortTarget: "VALUE" }, "3/6"],
    [{ ...all, revision: 2n }, "1/2"],
  ];
  for (const [requestRange] of ranges) await call("KV.txn", { success: [{ requestRange }] });
  assertEquals(asked.splice(0), ranges.map(([, expected]) => expected));
  await call("KV.range", { ...all, limit: 1n, sortTarget: "VALUE" });
  await call("KV.range", { ...all, keysOnly: true });
  await call("KV.deleteRange", { key: "c", rangeEnd: "z" });
  await call("KV.deleteRange", { ...all, prevKv: true });
  assertEquals(asked, ["3/6", "1/2", "3/0", "0/0", "2/4"]);
});

Deno.test("the list of alarms has each full disk once, and leaves out members that are down", async () => {
  const { call, node, logged } = testBackend({}, 4);
  const list = async (alarm = "NONE") =>
    (await call("Maintenance.alarm", { alarm })).alarms.map((one: AnyMessage) =>
      `${one.memberID}:${one.alarm}`
    ).join();
  for (const [memberID, alarm] of [[2n, "NOSPACE"], [3n, "CORRUPT"], [4n, "NOSPACE"]]) {
    await call("Maintenance.alarm", { action: "ACTIVATE", memberID, alarm });
  }
  await call("Maintenance.alarm", { action: "DEACTIVATE", memberID: 4n, alarm: "NOSPACE" });
  logged();
  Object.assign(node, { full: [2n, 3n, 4n], down: [4n] });
  assertEquals([await list(), await list("CORRUPT"), logged()], [
    "2:1,3:2,3:1",
    "3:2",
    "read read",
  ]);
  Object.assign(node, { full: [], diskError: new Error("Full"), leader: undefined });
  assertEquals([await list("NOSPACE"), logged()], ["2:1,1:1", ""]);
  const { errors, leader, raftIndex, raftAppliedIndex, isLearner } = await call(
    "Maintenance.status",
  );
  assertEquals([leader, raftIndex, raftAppliedIndex, isLearner], [0n, 100n, 90n, false]);
  assertEquals(errors, [
    "etcdserver: no leader",
    "memberID:2 alarm:NOSPACE ",
    "memberID:3 alarm:CORRUPT ",
    "memberID:1 alarm:NOSPACE ",
  ]);
});

Deno.test("only the leader hands over, and only to a voter; a hash covers the revisions up to one", async () => {
  const { call, node } = testBackend({}, 2);
  const move = (targetID: bigint) => passed(call("Maintenance.moveLeader", { targetID }));
  assertEquals([await move(9n), await move(2n), await move(1n), node.leader], [
    "bad leader transferee",
    "ok",
    "not leader",
    2n,
  ]);
  await call("KV.put", { key: "a" });
  const { hash } = await call("Maintenance.hash");
  await call("KV.put", { key: "b" });
  const older = await call("Maintenance.hashKV", { revision: 2n });
  assertEquals([older.hash, older.compactRevision], [hash, -1n]);
  assertNotEquals((await call("Maintenance.hash")).hash, hash);
});

Deno.test("a request to the leader is repeated until its time is up or its caller gives up", async () => {
  for (const ending of ["late", "aborted", "elected"]) {
    const { backend, node, clock } = testBackend();
    const caller = new AbortController();
    let asked = 0;
    node.leader = 2n;
    node.readIndex = async () => {
      if (++asked === 2 && ending === "aborted") caller.abort();
      if (asked === 2 && ending === "elected") node.leader = 1n;
      await clock.advance(2_501);
      return 0;
    };
    const answer = await outcomeOf(
      askLeader(backend, "isActive", 1n, { user: "", signal: caller.signal }),
    );
    assertEquals([answer, asked], [ending === "elected" ? 1 : "no leader", 2]);
  }
});

Deno.test("a lease counts down, is renewed until it has expired, and is revoked by the leader only", async () => {
  const { backend, call, clock, node, state, logged } = testBackend({ electionMs: 1_000 });
  const housekeeper = new Housekeeper(backend);
  const left = async () => (await call("Lease.leaseTimeToLive", { ID: 1n })).TTL;
  const renew = () => askLeader(backend, "renewLease", 1n, INTERNAL);
  assertEquals((await call("Lease.leaseGrant", { ID: 1n, TTL: 1n })).TTL, 2n);
  await clock.advance(1_999);
  assertEquals([await left(), await renew(), await left()], [0n, 2, 2n]);
  await clock.advance(2_000);
  assertEquals(await renew(), -1);
  logged();
  for (node.leader of [2n, 1n]) {
    housekeeper.run();
    housekeeper.run();
    await turn();
    assertEquals([logged(), state.leases.size], node.leader === 1n ? ["leaseRevoke", 0] : ["", 1]);
  }
  assertEquals(await left(), -1n);
});

Deno.test("a lease that is not renewed gets checkpoints, which a new leader honours and a renewal cancels", async () => {
  const { backend, call, clock, state, logged } = testBackend({ leaseCheckpointMs: 10_000 });
  const housekeeper = new Housekeeper(backend);
  const after = async (stepMs: number) => {
    await clock.advance(stepMs);
    housekeeper.run();
    await turn();
    return `${logged()} ${state.leases.get(1n)!.remainingTtl}`;
  };
  await call("Lease.leaseGrant", { ID: 1n, TTL: 60n });
  logged();
  assertEquals([await after(9_999), await after(501), await after(1)], [
    " 0",
    "leaseCheckpoint 50",
    " 50",
  ]);
  backend.restartLeases();
  assertEquals(backend.lessor.remainingMs(1n), 50_150);
  for (const _ of [1, 2]) await askLeader(backend, "renewLease", 1n, INTERNAL);
  assertEquals([await after(0), backend.lessor.remainingMs(1n)], [
    "read leaseCheckpoint read 0",
    60_000,
  ]);

  for (const ID of [2n, 3n, 4n, 5n]) {
    await call("Lease.leaseGrant", { ID, TTL: ID === 5n ? 60n : 1n });
  }
  await clock.advance(1_000);
  assertEquals([backend.lessor.expired(2), backend.lessor.expired(9)], [[2n, 3n], [2n, 3n, 4n]]);
  const due = (limit: number) => backend.lessor.takeCheckpoints(1_000, limit).map(({ ID }) => ID);
  assertEquals([due(1), due(9)], [[1n], [5n]]);
});

Deno.test("automatic compaction keeps a number of revisions, or those of an age", async () => {
  const cases = [
    [undefined, []],
    [{ revisions: 20 }, ["23:3", "26:6", "29:9"]],
    [{ ageMs: 20_000 }, ["23:2", "26:5", "29:8"]],
  ] as const;
  for (const [autoCompaction, expected] of cases) {
    const { backend, call, clock, state, logged } = testBackend(
      autoCompaction && { autoCompaction },
    );
    const housekeeper = new Housekeeper(backend);
    const compactions: string[] = [];
    while (state.store.revision < 30) {
      await call("KV.put", { key: "k" });
      housekeeper.run();
      await turn();
      if (logged() !== "put") {
        compactions.push(`${state.store.revision}:${state.store.compactRevision}`);
      }
      await clock.advance(1_000);
    }
    assertEquals(compactions, [...expected]);
  }
});

Deno.test("a lock without a lease gets one, and a waiter whose lease has ended does not get it", async () => {
  const { call, state } = testBackend();
  const name = fromText("m");
  const { key } = await call("Lock.lock", { name });
  assertEquals([...state.leases.values()].map(({ ttl, keys }) => [ttl, [...keys]]), [[60, [
    toText(key),
  ]]]);
  for (const ID of [1n, 2n]) await call("Lease.leaseGrant", { ID, TTL: 9n });
  const waiting = [1n, 2n].map((lease) =>
    outcomeOf(call("Lock.lock", { name, lease }).then(({ key }) => toText(key)))
  );
  await turn();
  await call("Lease.leaseRevoke", { ID: 1n });
  await call("Lock.unlock", { key });
  assertEquals(await Promise.all(waiting), ["requested lease not found", "m/2"]);
});

const NOBODY: Caller = {
  token: undefined,
  commonName: undefined,
  requiresLeader: false,
  signal: INTERNAL.signal,
};

function withLogins(options: EtcdMemberOptions) {
  const parts = testBackend(options);
  const { dispatcher, call } = parts;
  const admit = (method: string, caller: Partial<Caller>) =>
    outcomeOf(
      turn().then(() => dispatcher.admit(method, { ...NOBODY, ...caller })).then(({ user }) =>
        user
      ),
    );
  const login = async (name: string, password = "pw"): Promise<string> =>
    (await call("Auth.authenticate", { name, password })).token;
  return { ...parts, admit, login };
}

Deno.test("a simple token ends when it is unused for its TTL, or its user changes", async () => {
  const { admit, login, enableAuth, addUser, call, clock, dispatcher } = withLogins({
    auth: { tokenTtlMs: 1_000 },
  });
  await enableAuth();
  await addUser("ann");
  const tokens = [await login("root"), await login("ann"), await login("ann")];
  const users = async () => {
    dispatcher.authenticator.expireTokens();
    return (await Promise.all(tokens.map((token) => admit("range", { token })))).join().replaceAll(
      "invalid auth token",
      "-",
    );
  };
  await clock.advance(999);
  for (const token of tokens.slice(0, 2)) await admit("range", { token });
  await clock.advance(1);
  assertEquals(await users(), "root,ann,-");
  await call("Auth.userChangePassword", { name: "ann", password: "new" });
  assertEquals(await users(), "root,-,-");
});

Deno.test("a JWT ends with its TTL or any change of users, and needs a signing key", async () => {
  const key = new Uint8Array(32).fill(7);
  const jwt = { algorithm: "HS256", verificationKey: key } as const;
  const { admit, login, enableAuth, addUser, call, clock } = withLogins({
    auth: { jwt: { ...jwt, signingKey: key } },
  });
  await enableAuth();
  const first = await login("root");
  await call("Auth.userList");
  assertEquals([await admit("put", { token: first }), await admit("put", { token: "a.b.c" })], [
    "root",
    "invalid auth token",
  ]);
  await addUser("ann");
  const token = await login("ann");
  assertEquals([await admit("put", { token: first }), await admit("put", { token })], [
    "invalid auth token",
    "ann",
  ]);
  await clock.advance(3_600_000);
  assertEquals(await admit("put", { token }), "invalid auth token");
  const verifier = withLogins({ auth: { jwt } });
  await verifier.enableAuth();
  await assertRejects(() => verifier.login("root"), Error, "verify-only key");
});

Deno.test("a call is admitted by its token, its certificate, or an external password", async () => {
  const external = {
    authenticate: (password: string) => password === "outer" ? "T" : undefined,
    verify: (token: string) => token === "T",
  };
  const anonymous = "user name is empty";
  const ann = { commonName: "ann" };
  const reader = { commonNames: true, readOnlyUsers: ["ann"] };
  const cases: [
    EtcdMemberOptions["auth"],
    isEnabled: boolean,
    method: string,
    Partial<Caller>,
    user?: string,
  ][] = [
    [{}, false, "put", { token: "x" }],
    [{}, true, "put", {}, anonymous],
    [{}, true, "status", {}],
    [{}, true, "authenticate", { token: "x" }],
    [{}, true, "put", ann, anonymous],
    [{ commonNames: true }, true, "put", {}, anonymous],
    [{ commonNames: true }, true, "put", ann, "ann"],
    [reader, true, "watch", ann, "ann"],
    [reader, true, "compact", ann, "permission denied"],
    [reader, true, "compact", { commonName: "bob" }, "bob"],
    [{ external }, false, "put", { token: "T" }, "root"],
    [{ external }, false, "put", { token: "x" }, "invalid auth token"],
    [{ external }, false, "status", {}, anonymous],
    [{ external, commonNames: true }, false, "put", ann, anonymous],
  ];
  for (const [at, [auth, isEnabled, method, caller, user]] of cases.entries()) {
    const { admit, state } = withLogins({ auth: auth! });
    state.auth.enabled = isEnabled;
    assertEquals(await admit(method, caller), user, `case ${at}`);
  }
  const { login, admit, node } = withLogins({ auth: { external } });
  assertEquals(await login("anyone", "outer"), "T");
  assertEquals(
    await outcomeOf(login("anyone")),
    "authentication failed, invalid user ID or password",
  );
  node.leader = undefined;
  assertEquals(await admit("put", { token: "T", requiresLeader: true }), "no leader");
  assertEquals(await admit("put", { token: "T" }), "root");
});

Deno.test("a login fails if the password changes meanwhile, or too many wait", async () => {
  const { login, enableAuth, node, state, dispatcher } = withLogins({});
  await enableAuth();
  const { propose } = node;
  node.propose = (data) => propose(data).finally(() => state.auth.users.get("root")!.password = "");
  assertEquals(
    await outcomeOf(login("root")),
    "authentication failed, invalid user ID or password",
  );
  const logins = Array.from(
    { length: 257 },
    () => outcomeOf(dispatcher.authenticator.authenticate("none", "", INTERNAL)),
  );
  assertEquals((await Promise.all(logins)).indexOf("too many requests"), 256);
});

Deno.test("users are refused where a client could pose as a member", async () => {
  const refusal = "with authentication, members need a peer secret or ports of their own";
  assertEquals(await passed(testBackend({ isTransportExposed: true }, 2).enableAuth()), refusal);
  const { enableAuth, call } = testBackend({ isTransportExposed: true });
  await enableAuth();
  assertEquals(await passed(call("Cluster.memberAdd", { peerURLs: ["http://a:1"] })), refusal);
});

function withGateway(options: EtcdMemberOptions = {}) {
  const parts = testBackend(options);
  const gateway = new Gateway(parts.backend, parts.dispatcher);
  const send = (path: string, init: RequestInit) =>
    gateway.fetch(new Request(`http://etcd${path}`, init), {} as never);
  const post = async (path: string, body: BodyInit | null, headers = {}) =>
    (await send(`/v3/${path}`, { method: "POST", body, headers, duplex: "half" } as RequestInit))!;
  return { ...parts, send, post };
}

Deno.test("the JSON gateway cuts a body into objects, wherever its chunks end", async () => {
  const { post, send, node } = withGateway({ limits: { maxRequestBytes: 100 } });
  const text = '{"ID":1,"x":"}\\"{","y":{"z":{}}} \n{"ID":2}';
  const chunks = ReadableStream.from([...text].map((character) => fromText(character)));
  const lines = (await (await post("lease/keepalive", chunks)).text()).trim().split("\n");
  assertEquals(lines.map((line) => JSON.parse(line).result.ID), ["1", "2"]);
  const failure = async (answer: Promise<Response | undefined>) => {
    const response = (await answer)!;
    return [response.status, (await response.json()).error];
  };
  assertEquals(await failure(post("lease/leases", null)), [200, undefined]);
  assertEquals(await failure(post("lease/leases", '{"a":')), [400, "unexpected EOF"]);
  assertEquals(await failure(post("lease/leases", " ".repeat(401))), [
    400,
    "etcdserver: request is too large",
  ]);
  assertEquals(await failure(post("lease/keepalive", "{")), [200, {
    grpc_code: 3,
    http_code: 400,
    message: "unexpected EOF",
  }]);
  assertEquals(await failure(send("/v3beta/kv/range", {})), [501, "Method Not Allowed"]);
  assertEquals([await send("/v3/constructor", {}), await send("/v2/keys", {})], [
    undefined,
    undefined,
  ]);
  node.leader = undefined;
  assertEquals(await failure(post("lease/leases", "", { "grpc-metadata-hasleader": "true" })), [
    503,
    "etcdserver: no leader",
  ]);
  assertEquals(await failure(post("lease/leases", "")), [200, undefined]);
});

Deno.test("the JSON gateway writes a large response in pieces, and counts it until it is read", async () => {
  const { post, call, backend } = withGateway();
  const value = "x".repeat(200_000);
  for (const key of "abc") await call("KV.put", { key, value });
  const range = { key: btoa("a"), range_end: btoa("z") };
  const response = await post(
    "kv/txn",
    JSON.stringify({ success: [{ request_range: range }, { request_range: { key: "eg==" } }] }),
  );
  assert(backend.reads.unsentBytes > 600_000 && backend.reads.unsentBytes < 602_000);
  const pieces = await Array.fromAsync(response.body!);
  const { succeeded, responses } = JSON.parse(pieces.map(toText).join(""));
  const { count, kvs } = responses[0].response_range;
  assertEquals([pieces.length, backend.reads.unsentBytes], [4, 0]);
  assertEquals([succeeded, responses.length, count], [true, 2, "3"]);
  assertEquals(kvs.map((kv: AnyMessage) => atob(kv.value) === value && atob(kv.key)), [
    "a",
    "b",
    "c",
  ]);
  await (await post("kv/range", JSON.stringify(range))).body!.cancel();
  assertEquals(backend.reads.unsentBytes, 0);
});

Deno.test("the probes and metrics say how a member is", async () => {
  const { backend, dispatcher, call, node } = testBackend({}, 3);
  const ask = async (path: string) => {
    const response = await probe(new URL(path, "http://etcd"), backend);
    return response && `${response.status} ${await response.text()}`;
  };
  await call("Maintenance.alarm", { action: "ACTIVATE", memberID: 1n, alarm: "CORRUPT" });
  assertEquals(await ask("/readyz/linearizable_read?verbose"), "200 [+]linearizable_read ok\nok\n");
  assertEquals([await ask("/readyz?exclude=data_corruption"), await ask("/readyz/other")], [
    "200 ok\n",
    undefined,
  ]);
  assertStringIncludes(
    (await ask("/readyz"))!,
    "503 [-]data_corruption failed: an alarm is active",
  );
  node.readIndex = () => Promise.reject(new Error("No"));
  assertEquals(await ask("/health?exclude=CORRUPT"), '503 {"health":"false"}');
  assertEquals(await ask("/health?exclude=CORRUPT&serializable=true"), '200 {"health":"true"}');

  measureRoundTrips(backend);
  await turn();
  backend.state.members.delete(3n);
  for (const [leader, expected] of [[1n, "1 1"], [2n, "1 0"], [undefined, "0 0"]] as const) {
    node.leader = leader;
    const text = await (await monitor("/metrics", backend, dispatcher))!.text();
    assertEquals(text.match(/(?<=^etcd_server_(has|is)_leader )\d/gm)!.join(" "), expected);
    assertEquals(text.match(/(?<=round_trip_time_seconds_count).*/g), ['{To="2"} 1']);
  }
});

Deno.test("a read counts towards its connection's backlog, and waits while that is full", async () => {
  const { call } = testBackend();
  for (const key of "ab") await call("KV.put", { key, value: "12" });
  const added: number[] = [];
  const { promise, resolve } = Promise.withResolvers<void>();
  const backlog = {
    drained: promise as unknown,
    add: (_: unknown, sizeBytes: number) => added.push(sizeBytes),
  };
  const context = { ...INTERNAL, outlet: { backlog } as never };
  const requestRange = { key: "a", rangeEnd: "z" };
  const success = [{ requestRange }, { requestTxn: { success: [{ requestRange: { key: "a" } }] } }];
  const reads = [call("KV.range", requestRange, context), call("KV.txn", { success }, context)];
  await turn();
  assertEquals(added, []);
  backlog.drained = undefined;
  resolve();
  await Promise.all(reads);
  assertEquals(added, [6, 9]);
});

Deno.test("while the database is far behind, only writes that take space wait", async () => {
  const { call, backend, logged } = testBackend();
  const durable = { isBacklogged: true };
  Object.assign(backend, { durable });
  const putting = call("KV.put", { key: "k" });
  await call("KV.deleteRange", { key: "k" });
  await turn();
  assertEquals(logged(), "deleteRange");
  durable.isBacklogged = false;
  await putting;
  assertEquals(logged(), "put");
});

Deno.test("a write that waits for the database is dropped when its client leaves", async () => {
  const { call, backend, logged } = testBackend();
  const durable = { isBacklogged: true };
  Object.assign(backend, { durable });
  const leaving = new AbortController();
  const putting = call("KV.put", { key: "k" }, { ...INTERNAL, signal: leaving.signal });
  await turn();

  leaving.abort(new Error("the client has left"));
  durable.isBacklogged = false;
  await assertRejects(() => putting, Error, "the client has left");
  assertEquals(logged(), "");
});

Deno.test("a lease is gone if either the leader or this member says so, and gets an id if it has none", async () => {
  const { call, node } = testBackend();
  const { ID } = await call("Lease.leaseGrant", { TTL: 9n });
  assertNotEquals(ID, 0n);
  for (const [asked, answer] of [[ID, "-1"], [0n, "5"]]) {
    node.ask = () => Promise.resolve(fromText(answer));
    assertEquals((await call("Lease.leaseTimeToLive", { ID: asked })).TTL, -1n);
  }
});

Deno.test("an observer hears of each leader and each of its values once", async () => {
  const { call, dispatcher } = testBackend();
  const name = fromText("e");
  const caller = new AbortController();
  const seen: string[] = [];
  const { observe } = dispatcher.services.get("Election")!.streaming!;
  const observing = outcomeOf((async () => {
    for await (const { kv } of observe!([{ name }], { user: "", signal: caller.signal })) {
      if (seen.push(toText(kv.value)) > 9) break;
    }
  })());
  for (const ID of [1n, 2n]) await call("Lease.leaseGrant", { ID, TTL: 9n });
  const { leader } = await call("Election.campaign", { name, lease: 1n, value: "a" });
  call("Election.campaign", { name, lease: 2n, value: "c" });
  for (const method of ["proclaim", "resign"]) {
    await turn();
    await call(`Election.${method}`, { leader, value: "b" });
  }
  await turn();
  caller.abort(new Error("Gone"));
  assertEquals([await observing, seen], ["Gone", ["a", "b", "c"]]);
});

ifAllowed.test("a follower on a full disk sends etcd's Go client elsewhere, except for what it can serve", async () => {
  const { dispatcher, node } = testBackend({}, 2);
  const http2Options = { onStream: dispatcher.onStream.bind(dispatcher) };
  const listener = await listen("http://127.0.0.1:0", () => new Response(), {
    tls: undefined,
    clock: undefined,
    http2Options,
  });
  await using _listener = { [Symbol.asyncDispose]: listener.close };
  await using kv: AnyMessage = grpcClient(api.KV, listener.url);
  await using maintenance: AnyMessage = grpcClient(api.Maintenance, listener.url);
  const go = { metadata: { "client-api-version": "3.4" } };
  const key = fromText("k");
  const [full, elsewhere] = [
    { diskError: new Error("Full"), leader: 2n },
    "there is no connection available",
  ];
  const cases: [state: object, () => Promise<unknown>, outcome: string][] = [
    [full, () => kv.range({ key }, go), elsewhere],
    [full, () => kv.range({ key }), "ok"],
    [full, () => kv.range({ key, serializable: true }, go), "ok"],
    [full, () => maintenance.status({}, go), "ok"],
    [{ ...full, leader: 1n }, () => kv.range({ key }, go), "ok"],
    [{ ...full, leader: undefined }, () => kv.range({ key }, go), "ok"],
    [{ ...full, diskError: undefined }, () => kv.range({ key }, go), "ok"],
    [
      { leader: undefined },
      () => kv.range({ key }, { metadata: { hasleader: "true" } }),
      "no leader",
    ],
  ];
  for (const [at, [state, run, outcome]] of cases.entries()) {
    Object.assign(node, state);
    assertEquals(await passed(run()), outcome, `case ${at}`);
  }
});

Deno.test("the JSON gateway passes over nulls and numbers when it looks for unknown names of enums", async () => {
  const { post } = withGateway();
  const statusOf = async (fields: object) => {
    const request_range = { key: "YQ==", unknown: "x", ...fields };
    return (await post(
      "kv/txn",
      JSON.stringify({ success: [{ request_put: null, request_range }] }),
    )).status;
  };
  const orders = [2, "DESCEND", "DOWN"].map((sort_order) => statusOf({ sort_order }));
  assertEquals(await Promise.all(orders), [200, 200, 400]);
});
