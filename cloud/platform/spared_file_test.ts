import { assertEquals, assertThrows } from "@std/assert";
import { temporaryFolder } from "../../_internal/testing/folders.ts";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import { PlatformError } from "./platform_error.ts";
import { readSpared, writeSpared } from "./spared_file.ts";

ifAllowed.test("`readSpared()` falls back on the copy, and fails only if neither is whole", () => {
  using folder = temporaryFolder();
  const path = `${folder.path}/file`, read = () => readSpared(path, "Restore it");
  assertEquals(read(), undefined);
  writeSpared(path, "[1]");
  Deno.writeTextFileSync(path, "[");
  assertEquals(read(), [1]);
  Deno.removeSync(`${path}.spare`);
  assertThrows(read, PlatformError, "it is damaged. Restore it");
  assertThrows(() => readSpared(folder.path, ""), PlatformError, "Cannot read");
});

ifAllowed.test("`writeSpared()` does without the copy only on a full disk", () => {
  using folder = temporaryFolder();
  const path = `${folder.path}/file`;
  // A link to itself can be neither read nor written.
  Deno.symlinkSync("file.spare", `${path}.spare`);
  assertThrows(() => writeSpared(path, "[1]"), PlatformError, "Cannot read");
  assertEquals(readSpared(path, ""), [1]);
});
