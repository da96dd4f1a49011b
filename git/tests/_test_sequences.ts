/**
 * Random sequences of everyday commands, as steps of `Twins`.
 *
 * @module
 */
import { relative } from "@std/path/posix";
import { randomFractions } from "../../_internal/testing/random.ts";
import type { DiskState } from "./_test_disk_state.ts";

const SETTINGS = `core.autocrlf true|core.autocrlf input|core.fileMode false|merge.ff false
merge.ff only|merge.conflictStyle diff3|merge.conflictStyle zdiff3|merge.autoStash true
merge.renames false|merge.directoryRenames true|merge.log true|pull.rebase true|pull.rebase false
pull.rebase merges|pull.ff only|rebase.autoStash true|rebase.autoSquash true|rebase.updateRefs true
rerere.enabled true|push.default current|push.default upstream|push.autoSetupRemote true
push.followTags true|fetch.prune true|branch.autoSetupMerge always|branch.autoSetupRebase always
status.showUntrackedFiles all|diff.renames copies|diff.algorithm histogram|submodule.recurse true`
  .split(/[|\n]/);
const FILES = ["a", "a", "b", "c.txt", "d/x", "d/y", "d/e/z", "o/p"];
const NEW_FILES = ["n", "d/n", "o/n", "m/p", "n/k", "d/b", "i.log", "d/i.log", "'ü x'", "d/e"];
const FOLDERS = [".", "d", "d/e", "o", "m"];
const NEW_BRANCHES = ["x", "y", "feature", "fix/z", "topic"];

/**
 * Commands by weight. `[a|b]` is one of its alternatives, which may be empty, and a word in capitals
 * after `$` is chosen from the state of the repository.
 */
export type Table = readonly (readonly [weight: number, pattern: string])[];

const EDITS: Table = [
  [20, "!line $FILE [2|6|10] $WORD"],
  [6, "!line $NEW [2|6|10] $WORD"],
  [3, "!remove [$FILE|$FILE|$FILE|d|o]"],
  [1, "!chmod $FILE"],
  [1, "!link [$FILE|$NEW] [a|d|nowhere]"],
  [1, "!crlf $FILE"],
  [0.3, "!write .gitattributes ['* text=auto'|'*.txt eol=crlf'|'a merge=union'|'b binary']"],
];
const COMMANDS: Table = [
  [8, "add [-A|-A|-u|.|$PATH|$PATH|-f $NEW|-N $NEW]"],
  [12, "commit [-a|-a|-a|] -m $WORD"],
  [3, "commit [-a|] [--amend --no-edit|--amend -m $WORD|--fixup HEAD~|--squash HEAD -m $WORD]"],
  [1, "commit [--allow-empty|$PATH|-i $PATH] -m $WORD"],
  [2, "rm [|-f|--cached|-r|-rf] $PATH"],
  [2, "mv [||-f] [$FILE|$FILE|d|o] [$NEW|$NEW|d|m]"],
  [3, "restore [|--staged|--staged --worktree|--source $REV] $PATH"],
  [2, "checkout [|$REV] -- $PATH"],
  [8, "[checkout|switch] [||||-f|-m] [$BRANCH|$BRANCH|$BRANCH|-|feature|--detach $REV]"],
  [3, "[checkout -b|checkout -B|switch -c] $NAME [|$REV]"],
  [0.3, "[checkout|switch] --orphan $NAME"],
  [3, "branch [$NAME $REV|-f $BRANCH $REV|-d $BRANCH|-D $BRANCH|-m $NAME|-c $NAME|-u $REMOTE]"],
  [1, "tag [v2|-f v1|-a -m $WORD v3|-d v1]"],
  [5, "reset [|--soft|--hard|--hard|--keep|--merge] [|$REV|$REV]"],
  [1, "reset [|$REV] -- $PATH"],
  [
    8,
    "merge [||||--no-ff|--ff-only|--squash|--no-commit|--autostash|-X ours|-X theirs|-s ours] $REV",
  ],
  [0.7, "merge $BRANCH $BRANCH"],
  [
    5,
    "rebase [||--autostash|-r|-r|--keep-base|--update-refs|-f|-X theirs|--apply] $REV [|||$BRANCH]",
  ],
  [2, "rebase [|-r] [|--onto $REV $REV|--root|--onto $REV --root]"],
  [4, "$EDITOR rebase -i [||--autosquash|--autostash|-r] [HEAD~2|$REV]"],
  [4, "cherry-pick [|||-x|-n|--ff|-m 1] [$REV|$REV|$REV $REV|..$BRANCH]"],
  [2, "revert [|||-n|-m 1] [HEAD|$REV|HEAD~2..]"],
  [5, "stash [|||-u|-u|-a|-k|--staged|push -m $WORD -- $PATH|push -u -- $PATH]"],
  [2, "clean [-f|-fd|-fdx|-fdX|-ffd|-fd $FOLDER]"],
  [2, "fetch [||--prune|--tags|origin main:$NAME]"],
  [3, "pull [||--rebase|--no-rebase|--ff-only|--rebase --autostash] [||origin main|origin topic]"],
  [3, "push [||-f|--force-with-lease|-u] [||origin HEAD|origin HEAD:topic|origin :side|--tags]"],
  [1.5, "worktree add [../w $BRANCH|-b $NAME ../w|--detach ../w $REV|../w]"],
  [1.5, "sparse-checkout [set d|set o|set d/e m|set --no-cone /a d/|set]"],
  [3, "status [--porcelain=v2 --branch|-s --ignored|-sb|]"],
  [2, "[diff|diff --cached|diff HEAD --stat|log --graph --oneline --all|stash list]"],
  [0.3, "[gc -q|pack-refs --all]"],
];
const WITH_STASH: Table = [
  [12, "stash [pop|pop|pop|apply|pop --index|apply --index|drop|branch $NAME|pop stash@{1}]"],
];
const WITH_WORKTREE: Table = [
  [3, "worktree [remove ../w|remove -f ../w|lock ../w|unlock ../w|prune|list --porcelain]"],
  [1, "worktree [move ../w ../v|move ../v ../w|remove ../v]"],
];
const WHEN_SPARSE: Table = [[5, "sparse-checkout [add o|add d|reapply|disable]"]];
const WITH_SUBMODULE: Table = [
  [5, "submodule [update --init|update --init|update|update --remote|update --force|status]"],
  [1, "submodule [deinit lib|deinit -f lib|sync|update --merge|update --rebase]"],
  [3, "[add lib|rm lib|rm -f lib|mv lib m|checkout --recurse-submodules $BRANCH|merge sub2]"],
];
const IN_SUBMODULE: Table = [
  [
    1,
    "[commit -am $WORD|commit -am $WORD|checkout main|checkout old|reset --hard|stash|status -s]",
  ],
];
const IN_CONFLICT: Table = [
  [60, "add [-A|-A|-u|$CONFLICT]"],
  [15, "[checkout --ours|checkout --theirs|checkout -m|rm] -- $CONFLICT"],
];
/** The operations that can stop, by the file that marks each. */
const OPERATIONS = {
  "rebase-merge": "rebase [--continue|--continue|--continue|--skip|--skip|--abort|--quit]",
  "rebase-apply": "rebase [--continue|--continue|--skip|--abort]",
  "MERGE_HEAD": "[merge --continue|commit --no-edit|merge --abort]",
  "CHERRY_PICK_HEAD": "cherry-pick [--continue|--continue|--skip|--abort|--quit]",
  "REVERT_HEAD": "revert [--continue|--continue|--skip|--abort]",
  "sequencer": "[cherry-pick|revert] [--continue|--abort]",
};
/** Scripts for `sed`, which is given the todo list of a rebase as one line. */
const TODO_EDITS = String.raw`s/pick (\w)/squash \1/2
s/pick (\w)/fixup \1/2
s/pick (\w)/squash \1/2g
s/pick (\w)/fixup \1/2g
s/pick (\w)/edit \1/
s/pick (\w)/reword \1/
s/pick (\w)/drop \1/
s/pick \w[^\n]*//
s/pick [0-9a-f][^\n]*/&\nbreak/
s/(pick \w[^\n]*\n)(pick \w[^\n]*\n)/\2\1/
s/^//`.split("\n");

