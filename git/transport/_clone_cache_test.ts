import { assert, assertEquals } from "@std/assert";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import { temporaryDirectory } from "../_files.ts";
import { HAVE_GIT, shell } from "../tests/_test_support.ts";
import { Repository } from "../repository.ts";
import { cloneObjects } from "./_clone_cache.ts";
import { createGitHost } from "./host.ts";

Deno.test({
  name: `clones share a stored pack, and get exactly what their refs reach (e2e)${
    HAVE_GIT ? "" : " (ignored: git is not installed)"
  }`,
  ignore: !HAVE_GIT,
  async fn() {
    using root = temporaryDirectory();
    await using server = Deno.serve(
      { hostname: "127.0.0.1", port: 0, onListen() {} },
      createGitHost({ root: root.path, authorize: () => true }),
    );
    const change = (line: string) =>
      shell(
        root.path,
        `mkdir -p r; cd r; save() { echo $1 >f; git add f; git commit -qm $1; }; ${line}`,
      );
    const reusedBy = async (options = "") => {
      const { code, out, err } = await shell(
        root.path,
        `rm -rf c; git -c transfer.fsckObjects clone --bare --progress ${options} http://127.0.0.1:${server.addr.port}/r c && git -C c fsck --unreachable`,
      );
      assertEquals([code, out], [0, ""], err);
      return Number(/pack-reused (\d+)/.exec(err)![1]);
    };
    await change(
      "git init -qb main; save a; save b; git checkout -qb side; save c; git checkout -q main; git gc -q",
    );
    assertEquals([await reusedBy(), await reusedBy()], [9, 9]);
    assertEquals([await reusedBy("--single-branch"), await reusedBy("--depth=1")], [0, 0]);
    for (
      const line of ["save a; save d; git tag -m v1 v1", "git tag -d v1", "git reset --hard HEAD^"]
    ) {
      await change(line);
      assertEquals(await reusedBy(), 9, line);
    }
    await change("git branch -D side");
    assertEquals(await reusedBy(), 0);
    await change("git replace main main^");
    await reusedBy();
  },
});

ifAllowed.test("clones at the same time share one enumeration, and go on when its client leaves", () => {
  using root = temporaryDirectory(), repository = Repository.init(root.path, { fsync: false });
  const blobs = Array.from(
    { length: 200 },
    (_, i) => repository.objects.write("blob", Uint8Array.of(i)),
  );
  const begin = () => {
    const steps = cloneObjects(repository.objects, blobs);
    assertEquals(steps.next().done, false);
    return steps;
  };
  const finish = (steps: ReturnType<typeof begin>) => {
    for (let step = steps.next();; step = steps.next()) if (step.done) return step.value.rest;
  };
  const leaving = begin(), first = begin();
  leaving.return(undefined as never);
  first.next();
  const shared = finish(begin());
  assertEquals(shared.map(({ id }) => id), blobs);
  assert(finish(first) === shared);
});
