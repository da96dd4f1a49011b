/** From a host name to a connection: resolve, check the addresses, dial one that was checked. */
import { abortable } from "../../_internal/sync/abortable.ts";
import { requireBuiltIn } from "../../_internal/built_in.ts";
import { messageOf } from "../../_internal/message_of.ts";
import { hostnameOf, isIp } from "../../_internal/net/address.ts";
import { sleep, systemClock } from "../../_internal/time.ts";
import { checkOptions, type OptionRules } from "../../_internal/options.ts";
import { CLIENT_TLS_RULES, dial } from "../../_internal/net/dial.ts";
import { type ByteStream, closeStream } from "../../_internal/net/byte_stream.ts";
import { HttpClientError, type HttpClientErrorCode } from "./error.ts";

/**
 * Looks up the IP addresses of a host name, the preferred one first.
 *
 * @category Clients
 */
export type Resolver = (hostname: string) => readonly string[] | Promise<readonly string[]>;

/**
 * Certificates for `https:` and `wss:`, as PEM text.
 *
 * @category Clients
 */
export interface ClientTlsOptions {
  /** Certificate authorities to trust in addition to the system's. @default {none} */
  caCerts?: string[];
  /** The client's own certificate chain. @default {none} */
  cert?: string;
  /** The key of {@linkcode cert}. @default {none} */
  key?: string;
}

/**
 * The connection that a {@linkcode Dialer} has to open.
 *
 * @category Clients
 */
export interface DialTarget {
  /** The IP address that was resolved and checked, or the path of a Unix socket. */
  readonly address: string;
  /** The port; `undefined` for a Unix socket. */
  readonly port: number | undefined;
  /** The host of the URL, which the server's certificate must name. */
  readonly hostname: string;
  /** Set if the connection must be encrypted. */
  readonly tls: (ClientTlsOptions & { alpnProtocols: string[] }) | undefined;
  /** Aborted when the connection is no longer wanted. */
  readonly signal: AbortSignal;
}

/**
 * Opens a connection, TLS included.
 *
 * @category Clients
 */
export type Dialer = (target: DialTarget) => ByteStream | Promise<ByteStream>;

/**
 * How a client reaches servers.
 *
 * @category Clients
 */
export interface DialOptions {
  /** Called for each new connection to a name. @default {the system's resolver} */
  resolve?: Resolver;
  /**
   * Called with each resolved address, and with an address in a URL, before any is dialed. Only
   * addresses for which it returns `true` are dialed, and the name is not resolved again in
   * between.
   *
   * @default {every address is allowed}
   */
  checkAddress?: (address: string, hostname: string, port: number) => boolean | Promise<boolean>;
  /** Opens the connections. @default {sockets of the system} */
  dial?: Dialer;
  /**
   * The certificates for TLS connections.
   *
   * @default {the system's authorities, and no client certificate}
   */
  tls?: ClientTlsOptions;
  /** A Unix socket to connect to, whatever the URL's host. @default {none} */
  socketPath?: string;
}

/** The rules of {@linkcode DialOptions}. */
export const DIAL_RULES: OptionRules<DialOptions> = {
  resolve: "function",
  checkAddress: "function",
  dial: "function",
  tls: "object",
  socketPath: "string",
};
const DIAL_POLICY = { guards: ["checkAddress", "socketPath"] };

/** Checks options that include some of {@linkcode DialOptions}, and their `tls`. */
export function checkDialOptions<Options extends DialOptions>(
  owner: string,
  options: Options,
  rules: OptionRules<Options>,
): Options {
  const checked = checkOptions(owner, options, rules, DIAL_POLICY);
  if (checked.tls === undefined) return checked;
  return { ...checked, tls: checkOptions(`the tls of ${owner}`, checked.tls, CLIENT_TLS_RULES) };
}

/** The head start of an address over the next one: RFC 8305, section 5. */
const ATTEMPT_DELAY_MS = 250;
const MAX_ADDRESSES = 16;

export async function resolveBySystem(hostname: string): Promise<string[]> {
  const { lookup } = requireBuiltIn("node:dns/promises", "look up a host name");
  return (await lookup(hostname, { all: true })).map(({ address }) => address);
}

/** Opens connections to one origin. */
export class Connector {
  /** Host and port, or the socket's path, for messages. */
  readonly name: string;
  readonly origin: string;
  readonly #options: DialOptions;
  readonly #place: Omit<DialTarget, "address" | "signal">;

