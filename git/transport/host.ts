/**
 * Hosting repositories over smart HTTP (gitprotocol-http) as a fetch handler.
 *
 * @module
 */
import { concat } from "@std/bytes";
import { Writable } from "node:stream";
import { createGunzip } from "node:zlib";
import { callSafely } from "../../_internal/call_safely.ts";
import { checkOptions, type OptionPolicy, type OptionRules } from "../../_internal/options.ts";
import { immediate, systemClock } from "../../_internal/time.ts";
import { toWebStream } from "../../_internal/web_stream.ts";
import { type ByteString, decodeText, encodeText } from "../_bytes.ts";
import { absolutePath, isDirectory } from "../_files.ts";
import { holdsRepository } from "../repository/git_directory.ts";
import { GitError, unlessFailing } from "../errors.ts";
import { serveLfs } from "../lfs/server.ts";
import { MemoryObjectStore } from "../objects/object_store.ts";
import type { Repository } from "../repository.ts";
import { Housekeeper } from "./_housekeeper.ts";
import { NewRepositories } from "./_new_repositories.ts";
import { RequestScope } from "./_request_scope.ts";
import { FLUSH, packet } from "./pkt_line.ts";
import { type PushCommand, receivePack } from "./receive_pack.ts";
import { pushOffers, receiveSettings, uploadSettings } from "./service_settings.ts";
import { advertise, errorPacket, serveV0, serveV2, type UploadPackOptions } from "./upload_pack.ts";
import { HostHooks } from "./_host_hooks.ts";
import {
  bindCallbacks,
  clientOf,
  type HostClient,
  type PushCallbacks,
  runCallback,
} from "./_host_callbacks.ts";
import { hostedNames, isHostedName } from "./hosted_names.ts";

export { accessRules } from "./access_rules.ts";
export type { HostClient, PushCallbacks, PushCommand, PushContext } from "./_host_callbacks.ts";
export type { PushVerdict } from "./receive_pack.ts";

/**
 * The access that a request asks for.
 *
 * @category Hosting
 */
export interface HostAccess {
  /**
   * Path of the repository's folder below the root, without slashes at the ends: one name, whichever
   * way the client wrote it (`project` and `project.git` are one). As asked for where there is none.
   */
  readonly repository: string;
  /** Whether refs would change. */
  readonly write: boolean;
  /** The request, for its headers. */
  readonly request: Request;
}

/**
 * Options of {@linkcode createGitHost}.
 *
 * @category Hosting
 */
