/**
 * The repositories that a host creates for a first push, and removes if that push is refused.
 *
 * @module
 */
import { type ByteString, decodeText } from "../_bytes.ts";
import {
  directoriesAbove,
  exists,
  listDirectory,
  removeEmptyDirectory,
  removeTree,
} from "../_files.ts";
import type { Environment } from "../ident.ts";
import { Repository } from "../repository.ts";
import type { RequestScope } from "./_request_scope.ts";

/** A repository that was created for requests which are still running. */
interface Creation {
  /** The folders that had to be created, innermost first. */
  readonly folders: readonly ByteString[];
  /** The names that the repository's folder had before. */
  readonly formerNames: ReadonlySet<ByteString>;
  requestCount: number;
}

function listNames(folder: ByteString): ByteString[] {
  return listDirectory(folder).map(({ name }) => name);
}

/** Lists a folder and its parents up to the first that exists. Those above it may not be readable. */
function listAbsentFolders(path: ByteString): ByteString[] {
  const folders = [path, ...directoriesAbove(path).reverse()];
  const end = folders.findIndex((folder) => folder === "" || exists(folder));
  return end < 0 ? folders : folders.slice(0, end);
}

/** Creates repositories, and removes those that are still unused when their last request ends. */
export class NewRepositories {
  readonly #creations = new Map<ByteString, Creation>();
  readonly #environment: Environment;

  constructor(environment: Environment) {
    this.#environment = environment;
  }

  /** Opens a repository for a request, and closes it at the end. An absent one is created. */
  open(path: ByteString, scope: RequestScope, { isAbsent }: { isAbsent: boolean }): Repository {
    const environment = this.#environment;
    if (isAbsent && !this.#creations.has(path)) {
      const folders = listAbsentFolders(path);
      const formerNames = new Set(listNames(path));
      Repository.init(decodeText(path), { bare: true, environment }).close();
      this.#creations.set(path, { folders, formerNames, requestCount: 0 });
    }

    const creation = this.#creations.get(path);
    if (creation !== undefined) {
      creation.requestCount++;
      scope.onClose(() => this.#release(path, creation));
    }
    const repository = Repository.open(decodeText(path), { environment });
    scope.onClose(() => repository.close());
    return repository;
  }

  #release(path: ByteString, creation: Creation): void {
    if (--creation.requestCount > 0) return;
    this.#creations.delete(path);
    if (this.#isUsed(path)) return;

    for (const name of listNames(path)) {
      if (!creation.formerNames.has(name)) removeTree(`${path}/${name}`);
    }
    for (const folder of creation.folders) removeEmptyDirectory(folder);
  }

  /** Whether a repository has refs, LFS data, or the quarantine of another process's push. */
  #isUsed(path: ByteString): boolean {
    using repository = Repository.open(decodeText(path), { environment: this.#environment });
    return repository.refs.list("refs/").length > 0 || exists(`${path}/lfs`) ||
      listNames(`${path}/objects`).some((name) => name.startsWith("tmp_objdir-"));
  }
}
