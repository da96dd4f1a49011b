/**
 * Git's commands as a table, for help and completions. No command loads it to do its work.
 *
 * @module
 */
import { commandLine } from "../../_internal/cli/command_name.ts";
import type { Command, Group } from "../../_internal/cli/commands.ts";
import { encodeText } from "../_bytes.ts";
import { currentProcess } from "../_process.ts";
import type { main, runCommand } from "./main.ts";
import { SERVE } from "./serve.ts";

/** `usage` is given where `-h` does not print one everywhere, as outside a repository. */
type Row = readonly [summary: string, example: string, usage?: string];

const ROWS: Readonly<Record<string, Row>> = {
  "add": ["Stage changes for the next commit.", "src README.md"],
  "am": ["Turn mailed patches into commits.", "0001-fix.patch"],
  "annotate": ["Print each line of a file with its last commit.", "README.md"],
  "apply": ["Change files as a patch describes.", "--index fix.patch"],
  "archive": ["Write a tree as a tar or zip archive.", "-o source.zip HEAD"],
  "bisect": [
    "Halve a range of commits until the first bad one is left.",
    "start HEAD HEAD~2",
    "(start | bad | good | skip | reset | log | replay | run) [ARGUMENT...]",
  ],
  "blame": ["Print who last changed each line of a file.", "README.md"],
  "branch": ["Create, rename, delete or list branches.", "topic"],
  "bugreport": ["Write a file with details for a bug report.", ""],
  "bundle": ["Pack history into a file, to carry it offline.", "create repo.bundle --all"],
  "cat-file": ["Print an object's contents, type or size.", "-p HEAD"],
  "check-attr": ["Print the attributes of paths.", "--all README.md"],
  "check-ignore": ["Tell which paths are ignored.", "-v debug.log"],
  "check-mailmap": ["Look people up in .mailmap.", "'Ada <ada@example.com>'"],
  "check-ref-format": [
    "Check that a ref's name is valid.",
    "refs/heads/topic",
    "[options] REF",
  ],
  "checkout": ["Go to a branch, or take files from a commit.", "-b topic"],
  "checkout-index": ["Write staged files out to disk.", "--all --force"],
  "cherry": ["Find the commits that upstream lacks.", "main"],
  "cherry-pick": ["Copy commits onto the current branch.", "feature"],
  "clean": ["Delete the files that Git does not know.", "--dry-run -d"],
  "clone": ["Make a local copy of a repository.", ". copy"],
  "column": ["Lay out standard input in columns.", "--mode=column"],
  "commit": ["Record the changes in the index.", "-m 'Add the manual'"],
  "commit-graph": [
    "Maintain the cache that speeds up walks through history.",
    "write --reachable",
    "(write | verify) [options]",
  ],
  "commit-tree": ["Wrap a tree in a commit, and print its ID.", "-m Start 'HEAD^{tree}'"],
  "config": ["Manage the settings in configuration files.", "user.name Ada"],
  "count-objects": ["Count the loose objects and their size.", "-v"],
  "credential": ["Get and store credentials through helpers.", "fill"],
  "credential-store": ["Keep credentials in a file.", "get"],
  "describe": ["Name a commit after the nearest tag.", "--tags"],
  "diff": [
    "Print the changes between commits, the index and files.",
    "HEAD~1",
    "[options] [--cached] [COMMIT...] [-- PATH...]",
  ],
  "diff-files": ["Compare the working tree with the index.", "-p", "[options] [PATH...]"],
  "diff-index": [
    "List what has changed since a tree, in raw form.",
    "--cached HEAD",
    "[options] TREE [PATH...]",
  ],
  "diff-tree": [
    "Compare two trees.",
    "-r HEAD~1 HEAD",
    "[options] TREE [TREE] [PATH...]",
  ],
  "difftool": ["Open changes in a diff tool.", "-y --extcmd=cmp HEAD"],
  "env--helper": [
    "Read an environment variable as a boolean or a number.",
    "--type=bool --default=true CI",
  ],
  "fast-export": [
    "Write history as a stream for fast-import.",
    "--all",
    "[options] [REVISION...]",
  ],
  "fast-import": ["Read history from a stream.", "--quiet"],
  "fetch": ["Get a remote's new commits, and leave your branches alone.", "origin"],
  "fetch-pack": ["Get a remote's objects without storing refs.", "--all ../origin"],
  "filter-branch": ["Rewrite the history of branches.", "--subdirectory-filter src"],
  "fmt-merge-msg": ["Write the message of a merge commit.", "-F .git/FETCH_HEAD"],
  "for-each-ref": ["List refs in a format of your choice.", "refs/heads"],
  "for-each-repo": ["Run a command in several repositories.", "--config=maintenance.repo gc"],
  "format-patch": [
    "Write commits as patches for mail.",
    "-1",
    "[options] [UPSTREAM | RANGE]",
  ],
  "fsck": ["Verify the objects and their links.", "--strict"],
  "gc": ["Pack the repository and remove what it does not need.", ""],
  "get-tar-commit-id": [
    "Read the commit's id from an archive on standard input.",
    "",
    "< ARCHIVE",
  ],
  "grep": ["Search the text of tracked files.", "-n hello"],
  "hash-object": ["Compute an object's id, and optionally store it.", "-w README.md"],
  "hook": ["Run a hook.", "run --ignore-missing pre-commit"],
  "http-backend": ["Serve a repository over HTTP as a CGI program.", "", ""],
  "index-pack": ["Build the index of a pack.", "objects.pack"],
  "init": ["Create a repository.", "-b main notes"],
  "init-db": ["Do the same as init.", "notes"],
  "interpret-trailers": [
    "Add or parse the trailers of a message.",
    "--trailer 'Fixes: 12' README.md",
  ],
  "lfs": ["Keep large files outside the repository.", "track '*.psd'"],
  "log": ["Print the history.", "--oneline -10", "[options] [REVISION...] [-- PATH...]"],
  "ls-files": ["List tracked or untracked files.", "--stage"],
  "ls-remote": ["Print the refs of another repository.", "origin"],
  "ls-tree": ["Print the entries of a tree.", "-r HEAD"],
  "mailinfo": ["Take the patch and the author from a mail.", "message.txt patch.diff"],
  "mailsplit": ["Split a mailbox into files.", "-o. 0001-fix.patch"],
  "maintenance": [
    "Run tasks that keep the repository fast.",
    "run --task=gc",
    "SUBCOMMAND [options]",
  ],
  "merge": ["Join histories.", "feature"],
  "merge-base": ["Find the best common ancestor.", "main feature"],
  "merge-file": ["Merge three versions of a file.", "ours.txt base.txt theirs.txt"],
  "merge-index": ["Run a merge program for unmerged files.", "git-merge-one-file -a"],
  "merge-one-file": [
    "Merge one file for merge-index.",
    "BASE OURS THEIRS README.md 100644 100644 100644",
  ],
  "merge-recursive": ["Merge two commits, given their bases.", "HEAD~1 -- HEAD feature"],
  "merge-tree": ["Compute a merge, and print its tree's ID.", "--write-tree main feature"],
  "mergetool": ["Resolve conflicts in a merge tool.", "--tool=vimdiff"],
  "mktag": ["Create a tag object from standard input.", ""],
  "mktree": ["Create a tree from the output of ls-tree.", ""],
  "multi-pack-index": ["Write and verify one index for all packs.", "write"],
  "mv": ["Move or rename files.", "README.md README.txt"],
  "name-rev": ["Find names for commits.", "HEAD"],
  "notes": [
    "Add or read notes on objects.",
    "add -m Reviewed",
    "[--ref REF] [SUBCOMMAND] [ARGUMENT...]",
  ],
  "pack-objects": ["Write a pack of objects.", "--all everything"],
  "pack-refs": ["Put refs into one file.", "--all"],
  "patch-id": ["Compute the id of a patch on standard input.", "--stable"],
  "prune": ["Remove unreachable objects.", "--dry-run"],
  "prune-packed": ["Free the space of objects that are stored twice.", ""],
  "pull": ["Fetch, and then merge or rebase.", "--rebase origin main"],
  "push": ["Update the refs of another repository.", "origin main"],
  "range-diff": ["Tell how a series of commits was revised.", "main...feature"],
  "read-tree": ["Load a tree as the staged state.", "HEAD"],
  "rebase": ["Move a branch to a new starting point.", "feature"],
  "receive-pack": ["Receive what a client pushes.", "--advertise-refs ."],
  "reflog": [
    "Print and manage the earlier values of refs.",
    "show main",
    "[show | expire | delete | exists] [options] [REF]",
  ],
  "remote": [
    "Manage the repositories that are tracked.",
    "add upstream ../upstream",
    "[-v] [SUBCOMMAND] [ARGUMENT...]",
  ],
  "repack": ["Pack objects anew.", "-a -d"],
  "replace": ["Let one object stand for another.", "HEAD~1 feature"],
  "request-pull": ["Summarise changes for someone to pull.", "HEAD~1 origin main"],
  "rerere": ["Settle a repeated conflict as you did before.", "status"],
  "reset": ["Move the current branch, or unstage files.", "--soft HEAD~1"],
  "restore": ["Undo changes to files, staged or not.", "--staged README.md"],
  "rev-list": [
    "Print the ids of commits, newest first.",
    "--count HEAD",
    "[options] REVISION... [-- PATH...]",
  ],
  "rev-parse": [
    "Turn names into ids, and find the repository's folders.",
    "HEAD",
    "[options] [ARGUMENT...]",
  ],
  "revert": ["Undo commits with new ones.", "--no-edit HEAD"],
  "rm": ["Delete files, and stop tracking them.", "--cached README.md"],
  "send-pack": [
    "Update the refs of another repository, at a lower level than push.",
    "../origin main",
  ],
  "shortlog": [
    "Summarise the history by author.",
    "-sn HEAD",
    "[options] [REVISION...] [-- PATH...]",
  ],
  "show": ["Print commits, tags, trees and blobs.", "HEAD:README.md", "[options] [OBJECT...]"],
  "show-branch": ["Draw a matrix of which branch has which commit.", "main feature"],
  "show-index": ["Print a pack's index from standard input.", ""],
  "show-ref": ["Print the local refs.", "--heads"],
  "sparse-checkout": ["Choose which folders are checked out.", "set src"],
  "stage": ["Do the same as add.", "README.md"],
  "stash": [
    "Put changes aside, and bring them back.",
    "push -m 'Half done'",
    "[push | pop | apply | list | show | drop | clear | branch] [ARGUMENT...]",
  ],
  "status": ["List staged, changed and untracked files.", "--short"],
  "stripspace": ["Remove needless white space from standard input.", "--strip-comments"],
  "submodule": ["Add, update and inspect submodules.", "update --init"],
  "subtree": ["Merge and split the history of a folder.", "split --prefix=src"],
  "switch": ["Continue work on another branch.", "-c topic"],
  "symbolic-ref": ["Manage refs that point to other refs, such as HEAD.", "HEAD"],
  "tag": ["Create, delete, verify or list tags.", "-a v2.0 -m 'Version 2.0'"],
  "unpack-file": ["Write a blob to a temporary file.", "HEAD:README.md"],
  "unpack-objects": ["Unpack a pack from standard input.", "-q"],
  "update-index": [
    "Change the entries of the index.",
    "--chmod=+x README.md",
    "[options] [--] [PATH...]",
  ],
  "update-ref": ["Change a ref safely.", "refs/heads/topic HEAD"],
  "update-server-info": ["Write the files that dumb servers need.", ""],
  "upload-archive": ["Send an archive to a client.", "."],
  "upload-pack": ["Send objects to a client that fetches.", "--advertise-refs ."],
  "var": ["Tell which identity, editor or pager applies.", "GIT_AUTHOR_IDENT"],
  "verify-commit": ["Tell who signed a commit.", "HEAD"],
  "verify-pack": ["Check packs.", "-v objects.idx"],
  "verify-tag": ["Tell who signed a tag.", "v1.0"],
  "whatchanged": [
    "Print the history with the files of each commit.",
    "-3",
    "[options] [REVISION...]",
  ],
  "worktree": ["Check out other branches in other folders.", "add ../hotfix"],
  "write-tree": ["Store what is staged, and print the tree's ID.", ""],
};