export interface GitHostOptions extends PushCallbacks {
  /** Directory that holds the repositories. */
  readonly root: string;
  /** Path below which they are served. Default `/`. */
  readonly basePath?: string;
  /**
   * Decides who may do what. `true` alone allows, "challenge" asks for Basic credentials, anything
   * else is 403.
   *
   * @default {everybody may read, and nobody may push}
   */
  readonly authorize?: (
    access: HostAccess,
  ) => boolean | "challenge" | Promise<boolean | "challenge">;
  /** Serve a page at the base path that lists the repositories which the visitor may read. Default false. */
  readonly list?: boolean;
  /** Make a bare repository when somebody pushes to one that is not there. A refused push leaves none. Default false. */
  readonly create?: boolean;
  /**
   * Refs that clients neither see nor change, nor get what only such refs reach. A symbolic ref,
   * such as `HEAD`, is hidden while it leads to a hidden ref. The settings
   * `transfer.hideRefs`, `uploadpack.hideRefs` and `receive.hideRefs` of a repository hide refs too;
   * as in Git, a version 2 client that knows an id gets what they lead to.
   *
   * @default {none}
   */
  readonly hideRef?: (repository: string, name: string, client: HostClient) => boolean;
  /**
   * Run each repository's hook programs after the callbacks, and obey the user's global settings
   * and `receive.denyCurrentBranch=updateInstead`. A hook is killed after `timeoutMs`, except
   * `reference-transaction`. `false` skips the hooks.
   *
   * @default {a push to a repository that has a hook is refused}
   */
  readonly hooks?: boolean;
  /** Serve partial clones where `uploadpack.allowFilter` of the repository does not say. Default true. */
  readonly allowFilter?: boolean;
  /** Largest body of a push, inflated (bytes). Default 2 GiB. */
  readonly maxBodySize?: number;
  /** Largest body of a fetch, inflated (bytes): its wants and haves. Default 10 MiB. */
  readonly maxRequestSize?: number;
  /** Largest pack of a push (bytes). Default the repository's `receive.maxInputSize`, else `maxBodySize`. */
  readonly maxPackSize?: number;
  /** Most objects in one push. Default 10,000,000. */
  readonly maxObjects?: number;
  /** Largest object of a push (bytes), which is the memory that one may take. Default 256 MiB. */
  readonly maxObjectSize?: number;
  /** Most refs in one push. Default 100,000. */
  readonly maxCommands?: number;
  /** Most wanted objects in a fetch. Default 100,000. */
  readonly maxWants?: number;
  /** Most requests at work at a time; others are told to come back (503). Default 256. */
  readonly maxConcurrent?: number;
  /** Longest that one request may take (milliseconds). Default one hour. */
  readonly timeoutMs?: number;
  /** Longest that a client may neither send nor take anything (milliseconds). Default two minutes. */
  readonly idleTimeoutMs?: number;
  /**
   * Called when a repository has been packed, with the error if that failed. After a push the host packs
   * in a thread of its own where `gc.auto` (1,000 loose objects) or `gc.autoPackLimit` (50) is exceeded;
   * `receive.autogc = false` turns that off.
   *
   * @default {none}
   */
  readonly onPacked?: (repository: string, error?: Error) => void;
  /** Ends packing, which would otherwise keep the process alive until it is done. @default {none} */
  readonly signal?: AbortSignal;
}

/** Work goes on in slices of this length (milliseconds); between them others have their turn. */
const SLICE_MS = 20;
/** After so many slices without a word an answer is begun. */
const MAX_SLICES = 10;
/** Chunks of an answer are gathered up to this size (bytes). */
const CHUNK_SIZE = 1 << 16;
/** How much of a gzip body is inflated at a time (bytes): it may grow a thousandfold. */
const GZIP_STEP = 4096;

/** A pause in which timers, sockets and other requests have their turn. */
function pause(): Promise<void> {
  return new Promise(immediate);
}

function gunzip(): ReadableWritablePair<Uint8Array, Uint8Array> {
  const engine = createGunzip();
  return { readable: toWebStream(engine), writable: Writable.toWeb(engine) };
}

async function* bodyChunks(
  request: Request,
  limit: number,
  scope: RequestScope,
): AsyncGenerator<Uint8Array> {
  if (request.body === null) return;
  const encoding = request.headers.get("content-encoding");
  const packed = encoding === "gzip" || encoding === "x-gzip";
  const body = packed
    ? request.body.pipeThrough(
      new TransformStream<Uint8Array<ArrayBuffer>, Uint8Array<ArrayBuffer>>({
        transform(chunk, controller) {
          for (let at = 0; at < chunk.length; at += GZIP_STEP) {
            controller.enqueue(chunk.subarray(at, at + GZIP_STEP));
          }
        },
      }),
    ).pipeThrough(gunzip())
    : request.body;
  const reader = body.getReader();
  let size = 0;
  let ended = false;
  try {
    for (;;) {
      const { done, value } = await scope.whileIdle(reader.read());
      if (done) break;
      size += value.length;
      if (size > limit) throw new GitError("limit", "request is too large");
      yield value;
    }
    ended = true;
  } catch (error) {
    if (
      packed && (error instanceof TypeError || /^Z_/.test(`${(error as { code?: string })?.code}`))
    ) {
      throw new GitError("protocol", "request body is not valid gzip");
    }
    if (error instanceof GitError) throw error;
    throw new GitError("io", "the client went away", { cause: error });
  } finally {
    if (!ended) reader.cancel().catch(() => {});
  }
}

