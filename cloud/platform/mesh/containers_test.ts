/** A mesh that takes this process for one of its node's containers. Its DNS server on the gateway is not opened. */
import { assertEquals } from "@std/assert";
import { getServers } from "node:dns";
import { HttpClient } from "../../../web/http_client/mod.ts";
import { replace } from "../_test_stubs.ts";
import { type DnsOptions, DnsServer } from "./_dns_server.ts";
import { Rig, routeOf } from "./_test_rig.ts";
import { freePort } from "../../../_internal/testing/free_port.ts";
import { ifAllowed } from "../../../_internal/testing/permissions.ts";
import { resolverOf } from "./mesh.ts";

ifAllowed.test("A container reaches and looks up only the applications of its networks", async () => {
  await using rig = new Rig();
  using stack = new DisposableStack();
  const { start } = DnsServer, address = "127.0.0.1";
  let gateway: DnsOptions | undefined, isTaken = true, caller: string | undefined = "web";
  replace(stack, DnsServer, "start", (options: DnsOptions) => {
    if (options.port !== 53) return start(options);
    if (isTaken) return Promise.reject(new Error("It is in use"));
    assertEquals(gateway, undefined);
    gateway = options;
    return Promise.resolve({ close() {} });
  });
  const network = {
    gateway: address,
    range: `${address}/32`,
    addressFor: () => Promise.resolve(address),
  };
  const mesh = await rig.open("node-1", { network, appAt: () => Promise.resolve(caller) });
  const port = freePort(), published = freePort();
  const replica = rig.httpReplica("node-1", () => new Response("db"));
  const routes = [
    routeOf("db", [replica], {
      targets: [port],
      ports: [{ published, target: port }],
      networks: { back: ["pg"] },
    }),
    routeOf("web", [], { targets: [], networks: { back: [] } }),
    routeOf("other", [], { targets: [], networks: { front: [] } }),
  ];
  rig.update(routes);
  assertEquals(await mesh.variables("web"), {
    DB_URL: `http://${address}:${port}`,
    PG_URL: `http://${address}:${port}`,
  });
  assertEquals(await mesh.variables("other"), {});
  assertEquals(mesh.problems(), ["Containers have no DNS server. It is in use"]);
  isTaken = false;
  for (const _ of [1, 2]) rig.tick();
  rig.update(routes.toReversed());
  await mesh.variables();
  assertEquals(mesh.problems(), []);

  const { zone, resolversFor } = gateway!;
  const look = async (name: string | undefined) => {
    caller = name;
    await using client = new HttpClient();
    const get = (to: number) =>
      client.request(`http://${address}:${to}/`).then(
        (response) => response.text(),
        () => "refused",
      );
    const names = typeof zone === "function" ? await zone(address) : zone;
    return [await get(port), await get(published), names.routeOf("pg")?.app];
  };
  assertEquals(await look("web"), ["db", "db", "db"]);
  assertEquals(await look("other"), ["refused", "db", undefined]);
  assertEquals(await look(undefined), ["db", "db", undefined]);
  assertEquals([resolversFor!(address).length, resolversFor!("192.0.2.1")], [
    getServers().length,
    [],
  ]);
});

Deno.test("`resolverOf()` reads addresses with and without a port", () => {
  assertEquals(
    ["192.0.2.1", "192.0.2.1:54", "2001:db8::1", "[2001:db8::1]:54"].map(resolverOf).map(
      Object.values,
    ),
    [["192.0.2.1", 53], ["192.0.2.1", 54], ["2001:db8::1", 53], ["2001:db8::1", 54]],
  );
});
