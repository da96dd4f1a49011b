// @ts-nocheck: tests need no type annotations
import { assertEquals, assertRejects } from "@std/assert";
import { Git } from "../git.ts";
import { env } from "../methods/_test_repositories.ts";
import { testWithGit } from "./_test_workshop.ts";

const BRANCHES = `cd up; git checkout -qb ahead; save b ahead
  git checkout -qb side main~; save c side
  git checkout -qb rival; save a rival; git checkout -q main`;
const WORK = "cd up; echo work > k; git add k";
const STATUS = "git -C up status --short";

testWithGit("`Git.abort()` undoes only the squash merge", async ({ root, sh }) => {
  await sh(BRANCHES);
  const git = await Git.open(`${root}/up`, { env });

  for (const branch of ["ahead", "side", "rival"]) {
    for (const message of [undefined, "Squash"]) {
      await git.merge(branch, { squash: true, message });
      await sh(WORK);
      await git.abort();
      assertEquals(await sh(`${STATUS}; git -C up reset -q --hard`), "A  k", branch);
    }
  }
});

testWithGit("`Git.abort()` keeps work that follows an abandoned squash", async ({ root, sh }) => {
  await sh(BRANCHES);
  const git = await Git.open(`${root}/up`, { env });
  await git.merge("side", { squash: true });
  await git.run(["restore", "-SW", "."]);
  await sh(`${WORK}; echo mine > c; git add c`);

  await assertRejects(() => git.merge("rival"));
  await git.abort();
  assertEquals(await sh(STATUS), "A  c\nA  k");
});

testWithGit("`Git.abort()` saves the edit that `checkout -m` has carried", async ({ root, sh }) => {
  await sh(`${BRANCHES}; printf 'edit\\0' > a; git checkout -qm rival`);

  await (await Git.open(`${root}/up`, { env })).abort({ discardConflicts: true });
  assertEquals(await sh(`${STATUS}; cat up/a`), "rival");
  assertEquals(await sh("git -C up show groundwork/aborted^2:a | tr -d '\\0'"), "edit");
});

testWithGit("`Git.abort()` keeps what was staged before a stash", async ({ root, sh }) => {
  await sh("cd up; echo stashed | tee a > new; git add .; git stash -q");
  await sh(`${WORK}; echo staged > a; git add a; echo later > n; git add -N n`);
  const state = `${STATUS}; git -C up diff HEAD; git -C up stash list`;
  const before = await sh(state);
  const git = await Git.open(`${root}/up`, { env });

  assertEquals((await git.stashPop()).conflicts, ["a"]);
  await git.run(["gc", "--prune=now"]);
  await git.abort({ discardConflicts: true });
  assertEquals(await sh(state), before);
});

testWithGit("`Git.abort()` ends a stopped `am`", async ({ root, sh }) => {
  const patch = await sh(`${BRANCHES}; git format-patch -1 --stdout rival`);
  const git = await Git.open(`${root}/up`, { env });
  await assertRejects(() => git.run(["am", "-3"], patch));

  await git.abort();
  assertEquals(await sh(`test ! -e up/.git/rebase-apply; ${STATUS}`), "");
});

testWithGit("`Git.abort()` does not take a later stash for the squash", async ({ root, sh }) => {
  await sh(BRANCHES);
  const git = await Git.open(`${root}/up`, { env });
  await sh(`${WORK}; git stash -q`);
  await git.merge("side", { squash: true });
  await git.stashPop();

  await git.abort();
  assertEquals(await sh(STATUS), "A  k");
});

// `busy` conflicts with `main` in `a`. It also adds, deletes and edits files without a conflict.
const BUSY = `cd up; for name in gone shared staged edited removed; do seq 9 > $name; done
  git add .; git commit -qm files; git checkout -qb busy
  git rm -q gone; echo 10 >> shared; echo new > new; git add .; save a busy
  git format-patch -1 --stdout > ../patch; git checkout -q main; seq 0 9 > shared
  git add .; save a main; save a last`;
const MORE_WORK = `${WORK}; echo more >> k; echo mine | tee staged edited > intended
  git add staged; git add -N intended; git rm -q removed`;
const STATE = "cd up; git status; git diff; git diff --cached";

