/**
 * Random sequences of commands, run by the real Git and by ours, and the differences they have found.
 *
 * A sequence takes about a second.
 */
import { assert, assertEquals, assertGreater } from "@std/assert";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import { drawSeeds, IS_SHORT_FORM } from "../../_internal/testing/seeds.ts";
import { blobId } from "./_test_kept_work.ts";
import { randomSteps } from "./_test_sequences.ts";
import { HAVE_GIT } from "./_test_support.ts";
import { Twins } from "./_test_twins.ts";

const STEPS = 30;

function test(name: string, fn: (twins: Twins, t: Deno.TestContext) => Promise<void>): void {
  ifAllowed.test({
    name: `${name}${HAVE_GIT ? "" : " (ignored: git is not installed)"}`,
    ignore: !HAVE_GIT,
    async fn(t) {
      await using twins = new Twins();
      await fn(twins, t);
    },
  });
}

test("random sequences end as in git (seeded)", async (twins) => {
  for (const seed of drawSeeds(1)) {
    const difference = await twins.replay(randomSteps(seed, STEPS, () => twins.state));
    assert(difference === undefined, `seed ${seed}: ${difference}`);
  }

  console.log(twins.counts, Object.fromEntries(twins.intended));
  if (IS_SHORT_FORM) assertGreater(twins.counts.commands - twins.counts.differing, STEPS / 2);
});

const todo = (script: string) => `-c 'sequence.editor=sed -Ezi "${script}"' rebase -i`;

const MAIL_FOR_B = "format-patch -1 -o ../mail/cur topic~2";

