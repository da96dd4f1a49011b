import type { Table } from "../../tests/_test_sequences.ts";

const RANGE =
  "[v1..origin/topic|v1..origin/side|v1..origin/side|-2 $REV|-1 $REV|--root origin/side]";
const MAILS = `!remove ../mail; format-patch [||--attach|-k|-U1] -o ../mail/cur ${RANGE}`;
const RESUME = "am [--continue|--continue|--skip|--skip|--abort|--abort|--quit|--allow-empty]";
const PATCH = "!write ../fix; diff --output=../fix [||-U1|--no-renames|--full-index] " +
  "[HEAD $REV|HEAD $REV|v1~ origin/side|v1~ origin/topic|$REV HEAD|-R HEAD]";
const LOOK = "[||--stat|--numstat|--dirstat=files,10|--dirstat=lines,cumulative|--word-diff|" +
  "--word-diff=porcelain|--color-words|--color --ws-error-highlight=all|-I line|-B|-C|--check|" +
  "--color --color-moved=plain --color-moved-ws=no,ignore-all-space|--name-status|--dirstat=x]";

export const THEME: Table = [
  [6, `${MAILS}; am [||-3|-3] [||-s|-k|-q|--committer-date-is-author-date|--exclude=a] ../mail`],
  [5, `${MAILS}; am [|-3|-3|--reject] ../mail; [add -A|add -u|status -s]; ${RESUME}`],
  [3, RESUME],
  [1, "? am [--show-current-patch|--show-current-patch=diff|--empty=x|--patch-format=x]"],
  [8, `${PATCH}; apply [||--index|--cached|-3|-3 --cached|--reject|--check] [|||-R|-C1] ../fix`],
  [2, `${PATCH}; apply [--include=d/*|--exclude=a|-p2|--directory=d|--whitespace=x] ../fix`],
  [1, `${PATCH}; ? apply [--numstat|--numstat -z|--reject -3|--check --index] ../fix`],
  [
    2,
    "apply [|--index|-R|-p0] <<< --- [/dev/null|a/n|a/n.orig]\n+++ b/n\n@@ -0,0 +[1|1|1,2] @@\n+x\n",
  ],
  [
    4,
    "? format-patch [--stdout|-o ../out] [||-n|-N|-k|-v2|--rfc|--start-number=9] " +
    "[||--cover-letter|--inline|--numbered-files|-s|--in-reply-to=x@y|--from|--to=x@y] " +
    "[||--base=v1~2|--base=auto|--zero-commit|-p|--notes|--check] [$REV|-2|$REV..$REV]",
  ],
  [1, "? format-patch --stdout --ignore-if-in-upstream $REV..$REV"],
  [4, `diff ${LOOK} [||--cached|$REV|$REV $REV|$REV...$REV|--merge-base $REV|$REV ^$REV]`],
  [1, "diff [v1:a HEAD:a|v1:a v1:b|v1~:a -- a|v1:a|v1:a v1:b v1:c.txt|--ours|origin/topic^!]"],
  [1, `!write $FILE 'x ' ' \ty' ======= [|''|'' '']; diff [--check|--color|--word-diff] HEAD`],
  [2, "? diff-tree [|-r|-p|-t|--cc|-m|-v|--root|--no-commit-id|--exit-code] [$REV|$REV $REV|]"],
  [2, "? show [|-s|--stat|--oneline|--pretty=fuller] [|$REV|v1|HEAD:d v1|v1:a $REV|v1 HEAD: v1~]"],
  [1, "log --follow [--name-status|--stat] origin/side -- [d/b|m/p|a]"],
  [
    1,
    "log -3 [--pretty=ful|--pretty=r|--pretty=x|--pretty=email|--format=%(trailers:only,keyonly)]",
  ],
  [1, "log --oneline --all --decorate [|--decorate-refs=heads] [|--decorate-refs-exclude=*/s*]"],
  [1, "notes [|--ref=x] add -f -m $WORD; log -2 [|--notes=x|--notes=*|--no-notes|--format=%N]"],
  [0.5, "request-pull $REV ../origin.git [|topic|v1|side:topic]"],
];
