import { assertEquals } from "@std/assert";
import { join } from "@std/path";
import { temporaryFolder } from "../../_internal/testing/folders.ts";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import { FolderLock, mayHoldFolder } from "./running.ts";

ifAllowed.test("`mayHoldFolder()` is true until a stack that stops has released its lock", async () => {
  using folder = temporaryFolder();
  {
    using lock = (await FolderLock.take(folder.path))!;
    lock.publish({ pid: 7, startedAt: "", control: "", token: "" });
    assertEquals([mayHoldFolder(7, folder.path), mayHoldFolder(8, folder.path)], [true, false]);

    Deno.removeSync(join(folder.path, "stack.json"));
    assertEquals(mayHoldFolder(7, folder.path), true);
  }
  assertEquals(mayHoldFolder(7, folder.path), false);
});
