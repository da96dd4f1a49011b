import { compare, FORKED, STATE } from "../tests/_test_compare.ts";

const MERGE = "sh git merge side; seq 20 | sed s/^5$/both/ >f; git commit -qam merged";

compare("which commits `log` shows, and how", [
  FORKED,
  MERGE,
  "log --format= --name-only",
  "log --tags",
  "log --branches=x*",
  "log --glob=none",
  "log ^side",
  "format-patch -1 --stdout --no-signature",
  "log --diff-filter=A --max-count=1 --format=%h:%p -- d/new",
  "log --oneline --full-history -- d/new",
  "log --oneline --first-parent --merges",
  "show --remerge-diff",
  "log -L4,6:f",
  "log --oneline -L/^3/,+4:f side",
  "log --oneline -P --grep=^\\w{3}$",
  "whatchanged -1",
  "annotate d/x",
  "diff --output=out HEAD^",
  "sh cat out; printf 'needle\\0' >bin; git add bin; git commit -qm bin",
  "log --oneline -Gneedle",
  "rebase -qf --root side",
  "log --format=%H",
  "-c format.to=a@example.com format-patch -1 --stdout --no-signature '--add-header=To: b@example.com' '--add-header=Cc: c@example.com'",
]);

compare("`grep`", [
  FORKED,
  "sh echo 'ab ab  ab' >d/x",
  "grep --null -n ab",
  "grep --column -o ab",
  "grep --max-depth 0 . -- d",
  "grep --max-depth 0 y -- *",
  "grep -P '(?<=1)\\d'",
  "grep -oP 'a\\Kb'",
  "grep -e 1 --and ( -e 2 -e 3 )",
]);

compare("names and paths", [
  FORKED,
  "sh git clone -q . ../c",
  "-C d rev-parse --path-format=relative --git-common-dir --show-toplevel",
  "-C d rev-parse --git-path hooks --git-dir",
  "-C ../c rev-parse --abbrev-ref HEAD@{u}",
  "-C ../c branch -a",
  "rev-parse --not main...side --symbolic --branches",
  "check-ignore",
  "check-ignore -n f",
  "check-ignore -q f d",
  "archive -o ../a.tar --prefix=a/ --add-file=f --prefix=b/ HEAD",
  "sh tar tf ../a.tar",
  "archive --remote=. main d",
  "upload-archive . <<< 0010argument -l\n0000",
]);

compare("what `gc` keeps", [
  FORKED,
  "sh git init -q ../o; echo x >f; git stash -q",
  "-C ../o fetch -q ../r side",
  "-C ../o gc -q --prune=now",
  "sh git -C ../o cat-file -t FETCH_HEAD",
  "reflog delete --dry-run HEAD@{0}",
  "reflog delete HEAD@{2006-01-01}",
  "reflog",
  "gc -q",
  "stash list",
  "reflog",
]);

compare("`fast-import` packs, and needs its blobs", [
  FORKED,
  "-c fastimport.unpackLimit=0 fast-import --quiet <<< blob\ndata 2\nq\n",
  "sh ls .git/objects/pack | grep -c pack$",
  `fast-import --quiet <<< commit refs/heads/x\ncommitter A <a@example.com> 1 +0000\ndata 0\nM 644 ${
    "1".repeat(40)
  } f\n`,
], { err: false });

compare("`am`", [
  FORKED,
  "sh git format-patch --stdout main..side >../box",
  "mailsplit -o.. ../box",
  "am ../box",
  "am --show-current-patch=diff",
  "am --abort",
  STATE,
  "am -3s ../box",
  "sh cat f; echo both >f",
  "am --continue",
  "add f",
  "am --continue",
  STATE,
  "reset --hard HEAD~2",
  "am -q ../box",
  "am --skip",
  STATE,
  "mailinfo ../m ../p <<< From: =?ISO-8859-1?Q?J=F6rg?= <j@example.com>\nSubject: Re: [PATCH 1/2] a\n b\nContent-Transfer-Encoding: base64\n\nYm9keQotLS0KcGF0Y2gK\n",
  "sh cat ../m ../p",
]);

compare("`apply` keeps a hunk at the end of the file", [
  FORKED,
  "sh echo 21 >>f; git diff >../patch",
  "apply ../patch",
  "sh git checkout f; echo 1 >>d/x; git diff >../patch; git checkout d",
  "-C d apply ../../patch",
  STATE,
]);

