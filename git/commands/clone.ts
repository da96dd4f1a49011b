/**
 * `git clone`: copies a repository.
 *
 * @module
 */
import type { ByteString } from "../_bytes.ts";
import { cloneAndCheckOut, type CloneRequest, leaveRepository } from "../verbs/clone.ts";
import type { Cli } from "./cli.ts";
import {
  type Options,
  type OptionSpecs,
  parseOptions,
  usageError,
} from "../verbs/option_parser.ts";

const USAGE = "git clone [options] [--] REPOSITORY [FOLDER]";

const OPTIONS: OptionSpecs = [
  { names: ["also-filter-submodules"] },
  { names: ["bare"] },
  { names: ["b", "branch"], kind: "value" },
  { names: ["bundle-uri"], kind: "value", unread: "harmless" },
  { names: ["c", "config"], kind: "list" },
  { names: ["depth"], kind: "value" },
  { names: ["dissociate"] },
  { names: ["filter"], kind: "value" },
  { names: ["4", "ipv4"], unread: "harmless" },
  { names: ["6", "ipv6"], unread: "harmless" },
  { names: ["j", "jobs"], kind: "value", unread: "harmless" },
  { names: ["l", "local"] },
  { names: ["mirror"] },
  { names: ["n", "no-checkout"] },
  { names: ["no-hardlinks"] },
  { names: ["o", "origin"], kind: "value" },
  { names: ["progress"] },
  { names: ["q", "quiet"] },
  { names: ["recursive", "recurse-submodules"], kind: "optional" },
  { names: ["reference"], kind: "list" },
  { names: ["reference-if-able"], kind: "list" },
  { names: ["reject-shallow"] },
  { names: ["remote-submodules"] },
  { names: ["separate-git-dir"], kind: "value" },
  { names: ["server-option"], kind: "list" },
  { names: ["shallow-exclude"], kind: "list" },
  { names: ["shallow-since"], kind: "value" },
  { names: ["shallow-submodules"] },
  { names: ["s", "shared"] },
  { names: ["single-branch"] },
  { names: ["sparse"] },
  { names: ["tags"] },
  { names: ["template"], kind: "value" },
  { names: ["u", "upload-pack"], kind: "value" },
  { names: ["v", "verbose"], kind: "count", unread: "harmless" },
];

/** `git clone` */
export async function run(cli: Cli, args: ByteString[]): Promise<number> {
  const o = parseOptions(
    cli,
    args,
    OPTIONS,
    USAGE,
  );
  if (o.rest.length > 2) throw usageError("fatal: Expected only a repository and a folder", USAGE);
  if (o.rest.length === 0) {
    throw usageError("fatal: Name the repository to clone", USAGE);
  }
  const workTree = cli.env.get("GIT_WORK_TREE");
  leaveRepository();
  return await cloneAndCheckOut(cli, o.rest[0]!, o.rest[1], { ...cloneRequest(o), workTree });
}

function cloneRequest(o: Options): CloneRequest {
  return {
    alsoFilterSubmodules: o.toggle("also-filter-submodules"),
    bare: o.toggle("bare"),
    branch: o.text("branch"),
    config: o.list("config"),
    depth: o.text("depth"),
    dissociate: o.toggle("dissociate"),
    filter: o.text("filter"),
    local: o.toggle("local"),
    mirror: o.toggle("mirror"),
    noCheckout: o.toggle("no-checkout"),
    noHardlinks: o.toggle("no-hardlinks"),
    origin: o.text("origin"),
    progress: o.toggle("progress"),
    quiet: o.toggle("quiet"),
    reference: o.list("reference"),
    referenceIfAble: o.list("reference-if-able"),
    rejectShallow: o.toggle("reject-shallow"),
    remoteSubmodules: o.toggle("remote-submodules"),
    separateGitDir: o.text("separate-git-dir"),
    serverOption: o.list("server-option"),
    shallowExclude: o.list("shallow-exclude"),
    shallowSince: o.text("shallow-since"),
    shallowSubmodules: o.toggle("shallow-submodules"),
    shared: o.toggle("shared"),
    singleBranch: o.toggle("single-branch"),
    sparse: o.toggle("sparse"),
    tags: o.toggle("tags"),
    uploadPack: o.text("upload-pack"),
    template: o.negated("template") ? "" : o.text("template"),
    submodules: o.flag("recurse-submodules")
      ? o.every("recurse-submodules").flatMap((value) => value === true ? "." : value || [])
      : [],
  };
}
