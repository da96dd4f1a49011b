/**
 * The table of commands. Each is the function `run` of the file that has its name.
 *
 * @module
 */
import type { ByteString } from "../_bytes.ts";
import type { Cli } from "./_context.ts";

/** Runs a command; returns its exit code. `name` is the name that it was called by. */
export type Command = (cli: Cli, args: ByteString[], name: string) => number | Promise<number>;

interface Row {
  /** The command that this is another name for. */
  sameAs?: string;
  /** Off for commands that work outside a repository. */
  needsRepository?: false;
  /** Off for commands that must work while `core.*` has a bad value. */
  checksSettings?: false;
}

/** Every command, by name. */
export const COMMANDS: Readonly<Record<string, Row>> = {
  "add": {},
  "am": {},
  "annotate": { sameAs: "blame" },
  "apply": { needsRepository: false },
  "archive": { needsRepository: false },
  "bisect": {},
  "blame": {},
  "branch": {},
  "bugreport": { needsRepository: false },
  "bundle": { needsRepository: false },
  "cat-file": {},
  "check-attr": {},
  "check-ignore": {},
  "check-mailmap": {},
  "check-ref-format": { needsRepository: false, checksSettings: false },
  "checkout": {},
  "checkout-index": {},
  "cherry": {},
  "cherry-pick": {},
  "clean": {},
  "clone": { needsRepository: false, checksSettings: false },
  "column": { needsRepository: false },
  "commit": {},
  "commit-graph": {},
  "commit-tree": {},
  "config": { needsRepository: false, checksSettings: false },
  "count-objects": {},
  "credential": { needsRepository: false },
  "credential-store": { needsRepository: false },
  "describe": {},
  "diff": { needsRepository: false },
  "diff-files": {},
  "diff-index": {},
  "diff-tree": {},
  "difftool": {},
  "env--helper": { needsRepository: false, checksSettings: false },
  "fast-export": {},
  "fast-import": {},
  "fetch": {},
  "fetch-pack": {},
  "filter-branch": {},
  "fmt-merge-msg": {},
  "for-each-ref": {},
  "for-each-repo": { needsRepository: false },
  "format-patch": {},
  "fsck": {},
  "gc": {},
  "get-tar-commit-id": { needsRepository: false, checksSettings: false },
  "grep": { needsRepository: false },
  "hash-object": { needsRepository: false },
  "hook": {},
  "http-backend": { needsRepository: false },
  "index-pack": { needsRepository: false },
  "init": { needsRepository: false, checksSettings: false },
  "init-db": { sameAs: "init", needsRepository: false, checksSettings: false },
  "interpret-trailers": { needsRepository: false },
  "lfs": { needsRepository: false },
  "log": {},
  "ls-files": {},
  "ls-remote": { needsRepository: false },
  "ls-tree": {},
  "mailinfo": { needsRepository: false },
  "mailsplit": { needsRepository: false },
  "maintenance": {},
  "merge": {},
  "merge-base": {},
  "merge-file": { needsRepository: false, checksSettings: false },
  "merge-index": {},
  "merge-one-file": {},
  "merge-recursive": {},
  "merge-tree": {},
  "mergetool": {},
  "mktag": {},
  "mktree": {},
  "multi-pack-index": {},
  "mv": {},
  "name-rev": {},
  "notes": {},
  "pack-objects": {},
  "pack-refs": {},
  "patch-id": { needsRepository: false },
  "prune": {},
  "prune-packed": {},
  "pull": {},
  "push": {},
  "range-diff": {},
  "read-tree": {},
  "rebase": {},
  "receive-pack": {},
  "reflog": {},
  "remote": {},
  "repack": {},
  "replace": {},
  "request-pull": {},
  "rerere": {},
  "reset": {},
  "restore": {},
  "rev-list": {},
  "rev-parse": {},
  "revert": {},
  "rm": {},
  "send-pack": {},
  "serve": { needsRepository: false, checksSettings: false },
  "shortlog": { needsRepository: false },
  "show": {},
  "show-branch": {},
  "show-index": { needsRepository: false, checksSettings: false },
  "show-ref": {},
  "sparse-checkout": {},
  "stage": { sameAs: "add" },
  "stash": {},
  "status": {},
  "stripspace": { needsRepository: false },
  "submodule": {},
  "subtree": {},
  "switch": {},
  "symbolic-ref": {},
  "tag": {},
  "unpack-file": {},
  "unpack-objects": {},
  "update-index": {},
  "update-ref": {},
  "update-server-info": {},
  "upload-archive": { needsRepository: false },
  "upload-pack": {},
  "var": { needsRepository: false },
  "verify-commit": {},
  "verify-pack": { needsRepository: false },
  "verify-tag": {},
  "whatchanged": {},
  "worktree": {},
  "write-tree": {},
};

/**
 * Loads a file of this folder. Deno would read every file that a literal `import()` names before it
 * starts, which is a third of a short run.
 */
export function loadModule<T>(stem: string): Promise<T> {
  const file = `./${stem}${import.meta.url.slice(-".ts".length)}`;
  return import(file);
}

/** Loads a command of the table. */
export async function loadCommand(name: string): Promise<Command> {
  return (await loadModule<{ run: Command }>((COMMANDS[name]!.sameAs ?? name).replace(/-+/g, "_")))
    .run;
}

/** Commands of Git that are not here, and what to use instead. */
export const ABSENT_COMMANDS: Readonly<Record<string, string>> = {
  "archimport": "an exporter with 'git fast-import'",
  "citool": "'git commit -p'",
  "credential-cache": "'git credential-store' or your system's credential helper",
  "cvsexportcommit": "'git format-patch'",
  "cvsimport": "an exporter with 'git fast-import'",
  "cvsserver": "'git serve'",
  "daemon": "'git serve'",
  "diagnose": "'git bugreport' and 'git count-objects -v'",
  "gui": "'git add -p'",
  "http-fetch": "'git fetch'",
  "http-push": "'git push'",
  "imap-send": "'git format-patch' and a mail program",
  "instaweb": "'git serve'",
  "merge-octopus": "'git merge -s octopus'",
  "merge-ours": "'git merge -s ours'",

  "merge-resolve": "'git merge -s resolve'",
  "merge-subtree": "'git merge -s subtree'",
  "p4": "an exporter with 'git fast-import'",
  "pack-redundant": "'git gc'",
  "quiltimport": "'git am'",
  "send-email": "'git format-patch' and a mail program",
  "shell": "'git serve --auth'",
  "svn": "an exporter with 'git fast-import'",
};
