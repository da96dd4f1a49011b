/** Revisions, and the commands that read, search, import and rewrite history. */
import type { Table } from "../../tests/_test_sequences.ts";

const SUFFIX = "[||^|^2|~2|^0|^{}|^{tree}|^{tag}|^{/t.}|^{/!-t}|^{x}|~^{commit}|:a|:d/|:no]";
const SELECTOR = "[|HEAD|$BRANCH|no]@{[0|1|3|-1|u|push|2005-04-07 22:16:30 +0000|1.day.ago]}";
const RANGE = "[$REV|$REV|$REV..$REV|$REV...$REV|topic^!|topic^@|topic^-|$REV ^$REV|--all|no]";
/** Among commits that halve a range equally well, our choice is our own. These have no such tie. */
const ENDS = "[|v1|v1 v1~2|origin/sub2 v1~2|origin/side v1|v1~2 v1]";
const VERDICT = "bisect [good|good|bad|bad|skip|old|new]";

const NAMES: Table = [
  [4, `? rev-parse --verify [|-q|--short] $REV${SUFFIX}`],
  [3, `? rev-parse --verify '${SELECTOR}'`],
  [1, "? rev-parse --verify [:/t1|:/^s.|:/!x|:a|:1:a|:./d/x|@|v1 v1|--default v1|]"],
  [
    3,
    "? rev-parse [|--symbolic|--abbrev-ref|--symbolic-full-name|--not|--sq] " +
    `[||--revs-only|--no-revs|--no-flags|--default v1] [|-3|--x] ${RANGE} [|-- a]`,
  ],
  [1, "? [|-c core.hooksPath=h] rev-parse --git-path [index|hooks/x|objects|HEAD|refs/bisect/x]"],
  [1, "? rev-parse '--since=[2005-04-07|7 April 2005|Apr 7 2005|07.04.2005] [3pm|10:20|midnight]'"],
  [
    1,
    "? rev-parse --parseopt [|--stuck-long|--keep-dashdash] -- [-a|--no-all|-b1|--cc=2|-x|-h] " +
    "[|k|-- k] <<< [x\n|x\ny\n\nz\n|][--\n|--\n|]a,all one\nb=n two\n Group\ncc? three\n",
  ],
];
const READING: Table = [
  [
    4,
    "? rev-list [||--count|--parents|--left-right|--boundary|--oneline|--format=%s|--timestamp] " +
    `[||-2|--skip=1|--reverse|--topo-order|--first-parent] ${RANGE} [||-- a|-- d]`,
  ],
  [3, `? rev-list --objects [||--filter=blob:none|--filter=tree:2|--no-object-names|-1] ${RANGE}`],
  [
    4,
    "? blame [|-p|--line-porcelain|-s -n|-w|-M|-C -C|--first-parent|--root] " +
    "[||-L2,6|-L6,2|-L4,+2 -L/9/,-3|-L,/5/|-L:3|-L0|-L40|-Lx|-L3,+0] $REV -- [$FILE|d/b|m/p]",
  ],
  [
    3,
    "? grep [|-n|-c|-l|-w|-ow|-C1|--max-depth=1] [|||--cached|--untracked] " +
    "[1|t.|-e 1 --and --not -e 2|-e 3 -e w|--and -e 1] [||$REV|no] [||-- d|-- a]",
  ],
  [
    2,
    "? cat-file [--batch|--batch-check|'--batch-check=%(objecttype) %(rest)'] " +
    `[|--follow-symlinks] <<< $REV${SUFFIX}\nHEAD:$PATH[| x]\n`,
  ],
  [
    1,
    "!link k [a|d|no|k|../x|/x|d/../a|a/]; add k; commit -m $WORD; " +
    "? cat-file --batch-check --follow-symlinks <<< HEAD:k\n",
  ],
  [2, `? shortlog [|-s|-sne|-c|-w20,2,4|--format=%h|--group=%s|--no-merges|-2] ${RANGE}`],
  [1, "? shortlog [|-e|-s] <<< Author: B <b@c>\nDate: x\n\n one\n\nAuthor: A <a@c>\n\n two\n"],
  [
    1,
    "!write .mailmap '[N <a@b>|<n@b> <A@b>|# N <a@b>]' '[M <m@b> a <a@b>|M <a@b>|x]'; " +
    "? check-mailmap 'A <a@b>' '<a@b>'",
  ],
  [
    2,
    "? show-branch [||--list|--merge-base|--sha1-name|--no-name|--topics] v1 origin/[side|topic]",
  ],
  [1, "? archive [||--prefix=p/|--format=no|-3] [$REV|$REV|no|v1:a] [||d|no]"],
];
const WRITING: Table = [
  [
    4,
    `bisect start [||--no-checkout|--first-parent] ${ENDS}; ${VERDICT}`,
  ],
  [3, `${VERDICT} [|||$REV|no]`],
  [2, "bisect [reset|reset $BRANCH|reset no|log|terms|replay no]"],
  [1, "bisect start origin/sub2 v1~2; bisect run [true|false|test ! -f o/q]; bisect reset"],
  [
    1,
    "? commit-tree [|-p HEAD|-p topic -p topic|-p no] [|-m a -m b|-F -] [v1:|v1:d|v1:a] <<< text",
  ],
  [
    2,
    "fast-import --quiet [|--force] <<< commit refs/heads/$NAME\nmark :1\n" +
    "[|author A <a@b> 1 +0000\n]committer C <c@d> 2 +0000\n[data 2\nm\n|data <<.\nm\n.\n]" +
    "[|from v1^0\n|from v1^0\nmerge origin/side\n][|D a\n|deleteall\n]M 644 inline k\ndata 0\n\n" +
    "[|reset refs/tags/k\nfrom :1\n|reset refs/heads/y\n]",
  ],
  [0.3, "? subtree split -q -P d [|-b $NAME|--annotate=x] [v1|origin/topic]"],
];

export const THEME: Table = [...NAMES, ...READING, ...WRITING];