type Parts = Iterator<Uint8Array> | AsyncIterator<Uint8Array>;

/**
 * Gathers what comes next; `undefined` when nothing more does, empty when nothing came for some
 * slices of work: who waits for the start of an answer then sees whether the client is still there.
 */
async function gather(parts: Parts, scope: RequestScope): Promise<Uint8Array | undefined> {
  const pieces: Uint8Array[] = [];
  let size = 0;
  let slices = 0;
  while (size < CHUNK_SIZE) {
    // Also between chunks: a client that reads fast never makes the stream wait.
    if (systemClock.monotonic() >= scope.sliceEnd) {
      await pause();
      scope.sliceEnd = systemClock.monotonic() + SLICE_MS;
    }
    scope.signal.throwIfAborted();
    const given = parts.next();
    const next = given instanceof Promise ? await given : given;
    if (next.done) return size === 0 ? undefined : joined(pieces);
    if (next.value.length > 0) {
      pieces.push(next.value);
      size += next.value.length;
    }
    if (systemClock.monotonic() < scope.sliceEnd) continue;
    // Pending output is sent before the next slice of work.
    if (size > 0 || ++slices >= MAX_SLICES) break;
  }
  return joined(pieces);
}

function joined(pieces: readonly Uint8Array[]): Uint8Array {
  return pieces.length === 1 ? pieces[0]! : concat(pieces);
}

/** An answer as a stream: made as it is read, given up when nobody reads it any more. */
function answer(first: Uint8Array, parts: Parts, scope: RequestScope): ReadableStream<Uint8Array> {
  let next: Uint8Array | undefined = first;
  return new ReadableStream<Uint8Array>({
    start(controller) {
      scope.signal.addEventListener("abort", () => {
        if (!scope.closed) controller.error(scope.signal.reason);
        void scope.close();
      }, { once: true });
      scope.startIdle();
    },
    async pull(controller) {
      scope.stopIdle();
      try {
        let chunk = next;
        next = undefined;
        while (chunk?.length === 0 || chunk === undefined) {
          chunk = await gather(parts, scope);
          if (scope.closed) return;
          if (chunk === undefined) break;
          if (chunk.length === 0) await pause();
        }
        if (chunk === undefined) {
          // First, so that whoever has read the end finds the place free.
          await scope.close();
          controller.close();
          return;
        }
        controller.enqueue(chunk);
        scope.startIdle();
      } catch (error) {
        if (!scope.closed) controller.error(error);
        void scope.close();
      }
    },
    cancel() {
      const closed = scope.close();
      scope.abort(new GitError("io", "the client went away"));
      return closed;
    },
  }, { highWaterMark: 0 });
}

/** An empty repository, for the first answer to a push that will make one. */
const NOTHING_YET = {
  objects: new MemoryObjectStore(),
  refs: { id: () => undefined, list: () => [], read: () => undefined },
};

const LIMIT = "nonNegative";
const HOST_OPTIONS: OptionRules<GitHostOptions> = {
  root: "string",
  basePath: "string",
  authorize: "function",
  list: "boolean",
  create: "boolean",
  hideRef: "function",
  hooks: "boolean",
  preReceive: "function",
  update: "function",
  postReceive: "function",
  allowFilter: "boolean",
  maxBodySize: LIMIT,
  maxRequestSize: LIMIT,
  maxPackSize: LIMIT,
  maxObjects: LIMIT,
  maxObjectSize: LIMIT,
  maxCommands: LIMIT,
  maxWants: LIMIT,
  maxConcurrent: LIMIT,
  timeoutMs: LIMIT,
  idleTimeoutMs: LIMIT,
  onPacked: "function",
  signal: "signal",
};
const HOST_POLICY: OptionPolicy = {
  required: ["root"],
  guards: ["authorize", "hideRef", "preReceive", "update"],
};
/** The options that have no effect unless somebody may push. */
const PUSH_OPTIONS = ["create", "preReceive", "update", "postReceive"] as const;
const OPEN_HOST = "To take anybody's push, pass authorize: () => true";

