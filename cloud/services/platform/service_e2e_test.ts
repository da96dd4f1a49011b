import { assert, assertEquals, assertStringIncludes } from "@std/assert";
import { join } from "@std/path";
import { temporaryFolder } from "../../../_internal/testing/folders.ts";
import { ifAllowed } from "../../../_internal/testing/permissions.ts";
import { Stack } from "../../stack/stack.ts";
import { webConsole } from "../console/service.ts";
import { openMember, PlatformNode } from "../../platform/_test_internal.ts";
import { platformService } from "./service.ts";

ifAllowed.test("the stack's page shows a cluster while it runs, and never its token", async () => {
  await using cleanup = new AsyncDisposableStack();
  const { path } = cleanup.use(temporaryFolder()), data = join(path, "cluster");
  const services = [platformService({ data }), webConsole({ port: 0 })];
  await cleanup.use(new Stack(services, { dataDir: join(path, "stack") })).start();
  const page = async () => await (await fetch(`${services[1]!.endpoints[0]!.url}platform`)).text();
  assertStringIncludes(await page(), "No cluster runs");
  {
    await using running = new AsyncDisposableStack();
    const settings = { httpPort: 0, httpsPort: 0 };
    const member = running.use(await openMember({ folder: data, port: 0, etcdPort: 0, settings }));
    const node = running.adopt(await PlatformNode.start(member), (node) => node.close("stop"));
    const source = { kind: "folder", path: import.meta.dirname! } as const;
    await node.api.deploy([{ name: "shop", source, command: ["none"], replicas: 0 }]);
    const text = await page();
    assertStringIncludes(text, "Healthy nodes: 1 of 1");
    assertStringIncludes(text, "<td>shop</td>");
    assert(!text.includes(member.token));
    const statusOf = async (path: string, token = "") => {
      const headers = { authorization: `Bearer ${token}` };
      const response = await fetch(`http://${member.address}${path}`, { headers });
      await response.body?.cancel();
      return response.status;
    };
    const paths = [
      "/console/",
      "/console/script.js",
      "/console-api/view",
      "/console-api/logs?app=shop",
    ];
    assertEquals(await Promise.all(paths.map((path) => statusOf(path))), [200, 200, 401, 401]);
    assertEquals(await statusOf("/console-api/view?app=shop", member.token), 200);
  }
  assertStringIncludes(await page(), "No cluster runs");
});
