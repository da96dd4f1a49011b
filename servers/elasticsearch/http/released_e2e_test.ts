// @ts-nocheck: tests need no type annotations
/** A folder that the released version has written, with the numbers that it has rounded. */
import { assert, assertEquals } from "@std/assert";
import { join, toFileUrl } from "@std/path";
import { temporaryFolder } from "../../../_internal/testing/folders.ts";
import { runWithHeap } from "../../../_internal/testing/deno.ts";
import { ifAllowed } from "../../../_internal/testing/permissions.ts";
import { fileIn } from "../../../_internal/testing/moved_paths.ts";
import { setting } from "../../../_internal/testing/settings.ts";
import { check } from "../_test_store.ts";
import { open } from "./_test_client.ts";

const RELEASED = setting("GROUNDWORK_V0_1_0_BUILD_2");
const BIG = "1234567890123456789";

/** The search that the manual gives. */
function searchOfManual(): string {
  const page = Deno.readTextFileSync(
    new URL("../../../docs/guides/upgrading_from_0_1.md", import.meta.url),
  );
  return /## Rounded numbers in Elasticsearch[^]*?```json\n([^]*?)```/.exec(page)![1]!;
}

ifAllowed.test(
  `a released folder opens, takes 64-bit longs, and shows what was rounded${
    RELEASED ? "" : " (needs GROUNDWORK_V0_1_0_BUILD_2)"
  }`,
  { ignore: !RELEASED },
  async () => {
    using folder = temporaryFolder();
    const dataDir = folder.path;
    await runWithHeap(
      256,
      `import { open } from "${
        toFileUrl(fileIn(RELEASED!, "servers/elasticsearch/http/_test_client.ts"))
      }";
      const api = await open({ dataDir: ${JSON.stringify(dataDir)} });
      const properties = { code: { type: "keyword" }, n: { type: "long" } };
      await api.ok("PUT /orders", { aliases: { live: {} }, mappings: { properties } });
      await api.ok("PUT /removed");
      await api.ok("PUT /orders/_doc/sound", '{"code":123,"user":null,"n":5}');
      await api.ok("PUT /orders/_doc/keyword", '{"code":${BIG}}');
      await api.ok("PUT /orders/_doc/double", '{"user":-${BIG}}');
      await api.ok("POST /orders/_flush");
      await api.ok("POST /orders/_bulk", '{"index":{"_id":${BIG}}}\\n{}\\n');
      Deno.exit();`,
    );
    Deno.removeSync(join(dataDir, "removed"), { recursive: true });
    {
      await using api = await open({ dataDir });
      assertEquals((await api.ok("GET /_cluster/health")).status, "green");
      const { hits } = await api.ok("POST /live/_search?sort=_id", searchOfManual());
      assertEquals(hits.hits.map(({ _id }) => _id), ["1234567890123456800", "double", "keyword"]);
      await api.ok("PUT /orders/_doc/long", `{"n":${BIG}}`);
      await api.ok("POST /orders/_update_by_query?refresh", {});
      await api.ok("POST /orders/_forcemerge");
    }
    assert(await check("--data", dataDir));
    await using api = await open({ dataDir });
    assertEquals(await api.ids("live", { query: { term: { code: BIG } } }), "keyword");
    assertEquals(await api.ids("live", { query: { term: { n: BIG } } }), "long");
    assertEquals(await api.ids("live", { query: { range: { n: { lt: BIG } } } }), "sound");
  },
);
