/**
 * Sequences on a dirty tree: the commands that write a working tree, with the options of their
 * manual pages, among local edits, index flags, attributes and names that look like patterns.
 *
 * @module
 */
import type { Scene, Table } from "./_test_sequences.ts";

/** As a pattern, each odd name matches a plain one. */
const ODD_FILES = ["app/[id]/page", "app/d/page", "s*/page", "sx/page", "q?", "#h", "e f/g h"];
const ODD_NEW = ["app/i/n", "app/[id]/n", "s*/n", "sy/n", "#n#", "t ", "!n", "b\\a", "e f/n"];

function quoted(name: string): string {
  return `'${name}'`;
}

const FLAG = "update-index [--skip-worktree|--assume-unchanged]";
const PATCH = "!write ../fix; diff --output=$TOP/../fix HEAD $REV";
const MAILS = "!remove ../mail; format-patch -o $TOP/../mail/cur [-1 $REV|..$BRANCH]";

const EDITS: Table = [
  [12, "!line $HOT [2|6|10] $WORD"],
  [6, "!line $FILE [2|6|10] $WORD"],
  [10, "!write $NEW $WORD"],
  [5, `${FLAG} $HOT; !line $SAME [2|12] $WORD`],
  [1, `${FLAG} $FILE`],
  [3, "!line $HOT 4 $WORD; add $SAME"],
  [1, "!write $NEW $WORD; add [-f|-fN] $SAME"],
  [1.5, "!write [a/k|n/k|d|d/e|o|app|m] $WORD"],
  [1, "!remove [$FILE|d|o]"],
  [1, "[!chmod $HOT|!crlf $HOT|!link $HOT nowhere]"],
  [1, "!write [|d/].gitignore [n|'#*'|page|d|'*/n']"],
  [
    1.5,
    "!write [|d/].gitattributes " +
    "['* text=auto'|'* eol=crlf'|'* merge=union'|'* binary'|'* ident'|'page -merge']",
  ],
];

const COMMANDS: Table = [
  [6, "checkout [||-f|-f|-m|--no-overwrite-ignore] [$BRANCH|$BRANCH|--detach $REV|]"],
  [6, "switch [|-f|--discard-changes|--discard-changes|-m] [$BRANCH|$BRANCH|--detach $REV]"],
  [3, "checkout [|$REV|--no-overlay $REV] -- $PATH"],
  [6, "restore [||-SW|-s $REV|-SW -s $REV|--ignore-skip-worktree-bits] $PATH"],
  [6, "reset [--hard|--hard|--keep|--merge] [|$REV|$REV]"],
  [3, "clean [-f|-fd|-fd|-fdx|-fdX] [||$PATH]"],
  [3, "clean [-f|-fd|-fdx] -e [$NEW|$NEW|'#*'|'* '|n|'!i.log']"],
  [3, "rm [|-f|-r|-rf|-r --sparse] $PATH"],
  [3, "mv [||-f|-k] [$FILE|$FOLDER] [$NEW|$FILE|$FOLDER]"],
  [5, "stash [||-u|-a|-k|--staged|push -- $PATH|push -u -- $PATH|push -k -- $PATH]"],
  [3, "stash [|-u]; !line $HOT 10 $WORD; stash [pop|apply|pop --index|branch $NAME]"],
  [4, "merge [||--autostash|--squash|--no-commit|-s resolve] $REV"],
  [1, "merge [side|odd]; !line $HOT 12 $WORD; [merge --abort|reset --merge|checkout -m .]"],
  [3, "rebase [|--autostash|--autostash|--apply] $REV; rebase [--abort|--skip|--continue]"],
  [2, "[cherry-pick|revert] [|-n] $REV"],
  [1, "pull [--ff-only|--no-rebase|--rebase --autostash] origin [main|topic|side]"],
  [4, `${MAILS}; am [|-3] $TOP/../mail; am [--abort|--skip|--quit]`],
  [4, `${PATCH}; apply [|--index|--index|-3|--reject] $TOP/../fix`],
  [2, "read-tree -u [--reset|-m|-m HEAD|-m HEAD~ HEAD|--prefix=m/] $REV"],
  [1, "checkout-index [|-f] [-a|$FILE]"],
  [2, "sparse-checkout [set d|set app|set|set --no-cone /a|reapply|disable]"],
  [1, "[add -A|commit -am $WORD|add $PATH]"],
  [0.5, "bisect start HEAD HEAD~2; bisect reset"],
];

/** The branch `odd` changes, deletes and adds files with odd names. */
export const DIRTY_SCENE: Scene = {
  setup: `git checkout -qb odd; lines ${ODD_FILES.map(quoted).join(" ")}; save names
git branch -f main; for f in 'app/[id]/page' sx/page '#h' a; do change "$f" 8 odd; done
lines app/i/n '#n#' n; rm -r 'e f'; save odd; git checkout -q main; git repack -adq`,
  files: [...ODD_FILES, "a", "b", "d/x", "d/e/z", "o/p"].map(quoted),
  hotFiles: ["a", "a", "b", "d/x", "app/[id]/page", "app/d/page", "sx/page", "#h"].map(quoted),
  newFiles: [...ODD_NEW, "n", "n", "d/b", "m/p", "i.log"].map(quoted),
  folders: [".", "app", "app/[id]", "app/[id]", "s*", "s*", "e f", "d", "d/e", "o"].map(quoted),
  patterns: ["page", "'*'", "'p*'", "n", ".", ":/"],
  edits: EDITS,
  commands: COMMANDS,
};
