import type { Table } from "../../tests/_test_sequences.ts";

/** An interactive rebase whose list is replaced by `steps`. */
function listed(...steps: string[]): string {
  return `-c 'sequence.editor=printf "${steps.join("\\n")}\\n" >' rebase -i`;
}

const CHANGE = "!line [a|a|b|d/x] [2|6|10] $WORD";
const MARKED = `${CHANGE}; commit -a [--fixup |--fixup |--squash |--fixup=amend:][HEAD|HEAD~]`;
const GO_ON = "!resolve a; add -u; rebase [--continue|--continue|--skip]";
const CONFLICT = "reset --hard; checkout --detach v1; merge origin/side";
const FOLD = "[fixup|f|squash|fixup -C|fixup -c|pick]";

export const THEME: Table = [
  [4, `${CHANGE}; commit [-a|a|-o a b|-i a|-a a|-o|-i|] [-m $WORD|-m $WORD -s|-C $REV|-c $REV|]`],
  [2, "commit --amend [|-a|-o] [--no-edit|--reset-author|--date=@999999999|--trailer k:v|-m '']"],
  [1, "commit --allow-empty [|--allow-empty-message] [-t a|-t none|-F a|-m ' #'|--cleanup=x]"],
  [
    1,
    `${CHANGE}; add -u; ${CHANGE}; ? [commit --short|commit --porcelain -a|status -v|status -vv]`,
  ],
  [
    6,
    "merge [|--no-ff|--ff-only|--squash|--no-commit] [|--log|--log=1|--signoff|-e|-m $WORD] " +
    "[||--autostash|--into-name x|-X ours|-X find-renames=40|-X ignore-all-space|-s ours] $REV",
  ],
  [2, "merge [|--log] [topic|topic~|topic~0|origin/topic^|none] [|origin/feature|sub|v1]"],
  [2, "merge [--abort|--abort|--quit|--continue]"],
  [
    1,
    "fetch origin [topic|topic side|HEAD topic tag v1]; ? fmt-merge-msg [|--log] -F .git/FETCH_HEAD",
  ],
  [1, "? merge-tree [|-z|--name-only] --no-messages $REV [$REV|$REV|none]"],
  [1, "? merge-base [--octopus $REV|--fork-point] [$BRANCH|$REMOTE] $REV"],
  [1, `${CHANGE}; ? merge-file -p [|--diff3|--zdiff3|--union|--ours] a c.txt [a|d/y]`],
  [
    5,
    "rebase [|-f|--signoff|--committer-date-is-author-date|--empty=keep|--empty=ask|-x true] " +
    "[|-r|--autostash|--update-refs|--fork-point|--reapply-cherry-picks|--no-keep-empty] " +
    "[$REV|$REV $BRANCH|--onto $REV $REV|--onto $REV... $REV|--keep-base $REV|--root|-|]",
  ],
  [
    1,
    "rebase [|--reschedule-failed-exec] -x [false|'git rm -q c.txt'|''] HEAD~; rebase --continue",
  ],
  [4, `${MARKED}; ${MARKED}; ${MARKED}; rebase -i --autosquash [HEAD~4|--root|side]; ${GO_ON}`],
  [
    4,
    `${
      listed(
        "[pick|edit|reword] origin/feature~",
        `${FOLD} [origin/feature|origin/side~]`,
        `${FOLD} [origin/topic~|origin/side]`,
        "[noop|break|x true|drop v1|fixup origin/sub|pick none|nonsense]",
      )
    } v1; ${GO_ON}; ${GO_ON}`,
  ],
  [
    2,
    `${
      listed(
        "label here",
        "reset [origin/feature|origin/topic~|v1~]",
        "merge [|-C origin/topic|-c origin/topic] [here|origin/side|origin/feature] [|# $WORD]",
      )
    } HEAD; ${GO_ON}`,
  ],
  [5, "rebase [--continue|--skip|--abort|--abort|--abort|--quit|--edit-todo]"],
  [3, "cherry-pick [|-x|-s|-n|--ff|--ff -x|-m 0|--keep-redundant-commits] [$REV|-2 $REV|]"],
  [2, "[cherry-pick|revert] [--continue|--skip|--abort|--quit] [||||-s|HEAD]"],
  [
    2,
    `config rerere.enabled true; ${CONFLICT}; !resolve a; rerere; ${CONFLICT} [|--rerere-autoupdate]` +
    "; rerere [|forget a|clear|gc]; ? rerere [status|remaining|diff]",
  ],
];
