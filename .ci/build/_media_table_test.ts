import { assert, assertEquals } from "@std/assert";
import * as original from "@std/media-types";
import { toFileUrl } from "@std/path";
import { STD_FLAGS } from "../../_internal/testing/deno.ts";
import { temporaryFolder } from "../../_internal/testing/folders.ts";
import { vendorStd, writeFile } from "./compile.ts";

Deno.test("The short table of media types gives the same results (Deno)", async () => {
  using folder = temporaryFolder();
  const std = STD_FLAGS.filter((flag) => flag.startsWith("--import-map="));
  const files = await vendorStd("_std", ['/_std/media-types.js"'], std);
  for (const [path, code] of files) writeFile(`${folder.path}/${path}`, code);
  const code = files.get("_std/media-types.js")!;
  assert(code.length < 40_000, `The table has not been found: ${code.length} bytes`);

  writeFile(`${folder.path}/_std/media-types.js`, `${code}\nexport { db_default };`);
  const short = await import(toFileUrl(`${folder.path}/_std/media-types.js`).href);
  const rows = Object.entries<{ extensions?: string[] }>(short.db_default);
  assert(rows.length > 900);
  for (const [type, { extensions = [] }] of rows) {
    for (const name of [type, ...extensions]) {
      assertEquals(short.contentType(name), original.contentType(name), name);
      assertEquals(short.typeByExtension(name), original.typeByExtension(name), name);
    }
  }
});