/** Returns what `git NAME --help` prints: the summary, the usage with the options, and an example. */
export async function helpOf(name: string, run: typeof runCommand): Promise<string> {
  const [summary, example, usage] = ROWS[name]!;
  // A usage depends on no settings.
  const env = { GIT_CONFIG_NOSYSTEM: "1" };
  const { out, err } = usage === undefined
    ? await run([name, "-h"], { cwd: currentProcess().cwd(), env })
    : { out: `usage: git ${name} ${usage}`, err: "" };
  const typed = commandLine(`git ${name} ${example}`);
  return `${summary}\n\n${(out + err).trimEnd()}\n\nExamples:\n  ${typed}\n`;
}

/** Returns the table. Every command parses its own arguments, so its entry only hands them to `run`. */
export function gitCommands(run: typeof main): Omit<Group<void>, "summary"> {
  const runner = (name: string): Command<void>["run"] => ({ args }) =>
    run([name, ...args].map(encodeText));
  return {
    commands: {
      serve: { ...SERVE, run: runner("serve") },
      ...Object.fromEntries(
        Object.entries(ROWS).map(([name, [summary, example, usage = "[ARGUMENT...]"]]) => [
          name,
          { summary, usage, examples: [example], isRaw: true, run: runner(name) },
        ]),
      ),
    },
  };
}
