/**
 * Creating a repository by the settings and the environment.
 *
 * @module
 */
import { throwIfDenial } from "../../_internal/permissions.ts";
import type { ByteString } from "../_bytes.ts";
import {
  absolutePath,
  directoryName,
  isDirectory,
  joinPath,
  makeDirectories,
  normalisePath,
  realPath,
  stat,
} from "../_files.ts";
import { commonDirectory, readGitFile } from "../repository/git_directory.ts";
import { type InitOptions, sharedValue } from "../repository/init.ts";
import { type Context, currentDirectory, die } from "./context.ts";
import { type Config, expandHome } from "../config.ts";
import { unlessFailing } from "../errors.ts";
import { hashAlgorithm } from "../objects/hash_algorithm.ts";
import { isRefName } from "../refs/ref_name.ts";
import { initRepository } from "../repository.ts";
import { loadConfig } from "../repository/config_files.ts";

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

/** Where the parts of a new repository go. Those that are left out follow from the folder. */
interface Layout {
  bare: boolean;
  gitDir?: ByteString | undefined;
  workTree?: ByteString | undefined;
}

/** The layout as the user states it, with paths as typed. What is left out is inferred. */
function statedLayout(
  { global, env }: Context,
  isNamed: boolean,
  options: InitRequest,
): Partial<Layout> {
  const bare = options.bare ?? global.bare;
  const gitDir = bare && isNamed ? undefined : global.gitDir ?? env.get("GIT_DIR");
  return {
    ...bare !== undefined && { bare },
    gitDir,
    workTree: global.workTree ?? env.get("GIT_WORK_TREE"),
  };
}

/** Completes a layout in the folder `top`. A repository is bare if nothing implies a worktree. */
function completeLayout(stated: Partial<Layout>, top: ByteString): Layout {
  const [gitDir, named] = [stated.gitDir, stated.workTree].map((path) =>
    path ? normalisePath(joinPath(top, path)) : undefined
  );
  const surrounding = !stated.bare && gitDir?.endsWith("/.git") ? directoryName(gitDir) : undefined;
  const workTree = named ?? surrounding;
  return { bare: stated.bare ?? Boolean(gitDir && !workTree), gitDir, workTree };
}

/** Fails unless the parts of a layout fit together. */
function checkLayout({ bare, gitDir, workTree }: Layout, { separateGitDir }: InitRequest): void {
  const parts = Object.entries({ "--separate-git-dir": separateGitDir, "a working tree": workTree })
    .flatMap(([name, path]) => path === undefined ? [] : name);
  if (bare && parts.length > 0) die(`A bare repository cannot have ${parts.join(" or ")}`);
  if (workTree && !gitDir) {
    die("A separate working tree needs a repository too; set GIT_DIR, or pass --git-dir");
  }
}

/** Returns the formats of a new repository. Fails for a value that is not known. */
function formatsOf(context: Context, options: InitRequest): InitOptions {
  const hash = options.objectFormat ?? context.env.get("GIT_DEFAULT_HASH");
  const algorithm = hash === undefined ? undefined : unlessFailing(() => hashAlgorithm(hash)) ??
    die(`The hash algorithm must be sha1 or sha256, not '${hash}'`);

  const { refFormat } = options;
  if (refFormat !== undefined && refFormat !== "files" && refFormat !== "reftable") {
    die(`The format of refs must be files or reftable, not '${refFormat}'`);
  }
  return { algorithm, refFormat };
}

/** Creates the folder that the user named, and returns its real path. */
function enterFolder(context: Context, directory: ByteString): ByteString {
  const path = absolutePath(context.fileArgument(directory));
  try {
    makeDirectories(path);
  } catch (error) {
    // The check below reports it.
    throwIfDenial(error);
  }
  return isDirectory(path) ? realPath(path) : die(`Cannot create the folder ${directory}`);
}

const BRANCH_HINT = "The first branch is named 'master'. To rename it: git branch -m NAME\n" +
  "To choose the name for all new repositories, and hide this hint:\n" +
  "git config --global init.defaultBranch NAME";

/** The properties of a new repository that do not depend on its place. */
function propertiesOf(context: Context, options: InitRequest): InitOptions {
  const config = initConfig(context);
  const {
    initialBranch = defaultBranchOf(context, config),
    shared = config.get("core.sharedrepository"),
  } = options;
  if (initialBranch !== options.initialBranch && !isRefName(`refs/heads/${initialBranch}`)) {
    die(`init.defaultBranch is '${initialBranch}', which is not allowed as the name of a branch`);
  }

  return {
    initialBranch,
    separateGitDir: options.separateGitDir,
    shared: shared === undefined ? undefined : sharedValue(`${shared}`),
    template: templateOf(context, options.template, config),
  };
}

function summaryOf({ repository, existed, gitDir }: ReturnType<typeof initRepository>): ByteString {
  const isShared = sharedValue(repository.config.get("core.sharedrepository") ?? "0") !== "0";
  const state = existed ? "Reinitialized existing" : "Initialized empty";
  return `${state}${isShared ? " shared" : ""} Git repository in ${realPath(gitDir)}/\n`;
}

/** Makes a repository, by default in the current directory; returns the exit code. */
export function init(
  context: Context,
  directory: ByteString | undefined,
  options: InitRequest,
): number {
  // A layout that cannot work leaves no folder behind.
  const properties = propertiesOf(context, options);
  const stated = statedLayout(context, directory !== undefined, options);
  checkLayout(
    completeLayout(stated, absolutePath(context.fileArgument(directory ?? "."))),
    options,
  );

  const top = directory === undefined ? currentDirectory() : enterFolder(context, directory);
  const layout = completeLayout(stated, top);
  // A linked worktree cannot move its own part of the repository without the rest.
  if (options.separateGitDir !== undefined) layout.gitDir ??= linkedCommonDirectory(top);
  const made = initRepository(top, {
    ...properties,
    ...layout,
    ...formatsOf(context, options),
    environment: context.env,
    overrides: context.global.overrides,
  });
  context.closeLater(made.repository);

  if (!options.quiet) {
    context.out(summaryOf(made));
    if (!made.existed && !properties.initialBranch) {
      context.err(`${BRANCH_HINT.replace(/^/gm, "hint: ")}\n`);
    }
  }
  if (made.existed && options.initialBranch !== undefined) {
    context.warn(
      `--initial-branch=${options.initialBranch} has no effect, because the repository exists`,
    );
  }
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
