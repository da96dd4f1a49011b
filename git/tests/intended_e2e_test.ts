/** The intended differences from Git accept the steps that show them, and no other result of ours. */
import { assert, assertEquals } from "@std/assert";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import { IS_SOAK } from "../../_internal/testing/settings.ts";
import type { DiskState } from "./_test_disk_state.ts";
import { INTENDED, intendedDifference } from "./_test_intended.ts";
import { crashOf, lostWork } from "./_test_kept_work.ts";
import type { Case } from "./_test_stated_result.ts";
import { HAVE_GIT } from "./_test_support.ts";
import { Twins } from "./_test_twins.ts";

const todo = (script: string) => `-c 'sequence.editor=sed -Ezi "${script}"' rebase -i`;

/** Steps, separated by `; `, whose last one shows an intended difference. */
const EXAMPLES: readonly (readonly [name: string, steps: string])[] = [
  // git-diff(1) calls it equivalent to `git diff $(git merge-base v1 HEAD)`.
  ["diff --merge-base takes an annotated tag", "diff --merge-base v1"],
  // git-apply(1) says that `--cached`, and a patch that fails, leave the working tree alone.
  [
    "apply --cached writes no file",
    "diff --output=../fix v1~ v1 -- o; !remove o/q; apply -3 --cached ../fix",
  ],
  [
    "a patch whose file would replace a full folder changes nothing",
    "diff --output=../fix v1~ topic~2; !write n/k mine; apply ../fix",
  ],
  // Git's patch loses the commit: it has zeros in its place.
  [
    "the patch of an added submodule names its commit",
    "checkout sub; submodule update --init; r/lib: !line a 2 w; r/lib: commit -am x; r/lib: !line a 3 v; diff side",
  ],
  // git-rebase(1) promises the trailer on all rebased commits.
  [
    "rebase --signoff also signs a commit that had a conflict",
    "rebase --signoff side; !resolve a; add -u; rebase --continue",
  ],
  // git-push(1) promises all refs or none.
  [
    "an atomic push changes nothing if one of its refs is hidden",
    "-C ../origin.git config transfer.hideRefs refs/heads/side; push -f --atomic origin main:side main:topic",
  ],
  // git-fetch(1) prunes only what the remote no longer has.
  [
    "a fetch does not prune a tag whose source exists under a short name",
    "fetch origin v1:refs/tags/t; fetch --prune origin v1:refs/tags/t",
  ],
  [
    "checkout -m keeps the edited files of a submodule",
    "config submodule.recurse true; checkout sub; submodule update --init; r/lib: !line a 6 mine; checkout -m topic~",
  ],
  [
    "files behind a link, or a folder in place of a staged file, can be stashed",
    "!remove d; mv -f a d; !line d/e/z 2 x; stash",
  ],
  [
    "stash -u removes a folder in place of a file outside a sparse checkout",
    "checkout topic; sparse-checkout set --no-cone /a; !line n/k 6 x; stash -u",
  ],
  [
    "a stash is applied outside a sparse checkout",
    "sparse-checkout set; !line o/p 6 x; mv a m; stash; stash pop --index",
  ],
  [
    "mv never moves an entry without its file",
    "checkout sub; submodule update --init; sparse-checkout set o; mv lib d",
  ],
  [
    "rerere does not crash",
    "config rerere.enabled true; switch side; reset --hard HEAD~; merge main; !line a 10 x; commit -am x; rebase -r",
  ],
  [
    "a conflict below a folder that was a file can be aborted",
    "mv a m; commit -m x; merge side; merge --abort",
  ],
  [
    "recursion passes over a submodule that a new worktree lacks",
    "checkout sub; submodule update --init; worktree add ../w; w: reset --hard --recurse-submodules",
  ],
  [
    "a skipped squash leaves no headers in the message",
    `!line b 10 x; commit -am x; !line d/x 6 y; commit -am y; rm -r d/e; commit -m z; checkout -b y origin/feature; merge -s ours main; ${
      todo("s/pick (\\w)/squash \\1/2g")
    } origin/topic; rebase --skip`,
  ],
  [
    "an autostash of a folder in place of a file outside a sparse checkout is listed",
    "config rebase.autoStash true; merge topic~; sparse-checkout set --no-cone /a d/; !line n/k 2 w8; rebase -r HEAD~",
  ],
  [
    "rebase --apply uses the merge backend",
    "pull --ff-only origin main; sparse-checkout set o; rebase --apply origin/topic",
  ],
  [
    "a conflict outside a sparse checkout is written",
    "switch feature; rm -rf d/x; sparse-checkout set o; stash --staged; revert side",
  ],
  [
    "a checkout keeps a staged file below a path that was a file",
    "!link d/e a; add -A; commit -a --amend -m w26; !line d/e/z 10 w28; add -A; switch feature",
  ],
  [
    "rebase --root leaves no empty first commit",
    "cherry-pick -m 1 ..side; commit -a -m w8; !line b 2 w10; rebase -r --root; add -A; rebase --continue",
  ],
  [
    "a second autostash does not replace the first",
    "config merge.autoStash true; switch feature; rm -rf d/y; merge --squash side; add 'd/x'; merge origin/main",
  ],
  [
    "checkout -m merges with the current attributes",
    "!line a 10 w2; commit -a -m w1; !line a 10 w3; stash -u; -c 'sequence.editor=sed -Ezi \"s/pick (\\w)/fixup \\1/2\"' rebase -i --autosquash topic; !write .gitattributes 'a merge=union'; add -A; rebase --continue; stash pop; switch -m topic",
  ],
  [
    "untracked files are not overwritten",
    "switch --orphan fix/z; !line b 10 w4; sparse-checkout set d/e m; merge -X ours origin/feature",
  ],
  [
    "a clean submodule outside a sparse checkout can be deinitialised",
    "checkout sub; submodule update --init; sparse-checkout set --no-cone /a d/; submodule deinit lib",
  ],
  ["rebase --apply uses the merge backend", "rebase --apply side"],
  ["rebase --apply uses the merge backend", "checkout topic; rebase --apply side"],
  ["stash saves untracked files that are in the way", "!write d/e mine; stash"],
  [
    "stash saves untracked files that are in the way",
    "!write d/e mine; rebase --autostash origin/feature",
  ],
  ["stash saves untracked files that are in the way", "!write a/k mine; stash -u"],
  [
    "files behind a link, or a folder in place of a staged file, can be stashed",
    "!link d/e a; stash",
  ],
  [
    "a conflict outside a sparse checkout overwrites no file",
    "rm d/y; commit -m x; sparse-checkout set; !write d/y mine; pull --no-rebase",
  ],
  ["sparse-checkout does not crash", "!line d/n 2 x; add -N d/n; sparse-checkout set o"],
  ["a checkout keeps staged files that are in the way", "!write n/k mine; add n; checkout topic"],
  [
    "a rebase that cannot start applies its autostash",
    "branch x origin/feature; !line a 2 x; !write n mine; rebase --autostash v1~ x",
  ],
  ["checkout -m keeps both sides of a change of type", "!link a b; checkout -m side"],
  ["checkout -m keeps both sides of a change of type", "!link b a; !line a 10 x; checkout -m side"],
  [
    "checkout -m keeps changes outside a sparse checkout",
    "sparse-checkout set m; !write o/p mine; switch -m side",
  ],
  [
    "checkout -m keeps changes outside a sparse checkout",
    "sparse-checkout set; !line d/x 2 mine; switch -m side",
  ],
  [
    "recursion keeps edits in a submodule unless it is forced",
    "checkout sub; submodule update --init; r/lib: !write b mine; checkout --recurse-submodules sub2",
  ],
  [
    "an octopus merge treats files as other merges do",
    "reset --hard HEAD~; commit --allow-empty -m x; merge topic side",
  ],
  [
    "an octopus merge treats files as other merges do",
    "checkout -b x HEAD~; !line b 10 x; commit -am x; merge sub side",
  ],
  ["a failed merge changes nothing", "!line c.txt 2 x; add c.txt; !write d/e mine; merge topic"],
  ["a failed merge changes nothing", "!write o mine; merge side"],
  [
    "a failed merge --abort keeps the autostash",
    "!line c.txt 2 x; merge --autostash side; !line d/x 2 y; merge --abort",
  ],
  ["a merge needs no stash of the files added with -N", "!write d/n mine; add -N d/n; merge topic"],
  ["stash finishes after it has saved", "!write a/k mine; stash push -- a"],
  ["stash finishes after it has saved", "rm --cached b; rebase --autostash topic"],
  ["stash finishes after it has saved", "mv b m; !write b mine; rebase --autostash topic"],
  [
    "stash --index merges staged changes",
    "!line a 2 x; add a; stash; !line a 4 y; commit -am y; stash pop --index",
  ],
  [
    "stash --index merges staged changes",
    "!line a 2 x; add a; stash; !line b 4 y; add b; stash pop --index",
  ],
  [
    "a stash is named after its own branch",
    "checkout sub; submodule update --init; r/lib: checkout old; !line a 2 x; rebase --autostash side",
  ],
  [
    "similarities are computed in our own way",
    "mv b n; !line n 2 'a very long line that has many more than sixty-four characters in it, and more'; commit -am x; mv n b; !line b 2 'a very long line that has many more than sixty-four characters in it, or less'; add b; diff --cached",
  ],
  [
    "a patch that cannot be written changes no file",
    "diff --output=../fix HEAD side; !write m mine; apply ../fix",
  ],
  [
    "cherry-pick --abort does not undo a rebase",
    "cherry-pick side~ topic~; reset --hard; checkout -b x; rebase -f HEAD~; cherry-pick --abort",
  ],
  [
    "cherry-pick --abort does not undo a rebase",
    "cherry-pick side~ topic~; reset --hard; rebase topic; cherry-pick --abort",
  ],
  ["commit -i needs its paths", "!line a 2 x; add a; commit -i nowhere -m x"],
  [
    "checkout -B leaves another worktree's branch alone",
    "worktree add ../w side; checkout -B side",
  ],
  [
    "a binary delta has other instructions with the same result",
    "!write .gitattributes '* binary'; diff --binary v1 side -- d/x",
  ],
  ["the lines of a graph take other columns", "merge topic; log --graph --oneline --all"],
  [
    "an octopus merge treats files as other merges do",
    "config merge.conflictStyle diff3; merge topic side",
  ],
  ["an octopus merge treats files as other merges do", "merge --log topic side"],
  // Git gives the commit the message of the one that the user has left out.
  [
    "a skipped fixup -C does not replace the message",
    String.raw`-c 'sequence.editor=printf "p topic~2\nf topic~\nf -C side~\nf sub\n" >' ` +
    "rebase -i v1; rebase --skip",
  ],
  // Git gives up, since it looks for the folder's files behind the link.
  [
    "a staged link in place of a folder can be stashed",
    "!link d/e nowhere; add -A; rebase --autostash topic",
  ],
  // Git restores the file too, and then takes its new time for a local change.
  [
    "am -3 merges a missing file that it has restored",
    "-c 'alias.age=!touch -t 200101010000 a' age; update-index --refresh; " +
    "format-patch -1 -o ../mail/cur HEAD~; !remove a; am -3 ../mail",
  ],
  // Git takes the folder for a submodule, and reports success without having applied anything.
  [
    "the patch of a file does not fit a folder",
    "apply <<< --- a/d\n+++ b/d\n@@ -1 +1 @@\n-x\n+y\n",
  ],
  // Git forgets the revert.
  ["a failed merge changes nothing", "revert -n HEAD; merge topic"],
  // Git has the full id after -C or -c, and a trailing space if there is no subject.
  [
    "status lists all steps of a rebase in one form",
    String.raw`-c 'sequence.editor=printf "e topic~2\\nf -C topic~\\n" >' rebase -i v1; status`,
  ],
  // Git renames the entries, although it could not move the files.
  ["mv -k leaves a folder whose target has no parent", "mv -k o n/k"],
  // In these two, Git has destroyed a file's content by the time that it refuses.
  [
    "a failed am --skip or --abort keeps the conflict",
    "format-patch -1 -o ../mail/cur side~; am -3 ../mail; !line d/b 2 mine; am --skip",
  ],
  [
    "diff --output leaves its file alone if a revision is unknown",
    "!write ../fix mine; diff --output=../fix nowhere",
  ],
  [
    "a rebase stops at an untracked file in a sparse checkout",
    "sparse-checkout set d; rm a; commit -m x; !write a mine; rebase -f --root",
  ],
];

