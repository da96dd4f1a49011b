/**
 * Files over HTTP: conditional requests, byte ranges, precompressed variants, directory listings.
 *
 * Path look-ups and small files are read with synchronous calls, which cost a few microseconds on a
 * local disk, where asynchronous ones cost ten times as much; larger files are streamed
 * asynchronously in bounded chunks. On a file system that can hang (NFS) a look-up hangs with it.
 *
 * @module
 */
import { systemClock } from "../../_internal/time.ts";
import { checkOptions, either, oneOf, type OptionRules } from "../../_internal/options.ts";
import { FILE_RULES } from "./_file_rules.ts";
import { absolutePath, join } from "../../_internal/disk/file_names.ts";
import { dropBody } from "../request/headers.ts";
import { encodeLocation, pathOf } from "../routing/path.ts";
import { markReadsRest, restOf } from "../routing/wildcard_path.ts";
import { withPrefixedForm } from "../routing/prefixed.ts";
import { prefixRemover } from "./_below_prefix.ts";
import type { Listing, ListingEntry, ServeFileOptions } from "./types.ts";
import { listingPolicy, readListing, renderListing } from "./_listing.ts";
import { isInside, isSpelledAsAsked, splitPath } from "./_lookup.ts";
import { methodNotAllowed, plain } from "./_plain_response.ts";
import { registeredTypes } from "./_registry.ts";
import { sendFile, statusOfError } from "./_send.ts";
import { Context, type Next } from "../context.ts";
import { forOthers, ownHandler } from "../../_internal/net/request_stand_in.ts";
import { isDenial, isPermitted } from "../../_internal/permissions.ts";
import { warnOnce } from "../../_internal/warn_once.ts";

const RULES: OptionRules<StaticFilesOptions> = {
  ...FILE_RULES,
  root: either("string", "url"),
  prefix: "string",
  index: either("string", oneOf(false)),
  listing: either("boolean", "function"),
  dotfiles: either("boolean", "function"),
  fallback: "string",
  maxListingEntries: "nonNegative",
};
const POLICY = { guards: ["root"] };

export type { Listing, ListingEntry };

/**
 * Options of {@linkcode staticFiles}.
 *
 * @category Files and uploads
 */
export interface StaticFilesOptions extends ServeFileOptions {
  /**
   * The folder that is served. Nothing outside its real path is served, not even through symbolic
   * links.
   */
  root: string | URL;
  /**
   * Path the folder is mounted at, such as `/assets`; a request outside it is a 404. Not needed in
   * an `App` behind a pattern such as `/assets/*`.
   *
   * A path that begins with `./` is relative to the prefix of `group()` and `route()`. So `"./"` serves
   * all files of the root below that prefix, and `""` always looks up the whole path.
   *
   * @default {none}
   */
  prefix?: string;
  /**
   * The file that stands for its directory; `false` for none.
   *
   * @default {"index.html"}
   */
  index?: string | false;
  /**
   * List directories that have no index file: `true` for a plain page, or a function that makes the
   * response.
   *
   * @default {false}
   */
  listing?: boolean | ((listing: Listing, request: Request) => Response | Promise<Response>);
  /**
   * Serve and list names that start with a dot, apart from `.well-known`, which is always served.
   * `true` leaves out the folders of version control (`.git` and the like); a function decides by
   * the name.
   *
   * @default {false}
   */
  dotfiles?: boolean | ((name: string) => boolean);
  /**
   * In an `App`, the file for pages that neither a file nor a route answers: `index.html` for an
   * application that does its own routing in the browser. Only for `GET` and `HEAD` by navigation,
   * so that a script that asks for what is missing gets the 404.
   *
   * @default {none}
   */
  fallback?: string;
  /**
   * The maximum number of rows in a listing.
   *
   * @default {10000}
   */
  maxListingEntries?: number;
}

const ROOT_KEPT_MS = 1_000;

/**
 * The result of {@linkcode staticFiles}: a fetch handler, a route's handler and a middleware.
 *
 * @category Files and uploads
 */
export interface StaticHandler {
  /** Answers a request; its whole path is looked up, or what follows the `prefix`. */
  (request: Request): Promise<Response>;
  /**
   * Answers in an `App`. It looks up the path that the wildcard matched; other requests go to
   * `next()`, or to the application's 404.
   */
  // deno-lint-ignore no-explicit-any
  (context: Context<any, any>, next?: Next): Promise<Response>;
}

