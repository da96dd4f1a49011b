import { assertThrows } from "@std/assert";
import { join } from "node:path";
import { folderWith } from "../testing/_test_folder.ts";
import { refuseOldTestcontainers } from "./_other_clients.ts";

Deno.test("Testcontainers that would use the machine's Docker are refused by their version", () => {
  const installed = (version: string) => JSON.stringify({ name: "testcontainers", version });
  using npm = folderWith({ "node_modules/testcontainers/package.json": installed("8.6.1") });
  using pnpm = folderWith({ "node_modules/.pnpm/testcontainers@7.24.0_x/keep": "" });
  using fine = folderWith({ "node_modules/testcontainers/package.json": installed("8.10.0") });

  assertThrows(() => refuseOldTestcontainers(join(npm.path, "api")), Error, "8.6.1");
  assertThrows(() => refuseOldTestcontainers(pnpm.path), Error, "upgrade it to 8.9");
  refuseOldTestcontainers(fine.path);
});