for (
  const line of ["merge busy", "cherry-pick busy", "revert HEAD~", "rebase busy", "am -3 ../patch"]
) {
  testWithGit(`\`Git.abort()\` keeps the work done since \`${line}\``, async ({ root, sh }) => {
    await sh(`${BUSY}; cd ..; ${MORE_WORK}`);
    const expected = await sh(STATE);
    const git = await Git.open(`${root}/up`, { env });

    for (const begin of [() => sh(`git -C up ${line}`), () => git.run(line.split(" "))]) {
      for (const resolution of [":", "echo both > a; git add a"]) {
        await sh("git -C up reset -q --hard");
        await assertRejects(begin);
        await sh(`${MORE_WORK}; ${resolution}`);

        await git.abort();
        assertEquals(await sh(STATE), expected, resolution);
      }
    }
  });
}

testWithGit(
  "`Git.abort()` keeps a popped stash, and saves a merged file's edit",
  async ({ root, sh }) => {
    await sh(`${BUSY}; cd ..; ${WORK}; git stash -q; git merge busy || git add a
    echo mine >> new; git add new; git stash pop`);

    await (await Git.open(`${root}/up`, { env })).abort();
    assertEquals(await sh(`${STATUS}; git -C up show groundwork/aborted:new`), "A  k\nnew\nmine");
  },
);

const OPERATIONS = [
  "merge busy",
  "merge --squash busy",
  "cherry-pick busy",
  "cherry-pick -n busy",
  "rebase busy",
  "am -3 ../patch",
];

for (const line of OPERATIONS) {
  testAfter(line, "saves and discards edits of its files", async ({ git, sh, begin }) => {
    await sh(BUSY);
    await begin();
    await sh(`${WORK}; echo staged | tee new shared > gone; git add new shared gone
      echo unstaged > shared`);

    await git.abort({ discardConflicts: line.includes(" -n ") });
    assertEquals(await sh(STATUS), "A  k");
    assertEquals(
      await sh(
        "cd up; git show groundwork/aborted:new groundwork/aborted:gone groundwork/aborted^2:shared groundwork/aborted:shared",
      ),
      "staged\nstaged\nstaged\nunstaged",
    );
    await sh("cd up; git fsck --strict; git stash show groundwork/aborted");
  });

  testAfter(line, "discards all staged work on request", async ({ git, sh, begin }) => {
    await sh(BUSY);
    await begin();
    await sh(WORK);

    await git.abort({ keepWork: false, discardConflicts: line.includes(" -n ") });
    assertEquals(await sh(`${STATUS}; git -C up show groundwork/aborted:k`), "work");
  });
}

for (const line of ["merge --squash side", "merge --squash rival"]) {
  testAfter(line, "undoes it after `add`", async ({ git, sh, begin }) => {
    await sh(BRANCHES);
    await begin();
    await sh(`${WORK}; git add .`);

    await git.abort();
    assertEquals(await sh(`${STATUS}; git -C up for-each-ref refs/groundwork/aborted`), "A  k");
  });
}

for (const line of ["stash pop", "apply --3way ../patch"]) {
  testWithGit(`\`Git.abort()\` undoes the conflicts of Git's \`${line}\``, async ({ root, sh }) => {
    await sh(`${BUSY}; git checkout -q busy~; git checkout busy -- .; git stash -q
      git checkout -q main; echo earlier > edited; git stash -q; git stash pop; git checkout edited
      ! git ${line}`);

    await (await Git.open(`${root}/up`, { env })).abort({ discardConflicts: true });
    assertEquals(await sh(STATUS), "");
  });
}

testWithGit(
  "`Git.abort()` changes nothing if an unstaged edit is in its way",
  async ({ root, sh }) => {
    const before = await sh(`(${BUSY}; ! git merge busy; echo mine | tee new > shared
    git add new; echo more >> new) > /dev/null; ${STATE}`);
    const git = await Git.open(`${root}/up`, { env });

    await assertRejects(() => git.abort(), Error, "shared");
    assertEquals(await sh(STATE), before);
  },
);

for (const work of ["echo mine >> new", "echo mine >> new; git add new"]) {
  testWithGit(`\`Git.abort()\` ends a rebase after \`${work}\``, async ({ root, sh }) => {
    await sh(`${BUSY}; ! git rebase busy; ${work}; echo other > edited`);

    await (await Git.open(`${root}/up`, { env })).abort();
    assertEquals(
      await sh(`${STATUS}; git -C up show groundwork/aborted:new`),
      " M edited\nnew\nmine",
    );
  });
}

for (const line of ["side ahead", "-X theirs rival", "-s resolve side", "-s ours rival"]) {
  testWithGit(`\`Git.abort()\` undoes all of \`merge ${line}\``, async ({ root, sh }) => {
    await sh(`${BRANCHES}; git merge --no-commit ${line}; cd ..; ${WORK}`);

    await (await Git.open(`${root}/up`, { env })).abort();
    assertEquals(await sh(STATUS), "A  k");
  });
}

