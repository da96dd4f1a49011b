import { assertEquals, assertRejects, assertStringIncludes } from "@std/assert";
import { ifAllowed } from "../../../_internal/testing/permissions.ts";
import { RealFileSystem } from "../../../_internal/disk/file_system.ts";
import { SearchError, SearchIndex } from "../mod.ts";
import { Folder } from "../storage/folder.ts";

const schemaOf = (language: string) =>
  ({
    fields: { text: { type: "text", analyzer: "stems" } },
    analysis: {
      analyzer: { stems: { tokenizer: "standard", filter: [{ type: "stemmer", language }] } },
    },
  }) as const;

Deno.test("a new index cannot have the Serbian stemmer", async () => {
  await assertRejects(
    () => SearchIndex.open(undefined, schemaOf("Serbian")),
    SearchError,
    'there is no stemmer "serbian"',
  );
});

ifAllowed.test("an index that was stored with the Serbian stemmer opens with a warning", async () => {
  const path = await Deno.makeTempDir();
  try {
    await (await SearchIndex.open(path, schemaOf("russian"))).close();
    const folder = new Folder(path, new RealFileSystem(), undefined);
    const manifest = JSON.stringify(folder.readManifest()).replace("russian", "serbian");
    folder.commit(JSON.parse(manifest), []);
    folder.close();

    const messages: string[] = [];
    await using index = await SearchIndex.open(path, {
      ...schemaOf("serbian"),
      log: ({ message }) => messages.push(message),
    });
    assertStringIncludes(messages.join(), "Serbian words are not stemmed");

    await index.put("1", { text: "gradovima" });
    const { hits } = await index.search({
      query: { type: "term", field: "text", value: "gradovima" },
    });
    assertEquals(hits.map(({ id }) => id), ["1"]);
  } finally {
    await Deno.remove(path, { recursive: true });
  }
});
