/**
 * How commands reach other repositories: the transport for an address, credentials of the user,
 * hooks of a repository that is pushed to on this machine.
 *
 * @module
 */
import { type ByteString, decodeText, encodeText, shellQuote } from "../_bytes.ts";
import { isAbsolute, stat } from "../_files.ts";
import { currentProcess } from "../_process.ts";
import { runChild, shellPath } from "../system/program.ts";
import type { Config } from "../config.ts";
import { GitError } from "../errors.ts";
import type { ObjectId } from "../objects/hash_algorithm.ts";
import { LOCAL_VARIABLES, Repository } from "../repository.ts";
import { ensureSafe } from "../repository/discovery.ts";
import { type BundleHeader, isBundle } from "../transport/bundle.ts";
import { type FetchRequest, isConnected } from "../transport/fetch_pack.ts";
import { HttpTransport } from "../transport/http_transport.ts";
import type { ReceivePackOptions } from "../transport/receive_pack.ts";
import { parseRemoteAddress } from "../transport/remote.ts";
import { receiveSettings, uploadSettings } from "../transport/service_settings.ts";
import {
  BundleTransport,
  DaemonTransport,
  findServedRepository,
  LocalTransport,
  ProcessTransport,
  type Transport,
} from "../transport/transport.ts";
import { type Context, die, Exit } from "./context.ts";
import { CommandCredentials } from "./credentials.ts";
import { traced } from "./_packet_trace.ts";
import { receiveHooks } from "../transport/receive_hooks.ts";
import { hasPromisor } from "../repository/config_files.ts";

/** The environment of another repository. */
function foreignEnvironment(context: Context): { get(name: string): ByteString | undefined } {
  return { get: (name) => LOCAL_VARIABLES.includes(name) ? undefined : context.env.get(name) };
}

/** Opens a repository on this machine that a transport serves. */
export function openServed(context: Context, gitDir: ByteString): Repository {
  ensureSafe(gitDir, gitDir, foreignEnvironment(context));
  const repository = Repository.open(decodeText(gitDir), {
    environment: foreignEnvironment(context),
    fsync: context.env.get("GIT_TEST_FSYNC") !== "0",
  });
  repository.objects.retainPacks();
  return repository;
}

/** The settings and hooks of the serving side of push for a repository. */
export function receiveOptions(repository: Repository): ReceivePackOptions {
  return {
    ...receiveSettings(repository.config, repository.environment.get("GIT_NAMESPACE")),
    ...receiveHooks(repository),
  };
}

