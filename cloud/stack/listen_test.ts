import { assert, assertEquals, assertRejects } from "@std/assert";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import { listenHttp } from "./listen.ts";
import { reachableAddress } from "./reachable_address.ts";
import { RequestMetrics } from "./metrics.ts";
import type { ServiceContext } from "./service.ts";

ifAllowed.test("`listenHttp()` moves a default port that is taken, says so, and remembers it", async () => {
  const listener = Deno.listen({ hostname: "127.0.0.1", port: 0 });
  const { port } = listener.addr as Deno.NetAddr;
  const dataDir = await Deno.makeTempDir();
  const lines: string[] = [];
  const context: ServiceContext = {
    hostname: "127.0.0.1",
    dataDir,
    signal: new AbortController().signal,
    services: [],
    metrics: new RequestMetrics(),
    log: (line) => void lines.push(line),
  };
  const choice = { name: "console", option: "--port", defaultPort: port };
  const handler = () => new Response("hello");
  const server = await listenHttp(context, { ...choice, port: undefined }, handler);
  const moved = server.addr.port;
  assertEquals(lines, [`Port ${port} is taken: console is on port ${moved}`]);
  assertEquals(await (await fetch(`http://127.0.0.1:${moved}/`)).text(), "hello");
  await assertRejects(
    () => listenHttp(context, { ...choice, name: "other", port }, handler),
    Error,
    `port ${port} is taken; choose another with --port`,
  );
  await assertRejects(
    () => listenHttp(context, { ...choice, port: undefined }, handler),
    Error,
    `port ${moved} is taken, which console had here before; choose another with --port`,
  );
  await server.close();
  listener.close();
  const again = await listenHttp(context, { ...choice, port: undefined }, handler);
  assertEquals(again.addr.port, moved, "although the default is free now");
  await again.close();
  await Deno.remove(dataDir, { recursive: true });
});

ifAllowed.test("`reachableAddress()` gives an address that the machine has", () => {
  assertEquals(reachableAddress("127.0.0.1"), "127.0.0.1");
  assertEquals(reachableAddress("::1"), "::1");
  const own = Deno.networkInterfaces().map(({ address }) => address);
  assert(["127.0.0.1", ...own].includes(reachableAddress("0.0.0.0")));
  assertEquals(reachableAddress("::"), reachableAddress("0.0.0.0"));
});
