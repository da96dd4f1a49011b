import { assertEquals, assertStringIncludes } from "@std/assert";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import { createGitHost } from "./host.ts";
import { HAVE_GIT, realGit } from "../tests/_test_support.ts";

ifAllowed.test({
  name: `a host packs what is pushed and removes what killed pushes left${
    HAVE_GIT ? "" : " (ignored: git is not installed)"
  }`,
  ignore: !HAVE_GIT,
  async fn() {
    const root = await Deno.makeTempDir();
    const [hosted, work] = [`${root}/one.git`, `${root}/work`];
    await realGit(root, "init", "-q", "--bare", hosted);
    await realGit(root, "init", "-q", work);
    await realGit(hosted, "config", "receive.unpackLimit", "1");
    await realGit(hosted, "config", "gc.autoPackLimit", "2");
    await Deno.mkdir(`${hosted}/objects/tmp_objdir-incoming-running`);
    await Deno.mkdir(`${hosted}/objects/tmp_objdir-incoming-killed`);
    const twoHoursAgo = new Date(Date.now() - 7_200_000);
    await Deno.utime(`${hosted}/objects/tmp_objdir-incoming-killed`, twoHoursAgo, twoHoursAgo);
    const before = [Deno.cwd(), Deno.env.get("GIT_DIR")];
    const packed = Promise.withResolvers();
    const host = createGitHost({
      root,
      authorize: () => true,
      onPacked: (name, error) => packed.resolve([name, error]),
    });
    await using server = Deno.serve({ hostname: "127.0.0.1", port: 0, onListen() {} }, host);
    for (const message of ["one", "two", "three"]) {
      await realGit(work, "commit", "--allow-empty", "-qm", message);
      await realGit(work, "push", `http://127.0.0.1:${server.addr.port}/one.git`, "HEAD");
    }
    assertEquals(await packed.promise, ["one.git", undefined]);
    const list = (path: string) =>
      [...Deno.readDirSync(`${hosted}/${path}`)].map(({ name }) => name);
    assertEquals(list("objects/pack").filter((name) => name.endsWith(".pack")).length, 1);
    assertEquals(list("objects").filter((name) => name.startsWith("tmp_")), [
      "tmp_objdir-incoming-running",
    ]);
    assertEquals((await realGit(hosted, "log", "--format=%s")).out, "three\ntwo\none\n");
    const graph = Deno.readFileSync(`${hosted}/objects/info/commit-graph`);
    assertStringIncludes(new TextDecoder().decode(graph), "BDAT");
    assertEquals((await realGit(hosted, "commit-graph", "verify")).code, 0);
    assertEquals([Deno.cwd(), Deno.env.get("GIT_DIR")], before);
    await Deno.remove(root, { recursive: true });
  },
});
