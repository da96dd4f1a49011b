import { assertEquals } from "@std/assert";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import { save, scene } from "../methods/_test_repositories.ts";

ifAllowed.test("`grep -W` shows the comment above a function", async () => {
  using place = await scene();
  await save(place.git, "a", "first\n\n// Note\nsecond\n body\n");
  assertEquals(await place.git.run(["grep", "-W", "body"]), "a-// Note\na=second\na: body\n");
});
