/**
 * Connections to other repositories: in this process, through a program (ssh or a command), over
 * TCP (`git://`), or over HTTP. What goes through them is in `fetch_pack.ts` and `send_pack.ts`.
 *
 * @module
 */
import { throwIfDenial } from "../../_internal/permissions.ts";
import { concat } from "@std/bytes";
import { importOutsideContext } from "../../_internal/async_context.ts";
import type { Connection } from "../../_internal/net/byte_stream.ts";
import { type ByteString, decodeText, encodeText, fromByteString } from "../_bytes.ts";
import { isDirectory, nativePath, stat } from "../_files.ts";
import { holdsRepository, readGitFile } from "../repository/git_directory.ts";
import { childSettings } from "../system/program.ts";
import { GitError, lostIfUnnamed, unreachable } from "../errors.ts";
import { Repository } from "../repository.ts";
import { type BundleHeader, bundleHeaderAt } from "./bundle.ts";
import { PacketStream } from "./packet_stream.ts";
import { FLUSH, packet, PacketReader, sideBand } from "./pkt_line.ts";
import { receivePack, type ReceivePackOptions } from "./receive_pack.ts";
import { pushOffers } from "./service_settings.ts";
import { advertise, errorPacket, serveV0, serveV2, type UploadPackOptions } from "./upload_pack.ts";

/**
 * The two services of a repository.
 *
 * @category Remotes
 */
export type GitService = "git-upload-pack" | "git-receive-pack";

/**
 * The body of a request: bytes in memory, or a source that is read again for each attempt.
 *
 * @category Remotes
 */
export type RequestBody =
  | Uint8Array
  | { readonly size: number; chunks(): AsyncIterable<Uint8Array> };

/**
 * A connection to one repository.
 *
 * @category Remotes
 */
export interface Transport {
  /**
   * Whether the server keeps no state between requests, so that each must repeat the negotiation so
   * far.
   */
  readonly stateless: boolean;
  /** Requests a service's initial advertisement of refs or capabilities. */
  open(service: GitService, version: number): Promise<PacketStream>;
  /** Sends a request; the answer may be read up to its flush packet. */
  request(service: GitService, body: RequestBody): Promise<PacketStream>;
  /** Ends the connection. */
  close(): Promise<void>;
}

/** The responses to requests that were sent twice, of which the first may have taken effect. */
export const responsesToRepeats: WeakSet<PacketStream> = new WeakSet();

/** The chunks of a body. */
export async function* bodyChunks(body: RequestBody): AsyncGenerator<Uint8Array> {
  if (body instanceof Uint8Array) yield body;
  else yield* body.chunks();
}

/** The words with which a connection that never began is reported. */
export const NO_ACCESS = "Could not read from remote repository.\n" +
  "Check its address, and that you are allowed to read it.";

/** Finds the repository a path means, as a server does: with `/.git`, `.git` or nothing added. */
export function findServedRepository(
  path: ByteString,
  options: { strict?: boolean } = {},
): ByteString | undefined {
  const folder = path.replace(/\/+$/, "") || "/";
  if (options.strict) return asGitDirectory(folder);

  const repositoryIn = (place: ByteString) =>
    asGitDirectory(`${place}/.git`) ?? asGitDirectory(place);
  return repositoryIn(folder) ?? repositoryIn(`${folder}.git`);
}

/** The Git directory that a path is, or that it points to as a `.git` file. */
function asGitDirectory(path: ByteString): ByteString | undefined {
  if (isDirectory(path)) return holdsRepository(path) ? path : undefined;
  try {
    return stat(path)?.isFile ? readGitFile(path) : undefined;
  } catch (error) {
    throwIfDenial(error);
    return undefined;
  }
}

/** The options of a {@linkcode LocalTransport}. */
export interface LocalTransportOptions {
  /** Settings of the serving side of fetch, made from the repository that is served. */
  upload?: (repository: Repository) => UploadPackOptions;
  /** Settings of the serving side of push. */
  receive?: (repository: Repository) => ReceivePackOptions;
  /** Opens the repository at a Git directory. */
  openRepository?: (gitDir: ByteString) => Repository;
}

/** A repository on this machine, served inside this process. */
export class LocalTransport implements Transport {
  readonly stateless = true;
  /** The Git directory that is served. */
  readonly gitDir: ByteString;
  readonly #options: LocalTransportOptions;
  #version = 0;

