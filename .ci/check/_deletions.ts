/**
 * Nothing but the bin's expiry, or a user's order to purge, may delete a server's stored data. So each call that
 * deletes a file under `up`, `start`, `compose`, the Engine API or the console is listed here, with what it deletes.
 * All other code calls `discard()` of `cloud/stack/deletion_gate.ts`.
 */
import { isPublished } from "../_project.ts";
import type { Finding } from "./_words.ts";

/** The first arguments of a file's calls, each with why it may be deleted. */
type Allowed = Readonly<Record<string, string>>;

const SCRATCH = "temporary files of a command";
const UNFINISHED = "an unfinished copy, whose source is whole";
const BY_CLIENT = "a client has asked the server to delete it";

export const ALLOWED: Readonly<Record<string, Allowed>> = {
  "path_programs/clients_in_path.ts": { "folder": SCRATCH },
  "commands/backup_commands.ts": { "copy": UNFINISHED, "temporary": UNFINISHED },
  "commands/ownership.ts": { "gathered": "an empty folder" },
  "compose/for_tests.ts": { "scratch": SCRATCH },
  "compose/move_data.ts": { "staging": UNFINISHED },
  "compose/plan.ts": { "scratch": SCRATCH },
  "compose/store.ts": { "mkdtempSync(join(root": SCRATCH },
  "compose/up.ts": { "scratch": SCRATCH },
  "compose/volume_commands.ts": {
    "binned!": "the order `volume purge`",
    "binned": "the order `volume rm --purge`",
  },
  "console/csv_import.ts": { "folder": SCRATCH },
  "docker/_build.ts": { "context": SCRATCH },
  "docker/_daemon_main.ts": { "folder": "the data of a test run" },
  "docker/docker_daemon.ts": { "folder": "the data of a test run" },
  "docker/serve_engine.ts": { "folder": "the socket of the Engine API" },
  "docker/volume_archive.ts": { "path": UNFINISHED, "join(top": UNFINISHED, "partial": UNFINISHED },
  "programs/_files.ts": { "outside": "the file that a user's `rm` names, or a folder below /tmp" },
  "programs/utilities/files.ts": { "path": "a folder below /tmp" },
  "host/_seen_snapshot.ts": { "this.#marks": "our empty files" },
  "host/_snapshot_file.ts": {
    "place.path": "a dump on a tmpfs",
    "packed": "a copy of a snapshot that the server has written",
    "staging": UNFINISHED,
  },
  "host/bind_places.ts": { "join(place": "our marker" },
  "host/prepare_data.ts": { "store.placeOf(owner": "a tmpfs, at its start" },
  "host/remove_data.ts": {
    "path": "a tmpfs, or the data of a test run",
    "place": "a folder without data",
    "store.containerPlace(fork": UNFINISHED,
  },
  "host/host.ts": { "this.filesOf(container": "a container's other files, such as those of /tmp" },
  "host/run_host.ts": { "data.root": "the folder of forks, once they are set aside" },
  "services/denokv/_cluster.ts": { "backup": UNFINISHED },
  "services/denokv/service.ts": { "path": SCRATCH },
  "services/etcd/service.ts": { "dataDir": SCRATCH },
  "services/files/_upload.ts": { "target": BY_CLIENT, "temporary": UNFINISHED },
  "services/git/_copy_repositories.ts": { "join(folder": UNFINISHED },
  "services/postgres/_shell.ts": { "folder": SCRATCH },
  "services/postgres/_snapshots.ts": {
    "replacementOf(folder": UNFINISHED,
    "stagingOf(folder": UNFINISHED,
  },
  "services/redis/_volatile.ts": {
    "join(dir": "our marker, and append-only files whose data is in the snapshot",
  },
  "stack/snapshot_store.ts": { "folder": UNFINISHED },
  "services/prometheus/_dashboards.ts": { "this.#path(id": BY_CLIENT },
  "services/redis/_fork_file.ts": { "path": "a copy that has been loaded" },
  "services/s3/_folder_buckets.ts": { "join(this.#path": "an empty folder" },
  "stack/backup.ts": { "folder": SCRATCH, "path": SCRATCH, "join(folder": UNFINISHED },
  "stack/bin.ts": {
    "join(folder": "the remains of a crash",
    "folder": "the order `volume purge`",
    "path": "expiry, and the order `volume purge`",
    "piece": "expiry",
    "piece.folder": "a note without data",
  },
  "stack/deletion_gate.ts": {
    "path": "`deleteExempt()`, whose callers are listed here",
    "data.path": "the order `--purge`",
    "piece.folder": "the note of data that has gone back",
  },
  "stack/first_start.ts": { "staging": UNFINISHED, "folder": "an empty folder" },
  "stack/first_start_settings.ts": {
    "firstStartFileOf(folder": "the settings of data that has left",
  },
  "stack/kept_data.ts": { "join(folder": "the note of data that has stayed in its place" },
  "stack/move_tree.ts": {
    "path": "`removeTree()`, whose callers are listed here",
    "from": "the source of a finished move",
    "staging": UNFINISHED,
  },
  "stack/running.ts": { "join(dataDir": "our file", "this.#infoPath": "our file" },
};