/**
 * Makes a fetch handler that serves every repository below a root to Git clients: clone, fetch
 * (protocol 0, 1 and 2, shallow and partial), push, and Git LFS with locks.
 *
 * Bodies and packs are streamed both ways: a pack that is sent is never whole in memory, one that
 * comes goes to a quarantine directory on disk. Work is done in slices of some 20 ms, is paced by
 * the client's reading, and ends when the client goes away. A push is connected and checked before
 * it counts; the `receive.*`, `uploadpack.*` and `transfer.*` settings of each repository hold. Its
 * hook programs run only with the option `hooks`. Without `authorize`, the host only reads.
 *
 * A bundled host packs its repositories in the main thread, so requests wait meanwhile. To avoid
 * that, set `gc.auto` to 0 and run `git gc` yourself.
 *
 * @throws {TypeError} If `create` or a callback of a push is given without `authorize`, or if
 * `authorize`, `hideRef`, `preReceive` or `update` is given as `undefined`.
 *
 * @example
 * ```ts
 * import { createGitHost } from "@groundwork/std/git/host";
 * import { assertEquals } from "@std/assert";
 *
 * const handler = createGitHost({ root: "/srv/git" });
 * const answer = await handler(new Request("http://localhost/none.git/info/refs?service=git-upload-pack"));
 * assertEquals(answer.status, 404);
 * await answer.body?.cancel();
 * ```
 *
 * @category Hosting
 */
