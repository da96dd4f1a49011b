// @ts-nocheck: tests need no type annotations
import { assertEquals } from "@std/assert";
import { serve } from "../../web/server/mod.ts";
import { Git } from "../git.ts";
import { env } from "../methods/_test_repositories.ts";
import { accessRules, createGitHost } from "../transport/host.ts";
import { testWithGit } from "./_test_workshop.ts";

testWithGit("a comment in `.netrc` supplies no password", async ({ root, sh }) => {
  const host = createGitHost({ root, authorize: accessRules("ada new read *") });
  await using server = serve({ port: 0, hostname: "127.0.0.1" }, host);
  await sh("echo 'machine 127.0.0.1 login ada password new # was: password old' > .netrc");
  const expected = await sh(`HOME=${root} git ls-remote ${server.url}/up`);

  const git = await Git.open(`${root}/up`, { env: { ...env, HOME: root } });
  assertEquals(await git.run(["ls-remote", `${server.url}/up`]), `${expected}\n`);
});
