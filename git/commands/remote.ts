/**
 * `git remote`: the list of remotes, their addresses and branches.
 *
 * @module
 */
import type { ByteString } from "../_bytes.ts";
import { PosixRegex } from "../posix_regex.ts";
import { isRefName } from "../refs/ref_name.ts";
import { prettyRef } from "../refs/refspec.ts";
import { readRemote, type Remote, remoteNames } from "../transport/remote.ts";
import { die, Exit, withExitCode } from "../verbs/context.ts";
import type { Cli } from "./cli.ts";
import {
  type Options,
  type OptionSpecs,
  parseOptions,
  usageError,
} from "../verbs/option_parser.ts";
import { run as fetchCommand } from "./fetch.ts";
import { appending, applyEdits } from "./remote/edits.ts";
import { erasing, footprintOf, renaming } from "./remote/footprint.ts";
import { describeRemote } from "./remote/report.ts";
import { surveyRemote } from "./remote/survey.ts";

const USAGE = "git remote [-v]\n" +
  "       git remote add [options] NAME URL\n" +
  "       git remote rename OLD NEW\n" +
  "       git remote (remove | show | prune | get-url) [options] NAME\n" +
  "       git remote set-url [--push] [--add | --delete] NAME URL [OLD_URL]\n" +
  "       git remote set-head NAME (BRANCH | --auto | --delete)\n" +
  "       git remote set-branches [--add] NAME BRANCH...\n" +
  "       git remote update [--prune] [NAME...]";

interface Subcommand {
  options: OptionSpecs;
  /** The fewest and the most operands. */
  operands: readonly [number, number];
  /** Fails by throwing. `verbose` is the option before the subcommand's name. */
  run(cli: Cli, options: Options, verbose: boolean): void | Promise<void>;
}

/** The directions in which each form of `--mirror` mirrors. */
const MIRROR_MODES = new Map<ByteString | boolean, { fetch: boolean; push: boolean }>([
  [false, { fetch: false, push: false }],
  [true, { fetch: true, push: true }],
  ["fetch", { fetch: true, push: false }],
  ["push", { fetch: false, push: true }],
]);

function failure(code: number, text: ByteString): Exit {
  return new Exit(code, `error: ${text}\n`);
}

function known(cli: Cli, name: ByteString): Remote {
  const remote = readRemote(cli.repo, name);
  if (!remote.configured) throw failure(2, `There is no remote '${name}'`);
  return remote;
}

function requireFreeName(cli: Cli, name: ByteString): void {
  if (!isRefName(`refs/remotes/${name}/HEAD`)) {
    die(`'${name}' is not allowed as the name of a remote`);
  }
  if (readRemote(cli.repo, name).configured) {
    throw failure(3, `remote ${name} already exists.`);
  }
}

function trackingRefspecs(name: ByteString, branches: ByteString[], isMirror: boolean) {
  return branches.map((branch) =>
    isMirror
      ? `+refs/${branch}:refs/${branch}`
      : `+refs/heads/${branch}:refs/remotes/${name}/${branch}`
  );
}

function headLink(name: ByteString, branch: ByteString, message: ByteString) {
  return { name: `refs/remotes/${name}/HEAD`, target: `refs/remotes/${name}/${branch}`, message };
}

/** Runs `git fetch`. Any failure of it has the exit code 1. */
async function fetchWith(cli: Cli, args: ByteString[]): Promise<void> {
  const code = await fetchCommand(cli, args).catch((error) => {
    throw withExitCode(error, 1);
  });
  if (code !== 0) throw new Exit(1);
}

function list(cli: Cli, verbose: boolean): void {
  for (const name of remoteNames(cli.repo)) {
    if (!verbose) {
      cli.out(`${name}\n`);
      continue;
    }
    const remote = readRemote(cli.repo, name);
    const filter = remote.promisor && remote.filter !== undefined ? ` [${remote.filter}]` : "";
    cli.out(`${name}\t${remote.urls[0] ?? ""} (fetch)${filter}\n`);
    for (const url of remote.pushUrls) cli.out(`${name}\t${url} (push)\n`);
  }
}

/** The variables of a new remote's section, with their values. */
function newSection(cli: Cli, o: Options): Record<string, ByteString[]> {
  const [name, url] = o.rest as [ByteString, ByteString];
  const mode = o.optional("mirror") ?? false;
  const mirror = MIRROR_MODES.get(mode);
  if (mirror === undefined) throw failure(129, `--mirror takes fetch or push, not '${mode}'`);
  if (mode === true) {
    cli.warn(
      "A plain --mirror overwrites refs in both directions; choose --mirror=fetch or --mirror=push",
    );
  }

  const tracked = o.list("track");
  const fetches = mirror.fetch || !mirror.push;
  if (!fetches && tracked.length > 0) die("Cannot combine -t with a mirror for pushing");
  if (mode !== false && o.text("master") !== undefined) die("Cannot combine -m with --mirror");

  return {
    url: [url],
    fetch: fetches
      ? trackingRefspecs(name, tracked.length > 0 ? tracked : ["*"], mirror.fetch)
      : [],
    mirror: mirror.push ? ["true"] : [],
    tagOpt: o.toggle("tags") === undefined ? [] : [o.flag("tags") ? "--tags" : "--no-tags"],
  };
}

