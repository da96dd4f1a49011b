/**
 * Which repository and working tree a command uses, by its options, environment and settings.
 *
 * @module
 */
import type { ByteString } from "../../_bytes.ts";
import { absolutePath, directoryName, joinPath, realPath } from "../../_files.ts";
import { commonDirectory, holdsRepository, readGitFile } from "../../repository/git_directory.ts";
import { Config } from "../../config.ts";
import { loadConfig } from "../../repository/config_files.ts";
import type { Environment } from "../../ident.ts";
import type { RepositoryPaths } from "../../repository.ts";

/**
 * A repository whose Git directory was named. By default, the command starts in its working tree.
 */
export function namedRepository(
  named: ByteString,
  environment: Environment,
): RepositoryPaths | undefined {
  const gitDir = readGitFile(named) ?? named;
  if (!holdsRepository(gitDir, environment)) return undefined;

  const hasDefault = environment.get("GIT_IMPLICIT_WORK_TREE") !== "0";
  return {
    gitDir: absolutePath(gitDir),
    commonDir: absolutePath(commonDirectory(gitDir, environment)),
    workTree: hasDefault ? realPath(absolutePath(".")) : undefined,
  };
}

/**
 * The settings that describe this worktree. The shared file describes the main worktree, so a
 * linked one has only its own `config.worktree`.
 */
function worktreeSettings(
  { gitDir, commonDir }: RepositoryPaths,
  environment: Environment,
): Config {
  const paths = { gitDir, commonDir, workTree: undefined };
  const isMain = gitDir === commonDir || realPath(gitDir) === realPath(commonDir);
  const { entries } = loadConfig({ environment, paths, includes: false });
  return new Config(
    entries.filter(({ scope }) => scope === "worktree" || (scope === "local" && isMain)),
  );
}

/** The caller's say in {@linkcode chooseWorkTree}. */
export interface LayoutRequest {
  readonly workTree: ByteString | undefined;
  readonly isBare: boolean;
  /** Whether the Git directory was found by a search, and not named. */
  readonly wasSearched: boolean;
  readonly environment: Environment;
  warn(text: ByteString): void;
}

/** Asks every source for the working tree. The last answer wins, and `null` means none. */
export function chooseWorkTree(
  found: RepositoryPaths,
  request: LayoutRequest,
): ByteString | undefined {
  const settings = worktreeSettings(found, request.environment);
  const bare = settings.bool("core.bare");
  const configured = settings.entry("core.worktree")?.value;
  const from = (base: ByteString, path: ByteString | undefined) =>
    path === undefined ? undefined : realPath(absolutePath(joinPath(base, path)));

  const isEnclosed = request.wasSearched && bare === false && found.gitDir.endsWith("/.git");
  const winner = [
    isEnclosed ? directoryName(found.gitDir) : undefined,
    request.isBare ? null : found.workTree,
    bare ? null : from(found.gitDir, configured),
    from(".", request.workTree),
  ].findLast((answer) => answer !== undefined);

  if (winner === null && configured !== undefined) {
    request.warn("Ignoring core.worktree, because core.bare is set");
  }
  return winner ?? undefined;
}