/** The differences that only long random sequences have shown. */
const WITHOUT_EXAMPLE = [
  "a rebase takes an unchanged file outside a sparse checkout for unchanged",
  "mv refuses a folder outside a sparse checkout always in the same way",
  "a conflict among committed markers covers other lines",
];

/** Outside a soak, one example in so many runs. */
const QUICK_STRIDE = 16;

/** Our state after a crash, after the loss of everything, and with each value changed or lost. */
function* wrongStates(state: DiskState): Generator<[what: string, state: DiskState]> {
  yield ["a crash", new Map(state).set("exit code", "139")];
  yield ["an empty repository", new Map([["exit code", state.get("exit code")!]])];
  yield ["a further file", new Map(state).set("r/stray", "x\n")];
  for (const [key, value] of state) {
    yield [`another ${key}`, new Map(state).set(key, `other\n${value}`)];
    yield [`no ${key}`, new Map([...state].filter(([other]) => other !== key))];
  }
}

/** A step that asks Git each question only once. */
function remembering(step: Case): Case {
  const once = <Answer>(ask: (...words: string[]) => Answer) => {
    const answers = new Map<string, Answer>();
    return (...words: string[]) => {
      const question = words.join("\0");
      if (!answers.has(question)) answers.set(question, ask(...words));
      return answers.get(question)!;
    };
  };
  const gitInstead = once(async (script) => {
    const outcome = await step.gitInstead(script!);
    return { ...outcome, askGit: once(outcome.askGit) };
  });
  return { ...step, askGit: once(step.askGit), askOurs: once(step.askOurs), gitInstead };
}