compare("trailers", [
  FORKED,
  "config trailer.ack.key Acked-by",
  "config trailer.ack.where start",
  "interpret-trailers --trailer ack=me --if-exists replace --trailer A:2 <<< title\n\nA: 1\nB: x\n y\n---\npatch\n",
  "interpret-trailers --parse <<< title\n\nB: x\n y\n",
  "commit -qs --allow-empty -m title --trailer ack=me",
  "log -1",
]);

compare("comparing series", [
  FORKED,
  "sh git checkout -qb again main^; git cherry-pick -x side^; seq 20 | sed s/^5$/again/ >f; git commit -qam side; git rm -q o/z; git commit -qm gone",
  "cherry -v side",
  "range-diff side...again",
  "range-diff main^ side main",
  "show-branch main side",
  "show-branch --list",
  "request-pull main^ . side",
  ...["--stable", "--unstable"].map((mode) =>
    `patch-id ${mode} <<< ${
      ["a", "b"].map((name) =>
        `diff --git a/${name} b/${name}\nindex 1..2\n--- a/${name}\n+++ b/${name}\n@@ -1 +1 @@\n-x\n+y z\n`
      ).join("")
    }`
  ),
  "merge-base --fork-point side",
  "checkout -q main",
  "merge -s resolve side^",
  "merge-recursive side^ -- HEAD side",
  STATE,
]);

compare("`subtree`", [
  FORKED,
  "subtree -q split -P d -b only side",
  "subtree add -P lib only^",
  "subtree merge -P lib -m update only",
  "sh echo x >lib/x; git commit -qam local",
  "subtree -q split -P lib",
  "subtree add -P flat --squash only^",
  "subtree pull -P flat --squash -m pull . only",
  STATE,
], { err: false, needs: "/usr/lib/git-core/git-subtree" });

compare("`filter-branch`", [
  FORKED,
  "filter-branch --index-filter 'git rm -q --cached --ignore-unmatch d/new' --prune-empty --msg-filter 'tr a-z A-Z' --env-filter GIT_AUTHOR_NAME=B -- --all > /dev/null",
  "for-each-ref",
  "filter-branch HEAD",
  "filter-branch -f --subdirectory-filter d HEAD > /dev/null",
  "filter-branch -f --tree-filter 'mv x w' HEAD > /dev/null",
  STATE,
], { err: false });

compare("signatures by SSH", [
  FORKED,
  `sh ssh-keygen -qt ed25519 -N '' -f ../key; echo "me $(cat ../key.pub)" >../allowed; git config gpg.format ssh; git config user.signingKey ../key; git config gpg.ssh.allowedSignersFile ../allowed`,
  "merge --verify-signatures side",
  "config commit.gpgSign true",
  "commit -q --allow-empty -m signed",
  "merge -q -m merged side^",
  "revert --no-edit HEAD~2 > /dev/null",
  "tag -sm v1 v1",
  "sh git log --first-parent --format=%G?; git verify-tag v1",
  "log --first-parent --format=%G?%GS",
  "verify-commit HEAD",
  "verify-tag v1",
  "log -1 --show-signature --output=../log",
  "sh grep -c Good ../log",
  "sh git update-ref refs/forged $(git cat-file commit HEAD | sed s/Revert/Forged/ | git hash-object -wt commit --stdin)",
  "log -1 --format=%G? forged",
  "verify-commit forged",
  "sh : >../allowed",
  "log -1 --format=%G?",
  "verify-commit HEAD",
], { err: false, needs: "ssh-keygen" });

compare("small plumbing", [
  FORKED,
  "sh echo 'echo $1' >.git/hooks/mine; chmod +x .git/hooks/mine",
  "hook run mine -- word",
  "hook run none",
  "column --mode=column --width=12 <<< a\nb\nc\nlong\n",
  "config my.repo .",
  "for-each-repo --config=my.repo branch",
  "update-server-info",
  "sh cat .git/info/refs",
  "unpack-file HEAD:d/x > /dev/null",
  "sh cat .merge_file_*",
  "bugreport -s x",
  "init-db -q ../x",
  "stripspace <<< a \n\n\n",
  "check-ref-format --normalize a//b",
  "check-mailmap <a@example.com>",
  "var GIT_AUTHOR_IDENT",
  "env--helper --type=bool --default=1 NONE",
  "diff-files",
  "diff-index side",
  "name-rev side^",
  "prune-packed",
  "maintenance run --auto",
  "http-backend > /dev/null",
  "fetch -q . side",
  "fmt-merge-msg -F .git/FETCH_HEAD",
]);