testWithGit("`Git.abort()` keeps new work in a restored squash's file", async ({ root, sh }) => {
  await sh(BRANCHES);
  const git = await Git.open(`${root}/up`, { env });
  await git.merge("rival", { squash: true });
  await git.run(["restore", "-SW", "."]);
  await sh("cd up; echo mine > a; git add a");

  await git.abort();
  assertEquals(await sh(`${STATUS}; cat up/a`), "M  a\nmine");
});

testWithGit("`Git.abort()` keeps the work that made a merge refuse", async ({ root, sh }) => {
  await sh(BRANCHES);
  const git = await Git.open(`${root}/up`, { env });
  await git.merge("rival", { squash: true });
  await sh("cd up; git restore -SW .; echo mine > a; git add a");

  await assertRejects(() => git.merge("side"));
  await assertRejects(() => git.abort(), Error, "in progress");
  assertEquals(await sh(`${STATUS}; cat up/a`), "M  a\nmine");
});

for (
  const line of [
    "cherry-pick -n rival",
    "cherry-pick -n ahead rival side",
    "revert -n HEAD~2",
    "revert -n HEAD HEAD~2",
  ]
) {
  testWithGit(`\`Git.abort()\` undoes only \`${line}\``, async ({ root, sh }) => {
    await sh(`${BRANCHES}; save a three; save d four; cd ..; ${WORK}`);
    const before = await sh(STATE);
    const git = await Git.open(`${root}/up`, { env });
    await assertRejects(() => git.run(line.split(" ")));
    await git.run(["gc", "--prune=now"]);

    await git.abort({ discardConflicts: true });
    assertEquals(await sh(STATE), before);
  });
}

for (const command of ["rebase", "merge"]) {
  for (const start of ["main~", "side"]) {
    const name = `\`Git.abort()\` undoes a conflicting autostash: ${command} from ${start}`;
    testWithGit(name, async ({ root, sh }) => {
      await sh(`${BRANCHES}; git checkout -qb topic ${start}; echo mine > a`);
      const git = await Git.open(`${root}/up`, { env });
      await git.run([command, "--autostash", "main"]);
      assertEquals(await sh(STATUS), "UU a");

      await git.abort({ discardConflicts: true });
      assertEquals(await sh(`${STATUS}; git -C up show stash:a`), "mine");
    });
  }
}

testWithGit("`Git.abort()` keeps what was staged before Git's revert", async ({ root, sh }) => {
  await sh(`(cd up; save a three); ${WORK}; ! git revert -n HEAD~`);

  await (await Git.open(`${root}/up`, { env })).abort();
  assertEquals(await sh(STATUS), "A  k");
});

testWithGit("`Git.continue()` commits a squash after a refused merge", async ({ root, sh }) => {
  await sh(BRANCHES);
  const git = await Git.open(`${root}/up`, { env });
  await git.merge("side", { squash: true, message: "Squash" });
  await assertRejects(() => git.merge("rival"));

  await git.continue();
  assertEquals(await sh("git -C up log -1 --format=%s"), "Squash");
});

// `topic` conflicts with `main` in `both`, unless an option settles that. It also edits `clean`.
const TOPIC = `cd up; seq 9 | tee both > clean; git add .; git commit -qm files
  git checkout -qb topic; (seq 8; echo topic) > both; seq 10 > clean; echo new > new
  git add .; git commit -qm topic; git format-patch -1 --stdout > ../patch
  git checkout -q main; (seq 0 8; echo main) > both; git commit -qam main`;

/** Defines a test of a command line, which runs once for Git and once for us. */
function testAfter(line, name, run) {
  for (const program of ["Git's", "our"]) {
    testWithGit(`\`Git.abort()\` ${name}: ${program} \`${line}\``, async ({ root, sh }) => {
      const git = await Git.open(`${root}/up`, { env });
      const begin = () =>
        program === "our"
          ? git.run(line.split(" ")).catch(() => {})
          : sh(`git -C up ${line} || true`);
      await run({ git, sh, begin });
    });
  }
}

for (const work of ["echo mine >> clean", "echo mine > new", "echo new > new"]) {
  testAfter("am ../patch", `keeps \`${work}\``, async ({ git, sh, begin }) => {
    await sh(`${TOPIC}; git reset -q --hard HEAD~; ${work}`);
    await begin();
    const before = await sh("cd up; git add .; git diff --cached");

    await git.abort();
    assertEquals(await sh("cd up; git diff; git diff --cached"), before);
  });
}

