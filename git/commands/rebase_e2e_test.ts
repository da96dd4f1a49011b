import { ifAllowed } from "../../_internal/testing/permissions.ts";
import { randomIntegers } from "../../_internal/testing/random.ts";
import { drawSeeds } from "../../_internal/testing/seeds.ts";
import { assertSameSteps, compare, type Step } from "../tests/_test_compare.ts";
import { HAVE_GIT } from "../tests/_test_support.ts";

const START = `sh git init -qb main; c() { echo $1 >$1; git add $1; git commit -qm $1; }; c A`;
const GRAPH: Step = "sh git log --graph --format='%h %s%d' HEAD; git status -s";

compare("`rebase --rebase-merges` moves every branch, once", [
  `${START}; git checkout -qb topic; c B; git checkout -qb side; c D; git checkout -q topic; c C
  git merge -q --no-edit side; echo more >>B; git commit -qam 'fixup! B'; git tag old
  git checkout -q main; c E; git checkout -q topic`,
  { run: "rebase -q -r main", code: 0 },
  GRAPH,
  "reset -q --hard old",
  { run: "rebase -q -r -i --autosquash --update-refs main", code: 0 },
  GRAPH,
  { run: "rebase -q -r --root", code: 0 },
  GRAPH,
  { run: "rebase --rebase-merges=other main", code: 128 },
], { err: false });

/** A script that commits, forks, merges and cherry-picks at random on `main` and three branches. */
function randomHistory(seed: number): string {
  const below = randomIntegers(seed);
  const names = ["main", "topic", "x", "y"];
  const lines = [START, "git branch topic; git branch x; git branch y"];
  for (let i = 0; i < 16; i++) {
    const name = names[below(4)], other = names[below(4)], kind = below(8);
    lines.push(`git checkout -q ${name}`);
    if (kind < 4 || name === "main") lines.push(`c f${i}`);
    else if (kind < 7) lines.push(`git merge -q --no-ff --no-edit ${other}; c f${i}`);
    else lines.push(`c f${i}; git checkout -q main; c g${i}; git cherry-pick ${name}`);
  }
  lines.push("git checkout -q main; c last; git checkout -q topic");
  lines.push("git merge -q --no-ff --no-edit x; git merge -q --no-ff --no-edit y; git tag old");
  return `${lines.join("\n")} > /dev/null`;
}

ifAllowed.test({
  name: "`rebase --rebase-merges` rebuilds random histories, as in git (seeded)" +
    (HAVE_GIT ? "" : " (ignored: git is not installed)"),
  ignore: !HAVE_GIT,
  async fn() {
    for (const seed of drawSeeds(1)) {
      await assertSameSteps([
        randomHistory(seed),
        { run: "rebase -q -r main", code: 0 },
        GRAPH,
        "reset -q --hard old",
        { run: "rebase -q --rebase-merges=rebase-cousins main", code: 0 },
        GRAPH,
      ], { err: false });
    }
  },
});
