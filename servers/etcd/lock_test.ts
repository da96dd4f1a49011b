import { assertEquals, assertRejects } from "@std/assert";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import { findProgram } from "../../_internal/testing/programs.ts";
import { eventually } from "../../_internal/testing/until.ts";
import { GrpcError } from "../../rpc/grpc/mod.ts";
import { main } from "./raft_cli.ts";
import { RaftError } from "../../raft/internal.ts";
import { temporaryFolder, withServer } from "../../raft/testdata/cluster.ts";

ifAllowed.test("a key without a lease neither blocks a lock for ever nor leads an election", () =>
  withServer({}, async (client) => {
    await client.put("report/state", "running");
    await assertRejects(() => client.lock("report"), GrpcError, '"report/state" has no lease');
    await assertRejects(() => client.campaign("report", "me"), GrpcError, "has no lease");
    assertEquals(await client.leader("report"), undefined);
    assertEquals((await client.list({ prefix: "report/" })).length, 1);
  }));

ifAllowed.test("Lock.lost is aborted when the key is deleted, and not when the lock is closed", () =>
  withServer({}, async (client, server) => {
    await using watched = await client.lock("a");
    await eventually(() => server.stats().watchers);
    await client.put(watched.key, "rewritten");
    assertEquals(watched.lost.aborted, false);
    await client.delete(watched.key);
    await eventually(() => watched.lost.aborted);
    assertEquals(watched.lost.reason.code, "not_held");
    await using brief = await client.lock("a");
    await client.delete(brief.key);
    await assertRejects(() => brief.put("b", ""), RaftError);
    const closed = await client.lock("a");
    await closed.close();
    assertEquals([brief.lost.aborted, closed.lost.aborted], [true, false]);
  }));

Deno.test("raft lock ends the programs that its command started when the lock is lost (e2e)", {
  ignore: findProgram("ps") === undefined,
}, () =>
  withServer({}, async (client, { url }) => {
    using folder = temporaryFolder();
    const file = `${folder.path}/state`;
    const job = `trap 'echo ended >"$0"; exit' TERM; echo running >"$0"; sleep 150 & wait`;
    const errors: string[] = [];
    const exit = main(
      ["lock", "L", "--endpoint", url, "--", "sh", "-c", 'sh -c "$0" "$1"; true', job, file],
      { output() {}, error: (line) => errors.push(line) },
    );
    await eventually(() => Deno.readTextFileSync(file) === "running\n");
    await client.call("Lease", "leaseRevoke", { ID: (await client.leader("L"))!.lease });
    assertEquals([await exit, errors], [1, ["The lock was lost, so the command was ended"]]);
    await eventually(() => Deno.readTextFileSync(file) === "ended\n");
  }));

ifAllowed.test("EtcdClient.watch() begins at the call, not at the first next()", () =>
  withServer({}, async (client, { member }) => {
    await client.put("k", "before");
    const own = client.watch("k");
    await client.put("k", "1");
    assertEquals((await own.next()).value.kv.text(), "1");
    await own.return(undefined);
    const others = client.watch("k");
    await others.ready;
    await member.call("KV", "deleteRange", { key: new TextEncoder().encode("k") });
    assertEquals((await others.next()).value.type, "delete");
    await others.return(undefined);
  }));
