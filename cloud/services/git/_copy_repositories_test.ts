import { assertEquals } from "@std/assert";
import { Repository } from "../../../git/mod.ts";
import { copyRepositories } from "./_copy_repositories.ts";
import { fixEnvironment } from "../../../_internal/testing/environment.ts";
import { ifAllowed } from "../../../_internal/testing/permissions.ts";

fixEnvironment();

ifAllowed.test("`copyRepositories()` keeps refs and repositories named like Git's own files", async () => {
  const [from, to] = [await Deno.makeTempDir(), await Deno.makeTempDir()];
  const names = ["a.git", "refs/b.git", "team/objects/tmp_objdir-c"];
  const tags = ["refs/tags/objects/pack/x", "refs/tags/tmp_fix"];
  for (const name of names) {
    using repository = Repository.init(`${from}/${name}`, { bare: true });
    const newId = repository.objects.write("blob", new TextEncoder().encode(name));
    for (const tag of tags) repository.refs.update({ name: tag, newId });
    await Deno.writeTextFile(`${from}/${name}/objects/pack/tmp_pack_1`, "half");
  }
  await copyRepositories(from, to);
  for (const name of names) {
    using copy = Repository.open(`${to}/${name}`);
    assertEquals(
      copy.refs.list().map((ref) => [ref.name, copy.objects.has(ref.id)]),
      tags.map((tag) => [tag, true]),
    );
    assertEquals([...Deno.readDirSync(`${to}/${name}/objects/pack`)], []);
  }
  for (const folder of [from, to]) await Deno.remove(folder, { recursive: true });
});
