import { assertEquals, assertThrows } from "@std/assert";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import { encodeText, fromByteString } from "../_bytes.ts";
import {
  directoryName,
  exists,
  makeDirectories,
  temporaryDirectory,
  writeFile,
} from "../_files.ts";
import { runCommand } from "../commands/main.ts";
import { GitError } from "../errors.ts";
import { MODE_FILE } from "../objects/objects.ts";
import { Repository } from "../repository.ts";
import { stageFile } from "../worktree.ts";
import { FORCE, type Work, WorktreeGate } from "./worktree_gate.ts";

const KINDS: readonly Work[] = FORCE.named;

/** Gives a repository the file `KIND/f` with each kind of work, and `clean/f` without any. */
function fill(repository: Repository): void {
  const write = (path: string, text: string) => {
    makeDirectories(directoryName(repository.worktreePath(path)));
    writeFile(repository.worktreePath(path), text);
  };

  repository.updateIndex((index) => {
    for (const kind of ["clean", "edited", "assumed", "skipped", "conflict"]) {
      write(`${kind}/f`, "staged\n");
      stageFile(repository, index, `${kind}/f`);
    }
    index.get("assumed/f")!.assumeValid = true;
    index.get("skipped/f")!.skipWorktree = true;
    const side = { ...index.get("conflict/f")!, stage: 2 as const };
    index.remove(side.path);
    index.add(side);
  });
  write(".gitignore", "ignored/f\n");
  for (const kind of KINDS) write(`${kind}/f`, `work that is ${kind}\n`);
}

const ACTIONS: Record<string, (gate: WorktreeGate, folder: string) => void> = {
  remove: (gate, folder) => gate.remove(`${folder}/f`),
  removeOne: (gate, folder) => gate.removeOne(`${folder}/f`),
  removeAll: (gate, folder) => gate.removeAll(folder),
  rewrite: (gate, folder) => gate.rewrite(`${folder}/f`, "new\n"),
  "makeRoom() at the file": (gate, folder) => gate.makeRoom(`${folder}/f`, MODE_FILE),
  "makeRoom() above it": (gate, folder) => gate.makeRoom(folder, MODE_FILE),
  "makeRoom() below it": (gate, folder) => gate.makeRoom(`${folder}/f/g`, MODE_FILE),
  move(gate, folder) {
    writeFile(gate.repository.worktreePath("source"), "new\n");
    gate.move("source", `${folder}/f`);
  },
};

ifAllowed.test("`WorktreeGate` destroys only the kinds of work that its force covers", () => {
  for (const [name, act] of Object.entries(ACTIONS)) {
    using root = temporaryDirectory();
    using repository = Repository.init(root.path);
    fill(repository);

    act(new WorktreeGate(repository, FORCE.none), "clean");
    for (const kind of KINDS) {
      const weaker = new WorktreeGate(repository, KINDS.filter((other) => other !== kind));
      assertThrows(() => act(weaker, kind), GitError, "stored nowhere else", `${name}, ${kind}`);
      assertEquals(Deno.readTextFileSync(`${root.path}/${kind}/f`), `work that is ${kind}\n`);
      act(new WorktreeGate(repository, [kind]), kind);
    }
  }
});

ifAllowed.test("`WorktreeGate` removes a file whose bytes are stored, but not the current folder", () => {
  using root = temporaryDirectory();
  using repository = Repository.init(root.path);
  fill(repository);
  repository.objects.write("blob", fromByteString("work that is untracked\n"));
  repository.currentFolder = "untracked/";

  const gate = new WorktreeGate(repository, FORCE.none);
  gate.remove("untracked/f");
  assertEquals([exists(`${root.path}/untracked/f`), exists(`${root.path}/untracked`)], [
    false,
    true,
  ]);
  assertThrows(() => gate.makeRoom("untracked", MODE_FILE), GitError, "the current folder");
});

ifAllowed.test("`includeIf` takes its folder for a name, and `lfs track` writes no comment", async () => {
  using root = temporaryDirectory();
  const home = `${root.path}/[id]`;
  Repository.init(`${home}/r`).close();
  writeFile(`${home}/settings`, '[includeIf "gitdir:./r/"]\npath = more\n');
  writeFile(`${home}/more`, "[user]\nname = Ada\n");
  const env = { GIT_CONFIG_GLOBAL: `${home}/settings`, GIT_CONFIG_NOSYSTEM: "1" };
  const git = async (...args: string[]) =>
    (await runCommand(args.map(encodeText), { cwd: `${home}/r`, env })).out;

  assertEquals(await git("config", "user.name"), "Ada\n");
  await git("lfs", "track", "#*");
  assertEquals(await git("check-attr", "filter", "#a"), "#a: filter: lfs\n");
});