export function createGitHost(options: GitHostOptions): (request: Request) => Promise<Response> {
  options = checkOptions("createGitHost()", options, HOST_OPTIONS, HOST_POLICY);
  const idle = options.authorize === undefined && PUSH_OPTIONS.find((name) => options[name]);
  if (idle) throw new TypeError(`"${idle}" of createGitHost() needs "authorize". ${OPEN_HOST}.`);

  const base = (options.basePath ?? "/").replace(/\/+$/, "");
  const root = decodeText(absolutePath(encodeText(options.root))).replace(/\/+$/, "");
  const bodyLimit = options.maxBodySize ?? 2 * 1024 ** 3;
  const requestLimit = options.maxRequestSize ?? 10 * 1024 ** 2;
  const maxConcurrent = options.maxConcurrent ?? 256;
  const timeoutMs = options.timeoutMs ?? 3_600_000;
  const housekeeper = new Housekeeper({
    pushTimeoutMs: timeoutMs,
    signal: options.signal,
    report: (...outcome) => callSafely(() => options.onPacked?.(...outcome), printFailure),
  });
  const hooks = new HostHooks({ root: encodeText(root), isEnabled: options.hooks, timeoutMs });
  const repositories = new NewRepositories(hooks.environment);
  let active = 0;
  const begin = (): RequestScope => {
    active++;
    const scope = new RequestScope({
      timeoutMs,
      idleTimeoutMs: options.idleTimeoutMs ?? 120_000,
    });
    scope.onClose(() => void active--);
    return scope;
  };
  const busy = () => plain(503, "Too many requests", { "retry-after": "5" });
  return async (request) => {
    const url = new URL(request.url);
    if (!url.pathname.startsWith(`${base}/`)) return plain(404, "Not found");
    if (options.list && url.pathname === `${base}/`) return await listPage(options, root, request);
    const match = /^(.*?)\/(info\/refs|info\/lfs\/.*|git-upload-pack|git-receive-pack)$/.exec(
      url.pathname.slice(base.length + 1),
    );
    if (match === null) return plain(404, "Not found");
    let name: string;
    try {
      name = decodeURIComponent(match[1]!);
    } catch {
      return plain(400, "Bad path");
    }
    if (!isHostedName(name)) return plain(404, "Not found");
    const action = match[2]!;
    if (action.startsWith("info/lfs/")) {
      if (active >= maxConcurrent) return busy();
      const scope = begin();
      return await serveLfs({
        request,
        route: action.slice("info/lfs/".length),
        endpoint: `${publicOrigin(request)}${base}/${match[1]}/info/lfs`,
        body: bodyChunks(request, bodyLimit, scope),
        open: (write) =>
          openForLfs(options, root, { repository: name, write, request }, repositories, scope),
      }).finally(() => scope.close());
    }
    const service = action === "info/refs" ? url.searchParams.get("service") : action;
    if (service !== "git-upload-pack" && service !== "git-receive-pack") {
      return plain(403, "Only the smart protocol is served");
    }
    if (action === "info/refs" ? request.method !== "GET" : request.method !== "POST") {
      return plain(405, "Method not allowed", { allow: action === "info/refs" ? "GET" : "POST" });
    }

    const write = service === "git-receive-pack";
    let found = findRepository(root, name);
    if (found !== undefined) name = ownName(root, found) ?? name;
    const refused = await refusal(options, { repository: name, write, request });
    if (refused !== undefined) return refused;
    // A refused first push may have ended during the wait, and taken its repository along.
    if (found !== undefined && !holdsRepository(found)) found = undefined;
    if (
      action !== "info/refs" &&
      request.headers.get("content-type") !== `application/x-${service}-request`
    ) return plain(415, "Unsupported media type");
    if (active >= maxConcurrent) return busy();
    const headers = {
      "cache-control": "no-cache, max-age=0, must-revalidate",
      "content-type": `application/x-${service}-${
        action === "info/refs" ? "advertisement" : "result"
      }`,
    };
    const said = request.headers.get("git-protocol") ?? "";
    const version = write ? 0 : requestedVersion(said);
    const create = found === undefined && write && options.create === true &&
      !isInsideRepository(root, name);
    if (found === undefined && !create) return plain(404, "Repository not found");
    const advertised = (body: Uint8Array): Response => {
      const whole = version === 2 ? body : concat([packet(`# service=${service}\n`), FLUSH, body]);
      return new Response(whole as Uint8Array<ArrayBuffer>, { headers });
    };
    // The repository is made by the push itself, not by asking.
    if (found === undefined && action === "info/refs") {
      return advertised(advertise(NOTHING_YET, service, 0));
    }
    const scope = begin();
    let streaming = false;
    try {
      const path = found ?? encodeText(`${root}/${name}`);
      const repository = repositories.open(path, scope, { isAbsent: found === undefined });
      repository.objects.retainPacks();
      const { config } = repository;
      if (config.bool(write ? "http.receivepack" : "http.uploadpack") === false) {
        return plain(403, "Forbidden by the repository's settings");
      }
      const client = clientOf(request);
      const hidden = hideRefs(options, name, client);
      if (action === "info/refs") {
        const settings = write ? receiveSettings(config) : uploadSettings(config);
        return advertised(advertise(repository, service, version, {
          ...(write ? { push: pushOffers(config) } : uploadOptions(repository, options)),
          ...hidden(settings.hideRef),
        }));
      }
      let parts: Parts;
      if (write) {
        const settings = receiveSettings(config);
        const callbacks = bindCallbacks(options, name, repository, client);
        const programs = hooks.forPush(repository, client.user);
        const maxPackSize = options.maxPackSize ??
          (config.int("receive.maxinputsize") || bodyLimit);
        parts = receivePack(repository, bodyChunks(request, bodyLimit, scope), {
          ...settings,
          ...hidden(settings.hideRef),
          maxPackSize,
          maxObjects: options.maxObjects ?? 10_000_000,
          maxObjectSize: options.maxObjectSize ?? 256 * 1024 ** 2,
          maxCommands: options.maxCommands ?? 100_000,
          signal: scope.signal,
          ...programs,
          preReceive: async (list, context) =>
            await callbacks.preReceive(list, context) ?? programs.preReceive?.(list, context),
          update: async (command, context) =>
            await callbacks.update(command, context) ?? programs.update?.(command, context),
          postReceive: async (list, context) => {
            adoptHead(repository, list);
            housekeeper.afterPush(name, repository, hooks.beforePacking(repository));
            // The refs have changed: as in Git, the push succeeds whatever these hooks do.
            for (const { postReceive } of [callbacks, programs]) {
              await runCallback(() => postReceive?.(list, context)).catch(printFailure);
            }
          },
        });
      } else {
        const chunks = await Array.fromAsync(bodyChunks(request, requestLimit, scope));
        const settings = uploadOptions(repository, options);
        const serve = version === 2 ? serveV2 : serveV0;
        parts = serve(repository, concat(chunks), {
          ...settings,
          // Between two requests a ref may have moved: what it reaches is still given.
          allow: { tips: false, any: false, ...settings.allow, reachable: true },
          ...hidden(settings.hideRef),
          strictWants: options.hideRef !== undefined,
          signal: scope.signal,
        });
      }
      // Runs before the repository is closed: what is under way stops first.
      scope.onClose(() => parts.return?.());
      const first = await gather(parts, scope);
      if (first === undefined) return new Response(null, { headers });
      streaming = true;
      return new Response(answer(first, parts, scope), { headers });
    } catch (error) {
      if (!(error instanceof GitError)) throw error;
      if (scope.timedOut) return plain(408, error.message);
      if (error.code === "limit") return plain(413, error.message);
      return new Response(errorPacket(error.message) as Uint8Array<ArrayBuffer>, { headers });
    } finally {
      if (!streaming) await scope.close();
    }
  };
}

