import { assertEquals, assertStringIncludes } from "@std/assert";
import { temporaryFolder } from "../../_internal/testing/folders.ts";
import { redirectSourceLinks } from "./_source_links.ts";

Deno.test("A page of the package links to a copy of each source file", () => {
  using out = temporaryFolder();
  const folder = `${out.path}/docs/libraries`;
  Deno.mkdirSync(folder, { recursive: true });
  Deno.writeTextFileSync(`${folder}/rpc.md`, "[limits](../../rpc/limits.ts), [kv](kv.md)");
  redirectSourceLinks(out.path, "docs/libraries/rpc.md");

  const copy = "../source/rpc/limits.ts.txt";
  assertEquals(Deno.readTextFileSync(`${folder}/rpc.md`), `[limits](${copy}), [kv](kv.md)`);
  assertStringIncludes(Deno.readTextFileSync(`${folder}/${copy}`), "RpcServerLimits");
});