ifAllowed.test("each intended difference has an example", () => {
  const shown = new Set([...EXAMPLES.map(([name]) => name), ...WITHOUT_EXAMPLE]);
  assertEquals(shown, new Set(Object.keys(INTENDED)));
});

ifAllowed.test({
  name: `an intended difference accepts only our result${
    HAVE_GIT ? "" : " (ignored: git is not installed)"
  }`,
  ignore: !HAVE_GIT,
  async fn(t) {
    await using twins = new Twins();
    for (const [name, steps] of EXAMPLES.filter((_, at) => IS_SOAK || at % QUICK_STRIDE === 0)) {
      await t.step(name, async () => {
        const step = remembering(await twins.caseAfter(steps.split("; ")));
        assertEquals(await intendedDifference(step), name);

        for (const [what, ourState] of wrongStates(step.ourState)) {
          const isGits = [...new Set([...ourState.keys(), ...step.state.keys()])]
            .every((key) => ourState.get(key) === step.state.get(key));
          if (!isGits) {
            assertEquals(await intendedDifference({ ...step, ourState }), undefined, what);
          }
        }
      });
    }
  },
});

ifAllowed.test("the rule above all differences sees a lost line, a lost file and a crash", async () => {
  const before = new Map([["r/.git/HEAD", "ref: x"], ["r/a", "old\nmine\n"], ["r/empty", ""]]);
  const side = (state: DiskState) => ({ state, readObjects: () => Promise.resolve("old\n") });
  const after = (...entries: [string, string][]) =>
    lostWork(before, side(before), side(new Map(entries)));

  assertEquals(await after(["r/b", "new\nmine\n"], ["r/a", "new\n"], ["r/empty", ""]), []);
  assertEquals(await after(["r/a", "old\n"], ["r/empty", ""]), ['lost the line "mine"']);
  assertEquals(await after(["r/a", "old\nmine\n"]), ["lost the content of r/empty"]);
  assert(crashOf({ code: 139, out: "", err: "" }, before, before).length > 0);
  assertEquals(crashOf({ code: 0, out: "", err: "" }, before, new Map()), [
    "ours has no r/.git/HEAD",
  ]);
});

ifAllowed.test("the rule above all differences counts lines of blobs, not of trees", async () => {
  const id = "1".repeat(40);
  const batch = `${id} tree 29\n100644 a\0${"x".repeat(17)}\nxx\n${id} blob 5\nmine\n\n`;
  const readObjects = (ids: readonly string[]) => Promise.resolve(ids.length > 0 ? batch : "");
  const state = new Map([["r/.git/refs/stash", id]]);

  const lost = await lostWork(state, { state, readObjects }, { state: new Map(), readObjects });
  assertEquals(lost, ['lost the line "mine"']);
});