const FIRST_WORD = /"[^"]*"|'[^']*'|\S+/;
const KNOWN_SSH = /(?<=^['"]?|[/\\])(?:plink|ssh|tortoiseplink)(?=(?:\.exe)?['"]?$)/i;

/** The options for each variant that can make a connection (git-config, `ssh.variant`). */
function sshSynopses(
  port: ByteString | undefined,
  version: number,
): Map<string, ByteString[] | undefined> {
  const portAs = (flag: string) => port === undefined ? [] : [flag, port];
  return new Map([
    ["plink", portAs("-P")],
    ["putty", portAs("-P")],
    ["simple", port === undefined ? [] : undefined],
    ["ssh", [...version > 0 ? ["-o", "SendEnv=GIT_PROTOCOL"] : [], ...portAs("-p")]],
    ["tortoiseplink", ["-batch", ...portAs("-P")]],
  ]);
}

/** A program's name and arguments for the user's ssh. */
export function sshCommand(
  context: Context,
  config: Config,
  host: ByteString,
  port: ByteString | undefined,
  program: ByteString,
  path: ByteString,
  version: number,
): ByteString[] {
  const line = context.env.get("GIT_SSH_COMMAND") ?? config.get("core.sshcommand");
  const file = context.env.get("GIT_SSH") ?? "ssh";
  const launcher = line === undefined ? [file] : [shellPath(), "-c", `${line} "$@"`, line];
  const synopses = sshSynopses(port, version);

  const chosen = context.env.get("GIT_SSH_VARIANT") ?? config.get("ssh.variant") ?? "auto";
  const executable = line?.match(FIRST_WORD)?.[0] ?? file;
  const named = chosen === "auto" ? KNOWN_SSH.exec(executable)?.[0].toLowerCase() : chosen;
  // With -G, OpenSSH checks its arguments without connecting.
  const actsLikeOpenSsh = () =>
    runChild([...launcher, "-G", ...synopses.get("ssh")!, host], {
      stdout: "capture",
      stderr: "capture",
    }) === 0;
  const variant = named ?? (actsLikeOpenSsh() ? "ssh" : "simple");

  const args = synopses.get(synopses.has(variant) ? variant : "ssh") ??
    die("Cannot pass a port to this SSH program; set ssh.variant");
  return [...launcher, ...args, host, `${program} ${shellQuote(path)}`];
}

/** A program's control over a fetch, push or clone. */
export interface Exchange {
  /** Connects in place of the user's settings, credentials and hooks. */
  open?: ((url: ByteString) => Transport) | undefined;
  /** Watches or stops the transfer of objects. */
  transfer?: Pick<FetchRequest, "progress" | "signal">;
}

/** The options of {@linkcode connect}. */
export interface ConnectOptions extends Pick<Exchange, "open"> {
  /** `--upload-pack`, `--receive-pack` or the setting of the remote. */
  program?: ByteString | undefined;
  /** Settings, when there is no repository yet. */
  config?: Config;
  /** The command's name in traces. Default `fetch`. */
  command?: string;
}

function allowed(context: Context, config: Config, scheme: string): void {
  const list = context.env.get("GIT_ALLOW_PROTOCOL");
  let yes: boolean;
  if (list !== undefined) yes = list.split(":").includes(scheme);
  else {
    const key = config.has(`protocol.${scheme}.allow`)
      ? `protocol.${scheme}.allow`
      : "protocol.allow";
    // Paths are for users only: what a repository names, such as its submodules, may not use them.
    const policy = (config.get(key) ?? (scheme === "file" ? "user" : "always")).toLowerCase();
    if (!["always", "never", "user"].includes(policy)) {
      die(`The setting '${key}' must be always, never or user, not '${config.get(key)}'`);
    }
    yes = policy === "always" ||
      (policy === "user" && context.env.get("GIT_PROTOCOL_FROM_USER") !== "0");
  }
  if (!yes) die(`The settings forbid the transport '${scheme}'; see protocol.allow`);
}

/** The connection to an address. Throws `GitError` or `Exit`. */
export function connect(
  context: Context,
  url: ByteString,
  options: ConnectOptions = {},
): Transport {
  return options.open?.(url) ??
    traced(context, connectTo(context, url, options), options.command ?? "fetch");
}

/** Fails for the address of a remote that belongs to another version control system. */
function refuseRemoteHelper(config: Config, url: ByteString): void {
  for (const name of config.subsections("remote")) {
    const urls = [
      name,
      ...config.all(`remote.${name}.url`),
      ...config.all(`remote.${name}.pushurl`),
    ];
    if (config.get(`remote.${name}.vcs`) && urls.includes(url)) {
      die(`remote.${name}.vcs is not supported by this Git; unset it`);
    }
  }
}

function connectTo(context: Context, url: ByteString, options: ConnectOptions): Transport {
  const config = options.config ?? context.config;
  refuseRemoteHelper(config, url);
  const address = parseRemoteAddress(url);
  const custom = (program: ByteString, path: ByteString): Transport =>
    new ProcessTransport(() => [shellPath(), "-c", `${program} ${shellQuote(path)}`]);
  switch (address.kind) {
    case "http":
      return connectHttp(context, url, config);
    case "ssh":
      allowed(context, config, "ssh");
      return new ProcessTransport((service, version) =>
        sshCommand(
          context,
          config,
          address.host,
          address.port,
          options.program ?? service,
          address.path,
          version,
        )
      );
    case "git":
      allowed(context, config, "git");
      // A direct connection would bypass the proxy.
      if (config.all("core.gitproxy").some((proxy) => !/^(none( for .*)?|false|)$/i.test(proxy))) {
        die("core.gitProxy is not supported by this Git; unset it");
      }
      return new DaemonTransport(address.host, address.port, address.path);
    case "file": {
      allowed(context, config, "file");
      const path = isAbsolute(address.path)
        ? address.path
        : `${encodeText(currentProcess().cwd())}/${address.path}`;
      if (options.program !== undefined && !isOwnProgram(options.program)) {
        return custom(options.program, address.path);
      }
      const found = findServedRepository(path);
      if (found === undefined && stat(path)?.isFile && isBundle(path)) {
        const code = options.command === "clone" ? 128 : 1;
        return new BundleTransport(path, (header) => requirePrerequisites(context, header, code));
      }
      if (found === undefined) {
        // The words name the path as it was given.
        return new LocalTransport(address.path);
      }
      return new LocalTransport(path, {
        openRepository: (gitDir) => openServed(context, gitDir),
        upload: ({ config }) => uploadSettings(config, context.env.get("GIT_NAMESPACE")),
        receive: receiveOptions,
      });
    }
  }
}

/** The connection to an HTTP address, with the user's credentials. */
export function connectHttp(
  context: Context,
  url: ByteString,
  config: Config = context.config,
): HttpTransport {
  allowed(context, config, /^https:/i.test(url) ? "https" : "http");
  if (config.get("transfer.credentialsinurl") === "die" && /^\w+:\/\/[^/@]*:[^/@]+@/.test(url)) {
    die("The URL has a password, which transfer.credentialsInUrl forbids");
  }

  return new HttpTransport(url, {
    config,
    environment: context.env,
    credentials: new CommandCredentials(context, config, true),
    warn: (text) => context.warn(text),
    ...context.http,
  });
}

function isOwnProgram(program: ByteString): boolean {
  return /^(?:git[ -])(?:upload-pack|receive-pack)$/.test(program.trim());
}

/** The protocol version that the settings ask for. */
export function protocolVersion(context: Context, config: Config = context.config): number {
  const text = config.get("protocol.version") ??
    (context.env.get("GIT_TEST_PROTOCOL_VERSION") || undefined);
  if (text === undefined) return 2;
  if (text !== "0" && text !== "1" && text !== "2") {
    die(`protocol.version must be 0, 1 or 2, not '${text}'`);
  }
  return Number(text);
}

/** Prints what the other side says, each line with `remote: ` in front. */
export function remoteMessages(context: Context): { write(text: ByteString): void; end(): void } {
  // Wipes out the rest of a longer line of progress.
  const eraser = currentProcess().isTerminal("stderr") ? "\x1b[K" : " ".repeat(8);
  const decorate = (_: string, words: ByteString, ending: ByteString) =>
    `remote: ${words && words + eraser}${ending}`;
  let unfinished = "";

  return {
    write(text) {
      const cut = Math.max(text.lastIndexOf("\n"), text.lastIndexOf("\r")) + 1;
      if (cut > 0) {
        context.err((unfinished + text.slice(0, cut)).replace(/([^\r\n]*)([\r\n])/g, decorate));
        unfinished = "";
      }
      unfinished += text.slice(cut);
    },
    end() {
      if (unfinished !== "") context.err(`remote: ${unfinished}\n`);
      unfinished = "";
    },
  };
}

/** Fails with an exit code unless the repository has the history that a bundle builds on. */
export function requirePrerequisites({ repo }: Context, header: BundleHeader, code = 1): void {
  const missing = missingPrerequisites(repo, header);
  if (missing.length === 0) return;

  const text = "The bundle builds on commits that are missing here:";
  const lines = missing.map((id) => `error: ${id} \n`).join("");
  throw new Exit(
    code,
    `error: ${text}\n${lines}`,
    new GitError("not_found", `${text} ${missing.join(" ")}`),
  );
}

/** The commits that a bundle builds on and that are not here with their history. */
export function missingPrerequisites(repository: Repository, header: BundleHeader): ObjectId[] {
  const promised = header.filter !== undefined || hasPromisor(repository.config);
  return header.prerequisites.map(({ id }) => id).filter((id) =>
    !isConnected(repository, [id], { promised })
  );
}