  /** Throws `GitError` ("not_found") when there is no repository at `path`. */
  constructor(path: ByteString, options: LocalTransportOptions = {}) {
    const gitDir = findServedRepository(path);
    if (gitDir === undefined) {
      throw new GitError(
        "not_found",
        `Cannot find a repository at '${path}'\nfatal: ${NO_ACCESS}`,
      );
    }
    this.gitDir = gitDir;
    this.#options = options;
  }

  #open(): Repository {
    return this.#options.openRepository?.(this.gitDir) ??
      Repository.open(decodeText(this.gitDir));
  }

  // deno-lint-ignore require-await
  async open(service: GitService, version: number): Promise<PacketStream> {
    this.#version = service === "git-upload-pack" ? version : 0;
    using repository = this.#open();
    const { upload, receive } = this.#options;
    const settings = service === "git-upload-pack"
      ? upload?.(repository)
      : { ...receive?.(repository), push: pushOffers(repository.config) };
    const data = advertise(repository, service, this.#version, settings);
    return new PacketStream(bodyChunks(data));
  }

  async request(service: GitService, body: RequestBody): Promise<PacketStream> {
    if (service === "git-receive-pack") {
      const repository = this.#open();
      const settings = this.#options.receive?.(repository) ?? {};
      return new PacketStream((async function* () {
        try {
          yield* receivePack(repository, bodyChunks(body), settings);
        } finally {
          repository.close();
        }
      })());
    }
    const parts = await Array.fromAsync(bodyChunks(body));
    const whole = concat(parts);
    const serve = this.#version === 2 ? serveV2 : serveV0;
    const repository = this.#open();
    const settings = this.#options.upload?.(repository) ?? {};
    return new PacketStream((async function* () {
      try {
        yield* serve(repository, whole, { ...settings, onFailure: throwDamage });
      } catch (error) {
        if (!(error instanceof GitError)) throw error;
        throwDamage(error);
        yield errorPacket(error.message);
      } finally {
        repository.close();
      }
    })());
  }

  close(): Promise<void> {
    return Promise.resolve();
  }
}

/** Throws the damage of a repository on this machine, whose kind the protocol could not carry. */
function throwDamage(error: GitError): void {
  const failure = lostIfUnnamed(error, []) as GitError;
  if (failure.code === "corrupt") throw failure;
}

/** A bundle file, which answers like a server that has one pack to give. */
export class BundleTransport implements Transport {
  readonly stateless = true;
  readonly #path: ByteString;
  readonly #header: BundleHeader;
  readonly #beforePack: ((header: BundleHeader) => void) | undefined;

  /** Throws `GitError` when the file is not a bundle. `beforePack` may throw to refuse its objects. */
  constructor(path: ByteString, beforePack?: (header: BundleHeader) => void) {
    this.#path = path;
    this.#beforePack = beforePack;
    this.#header = bundleHeaderAt(path);
  }

  open(service: GitService, _version: number): Promise<PacketStream> {
    if (service !== "git-upload-pack") {
      return Promise.reject(new GitError("refused", "a bundle cannot be pushed to"));
    }
    return Promise.resolve(
      new PacketStream(
        bodyChunks(
          concat([
            packet("version 2\n"),
            packet("ls-refs\n"),
            packet("fetch\n"),
            packet(`object-format=${this.#header.algorithm.name}\n`),
            FLUSH,
          ]),
        ),
      ),
    );
  }

  async request(_service: GitService, body: RequestBody): Promise<PacketStream> {
    const parts = await Array.fromAsync(bodyChunks(body));
    const reader = new PacketReader(concat(parts));
    if (reader.line() === "command=ls-refs") {
      return new PacketStream(
        bodyChunks(
          concat([
            // Git lists the refs of a bundle from last to first.
            ...this.#header.refs.toReversed().map(({ id, name }) => packet(`${id} ${name}\n`)),
            FLUSH,
          ]),
        ),
      );
    }
    this.#beforePack?.(this.#header);
    const path = this.#path;
    const start = this.#header.packOffset;
    return new PacketStream((async function* () {
      yield packet("packfile\n");
      using file = await Deno.open(nativePath(path), { read: true });
      await file.seek(start, Deno.SeekMode.Start);
      const chunk = new Uint8Array(32768);
      for (let n = await file.read(chunk); n !== null; n = await file.read(chunk)) {
        yield* sideBand(1, chunk.subarray(0, n));
      }
      yield FLUSH;
    })());
  }

  close(): Promise<void> {
    return Promise.resolve();
  }
}