/** Steps, separated by `; `, after which both sides are equal. */
const SAME: Record<string, string> = {
  "am -3 stops at an edited file that needs a merge":
    "format-patch -1 -o ../mail/cur HEAD~; !line a 10 w; am -3 ../mail",
  "am --abort and --skip end a revert or a cherry-pick":
    "format-patch -1 -o ../mail/cur side~; revert -n HEAD; restore -SW .; am ../mail; " +
    "am --abort; cherry-pick HEAD; am ../mail; am --skip",
  "merge-file obeys merge.conflictStyle, but only in a repository":
    "config merge.conflictStyle diff3; ? merge-file -p a b c.txt; " +
    "? -C .. -c merge.conflictStyle=diff3 merge-file -p r/a r/b r/c.txt",
  "fetch --unshallow completes a history that a forced push has replaced":
    "clone --no-local --depth 1 ../origin.git ../c; push -f origin side:main; " +
    "-C ../c fetch --unshallow",
  "am -3 writes beside an untracked file, under a free name":
    `${MAIL_FOR_B}; rm b; commit -m w; !write b w; !write b~t1 w; am -3 ../mail; am --abort`,
  "am -3 writes beside an ignored file":
    `${MAIL_FOR_B}; rm b; commit -m w; !write .gitignore b; !write b w; am -3 ../mail`,
  "am -3 writes beside an untracked folder":
    `${MAIL_FOR_B}; rm b; commit -m w; !write b/k w; am -3 ../mail`,
  "am -3 records a conflict below an untracked file":
    "format-patch -1 -o ../mail/cur origin/feature; rm -r d; commit -m w; !write d w; " +
    "am -3 ../mail",
  "am -3 writes beside a renamed file with edits":
    `${MAIL_FOR_B}; mv b e; commit -m w; !write e w; am -3 ../mail`,
  "am -3 writes a conflict beside a renamed file with edits":
    `${MAIL_FOR_B}; !line b 2 w; mv b e; commit -am w; !write e w; am -3 ../mail`,
  "am -3 records no base for a file that is renamed and deleted":
    "rm b; commit -m w; format-patch -1 -o ../mail/cur; reset --hard HEAD~; mv b e; " +
    "commit -m w; am -3 ../mail",
  "am --skip keeps a checkout sparse if the next patch does not fit":
    "sparse-checkout set; format-patch -o ../mail/cur v1..topic; am ../mail; am ../mail; am --skip",
  "status resolves the names in an invalid todo list":
    `-c 'sequence.editor=printf "edit topic~\\nBogus v1 x\\n" >' rebase -i v1; status`,
  "status resolves the operand of update-ref, but not of label":
    `-c 'sequence.editor=printf "b\\nl main\\nu refs/heads/side\\n" >' rebase -i v1; status`,
  "merge --signoff signs off only a commit that it makes itself":
    "merge --signoff --no-commit topic~2; commit --no-edit; " +
    "merge --signoff topic; merge --signoff side; add -A; commit --no-edit",
  "a commit of am ends neither a cherry-pick nor a merge":
    `${MAIL_FOR_B}; cherry-pick HEAD; am ../mail; reset --hard v1; ` +
    "merge -s ours --no-commit side; am ../mail",
  "the parents of a root commit are an empty selection":
    "? rev-list v1~2^@; log v1~2^@; ? show v1~2^@; ? rev-list --default HEAD v1~2^@",
  "mv -k moves a folder in which a file is missing": "!remove d/e/z; mv d m; mv -k d m",
  "a refused merge drops the message of a squash": "merge --squash topic; merge side; commit",
  "am refuses to start over a file added with -N":
    "format-patch -1 -o ../mail/cur topic~; !write k w; add -N k; am ../mail; am --abort",
  "apply takes the patch of a submodule that is only dirty":
    "checkout sub; submodule update --init; r/lib: !line b 6 w; diff --output=../fix; " +
    "apply ../fix; apply -R ../fix",
  "apply --allow-overlap lets a hunk build on another":
    "apply --allow-overlap <<< --- a/b\n+++ b/b\n" +
    "@@ -2,3 +2,3 @@\n line 2 of b\n-line 3 of b\n+x\n line 4 of b\n" +
    "@@ -3,3 +3,3 @@\n x\n-line 4 of b\n+y\n line 5 of b\n",
  "scissors may have a caption of many short words":
    "? mailinfo --scissors m p <<< Subject: s\n\nabove\n-- >8 -- a b c d e\nbelow\n",
  "am removes the REBASE_HEAD of a stopped rebase":
    "rebase side; reset --hard; format-patch -1 -o ../mail/cur origin/main; am ../mail",
  "a reversed diff does not mark an added submodule as dirty":
    "checkout sub; submodule update --init; r/lib: !line a 2 w; diff -R main",
  "--force-if-includes reads the reflog of the destination's namesake":
    "push --force-with-lease --force-if-includes origin side:topic",
  "check-attr -a lists attributes in the order of their first mention":
    "!write .gitattributes 'x zz' '* b a' 'a zz binary c'; ? check-attr -a a",
  "a change follows our rename onto their copy":
    "checkout side -- d/b; !line b 10 w; commit -am w; checkout side; cherry-pick main",
  "stash pop keeps added files staged where a file and a folder have swapped":
    "!write d/e w; !write a/k w; add -A; stash; stash pop",
  "stash pop --index stops at an edited file that it would stage":
    "!line a 2 w; add a; restore -s HEAD a; !line b 2 w; stash; !line a 2 w; stash pop --index",
  "status lists the command before a rescheduled one twice":
    "rm -r d; !line d/x 2 x; commit -m x; rebase -r --root; status",
  "a refused sparse-checkout still sets its mode": "sparse-checkout set a; status; checkout side",
  "a merge leaves out heads that HEAD contains": "revert HEAD; merge topic main",
  "merge.log names remote branches": "config merge.log true; merge origin/topic; pull --no-rebase",
  "the message of a squash lists merges": "merge --squash topic; commit --no-edit",
  "rm of a submodule needs .gitmodules staged":
    "checkout sub; !line .gitmodules 4 #; rm lib; mv lib m",
  "rebase names an upstream that is gone": "checkout side; push origin :side; rebase",
  "stash --staged takes a submodule that is not checked out": "cherry-pick -n sub; stash --staged",
  "mv keeps a submodule that .gitmodules lacks connected":
    "checkout sub; submodule update --init; rm .gitmodules; mv lib m",
  "status during a sequence of picks": "cherry-pick side~ topic~; status",
  "restore writes another version outside a sparse checkout":
    "sparse-checkout set; restore --source topic d/x",
  "commit -a does not drop a conflicted submodule": "cherry-pick sub2; commit -am x",
  "diff shows a submodule with edits":
    "checkout sub; submodule update --init; r/lib: !line a 2 x; diff; diff HEAD --stat",
  "log --all has the HEAD of another worktree":
    "worktree add --detach ../w; w: commit --allow-empty -m x; log --oneline --all",
  "switch - does not guess a deleted branch":
    "checkout side; checkout main; branch -D side; switch -",
  "checkout -m converts line ends":
    "config core.autocrlf true; !line a 10 x; !line b 2 x; checkout -m side~2",
  "a stash of paths spares those outside a sparse checkout":
    "sparse-checkout set; !line o/p 2 x; !line a 2 x; stash push -- .",
  "a new worktree is not sparse after disable":
    "sparse-checkout set d; sparse-checkout disable; worktree add ../w",
  "stash -u leaves tracked folders": "sparse-checkout set; !line o/n 2 x; stash -u",
  "a pull into an unborn branch spares files":
    "checkout --orphan x; rm -r --cached .; pull origin topic",
  "a recursive pull does not rebase submodule changes":
    "checkout sub; pull --rebase --recurse-submodules origin main",
  "a recursive checkout spares a submodule at another commit":
    "checkout sub; submodule update --init; r/lib: checkout main; checkout --recurse-submodules main",
  "checkout -m recurses too":
    "checkout sub; submodule update --init; !line a 10 x; checkout -m --recurse-submodules side~2",
  "a lease holds for a new tag": "tag v2; push --force-with-lease --tags",
  "push.autoSetupRemote with push.default=current":
    "config push.default current; config push.autoSetupRemote true; checkout -b x; push",
  "a merge closes the submodules that it reads":
    "checkout sub; submodule update --init; gc -q; r/lib: !line b 2 x; r/lib: commit -am x; commit -am x; r/lib: gc -q; merge sub2",
  "checkout -m of a path keeps the current conflict":
    "rebase side; commit -am x; rebase --continue; merge main@{1}; checkout -m -- a",
  "checkout -B on an unborn branch resets nothing": "switch --orphan x; checkout -B side",
  "checkout -m records no base for a deleted file that was renamed":
    "!remove b; !line a 2 x; checkout -m side",
  "checkout -m leaves a deleted file out of a sparse checkout":
    "reset --soft side; !line a 2 x; sparse-checkout set o; checkout -B x; !remove o/p; commit -m x; switch -m -",
  "checkout -m stops at a file in place of a folder":
    "!line d/e 2 x; !line a 2 x; checkout -m side",
  "a patch is not applied below a file": "!line d/e 2 x; add -u; stash --staged",
  "a checkout removes the empty folder of a file that was left out":
    "!line o/n 6 x; sparse-checkout set d; clean -f; checkout side",
  "submodules are declared in HEAD if nowhere else":
    "checkout sub; submodule update --init; rm .gitmodules; submodule update --remote",
  "the diff of a conflict converts line ends": "config core.autocrlf true; merge side; diff",
  "a stash that changes no file removes none":
    "rm --cached o/p; stash; rm --cached o/p; commit -m x; sparse-checkout set d; stash branch x",
  "rm spares a conflicted submodule with a new commit":
    "checkout sub; submodule update --init; r/lib: commit --allow-empty -m x; commit -am x; merge sub2; r/lib: commit --allow-empty -m y; rm lib; rm -f lib",
  "rebase --apply makes commits anew": "config rebase.autoSquash true; rebase --apply HEAD~",
  "MERGE_HEAD names an annotated tag": "checkout side; merge v1",
  "a checkout with local changes caches no missing tree": "!line c.txt 2 x; add .; checkout topic",
  "checkout - without a previous branch is a path": "checkout -",
  "a sequence of picks blocks switch": "cherry-pick -n topic~ topic~; switch main",
  "an empty revert leaves no REVERT_HEAD": "revert HEAD; revert HEAD~",
  "reset refuses a name that is a branch and a file": "branch a; !line b 2 x; reset --hard a",
  "restore --staged needs a commit": "checkout --orphan x; restore --staged a",
  "mv refuses a folder with a missing file": "!remove d/x; mv d m",
  "a detached HEAD cannot be pushed by that name": "checkout --detach; push origin HEAD",
  "worktree add fails as git does":
    "worktree add -b side ../w; worktree add ../w; worktree add -b y ../w",
  "diffs of conflicts": "!line c.txt 2 x; merge side; diff; diff HEAD --stat; status",
  "clean spares a folder in place of a tracked file":
    "checkout topic; !line n/k 2 x; clean -fd; status -s",
  "stash -u has a third parent without untracked files": "!line a 2 x; stash -u; stash pop",
  "stash ends a merge and ignores submodules":
    "checkout sub; submodule update --init; r/lib: checkout main; !line a 2 x; stash; merge --no-commit topic; stash",
  "stash branch fails for a taken name":
    "!line a 2 x; stash; stash branch side; stash pop stash@{1}",
  "an up-to-date rebase stashes too": "!chmod a; add a; rebase --autostash HEAD~",
  "a rebase that cannot start leaves ORIG_HEAD": "!line n 2 x; rebase topic",
  "a commit during a rebase has its own author":
    "rebase side; !resolve a; add -A; commit -m x; rebase --continue",
  "rebase --root": "rebase --root; rebase --onto side --root",
  "a chain of squashes": `${todo("s/pick (\\w)/squash \\1/2g")} --root`,
  "a squash that undoes its commit stops": `revert HEAD; ${
    todo("s/pick (\\w)/fixup \\1/2")
  } HEAD~2; rebase --skip`,
  "a list that starts with a squash waits to be edited": `${
    todo("s/pick (\\w)/squash \\1/")
  } HEAD~2; rebase --continue; rebase --abort`,
  "rebase -r recreates an octopus merge":
    "checkout -b x; !line b 2 x; commit -am x; checkout -b y main; !line a 2 y; commit -am y; checkout -b z main; merge --no-ff x y; rebase -r origin/main -f; fetch; rebase -r origin/main",
  "--update-refs spares a branch in another worktree":
    "worktree add -b x ../w HEAD~; rebase -f --update-refs HEAD~2",
  "checkout --recurse-submodules removes and restores a submodule":
    "checkout sub; submodule update --init; checkout --recurse-submodules main; checkout --recurse-submodules sub2",
  "a sparse checkout limits add and commit -a":
    "sparse-checkout set; add -f d/e; !line d/x 2 x; commit -am x; status",
  "a sparse checkout removes folders of ignored files": "!line d/i.log 2 x; sparse-checkout set o",
  "branch -m is logged in the worktree that has the branch":
    "worktree add -b x ../w; branch -m x y",
  "a file with other line ends stays outside a sparse checkout":
    "config core.autocrlf input; sparse-checkout set d; !line o/p 6 x; !line a 2 x; stash push -- a; reset --hard; !crlf o/p; stash pop",
  "mv -f overwrites a file outside a sparse checkout":
    "sparse-checkout set o; !line d/b 2 x; mv -f b d",
  "mv takes a submodule into a folder outside a sparse checkout":
    "checkout sub; submodule update --init; sparse-checkout set o; !line d/n 2 x; mv lib d",
  "reset --keep keeps a deletion outside a sparse checkout":
    "rm o/p; sparse-checkout set; reset --keep",
  "stash --index keeps a file that only the index drops, outside a sparse checkout":
    "!line a 2 x; rm --cached o/p; stash; rm --cached o/p; commit -m x; sparse-checkout set d; stash branch x",
  "a pick names its commit by the first line":
    "reset --merge origin/topic; -c 'sequence.editor=sed -Ezi \"s/pick (\\w)/fixup \\1/2g\"' rebase -i --autostash side; !line d/b 2 w3; commit -a -m w1; cherry-pick HEAD~ main",
  "a recursive checkout refuses edits in a submodule that has moved":
    "checkout sub; submodule update --init; merge --no-ff topic; reset --soft HEAD~; r/lib: checkout main; r/lib: !line a 2 w5; checkout --recurse-submodules sub2",
  "add takes a link to a folder in a sparse checkout":
    "!remove b; commit -a -m w2; sparse-checkout set; !link b d; !line d/y 10 w5; add -A",
  "cherry-pick --abort after a rebase keeps staged changes":
    "mv o/p d/b; cherry-pick main topic; rebase --autostash origin/side; rebase --abort; cherry-pick --abort",
  "checkout -m follows a rename out of a sparse checkout":
    "sparse-checkout set o; !line o/p 2 w6; checkout -m side",
  "a file that came back and was deleted again is missing":
    "sparse-checkout set; reset --hard origin/topic; !line o/p 6 w8; merge topic~; !remove o; commit -a -m w9",
  "checkout -m refuses files added with -N":
    "!line a 2 w2; !line m/p 6 w3; add -N m/p; switch -m --detach HEAD~2",
  "a merge without effect forgets the prepared message":
    "revert -n HEAD; merge HEAD~2; revert --continue",
  "a commit applies the autostash of its merge":
    "config merge.renames false; config merge.autoStash true; mv b d; !link d/x a; merge side; add -A; commit --no-edit",
  "stash apply --index ends a cherry-pick":
    "!line d/b 2 w3; add -A; stash --staged; cherry-pick -m 1 topic main~; stash apply --index",
  "stash -u removes empty folders beside ignored files":
    "mv d m; !line d/e/z 2 w12; commit -a --amend --no-edit; !line d/i.log 10 w14; stash -u",
  "diff shows the commit of a conflicted submodule":
    "checkout sub; submodule update --init; -c 'sequence.editor=sed -Ezi \"s/pick (\\w)/fixup \\1/2\"' rebase -i -r side; r/lib: !line b 6 w1; r/lib: commit -am w2; add -A; rebase --continue; diff",
};

