import { assert, assertEquals } from "@std/assert";
import { renameSync, rmSync } from "node:fs";
import { join } from "node:path";
import { fixEnvironment } from "../../_internal/testing/environment.ts";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import { findProgram } from "../../_internal/testing/programs.ts";
import { folderWith } from "../testing/_test_folder.ts";
import { checkoutAt, isRelated } from "./checkout.ts";

fixEnvironment();

function configWith(url: string): string {
  return `[core]\n\tbare = false\n[remote "origin"]\n\turl = ${url}\n[submodule "lib"]\n\turl = https://example.com/lib\n`;
}

ifAllowed.test("`isRelated()` knows clones by their remote, however that is spelled", () => {
  const urls = {
    https: "https://ada:secret@Example.com/acme/shop.git",
    scp: "git@example.com:acme/shop",
    ssh: "ssh://git@example.com:2222/acme/shop.git/",
    other: "https://example.com/acme/blog.git",
  };
  using root = folderWith(
    Object.fromEntries(
      Object.entries(urls).map(([name, url]) => [`${name}/.git/config`, configWith(url)]),
    ),
  );
  const [own, ...others] = Object.keys(urls).map((name) => checkoutAt(join(root.path, name), "p"));
  assertEquals(others.map((other) => isRelated(own!, other)), [true, true, false]);
  assert(!JSON.stringify(own).includes("secret"));
  assert(isRelated({ ...own!, isNamed: true }, others[2]!));
  assert(!isRelated({ ...own!, isNamed: true, project: "q" }, others[2]!));
});

ifAllowed.test("`isRelated()` tells apart products that have only their `upstream` in common", () => {
  const upstream = '[remote "upstream"]\n\turl = https://example.com/kit\n';
  using root = folderWith({
    "one/.git/config": configWith("https://example.com/one") + upstream,
    "two/.git/config": configWith("https://example.com/two") + upstream,
    "kit/.git/config": configWith("https://example.com/kit"),
    "unpublished/.git/config": upstream,
    "clone/.git/config": '[remote "github"]\n\turl = https://example.com/one\n',
  });
  const [one, ...others] = ["one", "two", "kit", "unpublished", "clone"]
    .map((name) => checkoutAt(join(root.path, name), "p"));
  assertEquals(others.map((other) => isRelated(other, one!)), [false, false, false, true]);
  assert(!isRelated(others[2]!, others[1]!));

  // These notes have no `origins`, and the checkouts are gone.
  const { origins: _origins, ...repository } = one!.repository!;
  rmSync(one!.folder, { recursive: true });
  assert(!isRelated(others[0]!, { ...one!, repository }));
  const cloned = { ...repository, remotes: ["example.com/two"] };
  assert(isRelated(others[0]!, { ...one!, repository: cloned }));
});

ifAllowed.test("`isRelated()` follows a folder that moves, and tells the parts of a monorepo apart", () => {
  using root = folderWith({
    "a/x": "",
    "b/x": "",
    "mono/.git/config": "",
    "mono/a/docker/x": "",
    "mono/b/docker/x": "",
  });
  const at = (name: string, project = "p") => checkoutAt(join(root.path, name), project);
  const before = at("a");
  renameSync(join(root.path, "a"), join(root.path, "c"));
  assertEquals([isRelated(at("c"), before), isRelated(at("b"), before)], [true, false]);

  assert(!isRelated(at("mono/a/docker"), at("mono/b/docker")));
  assert(isRelated(at("mono/a", "a"), at("mono/b", "b")));
});

Deno.test("`isRelated()` knows Git's worktrees and local clones, also once they are gone", {
  ignore: findProgram("git") === undefined,
}, async () => {
  using root = folderWith({ "main/docker/x": "", "other/docker/x": "" });
  const script = `for name in other main; do (cd $name; git init -q; git add .
    git -c user.name=Ada -c user.email=ada@example.com commit -qm first); done
    git -C main worktree add -q --detach ../tree; git clone -q main clone`;
  assert(
    (await new Deno.Command("sh", { args: ["-ec", script], cwd: root.path }).output()).success,
  );

  const [main, ...others] = ["main", "tree", "clone", "other"]
    .map((name) => checkoutAt(join(root.path, name, "docker"), "docker"));
  assertEquals(others.map((other) => isRelated(other, main!)), [true, true, false]);
  assert(isRelated(others[0]!, others[1]!));
  for (const name of ["tree", "clone"]) rmSync(join(root.path, name), { recursive: true });
  assertEquals(others.map((other) => isRelated(main!, other)), [true, true, false]);
});