/** Other names and commands, for sequences that also run in subfolders. All names are in quotes. */
export interface Scene {
  /** The script that commits the files, for the constructor of `Twins`. */
  readonly setup: string;
  readonly files: readonly string[];
  /** The files in which the branches differ. */
  readonly hotFiles: readonly string[];
  readonly newFiles: readonly string[];
  readonly folders: readonly string[];
  /** Pathspecs that are given as they are, in any folder. */
  readonly patterns: readonly string[];
  readonly edits: Table;
  readonly commands: Table;
}

/** The share of a scene's commands that run in one of its folders. */
const SUBFOLDER_SHARE = 0.5;

/** The share of the commands that come from a theme. The others vary the state that those meet. */
const THEME_SHARE = 0.7;

/**
 * Generates `length` commands, with edits between them, each chosen from the state that it meets. A
 * pattern of `theme` may have several steps, separated by `; `.
 */
export function* randomSteps(
  seed: number,
  length: number,
  currentState: () => DiskState,
  theme?: Table | Scene,
): Generator<string> {
  const scene = theme !== undefined && "setup" in theme ? theme : undefined;
  let words = 0;
  const random = randomFractions(seed);
  const pick = (items: readonly string[]) => items[Math.floor(random() * items.length)] ?? "none";
  const below = (prefix: string) =>
    [...currentState().keys()].filter((key) => key.startsWith(prefix))
      .map((key) => key.slice(prefix.length)).sort();
  let gitDirectory = "r/.git";
  const conflicts = () =>
    below(`${gitDirectory}/index/`).filter((path) => /:\d$/.test(path))
      .map((path) => `'${path.slice(0, -2)}'`);
  const choices: Record<string, () => string> = {
    FILE: () => pick(FILES),
    NEW: () => pick(NEW_FILES),
    FOLDER: () => pick(FOLDERS),
    PATH: () => pick([...FILES, ...FILES, ...FOLDERS, "n", "d/n"]),
    CONFLICT: () => pick(conflicts()),
    WORD: () => `w${++words}`,
    NAME: () => pick(NEW_BRANCHES),
    BRANCH: () => pick(below("r/.git/refs/heads/").filter((name) => usesLib || !/^sub/.test(name))),
    REMOTE: () => `origin/${pick(["main", "topic", "side", "feature"])}`,
    REV: () => expand("[$BRANCH|$BRANCH|$BRANCH|$BRANCH~|$REMOTE|HEAD~|HEAD~2|v1]"),
    EDITOR: () => `-c 'sequence.editor=sed -Ezi "${pick(TODO_EDITS)}"'`,
  };
  const expand = (pattern: string): string =>
    pattern.replace(/\[(.*?)\]/gs, (_, options: string) => pick(options.split("|")))
      .replace(/\$([A-Z]+)/g, (_, name: string) => choices[name]!()).replace(/ +/g, " ")
      .replace(/^ | $/g, "");
  const draw = (table: Table) => {
    let left = random() * table.reduce((sum, [weight]) => sum + weight, 0);
    return expand(table.find(([weight]) => (left -= weight) < 0)![1]);
  };

  /** Edits, and then a command. Its paths are marked as `<PATH>` until its folder is known. */
  function* sceneSteps({ edits, commands, folders }: Scene, top: string): Generator<string> {
    const lines: string[] = [];
    for (let odds = 0.9; random() < odds; odds = 0.6) lines.push(...draw(edits).split("; "));
    const edited = lines.length;
    lines.push(...draw(commands).split("; "));

    const wanted = random() < SUBFOLDER_SHARE ? pick(folders).slice(1, -1) : ".";
    for (const [at, line] of lines.entries()) {
      const isBelow = at >= edited && !line.startsWith("!") &&
        currentState().has(`${top}/${wanted}/`);
      const place = isBelow ? `${top}/${wanted}` : top;
      const fromPlace = (_: string, path: string) =>
        relative(`/${place}`, `/${top}/${path}`) || ".";
      yield (place === "r" ? "" : `'${place}': `) + line.replace(/<(.*?)>/g, fromPlace);
    }
  }

  if (scene !== undefined) {
    let last = "";
    const path = (names: readonly string[]) => last = pick(names).replace(/^'(.*)'$/, "'<$1>'");
    Object.assign(choices, {
      FILE: () => path(scene.files),
      HOT: () => path(scene.hotFiles),
      NEW: () => path(scene.newFiles),
      FOLDER: () => path(scene.folders),
      PATH: () => random() < 0.5 ? pick(scene.patterns) : path([...scene.files, ...scene.folders]),
      SAME: () => last,
      TOP: () => "<.>",
    });
  }

  const usesLib = random() < 0.25;
  while (random() < 0.6) yield `config ${pick(SETTINGS)}`;
  if (usesLib) yield* ["checkout sub", "submodule update --init"];
  let folder = "r";
  for (let taken = 0; taken < length; taken++) {
    const state = currentState();
    if (!state.has("w/.git")) folder = "r";
    else if (random() < 0.3) folder = pick(["r", "w"]);
    gitDirectory = folder === "r" ? "r/.git" : `r/${/\.git\/.*/.exec(state.get("w/.git")!)}`;
    const has = (name: string) => state.has(`${gitDirectory}/${name}`);
    const at = folder === "r" ? "" : `${folder}: `;
    if (state.has(`${folder}/lib/.git`) && random() < 0.12) {
      if (random() < 0.6) yield `${folder}/lib: ${expand("!line [a|b|n] [2|6] $WORD")}`;
      yield `${folder}/lib: ${draw(IN_SUBMODULE)}`;
      continue;
    }
    if (scene !== undefined) {
      yield* sceneSteps(scene, folder);
      continue;
    }
    if (theme !== undefined && random() < THEME_SHARE) {
      if (random() < 0.3) yield at + draw(EDITS);
      for (const step of draw(theme as Table).split("; ")) yield at + step;
      continue;
    }
    const inConflict = conflicts().length > 0;
    const command = draw([
      ...COMMANDS,
      ...state.has("r/.git/refs/stash") ? WITH_STASH : [],
      ...below("r/.git/worktrees/").length > 0 ? WITH_WORKTREE : [],
      ...has("info/sparse-checkout") ? WHEN_SPARSE : [],
      ...has("index/lib") ? WITH_SUBMODULE : [],
      ...inConflict ? IN_CONFLICT : [],
      ...Object.entries(OPERATIONS).filter(([name]) => has(name)).slice(0, 1)
        .map(([, pattern]) => [inConflict ? 50 : 150, pattern] as const),
    ]);
    if (inConflict && command.startsWith("add") && random() < 0.7) {
      yield `${at}!resolve ${pick(conflicts())}`;
    }
    const usesChanges = /^(add|commit|stash( -|$| push)|clean)/.test(command);
    for (let odds = usesChanges ? 0.85 : 0.12; random() < odds; odds = 0.35) yield at + draw(EDITS);
    yield at + command;
  }
}
