/**
 * Deploys what is pushed to `/git/NAME.git`.
 *
 * The folder has `repositories/NAME.git`, which are bare Git repositories, and during a deploy `checkouts/NAME`.
 */
import { join, resolve } from "@std/path";
import { mkdir, rm } from "node:fs/promises";
import { makePrivateFolder } from "../../../_internal/disk/private_files.ts";
import { type Log, logEntry } from "../../../_internal/log.ts";
import { Mutex } from "../../../_internal/sync/mutex.ts";
import {
  decodeText,
  encodeText,
  FileObjectStore,
  GitError,
  readCommit,
  Repository,
} from "../../../git/plumbing.ts";
import { createGitHost, type PushCommand, type PushContext } from "../../../git/transport/host.ts";
import type { PlatformApi } from "../api.ts";
import { PLATFORM_LIMITS } from "../limits.ts";
import { PlatformError } from "../platform_error.ts";
import { checkOut } from "./_checkout.ts";
import { detect } from "./_detect.ts";
import { SideBand } from "./_side_band.ts";

/** Options of {@linkcode createGitOps}. */
export interface GitOpsOptions {
  /** A folder of its own. */
  folder: string;
  api: Pick<PlatformApi, "deploy">;
  log?: Log | undefined;
}

/** The repositories of a node. */
export interface GitOps {
  /** Serves a request below `/git/`, whose token has been checked. */
  handle(request: Request): Promise<Response>;
  /** Fails the pushes that are under way, and waits for them. */
  close(): Promise<void>;
}

const ROUTE = /^\/git\/((?!-)[a-z0-9-]{1,63}(?<!-))\.git\/(info\/.*|git-(?:upload|receive)-pack)$/;
const BRANCHES = "refs/heads/";
const NO_COMMIT = /^0+$/;
const MAX_SUBJECT_LENGTH = 72;

/** `main`, else `master`, else the branch that was pushed first. */
function defaultBranch(repository: Repository, commands: readonly PushCommand[]) {
  const pushed = commands.map(({ name }) => name).filter((name) => name.startsWith(BRANCHES));
  const head = decodeText(repository.headBranch() ?? "");
  const exists = (name: string) => repository.refs.id(encodeText(name)) !== undefined;
  return [`${BRANCHES}main`, `${BRANCHES}master`, head, ...pushed]
    .find((name) => name && (pushed.includes(name) || exists(name)));
}

/**
 * Hosts repositories and deploys each push to a default branch before the branch moves, so that a deploy that fails
 * also fails the push. The pushes to one repository take turns.
 */
export function createGitOps({ folder, api, log }: GitOpsOptions): GitOps {
  const root = resolve(folder, "repositories"), checkouts = resolve(folder, "checkouts");
  const closing = new AbortController(), { signal } = closing;
  const queues = new Map<string, { turn: Mutex; pushes: Set<Promise<void>>; band?: SideBand }>();
  makePrivateFolder(root);
  makePrivateFolder(checkouts);

  async function deploy(
    name: string,
    { objects, algorithm }: Repository,
    commit: string,
    { quarantine }: PushContext,
    say: (line: string) => void,
  ): Promise<void> {
    using store = new FileObjectStore(encodeText(quarantine), algorithm, {
      alternates: objects.directories(),
    });
    const subject = decodeText(readCommit(store, commit).message).split("\n")[0]!;
    const note = `${commit.slice(0, 7)} ${subject.slice(0, MAX_SUBJECT_LENGTH)}`
      .replace(/\p{C}/gu, " ").trim();
    const path = join(checkouts, name);
    say(`Deploying ${note}`);
    await rm(path, { recursive: true, force: true });
    try {
      await mkdir(path);
      await checkOut(store, commit, join(root, `${name}.git`), path);
      const deployments = (await detect(name, path, say)).map((one) => ({
        project: name,
        ...one,
        note,
      }));
      await api.deploy(deployments, { progress: say, signal });
    } finally {
      await rm(path, { recursive: true, force: true });
    }
  }

  async function preReceive(
    repositoryName: string,
    commands: readonly PushCommand[],
    context: PushContext,
  ): Promise<string | undefined> {
    using repository = Repository.open(join(root, repositoryName));
    const name = repositoryName.replace(/\.git$/, ""), band = queues.get(name)!.band!;
    let isOver = false;
    const say = (line: string) => {
      if (isOver) return;
      if (band.isWanted) band.say(line);
      else context.say(`${line}\n`);
    };
    const branch = defaultBranch(repository, commands);
    const command = commands.find(({ name }) => name === branch);
    try {
      if (command === undefined) {
        const shown = branch?.slice(BRANCHES.length) ?? "main";
        say(`Nothing is deployed: that takes a push to ${shown}`);
        return undefined;
      }
      if (NO_COMMIT.test(command.newId)) return "the branch that is deployed can't be deleted";
      // The host would notice only after the deploy.
      const current = repository.refs.id(encodeText(command.name)) ?? repository.algorithm.zero;
      if (current !== command.oldId) {
        return "another push came first: fetch, and push again";
      }
      await deploy(name, repository, command.newId, context, say);
      log?.(logEntry("info", "Deployed a push", { repository: name, commit: command.newId }));
      return undefined;
    } catch (error) {
      const isExpected = error instanceof PlatformError || error instanceof GitError;
      if (!isExpected && !signal.aborted) {
        log?.(logEntry("error", "Cannot deploy a push", { repository: name, error }));
      }
      say(`error: ${(error as Error).message}`);
      return "the deploy failed";
    } finally {
      isOver = true;
      band.quiet();
    }
  }

  const host = createGitHost({
    root,
    basePath: "/git",
    create: true,
    authorize: () => true, // The node has checked the token.
    maxBodySize: PLATFORM_LIMITS.releaseBytes,
    signal,
    preReceive,
    postReceive(name, commands) {
      using repository = Repository.open(join(root, name));
      const branch = defaultBranch(
        repository,
        commands.filter((one) => !NO_COMMIT.test(one.newId)),
      );
      const ref = branch && encodeText(branch);
      if (ref && ref !== repository.headBranch()) repository.refs.setSymbolic("HEAD", ref);
    },
  });

  /** A turn lasts until the branch has moved, so the next push is compared with what this one has deployed. */
  function push(name: string, request: Request): Promise<Response> {
    const queue = queues.get(name) ?? { turn: new Mutex(), pushes: new Set() };
    queues.set(name, queue);
    const band = new SideBand(request, signal);
    const done = queue.turn.run(() => {
      queue.band = band;
      // Someone who has given up waiting does not expect a deploy.
      return band.finish(async () =>
        request.signal.aborted ? new Response(null, { status: 408 }) : await host(band.request)
      );
    }).finally(() => {
      queue.pushes.delete(done);
      if (queue.pushes.size === 0) queues.delete(name);
    });
    queue.pushes.add(done);
    return band.response;
  }

  return {
    async handle(request) {
      if (signal.aborted) return new Response("The node is stopping\n", { status: 503 });
      const [, name, action] = ROUTE.exec(new URL(request.url).pathname) ?? [];
      if (name === undefined) {
        const hint =
          "Push to /git/NAME.git, where NAME has lower-case letters, digits and dashes\n";
        return new Response(hint, { status: 404 });
      }
      const isPush = action === "git-receive-pack" && request.method === "POST";
      return await (isPush ? push(name, request) : host(request));
    },
    async close() {
      closing.abort(new PlatformError("unavailable", "The node is stopping: push again"));
      await Promise.all([...queues.values()].flatMap(({ pushes }) => [...pushes]));
    },
  };
}
