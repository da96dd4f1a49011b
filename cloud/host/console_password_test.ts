import { assertEquals, assertMatch, assertNotEquals } from "@std/assert";
import { isWindows } from "../../_internal/platform.ts";
import { temporaryFolder } from "../../_internal/testing/folders.ts";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import { madeUpPassword } from "./console_password.ts";

ifAllowed.test("madeUpPassword() keeps a password in a private file, and replaces a damaged one", () => {
  using folder = temporaryFolder();
  const path = `${folder.path}/console.json`;
  const first = madeUpPassword(folder.path);
  assertEquals(madeUpPassword(folder.path), first);
  if (!isWindows()) assertEquals(Deno.statSync(path).mode! & 0o777, 0o600);

  for (const text of ["", "null", '{"version":1,"password":""}']) {
    Deno.writeTextFileSync(path, text);
    const password = madeUpPassword(folder.path);
    assertMatch(password, /^\w{24}$/);
    assertNotEquals(password, first);
  }
});
