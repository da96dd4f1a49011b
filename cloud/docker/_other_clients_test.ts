import { assertEquals, assertThrows } from "@std/assert";
import { join } from "node:path";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import { folderWith } from "../testing/_test_folder.ts";
import { dockerHostOf, PIPE_PREFIX } from "./_address.ts";
import { refuseOldTestcontainers } from "./_other_clients.ts";

ifAllowed.test("Testcontainers that would use the machine's Docker are refused by their version", () => {
  const installed = (version: string) => JSON.stringify({ name: "testcontainers", version });
  using npm = folderWith({ "node_modules/testcontainers/package.json": installed("8.6.1") });
  using pnpm = folderWith({ "node_modules/.pnpm/testcontainers@7.24.0_x/keep": "" });
  using fine = folderWith({ "node_modules/testcontainers/package.json": installed("8.10.0") });

  assertThrows(() => refuseOldTestcontainers(join(npm.path, "api")), Error, "8.6.1");
  assertThrows(() => refuseOldTestcontainers(pnpm.path), Error, "upgrade it to 8.9");
  refuseOldTestcontainers(fine.path);
});

ifAllowed.test("a pipe's address has Docker's own form for the JVM, and outlasts `new URL()` for Node.js", () => {
  const pipe = { path: `${PIPE_PREFIX}name` };
  using maven = folderWith({ "pom.xml": "" });
  using mixed = folderWith({
    "pom.xml": "",
    "node_modules/testcontainers/package.json": '{ "version": "11.0.0" }',
  });

  assertEquals(dockerHostOf(pipe, maven.path), "npipe:////./pipe/name");
  const address = dockerHostOf(pipe, mixed.path);
  for (const path of [new URL(address).pathname, address.slice("npipe://".length)]) {
    assertEquals(path.replaceAll("/", "\\"), pipe.path);
  }
});
