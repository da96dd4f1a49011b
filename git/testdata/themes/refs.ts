/** Refs, branches, tags, worktrees, submodules, settings and the options before a command. */
import type { Table } from "../../tests/_test_sequences.ts";

const REF = "[refs/heads/$NAME|refs/heads/$BRANCH|refs/tags/t|refs/k|refs/k/l|refs/link|HEAD]";
const KEY = "[k.a|k.a|K.b|k.Sub.c|k.Sub.c|k|k.1]";
const TREE = "[../w|../w|../v|w|.|nowhere]";

const REFS: Table = [
  [3, `update-ref [||--no-deref|--create-reflog|-m why|-z] ${REF} [$REV|$REV|none] [|||''|$REV]`],
  [1, "update-ref -d [|--no-deref] [refs/heads/$BRANCH|refs/k|refs/link|refs/tags/v1] [||$REV]"],
  [
    3,
    `? update-ref --stdin <<< [|start\n][|option no-deref\n][create|update|verify] ${REF} $REV\n` +
    '[|delete refs/k\n|verify refs/none\n|update "refs/q" $REV ""\n|create refs/q\n|what\n]' +
    "[|commit\n|prepare\n|prepare\ncommit\n|abort\n|commit\nstart\ndelete refs/q\ncommit\n]",
  ],
  [1, `update-ref --stdin -z <<< update ${REF}\0$REV\0[\0|\0|$REV\0|\0delete refs/q\0\0|]`],
  [2, "symbolic-ref [|-m why] [refs/link|refs/link|HEAD] [refs/heads/$BRANCH|refs/heads/x|a..b]"],
  [2, "? symbolic-ref [|-q] [|--short|--no-recurse|-d] [HEAD|refs/link|refs/heads/main|a b c|]"],
  [2, "? show-ref [|--heads|--tags|--head] [|-d] [|-s|--hash=8|--abbrev|-q] [||main|v1|ain]"],
  [1, `? show-ref --verify [|-q|-d] [|refs/tags/v1] ${REF} [||main]`],
  [1, "? check-ref-format [|--normalize|--allow-onelevel|--branch|-x] [a|/a//b|a/*|@{-1}|a b|]"],
  [1, "reflog delete [|--rewrite|--updateref|--dry-run] [|none@{0}] [HEAD@{1}|$BRANCH@{0}|main]"],
  [1, "reflog expire [--expire=now|--expire=never] --expire-unreachable=never [--all|$BRANCH|no]"],
  [1, "-c gc.[|refs/heads/*.]reflogExpire=[never|now] reflog expire [--dry-run|] [--all|$BRANCH]"],
  [
    2,
    "replace [|-f] [origin/side v1~2|--graft origin/side|--graft origin/side v1|v1|none v1]; " +
    "? replace [|-l *|--format=long|--format=medium|-f|-d]; replace -d origin/side",
  ],
  [
    2,
    "? for-each-ref [|--shell] '--format=%(refname)%09[%%|%(push)|%(upstream:remoteref)|%(end)|" +
    "%(if)%(upstream)%(then)y%(else)n%(end)|%(align:30,middle)%(refname:short)%(end)|" +
    "%(if:equals=tag)%(objecttype)%(then)%(align:5)t%(end)%(end)|%(if)x%(end)]'",
  ],
];

const BRANCHES: Table = [
  [
    4,
    "? branch [|-f] [||-t|--no-track|--track=inherit] [$NAME|$NAME|$BRANCH|a..b] [|$REV|$REMOTE]",
  ],
  [1, "? -c branch.autoSetupMerge=[simple|inherit|always|false] branch $NAME [$REV|$REMOTE]"],
  [3, "branch [-m|-M|-c|-C] [|$BRANCH|none] [$NAME|$BRANCH|fix|x/y]"],
  [3, "? branch [-d|-D|-dr] [$BRANCH|$NAME] [|$REMOTE|none]"],
  [2, "branch [-u $REV|-u $REMOTE|--unset-upstream] [|$BRANCH|none]"],
  [1, "config branch.main.description [$WORD|#]; branch --edit-description [|main|none]"],
  [1, "checkout --detach [$REV|]; ? branch [|-v|-a]"],
  [3, "? tag [|-f] [|-m $WORD|-a|-d] [v1|v2|v2/x|a..b] [|$REV|none]"],
  [1, "? tag [|-l|-d] [|-n|-n2|--contains HEAD|--points-at v1|--sort=-refname] [|v1]"],
];

const WORKTREES: Table = [
  [5, "worktree add [||-f|--lock|--no-checkout] [|-b $NAME|-B $NAME|--detach] ../[w|v] [|$REV]"],
  [2, `worktree [lock|lock --reason why|unlock] ${TREE}`],
  [2, `worktree remove [|-f|-f -f] ${TREE}`],
  [2, "worktree move [|-f|-f -f] [../v|../u|../r] [../v|../u|../r/a]"],
  [
    2,
    "worktree add --detach [|--lock] ../v; !remove ../v[|/.git]; " +
    "worktree [prune|prune -n|repair|list|remove ../v|add -d ../v|add -fd ../v|add -ffd ../v]",
  ],
  [1, "worktree [repair|repair ../w|prune|list --porcelain]"],
];

const SUBMODULES: Table = [
  // Outside a sparse checkout's patterns, Git gives up between the clone and the index.
  [
    3,
    "-c core.sparseCheckout=false submodule add " +
    "[||-f|-b old|--name other] [../lib.git|../lib.git|lib.git] [|lib|ext|a|d]",
  ],
  [2, "submodule [init|sync|status|deinit|deinit -f|deinit --all] [|lib|ext]"],
  [2, "submodule update [|--init] [|--remote|-N|--force|--merge] [|lib]"],
  [1, "? submodule [|-q] foreach ['echo $name $sm_path $sha1'|false|echo a]"],
];

const SETTINGS: Table = [
  [4, `config [||--local|-f other] [||--add|--replace-all|--bool|--int] ${KEY} [1k|no|v] [|||^v]`],
  [2, `config [--unset|--unset-all] [||--fixed-value] ${KEY} [|v|!v]`],
  [1, "config [--rename-section|--remove-section] [k|k.Sub] [|j|k.Sub|'a b']"],
  [
    3,
    `? config [|--get-all|--get-regexp|--default 2] [|-z|--bool|--show-scope|--name-only] ${KEY}`,
  ],
  [1, "config include.path ../other; ? config [--local|-f other] [|--includes] -l [|-z]"],
  [1, "? [-c k.a|-c k.a=b=c|-c k|--config-env=k.a=LC_ALL|-C .|-C none|--none|-P] config k.a"],
  [1, "? [|--git-dir=.git|--work-tree=..|--bare] rev-parse --show-prefix --is-bare-repository"],
  [1, "init -q [|--bare|--shared|-b trunk|--object-format=sha1] ../new.git"],
];

export const THEME: Table = [...REFS, ...BRANCHES, ...WORKTREES, ...SUBMODULES, ...SETTINGS];
