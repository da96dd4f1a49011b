import { join, resolve } from "@std/path";
import { makePrivateFolder } from "../../../_internal/disk/private_files.ts";
import { checkOptions } from "../../../_internal/options.ts";
import { createGitHost } from "../../../git/transport/host.ts";
import { Repository } from "../../../git/mod.ts";
import { copyRepositories } from "./_copy_repositories.ts";
import { gitPage, listRepositories } from "./page.ts";
import { DefinedService } from "../../stack/defined_service.ts";
import type { ConsolePage, Endpoint, Service, ServiceContext } from "../../stack/service.ts";
import { GIT } from "./definition.ts";

/** Options of {@linkcode gitService}. */
export interface GitServiceOptions {
  /**
   * Whether a push to a repository that is not there makes it.
   *
   * @default {true}
   */
  create?: boolean;
}

/**
 * A service that hosts Git repositories, kept in the folder `git` of the data folder, under `/git/`
 * of the console's port, and shows them on a page of the console. A push to a repository that is not
 * there makes it. Beyond loopback, it takes pushes only if the stack has a password.
 */
export function gitService(options: GitServiceOptions = {}): Service {
  return new GitService(checkOptions("gitService()", options, { create: "boolean" }));
}

class GitService extends DefinedService {
  readonly page: ConsolePage = gitPage(() => this.#host, () => this.endpoints[0]?.url);
  readonly #create: boolean;
  #context: ServiceContext | undefined;
  #host:
    | { readonly root: string; readonly fetch: (request: Request) => Promise<Response> }
    | undefined;

  constructor(options: GitServiceOptions) {
    super(GIT);
    this.#create = options.create ?? true;
  }

  /** Known once the console, which starts last, listens. */
  override get endpoints(): readonly Endpoint[] {
    return this.state === "running" ? this.endpointsAt(this.#context!) : [];
  }

  protected override open(context: ServiceContext): Endpoint[] {
    const root = resolve(join(context.dataDir, this.name));
    makePrivateFolder(root);
    this.#context = context;
    this.#host = {
      root,
      fetch: createGitHost({
        root,
        basePath: "/git",
        create: this.#create,
        // The console has checked the password, if there is one.
        authorize: ({ write }) => !(write && context.access?.isOpen),
        signal: context.signal,
        onPacked: (name, error) =>
          context.record?.({
            level: error ? "warn" : "info",
            service: this.name,
            message: error ? `Housekeeping of ${name} failed: ${error.message}` : `Packed ${name}`,
          }),
      }),
    };
    return [];
  }

  async check(): Promise<void> {
    if (this.#host !== undefined && !(await Deno.stat(this.#host.root)).isDirectory) {
      throw new Error("its folder is gone");
    }
  }

  async backup(folder: string): Promise<void> {
    if (this.#host === undefined) throw new Error("the host does not run");
    await copyRepositories(this.#host.root, folder);
  }

  async verify(): Promise<void> {
    for (const name of await listRepositories(this.#host?.root ?? "")) {
      using repository = Repository.open(join(this.#host!.root, name));
      for (const { id } of repository.refs.list()) {
        if (!repository.objects.has(id)) throw new Error(`${name} lacks the object ${id}`);
      }
    }
  }

  protected override close(): void {
    this.#host = undefined;
    this.#context = undefined;
  }
}