test("differences that random sequences have found stay mended", async (twins, t) => {
  for (const [name, steps] of Object.entries(SAME)) {
    await t.step(name, async () => {
      assertEquals(await twins.replay(steps.split("; ")), undefined);
      assertEquals([...twins.intended.keys()], []);
    });
  }
});

// Git 2.39.5 exits with 128 or, in a few runs of a hundred, with 1.
test("mv refuses a folder outside a sparse checkout", async (twins) => {
  assertEquals(await twins.replay(["sparse-checkout set", "mv o m"]), undefined);
  assert(twins.state.has("r/.git/index/o/p"));
});

/** Steps in which Git loses an untracked or edited file, with the content that we must still have. */
const KEPT: Record<string, [steps: string, path: string]> = {
  "a stash saves a file in place of a tracked folder": [
    "!write d/e mine; stash; stash pop",
    "r/d/e",
  ],
  "a stash saves a folder in place of a tracked file": [
    "!write a/k mine; stash push -- a; stash pop",
    "r/a/k",
  ],
  "a sparse checkout does not overwrite a file": [
    "sparse-checkout set d; !write n mine; checkout topic",
    "r/n",
  ],
  "a checkout does not replace staged files by a file": [
    "!write n/k mine; add n; checkout topic",
    "r/n/k",
  ],
  "a stash saves a file in place of a folder that only HEAD has": [
    "rm d/e/z; !write d/e mine; stash; stash pop",
    "r/d/e",
  ],
  "a stash is applied to a missing file outside a sparse checkout": [
    "!write d/x mine; sparse-checkout set; stash; stash apply; !remove d; stash pop",
    "r/d/x",
  ],
  "checkout -m does not replace staged files by a file": [
    "!write n/k mine; add n; checkout -m topic",
    "r/n/k",
  ],
  "checkout -m follows a rename into a sparse checkout": [
    "sparse-checkout set m; !write o/p mine; switch -m side",
    "r/m/p",
  ],
  "a conflict outside a sparse checkout does not overwrite a file": [
    "rm d/y; commit -m x; sparse-checkout set; !write d/y mine; pull --no-rebase",
    "r/d/y",
  ],
  "a stash saves a folder in place of a staged file": [
    "!remove d; mv -f a d; !write d/e/z mine; stash; stash pop",
    "r/d/e/z",
  ],
  "stash --index writes an unstaged change outside a sparse checkout": [
    "!write d/x mine; !line a 2 x; add a; stash; sparse-checkout set; stash pop --index",
    "r/d/x",
  ],
  "stash --keep-index leaves a file that is marked as unchanged": [
    "update-index --assume-unchanged b; !write b mine; !line a 2 x; stash -k",
    "r/b",
  ],
  "am -3 stores the untracked file that --abort deletes": [
    `${MAIL_FOR_B}; rm b; commit -m w; !write b mine; am -3 ../mail; am --abort; ` +
    `update-index --add --cacheinfo 100644,${blobId("mine\n")},copy; restore copy`,
    "r/copy",
  ],
  "a recursive checkout keeps edits": [
    "checkout sub; submodule update --init; r/lib: !write b mine; checkout --recurse-submodules sub2",
    "r/lib/b",
  ],
};

test("work that Git would lose is kept", async (twins, t) => {
  for (const [name, [steps, path]] of Object.entries(KEPT)) {
    await t.step(name, async () => {
      assertEquals((await twins.oursAfter(steps.split("; "))).get(path), "mine\n");
    });
  }
});

test("merge.renames=false keeps an edit at the old name", async (twins) => {
  const steps = ["config merge.renames false", "!write b mine", "commit -am x", "merge side"];
  assertEquals((await twins.oursAfter(steps)).get("r/b"), "mine\n");
});
