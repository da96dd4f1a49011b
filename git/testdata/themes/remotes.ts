/** Cloning, fetching, pushing, bundles, stored credentials and the upkeep of objects. */
import type { Table } from "../../tests/_test_sequences.ts";

const THERE = "-C ../origin.git";
const VERSION = "[||-c protocol.version=0]";
const STORE = "credential-store --file ../logins";
const LOGIN = "protocol=https\nhost=[a.test|b.test]\n[|path=p/q\n][|username=u\n|username=v\n]";

const PUSHES: Table = [
  [
    6,
    "? push --porcelain [|||-f|-n|-u|--atomic|--follow-tags] origin " +
    "[$BRANCH|HEAD|+$BRANCH:side|$REV:topic|$BRANCH:$NAME|:feature|$REV:refs/tags/v1|tag v1|none]",
  ],
  [
    3,
    "push [|-f] [|--atomic] [|--prune] origin [--all|--tags|:|+:|refs/heads/*:refs/k/*|main side]",
  ],
  [1, "push [--mirror|--all --tags|-d origin side|-d origin|origin main:x side:x|nowhere main]"],
  [1, "push [|--prune] origin refs/heads/* ^refs/heads/[main|s*]"],
  [
    3,
    "? push --porcelain --force-with-lease[||=topic|=topic:$REV|=topic:|=side|=topic:none] " +
    "[||--force-if-includes|--no-force-with-lease] origin $BRANCH:[topic|topic|main|x]",
  ],
  [
    4,
    "-c push.default=[simple|current|upstream|matching|nothing] " +
    "[|-c push.autoSetupRemote=true] push [||origin|../origin.git]",
  ],
  [2, "switch -c $NAME [|$REMOTE]; commit --allow-empty -m $WORD; tag -a -m note $WORD"],
  [1, `${THERE} config receive.[denyDeletes|denyNonFastForwards|fsckObjects] true`],
  [1, `${THERE} config --add transfer.hideRefs [refs/heads/side|refs/tags|!refs/tags/v1]`],
  [2, `${THERE} [branch -f topic side|branch -D feature|tag -f v1 topic|branch new main~]`],
];

const FETCHES: Table = [
  [
    5,
    `${VERSION} fetch [||-f|-p|-t|-n|--dry-run] origin ` +
    "[|topic|side:$NAME|+main:$NAME|topic:side|v1:refs/tags/t|side:refs/tags/v1|none]",
  ],
  [
    2,
    "remote add [two|three] [../origin.git|../lib.git|../none]; fetch [--all|--multiple two origin]",
  ],
  [
    3,
    `? ${VERSION} ls-remote [|--heads|--tags|-h -t] [|--refs] [|--exit-code|--get-url] ` +
    "[||--sort=-refname|--sort=v:refname] [|origin|origin main|origin v*|origin none|../none]",
  ],
  [
    3,
    `${VERSION} clone [|--no-local|-s] [|-n|-b topic|-b v1|-o up|--single-branch] ` +
    "../origin.git ../$WORD",
  ],
  [
    2,
    `${VERSION} clone --no-local --depth [1|2] ../origin.git ../c; ` +
    `-C ../c ${VERSION} fetch [--deepen 1|--unshallow|--depth 3|origin topic:t]`,
  ],
  [
    2,
    "bundle create .git/b [main|main..topic|topic side|main..main]; " +
    "[bundle verify|bundle verify -q|? bundle list-heads|? ls-remote] [.git/b|.git/b|none]",
  ],
];

const UPKEEP: Table = [
  [2, "[gc|gc --auto|gc --prune=now|gc --no-prune|gc x|repack -Ad|repack -ad --depth=1]"],
  [1, "[multi-pack-index write|commit-graph write --reachable]; fsck --no-dangling"],
  [2, `${STORE} [store|store|erase] <<< ${LOGIN}password=$WORD\n; ? ${STORE} get <<< ${LOGIN}`],
  [
    1,
    "config http.https://[|u@][a.test|*.test][|/p|/p/q].k $WORD; " +
    "? config --get-urlmatch http https://[|u@]a.test/[p|p/q|pq]",
  ],
];

export const THEME: Table = [...PUSHES, ...FETCHES, ...UPKEEP];
