import { existsSync } from "node:fs";
import { assertEquals } from "@std/assert";
import { join } from "@std/path";
import { temporaryFolder } from "../../../_internal/testing/folders.ts";
import { ConnectClient, TOKEN } from "../../../_internal/testing/kv_connect.ts";
import { ifAllowed } from "../../../_internal/testing/permissions.ts";
import { Stack } from "../../stack/stack.ts";
import { shardedService } from "./service.ts";

ifAllowed.test("shardedService() asks for the password, and keeps its data over a restart and in a backup", async () => {
  using folder = temporaryFolder();
  const [original, copy] = [join(folder.path, "original"), join(folder.path, "copy")];
  for (const dataDir of [original, original, copy]) {
    const service = shardedService({ port: 0 });
    await using stack = new Stack([service], { dataDir, password: TOKEN });
    await stack.start();
    await using kv = new ConnectClient(service.endpoints[0]!.url);
    if (!existsSync(copy)) {
      assertEquals((await kv.post("/", "", { authorization: "Bearer groundwork" })).status, 401);
      await kv.put("name", "Ada");
      Deno.mkdirSync(join(copy, "sharded"), { recursive: true });
      await service.backup!(join(copy, "sharded"));
    }
    assertEquals(await kv.get("name"), "Ada");
    await service.verify!();
  }
});