/** Both directions of a byte stream. */
interface Duplex {
  readonly readable: AsyncIterable<Uint8Array>;
  write(data: Uint8Array): Promise<void>;
  end(): Promise<void>;
}

/** A conversation over one byte stream. */
abstract class StreamTransport implements Transport {
  readonly stateless = false;
  #duplex: Duplex | undefined;
  #reader: PacketStream | undefined;

  /** Starts the other side. */
  protected abstract connect(service: GitService, version: number): Promise<Duplex>;

  async open(service: GitService, version: number): Promise<PacketStream> {
    await this.close();
    this.#duplex = await this.connect(service, version);
    this.#reader = new PacketStream(this.#duplex.readable);
    if (await this.#reader.peek() === undefined) {
      await this.close();
      throw new GitError("protocol", NO_ACCESS);
    }
    return this.#reader;
  }

  async request(_service: GitService, body: RequestBody): Promise<PacketStream> {
    const duplex = this.#duplex!;
    try {
      for await (const chunk of bodyChunks(body)) await duplex.write(chunk);
    } catch (error) {
      // The peer's last message explains more than the broken pipe does.
      if (!(error instanceof Deno.errors.BrokenPipe)) throw error;
    }
    return this.#reader!;
  }

  async close(): Promise<void> {
    const duplex = this.#duplex;
    this.#duplex = undefined;
    if (duplex === undefined) return;
    await duplex.end();
  }
}

/** A program whose standard streams lead to the repository: ssh, or a command of the user. */
export class ProcessTransport extends StreamTransport {
  readonly #command: (service: GitService, version: number) => string[];

  /** `command` gives the program and its arguments for a service. */
  constructor(command: (service: GitService, version: number) => ByteString[]) {
    super();
    this.#command = (service, version) => command(service, version).map(decodeText);
  }

  // deno-lint-ignore require-await
  protected override async connect(service: GitService, version: number): Promise<Duplex> {
    const argv = this.#command(service, version);
    let child: Deno.ChildProcess;
    try {
      child = new Deno.Command(argv[0]!, {
        args: argv.slice(1),
        stdin: "piped",
        stdout: "piped",
        stderr: "inherit",
        ...childSettings({ env: version > 0 ? { GIT_PROTOCOL: `version=${version}` } : {} }),
      }).spawn();
    } catch (error) {
      if (!(error instanceof Deno.errors.NotFound)) throw error;
      throw new GitError(
        "io",
        `Cannot start ${argv[0]}: the program is missing`,
      );
    }
    const writer = child.stdin.getWriter();
    const reader = child.stdout.getReader();
    return {
      readable: (async function* () {
        for (;;) {
          const { done, value } = await reader.read();
          if (done) return;
          yield value;
        }
      })(),
      write: (data) => writer.write(data),
      async end() {
        try {
          await writer.close();
        } catch { /* It has gone already. */ }
        await reader.cancel();
        await child.status;
      },
    };
  }
}

/** A `git://` server. */
export class DaemonTransport extends StreamTransport {
  readonly #host: ByteString;
  readonly #port: number;
  readonly #path: ByteString;

  /** Nothing is connected yet. */
  constructor(host: ByteString, port: number, path: ByteString) {
    super();
    this.#host = host;
    this.#port = port;
    this.#path = path;
  }

  protected override async connect(service: GitService, version: number): Promise<Duplex> {
    let connection: Connection;
    // Loaded here, so that other commands start without `node:tls`.
    const { dial } = await importOutsideContext(() => import("../../_internal/net/dial.ts"));
    try {
      connection = await dial({ hostname: decodeText(this.#host), port: this.#port });
    } catch (error) {
      throwIfDenial(error);
      const message = `Cannot connect to ${this.#host}: ${encodeText((error as Error).message)}`;
      throw unreachable(message, error);
    }
    const write = async (data: Uint8Array): Promise<void> => {
      for (let at = 0; at < data.length;) at += await connection.write(data.subarray(at));
    };
    const host = this.#port === 9418 ? this.#host : `${this.#host}:${this.#port}`;
    await write(
      packet(
        fromByteString(
          `${service} ${this.#path}\0host=${host}\0${version > 0 ? `\0version=${version}\0` : ""}`,
        ),
      ),
    );
    return {
      readable: (async function* () {
        const chunk = new Uint8Array(65536);
        for (;;) {
          const n = await connection.read(chunk);
          if (n === null) return;
          yield chunk.slice(0, n);
        }
      })(),
      write,
      end() {
        connection.close();
        return Promise.resolve();
      },
    };
  }
}