async function add(cli: Cli, o: Options): Promise<void> {
  const name = o.rest[0]!;
  const settings = Object.entries(newSection(cli, o))
    .flatMap(([variable, values]) => appending(`remote.${name}.${variable}`, values));
  requireFreeName(cli, name);
  applyEdits(cli, { settings });

  if (o.flag("fetch")) {
    cli.out(`Updating ${name}\n`);
    await fetchWith(cli, [name]);
  }
  const branch = o.text("master");
  if (branch !== undefined) applyEdits(cli, { links: [headLink(name, branch, "remote add")] });
}

function remove(cli: Cli, { rest: [name] }: Options): void {
  applyEdits(cli, erasing(cli, footprintOf(cli, known(cli, name!))));
}

function rename(cli: Cli, { rest: [from, to] }: Options): void {
  const footprint = footprintOf(cli, known(cli, from!));
  // Renaming a remote to its own name is the documented way to convert a legacy file.
  const isConversion = from === to && footprint.legacyFiles.length > 0;
  if (!isConversion) requireFreeName(cli, to!);
  applyEdits(cli, renaming(cli, footprint, to!));
}

function setBranches(cli: Cli, o: Options): void {
  const { name, mirror } = known(cli, o.rest[0]!);
  const key = `remote.${name}.fetch`;
  const added = appending(key, trackingRefspecs(name, o.rest.slice(1), mirror));
  applyEdits(cli, { settings: o.flag("add") ? added : [{ key }, ...added] });
}

function getUrl(cli: Cli, o: Options): void {
  const remote = known(cli, o.rest[0]!);
  const urls = o.flag("push") ? remote.pushUrls : remote.urls;
  for (const url of o.flag("all") ? urls : urls.slice(0, 1)) cli.out(`${url}\n`);
}

/** The URLs that a regular expression matches. Fails if there is none. */
function selectUrls(urls: ByteString[], pattern: ByteString): ByteString[] {
  let expression: PosixRegex;
  try {
    expression = new PosixRegex(pattern, { extended: true });
  } catch {
    die(`'${pattern}' is not a regular expression`);
  }
  const selected = urls.filter((url) => expression.test(url));
  return selected.length > 0 ? selected : die(`No URL of the remote matches '${pattern}'`);
}

/** Every form of `set-url` is an exchange: some URLs leave the list, and at most one enters it. */
function setUrl(cli: Cli, o: Options): void {
  const [name, ...operands] = o.rest as [ByteString, ...ByteString[]];
  const incoming = o.flag("delete") ? undefined : operands.shift();
  const pattern = o.flag("add") ? undefined : operands.shift();
  if ((incoming ?? pattern) === undefined) die("Cannot combine --add with --delete");
  if (operands.length > 0) throw usageError("", USAGE);

  const key = `remote.${known(cli, name).name}.${o.flag("push") ? "pushurl" : "url"}`;
  const candidates = o.flag("add") ? [] : cli.config.all(key);
  const outgoing = pattern === undefined ? candidates : selectUrls(candidates, pattern);
  const limit = incoming === undefined
    ? {
      count: candidates.length - (o.flag("push") ? 0 : 1),
      refusal: "Cannot delete every URL: the remote needs one to fetch from",
    }
    : { count: 1, refusal: `Cannot replace ${key} by '${incoming}'; name the URL to replace` };
  if (outgoing.length > limit.count) die(limit.refusal);

  const exchanges = outgoing.map((only) => ({
    key,
    only,
    ...incoming !== undefined && { to: incoming },
  }));
  applyEdits(cli, { settings: exchanges.length > 0 ? exchanges : appending(key, [incoming!]) });
}

async function setHead(cli: Cli, o: Options): Promise<void> {
  const [name, given] = o.rest as [ByteString, ByteString?];
  const choices = [given !== undefined, o.flag("auto"), o.flag("delete")];
  if (choices.filter(Boolean).length !== 1) throw usageError("", USAGE);

  // Each form names the branches that HEAD could point to; `--delete` names none.
  const branches = o.flag("auto")
    ? (await surveyRemote(cli, readRemote(cli.repo, name))).defaults
    : o.rest.slice(1);
  const links = branches.map((branch) => headLink(name, branch, "remote set-head"));
  const unfetched = links.find(({ target }) => !isRefName(target) || !cli.repo.refs.exists(target));
  if (o.flag("auto") && links.length !== 1) {
    const choice = branches.join(" | ") || "BRANCH";
    throw failure(
      1,
      `Cannot tell the remote's default; run 'git remote set-head ${name} (${choice})'`,
    );
  }
  if (unfetched) throw failure(1, `There is no ref '${unfetched.target}'; fetch it first`);

  applyEdits(
    cli,
    links.length > 0 ? { links } : { deletions: [{ name: `refs/remotes/${name}/HEAD` }] },
  );
  if (o.flag("auto")) cli.out(`${name}/HEAD set to ${branches[0]}\n`);
}

