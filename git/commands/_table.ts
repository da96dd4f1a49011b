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
  "annotate": { sameAs: "blame" },
  "apply": { needsRepository: false },
  "archive": { needsRepository: false },
  "bisect": {},
  "blame": {},
  "branch": {},
  "bundle": { needsRepository: false },
  "cat-file": {},
  "check-attr": {},
  "check-ignore": {},
  "check-mailmap": {},
  "check-ref-format": { needsRepository: false, checksSettings: false },
  "checkout": {},
  "checkout-index": {},
  "cherry-pick": {},
  "clean": {},
  "clone": { needsRepository: false, checksSettings: false },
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
  "env--helper": { needsRepository: false, checksSettings: false },
  "fast-export": {},
  "fast-import": {},
  "fetch": {},
  "fetch-pack": {},
  "fmt-merge-msg": {},
  "for-each-ref": {},
  "format-patch": {},
  "fsck": {},
  "gc": {},
  "get-tar-commit-id": { needsRepository: false, checksSettings: false },
  "grep": { needsRepository: false },
  "hash-object": { needsRepository: false },
  "index-pack": { needsRepository: false },
  "init": { needsRepository: false, checksSettings: false },
  "init-db": { sameAs: "init", needsRepository: false, checksSettings: false },
  "log": {},
  "ls-files": {},
  "ls-remote": { needsRepository: false },
  "ls-tree": {},
  "maintenance": {},
  "merge": {},
  "merge-base": {},
  "merge-file": { needsRepository: false, checksSettings: false },
  "merge-tree": {},
  "mktag": {},
  "mktree": {},
  "multi-pack-index": {},
  "mv": {},
  "name-rev": {},
  "notes": {},
  "pack-objects": {},
  "pack-refs": {},
  "prune": {},
  "prune-packed": {},
  "pull": {},
  "push": {},
  "read-tree": {},
  "rebase": {},
  "receive-pack": {},
  "reflog": {},
  "remote": {},
  "repack": {},
  "replace": {},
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
  "show-index": { needsRepository: false, checksSettings: false },
  "show-ref": {},
  "stage": { sameAs: "add" },
  "stash": {},
  "status": {},
  "stripspace": { needsRepository: false },
  "switch": {},
  "symbolic-ref": {},
  "tag": {},
  "unpack-objects": {},
  "update-index": {},
  "update-ref": {},
  "upload-pack": {},
  "var": { needsRepository: false },
  "verify-commit": {},
  "verify-pack": { needsRepository: false },
  "verify-tag": {},
  "whatchanged": {},
  "worktree": {},
  "write-tree": {},
};

/** Loads a command of the table. */
export async function loadCommand(name: string): Promise<Command> {
  // Deno reads every file that a literal `import()` names before it starts: a third of a short run.
  const stem = (COMMANDS[name]!.sameAs ?? name).replace(/-+/g, "_");
  const file = `./${stem}${import.meta.url.slice(-".ts".length)}`;
  return (await import(file) as { run: Command }).run;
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
  "merge-recursive": "'git merge' or 'git merge-tree'",
  "merge-resolve": "'git merge -s resolve'",
  "merge-subtree": "'git merge -s subtree'",
  "p4": "an exporter with 'git fast-import'",
  "pack-redundant": "'git gc'",
  "quiltimport": "'git am'",
  "send-email": "'git format-patch' and a mail program",
  "shell": "'git serve --auth'",
  "svn": "an exporter with 'git fast-import'",
};