compare("objects and packs by hand", [
  FORKED,
  "write-tree",
  "hash-object -w --stdin <<< text",
  "mktree <<< 100644 blob 3e757656cf36eca53338e520d134963a44f793f8\tname\n",
  "mktag <<< object 3e757656cf36eca53338e520d134963a44f793f8\ntype blob\ntag t\ntagger A <a@example.com> 1 +0000\n\n",
  "commit-tree -p HEAD -m message side:d",
  "diff-tree -r side",
  "merge-file -p d/x o/z d/e/y",
  "pack-objects -q --revs ../p <<< side\n > /dev/null",
  "sh git show-index <$(ls ../p*.idx) | cut -d' ' -f2; git init -q --bare ../b; git init -q --bare ../c",
  "send-pack ../b side",
  { in: "c", run: "fetch-pack ../b refs/heads/side" },
  "replace main side",
  "log --oneline",
  "show-index <<< short",
  "unpack-objects <<< short",
  `get-tar-commit-id <<< ${"x".repeat(1024)}`,
], { err: false });

compare("settings that are not ASCII", [
  "sh git init -q; echo '[a] b = €' >c; git add c",
  "config --blob :c a.b",
  "config -f - a.b <<< [a] b = €",
]);

compare(
  "`rev-parse --parseopt`",
  [
    "-- -h",
    "-- --help-all",
    "-- -b 1 --zed=3 -q --no-bar x --x -- y",
    "-- --no-foo",
    "-- --bar",
    "--stuck-long -- -b1 -q3 -z",
    "--keep-dashdash -- --fo -- -z",
    "--stop-at-non-option -- -z x -z",
  ].map((args) =>
    `rev-parse --parseopt ${args} <<< cmd a\ncmd b\n\nmore\n--\nh,help show\nfoo! f\nb,bar=name  b\nq? q\nz,zed? z\nhid* h\n Group\nvery-long-option-name=a|b x\nno-x y\n`
  ),
);

compare("the options and message of a merge that `pull` makes", [
  FORKED,
  "sh git clone -q . ../other; git -C ../other commit -q --allow-empty -m theirs; git tag -m note v1 side^",
  "config branch.main.mergeOptions '--no-ff --signoff'",
  "pull -q --no-rebase ../other",
  "config merge.suppressDest x*",
  "pull -q --no-rebase --no-signoff . v1",
  "sh git log -2 --first-parent --format=%B",
]);

compare("replaced commits are kept and sent as they are", [
  FORKED,
  "sh git replace side main^; rm -r .git/logs; git init -q --bare ../hub",
  "prune",
  "push -q ../hub side",
  "bundle create -q ../bundle side",
  "clone -q --no-local . ../copy",
  "sh git clone -qb side ../bundle ../unbundled; for r in r hub copy unbundled; do git -C ../$r fsck && echo $r; done",
]);

compare("blame follows lines that were moved or copied", [
  `sh git init -qb main; for f in a b c; do seq -f "this is line %g of the file $f" 12 >$f; done
  git add .; git commit -qm one
  (tail -n 4 a; head -n 8 a; head -n 3 b; echo x; tail -n 3 c) >t; mv t a; sed -i 1,3d b
  git commit -qam two; head -n 5 c >new; git add .; git commit -qm three`,
  ...["-M", "-M200", "-w -M -C", "-C -C -C"].map((options) => `blame ${options} a`),
  "blame -C new",
  "blame -C -C new",
]);

compare("`cat-file --textconv` converts files, but not symbolic links", [
  "sh git init -q; mkdir d; echo text >a.up; echo more >d/b.up; ln -s a.up d/link.up; git add .",
  "sh git commit -qm files; echo '*.up diff=up' >.gitattributes",
  "config diff.up.textconv 'tr a-z A-Z <'",
  "cat-file --textconv HEAD:a.up",
  "cat-file --textconv :d/b.up",
  "cat-file --textconv --path=other.txt HEAD:a.up",
  "cat-file --textconv HEAD:d/link.up",
  "cat-file --textconv :d/link.up",
  "cat-file --textconv --batch=%(objectname) <<< HEAD:a.up x.up\n",
]);

compare("`cherry` takes a missing newline at the end of a file for white space", [
  "sh git init -q; echo one >f; git add f; git commit -qm one; git branch other",
  "sh printf two >f; git commit -qam bare; git checkout -q other; echo 't w o' >f",
  "sh git commit -qam spaced",
  "cherry @{-1}",
]);
