// @ts-nocheck: tests need no type annotations
import { assertEquals, assertMatch, assertRejects } from "@std/assert";
import { stub } from "@std/testing/mock";
import { collectAndFinalize } from "../../_internal/testing/finalizers.ts";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import { serve } from "../../web/server/mod.ts";
import { readTextIfAny, temporaryDirectory, writeFile } from "../_files.ts";
import { GitError } from "../errors.ts";
import { Git } from "../git.ts";
import { ENV } from "../tests/_test_support.ts";
import { createGitHost } from "./host.ts";
import { HttpTransport } from "./http_transport.ts";

ifAllowed.test("a refused token in a URL is a failed authentication", async () => {
  await using server = serve({ port: 0 }, () => new Response(null, { status: 401 }));
  const logins = {
    "": "needs a login",
    "t@": "Authentication failed",
    "t:@": "Authentication failed",
  };
  for (const [login, message] of Object.entries(logins)) {
    const transport = new HttpTransport(`${server.url.replace("//", `//${login}`)}/a.git`);
    await assertRejects(() => transport.open("git-upload-pack", 2), GitError, message);
    await transport.close();
  }
});

ifAllowed.test("a push whose response is lost is not reported as rejected", async () => {
  using root = temporaryDirectory();
  const host = createGitHost({ root: `${root.path}/host`, authorize: () => true, create: true });
  await using server = serve({ port: 0 }, (request) => host(request));
  const git = await Git.init(`${root.path}/work`, { env: { ...ENV, HOME: root.path } });
  await git.commit("first", { allowEmpty: true });

  // A real connection would not do, since Deno's `fetch()` repeats the request by itself.
  const { fetch } = globalThis;
  let posts = 0;
  using _fetch = stub(globalThis, "fetch", async (url, init) => {
    const response = await fetch(url, init);
    if (init.method !== "POST" || posts++ > 0) return response;
    await response.arrayBuffer();
    throw new TypeError("connection reset");
  });

  const error = await assertRejects(() => git.push(`${server.url}/a.git`, ["HEAD"]), GitError);
  assertEquals([error.code, posts], ["io", 2]);
  assertMatch(error.message, /the push may have taken effect/);
});

ifAllowed.test("an LFS download that ends early is retried", async () => {
  using root = temporaryDirectory();
  const content = "large ".repeat(1000);
  const host = createGitHost({ root: `${root.path}/host`, authorize: () => true, create: true });
  let cuts = 1;
  await using server = serve({ port: 0 }, (request) => {
    const isDownload = request.method === "GET" && /[\da-f]{64}$/.test(request.url);
    return isDownload && cuts-- > 0 ? new Response(content.slice(0, 100)) : host(request);
  });
  const url = `${server.url}/a.git`;
  const env = { ...ENV, HOME: root.path };
  const git = await Git.init(`${root.path}/work`, { env, initialBranch: "main" });
  await git.run(["lfs", "track", "*.bin"]);
  writeFile(`${root.path}/work/a.bin`, content);
  await git.stage(["."]);
  await git.commit("large");
  await git.push(url, ["main"]);

  const clone = (name) => Git.clone(url, `${root.path}/${name}`, { env, branch: "main" });
  await clone("once");
  assertEquals([readTextIfAny(`${root.path}/once/a.bin`), cuts], [content, -1]);
  cuts = Infinity;
  const error = await assertRejects(() => clone("always"), GitError, "100 of 6000 bytes");
  assertEquals(error.code, "corrupt");
});

ifAllowed.test("a response outlives a garbage collection before its first packet is read", async () => {
  await using server = serve({ port: 0 }, () => new Response("0009Hello"));

  for (const options of [{}, { lowSpeed: { bytesPerSecond: 1, seconds: 600 } }]) {
    const transport = new HttpTransport(`${server.url}/a.git`, options);
    const packets = await transport.request("git-upload-pack", new Uint8Array(4));
    await collectAndFinalize();

    assertEquals(await packets.next(), new TextEncoder().encode("Hello"));
    assertEquals(await packets.next(), undefined);
    await transport.close();
  }
});