for (const patch of ["patch", "malformed"]) {
  testAfter(`am -3 ../${patch}`, "ignores an earlier conflict", async ({ git, sh, begin }) => {
    await sh(`${TOPIC}; git checkout -qb other HEAD~; save both other; git checkout -q main
      git merge other || (git add both; git commit -qm merged); echo mine > both
      sed 's/^+topic/?topic/' ../patch > ../malformed`);
    await begin();
    await git.stage(["both"]);

    await git.abort();
    assertEquals(await sh(`${STATUS}; cat up/both`), "M  both\nmine");
  });
}

for (const resolution of [":", "echo resolved > both; git add both"]) {
  const name = `saves a merged file's edit, and keeps a popped stash after \`${resolution}\``;
  testAfter("am -3 ../patch", name, async ({ git, sh, begin }) => {
    await sh(`${TOPIC}; echo stashed > a; git stash -q; git stash pop`);
    await begin();
    await sh(`cd up; echo mine > clean; git add a clean; ${resolution}`);

    await git.abort();
    assertEquals(
      await sh(`${STATUS}; cat up/a; git -C up show groundwork/aborted:clean`),
      "M  a\nstashed\nmine",
    );
  });
}

testWithGit("`Git.abort()` undoes a patch that `am` could not commit", async ({ root, sh }) => {
  await sh(`${TOPIC}; git reset -q --hard HEAD~; git config gpg.program false`);
  const git = await Git.open(`${root}/up`, { env });
  await assertRejects(() => git.run(["am", "-S", "../patch"]));
  assertEquals(await sh(STATUS), "M  both\nM  clean\nA  new");
  await sh("cd up; echo mine > clean; git add clean");

  await git.abort();
  assertEquals(await sh(`${STATUS}; git -C up show groundwork/aborted:clean`), "mine");
});

for (const option of ["-X ours", "-s ours"]) {
  const line = `merge --no-commit ${option} topic`;
  testAfter(line, "keeps the edit of a file that it has left alone", async ({ git, sh, begin }) => {
    await sh(TOPIC);
    await begin();
    await sh("cd up; echo mine > both; git add both");

    await git.abort();
    assertEquals(await sh(`${STATUS}; cat up/both`), "M  both\nmine");
  });
}

for (const command of ["merge", "cherry-pick"]) {
  const line = `${command} -X theirs topic`;
  testAfter(line, "tells a settled file from a conflict", async ({ git, sh, begin }) => {
    // The message still lists the conflict of some earlier pick.
    await sh(`${TOPIC}; git rm -q clean; git commit -qm removed; git checkout -q topic
      printf 'topic\\n\\n# Conflicts:\\n#\\tboth\\n' | git commit -q --amend -F -
      git checkout -q main`);
    await begin();
    await sh("cd up; git add .");
    await git.abort();
    assertEquals(await sh(STATUS), "");

    await begin();
    await sh("cd up; echo mine > both; git add .");
    await git.abort();
    assertEquals(await sh(`${STATUS}; git -C up show groundwork/aborted:both`), "mine");
  });
}

testAfter("rebase topic", "saves work that follows a resolution", async ({ git, sh, begin }) => {
  await sh(TOPIC);
  await begin();
  await sh("cd up; save both resolved; echo mine > both; git add both");

  await git.abort();
  assertEquals(await sh(`${STATUS}; git -C up show groundwork/aborted:both`), "mine");
});

testAfter("rebase -i --autosquash HEAD~3", "undoes a fixup", async ({ git, sh, begin }) => {
  await sh(`cd up; git config sequence.editor :; save a three; save a four
    echo five > a; git commit -qa --fixup HEAD~`);
  await begin();
  assertEquals(await sh(STATUS), "UU a");
  await sh("cd up; echo resolved > a; git add a");

  await git.abort();
  assertEquals(await sh(`${STATUS}; cat up/a`), "five");
});

for (const line of ["merge topic", "cherry-pick topic", "rebase topic", "am -3 ../patch"]) {
  testAfter(line, "undoes a conflict of a file and a folder", async ({ git, sh, begin }) => {
    await sh(`cd up; git checkout -qb topic; mkdir n; save n/x folder
      git format-patch -1 --stdout > ../patch; git checkout -q main; save n file`);
    await begin();
    await git.stage(["."]);

    await git.abort();
    assertEquals(await sh(`${STATUS}; cat up/n`), "file");
  });
}

