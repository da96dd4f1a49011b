import { compare, type Step } from "../tests/_test_compare.ts";

/** `r` has the submodule `lib`, which has the submodule `deep`. */
const NESTED: Step =
  `sh for name in deep lib r; do git init -qb main ../$name; echo "hello $name" >../$name/file
  git -C ../$name add .; git -C ../$name commit -qm one; done
  git -C ../lib submodule -q add ../deep; git -C ../lib commit -qm deep
  git submodule -q add ../lib; git commit -qm lib; git submodule -q update --init --recursive`;

compare("a linked worktree ignores `core.worktree` and `core.bare` of the main one", [
  NESTED,
  "sh git -C lib worktree add -q ../../wt; git clone -q --bare . ../b; git -C ../b worktree add -q ../bw",
  { run: "rev-parse --show-toplevel", in: "wt" },
  { run: "--git-dir=.git rev-parse --show-toplevel", in: "wt" },
  { run: "clean -fd", in: "wt" },
  { run: "sh git -C lib log --oneline", code: 0 },
  { run: "--git-dir=.git status -s", in: "bw", code: 0 },
]);

compare("`worktree` neither moves nor removes submodules, staged work or a stranger's folder", [
  NESTED,
  `sh for name in w x y; do git worktree add -q ../$name; done
  git -C ../w submodule -q update --init; echo edit >../w/lib/file
  rm -r ../x; mkdir ../x; echo mine >../x/mine
  cd ../y; echo staged >file; git add file; echo "hello r" >file`,
  { run: "worktree remove ../w", code: 128 },
  { run: "worktree move ../w ../v", code: 128 },
  { run: "worktree remove -f ../x", code: 128 },
  { run: "worktree move ../x ../v", code: 128 },
  { run: "worktree remove ../y", code: 128 },
  { run: "sh cat ../w/lib/file ../x/mine", code: 0 },
  { run: "worktree remove -f ../w", code: 0 },
]);

compare("`status` tells the changes of a submodule apart", [
  NESTED,
  ...[
    "touch lib/deep/new",
    "rm lib/deep/new; echo edit >lib/file",
    "touch lib/new",
    "git -C lib commit -qam two",
    "git add lib",
    "rm lib/new",
    "git rm -q --cached lib",
  ].flatMap((
    change,
  ) => [`sh ${change}`, "status -s", "status --porcelain", "status --porcelain=v2"]),
]);

compare("`grep --recurse-submodules` searches worktrees, indexes and commits", [
  NESTED,
  "sh echo hello edit >lib/file",
  "grep hello",
  "grep --recurse-submodules hello",
  "grep --recurse-submodules --cached hello",
  "grep --recurse-submodules hello HEAD",
  "-c submodule.recurse=true grep hello -- lib/deep",
  "grep --recurse-submodules --untracked hello",
]);