/**
 * A fetch handler that serves a folder: real-path containment, index files, redirects of
 * directories to a trailing slash, optional listings, and all that {@linkcode serveFile} does.
 *
 * In an `App` it is a route's handler (`app.get("/assets/*", staticFiles({ root }))`) or a middleware
 * (`app.use(staticFiles({ root }))`) that passes on requests without a file.
 *
 * Below `group("/admin")` or `route("/admin", …)`, set `prefix: "./"` to serve `ROOT/app.js` as
 * `/admin/app.js`. Otherwise the whole path is looked up, unless a wildcard has matched its end.
 *
 * Names that start with a dot are 404 unless `dotfiles` is set, and so is a file that is requested
 * by a different spelling, as a case-insensitive file system would allow. A path is split before it
 * is decoded, so `%2F` never becomes a separator; segments that decode to something that is not a
 * file name are 404, and malformed percent escapes 400. The look-up is not atomic: somebody who can
 * write into the folder and wins a race between the check and the opening can still reach files
 * outside it.
 *
 * Ranges and conditional requests work as in nginx. Files with a content hash in their name, such
 * as `app.3f2a9c1b.js`, may be cached for a year, and all others get `no-cache`, unless
 * `cacheControl` says otherwise. `groundwork files serve --data FOLDER` serves a folder without a
 * program.
 *
 * @example
 * ```ts
 * import { staticFiles } from "@groundwork/std/web";
 * import { assertEquals } from "@std/assert";
 *
 * const root = await Deno.makeTempDir();
 * await Deno.writeTextFile(`${root}/index.html`, "<h1>Hello</h1>");
 * const files = staticFiles({ root });
 * const response = await files(new Request("http://localhost/"));
 * assertEquals(response.headers.get("content-type"), "text/html; charset=UTF-8");
 * assertEquals(await response.text(), "<h1>Hello</h1>");
 * await Deno.remove(root, { recursive: true });
 * ```
 *
 * @throws {TypeError} If the root is missing or empty.
 *
 * @category Files and uploads
 */
export function staticFiles(options: StaticFilesOptions): StaticHandler {
  options = checkOptions("staticFiles()", options, RULES, POLICY);
  const { root } = options;
  if (!(root instanceof URL) && (typeof root !== "string" || root === "")) {
    throw new TypeError("Cannot serve files: the root is missing or empty");
  }
  return handlerBelow("", new Folder(absolutePath(root), options), options);
}

/** Makes the handler for the prefix `base` of `group()` and `route()`, which is empty at the root. */
function handlerBelow(base: string, folder: Folder, options: StaticFilesOptions): StaticHandler {
  const isRelative = options.prefix?.startsWith("./");
  const prefix = options.prefix?.slice(isRelative ? 1 : 0).replace(/\/+$/, "");
  const withoutBase = prefixRemover(base);
  const warn = warnOnce("GROUNDWORK_STATIC_PREFIX");
  let mayWarn = base !== "" && prefix === undefined;

  const answer = (request: Request, path: string | undefined): Promise<Response> => {
    if (path === undefined) return Promise.resolve(plain(404));
    if (prefix === undefined || prefix === "") return folder.answer(request, path);
    if (path !== prefix && !path.startsWith(prefix + "/")) return Promise.resolve(plain(404));
    return folder.answer(request, path.slice(prefix.length));
  };

  const pathIn = (c: Context, hasNext: boolean): string | undefined => {
    if (!isRelative) return prefix === undefined ? restOf(c) ?? c.path : c.path;

    // The prefix itself goes to its route or the fallback, rather than to its trailing slash.
    const rest = withoutBase(c.path);
    const isAnswered = rest === "" && (options.fallback ?? (hasNext ? c.pattern : undefined));
    return isAnswered ? undefined : rest;
  };

  const warnIfMissed = (c: Context, path: string): void => {
    const rest = withoutBase(c.path);
    if (rest === undefined || rest.length >= path.length || !folder.hasFile(rest)) return;

    mayWarn = false;
    warn(
      `staticFiles() below ${base} missed a file, since it looks up the whole path. ` +
        'Set prefix: "./" to serve all of its root there, or prefix: "" to keep the whole path.',
    );
  };

  const handler = async (input: Request | Context, next?: Next): Promise<Response> => {
    if (!(input instanceof Context)) return await answer(input, pathOf(input.url));
    const path = pathIn(input, next !== undefined);
    const response = await answer(input.lazyReq, path);
    if (response.status !== 404 && (response.status !== 405 || next === undefined)) return response;
    const below = next === undefined ? undefined : await next();
    const isUnknown = below === undefined || (below.status === 404 && input.pattern === undefined);
    if (mayWarn && isUnknown && response.status === 404) warnIfMissed(input, path!);
    if (options.fallback !== undefined && isUnknown && isNavigation(input.lazyReq, input.path)) {
      dropBody(below?.body);
      return await folder.answer(input.lazyReq, `/${encodeURI(options.fallback)}`);
    }
    return below ?? await input.notFound();
  };
  return withPrefixedForm(
    markReadsRest(ownHandler(handler as StaticHandler)),
    (outer) => handlerBelow(outer + base, folder, options),
  );
}

/** Whether a browser asks for a page, rather than a page for a part of it. */
function isNavigation({ method, headers }: Request, path: string): boolean {
  if (method !== "GET" && method !== "HEAD") return false;
  const destination = headers.get("sec-fetch-dest");
  if (destination !== null) return /^(?:document|i?frame)$/.test(destination);

  const accept = headers.get("accept") ?? "*/*";
  if (/text\/html/i.test(accept)) return true;
  // A client that takes anything is most likely after a file if the name has an extension.
  return accept.includes("*/*") && !path.slice(path.lastIndexOf("/")).includes(".");
}