  constructor(origin: URL, options: DialOptions, protocol: "http/1.1" | "h2") {
    const isSecure = origin.protocol === "https:";
    const port = Number(origin.port || (isSecure ? 443 : 80));
    this.name = options.socketPath ?? origin.host;
    this.origin = origin.origin;
    this.#options = options;
    this.#place = {
      hostname: hostnameOf(origin),
      port: options.socketPath === undefined ? port : undefined,
      tls: isSecure ? { ...options.tls, alpnProtocols: [protocol] } : undefined,
    };
  }

  /** @throws {HttpClientError} Or the signal's reason. */
  async connect(timeoutMs: number, cancel: AbortSignal): Promise<ByteStream> {
    const attempt = new AbortController();
    const signal = AbortSignal.any([cancel, attempt.signal]);
    const timer = systemClock.after(timeoutMs, () => {
      attempt.abort(this.#error("connect_timeout", `timed out after ${timeoutMs} ms`));
    });
    try {
      return await this.#dialAny(await abortable(this.#addresses(), signal), signal);
    } finally {
      timer.cancel();
    }
  }

  #error(code: HttpClientErrorCode, why: string, cause?: unknown): HttpClientError {
    const message = `Cannot connect to ${this.name}: ${why}`;
    return new HttpClientError(code, message, { cause, unprocessed: true });
  }

  async #addresses(): Promise<string[]> {
    const { socketPath, checkAddress } = this.#options;
    if (socketPath !== undefined) return [socketPath];
    const { hostname, port } = this.#place;
    const found = isIp(hostname) ? [hostname] : await this.#resolve(hostname);
    if (checkAddress === undefined) return found;
    const verdicts = await Promise.all(found.map((each) => checkAddress(each, hostname, port!)));
    const allowed = found.filter((_, index) => verdicts[index] === true);
    if (allowed.length > 0) return allowed;
    throw this.#error("address_refused", `the address ${found.join(", ")} is not allowed`);
  }

  async #resolve(hostname: string): Promise<string[]> {
    const { resolve = resolveBySystem } = this.#options;
    try {
      // A name among the results would be resolved by the dialer, after the check.
      const addresses = (await resolve(hostname)).filter((address) => isIp(address));
      if (addresses.length === 0) throw new Error("the name has no address");
      return addresses.slice(0, MAX_ADDRESSES);
    } catch (error) {
      throw this.#error("name_not_resolved", messageOf(error), error);
    }
  }

  /** Dials each address when the one before has failed or is slow; the first connection wins. */
  async #dialAny(addresses: string[], cancel: AbortSignal): Promise<ByteStream> {
    const { dial: open = dialSystem } = this.#options;
    const attempts: { stream: Promise<ByteStream>; stop: AbortController }[] = [];
    let winner: Promise<ByteStream> | undefined;
    try {
      for (const address of addresses) {
        const stop = new AbortController();
        const { signal } = stop;
        const stream = Promise.resolve({ ...this.#place, address, signal }).then(open);
        attempts.push({ stream, stop });
        const first = Promise.any(attempts.map((each) => each.stream.then(() => each)));
        const isLast = attempts.length === addresses.length;
        winner = (await abortable(isLast ? first : headStart(first), cancel))?.stream;
        if (winner !== undefined) break;
      }
      return await winner!;
    } catch (error) {
      cancel.throwIfAborted();
      const [cause] = (error as AggregateError).errors;
      throw this.#error("connect_failed", messageOf(cause), cause);
    } finally {
      for (const { stream, stop } of attempts) {
        if (stream === winner) continue;
        stop.abort();
        stream.then(closeStream, () => {});
      }
    }
  }
}

/** The result of an attempt, unless it fails or is slow. */
async function headStart<Result>(attempt: Promise<Result>): Promise<Result | void> {
  const done = new AbortController();
  const slow = sleep(ATTEMPT_DELAY_MS, { signal: done.signal });
  return await Promise.race([attempt, slow]).catch(() => {}).finally(() => done.abort());
}

function dialSystem({ address, port, hostname, tls, signal }: DialTarget): Promise<ByteStream> {
  const place = port === undefined ? { path: address } : { hostname: address, port };
  return dial(place, { signal, tls: tls && { ...tls, serverName: hostname } });
}
