/** The folders that a project is started from, and which of them are one project rather than namesakes. */
import { existsSync, readFileSync, realpathSync, statSync } from "node:fs";
import { basename, dirname, join, relative, resolve, sep } from "node:path";

/** A Git repository, as its files describe it. Git itself may not be installed. */
interface Repository {
  /** The identity of its `.git`, which all its worktrees share. */
  readonly identity: string | undefined;
  /** Its path, in the form in which a clone of it has that among its `remotes`. */
  readonly address: string;
  readonly remotes: readonly string[];
  /** The remotes that it was cloned from. A stored note may lack them. */
  readonly origins?: readonly string[];
  /** The path from the top of the working tree to the Compose file's folder. */
  readonly prefix: string;
}

/** The folder of a Compose file. It is JSON, since it is sent to hosts and kept. */
export interface Checkout {
  readonly project: string;
  readonly folder: string;
  readonly identity?: string | undefined;
  readonly repository?: Repository | undefined;
  /** Whether its user has chosen the project's name, which otherwise is that of the folder. */
  readonly isNamed?: boolean;
}

const REMOTE_SECTION = /^\s*remote\s+"(?<name>[^"]*)"/i;
const URL_LINE = /^\s*url\s*=\s*"?(?<url>[^"\r\n]*?)"?\s*$/gim;
/** `scheme://user@host:port/path` or `user@host:path`. A drive of Windows is not a host. */
const REMOTE_URL =
  /^(?:\w[\w+]*:\/\/(?:[^/]*@)?(?<host>[^/:]+)(?::\d+)?\/|(?:[^/]*@)?(?<shortHost>[^/:\\]{2,}):(?!\/\/)\/?)(?<path>.*)$/;

/** Returns a text that a file or a folder keeps when it is renamed, and that no copy of it has. */
export function identityOf(path: string): string | undefined {
  if (!existsSync(path)) return undefined;
  const { ino, birthtimeMs } = statSync(path);
  // A file system gives a deleted folder's number to a later one.
  return `${ino} ${Math.floor(birthtimeMs)}`;
}

/** Resolves links and the case of letters, as far as the path exists. */
export function realPathOf(path: string): string {
  if (existsSync(path)) return realpathSync.native(path);
  return dirname(path) === path ? path : join(realPathOf(dirname(path)), basename(path));
}

function readText(path: string): string {
  return existsSync(path) && statSync(path).isFile() ? readFileSync(path, "utf8") : "";
}

/** Returns one text for all spellings of a repository's URL or path. It has no login. */
function addressOf(url: string, base: string): string {
  const { host, shortHost, path } = REMOTE_URL.exec(url)?.groups ?? {};
  const address = path === undefined
    ? realPathOf(resolve(base, url.replace(/^file:\/\//, "")))
    : `${host ?? shortHost}/${path}`.toLowerCase();
  return address.replace(/[\\/]?(?:\.git)?[\\/]?$/, "");
}

/** Follows the links by which a worktree or a submodule names its repository (gitrepository-layout(5)). */
function commonFolderOf(top: string): string {
  const dotGit = join(top, ".git");
  const own = resolve(top, /^gitdir: *(.*\S)/.exec(readText(dotGit))?.[1] ?? dotGit);
  return resolve(own, readText(join(own, "commondir")).trim());
}

function repositoryOf(folder: string): Repository | undefined {
  let top = folder;
  while (!existsSync(join(top, ".git"))) {
    if (dirname(top) === top) return undefined;
    top = dirname(top);
  }

  const common = commonFolderOf(top);
  const remotes = readText(join(common, "config")).split(/^\s*\[/m).flatMap((section) => {
    const name = REMOTE_SECTION.exec(section)?.groups?.["name"];
    const urls = name === undefined ? [] : [...section.matchAll(URL_LINE)];
    return urls.map(({ groups }) => ({ name, address: addressOf(groups!["url"]!, top) }));
  });
  // `git clone --origin` gives it another name. `upstream` is what unrelated products share.
  const origins = remotes.filter(({ name }) =>
    name === "origin" || remotes.length === 1 && name !== "upstream"
  );
  return {
    identity: identityOf(common),
    address: addressOf(common, top),
    remotes: remotes.map(({ address }) => address),
    origins: origins.map(({ address }) => address),
    prefix: relative(top, folder).replaceAll(sep, "/"),
  };
}

/** @param folder The absolute path of the Compose file's folder, which may be gone. */
export function checkoutAt(folder: string, project: string): Checkout {
  const identity = identityOf(folder);
  const repository = identity === undefined ? undefined : repositoryOf(realPathOf(folder));
  return { project, folder, identity, repository };
}

function originsOf({ origins, remotes }: Repository): readonly string[] {
  return origins ?? (remotes.length === 1 ? remotes : []);
}

function isOneRepository(a: Repository, b: Repository): boolean {
  return a.identity !== undefined && a.identity === b.identity ||
    originsOf(a).some((origin) => origin === b.address || originsOf(b).includes(origin)) ||
    originsOf(b).includes(a.address);
}

/** Whether the data that another checkout has used is this one's to delete. */
export function isRelated(own: Checkout, recorded: Checkout): boolean {
  const isNamesake = own.project === recorded.project;
  if (own.isNamed && isNamesake) return true;
  if (own.identity !== undefined && own.identity === recorded.identity) return true;

  // It may have become a repository since, or have got a remote.
  const isThere = identityOf(recorded.folder) === recorded.identity;
  const { repository } = isThere ? checkoutAt(recorded.folder, recorded.project) : recorded;
  if (own.repository === undefined || repository === undefined) {
    return own.folder === recorded.folder;
  }

  // In a monorepo, `a/docker` and `b/docker` are two projects.
  const isOtherPart = isNamesake && own.repository.prefix !== repository.prefix;
  return isOneRepository(own.repository, repository) && !isOtherPart;
}
