/**
 * The wiki's pages, as the files `NAME.md` of a bare repository. Any number of servers and Git clients
 * may write to it at once.
 *
 * @internal
 * @module
 */
import { type BlamedLine, type Git, GitError, type LoggedCommit } from "../../mod.ts";
import { renderMarkup } from "./markup.ts";

/** A page as one commit has it. */
export interface Page {
  /** The commit, which is the base of an edit. */
  readonly version: string;
  /** The markup, or `undefined` if there is no such page. */
  readonly text: string | undefined;
}

/** Who makes a change, and the version that they were looking at. */
export interface Change {
  /** The user's name. */
  readonly user: string;
  /** The {@linkcode Page.version} that the change began with. */
  readonly base: string;
}

/** A change that was not saved, because it overlaps another. */
export interface Conflict {
  /** The newest version, which is the base of the next try. */
  readonly version: string;
  /** Both texts with conflict markers, if both sides have a text. */
  readonly merged: string | undefined;
}

const EXTENSION = ".md";
const PAGE_NAME = /^[^./\\:\p{Cc}][^/\\:\p{Cc}]{0,59}$/u;

/** The number of commits on one page of a history. */
export const HISTORY_LENGTH = 20;

/** Whether a page can have this name. */
export function isPageName(name: string): boolean {
  return PAGE_NAME.test(name);
}

/** The page that a file holds, if it holds one. */
export function pageOf(path: string): string | undefined {
  const name = path.slice(0, -EXTENSION.length);
  return path.endsWith(EXTENSION) && isPageName(name) ? name : undefined;
}

function authorOf(user: string): string {
  return `${user} <${encodeURIComponent(user)}@wiki.invalid>`;
}

/** Resolves to `undefined` in place of an error with that cause. */
async function unless<Result>(
  cause: "not_found" | "nothing_to_commit",
  call: Promise<Result>,
): Promise<Result | undefined> {
  try {
    return await call;
  } catch (error) {
    if (error instanceof GitError && error.is(cause)) return undefined;
    throw error;
  }
}

/** The pages of a repository. */
export class Pages {
  readonly #git: Git;
  /** The links of each page, as they are in the commit `#indexed`. */
  #links = new Map<string, readonly string[]>();
  #indexed: string | undefined;
  #indexing: Promise<void> | undefined;

  private constructor(git: Git) {
    this.#git = git;
  }

  /** Opens the pages. An empty repository gets a home page, so that each edit has a base. */
  static async open(git: Git): Promise<Pages> {
    if (await unless("not_found", git.resolve("HEAD")) === undefined) {
      const files = { [`Home${EXTENSION}`]: "# Home\n" };
      await unless("nothing_to_commit", git.commitFiles("Start the wiki", files));
    }
    return new Pages(git);
  }

  /** Reads a page, by default in its newest version. */
  async read(name: string, revision = "HEAD"): Promise<Page> {
    const version = await this.#git.resolve(revision);
    return { version, text: await this.#git.findTextFile(version, name + EXTENSION) };
  }

  /** Saves a text, merged with the edits that were made meanwhile. */
  save(name: string, text: string, change: Change): Promise<Conflict | undefined> {
    return this.#commit(`Edit ${name}`, { [name + EXTENSION]: text }, change);
  }

  /** Renames a page. Its history and the edits in progress follow it. */
  rename(name: string, newName: string, change: Change): Promise<Conflict | undefined> {
    const files = { [newName + EXTENSION]: { renamedFrom: name + EXTENSION } };
    return this.#commit(`Rename ${name} to ${newName}`, files, change);
  }

  async #commit(
    message: string,
    files: Parameters<Git["commitEdit"]>[1],
    { user, base }: Change,
  ): Promise<Conflict | undefined> {
    const edit = this.#git.commitEdit(message, files, {
      base,
      author: authorOf(user),
      followRenames: true,
    });
    const result = await unless("nothing_to_commit", edit);
    const conflict = result?.conflicts[0];
    return conflict && { version: result.head, merged: conflict.merged };
  }

  /** Undoes a commit, and returns the files in which later edits prevent that. */
  async revert(commit: string, user: string): Promise<string[]> {
    const revert = this.#git.revert(commit, { author: authorOf(user), mainline: 1 });
    return (await unless("nothing_to_commit", revert))?.conflicts ?? [];
  }

  /** Lists the commits of a page through its renames, newest first. */
  history(name: string, skip: number, signal: AbortSignal): Promise<LoggedCommit[]> {
    const paths = [name + EXTENSION];
    return this.#git.log("HEAD", { paths, follow: true, skip, limit: HISTORY_LENGTH, signal });
  }

  /** Finds who wrote each line of a page. */
  blame(name: string, signal: AbortSignal): Promise<BlamedLine[]> {
    return this.#git.blame("HEAD", name + EXTENSION, { signal });
  }

  /** Lists the pages that link to a page. */
  async backlinks(name: string): Promise<string[]> {
    // An update that is under way may have begun before the caller's own edit.
    await this.#indexing;
    await (this.#indexing ??= this.#updateIndex().finally(() => this.#indexing = undefined));
    return [...this.#links].filter(([, links]) => links.includes(name)).map(([page]) => page)
      .sort();
  }

  /** Reads the pages that have changed, whoever has changed them. */
  async #updateIndex(): Promise<void> {
    const head = await this.#git.resolve("HEAD");
    if (head === this.#indexed) return;

    // After a forced push and a `gc`, the indexed commit is gone, and all pages are read again.
    const changes = this.#indexed === undefined
      ? undefined
      : await unless("not_found", this.#git.changedFiles(head, { from: this.#indexed }));
    const paths = changes?.map(({ path }) => path);
    const files = paths?.length === 0 ? [] : await this.#git.readFiles(head, paths && { paths });

    if (paths === undefined) this.#links.clear();
    for (const name of paths?.flatMap((path) => pageOf(path) ?? []) ?? []) this.#links.delete(name);
    for (const [path, data] of files) {
      const name = pageOf(path);
      if (name) this.#links.set(name, renderMarkup(new TextDecoder().decode(data)).links);
    }
    this.#indexed = head;
  }
}