/** The folders of test runs, and the systems that keep their own volumes. */
const EXEMPT = /^cloud\/(?:container|examples|installed|ml|parallel|platform|profile|testing)\//;
const NAMES =
  "rm|rmSync|rmdir|rmdirSync|unlink|unlinkSync|emptyDir|emptyDirSync|removeSync|removeTree|deleteExempt";
/** A call with the start of its first argument, or one of these functions under another name. */
const DELETION = new RegExp(
  `(?<!function |[#\\w])(?:${NAMES}|Deno\\.remove|(?<!\\.)purge)\\(\\s*(?<argument>[^,)]*)(?![^()]*\\): )` +
    `|\\b(?:${NAMES}) as \\w+`,
  "g",
);
/** The commands of a container's shell have these names too. They reach files only through `programs/_files.ts`. */
const SHELL_COMMAND = /^rm\(process/;
const COMMENT = /^\s*(?:\/\/|\/?\*)/;
/** An order to purge that does not come from the flag. */
const FORGED_ORDER =
  /\bpurges\s*[:=]\s*"all"(?! \|)|\b(?:purge|hasPurgeFlag)\s*[:=]\s*true|\bnewCommand\([^()]*\btrue\)/g;

/** Returns the deletions in a file, each with the start of its first argument. */
export function deletionsIn(source: string): (Finding & { argument: string | undefined })[] {
  return [...source.matchAll(DELETION)].flatMap(({ 0: call, index, groups }) => {
    const line = source.slice(source.lastIndexOf("\n", index) + 1, index);
    if (COMMENT.test(line) || SHELL_COMMAND.test(call)) return [];
    const message = `\`${call}\` may delete a server's data: use \`discard()\` of ` +
      "cloud/stack/deletion_gate.ts, or say in .ci/check/_deletions.ts what it deletes";
    return { range: [index, index + call.length], message, argument: groups!["argument"]?.trim() };
  });
}

export function findDeletions(path: string, source: string): Finding[] {
  if (!path.startsWith("cloud/") || !isPublished(path) || EXEMPT.test(path)) return [];
  const allowed = ALLOWED[path.slice("cloud/".length)] ?? {};

  const unlisted = deletionsIn(source)
    .filter(({ argument }) => argument === undefined || !Object.hasOwn(allowed, argument))
    .map(({ range, message }) => ({ range, message }));
  const forged = [...source.matchAll(FORGED_ORDER)].map(({ 0: text, index }): Finding => (
    { range: [index, index + text.length], message: "only a user can order a purge" }
  ));
  return [...unlisted, ...forged];
}
