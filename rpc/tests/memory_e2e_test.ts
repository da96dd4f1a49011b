import { assertEquals, assertLess } from "@std/assert";
import { runWithHeap } from "../../_internal/testing/deno.ts";
import { heapGrowthPerStep } from "../../_internal/testing/heap_growth.ts";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import { IS_SOAK } from "../../_internal/testing/settings.ts";

ifAllowed.test("`RpcRegistry` refuses new endpoints near the end of the heap, and still renews leases", async () => {
  const output = await runWithHeap(
    64,
    `import { RpcRegistry } from "${import.meta.resolve("../mod.ts")}";
    await using registry = new RpcRegistry();
    const put = async (port) => {
      const body = JSON.stringify({ url: "tcp://a:" + port, version: "x".repeat(15_000), ttlMs: 1e6 });
      const request = new Request("http://localhost/services/A", { method: "PUT", body });
      return (await registry.fetch(request)).status;
    };
    let status = 200;
    for (let port = 1; status === 200; port++) status = await put(port);
    console.log(status, await put(1));`,
    24,
  );
  assertEquals(output, "507 200");
});

ifAllowed.test("The generated code of a protobuf type goes with the type", async () => {
  const bytes = await heapGrowthPerStep(
    `import { parseProto } from "${import.meta.resolve("../protobuf/mod.ts")}";`,
    `const { M } = await parseProto(\`syntax = "proto3"; message M { int32 n = 1; string f\${i} = 2; }\`);
    if (M.decode(M.encode({ n: i })).n !== i) throw new Error("Wrong value");`,
    IS_SOAK ? 100_000 : 4_000,
  );
  assertLess(bytes, IS_SOAK ? 20 : 800);
});
