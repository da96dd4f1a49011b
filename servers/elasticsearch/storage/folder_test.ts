import { assertEquals, assertRejects } from "@std/assert";
import { MemoryFileSystem } from "../../../_internal/disk/memory_file_system.ts";
import { SearchError, SearchIndex } from "../mod.ts";
import { Folder, isIndexFolder } from "./folder.ts";

/** A folder after a crash, with one document in a segment and one in the log. */
async function crashed(): Promise<MemoryFileSystem> {
  const fileSystem = new MemoryFileSystem();
  await using index = await SearchIndex.open("/i", { fileSystem });
  await index.put("sealed", {}).then(() => index.flush());
  await index.put("logged", {});
  const copy = fileSystem.crash(() => 0);
  write(copy, "manifest.copy", copy.contents("/i/manifest"));
  return copy;
}

function write(fileSystem: MemoryFileSystem, name: string, bytes: Uint8Array): void {
  const file = fileSystem.create(`/i/${name}`);
  file.append(bytes);
  file.close();
}

Deno.test("A lost file of an index is named, and `repair` keeps the documents of the others", async () => {
  const cases: [lost: RegExp, reason: string, kept?: string][] = [
    [/^manifest$/, "manifest is missing. Run", "sealed,logged"],
    [/\.seg$/, ".seg is missing", "logged"],
    [/\.log$/, ".log", "sealed"],
    [/\.log$|^INVENTORY/, ".log is missing", "sealed"],
    [/^manifest/, "It has no copy"],
    [/^manifest|\.log$/, "It has no copy"],
    [/^manifest$|\.log$/, "It has no copy"],
  ];
  for (const [lost, reason, kept] of cases) {
    const fileSystem = await crashed(),
      open = (repair: boolean) => SearchIndex.open("/i", { fileSystem, repair });
    for (const name of fileSystem.list("/i")) if (lost.test(name)) fileSystem.remove(`/i/${name}`);
    assertEquals(
      (await assertRejects(() => open(kept === undefined), SearchError, reason, `${lost}`)).code,
      "corrupt",
    );
    if (kept === undefined) continue;
    await using index = await open(true);
    assertEquals((await index.search()).hits.map(({ id }) => id).join(), kept);
  }
});

Deno.test("The manifest's copy does not stand in for it if a later log has writes", async () => {
  for (const bytes of [Uint8Array.of(1), Uint8Array.of()]) {
    const fileSystem = await crashed();
    fileSystem.remove("/i/manifest");
    write(fileSystem, "000099.log", bytes);
    await assertRejects(
      () => SearchIndex.open("/i", { fileSystem }),
      SearchError,
      bytes.length > 0 ? "no copy" : "from its copy",
    );
  }
});

Deno.test("An index of an unknown format is refused, and so is a folder of something else", async () => {
  for (const format of [0, 4]) {
    const fileSystem = await crashed(), folder = new Folder("/i", fileSystem, undefined);
    folder.commit({ ...folder.readManifest()!, format }, []);
    folder.close();
    await assertRejects(
      () => SearchIndex.open("/i", { fileSystem }),
      SearchError,
      `it has format ${format}`,
    );
  }
  const folders = [["manifest.copy"], ["lock", "000001.seg"], ["lock"], ["000001.seg"]];
  assertEquals(folders.map(isIndexFolder), [true, true, false, false]);
});

Deno.test("An index keeps another program's dated log in its folder", async () => {
  const fileSystem = await crashed();
  write(fileSystem, "20270105.log", new TextEncoder().encode("A line\n"));
  await using index = await SearchIndex.open("/i", { fileSystem });
  await index.flush();
  assertEquals(fileSystem.list("/i").includes("20270105.log"), true);
});
