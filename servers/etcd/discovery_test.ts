import { assertEquals } from "@std/assert";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import { eventually } from "../../_internal/testing/until.ts";
import { BalancedClient, RpcServer } from "../../rpc/mod.ts";
import { withServer } from "../../raft/testdata/cluster.ts";

const start = (name: string) => RpcServer.start({ services: { Who: { name: () => name } } });

ifAllowed.test("a BalancedClient follows registrations, and goes on without the store", () =>
  withServer({}, async (store, server) => {
    await using a = await start("a");
    await using b = await start("b");
    const first = await store.register("who", a.url, { ttlMs: 600_000 });
    await using client = await BalancedClient.connect(store.resolver("who"), {
      refreshMs: 3_600_000,
    });
    const reached = async () => {
      const names = await Promise.all(Array.from({ length: 30 }, () => client.call("Who.name")));
      return [...new Set(names)].sort().join();
    };
    assertEquals(await reached(), "a");
    // As a program in another language would register.
    const { ID } = await store.call("Lease", "leaseGrant", { TTL: 600n });
    const announce = (lease: bigint) =>
      store.put(`who/${b.url}`, JSON.stringify({ Addr: b.url }), { lease });
    await announce(ID);
    await eventually(async () => await reached() === "a,b");
    await store.call("Lease", "leaseRevoke", { ID });
    await eventually(async () => await reached() === "a");
    await announce(0n);
    await first.close();
    await eventually(async () => await reached() === "b");
    await server.close();
    assertEquals(await reached(), "b");
  }));