function printFailure(error: unknown): void {
  console.error("A callback of the Git host failed:", error);
}

function plain(status: number, text: string, headers: Record<string, string> = {}): Response {
  return new Response(`${text}\n`, {
    status,
    headers: { "content-type": "text/plain", ...headers },
  });
}

/** The response to an access that is not allowed. */
async function refusal(options: GitHostOptions, access: HostAccess): Promise<Response | undefined> {
  const { authorize } = options;
  if (authorize === undefined) {
    return access.write ? plain(403, `This host only reads. ${OPEN_HOST}.`) : undefined;
  }

  const allowed = await runCallback(() => authorize(access));
  if (allowed === "challenge") {
    return plain(401, "Authentication required", { "www-authenticate": 'Basic realm="git"' });
  }
  // Whoever writes no types may return nothing, or a word that means "no".
  return allowed === true ? undefined : plain(403, "Forbidden");
}

/** The origin that the client used, which a proxy in front passes on. It only goes back to that client. */
function publicOrigin({ url, headers }: Request): string {
  const { protocol, host } = new URL(url);
  return `${headers.get("x-forwarded-proto") === "https" ? "https:" : protocol}//${
    headers.get("x-forwarded-host")?.split(",")[0] ?? host
  }`;
}

async function openForLfs(
  options: GitHostOptions,
  root: string,
  access: HostAccess,
  repositories: NewRepositories,
  scope: RequestScope,
): Promise<ByteString | Response> {
  const { repository: name, write } = access;
  // LFS clients add `.git` to every URL.
  let found = findRepository(root, name) ?? findRepository(root, name.replace(/\.git$/, ""));
  const refused = await refusal(options, {
    ...access,
    repository: (found && ownName(root, found)) ?? name,
  });
  if (refused !== undefined) return refused;
  if (found !== undefined && !holdsRepository(found)) found = undefined;
  if (found === undefined && !(write && options.create && !isInsideRepository(root, name))) {
    return plain(404, "Repository not found");
  }
  const path = found ?? encodeText(`${root}/${name}`);
  const repository = repositories.open(path, scope, { isAbsent: found === undefined });
  return repository.config.bool(write ? "http.receivepack" : "http.uploadpack", true)
    ? repository.paths.commonDir
    : plain(403, "Forbidden by the repository's settings");
}

