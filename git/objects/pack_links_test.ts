import { assertEquals } from "@std/assert";
import { concat } from "@std/bytes";
import { fromByteString } from "../_bytes.ts";
import { PackLinks } from "./pack_links.ts";
import { SHA1 } from "./hash_algorithm.ts";
import { indexPack } from "./index_pack.ts";
import { MemoryObjectStore } from "./object_store.ts";
import { formatTree, MODE_FILE, MODE_GITLINK, MODE_TREE } from "./objects.ts";
import { MemorySource } from "./pack_file.ts";
import { writePack } from "./pack_writer.ts";

const store = new MemoryObjectStore();
const person = "A <a@example.com> 0 +0000";

function commit(tree: string, parents = ""): string {
  const text = `tree ${tree}\n${parents}author ${person}\ncommitter ${person}\n\n`;
  return store.write("commit", fromByteString(text));
}

function treeWith(mode: number, id: string): string {
  return store.write("tree", formatTree([{ name: "a", mode, id }]));
}

function staysWithin(ids: string[]): boolean {
  const chunks: Uint8Array[] = [];
  writePack(store, ids.map((id) => ({ id })), (chunk) => chunks.push(chunk.slice()));
  const links = new PackLinks(SHA1);
  const collectLinks = links.add.bind(links);
  return links.staysWithin(indexPack(new MemorySource(concat(chunks)), SHA1, { collectLinks }));
}

const blob = store.write("blob", fromByteString("a"));
const inner = treeWith(MODE_FILE, blob);
const root = treeWith(MODE_TREE, inner);
const first = commit(root);
const second = commit(root, `parent ${first}\n`);
const tag = store.write("tag", fromByteString(`object ${second}\ntype commit\ntag v1\n\n`));

Deno.test("`PackLinks` misses any one object of a history", () => {
  const named = [blob, inner, root, first, second];
  assertEquals(staysWithin([tag, ...named]), true);
  for (const absent of named) {
    assertEquals(staysWithin([tag, ...named.filter((id) => id !== absent)]), false, absent);
  }
});

Deno.test("`PackLinks` refuses wrong types and malformed objects, but not submodules", () => {
  assertEquals(staysWithin([treeWith(MODE_TREE, blob), blob]), false);
  assertEquals(staysWithin([store.write("tree", fromByteString("junk"))]), false);
  assertEquals(staysWithin([treeWith(MODE_GITLINK, first)]), true);
});
