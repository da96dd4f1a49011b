import { assertEquals } from "@std/assert";
import { Discovery } from "./_discovery.ts";
import { replace } from "./_test_stubs.ts";
import type { ContainerNetwork } from "./contract.ts";
import { type Forwarding, Ports } from "./mesh/ports.ts";

Deno.test("`Discovery` leads containers to the members on loopback, unless they are of an existing etcd", async () => {
  using stack = new DisposableStack();
  const opened: Forwarding[] = [], network = { gateway: "198.18.0.1" } as ContainerNetwork;
  replace(
    stack,
    Ports.prototype,
    "set",
    (all: Forwarding[]) => Promise.resolve(opened.push(...all)),
  );
  const external = { DISCOVERY_ENDPOINTS: "https://127.0.0.1:1,https://192.0.2.1:2" };
  const own = { ...external, DISCOVERY_CERT: "a" };
  assertEquals(await new Discovery({ discoveryEnv: own }, undefined).variables(), own);
  assertEquals(await new Discovery({ discoveryEnv: external }, network).variables(), external);
  const discovery = new Discovery({ discoveryEnv: own }, network);
  assertEquals(await discovery.variables(), {
    ...own,
    DISCOVERY_ENDPOINTS: "https://node.groundwork.internal:1,https://192.0.2.1:2",
  });
  await discovery.close();
  assertEquals(await discovery.variables(), own);
  assertEquals(opened, [{ hostname: "198.18.0.1", port: 1, app: "127.0.0.1", target: undefined }]);
});