async function listPage(
  options: GitHostOptions,
  root: string,
  request: Request,
): Promise<Response> {
  const names: string[] = [];
  let challenge: Response | undefined;
  for (const found of hostedNames(root)) {
    for (const name of found) {
      const refused = await refusal(options, { repository: name, write: false, request });
      if (refused === undefined) names.push(name);
      else if (refused.status === 401) challenge = refused;
    }
    await pause();
  }
  if (challenge && (names.length === 0 || new URL(request.url).searchParams.has("login"))) {
    return challenge;
  }
  // Of the characters that HTML would read in a text, a name can have only this one.
  const items = names.sort()
    .map((name) => `<li><code>${name.replaceAll("&", "&amp;")}</code></li>\n`).join("");
  return new Response(
    `<!doctype html>\n<html lang="en"><meta name="viewport" content="width=device-width"><title>Repositories</title>\n<h1>Repositories</h1>\n<p>To clone one, append its name to the address of this page.</p>\n<ul>\n${items}</ul>\n${
      challenge ? '<a href="?login">Sign in</a>' : ""
    }</html>\n`,
    { headers: { "content-type": "text/html; charset=utf-8", "cache-control": "no-store" } },
  );
}

function requestedVersion(header: string): number {
  if (/(?:^|:)version=2(?:$|:)/.test(header)) return 2;
  return /(?:^|:)version=1(?:$|:)/.test(header) ? 1 : 0;
}

function findRepository(root: string, name: string): ByteString | undefined {
  const path = encodeText(`${root}/${name}`);
  return [path, `${path}.git`, `${path}/.git`].find((one) =>
    isDirectory(one) && holdsRepository(one)
  );
}

/** The name of a repository's folder below the root; `undefined` where a link leads out of it. */
function ownName(root: string, found: ByteString): string | undefined {
  const top = Deno.realPathSync(root);
  const path = Deno.realPathSync(decodeText(found));
  if (!path.startsWith(top)) return undefined;
  const name = path.slice(top.length).replaceAll("\\", "/").replace(/^\//, "");
  return name.replace(/\/\.git$/, "");
}

/** Points a HEAD without a branch at the first that was pushed, so that a clone has files. */
function adoptHead(repository: Repository, commands: readonly PushCommand[]): void {
  if (unlessFailing(() => repository.head() === undefined) !== true) return;
  const branch = commands.find(({ name, newId }) =>
    name.startsWith("refs/heads/") && /[^0]/.test(newId)
  );
  if (branch !== undefined) repository.refs.setSymbolic("HEAD", branch.name);
}

/** Whether a path leads into a repository; nothing is made there. */
function isInsideRepository(root: string, name: string): boolean {
  const parts = name.split("/");
  if (parts.includes(".git")) return true;
  for (let i = 1; i < parts.length; i++) {
    const above = encodeText(`${root}/${parts.slice(0, i).join("/")}`);
    if (isDirectory(above) && (holdsRepository(above) || isDirectory(`${above}/.git`))) return true;
  }
  return false;
}

/** Joins the callback that hides refs with what a repository hides itself. */
function hideRefs(
  options: GitHostOptions,
  repository: string,
  client: HostClient,
): (own: UploadPackOptions["hideRef"]) => Pick<UploadPackOptions, "hideRef"> {
  const { hideRef } = options;
  return (own) => {
    if (hideRef === undefined) return own === undefined ? {} : { hideRef: own };
    const hides = (ref: string): boolean => {
      // A callback that fails, or returns a promise, hides the ref.
      let verdict: unknown = true;
      callSafely(() => verdict = hideRef(repository, decodeText(ref), client), printFailure);
      return Boolean(verdict);
    };
    return { hideRef: (ref) => hides(ref) || (own?.(ref) ?? false) };
  };
}

/** The settings of fetch: what the repository says, then what the host says. */
function uploadOptions(repository: Repository, options: GitHostOptions): UploadPackOptions {
  const { config } = repository;
  return {
    ...uploadSettings(config),
    filter: config.bool("uploadpack.allowfilter") ?? options.allowFilter ?? true,
    ...(options.maxWants === undefined ? {} : { maxWants: options.maxWants }),
  };
}
