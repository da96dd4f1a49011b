import type { Table } from "../../tests/_test_sequences.ts";

/** Plumbing takes a file with outdated stat data for a changed one. */
const REFRESH = "update-index -q --unmerged --refresh";
const STORE_BLOB = "hash-object -w --stdin <<< x\n";
const BLOB = "587be6b4c3f93f93c489c0111bba5596147a26cb";
const EDIT = "!line $FILE [2|6] $WORD";
const CREATE = "!line $NEW 2 $WORD";
const GLOB = "[*.txt|n|/n|d/*|d/**|**/n|d/**/z|?|e/|d/e/|*|o/?|**/e/**|/*.log|*/n]";
const PATHSPEC = "[$PATH|d/|*.txt|d/*|:/a|:!d|:^a|:(glob)*|:(glob)**/z|:(icase)D/X|" +
  ":(literal)*|:(top,exclude)o|::a|:(bad)a|:(glob,literal)a|../a]";
const ATTRIBUTE = "[one|-one|!one|one=1|two|-two|two=2]";

export const THEME: Table = [
  [5, "mv [||-f|-k|-n|-kf] [$FILE|$FILE|d|o|d/e|n|a b|a a] [$NEW|$NEW|$FILE|d|o|m|m/|.]"],
  [3, "? rm [|-f|--cached|-r|-rf|-rn|-rq|--ignore-unmatch] $PATH"],
  [4, `${CREATE}; ${CREATE}; ? clean [|-n|-f|-fd|-nd|-fdx|-fdX|-fxX|-fdq|-fd -e n] [||$FOLDER]`],
  [1, `${CREATE}; ${CREATE}; clean -id <<< [c|q|f\nn\n\nc|s\n1\n\nc|a\ny\nn|h\nzz\nc]\n`],
  [4, "reset [|--soft|--mixed|--hard|--keep|--merge|-N] [|$REV|$REV|nowhere]"],
  [
    4,
    `${EDIT}; [add -u|status -s]; ${CREATE}; stash [|-u|-a|-k|-ku|-m $WORD|-- $PATH|-k -- $FILE]`,
  ],
  [2, `${EDIT}; ${CREATE}; stash [|-u]; ? stash show [|-p|-u|--only-untracked|-u -p] [||0|3|HEAD]`],
  [3, `${EDIT}; add -u; ${EDIT}; stash; checkout $BRANCH; stash [pop|apply] [|--index]`],
  [1, "stash [drop|apply|pop] [|0|1|stash@{5}|nowhere|HEAD]"],
  [4, "[switch|checkout] [||-f|-m|-q|--detach|--no-guess] [$BRANCH|$REV|-|feature|nowhere]"],
  [2, "[switch -c|switch -C|checkout -b|checkout -B] $NAME [||--no-track] [|$REV|nowhere]"],
  [2, "checkout [|$REV|nowhere] [|--] $PATH"],
  [3, "restore [|-S|-SW|-s $REV|-SW -s $REV|--overlay -s $REV] $PATH"],
  [2, "merge side; [restore|checkout] [|--ours|--theirs|-m|--conflict=diff3] -- [a|.]"],
  [4, "update-index [|--add|--remove|--add --remove|--force-remove|--chmod=+x] [$PATH|$NEW]"],
  [
    1,
    `update-index [--assume-unchanged|--skip-worktree] b; ls-files -v; ` +
    "update-index --no-assume-unchanged b; update-index --no-skip-worktree b",
  ],
  [2, `${STORE_BLOB}; update-index [|--add|--add --replace] --cacheinfo 100644,${BLOB},[a|n|.git]`],
  [1, `${STORE_BLOB}; update-index --index-info <<< [100644|100755 blob|0|x] ${BLOB}\t[a|n|"q"]\n`],
  [
    1,
    `${STORE_BLOB}; ? mktree [|--missing|--batch] <<< [100644|040000] [blob|blob|tree] ` +
    `[${BLOB}|${"1".repeat(40)}]\t[a|"b"|a/b]\n[||\n|\n100644 blob ${BLOB}\tc\n]`,
  ],
  [3, `${REFRESH}; read-tree -m [-u|-u --aggressive|-u --trivial|-n] [HEAD~|main~2] HEAD $REV`],
  [3, `${REFRESH}; checkout-index [|-f|-fu|-n|-fn|--prefix=out/|--stage=2 -f] [-a|$FILE|n]`],
  [4, "ls-files [|-t] [|-s|-u|-d|-m|-o|-cdm|-ci -x a|-oi -x n|-o --directory|--resolve-undo]"],
  // Where the other pathspecs share a folder, Git 2.39 lets a short exclusion hide everything.
  [3, `ls-files -- b ${PATHSPEC} ${PATHSPEC}`],
  [
    3,
    `!write [|d/].gitignore ${GLOB} [|!]${GLOB}; ` +
    "? check-ignore [|-v|-vn] [|--no-index] $FILE $FILE n i.log; status -s",
  ],
  [
    3,
    `!write [|d/].gitattributes '${GLOB} ${ATTRIBUTE} ${ATTRIBUTE}' '${GLOB} ${ATTRIBUTE}'; ` +
    "? check-attr [|--cached] [one|one two --|-a one --|--] $FILE d/e/z",
  ],
  [1, "sparse-checkout [set d|add o|set /d|set d*|set a|set --sparse-index d/e|list|disable]"],
  [3, "status [|-sb|--porcelain=v2 -b|-uno|--no-ahead-behind|-z]"],
  [2, "diff [|--cached|HEAD|--cached $REV] --name-status"],
];
