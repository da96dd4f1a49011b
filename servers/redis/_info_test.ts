import { assertStringIncludes } from "@std/assert";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import { RedisServer } from "./mod.ts";

ifAllowed.test("INFO needs no permission but the network (Deno)", {
  permissions: { net: true, sys: false, env: false },
}, async () => {
  await using server = await RedisServer.start({ port: 0 });
  const connection = await Deno.connect({ hostname: "127.0.0.1", port: server.port });
  await connection.write(new TextEncoder().encode("INFO everything\r\nQUIT\r\n"));
  assertStringIncludes(await new Response(connection.readable).text(), "total_system_memory:0\r\n");
});
