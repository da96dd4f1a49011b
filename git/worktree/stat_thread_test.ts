// @ts-nocheck: tests need no type annotations
import { assertEquals } from "@std/assert";
import { until } from "../../_internal/testing/until.ts";
import { temporaryDirectory } from "../_files.ts";
import { StatThread } from "./stat_thread.ts";
import { stage } from "../porcelain.ts";
import { Repository } from "../repository.ts";
import { diffIndexWorktree } from "./status.ts";
import { fixEnvironment } from "../../_internal/testing/environment.ts";
import { ifAllowed } from "../../_internal/testing/permissions.ts";

fixEnvironment();

ifAllowed.test({
  name: "A status is the same with a StatThread, without one, and with one that is far behind",
  ignore: Deno.build.os === "windows",
  async fn() {
    using root = temporaryDirectory(), repository = Repository.init(root.path, { fsync: false });
    const at = (name) => `${root.path}/${name}`;
    Deno.mkdirSync(at("linked"));
    for (const name of ["a", "gone", "grown", "linked/file", "mode", "racy", "touched", "z"]) {
      Deno.writeTextFileSync(at(name), "one");
      if (name !== "racy") Deno.utimeSync(at(name), 1_000, 1_000);
    }
    stage(repository, ["."]);
    Deno.removeSync(at("gone"));
    Deno.writeTextFileSync(at("grown"), "three");
    Deno.utimeSync(at("grown"), 1_000, 1_000);
    Deno.renameSync(at("linked"), at("other"));
    Deno.symlinkSync("other", at("linked"));
    Deno.chmodSync(at("mode"), 0o755);
    Deno.utimeSync(at("touched"), 2_000, 2_000);
    const index = repository.readIndex(), racy = index.entries[5];
    index.timestamp = racy.stat.mtime;
    racy.id = "1".repeat(40);

    using thread = new StatThread(root.path, index.entries);
    await until(() => thread.hasMatched(0));
    const matched = index.entries.filter((_, position) => thread.hasMatched(position));
    assertEquals(matched.map(({ path }) => path), ["a", "linked/file", "racy", "z"]);
    for (const one of [thread, undefined, { hasMatched: () => false }]) {
      const pairs = diffIndexWorktree(repository, index, undefined, { thread: one });
      assertEquals(
        pairs.map((pair) => `${pair.status} ${pair.new.path}`),
        ["D gone", "M grown", "D linked/file", "M mode", "M racy"],
      );
    }
    assertEquals(StatThread.start(repository, index.entries), undefined);
  },
});
