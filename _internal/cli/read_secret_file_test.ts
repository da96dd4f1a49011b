import { assertEquals, assertThrows } from "@std/assert";
import { temporaryFolder } from "../testing/folders.ts";
import { ifAllowed } from "../testing/permissions.ts";
import { readSecretFile } from "./server_options.ts";

ifAllowed.test("`readSecretFile()` refuses a password with NULs, which nobody could type", () => {
  using folder = temporaryFolder();
  const path = `${folder.path}/password`;
  Deno.writeTextFileSync(path, "\ufeffsecret\r\n");
  assertEquals(readSecretFile(path), "secret");

  Deno.writeTextFileSync(path, "s\0e\0");
  assertThrows(() => readSecretFile(path), Error, "it has NUL characters. Save it as UTF-8.");
});