for (const [renamer, editor] of [["main", "topic"], ["topic", "main"]]) {
  const name = `undoes a conflict with a rename in ${renamer}`;
  // The default strategy of Git 2.39 ignores this option.
  testAfter("merge -s recursive -X no-renames topic", name, async ({ git, sh, begin }) => {
    await sh(`cd up; seq 9 > old; git add old; git commit -qm old; git branch topic
      git checkout -q ${renamer}; git mv old new; git commit -qm renamed
      git checkout -q ${editor}; seq 10 > old; git commit -qam edited; git checkout -q main`);
    await begin();
    await git.stage(["."]);

    await git.abort();
    assertEquals(await sh(STATUS), "");
  });
}

for (const [step, subject] of [["abort", "resolved"], ["continue", "last"]]) {
  const name = `\`Git.${step}()\` ends a sequence of picks after a commit`;
  testWithGit(name, async ({ root, sh }) => {
    await sh(`${TOPIC}; git checkout -q topic; save z last; git checkout -q main
      git cherry-pick main..topic || save both resolved; cd ..; ${step === "abort" ? WORK : ""}`);

    await (await Git.open(`${root}/up`, { env }))[step]();
    assertEquals(await sh("test ! -e up/.git/sequencer; git -C up log -1 --format=%s"), subject);
    assertEquals(await sh(STATUS), step === "abort" ? "A  k" : "");
  });
}

testWithGit("`Git.abort()` restores the autostash of a squash", async ({ root, sh }) => {
  await sh(`${TOPIC}; echo mine > a`);
  const git = await Git.open(`${root}/up`, { env });
  await assertRejects(() => git.run(["merge", "--squash", "--autostash", "topic"]));

  await git.abort();
  assertEquals(await sh(`${STATUS}; git -C up stash list; cat up/a`), " M a\nmine");
});

for (
  const [line, setup] of [
    ["switch -m rival", "echo edit > a"],
    ["stash pop", "echo edit > a; git stash -q; save a three"],
    ["cherry-pick -n rival", ":"],
    ["apply --3way ../patch", "git diff side rival > ../patch"],
  ]
) {
  testAfter(line, "leaves conflicts that are not an operation's", async ({ git, sh, begin }) => {
    await sh(`${BRANCHES}; ${setup}`);
    await begin();
    const before = await sh(`${STATE}; cat a`);
    assertEquals(await sh(STATUS), "UU a");

    for (const options of [{}, { keepWork: false }]) {
      const call = () => git.cherryPick("side").catch(() => git.abort(options));
      await assertRejects(call, Error, "discardConflicts");
      assertEquals(await sh(`${STATE}; cat a`), before);
    }
  });
}

testWithGit("`Git.abort()` refuses a misspelt or mistyped option", async ({ root, sh }) => {
  await sh(BRANCHES);
  const git = await Git.open(`${root}/up`, { env });
  await git.merge("rival");

  await assertRejects(() => git.abort({ keepwork: false }), Error, "keepwork");
  await assertRejects(() => git.abort({ keepWork: "false" }), Error, "keepWork");
});

testWithGit(
  "`Git.abort()` keeps work beside the message of Git's old squash",
  async ({ root, sh }) => {
    await sh(BRANCHES);
    await sh(`cd up; git merge --squash rival || :; git restore -SW --source=HEAD .
    echo mine > a; git add a`);
    const git = await Git.open(`${root}/up`, { env });

    await assertRejects(
      () => git.cherryPick("rival").catch(() => git.abort()),
      Error,
      "in progress",
    );
    assertEquals(await sh(`${STATUS}; cat up/a`), "M  a\nmine");
  },
);

testWithGit("`Git.abort()` keeps the conflict that has refused a range", async ({ root, sh }) => {
  await sh(BRANCHES);
  await sh("cd up; echo mine > a; git switch -qm rival 2>&1");
  const git = await Git.open(`${root}/up`, { env });
  const state = `${STATUS}; cat up/a`;
  const before = await sh(state);

  for (const method of ["cherryPick", "revert"]) {
    await assertRejects(
      () => git[method]("main~..main").catch(() => git.abort()),
      Error,
      "in progress",
    );
    await sh("test ! -e up/.git/sequencer");
  }

  // Git leaves a sequence behind.
  await sh("! git -C up cherry-pick main~..main 2>&1");
  await assertRejects(() => git.abort(), Error, "in progress");
  assertEquals(await sh(state), before);
});

testWithGit(
  "`Git.abort()` saves work in a squash's file that Git has restored",
  async ({ root, sh }) => {
    await sh(BRANCHES);
    const git = await Git.open(`${root}/up`, { env });
    await git.merge("rival", { squash: true });
    await sh("cd up; git restore -SW --source=HEAD .; echo mine > a; git add a");

    await git.abort();
    assertEquals(await git.readTextFile("refs/groundwork/aborted", "a"), "mine\n");
  },
);