async function show(cli: Cli, o: Options, verbose: boolean): Promise<void> {
  if (o.rest.length === 0) return list(cli, verbose);
  for (const name of o.rest) {
    const remote = readRemote(cli.repo, name);
    const survey = o.flag("n") ? undefined : await surveyRemote(cli, remote);
    cli.out(describeRemote(cli, remote, survey));
  }
}

async function prune(cli: Cli, o: Options): Promise<void> {
  const isDryRun = o.flag("dry-run");
  const [label, tense] = isDryRun ? ["would prune", "would point"] : ["pruned", "now points"];
  for (const name of o.rest) {
    const remote = readRemote(cli.repo, name);
    const { stale } = await surveyRemote(cli, remote);
    if (stale.length === 0) continue;

    const orphans = cli.repo.refs.list().filter((ref) =>
      ref.symbolic && stale.includes(ref.symbolic)
    );
    const report = [
      `Pruning ${name}`,
      `URL: ${remote.urls[0] ?? "(no URL)"}`,
      ...stale.map((ref) => ` * [${label}] ${prettyRef(ref)}`),
      ...orphans.map((ref) => ` ${ref.name} ${tense} to nothing`),
    ];
    const deletions = stale.map((ref) => ({ name: ref, message: "remote: prune" }));
    if (!isDryRun) applyEdits(cli, { deletions });
    cli.out(`${report.join("\n")}\n`);
  }
}

function update(cli: Cli, o: Options, verbose: boolean): Promise<void> {
  // The group "default" stands for all remotes until the user defines it.
  const groups = (o.rest.length > 0 ? o.rest : ["default"])
    .map((group) => group === "default" && !cli.config.has("remotes.default") ? "--all" : group);

  // Reflogs record these arguments.
  const pruning = o.toggle("prune") === undefined
    ? []
    : [o.flag("prune") ? "--prune" : "--no-prune"];
  const verbosity = verbose || o.flag("verbose") ? ["-v"] : [];
  return fetchWith(cli, [...pruning, ...verbosity, "--multiple", ...groups]);
}

const SUBCOMMANDS = new Map<ByteString, Subcommand>([
  ["add", {
    options: [
      { names: ["f", "fetch"] },
      { names: ["m", "master"], kind: "value" },
      { names: ["mirror"], kind: "optional" },
      { names: ["tags"] },
      { names: ["t", "track"], kind: "list" },
    ],
    operands: [2, 2],
    run: add,
  }],
  ["get-url", {
    options: [{ names: ["push"] }, { names: ["all"] }],
    operands: [1, 1],
    run: getUrl,
  }],
  ["prune", { options: [{ names: ["n", "dry-run"] }], operands: [1, Infinity], run: prune }],
  ["remove", { options: [], operands: [1, 1], run: remove }],
  ["rename", { options: [{ names: ["progress"] }], operands: [2, 2], run: rename }],
  ["set-branches", { options: [{ names: ["add"] }], operands: [1, Infinity], run: setBranches }],
  ["set-head", {
    options: [{ names: ["a", "auto"] }, { names: ["d", "delete"] }],
    operands: [1, 2],
    run: setHead,
  }],
  ["set-url", {
    options: [{ names: ["push"] }, { names: ["add"] }, { names: ["delete"] }],
    operands: [2, 3],
    run: setUrl,
  }],
  ["show", { options: [{ names: ["n"] }], operands: [0, Infinity], run: show }],
  ["update", {
    options: [{ names: ["p", "prune"] }, { names: ["v", "verbose"] }],
    operands: [0, Infinity],
    run: update,
  }],
]);

/** `git remote` */
export async function run(cli: Cli, args: ByteString[]): Promise<number> {
  const verbose = args[0] === "-v" || args[0] === "--verbose";
  if (args[0] === "-h") {
    cli.out(`usage: ${USAGE}\n`);
    throw new Exit(129);
  }

  const [word = "show", ...rest] = verbose ? args.slice(1) : args;
  if (word.startsWith("-")) {
    throw usageError(`error: Unknown option ${word}`, USAGE);
  }
  const subcommand = SUBCOMMANDS.get(word === "rm" ? "remove" : word);
  if (subcommand === undefined) {
    throw failure(129, `There is no subcommand '${word}'\nusage: ${USAGE}`);
  }

  const options = parseOptions(cli, rest, subcommand.options, USAGE);
  const [fewest, most] = subcommand.operands;
  if (options.rest.length < fewest || options.rest.length > most) throw usageError("", USAGE);
  await subcommand.run(cli, options, verbose);
  return 0;
}
