/**
 * Creating a repository by the settings and the environment.
 *
 * @module
 */
import type { ByteString } from "../_bytes.ts";
import {
  absolutePath,
  isDirectory,
  makeDirectories,
  nativePath,
  realPath,
  stat,
} from "../_files.ts";
import { commonDirectory, readGitFile } from "../_git_directory.ts";
import { sharedValue } from "../_init.ts";
import { currentProcess } from "../_process.ts";
import { type Context, currentDirectory, die } from "./context.ts";
import { type Config, expandHome } from "../config.ts";
import { hashAlgorithm, SHA1 } from "../objects/hash_algorithm.ts";
import { isRefName } from "../refs/ref_name.ts";
import { initRepository } from "../repository.ts";
import { loadConfig } from "../config_files.ts";

/** The options of git-init, by their long names. One that is left out follows the settings. */
export interface InitRequest {
  bare?: boolean | undefined;
  initialBranch?: ByteString | undefined;
  objectFormat?: ByteString | undefined;
  quiet?: boolean | undefined;
  refFormat?: ByteString | undefined;
  separateGitDir?: ByteString | undefined;
  shared?: ByteString | boolean | undefined;
  template?: ByteString | undefined;
}

/** The template directory by option, variable or setting; "" for none. */
export function templateOf(
  context: Context,
  given: ByteString | undefined,
  config: Config,
): ByteString | undefined {
  const template = given ?? context.env.get("GIT_TEMPLATE_DIR") ?? config.get("init.templatedir");
  if (!template) return template;
  const path = absolutePath(context.fileArgument(expandHome(template, context.env.get("HOME"))));
  if (isDirectory(path)) return path;
  context.warn(`There is no folder of templates at ${template}`);
  return "";
}

/** The configured name of a new repository's branch. */
export function defaultBranchOf(context: Context, config: Config): ByteString | undefined {
  return context.env.get("GIT_TEST_DEFAULT_INITIAL_BRANCH_NAME") ||
    config.get("init.defaultbranch");
}

/** Makes a repository, by default in the current directory; returns the exit code. */
export function init(
  context: Context,
  directory: ByteString | undefined,
  options: InitRequest,
): number {
  const refFormat = options.refFormat ?? "files";
  if (refFormat !== "files" && refFormat !== "reftable") {
    die(`The format of refs must be files or reftable, not '${refFormat}'`);
  }
  if (typeof options.shared === "string") sharedValue(options.shared);
  const bareRequested = options.bare || context.global.bare === true;
  if (options.separateGitDir !== undefined && bareRequested) {
    die("Cannot combine --separate-git-dir with --bare");
  }

  let target = currentDirectory();
  if (directory !== undefined) {
    target = absolutePath(directory);
    try {
      makeDirectories(target);
    } catch {
      die(`Cannot create the folder ${directory}`);
    }
    currentProcess().chdir(nativePath(target));
    target = currentDirectory();
  }
  const defaultBranch = defaultBranchOf(context, initConfig(context));
  if (defaultBranch !== undefined && options.initialBranch === undefined) {
    if (!isRefName(`refs/heads/${defaultBranch}`)) {
      die(`init.defaultBranch is '${defaultBranch}', which is not allowed as the name of a branch`);
    }
  }
  const gitDirEnv = context.global.bare === true && directory === undefined
    ? undefined
    : context.env.get("GIT_DIR");
  const workTreeEnv = context.env.get("GIT_WORK_TREE");
  if (workTreeEnv !== undefined && gitDirEnv === undefined) {
    die(
      "A separate working tree needs a repository too; set GIT_DIR, or pass --git-dir",
    );
  }
  if (workTreeEnv !== undefined && bareRequested) {
    die(
      "A separate working tree needs a repository too; set GIT_DIR, or pass --git-dir",
    );
  }
  const formatText = options.objectFormat ?? context.env.get("GIT_DEFAULT_HASH");
  let algorithm;
  if (formatText !== undefined && formatText !== "") {
    algorithm = hashAlgorithm(formatText);
    if (algorithm === undefined) {
      die(`The hash algorithm must be sha1 or sha256, not '${formatText}'`);
    }
    if (options.objectFormat === undefined && algorithm === SHA1) algorithm = undefined;
  }
  if (options.separateGitDir !== undefined && gitDirEnv === undefined) {
    const common = linkedCommonDirectory(target);
    if (common !== undefined) {
      // The whole repository moves, not the part that belongs to this worktree.
      if (!common.endsWith("/.git")) {
        die("A bare repository cannot have --separate-git-dir");
      }
      target = common.slice(0, -5);
    }
  }
  let bare = bareRequested;
  let gitDir: ByteString | undefined;
  let workTree: ByteString | undefined;
  if (gitDirEnv !== undefined && !bareRequested) {
    gitDir = absolutePath(gitDirEnv);
    if (workTreeEnv !== undefined) workTree = realPath(absolutePath(workTreeEnv));
    // Only a directory named `.git` implies a working tree around it.
    else bare = !gitDir.endsWith("/.git");
  } else if (gitDirEnv !== undefined && bareRequested && directory === undefined) {
    gitDir = absolutePath(gitDirEnv);
  }
  if (bare && options.separateGitDir !== undefined) {
    die("A bare repository cannot have --separate-git-dir");
  }
  const template = templateOf(context, options.template, initConfig(context));
  const existing = gitDir ?? (bare ? target : `${target}/.git`);
  const knownHead = stat(`${existing}/HEAD`) !== undefined;
  if (knownHead && options.initialBranch !== undefined) {
    context.warn(
      `--initial-branch=${options.initialBranch} has no effect, because the repository exists`,
    );
  }
  if (
    !knownHead && options.initialBranch === undefined &&
    defaultBranch === undefined && !options.quiet
  ) {
    const colored = initConfig(context).get("color.advice") === "always";
    const hint = (text: ByteString): void =>
      context.err(colored ? text.replace(/^.+$/gm, "\x1b[33m$&\x1b[m") : text);
    hint(
      "hint: The first branch is named 'master'. To rename it: git branch -m NAME\n" +
        "hint: To choose the name for all new repositories, and hide this hint:\n" +
        "hint: git config --global init.defaultBranch NAME\n",
    );
  }
  const shared = options.shared ?? initConfig(context).get("core.sharedrepository");
  const result = initRepository(bare ? (gitDir ?? target) : target, {
    environment: context.env,
    overrides: context.global.overrides,
    bare,
    initialBranch: options.initialBranch ?? defaultBranch,
    algorithm,
    refFormat,
    template,
    gitDir: bare ? undefined : gitDir,
    workTree,
    separateGitDir: options.separateGitDir === undefined
      ? undefined
      : context.fileArgument(options.separateGitDir!),
    shared: shared === true ? "group" : typeof shared === "string" ? shared : undefined,
  });
  if (!options.quiet) {
    const word = result.existed ? "Reinitialized existing" : "Initialized empty";
    const share = shared === undefined ? "" : " shared";
    context.out(`${word}${share} Git repository in ${result.gitDir}/\n`);
  }
  result.repository.close();
  return 0;
}

/** The common directory of a linked worktree; `undefined` for anything else. */
function linkedCommonDirectory(workTree: ByteString): ByteString | undefined {
  if (!stat(`${workTree}/.git`)?.isFile) return undefined;
  const gitDir = readGitFile(`${workTree}/.git`)!;
  const common = commonDirectory(gitDir);
  return common === gitDir ? undefined : common;
}

function initConfig(context: Context): Context["config"] {
  // The repository is about to be made: only the user's own settings count.
  return loadConfig({ environment: context.env, overrides: context.global.overrides });
}
