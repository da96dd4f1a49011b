import { assertEquals, assertStringIncludes } from "@std/assert";
import { STD_FLAGS } from "../../../_internal/testing/deno.ts";
import { temporaryFolder } from "../../../_internal/testing/folders.ts";
import { ifAllowed } from "../../../_internal/testing/permissions.ts";
import { PageIndex } from "../../../servers/elasticsearch/pages/mod.ts";
import { serve } from "../../../web/mod.ts";

ifAllowed.test("`crawl` fills an index as deep as it is told, and makes no folder for a wrong URL", async () => {
  using folder = temporaryFolder();
  await using site = serve({ port: 0 }, ({ url }) => {
    const level = Number(new URL(url).pathname.slice(1));
    return new Response(`<p>level${level} <a href="/${level + 1}">Next</a>`, {
      headers: { "content-type": "text/html" },
    });
  });
  const crawl = async (...args: string[]) => {
    const program = [
      "run",
      "-A",
      "--unstable-lazy-dynamic-imports",
      ...STD_FLAGS,
      import.meta.resolve("../../cli.ts"),
    ];
    const { code, stdout } = await new Deno.Command(Deno.execPath(), {
      args: [...program, "crawl", ...args],
      cwd: folder.path,
    }).output();
    return { code, out: new TextDecoder().decode(stdout) };
  };
  assertEquals((await crawl("not a URL")).code, 2);
  assertEquals([...Deno.readDirSync(folder.path)], []);

  const { code, out } = await crawl(site.url, "--depth", "2", "--delay", "0", "--index", "site");
  assertEquals(code, 0);
  assertStringIncludes(out, "Pages in site: 3 added\n");
  await using pages = await PageIndex.open(`${folder.path}/site`);
  assertEquals((await pages.search("level2")).hits.map(({ id }) => id), [`${site.url}/2`]);
});