/** A folder whose files are looked up by the paths of requests. */
class Folder {
  readonly #root: string;
  readonly #options: StaticFilesOptions;
  readonly #index: string | false;
  // Deployments switch a root that is a symbolic link, so its target is not kept for long.
  #realRoot = "";
  #rootReadAtMs = 0;

  constructor(root: string, options: StaticFilesOptions) {
    this.#root = root;
    this.#options = options;
    this.#index = options.index ?? "index.html";
  }

  /** Whether a path names a file, or a directory with an index. It only serves for advice. */
  hasFile(pathname: string): boolean {
    const segments = splitPath(pathname, this.#options.dotfiles ?? false);
    if (typeof segments === "number") return false;

    const path = join(this.#root, ...segments, pathname.endsWith("/") && this.#index || "");
    try {
      return isPermitted({ name: "read", path }) && Deno.statSync(path).isFile;
    } catch {
      // Advice must not change the response.
      return false;
    }
  }

  async answer(request: Request, pathname: string): Promise<Response> {
    if (request.method !== "GET" && request.method !== "HEAD") return methodNotAllowed();
    try {
      return await this.#find(request, pathname);
    } catch (error) {
      // A file that is denied may be meant to stay private, but not the whole folder.
      if (isDenial(error) && !isPermitted({ name: "read", path: this.#root })) throw error;
      const status = statusOfError(error);
      if (status === undefined) throw error;
      return plain(status);
    }
  }

  async #find(request: Request, pathname: string): Promise<Response> {
    const options = this.#options;
    const segments = splitPath(pathname, options.dotfiles ?? false);
    if (typeof segments === "number") return plain(segments);
    const root = this.#readRoot();
    const isAllowed = (path: string): boolean => isInside(path, root);
    const asked = join(root, ...segments);
    const real = Deno.realPathSync(asked);
    if (!isAllowed(real) || !isSpelledAsAsked(root, segments, real)) return plain(404);
    const info = Deno.statSync(real);
    if (!info.isDirectory) {
      // A trailing slash names a directory, and a file is none.
      if (pathname.endsWith("/")) return plain(404);
      const file = { path: real, askedPath: asked, info, isAllowed };
      return await sendFile(request, file, options, await registeredTypes());
    }
    if (!pathname.endsWith("/")) return redirectToDirectory(request.url);
    if (this.#index !== false) {
      try {
        const askedIndex = join(asked, this.#index);
        const path = Deno.realPathSync(askedIndex);
        const indexInfo = Deno.statSync(path);
        if (isAllowed(path) && indexInfo.isFile) {
          const file = { path, askedPath: askedIndex, info: indexInfo, isAllowed };
          return await sendFile(request, file, options, await registeredTypes());
        }
      } catch (error) {
        if (statusOfError(error) !== 404) throw error;
      }
    }
    if (!options.listing) return plain(404);
    return await listDirectory(request, real, segments, options, isAllowed);
  }

  #readRoot(): string {
    const nowMs = systemClock.monotonic();
    if (this.#realRoot === "" || nowMs - this.#rootReadAtMs > ROOT_KEPT_MS) {
      this.#realRoot = Deno.realPathSync(this.#root);
      this.#rootReadAtMs = nowMs;
    }
    return this.#realRoot;
  }
}

function redirectToDirectory(url: string): Response {
  const path = pathOf(url);
  const query = url.indexOf("?");
  const fragment = url.indexOf("#");
  const search = query < 0 ? "" : url.slice(query, fragment > query ? fragment : undefined);
  // Relative to the request, so it can neither leave the mount point nor name another host.
  const location = "./" + path.slice(path.lastIndexOf("/") + 1) + "/" + search;
  return new Response(null, { status: 301, headers: { location: encodeLocation(location) } });
}

function listDirectory(
  request: Request,
  directory: string,
  segments: readonly string[],
  options: StaticFilesOptions,
  isAllowed: (realPath: string) => boolean,
): Response | Promise<Response> {
  const { entries, truncated } = readListing(directory, {
    dotfiles: options.dotfiles ?? false,
    maxEntries: options.maxListingEntries ?? 10_000,
    isAllowed,
  });
  if (typeof options.listing === "function") {
    return options.listing({ segments, entries, truncated }, forOthers(request));
  }
  const title = segments.length === 0 ? "/" : "/" + segments.join("/") + "/";
  const body = new TextEncoder().encode(
    renderListing(title, entries, { hasParent: segments.length > 0, truncated }),
  );
  const headers = new Headers({
    "content-type": "text/html; charset=UTF-8",
    "content-length": String(body.length),
    "content-security-policy": listingPolicy(),
    "cache-control": "no-cache",
    "x-content-type-options": "nosniff",
  });
  return new Response(request.method === "HEAD" ? null : body, { headers });
}
