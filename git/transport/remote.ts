/**
 * Remotes: addresses, refspecs and settings under a name, from the configuration or the older
 * files `remotes/` and `branches/`.
 *
 * @module
 */
import { currentBranch } from "../revision.ts";
import { type ByteString, trimSpace } from "../_bytes.ts";
import { isAbsolute, readTextIfAny } from "../_files.ts";
import type { Config } from "../config.ts";
import { GitError } from "../errors.ts";
import { parseRefspec, type Refspec } from "../refs/refspec.ts";
import type { Repository } from "../repository.ts";

/** A remote repository as configured. */
export interface Remote {
  /** Its name, or its address when it has none. */
  readonly name: ByteString;
  /** Whether anything is configured under the name. */
  readonly configured: boolean;
  /** Addresses to fetch from, rewritten by `url.*.insteadOf`. */
  readonly urls: readonly ByteString[];
  /** Addresses to push to. */
  readonly pushUrls: readonly ByteString[];
  /** The default refspecs of a fetch. */
  readonly fetch: readonly Refspec[];
  /** The default refspecs of a push. */
  readonly push: readonly Refspec[];
  /** `--tags` or `--no-tags`. */
  readonly tagOption: ByteString | undefined;
  /** Whether a fetch removes refs that are gone. */
  readonly prune: boolean | undefined;
  /** Whether a fetch removes tags that are gone. */
  readonly pruneTags: boolean | undefined;
  /** Push everything as it is. */
  readonly mirror: boolean;
  /** Leave out of `fetch --all` and `remote update`. */
  readonly skipDefault: boolean;
  /** The program that serves fetches. */
  readonly uploadPack: ByteString | undefined;
  /** The program that serves pushes. */
  readonly receivePack: ByteString | undefined;
  /** Objects missing here can be had there. */
  readonly promisor: boolean;
  /** The filter of a partial clone. */
  readonly filter: ByteString | undefined;
}

/** Applies `url.<base>.insteadOf` (the longest match wins). */
export function rewriteUrl(
  config: Config,
  url: ByteString,
  key: "insteadof" | "pushinsteadof" = "insteadof",
): ByteString | undefined {
  let best = -1;
  let out: ByteString | undefined;
  for (const base of config.subsections("url")) {
    for (const prefix of config.all(`url.${base}.${key}`)) {
      if (url.startsWith(prefix) && prefix.length > best) {
        best = prefix.length;
        out = base + url.slice(prefix.length);
      }
    }
  }
  return out;
}

/** Whether a word can name a remote in the older files. */
function isPlainName(name: ByteString): boolean {
  return name !== "" && name !== "." && name !== ".." && !name.includes("/");
}

/** Names of all configured remotes, sorted. */
export function remoteNames(repository: Repository): ByteString[] {
  return repository.config.subsections("remote").filter((name) =>
    repository.config.entries.some((entry) =>
      entry.key.startsWith(`remote.${name}.`) && !entry.key.slice(name.length + 8).includes(".")
    )
  ).sort();
}

/** The remote that fetch uses when it is not told: the branch's, the only one, or `origin`. */
export function defaultRemoteName(
  repository: Repository,
  branch: ByteString | undefined = currentBranch(repository),
): ByteString {
  const own = branch === undefined
    ? undefined
    : repository.config.entry(`branch.${branch}.remote`)?.value;
  if (own !== undefined) return own;
  const names = remoteNames(repository);
  return names.length === 1 ? names[0]! : "origin";
}

/** The remote that push uses when it is not told. */
export function defaultPushRemoteName(
  repository: Repository,
  branch: ByteString | undefined = currentBranch(repository),
): ByteString {
  return (branch === undefined
    ? undefined
    : repository.config.entry(`branch.${branch}.pushremote`)?.value) ??
    repository.config.get("remote.pushdefault") ?? defaultRemoteName(repository, branch);
}

/** A line of a remote's definition, in the terms of the configuration. */
type Definition = readonly [key: string, value: ByteString];

