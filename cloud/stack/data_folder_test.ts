import { assertEquals } from "@std/assert";
import { mkdirSync, mkdtempSync, renameSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import { isLost, replacementOf } from "./data_folder.ts";

ifAllowed.test("`isLost()` tells a deleted folder from one that a restore is replacing", () => {
  const parent = mkdtempSync(join(tmpdir(), "folder-"));
  const folder = join(parent, "sql");
  mkdirSync(replacementOf(folder));
  assertEquals(isLost(folder), false);
  renameSync(replacementOf(folder), folder);
  assertEquals(isLost(folder), false);
  rmSync(parent, { recursive: true });
  assertEquals(isLost(folder), true);
});