/** The older files that define a remote, by their folder (git-fetch, "Remotes"). */
const LEGACY_FORMATS = {
  remotes(text: ByteString): Definition[] {
    return [...text.matchAll(/^(?<label>URL|Pull|Push):(?<value>.*)/gm)].map((
      { groups },
    ) => [groups!.label!.toLowerCase().replace("pull", "fetch"), trimSpace(groups!.value!)]);
  },

  branches(text: ByteString, name: ByteString, { environment, config }: Repository): Definition[] {
    const parts = /^(?<url>[^#\r\n]+)(?:#(?<head>.*))?/.exec(trimSpace(text))?.groups;
    if (parts === undefined) return [];

    const head = parts.head ?? environment.get("GIT_TEST_DEFAULT_INITIAL_BRANCH_NAME") ??
      config.get("init.defaultbranch") ?? "master";
    return [
      ["fetch", `refs/heads/${head}:refs/heads/${name}`],
      ["push", `HEAD:refs/heads/${head}`],
      ["url", parts.url!],
    ];
  },
};

/** Translates the first older file that says anything about a remote. */
function legacyDefinitions(repository: Repository, name: ByteString): Definition[] {
  return Object.entries(LEGACY_FORMATS).map(([folder, translate]) =>
    translate(
      readTextIfAny(`${repository.paths.commonDir}/${folder}/${name}`) ?? "",
      name,
      repository,
    )
  ).find((definitions) => definitions.length > 0) ?? [];
}

/** Reads what is known of a remote; an unknown name is taken for an address. */
export function readRemote(repository: Repository, name: ByteString): Remote {
  const { config } = repository;
  const mayBeLegacy = isPlainName(name) && !config.has(`remote.${name}.url`);
  const legacy = mayBeLegacy ? legacyDefinitions(repository, name) : [];
  const text = (key: string) => config.entry(`remote.${name}.${key}`)?.value;
  const list = (
    key: string,
  ) => [
    ...config.all(`remote.${name}.${key}`),
    ...legacy.filter(([defined]) => defined === key).map(([, value]) => value),
  ];

  const rewrite = (url: ByteString) => rewriteUrl(config, url) ?? url;
  const addresses = list("url").length > 0 || name === "" ? list("url") : [name];
  const pushUrls = list("pushurl").map(rewrite);
  const promised = config.entry("extensions.partialclone")?.value === name;

  return {
    name,
    configured: legacy.length > 0 || remoteNames(repository).includes(name),
    urls: addresses.map(rewrite),
    pushUrls: pushUrls.length > 0
      ? pushUrls
      : addresses.map((url) => rewriteUrl(config, url, "pushinsteadof") ?? rewrite(url)),
    fetch: list("fetch").map((spec) => parseRefspec(spec, "fetch")),
    push: list("push").map((spec) => parseRefspec(spec, "push")),
    tagOption: text("tagopt"),
    prune: config.bool(`remote.${name}.prune`),
    pruneTags: config.bool(`remote.${name}.prunetags`),
    mirror: config.bool(`remote.${name}.mirror`, false) ?? false,
    skipDefault: config.bool(`remote.${name}.skipdefaultupdate`) ??
      config.bool(`remote.${name}.skipfetchall`) ?? false,
    uploadPack: text("uploadpack"),
    receivePack: text("receivepack"),
    promisor: promised || (config.bool(`remote.${name}.promisor`, false) ?? false),
    filter: text("partialclonefilter"),
  };
}

/** How an address is reached. */
export type RemoteAddress =
  | { readonly kind: "http"; readonly url: ByteString }
  | { readonly kind: "file"; readonly path: ByteString; readonly explicit: boolean }
  | {
    readonly kind: "ssh";
    readonly host: ByteString;
    readonly port: ByteString | undefined;
    readonly path: ByteString;
  }
  | {
    readonly kind: "git";
    readonly host: ByteString;
    readonly port: number;
    readonly path: ByteString;
  };

/** Replaces the escapes in a part of a URL. Any other percent sign stays. */
export function percentDecode(text: ByteString): ByteString {
  return text.replace(
    /%([0-9a-fA-F]{2})/g,
    (_, hex: string) => String.fromCharCode(parseInt(hex, 16)),
  );
}

/**
 * Takes an address apart: `https://`, `git://`, `ssh://`, `host:path`, `file://` or a path.
 *
 * Throws `GitError` ("unsafe") for one that a program could take for an option, "invalid" for a
 * protocol that is not known.
 */
export function parseRemoteAddress(url: ByteString): RemoteAddress {
  if (url.startsWith("-")) {
    throw new GitError("unsafe", `Refusing the path '${url}', which could be taken for an option`);
  }
  if (/[\n\0]/.test(url)) throw new GitError("unsafe", "newline in the address of a repository");
  if (isAbsolute(url)) return { kind: "file", path: url, explicit: false };
  const match = /^([A-Za-z0-9][A-Za-z0-9+.-]*):\/\/(.*)$/s.exec(url);
  if (match !== null) {
    const scheme = match[1]!.toLowerCase();
    const rest = match[2]!;
    if (scheme === "http" || scheme === "https") return { kind: "http", url };
    if (scheme === "file") {
      const path = percentDecode(rest);
      if (path === "") {
        throw new GitError(
          "invalid",
          "The URL needs a path after file://",
        );
      }
      return { kind: "file", path, explicit: true };
    }
    if (scheme === "ssh" || scheme === "git+ssh" || scheme === "ssh+git" || scheme === "git") {
      const slash = rest.indexOf("/");
      if (slash < 0) {
        throw new GitError(
          "invalid",
          "The URL names a host, but no repository",
        );
      }
      const authority = percentDecode(rest.slice(0, slash));
      let path = percentDecode(rest.slice(slash));
      if (path.startsWith("/~")) path = path.slice(1);
      const at = authority.lastIndexOf("@");
      const parts = /^(\[[^\]]*\]|[^:]*)(?::(\d*))?$/.exec(authority.slice(at + 1));
      if (parts === null) throw new GitError("invalid", `bad host in '${url}'`);
      const bare = parts[1]!.replace(/^\[(.*)\]$/, "$1");
      const host = authority.slice(0, at + 1) + bare;
      checkHost(host, path);
      if (scheme === "git" && /[\n\0]/.test(host + path)) {
        throw new GitError("unsafe", "A git:// URL may not contain a line break");
      }
      const port = parts[2] === undefined || parts[2] === "" ? undefined : parts[2];
      return scheme === "git"
        ? { kind: "git", host: bare, port: Number(port ?? 9418), path }
        : { kind: "ssh", host, port, path };
    }
    throw new GitError(
      "invalid",
      `There is no transport for URLs of the kind '${scheme}'`,
    );
  }
  const colon = url.startsWith("[") ? url.indexOf("]:") + 1 : url.indexOf(":");
  const slash = url.indexOf("/");
  if (colon > 0 && (slash < 0 || colon < slash)) {
    if (url[colon + 1] === ":") {
      throw new GitError(
        "invalid",
        `There is no transport for URLs of the kind '${url.slice(0, colon)}'`,
      );
    }
    let host = url.slice(0, colon);
    let port: ByteString | undefined;
    const bracket = /^\[(.*)\]$/.exec(host);
    if (bracket !== null) {
      const inner = /^(.*[^:]):(\d+)$/.exec(bracket[1]!);
      host = inner !== null && !inner[1]!.includes(":") ? inner[1]! : bracket[1]!;
      port = inner !== null && !inner[1]!.includes(":") ? inner[2]! : undefined;
    }
    const path = url.slice(colon + 1).replace(/^\/~/, "~");
    checkHost(host, path);
    return { kind: "ssh", host, port, path };
  }
  return { kind: "file", path: url, explicit: false };
}

function checkHost(host: ByteString, path: ByteString): void {
  if (host.startsWith("-")) {
    throw new GitError("unsafe", `Refusing the host '${host}', which could be taken for an option`);
  }
  if (path.startsWith("-")) {
    throw new GitError("unsafe", `Refusing the path '${path}', which could be taken for an option`);
  }
  if (path === "") {
    throw new GitError("invalid", "The URL names a host, but no repository");
  }
}

/** An address without user name and password, to show and to record. */
export function anonymousUrl(url: ByteString): ByteString {
  const scheme = /^([A-Za-z0-9+.-]+:\/\/)[^/@]*@(.*)$/s.exec(url);
  if (scheme !== null) return scheme[1]! + scheme[2]!;
  const short = /^[^/:@]*@([^/]*:.*)$/s.exec(url);
  return short === null || url.includes("://") ? url : short[1]!;
}
